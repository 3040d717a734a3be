//! Command lines that can be pasted into a shell.

use std::fmt::Display;

use askama::Template;
use ottla_types::text::shell_word;

/// A command line. In a template, `{{ command }}` is a box with a button that copies it.
#[derive(Clone, Debug, Template)]
#[template(path = "ui/command.html")]
#[must_use]
pub(crate) struct CommandLine {
    text: String,
    /// The length of the start of `text` that must not be logged.
    private: usize,
}

impl askama::filters::HtmlSafe for CommandLine {}

impl CommandLine {
    /// A line that is already quoted. [`Visit::command`](crate::visit::Visit::command) starts one for this cluster.
    pub(crate) fn verbatim(text: impl Into<String>) -> Self {
        Self {
            text: text.into(),
            private: 0,
        }
    }

    pub(crate) fn arg(mut self, word: impl Display) -> Self {
        self.text.push(' ');
        self.text.push_str(&shell_word(&word.to_string()));
        self
    }

    /// `--name value`, or `--name=value` if the value looks like an option.
    pub(crate) fn option(self, name: &str, value: impl Display) -> Self {
        let value = value.to_string();
        if value.starts_with('-') {
            return self.arg(format_args!("{name}={value}"));
        }
        self.arg(name).arg(value)
    }

    /// Pipes `input` and a newline into the command. A tool reads it as the file `/dev/stdin`.
    pub(crate) fn stdin(self, input: &str) -> Self {
        let printf = Self::verbatim(r"printf '%s\n'");
        let printf = input.split('\n').fold(printf, Self::arg);
        Self::verbatim(format!("{} | {}", printf.text, self.text))
    }

    /// Like [`stdin`](Self::stdin), for input that must not be logged, such as a record.
    pub(crate) fn private_stdin(self, input: &str) -> Self {
        let public = self.logged().len();
        let mut line = self.stdin(input);
        line.private = line.text.len() - public;
        line
    }

    /// The line without its private input.
    pub(crate) fn logged(&self) -> &str {
        &self.text[self.private..]
    }

    #[cfg(test)]
    pub(crate) fn text(&self) -> &str {
        &self.text
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_value_stays_one_word() {
        let words = ["a=1,b=2", "", "it's $(id) `x` !", "*", "~"];
        let line = words
            .iter()
            .fold(CommandLine::verbatim("ottla"), CommandLine::arg);
        assert_eq!(shlex::split(line.text()).expect("valid")[1..], words);
        let line = CommandLine::verbatim("cat").arg("\t'").stdin("a b\nc");
        assert_eq!(
            line.text(),
            r#"printf '%s\n' 'a b' c | cat "$(printf '\011\047')""#
        );
        let line = CommandLine::verbatim("ottla").option("--topic", "--delete");
        assert_eq!(line.text(), "ottla --topic=--delete");
    }
}

//! Command lines that can be pasted into a shell.

use std::fmt::{Display, Write as _};

use askama::Template;

/// A command line. In a template, `{{ command }}` is a box with a button that copies it.
#[derive(Clone, Debug, Template)]
#[template(path = "ui/command.html")]
#[must_use]
pub(crate) struct CommandLine {
    text: String,
}

impl askama::filters::HtmlSafe for CommandLine {}

impl CommandLine {
    /// A line that is already quoted. [`Visit::command`](crate::visit::Visit::command) starts one for this cluster.
    pub(crate) fn verbatim(text: impl Into<String>) -> Self {
        Self { text: text.into() }
    }

    pub(crate) fn arg(mut self, word: impl Display) -> Self {
        self.text.push(' ');
        self.text.push_str(&quote(&word.to_string()));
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
        Self::verbatim(format!("printf '%s\\n' {} | {}", quote(input), self.text))
    }

    #[cfg(test)]
    pub(crate) fn text(&self) -> &str {
        &self.text
    }
}

/// `word` as one word of a shell. Control characters are escaped, so that pasting them does not act on the terminal.
pub(crate) fn quote(word: &str) -> String {
    let is_plain = |it: char| it.is_ascii_alphanumeric() || "-_.,:/=@+".contains(it);
    if !word.is_empty() && word.chars().all(is_plain) {
        return word.to_owned();
    }
    if !word.contains(char::is_control) {
        return format!("'{}'", word.replace('\'', r"'\''"));
    }
    let mut quoted = "$'".to_owned();
    for character in word.chars() {
        match character {
            '\'' | '\\' => quoted.extend(['\\', character]),
            '\n' => quoted.push_str("\\n"),
            '\t' => quoted.push_str("\\t"),
            _ if character.is_control() => {
                for byte in character.encode_utf8(&mut [0; 4]).bytes() {
                    write!(quoted, "\\x{byte:02x}").unwrap_or_default();
                }
            }
            _ => quoted.push(character),
        }
    }
    quoted + "'"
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
        assert_eq!(quote("a\n\x1b'"), r"$'a\n\x1b\''");
        let line = CommandLine::verbatim("ottla").option("--topic", "--delete");
        assert_eq!(line.text(), "ottla --topic=--delete");
    }
}

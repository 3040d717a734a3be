//! The steps before every tool of Apache Kafka: obsolete options, help and suggestions on a terminal, and the
//! default for `--bootstrap-server`.

pub(crate) mod bootstrap;
mod obsolete;

use std::ffi::OsString;

use crate::{
    args::{options::ParseError, suggest::closest, syntax::Syntax},
    io::{Io, lossy},
    print::report,
};

/// The name, the description and the options of a tool.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Definition {
    pub(crate) name: &'static str,
    pub(crate) about: &'static str,
    pub(crate) syntax: Syntax,
}

impl Definition {
    pub(crate) fn command(&self) -> clap::Command {
        self.syntax.command(self.name, self.about)
    }

    /// Runs `tool`, unless the command line is answered here.
    pub(crate) fn run(
        &self,
        tool: fn(Vec<OsString>, Io) -> i32,
        mut arguments: Vec<OsString>,
        io: Io,
    ) -> i32 {
        if matches!(self.syntax, Syntax::Clap(_)) {
            return tool(arguments, io);
        }
        let words = lossy(arguments.clone());
        if let Some(code) = self.refuse_unknown_option(&words, &io) {
            return code;
        }
        if io.err.is_terminal() && (words.is_empty() || self.syntax.asks_for_help(&words)) {
            self.print_help(&words, &io);
            return i32::from(words.is_empty());
        }
        let default = std::env::var_os(bootstrap::VARIABLE).filter(|it| !it.is_empty());
        if let Some(default) = default {
            bootstrap::add_default(self, &words, default, &mut arguments);
        }
        tool(arguments, io)
    }

    /// Refuses an option that older versions of the tool had. On a terminal, refuses every unknown option, and
    /// suggests a known one.
    fn refuse_unknown_option(&self, words: &[String], io: &Io) -> Option<i32> {
        let Syntax::Jopt(usage) = self.syntax else {
            let mut names = words
                .iter()
                .filter_map(|word| word.strip_prefix("--")?.split('=').next());
            let (name, remedy) =
                names.find_map(|name| Some((name, obsolete::remedy(self.name, name)?)))?;
            return Some(refuse(name, &remedy, io));
        };
        let Err(ParseError::Unrecognized(name)) = usage.parse(words) else {
            return None;
        };
        if let Some(remedy) = obsolete::remedy(self.name, &name) {
            return Some(refuse(&name, &remedy, io));
        }
        if !io.err.is_terminal() {
            return None;
        }
        let remedy = match closest(&name, usage.options.iter().map(|opt| opt.name)) {
            Some(known) => format!("Did you mean --{known}?"),
            None => report::SEE_HELP.to_owned(),
        };
        Some(refuse(&name, &remedy, io))
    }

    /// Prints the help of the sub-command in `words`, or else of the tool.
    fn print_help(&self, words: &[String], io: &Io) {
        let mut command = self.command().bin_name(format!("ottla {}", self.name));
        command.build();
        let named = words
            .iter()
            .find_map(|word| command.find_subcommand(word))
            .cloned();
        let help = named.unwrap_or(command).render_help();
        io.out.text(help.ansi());
    }
}

fn refuse(option: &str, remedy: &str, io: &Io) -> i32 {
    if io.err.is_terminal() {
        report::on_terminal(
            &io.err,
            &format!("--{option} is not an option of this tool"),
            Some(remedy),
        );
    } else {
        io.err.line(format_args!(
            "{option} is not a recognized option\n{remedy}"
        ));
    }
    1
}

//! The steps before every tool: its profile, obsolete options, help and suggestions on a terminal, and the default for
//! `--bootstrap-server`.

pub(crate) mod bootstrap;
mod obsolete;
mod operands;
pub(crate) mod profile;

use std::ffi::OsString;

use ottla_types::text::Quoted;

use crate::{
    args::{
        options::{ParseError, Usage},
        suggest::closest,
        syntax::Syntax,
    },
    io::{Io, lossy},
    print::report,
};

/// Options of kcat and rpk, each with a counterpart in Kafka's tools.
const OF_OTHER_TOOLS: [(&str, &str); 11] = [
    ("-b", "bootstrap-server"),
    ("--brokers", "bootstrap-server"),
    ("-t", "topic"),
    ("-g", "group"),
    ("-G", "group"),
    ("-p", "partition"),
    ("-p", "partitions"),
    ("-r", "replication-factor"),
    ("-n", "max-messages"),
    ("-F", "command-config"),
    ("-h", "help"),
];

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
        let is_own = matches!(self.syntax, Syntax::Clap(_));
        // Kafka's other tools need an option besides the address, and print their help without any.
        if is_own || !arguments.is_empty() || self.name == "broker-api-versions" {
            match profile::expand_profile(&self.command(), arguments, &io.err) {
                Ok(expanded) => arguments = expanded,
                Err(reason) => {
                    report::on_terminal(&io.err, &reason, None);
                    // The exit code is that of other mistakes on the command line: 2 with clap.
                    return if is_own { 2 } else { 1 };
                }
            }
        }
        if is_own {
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
        if let Some(code) = self.report_operands(&words, &io) {
            return code;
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
        let typed = unknown_option(usage, words)?;
        let command = self.command();
        let known = || command.get_arguments().filter_map(clap::Arg::get_long);
        let borrowed = OF_OTHER_TOOLS
            .iter()
            .find(|(other, own)| *other == typed && known().any(|it| it == *own));
        let remedy = match borrowed
            .map(|(_, own)| *own)
            .or_else(|| closest(typed.trim_start_matches('-'), known()))
        {
            Some(known) => format!("Did you mean --{known}?"),
            None => report::SEE_HELP.to_owned(),
        };
        report::on_terminal(
            &io.err,
            &format!("{typed} is not an option of this tool"),
            Some(&remedy),
        );
        Some(1)
    }

    /// Tells a person about words that the tool would ignore. Returns an exit code if it cannot run without them.
    fn report_operands(&self, words: &[String], io: &Io) -> Option<i32> {
        let (Syntax::Jopt(usage), true) = (self.syntax, io.err.is_terminal()) else {
            return None;
        };
        let stray = operands::find(self.name, usage, words)?;
        let word = Quoted(&stray.word);
        let remedy = stray.correction.map_or_else(
            || report::SEE_HELP.to_owned(),
            |line| format!("Did you mean `{line}`?"),
        );
        if stray.lacks_action {
            report::on_terminal(
                &io.err,
                &format!("{word} is not an option; this tool's actions start with --"),
                Some(&remedy),
            );
            return Some(1);
        }
        io.err.line(format_args!(
            "warning: {word} is ignored, since it belongs to no option. {remedy}"
        ));
        None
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

/// The first unknown option as it was typed, without its value.
fn unknown_option<'a>(usage: &Usage, words: &'a [String]) -> Option<&'a str> {
    let is_unknown = |last: &usize| {
        matches!(
            usage.parse(&words[..=*last]),
            Err(ParseError::Unrecognized(_))
        )
    };
    words[(0..words.len()).find(is_unknown)?].split('=').next()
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

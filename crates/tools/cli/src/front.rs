//! The steps before every tool: its profile, obsolete options, help and suggestions in plain words, the refusal of slips,
//! and the default for `--bootstrap-server`.

pub(crate) mod bootstrap;
mod help;
mod obsolete;
mod operands;
pub(crate) mod profile;
mod rights;
pub(crate) mod slips;
pub(crate) mod verbs;

use std::ffi::OsString;

use crate::{
    args::{
        options::{ParseError, Usage},
        suggest::closest,
        syntax::Syntax,
    },
    io::{Io, lossy},
    java::remedies::SEE_HELP,
    print::report,
};

/// Options of kcat and rpk, each with a counterpart in Kafka's tools.
const OF_OTHER_TOOLS: [(&str, &str); 3] = [
    ("--brokers", "bootstrap-server"),
    ("-G", "group"),
    ("-F", "command-config"),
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
        let command = self.syntax.command(self.name, self.about);
        match self.syntax {
            Syntax::Jopt(_) => verbs::with_usage(command),
            _ => command,
        }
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
        let tool = |arguments: Vec<OsString>, io| {
            let words = lossy(arguments.clone());
            rights::name_if_refused(self.name, &words, io, |io| tool(arguments, io))
        };
        if is_own {
            return tool(arguments, io);
        }
        if arguments.is_empty()
            && self.name == "broker-api-versions"
            && io.err.is_ottla()
            && let Some(default) = bootstrap::default()
        {
            arguments = vec!["--bootstrap-server".into(), default];
        }
        let words = lossy(arguments.clone());
        if let Some(code) = self.refuse_unknown_option(&words, &io) {
            return code;
        }
        let is_bare = words.is_empty();
        if io.err.is_plain() && (is_bare || self.syntax.asks_for_help(&words)) {
            self.print_help(&words, &io);
            return i32::from(is_bare);
        }
        if let Err(slip) = slips::check(self, &words, io.err.is_ottla()) {
            report::on_terminal(&io.err, &slip.message, Some(&slip.remedy));
            return 1;
        }
        if let Some(default) = bootstrap::default() {
            bootstrap::add_default(self, &words, default, &mut arguments);
        }
        tool(arguments, io)
    }

    /// Refuses an option that older versions of the tool had. Where errors are plain, refuses every unknown option, and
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
        if !io.err.is_plain() {
            return None;
        }
        let typed = unknown_option(usage, words)?;
        let command = self.command();
        let known = || command.get_arguments().filter_map(clap::Arg::get_long);
        let letters = verbs::LETTERS.map(|(letter, own)| (format!("-{letter}"), own));
        let borrowed = letters
            .iter()
            .map(|(letter, own)| (letter.as_str(), *own))
            .chain(OF_OTHER_TOOLS)
            .find(|(other, own)| *other == typed && known().any(|it| it == *own));
        let remedy = match borrowed
            .map(|(_, own)| own)
            .or_else(|| closest(typed.trim_start_matches('-'), known()))
        {
            Some(known) => format!("Did you mean --{known}?"),
            None => SEE_HELP.to_owned(),
        };
        report::on_terminal(
            &io.err,
            &format!("{typed} is not an option of this tool"),
            Some(&remedy),
        );
        Some(1)
    }

    /// Prints the help of the sub-command in `words`, or else of the tool. Without any words, it is an error message.
    fn print_help(&self, words: &[String], io: &Io) {
        let stream = if words.is_empty() { &io.err } else { &io.out };
        if let Syntax::Jopt(usage) = self.syntax
            && let Some(page) = help::page(self.name, usage, words).filter(|_| io.err.is_ottla())
        {
            return stream.text(page);
        }
        let mut command = match self.syntax {
            Syntax::Jopt(_) if io.err.is_ottla() => verbs::with_letters(self.command()),
            _ => self.syntax.command(self.name, self.about),
        };
        let mut name = format!("ottla {}", self.name);
        if let Some(inner) = words.iter().find_map(|word| command.find_subcommand(word)) {
            let is_new = |outer: &&clap::Arg| {
                inner
                    .get_arguments()
                    .all(|it| it.get_id() != outer.get_id())
            };
            let heading = format!("Options before `{}`", inner.get_name());
            let outer = command.get_arguments().filter(is_new).cloned();
            let outer = outer.map(|it| it.required(false).help_heading(heading.clone()));
            name = format!("{name} {}", inner.get_name());
            command = inner
                .clone()
                .args(outer)
                .disable_help_flag(true)
                .max_term_width(120);
        }
        let help = command.bin_name(name).render_help();
        if stream.is_terminal() {
            stream.styled(help.ansi());
        } else {
            stream.text(help);
        }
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
    if io.err.is_plain() {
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

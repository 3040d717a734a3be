//! The steps before every tool: its profile, obsolete options, help and suggestions in plain words, and the default for
//! `--bootstrap-server`.

pub(crate) mod bootstrap;
mod help;
mod obsolete;
mod operands;
pub(crate) mod profile;
mod rights;
pub(crate) mod verbs;

use std::ffi::OsString;

use ottla_types::text::{Quoted, joined};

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
        if let Some(code) = self.report_operands(&words, &io) {
            return code;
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
        let (Syntax::Jopt(usage), true) = (self.syntax, io.err.is_plain()) else {
            return None;
        };
        let stray = operands::find(self.name, usage, words)?;
        let word = Quoted(&stray.word);
        let remedy = stray.correction.map_or_else(
            || report::SEE_HELP.to_owned(),
            |line| format!("Did you mean `{line}`?"),
        );
        let verbs = if io.err.is_ottla() {
            verbs::of(self.name)
        } else {
            &[]
        };
        let parsed = usage.parse(words).ok()?;
        let is_offline = parsed.count(&["validate-regex", "version"]) > 0;
        if !verbs.is_empty() && !is_offline && !verbs.iter().any(|it| parsed.has(it.flag)) {
            let known = || verbs.iter().map(|it| it.word);
            let remedy = match closest(&stray.word, known()) {
                Some(verb) => format!("Did you mean `ottla {} {verb}`?", self.name),
                None => format!("Its commands are: {}", joined(known())),
            };
            let message = format!("`ottla {}` has no command {word}", self.name);
            report::on_terminal(&io.err, &message, Some(&remedy));
            return Some(1);
        }
        if stray.lacks_action {
            report::on_terminal(
                &io.err,
                &format!("{word} is not an option; this tool's actions start with --"),
                Some(&remedy),
            );
            return Some(1);
        }
        // The word may be an address, so it rules out the local server. The tool would only ask for an address.
        if io.err.is_ottla() && !is_offline && self.lacks_address(usage, words) {
            let message = format!("{word} belongs to no option");
            report::on_terminal(&io.err, &message, Some(&remedy));
            return Some(1);
        }
        io.err.line(format_args!(
            "warning: {word} is ignored, since it belongs to no option. {remedy}"
        ));
        None
    }

    /// Whether the tool needs an address, and has none.
    fn lacks_address(&self, usage: &Usage, words: &[String]) -> bool {
        let line = profile::Line::of(&self.command(), words);
        // The variable applies only to a line that starts with an option.
        let has_default =
            bootstrap::default().is_some() && words.first().is_some_and(|it| it.starts_with('-'));
        line.is_some_and(|line| {
            let mut options = usage.options.iter();
            !line.has_address && options.any(|it| it.name == line.address_option)
        }) && !has_default
            && self.name != "streams-application-reset"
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

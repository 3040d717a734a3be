//! The option definitions of a tool, from which help, shell completion and man pages are derived.

use clap::{Arg, ArgAction, Command, ValueHint};

pub(crate) use super::own::parse_clap;
use crate::args::{
    argparse::{Argument, Program, Stop},
    options::{Kind, Opt, Takes, Usage},
};

/// The option definitions of a tool, for the parser that the tool uses.
#[derive(Clone, Copy, Debug)]
pub(crate) enum Syntax {
    /// A tool of Apache Kafka that uses jopt-simple.
    Jopt(&'static Usage),
    /// A tool of Apache Kafka that uses argparse4j.
    Argparse(&'static Program),
    /// A tool that only Ottla has.
    Clap(fn() -> Command),
}

/// The flags that select what a tool does. The help lists them first.
pub(crate) const ACTIONS: [&str; 25] = [
    "add",
    "alter",
    "cancel",
    "create",
    "delete",
    "delete-offsets",
    "describe",
    "dry-run",
    "execute",
    "expire",
    "generate",
    "list",
    "remove",
    "renew",
    "reset-offsets",
    "validate-regex",
    "verify",
    "delete-all-internal-topics",
    "export",
    "list-deleted",
    "undelete",
    "purge",
    "set",
    "trim",
    "repartition",
];

/// The name of the option that selects a profile, and of the variable with its default.
pub(crate) const PROFILE: &str = "profile";
pub(crate) const PROFILE_VARIABLE: &str = "OTTLA_PROFILE";

/// The description of `--profile`. No parser sees the option, since `expand_profile` replaces it first.
pub fn profile_option() -> Arg {
    let help = format!(
        "The stored address and credentials to use; see `ottla profile` [env: {PROFILE_VARIABLE}]"
    );
    Arg::new(PROFILE)
        .long(PROFILE)
        .value_name("NAME")
        .help(help)
}

/// Adds `--profile` to the options of a command that connects to a cluster.
fn add_profile(arguments: &mut Vec<Arg>) {
    if arguments.iter().any(|it| it.get_id() == "command-config") {
        arguments.push(profile_option().help_heading("Connection"));
    }
}

impl Syntax {
    /// The options as a clap command. For Apache Kafka's tools it only describes them, and parses nothing.
    pub(crate) fn command(&self, name: &'static str, about: &str) -> Command {
        let mut letters = about.chars();
        let about: String = letters
            .next()
            .map(|it| it.to_ascii_uppercase())
            .into_iter()
            .chain(letters)
            .collect();
        let described = || {
            Command::new(name)
                .about(about)
                .disable_help_flag(true)
                .disable_help_subcommand(true)
                .max_term_width(120)
        };
        match self {
            Self::Clap(command) => command().name(name),
            Self::Jopt(usage) => {
                let mut arguments: Vec<_> = usage.options.iter().map(of_jopt).collect();
                add_profile(&mut arguments);
                arguments.sort_by_key(|it| {
                    (it.get_help_heading().map(heading_rank), it.get_id().clone())
                });
                described().args(arguments)
            }
            Self::Argparse(program) => {
                let commands = program.commands.iter().map(|command| {
                    Command::new(command.name)
                        .about(command.help)
                        .args(by_heading(command.arguments))
                });
                described()
                    .args(by_heading(program.arguments))
                    .subcommands(commands)
            }
        }
    }

    pub(crate) fn asks_for_help(&self, words: &[String]) -> bool {
        match self {
            Self::Jopt(usage) => usage.parse(words).is_ok_and(|parsed| parsed.has("help")),
            Self::Argparse(program) if matches!(program.try_parse(words), Err(Stop::Help(_))) => {
                true
            }
            _ => words.iter().any(|word| word == "--help" || word == "-h"),
        }
    }
}

const HEADINGS: [&str; 4] = ["Actions", "Connection", "Options", "Deprecated"];

fn heading_rank(heading: &str) -> Option<usize> {
    HEADINGS.iter().position(|it| *it == heading)
}

fn by_heading(arguments: &[Argument]) -> Vec<Arg> {
    let mut arguments: Vec<_> = arguments.iter().map(of_argparse).collect();
    add_profile(&mut arguments);
    arguments.sort_by_key(|it| it.get_help_heading().map(heading_rank));
    arguments
}

fn heading(name: &str, help: &str, has_value: bool) -> &'static str {
    let [actions, connection, options, deprecated] = HEADINGS;
    if help
        .to_ascii_lowercase()
        .trim_start_matches('(')
        .starts_with("deprecated")
    {
        deprecated
    } else if name.starts_with("bootstrap-") || name.starts_with("command-") {
        connection
    } else if !has_value && ACTIONS.contains(&name) {
        actions
    } else {
        options
    }
}

/// An option with a value named `value_name`, or a flag.
fn option(
    name: &'static str,
    help: &str,
    value_name: Option<String>,
    default: Option<&'static str>,
) -> Arg {
    // Lists of valid names have one name on each line.
    let text = help.replace(": \n\t", ": ").replace("\n\t", ", ");
    let arg = Arg::new(name).long(name).help(text.trim().to_owned());
    let arg = arg.help_heading(heading(name, help, value_name.is_some()));
    let Some(value_name) = value_name else {
        return arg.action(ArgAction::SetTrue);
    };
    let is_file = name.contains("file")
        || name.ends_with("-config") && !name.starts_with("add-") && !name.starts_with("delete-")
        || name.ends_with(".config");
    let (value_name, hint) = match name {
        _ if is_file => ("FILE".to_owned(), ValueHint::FilePath),
        "bootstrap-server" | "bootstrap-controller" => ("HOST:PORT".to_owned(), ValueHint::Other),
        _ => (value_name, ValueHint::Other),
    };
    let arg = arg
        .value_name(value_name)
        .value_hint(hint)
        .default_value(default.filter(|it| !it.is_empty()));
    match name {
        "output" => arg
            .value_parser(["text", "json"])
            .hide_possible_values(true),
        "bootstrap-server" => with_default_address(arg),
        "broker-list" if help.starts_with("REQUIRED") => with_default_address(arg),
        _ => arg,
    }
}

/// Replaces Kafka's description of the address option, which calls it required.
fn with_default_address(arg: Arg) -> Arg {
    let help = "The brokers to connect to, separated by commas. `ottla` uses localhost:9092 if nothing names another cluster";
    arg.help(help)
        .env("KAFKA_BOOTSTRAP_SERVERS")
        .hide_env_values(true)
}

fn of_jopt(opt: &Opt) -> Arg {
    let value_name = match opt.takes {
        Takes::Nothing => None,
        Takes::Value(kind, _) | Takes::Maybe(kind, _) => Some(match kind {
            Kind::Int | Kind::Long => "NUMBER".to_owned(),
            _ => last_word(opt.name),
        }),
    };
    let arg = option(opt.name, opt.help, value_name, opt.default);
    match opt.takes {
        Takes::Maybe(..) => arg.num_args(0..=1),
        _ => arg,
    }
}

/// `TYPE` for `entity-type`.
fn last_word(name: &str) -> String {
    name.rsplit(['-', '.'])
        .next()
        .unwrap_or(name)
        .to_uppercase()
}

fn of_argparse(argument: &Argument) -> Arg {
    if argument.is_positional() {
        return Arg::new(argument.name).help(argument.help).num_args(1..);
    }
    let name = argument.name.trim_start_matches('-');
    let value_name = argument.takes_value().then(|| {
        argument
            .metavar
            .map_or_else(|| last_word(name), str::to_owned)
    });
    let short = argument
        .short
        .and_then(|short| short.strip_prefix('-')?.parse::<char>().ok());
    let arg = option(name, argument.help, value_name, argument.default);
    let arg = arg
        .short(short)
        .required(argument.is_required && argument.default.is_none() && name != "bootstrap-server");
    match argument.choices {
        [] => arg,
        choices => arg.value_parser(choices.to_vec()),
    }
}

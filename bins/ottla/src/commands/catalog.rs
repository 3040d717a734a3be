//! The list of all commands with their options, for the help, shell completion and man pages.

use std::{ffi::OsString, fmt::Write as _};

use clap::{Arg, ArgAction, Command, CommandFactory as _, ValueHint, builder::styling::Style};
use ottla_cli::{TOOLS, Tool, closest};

use crate::{
    commands::{
        bundle, check, cluster, completion, console, links, manual, mirror, registry, rest_proxy,
        test_broker,
    },
    server::stop,
};

const ABOUT: &str = "A Kafka server and its tools in one binary";

/// The end of the help, after the list of commands.
pub(crate) const HINTS: &str = "\
`ottla COMMAND --help` prints a command's options. Kafka's tools take the same options as in Apache Kafka.
The default for --bootstrap-server is KAFKA_BOOTSTRAP_SERVERS, or else localhost:9092. `ottla profile` stores addresses with credentials.
Commands that list or describe accept --output json.
To see more of what the server does, start it with OTTLA_LOG=debug, or change its broker-loggers with `ottla configs`.
";

/// Words that other Kafka tools use for a command.
const SYNONYMS: [(&str, &str); 14] = [
    ("brokers", "cluster list-endpoints"),
    ("consumer", "consume"),
    ("context", "profile"),
    ("decommission", "drain"),
    ("down", "cluster down"),
    ("grep", "search"),
    ("lag", "why lag"),
    ("link", "cluster-links"),
    ("mirror", "mirror-maker"),
    ("producer", "produce"),
    ("server", "server-start"),
    ("status", "health"),
    ("stop", "server-stop"),
    ("up", "cluster up"),
];

/// Each command with the heading under which the help lists it, in that order.
fn commands() -> Vec<(&'static str, Command)> {
    let mut commands = vec![
        ("Server", server_start()),
        ("Server", stop::Arguments::command()),
        ("Server", check::Arguments::command()),
        ("Server", bundle::Arguments::command()),
        ("Server", console::Arguments::command()),
        ("Server", registry::Arguments::command()),
        ("Server", rest_proxy::Arguments::command()),
        ("Server", test_broker::Options::command()),
        ("Mirroring", mirror::Arguments::command()),
        ("Mirroring", mirror::legacy::Arguments::command()),
    ];
    let tools = TOOLS.iter().filter(|it| it.section() != "Aliases");
    commands.extend(tools.map(|tool| match tool.name {
        "cluster" => (tool.section(), with_local_cluster(tool.command())),
        _ => (tool.section(), tool.command()),
    }));
    let setup = [
        links::Arguments::command(),
        completion::Completions::command(),
        manual::Man::command(),
    ];
    commands.extend(setup.map(|command| ("Installation", command)));
    commands
}

/// `ottla` with all its commands.
pub(crate) fn command() -> Command {
    let commands = commands().into_iter().map(|(_, command)| command);
    Command::new("ottla")
        .about(ABOUT)
        .version(env!("CARGO_PKG_VERSION"))
        .after_help(HINTS)
        .disable_help_subcommand(true)
        .subcommands(commands)
}

/// The options of the command `name`, if it may default to the local server. `check` asks a cluster only on request.
pub(crate) fn client_command(name: &str) -> Option<Command> {
    match name {
        "console" => Some(console::Arguments::command()),
        "schema-registry" => Some(registry::Arguments::command()),
        "rest-proxy" => Some(rest_proxy::Arguments::command()),
        _ => TOOLS.iter().find(|it| it.name == name).map(Tool::command),
    }
}

/// The text of `ottla help`.
pub(crate) fn help(is_styled: bool) -> String {
    let bold = if is_styled {
        Style::new().bold()
    } else {
        Style::new()
    };
    let mut text = "usage: ottla COMMAND [ARGUMENTS]\n".to_owned();
    for section in commands().chunk_by(|a, b| a.0 == b.0) {
        writeln!(text, "\n{bold}{}{bold:#}", section[0].0).unwrap_or_default();
        for (_, command) in section {
            let about = command
                .get_about()
                .map(ToString::to_string)
                .unwrap_or_default();
            writeln!(text, "  {:<27}{about}", command.get_name()).unwrap_or_default();
        }
    }
    format!("{text}\n{HINTS}")
}

fn server_start() -> Command {
    let file = Arg::new("server.properties").value_hint(ValueHint::FilePath);
    let setting = Arg::new("override")
        .long("override")
        .value_name("KEY=VALUE")
        .action(ArgAction::Append);
    Command::new(crate::SERVER)
        .about("Run the server")
        .after_help("With -daemon, the server runs in the background and writes its log to logs/kafkaServer.out.")
        .arg(file.help("The configuration. Without one, the server listens on localhost:9092"))
        .arg(setting.help("A setting that takes precedence over the file"))
}

/// Adds the sub-commands that run a cluster on this machine to those of `kafka-cluster`.
fn with_local_cluster(apache: Command) -> Command {
    let about = "Run a cluster on this machine; show a cluster's id and nodes";
    let local = cluster::Options::command();
    let options = || local.get_arguments().cloned();
    let commands = local.get_subcommands().map(|it| it.clone().args(options()));
    apache.about(about).subcommands(commands)
}

/// Whether `ottla cluster` with `arguments` is about a cluster on this machine. Otherwise it is `kafka-cluster`.
pub(crate) fn is_local_cluster(arguments: &[OsString]) -> bool {
    let Some(first) = arguments.first().and_then(|it| it.to_str()) else {
        return true;
    };
    if first.starts_with('-') {
        return ["--help", "-h"].contains(&first) || first.starts_with("--dir");
    }
    // Kafka's tool accepts abbreviations. Any other word gets an answer that lists the commands of both.
    !cluster::KAFKA_COMMANDS
        .iter()
        .any(|it| it.starts_with(first))
}

/// The command that a person who typed an unknown one most likely wants.
pub(crate) fn suggestion(typed: &str) -> Option<String> {
    let all = command();
    let names = all.get_subcommands().map(Command::get_name);
    let near = closest(typed, names.chain(SYNONYMS.map(|(word, _)| word)))?;
    let synonym = SYNONYMS.iter().find(|(word, _)| *word == near);
    Some(synonym.map_or(near, |(_, command)| command).to_owned())
}

#[cfg(test)]
mod tests;

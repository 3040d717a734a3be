//! The `ottla` binary: the server and the tools, chosen by the first argument, or by the name the
//! binary is called under (`kafka-topics.sh`, `kafka-server-start`, ...).

mod arguments;
mod cluster;
mod container;
mod daemon;
mod environment;
mod log;
mod server;
mod signals;

use std::{ffi::OsString, fmt::Write as _, process::ExitCode};

use ottla_cli::{Io, TOOLS, Tool, tool_for};

/// The end of the help text, after the list of commands.
const HINTS: &str = "
Each prints its options with --help; those of the tools are Apache Kafka's.

To see more of what the server does, start it with OTTLA_LOG=debug. The log levels of a running server are its
broker-loggers, which Apache Kafka's kafka-configs.sh shows and changes.
";

const SERVER: &str = "server-start";
const CLUSTER: &str = "cluster";

fn main() -> ExitCode {
    environment::export_kerberos_config();
    let mut arguments = std::env::args_os();
    let program = lossy(arguments.next());
    if let Some(command) = Command::named(&program) {
        return command.run(Some(&program), arguments.collect());
    }
    let io = Io::process();
    if file_name(&program).starts_with("kafka-") {
        return unknown(file_name(&program), &io);
    }
    let name = lossy(arguments.next());
    match &*name {
        "" | "help" | "--help" | "-h" => io.out.text(usage()),
        "version" | "--version" => {
            io.out
                .line(format_args!("ottla {}", env!("CARGO_PKG_VERSION")));
        }
        name => {
            return match Command::named(name) {
                Some(command) => command.run(None, arguments.collect()),
                None => unknown(name, &io),
            };
        }
    }
    ExitCode::SUCCESS
}

enum Command {
    Server,
    Cluster,
    Tool(&'static Tool),
}

impl Command {
    /// The command of that name, or of the script of Apache Kafka with that name and any path.
    fn named(name: &str) -> Option<Self> {
        let file_name = file_name(name);
        let stem = file_name.strip_suffix(".sh").unwrap_or(file_name);
        if stem.strip_prefix("kafka-").unwrap_or(stem) == SERVER {
            return Some(Self::Server);
        }
        if name == CLUSTER {
            return Some(Self::Cluster);
        }
        tool_for(name).map(Self::Tool)
    }

    /// Runs it. `script` is the link that was called instead of `ottla`, if any.
    fn run(self, script: Option<&str>, arguments: Vec<OsString>) -> ExitCode {
        match self {
            Self::Server => server::run(script, arguments),
            Self::Cluster => cluster::run(&arguments, &Io::process()),
            Self::Tool(tool) => {
                let code = (tool.run)(arguments, Io::process());
                ExitCode::from(u8::try_from(code).unwrap_or(1))
            }
        }
    }
}

fn file_name(program: &str) -> &str {
    program.rsplit('/').next().unwrap_or(program)
}

fn lossy(argument: Option<OsString>) -> String {
    let argument = argument.unwrap_or_default();
    argument.to_string_lossy().into_owned()
}

fn unknown(name: &str, io: &Io) -> ExitCode {
    io.err.line(format_args!(
        "ottla: there is no command {name}; `ottla help` lists them"
    ));
    ExitCode::FAILURE
}

fn usage() -> String {
    let mut text = "usage: ottla COMMAND [ARGUMENTS]\n\n".to_owned();
    let servers = [
        (SERVER, "run the server"),
        (
            CLUSTER,
            "run several servers on this machine, to try things out",
        ),
    ];
    let tools = TOOLS.iter().map(|tool| (tool.name, tool.about));
    for (name, about) in servers.into_iter().chain(tools) {
        writeln!(text, "  {name:<22}{about}").unwrap_or_default();
    }
    text + HINTS
}

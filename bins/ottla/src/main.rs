//! The `ottla` binary: the server and the tools, chosen by the first argument, or by the name the
//! binary is called under (`kafka-topics.sh`, `kafka-server-start`, ...).

mod commands;
mod daemon;
mod environment;
mod log;
mod platform;
mod server;
mod signals;

use std::{ffi::OsString, process::ExitCode};

use clap::{CommandFactory as _, Parser};
use ottla_cli::{Io, expand_profile, parse_arguments, respell, tool_for};
use ottla_types::text::Escaped;

use crate::{
    commands::{
        bundle, catalog, check, cluster, completion, console, links, manual, mirror, registry,
        rest_proxy, retired, test_broker,
    },
    server::stop,
};

const SERVER: &str = "server-start";

/// The abbreviated commit of this build, or `unknown`.
const COMMIT: &str = env!("OTTLA_COMMIT");

/// The prefixes of the scripts in a Kafka distribution.
const SCRIPT_PREFIXES: [&str; 3] = ["connect-", "kafka-", "zookeeper-"];

fn main() -> ExitCode {
    ottla_metrics::build::set_commit(COMMIT);
    if !platform::is_hang_up_ignored() {
        ottla_cli::heed_hang_up();
    }
    let mut arguments = std::env::args_os();
    let program = lossy(arguments.next());
    let called = file_name(&program);
    let is_script = SCRIPT_PREFIXES.iter().any(|it| called.starts_with(it));
    if is_script
        || tool_for(called).is_some()
        || [SERVER, "server-stop"].contains(&command_name(called))
    {
        prepare_logins(command_name(called));
        return run(called, Some(&program), arguments.collect(), Io::process());
    }
    let mut arguments = Vec::from_iter(arguments);
    move_profile_after_command(&mut arguments);
    let name = lossy((!arguments.is_empty()).then(|| arguments.remove(0)));
    start(file_name(&name), arguments)
}

/// Runs `ottla TYPED`. The name of one of Kafka's scripts selects that script's conventions here too.
fn start(typed: &str, arguments: Vec<OsString>) -> ExitCode {
    prepare_logins(command_name(typed));
    if typed != command_name(typed) || typed == "run-class" {
        return run(typed, None, arguments, Io::process());
    }
    let mut exit = ExitCode::SUCCESS;
    let code = Io::process().run_as_ottla(|io| {
        exit = match respell(typed, arguments, cluster::local_server, &io.err) {
            Ok((name, arguments)) => run(name, None, arguments, io),
            Err(code) => exit_code(code),
        };
        i32::from(exit != ExitCode::SUCCESS)
    });
    if exit == ExitCode::SUCCESS {
        exit_code(code)
    } else {
        exit
    }
}

fn exit_code(code: i32) -> ExitCode {
    ExitCode::from(u8::try_from(code).unwrap_or(1))
}

/// Prepares the settings of logins for the command `name`. No other thread may run yet.
fn prepare_logins(name: &str) {
    if [
        SERVER,
        "check",
        "bundle",
        mirror::NAME,
        "connect-mirror-maker",
    ]
    .contains(&name)
    {
        ottla_login::include_extra_args();
    }
    environment::export_kerberos_config();
}

/// Turns `--profile NAME COMMAND` into `COMMAND --profile NAME`.
fn move_profile_after_command(arguments: &mut [OsString]) {
    let length = match arguments.first().and_then(|it| it.to_str()) {
        Some("--profile") => 2,
        Some(word) if word.starts_with("--profile=") => 1,
        _ => return,
    };
    if let Some(start) = arguments.get_mut(..=length) {
        start.rotate_right(1);
    }
}

/// Runs the command or script `typed`. `script` is the link that was called instead of `ottla`, if any.
fn run(typed: &str, script: Option<&str>, mut arguments: Vec<OsString>, io: Io) -> ExitCode {
    let name = command_name(typed);
    // Under the name of its script, a tool demands an address as Apache Kafka's does.
    if script.is_none()
        && let Some(command) = catalog::client_command(typed)
    {
        match cluster::local_server().complete(&command, arguments, &io.err) {
            Ok(completed) => arguments = completed,
            Err(code) => return exit_code(code),
        }
    }
    let outcome = match name {
        "help" if !arguments.is_empty() => {
            let name = lossy(Some(arguments.remove(0)));
            arguments.push("--help".into());
            return start(&name, arguments);
        }
        "" | "help" | "--help" | "-h" => {
            io.out.styled(catalog::help(io.interactive));
            Ok(())
        }
        "version" if arguments.iter().any(|it| it != "--help") => {
            Err("`ottla version` takes no arguments".to_owned())
        }
        "version" | "--version" | "-V" => {
            io.out.line(format_args!(
                "ottla {} ({COMMIT})",
                env!("CARGO_PKG_VERSION")
            ));
            Ok(())
        }
        SERVER => return server::run(script, arguments),
        "server-stop" => return stop::run(&parse(arguments), &io),
        "check" => match expand_profile(&check::Arguments::command(), arguments, &io.err) {
            Ok(arguments) => return check::run(&parse(arguments), &io),
            Err(reason) => Err(reason),
        },
        "bundle" => match expand_profile(&bundle::Arguments::command(), arguments, &io.err)
            .and_then(|it| bundle::run(&parse(it), &io))
        {
            Ok(code) => return code,
            Err(reason) => Err(reason),
        },
        "cluster" if typed == name && catalog::is_local_cluster(&arguments) => {
            return cluster::run(&arguments, &io);
        }
        "console" => expand_profile(&console::Arguments::command(), arguments, &io.err)
            .and_then(|arguments| console::run(&parse(arguments), &io)),
        "schema-registry" => expand_profile(&registry::Arguments::command(), arguments, &io.err)
            .and_then(|arguments| registry::run(&parse(arguments), &io)),
        "rest-proxy" => expand_profile(&rest_proxy::Arguments::command(), arguments, &io.err)
            .and_then(|arguments| rest_proxy::run(&parse(arguments), &io)),
        mirror::NAME if typed.starts_with("kafka-") || mirror::legacy::is_meant(&arguments) => {
            mirror::legacy::run(&parse(arguments), &io)
        }
        mirror::NAME | "connect-mirror-maker" => return mirror::run(script, arguments, &io),
        test_broker::NAME => return test_broker::run(&arguments, &io),
        "install-scripts" => links::run(&parse(arguments), &io),
        "completions" => completion::script(&parse(arguments), &io),
        completion::REQUEST => return completion::answer(&arguments, &io),
        "man" => manual::man(&parse(arguments), &io),
        "run-class" => match retired::command_of_class(&mut arguments) {
            Ok(name) => {
                prepare_logins(command_name(name));
                return run(name, script, arguments, io);
            }
            Err(reason) => Err(reason),
        },
        _ => match (tool_for(name), retired::explanation(name)) {
            (Some(tool), _) => {
                return exit_code((tool.run)(arguments, io));
            }
            (None, Some(explanation)) => {
                io.err.line(explanation.text);
                return ExitCode::from(u8::from(!explanation.is_success));
            }
            (None, None) => Err(unknown(typed)),
        },
    };
    outcome.map_or_else(
        |reason| {
            io.err.line(format_args!("ottla: {reason}"));
            ExitCode::FAILURE
        },
        |()| ExitCode::SUCCESS,
    )
}

/// Parses the arguments of a command that uses clap. After the help or a mistake, the process ends.
fn parse<T: Parser>(arguments: Vec<OsString>) -> T {
    parse_arguments(&arguments).unwrap_or_else(|error| error.exit())
}

/// `topics` for `kafka-topics.sh`.
fn command_name(typed: &str) -> &str {
    let stem = typed.strip_suffix(".sh").unwrap_or(typed);
    stem.strip_prefix("kafka-").unwrap_or(stem)
}

fn file_name(program: &str) -> &str {
    program.rsplit('/').next().unwrap_or(program)
}

fn lossy(argument: Option<OsString>) -> String {
    let argument = argument.unwrap_or_default();
    argument.to_string_lossy().into_owned()
}

fn unknown(typed: &str) -> String {
    let suggestion = catalog::suggestion(command_name(typed))
        .map(|name| format!("\nDid you mean `ottla {name}`?"));
    format!(
        "there is no command {}; `ottla help` lists them{}",
        Escaped(typed),
        suggestion.unwrap_or_default()
    )
}

//! `ottla bundle`: one text file with the facts that a bug report needs.

mod node;
mod secrets;

use std::{
    ffi::OsString,
    fmt::Write as _,
    fs::File,
    io::{self, Write as _},
    os::unix::fs::OpenOptionsExt as _,
    path::PathBuf,
    process::{Command, ExitCode, Stdio},
};

use clap::{Parser, ValueHint};
use jiff::Timestamp;
use ottla_cli::Io;
use ottla_types::text::Escaped;

use self::{node::Settings, secrets::Secrets};

/// The most bytes of one part. Of a log, the end is kept.
const PART_MAX: u64 = 8 << 20;

/// The tools that describe the cluster. Each only reads, and prints no record.
const TOOLS: [(&str, &str, &str); 6] = [
    ("quorum", "metadata-quorum", "describe --replication"),
    ("features", "features", "describe"),
    (
        "dynamic settings",
        "configs",
        "--describe --entity-type brokers",
    ),
    ("topics", "topics", "--describe"),
    ("log directories", "log-dirs", "--describe"),
    ("groups", "groups", "--list"),
];

/// Collect health, settings, metrics and logs for a bug report
///
/// Writes one text file without secrets or records. It does name hosts, topics, groups and users, so read it before you
/// send it. Run it on the node's machine, as the server's user, with its variables.
///
/// Exit codes: 0 complete, 3 written with parts missing, 1 not written, 2 wrong arguments.
#[derive(Debug, Parser)]
#[command(name = "bundle", bin_name = "ottla bundle", arg = ottla_cli::profile_option())]
pub(crate) struct Arguments {
    /// The server's configuration. Without one, the environment configures the server
    #[arg(value_name = "server.properties", value_hint = ValueHint::FilePath)]
    file: Option<PathBuf>,
    /// A setting that the server got on its command line; may be repeated
    #[arg(long = "override", value_name = "KEY=VALUE")]
    overrides: Vec<String>,
    /// The brokers to ask about the cluster
    #[arg(
        long,
        value_name = "HOST:PORT",
        env = "KAFKA_BOOTSTRAP_SERVERS",
        default_value = "localhost:9092"
    )]
    bootstrap_server: String,
    /// The client properties for --bootstrap-server
    #[arg(long, value_name = "FILE")]
    command_config: Option<PathBuf>,
    /// A log of the server, or - for standard input; may be repeated [default: the journal of the unit ottla]
    #[arg(long, value_name = "FILE")]
    log: Vec<PathBuf>,
    /// The file to create [default: ottla-bundle-TIME.txt]
    #[arg(long, value_name = "FILE")]
    to: Option<PathBuf>,
}

/// The name of a part, with its text or the reason why it is missing.
type Part = (String, Result<String, String>);

pub(crate) fn run(arguments: &Arguments, io: &Io) -> Result<ExitCode, String> {
    let now = Timestamp::now();
    let default = || format!("ottla-bundle-{}.txt", now.strftime("%Y%m%d-%H%M%S")).into();
    let path = arguments.to.clone().unwrap_or_else(default);
    let failed = |error: io::Error| format!("{}: {error}", path.display());
    // Without the configuration, its secrets could not be recognized in the other parts.
    let settings = Settings::read(arguments)?;
    let secrets = Secrets::of(settings.all_values());
    let mut file = File::options()
        .write(true)
        .create_new(true)
        .mode(0o600)
        .open(&path)
        .map_err(failed)?;

    let mut parts = vec![
        ("system".to_owned(), Ok(node::system(now))),
        ("settings".to_owned(), Ok(settings.text())),
        ("metrics".to_owned(), settings.metrics()),
    ];
    parts.extend(node::logs(&arguments.log));
    parts.extend(tool_parts(arguments));

    let mut text = String::new();
    for (name, part) in &parts {
        let content = part
            .clone()
            .unwrap_or_else(|reason| format!("MISSING: {reason}"));
        let content = secrets.remove_from(&content);
        if part.is_err() {
            io.err.line(format_args!(
                "{}: {}",
                Escaped(name),
                content.lines().next().unwrap_or_default()
            ));
        }
        writeln!(text, "===== {} =====\n{content}", Escaped(name)).unwrap_or_default();
    }
    file.write_all(text.as_bytes())
        .and_then(|()| file.sync_all())
        .map_err(failed)?;
    let complete = parts.iter().filter(|it| it.1.is_ok()).count();
    io.out.line(format_args!(
        "Wrote {complete} of {} parts to {}. It names hosts, topics, groups and users; read it before you send it.",
        parts.len(),
        path.display()
    ));
    Ok(ExitCode::from(if complete == parts.len() { 0 } else { 3 }))
}

/// The outputs of `check`, `health` and the [`TOOLS`].
fn tool_parts(arguments: &Arguments) -> Vec<Part> {
    let mut local = Vec::from_iter(
        arguments
            .overrides
            .iter()
            .map(|it| OsString::from(format!("--override={it}"))),
    );
    local.extend(arguments.file.iter().map(OsString::from));
    let mut cluster = vec![
        "--bootstrap-server".into(),
        OsString::from(&arguments.bootstrap_server),
    ];
    cluster.extend(
        arguments
            .command_config
            .iter()
            .flat_map(|it| ["--command-config".into(), it.into()]),
    );
    let health = tool("health", &cluster, "", &[0, 3, 4]);
    let mut parts = vec![
        (
            "check".to_owned(),
            tool("check", &local, "--production", &[0, 1, 3, 4]),
        ),
        ("health".to_owned(), health),
    ];
    // All at once, since each may wait a minute for a broken cluster.
    std::thread::scope(|scope| {
        let cluster = &cluster;
        let running = TOOLS.map(|(part, name, words)| {
            (part, scope.spawn(move || tool(name, cluster, words, &[0])))
        });
        for (part, thread) in running {
            parts.push((
                part.to_owned(),
                thread
                    .join()
                    .unwrap_or_else(|_| Err("its thread has panicked".to_owned())),
            ));
        }
    });
    parts
}

/// The output of one of this program's commands, which is an error unless its exit code is among `answers`.
fn tool(name: &str, options: &[OsString], words: &str, answers: &[i32]) -> Result<String, String> {
    let program = std::env::current_exe().map_err(|error| error.to_string())?;
    let mut command = Command::new(program);
    command
        .arg(name)
        .args(options)
        .args(words.split_whitespace());
    // A profile has been expanded into the options already.
    command.env("OTTLA_PROFILE", "").stdin(Stdio::null());
    let output = command.output().map_err(|error| error.to_string())?;
    let text = node::head(&[output.stdout, output.stderr].concat()[..])
        .map_err(|error| error.to_string())?;
    match output.status.code().is_some_and(|it| answers.contains(&it)) {
        true => Ok(text),
        false => Err(text),
    }
}

//! `ottla bundle`: one text file with the facts that a bug report needs.

mod node;
mod secrets;
mod tools;

use std::{
    fmt::Write as _,
    fs::File,
    io::{self, Write as _},
    os::unix::fs::OpenOptionsExt as _,
    path::PathBuf,
    process::ExitCode,
};

use clap::{Parser, ValueHint};
use jiff::Timestamp;
use ottla_cli::Io;
use ottla_types::text::Escaped;

use self::node::Settings;

/// The most bytes of one part. Of a log, the end is kept.
const PART_MAX: u64 = 8 << 20;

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
        short,
        value_name = "HOST:PORT",
        env = "KAFKA_BOOTSTRAP_SERVERS",
        default_value = "localhost:9092"
    )]
    bootstrap_server: String,
    /// Ask these controllers about the quorum and the features, instead of the brokers
    #[arg(long, value_name = "HOST:PORT")]
    bootstrap_controller: Option<String>,
    /// The time limit for the cluster's answers
    #[arg(long, value_name = "MS", default_value_t = 30_000, value_parser = clap::value_parser!(u64).range(1000..=600_000))]
    timeout_ms: u64,
    /// The client properties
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
    let secrets = settings.secrets();
    if path.exists() {
        return Err(format!("{} exists already", path.display()));
    }
    io.err.line(format_args!(
        "Collecting. The cluster has {} s to answer.",
        arguments.timeout_ms / 1000
    ));

    let mut parts = vec![
        ("system".to_owned(), Ok(node::system(now))),
        ("settings".to_owned(), Ok(settings.text())),
        ("metrics".to_owned(), settings.metrics()),
    ];
    parts.extend(node::logs(&arguments.log));
    parts.extend(tools::parts(arguments));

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
    let mut file = File::options()
        .write(true)
        .create_new(true)
        .mode(0o600)
        .open(&path)
        .map_err(failed)?;
    file.write_all(text.as_bytes())
        // Unlike `sync_all`, this also works on the SMB volumes of macOS.
        .and_then(|()| Ok(rustix::fs::fsync(&file)?))
        .map_err(failed)?;
    let complete = parts.iter().filter(|it| it.1.is_ok()).count();
    io.out.line(format_args!(
        "Wrote {complete} of {} parts to {}. It names hosts, topics, groups and users; read it before you send it.",
        parts.len(),
        path.display()
    ));
    Ok(ExitCode::from(if complete == parts.len() { 0 } else { 3 }))
}

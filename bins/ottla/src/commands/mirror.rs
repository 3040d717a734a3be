//! `ottla mirror-maker`, which is also `connect-mirror-maker.sh`.

pub(crate) mod legacy;
mod progress;
mod table;

use std::{
    ffi::OsString,
    fs::File,
    io::Read as _,
    path::{Path, PathBuf},
    process::ExitCode,
    time::Duration,
};

use axum::{Router, http::header::CONTENT_TYPE, routing::get};
use clap::{Parser, ValueHint};
use ottla_cli::{Io, parse_arguments};
use ottla_mirror_maker::{
    ConfigError, Flow, Mirror, MirrorConfig, MirrorError, Monitor, ParseOptions,
};
use tokio::net::TcpListener;
use tracing::{error, info, warn};

use crate::{
    daemon::{self, DETACHED},
    environment::Environment,
    log,
    signals::Signals,
};

/// The name under which this module logs.
const LOGGER: &str = "ottla::mirror";

pub(crate) const NAME: &str = "mirror-maker";
pub(crate) const SCRIPT: &str = "connect-mirror-maker.sh";

/// The exit codes of Apache's `connect-mirror-maker.sh`.
const NO_ARGUMENTS: u8 = 1;
const ERROR: u8 = 2;
const START_FAILED: u8 = 3;
const BAD_ARGUMENTS: u8 = 255;

/// The time that a stop may take. Kubernetes kills a process after 30 s by default.
const STOP_LIMIT: Duration = Duration::from_secs(20);

/// The number of warnings or problems that are logged, which is below the log's limit for lines of one kind.
const MAX_LOGGED: usize = 40;

/// Copy topics between clusters, as MirrorMaker 2 does
///
/// Reads MirrorMaker 2's properties file. Processes with the same file share the partitions, and take over from each
/// other. A terminal shows the lag of each topic; otherwise it is logged every minute.
#[derive(Debug, Parser)]
#[command(name = NAME, bin_name = "ottla mirror-maker", after_help = "\
With -daemon as the first argument, the mirror runs in the background and writes its log to logs/mirrorMaker.out.

Exit codes: 0 after a signal, 2 for an invalid file or refused credentials, 3 for another failure to start, 255 for \
invalid arguments.")]
pub(crate) struct Arguments {
    /// MirrorMaker 2's configuration
    #[arg(value_name = "mm2.properties", value_hint = ValueHint::FilePath)]
    file: PathBuf,
    /// Run only the flows to these clusters
    #[arg(long, value_name = "CLUSTER", num_args = 1.., value_delimiter = ',')]
    clusters: Vec<String>,
    /// Check the file, print its flows and exit. No cluster is contacted
    #[arg(long)]
    check: bool,
    /// Serve Prometheus metrics at /metrics on this address; port 0 takes a free one
    #[arg(long, value_name = "HOST:PORT", conflicts_with = "check")]
    metrics_listener: Option<String>,
}

/// The reason for which the process ends, and its exit code.
struct Failure(u8, String);

/// `script` is the link that was called instead of `ottla`, if any.
pub(crate) fn run(script: Option<&str>, mut words: Vec<OsString>, io: &Io) -> ExitCode {
    if words.is_empty() {
        let program = script.unwrap_or("ottla mirror-maker");
        io.out
            .line(format_args!("USAGE: {program} [-daemon] mm2.properties"));
        return NO_ARGUMENTS.into();
    }
    let mut take = |option: &str| words.extract_if(.., |it| it == option).count() > 0;
    let (is_daemon, is_detached) = (take("-daemon"), take(DETACHED));
    let arguments = match parse_arguments::<Arguments>(&words) {
        Ok(arguments) => arguments,
        Err(help) if !help.use_stderr() => help.exit(),
        Err(mistake) => {
            io.err.text(mistake.render());
            return BAD_ARGUMENTS.into();
        }
    };
    if is_daemon && !arguments.check {
        return daemon::start(&daemon::MIRROR, script, None, &words, io);
    }
    if is_detached {
        daemon::detach();
    }
    let environment = Environment::read();
    for mistake in log::start(&environment).1 {
        warn!(target: LOGGER, "{mistake}");
    }
    let is_live = io.interactive && environment.get("TERM").is_some_and(|it| it != "dumb");
    let mut has_reported = !is_detached;
    let mut report = |outcome: Result<(), &str>| {
        if !std::mem::replace(&mut has_reported, true) {
            daemon::report(io, outcome);
        }
    };
    let outcome = load(&arguments, environment).and_then(|config| match arguments.check {
        true => {
            print_flows(&config, io);
            Ok(())
        }
        false => serve(&config, &arguments, is_live, || report(Ok(()))),
    });
    let Err(Failure(code, reason)) = outcome else {
        return ExitCode::SUCCESS;
    };
    if arguments.check {
        io.err.line(reason);
    } else {
        report(Err(&reason.replace('\n', "; ")));
        log_lines(
            &reason.lines().collect::<Vec<_>>(),
            |line| error!(target: LOGGER, "{line}"),
        );
    }
    code.into()
}

/// The first bytes of a file: one more than the limit, so that a larger file is noticed.
fn read(path: &Path) -> Result<Vec<u8>, String> {
    let mut content = Vec::new();
    let limit = MirrorConfig::MAX_BYTES as u64 + 1;
    File::open(path)
        .and_then(|file| file.take(limit).read_to_end(&mut content))
        .map_err(|error| format!("{} cannot be read: {error}", path.display()))?;
    Ok(content)
}

fn load(arguments: &Arguments, environment: Environment) -> Result<MirrorConfig, Failure> {
    let content = read(&arguments.file).map_err(|reason| Failure(BAD_ARGUMENTS, reason))?;
    let mut options = ParseOptions::default();
    options.targets.clone_from(&arguments.clusters);
    options.environment = environment.into_variables();
    MirrorConfig::parse_with(&content, &options).map_err(|error| match error {
        ConfigError::Invalid(_) => Failure(
            ERROR,
            format!("{} cannot be used:\n{error}", arguments.file.display()),
        ),
        ConfigError::NoFlows if !arguments.clusters.is_empty() => Failure(
            ERROR,
            format!("{error} --clusters takes the aliases of target clusters, and no flow goes to these."),
        ),
        ConfigError::NoFlows => Failure(
            ERROR,
            format!("{error} List two clusters, and set SOURCE->TARGET.enabled=true."),
        ),
    })
}

fn log_lines(lines: &[impl AsRef<str>], log: impl Fn(&str)) {
    lines
        .iter()
        .take(MAX_LOGGED)
        .for_each(|it| log(it.as_ref()));
    if lines.len() > MAX_LOGGED {
        log(&format!(
            "{} more lines are left out. --check prints all",
            lines.len() - MAX_LOGGED
        ));
    }
}

fn heading(flow: &Flow) -> String {
    match flow.is_enabled() {
        true => flow.to_string(),
        false => format!("{flow} (heartbeats only)"),
    }
}

fn print_flows(config: &MirrorConfig, io: &Io) {
    for warning in config.warnings() {
        io.err.line(format_args!("warning: {warning}"));
    }
    for flow in config.flows() {
        io.out.line(heading(flow));
        for (label, text) in flow.describe() {
            io.out.line(format_args!("  {label:<20}{text}"));
        }
    }
}

/// Runs the mirror until a signal arrives or it fails. Calls `started` once each cluster has been tried.
fn serve(
    config: &MirrorConfig,
    arguments: &Arguments,
    is_live: bool,
    started: impl FnOnce(),
) -> Result<(), Failure> {
    log_lines(
        config.warnings(),
        |line| warn!(target: LOGGER, "{}: {line}", arguments.file.display()),
    );
    let cannot = |what: &str, error| {
        Failure(
            START_FAILED,
            format!("Failed to start MirrorMaker: {what}: {error}"),
        )
    };
    let signals = Signals::catch().map_err(|error| cannot("signals cannot be caught", error))?;
    let runtime = tokio::runtime::Builder::new_multi_thread()
        .max_blocking_threads(super::BLOCKING_THREADS)
        .thread_name("mirror")
        .enable_all()
        .build();
    let runtime = runtime.map_err(|error| cannot("threads cannot be started", error))?;
    let outcome = runtime.block_on(async {
        let mut listener = None;
        if let Some(address) = &arguments.metrics_listener {
            let unusable = |error| {
                cannot(
                    &format!("--metrics-listener {address} cannot be used"),
                    error,
                )
            };
            ottla_broker::refuse_shadowing(address).map_err(unusable)?;
            let bound = TcpListener::bind(address).await.map_err(unusable)?;
            info!(
                target: LOGGER,
                "Metrics are at http://{}/metrics",
                bound.local_addr().map_err(unusable)?
            );
            listener = Some(bound);
        }
        let mut mirror = Mirror::start(config);
        if let Some(listener) = listener {
            let (router, options) = (metrics(mirror.monitor()), ottla_http::Options::default());
            tokio::spawn(ottla_http::serve(
                listener,
                router,
                options,
                std::future::pending(),
            ));
        }
        let flows: Vec<_> = config.flows().iter().map(heading).collect();
        info!(target: LOGGER, "Kafka MirrorMaker started: {}", flows.join(", "));
        let monitor = mirror.monitor();
        let failure = tokio::select! {
            biased;
            error = mirror.failed() => Some(error),
            () = signals.received() => None,
            () = progress::report(&monitor, is_live, started) => None,
        };
        info!(target: LOGGER, "Kafka MirrorMaker stopping");
        let failure = match (mirror.stop(STOP_LIMIT).await, failure) {
            (Err(error @ MirrorError::StopTimedOut(_)), failure)
            | (Err(error), failure @ Some(_)) => {
                warn!(target: LOGGER, "{error}");
                failure
            }
            (stopped, failure) => failure.or_else(|| stopped.err()),
        };
        info!(target: LOGGER, "Kafka MirrorMaker stopped.");
        failure.map_or(Ok(()), |error| Err(Failure(ERROR, error.to_string())))
    });
    // A lookup of a host name may still block a thread.
    runtime.shutdown_background();
    outcome
}

fn metrics(monitor: Monitor) -> Router {
    let scrape = move || {
        std::future::ready((
            [(CONTENT_TYPE, ottla_metrics::CONTENT_TYPE)],
            monitor.metrics(),
        ))
    };
    Router::new().route("/metrics", get(scrape))
}

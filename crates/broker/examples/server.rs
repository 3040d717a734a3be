//! A lean server: one node from a properties file, without the tools.
//!
//! ```sh
//! cargo run --release -p ottla-broker --no-default-features --example server -- config/server.properties
//! ```
//!
//! As with Kafka's start script, `--override KEY=VALUE` takes precedence over the file.
//! It logs to standard error, and stops cleanly at SIGTERM or SIGINT. A setting that needs a missing Cargo feature stops the start.

use std::{
    env,
    error::Error,
    fmt, fs,
    io::{self, Write as _},
    path::Path,
    process::ExitCode,
    sync::Arc,
};

use ottla_broker::{Broker, LogLevel, Loggers, Options};
use ottla_config::{Properties, Sources};
use ottla_types::text::Escaped;
use tokio::signal::unix::{SignalKind, signal};
use tracing::{Event, Metadata, Subscriber, error, field::Field, info, span, warn};

const USAGE: &str = "USAGE: server [server.properties] [--override KEY=VALUE]...";

// The worker receives signals while the main thread is blocked in the start. The broker has its own threads.
#[tokio::main(worker_threads = 1)]
async fn main() -> ExitCode {
    let Err(error) = serve().await else {
        return ExitCode::SUCCESS;
    };
    error!("{error}");
    for cause in std::iter::successors(error.source(), |it| (*it).source()) {
        error!("Caused by: {cause}");
    }
    ExitCode::FAILURE
}

async fn serve() -> Result<(), Box<dyn Error>> {
    let loggers = Arc::new(Loggers::default());
    tracing::subscriber::set_global_default(Log(Arc::clone(&loggers)))?;
    let loaded = sources()?.load()?;
    for warning in &loaded.warnings {
        warn!("{warning}");
    }

    let mut terminate = signal(SignalKind::terminate())?;
    let mut interrupt = signal(SignalKind::interrupt())?;
    let signalled = tokio::spawn(async move {
        tokio::select! {
            _ = terminate.recv() => info!("Terminating process due to signal SIGTERM"),
            _ = interrupt.recv() => info!("Terminating process due to signal SIGINT"),
        }
    });

    let options = Options {
        config: loaded.config,
        cluster_id: loaded.cluster_id,
        loggers,
    };
    let broker = Broker::start_unless(options, || signalled.is_finished())?;
    for (name, address) in broker.addresses() {
        info!("Listening on {name}://{address}");
    }
    tokio::select! {
        outcome = signalled => outcome?,
        () = broker.failed() => {}
    }
    // For a node that has failed, this returns the cause.
    broker.stop()?;
    Ok(())
}

/// Reads the arguments, the file, and the variables `CLUSTER_ID` and `KAFKA_*`.
fn sources() -> Result<Sources, Box<dyn Error>> {
    let environment = env::vars_os()
        .map(|(name, value)| (name.display().to_string(), value.display().to_string()));
    let mut sources = Sources {
        environment: environment.collect(),
        ..Sources::default()
    };
    let mut arguments = env::args_os().skip(1);
    while let Some(argument) = arguments.next() {
        if argument == "--override" {
            let setting = arguments.next().ok_or(USAGE)?;
            let pair = setting.to_str().and_then(|it| it.split_once('='));
            let (key, value) = pair.ok_or(USAGE)?;
            sources.overrides.push((key.to_owned(), value.to_owned()));
        } else if sources.file.is_none() {
            let file = read(argument.as_ref());
            sources.file = Some(file.map_err(|error| format!("{}: {error}", argument.display()))?);
        } else {
            return Err(USAGE.into());
        }
    }
    if sources.file.is_none() && sources.overrides.is_empty() {
        return Err(USAGE.into());
    }
    Ok(sources)
}

fn read(file: &Path) -> Result<Properties, Box<dyn Error>> {
    Ok(Properties::decode(&fs::read(file)?)?)
}

/// Writes log lines at the levels of the node's loggers, which `kafka-configs.sh` can change.
struct Log(Arc<Loggers>);

impl Subscriber for Log {
    fn enabled(&self, metadata: &Metadata<'_>) -> bool {
        self.0.register(metadata.target());
        let level = LogLevel::named(metadata.level().as_str());
        metadata.is_event() && level.is_some_and(|it| it <= self.0.level_of(metadata.target()))
    }

    fn event(&self, event: &Event<'_>) {
        let mut text = String::new();
        event.record(&mut |field: &Field, value: &dyn fmt::Debug| {
            text += &match field.name() {
                "message" => format!("{value:?}"),
                name => format!(" {name}={value:?}"),
            };
        });
        let (level, logger) = (event.metadata().level(), event.metadata().target());
        let line = format!("{level} {} ({logger})\n", Escaped(&text));
        // A closed standard error must not end the server.
        drop(io::stderr().write_all(line.as_bytes()));
    }

    fn new_span(&self, _: &span::Attributes<'_>) -> span::Id {
        span::Id::from_u64(1)
    }

    fn record(&self, _: &span::Id, _: &span::Record<'_>) {}

    fn record_follows_from(&self, _: &span::Id, _: &span::Id) {}

    fn enter(&self, _: &span::Id) {}

    fn exit(&self, _: &span::Id) {}
}

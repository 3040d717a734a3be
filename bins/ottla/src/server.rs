//! `ottla server-start [server.properties] [--override key=value]...`

mod arguments;
pub(crate) mod cluster_file;
pub(crate) mod container;
mod failure;
pub(crate) mod loaded_settings;
mod notify;
pub(crate) mod stop;

use std::{
    ffi::OsString,
    fs,
    net::{Ipv4Addr, SocketAddr},
    path::Path,
    process::ExitCode,
    sync::Arc,
};

use ottla_broker::{AdminDefaults, Broker, Loggers, Options, OsFileSystem};
use ottla_cli::{Io, KAFKA_VERSION};
use ottla_config::{
    ConfigError, Loaded, Properties, Sources, Warning, default_log_dir, parse_override,
};
use tracing::{error, info, warn};

use self::{
    arguments::{Arguments, Parsed, Place, parse},
    failure::Failure,
};
use crate::{daemon, environment::Environment, log, signals::Signals};

/// The address of the admin listener unless `ottla.admin.listener` is set.
pub(crate) const ADMIN_ADDRESS: SocketAddr =
    SocketAddr::new(std::net::IpAddr::V4(Ipv4Addr::LOCALHOST), 9644);
/// The address of the schema registry without a configuration file, unless `ottla.schema.registry.listener` is set.
const REGISTRY_ADDRESS: SocketAddr =
    SocketAddr::new(std::net::IpAddr::V4(Ipv4Addr::LOCALHOST), 8081);

/// The settings of a server without a configuration. A new group does not wait for further members.
const TRIAL_DEFAULTS: [(&str, &str); 2] = [
    ("group.initial.rebalance.delay.ms", "0"),
    ("group.streams.initial.rebalance.delay.ms", "0"),
];

const USAGE: &str = "\
USAGE: ottla server-start [-daemon] [server.properties] [--override property=value]*
Without a configuration file the server listens on localhost:9092. Metrics, health checks and the console are at
http://127.0.0.1:9644; ottla.admin.listener=HOST:PORT changes that, and an empty value turns them off.
Without a file the schema registry is at http://127.0.0.1:8081; ottla.schema.registry.listener sets its address.

The log goes to standard error. To see more of what the server does, start it with OTTLA_LOG=debug, or with
OTTLA_LOG=info,ottla_net=debug for one of the loggers, which are named at the end of each line. In a running
server with node.id 1:
  ottla configs --bootstrap-server localhost:9092 --broker-logger 1 --describe
  ottla configs --bootstrap-server localhost:9092 --broker-logger 1 --alter --add-config ottla_net=DEBUG
The levels are TRACE, DEBUG, INFO, WARN, ERROR and FATAL; a new start begins with those of the environment.";

/// Runs the server until a signal stops it, or starts one in the background. `script` is the link that was
/// called instead of `ottla`, if any.
pub(crate) fn run(script: Option<&str>, arguments: Vec<OsString>) -> ExitCode {
    let io = Io::process();
    let parsed = match parse(arguments.clone()) {
        Parsed::Start(parsed) => parsed,
        Parsed::Help => {
            io.out.line(USAGE);
            return ExitCode::SUCCESS;
        }
        Parsed::Version => {
            io.out.line(KAFKA_VERSION);
            return ExitCode::SUCCESS;
        }
        Parsed::Wrong(reason) => {
            io.err.line(reason);
            io.err.line(USAGE);
            return ExitCode::FAILURE;
        }
    };
    let is_detached = match parsed.place {
        Place::Background => {
            return daemon::start(
                &daemon::SERVER,
                script,
                parsed.name.as_deref(),
                &arguments,
                &io,
            );
        }
        Place::Detached => true,
        Place::Foreground => false,
    };
    let environment = Environment::read();
    let loggers = log::start(&environment);
    if is_detached {
        daemon::detach();
    }
    let started = notify::starting(|| start(parsed, environment, loggers));
    if is_detached {
        let outcome = started.as_ref().map(drop);
        daemon::report(&io, outcome.map_err(|it| it.reason.as_str()));
    }
    match started {
        Ok((broker, signals)) => serve(broker, signals),
        Err(failure) => {
            info!("`ottla check`, with the same file and overrides, lists all obstacles at once.");
            error!("Exiting Kafka due to fatal exception: {}", failure.reason);
            failure.exit_code()
        }
    }
}

fn start(
    arguments: Arguments,
    environment: Environment,
    (loggers, mistakes): (Arc<Loggers>, Vec<String>),
) -> Result<(Broker, Signals), Failure> {
    // First of all, so that a signal never ends the process in the middle of a start.
    let signals = Signals::catch().map_err(|error| Failure {
        reason: format!("signals cannot be received: {error}"),
        is_permanent: false,
    })?;
    let system = ottla_login::System::from_environment();
    let mut defaults = admin_defaults(&system, arguments.file.is_some());
    let pending = cluster_file::Pending::read(&environment)?;
    if let Some(pending) = &pending {
        defaults.awaits_cluster_file = Arc::clone(&pending.is_pending);
    }
    let loaded = load(arguments, environment);
    if let Ok(loaded) = &loaded {
        log::set_format(loaded.config.text("ottla.log.format").as_deref());
    }
    for mistake in mistakes {
        warn!(target: "ottla::log", "{mistake}");
    }
    let loaded = loaded?;
    for warning in &loaded.warnings {
        warn!("{warning}");
    }
    for warning in system.warnings() {
        warn!("{warning}");
    }
    #[cfg(target_os = "linux")]
    if let Err(error) = loaded_settings::publish(&loaded.config) {
        warn!(
            "`ottla check --production` will not be able to read this server's settings: {error}"
        );
    }
    let directories = ottla_broker::absolute_directories(&loaded.config);
    info!("Log directories: {directories}");
    let options = Options {
        config: loaded.config,
        cluster_id: loaded.cluster_id,
        loggers,
    };
    let broker = Broker::start_with(Arc::new(OsFileSystem), options, &defaults, || {
        signals.were_received()
    });
    let broker = broker.map_err(|error| Failure {
        is_permanent: failure::is_permanent(&error),
        reason: if error.is_unformatted() {
            format!("{error} The log directories are {directories}.")
        } else {
            chain(&error)
        },
    })?;
    for (name, address) in broker.addresses() {
        info!("Listening on {name}://{address}");
    }
    pending.map_or(Ok(()), |it| it.apply(&broker))?;
    Ok((broker, signals))
}

pub(crate) fn admin_defaults(system: &ottla_login::System, has_file: bool) -> AdminDefaults {
    let mut defaults = AdminDefaults::default();
    defaults.address = Some(ADMIN_ADDRESS);
    defaults.registry_address = (!has_file).then_some(REGISTRY_ADDRESS);
    defaults.java_options = system.java_agents();
    defaults
}

/// Waits for a signal and stops the broker.
fn serve(broker: Broker, signals: Signals) -> ExitCode {
    let failed = broker.failed();
    let has_failed = broker.runtime().block_on(async {
        tokio::select! {
            () = signals.received() => false,
            () = failed => true,
        }
    });
    if has_failed {
        // The files are as after a crash; the next start recovers them.
        std::process::exit(1);
    }
    notify::stopping();
    match broker.stop() {
        Ok(stopped) => {
            // The process ends here, and the system frees its memory faster than destructors do.
            std::mem::forget(stopped);
            ExitCode::SUCCESS
        }
        Err(reason) => {
            error!("The shutdown was not clean: {}", chain(&reason));
            ExitCode::FAILURE
        }
    }
}

/// An error and what caused it, in one line.
pub(crate) fn chain(error: &dyn std::error::Error) -> String {
    let mut text = error.to_string();
    let mut cause = error.source();
    while let Some(error) = cause {
        let more = error.to_string();
        if !text.contains(&more) {
            text.push_str(": ");
            text.push_str(&more);
        }
        cause = error.source();
    }
    text
}

const AUTO_FORMAT: &str = "ottla.storage.auto.format";

/// The variables that make `true` the default of [`AUTO_FORMAT`]. The image sets the first one for every start, and the Debian
/// package sets the second one until a start has succeeded.
const FORMATTING_STARTS: [&str; 2] = ["OTTLA_CONTAINER", "OTTLA_FIRST_START"];

/// Reads the configuration file and the password files of a server.
pub(crate) fn sources(
    file: Option<&Path>,
    settings: &[String],
    environment: Environment,
) -> Result<Sources, String> {
    let file = match file {
        None => None,
        Some(path) => {
            let bytes = fs::read(path).map_err(|error| format!("{}: {error}", path.display()))?;
            Some(Properties::decode(&bytes).map_err(|error| match error {
                ConfigError::MalformedEscape { line } => {
                    format!("{}: {error} It is on line {line}.", path.display())
                }
                _ => format!("{}: {error}", path.display()),
            })?)
        }
    };
    let mut overrides = Vec::new();
    for text in settings {
        overrides.push(parse_override(text).map_err(|error| error.to_string())?);
    }
    let is_told_to_format = FORMATTING_STARTS
        .iter()
        .any(|it| environment.get(it).is_some());
    let environment = container::with_passwords(environment)?;
    let mut sources = Sources {
        file,
        overrides,
        default_log_dir: default_log_dir(&environment),
        environment,
    };
    if is_trial(&sources) {
        let defaults = TRIAL_DEFAULTS.map(|(key, value)| (key.to_owned(), value.to_owned()));
        // The later of two overrides counts.
        sources.overrides.splice(..0, defaults);
    }
    if is_told_to_format && !sources.sets(AUTO_FORMAT) {
        sources
            .overrides
            .push((AUTO_FORMAT.to_owned(), "true".to_owned()));
    }
    Ok(sources)
}

/// Whether the server is a single node that neither a file nor variables configure.
fn is_trial(sources: &Sources) -> bool {
    let variables = sources.variable_settings();
    sources.file.is_none()
        && variables.is_ok_and(|(keys, _)| keys.is_empty())
        && !sources.sets("process.roles")
}

/// The configuration of a server with these arguments and variables.
pub(crate) fn load(arguments: Arguments, environment: Environment) -> Result<Loaded, Failure> {
    let is_container = container::is_configured_by(&environment);
    let invalid = |reason| Failure {
        reason,
        is_permanent: true,
    };
    let sources =
        sources(arguments.file.as_deref(), &arguments.overrides, environment).map_err(invalid)?;
    let (_, warnings) = sources
        .variable_settings()
        .map_err(|error| invalid(error.to_string()))?;
    let host = ottla_login::System::from_environment();
    let mut loaded = sources.load_with(&host).map_err(|error| {
        // The escapes of a variable may be the cause.
        let changed = warnings
            .iter()
            .filter(|it| matches!(it, Warning::ChangedVariable { .. }));
        Failure {
            reason: changed.fold(error.to_string(), |text, warning| {
                format!("{text} ({warning})")
            }),
            // Another service may still have to provide the value.
            is_permanent: !matches!(error, ConfigError::Provider { .. }),
        }
    })?;
    if is_container && loaded.cluster_id.is_none() {
        loaded.cluster_id = container::default_cluster_id(&loaded.config);
    }
    Ok(loaded)
}

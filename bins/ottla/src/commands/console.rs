//! `ottla console`: the web console for any Kafka cluster, as a process of its own.

mod access;
pub(super) mod registry;

use std::{
    net::SocketAddr,
    path::{Path, PathBuf},
};

use clap::Parser;
use ottla_cli::Io;
use ottla_client::sasl::Mechanism;
use ottla_config::Properties;
use ottla_console::Console;
use ottla_tls::{Context, SharedContext};
use tokio::net::TcpListener;
use tracing::warn;

use self::access::Access;
use crate::{environment::Environment, log, signals::Signals};

/// The name under which this module logs.
const LOGGER: &str = "ottla::console";

/// Serve the web console for an Ottla or Apache Kafka cluster
///
/// Visitors can do what the cluster's listener allows them. If it uses SASL, they log in with their own credentials.
/// Without a login, /metrics/cluster serves the cluster's offsets and lags for Prometheus.
#[derive(Debug, Parser)]
#[command(name = "console", bin_name = "ottla console", arg = ottla_cli::profile_option())]
pub(crate) struct Arguments {
    /// The brokers to connect to, separated by commas [default: localhost:9092, if nothing names another cluster]
    #[arg(long, short, value_name = "HOST:PORT", env = "KAFKA_BOOTSTRAP_SERVERS")]
    bootstrap_server: String,
    /// A client properties file. Its protocol, trust store and SASL mechanism are used, but not its credentials
    #[arg(long, value_name = "FILE")]
    command_config: Option<PathBuf>,
    /// The address to listen on; port 0 takes a free one
    #[arg(long, value_name = "HOST:PORT", default_value = "127.0.0.1:8080")]
    listen: String,
    /// Refuse all changes
    #[arg(long)]
    read_only: bool,
    /// A host name under which browsers may open the console, besides localhost and IP addresses; may be repeated
    #[arg(long, value_name = "NAME", value_parser = host_name)]
    allowed_host: Vec<String>,
    /// Serve HTTPS with the certificate chain in this PEM file
    #[arg(long, value_name = "FILE")]
    tls_certificate: Option<PathBuf>,
    /// The PEM file with the private key [default: the file of the certificate]
    #[arg(long, value_name = "FILE", requires = "tls_certificate")]
    tls_key: Option<PathBuf>,
    /// Offer this SASL mechanism on the login page; may be repeated [default: the file's sasl.mechanism]
    #[arg(long, value_name = "MECHANISM", value_parser = mechanism)]
    login: Vec<Mechanism>,
    /// Present the file's client certificate, for a listener that requires one in addition to the SASL login
    #[arg(long, requires = "command_config")]
    present_client_certificate: bool,
    /// Ask for no login, and let everybody on this machine act as the file's principal. Only on a loopback address
    #[arg(long, requires = "command_config", conflicts_with_all = ["login", "allowed_host", "present_client_certificate"])]
    use_file_credentials: bool,
    /// The schema registry with which records are decoded; several URLs are separated by commas [default: the file's schema.registry.url, or the local server's]
    #[arg(long, value_name = "URL")]
    schema_registry: Option<String>,
    /// Use the file's credentials for the schema registry on behalf of all visitors
    #[arg(long, requires = "command_config")]
    use_registry_credentials: bool,
}

pub(super) fn mechanism(name: &str) -> Result<Mechanism, &'static str> {
    let mechanism = Mechanism::named(name).filter(|it| Console::supports(*it));
    mechanism.ok_or("people can log in with PLAIN, SCRAM-SHA-256, SCRAM-SHA-512 or OAUTHBEARER")
}

fn host_name(name: &str) -> Result<String, &'static str> {
    let is_valid = !name.is_empty()
        && name
            .chars()
            .all(|it| it.is_ascii_alphanumeric() || "-._".contains(it));
    is_valid
        .then(|| name.to_owned())
        .ok_or("give a host name without a scheme, a port or a wildcard")
}

pub(crate) fn run(arguments: &Arguments, io: &Io) -> Result<(), String> {
    let environment = Environment::read();
    log::start(&environment);
    let file = properties(arguments.command_config.as_deref(), environment)?;
    let mut access = Access::of(arguments, &file)?;
    let registry = registry::transport(arguments, &file, &mut access.warnings)?;
    let options = ottla_http::Options {
        tls: server_tls(arguments)?,
        ..ottla_http::Options::default()
    };
    let scheme = if options.tls.is_some() {
        "https"
    } else {
        "http"
    };

    let signals = Signals::catch().map_err(|error| format!("signals cannot be caught: {error}"))?;
    let runtime = tokio::runtime::Builder::new_multi_thread()
        .max_blocking_threads(super::BLOCKING_THREADS)
        .worker_threads(2)
        .enable_all()
        .build();
    let runtime = runtime.map_err(|error| format!("threads cannot be started: {error}"))?;
    runtime.block_on(async {
        let unusable = |error| {
            format!(
                "cannot listen on {}: {error}. Choose another address with --listen",
                arguments.listen
            )
        };
        ottla_broker::refuse_shadowing(&arguments.listen).map_err(unusable)?;
        let listener = TcpListener::bind(&arguments.listen)
            .await
            .map_err(unusable)?;
        let address = listener.local_addr().map_err(unusable)?;
        let warning = check_exposure(arguments, &access, address)?;
        io.out
            .line(format_args!("The console is at {scheme}://{address}/"));
        for warning in access.warnings.iter().map(String::as_str).chain(warning) {
            warn!(target: LOGGER, "{warning}");
        }
        let mut console = Console::new(access.connector)
            .read_only(arguments.read_only)
            .allowed_hosts(&arguments.allowed_host)
            .cluster_metrics(true);
        if arguments.command_config.is_some() {
            console = console.show_command_config();
        }
        if let Some(mechanisms) = access.login {
            console = console.login(mechanisms);
        }
        if let Some(claim) = access.token_user_claim {
            console = console.token_user_claim(claim);
        }
        if let Some(registry) = registry {
            console = console.schema_registry(registry);
        }
        ottla_http::serve(listener, console.router(), options, signals.received()).await;
        Ok(())
    })
}

/// Refuses to lend the file's credentials to other machines. Returns a warning about any other risk of `address`.
fn check_exposure(
    arguments: &Arguments,
    access: &Access,
    address: SocketAddr,
) -> Result<Option<&'static str>, String> {
    if address.ip().to_canonical().is_loopback() {
        return Ok(None);
    }
    if arguments.use_file_credentials {
        return Err(format!(
            "--use-file-credentials needs a loopback address, and {address} is not one"
        ));
    }
    Ok(match (&access.login, &arguments.tls_certificate) {
        (None, _) => Some("The console has no login. Everybody who reaches it can use the cluster"),
        (Some(_), None) => Some(
            "Passwords reach the console unencrypted. Use --tls-certificate, or a proxy with TLS",
        ),
        (Some(_), Some(_)) => None,
    })
}

fn read(path: &Path) -> Result<Vec<u8>, String> {
    std::fs::read(path).map_err(|error| format!("{} cannot be read: {error}", path.display()))
}

/// The client properties in a file, with their references resolved.
pub(super) fn properties(
    file: Option<&Path>,
    environment: Environment,
) -> Result<Properties, String> {
    let Some(path) = file else {
        return Ok(Properties::default());
    };
    let (variables, host) = (
        environment.into_variables(),
        ottla_login::System::from_environment(),
    );
    let properties =
        Properties::decode(&read(path)?).and_then(|it| it.resolve_with(&variables, &host));
    let properties = properties.map_err(|error| format!("{}: {error}", path.display()))?;
    ottla_cli::check_client_file(path, &properties)?;
    Ok(properties)
}

fn server_tls(arguments: &Arguments) -> Result<Option<SharedContext>, String> {
    let certificate = arguments.tls_certificate.as_deref();
    let context = certificate.map(|it| tls_context(it, arguments.tls_key.as_deref()));
    context.transpose()
}

/// The TLS context for `--tls-certificate` and `--tls-key`.
pub(super) fn tls_context(certificate: &Path, key: Option<&Path>) -> Result<SharedContext, String> {
    let text = |path: &Path| read(path).map(|bytes| String::from_utf8_lossy(&bytes).into_owned());
    let (chain, key) = (text(certificate)?, text(key.unwrap_or(certificate))?);
    let settings = ottla_login::System::from_environment().tls_settings(
        ottla_login::TlsRole::Server,
        |name| match name {
            "ssl.keystore.type" => Some("PEM"),
            "ssl.keystore.certificate.chain" => Some(&*chain),
            "ssl.keystore.key" => Some(&*key),
            _ => None,
        },
    );
    let context = settings.and_then(|it| Context::load_server(&it));
    let context = context
        .map_err(|error| format!("--tls-certificate or --tls-key cannot be used: {error}"))?;
    Ok(SharedContext::new(context))
}

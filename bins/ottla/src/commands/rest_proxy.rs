//! `ottla rest-proxy`: the REST proxy for any Kafka cluster, as a process of its own.

use std::{collections::BTreeMap, net::SocketAddr, path::PathBuf, thread};

use axum::{
    http::{HeaderMap, StatusCode, header},
    routing::get,
};
use clap::{Parser, value_parser};
use ottla_cli::{Io, LocalServer};
use ottla_client::sasl::Mechanism;
use ottla_config::Properties;
use ottla_metrics::{CONTENT_TYPE, Scrape, Selection, Style};
use ottla_operations::schemas::{HttpTransport, URL_PROPERTY, is_registry_property};
use ottla_rest::{Proxy, Remote, Settings};
use ottla_types::{Saturate, is_loopback};
use rustix::process::{Resource, Rlimit, getrlimit, setrlimit};
use tracing::{debug, warn};

use super::{
    console::{mechanism, properties, registry::is_credential, tls_context},
    http_service,
};
use crate::{environment::Environment, log, signals::Signals};

/// The name under which this module logs.
const LOGGER: &str = "ottla::rest_proxy";
/// The open files for each HTTP connection: its own, and its part of the connections of instances and streams to the brokers.
const FILES_PER_CONNECTION: u64 = 4;

/// Produce and consume over HTTP, for an Ottla or Apache Kafka cluster
///
/// The proxy has the API of Confluent's REST Proxy, reads by offset, and server-sent events. It describes them at /openapi.yaml.
/// If the cluster's listener uses SASL, clients log in with their own Kafka credentials, and ACLs give them their rights.
#[derive(Debug, Parser)]
#[command(name = "rest-proxy", bin_name = "ottla rest-proxy", arg = ottla_cli::profile_option())]
pub(crate) struct Arguments {
    /// The brokers to connect to, separated by commas [default: localhost:9092, if nothing names another cluster]
    #[arg(long, short, value_name = "HOST:PORT", env = "KAFKA_BOOTSTRAP_SERVERS")]
    bootstrap_server: String,
    /// A client properties file, with the cluster's security.protocol and trust store
    #[arg(long, value_name = "FILE")]
    command_config: Option<PathBuf>,
    /// The address to listen on; port 0 takes a free one
    #[arg(long, value_name = "HOST:PORT", default_value = "127.0.0.1:8082")]
    listen: String,
    /// The URL at which clients reach this process, for the base_uri of consumer instances
    #[arg(long, value_name = "URL")]
    advertised_url: Option<String>,
    /// A further host name under which clients may reach the proxy, or *; may be repeated
    #[arg(long, value_name = "NAME")]
    allowed_host: Vec<String>,
    /// The origin of a web page that may use the proxy, such as https://app.example.com, or *; may be repeated
    #[arg(long, value_name = "ORIGIN")]
    #[allow(rustdoc::bare_urls, reason = "this is the text of the help")]
    allowed_origin: Vec<String>,
    /// The largest request body, and the largest object in a stream of records
    #[arg(long, value_name = "BYTES", default_value_t = 8 << 20, value_parser = value_parser!(u32).range(1024..=256 << 20))]
    max_body_bytes: u32,
    /// The schema registry for Avro, JSON Schema and Protobuf. It gets each client's Kafka credentials [default: the file's schema.registry.url]
    #[arg(
        long,
        value_name = "URL",
        env = "SCHEMA_REGISTRY_URL",
        hide_env_values = true
    )]
    schema_registry: Option<String>,
    /// Give the registry the credentials in --command-config, if any, instead of each client's. All clients share their rights
    #[arg(long)]
    use_registry_credentials: bool,
    /// Serve HTTPS with the certificate chain in this PEM file
    #[arg(long, value_name = "FILE")]
    tls_certificate: Option<PathBuf>,
    /// The PEM file with the private key [default: the file of the certificate]
    #[arg(long, value_name = "FILE", requires = "tls_certificate")]
    tls_key: Option<PathBuf>,
    /// Check the credentials of clients with this SASL mechanism; may be repeated [default: the file's sasl.mechanism]
    #[arg(long, value_name = "MECHANISM", value_parser = mechanism)]
    login: Vec<Mechanism>,
    /// Ask for no login, and give everybody on this machine the rights of --command-config. Only on a loopback address
    #[arg(long, requires = "command_config", conflicts_with = "login")]
    use_file_credentials: bool,
}

pub(crate) fn run(arguments: &Arguments, io: &Io) -> Result<(), String> {
    let environment = Environment::read();
    log::start(&environment);
    let file = properties(arguments.command_config.as_deref(), environment)?;
    let settings = settings(arguments);
    settings.check().map_err(|error| error.to_string())?;
    let (cluster, has_login) = cluster(arguments, &file)?;
    let certificate = arguments.tls_certificate.as_deref();
    let tls = certificate
        .map(|it| tls_context(it, arguments.tls_key.as_deref()))
        .transpose()?;

    let signals = Signals::catch().map_err(|error| format!("signals cannot be caught: {error}"))?;
    let workers = thread::available_parallelism()
        .map_or(2, usize::from)
        .max(2);
    http_service::runtime(workers)?.block_on(async {
        let (listener, address) = http_service::listen(&arguments.listen).await?;
        check_exposure(arguments, has_login, address)?;
        let proxy = Proxy::new(settings, address, cluster).map_err(|error| error.to_string())?;
        let scheme = if tls.is_some() { "https" } else { "http" };
        io.out
            .line(format_args!("The REST proxy is at {scheme}://{address}"));
        let (mut options, measured) = (proxy.options(), proxy.clone());
        options.tls = tls;
        // The metrics name no topic, group or user, so they need no login.
        let metrics = async move |headers: HeaderMap| {
            if !measured.is_own_host(&headers) {
                let text = "This host is not allowed. List its name with --allowed-host.\n";
                return Err((StatusCode::FORBIDDEN, text));
            }
            let mut scrape = Scrape::new(Selection::of([Style::Ottla]));
            measured.collect(&mut scrape);
            Ok(([(header::CONTENT_TYPE, CONTENT_TYPE)], scrape.finish()))
        };
        let router = proxy.router().route("/metrics", get(metrics));
        ottla_http::serve(listener, router, options, signals.received()).await;
        proxy.close_instances().await;
        Ok(())
    })
}

fn settings(arguments: &Arguments) -> Settings {
    let mut settings = Settings::default();
    settings
        .advertised_url
        .clone_from(&arguments.advertised_url);
    settings.allowed_hosts.clone_from(&arguments.allowed_host);
    settings
        .allowed_origins
        .clone_from(&arguments.allowed_origin);
    settings.max_body_bytes = arguments.max_body_bytes.saturate();
    let files = raise_open_files(settings.connections as u64 * FILES_PER_CONNECTION);
    settings.connections = settings
        .connections
        .min((files / FILES_PER_CONNECTION).saturate());
    settings
}

/// Raises the limit of open files towards `wanted`, and returns it.
fn raise_open_files(wanted: u64) -> u64 {
    let limit = getrlimit(Resource::Nofile);
    let current = limit.current.unwrap_or(u64::MAX);
    let raised = wanted.min(limit.maximum.unwrap_or(u64::MAX)).max(current);
    match setrlimit(
        Resource::Nofile,
        Rlimit {
            current: Some(raised),
            ..limit
        },
    ) {
        Ok(()) => raised,
        Err(error) => {
            debug!(target: LOGGER, "The limit of open files stays at {current}: {error}");
            current
        }
    }
}

/// The cluster with its registry, and whether clients log in.
fn cluster(arguments: &Arguments, file: &Properties) -> Result<(Remote, bool), String> {
    let servers = &arguments.bootstrap_server;
    let (template, mechanisms) = match arguments.use_file_credentials {
        true => (http_service::connector(servers, file.iter())?, Vec::new()),
        false => http_service::for_clients("proxy", servers, &arguments.login, file)?,
    };
    let has_login = !mechanisms.is_empty();
    let mut cluster = Remote::new(template, mechanisms);
    if let Some((host, _)) = arguments.listen.rsplit_once(':') {
        cluster = cluster.host_name(host.trim_matches(['[', ']']));
    }
    let is_shared = arguments.use_registry_credentials || arguments.use_file_credentials;
    let cluster = match registry(arguments, file, is_shared)? {
        None => cluster,
        Some(registry) if is_shared => cluster.shared_registry(registry),
        Some(registry) => {
            if let Some(url) = registry.urls().find(|it| has_login && !is_private(it)) {
                return Err(format!(
                    "the Kafka credentials of clients are not sent to {url} without encryption. Use an https URL, or \
                     --use-registry-credentials"
                ));
            }
            cluster.registry_per_caller(registry)
        }
    };
    Ok((cluster, has_login))
}

/// The registry that `arguments` or `file` name, or else the local server's. It has the credentials in `file` only if `is_shared`.
fn registry(
    arguments: &Arguments,
    file: &Properties,
    is_shared: bool,
) -> Result<Option<HttpTransport>, String> {
    let named = arguments
        .schema_registry
        .as_deref()
        .or_else(|| file.get(URL_PROPERTY));
    let urls = match named.filter(|it| !it.is_empty()) {
        Some(urls) => urls.to_owned(),
        None if arguments.use_registry_credentials => {
            return Err(format!(
                "--use-registry-credentials needs --schema-registry, or {URL_PROPERTY} in the file"
            ));
        }
        None => match LocalServer::default_registry() {
            Some(Ok(url)) => url,
            Some(Err(reason)) => {
                warn!(target: LOGGER, "No schema registry is used. {reason}");
                return Ok(None);
            }
            None => return Ok(None),
        },
    };
    if !is_shared && (urls.contains('@') || file.iter().any(|(key, _)| is_credential(key))) {
        warn!(target: LOGGER, "The credentials for the schema registry are not used without --use-registry-credentials");
    }
    let in_file = file.get(URL_PROPERTY).filter(|it| !it.is_empty());
    let is_other = in_file.is_some_and(|it| it.trim_end_matches('/') != urls.trim_end_matches('/'));
    // The settings for the file's registry must not reach another one.
    let is_used =
        |key: &str| !(is_other && is_registry_property(key)) && (is_shared || !is_credential(key));
    let used = file.iter().filter(|(key, _)| is_used(key));
    let used = BTreeMap::from_iter(used.map(|(key, value)| (key.to_owned(), value.to_owned())));
    HttpTransport::from_properties(&urls, &used)
        .map(Some)
        .map_err(|error| error.to_string())
}

/// Whether requests to `url` are encrypted, or stay on this machine.
fn is_private(url: &str) -> bool {
    let uri = url.parse::<axum::http::Uri>();
    uri.is_ok_and(|it| it.scheme_str() == Some("https") || it.host().is_some_and(is_loopback))
}

/// Refuses to lend the file's credentials to other machines, and warns about any other risk of `address`.
fn check_exposure(
    arguments: &Arguments,
    has_login: bool,
    address: SocketAddr,
) -> Result<(), String> {
    if address.ip().to_canonical().is_loopback() {
        return Ok(());
    }
    if arguments.use_file_credentials {
        return Err(format!(
            "--use-file-credentials needs a loopback address, and {address} is not one"
        ));
    } else if !has_login {
        warn!(target: LOGGER, "The proxy has no login. Everybody who reaches it has the rights of an anonymous client");
    } else if arguments.tls_certificate.is_none() {
        warn!(target: LOGGER, "Passwords reach the proxy unencrypted. Use --tls-certificate, or a load balancer with TLS");
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    fn describe(flags: &[&str], file: &str) -> Result<String, String> {
        let base = [
            "rest-proxy",
            "--bootstrap-server=127.0.0.1:1",
            "--command-config=file",
        ];
        let file = Properties::decode(file.as_bytes()).expect("properties");
        let cluster = cluster(&Arguments::parse_from(base.iter().chain(flags)), &file);
        cluster.map(|it| format!("{it:?}"))
    }

    #[test]
    fn credentials_reach_the_registry_only_in_private_or_on_request() {
        let file =
            "security.protocol=SASL_PLAINTEXT\nsasl.mechanism=PLAIN\nbasic.auth.user.info=a:b";
        let (remote, local) = (
            "--schema-registry=http://registry.invalid:1",
            "--schema-registry=http://localhost:1",
        );
        assert!(describe(&[remote], file).is_err_and(|it| it.contains("without encryption")));
        assert!(describe(&[local], file).is_ok_and(|it| !it.contains("Basic(")));
        assert!(
            describe(&[remote, "--use-registry-credentials"], file)
                .is_ok_and(|it| it.contains("Basic("))
        );
    }
}

//! `ottla schema-registry`: the schema registry for any Kafka cluster, as a process of its own.

use std::path::PathBuf;

use clap::Parser;
use ottla_cli::Io;
use ottla_client::sasl::Mechanism;
use ottla_config::Properties;
use ottla_registry::{Access, Catalog, Compatibility, Registry, Settings};
use tracing::warn;

use super::{
    console::{mechanism, properties, tls_context},
    http_service,
};
use crate::{environment::Environment, log, signals::Signals};

/// The name under which this module logs.
const LOGGER: &str = "ottla::schema_registry";

/// Serve a schema registry for an Ottla or Apache Kafka cluster
///
/// The registry has Confluent's REST API, and keeps its state in a topic. Any number of instances can run at once.
/// If the cluster's listener uses SASL, clients log in with their own Kafka credentials, and ACLs give them their rights.
#[derive(Debug, Parser)]
#[command(name = "schema-registry", bin_name = "ottla schema-registry", arg = ottla_cli::profile_option())]
pub(crate) struct Arguments {
    /// The brokers to connect to, separated by commas [default: localhost:9092, if nothing names another cluster]
    #[arg(long, short, value_name = "HOST:PORT", env = "KAFKA_BOOTSTRAP_SERVERS")]
    bootstrap_server: String,
    /// A client properties file, with the credentials with which the registry reads and writes its topic
    #[arg(long, value_name = "FILE")]
    command_config: Option<PathBuf>,
    /// The address to listen on; port 0 takes a free one
    #[arg(long, value_name = "HOST:PORT", default_value = "127.0.0.1:8081")]
    listen: String,
    /// The topic with the schemas
    #[arg(long, value_name = "NAME", default_value = "_schemas")]
    topic: String,
    /// The group of another registry on the same topic. Nothing is written while it has members [default: schema-registry]
    #[arg(long, value_name = "GROUP")]
    other_group: Option<String>,
    /// The compatibility level of subjects for which none is configured
    #[arg(long, value_name = "LEVEL", default_value = "BACKWARD", value_parser = level)]
    compatibility: Compatibility,
    /// Serve HTTPS with the certificate chain in this PEM file
    #[arg(long, value_name = "FILE")]
    tls_certificate: Option<PathBuf>,
    /// The PEM file with the private key [default: the file of the certificate]
    #[arg(long, value_name = "FILE", requires = "tls_certificate")]
    tls_key: Option<PathBuf>,
    /// Check the credentials of clients with this SASL mechanism; may be repeated [default: the file's sasl.mechanism]
    #[arg(long, value_name = "MECHANISM", value_parser = mechanism)]
    login: Vec<Mechanism>,
    /// Ask for no login, and give everybody on this machine all rights. Only on a loopback address
    #[arg(long, requires = "command_config", conflicts_with = "login")]
    use_file_credentials: bool,
}

fn level(name: &str) -> Result<Compatibility, String> {
    Compatibility::from_name(name)
        .ok_or_else(|| format!("the levels are {}", Compatibility::NAMES.join(", ")))
}

pub(crate) fn run(arguments: &Arguments, io: &Io) -> Result<(), String> {
    let environment = Environment::read();
    log::start(&environment);
    let file = properties(arguments.command_config.as_deref(), environment)?;
    let own = http_service::connector(&arguments.bootstrap_server, file.iter())?;
    let (access, has_login) = access(arguments, &file)?;
    let mut options = ottla_http::Options::default();
    let certificate = arguments.tls_certificate.as_deref();
    options.tls = certificate
        .map(|it| tls_context(it, arguments.tls_key.as_deref()))
        .transpose()?;
    let mut settings = Settings::default();
    settings.topic.clone_from(&arguments.topic);
    settings.other_group.clone_from(&arguments.other_group);
    settings.compatibility = arguments.compatibility;
    let catalog = Catalog::new(settings, move || Ok(own.clone()));

    let signals = Signals::catch().map_err(|error| format!("signals cannot be caught: {error}"))?;
    http_service::runtime(2)?.block_on(async {
        let (listener, address) = http_service::listen(&arguments.listen).await?;
        if !address.ip().to_canonical().is_loopback() {
            if arguments.use_file_credentials {
                return Err(format!("--use-file-credentials needs a loopback address, and {address} is not one"));
            } else if !has_login {
                warn!(target: LOGGER, "The registry has no login. Everybody who reaches it has the rights of an anonymous client");
            } else if certificate.is_none() {
                warn!(target: LOGGER, "Passwords reach the registry unencrypted. Use --tls-certificate, or a proxy with TLS");
            }
        }
        catalog.start();
        let scheme = if certificate.is_some() { "https" } else { "http" };
        io.out.line(format_args!("The schema registry is at {scheme}://{address}"));
        let router = Registry::new(catalog).router(access);
        ottla_http::serve(listener, router, options, signals.received()).await;
        Ok(())
    })
}

/// The access of HTTP clients, and whether they log in.
fn access(arguments: &Arguments, file: &Properties) -> Result<(Access, bool), String> {
    if arguments.use_file_credentials {
        return Ok((Access::open(), false));
    }
    let (template, mechanisms) = http_service::for_clients(
        "registry",
        &arguments.bootstrap_server,
        &arguments.login,
        file,
    )?;
    let has_login = !mechanisms.is_empty();
    Ok((Access::kafka(template, mechanisms), has_login))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn has_login(flags: &[&str], file: &str) -> Result<bool, String> {
        let base = [
            "schema-registry",
            "--bootstrap-server=127.0.0.1:1",
            "--command-config=file",
        ];
        let file = Properties::decode(file.as_bytes()).expect("properties");
        access(&Arguments::parse_from(base.iter().chain(flags)), &file).map(|it| it.1)
    }

    #[test]
    fn clients_do_not_get_the_identity_of_the_registry() {
        assert_eq!(has_login(&[], ""), Ok(false));
        assert_eq!(
            has_login(
                &[],
                "security.protocol=SASL_PLAINTEXT\nsasl.mechanism=PLAIN"
            ),
            Ok(true)
        );
        let kerberos = "security.protocol=SASL_PLAINTEXT";
        assert!(has_login(&[], kerberos).is_err_and(|it| it.contains("GSSAPI")));
        assert_eq!(has_login(&["--login=SCRAM-SHA-512"], kerberos), Ok(true));
        let key = "security.protocol=ssl\nssl.keystore.location=key.p12";
        assert!(has_login(&[], key).is_err_and(|it| it.contains("client key")));
        assert_eq!(has_login(&["--use-file-credentials"], key), Ok(false));
    }
}

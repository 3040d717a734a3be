//! The parts that `ottla schema-registry` and `ottla rest-proxy` share: the connections of their clients, and their listener.

use std::net::SocketAddr;

use ottla_client::{ClientConfig, Connector, sasl::Mechanism};
use ottla_config::Properties;
use ottla_types::text::Quoted;
use tokio::{net::TcpListener, runtime::Runtime};

use super::console::mechanism;

/// A client of `bootstrap_server` with these client properties.
pub(super) fn connector<'a>(
    bootstrap_server: &str,
    properties: impl Iterator<Item = (&'a str, &'a str)>,
) -> Result<Connector, String> {
    let connector = ClientConfig::new(bootstrap_server).map(Connector::from);
    connector
        .and_then(|it| it.with_properties(properties))
        .map_err(|error| error.to_string())
}

/// The connections of a service's HTTP clients, who get neither the login nor the key in `file`, and the mechanisms with which they log
/// in. `service` is a noun for messages.
pub(super) fn for_clients(
    service: &str,
    bootstrap_server: &str,
    login: &[Mechanism],
    file: &Properties,
) -> Result<(Connector, Vec<Mechanism>), String> {
    let protocol = file
        .get("security.protocol")
        .unwrap_or("PLAINTEXT")
        .to_ascii_uppercase();
    let transport = protocol.strip_prefix("SASL_");
    let has_key = ["ssl.keystore.location", "ssl.keystore.key"]
        .iter()
        .any(|key| file.get(key).is_some_and(|it| !it.is_empty()));
    let mechanisms = match (transport, login) {
        (None, [_, ..]) => {
            return Err(
                "--login needs a security.protocol with SASL in --command-config".to_owned(),
            );
        }
        (None, []) if has_key && protocol == "SSL" => {
            return Err(format!(
                "the client key in --command-config cannot stand for the {service}'s clients. Use a listener with SASL, or \
                 --use-file-credentials for a {service} that only this machine can reach"
            ));
        }
        (Some(_), []) => {
            let name = file.get("sasl.mechanism").unwrap_or("GSSAPI");
            let unusable = |choices| {
                format!(
                    "sasl.mechanism is {}, but {choices}. Choose one with --login",
                    Quoted(&name)
                )
            };
            vec![mechanism(name).map_err(unusable)?]
        }
        (_, named) => named.to_vec(),
    };
    let is_public = |key: &str| {
        key.starts_with("ssl.") && !key.starts_with("ssl.key") || key.starts_with("ottla.ssl.")
    };
    let public = file.iter().filter(|(key, _)| is_public(key));
    let properties = public.chain([("security.protocol", transport.unwrap_or(&protocol))]);
    Ok((connector(bootstrap_server, properties)?, mechanisms))
}

pub(super) fn runtime(workers: usize) -> Result<Runtime, String> {
    let runtime = tokio::runtime::Builder::new_multi_thread()
        .max_blocking_threads(super::BLOCKING_THREADS)
        .worker_threads(workers)
        .enable_all()
        .build();
    runtime.map_err(|error| format!("threads cannot be started: {error}"))
}

/// Binds the address of `--listen`.
pub(super) async fn listen(address: &str) -> Result<(TcpListener, SocketAddr), String> {
    let unusable = |error| {
        format!("cannot listen on {address}: {error}. Choose another address with --listen")
    };
    ottla_broker::refuse_shadowing(address).map_err(unusable)?;
    let listener = TcpListener::bind(address).await.map_err(unusable)?;
    let bound = listener.local_addr().map_err(unusable)?;
    Ok((listener, bound))
}

//! Finds the addresses at which the local server and its schema registry answer.
//!
//! I1  a later broker is tried only if nothing listens at the earlier ones
//! I2  a registry is used only if it reports the id of the broker's cluster

use std::{
    fmt,
    io::{self, Read as _, Write as _},
    net::{TcpStream, ToSocketAddrs as _},
    sync::OnceLock,
    time::Duration,
};

use ottla_client::{ClientConfig, ClientError, Connection};
use ottla_protocol::messages::{MetadataRequest, MetadataResponse};
use serde_json::Value;

use super::runtime;

/// The time limit for an answer of the local server. A port that nobody listens on fails at once.
const PATIENCE: Duration = Duration::from_secs(5);
/// The most bytes that are read of a registry's answer.
const MAX_ANSWER_BYTES: u64 = 64 << 10;

/// The broker and the addresses of its registries, if the command of this process goes to the local server.
static DEFAULT: OnceLock<(LocalBroker, Vec<String>)> = OnceLock::new();

/// A broker that has answered.
#[derive(Clone, Debug)]
pub(crate) struct LocalBroker {
    pub(crate) address: String,
    cluster_id: Option<String>,
}

/// The reason for which an address cannot be used.
#[derive(Debug)]
enum Failure {
    NothingListens,
    Silent,
    Other(String),
}

impl fmt::Display for Failure {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::NothingListens => f.write_str("nothing listens there"),
            Self::Silent => write!(f, "it did not answer within {} s", PATIENCE.as_secs()),
            Self::Other(reason) => f.write_str(reason),
        }
    }
}

pub(crate) fn url(address: &str) -> String {
    format!("http://{address}")
}

/// The first of `addresses` at which something listens (I1). The error is a reason about the first address.
pub(crate) fn find_broker(addresses: &[String]) -> Result<LocalBroker, String> {
    let absent = Failure::NothingListens;
    for (index, address) in addresses.iter().enumerate() {
        match ask_broker(address) {
            Ok(broker) => return Ok(broker),
            Err(Failure::NothingListens) => {}
            Err(failure) if index == 0 => return Err(failure.to_string()),
            Err(failure) => return Err(format!("{absent}, and at {address} {failure}")),
        }
    }
    Err(absent.to_string())
}

/// The URL of the first registry of the broker's cluster (I2), or else the reason against the first of `addresses`.
pub(crate) fn find_registry(
    addresses: &[String],
    broker: Result<&LocalBroker, &str>,
) -> Result<String, String> {
    let mut first_reason = None;
    for address in addresses {
        let reason = match (ask_registry(address), broker) {
            (Err(failure), _) => failure.to_string(),
            (Ok(id), Ok(broker)) if broker.cluster_id.as_ref() == Some(&id) => {
                return Ok(url(address));
            }
            (Ok(_), Ok(broker)) => {
                format!("it belongs to another cluster than {}", broker.address)
            }
            (Ok(_), Err(reason)) => {
                format!("it is not known to belong to the local broker ({reason})")
            }
        };
        first_reason = first_reason.or(Some(reason));
    }
    Err(first_reason.unwrap_or_default())
}

/// Notes that the command of this process goes to `broker` by default.
pub(crate) fn set_default(broker: LocalBroker, registries: Vec<String>) {
    DEFAULT.get_or_init(|| (broker, registries));
}

/// The URL of the local schema registry, if the command of this process goes to the local server by default.
/// The error says why that registry cannot be used.
pub(crate) fn default_registry() -> Option<Result<String, String>> {
    let (broker, registries) = DEFAULT.get()?;
    let default = url(registries.first()?);
    let found = find_registry(registries, Ok(broker));
    Some(found.map_err(|reason| format!("The default {default} was tried, but {reason}.")))
}

fn dial(address: &str) -> Result<TcpStream, Failure> {
    let resolved = address.to_socket_addrs();
    let resolved = resolved.map_err(|it| Failure::Other(format!("it cannot be resolved: {it}")))?;
    let mut failure = Failure::NothingListens;
    for address in resolved {
        match TcpStream::connect_timeout(&address, PATIENCE) {
            Ok(socket) => return Ok(socket),
            Err(error) if error.kind() == io::ErrorKind::TimedOut => failure = Failure::Silent,
            // Besides a refusal, this can be a machine without IPv6.
            Err(_) => {}
        }
    }
    Err(failure)
}

/// Checks that a broker answers a client without TLS or a login.
fn ask_broker(address: &str) -> Result<LocalBroker, Failure> {
    dial(address)?;
    let other = |error: &dyn fmt::Display| Failure::Other(error.to_string());
    let (host, port) = address.rsplit_once(':').unwrap_or_default();
    let port = port.parse::<u16>().map_err(|error| other(&error))?;
    let asked = runtime::block_on(async {
        let mut config = ClientConfig::new(address)?;
        config.request_timeout = PATIENCE;
        let connection = Connection::open(host, port, &config).await?;
        // A listener with SASL answers the first request without a login, and no other.
        let reply = connection.call(&MetadataRequest::default()).await?;
        let cluster_id = reply.decode(MetadataResponse::decode)?.cluster_id;
        Ok(cluster_id.map(String::from))
    });
    match asked.map_err(|error| other(&error))? {
        Ok(cluster_id) => Ok(LocalBroker {
            address: address.to_owned(),
            cluster_id,
        }),
        Err(ClientError::Timeout(_)) => Err(Failure::Silent),
        Err(_) => Err(other(
            &"the server there needs TLS or a login, or is no broker",
        )),
    }
}

/// The id of the cluster that a registry reports without TLS or a login.
fn ask_registry(address: &str) -> Result<String, Failure> {
    let (mut socket, mut answer) = (dial(address)?, Vec::new());
    // With HTTP/1.0, the body has no chunks, and ends with the connection.
    let request = format!("GET /v1/metadata/id HTTP/1.0\r\nHost: {address}\r\n\r\n");
    let asked = (socket.set_read_timeout(Some(PATIENCE)))
        .and_then(|()| socket.write_all(request.as_bytes()))
        .and_then(|()| socket.take(MAX_ANSWER_BYTES).read_to_end(&mut answer));
    let reason = match asked.map_err(|error| error.kind()) {
        Err(io::ErrorKind::WouldBlock | io::ErrorKind::TimedOut) => return Err(Failure::Silent),
        _ if !answer.starts_with(b"HTTP/") => {
            "the server there needs TLS, or is no schema registry"
        }
        _ => match cluster_id_in(&String::from_utf8_lossy(&answer)) {
            Some(id) => return Ok(id),
            None => "the server there does not name its cluster",
        },
    };
    Err(Failure::Other(reason.to_owned()))
}

fn cluster_id_in(answer: &str) -> Option<String> {
    let body: Value = serde_json::from_str(answer.split_once("\r\n\r\n")?.1).ok()?;
    let id = body.pointer("/scope/clusters/kafka-cluster")?;
    id.as_str().map(str::to_owned)
}

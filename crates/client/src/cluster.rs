//! The brokers of one cluster: connections to them, opened on demand, and their metadata.

mod avoided;
mod connections;
mod controllers;
mod failures;
mod newest;
mod overdue;

use std::{
    net::{IpAddr, SocketAddr},
    sync::{Arc, Mutex, MutexGuard, PoisonError},
    time::Duration,
};

use ottla_protocol::{
    ApiKey,
    messages::{MetadataRequest, MetadataResponse, metadata_request::MetadataRequestTopic},
};
use ottla_types::{ErrorCode, Uuid};
use tokio::{
    net::lookup_host,
    time::{Instant, sleep, timeout_at},
};

use crate::TopicMetadata;
use crate::{
    Awaited, ClientConfig, ClientError, ClusterMetadata, Connection, Connector, Reply, TimedOut,
    clock,
    connection::{SPEAKS_HTTP, Stage},
};
use connections::Connections;
use newest::Newest;
use overdue::Spares;
pub(crate) use overdue::{Abandon, OVERDUE, Role, lookup_interval};

const METADATA_LOGGER: &str = "org.apache.kafka.clients.Metadata";
const NETWORK_LOGGER: &str = "org.apache.kafka.clients.NetworkClient";

/// How long [`Cluster::any`] waits for one broker before it tries the next one as well.
const PATIENCE_PER_BROKER: Duration = Duration::from_secs(1);

/// The connections to the brokers of a cluster, and their metadata.
#[derive(Debug)]
pub struct Cluster {
    connector: Connector,
    /// By node id; bootstrap addresses have the ids -1, -2 and so on, as in Apache's clients.
    connections: Connections,
    spares: Spares,
    failures: failures::Failures,
    metadata: Mutex<Arc<ClusterMetadata>>,
    newest: Mutex<Newest>,
    is_for_controllers: bool,
    pub(crate) avoided: avoided::Avoided,
}

/// The order in which nodes are tried.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Order {
    /// Nodes with an open connection come first.
    OpenFirst,
    /// For an attempt after the node with an open connection was of no help.
    Random,
}

/// The topics that a metadata request asks about.
#[derive(Clone, Copy, Debug)]
pub enum Topics<'a> {
    /// Every topic that the user may describe.
    All,
    /// Only these.
    Named(&'a [Arc<str>]),
}

impl Cluster {
    /// A handle on the cluster at the bootstrap addresses of `config`. Connects to nothing yet.
    #[must_use]
    pub fn new(config: impl Into<Connector>) -> Self {
        Self {
            connector: config.into(),
            connections: Connections::default(),
            spares: Spares::default(),
            failures: failures::Failures::default(),
            metadata: Mutex::new(Arc::default()),
            newest: Mutex::default(),
            is_for_controllers: false,
            avoided: avoided::Avoided::default(),
        }
    }

    /// A handle on the controllers at the bootstrap addresses of `config`. Wherever the other methods speak of
    /// brokers, it uses controllers, and [`any`](Self::any) returns the active one.
    #[must_use]
    pub fn for_controllers(config: impl Into<Connector>) -> Self {
        Self {
            is_for_controllers: true,
            ..Self::new(config)
        }
    }

    /// The configuration that the handle was created with.
    #[must_use]
    pub const fn config(&self) -> &ClientConfig {
        &self.connector.config
    }

    /// The configuration, with the way in which connections are opened.
    #[must_use]
    pub const fn connector(&self) -> &Connector {
        &self.connector
    }

    /// Brokers and topics as the latest metadata response described them; empty before the first. A partition
    /// keeps its earlier state if that had a higher leader epoch under the same topic id.
    pub fn metadata(&self) -> Arc<ClusterMetadata> {
        Arc::clone(&self.metadata.lock().unwrap_or_else(PoisonError::into_inner))
    }

    /// A connection to any broker. Tries the known brokers in turn until `deadline`. A broker that
    /// does not answer within a second does not keep the next one from being tried.
    ///
    /// `call` names the purpose in the text of a timeout, such as `listTopics`.
    ///
    /// # Errors
    /// - [`ClientError::Timeout`] when no broker answers before `deadline`.
    /// - [`ClientError::Api`] or [`ClientError::Decode`] when a broker answers the version request
    ///   with an error or with bytes that are not Kafka's protocol.
    pub async fn any(&self, deadline: Instant, call: &str) -> Result<Arc<Connection>, ClientError> {
        if self.is_for_controllers {
            return self.active_controller(deadline, call).await;
        }
        self.any_node(deadline, call, Order::OpenFirst).await
    }

    async fn any_node(
        &self,
        deadline: Instant,
        call: &str,
        order: Order,
    ) -> Result<Arc<Connection>, ClientError> {
        let mut backoff = self.config().reconnect_backoff;
        loop {
            for node in self.candidates(order) {
                let patience = deadline.min(Instant::now() + PATIENCE_PER_BROKER);
                match timeout_at(patience, self.connect(node)).await {
                    Ok(Ok(connection)) => return Ok(connection),
                    Ok(Err(
                        error @ (ClientError::Api { .. }
                        | ClientError::Decode(_)
                        | ClientError::Config(_)),
                    )) => {
                        return Err(error);
                    }
                    Ok(Err(error)) if error.is_authentication_failure() => return Err(error),
                    Ok(Err(_)) | Err(_) => {}
                }
            }
            let left = deadline.saturating_duration_since(Instant::now());
            if left.is_zero() {
                return Err(unassigned(call));
            }
            sleep(backoff.min(left)).await;
            backoff = (backoff * 2).min(self.config().reconnect_backoff_max);
        }
    }

    /// The connection to the broker with node id `id`: the open one, or else a new one. Ids below 0
    /// mean bootstrap addresses: -1 the first, -2 the second, and so on.
    ///
    /// Callers that want the same broker at the same time share one attempt to connect, and its
    /// error. Other brokers are not kept waiting.
    ///
    /// # Errors
    /// - [`ClientError::Disconnected`] when the broker refuses the connection or closes it, or when
    ///   the metadata names no broker `id`.
    /// - [`ClientError::Timeout`] when the broker does not answer within `request.timeout.ms`.
    /// - [`ClientError::Api`] or [`ClientError::Decode`] when the broker answers the version
    ///   request with an error or with bytes that are not Kafka's protocol.
    pub async fn node(&self, id: i32) -> Result<Arc<Connection>, ClientError> {
        if self.address(id).is_none() {
            let deadline = Instant::now() + self.config().api_timeout;
            self.refresh(Topics::Named(&[]), false, deadline).await?;
        }
        self.connect(id).await
    }

    /// Like [`node`](Self::node), for callers that request metadata themselves: fails at once if they
    /// name no broker `id`.
    #[doc(hidden)]
    pub async fn connect(&self, id: i32) -> Result<Arc<Connection>, ClientError> {
        self.connect_in(&self.connections, id).await
    }

    async fn connect_in(
        &self,
        pool: &Connections,
        id: i32,
    ) -> Result<Arc<Connection>, ClientError> {
        self.avoided.check(id)?;
        if let Some(connection) = pool.open(id) {
            return Ok(connection);
        }
        let (host, port) = self.address(id).ok_or(ClientError::Disconnected)?;
        let (connector, failures) = (self.connector.clone(), self.failures.clone());
        // An admin client that knows only one address has nothing to wait for if that address is wrong.
        let is_only_address = self.config().role.starts_with("AdminClient")
            && self.config().bootstrap.len() == 1
            && self.metadata().brokers.is_empty();
        let connect = async move {
            let reached = connector.reach(&host, port).await;
            failures.record(id, reached.as_ref().err().cloned());
            let (stage, error) = match reached {
                Ok(connection) => return Ok(connection),
                Err(failure) => (failure.stage, failure.error),
            };
            if stage == Stage::AnsweredWithHttp && is_only_address {
                return Err(ClientError::Config(
                    format!("{host}:{port}: {SPEAKS_HTTP}").into(),
                ));
            }
            report_failure(&connector.config, id, (&host, port), stage, &error).await;
            Err(error)
        };
        pool.open_or_connect(id, Box::pin(connect)).await
    }

    /// The connection to the broker `id`, if one is open.
    pub(crate) fn open_connection(&self, id: i32) -> Option<Arc<Connection>> {
        self.connections.open(id)
    }

    /// Requests metadata from any broker, stores and returns it.
    #[doc(hidden)]
    pub async fn refresh(
        &self,
        topics: Topics<'_>,
        auto_create: bool,
        deadline: Instant,
    ) -> Result<Arc<ClusterMetadata>, ClientError> {
        if self.is_for_controllers {
            let connection = self.metadata_source(deadline).await?;
            return self.refresh_from(&connection, topics, auto_create).await;
        }
        Ok(self.store(self.describe(topics, auto_create, deadline).await?))
    }

    /// Like [`refresh`](Self::refresh), but leaves it to the caller to [`store`](Self::store) the result.
    pub(crate) async fn describe(
        &self,
        topics: Topics<'_>,
        auto_create: bool,
        deadline: Instant,
    ) -> Result<ClusterMetadata, ClientError> {
        let first = self.metadata_source(deadline).await?;
        let request = |version| metadata_request(topics, auto_create, version);
        let (reply, connection) = self.call_any(first, request).await?;
        self.read_metadata(&reply, &connection, topics)
    }

    async fn metadata_source(&self, deadline: Instant) -> Result<Arc<Connection>, ClientError> {
        if let Some(connection) = self.spares.take_informed() {
            return Ok(connection);
        }
        let order = if self.newest().take_doubt() {
            Order::Random
        } else {
            Order::OpenFirst
        };
        self.any_node(deadline, "fetchMetadata", order).await
    }

    /// Remembers the leader that an error response names (KIP-951). Later metadata has that leader, or a newer one.
    pub(crate) fn note_leader(&self, topic: (&str, Uuid), index: i32, leader: i32, epoch: i32) {
        self.newest().note_leader(topic, index, leader, epoch);
    }

    /// Accepts the next metadata even if its leader epochs are lower than the known ones.
    pub(crate) fn forget_epochs(&self) {
        *self.newest() = Newest::default();
    }

    fn newest(&self) -> MutexGuard<'_, Newest> {
        self.newest.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Like [`refresh`](Self::refresh), from the broker at the other end of `connection`.
    pub(crate) async fn refresh_from(
        &self,
        connection: &Connection,
        topics: Topics<'_>,
        auto_create: bool,
    ) -> Result<Arc<ClusterMetadata>, ClientError> {
        if self.is_for_controllers {
            if !matches!(topics, Topics::Named([])) {
                self.check_supported("fetchMetadata")?;
            }
            return self.discover_controllers(connection).await;
        }
        let version = connection.version_of(ApiKey::METADATA)?;
        let request = metadata_request(topics, auto_create, version);
        let reply = connection.call_at(version, &request).await?;
        Ok(self.store(self.read_metadata(&reply, connection, topics)?))
    }

    /// The metadata in `reply`, which arrived over `connection` for a request about `topics`.
    fn read_metadata(
        &self,
        reply: &Reply,
        connection: &Connection,
        topics: Topics<'_>,
    ) -> Result<ClusterMetadata, ClientError> {
        let response = reply.decode(MetadataResponse::decode)?;
        ClientError::check(response.error_code, None)?;
        self.report_topics(&response, connection);
        Ok(self.merged(&response, matches!(topics, Topics::All)))
    }

    /// The metadata in `response`, with its outdated parts replaced. Remembers the rest.
    fn merged(&self, response: &MetadataResponse<'_>, has_all_topics: bool) -> ClusterMetadata {
        let (mut metadata, stored) = (ClusterMetadata::of(response), self.metadata());
        self.newest().merge(&mut metadata, &stored, has_all_topics);
        metadata
    }

    /// Makes `metadata` the result of [`metadata`](Self::metadata).
    pub(crate) fn store(&self, metadata: impl Into<Arc<ClusterMetadata>>) -> Arc<ClusterMetadata> {
        let metadata = metadata.into();
        *self.metadata.lock().unwrap_or_else(PoisonError::into_inner) = Arc::clone(&metadata);
        metadata
    }

    /// The known brokers, from a random one on, then the bootstrap addresses. Brokers that have not
    /// answered yet come last, after those that keep a request waiting.
    fn candidates(&self, order: Order) -> Vec<i32> {
        let mut nodes: Vec<i32> = self.metadata().brokers.keys().copied().collect();
        let start = clock::random_below(nodes.len().max(1));
        nodes.rotate_left(start);
        nodes.retain(|id| !self.avoided.contains(*id));
        nodes.extend(self.bootstrap_ids());
        // The keys are cached, because they can change during the sort.
        nodes.sort_by_cached_key(|node| {
            let open = self.connections.open(*node);
            let is_preferred = order == Order::OpenFirst && *node >= 0 && open.is_some();
            let is_silent = open.is_some_and(|it| it.is_silent_for(PATIENCE_PER_BROKER));
            (
                self.connections.is_connecting(*node),
                is_silent,
                !is_preferred,
            )
        });
        nodes
    }

    fn bootstrap_ids(&self) -> impl Iterator<Item = i32> {
        let count = self.config().bootstrap.len();
        (1..).map(|index: i32| -index).take(count)
    }

    /// Host and port of the broker with node id `id`, or of a bootstrap address if `id` is
    /// negative.
    fn address(&self, id: i32) -> Option<(String, u16)> {
        if id >= 0 {
            let metadata = self.metadata();
            let node = metadata.brokers.get(&id)?;
            return Some((node.host.clone(), u16::try_from(node.port).ok()?));
        }
        let index = usize::try_from(id.checked_add(1)?.checked_neg()?).ok()?;
        self.config().bootstrap.get(index).cloned()
    }

    /// Reports the errors of topics in a metadata response, in the words of Apache's clients.
    fn report_topics(&self, response: &MetadataResponse<'_>, connection: &Connection) {
        let faults: Vec<_> = response
            .topics
            .iter()
            .filter(|topic| !topic.error_code.is_none())
            .map(|topic| {
                let name = topic.name.as_deref().unwrap_or_default();
                format!("{name}={}", topic.error_code.name())
            })
            .collect();
        if !faults.is_empty() {
            let correlation = connection.last_correlation();
            self.config().warn(
                NETWORK_LOGGER,
                format_args!(
                    "The metadata response from the cluster reported a recoverable issue with correlation id {correlation} : {{{}}}",
                    faults.join(", ")
                ),
            );
        }
        let invalid: Vec<_> = response
            .topics
            .iter()
            .filter(|topic| topic.error_code == ErrorCode::INVALID_TOPIC_EXCEPTION)
            .filter_map(|topic| topic.name.as_deref())
            .collect();
        if !invalid.is_empty() {
            self.config().error(
                METADATA_LOGGER,
                format_args!(
                    "Metadata response reported invalid topics [{}]",
                    invalid.join(", ")
                ),
            );
        }
    }
}

/// The error of `call` when no node could take it in time.
fn unassigned(call: &str) -> ClientError {
    let text = format!("Timed out waiting for a node assignment. Call: {call}");
    ClientError::Timeout(TimedOut::new(Awaited::Broker, text))
}

/// Warns that the broker `id` cannot be reached or refuses the client, in the words of Apache's clients.
async fn report_failure(
    config: &ClientConfig,
    id: i32,
    (host, port): (&str, u16),
    stage: Stage,
    error: &ClientError,
) {
    let addresses: Vec<_> = match lookup_host((host, port)).await {
        Ok(addresses) => addresses.collect(),
        Err(_) => Vec::new(),
    };
    let address = socket_address(host, port, &addresses);
    let subject = format!("Connection to node {id} ({address})");
    match stage {
        _ if error.is_authentication_failure() => config.error(
            NETWORK_LOGGER,
            format_args!("{subject} failed authentication due to: {error}"),
        ),
        Stage::Authenticating => config.warn(
            NETWORK_LOGGER,
            format_args!(
                "{subject} terminated during authentication. This may happen due to any of the following reasons: \
                 (1) Firewall blocking Kafka TLS traffic (eg it may only allow HTTPS traffic), (2) Transient network \
                 issue."
            ),
        ),
        Stage::AnsweredWithHttp => config.warn(NETWORK_LOGGER, format_args!("{subject} could not be established. {SPEAKS_HTTP}")),
        Stage::Connecting => config.warn(
            NETWORK_LOGGER,
            format_args!("{subject} could not be established. Node may not be available."),
        ),
    }
    // Apache's admin client does not warn of this.
    if id < 0 && !config.role.starts_with("AdminClient") {
        config.warn(
            NETWORK_LOGGER,
            format_args!(
                "Bootstrap broker {host}:{port} (id: {id} rack: null isFenced: false) disconnected"
            ),
        );
    }
}

/// `name/address:port` as Java prints a socket address: no name before an address that was given as
/// one, and IPv4 preferred.
fn socket_address(host: &str, port: u16, addresses: &[SocketAddr]) -> String {
    if let Ok(ip) = host.parse::<IpAddr>() {
        return format!("/{}", SocketAddr::new(ip, port));
    }
    let preferred = addresses.iter().find(|address| address.is_ipv4());
    match preferred.or_else(|| addresses.first()) {
        Some(address) => format!("{host}/{address}"),
        None => format!("{host}/<unresolved>:{port}"),
    }
}

fn metadata_request(topics: Topics<'_>, auto_create: bool, version: i16) -> MetadataRequest<'_> {
    let mut request = MetadataRequest {
        topics: match topics {
            // At version 0 an empty list means all topics.
            Topics::All if version == 0 => Some(Vec::new()),
            Topics::All => None,
            Topics::Named(names) => Some(names.iter().map(|name| named(name)).collect()),
        },
        allow_auto_topic_creation: auto_create || version < 4,
        ..MetadataRequest::default()
    };
    TopicMetadata::ask_for_partitioner(&mut request, version);
    request
}

fn named(name: &str) -> MetadataRequestTopic<'_> {
    MetadataRequestTopic {
        name: Some(name.into()),
        ..MetadataRequestTopic::default()
    }
}

/// Whether `code` means that another broker has become the coordinator.
pub(crate) const fn is_coordinator_lost(code: ErrorCode) -> bool {
    matches!(
        code,
        ErrorCode::NOT_COORDINATOR | ErrorCode::COORDINATOR_NOT_AVAILABLE
    )
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn warnings_name_the_address_that_a_host_has() {
        let addresses = ["[2001:db8::7]:9092", "192.0.2.7:9092"];
        let addresses = addresses.map(|address| address.parse().expect("an address"));
        let name = |host, addresses| socket_address(host, 9092, addresses);
        assert_eq!(name("kafka", &addresses), "kafka/192.0.2.7:9092");
        assert_eq!(name("kafka", &addresses[..1]), "kafka/[2001:db8::7]:9092");
        assert_eq!(name("kafka", &[]), "kafka/<unresolved>:9092");
        assert_eq!(name("192.0.2.7", &[]), "/192.0.2.7:9092");
    }
}

//! Requests to the coordinator of a group or of a transactional id.

use std::{
    sync::{Arc, Mutex, MutexGuard, PoisonError},
    time::Duration,
};

use ottla_protocol::{
    Request,
    messages::{FindCoordinatorRequest, FindCoordinatorResponse},
};
use ottla_types::{ErrorCode, Saturate};
use tokio::time::{Instant, sleep, timeout_at};

use crate::{
    ClientError, Cluster, Connection, Reply,
    cluster::{OVERDUE, is_coordinator_lost, lookup_interval},
};

const GROUP_KEY: i8 = 0;
const TRANSACTION_KEY: i8 = 1;

/// Pause after `CONCURRENT_TRANSACTIONS`. Markers usually take a few milliseconds to write.
const MARKER_BACKOFF: Duration = Duration::from_millis(20);

const LEAVE_TIMEOUT: Duration = Duration::from_secs(5);

/// A coordinator, which is looked up on demand and again after it has moved.
///
/// It has a connection of its own, so that heartbeats and commits do not wait behind fetches.
#[derive(Debug)]
pub struct Coordinator {
    cluster: Arc<Cluster>,
    key_type: i8,
    key: String,
    state: Mutex<State>,
    /// Held by the one overdue request that asks other brokers for the coordinator.
    watching: tokio::sync::Mutex<()>,
}

#[derive(Debug, Default)]
struct State {
    /// The node id of the coordinator that was found last.
    node: i32,
    connection: Option<Arc<Connection>>,
    /// The new coordinator that other brokers have named. It replaces the next lookup, which an outdated broker might
    /// answer.
    successor: Option<Location>,
}

#[derive(Debug)]
struct Location {
    node: i32,
    host: String,
    port: u16,
}

impl Coordinator {
    #[doc(hidden)]
    pub fn of_group(cluster: &Arc<Cluster>, group: &str) -> Self {
        Self::new(cluster, GROUP_KEY, group)
    }

    #[doc(hidden)]
    pub fn of_transactions(cluster: &Arc<Cluster>, transactional_id: &str) -> Self {
        Self::new(cluster, TRANSACTION_KEY, transactional_id)
    }

    fn new(cluster: &Arc<Cluster>, key_type: i8, key: &str) -> Self {
        Self {
            cluster: Arc::clone(cluster),
            key_type,
            key: key.to_owned(),
            state: Mutex::default(),
            watching: tokio::sync::Mutex::default(),
        }
    }

    /// The group id or transactional id.
    pub(crate) fn key(&self) -> &str {
        &self.key
    }

    pub(crate) fn cluster(&self) -> &Cluster {
        &self.cluster
    }

    /// Like [`call_once`](Self::call_once), repeated after transient errors until `deadline`.
    pub(crate) async fn call<Q: Request, T>(
        &self,
        deadline: Instant,
        max_version: i16,
        request: impl Fn(i16) -> Q,
        read: impl Fn(&Reply) -> Result<T, ClientError>,
    ) -> Result<T, ClientError> {
        loop {
            match self.call_once(deadline, max_version, &request, &read).await {
                Err(error) if error.is_transient() => self.back_off(error, deadline).await?,
                result => return result,
            }
        }
    }

    /// Sends the request that `request` builds for the highest common version up to `max_version`,
    /// and passes the response to `read`.
    pub(crate) async fn call_once<Q: Request, T>(
        &self,
        deadline: Instant,
        max_version: i16,
        request: impl FnOnce(i16) -> Q,
        read: impl FnOnce(&Reply) -> Result<T, ClientError>,
    ) -> Result<T, ClientError> {
        let connection = self.connection(deadline).await?;
        let version = connection.version_of(Q::API_KEY)?.min(max_version);
        let request = request(version);
        let response = self.unless_moved(Duration::ZERO, connection.call_at(version, &request));
        let result = timeout_at(deadline, response)
            .await
            .unwrap_or_else(|_| Err(self.timeout()))
            .and_then(|reply| read(&reply));
        if let Err(error) = &result {
            self.observe(error);
        }
        result
    }

    /// Pauses after the transient `error`. Fails with a timeout if no time is left for another
    /// attempt.
    pub(crate) async fn back_off(
        &self,
        error: ClientError,
        deadline: Instant,
    ) -> Result<(), ClientError> {
        let mut pause = self.cluster.config().retry_backoff;
        if error.code() == Some(ErrorCode::CONCURRENT_TRANSACTIONS) {
            pause = pause.min(MARKER_BACKOFF);
        }
        if Instant::now() + pause < deadline {
            sleep(pause).await;
            return Ok(());
        }
        Err(match error {
            ClientError::Timeout(_) => error,
            _ => ClientError::Timeout(format!("{} Last error: {error}", self.timeout()).into()),
        })
    }

    /// The open connection to the coordinator, or else a new one, after one lookup.
    #[doc(hidden)]
    pub async fn connection(&self, deadline: Instant) -> Result<Arc<Connection>, ClientError> {
        let known = self.lock().connection.clone();
        if let Some(connection) = known.filter(|connection| connection.is_open()) {
            return Ok(connection);
        }
        let successor = self.lock().successor.take();
        let found = match successor {
            Some(successor) => successor,
            None => self.find(deadline).await?,
        };
        let connect = self.cluster.connector().connect(&found.host, found.port);
        let connection = timeout_at(
            deadline,
            self.unless_moved_from(found.node, Duration::ZERO, connect),
        )
        .await
        .unwrap_or_else(|_| Err(self.timeout()))?;
        let mut state = self.lock();
        state.node = found.node;
        Ok(Arc::clone(state.connection.insert(Arc::new(connection))))
    }

    /// Runs `request`, which talks to the coordinator and may take `wait` on purpose. Once it is overdue, fails with
    /// [`ClientError::Disconnected`] as soon as other brokers name another coordinator.
    pub(crate) async fn unless_moved<T>(
        &self,
        wait: Duration,
        request: impl Future<Output = Result<T, ClientError>>,
    ) -> Result<T, ClientError> {
        let node = self.lock().node;
        self.unless_moved_from(node, wait, request).await
    }

    async fn unless_moved_from<T>(
        &self,
        node: i32,
        wait: Duration,
        request: impl Future<Output = Result<T, ClientError>>,
    ) -> Result<T, ClientError> {
        let moved = async {
            sleep(wait.saturating_add(OVERDUE)).await;
            let _watching = self.watching.lock().await;
            // Boxed, since few requests get this far.
            Box::pin(self.successor_of(node)).await
        };
        let successor = tokio::select! {
            biased;
            result = request => return result,
            successor = moved => successor,
        };
        let mut state = self.lock();
        // Another request may have found the new coordinator already.
        if state.node == node
            && let Some(connection) = state.connection.take()
        {
            connection.close();
        }
        if state.connection.is_none() {
            state.successor = Some(successor);
        }
        Err(ClientError::Disconnected)
    }

    /// Asks other brokers until two answers in a row name a coordinator other than `node`. The answers have no epoch,
    /// so a single one may be outdated.
    async fn successor_of(&self, node: i32) -> Location {
        let (since, mut named) = (Instant::now(), None);
        loop {
            let asked = self
                .cluster
                .call_other(node, OVERDUE, |version| self.lookup(version));
            if let Some((reply, _)) = asked.await
                && let Ok(found) = self.read_lookup(&reply)
            {
                let is_confirmed = named.replace(found.node) == Some(found.node);
                if is_confirmed && found.node != node {
                    return found;
                }
            }
            sleep(lookup_interval(since)).await;
        }
    }

    /// The deadline for leaving a group. It is short, because the session timeout has the same
    /// effect, and a program that closes its consumer wants to end.
    pub(crate) fn leave_deadline(&self) -> Instant {
        Instant::now() + self.cluster.config().request_timeout.min(LEAVE_TIMEOUT)
    }

    pub(crate) fn is_connected(&self) -> bool {
        self.lock().connection.is_some()
    }

    /// Drops the connection if `error` suggests that the coordinator has moved.
    pub(crate) fn observe(&self, error: &ClientError) {
        let has_moved = match error.code() {
            Some(code) => is_coordinator_lost(code) || code == ErrorCode::REQUEST_TIMED_OUT,
            None => error.is_transient(),
        };
        if has_moved {
            self.disconnect();
        }
    }

    /// Drops the connection, so that the next request does not wait behind unanswered ones.
    pub(crate) fn disconnect(&self) {
        self.lock().connection = None;
    }

    async fn find(&self, deadline: Instant) -> Result<Location, ClientError> {
        let broker = self.cluster.any(deadline, "findCoordinator").await?;
        timeout_at(deadline, self.cluster.learn_brokers(&broker))
            .await
            .unwrap_or_else(|_| Err(self.timeout()))?;
        let asked = self
            .cluster
            .call_any(broker, |version| self.lookup(version));
        let (reply, _) = timeout_at(deadline, asked)
            .await
            .unwrap_or_else(|_| Err(self.timeout()))?;
        self.read_lookup(&reply)
    }

    fn lookup(&self, version: i16) -> FindCoordinatorRequest<'_> {
        let mut request = FindCoordinatorRequest {
            key_type: self.key_type,
            ..FindCoordinatorRequest::default()
        };
        if version < 4 {
            request.key = self.key().into();
        } else {
            request.coordinator_keys = vec![self.key().into()];
        }
        request
    }

    fn read_lookup(&self, reply: &Reply) -> Result<Location, ClientError> {
        let response = reply.decode(FindCoordinatorResponse::decode)?;
        self.check_lookup(response.error_code, response.error_message.as_deref())?;
        let (mut node, mut host, mut port) = (response.node_id, &response.host, response.port);
        if let Some(found) = response.coordinators.first() {
            self.check_lookup(found.error_code, found.error_message.as_deref())?;
            (node, host, port) = (found.node_id, &found.host, found.port);
        }
        let port = u16::try_from(port)
            .map_err(|_| ClientError::api(ErrorCode::COORDINATOR_NOT_AVAILABLE))?;
        let host = host.clone().into_owned();
        Ok(Location { node, host, port })
    }

    fn check_lookup(&self, code: ErrorCode, message: Option<&str>) -> Result<(), ClientError> {
        if code == ErrorCode::GROUP_AUTHORIZATION_FAILED {
            let text = format!("Not authorized to access group: {}", self.key);
            return Err(ClientError::api_with(code, Some(&text)));
        }
        ClientError::check(code, message)
    }

    fn timeout(&self) -> ClientError {
        let text = format!("Timed out waiting for the coordinator of {}.", self.key);
        ClientError::Timeout(text.into())
    }

    fn lock(&self) -> MutexGuard<'_, State> {
        self.state.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

/// `duration` in milliseconds, as requests express it.
pub fn millis(duration: Duration) -> i32 {
    let millis: u64 = duration.as_millis().saturate();
    millis.saturate()
}

/// Collects the values of adjacent entries with equal keys, as requests list partitions by topic.
pub(crate) fn by_topic<K: PartialEq, V>(
    entries: impl IntoIterator<Item = (K, V)>,
) -> impl Iterator<Item = (K, Vec<V>)> {
    let mut topics: Vec<(K, Vec<V>)> = Vec::new();
    for (key, value) in entries {
        match topics.last_mut() {
            Some((last, values)) if *last == key => values.push(value),
            _ => topics.push((key, vec![value])),
        }
    }
    topics.into_iter()
}

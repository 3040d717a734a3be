//! Requests to the coordinator of a group or of a transactional id.

use std::{
    sync::{Arc, Mutex, MutexGuard, PoisonError},
    time::Duration,
};

use ottla_protocol::{
    ApiKey, Request,
    messages::{FindCoordinatorRequest, FindCoordinatorResponse},
};
use ottla_types::{ErrorCode, Saturate};
use tokio::time::{Instant, sleep, timeout_at};

use crate::{ClientError, Cluster, Connection, Reply, cluster::is_coordinator_lost};

const GROUP_KEY: i8 = 0;
const TRANSACTION_KEY: i8 = 1;

/// Pause after `CONCURRENT_TRANSACTIONS`. Markers usually take a few milliseconds to write.
const MARKER_BACKOFF: Duration = Duration::from_millis(20);

const LEAVE_TIMEOUT: Duration = Duration::from_secs(5);

/// A coordinator, which is looked up on demand and again after it has moved.
///
/// It has a connection of its own, so that heartbeats and commits do not wait behind fetches.
#[derive(Debug)]
pub(crate) struct Coordinator {
    cluster: Arc<Cluster>,
    key_type: i8,
    key: String,
    connection: Mutex<Option<Arc<Connection>>>,
}

impl Coordinator {
    pub(crate) fn of_group(cluster: &Arc<Cluster>, group: &str) -> Self {
        Self::new(cluster, GROUP_KEY, group)
    }

    pub(crate) fn of_transactions(cluster: &Arc<Cluster>, transactional_id: &str) -> Self {
        Self::new(cluster, TRANSACTION_KEY, transactional_id)
    }

    fn new(cluster: &Arc<Cluster>, key_type: i8, key: &str) -> Self {
        Self {
            cluster: Arc::clone(cluster),
            key_type,
            key: key.to_owned(),
            connection: Mutex::new(None),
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
        let result = timeout_at(deadline, connection.call_at(version, &request))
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
    pub(crate) async fn connection(
        &self,
        deadline: Instant,
    ) -> Result<Arc<Connection>, ClientError> {
        let known = self.lock().clone();
        if let Some(connection) = known.filter(|connection| connection.is_open()) {
            return Ok(connection);
        }
        let broker = self.cluster.any(deadline, "findCoordinator").await?;
        let connection = timeout_at(deadline, self.find(&broker))
            .await
            .unwrap_or_else(|_| Err(self.timeout()))?;
        Ok(Arc::clone(self.lock().insert(Arc::new(connection))))
    }

    /// The deadline for leaving a group. It is short, because the session timeout has the same
    /// effect, and a program that closes its consumer wants to end.
    pub(crate) fn leave_deadline(&self) -> Instant {
        Instant::now() + self.cluster.config().request_timeout.min(LEAVE_TIMEOUT)
    }

    pub(crate) fn is_connected(&self) -> bool {
        self.lock().is_some()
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
        *self.lock() = None;
    }

    async fn find(&self, broker: &Connection) -> Result<Connection, ClientError> {
        let version = broker.version_of(ApiKey::FIND_COORDINATOR)?;
        let mut request = FindCoordinatorRequest {
            key_type: self.key_type,
            ..FindCoordinatorRequest::default()
        };
        if version < 4 {
            request.key = self.key().into();
        } else {
            request.coordinator_keys = vec![self.key().into()];
        }
        let reply = broker.call_at(version, &request).await?;
        let response = reply.decode(FindCoordinatorResponse::decode)?;
        self.check_lookup(response.error_code, response.error_message.as_deref())?;
        let (mut host, mut port) = (&response.host, response.port);
        if let Some(found) = response.coordinators.first() {
            self.check_lookup(found.error_code, found.error_message.as_deref())?;
            (host, port) = (&found.host, found.port);
        }
        let port = u16::try_from(port)
            .map_err(|_| ClientError::api(ErrorCode::COORDINATOR_NOT_AVAILABLE))?;
        self.cluster.connector().connect(host, port).await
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

    fn lock(&self) -> MutexGuard<'_, Option<Arc<Connection>>> {
        self.connection
            .lock()
            .unwrap_or_else(PoisonError::into_inner)
    }
}

/// `duration` in milliseconds, as requests express it.
pub(crate) fn millis(duration: Duration) -> i32 {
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

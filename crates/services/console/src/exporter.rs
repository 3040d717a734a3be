//! The metrics of a whole cluster, under the names of kafka_exporter and kminion.

mod brokers;
mod groups;
mod history;
mod snapshot;
mod timeline;
mod write;

use std::{collections::BTreeMap, sync::Arc, time::Duration};

use axum::{
    Router,
    extract::RawQuery,
    http::{StatusCode, header},
    response::{IntoResponse, Response},
    routing::get,
};
use bytes::Bytes;
use ottla_advisor::health::{Expiring, Health, Monitor};
use ottla_client::{Admin, ClientError, Connector};
use ottla_metrics::{CONTENT_TYPE, Scrape, Selection, catalog::cluster};
use ottla_types::extensions::client_ids;
use tokio::{
    sync::Mutex,
    time::{Instant, sleep_until},
};
use tracing::{info, warn};

use self::{history::History, snapshot::Snapshot};
use crate::verdicts::{Certificates, unreachable};

/// How long a collection is served again.
const CACHE_TIME: Duration = Duration::from_secs(3);
/// How long the status of a group is served again. Judging a group that is behind reads its logs.
const STATUS_TIME: Duration = Duration::from_secs(55);
/// The wait for one broker. A collection has four steps after the health check, and Prometheus waits 10 seconds by default.
const BROKER_TIMEOUT: Duration = Duration::from_millis(2500);

/// Collects the health, offsets, sizes and group lags of a cluster with ordinary client requests. Clones share their cache.
///
/// A collection is reused for three seconds, and concurrent scrapes wait for the same one. The values of a broker that
/// does not answer in time are left out.
#[derive(Clone, Debug)]
pub struct Exporter(Arc<Mutex<State>>);

#[derive(Debug)]
struct State {
    admin: Admin,
    monitor: Monitor,
    certificates: Option<Certificates>,
    history: History,
    /// The statuses of groups, and the time at which they expire.
    statuses: (BTreeMap<String, Arc<snapshot::Judgement>>, Instant),
    cached: Option<Cached>,
    has_errors: bool,
}

#[derive(Debug)]
struct Cached {
    health: Health,
    snapshot: Result<Snapshot, ClientError>,
    expires: Instant,
    /// The most recent text.
    text: Option<(Selection, Bytes)>,
}

impl Exporter {
    /// An exporter that sees what the principal of `connector` may describe. It connects at the first scrape, with
    /// its own timeouts.
    #[must_use]
    pub fn new(connector: impl Into<Connector>) -> Self {
        Self::create(connector.into(), None)
    }

    /// Like [`new`](Self::new), and adds the certificates that `source` returns to the health verdict. It is called for
    /// each collection, and should not block.
    #[must_use]
    pub fn with_expiring(
        connector: impl Into<Connector>,
        source: impl Fn() -> Vec<Expiring> + Send + Sync + 'static,
    ) -> Self {
        Self::create(connector.into(), Some(Certificates(Arc::new(source))))
    }

    pub(crate) fn create(mut connector: Connector, certificates: Option<Certificates>) -> Self {
        connector.config.client_id = client_ids::EXPORTER.to_owned();
        let monitor = Monitor::new(&Admin::new(connector.clone()));
        connector.config.request_timeout = BROKER_TIMEOUT;
        // Leaves time to ask another broker after a timeout.
        connector.config.api_timeout = BROKER_TIMEOUT + Duration::from_millis(500);
        Self(Arc::new(Mutex::new(State {
            admin: Admin::new(connector),
            monitor,
            certificates,
            history: History::default(),
            statuses: (BTreeMap::new(), Instant::now()),
            cached: None,
            has_errors: false,
        })))
    }

    /// The selected metrics in the Prometheus text format.
    ///
    /// # Errors
    /// No broker has answered the request for metadata.
    pub async fn scrape(&self, selection: Selection) -> Result<Bytes, ClientError> {
        let asked = Instant::now();
        let mut state = Arc::clone(&self.0).lock_owned().await;
        let exporter = self.clone();
        // In a task, so that the collection is not lost to the other scrapes if this one is cancelled.
        let task = tokio::spawn(async move {
            let mut cached = match state.cached.take().filter(|it| asked < it.expires) {
                Some(cached) => cached,
                None => {
                    let cached = state.collect().await;
                    exporter.release_at(cached.expires);
                    cached
                }
            };
            let text = cached.text(selection, &state.history);
            state.cached = Some(cached);
            text
        });
        task.await.unwrap_or(Err(ClientError::Disconnected))
    }

    /// The HTTP response to a scrape: status 200, or 503 with the error.
    pub async fn respond(&self, selection: Selection) -> Response {
        match self.scrape(selection).await {
            Ok(text) => ([(header::CONTENT_TYPE, CONTENT_TYPE)], text).into_response(),
            Err(error) => {
                let text = format!("The cluster's metrics cannot be collected: {error}\n");
                (StatusCode::SERVICE_UNAVAILABLE, text).into_response()
            }
        }
    }

    /// A router for `GET /metrics/cluster`, with the optional query `style=cluster,kminion`. It asks for no login.
    pub fn router(self) -> Router {
        let handler = async move |RawQuery(query): RawQuery| {
            let mut pairs = form_urlencoded::parse(query.as_deref().unwrap_or_default().as_bytes());
            let styles = pairs.find(|(key, _)| key == "style").unwrap_or_default().1;
            match styles.parse() {
                Ok(selection) => self.respond(selection).await,
                Err(error) => (StatusCode::BAD_REQUEST, format!("{error}\n")).into_response(),
            }
        };
        Router::new().route("/metrics/cluster", get(handler))
    }

    /// Frees the cache when it expires: it takes megabytes on a large cluster.
    fn release_at(&self, time: Instant) {
        let state = Arc::downgrade(&self.0);
        tokio::spawn(async move {
            sleep_until(time).await;
            if let Some(state) = state.upgrade() {
                state.lock().await.cached.take_if(|it| it.expires <= time);
            }
        });
    }
}

impl State {
    async fn collect(&mut self) -> Cached {
        if let Some(certificates) = &self.certificates {
            self.monitor.set_expiring(certificates.0());
        }
        let health = self.monitor.check().await;
        self.admin.avoid_brokers(unreachable(&health));
        let mut snapshot = Snapshot::take(&self.admin, &health).await;
        if let Ok(snapshot) = &mut snapshot {
            if self.statuses.1 <= Instant::now() {
                self.statuses = (BTreeMap::new(), Instant::now() + STATUS_TIME);
            }
            snapshot
                .judge_groups(&self.admin, &mut self.statuses.0)
                .await;
            self.history.update(snapshot).await;
        }
        let error = match &snapshot {
            Ok(snapshot) => snapshot.errors.first.clone(),
            Err(error) => Some(error.to_string()),
        };
        match (&error, self.has_errors) {
            (Some(error), false) => warn!("The cluster's metrics are incomplete: {error}"),
            (None, true) => info!("The cluster's metrics are complete again."),
            _ => {}
        }
        self.has_errors = error.is_some();
        Cached {
            health,
            snapshot,
            expires: Instant::now() + CACHE_TIME,
            text: None,
        }
    }
}

impl Cached {
    fn text(&mut self, selection: Selection, history: &History) -> Result<Bytes, ClientError> {
        if let Some((_, text)) = self.text.as_ref().filter(|(of, _)| *of == selection) {
            return Ok(text.clone());
        }
        let mut scrape = Scrape::new(selection);
        match &self.snapshot {
            Ok(snapshot) => write::all(&mut scrape, snapshot, history),
            // A broker has answered the health check.
            Err(_) if self.health.partitions.is_some() => scrape.set(&cluster::EXPORTER_ERRORS, 1),
            Err(error) => return Err(error.clone()),
        }
        write::health(&mut scrape, &self.health);
        let text = Bytes::from(scrape.finish());
        self.text = Some((selection, text.clone()));
        Ok(text)
    }
}

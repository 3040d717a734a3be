//! The clients of the source, and its metadata.
//!
//! Metadata costs about 40 bytes for each partition, and fetches report most changes as errors. So topics are described after
//! an error, after a change of the brokers, and otherwise the less often the more partitions they have.

use std::{collections::BTreeSet, sync::Arc, time::Duration};

use ottla_client::{
    Admin, ClientError, ClusterMetadata, ConsumerConfig, Isolation, relay::BatchFetcher,
};
use ottla_types::Saturate;
use tokio::time::Instant;

use super::partition::source_error;
use crate::{Problem, service::Context};

/// The time between two requests for the list of brokers. A leader that is cut off from its controller keeps answering
/// fetches, but leaves that list.
pub(super) const BROKERS_INTERVAL: Duration = Duration::from_secs(5);
/// The least time between two requests.
const MIN_INTERVAL: Duration = Duration::from_millis(200);
/// The time between two descriptions of all topics: for each partition, and at most.
const FULL_INTERVAL: (Duration, Duration) = (Duration::from_millis(500), Duration::from_secs(300));
/// The least age at which failing clients are created again, with the present secrets and certificates.
const RECONNECT_TIME: Duration = Duration::from_secs(10);
/// The length of a series of errors after which lower leader epochs are accepted. The source may have been rolled back.
const DOUBT_TIME: Duration = Duration::from_secs(5);

/// Each has its own connections, so that no lookup waits behind a long or throttled fetch.
#[derive(Clone)]
pub(super) struct Clients {
    pub(super) fetcher: BatchFetcher,
    pub(super) admin: Admin,
    locator: BatchFetcher,
    created_at: Instant,
}

/// The response to a request for metadata.
pub(super) struct Described {
    result: Result<Arc<ClusterMetadata>, (ClientError, Problem)>,
    is_full: bool,
}

#[derive(Default)]
pub(super) struct Source {
    pub(super) clients: Option<Clients>,
    /// The last description of each topic; `None` during an outage.
    pub(super) metadata: Option<Arc<ClusterMetadata>>,
    /// The topics for the next request.
    pub(super) stale: BTreeSet<Arc<str>>,
    /// Whether TLS or SASL has refused a connection of the present clients.
    pub(super) is_refused: bool,
    /// Whether fetches lack topic ids, as before Kafka 3.1. Only metadata shows a recreated topic then.
    pub(super) fetches_by_name: bool,
    is_asking: bool,
    answered_at: Option<Instant>,
    /// The time of the last description of all topics; `None` if the next one is due.
    full_at: Option<Instant>,
    /// The time since which each request has followed an error.
    stale_since: Option<Instant>,
}

impl Source {
    /// The next request, if one is due. `topics` has the topic of each partition.
    pub(super) async fn ask<'t>(
        &mut self,
        context: &Context<'_>,
        topics: impl ExactSizeIterator<Item = &'t Arc<str>>,
    ) -> Result<Option<futures_util::future::LocalBoxFuture<'static, Described>>, Problem> {
        let is_urgent = self.full_at.is_none() || !self.stale.is_empty();
        let interval = if is_urgent {
            MIN_INTERVAL
        } else {
            BROKERS_INTERVAL
        };
        let is_early = self.answered_at.is_some_and(|it| it.elapsed() < interval);
        if topics.len() == 0 || self.is_asking || is_early {
            return Ok(None);
        }
        let locator = self.connect(context).await?;
        if !is_urgent {
            self.stale_since = None;
        } else if self.stale_since.get_or_insert_with(Instant::now).elapsed() > DOUBT_TIME {
            self.stale_since = None;
            locator.forget_epochs();
        }
        let full_interval = match self.fetches_by_name {
            true => BROKERS_INTERVAL,
            false => (FULL_INTERVAL.0 * topics.len().saturate()).min(FULL_INTERVAL.1),
        };
        let is_full = self.full_at.is_none_or(|it| it.elapsed() >= full_interval);
        if is_full {
            self.stale = topics.cloned().collect();
        }
        let asked = Vec::from_iter(std::mem::take(&mut self.stale));
        self.is_asking = true;
        Ok(Some(Box::pin(async move {
            let result = locator.metadata(&asked).await.map_err(|error| {
                let problem = source_error(locator.cluster().explain(&error));
                (error, problem)
            });
            Described { result, is_full }
        })))
    }

    /// The client for metadata.
    async fn connect(&mut self, context: &Context<'_>) -> Result<BatchFetcher, Problem> {
        let is_failing = self.metadata.is_none() || self.is_refused;
        if let Some(clients) = &self.clients
            && !(is_failing && clients.created_at.elapsed() > RECONNECT_TIME)
        {
            return Ok(clients.locator.clone());
        }
        let connector = context.connect().await.map_err(|reason| {
            self.answered_at = Some(Instant::now() + BROKERS_INTERVAL);
            Problem::passing(reason)
        })?;
        let config = ConsumerConfig {
            isolation: Isolation::ReadUncommitted,
            ..ConsumerConfig::default()
        };
        self.is_refused = false;
        let clients = self.clients.insert(Clients {
            fetcher: BatchFetcher::new(connector.clone(), config.clone()),
            locator: BatchFetcher::new(connector.clone(), config),
            admin: Admin::new(connector),
            created_at: Instant::now(),
        });
        Ok(clients.locator.clone())
    }

    /// Returns the described topics, each with whether it has changed.
    pub(super) fn take(&mut self, described: Described) -> Result<Vec<(Arc<str>, bool)>, Problem> {
        (self.is_asking, self.answered_at) = (false, Some(Instant::now()));
        let new = described.result.map_err(|(error, problem)| {
            self.is_refused |= error.is_authentication_failure();
            self.full_at = None;
            problem
        })?;
        let old = self
            .metadata
            .take()
            .filter(|it| it.cluster_id == new.cluster_id);
        let topics = Vec::from_iter(new.topics.iter().map(|(name, topic)| {
            let known = old.as_ref().and_then(|it| it.topics.get(name));
            (Arc::clone(name), known != Some(topic))
        }));
        if described.is_full {
            (self.metadata, self.full_at) = (Some(new), self.answered_at);
            return Ok(topics);
        }
        self.metadata = old;
        let has_same_brokers = (self.metadata.as_ref()).is_some_and(|it| it.brokers == new.brokers);
        if !has_same_brokers {
            self.full_at = None;
        }
        if let Some(known) = &mut self.metadata
            && topics.iter().any(|it| it.1)
        {
            let known = Arc::make_mut(known);
            known.topics.extend(new.topics.clone());
            known.brokers.extend(new.brokers.clone());
        }
        Ok(topics)
    }

    /// Stops all fetches until the topics are described again. Another cluster may answer after an outage.
    pub(super) fn forget(&mut self) {
        (self.metadata, self.full_at) = (None, None);
    }
}

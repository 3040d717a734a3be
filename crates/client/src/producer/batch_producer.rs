//! A producer of finished batches, with transactions of versions 1 and 2.
//!
//! The producer has no buffer and no background task. Each call to [`BatchProducer::write`] ends with a
//! known outcome for every batch, or with an error after which the producer must be initialized again.

mod round;

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
    time::Duration,
};

use ottla_types::{ErrorCode, ProducerEpoch, ProducerId, TopicPartition};
use thiserror::Error;
use tokio::time::{Instant, sleep};

use super::{
    ProducerConfig, TransactionConfig, batch::Identity, prepared::PreparedBatch,
    sender::init_producer_id, transaction::requests::Requests,
};
use crate::{
    ClientError, Cluster, ClusterMetadata, Connector, clock,
    cluster::Topics,
    coordinator::{Coordinator, millis},
};
use round::Progress;

const NO_IDENTITY: Identity = (ProducerId::NONE, ProducerEpoch::NONE);

/// The first pause before batches are sent again. It doubles up to `retry.backoff.ms`.
const FIRST_PAUSE: Duration = Duration::from_millis(10);

/// The outcome of a write for one partition.
#[derive(Clone, Debug, Default)]
#[non_exhaustive]
pub struct Written {
    /// The base offsets of the batches that were written, which are the first ones. An offset is
    /// -1 if the broker no longer knew it when the batch was repeated.
    pub offsets: Vec<i64>,
    /// The error of the next batch. That batch and those after it were not written. If the leader was unknown or
    /// unreachable, call [`BatchProducer::metadata`] before the next write.
    pub error: Option<ClientError>,
}

/// The failure of a write whose outcome is unknown, or whose transaction cannot go on.
#[derive(Clone, Debug, Error)]
#[error("{}{cause}", .partition.as_ref().map(|it| format!("{it}: ")).unwrap_or_default())]
#[non_exhaustive]
pub struct WriteError {
    /// The underlying error.
    pub cause: ClientError,
    /// The partition that had the error, if it was that of a single partition.
    pub partition: Option<TopicPartition>,
}

impl From<ClientError> for WriteError {
    fn from(cause: ClientError) -> Self {
        Self {
            cause,
            partition: None,
        }
    }
}

/// Writes [`PreparedBatch`]es with `acks=all`.
///
/// Call [`init`](Self::init), then [`metadata`](Self::metadata) with all topics, then any sequence
/// of [`write`](Self::write) and [`commit`](Self::commit). If a write or commit fails or is
/// cancelled, all further ones fail until `init` has succeeded again.
#[derive(Debug)]
pub struct BatchProducer {
    cluster: Arc<Cluster>,
    config: ProducerConfig,
    transactions: Option<TransactionConfig>,
    coordinator: Option<Coordinator>,
    topics: Vec<Arc<str>>,
    identity: Identity,
    is_version_2: bool,
    /// Whether the producer is initialized, and the outcome of every call is known.
    is_usable: bool,
    /// The next sequence number of each partition that has accepted a batch with this producer id.
    sequences: BTreeMap<TopicPartition, i32>,
    /// The partitions that the coordinator may have in the open transaction.
    added: BTreeSet<TopicPartition>,
    /// Whether the open transaction holds a batch.
    has_written: bool,
}

impl BatchProducer {
    /// A producer that uses `max_request_size`, `delivery_timeout` and `max_block` of `config`.
    /// Without `transactions`, it is only idempotent. Connects to nothing yet.
    #[must_use]
    pub fn new(
        client: impl Into<Connector>,
        config: ProducerConfig,
        transactions: Option<TransactionConfig>,
    ) -> Self {
        let cluster = Arc::new(Cluster::new(client));
        let id = transactions.as_ref().map(|it| &it.transactional_id);
        let coordinator = id.map(|id| Coordinator::of_transactions(&cluster, id));
        Self {
            cluster,
            config,
            transactions,
            coordinator,
            topics: Vec::new(),
            identity: NO_IDENTITY,
            is_version_2: false,
            is_usable: false,
            sequences: BTreeMap::new(),
            added: BTreeSet::new(),
            has_written: false,
        }
    }

    /// Gets a new producer id or epoch. With transactions, this fences all earlier producers with
    /// the transactional id, and waits until their last transaction is completed or aborted.
    ///
    /// # Errors
    /// The broker's refusal, or [`ClientError::Timeout`] after `max.block.ms`.
    pub async fn init(&mut self) -> Result<(), ClientError> {
        self.is_usable = false;
        self.identity = NO_IDENTITY;
        let deadline = clock::after(self.config.max_block);
        if let (Some(config), Some(requests)) = (&self.transactions, self.requests(deadline)) {
            let is_version_2 = config.allow_version_2 && requests.has_version_2().await?;
            self.identity = requests.init(millis(config.timeout)).await?;
            self.is_version_2 = is_version_2;
        } else {
            self.identity = init_producer_id(&self.cluster, deadline).await?;
        }
        self.sequences.clear();
        self.added.clear();
        self.has_written = false;
        self.is_usable = true;
        Ok(())
    }

    /// Requests the metadata of `topics`, without creating them. Only these topics can be written to.
    ///
    /// # Errors
    /// The errors of [`Cluster::any`], after at most `request.timeout.ms`, and those of
    /// [`Connection::call`](crate::Connection::call).
    pub async fn metadata(
        &mut self,
        topics: Vec<Arc<str>>,
    ) -> Result<Arc<ClusterMetadata>, ClientError> {
        self.topics = topics;
        self.refresh().await
    }

    /// The latest metadata, which [`write`](Self::write) refreshes after errors.
    #[must_use]
    pub fn known_metadata(&self) -> Arc<ClusterMetadata> {
        self.cluster.metadata()
    }

    async fn refresh(&self) -> Result<Arc<ClusterMetadata>, ClientError> {
        let deadline = clock::after(self.cluster.config().request_timeout);
        let topics = Topics::Named(&self.topics);
        self.cluster.refresh(topics, false, deadline).await
    }

    /// Writes the batches of each partition in order, and returns an outcome for each element of
    /// `writes`. A partition must not be listed twice.
    ///
    /// All batches are sent without waiting for responses. Brokers recognize only the last five
    /// batches of a partition as duplicates, so with more, a lost connection may fail the call.
    ///
    /// # Errors
    /// If the producer is fenced, or the outcome of a batch is still unknown after
    /// `delivery.timeout.ms` or the transaction's timeout.
    pub async fn write(
        &mut self,
        writes: &[(TopicPartition, Vec<PreparedBatch>)],
    ) -> Result<Vec<Written>, WriteError> {
        self.enter()?;
        let mut limit = self.config.delivery_timeout;
        if let Some(config) = &self.transactions {
            limit = limit.min(config.timeout);
        }
        let deadline = clock::after(limit);
        let metadata = self.cluster.metadata();
        let mut all: Vec<_> = writes
            .iter()
            .map(|(partition, batches)| Progress::new(partition, batches, &metadata))
            .collect();
        self.add_partitions(&mut all, deadline).await?;
        let mut pause = FIRST_PAUSE;
        while all.iter().any(Progress::is_pending) {
            let Some(setback) = self.round(&mut all).await? else {
                continue;
            };
            if Instant::now() >= deadline {
                return Err(setback);
            }
            sleep(pause).await;
            pause = (pause * 2).min(self.cluster.config().retry_backoff);
            if setback.cause.code() != Some(ErrorCode::CONCURRENT_TRANSACTIONS)
                && let Err(error) = self.refresh().await
                && !error.is_transient()
            {
                return Err(error.into());
            }
        }
        self.is_usable = true;
        Ok(all.into_iter().map(|it| it.written).collect())
    }

    /// Commits the batches that were written since the last commit. Does nothing without transactions.
    ///
    /// # Errors
    /// The coordinator's refusal, or [`ClientError::Timeout`] after `max.block.ms`. The transaction
    /// may have been committed all the same. [`init`](Self::init) settles it.
    pub async fn commit(&mut self) -> Result<(), ClientError> {
        self.enter()?;
        let deadline = clock::after(self.config.max_block);
        if let Some(requests) = self.requests(deadline).filter(|_| !self.added.is_empty()) {
            // If all batches were refused, the coordinator may know of no transaction to commit.
            let identity = loop {
                match requests.end(self.has_written, || ()).await {
                    Err(error) if error.is_transient() => {
                        requests.coordinator.back_off(error, deadline).await?;
                    }
                    result => break result?,
                }
            };
            if identity.0 != self.identity.0 {
                self.sequences.clear();
            } else if identity.1 != self.identity.1 {
                self.sequences.values_mut().for_each(|next| *next = 0);
            }
            self.identity = identity;
        }
        self.added.clear();
        self.has_written = false;
        self.is_usable = true;
        Ok(())
    }

    /// Begins a call. Unless it ends well, the producer stays unusable.
    fn enter(&mut self) -> Result<(), ClientError> {
        if std::mem::take(&mut self.is_usable) {
            return Ok(());
        }
        Err(ClientError::Argument(
            "The producer has to be initialized.".into(),
        ))
    }

    fn requests(&self, deadline: Instant) -> Option<Requests<'_>> {
        Some(Requests {
            coordinator: self.coordinator.as_ref()?,
            identity: self.identity,
            is_version_2: self.is_version_2,
            deadline,
        })
    }

    /// Adds the pending partitions to the transaction. Under version 2, their leaders do that.
    async fn add_partitions(
        &mut self,
        all: &mut [Progress<'_>],
        deadline: Instant,
    ) -> Result<(), ClientError> {
        let Some(requests) = self.requests(deadline) else {
            return Ok(());
        };
        let is_new = |it: &Progress<'_>| it.is_pending() && !self.added.contains(it.partition);
        let new = all.iter().filter(|it| is_new(it));
        let mut new: Vec<_> = new.map(|it| it.partition.clone()).collect();
        if !self.is_version_2 && !new.is_empty() && add(requests, &new).await?.is_some() {
            // One refused partition fails the whole request.
            new.clear();
            for progress in all.iter_mut().filter(|it| is_new(it)) {
                let partition = [progress.partition.clone()];
                progress.written.error = add(requests, &partition).await?;
                if progress.is_pending() {
                    new.extend(partition);
                }
            }
        }
        self.added.extend(new);
        Ok(())
    }
}

/// Adds `partitions` to the transaction. Returns the error of a partition that cannot be added.
async fn add(
    requests: Requests<'_>,
    partitions: &[TopicPartition],
) -> Result<Option<ClientError>, ClientError> {
    loop {
        let Err(error) = requests.add_partitions(partitions).await else {
            return Ok(None);
        };
        match error.code() {
            Some(ErrorCode::TOPIC_AUTHORIZATION_FAILED | ErrorCode::UNKNOWN_TOPIC_OR_PARTITION) => {
                return Ok(Some(error));
            }
            _ if error.is_transient() => {
                requests
                    .coordinator
                    .back_off(error, requests.deadline)
                    .await?;
            }
            _ => return Err(error),
        }
    }
}

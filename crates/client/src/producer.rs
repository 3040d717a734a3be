//! The producer: collects records in batches and sends them to the leaders of their partitions.

mod accumulator;
mod batch;
pub(crate) mod batch_producer;
mod delivery;
mod leaders;
mod partitioner;
pub(crate) mod prepared;
mod sender;
mod transaction;
mod transaction_state;

use std::{fmt, sync::Arc, time::Duration};

use ottla_records::{Compression, Header, RecordDraft};
use tokio::{
    sync::Notify,
    task::JoinHandle,
    time::{Instant, sleep, timeout_at},
};

use accumulator::{Accumulator, Append};
pub use delivery::{Delivery, RecordMetadata, run::DeliveryRun};
use leaders::Leaders;
pub(crate) use partitioner::home_of_key;
pub use partitioner::partition_for_key;
pub use transaction::TransactionConfig;
use transaction::Transactions;

use crate::{Awaited, ClientError, Cluster, Connector, TimedOut, clock, cluster::Topics};
use ottla_types::ErrorCode;

/// The number of a producer's last batches that a partition recognizes as duplicates.
const MAX_IDEMPOTENT_IN_FLIGHT: usize = 5;

/// The brokers that must have a record before it counts as written.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Acks {
    /// None. The broker does not respond, so lost records go unnoticed, and offsets are unknown.
    None,
    /// The leader of the partition. Records are lost if the leader fails before others have copied
    /// them.
    Leader,
    /// All in-sync replicas.
    #[default]
    All,
}

impl Acks {
    pub(crate) const fn wire(self) -> i16 {
        match self {
            Self::None => 0,
            Self::Leader => 1,
            Self::All => -1,
        }
    }
}

/// A record that could not be written.
#[derive(Debug)]
pub struct FailedRecord<'a> {
    /// Name of the topic.
    pub topic: &'a str,
    /// Length of the key in bytes; `None` if the key is null.
    pub key_len: Option<usize>,
    /// Length of the value in bytes; `None` if the value is null.
    pub value_len: Option<usize>,
    /// The last error.
    pub error: &'a ClientError,
}

/// A function that a producer calls for each record that it could not write.
pub type OnFailure = Arc<dyn Fn(&FailedRecord<'_>) + Send + Sync>;

/// The settings of a producer. Each field names the setting of Apache's producer that it stands
/// for, and has the same default.
#[derive(Clone)]
pub struct ProducerConfig {
    /// `acks`: which brokers must have a record before it counts as written. Default:
    /// [`Acks::All`].
    pub acks: Acks,
    /// `enable.idempotence`: whether a record is written only once even if its request is repeated.
    /// Applies only with [`Acks::All`]. Default: true.
    pub idempotent: bool,
    /// `compression.type`: the codec for batches. Default: none.
    pub compression: Compression,
    /// `compression.<type>.level`: the compression level, in the numbers of the codec. Default:
    /// `None`, which is the codec's default.
    pub compression_level: Option<i32>,
    /// `batch.size`: a batch of this many bytes is sent at once. Default: 16 KiB.
    pub batch_size: usize,
    /// `linger.ms`: how long a smaller batch waits for more records. Default: 5 ms.
    pub linger: Duration,
    /// `buffer.memory`: how many bytes of records may wait to be written. Default: 32 MiB.
    pub buffer_memory: usize,
    /// `max.block.ms`: how long [`Producer::send`] may wait. Default: 60 s.
    pub max_block: Duration,
    /// `max.request.size`: the most bytes of a record, and of the batches in a request that has several. Default: 1 MiB.
    pub max_request_size: usize,
    /// `max.in.flight.requests.per.connection`: how many requests a broker may have that it has not
    /// responded to. An idempotent producer uses at most 5. Default: 5.
    pub max_in_flight: usize,
    /// `retries`: how often a batch is sent again after transient errors. Failures to connect and refused
    /// sequence numbers do not count. Default: no limit.
    pub retries: u32,
    /// `delivery.timeout.ms`: how long the producer tries to write a record. Default: 2 minutes.
    pub delivery_timeout: Duration,
    /// `partitioner.ignore.keys`: whether records with keys are distributed like those without.
    /// Default: false.
    pub ignore_keys: bool,
    /// A function to call for each record that could not be written, in order within a partition.
    /// Default: none.
    pub on_failure: Option<OnFailure>,
}

impl ProducerConfig {
    /// Sets [`on_failure`](Self::on_failure).
    #[must_use]
    pub fn on_failure(mut self, hook: impl Fn(&FailedRecord<'_>) + Send + Sync + 'static) -> Self {
        self.on_failure = Some(Arc::new(hook));
        self
    }

    /// The settings that a producer runs with: idempotence only where it can work.
    fn effective(mut self) -> Self {
        // A leader change can leave a gap in the sequence numbers unless the producer uses `acks=all`.
        self.idempotent &= self.acks == Acks::All;
        self.max_in_flight = self.max_in_flight.max(1);
        if self.idempotent {
            self.max_in_flight = self.max_in_flight.min(MAX_IDEMPOTENT_IN_FLIGHT);
        }
        self
    }
}

impl Default for ProducerConfig {
    fn default() -> Self {
        Self {
            acks: Acks::All,
            idempotent: true,
            compression: Compression::None,
            compression_level: None,
            batch_size: 16_384,
            linger: Duration::from_millis(5),
            buffer_memory: 32 << 20,
            max_block: Duration::from_secs(60),
            max_request_size: 1 << 20,
            max_in_flight: 5,
            retries: u32::MAX,
            delivery_timeout: Duration::from_secs(120),
            ignore_keys: false,
            on_failure: None,
        }
    }
}

impl fmt::Debug for ProducerConfig {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("ProducerConfig")
            .field("acks", &self.acks)
            .field("idempotent", &self.idempotent)
            .field("compression", &self.compression)
            .field("batch_size", &self.batch_size)
            .field("linger", &self.linger)
            .finish_non_exhaustive()
    }
}

/// A record for [`Producer::send`].
#[derive(Clone, Copy, Debug, Default)]
pub struct ProduceRecord<'a> {
    /// Name of the topic.
    pub topic: &'a str,
    /// Index of the partition. `None` means: the one that [`TopicMetadata::partition_for_key`](crate::TopicMetadata::partition_for_key)
    /// chooses, or for a record without a key a random one, which changes from batch to batch.
    pub partition: Option<i32>,
    /// Timestamp in ms since the Unix epoch; `None` for the current time.
    pub timestamp: Option<i64>,
    /// The key; `None` for null.
    pub key: Option<&'a [u8]>,
    /// The value; `None` for null.
    pub value: Option<&'a [u8]>,
    /// The headers, in order.
    pub headers: &'a [Header<'a>],
}

/// The state that a producer shares with its sender task.
struct Shared {
    cluster: Arc<Cluster>,
    transactions: Option<Transactions>,
    config: ProducerConfig,
    accumulator: Accumulator,
    leaders: Leaders,
    /// Wakes the sender task when batches wait for a new producer id.
    identity_wanted: Notify,
    /// Wakes the sender task when there are batches to send, or a response has arrived.
    work: Notify,
    /// Wakes the callers of [`Producer::send`] that wait for memory, and those of
    /// [`Producer::flush`].
    progress: Notify,
}

/// Writes records to topics.
///
/// The producer collects records in batches, which a task of its own sends. It can be used by many
/// tasks at the same time. Call [`close`](Self::close) or [`flush`](Self::flush) before the program
/// ends: records that have not been sent are lost.
///
/// A partition without a leader delays only its own records, until they fill the buffer. If a topic is deleted and
/// created again, the producer continues in the new topic. Records that were already assigned to a partition that the
/// new topic lacks fail after `delivery.timeout.ms`.
pub struct Producer {
    shared: Arc<Shared>,
    sender: JoinHandle<()>,
}

impl fmt::Debug for Producer {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Producer")
            .field("config", &self.shared.config)
            .finish_non_exhaustive()
    }
}

impl Drop for Producer {
    /// Lets the sender task end once its batches are done.
    fn drop(&mut self) {
        self.shared.accumulator.close();
        self.shared.work.notify_one();
    }
}

impl Producer {
    /// A producer for the cluster of `client`. Connects when the first record is sent. Must be
    /// called within a Tokio runtime.
    #[must_use]
    pub fn new(client: impl Into<Connector>, config: ProducerConfig) -> Self {
        Self::start(client.into(), config, None)
    }

    fn start(
        client: Connector,
        config: ProducerConfig,
        transactions: Option<TransactionConfig>,
    ) -> Self {
        let config = config.effective();
        let cluster = Arc::new(Cluster::new(client));
        let accumulator = Accumulator::new(&config);
        if transactions.is_some() {
            accumulator.enable_transactions();
        }
        let shared = Arc::new(Shared {
            transactions: transactions.map(|config| Transactions::new(&cluster, config)),
            cluster,
            accumulator,
            config,
            leaders: Leaders::default(),
            identity_wanted: Notify::new(),
            work: Notify::new(),
            progress: Notify::new(),
        });
        let sender = tokio::spawn(sender::run(Arc::clone(&shared)));
        Self { shared, sender }
    }

    /// Adds a record to a batch, which is sent in the background. Wait for the returned
    /// [`Delivery`] to learn whether the record was written, or drop it.
    ///
    /// This method itself waits only until the topic's partitions are known, and while the buffer
    /// is full, for up to `max.block.ms`.
    ///
    /// # Errors
    /// - [`ClientError::Timeout`] if the topic or partition is still unknown, or the buffer still
    ///   full, after that time.
    /// - [`ClientError::Api`] if the record is larger than `max.request.size`, the topic's name is
    ///   invalid, or the client may not use the topic.
    /// - For a transactional producer: [`ClientError::Argument`] outside a transaction, and the
    ///   cause of the failure in a transaction that has failed.
    pub async fn send(&self, record: &ProduceRecord<'_>) -> Result<Delivery, ClientError> {
        self.append(record).await.inspect_err(|error| {
            // Calls in the wrong state leave the transaction as it is.
            if !matches!(error, ClientError::Argument(_)) {
                self.shared.accumulator.fail_transaction(error);
                self.shared.work.notify_one();
            }
        })
    }

    async fn append(&self, record: &ProduceRecord<'_>) -> Result<Delivery, ClientError> {
        let draft = RecordDraft {
            timestamp: record.timestamp.unwrap_or_else(clock::wall_ms),
            key: record.key,
            value: record.value,
            headers: record.headers,
        };
        let mut deadline = None;
        loop {
            let progress = self.shared.progress.notified();
            match self
                .shared
                .accumulator
                .append(record.topic, record.partition, &draft)?
            {
                Append::Done { delivery, ready } => {
                    if ready {
                        self.shared.work.notify_one();
                    }
                    return Ok(delivery);
                }
                Append::TopicUnknown => {
                    let deadline = *deadline
                        .get_or_insert_with(|| Instant::now() + self.shared.config.max_block);
                    self.learn_topic(record, deadline).await?;
                }
                Append::Full => {
                    let deadline = *deadline
                        .get_or_insert_with(|| Instant::now() + self.shared.config.max_block);
                    self.shared.work.notify_one();
                    if timeout_at(deadline, progress).await.is_err() {
                        return Err(self.full());
                    }
                }
            }
        }
    }

    /// Lets a batch take records beyond `batch.size` while it waits for earlier requests, up to `max_bytes` before compression.
    ///
    /// This raises the throughput of a bulk load, and delays no record: a batch is still due at `batch.size`. Keep `max_bytes` below
    /// the `max.message.bytes` of the topics, or the batches have to be split and sent again.
    pub fn let_batches_grow(&self, max_bytes: usize) {
        self.shared.accumulator.let_batches_grow(max_bytes);
    }

    /// Keeps a topic whose records cannot be written from filling the buffer, and so from blocking the other topics.
    ///
    /// A topic then takes more memory only while it has less than is free: half of `buffer.memory` if it is the only one.
    pub fn share_buffer(&self) {
        self.shared.accumulator.share_buffer();
    }

    /// Sends all batches at once, and waits until their records are written or have failed. It does not wait for
    /// batches that other tasks start meanwhile. Cancel safe.
    pub async fn flush(&self) {
        let mut flush = self.shared.accumulator.start_flush();
        self.shared.work.notify_one();
        loop {
            let progress = self.shared.progress.notified();
            if self.shared.accumulator.is_flushed(&mut flush) {
                return;
            }
            progress.await;
        }
    }

    /// Like [`flush`](Self::flush), then ends the producer. An open transaction is aborted.
    pub async fn close(mut self) {
        self.abort_if_open().await;
        self.shared.accumulator.close();
        self.shared.work.notify_one();
        // An error here means that the task has panicked or was dropped with the runtime.
        drop((&mut self.sender).await);
    }

    /// Requests the metadata of the record's topic until its partition is known. The request itself makes
    /// brokers create the topic, if they are configured to.
    async fn learn_topic(
        &self,
        record: &ProduceRecord<'_>,
        deadline: Instant,
    ) -> Result<(), ClientError> {
        let config = self.shared.cluster.config();
        let (topic, index) = (record.topic, record.partition.unwrap_or(0));
        let names = [Arc::from(topic)];
        let mut subject = format!("Topic {topic}");
        let mut awaited = Awaited::Other;
        loop {
            let asked_at = Instant::now();
            let refreshed = self
                .shared
                .cluster
                .refresh(Topics::Named(&names), true, deadline);
            let metadata = match timeout_at(deadline, refreshed).await {
                Ok(Err(error)) if !error.is_transient() => return Err(error),
                refreshed => refreshed.ok().and_then(Result::ok),
            };
            if let Some(metadata) = metadata {
                match metadata.topics.get(topic) {
                    Some(known)
                        if known.error == ErrorCode::INVALID_TOPIC_EXCEPTION
                            || known.error == ErrorCode::TOPIC_AUTHORIZATION_FAILED =>
                    {
                        return Err(ClientError::of_topic(known.error, topic));
                    }
                    Some(known) if known.error.is_none() && !known.partitions.is_empty() => {
                        self.shared.accumulator.learn(topic, known, asked_at);
                        self.shared.work.notify_one();
                        let count = known.partitions.len();
                        if usize::try_from(index).is_ok_and(|index| index < count) {
                            return Ok(());
                        }
                        awaited = Awaited::Partition;
                        subject = format!(
                            "Partition {index} of topic {topic} with partition count {count} is"
                        );
                    }
                    _ => {}
                }
            }
            if Instant::now() >= deadline {
                let millis = self.shared.config.max_block.as_millis();
                let text = format!("{subject} not present in metadata after {millis} ms.");
                return Err(ClientError::Timeout(TimedOut::new(awaited, text)));
            }
            sleep(config.retry_backoff).await;
        }
    }

    fn full(&self) -> ClientError {
        let millis = self.shared.config.max_block.as_millis();
        let text = format!(
            "Failed to allocate memory within the configured max blocking time {millis} ms."
        );
        ClientError::Timeout(text.into())
    }
}

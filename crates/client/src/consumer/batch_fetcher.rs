//! Single Fetch requests, for callers that track positions themselves.

mod sequence;
pub(crate) mod session;

use std::{collections::BTreeMap, sync::Arc, time::Duration};

use ottla_protocol::{
    ApiKey,
    messages::{
        FetchRequest, FetchResponse, fetch_request::FetchPartition, fetch_response::PartitionData,
    },
};
use ottla_types::{ErrorCode, LeaderEpoch, TopicPartition, Uuid};
use tokio::time::Instant;

use super::{ConsumerConfig, Isolation, PartitionBatches, offsets::ask_leader};
use crate::{
    ClientError, Cluster, ClusterMetadata, Connector, OffsetSpec, Reply, clock,
    cluster::{Abandon, Role, Topics},
    coordinator::millis,
    record_requests::{LAST_BY_NAME, add_fetch, is_withheld, throttled, version_for},
    relay::Endpoint,
};

/// The first version in which the leader checks the epoch of the last fetched record.
const FIRST_WITH_LAST_EPOCH: i16 = 12;
/// The sizes between which a throttled fetch is halved. A quota admits only a response that fits in what is left of it.
const THROTTLED_BYTES: (i32, i32) = (64 << 10, 4 << 20);

/// The position from which a partition is fetched.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct FetchPosition {
    /// The partition.
    pub partition: TopicPartition,
    /// The first offset to fetch.
    pub offset: i64,
    /// Leader epoch of the record before `offset`. With it, the broker detects log truncation.
    pub last_epoch: Option<LeaderEpoch>,
}

impl FetchPosition {
    /// A position with the given fields.
    #[must_use]
    pub const fn new(
        partition: TopicPartition,
        offset: i64,
        last_epoch: Option<LeaderEpoch>,
    ) -> Self {
        Self {
            partition,
            offset,
            last_epoch,
        }
    }
}

/// The part of a Fetch response that concerns one partition.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct FetchOutcome {
    /// The batches, if there are any.
    pub batches: Option<PartitionBatches>,
    /// The offset up to which the partition can be read at the configured isolation level.
    pub end: Option<i64>,
    /// The high watermark. With `read_committed`, it is above `end` while a transaction is open.
    pub high_watermark: Option<i64>,
    /// The log start offset.
    pub log_start: Option<i64>,
    /// Set if the log was truncated below the position: the last epoch that the log shares with
    /// the position, and the end offset of that epoch.
    pub divergence: Option<(LeaderEpoch, i64)>,
    /// A replica in the client's rack, which should be asked instead (KIP-392).
    pub preferred_replica: Option<i32>,
}

/// Fetches batches from brokers that the caller chooses. It keeps no positions, and repeats no
/// failed request. Clones share their connections.
#[derive(Clone, Debug)]
pub struct BatchFetcher {
    pub(crate) cluster: Arc<Cluster>,
    config: ConsumerConfig,
}

impl BatchFetcher {
    /// A fetcher with the fetch settings, isolation level and rack of `config`. Connects to nothing yet.
    #[must_use]
    pub fn new(client: impl Into<Connector>, config: ConsumerConfig) -> Self {
        Self {
            cluster: Arc::new(Cluster::new(client)),
            config,
        }
    }

    /// A fetcher with the same connections, whose requests wait up to `wait` for records.
    #[must_use]
    pub fn with_max_wait(&self, wait: Duration) -> Self {
        let mut fetcher = self.clone();
        fetcher.config.fetch_max_wait = wait;
        fetcher
    }

    /// Requests the metadata of `topics`, without creating them.
    ///
    /// # Errors
    /// The errors of [`Cluster::any`], after at most `request.timeout.ms`, and those of
    /// [`Connection::call`](crate::Connection::call).
    pub async fn metadata(&self, topics: &[Arc<str>]) -> Result<Arc<ClusterMetadata>, ClientError> {
        let deadline = clock::after(self.cluster.config().request_timeout);
        let topics = Topics::Named(topics);
        self.cluster.refresh(topics, false, deadline).await
    }

    /// The connections and the metadata that the fetcher uses.
    #[must_use]
    pub fn cluster(&self) -> &Cluster {
        &self.cluster
    }

    /// The cluster, as the endpoint of a failure.
    #[doc(hidden)]
    pub fn endpoint(&self) -> Endpoint {
        Endpoint::Cluster(self.cluster.config().bootstrap.clone())
    }

    /// The identity of the connection to `broker`. The broker has not restarted while it stays the same.
    #[doc(hidden)]
    #[must_use]
    pub fn connection_to(&self, broker: i32) -> Option<std::sync::Weak<crate::Connection>> {
        self.cluster
            .open_connection(broker)
            .as_ref()
            .map(Arc::downgrade)
    }

    /// Accepts the next metadata even if its leader epochs are lower than the known ones, as after a cluster's rollback.
    #[doc(hidden)]
    pub fn forget_epochs(&self) {
        self.cluster.forget_epochs();
    }

    /// Fetches up to `max_bytes` from `broker`, or the first batch if that is larger. Topic ids and
    /// leader epochs are taken from `metadata`. Returns a result for each of `wanted`, in order.
    ///
    /// No checksum covers the base offset of a batch, so batches are compared with their neighbours. At a gap in the
    /// offsets, that can take further requests. A result ends before a batch whose offsets are damaged, or is
    /// [`ClientError::Records`].
    ///
    /// If a quota keeps the broker from answering, the request is sent again after the pause that the broker asks for.
    /// After `request.timeout.ms`, the call fails with `THROTTLING_QUOTA_EXCEEDED`, which is retriable.
    ///
    /// # Errors
    /// The errors of [`Connection::call`](crate::Connection::call), and an error of the whole response.
    pub async fn fetch(
        &self,
        metadata: &ClusterMetadata,
        broker: i32,
        wanted: &[FetchPosition],
        max_bytes: i32,
    ) -> Result<Vec<Result<FetchOutcome, ClientError>>, ClientError> {
        let config = ConsumerConfig {
            fetch_max_bytes: max_bytes.min(self.config.fetch_max_bytes),
            ..self.config.clone()
        };
        let outcomes = self
            .fetch_unchecked(metadata, (&config, THROTTLED_BYTES.0), broker, wanted)
            .await?;
        let source = sequence::Source {
            fetcher: self,
            metadata,
            config: &config,
            broker,
        };
        Ok(source.check_all(wanted, outcomes).await)
    }

    /// Under a quota, it lowers the size of the request down to `least_bytes`.
    async fn fetch_unchecked(
        &self,
        metadata: &ClusterMetadata,
        (config, least_bytes): (&ConsumerConfig, i32),
        broker: i32,
        wanted: &[FetchPosition],
    ) -> Result<Vec<Result<FetchOutcome, ClientError>>, ClientError> {
        let deadline = clock::after(self.cluster.config().request_timeout);
        let mut config = config.clone();
        let offset = |index: i32| {
            let asked = wanted.iter().filter(|it| it.partition.partition.0 == index);
            asked.map(|it| it.offset).min().unwrap_or(0)
        };
        loop {
            // The connection holds a request back until the pause is over.
            let reply = request(&self.cluster, metadata, &config, broker, wanted).await?;
            let response = reply.decode(FetchResponse::decode)?;
            ClientError::check(response.error_code, None)?;
            if !is_withheld(&response, offset) {
                return Ok(self.outcomes(metadata, (&reply, &response), wanted));
            }
            if Instant::now() >= deadline {
                return Err(throttled());
            }
            let half = config.fetch_max_bytes.min(THROTTLED_BYTES.1) / 2;
            config.fetch_max_bytes = config.fetch_max_bytes.min(half.max(least_bytes));
        }
    }

    fn outcomes(
        &self,
        metadata: &ClusterMetadata,
        (reply, response): (&Reply, &FetchResponse<'_>),
        wanted: &[FetchPosition],
    ) -> Vec<Result<FetchOutcome, ClientError>> {
        let mut answers = BTreeMap::new();
        for topic in &response.responses {
            for data in &topic.partitions {
                answers.insert((&*topic.topic, topic.topic_id, data.partition_index), data);
            }
        }
        let outcomes = wanted.iter().map(|position| {
            let TopicPartition { topic, partition } = &position.partition;
            let key = if reply.version() > LAST_BY_NAME {
                ("", topic_id(metadata, topic), partition.0)
            } else {
                (&**topic, Uuid::ZERO, partition.0)
            };
            let data = answers.get(&key).ok_or(ClientError::Disconnected)?;
            self.outcome(reply, data, position)
        });
        outcomes.collect()
    }

    fn outcome(
        &self,
        reply: &Reply,
        data: &PartitionData<'_>,
        position: &FetchPosition,
    ) -> Result<FetchOutcome, ClientError> {
        ClientError::check(data.error_code, None)?;
        let end = match self.config.isolation {
            Isolation::ReadCommitted => data.last_stable_offset,
            Isolation::ReadUncommitted => data.high_watermark,
        };
        let (partition, diverging) = (&position.partition, &data.diverging_epoch);
        Ok(FetchOutcome {
            batches: PartitionBatches::of(reply, data, partition, position.offset, &self.config),
            end: Some(end).filter(|end| *end >= 0),
            high_watermark: Some(data.high_watermark).filter(|end| *end >= 0),
            log_start: Some(data.log_start_offset).filter(|start| *start >= 0),
            divergence: (diverging.end_offset >= 0)
                .then_some((LeaderEpoch(diverging.epoch), diverging.end_offset)),
            preferred_replica: Some(data.preferred_read_replica).filter(|replica| *replica >= 0),
        })
    }

    /// Looks up an offset in each of `partitions`, which `leader` must lead.
    ///
    /// # Errors
    /// The errors of [`Connection::call`](crate::Connection::call), and the first error of a partition.
    pub async fn offsets(
        &self,
        leader: i32,
        partitions: &[&TopicPartition],
        spec: OffsetSpec,
        isolation: Isolation,
    ) -> Result<BTreeMap<TopicPartition, i64>, ClientError> {
        ask_leader(&self.cluster, leader, partitions, spec, isolation).await
    }
}

/// The error of a partition that a response should have had.
fn left_out() -> ClientError {
    let text = "The broker's response lacks the partition.";
    ClientError::api_with(ErrorCode::OFFSET_NOT_AVAILABLE, Some(text))
}

/// A request without partitions, and without a session.
fn empty_request(config: &ConsumerConfig) -> FetchRequest<'_> {
    FetchRequest {
        replica_id: -1,
        max_wait_ms: millis(config.fetch_max_wait),
        min_bytes: config.fetch_min_bytes,
        max_bytes: config.fetch_max_bytes,
        isolation_level: config.isolation.wire(),
        session_id: 0,
        session_epoch: -1,
        rack_id: config.rack.as_str().into(),
        unknown_tags: ottla_protocol::broker::fetch_errors::request_tags(),
        ..FetchRequest::default()
    }
}

fn fetch_entry(
    position: &FetchPosition,
    leader_epoch: i32,
    max_bytes: i32,
    version: i16,
) -> FetchPartition<'static> {
    let last_epoch = (position.last_epoch).filter(|_| version >= FIRST_WITH_LAST_EPOCH);
    FetchPartition {
        partition: position.partition.partition.0,
        current_leader_epoch: leader_epoch,
        fetch_offset: position.offset,
        last_fetched_epoch: last_epoch.unwrap_or(LeaderEpoch::NONE).0,
        log_start_offset: -1,
        partition_max_bytes: max_bytes,
        ..FetchPartition::default()
    }
}

fn topic_id(metadata: &ClusterMetadata, topic: &str) -> Uuid {
    metadata.topics.get(topic).map_or(Uuid::ZERO, |it| it.id)
}

/// Sends a Fetch request for `wanted` to `broker`.
pub(super) async fn request(
    cluster: &Cluster,
    metadata: &ClusterMetadata,
    config: &ConsumerConfig,
    broker: i32,
    wanted: &[FetchPosition],
) -> Result<Reply, ClientError> {
    let abandon = Abandon::IfAnyMoved;
    let partitions = || roles(metadata, broker, wanted.iter().map(|it| &it.partition));
    let connect = cluster.connect(broker);
    let connection = cluster
        .unless_replaced(broker, Duration::ZERO, abandon, partitions, connect)
        .await?;
    let topic_ids = wanted
        .iter()
        .map(|it| topic_id(metadata, &it.partition.topic));
    let version = version_for(&connection, ApiKey::FETCH, topic_ids)?;
    let mut request = empty_request(config);
    for position in wanted {
        let partition = &position.partition;
        // With the epoch, a former leader that is catching up refuses the request. Without it, that
        // broker would report the offset as out of range, and the position would be reset.
        let known = metadata.partition(&partition.topic, partition.partition.0);
        let epoch = known.map_or(-1, |known| known.leader_epoch);
        let entry = fetch_entry(position, epoch, config.max_partition_fetch_bytes, version);
        let id = topic_id(metadata, &partition.topic);
        add_fetch(&mut request, &partition.topic, id, entry);
    }
    let response = connection.call_at(version, &request);
    cluster
        .unless_replaced(broker, config.fetch_max_wait, abandon, partitions, response)
        .await
}

/// The role in which `broker` serves each of `partitions`, according to `metadata`.
pub(super) fn roles<'a>(
    metadata: &ClusterMetadata,
    broker: i32,
    partitions: impl Iterator<Item = &'a TopicPartition>,
) -> Vec<(TopicPartition, Role)> {
    let role = |it: &TopicPartition| match metadata.partition(&it.topic, it.partition.0) {
        Some(known) if known.leader != broker => Role::Follower,
        _ => Role::Leader,
    };
    partitions.map(|it| (it.clone(), role(it))).collect()
}

//! Reads `__remote_log_metadata` as a client, without a group.

use std::{
    collections::{BTreeMap, BTreeSet},
    ops::ControlFlow,
    sync::Arc,
    time::Duration,
};

use ottla_client::{
    Admin, ClientError, ClusterMetadata, ConsumerConfig, Decompressor, ErrorCode, Isolation,
    PartitionBatches, TopicPartition,
    admin::OffsetQuery,
    relay::{BatchFetcher, Context as _, Failure, PartitionReader},
};
use ottla_tiering::{Catalogue, METADATA_TOPIC, RemoteLog, SegmentState, metadata_partition};
use ottla_types::{PartitionIndex, Saturate, TopicId, Uuid};
use tokio::time::{Instant, sleep};

use super::report::sentence;

const RETRY_PAUSE: Duration = Duration::from_millis(200);
const FETCH_BYTES: i32 = 16 << 20;

/// The catalogue, and the limits of what is known about it.
#[derive(Debug, Default)]
pub(super) struct View {
    pub(super) catalogue: Catalogue,
    /// The number of partitions of the topic.
    pub(super) partition_count: i32,
    /// Its partitions that were not read to their end, each with the reason.
    pub(super) unread: BTreeMap<i32, String>,
    /// The time at which each unfinished deletion first started.
    pub(super) deleting_since: BTreeMap<Uuid, i64>,
    /// The segments whose deletion has finished since the first reading; `None` during that reading.
    pub(super) just_deleted: Option<BTreeSet<Uuid>>,
}

impl View {
    /// Whether all records about the partition were read.
    pub(super) fn knows(&self, topic: TopicId, partition: PartitionIndex) -> bool {
        let index = metadata_partition(topic, partition, self.partition_count);
        !self.unread.contains_key(&index.0)
    }

    /// The partitions with segments whose records were all read.
    pub(super) fn readable(&self) -> impl Iterator<Item = ((TopicId, PartitionIndex), &RemoteLog)> {
        let all = self.catalogue.partitions();
        all.filter(|((topic, partition), _)| self.knows(*topic, *partition))
    }

    /// Applies a record that was written at `timestamp`. The error says why it is not understood.
    pub(super) fn apply(&mut self, value: Option<&[u8]>, timestamp: i64) -> Result<(), String> {
        let value = value.ok_or("it has no value")?;
        let Some(change) = self.catalogue.apply(value).map_err(|it| it.to_string())? else {
            return Ok(());
        };
        if change.state == SegmentState::DeleteStarted {
            self.deleting_since.entry(change.id).or_insert(timestamp);
        } else if change.state == SegmentState::DeleteFinished {
            self.deleting_since.remove(&change.id);
            if let Some(deleted) = &mut self.just_deleted {
                deleted.insert(change.id);
            }
        }
        Ok(())
    }
}

pub(super) struct CatalogueReader {
    admin: Admin,
    fetcher: BatchFetcher,
    topic_id: Option<TopicId>,
    /// The next offset to read in each partition.
    positions: BTreeMap<i32, i64>,
    pub(super) view: View,
}

impl CatalogueReader {
    /// Reads the topic up to its present end. The error is a sentence.
    pub(super) async fn open(admin: &Admin) -> Result<Self, String> {
        let config = ConsumerConfig {
            allow_auto_create: false,
            ..ConsumerConfig::default()
        };
        let mut reader = Self {
            admin: admin.clone(),
            fetcher: BatchFetcher::new(admin.cluster().connector().clone(), config),
            topic_id: None,
            positions: BTreeMap::new(),
            view: View::default(),
        };
        reader.catch_up().await?;
        reader.view.just_deleted = Some(BTreeSet::new());
        Ok(reader)
    }

    /// Reads the records that were written before this call. A partition that fails stays unread. The error is a
    /// sentence, and means that no partition can be relied on.
    pub(super) async fn catch_up(&mut self) -> Result<(), String> {
        let read = self.read_to_end().await;
        let reason = match read {
            Err(error) if error.code() == Some(ErrorCode::UNKNOWN_TOPIC_OR_PARTITION) => {
                return Err(format!(
                    "The cluster has no topic {METADATA_TOPIC}. It has never had a tiered topic, or has lost its catalogue."
                ));
            }
            Err(error) => sentence(&error),
            Ok(()) => match self.view.unread.values().next() {
                Some(reason) if self.indexes().next().is_none() => reason.clone(),
                _ => return Ok(()),
            },
        };
        Err(format!("{METADATA_TOPIC} was not read: {reason}"))
    }

    /// The partitions that have not failed.
    fn indexes(&self) -> impl Iterator<Item = i32> {
        (0..self.view.partition_count).filter(|it| !self.view.unread.contains_key(it))
    }

    async fn metadata(&mut self) -> Result<Arc<ClusterMetadata>, ClientError> {
        let metadata = self.fetcher.metadata(&[METADATA_TOPIC.into()]).await?;
        let topic = metadata.topics.get(METADATA_TOPIC);
        let topic = topic.ok_or(ClientError::api(ErrorCode::UNKNOWN_TOPIC_OR_PARTITION))?;
        ClientError::check(topic.error, None)?;
        if *self.topic_id.get_or_insert(topic.id) != topic.id {
            let text = "The topic was deleted and created again during the audit.";
            return Err(ClientError::api_with(
                ErrorCode::INCONSISTENT_TOPIC_ID,
                Some(text),
            ));
        }
        self.view.partition_count = topic.partitions.len().saturate();
        Ok(metadata)
    }

    async fn read_to_end(&mut self) -> Result<(), ClientError> {
        let mut metadata = self.metadata().await?;
        if self.positions.is_empty() {
            self.positions = self.offsets(OffsetQuery::Earliest).await;
        }
        let mut ends = self.offsets(OffsetQuery::Latest).await;
        let patience = self.admin.cluster().config().api_timeout;
        let mut deadline = Instant::now() + patience;
        loop {
            ends.retain(|index, end| {
                let position = self.positions.get(index).copied().unwrap_or(0);
                position < *end && !self.view.unread.contains_key(index)
            });
            if ends.is_empty() {
                return Ok(());
            }
            let before = self.positions.clone();
            let mut errors = self.fetch(&metadata, ends.keys().copied()).await;
            let is_late = self.positions == before && Instant::now() >= deadline;
            for &index in ends.keys() {
                let error = errors
                    .remove(&index)
                    .filter(|it| is_late || !it.cause_as().is_some_and(ClientError::is_transient));
                let stalled = || is_late.then(|| "The leader returns no records.".to_owned());
                if let Some(reason) = error.map(|it| sentence(&it)).or_else(stalled) {
                    self.view.unread.entry(index).or_insert(reason);
                }
            }
            if self.positions == before {
                sleep(RETRY_PAUSE).await;
                metadata = self.metadata().await?;
            } else {
                deadline = Instant::now() + patience;
            }
        }
    }

    /// An offset of each partition. Those that fail become unread.
    async fn offsets(&mut self, query: OffsetQuery) -> BTreeMap<i32, i64> {
        let queries = self
            .indexes()
            .map(|it| (TopicPartition::new(METADATA_TOPIC, it), query));
        let queries = Vec::from_iter(queries);
        let listed = self
            .admin
            .partition_offsets(&queries, Isolation::ReadUncommitted);
        let mut offsets = BTreeMap::new();
        for (partition, result) in listed.await {
            let index = partition.partition.0;
            match result.and_then(|it| it.ok_or(ClientError::api(ErrorCode::OFFSET_NOT_AVAILABLE)))
            {
                Ok(listed) => offsets.extend([(index, listed.offset)]),
                Err(error) => self.view.unread.extend([(index, sentence(&error))]),
            }
        }
        offsets
    }

    /// Sends one request to each leader of `indexes`, and applies the records. Returns the errors, by partition.
    async fn fetch(
        &mut self,
        metadata: &ClusterMetadata,
        indexes: impl Iterator<Item = i32>,
    ) -> BTreeMap<i32, Failure> {
        let partitions = Vec::from_iter(indexes.map(|it| TopicPartition::new(METADATA_TOPIC, it)));
        let (fetcher, mut wanted, mut errors) = (self.fetcher.clone(), Vec::new(), BTreeMap::new());
        for partition in &partitions {
            let index = partition.partition.0;
            let offset = self.positions.get(&index).copied().unwrap_or(0);
            match PartitionReader::new(&fetcher, metadata, partition, self.topic_id) {
                Ok(reader) => wanted.push((reader, offset)),
                Err(error) => errors.extend([(index, error)]),
            }
        }
        let outcomes = PartitionReader::fetch_each(&wanted, FETCH_BYTES).await;
        for ((reader, _), outcome) in wanted.into_iter().zip(outcomes) {
            let index = reader.partition.partition.0;
            let apply = |batches| self.apply(index, &batches).at(reader);
            let applied = outcome.and_then(|it| it?.batches.map_or(Ok(()), apply));
            errors.extend(applied.err().map(|error| (index, error)));
        }
        errors
    }

    fn apply(&mut self, index: i32, batches: &PartitionBatches) -> Result<(), ClientError> {
        batches.for_each(&mut Decompressor::new(), |consumed| {
            let record = consumed.record;
            let Err(problem) = self.view.apply(record.value, record.timestamp) else {
                return ControlFlow::Continue(());
            };
            let reason = format!(
                "The record at offset {} is not understood: {problem}.",
                record.offset.0
            );
            self.view.unread.insert(index, reason);
            ControlFlow::Break(())
        })?;
        if let Some(next) = batches.next_offset() {
            self.positions.insert(index, next);
        }
        Ok(())
    }
}

//! Reads the topic, and builds the state from its records.

use std::{
    collections::VecDeque,
    hash::{DefaultHasher, Hash, Hasher},
    sync::Arc,
    time::Duration,
};

use ottla_client::{
    ClientError, ClusterMetadata, Decompressor, ErrorCode, LeaderEpoch, OffsetSpec, PartitionIndex,
    TopicPartition, Uuid, relay::PartitionReader,
};
use ottla_records::{AnyBatch, BatchError, BatchView};
use ottla_schemas::subjects::{Record, Subjects};
use ottla_types::{
    system_topics::{is_registry_noop, is_registry_producer},
    text::Escaped,
};
use tokio::time::Instant;
use tracing::{info, warn};

use super::{
    Failure,
    clients::{Connections, FETCH_BYTES},
    sequence::Sequence,
    topic,
};
use crate::Settings;

/// The pause after which the topic is read from its start, since compaction may have removed tombstones in the meantime.
const MAX_PAUSE: Duration = Duration::from_secs(10 * 60);
/// The number of batches among which a writer can find its own.
const RECENT_BATCHES: usize = 256;
/// The number of skipped records that are logged one by one.
const MAX_WARNINGS: usize = 20;

/// The state after the records up to one offset.
#[derive(Clone, Debug)]
pub(crate) struct View {
    pub(crate) subjects: Subjects,
    /// Zero while the topic does not exist.
    pub(super) topic_id: Uuid,
    pub(super) leader: i32,
    pub(super) partitions: usize,
    /// The offset at which the reader has begun. It is above 0 if records were deleted.
    pub(super) start: i64,
    pub(super) end: i64,
    /// Whether the last change is from Ottla's registry.
    pub(super) is_ours: bool,
    /// Whether a change of Ottla's registry has the raised producer id of a restore.
    pub(super) is_restored: bool,
    /// Whether the last change is in a transaction. Mirrors write those, and registries do not.
    pub(super) is_transactional: bool,
    /// The sequence of the last batch.
    pub(super) sequence: Sequence,
    /// Whether the topic has records in another registry's format, whose ids the state lacks.
    pub(super) has_foreign_format: bool,
    /// The offsets of the last batches, with a hash of the records of those that this registry has written.
    recent: VecDeque<(i64, Option<u64>)>,
}

impl View {
    fn empty(subjects: Subjects, topic_id: Uuid) -> Self {
        Self {
            subjects,
            topic_id,
            leader: -1,
            partitions: 1,
            start: 0,
            end: 0,
            is_ours: false,
            is_restored: false,
            is_transactional: false,
            sequence: Sequence::default(),
            has_foreign_format: false,
            recent: VecDeque::new(),
        }
    }

    pub(crate) fn exists(&self) -> bool {
        !self.topic_id.is_zero()
    }

    pub(crate) fn is_same_as(&self, other: &Self) -> bool {
        self.topic_id == other.topic_id && self.end == other.end
    }

    /// Whether `records` directly follow `earlier`. `None` if that is too long ago.
    pub(super) fn holds(&self, earlier: &Self, records: &[Record]) -> Option<bool> {
        if self.topic_id != earlier.topic_id || self.end < earlier.end {
            return Some(false);
        }
        let mut hasher = DefaultHasher::new();
        records
            .iter()
            .for_each(|it| (Some(&*it.key), it.value.as_deref()).hash(&mut hasher));
        let (_, hash) = self.recent.iter().find(|it| it.0 == earlier.end)?;
        Some(*hash == Some(hasher.finish()))
    }
}

pub(super) struct Reader {
    partition: TopicPartition,
    /// The state so far, which is incomplete during a read.
    state: View,
    last_epoch: Option<LeaderEpoch>,
    /// The state after the latest complete read, and the start of that read.
    complete: (Arc<View>, Option<Instant>),
    /// The time of the latest successful fetch.
    fetched: Option<Instant>,
    /// `None` after a failure.
    metadata: Option<Arc<ClusterMetadata>>,
    warnings: usize,
}

impl Reader {
    pub(super) fn new(settings: &Settings) -> Self {
        let state = View::empty(Subjects::new(settings.compatibility), Uuid::ZERO);
        Self {
            partition: TopicPartition::new(&*settings.topic, PartitionIndex(0)),
            complete: (Arc::new(state.clone()), None),
            state,
            last_epoch: None,
            fetched: None,
            metadata: None,
            warnings: 0,
        }
    }

    pub(super) fn view(&self) -> Arc<View> {
        Arc::clone(&self.complete.0)
    }

    pub(super) fn is_as_new_as(&self, time: Instant) -> bool {
        self.complete.1.is_some_and(|start| start > time)
    }

    /// Reads up to the end that the leader reports. It may be cancelled, and then continues with the next call.
    pub(super) async fn read(&mut self, connections: &Connections) -> Result<(), Failure> {
        let start = Instant::now();
        let metadata = match self.metadata.take() {
            Some(metadata) => metadata,
            None => {
                connections
                    .fetcher
                    .metadata(&[Arc::clone(&self.partition.topic)])
                    .await?
            }
        };
        if self.locate(connections, &metadata).await? {
            if self.fetched.is_some_and(|it| it.elapsed() > MAX_PAUSE) {
                self.restart(self.state.topic_id);
            }
            let partition = self.partition.clone();
            let log = PartitionReader::new(&connections.fetcher, &metadata, &partition, None)?;
            // Unlike Fetch, ListOffsets waits until a new leader's high watermark covers all acknowledged records.
            let end = Self::offset(log, OffsetSpec::Latest).await?;
            while !self.fetch(log).await? || self.state.end < end {}
            self.metadata = Some(metadata);
        }
        if self.complete.1.is_none() && self.state.exists() {
            let (count, time) = (
                self.state.subjects.version_count(),
                start.elapsed().as_millis(),
            );
            info!(
                "The schema registry has read {count} versions from the topic {} in {time} ms.",
                self.partition.topic
            );
        }
        self.complete = (Arc::new(self.state.clone()), Some(start));
        Ok(())
    }

    /// Takes the topic's id and leader from `metadata`. Returns whether it exists.
    async fn locate(
        &mut self,
        connections: &Connections,
        metadata: &ClusterMetadata,
    ) -> Result<bool, Failure> {
        let name = Arc::clone(&self.partition.topic);
        let Some(topic) = metadata
            .topics
            .get(&name)
            .filter(|it| it.error != ErrorCode::UNKNOWN_TOPIC_OR_PARTITION)
        else {
            if self.state.exists() {
                if !topic::is_absent(connections, &name).await? {
                    return Err(Failure::store("A broker does not know the topic yet."));
                }
                warn!("The topic {name} has been deleted, and with it all schemas.");
                self.restart(Uuid::ZERO);
            }
            return Ok(false);
        };
        ClientError::check(topic.error, None)?;
        let partition = topic.partitions.iter().find(|it| it.index == 0);
        let partition =
            partition.ok_or_else(|| Failure::store("The topic has no partitions yet."))?;
        if topic.id.is_zero() {
            return Err(Failure::refusal(
                50001,
                "The registry needs Kafka 2.8 or later, whose topics have ids.",
            ));
        }
        if topic.id != self.state.topic_id {
            if self.state.exists() {
                warn!(
                    "The topic {name} has been recreated, so the schema registry reads it again."
                );
            }
            self.restart(topic.id);
        }
        if partition.leader < 0 {
            return Err(Failure::store("The topic has no leader."));
        }
        self.state.leader = partition.leader;
        self.state.partitions = topic.partitions.len();
        Ok(true)
    }

    fn restart(&mut self, topic_id: Uuid) {
        self.state = View {
            leader: self.state.leader,
            partitions: self.state.partitions,
            ..View::empty(self.state.subjects.emptied(), topic_id)
        };
        (self.last_epoch, self.fetched) = (None, None);
    }

    async fn offset(log: PartitionReader<'_>, spec: OffsetSpec) -> Result<i64, Failure> {
        let offset = log.offset(spec).await?;
        offset.ok_or_else(|| Failure::store("The leader has reported no offset."))
    }

    /// Fetches once. Returns false if the position had to be moved instead.
    async fn fetch(&mut self, log: PartitionReader<'_>) -> Result<bool, Failure> {
        let name = Arc::clone(&self.partition.topic);
        let fetched = log.fetch(self.state.end, self.last_epoch, FETCH_BYTES);
        let outcome = match fetched.await {
            Err(error) if error.code() == Some(ErrorCode::OFFSET_OUT_OF_RANGE) => None,
            outcome => Some(outcome?).filter(|it| it.divergence.is_none()),
        };
        let Some(outcome) = outcome else {
            let start = Self::offset(log, OffsetSpec::Earliest).await?;
            warn!(
                "The topic {name} has lost records, so schemas may be missing. The registry reads it again from offset {start}."
            );
            self.restart(self.state.topic_id);
            (self.state.start, self.state.end) = (start, start);
            return Ok(false);
        };
        self.fetched = Some(Instant::now());
        let before = self.state.end;
        let mut decompressor = Decompressor::new();
        for batch in outcome.batches.iter().flat_map(|it| it.batches()) {
            let applied = batch.and_then(|(batch, _)| match batch {
                AnyBatch::V2(batch) => self.apply(&batch, &mut decompressor).map(|()| true),
                AnyBatch::Legacy(_) => Ok(false),
            });
            let cause = match applied {
                Ok(true) => continue,
                Ok(false) => "its format is older than Kafka 0.11".to_owned(),
                Err(error) => error.to_string(),
            };
            return Err(Failure::refusal(
                50001,
                format_args!(
                    "The batch at offset {} of {name} cannot be read: {cause}",
                    self.state.end
                ),
            ));
        }
        if self.state.end == before && outcome.end.is_some_and(|end| end > before) {
            return Err(Failure::store("The leader has returned no records."));
        }
        Ok(true)
    }

    fn apply(
        &mut self,
        batch: &BatchView<'_>,
        decompressor: &mut Decompressor,
    ) -> Result<(), BatchError> {
        let (header, sequence) = (batch.header(), Sequence::of(batch.header()));
        if header.next_offset().0 <= self.state.end {
            return Ok(());
        }
        batch.check_crc()?;
        let records = batch
            .records(decompressor)?
            .collect::<Result<Vec<_>, _>>()?;
        let mut hasher = DefaultHasher::new();
        if sequence == Sequence::Misplaced {
            self.skip(header.base_offset().0, "Another writer has come before it");
            for key in records.iter().filter_map(|it| it.key) {
                self.state.subjects.skip_void(key);
            }
        } else if !header.is_control() {
            let position = self.state.end;
            for record in records.iter().filter(|it| it.offset.0 >= position) {
                (record.key, record.value).hash(&mut hasher);
                if !record.key.is_some_and(is_registry_noop) {
                    self.state.is_ours = is_registry_producer(header.producer_id().0);
                    self.state.is_transactional = header.is_transactional();
                    self.state.is_restored |= self.state.is_ours && sequence == Sequence::Foreign;
                }
                if let Err(error) = self.state.subjects.apply(
                    record.key.unwrap_or_default(),
                    record.value,
                    record.timestamp,
                ) {
                    self.state.has_foreign_format |= error.is_foreign_format();
                    self.skip(record.offset.0, &error.to_string());
                }
            }
        }
        let state = &mut self.state;
        if state.recent.len() == RECENT_BATCHES {
            state.recent.pop_front();
        }
        state.recent.push_back((
            header.base_offset().0,
            matches!(sequence, Sequence::From(_)).then(|| hasher.finish()),
        ));
        (state.end, state.sequence) = (header.next_offset().0, sequence);
        self.last_epoch = Some(header.partition_leader_epoch()).filter(|it| it.0 >= 0);
        Ok(())
    }

    fn skip(&mut self, offset: i64, reason: &str) {
        self.warnings += 1;
        if self.warnings <= MAX_WARNINGS || self.warnings.is_power_of_two() {
            let (topic, count) = (&self.partition.topic, self.warnings);
            warn!(
                "The schema registry skips offset {offset} of the topic {topic} ({count} so far): {}.",
                Escaped(reason)
            );
        }
    }
}

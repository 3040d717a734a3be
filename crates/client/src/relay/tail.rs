//! [`TopicTail`]: reads a topic that holds a program's state, again and again, up to its present end.
//!
//! Responsible for the positions, for retries, and for noticing that the topic was replaced or truncated. Not responsible
//! for the meaning of the records. The isolation level and the size limits are those of the [`BatchFetcher`].

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
    time::Duration,
};

use ottla_types::Saturate;
use tokio::time::{Instant, sleep};

use super::{BatchFetcher, Context as _, Failure, PartitionReader};
use crate::{
    Admin, ClientError, ClusterMetadata, ErrorCode, Isolation, PartitionBatches, TopicPartition,
    Uuid, admin::OffsetQuery, clock,
};

const PAUSE: Duration = Duration::from_millis(50);
/// The most bytes of one partition in a response.
const FETCH_BYTES: i32 = 16 << 20;

/// The choices of a [`TopicTail`].
#[derive(Clone, Copy, Debug, Default)]
pub struct TailOptions {
    /// Whether only partition 0 is read.
    pub is_first_partition_only: bool,
    /// Whether a missing topic is awaited, as after its creation.
    pub awaits_topic: bool,
    /// Whether the reading restarts when a position is outside its log. Otherwise a position before the log start is an
    /// error, and one after the end is kept.
    pub follows_truncation: bool,
    /// Whether the reading begins at offset 0, not at the log start, so that deleted records are an error.
    pub needs_all_records: bool,
    /// Whether the records that were written before the first read are skipped.
    pub skips_history: bool,
    /// The isolation level that defines the end: the high watermark, or the last stable offset.
    pub end: Isolation,
    /// The time without progress after which a partition fails. The default is the API timeout.
    pub patience: Option<Duration>,
}

/// A step of a read.
#[derive(Clone, Copy, Debug)]
pub enum Tailed<'a> {
    /// The earlier records are void, since the topic was replaced or truncated. The reading begins again at the start.
    Restart,
    /// The next batches of a partition.
    Batches(&'a PartitionBatches),
}

/// A reader that continues where it has stopped. A read may be cancelled.
#[derive(Debug)]
pub struct TopicTail {
    fetcher: BatchFetcher,
    topic: Arc<str>,
    options: TailOptions,
    /// `None` before the first read.
    topic_id: Option<Uuid>,
    partition_count: i32,
    /// The next offset to read in each partition.
    positions: BTreeMap<i32, i64>,
    excluded: BTreeSet<i32>,
}

/// The state of one read.
#[derive(Default)]
struct Read {
    /// The ends that are not reached yet; `None` until they are looked up.
    ends: Option<BTreeMap<i32, i64>>,
    failed: BTreeMap<i32, Failure>,
}

impl TopicTail {
    /// A reader at the start of `topic`.
    pub fn new(fetcher: BatchFetcher, topic: impl Into<Arc<str>>, options: TailOptions) -> Self {
        Self {
            fetcher,
            topic: topic.into(),
            options,
            topic_id: None,
            partition_count: 0,
            positions: BTreeMap::new(),
            excluded: BTreeSet::new(),
        }
    }

    /// Continues at `offset` of partition 0, provided that the topic still has this id.
    pub fn seek(&mut self, topic_id: Uuid, offset: i64) {
        self.topic_id = Some(topic_id);
        self.positions = [(0, offset)].into();
    }

    /// Makes the next read begin with [`Tailed::Restart`].
    pub const fn forget(&mut self) {
        self.topic_id = None;
    }

    /// Leaves a partition out of later reads.
    pub fn exclude(&mut self, partition: i32) {
        self.excluded.insert(partition);
    }

    /// The number of partitions at the last read.
    #[must_use]
    pub const fn partition_count(&self) -> i32 {
        self.partition_count
    }

    /// Passes the new records to `each`, including all that were written before the call. The first read begins with
    /// [`Tailed::Restart`], and `each` also gets the topic's id. An error of `each` counts as one of the partition, or,
    /// after a restart, of the topic.
    ///
    /// # Errors
    /// The failure of the topic, or of one of its partitions. Its cause is a [`ClientError`].
    pub async fn read_to_end(
        &mut self,
        each: impl FnMut(Uuid, Tailed<'_>) -> Result<(), ClientError>,
    ) -> Result<(), Failure> {
        let failed = self.read_partitions(each).await?;
        failed.into_values().next().map_or(Ok(()), Err)
    }

    /// Like [`Self::read_to_end`], but returns the failure of each partition that was not read to its end.
    ///
    /// # Errors
    /// The failure of the topic as a whole.
    pub async fn read_partitions(
        &mut self,
        mut each: impl FnMut(Uuid, Tailed<'_>) -> Result<(), ClientError>,
    ) -> Result<BTreeMap<i32, Failure>, Failure> {
        let api_timeout = self.fetcher.cluster.config().api_timeout;
        let patience = self.options.patience.unwrap_or(api_timeout);
        let mut deadline = clock::after(patience);
        let mut read = Read::default();
        let mut known = None;
        loop {
            let is_late = Instant::now() >= deadline;
            let (metadata, topic_id) = match known.take() {
                Some(known) => known,
                None => match self.locate().await {
                    Err(error) if self.may_pass(&error) && !is_late => {
                        sleep(PAUSE).await;
                        continue;
                    }
                    located => located.at(self.fetcher.endpoint())?,
                },
            };
            if self.topic_id != Some(topic_id) {
                each(topic_id, Tailed::Restart).at(self.fetcher.endpoint())?;
                self.topic_id = Some(topic_id);
                self.positions.clear();
                read = Read::default();
            }
            if read.ends.is_none() {
                self.look_up_bounds(&mut read).await;
            }
            let before = self.positions.clone();
            let apply = |batches: &PartitionBatches| each(topic_id, Tailed::Batches(batches));
            let errors = self.fetch(&metadata, &mut read, apply).await;
            let is_stalled = self.positions == before || self.topic_id.is_none();
            self.judge(&mut read, errors, is_stalled && is_late);
            let is_complete = read.ends.as_ref().is_some_and(BTreeMap::is_empty);
            if is_complete && self.topic_id.is_some() {
                return Ok(read.failed);
            } else if !is_stalled {
                deadline = clock::after(patience);
                known = Some((metadata, topic_id));
            } else if is_late && self.topic_id.is_none() {
                return Err(ClientError::api(ErrorCode::OFFSET_OUT_OF_RANGE))
                    .at(self.fetcher.endpoint());
            } else {
                sleep(PAUSE).await;
            }
        }
    }

    fn may_pass(&self, error: &ClientError) -> bool {
        let is_missing = error.code() == Some(ErrorCode::UNKNOWN_TOPIC_OR_PARTITION);
        error.is_retriable() && (self.options.awaits_topic || !is_missing)
    }

    async fn locate(&mut self) -> Result<(Arc<ClusterMetadata>, Uuid), ClientError> {
        let metadata = self.fetcher.metadata(&[Arc::clone(&self.topic)]).await?;
        let topic = metadata.topics.get(&self.topic);
        let topic = topic.ok_or(ClientError::api(ErrorCode::UNKNOWN_TOPIC_OR_PARTITION))?;
        ClientError::check(topic.error, None)?;
        if topic.partitions.is_empty() {
            return Err(ClientError::api(ErrorCode::LEADER_NOT_AVAILABLE));
        }
        self.partition_count = topic.partitions.len().saturate();
        let topic_id = topic.id;
        Ok((metadata, topic_id))
    }

    /// Finds the end of each partition, and the start of those without a position.
    async fn look_up_bounds(&mut self, read: &mut Read) {
        let count = match self.options.is_first_partition_only {
            true => 1,
            false => self.partition_count,
        };
        let indexes = Vec::from_iter((0..count).filter(|it| !self.excluded.contains(it)));
        let ends = self.offsets(indexes, OffsetQuery::Latest, read).await;
        if self.options.skips_history && !ends.is_empty() {
            self.options.skips_history = false;
            self.positions.clone_from(&ends);
        }
        let mut new = Vec::from_iter(ends.keys().copied());
        new.retain(|index| !self.positions.contains_key(index));
        let starts = match self.options.needs_all_records {
            true => new.into_iter().map(|index| (index, 0)).collect(),
            false => self.offsets(new, OffsetQuery::Earliest, read).await,
        };
        self.positions.extend(starts);
        let is_ahead = |(index, end)| self.positions.get(index) > Some(end);
        if self.options.follows_truncation && ends.iter().any(is_ahead) {
            self.forget();
        }
        read.ends = Some(ends);
    }

    async fn offsets(
        &self,
        indexes: Vec<i32>,
        query: OffsetQuery,
        read: &mut Read,
    ) -> BTreeMap<i32, i64> {
        let queries = Vec::from_iter(indexes.into_iter().map(|it| (self.partition(it), query)));
        let admin = Admin::sharing(Arc::clone(&self.fetcher.cluster));
        let mut offsets = BTreeMap::new();
        for (partition, result) in admin.partition_offsets(&queries, self.options.end).await {
            let unavailable = ClientError::api(ErrorCode::OFFSET_NOT_AVAILABLE);
            match result.and_then(|it| it.ok_or(unavailable)).at(&admin) {
                Ok(listed) => offsets.extend([(partition.partition.0, listed.offset)]),
                Err(failure) => read.failed.extend([(partition.partition.0, failure)]),
            }
        }
        offsets
    }

    /// Sends one request to each leader of an unfinished partition, and applies the records. Returns the errors.
    async fn fetch(
        &mut self,
        metadata: &ClusterMetadata,
        read: &mut Read,
        mut apply: impl FnMut(&PartitionBatches) -> Result<(), ClientError>,
    ) -> BTreeMap<i32, Failure> {
        let partitions = Vec::from_iter(self.unfinished(read).map(|it| self.partition(it)));
        let mut wanted = Vec::new();
        let mut errors = BTreeMap::new();
        for partition in &partitions {
            let index = partition.partition.0;
            match PartitionReader::new(&self.fetcher, metadata, partition, self.topic_id) {
                Ok(reader) => wanted.push((reader, self.positions[&index])),
                Err(error) => errors.extend([(index, error)]),
            }
        }
        let outcomes = PartitionReader::fetch_each(&wanted, FETCH_BYTES).await;
        for ((reader, _), outcome) in wanted.into_iter().zip(outcomes) {
            let index = reader.partition.partition.0;
            match outcome.flatten().map(|it| it.batches) {
                Ok(None) => {}
                Ok(Some(batches)) => match apply(&batches).at(reader) {
                    Ok(()) => self
                        .positions
                        .extend(batches.next_offset().map(|it| (index, it))),
                    Err(error) => read.failed.extend([(index, error)]),
                },
                Err(error) => errors.extend([(index, error)]),
            }
        }
        errors
    }

    /// Decides which of the unfinished partitions have failed.
    fn judge(&mut self, read: &mut Read, mut errors: BTreeMap<i32, Failure>, is_late: bool) {
        for index in Vec::from_iter(self.unfinished(read)) {
            let error = errors.remove(&index);
            let code = error.as_ref().and_then(Failure::code);
            if code == Some(ErrorCode::OFFSET_OUT_OF_RANGE) && self.options.follows_truncation {
                return self.forget();
            }
            let stalled = || {
                let text = format!(
                    "The leader of {} returns no records.",
                    self.partition(index)
                );
                Failure::of(ClientError::Timeout(text.into())).at(self.fetcher.endpoint())
            };
            let lasting = error.filter(|it| is_late || !it.is_transient());
            let failure = lasting.or_else(|| is_late.then(stalled));
            read.failed.extend(failure.map(|it| (index, it)));
        }
        let unfinished = BTreeSet::from_iter(self.unfinished(read));
        if let Some(ends) = &mut read.ends {
            ends.retain(|index, _| unfinished.contains(index));
        }
    }

    /// The partitions that have neither reached their end nor failed. There are none while a restart is due.
    fn unfinished(&self, read: &Read) -> impl Iterator<Item = i32> {
        let ends = read
            .ends
            .iter()
            .flatten()
            .filter(|_| self.topic_id.is_some());
        ends.filter_map(|(index, end)| {
            let is_behind = self.positions.get(index)? < end;
            (is_behind && !read.failed.contains_key(index)).then_some(*index)
        })
    }

    fn partition(&self, index: i32) -> TopicPartition {
        TopicPartition::new(Arc::clone(&self.topic), index)
    }
}

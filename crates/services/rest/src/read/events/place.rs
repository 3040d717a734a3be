//! The position of an event stream: where it starts, and how it goes on after a repartition.

use std::{collections::BTreeMap, time::Duration};

use ottla_client::{Isolation, TopicPartition, admin::OffsetQuery};
use ottla_types::text::utc;
use tokio::time::{Instant, timeout};

use crate::{
    error::{Result, refusal},
    json::Time,
    produce::now_ms,
    read::event_id::EventId,
    topics::{Topic, Topics},
};

/// The number of partitions of a stream. Their offsets must fit into the header Last-Event-ID.
const MAX_PARTITIONS: usize = 1000;
/// The shortest time between two lookups of the topic's ends, by which the time in the id advances.
const MARK_INTERVAL: Duration = Duration::from_secs(1);
/// The pause after such a lookup has failed.
const RETRY_PAUSE: Duration = Duration::from_secs(30);

/// The partitions of a stream, and the position after its events so far.
pub(super) struct Place {
    pub(super) topic: Topic,
    /// `None` for all partitions.
    partition: Option<i32>,
    isolation: Isolation,
    pub(super) id: EventId,
    /// The start of the partitions that the id lacks.
    start: OffsetQuery,
    /// The timestamp of the last record that has been delivered, and that of each partition.
    last_time: i64,
    last_times: BTreeMap<i32, i64>,
    mark: Option<Mark>,
    mark_due: Instant,
}

/// The ends of the partitions at one moment. Once the stream has reached them, it has delivered the records up to `time`.
struct Mark {
    time: i64,
    ends: BTreeMap<TopicPartition, i64>,
}

impl Place {
    /// The place that `from` names. For an event id, that may be in a topic which has been replaced.
    pub(super) fn new(
        from: &str,
        topic: Topic,
        partition: Option<i32>,
        isolation: Isolation,
    ) -> Result<Self> {
        let mut id = EventId {
            topic: topic.metadata.id,
            offsets: BTreeMap::new(),
            time: 0,
        };
        let mut start = OffsetQuery::Earliest;
        let offset = from.parse::<i64>().ok();
        match (from, partition, offset) {
            ("earliest", ..) => {}
            ("latest", ..) => start = OffsetQuery::Latest,
            (_, Some(partition), Some(offset @ 0..)) => _ = id.offsets.insert(partition, offset),
            (_, _, None) if let Ok(Time(time)) = from.parse() => {
                start = OffsetQuery::Timestamp(time);
                id.time = time;
            }
            _ if let Some(named) = EventId::parse(from) => id = named,
            _ => {
                return Err(refusal!(
                    BAD_REQUEST,
                    "A stream starts from earliest, latest, a time such as 2026-01-31T12:00:00Z, or the id of an event. That of one \
                     partition also takes an offset"
                ));
            }
        }
        id.offsets
            .retain(|index, _| partition.is_none_or(|it| it == *index));
        Ok(Self {
            topic,
            partition,
            isolation,
            last_time: id.time,
            last_times: BTreeMap::new(),
            id,
            start,
            mark: None,
            mark_due: Instant::now(),
        })
    }

    /// Moves to the time of the id if [`Self::topic`] has taken the place of the id's topic. Returns the text of that time.
    pub(super) fn follow_replacement(&mut self) -> Result<Option<String>> {
        if self.id.topic == self.topic.metadata.id {
            return Ok(None);
        }
        let time = utc(self.id.time);
        // A repartition records the partitioner.
        if self.topic.metadata.partitioner.is_none() {
            return Err(refusal!(
                ILLEGAL_STATE,
                "The position is from another topic, or the topic has been replaced by one with the same name. Open a new stream from earliest, \
                 or from {time}"
            ));
        } else if self.partition.is_some() {
            return Err(refusal!(
                ILLEGAL_STATE,
                "The topic was repartitioned, so this partition has other keys now. Open new streams from {time}"
            ));
        }
        self.id.topic = self.topic.metadata.id;
        self.id.offsets.clear();
        self.start = OffsetQuery::Timestamp(self.id.time);
        self.last_times.clear();
        self.mark = None;
        Ok(Some(time))
    }

    /// Finds the offsets of the partitions that the id lacks. Returns whether there were any.
    pub(super) async fn complete(&mut self, topics: &Topics) -> Result<bool> {
        let mut named = self.id.offsets.keys().chain(&self.partition);
        named.try_for_each(|it| self.topic.partition(*it).map(drop))?;
        let indexes = self.topic.metadata.partitions.iter().map(|it| it.index);
        let indexes =
            Vec::from_iter(indexes.filter(|index| self.partition.is_none_or(|it| it == *index)));
        if indexes.len() > MAX_PARTITIONS {
            return Err(refusal!(
                INVALID,
                "A stream has at most {MAX_PARTITIONS} partitions. Read the events of single partitions"
            ));
        }
        if self.start == OffsetQuery::Latest {
            self.id.time = self.time_of_ends(topics, &indexes).await?;
        }
        let unknown = indexes
            .into_iter()
            .filter(|it| !self.id.offsets.contains_key(it));
        let queries = unknown.map(|it| (self.topic.key(it), self.start)).collect();
        let found = topics.offsets(queries, self.isolation).await?;
        self.id
            .offsets
            .extend(found.iter().map(|(key, offset)| (key.partition.0, *offset)));
        // All records of a partition that is added later are new.
        self.start = OffsetQuery::Earliest;
        Ok(!found.is_empty())
    }

    /// The time of a stream that starts at the ends of the partitions `indexes`. The timestamps of records may lag behind the clock.
    async fn time_of_ends(&self, topics: &Topics, indexes: &[i32]) -> Result<i64> {
        let keys = || indexes.iter().map(|it| self.topic.key(*it));
        let ends = |isolation| {
            topics.offsets(
                keys().map(|it| (it, OffsetQuery::Latest)).collect(),
                isolation,
            )
        };
        let newest = topics.newest_time(keys().collect()).await?;
        let written = ends(Isolation::ReadUncommitted).await?;
        let readable = ends(self.isolation).await?;
        // The records of an open transaction are still to come, and their age is unknown.
        let has_open = written
            .iter()
            .any(|(key, end)| readable.get(key) < Some(end));
        Ok(if has_open { 0 } else { newest.min(now_ms()) })
    }

    /// Moves past a delivered record.
    pub(super) fn pass(&mut self, partition: i32, offset: i64, timestamp: i64) {
        self.id.offsets.insert(partition, offset.saturating_add(1));
        self.last_time = timestamp.max(0);
        self.last_times.insert(partition, self.last_time);
        // A record that is older than the time shows that more such records may follow.
        self.id.time = self.id.time.min(self.last_time);
        if let Some(mark) = &mut self.mark {
            mark.time = mark.time.min(self.last_time);
        }
    }

    /// Advances the time of the id as far as all partitions have been delivered.
    pub(super) async fn advance_time(&mut self, topics: &Topics) {
        let time = self.last_time.min(now_ms());
        if self.mark.is_none() && time > self.id.time && Instant::now() >= self.mark_due {
            // A partition without a leader must not hold up the others. Without a mark, a repartition only repeats more records.
            let ends = timeout(MARK_INTERVAL, self.ends(topics))
                .await
                .ok()
                .flatten();
            self.mark_due = Instant::now()
                + if ends.is_some() {
                    MARK_INTERVAL
                } else {
                    RETRY_PAUSE
                };
            self.mark = ends.map(|ends| Mark { time, ends });
        }
        let Some(mark) = &self.mark else { return };
        let behind = mark.ends.iter().filter_map(|(key, end)| {
            let index = key.partition.0;
            (self.id.offsets.get(&index) < Some(end))
                .then(|| self.last_times.get(&index).copied().unwrap_or(0))
        });
        let behind = behind.min();
        self.id.time = self.id.time.max(behind.unwrap_or(mark.time).min(time));
        if behind.is_none() {
            self.mark = None;
        }
    }

    /// The ends, including the records of open transactions. `None` if they are unknown, or may be those of the topic's replacement.
    async fn ends(&self, topics: &Topics) -> Option<BTreeMap<TopicPartition, i64>> {
        let queries = self
            .id
            .offsets
            .keys()
            .map(|it| (self.topic.key(*it), OffsetQuery::Latest));
        let ends = topics
            .offsets(queries.collect(), Isolation::ReadUncommitted)
            .await
            .ok()?;
        let current = topics.describe(&self.topic.name).await.ok()?;
        (current.metadata.id == self.id.topic).then_some(ends)
    }
}

//! Copies the batches of compacted topics to chunks.
//!
//! C1  a set has every tombstone and marker that follows one of its records in the log, up to the set's end, or is marked as one that may not
//! C2  a set follows one history of the log; after a truncation it is replaced, not continued
//! C3  a set stays in use until its successor has reached the log end

use std::{collections::BTreeSet, sync::Arc, time::Duration};

use futures_util::{StreamExt as _, stream};
use ottla_client::{
    ClientError, ClusterMetadata, ErrorCode, LeaderEpoch, TopicPartition, relay::FetchPosition,
};
use ottla_records::{AnyBatch, any_batches};
use ottla_types::{Saturate, TopicId};

use super::Round;
use crate::{
    Context, Error,
    archive::is_lasting,
    state::{Bounds, ChunkSet, Partition, State},
};

pub(super) const FETCH_BYTES: i32 = 4 << 20;
/// A chunk is closed at this size.
const CHUNK_BYTES: usize = 8 << 20;
/// A smaller last chunk is written again together with the next batches, so that a slow topic does not gain a chunk per round.
const SMALL_CHUNK_BYTES: u64 = 128 << 10;
/// A set is replaced at this age, or when it has twice its first size plus [`GROWTH_BYTES`].
const SET_AGE_MS: i64 = 7 * 24 * 3_600_000;
const GROWTH_BYTES: u64 = 1 << 20;
/// A full set may take this long even if `delete.retention.ms` is shorter.
const MIN_FULL_SET_MS: i64 = 3_600_000;
const CONCURRENT_PARTITIONS: usize = 8;

/// A partition whose batches are copied.
struct Source {
    name: TopicPartition,
    topic_id: TopicId,
    bounds: Bounds,
    delete_retention_ms: i64,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Progress {
    ReachedEnd,
    OutOfTime,
    /// The set cannot be continued (C1, C2).
    Broken,
}

/// Batches that follow a set, and are not in a chunk yet.
#[derive(Debug)]
struct Increment {
    bytes: Vec<u8>,
    next_offset: i64,
    last_epoch: i32,
    /// Whether compaction has removed records from them, or from before them.
    has_holes: bool,
}

impl Increment {
    const fn after(set: &ChunkSet) -> Self {
        Self {
            bytes: Vec::new(),
            next_offset: set.next_offset,
            last_epoch: set.last_epoch,
            has_holes: false,
        }
    }

    /// Adds the whole batches of a fetch response. Returns whether there was one.
    fn add(&mut self, fetched: &[u8]) -> Result<bool, ottla_records::BatchError> {
        let before = self.next_offset;
        for batch in any_batches(fetched) {
            let batch = batch?;
            batch.check_crc()?;
            let next_offset = batch.header().last_offset().next().0;
            if next_offset <= self.next_offset {
                continue;
            }
            match batch {
                AnyBatch::V2(batch) => {
                    let count = i64::from(batch.records_count());
                    self.has_holes |= count < next_offset - self.next_offset;
                    self.last_epoch = batch.partition_leader_epoch().0;
                }
                AnyBatch::Legacy(_) => self.has_holes = true,
            }
            self.bytes.extend_from_slice(batch.bytes());
            self.next_offset = next_offset;
        }
        Ok(self.next_offset > before)
    }
}

impl ChunkSet {
    const fn starting(time: i64, bounds: Bounds) -> Self {
        Self {
            started_at: time,
            read_at: time,
            compacted_at: 0,
            next_offset: bounds.start,
            last_epoch: -1,
            checked_epoch: bounds.leader_epoch,
            may_lack_tombstones: false,
            full_size: 0,
            chunks: Vec::new(),
        }
    }

    fn is_due_for_replacement(&self, now: i64) -> bool {
        let limit = self.full_size.saturating_mul(2);
        self.size() > limit.saturating_add(GROWTH_BYTES)
            || now.saturating_sub(self.started_at) > SET_AGE_MS
    }

    /// Whether a tombstone that follows the set may be gone by `now`. Compaction keeps one for `delete.retention.ms` after
    /// it has removed the records before it.
    const fn may_miss_tombstone(&self, increment: &Increment, now: i64, keep_ms: i64) -> bool {
        increment.has_holes
            && !self.chunks.is_empty()
            && now.saturating_sub(self.read_at) >= keep_ms
    }
}

impl Round<'_> {
    /// Continues the sets of all copied partitions, and then their successors. `lost` names chunks that are gone.
    pub(super) async fn copy_batches(
        &self,
        state: &mut State,
        lost: &BTreeSet<String>,
        budget: Duration,
    ) -> Vec<Error> {
        let mut work = self.sources(state);
        if work.is_empty() {
            return Vec::new();
        }
        let names = BTreeSet::from_iter(work.iter().map(|it| Arc::clone(&it.0.name.topic)));
        let metadata = self.fetcher.metadata(&Vec::from_iter(names)).await;
        let metadata = match metadata.context("find the leaders of the compacted topics") {
            Ok(metadata) => metadata,
            Err(error) => return vec![error],
        };
        let mut problems = Vec::new();
        for is_full in [false, true] {
            let deadline = self.wall().saturating_add(budget.as_millis().saturate());
            let steps = stream::iter(&mut work).map(|(source, partition)| {
                let metadata = &metadata;
                async move {
                    if is_full {
                        self.advance_next_set(source, partition, metadata, deadline)
                            .await
                    } else {
                        self.advance_set(source, partition, metadata, lost, deadline)
                            .await
                    }
                }
            });
            let results: Vec<_> = steps
                .buffer_unordered(CONCURRENT_PARTITIONS)
                .collect()
                .await;
            problems.extend(results.into_iter().filter_map(Result::err));
        }
        problems
    }

    /// The copied partitions whose bounds this round has read.
    fn sources<'s>(&self, state: &'s mut State) -> Vec<(Source, &'s mut Partition)> {
        let mut sources = Vec::new();
        for topic in &mut state.topics {
            let settings = topic.settings.as_ref();
            let keep_ms = settings.and_then(|it| it.value.get("delete.retention.ms")?.parse().ok());
            // While the time of the states stands still, the age of a set is unknown.
            let keep_ms = keep_ms.filter(|_| !self.is_clock_behind());
            for (index, partition) in (0..).zip(&mut topic.partitions) {
                if !topic.is_copied {
                    (partition.set, partition.next_set) = (None, None);
                } else if let Some(bounds) = &partition.bounds
                    && bounds.read_at >= self.time
                {
                    let source = Source {
                        name: TopicPartition::new(&*topic.name, index),
                        topic_id: topic.id,
                        bounds: bounds.value,
                        delete_retention_ms: keep_ms.unwrap_or(0),
                    };
                    sources.push((source, partition));
                }
            }
        }
        sources
    }

    /// Adds the new batches to the set, and begins a successor if one is needed.
    async fn advance_set(
        &self,
        source: &Source,
        partition: &mut Partition,
        metadata: &ClusterMetadata,
        lost: &BTreeSet<String>,
        deadline: i64,
    ) -> Result<(), Error> {
        let has_lost = |set: &ChunkSet| set.chunks.iter().any(|it| lost.contains(&it.name));
        let needs_successor = match &mut partition.set {
            Some(set) if !has_lost(set) => {
                let keep_ms = source.delete_retention_ms;
                let progress = self
                    .extend(source, set, metadata, keep_ms, deadline)
                    .await?;
                progress == Progress::Broken || set.is_due_for_replacement(self.time)
            }
            _ => true,
        };
        partition.next_set.take_if(|it| has_lost(it));
        if needs_successor && partition.next_set.is_none() {
            partition.next_set = Some(ChunkSet::starting(self.time, source.bounds));
        }
        Ok(())
    }

    async fn advance_next_set(
        &self,
        source: &Source,
        partition: &mut Partition,
        metadata: &ClusterMetadata,
        deadline: i64,
    ) -> Result<(), Error> {
        let Some(next) = &mut partition.next_set else {
            return Ok(());
        };
        if self.wall() > deadline {
            return Ok(());
        }
        if next.chunks.is_empty() {
            *next = ChunkSet::starting(self.time, source.bounds);
        }
        let keep_ms = source.delete_retention_ms.max(MIN_FULL_SET_MS);
        match self
            .extend(source, next, metadata, keep_ms, deadline)
            .await?
        {
            Progress::ReachedEnd => {
                next.full_size = next.size();
                partition.set = partition.next_set.take();
            }
            Progress::OutOfTime => {}
            Progress::Broken => partition.next_set = None,
        }
        Ok(())
    }

    /// Reads from the end of `set` to the end of the log. The set stays valid whatever the result is.
    async fn extend(
        &self,
        source: &Source,
        set: &mut ChunkSet,
        metadata: &ClusterMetadata,
        keep_ms: i64,
        deadline: i64,
    ) -> Result<Progress, Error> {
        let bounds = source.bounds;
        set.chunks.retain(|it| it.end > bounds.start);
        if set.next_offset <= bounds.start {
            (set.next_offset, set.last_epoch) = (bounds.start, -1);
        }
        let mut is_done = (set.next_offset, set.checked_epoch) == (bounds.end, bounds.leader_epoch);
        let mut increment = Increment::after(set);
        while !is_done {
            let fetched = self.fetch(source, metadata, &mut increment).await;
            let fetched = fetched.context(format_args!("read {}", source.name))?;
            if !fetched || set.may_miss_tombstone(&increment, self.now(), keep_ms) {
                return Ok(Progress::Broken);
            }
            set.may_lack_tombstones |=
                set.may_miss_tombstone(&increment, self.now(), source.delete_retention_ms);
            is_done = increment.next_offset >= bounds.end;
            let is_late = self.wall() >= deadline;
            if is_done || is_late || increment.bytes.len() >= CHUNK_BYTES {
                if !self.store(source, set, &increment).await? {
                    return Ok(Progress::Broken);
                }
                increment = Increment::after(set);
            }
            if is_late && !is_done {
                return Ok(Progress::OutOfTime);
            }
        }
        (set.read_at, set.checked_epoch) = (self.time, bounds.leader_epoch);
        Ok(Progress::ReachedEnd)
    }

    /// Fetches once. Returns false if the log does not continue the batches that were read before (C2).
    async fn fetch(
        &self,
        source: &Source,
        metadata: &ClusterMetadata,
        increment: &mut Increment,
    ) -> Result<bool, ClientError> {
        let name = &source.name;
        let topic = metadata.topics.get(&name.topic);
        let known = metadata.partition(&name.topic, name.partition.0);
        let known = known.filter(|_| topic.is_some_and(|it| it.id == source.topic_id));
        let leader = known.map(|it| it.leader).filter(|it| *it >= 0);
        let leader = leader.ok_or(ClientError::api(ErrorCode::LEADER_NOT_AVAILABLE))?;
        let epoch = (increment.last_epoch >= 0).then_some(LeaderEpoch(increment.last_epoch));
        let wanted = [FetchPosition::new(
            name.clone(),
            increment.next_offset,
            epoch,
        )];
        let outcomes = self.fetcher.fetch(metadata, leader, &wanted, FETCH_BYTES);
        let outcome = match outcomes.await?.pop().ok_or(ClientError::Disconnected)? {
            Err(error) if error.code() == Some(ErrorCode::OFFSET_OUT_OF_RANGE) => return Ok(false),
            outcome => outcome?,
        };
        if outcome.divergence.is_some() {
            return Ok(false);
        }
        let bytes = outcome.batches.as_ref().map_or(&[][..], |it| it.bytes());
        match increment.add(bytes) {
            Ok(false) if increment.next_offset < source.bounds.end => {
                Err(ClientError::api(ErrorCode::OFFSET_NOT_AVAILABLE))
            }
            Ok(_) => Ok(true),
            Err(error) => Err(ClientError::Records(error.to_string().into())),
        }
    }

    /// Adds a chunk to the set. Returns false if the set's last chunk turns out to be damaged.
    async fn store(
        &self,
        source: &Source,
        set: &mut ChunkSet,
        increment: &Increment,
    ) -> Result<bool, Error> {
        if increment.bytes.is_empty() {
            return Ok(true);
        }
        let action = format!("store the batches of {}", source.name);
        let small = set.chunks.last().filter(|it| it.size < SMALL_CHUNK_BYTES);
        let earlier = match small {
            Some(chunk) => match self.archive.chunk(chunk).await {
                Err(error) if is_lasting(&error) => return Ok(false),
                result => result.context(&action)?,
            },
            None => bytes::Bytes::new(),
        };
        let offsets = small.map_or(set.next_offset, |it| it.start)..increment.next_offset;
        let partition = (source.topic_id, source.name.partition.0);
        let batches = [&earlier[..], &increment.bytes].concat();
        let put = self
            .archive
            .put_chunk(self.now(), partition, offsets, &batches);
        let chunk = put.await.context(&action)?;
        set.chunks.pop_if(|it| it.start == chunk.start);
        set.chunks.push(chunk);
        (set.next_offset, set.last_epoch) = (increment.next_offset, increment.last_epoch);
        if increment.has_holes {
            set.compacted_at = self.now();
        }
        Ok(true)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::testing::{batch, full_state};

    fn set() -> ChunkSet {
        full_state().topics[0].partitions[0].set.clone().unwrap()
    }

    #[test]
    fn a_set_ends_only_if_compaction_has_had_the_time_to_remove_a_tombstone() {
        let set = set();
        let (end, late) = (set.next_offset, set.read_at + 100);
        let after = |batches: &[Vec<u8>]| {
            let mut increment = Increment::after(&set);
            assert!(increment.add(&batches.concat()).unwrap());
            increment
        };
        let whole = after(&[batch(&[(end, 0), (end + 1, 0)]), batch(&[(end + 2, 0)])]);
        assert!(!set.may_miss_tombstone(&whole, late, 100));
        let without_batch = after(&[batch(&[(end + 1, 0)])]);
        let without_record = after(&[batch(&[(end, 0), (end + 2, 0)])]);
        for compacted in [without_batch, without_record] {
            assert!(set.may_miss_tombstone(&compacted, late, 100));
            assert!(!set.may_miss_tombstone(&compacted, late, 101));
        }
    }

    #[test]
    fn a_damaged_batch_is_not_copied() {
        let mut damaged = batch(&[(1000, 0)]);
        *damaged.last_mut().unwrap() ^= 1;
        assert!(Increment::after(&set()).add(&damaged).is_err());
    }

    #[test]
    fn a_set_is_replaced_when_it_is_old_or_has_doubled() {
        let mut set = set();
        assert!(!set.is_due_for_replacement(set.started_at + SET_AGE_MS));
        assert!(set.is_due_for_replacement(set.started_at + SET_AGE_MS + 1));
        set.chunks[0].size = set.full_size * 2 + GROWTH_BYTES + 1;
        assert!(set.is_due_for_replacement(set.started_at));
    }
}

//! Copies to chunks the batches that no segment has.
//!
//! C1  a set has every tombstone and marker that follows one of its records in the log, up to the set's end, or is marked as one that may not
//! C2  no chunk has a batch from after the cut, and no range of a chunk overlaps that of another chunk or a segment

use std::{collections::BTreeSet, ops::Range};

use ottla_records::any_batches;
use ottla_tiering::StoreError;

use super::log::{BatchSummary, FETCH_BYTES, Fetched, Log};
use crate::{
    Context, Error,
    archive::is_unreadable,
    state::{Anchor, Bounds, Chunk, ChunkSet, NamedSegment},
};

/// The size at which a chunk is closed.
pub(super) const CHUNK_BYTES: u64 = 8 << 20;
/// The size below which the last chunk is written again with the next batches, so that a slow topic gains no chunk per round.
const SMALL_CHUNK_BYTES: u64 = 128 << 10;
/// The number of adjacent chunks that are merged if they fit into one.
const MERGED_CHUNKS: usize = 16;
/// The age at which the set of a compacted topic is replaced. It is also replaced at twice its first size plus [`GROWTH_BYTES`].
const SET_AGE_MS: i64 = 7 * 24 * 3_600_000;
const GROWTH_BYTES: u64 = 1 << 20;
/// The time that the first pass over a log may take, even if `delete.retention.ms` is shorter.
const MIN_FIRST_PASS_MS: i64 = 3_600_000;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Progress {
    ReachedEnd,
    OutOfTime,
    /// The set cannot be continued (C1).
    Broken,
}

/// Batches that are not in a chunk yet.
#[derive(Debug, Default)]
struct Increment {
    bytes: Vec<u8>,
    offsets: Range<i64>,
    last: Option<Anchor>,
    /// Whether compaction has removed records from `offsets`.
    has_holes: bool,
}

impl Increment {
    fn at(offset: i64) -> Self {
        Self {
            offsets: offset..offset,
            ..Self::default()
        }
    }

    /// Adds the batches that begin before `end`.
    fn add(&mut self, fetched: &Fetched, end: i64) {
        for batch in fetched.batches_from(self.offsets.end) {
            let found = BatchSummary::of(&batch).anchor;
            if found.base_offset >= end {
                self.has_holes |= self.offsets.end < end;
                self.offsets.end = end;
                break;
            }
            let next_offset = found.last_offset + 1;
            let first = self.offsets.end.min(found.base_offset);
            self.has_holes |= i64::from(found.records) < next_offset - first;
            self.bytes.extend_from_slice(batch.bytes());
            (self.offsets.end, self.last) = (next_offset.min(end), Some(found));
        }
    }
}

impl ChunkSet {
    pub(super) fn starting(time: i64) -> Self {
        Self {
            started_at: time,
            read_at: time,
            last_epoch: -1,
            ..Self::default()
        }
    }

    /// Whether the set has never reached the log end.
    pub(super) const fn is_in_first_pass(&self) -> bool {
        self.full_size == 0
    }

    pub(super) fn is_due_for_replacement(&self, now: i64) -> bool {
        let limit = self.full_size.saturating_mul(2);
        self.size() > limit.saturating_add(GROWTH_BYTES)
            || now.saturating_sub(self.started_at) > SET_AGE_MS
    }

    /// Removes the chunks that are `lost`, deleted from the log, or replaced by `segments`.
    pub(super) fn trim(
        &mut self,
        bounds: Bounds,
        segments: &[NamedSegment],
        lost: &BTreeSet<String>,
    ) {
        self.chunks.retain_mut(|chunk| {
            let first = segments.partition_point(|it| it.end <= chunk.start);
            for segment in segments
                .iter()
                .skip(first)
                .take_while(|it| it.start < chunk.end)
            {
                if segment.start > chunk.start.max(bounds.start) {
                    return false;
                }
                chunk.start = segment.end;
            }
            chunk.start.max(bounds.start) < chunk.end && !lost.contains(&chunk.name)
        });
    }

    /// The parts of `wanted` that neither the chunks nor `segments` have.
    pub(super) fn gaps(&self, segments: &[NamedSegment], wanted: Range<i64>) -> Vec<Range<i64>> {
        let mut covered = Vec::from_iter(segments.iter().map(|it| (it.start, it.end)));
        covered.extend(self.chunks.iter().map(|it| (it.start, it.end)));
        covered.push((wanted.end, wanted.end));
        covered.sort_unstable();
        let (mut gaps, mut next) = (Vec::new(), wanted.start);
        for (start, end) in covered {
            if next < start.min(wanted.end) {
                gaps.push(next..start);
            }
            next = next.max(end);
        }
        gaps
    }

    /// Whether a tombstone in the range of `increment` may be gone by `now`, while the set has its record. Compaction keeps a
    /// tombstone for `delete.retention.ms` after it has removed the records before it.
    fn may_miss_tombstone(&self, increment: &Increment, now: i64, keep_ms: i64) -> bool {
        let start = increment.offsets.start;
        // The range of a lost chunk had tombstones from before the last read.
        let since = if start < self.next_offset {
            self.started_at
        } else {
            self.read_at
        };
        increment.has_holes
            && self.chunks.first().is_some_and(|it| it.start < start)
            && now.saturating_sub(since) >= keep_ms
    }

    /// The positions of the first chunks that are to be merged.
    fn mergeable(&self) -> Option<Range<usize>> {
        let first = self.chunks.windows(MERGED_CHUNKS).position(|run| {
            run.iter()
                .all(|it| it.size < CHUNK_BYTES / MERGED_CHUNKS as u64)
                && run.is_sorted_by(|a, b| a.end == b.start)
        });
        first.map(|it| it..it + MERGED_CHUNKS)
    }
}

/// The copy of batches to one set in one round. The set stays valid whatever fails.
pub(super) struct Copier<'a> {
    pub(super) log: &'a Log<'a>,
    pub(super) set: &'a mut ChunkSet,
    /// The partition's anchor, which must not lie before a copied batch.
    pub(super) anchor: &'a mut Option<Anchor>,
    pub(super) delete_retention_ms: i64,
    pub(super) deadline: i64,
    /// Whether compaction may have removed a value because of a record after the cut. Any later cut includes that record.
    pub(super) may_lack_values: bool,
}

impl Copier<'_> {
    /// Copies `gaps`. One that cannot be read does not hold up the later ones.
    pub(super) async fn fill(&mut self, gaps: Vec<Range<i64>>) -> Result<Progress, Error> {
        let mut result = Ok(());
        for gap in gaps {
            match self.copy(gap).await {
                Ok(Progress::ReachedEnd) => {}
                Ok(progress) => return result.map(|()| progress),
                Err(failure) => result = result.and(Err(failure)),
            }
        }
        result?;
        (self.set.read_at, self.set.next_offset) = (self.log.round.time, self.log.bounds.end);
        if self.set.is_in_first_pass() {
            self.set.full_size = self.set.size().max(1);
        }
        Ok(Progress::ReachedEnd)
    }

    async fn copy(&mut self, gap: Range<i64>) -> Result<Progress, Error> {
        let (round, keep_ms) = (self.log.round, self.delete_retention_ms);
        let is_first = self.set.is_in_first_pass();
        if is_first && round.wall() > self.deadline {
            return Ok(Progress::OutOfTime);
        }
        let limit_ms = keep_ms.max(if is_first { MIN_FIRST_PASS_MS } else { 0 });
        let mut increment = Increment::at(gap.start);
        loop {
            let fetched = self.log.read(increment.offsets.end, FETCH_BYTES).await?;
            increment.add(&fetched, gap.end);
            if self
                .set
                .may_miss_tombstone(&increment, round.now(), limit_ms)
            {
                return Ok(Progress::Broken);
            }
            self.set.may_lack_tombstones |=
                self.set
                    .may_miss_tombstone(&increment, round.now(), keep_ms);
            self.may_lack_values |=
                increment.has_holes && fetched.high_watermark > self.log.bounds.end;
            let is_done = increment.offsets.end >= gap.end;
            let is_late = round.wall() >= self.deadline;
            if is_done || is_late || increment.bytes.len() as u64 >= CHUNK_BYTES {
                if !self.store(&increment).await.at(round.archive)? {
                    return Ok(Progress::Broken);
                }
                increment = Increment::at(increment.offsets.end);
            }
            if is_done {
                return Ok(Progress::ReachedEnd);
            } else if is_late {
                return Ok(Progress::OutOfTime);
            }
        }
    }

    /// Adds a chunk to the set. Returns false if the chunk before it turns out to be damaged.
    async fn store(&mut self, increment: &Increment) -> Result<bool, StoreError> {
        let (set, offsets) = (&mut *self.set, &increment.offsets);
        let position = set.chunks.partition_point(|it| it.start < offsets.start);
        let before = position.checked_sub(1).and_then(|it| set.chunks.get(it));
        let is_small =
            before.is_some_and(|it| it.end == offsets.start && it.size < SMALL_CHUNK_BYTES);
        let replaced = position - usize::from(is_small)..position;
        if !self
            .log
            .replace(&mut set.chunks, replaced, increment)
            .await?
        {
            return Ok(false);
        }
        set.next_offset = set.next_offset.max(offsets.end);
        if increment.has_holes {
            set.compacted_at = self.log.round.now();
        }
        let anchors = self.anchor.iter().chain(&increment.last);
        *self.anchor = anchors.copied().max_by_key(|it| it.last_offset);
        Ok(true)
    }
}

impl Log<'_> {
    /// Rewrites the chunks that have an earlier key pair or format, and merges small ones. An unreadable chunk is removed.
    pub(super) async fn rewrite(
        &self,
        set: &mut ChunkSet,
        deadline: i64,
    ) -> Result<(), StoreError> {
        while self.round.wall() <= deadline {
            let outdated = set
                .chunks
                .iter()
                .position(|it| !self.round.archive.is_current(it));
            let Some(run) = outdated.map(|it| it..it + 1).or_else(|| set.mergeable()) else {
                break;
            };
            let end = set.chunks.get(run.end - 1).map_or(0, |it| it.end);
            self.replace(&mut set.chunks, run, &Increment::at(end))
                .await?;
        }
        Ok(())
    }

    /// Replaces the adjacent chunks at the positions `run` with one that also has `increment`. If one of them is
    /// unreadable, only removes that one, and returns false.
    async fn replace(
        &self,
        chunks: &mut Vec<Chunk>,
        run: Range<usize>,
        increment: &Increment,
    ) -> Result<bool, StoreError> {
        let archive = self.round.archive;
        let (mut offsets, mut bytes) = (increment.offsets.clone(), Vec::new());
        for (position, chunk) in chunks.iter().enumerate().take(run.end).skip(run.start) {
            let stored = match archive.chunk(chunk).await {
                Err(error) if is_unreadable(&error) => {
                    let text = format!(
                        "A chunk of {} is unreadable, and is copied again: {error}",
                        self.name
                    );
                    self.round.report(archive.failure(&error, text));
                    chunks.remove(position);
                    return Ok(false);
                }
                result => result?,
            };
            let start = chunk.start.max(self.bounds.start);
            offsets.start = offsets.start.min(start);
            for batch in any_batches(&stored) {
                let batch = batch.map_err(crate::archive::corrupt)?;
                if batch.header().last_offset().0 >= start {
                    bytes.extend_from_slice(batch.bytes());
                }
            }
        }
        bytes.extend_from_slice(&increment.bytes);
        let chunk = archive
            .put_chunk(self.round.now(), self.key, offsets, &bytes)
            .await?;
        chunks.splice(run, [chunk]);
        Ok(true)
    }
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;

    use ottla_tiering::RemoteSegment;
    use ottla_types::PartitionIndex;

    use super::*;
    use crate::testing::{batch, id};

    fn set(ranges: &[(i64, i64)]) -> ChunkSet {
        let chunk = |&(start, end): &(i64, i64)| Chunk {
            name: start.to_string(),
            start,
            end,
            size: 80,
            checksum: 0,
            key_pair: None,
        };
        ChunkSet {
            read_at: 1000,
            next_offset: ranges.last().unwrap().1,
            full_size: 80,
            chunks: ranges.iter().map(chunk).collect(),
            ..ChunkSet::starting(900)
        }
    }

    /// The increment for `wanted` of a log whose batches have these offsets.
    fn read(wanted: Range<i64>, batches: &[&[i64]]) -> Increment {
        let batches = batches
            .iter()
            .flat_map(|it| batch(&Vec::from_iter(it.iter().map(|it| (*it, 0)))));
        let fetched = Fetched::parse(wanted.start, &Vec::from_iter(batches), 0);
        let mut increment = Increment::at(wanted.start);
        increment.add(&fetched.unwrap().unwrap(), wanted.end);
        increment
    }

    #[test]
    fn a_set_ends_only_if_compaction_has_had_the_time_to_remove_a_tombstone() {
        let set = set(&[(0, 5), (10, 20)]);
        assert!(!set.may_miss_tombstone(&read(20..23, &[&[20, 21], &[22]]), 1100, 100));
        for compacted in [read(20..23, &[&[21]]), read(20..23, &[&[20, 22]])] {
            assert!(set.may_miss_tombstone(&compacted, 1100, 100));
            assert!(!set.may_miss_tombstone(&compacted, 1100, 101));
        }
        assert!(set.may_miss_tombstone(&read(5..10, &[&[9]]), 1100, 200));
    }

    #[test]
    fn an_increment_ends_at_the_cut_also_if_its_last_batch_is_gone() {
        for (end, has_holes) in [(1, false), (2, true)] {
            let increment = read(0..end, &[&[0], &[2]]);
            assert_eq!(
                (increment.offsets, increment.has_holes),
                (0..end, has_holes)
            );
            assert_eq!(increment.bytes, batch(&[(0, 0)]));
        }
    }

    #[test]
    fn a_damaged_batch_is_not_copied() {
        let mut damaged = batch(&[(0, 0)]);
        *damaged.last_mut().unwrap() ^= 1;
        assert!(Fetched::parse(0, &damaged, 1).is_err());
    }

    #[test]
    fn segments_replace_chunks_and_the_rest_is_a_gap() {
        let segment = Arc::new(RemoteSegment::new(
            "t".into(),
            id(1),
            PartitionIndex(0),
            id(2),
        ));
        let segments = [(12, 25), (45, 60)].map(|(start, end)| NamedSegment {
            segment: Arc::clone(&segment),
            start,
            end,
        });
        let mut set = set(&[(0, 10), (10, 20), (20, 30), (30, 40), (40, 50)]);
        let bounds = Bounds {
            start: 12,
            end: 70,
            leader_epoch: 0,
        };
        set.trim(bounds, &segments, &["30".to_owned()].into());
        assert_eq!(
            Vec::from_iter(set.chunks.iter().map(|it| (it.start, it.end))),
            [(25, 30)]
        );
        assert_eq!(set.gaps(&segments, 12..70), [30..45, 60..70]);
    }

    #[test]
    fn only_small_adjacent_chunks_are_merged() {
        let mut set = set(&Vec::from_iter((0..18).map(|it| (it, it + 1))));
        set.chunks[0].size = CHUNK_BYTES / 4;
        assert_eq!(set.mergeable(), Some(1..17));
        set.chunks.remove(9);
        assert_eq!(set.mergeable(), None);
    }

    #[test]
    fn a_set_is_replaced_when_it_is_old_or_has_doubled() {
        let mut set = set(&[(0, 20)]);
        assert!(!set.is_due_for_replacement(set.started_at + SET_AGE_MS));
        assert!(set.is_due_for_replacement(set.started_at + SET_AGE_MS + 1));
        set.chunks[0].size = set.full_size * 2 + GROWTH_BYTES + 1;
        assert!(set.is_due_for_replacement(set.started_at));
    }
}

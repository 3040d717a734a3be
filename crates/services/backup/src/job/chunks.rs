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
    state::{Anchor, Bounds, ChunkSet, NamedSegment},
};

/// The size at which a chunk is closed.
pub(super) const CHUNK_BYTES: u64 = 8 << 20;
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
            chunk.start.max(bounds.start) < chunk.end
                && (lost.is_empty() || !lost.contains(&chunk.label()))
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
                self.store(&increment).await.at(round.archive)?;
                increment = Increment::at(increment.offsets.end);
            }
            if is_done {
                return Ok(Progress::ReachedEnd);
            } else if is_late {
                return Ok(Progress::OutOfTime);
            }
        }
    }

    /// Adds a chunk to the set.
    async fn store(&mut self, increment: &Increment) -> Result<(), StoreError> {
        let (set, offsets) = (&mut *self.set, &increment.offsets);
        let position = set.chunks.partition_point(|it| it.start < offsets.start);
        let stored = self
            .log
            .round
            .packer
            .store(self.log.key, offsets.clone(), &increment.bytes);
        set.chunks.insert(position, stored.await?);
        set.next_offset = set.next_offset.max(offsets.end);
        if increment.has_holes {
            set.compacted_at = self.log.round.now();
        }
        let anchors = self.anchor.iter().chain(&increment.last);
        *self.anchor = anchors.copied().max_by_key(|it| it.last_offset);
        Ok(())
    }
}

/// Appends the batches of `stored` that end at or after the offset `start`.
pub(super) fn append_batches(
    out: &mut Vec<u8>,
    stored: &[u8],
    start: i64,
) -> Result<(), StoreError> {
    for batch in any_batches(stored) {
        let batch = batch.map_err(crate::archive::corrupt)?;
        if batch.header().last_offset().0 >= start {
            out.extend_from_slice(batch.bytes());
        }
    }
    Ok(())
}

impl Log<'_> {
    /// Rewrites the chunks outside of packs that have an earlier key pair or format. An unreadable chunk is removed.
    pub(super) async fn rewrite(
        &self,
        set: &mut ChunkSet,
        deadline: i64,
    ) -> Result<(), StoreError> {
        let (round, archive) = (self.round, self.round.archive);
        while round.wall() <= deadline
            && let Some(position) = set
                .chunks
                .iter()
                .position(|it| it.slot.is_none() && !archive.is_current(it))
        {
            let chunk = &mut set.chunks[position];
            match archive.chunk(chunk).await {
                Err(error) if is_unreadable(&error) => {
                    let text = format!(
                        "A chunk of {} is unreadable, and is copied again: {error}",
                        self.name
                    );
                    round.report(archive.failure(&error, text));
                    set.chunks.remove(position);
                }
                stored => {
                    let (start, mut batches) = (chunk.start.max(self.bounds.start), Vec::new());
                    append_batches(&mut batches, &stored?, start)?;
                    *chunk = round
                        .packer
                        .store(self.key, start..chunk.end, &batches)
                        .await?;
                }
            }
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;

    use ottla_tiering::RemoteSegment;
    use ottla_types::PartitionIndex;

    use super::*;
    use crate::{
        state::Chunk,
        testing::{batch, id},
    };

    fn set(ranges: &[(i64, i64)]) -> ChunkSet {
        let chunk = |&(start, end): &(i64, i64)| Chunk {
            name: start.to_string(),
            slot: None,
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
        let end = batches.concat().last().unwrap() + 1;
        let batches = batches
            .iter()
            .flat_map(|it| batch(&Vec::from_iter(it.iter().map(|it| (*it, 0)))));
        let fetched = Fetched::parse(wanted.start, &Vec::from_iter(batches), end);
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
    fn a_batch_with_a_wrong_base_offset_is_not_copied() {
        let parse = |offsets: &[i64]| {
            let bytes = Vec::from_iter(offsets.iter().flat_map(|it| batch(&[(*it, 0)])));
            Fetched::parse(4, &bytes, 100)
                .map(|it| it.unwrap().batches_from(0).count())
                .ok()
        };
        for offsets in [&[4, 21, 6][..], &[4, 1, 6], &[4, 4], &[4, 133]] {
            assert_eq!(parse(offsets), None, "{offsets:?}");
        }
        assert_eq!(
            parse(&[4, 21]),
            Some(1),
            "only its successor can confirm a batch after a gap"
        );
        assert_eq!((parse(&[21, 22]), parse(&[4, 99])), (Some(2), Some(2)));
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

//! Explains the offsets that no segment has, and rewrites the segment list from the segments.

use std::{collections::BTreeSet, ops::Range};

use super::{Case, Lines, Owner, Plan, Tail, Unread};
use crate::log::segment_list::file::ListEntry;

/// A gap of so many offsets may have made an append begin a segment.
const FAR_GAP: i64 = 1 << 30;

/// The explanation of the offsets between the last batch of a segment and the next segment.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Gap {
    /// No record is missing.
    None,
    /// Compaction has changed the segment since the list was written, and may have merged the listed segments after it.
    Compacted,
    /// Compaction explains the gap, and the segment's line is damaged. It needs a new one, or it would count as never compacted.
    Unlisted,
    /// Records that were durable are missing.
    Missing,
    /// A power cut has taken writes that were not synced, so the log ends here.
    Unsynced,
}

impl Case<'_> {
    /// The plan for files that are all segments, and follow each other.
    pub(super) fn explain_gaps(self) -> Result<Plan, Unread> {
        let (claims, mut plan) = (self.claims, Plan::default());
        plan.synced_end = self.checkpointed_end();
        let mut lines = Lines::new();
        let named = self.named_bases();
        let absent = |range: Range<i64>| {
            Vec::from_iter(
                named
                    .range(range.start..range.end.max(range.start))
                    .copied(),
            )
        };
        let first = self.files.first().map(|it| it.base);
        if let Some(first) = first {
            self.add_missing(&mut plan, &mut lines, &absent(0..first), first);
        } else if claims.outlasts_segments {
            let start = named
                .first()
                .copied()
                .unwrap_or_else(|| self.deleted_before());
            let end = self.known_end(&named);
            if start < end {
                let bases = [vec![start], absent(start + 1..end)].concat();
                self.add_missing(&mut plan, &mut lines, &bases, end);
                (plan.active, plan.lacks_end) = (Some(end), true);
            }
        }
        for (index, file) in self.files.iter().enumerate() {
            self.note_changed(&mut plan, index);
            let next = match self.files.get(index + 1) {
                Some(next) => next.base,
                None if named.last().is_none_or(|it| *it <= file.base) => break,
                // The list is older than the last segment.
                None if named.last() < Some(&self.end_of(index)?) => break,
                None => {
                    plan.lacks_end = true;
                    if claims.owner == Owner::Replica {
                        break;
                    }
                    *plan.active.insert(self.known_end(&named))
                }
            };
            let end = self.end_of(index)?.min(next);
            let mut bases = absent(end.max(file.base + 1)..next);
            let overrun = named
                .range(file.base + 1..end.max(file.base + 1))
                .next_back();
            if end < next && overrun.is_some() && bases.first() != Some(&end) {
                // The file has only the first records of a listed segment.
                bases.insert(0, end);
            }
            let limit = bases.first().copied().unwrap_or(next);
            let gap = self.explain(index, end..limit, overrun.is_some(), plan.synced_end)?;
            match gap {
                Gap::Compacted => self.relist(&mut lines, index, next, gap),
                Gap::Missing if file.len == 0 => bases.insert(0, file.base),
                _ => self.relist(&mut lines, index, limit, gap),
            }
            if gap != Gap::Compacted {
                self.add_missing(&mut plan, &mut lines, &bases, next);
            }
            let is_missing = plan.missing.last().is_some_and(|it| it.end > file.base);
            let cause = if is_missing { Gap::Missing } else { gap };
            if let Some(was_synced) = self.ends_after(index, end..next, cause)? {
                plan.ends_before = Some((next, was_synced));
                plan.missing.retain(|it| it.start < file.base);
                lines.retain(|base, _| *base < file.base);
                break;
            }
        }
        Ok(self.finish(plan, lines))
    }

    fn finish(self, mut plan: Plan, mut lines: Lines) -> Plan {
        let claims = self.claims;
        // The state of the producers after a hole is only in the snapshot there.
        let mut is_leading = true;
        for line in lines.values() {
            is_leading &= line.size == 0
                && self
                    .files
                    .iter()
                    .all(|it| it.base >= line.next || it.len == 0);
            if line.is_short && (is_leading || claims.snapshots.contains(&line.next)) {
                plan.recovers_from = line.next;
            }
            plan.synced_end = plan.synced_end.max(line.next);
        }
        let first = self.files.first().map(|it| it.base);
        let old = claims.list.iter().flat_map(|it| it.values());
        for start in old.filter(|it| it.is_start() && Some(it.base) == first) {
            lines.entry(start.base).or_insert(*start);
        }
        // Without a segment, the list stays as evidence for the owner.
        let is_kept = first.is_none() && plan.active.is_none();
        if !is_kept && claims.list.map_or(!lines.is_empty(), |it| *it != lines) {
            plan.list = Some(lines);
        }
        plan
    }

    /// The base offsets of the segments that the list names.
    fn named_bases(self) -> BTreeSet<i64> {
        let lines = self.claims.list.iter().flat_map(|it| it.values());
        lines.flat_map(|it| [it.base, it.next]).collect()
    }

    fn known_end(self, named: &BTreeSet<i64>) -> i64 {
        let end = self.stored_end().max(named.last().copied());
        end.unwrap_or(0)
    }

    /// The end of the log according to the checkpoints.
    fn checkpointed_end(self) -> i64 {
        let claims = self.claims;
        let (point, committed) = (claims.recovery_point, claims.committed);
        // If the lower checkpoint is of an empty log, it is older than the other one, or was lost.
        if !claims.is_clean || claims.outlasts_segments && point.min(committed) <= claims.log_start
        {
            return point.max(committed);
        }
        // A clean stop stores the end three times, so one damaged checkpoint invents no loss, and neither does a leftover snapshot.
        let is_leftover = claims.has_end
            && point == committed
            && self
                .files
                .iter()
                .any(|it| it.modified_ms > claims.snapshot_ms);
        let snapshot = claims.snapshots.last().filter(|_| !is_leftover);
        point.min(committed).max(snapshot.copied().unwrap_or(0))
    }

    /// The offset before which missing records are no loss.
    fn deleted_before(self) -> i64 {
        self.claims.log_start.max(self.claims.first_epoch_start)
    }

    /// Whether the records of the segment at `base` that are missing before `end` had been deleted.
    fn is_deleted(self, base: i64, end: i64) -> bool {
        // Epochs that were rebuilt after a loss begin after it.
        let is_known =
            self.claims.markers.contains(&base) || self.line(base).is_some_and(|it| it.is_short);
        match is_known {
            true => end <= self.claims.log_start,
            false => end <= self.deleted_before(),
        }
    }

    /// The offset up to which a segment is complete.
    fn end_of(self, index: usize) -> Result<i64, Unread> {
        match self.listed(index) {
            Some(line) => Ok(line.next),
            None => Ok(self.run(index)?.end),
        }
    }

    /// The line whose offsets include `offset`.
    fn line_around(self, offset: i64) -> Option<ListEntry> {
        let (_, line) = self.claims.list?.range(..=offset).next_back()?;
        Some(*line).filter(|it| offset < it.next)
    }

    /// Notes a segment that has come back, or has been replaced by a longer one.
    fn note_changed(self, plan: &mut Plan, index: usize) {
        let file = &self.files[index];
        let has_returned = match self.line_around(file.base) {
            Some(line) if line.is_replacing => false,
            Some(line) if line.base == file.base => line.is_short && file.len > line.size,
            Some(line) => line.is_short && file.len > 0,
            None => file.len > 0 && self.claims.markers.contains(&file.base),
        };
        plan.changed.extend(has_returned.then_some(file.base));
    }

    /// Explains the offsets `gap` after a segment. `has_overrun` says that it has offsets of the next listed segment.
    fn explain(
        self,
        index: usize,
        gap: Range<i64>,
        has_overrun: bool,
        synced_end: i64,
    ) -> Result<Gap, Unread> {
        let (claims, file) = (self.claims, &self.files[index]);
        if self.listed(index).is_some() {
            return Ok(Gap::None);
        }
        let (run, line) = (self.run(index)?, self.line(file.base));
        let is_cut = run.tail == Tail::Cut || run.is_indexed_beyond;
        let may_be_merged = |line: &ListEntry| {
            !line.is_short && (!line.is_compacted || has_overrun || file.len > line.size)
        };
        let is_doubtful = !is_cut && (has_overrun || !gap.is_empty());
        if is_doubtful && line.is_some_and(may_be_merged) && self.shows_compaction(index)? {
            return Ok(Gap::Compacted);
        }
        if gap.is_empty() || self.is_deleted(file.base, gap.end) {
            return Ok(Gap::None);
        }
        let is_marked = file.len == 0 && claims.markers.contains(&file.base);
        if let Some(line) = line {
            let is_missing = match line.is_replacing {
                true => line.is_short || is_marked || is_cut && file.len < line.size,
                false => line.is_short || file.len < line.size || run.tail != Tail::Damaged,
            };
            return Ok(if is_missing { Gap::Missing } else { Gap::None });
        }
        if is_marked {
            return Ok(Gap::Missing);
        }
        if run.tail == Tail::Damaged {
            return Ok(Gap::None);
        }
        // Older or returned segments may stand in the place of a listed one.
        if let Some(line) = self.line_around(file.base).filter(|it| !it.is_replacing)
            && let listed = self.files.partition_point(|it| it.base < line.base)
            && self.listed(listed).is_none()
            && (line.is_short || !self.shows_compaction(index)?)
        {
            return Ok(Gap::Missing);
        }
        // The snapshot at a segment is written after the batches before it are synced.
        let is_trusted = claims.is_clean || gap.start < claims.recovery_point;
        let is_sealed =
            is_trusted || claims.snapshots.contains(&gap.end) || self.line(gap.end).is_some();
        let was_synced = is_sealed || claims.owner == Owner::Sole && gap.start < synced_end;
        let is_uncleaned = self.is_closed_since_list(index, is_trusted);
        Ok(if is_cut && was_synced {
            Gap::Missing
        } else if is_sealed {
            let is_near = gap.end - gap.start < FAR_GAP;
            // Compaction removes the snapshots of the segments that it merges.
            let has_snapshot = claims.snapshots.range(gap).next().is_some();
            match is_uncleaned && is_near && (has_snapshot || !self.whole_run(index)?.is_sparse) {
                true => Gap::Missing,
                false if claims.has_damaged_line && claims.is_compacted => Gap::Unlisted,
                false => Gap::None,
            }
        } else if !is_cut && self.has_lost_its_list(index)? {
            Gap::None
        } else if was_synced {
            Gap::Missing
        } else {
            Gap::Unsynced
        })
    }

    /// Whether a segment was closed after the list was written, so that compaction cannot have changed it.
    fn is_closed_since_list(self, index: usize, is_trusted: bool) -> bool {
        let claims = self.claims;
        let last = claims.list.and_then(|it| {
            it.values()
                .rfind(|it| !it.is_short || it.base <= self.files[index].base)
        });
        // A log that was compacted before it had a list gets one only as far as it is trusted.
        let follows_list = last
            .is_some_and(|it| it.next <= self.files[index].base && (is_trusted || !it.is_start()));
        follows_list && !claims.has_damaged_line
    }

    fn shows_compaction(self, index: usize) -> Result<bool, Unread> {
        Ok(self.claims.is_compacted && self.whole_run(index)?.is_sparse)
    }

    /// Whether the log is the only copy, was compacted up to this segment, and has no list that would tell its gaps from lost writes.
    fn has_lost_its_list(self, index: usize) -> Result<bool, Unread> {
        if self.claims.list.is_none() && self.claims.owner != Owner::Replica {
            for earlier in (0..=index).rev() {
                if self.shows_compaction(earlier)? {
                    return Ok(true);
                }
            }
        }
        Ok(false)
    }

    /// Whether the log ends at the offsets `gap` after a segment, and then whether the later segments were durable. A replica ends
    /// where it cannot rebuild its epochs and producers, since the other replicas have the batches.
    fn ends_after(self, index: usize, gap: Range<i64>, cause: Gap) -> Result<Option<bool>, Unread> {
        let claims = self.claims;
        let is_lost = match cause {
            Gap::Unsynced => return Ok(Some(false)),
            _ if claims.owner != Owner::Replica || gap.is_empty() => false,
            Gap::Missing => {
                let is_leading = self.files[..=index].iter().all(|it| it.len == 0);
                !is_leading && !self.has_snapshot_from(gap.end)?
            }
            Gap::None | Gap::Compacted | Gap::Unlisted => {
                !claims.is_clean
                    && claims.recovery_point < gap.end
                    && !claims.is_compacted
                    && self.line(self.files[index].base).is_none()
                    && gap.end - gap.start < FAR_GAP
                    && self.deleted_before() < gap.end
                    && self.run(index)?.tail != Tail::Damaged
            }
        };
        Ok(is_lost.then_some(true))
    }

    /// Whether recovery will take the state of the producers from a snapshot at or after `offset`.
    fn has_snapshot_from(self, offset: i64) -> Result<bool, Unread> {
        let (claims, last) = (self.claims, self.files.len() - 1);
        let trusted = if claims.is_clean {
            i64::MAX
        } else {
            claims.recovery_point.max(offset)
        };
        Ok(match claims.snapshots.range(offset..=trusted).next() {
            Some(&at) => at <= self.files[last].base || at <= self.run(last)?.end,
            None => false,
        })
    }

    /// Gives a segment that has a line or a hole the line that describes its file, which is followed by the segment at `next`.
    fn relist(self, lines: &mut Lines, index: usize, next: i64, gap: Gap) {
        let file = &self.files[index];
        // The line of a replacement that was undone stands for all its segments.
        let old = self
            .line(file.base)
            .copied()
            .or_else(|| self.line_around(file.base).filter(|it| it.is_replacing));
        let line = match (self.listed(index), old) {
            (Some(listed), _) => ListEntry { next, ..*listed },
            (None, None) if !matches!(gap, Gap::Missing | Gap::Unlisted) => return,
            (None, old) => ListEntry {
                next,
                size: file.len,
                is_compacted: matches!(gap, Gap::Compacted | Gap::Unlisted)
                    || old.is_some_and(|it| {
                        it.is_compacted && (file.len <= it.size || it.is_replacing)
                    }),
                is_short: gap == Gap::Missing
                    || old.is_some_and(|it| it.is_short && it.size == file.len && file.len > 0),
                ..ListEntry::start(file.base)
            },
        };
        lines.insert(file.base, line);
    }

    /// Plans the placeholders of the segments at `bases`, which have no batches and are followed by the segment at `next`.
    fn add_missing(self, plan: &mut Plan, lines: &mut Lines, bases: &[i64], next: i64) {
        let ends = bases.iter().skip(1).chain([&next]);
        for (&base, &end) in bases.iter().zip(ends) {
            let line = self.line(base);
            let was_empty = line.is_some_and(|it| it.size == 0 && !it.is_short);
            if was_empty || self.is_deleted(base, end) {
                continue;
            }
            let line = ListEntry {
                next: end,
                is_short: true,
                is_compacted: line.is_some_and(|it| it.is_compacted),
                ..ListEntry::start(base)
            };
            lines.insert(base, line);
            plan.missing.push(base..end);
        }
    }
}

//! Translation of a group's offset on a source partition into an offset on its remote partition.
//!
//! T1  a checkpoint never lies after the copy of a record that the group has not read
//! T2  a checkpoint goes back only if the previous one may break T1: the group has rewound, or the target has lost records
//! T3  the memory for a partition is bounded
//!
//! Offsets between two syncs are not interpolated, because compaction, aborted transactions and transaction markers
//! leave different gaps on the two sides.

#[cfg(test)]
mod tests;

use std::ops::RangeInclusive;

use crate::format::RemoteId;

/// The most syncs that are kept for a partition.
const MOST_SYNCS: usize = 64;

/// An offset on the source, and one on the target.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Pair {
    pub(super) upstream: i64,
    pub(super) downstream: i64,
}

/// The latest checkpoint of a group for a partition.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Latest {
    pub(super) pair: Pair,
    remote_id: RemoteId,
    /// The value of [`Syncs::setbacks`] when the checkpoint was last verified.
    setbacks: u64,
}

impl Latest {
    /// A checkpoint that was read from the checkpoints topic.
    pub(super) const fn stored(pair: Pair, remote_id: RemoteId) -> Self {
        Self {
            pair,
            remote_id,
            setbacks: 0,
        }
    }

    /// Whether both have the same record in the checkpoints topic.
    pub(super) fn has_record_of(&self, other: &Self) -> bool {
        (self.pair, self.remote_id) == (other.pair, other.remote_id)
    }
}

/// The offsets at which a consumer can be, on both sides.
#[derive(Clone, Debug)]
pub(super) struct Bounds {
    pub(super) source_end: i64,
    pub(super) target: RangeInclusive<i64>,
    /// The id of the remote topic, read before `target`.
    pub(super) remote_id: RemoteId,
}

/// A selection of the offset syncs of one partition: dense near the latest, sparse further back.
#[derive(Debug, Default)]
pub(super) struct Syncs {
    /// Ascending in both offsets.
    pairs: Vec<Pair>,
    /// The id of the remote topic in the last sync that had one.
    remote_id: RemoteId,
    /// The number of times that the downstream offset has gone back.
    setbacks: u64,
    /// The lowest offset to which it has gone back.
    lowest_setback: Option<i64>,
}

impl Syncs {
    /// Adds the next sync from the topic.
    pub(super) fn add(&mut self, sync: Pair, remote_id: RemoteId) {
        let is_recreated = self.remote_id.conflicts_with(remote_id);
        if remote_id.is_known() {
            self.remote_id = remote_id;
        }
        match self.pairs.last() {
            _ if is_recreated => self.set_back(0),
            Some(last) if *last == sync => return,
            // Either the target has lost records, or the sync comes late from a previous owner of the partition.
            // The two look alike, and after a loss all earlier syncs are wrong.
            Some(last) if sync.downstream <= last.downstream => self.set_back(sync.downstream),
            _ => {}
        }
        // The upstream offset goes back if the source topic was recreated or truncated, or if records are copied again.
        let kept = self.pairs.partition_point(|it| it.upstream < sync.upstream);
        self.pairs.truncate(kept);
        if self.pairs.len() == MOST_SYNCS {
            self.thin(sync.upstream);
        }
        self.pairs.push(sync);
    }

    /// Discards all syncs, because the target may have lost its records from `downstream` on.
    fn set_back(&mut self, downstream: i64) {
        self.pairs.clear();
        self.setbacks += 1;
        let lowest = self.lowest_setback.get_or_insert(downstream);
        *lowest = downstream.min(*lowest);
    }

    /// Removes the sync whose absence repeats the fewest records, relative to the lag of a group that would need it.
    /// The first and the last stay.
    fn thin(&mut self, head: i64) {
        let costs = self.pairs.array_windows().map(|[before, _, after]| {
            (after.upstream - before.upstream) as f64 / (head - after.upstream) as f64
        });
        if let Some((index, _)) = costs.enumerate().min_by(|a, b| a.1.total_cmp(&b.1)) {
            self.pairs.remove(index + 1);
        }
    }

    /// The translation by the nearest sync at or before `offset`.
    fn translate(&self, offset: i64) -> Option<i64> {
        let sync = self.pairs.iter().rfind(|it| it.upstream <= offset)?;
        let step = i64::from(sync.upstream < offset);
        Some(sync.downstream.saturating_add(step))
    }

    /// Whether the syncs give no reason to doubt T1 for `latest`.
    fn confirm(&self, latest: Latest) -> bool {
        let Pair {
            upstream,
            downstream,
        } = latest.pair;
        let may_be_lost = latest.setbacks != self.setbacks
            && self.lowest_setback.is_some_and(|it| it < downstream);
        let unread = self.pairs.iter().find(|it| it.upstream >= upstream);
        !may_be_lost && unread.is_none_or(|it| it.downstream >= downstream)
    }

    /// The checkpoint for a group that has committed `offset`. It must be written unless it has the record of `latest`.
    ///
    /// The syncs must have been read before `offset`, and `bounds` after it. Otherwise an offset in a deleted topic could
    /// meet the syncs of its successor.
    pub(super) fn checkpoint(
        &self,
        latest: Option<Latest>,
        offset: i64,
        bounds: &Bounds,
    ) -> Option<Latest> {
        let (start, end) = (*bounds.target.start(), *bounds.target.end());
        if latest.is_none() && self.pairs.is_empty() && offset > 0 {
            // The first sync is yet to come.
            return None;
        }
        let is_current = |id: RemoteId| !id.conflicts_with(bounds.remote_id);
        // An offset beyond the end is left over from a deleted or truncated log, and says nothing about this one.
        let translated = self
            .translate(offset)
            .filter(|_| offset <= bounds.source_end && is_current(self.remote_id));
        // Without a usable sync, the start of the partition is the only safe place. An offset outside the partition, or
        // none at all, would leave the choice to `auto.offset.reset`, whose default skips everything.
        let downstream = translated
            .filter(|it| *it <= end)
            .unwrap_or(start)
            .max(start);
        let is_kept = |it: &Latest| {
            is_current(it.remote_id)
                && it.pair.upstream <= offset
                && (downstream..=end).contains(&it.pair.downstream)
                && self.confirm(*it)
        };
        let fresh = Pair {
            upstream: offset,
            downstream,
        };
        Some(Latest {
            pair: latest.filter(is_kept).map_or(fresh, |it| it.pair),
            remote_id: bounds.remote_id,
            setbacks: self.setbacks,
        })
    }
}

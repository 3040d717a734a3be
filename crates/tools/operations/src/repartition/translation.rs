//! [`Translation`]: a group's offsets in the copy. No I/O.
//!
//! In each new partition, the group continues at the first record that it has not consumed. So it skips none, and repeats
//! the consumed records after that one.

use std::collections::{BTreeMap, btree_map::Entry};

use super::{index_of, ranges::Range};

/// The old offset, the new partition and the timestamp of each record of a range.
pub(super) type Placements = Vec<(i64, u32, i64)>;

/// The translation of one group, over the ranges that were added so far.
#[derive(Debug)]
pub(super) struct Translation {
    /// The group's offset in each old partition.
    consumed: Vec<i64>,
    /// The offset of the first record that it has not consumed, in the new partitions that have one.
    first_unread: BTreeMap<u32, i64>,
    pub(super) unread: u64,
    pub(super) repeats: u64,
    /// The earliest timestamp of the records that it has not consumed.
    pub(super) oldest_unread: Option<i64>,
}

impl Translation {
    pub(super) const fn new(consumed: Vec<i64>) -> Self {
        Self {
            consumed,
            first_unread: BTreeMap::new(),
            unread: 0,
            repeats: 0,
            oldest_unread: None,
        }
    }

    fn offset_in(&self, range: &Range) -> i64 {
        let offset = self.consumed.get(index_of(range.partition));
        offset.copied().unwrap_or(0)
    }

    /// Whether the group has consumed only a part of `range`. [`Self::add`] then needs its placements.
    pub(super) fn splits(&self, range: &Range) -> bool {
        (range.from + 1..range.to).contains(&self.offset_in(range))
    }

    /// Adds the next range, before which the new partitions had the end offsets `ends`.
    pub(super) fn add(&mut self, range: &Range, ends: &[i64], placements: &Placements) {
        let offset = self.offset_in(range);
        if offset >= range.to && self.first_unread.is_empty() {
            return;
        }
        let mut partly = BTreeMap::<u32, u32>::new();
        let mut oldest = range.times.map(|it| it.0).filter(|_| offset <= range.from);
        if self.splits(range) {
            let (consumed, unread) =
                placements.split_at(placements.partition_point(|it| it.0 < offset));
            for (_, target, _) in consumed {
                *partly.entry(*target).or_default() += 1;
            }
            oldest = unread.iter().map(|it| it.2).filter(|it| *it >= 0).min();
        }
        self.oldest_unread = self.oldest_unread.into_iter().chain(oldest).min();
        for &(target, count) in &range.counts {
            let consumed = match offset >= range.to {
                true => count,
                false => partly.get(&target).copied().unwrap_or(0),
            };
            match self.first_unread.entry(target) {
                Entry::Occupied(_) => self.repeats += u64::from(consumed),
                Entry::Vacant(first) if consumed < count => {
                    let end = ends.get(index_of(target)).copied().unwrap_or(0);
                    first.insert(end + i64::from(consumed));
                }
                Entry::Vacant(_) => {}
            }
            self.unread += u64::from(count.saturating_sub(consumed));
        }
    }

    /// The group's offset in each new partition, if those end at `ends`.
    pub(super) fn offsets(&self, ends: &[i64]) -> Vec<i64> {
        let each = (0..).zip(ends);
        each.map(|(index, end)| *self.first_unread.get(&index).unwrap_or(end))
            .collect()
    }
}

#[cfg(test)]
mod tests {
    use ottla_types::{Saturate, SplitMix64};

    use super::*;

    /// Compares with a list of all records, for random ranges with gaps and random offsets.
    #[test]
    fn a_group_skips_nothing_and_repeats_what_is_counted() {
        for seed in 0..500 {
            let mut random = SplitMix64::new(seed);
            let mut below = |limit: u32| u32::try_from(random.next() % u64::from(limit)).unwrap();
            let (old, new) = (1 + below(4), 1 + below(5));
            let consumed = Vec::from_iter((0..old).map(|_| i64::from(below(30))));
            let mut translation = Translation::new(consumed.clone());
            let mut next = vec![0; old.saturate()];
            // Whether the group has consumed each record of each new partition.
            let mut copy = vec![Vec::new(); new.saturate()];
            for _ in 0..below(12) {
                let partition = below(old);
                let source: usize = partition.saturate();
                let (from, to) = (next[source], next[source] + 1 + i64::from(below(12)));
                next[source] = to;
                let placed = (from..to).map(|it| (it, below(new + 1), 0));
                let placements = Vec::from_iter(placed.filter(|it| it.1 < new));
                let ends = Vec::from_iter(copy.iter().map(|it| it.len().saturate()));
                let mut counts = BTreeMap::new();
                for &(offset, target, _) in &placements {
                    *counts.entry(target).or_default() += 1;
                    copy[index_of(target)].push(offset < consumed[source]);
                }
                let range = Range {
                    partition,
                    from,
                    to,
                    epoch: None,
                    times: None,
                    bytes: 0,
                    counts: counts.into_iter().collect(),
                };
                translation.add(&range, &ends, &placements);
            }
            let ends = Vec::from_iter(copy.iter().map(|it| it.len().saturate()));
            let (mut repeats, mut unread) = (0, 0);
            for (records, offset) in copy.iter().zip(translation.offsets(&ends)) {
                let (passed, ahead) = records.split_at(offset.saturate());
                assert!(passed.iter().all(|it| *it), "seed {seed}");
                assert_ne!(ahead.first(), Some(&true), "seed {seed}");
                repeats += ahead.iter().filter(|it| **it).count() as u64;
                unread += ahead.iter().filter(|it| !**it).count() as u64;
            }
            assert_eq!((translation.repeats, translation.unread), (repeats, unread));
        }
    }
}

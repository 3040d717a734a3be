//! The index of the current replicas found at the start whose logs are not opened yet.
//!
//! There may be a hundred thousand, and nearly all are opened one by one during the start. A single list without
//! paths keeps that small, and its memory is freed as a whole after the last one.

use std::collections::BTreeMap;

use ottla_types::TopicPartition;

/// The partitions found at the start, with the indexes of their log directories.
#[derive(Debug, Default)]
pub(super) struct UnclaimedIndex {
    /// Sorted by partition. The index is `None` once the replica was taken.
    listed: Vec<(TopicPartition, Option<usize>)>,
    /// How many of them were not taken.
    left: usize,
    /// Replicas that were taken and put back, since their logs failed to open.
    returned: BTreeMap<TopicPartition, Vec<usize>>,
}

impl UnclaimedIndex {
    /// Adds the replicas found in one log directory.
    pub(super) fn list(&mut self, found: impl IntoIterator<Item = (TopicPartition, usize)>) {
        let found = found.into_iter();
        self.listed
            .extend(found.map(|(name, dir_index)| (name, Some(dir_index))));
        self.listed.sort_unstable();
        self.left = self.listed.len();
    }

    /// Index of the first log directory that has the partition.
    pub(super) fn index_of(&self, name: &TopicPartition) -> Option<usize> {
        let first = self.listed.partition_point(|(listed, _)| listed < name);
        let same = self.listed.iter().skip(first);
        let mut same = same.take_while(|(listed, _)| listed == name);
        let returned = self.returned.get(name);
        let returned = returned.and_then(|dir_indexes| dir_indexes.first());
        returned
            .copied()
            .or_else(|| same.find_map(|(_, dir_index)| *dir_index))
    }

    /// Whether the log directory with this index has replicas that were not taken.
    pub(super) fn has_any_in(&self, dir_index: usize) -> bool {
        let mut listed = self.listed.iter();
        listed.any(|(_, at)| *at == Some(dir_index))
            || self.returned.values().flatten().any(|at| *at == dir_index)
    }

    /// Takes all replicas of a partition. Returns the indexes of their log directories.
    pub(super) fn take(&mut self, name: &TopicPartition) -> Vec<usize> {
        let mut dir_indexes = self.returned.remove(name).unwrap_or_default();
        let first = self.listed.partition_point(|(listed, _)| listed < name);
        let same = self.listed.iter_mut().skip(first);
        for (_, dir_index) in same.take_while(|(listed, _)| listed == name) {
            if let Some(dir_index) = dir_index.take() {
                dir_indexes.push(dir_index);
                self.left -= 1;
            }
        }
        if self.left == 0 {
            self.listed = Vec::new();
        }
        dir_indexes
    }

    /// Puts back a replica whose log failed to open.
    pub(super) fn put_back(&mut self, name: TopicPartition, dir_index: usize) {
        self.returned.entry(name).or_default().push(dir_index);
    }

    /// Takes all replicas.
    pub(super) fn take_all(&mut self) -> Vec<(TopicPartition, usize)> {
        let Self {
            listed, returned, ..
        } = std::mem::take(self);
        let listed = listed.into_iter();
        let listed = listed.filter_map(|(name, dir_index)| Some((name, dir_index?)));
        let returned = returned.into_iter();
        let returned = returned.flat_map(|(name, dir_indexes)| {
            let with_name = move |dir_index| (name.clone(), dir_index);
            dir_indexes.into_iter().map(with_name)
        });
        listed.chain(returned).collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_is_taken_once() {
        let name = |index: i32| TopicPartition::new("t", index);
        let mut index = UnclaimedIndex::default();
        index.list([(name(2), 0), (name(3), 0)]);
        index.list([(name(1), 1), (name(2), 1)]);
        assert_eq!(index.index_of(&name(2)), Some(0));
        assert_eq!(index.take(&name(2)), [0, 1]);
        assert!(index.take(&name(2)).is_empty());
        assert!(index.take(&name(4)).is_empty());
        assert_eq!(index.index_of(&name(2)), None);
        index.put_back(name(2), 1);
        assert_eq!(index.index_of(&name(2)), Some(1));
        assert_eq!(index.take(&name(1)), [1]);
        assert_eq!(index.take_all(), [(name(3), 0), (name(2), 1)]);
        assert_eq!(index.take_all(), []);
        index.put_back(name(1), 0);
        assert_eq!(index.take(&name(1)), [0]);
    }
}

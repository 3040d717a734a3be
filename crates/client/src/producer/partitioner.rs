//! The choice of a partition for each record.

use ottla_protocol::{broker::hash::key_hash, hash::murmur2};
use ottla_types::{Saturate, repartition::Partitioner};

use crate::clock;

/// The partition for records with `key`, in a topic with `count` partitions. It is the same that
/// Apache's clients choose.
#[must_use]
pub fn partition_for_key(key: &[u8], count: usize) -> usize {
    let positive: usize = (murmur2(key) & i32::MAX).saturate();
    positive % count.max(1)
}

/// Like [`partition_for_key`], in a topic that may have a partitioner of its own. `None` if that leaves the choice open.
pub(crate) fn home_of_key(
    partitioner: Option<Partitioner>,
    key: &[u8],
    count: usize,
) -> Option<usize> {
    let hash: usize = key_hash(partitioner.unwrap_or(Partitioner::Murmur2), Some(key))?.saturate();
    Some(hash % count.max(1))
}

/// Chooses partitions for records without a key: a random one, until it has got as many bytes as a
/// batch holds, then another.
///
/// Spec: KIP-480, KIP-794.
#[derive(Debug, Default)]
pub(super) struct Sticky {
    partition: Option<usize>,
    bytes: usize,
}

impl Sticky {
    /// The partition for the next record: one of `available`, those with a leader, or any of the
    /// `count` partitions if there are none.
    pub(super) fn choose(&mut self, available: &[usize], count: usize, batch_size: usize) -> usize {
        if let Some(partition) = self.partition
            && self.bytes < batch_size
            && partition < count
        {
            return partition;
        }
        let partition = match available.get(clock::random_below(available.len())) {
            Some(partition) => *partition,
            None => clock::random_below(count),
        };
        self.partition = Some(partition);
        self.bytes = 0;
        partition
    }

    /// Counts the bytes that went to the current partition.
    pub(super) fn add(&mut self, bytes: usize) {
        self.bytes = self.bytes.saturating_add(bytes);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn key_hashes_are_those_of_apaches_clients() {
        let signed = |key: &[u8]| murmur2(key);
        assert_eq!(signed(b"21"), -973_932_308);
        assert_eq!(signed(b"foobar"), -790_332_482);
        assert_eq!(signed(b"a-little-bit-long-string"), -985_981_536);
        assert_eq!(signed(b"a-little-bit-longer-string"), -1_486_304_829);
        assert_eq!(
            signed(b"lkjh234lh9fiuh90y23oiuhsafujhadof229phr9h19h89h8"),
            -58_897_971
        );
        assert_eq!(signed(b"abc"), 479_470_107);
    }

    #[test]
    fn records_without_a_key_change_the_partition_after_each_batch() {
        let mut sticky = Sticky::default();
        let first = sticky.choose(&[0, 1, 2], 3, 100);
        sticky.add(99);
        assert_eq!(sticky.choose(&[0, 1, 2], 3, 100), first);
        sticky.add(1);
        assert_eq!(sticky.choose(&[7], 8, 100), 7);
    }
}

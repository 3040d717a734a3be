//! The iteration order of a Java `HashMap`, in which some tools print.

use ottla_types::{
    TopicPartition,
    java::{bucket_index, string_hash},
};

/// The capacity of `new HashMap<>()`.
const DEFAULT_CAPACITY: usize = 16;
/// A map with fewer buckets grows when one of them gets more than [`LONGEST_LIST`] keys.
const FEW_BUCKETS: usize = 64;
const LONGEST_LIST: usize = 8;

/// The keys of a `HashMap`. Buckets are lists here; in Java a bucket with more than eight keys may become a
/// tree, which is not imitated.
#[derive(Clone, Debug)]
pub(crate) struct JavaMap<K> {
    buckets: Vec<Vec<(i32, K)>>,
    len: usize,
}

impl<K: PartialEq> JavaMap<K> {
    /// `new HashMap<>(capacity)`.
    pub(crate) fn with_capacity(capacity: usize) -> Self {
        Self {
            buckets: empty(capacity.max(1).next_power_of_two()),
            len: 0,
        }
    }

    /// `new HashMap<>()` filled by `putAll` of a map with `count` keys.
    pub(crate) fn for_all_of(count: usize) -> Self {
        // count / 0.75 + 1, truncated
        Self::with_capacity(count.saturating_mul(4) / 3 + 1)
    }

    /// `put`, by the key's `hashCode`.
    pub(crate) fn put(&mut self, hash: i32, key: K) {
        let index = bucket_index(hash, self.buckets.len());
        let Some(bucket) = self.buckets.get_mut(index) else {
            return;
        };
        if bucket.iter().any(|(_, other)| *other == key) {
            return;
        }
        bucket.push((hash, key));
        self.len += 1;
        if bucket.len() > LONGEST_LIST && self.buckets.len() < FEW_BUCKETS {
            self.grow();
        }
        if self.len > self.buckets.len() * 3 / 4 {
            self.grow();
        }
    }

    /// Keys in iteration order.
    pub(crate) fn into_keys(self) -> impl Iterator<Item = K> {
        self.buckets.into_iter().flatten().map(|(_, key)| key)
    }

    fn grow(&mut self) {
        let size = self.buckets.len() * 2;
        let old = std::mem::replace(&mut self.buckets, empty(size));
        for (hash, key) in old.into_iter().flatten() {
            if let Some(bucket) = self.buckets.get_mut(bucket_index(hash, size)) {
                bucket.push((hash, key));
            }
        }
    }
}

impl<K: AsRef<str> + PartialEq> JavaMap<K> {
    /// Puts `names`, and returns the keys in iteration order.
    pub(crate) fn order(mut self, names: impl IntoIterator<Item = K>) -> Vec<K> {
        for name in names {
            self.put(string_hash(name.as_ref()), name);
        }
        self.into_keys().collect()
    }
}

/// The distinct `names` in the order of a `new HashMap<>()`.
pub(crate) fn name_order<K: AsRef<str> + PartialEq>(names: impl IntoIterator<Item = K>) -> Vec<K> {
    JavaMap::with_capacity(DEFAULT_CAPACITY).order(names)
}

/// The distinct `partitions` in the order of a `new HashMap<>()`.
pub(crate) fn partition_order(
    partitions: impl IntoIterator<Item = TopicPartition>,
) -> Vec<TopicPartition> {
    let mut map = JavaMap::with_capacity(DEFAULT_CAPACITY);
    for partition in partitions {
        let index = partition.partition.0.wrapping_add(31).wrapping_mul(31);
        map.put(index.wrapping_add(string_hash(&partition.topic)), partition);
    }
    map.into_keys().collect()
}

fn empty<K>(size: usize) -> Vec<Vec<(i32, K)>> {
    std::iter::repeat_with(Vec::new).take(size).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn order(names: &[&'static str]) -> Vec<&'static str> {
        JavaMap::for_all_of(names.len()).order(names.iter().copied())
    }

    #[test]
    fn orders_seen_in_apaches_tools() {
        assert_eq!(
            order(&[
                "alpha", "assigned", "beta", "equals", "gamma", "max", "my_topic"
            ]),
            [
                "max", "alpha", "equals", "my_topic", "assigned", "beta", "gamma"
            ]
        );
        assert_eq!(order(&["alpha", "beta"]), ["beta", "alpha"]);
        let partition = |index| TopicPartition::new("t3", index);
        assert_eq!(
            partition_order([0, 1, 2].map(partition)),
            [0, 2, 1].map(partition)
        );
    }
}

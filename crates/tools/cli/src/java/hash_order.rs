//! Brokers, topics and partitions in the order of a Java `HashSet`, in which Apache Kafka's tools print them.

use std::{collections::BTreeSet, fmt::Display, sync::Arc};

use ottla_types::{TopicPartition, java::string_hash};

use crate::java::java_map::JavaMap;

/// A value with Java's `hashCode`.
pub(crate) trait JavaHash: PartialEq {
    fn java_hash(&self) -> i32;
}

impl JavaHash for i32 {
    fn java_hash(&self) -> i32 {
        *self
    }
}

impl JavaHash for Arc<str> {
    fn java_hash(&self) -> i32 {
        string_hash(self)
    }
}

impl JavaHash for TopicPartition {
    fn java_hash(&self) -> i32 {
        let partition = self.partition.0.wrapping_add(31).wrapping_mul(31);
        partition.wrapping_add(string_hash(&self.topic))
    }
}

/// The distinct `values`, in the order of a `new HashSet<>()` to which they were added one by one.
pub(crate) fn hash_set<T: JavaHash>(values: impl IntoIterator<Item = T>) -> Vec<T> {
    let mut set = JavaMap::with_capacity(16);
    for value in values {
        set.put(value.java_hash(), value);
    }
    set.into_keys().collect()
}

/// The values that occur more than once, as a [`hash_set`].
pub(crate) fn duplicates<T: JavaHash + Ord>(
    values: impl IntoIterator<Item = T, IntoIter: Clone>,
) -> Vec<T> {
    let values = values.into_iter();
    let mut seen = BTreeSet::new();
    let pairs = values.clone().zip(values);
    hash_set(pairs.filter_map(|(copy, value)| (!seen.insert(copy)).then_some(value)))
}

/// `values` with `separator` between them.
pub(crate) fn joined<T: Display>(values: impl IntoIterator<Item = T>, separator: &str) -> String {
    let texts: Vec<_> = values.into_iter().map(|value| value.to_string()).collect();
    texts.join(separator)
}

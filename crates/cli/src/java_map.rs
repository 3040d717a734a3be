//! The iteration order of a Java `HashMap`, in which some tools print.

use ottla_types::java::bucket_index;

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

fn empty<K>(size: usize) -> Vec<Vec<(i32, K)>> {
    std::iter::repeat_with(Vec::new).take(size).collect()
}

#[cfg(test)]
mod tests {
    use ottla_types::java::string_hash;

    use super::*;

    fn order(names: &[&'static str]) -> Vec<&'static str> {
        let mut map = JavaMap::for_all_of(names.len());
        for name in names {
            map.put(string_hash(name), *name);
        }
        map.into_keys().collect()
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
    }
}

//! A hash map whose clones share the shards that neither has changed.
//!
//! A clone takes constant time, and a change copies one of 256 shards. A lookup hashes its key once, and follows one
//! pointer more than in a plain hash map.

use std::{
    borrow::Borrow,
    hash::{BuildHasher, Hash},
    sync::Arc,
};

use foldhash::fast::FixedState;
use hashbrown::HashTable;

const SHARDS: usize = 1 << u8::BITS;

/// `None` until the first insertion.
type Shard<K, V> = Option<Arc<HashTable<(K, V)>>>;

#[derive(Clone, Debug)]
pub(super) struct ShardedMap<K, V> {
    hasher: FixedState,
    shards: [Shard<K, V>; SHARDS],
}

impl<K: Hash + Eq + Clone, V: Clone> ShardedMap<K, V> {
    pub(super) const fn new(seed: u64) -> Self {
        Self {
            hasher: FixedState::with_seed(seed),
            shards: [const { None }; SHARDS],
        }
    }

    pub(super) fn get<Q: Hash + Eq + ?Sized>(&self, key: &Q) -> Option<&V>
    where
        K: Borrow<Q>,
    {
        let hash = self.hasher.hash_one(key);
        let shard = self.shards[shard_index(hash)].as_ref()?;
        let (_, value) = shard.find(hash, |(other, _)| other.borrow() == key)?;
        Some(value)
    }

    pub(super) fn values(&self) -> impl Iterator<Item = &V> {
        let entries = self.shards.iter().flatten().flat_map(|shard| shard.iter());
        entries.map(|(_, value)| value)
    }

    /// Adds an entry, or replaces the one of its key.
    pub(super) fn insert(&mut self, key: K, value: V) {
        let hash = self.hasher.hash_one(&key);
        let shard = Arc::make_mut(self.shards[shard_index(hash)].get_or_insert_default());
        let rehash = |(other, _): &(K, V)| self.hasher.hash_one(other);
        let entry = shard.entry(hash, |(other, _)| *other == key, rehash);
        entry.insert((key, value));
    }

    pub(super) fn remove<Q: Hash + Eq + ?Sized>(&mut self, key: &Q) -> Option<V>
    where
        K: Borrow<Q>,
    {
        let hash = self.hasher.hash_one(key);
        let shard = Arc::make_mut(self.shards[shard_index(hash)].as_mut()?);
        let entry = shard.find_entry(hash, |(other, _)| other.borrow() == key);
        let ((_, value), _) = entry.ok()?.remove();
        Some(value)
    }
}

/// Takes a byte from the middle of the hash, since a table uses its lowest and highest bits.
fn shard_index(hash: u64) -> usize {
    usize::from(hash.to_le_bytes()[4])
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_change_copies_one_shard_and_leaves_clones_unchanged() {
        let mut map = ShardedMap::new(1);
        (0..2000).for_each(|key| map.insert(key, key));
        let old = map.clone();
        map.insert(7, -7);
        let pairs = map.shards.iter().flatten().zip(old.shards.iter().flatten());
        assert_eq!(pairs.filter(|(a, b)| !Arc::ptr_eq(a, b)).count(), 1);
        assert_eq!((map.remove(&8), map.remove(&8)), (Some(8), None));
        assert_eq!((map.get(&7), map.values().count()), (Some(&-7), 1999));
        assert!((0..2000).all(|key| old.get(&key) == Some(&key)));
    }
}

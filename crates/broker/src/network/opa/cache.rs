//! The decisions of OPA. A full cache drops the key that it has held longest.

use std::{
    collections::{BTreeMap, VecDeque},
    time::Duration,
};

use ottla_types::Mono;

pub(super) type Key = [u8; 32];

/// The most keys for which memory is reserved before they are needed.
const MAX_RESERVED: usize = 1 << 20;

#[derive(Debug)]
pub(super) struct Cache {
    /// Whether each action is allowed, and the time of that decision.
    decisions: BTreeMap<Key, (bool, Mono)>,
    /// The keys of `decisions`, oldest first.
    order: VecDeque<Key>,
    max_size: usize,
    lifetime: Duration,
}

impl Cache {
    pub(super) fn new(capacity: usize, max_size: usize, lifetime: Duration) -> Self {
        Self {
            decisions: BTreeMap::new(),
            order: VecDeque::with_capacity(capacity.min(max_size).min(MAX_RESERVED)),
            max_size,
            lifetime,
        }
    }

    pub(super) fn get(&self, key: &Key, now: Mono) -> Option<bool> {
        let (is_allowed, decided_at) = *self.decisions.get(key)?;
        (now.since(decided_at) < self.lifetime).then_some(is_allowed)
    }

    pub(super) fn insert(&mut self, key: Key, is_allowed: bool, now: Mono) {
        if self.decisions.insert(key, (is_allowed, now)).is_none() {
            self.order.push_back(key);
        }
        if self.order.len() > self.max_size
            && let Some(oldest) = self.order.pop_front()
        {
            self.decisions.remove(&oldest);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_decision_lasts_until_it_expires_or_the_cache_is_full() {
        let mut cache = Cache::new(0, 2, Duration::from_millis(10));
        let known = |cache: &Cache, ms| [0, 1, 2].map(|it| cache.get(&[it; 32], Mono::from_ms(ms)));
        cache.insert([0; 32], true, Mono::from_ms(0));
        cache.insert([1; 32], true, Mono::from_ms(1));
        cache.insert([1; 32], false, Mono::from_ms(5));
        assert_eq!(known(&cache, 9), [Some(true), Some(false), None]);
        assert_eq!(known(&cache, 10), [None, Some(false), None]);
        cache.insert([2; 32], true, Mono::from_ms(6));
        assert_eq!(known(&cache, 6), [None, Some(false), Some(true)]);
    }
}

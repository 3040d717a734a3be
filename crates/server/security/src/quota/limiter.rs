//! [`Limiter`]: the quotas of one kind, and the usage of the clients that have one.

use std::{
    collections::BTreeMap,
    hash::{DefaultHasher, Hash, Hasher},
};

use ottla_types::Mono;

use super::{Client, Limits, Window, limits::Sharers};

/// Number of buckets from which the new client ids of a user share one.
pub(super) const MAX_BUCKETS: usize = 100_000;

/// Number of buckets whose names are kept for [`Limiter::named`].
const MAX_NAMED: usize = 1000;
/// The longest user name or client id that is kept, in bytes.
const MAX_NAME_BYTES: usize = 255;

/// A measure of what a client has used.
pub trait Usage: Default {
    /// Whether past usage no longer counts, so that the value can be dropped.
    fn is_idle(&self, now: Mono, window: Window) -> bool;
}

/// The quotas of one kind, with a bucket of usage for each group of clients that share one.
///
/// Clients choose their ids, so a bucket is found by a seeded hash instead of the names, idle buckets are dropped, and
/// their number is limited.
#[derive(Debug)]
pub struct Limiter<U> {
    window: Window,
    seed: u64,
    limits: Limits,
    buckets: BTreeMap<u64, U>,
    /// The user and the client id of some buckets.
    names: BTreeMap<u64, [Box<str>; 2]>,
    next_sweep: Mono,
}

impl<U: Usage> Limiter<U> {
    /// A limiter without quotas. Clients must not be able to guess `seed`.
    #[must_use]
    pub fn new(window: Window, seed: u64) -> Self {
        Self {
            window,
            seed,
            limits: Limits::default(),
            buckets: BTreeMap::new(),
            names: BTreeMap::new(),
            next_sweep: Mono(0),
        }
    }

    /// The window in which usage is measured.
    #[must_use]
    pub const fn window(&self) -> Window {
        self.window
    }

    /// Replaces the quotas. Past usage counts against the new ones.
    pub fn set_limits(&mut self, limits: Limits) {
        if limits.is_empty() {
            self.buckets.clear();
            self.names.clear();
        }
        self.limits = limits;
    }

    /// The quota of a client and its usage. `None` if it has no quota.
    pub fn bucket(&mut self, now: Mono, client: Client<'_>) -> Option<(f64, &mut U)> {
        if now >= self.next_sweep {
            self.next_sweep = now + self.window.length();
            self.buckets.retain(|_, it| !it.is_idle(now, self.window));
            self.names.retain(|key, _| self.buckets.contains_key(key));
        }
        let (quota, mut sharers) = self.limits.find(client)?;
        let mut key = self.key(sharers);
        if self.buckets.len() >= MAX_BUCKETS && !self.buckets.contains_key(&key) {
            sharers = (Some(client.user), None);
            key = self.key(sharers);
        }
        let usage = self.buckets.entry(key).or_insert_with(|| {
            let names = [sharers.0, sharers.1].map(Option::unwrap_or_default);
            if self.names.len() < MAX_NAMED && names.iter().all(|it| it.len() <= MAX_NAME_BYTES) {
                self.names.insert(key, names.map(Box::from));
            }
            U::default()
        });
        Some((quota, usage))
    }

    /// The user, the client id and the usage of each bucket, for monitoring. A name is empty if the bucket is not
    /// specific to it. Has at most 1,000 buckets, and none with a name of more than 255 bytes.
    pub fn named(&self) -> impl Iterator<Item = (&str, &str, &U)> {
        let names = self.names.iter();
        names.filter_map(|(key, [user, id])| Some((&**user, &**id, self.buckets.get(key)?)))
    }

    fn key(&self, sharers: Sharers<'_>) -> u64 {
        let mut hasher = DefaultHasher::new();
        (self.seed, sharers).hash(&mut hasher);
        hasher.finish()
    }

    #[cfg(test)]
    pub(super) fn bucket_count(&self) -> usize {
        self.buckets.len()
    }
}

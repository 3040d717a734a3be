//! The limit on failed logins.

use std::{
    collections::BTreeMap,
    net::{IpAddr, Ipv6Addr},
    time::Duration,
};

use parking_lot::Mutex;
use tokio::time::Instant;

/// The time after its first attempt at which a counter is reset.
const WINDOW: Duration = Duration::from_secs(60);
/// The most failures in a window for one user name from one address, and for all names from one address.
const MAX_PER_USER: u32 = 5;
const MAX_PER_ADDRESS: u32 = 30;
/// The most counters. While there are that many, logins that would need another are refused.
const MAX_COUNTERS: usize = 10_000;

/// A client address, and a user name unless the counter is for all of them.
type Key = (Option<IpAddr>, Option<String>);

/// The recent logins that have failed or are under way.
#[derive(Default)]
pub(super) struct Attempts(Mutex<BTreeMap<Key, (Instant, u32)>>);

impl Attempts {
    /// Counts an attempt, unless it exceeds a limit. It is counted before its result is known, so that parallel
    /// attempts are limited too.
    pub(super) fn begin(&self, address: Option<IpAddr>, user: &str, now: Instant) -> bool {
        let mut counters = self.0.lock();
        counters.retain(|_, (since, _)| now.duration_since(*since) < WINDOW);
        let limits = limits(address, user);
        let is_full = |(key, limit): &(Key, u32)| match counters.get(key) {
            Some((_, count)) => count >= limit,
            None => counters.len() >= MAX_COUNTERS,
        };
        if limits.iter().any(is_full) {
            return false;
        }
        for (key, _) in limits {
            counters.entry(key).or_insert((now, 0)).1 += 1;
        }
        true
    }

    /// Takes back an attempt that has succeeded.
    pub(super) fn succeed(&self, address: Option<IpAddr>, user: &str) {
        let mut counters = self.0.lock();
        for (key, _) in limits(address, user) {
            if let Some((_, count)) = counters.get_mut(&key) {
                *count = count.saturating_sub(1);
            }
        }
    }
}

fn limits(address: Option<IpAddr>, user: &str) -> [(Key, u32); 2] {
    // One IPv6 client usually owns a whole /64.
    let address = address.map(|it| match it {
        IpAddr::V6(it) => Ipv6Addr::from_bits(it.to_bits() >> 64 << 64).into(),
        IpAddr::V4(_) => it,
    });
    [
        ((address, Some(user.to_owned())), MAX_PER_USER),
        ((address, None), MAX_PER_ADDRESS),
    ]
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn failures_block_one_user_at_one_address_for_a_while() {
        let (attempts, now) = (Attempts::default(), Instant::now());
        let [here, there] = ["192.0.2.1", "192.0.2.2"].map(|it| it.parse().ok());
        assert!((0..MAX_PER_USER).all(|_| attempts.begin(here, "alice", now)));
        assert!(!attempts.begin(here, "alice", now));
        assert!(attempts.begin(here, "bob", now) && attempts.begin(there, "alice", now));
        assert!(attempts.begin(here, "alice", now + WINDOW));
    }

    #[test]
    fn an_address_is_limited_across_names_but_not_for_successes() {
        let (attempts, now) = (Attempts::default(), Instant::now());
        let address = |host: u32| format!("2001:db8::{host}").parse().ok();
        for _ in 0..2 * MAX_PER_ADDRESS {
            assert!(attempts.begin(address(0), "alice", now));
            attempts.succeed(address(0), "alice");
        }
        assert!((0..MAX_PER_ADDRESS).all(|it| attempts.begin(address(it), &it.to_string(), now)));
        assert!(!attempts.begin(address(99), "alice", now));
    }
}

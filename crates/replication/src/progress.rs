//! The progress of one follower, as its leader knows it.

use std::time::Duration;

use ottla_types::{BrokerEpoch, BrokerId, Mono, Offset};

/// A follower's fetch whose position is in the leader's log: it was answered without an error and without a
/// diverging epoch. Only such a fetch shows that the follower has the leader's log up to `offset`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct FollowerFetch {
    /// The follower.
    pub broker: BrokerId,
    /// Epoch of its registration; `NONE` if its version of Fetch does not have it.
    pub broker_epoch: BrokerEpoch,
    /// First offset it does not have.
    pub offset: Offset,
    /// First offset it still has.
    pub log_start: Offset,
}

/// Progress of one follower within the current leader epoch.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct FollowerProgress {
    /// Its log end; `None` until it has fetched in this leader epoch.
    pub log_end: Option<Offset>,
    /// Its log start; `NONE` until it has fetched in this leader epoch.
    pub log_start: Offset,
    /// Broker epoch of its last fetch.
    pub broker_epoch: BrokerEpoch,
    /// When its log last reached the leader's log end.
    pub last_caught_up: Option<Mono>,
    last_fetch: Option<(Mono, Offset)>,
    /// Whether it has left the in-sync set since its last fetch, so that its position says nothing about its health.
    pub(crate) must_fetch_again: bool,
    /// The end of its quarantine after a stall.
    pub(crate) kept_out_until: Mono,
}

impl FollowerProgress {
    /// A follower that has not fetched yet. A member of the in-sync set counts as caught up at the election,
    /// so that it leaves the set only after the whole lag time.
    pub(crate) const fn unknown(in_sync_since: Option<Mono>) -> Self {
        Self {
            log_end: None,
            log_start: Offset::NONE,
            broker_epoch: BrokerEpoch::NONE,
            last_caught_up: in_sync_since,
            last_fetch: None,
            must_fetch_again: false,
            kept_out_until: Mono(0),
        }
    }

    /// The time of the last fetch that has reported its position.
    #[must_use]
    pub fn fetched_at(&self) -> Option<Mono> {
        self.last_fetch.map(|(at, _)| at)
    }

    /// Forgets that it was caught up, so that the high watermark waits for it only after it has caught up anew.
    pub(crate) const fn forget_catching_up(&mut self) {
        (self.last_caught_up, self.last_fetch) = (None, None);
        self.must_fetch_again = true;
    }

    pub(crate) fn fetched(&mut self, now: Mono, fetch: &FollowerFetch, leader_end: Offset) {
        let caught_up = if fetch.offset >= leader_end {
            Some(now)
        } else {
            // It has reached the log end that the leader had at the previous fetch, so it was caught up then.
            self.last_fetch
                .filter(|(_, end_then)| fetch.offset >= *end_then)
                .map(|(then, _)| then)
        };
        self.last_caught_up = self.last_caught_up.max(caught_up);
        self.log_end = Some(fetch.offset);
        self.log_start = fetch.log_start;
        self.broker_epoch = fetch.broker_epoch;
        self.last_fetch = Some((now, leader_end));
        self.must_fetch_again = false;
    }

    /// Whether it is at the leader's end, or was within `lag_time_max`.
    pub(crate) fn is_caught_up(
        &self,
        now: Mono,
        leader_end: Offset,
        lag_time_max: Duration,
    ) -> bool {
        self.log_end == Some(leader_end)
            || self
                .last_caught_up
                .is_some_and(|then| now.since(then) <= lag_time_max)
    }
}

//! The pauses of this process, during which the controller may have replaced its leaders.
//!
//! Such a leader would acknowledge `acks=1` writes until it reads the news, and then discard them. So after a pause it
//! answers them only when its followers have fetched them, which the followers of a new leader do not.

use std::{
    sync::atomic::{AtomicBool, AtomicU64, Ordering},
    time::Duration,
};

use ottla_types::{Mono, Saturate};

use super::{Acks, Component, Partition};

/// The longest normal time between two ticks, with and without fast failover. No broker is fenced that soon.
const FAST_LIMIT: Duration = Duration::from_secs(1);
const SLOW_LIMIT: Duration = Duration::from_secs(2);
/// The time in which this broker and its followers learn of an election during the pause.
const NEWS_DELAY: Duration = Duration::from_secs(2);
/// The time after which a pause no longer concerns partitions that had no write since.
const MEMORY: Duration = Duration::from_secs(60);

#[derive(Debug, Default)]
pub(crate) struct Pauses {
    /// The last tick, and the end of the last pause; 0 for none.
    awake_at: AtomicU64,
    ended_at: AtomicU64,
    was_long: AtomicBool,
}

impl Pauses {
    /// Notes that regular ticks begin, so that a pause before the first one is noticed.
    pub(super) fn begin(&self, now: Mono) {
        if self.awake_at.load(Ordering::Acquire) == 0 {
            self.awake_at.fetch_max(now.0, Ordering::AcqRel);
        }
    }
}

/// The last pause.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Pause {
    pub(super) ended_at: Mono,
    /// Whether the news of an election may still be on its way.
    pub(super) is_recent: bool,
    /// Whether the broker's session may have ended, so that even the only in-sync replica may have been replaced.
    pub(super) was_long: bool,
}

impl Component<'_, Pauses> {
    /// To be called in every tick.
    pub(super) fn note_awake(&self, now: Mono) {
        self.detect_pause(now);
        // The ticks are regular only while there are partitions to scrub.
        let is_ticking = self.hosted.scrubber.next_round.due().is_some();
        self.own
            .awake_at
            .store(if is_ticking { now.0 } else { 0 }, Ordering::Release);
    }

    fn detect_pause(&self, now: Mono) {
        let awake_at = Mono(self.own.awake_at.load(Ordering::Acquire));
        let gap = now.since(awake_at);
        if gap <= FAST_LIMIT || awake_at == Mono(0) {
            return;
        }
        let config = self.hosted.context.static_config();
        if gap > SLOW_LIMIT || config.fast_failover().is_enabled {
            let session = Duration::from_millis(config.identity.session_timeout_ms.saturate());
            self.own
                .was_long
                .store(gap > session / 2, Ordering::Release);
            self.own.ended_at.fetch_max(now.0, Ordering::AcqRel);
        }
    }

    /// Whether the process has paused since `began`, in a cluster with a broker that could replace this one.
    pub(crate) fn has_paused_since(&self, began: Mono, now: Mono) -> bool {
        if now.since(began) <= FAST_LIMIT {
            return false;
        }
        self.detect_pause(now);
        self.own.ended_at.load(Ordering::Acquire) > began.0
            && self
                .hosted
                .context
                .image()
                .cluster()
                .brokers()
                .nth(1)
                .is_some()
    }

    /// The terms on which a write with `acks` is answered now.
    pub(crate) fn effective_acks(&self, now: Mono, partition: &Partition, acks: Acks) -> Acks {
        if acks != Acks::Leader {
            return acks;
        }
        // A request may come before the first tick after the pause.
        self.detect_pause(now);
        let ended_at = Mono(self.own.ended_at.load(Ordering::Acquire));
        if ended_at == Mono(0) || now.since(ended_at) > MEMORY {
            return acks;
        }
        let was_long = self.own.was_long.load(Ordering::Acquire);
        partition.acks_after(Pause {
            ended_at,
            is_recent: now.since(ended_at) < NEWS_DELAY,
            was_long,
        })
    }
}

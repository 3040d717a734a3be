//! The replication throttle of leaders: sends no records to followers that are not in sync while
//! `leader.replication.throttled.rate` is exceeded.

use ottla_types::{BrokerId, Saturate as _};

use crate::{partitions::Partition, request::Call};

/// How the throttle affects one partition of a fetch.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Throttled {
    /// Not at all.
    No,
    /// Its records count for the throttled rate.
    Counts,
    /// The rate is exceeded, so no records are sent.
    HeldBack,
}

/// The state of the throttle at the time of a follower's fetch.
#[derive(Clone, Copy, Debug)]
pub(super) struct LeaderThrottle {
    follower: BrokerId,
    is_exceeded: bool,
}

impl LeaderThrottle {
    /// `None` for consumers (`replica_id` -1), and if no rate is configured.
    pub(super) fn of(call: &Call<'_>, replica_id: i32) -> Option<Self> {
        if replica_id < 0 {
            return None;
        }
        let rate = call
            .node
            .context()
            .setting(|it| it.replication.leader_throttled_rate);
        (rate < i64::MAX).then(|| {
            let mut throttle = call.node.partitions().leader_throttle().lock();
            let until = throttle.exceeded_until(call.now.mono, rate.saturate());
            Self {
                follower: BrokerId(replica_id),
                is_exceeded: until.is_some(),
            }
        })
    }

    pub(super) fn applies_to(self, partition: &Partition) -> Throttled {
        match partition.is_throttled_for(self.follower) {
            true if self.is_exceeded => Throttled::HeldBack,
            true => Throttled::Counts,
            false => Throttled::No,
        }
    }
}

/// Counts the records of throttled partitions that are sent to a follower.
pub(super) fn count(call: &Call<'_>, bytes: usize) {
    if bytes > 0 {
        let mut throttle = call.node.partitions().leader_throttle().lock();
        throttle.passed(call.now.mono, bytes.saturate());
    }
}

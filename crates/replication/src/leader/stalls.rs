//! The removal of stalled followers before `replica.lag.time.max.ms`. The caller decides which followers have stalled.

use ottla_types::{BrokerId, Mono, Offset};

use super::Leader;
use crate::{in_sync::IsrProposal, progress::FollowerProgress};

/// The fewest in-sync replicas that an early removal leaves, whatever `min.insync.replicas` is.
const MIN_REMAINING: usize = 2;

/// The methods of a [`Leader`] with which a broker removes stalled followers before `replica.lag.time.max.ms`.
pub trait Stalls {
    /// Whether the high watermark waits for records that this follower lacks.
    #[must_use]
    fn waits_for(&self, broker: BrokerId) -> bool;

    /// The offset from which on the high watermark waits for the sync of the local log; the log end if it does not.
    #[must_use]
    fn unsynced_from(&self) -> Offset;

    /// Proposes the in-sync set without the `stalled` members. `None` if none of them is a member, if a proposal is
    /// open, or if fewer than `min.insync.replicas` or than two replicas would remain.
    ///
    /// The proposal is not repeated after the set has changed, so it never combines with another removal.
    fn propose_without(&mut self, stalled: &[BrokerId]) -> Option<IsrProposal>;

    /// Keeps a follower from joining the in-sync set before `until`, unless that set is too small for an early removal.
    /// If the follower is not a member, the high watermark stops waiting for it.
    fn keep_out(&mut self, broker: BrokerId, until: Mono) -> Option<Offset>;

    /// Counts the members of the in-sync set as caught up at `now`, since it is this leader that keeps them from
    /// fetching.
    fn excuse_followers(&mut self, now: Mono);
}

impl Stalls for Leader {
    fn waits_for(&self, broker: BrokerId) -> bool {
        self.followers.get(&broker).is_some_and(|progress| {
            let end = progress.log_end.unwrap_or(self.high_watermark);
            end < self.log_end && self.is_awaited(broker, progress)
        })
    }

    fn unsynced_from(&self) -> Offset {
        self.unsynced.limit(self.log_end)
    }

    fn propose_without(&mut self, stalled: &[BrokerId]) -> Option<IsrProposal> {
        let stays = |broker: &BrokerId| *broker == self.local || !stalled.contains(broker);
        let remaining: Vec<_> = self.isr().filter(stays).collect();
        let is_allowed = (self.removal_floor()..self.isr().count()).contains(&remaining.len());
        (is_allowed && !self.resigned && !self.in_sync.is_pending())
            .then(|| self.propose_members(&remaining))
    }

    fn keep_out(&mut self, broker: BrokerId, until: Mono) -> Option<Offset> {
        let progress = self.followers.get_mut(&broker)?;
        progress.kept_out_until = until;
        if !self.in_sync.maximal().contains(&broker) {
            progress.forget_catching_up();
        }
        self.advance()
    }

    fn excuse_followers(&mut self, now: Mono) {
        self.has_time = true;
        for (broker, progress) in &mut self.followers {
            if self.in_sync.committed().contains(broker) {
                progress.last_caught_up = progress.last_caught_up.max(Some(now));
            }
        }
    }
}

impl Leader {
    /// Whether a follower outside the in-sync set must stay outside, even if it has all records.
    pub(super) fn is_kept_out(&self, progress: &FollowerProgress) -> bool {
        let is_spare = self.in_sync.committed().len() >= self.removal_floor();
        progress.must_fetch_again || is_spare && self.now < progress.kept_out_until
    }

    fn removal_floor(&self) -> usize {
        self.min_isr().max(MIN_REMAINING)
    }
}

//! Confirms without a write that this broker still leads a partition.
//!
//! A successor comes from the ISR, and stops fetching before it serves. So the leader was not replaced at a moment after which
//! each member of its ISR has sent a fetch, or has left the ISR in the same leader epoch.

use std::collections::BTreeMap;

use ottla_types::{BrokerId, LeaderEpoch, RequestToken};

use crate::partitions::{Output, Partition, ReadBound};

/// The first fetch to arrive may have been sent earlier. The second is sent after the response to the first.
const FETCHES: u8 = 2;

/// For each waiting request, the number of fetches that are still needed from each follower.
#[derive(Debug, Default)]
pub(in crate::partitions::partition) struct Confirmations(
    Vec<(RequestToken, BTreeMap<BrokerId, u8>)>,
);

impl Confirmations {
    /// Counts a fetch, and wakes the requests that need no further one.
    pub(super) fn fetched(&mut self, follower: BrokerId, out: &mut Vec<Output>) {
        for (token, needed) in &mut self.0 {
            if let Some(left @ 2..) = needed.get_mut(&follower) {
                *left -= 1;
            } else if needed.remove(&follower).is_some() && needed.is_empty() {
                out.push(Output::Wake(*token));
            }
        }
    }
}

impl Partition {
    /// Begins a confirmation, which the caller ends with [`Self::end_confirmation`]. The request with `token` is woken when the
    /// last follower has fetched, but not if the ISR or the leader changes.
    pub(crate) fn begin_confirmation(&self, token: RequestToken, out: &mut Vec<Output>) {
        let progress = &mut *self.progress.lock();
        let isr = progress.role.leader().into_iter();
        let followers = isr
            .flat_map(|it| Vec::from_iter(it.maximal_isr()))
            .filter(|id| *id != self.identity.local);
        let needed = BTreeMap::from_iter(followers.map(|id| (id, FETCHES)));
        if !needed.is_empty() {
            progress.confirmations.0.push((token, needed));
            progress.wake_fetches_if(ReadBound::LogEnd, || true, out);
        }
    }

    /// Whether this broker has led in `epoch` since the confirmation began; `None` while that is unknown.
    pub(crate) fn confirmation(&self, token: RequestToken, epoch: LeaderEpoch) -> Option<bool> {
        let progress = &mut *self.progress.lock();
        let leader = progress.role.leader();
        let Some(leader) = leader.filter(|it| self.is_led() && it.leader_epoch() == epoch) else {
            return Some(false);
        };
        let mut own = progress.confirmations.0.iter().filter(|it| it.0 == token);
        let is_waiting = own.any(|it| leader.maximal_isr().any(|id| it.1.contains_key(&id)));
        (!is_waiting).then_some(true)
    }

    pub(crate) fn end_confirmation(&self, token: RequestToken) {
        let mut progress = self.progress.lock();
        progress.confirmations.0.retain(|it| it.0 != token);
    }

    /// Whether a confirmation needs another fetch from `follower`, so that its current one must not wait for records.
    pub(crate) fn awaits_fetch_of(&self, follower: BrokerId) -> bool {
        // Only coordinators ask for confirmations, so the fetches of other topics take no lock.
        self.topic().starts_with("__") && {
            let progress = self.progress.lock();
            let mut all = progress.confirmations.0.iter();
            all.any(|it| it.1.contains_key(&follower))
        }
    }
}

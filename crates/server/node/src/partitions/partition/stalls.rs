//! Samples of the work that waits for followers or for the disk, and the removal of stalled followers. No call waits
//! for the disk.

use std::sync::atomic::{AtomicI64, AtomicU64, Ordering};

use ottla_replication::IsrProposal;
use ottla_replication::broker::Stalls as _;
use ottla_types::{BrokerId, LeaderEpoch, Mono, Offset};

use super::Partition;
use crate::partitions::output::Output;

/// The state of a leader that has followers.
#[derive(Debug)]
pub(crate) struct WaitingWrites {
    pub(crate) epoch: LeaderEpoch,
    pub(crate) log_end: Offset,
    /// The offset from which on the records wait for the local sync.
    pub(crate) unsynced_from: Offset,
    pub(crate) followers: Vec<FollowerSample>,
}

#[derive(Debug)]
pub(crate) struct FollowerSample {
    pub(crate) id: BrokerId,
    /// Its log end; `None` until it has fetched in this leader epoch.
    pub(crate) end: Option<Offset>,
    /// The time of the last request of the fetch session that has this partition.
    pub(crate) fetched_at: Option<Mono>,
    pub(crate) is_in_sync: bool,
    /// Whether the high watermark waits for records that it lacks.
    pub(crate) is_awaited: bool,
}

/// The high watermark at the last append, and the time since which records have waited above it.
#[derive(Debug)]
pub(super) struct CommitWatch {
    watermark: AtomicI64,
    since: AtomicU64,
}

impl Default for CommitWatch {
    fn default() -> Self {
        Self {
            watermark: AtomicI64::new(-1),
            since: AtomicU64::new(0),
        }
    }
}

impl Partition {
    /// To be called before each append of the leader, with the append lock held.
    pub(super) fn watch_commit(&self, now: Mono) {
        let (watch, watermark) = (&self.commit_watch, self.high_watermark().0);
        if watch.watermark.load(Ordering::Relaxed) != watermark
            || watermark >= self.log_end.load(Ordering::Acquire)
        {
            watch.since.store(now.0, Ordering::Relaxed);
            watch.watermark.store(watermark, Ordering::Release);
        }
    }

    /// The time since which appended records have waited without any advance of the high watermark.
    pub(crate) fn uncommitted_since(&self) -> Option<Mono> {
        let (watch, watermark) = (&self.commit_watch, self.high_watermark().0);
        let waits = self.is_led()
            && watermark < self.log_end.load(Ordering::Acquire)
            && watch.watermark.load(Ordering::Acquire) == watermark;
        waits.then(|| Mono(watch.since.load(Ordering::Relaxed)))
    }

    /// The state of the leader if writes wait, or with `even_if_idle`. Takes no lock otherwise.
    pub(crate) fn waiting_writes(&self, even_if_idle: bool) -> Option<WaitingWrites> {
        let is_idle = self.high_watermark().0 >= self.log_end.load(Ordering::Acquire);
        if !self.is_led() || is_idle && !even_if_idle {
            return None;
        }
        let mut progress = self.progress.lock();
        let leader = progress.role.leader()?;
        let followers = leader.followers().map(|(id, follower)| FollowerSample {
            id,
            end: follower.log_end,
            fetched_at: follower.fetched_at(),
            is_in_sync: leader.isr().any(|member| member == id),
            is_awaited: leader.waits_for(id),
        });
        let followers: Vec<_> = followers.collect();
        (!followers.is_empty()).then(|| WaitingWrites {
            epoch: leader.leader_epoch(),
            log_end: leader.log_end(),
            unsynced_from: leader.unsynced_from(),
            followers,
        })
    }

    /// Whether a sync is ordered or running.
    pub(crate) fn is_syncing(&self) -> bool {
        self.sync_turn.is_pending()
    }

    /// Stops waiting for the `stalled` followers where the ISR allows it, and keeps each out until the time that `until`
    /// returns. Returns the proposal for the controller, and the followers concerned.
    pub(crate) fn give_up_on(
        &self,
        epoch: LeaderEpoch,
        stalled: &[BrokerId],
        until: impl Fn(BrokerId) -> Mono,
        out: &mut Vec<Output>,
    ) -> (Option<IsrProposal>, Vec<BrokerId>) {
        let mut progress = self.progress.lock();
        let Some(leader) = progress
            .role
            .leader()
            .filter(|it| it.leader_epoch() == epoch)
        else {
            return (None, Vec::new());
        };
        let proposal = leader.propose_without(stalled);
        let mut gone = stalled.to_vec();
        gone.retain(|id| proposal.is_some() || leader.maximal_isr().all(|it| it != *id));
        for id in &gone {
            leader.keep_out(*id, until(*id));
        }
        self.publish(&mut progress, out);
        (proposal, gone)
    }

    /// Restarts the lag time of the followers, since the leader's own disk holds them up.
    pub(crate) fn excuse_followers(&self, now: Mono) {
        if let Some(leader) = self.progress.lock().role.leader() {
            leader.excuse_followers(now);
        }
    }
}

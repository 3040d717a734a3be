//! The leader's view of its followers: their fetch positions, and proposals for the in-sync set.

mod confirmation;

use ottla_metadata::commands::AlteredPartition;
use ottla_replication::{FollowerFetch, IsrProposal, IsrRefusal};
use ottla_types::{BrokerEpoch, BrokerId, ErrorCode, Mono, Offset};

pub(super) use self::confirmation::Confirmations;
use super::Partition;
use crate::partitions::output::Output;

impl Partition {
    /// Reports the fetch position of a follower to the leader state machine: the follower has all records
    /// before it.
    pub(super) fn follower_fetched(
        &self,
        now: Mono,
        fetch: FollowerFetch,
        out: &mut Vec<Output>,
    ) -> Result<(), ErrorCode> {
        let mut progress = self.progress.lock();
        let leader = progress.role.leader();
        let leader = leader.ok_or(ErrorCode::NOT_LEADER_OR_FOLLOWER)?;
        if leader.follower_fetched(now, fetch)?.is_some() {
            self.publish(&mut progress, out);
        }
        progress.confirmations.fetched(fetch.broker, out);
        Ok(())
    }

    /// The follower among `candidates` from which a consumer should read at `offset` (KIP-392). `None` if
    /// there is none, or if this broker does not lead the partition.
    pub(crate) fn preferred_read_replica(
        &self,
        offset: Offset,
        candidates: &[BrokerId],
    ) -> Option<BrokerId> {
        if candidates.is_empty() || !self.is_led() {
            return None;
        }
        let mut progress = self.progress.lock();
        let leader = progress.role.leader()?;
        leader.preferred_read_replica(offset, candidates)
    }

    /// Whether records sent to a follower count for `leader.replication.throttled.rate`: the replica is in
    /// `leader.replication.throttled.replicas`, and the follower is not in sync.
    pub(crate) fn is_throttled_for(&self, follower: BrokerId) -> bool {
        let config = self.config.load();
        let replicas = &config.leader_throttled_replicas;
        replicas.contains(self.identity.index, self.identity.local) && {
            let mut progress = self.progress.lock();
            let leader = progress.role.leader();
            leader.is_some_and(|leader| leader.isr().all(|broker| broker != follower))
        }
    }

    /// Whether the high watermark waits for a follower.
    pub(super) fn is_in_isr(&self, follower: BrokerId) -> bool {
        let mut progress = self.progress.lock();
        progress
            .role
            .leader()
            .is_some_and(|it| it.maximal_isr().any(|id| id == follower))
    }

    /// The lowest stored log start offset of all live replicas.
    pub(crate) fn low_watermark(&self) -> Result<Offset, ErrorCode> {
        let start = self.stored_start();
        let mut progress = self.progress.lock();
        let leader = progress.role.leader();
        let leader = leader.ok_or(ErrorCode::NOT_LEADER_OR_FOLLOWER)?;
        if leader.is_under_min_isr() {
            // An absent replica could still be elected, and would serve the records again.
            return Err(ErrorCode::NOT_ENOUGH_REPLICAS_AFTER_APPEND);
        }
        Ok(leader.low_watermark(start))
    }

    /// Whether this broker leads the partition with fewer in-sync replicas than `min.insync.replicas`.
    pub(crate) fn is_under_min_isr(&self) -> bool {
        let mut progress = self.progress.lock();
        progress
            .role
            .leader()
            .is_some_and(|leader| leader.is_under_min_isr())
    }

    /// Whether the partition has other replicas, and this broker leads it.
    pub(crate) fn has_followers(&self) -> bool {
        self.is_led() && {
            let mut progress = self.progress.lock();
            let leader = progress.role.leader();
            leader.is_some_and(|leader| leader.followers().next().is_some())
        }
    }

    /// Applies a change of the brokers that may be in the in-sync set. `eligible_epoch` returns the broker
    /// epoch of those that may.
    pub(crate) fn brokers_changed(
        &self,
        eligible_epoch: impl Fn(BrokerId) -> Option<BrokerEpoch>,
        out: &mut Vec<Output>,
    ) {
        let mut progress = self.progress.lock();
        let Some(leader) = progress.role.leader() else {
            return;
        };
        let mut replicas: Vec<BrokerId> = leader.followers().map(|(id, _)| id).collect();
        replicas.push(self.identity.local);
        for id in replicas {
            leader.eligibility_changed(id, eligible_epoch(id));
        }
        self.publish(&mut progress, out);
    }

    /// The proposal for a new in-sync set, if it should change.
    pub(crate) fn propose_isr(&self, now: Mono, out: &mut Vec<Output>) -> Option<IsrProposal> {
        let mut progress = self.progress.lock();
        let leader = progress.role.leader()?;
        leader.time_passed(now);
        let proposal = leader.propose_isr(now);
        self.publish(&mut progress, out);
        proposal
    }

    /// Applies the controller's reply to a proposal. Returns a proposal if it has to be sent again.
    pub(crate) fn isr_decided(
        &self,
        proposal: &IsrProposal,
        outcome: Result<&AlteredPartition, ErrorCode>,
        out: &mut Vec<Output>,
    ) -> Option<IsrProposal> {
        let mut progress = self.progress.lock();
        let leader = progress.role.leader()?;
        if leader.leader_epoch() != proposal.leader_epoch {
            return None;
        }
        let again = match outcome {
            Ok(altered) if altered.leader_epoch == proposal.leader_epoch => {
                leader.isr_accepted(&altered.isr, altered.partition_epoch.0);
                None
            }
            // A new leader epoch has begun: its metadata record will follow.
            Ok(_) => None,
            Err(code) => match leader.isr_refused(proposal.partition_epoch, code) {
                IsrRefusal::Retry(proposal) => Some(proposal),
                IsrRefusal::Dropped | IsrRefusal::AwaitMetadata | IsrRefusal::Stale => None,
            },
        };
        self.publish(&mut progress, out);
        again
    }
}

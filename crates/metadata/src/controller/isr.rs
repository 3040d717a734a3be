//! Changes of in-sync sets that partition leaders propose.
//!
//! Spec: KIP-497 (AlterPartition), KIP-841 (fenced replicas), KIP-903 (broker epochs).

use std::collections::BTreeSet;

use ottla_protocol::metadata::MetadataRecord;
use ottla_types::{BrokerEpoch, BrokerId, ErrorCode, LeaderEpoch, PartitionIndex, TopicId};

use super::{
    Command, Controller, Draft,
    elections::BrokerChange,
    partition_change::{Election, PartitionChange},
};
use crate::{
    Refusal,
    state::{LeaderRecoveryState, Partition, PartitionEpoch, Topic},
};

/// A broker proposes in-sync sets for partitions that it leads.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct AlterPartitions {
    /// The broker.
    pub broker: BrokerId,
    /// Epoch of its registration.
    pub broker_epoch: BrokerEpoch,
    /// The proposals.
    pub partitions: Vec<IsrProposal>,
}

/// The in-sync set that a leader wants.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct IsrProposal {
    /// The topic.
    pub topic_id: TopicId,
    /// The partition.
    pub partition: PartitionIndex,
    /// Leader epoch of the proposing leader.
    pub leader_epoch: LeaderEpoch,
    /// Epoch of the partition state on which the proposal is based.
    pub partition_epoch: PartitionEpoch,
    /// The new set.
    pub isr: Vec<IsrMember>,
    /// The proposed [`LeaderRecoveryState`], as Kafka's number.
    pub leader_recovery_state: i8,
}

/// A member of a proposed in-sync set.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct IsrMember {
    /// The broker.
    pub broker: BrokerId,
    /// Epoch of its registration; `NONE` when the leader does not know.
    pub epoch: BrokerEpoch,
}

/// The outcome of a proposal.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct IsrOutcome {
    /// The topic.
    pub topic_id: TopicId,
    /// The partition.
    pub partition: PartitionIndex,
    /// The new state, or the error code.
    pub outcome: Result<AlteredPartition, ErrorCode>,
}

/// The part of a partition's state that the answer to its leader has.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct AlteredPartition {
    /// Its leader, `None` while no replica can lead.
    pub leader: Option<BrokerId>,
    /// The epoch of the leader.
    pub leader_epoch: LeaderEpoch,
    /// The committed in-sync set.
    pub isr: Vec<BrokerId>,
    /// Whether the leader has yet to recover.
    pub leader_recovery_state: LeaderRecoveryState,
    /// Epoch of the state.
    pub partition_epoch: PartitionEpoch,
}

impl From<&Partition> for AlteredPartition {
    fn from(partition: &Partition) -> Self {
        Self {
            leader: partition.leader,
            leader_epoch: partition.leader_epoch,
            isr: partition.isr.clone(),
            leader_recovery_state: partition.leader_recovery_state,
            partition_epoch: partition.partition_epoch,
        }
    }
}

impl Command for AlterPartitions {
    type Reply = Result<Vec<IsrOutcome>, Refusal>;

    fn decide(self, controller: &mut Controller, draft: &mut Draft) -> Self::Reply {
        controller.check_broker_epoch(self.broker, self.broker_epoch)?;
        draft.allow_splitting();
        let mut seen = BTreeSet::new();
        let mut alter = |proposal: IsrProposal| {
            // The image does not have the outcome of an earlier proposal for the same partition yet.
            let outcome = if seen.insert((proposal.topic_id, proposal.partition)) {
                controller.alter_partition(self.broker, &proposal, draft)
            } else {
                Err(ErrorCode::INVALID_UPDATE_VERSION)
            };
            if outcome.is_ok() {
                let isr = proposal.isr.iter().map(|member| member.broker);
                controller.note_isr(draft.mono(), (proposal.topic_id, proposal.partition), isr);
            }
            IsrOutcome {
                topic_id: proposal.topic_id,
                partition: proposal.partition,
                outcome: outcome.map(|partition| AlteredPartition::from(&partition)),
            }
        };
        Ok(self.partitions.into_iter().map(&mut alter).collect())
    }
}

impl Controller {
    fn alter_partition(
        &self,
        sender: BrokerId,
        proposal: &IsrProposal,
        draft: &mut Draft,
    ) -> Result<Partition, ErrorCode> {
        let topic = self.image.topics().by_id(proposal.topic_id);
        let topic = topic.ok_or(ErrorCode::UNKNOWN_TOPIC_ID)?;
        let partition = topic.partition(proposal.partition);
        let partition = partition.ok_or(ErrorCode::UNKNOWN_TOPIC_OR_PARTITION)?;
        let recovery = self.check_proposal(sender, proposal, partition)?;
        let mut change = PartitionChange::of(partition);
        change.isr = proposal.isr.iter().map(|member| member.broker).collect();
        change.recovery = recovery;
        if self.elects_unclean_leaders(&topic.name) {
            change.election = Election::Unclean;
        }
        self.commit_proposal(topic, proposal, partition, change, draft)
    }

    fn commit_proposal(
        &self,
        topic: &Topic,
        proposal: &IsrProposal,
        partition: &Partition,
        change: PartitionChange<'_>,
        draft: &mut Draft,
    ) -> Result<Partition, ErrorCode> {
        let record = self.change_record(topic, proposal.partition, change, BrokerChange::default());
        let Some(record) = record else {
            return Ok(partition.clone());
        };
        let mut next = partition.clone();
        if let MetadataRecord::PartitionChangeRecord(change) = &record.record
            && let Ok(merged) = partition.merge(change)
        {
            next = merged;
        }
        draft.push(record);
        if next.leader == partition.leader {
            return Ok(next);
        }
        // The new in-sync set has completed a reassignment that removes the sender.
        Err(ErrorCode::NEW_LEADER_ELECTED)
    }

    /// Checks a proposal, and returns its recovery state.
    fn check_proposal(
        &self,
        sender: BrokerId,
        proposal: &IsrProposal,
        partition: &Partition,
    ) -> Result<LeaderRecoveryState, ErrorCode> {
        // The leader has newer metadata than this controller, so there must be another active controller.
        if proposal.leader_epoch > partition.leader_epoch
            || proposal.partition_epoch > partition.partition_epoch
        {
            return Err(ErrorCode::NOT_CONTROLLER);
        }
        if proposal.leader_epoch < partition.leader_epoch {
            return Err(ErrorCode::FENCED_LEADER_EPOCH);
        }
        if !partition.is_led_by(sender) {
            return Err(ErrorCode::INVALID_REQUEST);
        }
        if proposal.partition_epoch < partition.partition_epoch {
            return Err(ErrorCode::INVALID_UPDATE_VERSION);
        }
        let members: BTreeSet<BrokerId> = proposal.isr.iter().map(|member| member.broker).collect();
        let are_replicas = members.iter().all(|id| partition.replicas.contains(id));
        if !are_replicas || members.len() != proposal.isr.len() || !members.contains(&sender) {
            return Err(ErrorCode::INVALID_REQUEST);
        }
        let recovery = LeaderRecoveryState::from_number(proposal.leader_recovery_state)
            .ok_or(ErrorCode::INVALID_REQUEST)?;
        let is_recovering = recovery == LeaderRecoveryState::Recovering;
        let was_recovered = partition.leader_recovery_state == LeaderRecoveryState::Recovered;
        if is_recovering && (members.len() > 1 || was_recovered) {
            return Err(ErrorCode::INVALID_REQUEST);
        }
        if !proposal.isr.iter().all(|member| self.is_eligible(*member)) {
            return Err(ErrorCode::INELIGIBLE_REPLICA);
        }
        Ok(recovery)
    }

    fn is_eligible(&self, member: IsrMember) -> bool {
        let broker = self.image.cluster().broker(member.broker);
        broker.is_some_and(|broker| {
            let is_same = member.epoch == BrokerEpoch::NONE || member.epoch == broker.epoch;
            broker.is_active() && is_same
        })
    }
}

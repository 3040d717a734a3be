//! AlterPartition (key 56), versions 2-3: the in-sync replicas that leaders propose, as Kafka's messages.
//!
//! Spec: KIP-497, KIP-903 (broker epochs, from version 3 on).

use std::collections::BTreeMap;

use ottla_metadata::{
    Refusal,
    commands::{AlterPartitions, AlteredPartition, IsrMember, IsrOutcome, IsrProposal},
    state::{LeaderRecoveryState, PartitionEpoch},
};
use ottla_protocol::messages::{
    AlterPartitionRequest, AlterPartitionResponse,
    alter_partition_request::{self, BrokerState},
    alter_partition_response,
};
use ottla_types::{BrokerEpoch, BrokerId, ErrorCode, LeaderEpoch, PartitionIndex, TopicId};

/// First version with the broker epoch of each in-sync replica.
const WITH_EPOCHS: i16 = 3;

/// Encodes proposals as a request.
pub(crate) fn request(command: &AlterPartitions, version: i16) -> AlterPartitionRequest<'static> {
    let mut topics: BTreeMap<TopicId, Vec<_>> = BTreeMap::new();
    for proposal in &command.partitions {
        let mut partition = alter_partition_request::PartitionData {
            partition_index: proposal.partition.0,
            leader_epoch: proposal.leader_epoch.0,
            leader_recovery_state: proposal.leader_recovery_state,
            partition_epoch: proposal.partition_epoch.0,
            ..alter_partition_request::PartitionData::default()
        };
        let members = proposal.isr.iter();
        if version < WITH_EPOCHS {
            partition.new_isr = members.map(|member| member.broker.0).collect();
        } else {
            let member = |member: &IsrMember| BrokerState {
                broker_id: member.broker.0,
                broker_epoch: member.epoch.0,
                ..BrokerState::default()
            };
            partition.new_isr_with_epochs = members.map(member).collect();
        }
        topics.entry(proposal.topic_id).or_default().push(partition);
    }
    let topic = |(topic_id, partitions)| alter_partition_request::TopicData {
        topic_id,
        partitions,
        ..alter_partition_request::TopicData::default()
    };
    AlterPartitionRequest {
        broker_id: command.broker.0,
        broker_epoch: command.broker_epoch.0,
        topics: topics.into_iter().map(topic).collect(),
        ..AlterPartitionRequest::default()
    }
}

/// Decodes the proposals of a request.
pub fn command(request: &AlterPartitionRequest<'_>, version: i16) -> AlterPartitions {
    let proposals = request.topics.iter().flat_map(|topic| {
        topic.partitions.iter().map(|partition| IsrProposal {
            topic_id: topic.topic_id,
            partition: PartitionIndex(partition.partition_index),
            leader_epoch: LeaderEpoch(partition.leader_epoch),
            partition_epoch: PartitionEpoch(partition.partition_epoch),
            isr: if version < WITH_EPOCHS {
                let members = partition.new_isr.iter();
                let member = |id: &i32| IsrMember {
                    broker: BrokerId(*id),
                    epoch: BrokerEpoch::NONE,
                };
                members.map(member).collect()
            } else {
                let members = partition.new_isr_with_epochs.iter();
                let member = |member: &BrokerState<'_>| IsrMember {
                    broker: BrokerId(member.broker_id),
                    epoch: BrokerEpoch(member.broker_epoch),
                };
                members.map(member).collect()
            },
            leader_recovery_state: partition.leader_recovery_state,
        })
    });
    AlterPartitions {
        broker: BrokerId(request.broker_id),
        broker_epoch: BrokerEpoch(request.broker_epoch),
        partitions: proposals.collect(),
    }
}

/// Encodes the outcomes of proposals as a response.
pub fn response(outcome: Result<Vec<IsrOutcome>, Refusal>) -> AlterPartitionResponse<'static> {
    let outcomes = match outcome {
        Ok(outcomes) => outcomes,
        Err(refusal) => {
            return AlterPartitionResponse {
                error_code: refusal.code,
                ..AlterPartitionResponse::default()
            };
        }
    };
    let mut topics: BTreeMap<TopicId, Vec<_>> = BTreeMap::new();
    for decided in outcomes {
        let of_topic = topics.entry(decided.topic_id).or_default();
        let blank = alter_partition_response::PartitionData {
            partition_index: decided.partition.0,
            ..alter_partition_response::PartitionData::default()
        };
        of_topic.push(match decided.outcome {
            Ok(altered) => alter_partition_response::PartitionData {
                leader_id: altered.leader.unwrap_or(BrokerId::NONE).0,
                leader_epoch: altered.leader_epoch.0,
                isr: altered.isr.iter().map(|id| id.0).collect(),
                leader_recovery_state: altered.leader_recovery_state.number(),
                partition_epoch: altered.partition_epoch.0,
                ..blank
            },
            Err(error_code) => alter_partition_response::PartitionData {
                error_code,
                ..blank
            },
        });
    }
    let topic = |(topic_id, partitions)| alter_partition_response::TopicData {
        topic_id,
        partitions,
        ..alter_partition_response::TopicData::default()
    };
    AlterPartitionResponse {
        topics: topics.into_iter().map(topic).collect(),
        ..AlterPartitionResponse::default()
    }
}

/// Decodes the outcomes of a response.
pub(crate) fn decode(response: &AlterPartitionResponse<'_>) -> Result<Vec<IsrOutcome>, Refusal> {
    if !response.error_code.is_none() {
        return Err(Refusal::bare(response.error_code));
    }
    let outcomes = response.topics.iter().flat_map(|topic| {
        topic.partitions.iter().map(|partition| IsrOutcome {
            topic_id: topic.topic_id,
            partition: PartitionIndex(partition.partition_index),
            outcome: altered(partition),
        })
    });
    Ok(outcomes.collect())
}

fn altered(
    partition: &alter_partition_response::PartitionData<'_>,
) -> Result<AlteredPartition, ErrorCode> {
    if !partition.error_code.is_none() {
        return Err(partition.error_code);
    }
    let recovery = LeaderRecoveryState::from_number(partition.leader_recovery_state);
    Ok(AlteredPartition {
        leader: (partition.leader_id >= 0).then_some(BrokerId(partition.leader_id)),
        leader_epoch: LeaderEpoch(partition.leader_epoch),
        isr: partition.isr.iter().copied().map(BrokerId).collect(),
        leader_recovery_state: recovery.unwrap_or_default(),
        partition_epoch: PartitionEpoch(partition.partition_epoch),
    })
}

#[cfg(test)]
mod tests {
    use ottla_types::Uuid;

    use super::*;

    #[test]
    fn proposals_and_outcomes_survive_their_messages() {
        let member = |id, epoch| IsrMember {
            broker: BrokerId(id),
            epoch,
        };
        for (version, epoch) in [(2, BrokerEpoch::NONE), (3, BrokerEpoch(9))] {
            let asked = AlterPartitions {
                broker: BrokerId(1),
                broker_epoch: BrokerEpoch(5),
                partitions: vec![IsrProposal {
                    topic_id: Uuid([7; 16]),
                    partition: PartitionIndex(2),
                    leader_epoch: LeaderEpoch(3),
                    partition_epoch: PartitionEpoch(4),
                    isr: vec![member(1, epoch), member(2, epoch)],
                    leader_recovery_state: 0,
                }],
            };
            assert_eq!(command(&request(&asked, version), version), asked);
        }
        let outcome = |partition, outcome| IsrOutcome {
            topic_id: Uuid([7; 16]),
            partition: PartitionIndex(partition),
            outcome,
        };
        let altered = AlteredPartition {
            leader: Some(BrokerId(1)),
            leader_epoch: LeaderEpoch(3),
            isr: vec![BrokerId(1), BrokerId(2)],
            leader_recovery_state: LeaderRecoveryState::Recovered,
            partition_epoch: PartitionEpoch(5),
        };
        let refused = Err(ErrorCode::FENCED_LEADER_EPOCH);
        let outcomes = vec![outcome(0, Ok(altered)), outcome(1, refused)];
        assert_eq!(decode(&response(Ok(outcomes.clone()))), Ok(outcomes));
    }
}

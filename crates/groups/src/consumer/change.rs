//! The records of consumer groups in `__consumer_offsets`, as changes of a [`State`].

use std::{borrow::Cow, collections::BTreeSet, sync::Arc};

use ottla_protocol::messages::{
    ConsumerGroupCurrentMemberAssignmentKey, ConsumerGroupCurrentMemberAssignmentValue,
    ConsumerGroupMemberMetadataKey, ConsumerGroupMemberMetadataValue, ConsumerGroupMetadataKey,
    ConsumerGroupMetadataValue, ConsumerGroupPartitionMetadataKey,
    ConsumerGroupPartitionMetadataValue, ConsumerGroupRegularExpressionKey,
    ConsumerGroupRegularExpressionValue, ConsumerGroupTargetAssignmentMemberKey,
    ConsumerGroupTargetAssignmentMetadataKey,
    consumer_group_current_member_assignment_value::TopicPartitions as CurrentPartitions,
    consumer_group_member_metadata_value::{ClassicMemberMetadata, ClassicProtocol},
};
use ottla_types::WallMs;
use ottla_wire::{DecodeError, EncodeError, Reader, Writer};

use super::state::{
    AssignedPartitions, ClassicMetadata, CurrentAssignment, MatchedTopics, MemberMetadata, State,
};
use crate::{
    assignment::MemberState,
    change::{ChangeRecord, OwnChange, RecordParts, RecordTypes, RecordValue},
    classic::member::Protocol,
    epochs::GroupEpoch,
    partition_set::{by_topic, of_topic},
    record::RecordFault,
};

pub(crate) type Change = crate::change::Change<State>;

pub(super) const RECORD_TYPES: RecordTypes = RecordTypes {
    epoch: ConsumerGroupMetadataKey::TYPE,
    member: ConsumerGroupMemberMetadataKey::TYPE,
    target_epoch: ConsumerGroupTargetAssignmentMetadataKey::TYPE,
    target: ConsumerGroupTargetAssignmentMemberKey::TYPE,
    current: ConsumerGroupCurrentMemberAssignmentKey::TYPE,
};

/// The changes that only consumer groups have.
#[derive(Clone, Debug, PartialEq)]
pub(crate) enum ConsumerChange {
    /// Apache Kafka 4.0 wrote these. Here only their tombstones are written.
    PartitionMetadata(Option<PartitionMetadata>),
    /// The topics that a regular expression matches.
    Regex(Arc<str>, Option<Arc<MatchedTopics>>),
}

/// The topics of a group and their racks, in place of which the epoch has a hash by now.
#[derive(Clone, Copy, Debug, PartialEq)]
pub(crate) struct PartitionMetadata;

impl OwnChange for ConsumerChange {
    fn decode(record: &ChangeRecord<'_>) -> Result<Option<Self>, RecordFault> {
        Ok(match record.key_type {
            ConsumerGroupPartitionMetadataKey::TYPE => {
                Some(Self::PartitionMetadata(record.value()?))
            }
            ConsumerGroupRegularExpressionKey::TYPE => {
                Some(Self::Regex(record.id()?, record.value()?))
            }
            _ => None,
        })
    }

    fn parts(&self) -> RecordParts<'_> {
        match self {
            Self::PartitionMetadata(metadata) => {
                RecordParts::new(ConsumerGroupPartitionMetadataKey::TYPE, None, metadata)
            }
            Self::Regex(regex, matched) => RecordParts::new(
                ConsumerGroupRegularExpressionKey::TYPE,
                Some(regex),
                matched,
            ),
        }
    }
}

impl RecordValue for GroupEpoch {
    fn read(value: &mut Reader<'_>) -> Result<Self, DecodeError> {
        let value = ConsumerGroupMetadataValue::decode(value, 0)?;
        Ok(Self {
            number: value.epoch,
            metadata_hash: value.metadata_hash,
        })
    }

    fn write(&self, value: &mut Writer) -> Result<(), EncodeError> {
        let stored = ConsumerGroupMetadataValue {
            epoch: self.number,
            metadata_hash: self.metadata_hash,
            ..ConsumerGroupMetadataValue::default()
        };
        stored.encode(value, 0)
    }
}

/// The content does not matter: it is never used.
impl RecordValue for PartitionMetadata {
    fn read(_value: &mut Reader<'_>) -> Result<Self, DecodeError> {
        Ok(Self)
    }

    fn write(&self, value: &mut Writer) -> Result<(), EncodeError> {
        ConsumerGroupPartitionMetadataValue::default().encode(value, 0)
    }
}

impl RecordValue for MatchedTopics {
    fn read(value: &mut Reader<'_>) -> Result<Self, DecodeError> {
        let value = ConsumerGroupRegularExpressionValue::decode(value, 0)?;
        Ok(Self {
            topics: value.topics.iter().map(|t| t.as_ref().into()).collect(),
            version: value.version,
            matched_at: WallMs(value.timestamp),
        })
    }

    fn write(&self, value: &mut Writer) -> Result<(), EncodeError> {
        let topics = self.topics.iter();
        let stored = ConsumerGroupRegularExpressionValue {
            topics: topics.map(|topic| Cow::Borrowed(&**topic)).collect(),
            version: self.version,
            timestamp: self.matched_at.0,
            ..ConsumerGroupRegularExpressionValue::default()
        };
        stored.encode(value, 0)
    }
}

impl RecordValue for MemberMetadata {
    fn read(value: &mut Reader<'_>) -> Result<Self, DecodeError> {
        let value = ConsumerGroupMemberMetadataValue::decode(value, 0)?;
        let topics: BTreeSet<Arc<str>> = value
            .subscribed_topic_names
            .iter()
            .map(|topic| topic.as_ref().into())
            .collect();
        Ok(Self {
            instance_id: value.instance_id.as_deref().map(str::to_owned),
            rack_id: value.rack_id.as_deref().map(str::to_owned),
            client_id: value.client_id.to_string(),
            client_host: value.client_host.to_string(),
            topics,
            regex: value
                .subscribed_topic_regex
                .as_deref()
                .filter(|regex| !regex.is_empty())
                .map(Into::into),
            rebalance_timeout_ms: value.rebalance_timeout_ms,
            assignor: value.server_assignor.as_deref().map(str::to_owned),
            classic: value
                .classic_member_metadata
                .as_ref()
                .map(|classic| ClassicMetadata {
                    session_timeout_ms: classic.session_timeout_ms,
                    protocols: classic
                        .supported_protocols
                        .iter()
                        .map(|protocol| Protocol {
                            name: protocol.name.to_string(),
                            metadata: protocol.metadata.to_vec(),
                        })
                        .collect(),
                }),
        })
    }

    fn write(&self, value: &mut Writer) -> Result<(), EncodeError> {
        let stored = ConsumerGroupMemberMetadataValue {
            instance_id: self.instance_id.as_deref().map(Cow::Borrowed),
            rack_id: self.rack_id.as_deref().map(Cow::Borrowed),
            client_id: Cow::Borrowed(&self.client_id),
            client_host: Cow::Borrowed(&self.client_host),
            subscribed_topic_names: self.topics.iter().map(|t| Cow::Borrowed(&**t)).collect(),
            subscribed_topic_regex: self.regex.as_deref().map(Cow::Borrowed),
            rebalance_timeout_ms: self.rebalance_timeout_ms,
            server_assignor: self.assignor.as_deref().map(Cow::Borrowed),
            classic_member_metadata: self.classic.as_ref().map(|classic| ClassicMemberMetadata {
                session_timeout_ms: classic.session_timeout_ms,
                supported_protocols: classic
                    .protocols
                    .iter()
                    .map(|protocol| ClassicProtocol {
                        name: Cow::Borrowed(&protocol.name),
                        metadata: Cow::Borrowed(&protocol.metadata),
                        ..ClassicProtocol::default()
                    })
                    .collect(),
                ..ClassicMemberMetadata::default()
            }),
            ..ConsumerGroupMemberMetadataValue::default()
        };
        stored.encode(value, 0)
    }
}

impl RecordValue for CurrentAssignment {
    fn read(value: &mut Reader<'_>) -> Result<Self, DecodeError> {
        let value = ConsumerGroupCurrentMemberAssignmentValue::decode(value, 0)?;
        let read = |topics: &[CurrentPartitions<'_>]| -> AssignedPartitions {
            let partitions = topics.iter().flat_map(|topic| {
                let epochs = topic.assignment_epochs.as_deref().unwrap_or_default();
                // Before Apache Kafka 4.3 there were no such epochs. Then only the member's own is safe.
                let epochs = epochs.iter().copied();
                let epochs = epochs.chain(std::iter::repeat(value.member_epoch));
                of_topic(topic.topic_id, &topic.partitions).zip(epochs)
            });
            partitions.collect()
        };
        Ok(Self {
            epoch: value.member_epoch,
            previous_epoch: value.previous_member_epoch,
            state: MemberState::from_number(value.state, STABLE),
            assigned: read(&value.assigned_partitions),
            pending_revocation: read(&value.partitions_pending_revocation),
        })
    }

    fn write(&self, value: &mut Writer) -> Result<(), EncodeError> {
        let write = |partitions: &AssignedPartitions| {
            let topics = by_topic(partitions.keys().copied()).into_iter();
            // Both are in the order of the partitions.
            let mut epochs = partitions.values().copied();
            topics
                .map(|(topic_id, partitions)| CurrentPartitions {
                    topic_id,
                    assignment_epochs: Some(epochs.by_ref().take(partitions.len()).collect()),
                    partitions,
                    ..CurrentPartitions::default()
                })
                .collect()
        };
        let stored = ConsumerGroupCurrentMemberAssignmentValue {
            member_epoch: self.epoch,
            previous_member_epoch: self.previous_epoch,
            state: self.state.number(STABLE),
            assigned_partitions: write(&self.assigned),
            partitions_pending_revocation: write(&self.pending_revocation),
            ..ConsumerGroupCurrentMemberAssignmentValue::default()
        };
        stored.encode(value, 0)
    }
}

/// Number of `MemberState::Stable` in records.
const STABLE: i8 = 0;

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;

    use ottla_types::{Offset, Uuid};

    use super::*;
    use crate::{
        epochs::TargetEpoch,
        partition_set::TopicIdPartition,
        record::{GroupRecord, framed},
    };

    fn partition(topic: u8, partition: i32) -> TopicIdPartition {
        TopicIdPartition {
            topic: Uuid([topic; 16]),
            partition,
        }
    }

    #[test]
    fn changes_are_read_back_from_their_records() {
        let id: Arc<str> = "m".into();
        let metadata = MemberMetadata {
            instance_id: Some("i".into()),
            rack_id: Some("r".into()),
            client_id: "c".into(),
            client_host: "/h".into(),
            topics: BTreeSet::from(["a".into(), "b".into()]),
            regex: Some("x.*".into()),
            rebalance_timeout_ms: 7,
            assignor: Some("range".into()),
            classic: Some(ClassicMetadata {
                session_timeout_ms: 9,
                protocols: vec![Protocol {
                    name: "p".into(),
                    metadata: vec![1, 2],
                }],
            }),
        };
        let current = CurrentAssignment {
            epoch: 5,
            previous_epoch: 4,
            state: MemberState::Unrevoked,
            assigned: BTreeMap::from([
                (partition(1, 0), 3),
                (partition(1, 2), 5),
                (partition(2, 0), 4),
            ]),
            pending_revocation: BTreeMap::from([(partition(3, 1), 2)]),
        };
        let matched = MatchedTopics {
            topics: BTreeSet::from(["xa".into()]),
            version: 11,
            matched_at: WallMs(12),
        };
        let changes = [
            Change::Epoch(Some(GroupEpoch {
                number: 3,
                metadata_hash: -8,
            })),
            Change::Epoch(None),
            Change::Own(ConsumerChange::PartitionMetadata(None)),
            Change::Member(Arc::clone(&id), Some(metadata.into())),
            Change::Member(Arc::clone(&id), None),
            Change::TargetEpoch(Some(TargetEpoch {
                number: 3,
                made_at: WallMs(99),
            })),
            Change::Target(
                Arc::clone(&id),
                Some(Arc::new(BTreeSet::from([partition(1, 0), partition(2, 4)]))),
            ),
            Change::Current(Arc::clone(&id), Some(current.into())),
            Change::Own(ConsumerChange::Regex("x.*".into(), Some(matched.into()))),
        ];
        for change in changes {
            let (key, value) = change.to_record("g").unwrap();
            let read = GroupRecord::decode(&key, value.as_deref(), Offset(0)).unwrap();
            let Some(GroupRecord::Consumer {
                group,
                change: read,
            }) = read
            else {
                panic!("not a record of a consumer group");
            };
            assert_eq!((&*group, read), ("g", change));
        }
    }

    /// Records of Apache Kafka 4.2 have no assignment epochs.
    #[test]
    fn partitions_without_an_epoch_have_that_of_their_member() {
        let value = ConsumerGroupCurrentMemberAssignmentValue {
            member_epoch: 6,
            state: 99,
            assigned_partitions: vec![CurrentPartitions {
                topic_id: Uuid([1; 16]),
                partitions: vec![4],
                ..CurrentPartitions::default()
            }],
            ..ConsumerGroupCurrentMemberAssignmentValue::default()
        };
        let bytes = framed(0, |w| value.encode(w, 0)).unwrap();
        let read = CurrentAssignment::read(&mut Reader::new(&bytes[2..])).unwrap();
        assert_eq!(read.assigned, BTreeMap::from([(partition(1, 4), 6)]));
        assert_eq!(read.state, MemberState::Unknown);
    }
}

//! Share groups in transcripts: their requests, answers and records, and the share coordinators.

use ottla_groups::{GroupReply, GroupRequest, ShareStateCall, ShareStateRequest, ShareStateResult};
use ottla_protocol::messages::{
    AlterShareGroupOffsetsRequest, DeleteShareGroupOffsetsRequest,
    ShareGroupCurrentMemberAssignmentValue, ShareGroupDescribeRequest, ShareGroupHeartbeatRequest,
    ShareGroupHeartbeatResponse, ShareGroupMemberMetadataValue, ShareGroupMetadataValue,
    ShareGroupStatePartitionMetadataValue, ShareGroupTargetAssignmentMemberValue,
    ShareGroupTargetAssignmentMetadataValue,
    alter_share_group_offsets_request::{
        AlterShareGroupOffsetsRequestPartition, AlterShareGroupOffsetsRequestTopic,
    },
    delete_share_group_offsets_request::DeleteShareGroupOffsetsRequestTopic,
    describe_share_group_offsets_request::{
        DescribeShareGroupOffsetsRequestGroup, DescribeShareGroupOffsetsRequestTopic,
    },
    share_group_describe_response::DescribedGroup,
    share_group_state_partition_metadata_value::TopicPartitionsInfo,
};
use ottla_types::{ErrorCode, Uuid};
use ottla_wire::Reader;

use super::{Names, Script, Words, consumer::parse_partitions, owned};

impl Script {
    /// `share-answer` lets the share coordinators do what they were asked to; `share-answer t:1=NOT_COORDINATOR`
    /// makes that partition fail, and `share-answer lost` all.
    pub(super) fn answer_share_call(&mut self, fault: Option<&str>) {
        let Some(call) = self.share_call.take() else {
            return;
        };
        let failing = fault.and_then(|fault| fault.split_once('='));
        let mut partitions = Vec::new();
        match &call.request {
            ShareStateRequest::Initialize(request) => {
                for topic in &request.topics {
                    let indexes = topic.partitions.iter();
                    partitions.extend(indexes.map(|p| (topic.topic_id, p.partition)));
                }
            }
            ShareStateRequest::Delete(request) => {
                for topic in &request.topics {
                    let indexes = topic.partitions.iter();
                    partitions.extend(indexes.map(|p| (topic.topic_id, p.partition)));
                }
            }
        }
        let results = partitions.into_iter().map(|(topic_id, partition)| {
            let name = format!("{}:{partition}", self.names.topics[&topic_id]);
            let failing = failing.filter(|(failing, _)| *failing == name);
            ShareStateResult {
                topic_id,
                partition,
                error_code: failing.map_or(ErrorCode::NONE, |(_, code)| error_code(code)),
            }
        });
        let mut results: Vec<_> = results.collect();
        if fault == Some("lost") {
            results.clear();
        }
        let now = self.now();
        self.coordinator
            .share_state_answered(now, &call.id, &results);
    }

    pub(super) fn parse_share(&self, verb: &str, words: &Words<'_>) -> Option<(i16, GroupRequest)> {
        let group_id = words.text("group", "g").into();
        let topics = || parse_partitions(words.get("topics").unwrap_or_default());
        let request = match verb {
            "share-beat" => GroupRequest::ShareGroupHeartbeat(ShareGroupHeartbeatRequest {
                group_id,
                member_id: words.text("id", "").into(),
                member_epoch: words.number("epoch", 0),
                rack_id: words.get("rack").map(|rack| rack.to_owned().into()),
                subscribed_topic_names: words.get("topics").map(|_| {
                    let names = words.list("topics").into_iter();
                    owned(names.filter(|name| !name.is_empty()).collect())
                }),
                ..ShareGroupHeartbeatRequest::default()
            }),
            "share-describe" => GroupRequest::ShareGroupDescribe(ShareGroupDescribeRequest {
                group_ids: vec![group_id],
                ..ShareGroupDescribeRequest::default()
            }),
            "share-offsets" => {
                GroupRequest::DescribeShareGroupOffsets(DescribeShareGroupOffsetsRequestGroup {
                    group_id,
                    topics: words.get("topics").map(|_| {
                        topics()
                            .map(|(name, partitions)| DescribeShareGroupOffsetsRequestTopic {
                                topic_name: name.to_owned().into(),
                                partitions,
                                ..DescribeShareGroupOffsetsRequestTopic::default()
                            })
                            .collect()
                    }),
                    ..DescribeShareGroupOffsetsRequestGroup::default()
                })
            }
            "alter-share-offsets" => {
                GroupRequest::AlterShareGroupOffsets(AlterShareGroupOffsetsRequest {
                    group_id,
                    topics: topics()
                        .map(|(name, partitions)| AlterShareGroupOffsetsRequestTopic {
                            topic_name: name.to_owned().into(),
                            partitions: partitions
                                .into_iter()
                                .map(|partition_index| AlterShareGroupOffsetsRequestPartition {
                                    partition_index,
                                    start_offset: words.number("at", 0),
                                    ..AlterShareGroupOffsetsRequestPartition::default()
                                })
                                .collect(),
                            ..AlterShareGroupOffsetsRequestTopic::default()
                        })
                        .collect(),
                    ..AlterShareGroupOffsetsRequest::default()
                })
            }
            "delete-share-offsets" => {
                let names = words.list("topics").into_iter();
                GroupRequest::DeleteShareGroupOffsets(DeleteShareGroupOffsetsRequest {
                    group_id,
                    topics: names
                        .map(|name| DeleteShareGroupOffsetsRequestTopic {
                            topic_name: name.to_owned().into(),
                            ..DeleteShareGroupOffsetsRequestTopic::default()
                        })
                        .collect(),
                    ..DeleteShareGroupOffsetsRequest::default()
                })
            }
            _ => return None,
        };
        Some((1, request))
    }
}

fn error_code(name: &str) -> ErrorCode {
    let mut codes = ErrorCode::ALL.iter();
    *codes.find(|code| code.name() == name).unwrap()
}

impl Names {
    pub(super) fn share_call(&self, call: &ShareStateCall) -> String {
        match &call.request {
            ShareStateRequest::Initialize(request) => {
                let topics = request.topics.iter().map(|topic| {
                    let partitions = topic.partitions.iter().map(|partition| {
                        let offset = partition.start_offset;
                        let at = if offset == -1 {
                            String::new()
                        } else {
                            format!("@{offset}")
                        };
                        format!("{}{at}", partition.partition)
                    });
                    let partitions: Vec<_> = partitions.collect();
                    format!("{}:{}", self.topics[&topic.topic_id], partitions.join("+"))
                });
                let topics: Vec<_> = topics.collect();
                let epoch = request.topics[0].partitions[0].state_epoch;
                format!(
                    "initialize {} epoch={epoch} [{}]",
                    request.group_id,
                    topics.join(",")
                )
            }
            ShareStateRequest::Delete(request) => {
                let topics = request.topics.iter().map(|topic| {
                    let partitions = topic.partitions.iter();
                    let partitions: Vec<_> = partitions.map(|p| p.partition.to_string()).collect();
                    format!("{}:{}", self.topics[&topic.topic_id], partitions.join("+"))
                });
                let topics: Vec<_> = topics.collect();
                format!("delete states {} [{}]", request.group_id, topics.join(","))
            }
        }
    }

    /// The answer to a request about share groups; `None` if `reply` is another one.
    pub(super) fn share_reply(&self, reply: &GroupReply) -> Option<String> {
        let shown = match reply {
            GroupReply::ShareGroupHeartbeat(reply) => self.share_heartbeat(reply),
            GroupReply::ShareGroupDescribe(reply) => self.share_group(&reply.groups[0]),
            GroupReply::DescribeShareGroupOffsets(reply) => {
                let topics = reply.topics.iter().map(|topic| {
                    let partitions = topic.partitions.iter();
                    let partitions: Vec<_> = partitions.map(|p| p.partition_index).collect();
                    let unknown = if topic.topic_id.is_zero() { "?" } else { "" };
                    format!(" {}{unknown}:{partitions:?}", topic.topic_name)
                });
                reply.error_code.name().to_owned() + &topics.collect::<String>()
            }
            GroupReply::AlterShareGroupOffsets(reply) => {
                let mut shown = reply.error_code.name().to_owned();
                for topic in &reply.responses {
                    for partition in &topic.partitions {
                        let code = partition.error_code.name();
                        let index = partition.partition_index;
                        shown += &format!(" {}-{index}={code}", topic.topic_name);
                    }
                }
                shown
            }
            GroupReply::DeleteShareGroupOffsets(reply) => {
                let mut shown = reply.error_code.name().to_owned();
                for topic in &reply.responses {
                    shown += &format!(" {}={}", topic.topic_name, topic.error_code.name());
                }
                shown
            }
            _ => return None,
        };
        Some(shown)
    }

    fn share_heartbeat(&self, reply: &ShareGroupHeartbeatResponse<'_>) -> String {
        if !reply.error_code.is_none() {
            assert_eq!((reply.member_epoch, reply.heartbeat_interval_ms), (0, 0));
            return reply.error_code.name().to_owned();
        }
        assert_eq!(reply.heartbeat_interval_ms > 0, reply.member_epoch >= 0);
        let assignment = reply.assignment.as_ref().map(|assignment| {
            let topics = assignment.topic_partitions.iter();
            self.assigned(topics.map(|t| (t.topic_id, &*t.partitions)))
        });
        let assignment = assignment.unwrap_or_else(|| "null".to_owned());
        format!("epoch={} {assignment}", reply.member_epoch)
    }

    fn share_group(&self, group: &DescribedGroup<'_>) -> String {
        if !group.error_code.is_none() {
            return group.error_code.name().to_owned();
        }
        let mut shown = format!(
            "{} epoch={}/{} {}",
            group.group_state, group.assignment_epoch, group.group_epoch, group.assignor_name
        );
        for member in &group.members {
            let topics = member.assignment.topic_partitions.iter();
            let assigned = self.assigned(topics.map(|t| (t.topic_id, &*t.partitions)));
            shown += &format!(" {}({} {assigned})", member.member_id, member.member_epoch);
        }
        shown
    }

    pub(super) fn share_record(
        &self,
        kind: i16,
        key: &mut Reader<'_>,
        value: Option<Reader<'_>>,
    ) -> String {
        let group = key.string().unwrap();
        let id = match kind {
            11 | 12 | 15 => group.into_owned(),
            _ => key.string().unwrap().into_owned(),
        };
        let Some(mut value) = value else {
            return format!("{kind}({id} null)");
        };
        let value = &mut value;
        let shown = match kind {
            10 => {
                let value = ShareGroupMemberMetadataValue::decode(value, 0).unwrap();
                let rack = value.rack_id.map(|rack| format!(" rack={rack}"));
                value.subscribed_topic_names.join("+") + &rack.unwrap_or_default()
            }
            11 => {
                let value = ShareGroupMetadataValue::decode(value, 0).unwrap();
                value.epoch.to_string()
            }
            12 => {
                let value = ShareGroupTargetAssignmentMetadataValue::decode(value, 0).unwrap();
                value.assignment_epoch.to_string()
            }
            13 => {
                let value = ShareGroupTargetAssignmentMemberValue::decode(value, 0).unwrap();
                let topics = value.topic_partitions.iter();
                self.assigned(topics.map(|t| (t.topic_id, &*t.partitions)))
            }
            14 => {
                let value = ShareGroupCurrentMemberAssignmentValue::decode(value, 0).unwrap();
                let topics = value.assigned_partitions.iter();
                let assigned = self.assigned(topics.map(|t| (t.topic_id, &*t.partitions)));
                assert_eq!(value.state, 0);
                format!(
                    "{}<{} {assigned}",
                    value.previous_member_epoch, value.member_epoch
                )
            }
            15 => {
                let value = ShareGroupStatePartitionMetadataValue::decode(value, 0).unwrap();
                let show = |topics: &[TopicPartitionsInfo<'_>]| {
                    let topics = topics.iter().map(|t| (t.topic_id, &*t.partitions));
                    self.assigned(topics.collect::<Vec<(Uuid, &[i32])>>().into_iter())
                };
                let deleting = value.deleting_topics.iter();
                let deleting: Vec<_> = deleting.map(|topic| &*topic.topic_name).collect();
                format!(
                    "initializing={} initialized={} deleting=[{}]",
                    show(&value.initializing_topics),
                    show(&value.initialized_topics),
                    deleting.join(",")
                )
            }
            other => panic!("key of type {other}"),
        };
        format!("{kind}({id} {shown})")
    }
}

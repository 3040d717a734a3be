//! Administration of the start offsets of share groups.
//!
//! Responsible for what the requests mean for the group: whether they are allowed, and for which partitions.
//! Not responsible for the offsets, which the share coordinators keep.
//!
//! Spec: KIP-932; DescribeShareGroupOffsets v0 and v1, AlterShareGroupOffsets v0, DeleteShareGroupOffsets v0.

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
};

use ottla_protocol::messages::{
    AlterShareGroupOffsetsRequest, AlterShareGroupOffsetsResponse, DeleteShareGroupOffsetsRequest,
    DeleteShareGroupOffsetsResponse,
    alter_share_group_offsets_response::{
        AlterShareGroupOffsetsResponsePartition, AlterShareGroupOffsetsResponseTopic,
    },
    delete_share_group_offsets_response::DeleteShareGroupOffsetsResponseTopic,
    describe_share_group_offsets_request::DescribeShareGroupOffsetsRequestGroup,
    describe_share_group_offsets_response::{
        DescribeShareGroupOffsetsResponseGroup, DescribeShareGroupOffsetsResponsePartition,
        DescribeShareGroupOffsetsResponseTopic,
    },
};
use ottla_types::{ErrorCode, Now, RequestToken, TopicId};

use super::{
    ShareGroup,
    calls::{Failures, Purpose, is_deleted},
};
use crate::{
    coordinator::{Coordinator, GroupKind, IncomingCall},
    journal::Continuation,
    partition_set::TopicIdPartition,
    refusals::Refusal,
    request::GroupReply,
};

/// Printed by Apache Kafka's tools.
const NOTHING_STORED: &str = "There is no offset information to delete.";
const UNKNOWN_TOPIC: &str = "This server does not host this topic-partition.";

impl Coordinator {
    /// Says which partitions to describe. Unknown groups and topics are no error, as in Apache Kafka.
    pub(crate) fn describe_share_offsets(
        &mut self,
        incoming: IncomingCall<'_>,
        request: &DescribeShareGroupOffsetsRequestGroup<'static>,
    ) {
        let topics = match &request.topics {
            Some(topics) => topics
                .iter()
                .map(|topic| {
                    let known = self.topics.get(&topic.topic_name);
                    let id = known.map_or(TopicId::ZERO, crate::topics::Topic::id);
                    described_topic(&topic.topic_name, id, &topic.partitions)
                })
                .collect(),
            None => {
                let group = self.share_groups.committed(&request.group_id);
                let topics = group.map(|group| group.partitions.initialized.0.iter());
                let topics = topics.into_iter().flatten();
                topics
                    .filter(|(id, _)| !self.topics.is_kept(**id))
                    .map(|(id, (name, indexes))| {
                        // An undeleted topic may have another name.
                        described_topic(self.topics.name_of(*id).unwrap_or(name), *id, indexes)
                    })
                    .collect()
            }
        };
        let reply = DescribeShareGroupOffsetsResponseGroup {
            group_id: request.group_id.clone(),
            topics,
            ..DescribeShareGroupOffsetsResponseGroup::default()
        };
        let reply = GroupReply::DescribeShareGroupOffsets(reply);
        self.journal.reply(incoming.call.token, reply);
    }

    pub(crate) fn alter_share_offsets(
        &mut self,
        incoming: IncomingCall<'_>,
        request: &AlterShareGroupOffsetsRequest<'static>,
    ) {
        if let Err(refusal) = self.begin_altering(incoming, request) {
            let reply = AlterShareGroupOffsetsResponse {
                error_code: refusal.code,
                error_message: refusal.message.map(Into::into),
                ..AlterShareGroupOffsetsResponse::default()
            };
            let reply = GroupReply::AlterShareGroupOffsets(reply);
            self.journal.reply(incoming.call.token, reply);
        }
    }

    fn begin_altering(
        &mut self,
        incoming: IncomingCall<'_>,
        request: &AlterShareGroupOffsetsRequest<'static>,
    ) -> Result<(), Refusal> {
        let IncomingCall { now, call } = incoming;
        self.require_topics()?;
        let id = &*request.group_id;
        // A group that does not exist is created.
        if self.kind(id) != GroupKind::Missing {
            self.check_empty(id)?;
        }
        let mut start_offsets = BTreeMap::new();
        let topics = request.topics.iter().map(|topic| {
            let known = self.topics.get(&topic.topic_name);
            let topic_id = known.map_or(TopicId::ZERO, crate::topics::Topic::id);
            let partition_count = known.map_or(0, crate::topics::Topic::partition_count);
            let partitions = topic.partitions.iter().map(|partition| {
                let partition_index = partition.partition_index;
                let error_code = if (0..partition_count).contains(&partition_index) {
                    let partition_id = TopicIdPartition {
                        topic: topic_id,
                        partition: partition_index,
                    };
                    start_offsets.insert(partition_id, partition.start_offset);
                    ErrorCode::NONE
                } else {
                    ErrorCode::UNKNOWN_TOPIC_OR_PARTITION
                };
                AlterShareGroupOffsetsResponsePartition {
                    partition_index,
                    error_code,
                    ..AlterShareGroupOffsetsResponsePartition::default()
                }
            });
            AlterShareGroupOffsetsResponseTopic {
                topic_name: topic.topic_name.clone(),
                topic_id,
                partitions: partitions.collect(),
                ..AlterShareGroupOffsetsResponseTopic::default()
            }
        });
        let reply = AlterShareGroupOffsetsResponse {
            responses: topics.collect(),
            ..AlterShareGroupOffsetsResponse::default()
        };
        if start_offsets.is_empty() {
            let reply = GroupReply::AlterShareGroupOffsets(reply);
            self.journal.reply_when_committed(call.token, reply);
            return Ok(());
        }
        self.check_idle(id)?;
        self.share_groups.open(id);
        let topics = Arc::clone(&self.topics);
        if let Some(mut edit) = self.edit_share_group(now, id) {
            edit.continue_epochs();
            edit.change_partitions(|stored| {
                for partition in start_offsets.keys() {
                    if let Some(name) = topics.name_of(partition.topic) {
                        stored.initializing.insert(name, *partition);
                        stored.deleting.remove(&partition.topic);
                    }
                }
            });
        }
        let start_offsets: Vec<_> = start_offsets.into_iter().collect();
        let purpose = Purpose::AlterOffsets(call.token, reply);
        let then = self.initialize_at(now, id, &start_offsets, purpose);
        self.append_share_changes(now, id, then);
        Ok(())
    }

    /// Offsets may be changed only if the group has no members.
    fn check_empty(&self, id: &str) -> Result<(), Refusal> {
        let group = self.share_groups.latest(id);
        let group = group.ok_or_else(|| self.no_group_of("share", id))?;
        if !group.members.is_empty() {
            let message = "The group is not empty.";
            return Err(Refusal::new(ErrorCode::NON_EMPTY_GROUP, message));
        }
        Ok(())
    }

    /// A request that calls the share coordinators must wait for the end of other calls (H2). Clients retry it.
    fn check_idle(&self, id: &str) -> Result<(), Refusal> {
        if self.share_groups.get(id).is_some_and(ShareGroup::is_busy) {
            let message = "The coordinator is loading and hence can't process requests. Another change of the group \
                is under way. If that lasts, check that __share_group_state exists and has leaders.";
            return Err(Refusal::new(
                ErrorCode::COORDINATOR_LOAD_IN_PROGRESS,
                message,
            ));
        }
        Ok(())
    }

    pub(crate) fn delete_share_offsets(
        &mut self,
        incoming: IncomingCall<'_>,
        request: &DeleteShareGroupOffsetsRequest<'static>,
    ) {
        if let Err(refusal) = self.begin_deleting_offsets(incoming, request) {
            let reply = DeleteShareGroupOffsetsResponse {
                error_code: refusal.code,
                error_message: refusal.message.map(Into::into),
                ..DeleteShareGroupOffsetsResponse::default()
            };
            let reply = GroupReply::DeleteShareGroupOffsets(reply);
            self.journal.reply(incoming.call.token, reply);
        }
    }

    fn begin_deleting_offsets(
        &mut self,
        incoming: IncomingCall<'_>,
        request: &DeleteShareGroupOffsetsRequest<'static>,
    ) -> Result<(), Refusal> {
        let IncomingCall { now, call } = incoming;
        self.require_topics()?;
        let id = &*request.group_id;
        self.check_empty(id)?;
        let stored = self
            .share_groups
            .latest(id)
            .map(|group| group.partitions.all(&self.topics));
        let stored = stored.unwrap_or_default();
        let mut deleted = BTreeSet::new();
        let topics = request.topics.iter().map(|topic| {
            let known = self.topics.get(&topic.topic_name);
            let topic_id = known.map_or(TopicId::ZERO, crate::topics::Topic::id);
            let partitions = stored.iter().filter(|p| p.topic == topic_id);
            let count = deleted.len();
            deleted.extend(partitions.copied());
            let (error_code, error_message) = if deleted.len() > count {
                (ErrorCode::NONE, None)
            } else if known.is_none() {
                (ErrorCode::UNKNOWN_TOPIC_OR_PARTITION, Some(UNKNOWN_TOPIC))
            } else {
                (ErrorCode::UNKNOWN_TOPIC_OR_PARTITION, Some(NOTHING_STORED))
            };
            DeleteShareGroupOffsetsResponseTopic {
                topic_name: topic.topic_name.clone(),
                topic_id,
                error_code,
                error_message: error_message.map(Into::into),
                ..DeleteShareGroupOffsetsResponseTopic::default()
            }
        });
        let reply = DeleteShareGroupOffsetsResponse {
            responses: topics.collect(),
            ..DeleteShareGroupOffsetsResponse::default()
        };
        if deleted.is_empty() {
            let reply = GroupReply::DeleteShareGroupOffsets(reply);
            self.journal.reply_when_committed(call.token, reply);
            return Ok(());
        }
        self.check_idle(id)?;
        if let Some(mut edit) = self.edit_share_group(now, id) {
            let topics: BTreeSet<_> = deleted.iter().map(|partition| partition.topic).collect();
            edit.begin_deletion(|topic| topics.contains(&topic));
        }
        let purpose = Purpose::DeleteOffsets(call.token, reply);
        let then = self.delete_share_state(now, id, deleted, purpose);
        self.append_share_changes(now, id, then);
        Ok(())
    }

    /// The share coordinators have deleted the state of topics, except for `failures`.
    pub(super) fn share_offsets_deleted(
        &mut self,
        now: Now,
        group: &str,
        (token, mut reply): (RequestToken, DeleteShareGroupOffsetsResponse<'static>),
        failures: &Failures,
    ) {
        for topic in reply
            .responses
            .iter_mut()
            .filter(|t| t.error_code.is_none())
        {
            let mut failures = failures.iter().filter(|(p, _)| p.topic == topic.topic_id);
            if let Some((_, code)) = failures.find(|(_, code)| !is_deleted(**code)) {
                topic.error_code = *code;
            }
        }
        let deleted = reply.responses.iter().filter(|t| t.error_code.is_none());
        let deleted: Vec<_> = deleted.map(|topic| topic.topic_id).collect();
        if let Some(mut edit) = self.edit_share_group(now, group) {
            edit.change_partitions(|stored| {
                for topic in &deleted {
                    stored.deleting.remove(topic);
                }
            });
            let reply = GroupReply::DeleteShareGroupOffsets(reply);
            self.append_share_changes(now, group, Continuation::Reply(token, reply));
        }
    }
}

/// Notes in the answer for which partitions the start offset was not changed.
pub(super) fn note_altered(
    reply: &mut AlterShareGroupOffsetsResponse<'static>,
    failures: &Failures,
) {
    for topic in &mut reply.responses {
        for partition in &mut topic.partitions {
            let id = TopicIdPartition {
                topic: topic.topic_id,
                partition: partition.partition_index,
            };
            if let Some(code) = failures.get(&id) {
                partition.error_code = *code;
            }
        }
    }
}

fn described_topic<'a>(
    name: &str,
    topic_id: TopicId,
    partitions: impl IntoIterator<Item = &'a i32>,
) -> DescribeShareGroupOffsetsResponseTopic<'static> {
    let partitions = partitions.into_iter();
    DescribeShareGroupOffsetsResponseTopic {
        topic_name: name.to_owned().into(),
        topic_id,
        partitions: partitions
            .map(
                |&partition_index| DescribeShareGroupOffsetsResponsePartition {
                    partition_index,
                    start_offset: -1,
                    ..DescribeShareGroupOffsetsResponsePartition::default()
                },
            )
            .collect(),
        ..DescribeShareGroupOffsetsResponseTopic::default()
    }
}

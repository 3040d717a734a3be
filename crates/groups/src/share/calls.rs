//! Calls to the share coordinators, which keep the state of share partitions.
//!
//! Responsible for one call per group, from the append of the record that announces it to its
//! answer. The effect of an answer is decided in `initialize.rs`, `offsets.rs` and `delete.rs`.

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
};

use ottla_protocol::messages::{
    AlterShareGroupOffsetsResponse, DeleteShareGroupOffsetsResponse, DeleteShareGroupStateRequest,
    InitializeShareGroupStateRequest,
    delete_share_group_state_request::{DeleteStateData, PartitionData},
};
use ottla_types::{ErrorCode, Mono, Now, RequestToken, TopicId};

use crate::{
    coordinator::Coordinator,
    journal::{Continuation, Output},
    partition_set::{TopicIdPartition, by_topic},
    request::GroupReply,
    timers::TimerKey,
};

/// Id of a call to the share coordinators.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ShareCallId {
    group: Arc<str>,
    number: u64,
    deadline: Mono,
}

impl ShareCallId {
    /// The time from which no request of the call may be sent. Afterwards the group may make another call, here or
    /// at its next coordinator, and a request of this one could undo that.
    #[must_use]
    pub const fn deadline(&self) -> Mono {
        self.deadline
    }
}

/// A call to the share coordinators. Its partitions may have different coordinators: the caller
/// finds them by the key `group:topicId:partition`, and splits the request. It drops the calls of a
/// coordinator that was unloaded, and those whose [deadline](ShareCallId::deadline) has passed.
#[derive(Clone, Debug, PartialEq)]
pub struct ShareStateCall {
    /// Comes back with the answer.
    pub id: ShareCallId,
    /// The request to the share coordinators.
    pub request: ShareStateRequest,
}

/// A request about the state of partitions.
#[derive(Clone, Debug, PartialEq)]
pub enum ShareStateRequest {
    /// InitializeShareGroupState: set it up, or replace it.
    Initialize(InitializeShareGroupStateRequest<'static>),
    /// DeleteShareGroupState.
    Delete(DeleteShareGroupStateRequest<'static>),
}

/// The answer of a share coordinator for one partition.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct ShareStateResult {
    /// Id of the topic.
    pub topic_id: TopicId,
    /// Index of the partition.
    pub partition: i32,
    /// NONE if the coordinator has done what it was asked to.
    pub error_code: ErrorCode,
}

/// A call that is under way.
#[derive(Clone, Debug, PartialEq)]
pub(crate) struct Call {
    number: u64,
    partitions: BTreeSet<TopicIdPartition>,
    purpose: Purpose,
}

/// The reason of a call.
#[derive(Clone, Debug, PartialEq)]
pub(super) enum Purpose {
    /// Partitions, so that they can be assigned.
    Initialize,
    /// An AlterShareGroupOffsets request, with its answer if the call succeeds.
    AlterOffsets(RequestToken, AlterShareGroupOffsetsResponse<'static>),
    /// A DeleteShareGroupOffsets request, with its answer if the call succeeds.
    DeleteOffsets(RequestToken, DeleteShareGroupOffsetsResponse<'static>),
    /// A DeleteGroups request, which `group_deletions` holds.
    DeleteGroup(RequestToken),
}

/// The partitions for which a call has failed.
pub(super) type Failures = BTreeMap<TopicIdPartition, ErrorCode>;

impl Coordinator {
    /// Prepares a call for a group that is not busy. It begins after the append of the group's changes.
    pub(super) fn prepare_share_call(
        &mut self,
        now: Now,
        group: &str,
        partitions: BTreeSet<TopicIdPartition>,
        purpose: Purpose,
        request: ShareStateRequest,
    ) -> Continuation {
        let Some(group) = self.share_groups.get_mut(group) else {
            return Continuation::Nothing;
        };
        self.share_calls = self.share_calls.wrapping_add(1);
        let number = self.share_calls;
        group.progress.call = Some(Call {
            number,
            partitions,
            purpose,
        });
        let id = ShareCallId {
            group: Arc::clone(&group.id),
            number,
            // The deadline counts from before the append, so it passes before the wait of a coordinator that
            // loads the record ends.
            deadline: now.mono + self.config.share.initialize_retry_interval,
        };
        Continuation::CallShareCoordinators(Box::new(ShareStateCall { id, request }))
    }

    /// Prepares the deletion of the state of partitions.
    pub(super) fn delete_share_state(
        &mut self,
        now: Now,
        group: &str,
        partitions: BTreeSet<TopicIdPartition>,
        purpose: Purpose,
    ) -> Continuation {
        let topics = by_topic(partitions.iter().copied()).into_iter();
        let topics = topics.map(|(topic_id, indexes)| DeleteStateData {
            topic_id,
            partitions: indexes
                .into_iter()
                .map(|partition| PartitionData {
                    partition,
                    ..PartitionData::default()
                })
                .collect(),
            ..DeleteStateData::default()
        });
        let request = DeleteShareGroupStateRequest {
            group_id: group.to_owned().into(),
            topics: topics.collect(),
            ..DeleteShareGroupStateRequest::default()
        };
        self.prepare_share_call(
            now,
            group,
            partitions,
            purpose,
            ShareStateRequest::Delete(request),
        )
    }

    /// The record that announces the call is committed.
    pub(crate) fn start_share_call(&mut self, now: Now, call: ShareStateCall) {
        let timeout = self.config.share.initialize_retry_interval;
        let key = TimerKey::ShareState(Arc::clone(&call.id.group));
        self.timers.set(key, now.mono + timeout);
        self.journal
            .outputs
            .push_back(Output::CallShareCoordinators(call));
    }

    /// The record that announces the call was not committed, or not in time: the call is not made.
    pub(crate) fn cancel_share_call(&mut self, now: Now, id: &ShareCallId, code: ErrorCode) {
        let Some(call) = self.take_share_call(id) else {
            return;
        };
        // If the record is committed after all, the partitions in it have to be taken out again.
        let timeout = self.config.share.initialize_retry_interval;
        let key = TimerKey::ShareState(Arc::clone(&id.group));
        self.timers.set(key, now.mono + timeout);
        let code = code.to_coordinator_error();
        match call.purpose {
            Purpose::Initialize => {}
            Purpose::AlterOffsets(token, reply) => {
                self.refuse_share_request(token, GroupReply::AlterShareGroupOffsets(reply), code);
            }
            Purpose::DeleteOffsets(token, reply) => {
                self.refuse_share_request(token, GroupReply::DeleteShareGroupOffsets(reply), code);
            }
            Purpose::DeleteGroup(token) => {
                self.share_state_deleted(now, &id.group, token, Some(code));
            }
        }
    }

    fn refuse_share_request(
        &mut self,
        token: RequestToken,
        mut reply: GroupReply,
        code: ErrorCode,
    ) {
        reply.refuse(code);
        self.journal.reply(token, reply);
    }

    /// The share coordinators have answered a call. `results` has a result for each partition of
    /// the request, in any order; one that is missing counts as failed. After
    /// `group.share.initialize.retry.interval.ms` the answer is no longer useful, and the caller
    /// should have given up.
    pub fn share_state_answered(
        &mut self,
        now: Now,
        id: &ShareCallId,
        results: &[ShareStateResult],
    ) {
        let Some(call) = self.take_share_call(id) else {
            return;
        };
        let codes = results.iter().map(|result| {
            let partition = TopicIdPartition {
                topic: result.topic_id,
                partition: result.partition,
            };
            (partition, result.error_code)
        });
        let codes: BTreeMap<_, _> = codes.collect();
        let code_of = |partition| codes.get(partition).copied();
        let failures = call.partitions.iter().map(|partition| {
            let code = code_of(partition).unwrap_or(ErrorCode::UNKNOWN_SERVER_ERROR);
            (*partition, code)
        });
        let failures = failures.filter(|(_, code)| !code.is_none()).collect();
        self.conclude_share_call(now, &id.group, call, &failures);
        self.fail_unwritable(now);
    }

    fn take_share_call(&mut self, id: &ShareCallId) -> Option<Call> {
        let group = self.share_groups.get_mut(&id.group)?;
        let call = group
            .progress
            .call
            .take_if(|call| call.number == id.number)?;
        let key = TimerKey::ShareState(Arc::clone(&id.group));
        self.timers.cancel(&key);
        Some(call)
    }

    /// The share coordinators have not answered in time, either a call of this coordinator or one
    /// of the previous coordinator.
    pub(crate) fn share_state_overdue(&mut self, now: Now, id: &str) {
        let Some(group) = self.share_groups.get_mut(id) else {
            return;
        };
        group.progress.has_inherited_deletion = false;
        match group.progress.call.take() {
            Some(call) => {
                let code = ErrorCode::REQUEST_TIMED_OUT.to_coordinator_error();
                let failures = call.partitions.iter().map(|partition| (*partition, code));
                let failures = failures.collect();
                self.conclude_share_call(now, id, call, &failures);
            }
            None => self.give_up_initialization(now, id),
        }
    }

    fn conclude_share_call(&mut self, now: Now, group: &str, call: Call, failures: &Failures) {
        let Call {
            partitions,
            purpose,
            ..
        } = call;
        match purpose {
            Purpose::Initialize => {
                self.end_initialization(now, group, &partitions, failures, Continuation::Nothing);
            }
            Purpose::AlterOffsets(token, mut reply) => {
                super::offsets::note_altered(&mut reply, failures);
                let reply = GroupReply::AlterShareGroupOffsets(reply);
                let then = Continuation::Reply(token, reply);
                self.end_initialization(now, group, &partitions, failures, then);
            }
            Purpose::DeleteOffsets(token, reply) => {
                self.share_offsets_deleted(now, group, (token, reply), failures);
            }
            Purpose::DeleteGroup(token) => {
                let code = failures.values().find(|code| !is_deleted(**code));
                self.share_state_deleted(now, group, token, code.copied());
            }
        }
    }

    /// Answers all requests that wait for share coordinators.
    pub(crate) fn refuse_share_calls(&mut self, code: ErrorCode) {
        let groups = self.share_groups.iter_mut();
        let calls: Vec<_> = groups
            .filter_map(|group| group.progress.call.take())
            .collect();
        for call in calls {
            match call.purpose {
                Purpose::AlterOffsets(token, reply) => {
                    let reply = GroupReply::AlterShareGroupOffsets(reply);
                    self.refuse_share_request(token, reply, code);
                }
                Purpose::DeleteOffsets(token, reply) => {
                    let reply = GroupReply::DeleteShareGroupOffsets(reply);
                    self.refuse_share_request(token, reply, code);
                }
                // The request is in `group_deletions`.
                Purpose::Initialize | Purpose::DeleteGroup(_) => {}
            }
        }
        for (token, deletion) in std::mem::take(&mut self.group_deletions) {
            self.journal.reply(token, deletion.refused(code));
        }
    }
}

/// Whether the state of a partition is gone, after the answer `code` to its deletion. Deleted topics have none.
pub(super) fn is_deleted(code: ErrorCode) -> bool {
    matches!(
        code,
        ErrorCode::NONE | ErrorCode::UNKNOWN_TOPIC_OR_PARTITION
    )
}

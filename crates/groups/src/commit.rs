//! OffsetCommit, TxnOffsetCommit and OffsetDelete.
//!
//! Spec: KIP-848 and KIP-1071 (member epochs), KIP-1251 (an older epoch is enough for partitions that the member
//! had then).

use std::sync::Arc;

use ottla_protocol::messages::{
    OffsetCommitRequest, OffsetDeleteRequest, OffsetDeleteResponse, TxnOffsetCommitRequest,
    offset_delete_response::{OffsetDeleteResponsePartition, OffsetDeleteResponseTopic},
};
use ottla_types::{ErrorCode, Now, ProducerEpoch, ProducerId, TopicId, WallMs};
use ottla_wire::EncodeError;

use crate::{
    classic::group::{Group, GroupState},
    coordinator::{Coordinator, GroupKind, IncomingCall},
    epochs::MemberEpoch,
    journal::{Continuation, Effects, Transaction, Write},
    offsets::{CommittedOffset, OffsetKey},
    record::{KeyValue, OffsetKeyRef, group_tombstone, offset_record, offset_tombstone},
    refusals::{commit_refused, txn_commit_refused},
    request::GroupReply,
    topic_ids::unknown_topic,
};

/// First version of TxnOffsetCommit that has the errors of groups with member epochs.
const FIRST_TRANSACTIONAL_WITH_MEMBER_EPOCH: i16 = 6;

/// The member that commits offsets, as its request names it.
pub(crate) struct Committer<'a> {
    pub(crate) api_version: i16,
    pub(crate) group: &'a str,
    pub(crate) member: &'a str,
    pub(crate) instance: Option<&'a str>,
    /// Generation of a classic group, or epoch of a member of a consumer group.
    pub(crate) generation: i32,
    pub(crate) kind: CommitKind,
}

/// A partition in a commit request. The topic id is zero if the request has names only.
pub(crate) type RequestedPartition<'a> = (&'a str, TopicId, i32);

#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum CommitKind {
    Plain,
    Transactional,
}

/// One offset in a commit request.
struct RequestedOffset<'a> {
    topic: &'a str,
    topic_id: TopicId,
    partition: i32,
    offset: i64,
    leader_epoch: i32,
    metadata: Option<&'a str>,
}

impl Coordinator {
    pub(crate) fn commit(
        &mut self,
        incoming: IncomingCall<'_>,
        request: &OffsetCommitRequest<'static>,
    ) {
        let IncomingCall { now, call } = incoming;
        let committer = Committer {
            api_version: call.api_version,
            group: &request.group_id,
            member: &request.member_id,
            instance: request.group_instance_id.as_deref(),
            generation: request.generation_id_or_member_epoch,
            kind: CommitKind::Plain,
        };
        let missing = if call.api_version >= 9 {
            ErrorCode::GROUP_ID_NOT_FOUND
        } else {
            ErrorCode::ILLEGAL_GENERATION
        };
        let partitions = request.topics.iter().flat_map(|topic| {
            let indexes = topic.partitions.iter().map(|p| p.partition_index);
            indexes.map(|index| (&*topic.name, topic.topic_id, index))
        });
        if let Err(code) = self.check_commit(&committer, missing, partitions) {
            let reply = GroupReply::OffsetCommit(commit_refused(request, code));
            return self.journal.reply(call.token, reply);
        }
        self.renew_committer(now, &committer);
        let expire_timestamp = (request.retention_time_ms != -1)
            .then(|| now.wall.0.saturating_add(request.retention_time_ms));
        let mut reply = commit_refused(request, ErrorCode::NONE);
        let mut accepted = Vec::new();
        for (topic, answer) in request.topics.iter().zip(&mut reply.topics) {
            for (partition, answer) in topic.partitions.iter().zip(&mut answer.partitions) {
                let requested = RequestedOffset {
                    topic: &topic.name,
                    topic_id: topic.topic_id,
                    partition: partition.partition_index,
                    offset: partition.committed_offset,
                    leader_epoch: partition.committed_leader_epoch,
                    metadata: partition.committed_metadata.as_deref(),
                };
                match self.accept(&requested, now.wall, expire_timestamp) {
                    Ok(_) if self.is_fenced(&committer, requested.topic, requested.partition) => {
                        answer.error_code = ErrorCode::STALE_MEMBER_EPOCH;
                    }
                    Ok(value) => accepted.push((self.offset_key(&committer, &requested), value)),
                    Err(code) => answer.error_code = code,
                }
            }
        }
        let then = Continuation::Reply(call.token, GroupReply::OffsetCommit(reply));
        self.append_offsets(incoming, &committer, accepted, None, then);
    }

    pub(crate) fn commit_in_transaction(
        &mut self,
        incoming: IncomingCall<'_>,
        request: &TxnOffsetCommitRequest<'static>,
    ) {
        let IncomingCall { now, call } = incoming;
        let committer = Committer {
            api_version: call.api_version,
            group: &request.group_id,
            member: &request.member_id,
            instance: request.group_instance_id.as_deref(),
            generation: request.generation_id_or_member_epoch,
            kind: CommitKind::Transactional,
        };
        let missing = if call.api_version >= FIRST_TRANSACTIONAL_WITH_MEMBER_EPOCH {
            ErrorCode::GROUP_ID_NOT_FOUND
        } else {
            ErrorCode::ILLEGAL_GENERATION
        };
        let partitions = request.topics.iter().flat_map(|topic| {
            let indexes = topic.partitions.iter().map(|p| p.partition_index);
            indexes.map(move |index| (&*topic.name, topic.topic_id, index))
        });
        if let Err(code) = self.check_commit(&committer, missing, partitions) {
            let reply = GroupReply::TxnOffsetCommit(txn_commit_refused(request, code));
            return self.journal.reply(call.token, reply);
        }
        let mut reply = txn_commit_refused(request, ErrorCode::NONE);
        let mut accepted = Vec::new();
        for (topic, answer) in request.topics.iter().zip(&mut reply.topics) {
            for (partition, answer) in topic.partitions.iter().zip(&mut answer.partitions) {
                let requested = RequestedOffset {
                    topic: &topic.name,
                    topic_id: topic.topic_id,
                    partition: partition.partition_index,
                    offset: partition.committed_offset,
                    leader_epoch: partition.committed_leader_epoch,
                    metadata: partition.committed_metadata.as_deref(),
                };
                match self.accept(&requested, now.wall, None) {
                    Ok(value) => accepted.push((self.offset_key(&committer, &requested), value)),
                    Err(code) => answer.error_code = code,
                }
            }
        }
        let transaction = Transaction {
            producer_id: ProducerId(request.producer_id),
            producer_epoch: ProducerEpoch(request.producer_epoch),
        };
        let then = Continuation::Reply(call.token, GroupReply::TxnOffsetCommit(reply));
        self.append_offsets(incoming, &committer, accepted, Some(transaction), then);
    }

    /// Whether the member may commit offsets now. Without a generation, which clients with manual assignment
    /// do not have, the group need not exist; otherwise the error for a missing group is `missing`.
    fn check_commit<'a>(
        &self,
        committer: &Committer<'_>,
        missing: ErrorCode,
        mut partitions: impl Iterator<Item = RequestedPartition<'a>> + Clone,
    ) -> Result<(), ErrorCode> {
        self.check_reset_fence(committer, partitions.clone())?;
        if let Some(group) = self.consumer_groups.latest(committer.group) {
            let member = group.epoch_of(committer.member);
            return committer.check_epoch(group.members.len(), member, || {
                partitions.all(|partition| group.had(committer, partition, &self.topics))
            });
        }
        if let Some(group) = self.streams_groups.latest(committer.group) {
            let member = group.epoch_of(committer.member);
            return committer.check_epoch(group.members.len(), member, || {
                partitions.all(|partition| group.had(committer, partition))
            });
        }
        match self.groups.get(committer.group) {
            Some(group) => group.check_commit(committer),
            None if self.kind(committer.group) == GroupKind::Share => {
                Err(ErrorCode::GROUP_ID_NOT_FOUND)
            }
            None if committer.generation < 0 => Ok(()),
            None => Err(missing),
        }
    }

    fn renew_committer(&mut self, now: Now, committer: &Committer<'_>) {
        let (groups, mut cx) = self.split(now);
        if let Some(group) = groups.get(committer.group)
            && matches!(
                group.state,
                GroupState::Stable | GroupState::PreparingRebalance
            )
        {
            group.renew_session(&mut cx, committer.member);
        }
    }

    fn accept(
        &self,
        requested: &RequestedOffset<'_>,
        now: WallMs,
        expire_timestamp: Option<i64>,
    ) -> Result<CommittedOffset, ErrorCode> {
        if requested.topic.is_empty() {
            return Err(unknown_topic(requested.topic_id));
        }
        let metadata = requested.metadata.unwrap_or("");
        if metadata.encode_utf16().count() > self.config.offset_metadata_max_size {
            return Err(ErrorCode::OFFSET_METADATA_TOO_LARGE);
        }
        Ok(CommittedOffset {
            offset: requested.offset,
            leader_epoch: requested.leader_epoch.max(-1),
            metadata: metadata.to_owned(),
            commit_timestamp: now.0,
            expire_timestamp,
            topic_id: requested.topic_id,
        })
    }

    /// The key of an offset. Group id and topic name share the memory of those that exist already.
    fn offset_key(&self, committer: &Committer<'_>, requested: &RequestedOffset<'_>) -> OffsetKey {
        let group = self
            .groups
            .get(committer.group)
            .map(|group| Arc::clone(&group.id));
        let topics = self.offsets.group(committer.group);
        let topic = topics.and_then(|topics| topics.get_key_value(requested.topic));
        OffsetKey {
            group: group.unwrap_or_else(|| committer.group.into()),
            topic: topic.map_or_else(|| requested.topic.into(), |(name, _)| Arc::clone(name)),
            partition: requested.partition,
        }
    }

    fn append_offsets(
        &mut self,
        incoming: IncomingCall<'_>,
        committer: &Committer<'_>,
        accepted: Vec<(OffsetKey, CommittedOffset)>,
        transaction: Option<Transaction>,
        then: Continuation,
    ) {
        if accepted.is_empty() {
            if let Continuation::Reply(token, reply) = then {
                self.journal.reply_when_committed(token, reply);
            }
            return;
        }
        let write = self.put_offsets(incoming.now, committer.group, accepted, transaction, then);
        let (_, mut cx) = self.split(incoming.now);
        cx.append(write);
    }

    /// Changes offsets, and creates their group if it is missing. The result must be the next append.
    pub(crate) fn put_offsets(
        &mut self,
        now: Now,
        group: &str,
        accepted: Vec<(OffsetKey, CommittedOffset)>,
        transaction: Option<Transaction>,
        then: Continuation,
    ) -> Write {
        let write = self.journal.next_write();
        let is_new = self.kind(group) == GroupKind::Missing;
        if is_new {
            let id: Arc<str> = group.into();
            let mut group = Group::new(Arc::clone(&id), now.wall);
            group.created_by = Some(write);
            self.groups.insert(id, group);
        }
        let records = accepted
            .iter()
            .map(|(key, value)| offset_record(key.borrowed(), &value.to_record()));
        let records: Result<Vec<_>, _> = records.collect();
        let mut effects = Effects {
            created: is_new.then(|| group.into()),
            ..Effects::default()
        };
        for (key, value) in accepted {
            self.saved.note_commit(&key, value.topic_id);
            match transaction {
                None => self.offsets.put(&key, write, Some(value)),
                Some(of) => {
                    self.offsets
                        .put_transactional(&key, of.producer_id, Some(write), value);
                }
            }
            effects.offsets.push(key);
        }
        Write {
            records,
            transaction,
            effects,
            then,
        }
    }

    pub(crate) fn delete_offsets(
        &mut self,
        incoming: IncomingCall<'_>,
        request: &OffsetDeleteRequest<'static>,
    ) {
        let IncomingCall { now, call } = incoming;
        let id = &*request.group_id;
        let refusal = match self.kind(id) {
            GroupKind::Missing | GroupKind::Share => Some(ErrorCode::GROUP_ID_NOT_FOUND),
            GroupKind::Consumer | GroupKind::Streams => None,
            GroupKind::Classic => {
                let is_foreign =
                    |group: &&Group| !group.is_empty() && !group.uses_consumer_protocol();
                let group = self.groups.get(id).filter(is_foreign);
                group.map(|_| ErrorCode::NON_EMPTY_GROUP)
            }
        };
        if let Some(error_code) = refusal {
            let reply = GroupReply::OffsetDelete(OffsetDeleteResponse {
                error_code,
                ..OffsetDeleteResponse::default()
            });
            return self.journal.reply(call.token, reply);
        }
        let id: Arc<str> = id.into();
        let mut keys = Vec::new();
        let mut reply = OffsetDeleteResponse::default();
        for topic in &request.topics {
            let is_subscribed = self.is_subscribed(&id, &topic.name);
            let error_code = if is_subscribed {
                ErrorCode::GROUP_SUBSCRIBED_TO_TOPIC
            } else {
                ErrorCode::NONE
            };
            let mut answer = OffsetDeleteResponseTopic {
                name: topic.name.clone(),
                ..OffsetDeleteResponseTopic::default()
            };
            for partition in &topic.partitions {
                let partition_index = partition.partition_index;
                answer.partitions.push(OffsetDeleteResponsePartition {
                    partition_index,
                    error_code,
                });
                let entry = self.offsets.entry(&id, &topic.name, partition_index);
                if !is_subscribed && entry.is_some_and(|entry| entry.may_have_value()) {
                    keys.push(OffsetKey {
                        group: Arc::clone(&id),
                        topic: topic.name.as_ref().into(),
                        partition: partition_index,
                    });
                }
            }
            reply.topics.push(answer);
        }
        let reply = GroupReply::OffsetDelete(reply);
        if keys.is_empty() {
            return self.journal.reply_when_committed(call.token, reply);
        }
        let then = Continuation::Reply(call.token, reply);
        self.append_tombstones(now, keys, Removal::default(), then);
    }

    /// Whether a member of a group subscribes to the topic.
    pub(crate) fn is_subscribed(&self, group: &str, topic: &str) -> bool {
        if let Some(group) = self.consumer_groups.latest(group) {
            return group.is_subscribed_to(topic);
        }
        if let Some(group) = self.streams_groups.latest(group) {
            return group.is_subscribed_to(topic);
        }
        let group = self.groups.get(group);
        group.is_some_and(|group| group.is_subscribed_to(topic))
    }

    /// Takes a group out, if it exists. Its tombstones are to be appended.
    pub(crate) fn take_group(&mut self, id: &str, removal: &mut Removal) {
        match self.kind(id) {
            GroupKind::Classic => removal.classic.extend(self.groups.remove(id)),
            GroupKind::Consumer | GroupKind::Share | GroupKind::Streams => {
                removal.others.push(id.into())
            }
            GroupKind::Missing => {}
        }
    }

    /// Deletes a group of another protocol than the classic one, if it exists. Returns the records, which the
    /// next append must contain.
    pub(crate) fn delete_recorded_group(
        &mut self,
        now: Now,
        id: &str,
    ) -> Vec<Result<KeyValue, EncodeError>> {
        self.note_final_share_epoch(id);
        let (groups, mut cx) = self.split_all(now);
        let mut records = groups.consumer.delete(&mut cx, id);
        records.extend(groups.share.delete(&mut cx, id));
        records.extend(groups.streams.delete(&mut cx, id));
        records
    }

    /// Appends tombstones for offsets and for the groups `removed`.
    pub(crate) fn append_tombstones(
        &mut self,
        now: Now,
        keys: Vec<OffsetKey>,
        removed: Removal,
        then: Continuation,
    ) {
        let write = self.journal.next_write();
        let mut records: Result<Vec<KeyValue>, EncodeError> = keys
            .iter()
            .map(|key| offset_tombstone(key.borrowed()))
            .collect();
        let classic = removed.classic.iter();
        let mut tombstones: Vec<_> = classic.map(|group| group_tombstone(&group.id)).collect();
        for id in &removed.others {
            tombstones.extend(self.delete_recorded_group(now, id));
        }
        for tombstone in tombstones {
            records = records.and_then(|mut records| {
                records.push(tombstone?);
                Ok(records)
            });
        }
        for key in &keys {
            self.offsets.put(key, write, None);
        }
        let effects = Effects {
            offsets: keys,
            removed: removed.classic,
            changed_groups: removed.others,
            ..Effects::default()
        };
        let (_, mut cx) = self.split(now);
        cx.append(Write {
            records,
            transaction: None,
            effects,
            then,
        });
    }
}

/// Groups that are deleted.
#[derive(Debug, Default)]
pub(crate) struct Removal {
    /// Classic groups, which were taken out of `groups` already.
    classic: Vec<Group>,
    /// Ids of groups of other protocols.
    others: Vec<Arc<str>>,
}

impl Removal {
    pub(crate) const fn is_empty(&self) -> bool {
        self.classic.is_empty() && self.others.is_empty()
    }
}

impl OffsetKey {
    pub(crate) fn borrowed(&self) -> OffsetKeyRef<'_> {
        OffsetKeyRef {
            group: &self.group,
            topic: &self.topic,
            partition: self.partition,
        }
    }
}

impl Committer<'_> {
    /// Checks the epoch of a `member` of a consumer or streams group. An older epoch is enough if the member had
    /// all the partitions then.
    fn check_epoch(
        &self,
        member_count: usize,
        member: Result<MemberEpoch, ErrorCode>,
        had_partitions: impl FnOnce() -> bool,
    ) -> Result<(), ErrorCode> {
        let epoch = self.generation;
        let is_plain = self.kind == CommitKind::Plain;
        let is_anonymous = self.member.is_empty() && self.instance.is_none();
        // An administrator resets the offsets of an empty group. Producers before Apache Kafka 2.5 do not name
        // the member.
        if epoch < 0 && (member_count == 0 || !is_plain && is_anonymous) {
            return Ok(());
        }
        let member = member?;
        let has_epochs = !member.is_classic
            && (is_plain || self.api_version >= FIRST_TRANSACTIONAL_WITH_MEMBER_EPOCH);
        if has_epochs && is_plain && self.api_version < FIRST_WITH_MEMBER_EPOCH {
            Err(ErrorCode::UNSUPPORTED_VERSION)
        } else if epoch == member.number || epoch < member.number && had_partitions() {
            Ok(())
        } else if has_epochs {
            Err(ErrorCode::STALE_MEMBER_EPOCH)
        } else {
            Err(ErrorCode::ILLEGAL_GENERATION)
        }
    }
}

/// First OffsetCommit version whose generation can be a member epoch.
const FIRST_WITH_MEMBER_EPOCH: i16 = 9;

impl Group {
    fn check_commit(&self, committer: &Committer<'_>) -> Result<(), ErrorCode> {
        // A client with manual assignment, which uses the group for its offsets only.
        if committer.generation < 0 && self.is_empty() {
            return Ok(());
        }
        let is_plain = committer.kind == CommitKind::Plain;
        if committer.generation >= 0 || !committer.member.is_empty() || committer.instance.is_some()
        {
            self.check_member(committer.member, committer.instance)?;
            if committer.generation != self.generation {
                return Err(ErrorCode::ILLEGAL_GENERATION);
            }
        } else if is_plain && !self.is_empty() {
            return Err(ErrorCode::UNKNOWN_MEMBER_ID);
        }
        if is_plain && self.state == GroupState::CompletingRebalance {
            return Err(ErrorCode::REBALANCE_IN_PROGRESS);
        }
        Ok(())
    }
}

//! Takes the partitions of a reset from the members of a classic group, with a generation in which they are not assigned.
//!
//! Cooperative members keep their other partitions. Eager members give up all of theirs in any rebalance.

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
    time::Duration,
};

use ottla_protocol::messages::{
    ConsumerProtocolAssignment, ConsumerProtocolSubscription, SyncGroupRequest,
    consumer_protocol_assignment::TopicPartition,
};
use ottla_types::{ErrorCode, Mono, WallMs};
use ottla_wire::{EncodeError, Reader, Writer};

use super::{Phase, Reset, Step};
use crate::{
    classic::group::{Group, GroupState},
    coordinator::{Coordinator, IncomingCall},
    journal::Context,
    offsets::{Entry, OffsetKey},
    record::KeyValue,
    request::GroupReply,
};

/// The time that members have to rejoin, after which they are removed.
pub(super) const PATIENCE: Duration = Duration::from_secs(15);
/// A member rebalances cooperatively only if this is its only assignor.
const COOPERATIVE_ASSIGNOR: &str = "cooperative-sticky";
/// The assignor of Kafka Streams, whose state would not match the new offsets.
const STREAMS_ASSIGNOR: &str = "stream";

type Steps = BTreeMap<OffsetKey, Step>;

/// The progress of the members in giving up their partitions.
#[derive(Clone, Debug, PartialEq)]
pub(super) struct Drain {
    /// Members that were sent an assignment without the partitions.
    emptied: BTreeSet<Arc<str>>,
    /// Members that have rejoined without the partitions after that.
    pub(super) released: BTreeSet<Arc<str>>,
    /// Members that did not rejoin in time.
    pub(super) removed: BTreeSet<Arc<str>>,
    remove_at: Mono,
}

impl Drain {
    pub(super) fn new(now: Mono) -> Self {
        Self {
            emptied: BTreeSet::new(),
            released: BTreeSet::new(),
            removed: BTreeSet::new(),
            remove_at: now + PATIENCE,
        }
    }

    /// Notes the members that have released their partitions, and returns whether all have (R2).
    pub(super) fn is_complete(&mut self, group: &Group, steps: &Steps) -> bool {
        if group.state != GroupState::CompletingRebalance {
            return group.members.is_empty();
        }
        for id in group.members.keys() {
            // A member that still owns one of the partitions has missed its reduced assignment.
            if !self.released.contains(id)
                && self.emptied.contains(id)
                && !group.owned_by(id).iter().any(|it| steps.contains_key(it))
            {
                self.released.insert(Arc::clone(id));
            }
        }
        group.members.keys().all(|id| self.released.contains(id))
    }

    /// Starts another rebalance while the offsets are not appended, or a member may still have an old position.
    pub(super) fn hold_back(
        &mut self,
        cx: &mut Context<'_>,
        group: &mut Group,
        steps: &Steps,
        is_draining: bool,
    ) {
        let write = match group.state {
            _ if !group.has_only_plain_consumers() => None,
            GroupState::Stable if is_draining => group.prepare_rebalance(cx),
            GroupState::CompletingRebalance if is_draining || !self.is_complete(group, steps) => {
                group.prepare_rebalance(cx)
            }
            GroupState::PreparingRebalance if is_draining && cx.now.mono >= self.remove_at => {
                self.remove_at = cx.now.mono + PATIENCE;
                let absent = group
                    .members
                    .values()
                    .filter(|it| it.awaiting_join.is_none());
                let absent: Vec<_> = absent
                    .map(|it| &it.id)
                    .chain(&group.pending_joins)
                    .cloned()
                    .collect();
                for member in absent {
                    group.remove(cx, &member);
                    group.cancel_session_timer(cx, &member);
                    self.removed.insert(member);
                }
                group.complete_join(cx)
            }
            GroupState::Empty
            | GroupState::PreparingRebalance
            | GroupState::CompletingRebalance
            | GroupState::Stable => None,
        };
        if let Some(write) = write {
            cx.append(write);
        }
    }
}

/// The assignment of `partitions`, which are in order, in version 0.
fn assignment(partitions: &[OffsetKey]) -> Result<Vec<u8>, EncodeError> {
    let mut assignment = ConsumerProtocolAssignment {
        user_data: Some(Vec::new().into()),
        ..ConsumerProtocolAssignment::default()
    };
    for of_topic in partitions.chunk_by(|a, b| a.topic == b.topic) {
        assignment.assigned_partitions.push(TopicPartition {
            topic: (&*of_topic[0].topic).into(),
            partitions: of_topic.iter().map(|it| it.partition).collect(),
        });
    }
    let mut writer = Writer::new();
    writer.i16(0);
    assignment.encode(&mut writer, 0)?;
    Ok(writer.into_vec())
}

impl Coordinator {
    /// Whether an eager member has a partition outside `steps` without a commit. It would begin there by its `auto.offset.reset`.
    pub(super) fn would_skip(&self, group: &Arc<str>, steps: &Steps) -> bool {
        let members = self
            .groups
            .get(group)
            .into_iter()
            .flat_map(|it| &it.members);
        let eager = members.filter(|it| {
            it.1.protocols
                .iter()
                .any(|it| it.name != COOPERATIVE_ASSIGNOR)
        });
        let mut partitions = eager
            .flat_map(|it| self.partitions_of(group, it.0))
            .flatten();
        partitions.any(|key| {
            let latest = self.entry_at(&key).and_then(Entry::latest);
            !steps.contains_key(&key) && latest.is_none_or(|it| it.offset < 0)
        })
    }

    /// Answers a SyncGroup with a reduced assignment if a reset calls for one (R3). Returns whether it did.
    pub(crate) fn sync_for_reset(
        &mut self,
        incoming: IncomingCall<'_>,
        request: &SyncGroupRequest<'static>,
    ) -> bool {
        let IncomingCall { now, call } = incoming;
        if !self
            .resets
            .get(&*request.group_id)
            .is_some_and(Reset::is_active)
        {
            return false;
        }
        let Some((id, mut reset)) = self.resets.remove_entry(&*request.group_id) else {
            return false;
        };
        self.steer(now, &id, &mut reset);
        let member = &*request.member_id;
        let is_due = reset.phase == Phase::Draining
            || reset.is_active() && !reset.drain.released.contains(member);
        let (groups, mut cx) = self.split(now);
        let group = groups.get(&id).filter(|it| {
            is_due
                && it.state == GroupState::PreparingRebalance
                && it.has_only_plain_consumers()
                && it.check_sync(request).is_ok()
        });
        let is_answered = group.is_some();
        if let Some(group) = group {
            if reset.drain.emptied.insert(member.into())
                || reset.drain.released.len() >= group.members.len()
            {
                reset.drain.remove_at = now.mono + PATIENCE;
            }
            let mut reply = group.synced(member);
            let mut kept = group.owned_by(member);
            // The claims of a member that was removed are out of date.
            let is_original = reset.phase == Phase::Draining
                && reset.followers.iter().any(|it| &*it.id == member);
            kept.retain(|it| is_original && !reset.steps.contains_key(it));
            match assignment(&kept) {
                Ok(bytes) => reply.assignment = bytes.into(),
                Err(_) => reply.error_code = ErrorCode::UNKNOWN_SERVER_ERROR,
            }
            cx.journal.reply(call.token, GroupReply::SyncGroup(reply));
            group.renew_session(&mut cx, member);
        }
        self.keep_reset(now, id, reset);
        is_answered
    }
}

impl Group {
    /// The partitions that a member has listed in its subscription, as those of cooperative assignors do.
    fn owned_by(&self, member: &str) -> Vec<OffsetKey> {
        let protocol = self.protocol.as_deref().unwrap_or_default();
        let Some(member) = self.members.get(member) else {
            return Vec::new();
        };
        let mut reader = Reader::new(member.metadata(protocol));
        let read = reader.i16().and_then(|version| {
            ConsumerProtocolSubscription::decode(&mut reader, version.clamp(0, 1))
        });
        let mut keys = Vec::new();
        for topic in read.iter().flat_map(|it| &it.owned_partitions) {
            let name: Arc<str> = topic.topic.as_ref().into();
            keys.extend(topic.partitions.iter().map(|&partition| OffsetKey {
                group: Arc::clone(&self.id),
                topic: Arc::clone(&name),
                partition,
            }));
        }
        keys
    }

    /// Whether no member belongs to Kafka Streams, Kafka Connect or another protocol than that of consumers.
    pub(super) fn has_only_plain_consumers(&self) -> bool {
        let mut protocols = self.members.values().flat_map(|it| &it.protocols);
        protocols.all(|it| self.uses_consumer_protocol() && it.name != STREAMS_ASSIGNOR)
    }

    pub(super) fn record_without_members(&self, now: WallMs) -> Result<KeyValue, EncodeError> {
        let mut empty = Self::new(Arc::clone(&self.id), now);
        empty.generation = self.generation;
        empty.protocol_type.clone_from(&self.protocol_type);
        empty.record(|_| Vec::new())
    }
}

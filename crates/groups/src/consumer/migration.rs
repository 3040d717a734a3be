//! Groups that change their protocol while they have members.
//!
//! A classic group becomes a consumer group when a member of the new protocol joins. A consumer group becomes a
//! classic one when the last member of the new protocol has left. Empty groups change with the next member.

use std::{collections::BTreeSet, sync::Arc};

use ottla_types::{ErrorCode, Now, WallMs};

use super::{
    Change,
    edit::Edit,
    protocol::{read_assignment, read_subscription, write_assignment},
    state::{ClassicMetadata, CurrentAssignment, MemberMetadata},
};
use crate::{
    assignment::MemberState,
    classic::{
        group::{CONSUMER_PROTOCOL, Group, GroupState},
        member::Member as ClassicMember,
    },
    coordinator::Coordinator,
    epochs::{GroupEpoch, TargetEpoch},
    journal::Continuation,
    partition_set::TopicIdPartition,
    recorded::Conversion,
    refusals::Refusal,
    timers::TimerKey,
};

/// Reasons against an upgrade, in Apache Kafka's words.
const MALFORMED: &str = "the embedded consumer protocol is malformed.";
const CUSTOM_ASSIGNOR: &str = "an unsupported custom assignor is in use. Please refer to the documentation or switch \
    to a default assignor before re-attempting the upgrade.";

impl Coordinator {
    /// Converts a classic group to a consumer group. The caller appends the changes, and closes the
    /// classic group.
    pub(super) fn upgrade(&mut self, now: Now, id: &str) -> Result<(), Refusal> {
        let Some(classic) = self.groups.get(id) else {
            return Err(Refusal::group_not_found("consumer", id));
        };
        let members = self.convert_members(classic).map_err(|reason| {
            let message =
                format!("Cannot upgrade classic group {id} to consumer group because {reason}");
            Refusal::new(ErrorCode::GROUP_ID_NOT_FOUND, message)
        })?;
        let generation = classic.generation;
        let id = Arc::clone(&classic.id);
        self.consumer_groups.open(&id);
        if !members.is_empty()
            && let Some(mut edit) = self.edit(now, &id)
        {
            edit.take_over(generation, members);
        }
        Ok(())
    }

    fn convert_members(&self, classic: &Group) -> Result<Vec<ConvertedMember>, &'static str> {
        if classic.members.is_empty() {
            return Ok(Vec::new());
        }
        if !self.config.consumer.migration.allows_upgrade() {
            return Err("online upgrade is disabled.");
        }
        if !classic.uses_consumer_protocol() {
            return Err("the group does not use the consumer embedded protocol.");
        }
        if classic.members.len() > self.config.consumer.max_size {
            return Err("the group size exceeds the consumer group maximum size.");
        }
        let members = classic.members.values();
        let members = members.map(|member| self.convert_member(classic, member));
        let mut members = members.collect::<Result<Vec<_>, _>>()?;
        // During a rebalance members still have partitions of the generation before. No other
        // member may be assigned those.
        let owned = members.iter().flat_map(|member| &member.owned);
        let owned: BTreeSet<_> = owned.copied().collect();
        for member in &mut members {
            member
                .assigned
                .retain(|partition| !owned.contains(partition));
            member.assigned.append(&mut member.owned);
        }
        Ok(members)
    }

    fn convert_member(
        &self,
        classic: &Group,
        member: &ClassicMember,
    ) -> Result<ConvertedMember, &'static str> {
        // Before the end of the first join phase no protocol is chosen.
        let first = member
            .protocols
            .first()
            .map(|protocol| protocol.name.as_str());
        let protocol = classic.protocol.as_deref().or(first).unwrap_or_default();
        let subscription =
            read_subscription(member.metadata(protocol), &self.topics).map_err(|_| MALFORMED)?;
        let assigned = read_assignment(&member.assignment, &self.topics)
            .map_err(|_| MALFORMED)?
            .ok_or(CUSTOM_ASSIGNOR)?;
        Ok(ConvertedMember {
            id: Arc::clone(&member.id),
            metadata: MemberMetadata {
                instance_id: member.instance_id.clone(),
                rack_id: subscription.rack_id,
                client_id: member.client_id.clone(),
                client_host: member.client_host.clone(),
                topics: subscription.topics,
                regex: None,
                rebalance_timeout_ms: member.rebalance_timeout_ms,
                assignor: None,
                classic: Some(ClassicMetadata {
                    session_timeout_ms: member.session_timeout_ms,
                    protocols: member.protocols.clone(),
                }),
            },
            assigned,
            owned: subscription.owned,
        })
    }

    /// Takes away the classic group that a group of another protocol replaces. Its members have to join again.
    pub(crate) fn close_classic_group(&mut self, now: Now, id: &str) -> Option<Group> {
        let (groups, mut cx) = self.split(now);
        let mut group = groups.remove(id)?;
        group.refuse_all(&mut cx, ErrorCode::REBALANCE_IN_PROGRESS);
        cx.timers.cancel(&TimerKey::Join(Arc::clone(&group.id)));
        cx.timers.cancel(&TimerKey::Sync(Arc::clone(&group.id)));
        for member in std::mem::take(&mut group.pending_joins) {
            group.cancel_session_timer(&mut cx, &member);
        }
        Some(group)
    }

    /// The records that replace a classic group were not written: the group is here again. Its members were told
    /// to join again, so a rebalance begins.
    pub(crate) fn reopen_classic_group(&mut self, now: Now, id: &str) {
        let (groups, mut cx) = self.split(now);
        if let Some(group) = groups.get_mut(id).filter(|group| !group.members.is_empty()) {
            group.rejoin_all(&mut cx);
        }
    }

    /// Whether the members without `leaving` may have a classic group.
    pub(super) fn can_downgrade(&self, id: &str, leaving: &[Arc<str>]) -> bool {
        let Some(group) = self.consumer_groups.get(id) else {
            return false;
        };
        let members = &group.latest().members;
        let mut left = members.iter().filter(|(id, _)| !leaving.contains(id));
        self.config.consumer.migration.allows_downgrade()
            && left.all(|(_, member)| member.metadata.classic.is_some())
            && members.len() - leaving.len() <= self.config.max_size
    }

    /// Converts a consumer group to a classic group, without the members `leaving`.
    pub(super) fn downgrade(
        &mut self,
        now: Now,
        id: &str,
        leaving: &[Arc<str>],
        then: Continuation,
    ) {
        let Some(edit) = self.edit(now, id) else {
            return;
        };
        let mut classic = edit.classic_group(leaving);
        edit.group.delete();
        classic.created_by = Some(self.journal.next_write());
        let conversion = Conversion {
            from: None,
            to: Some(&classic),
        };
        self.append_changes(now, id, conversion, then);
        self.groups.insert(Arc::clone(&classic.id), classic);
        self.reopen_classic_group(now, id);
    }
}

/// A member of a classic group, as the consumer group will have it.
struct ConvertedMember {
    id: Arc<str>,
    metadata: MemberMetadata,
    assigned: BTreeSet<TopicIdPartition>,
    /// The partitions that the member had when it joined last.
    owned: BTreeSet<TopicIdPartition>,
}

impl Edit<'_> {
    /// Fills a new group with the members of a classic one, which have their partitions already.
    fn take_over(&mut self, generation: i32, members: Vec<ConvertedMember>) {
        let mut assignments = Vec::new();
        for member in members {
            let metadata = Some(Arc::new(member.metadata));
            self.put(Change::Member(Arc::clone(&member.id), metadata));
            assignments.push((member.id, Arc::new(member.assigned)));
        }
        self.put(Change::Epoch(Some(GroupEpoch {
            number: generation,
            metadata_hash: self.metadata_hash(),
        })));
        for (id, assigned) in &assignments {
            self.put(Change::Target(Arc::clone(id), Some(Arc::clone(assigned))));
        }
        self.put(Change::TargetEpoch(Some(TargetEpoch {
            number: generation,
            made_at: WallMs(0),
        })));
        for (id, assigned) in assignments {
            let current = CurrentAssignment {
                epoch: generation,
                previous_epoch: generation,
                state: MemberState::Stable,
                assigned: assigned.iter().map(|p| (*p, generation)).collect(),
                ..CurrentAssignment::default()
            };
            self.put(Change::Current(id, Some(Arc::new(current))));
        }
    }

    /// The group as a classic one, without the members `leaving`.
    fn classic_group(&self, leaving: &[Arc<str>]) -> Group {
        let state = self.state();
        let mut group = Group::new(Arc::clone(&self.group.id), self.now.wall);
        group.generation = state.epoch.number;
        group.protocol_type = Some(CONSUMER_PROTOCOL.to_owned());
        for (id, member) in state.members.iter().filter(|(id, _)| !leaving.contains(id)) {
            let Some(classic) = &member.metadata.classic else {
                continue;
            };
            let subscription = classic.protocols.first().map_or(&[][..], |p| &p.metadata);
            // The current assignment, not the target: the group may be upgraded again before the
            // member joins.
            let owned: BTreeSet<_> = member.current.held().copied().collect();
            let assignment = write_assignment(subscription, owned.into_iter(), self.topics);
            let converted = ClassicMember {
                id: Arc::clone(id),
                instance_id: member.metadata.instance_id.clone(),
                client_id: member.metadata.client_id.clone(),
                client_host: member.metadata.client_host.clone(),
                rebalance_timeout_ms: member.metadata.rebalance_timeout_ms,
                session_timeout_ms: classic.session_timeout_ms,
                protocols: classic.protocols.clone(),
                // Too long to be written only if the names of the topics are. All members join again anyway.
                assignment: assignment.unwrap_or_default(),
                is_new: false,
                awaiting_join: None,
                awaiting_sync: None,
            };
            group.add(converted, CONSUMER_PROTOCOL);
        }
        if !group.members.is_empty() {
            group.state = GroupState::Stable;
            group.protocol = group.select_protocol();
            group.subscribed_topics = group.read_subscriptions();
        }
        group
    }
}

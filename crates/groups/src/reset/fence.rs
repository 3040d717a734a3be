//! Protects the new offsets from commits of earlier positions (R4).
//!
//! A consumer fetches the offset of a partition when it begins to read it, and only after it has finished with the records of
//! its last poll. So a member's own fetch shows that its later commits continue from the new offset.

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
};

use ottla_protocol::messages::offset_fetch_request::OffsetFetchRequestGroup;
use ottla_types::{ErrorCode, Mono};

use super::{Phase, Reset};
use crate::{
    classic::group::GroupState,
    commit::{CommitKind, Committer, RequestedPartition},
    coordinator::{Coordinator, IncomingCall},
    offsets::OffsetKey,
    partition_set::TopicIdPartition,
};

/// The state that outlasts a reset for as long as a member may work on one poll. The next reset of the group inherits it.
#[derive(Clone, Debug, Default, PartialEq)]
pub(super) struct Fence {
    /// The partitions that were reset, each with the members that have fetched its new offset.
    pub(super) readers: BTreeMap<OffsetKey, BTreeSet<Arc<str>>>,
    /// The members of the consumer protocol at the time of the write. They can rejoin in the background while their
    /// application still works on an old position.
    pub(super) suspects: BTreeSet<Arc<str>>,
    /// The partitions that members of the consumer protocol still held at the write, and have yet to give up.
    pub(super) unreturned: BTreeMap<Arc<str>, BTreeSet<TopicIdPartition>>,
    pub(super) until: Mono,
}

impl Fence {
    /// Whether `key` was reset, and `member` has not fetched its new offset.
    pub(super) fn is_unread(&self, member: &str, key: &OffsetKey) -> bool {
        self.readers.get(key).is_some_and(|it| !it.contains(member))
    }
}

impl Reset {
    fn guards_against(&self, member: &str) -> bool {
        matches!(self.phase, Phase::Writing(_) | Phase::Following)
            || self.fence.suspects.contains(member)
    }
}

impl Coordinator {
    /// Refuses a commit without a member, of a classic member that has kept its partitions, or of a partition whose new
    /// offset the member has not fetched.
    pub(crate) fn check_reset_fence<'a>(
        &self,
        committer: &Committer<'_>,
        mut partitions: impl Iterator<Item = RequestedPartition<'a>>,
    ) -> Result<(), ErrorCode> {
        let Some((group, reset)) = self.resets.get_key_value(committer.group) else {
            return Ok(());
        };
        if !reset.guards_against(committer.member) {
            return Ok(());
        }
        let classic = self.groups.get(group);
        let has_kept_partitions = classic.is_some_and(|it| {
            // A static member that restarts joins a stable group under a new id.
            let is_assigned =
                it.state == GroupState::Stable && it.members.contains_key(committer.member);
            !is_assigned && !reset.drain.released.contains(committer.member)
        });
        let consumers = self.consumer_groups.latest(group);
        // `is_fenced` refuses the single partitions of such a commit.
        let is_divisible = consumers.is_some() && committer.kind == CommitKind::Plain;
        let is_unread = !is_divisible
            && partitions.any(|(topic, _, partition)| self.is_fenced(committer, topic, partition));
        if committer.generation >= 0 && !has_kept_partitions && !is_unread {
            Ok(())
        } else if committer.kind == CommitKind::Transactional {
            Err(ErrorCode::ILLEGAL_GENERATION)
        } else if committer.generation < 0 {
            Err(ErrorCode::UNKNOWN_MEMBER_ID)
        } else if let Some(consumers) = consumers
            && !consumers.epoch_of(committer.member)?.is_classic
        {
            Err(ErrorCode::STALE_MEMBER_EPOCH)
        } else {
            Err(ErrorCode::REBALANCE_IN_PROGRESS)
        }
    }

    /// Whether a partition was reset, and the committer has yet to fetch its new offset.
    pub(crate) fn is_fenced(&self, committer: &Committer<'_>, topic: &str, partition: i32) -> bool {
        let found = self.resets.get_key_value(committer.group);
        found.is_some_and(|(group, reset)| {
            let key = OffsetKey {
                group: Arc::clone(group),
                topic: topic.into(),
                partition,
            };
            reset.guards_against(committer.member) && reset.fence.is_unread(committer.member, &key)
        })
    }

    /// Notes that a member has fetched the new offsets of its own partitions. Most clients send no member id, so they are
    /// recognized by their client id and host.
    pub(crate) fn note_fetch_for_reset(
        &mut self,
        incoming: IncomingCall<'_>,
        request: &OffsetFetchRequestGroup<'static>,
    ) {
        let found = self.resets.get_key_value(&*request.group_id);
        let Some((group, reset)) = found.filter(|it| !matches!(it.1.phase, Phase::Writing(_)))
        else {
            return;
        };
        let named = request.member_id.as_deref().filter(|it| !it.is_empty());
        let call = incoming.call;
        let topics = request.topics.iter().flatten();
        let asked = topics.flat_map(|it| it.partition_indexes.iter().map(|at| (&*it.name, *at)));
        let asked = BTreeSet::from_iter(asked);
        let mut fetched = Vec::new();
        for (id, member) in self.current_members(group) {
            let is_sender = named.map_or_else(
                || member.client_id == call.client_id && member.client_host == call.client_host,
                |it| it == &*id,
            );
            if is_sender && !reset.fence.unreturned.contains_key(&id) {
                let own = self.partitions_of(group, &id).into_iter().flatten();
                let own = own.filter(|it| asked.contains(&(&*it.topic, it.partition)));
                fetched.extend(own.map(|key| (key, Arc::clone(&id))));
            }
        }
        if let Some(reset) = self.resets.get_mut(&*request.group_id) {
            for (key, member) in fetched {
                if let Some(readers) = reset.fence.readers.get_mut(&key) {
                    readers.insert(member);
                }
            }
        }
    }
}

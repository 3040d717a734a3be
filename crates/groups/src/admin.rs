//! ListGroups, DescribeGroups, DeleteGroups, and the deletion of expired offsets and groups.

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
};

use ottla_protocol::messages::{
    DeleteGroupsRequest, DeleteGroupsResponse, DescribeGroupsRequest, DescribeGroupsResponse,
    ListGroupsRequest, ListGroupsResponse, delete_groups_response::DeletableGroupResult,
    describe_groups_response::DescribedGroup, list_groups_response::ListedGroup,
};
use ottla_types::{ErrorCode, Now, RequestToken, TopicPartition, WallMs};

use crate::{
    classic::group::{CONSUMER_PROTOCOL, Group, GroupState},
    commit::Removal,
    coordinator::{Coordinator, GroupKind, IncomingCall},
    journal::Continuation,
    offsets::{CommittedOffset, Entry, OffsetKey},
    request::GroupReply,
    timers::TimerKey,
};

impl Coordinator {
    pub(crate) fn list(
        &mut self,
        incoming: IncomingCall<'_>,
        request: &ListGroupsRequest<'static>,
    ) {
        let states: Vec<_> = request
            .states_filter
            .iter()
            .map(|s| s.trim().to_lowercase())
            .collect();
        let types: Vec<_> = request
            .types_filter
            .iter()
            .map(|t| t.to_lowercase())
            .collect();
        let is_listed = |group: &ListedGroup<'_>| {
            (types.is_empty() || types.iter().any(|t| *t == group.group_type))
                && (states.is_empty() || states.contains(&group.group_state.to_lowercase()))
        };
        let classic = self.committed_groups().map(|group| ListedGroup {
            group_id: group.id.to_string().into(),
            protocol_type: group.protocol_type.clone().unwrap_or_default().into(),
            group_state: group.state.name().into(),
            group_type: "classic".into(),
            ..ListedGroup::default()
        });
        let consumer = self.consumer_groups.iter().filter_map(|group| {
            let committed = self.consumer_groups.committed(&group.id)?;
            Some(ListedGroup {
                group_id: group.id.to_string().into(),
                protocol_type: CONSUMER_PROTOCOL.into(),
                group_state: committed.name().into(),
                group_type: "consumer".into(),
                ..ListedGroup::default()
            })
        });
        let share = self.share_groups.iter().filter_map(|group| {
            let committed = self.share_groups.committed(&group.id)?;
            Some(ListedGroup {
                group_id: group.id.to_string().into(),
                protocol_type: "share".into(),
                group_state: committed.name().into(),
                group_type: "share".into(),
                ..ListedGroup::default()
            })
        });
        let streams = self.streams_groups.iter().filter_map(|group| {
            let committed = self.streams_groups.committed(&group.id)?;
            let configuration = committed.configure(&self.topics);
            Some(ListedGroup {
                group_id: group.id.to_string().into(),
                protocol_type: "streams".into(),
                group_state: committed.name(configuration.as_ref()).into(),
                group_type: "streams".into(),
                ..ListedGroup::default()
            })
        });
        let groups = classic.chain(consumer).chain(share).chain(streams);
        let groups = groups.filter(is_listed);
        let reply = ListGroupsResponse {
            groups: groups.collect(),
            ..ListGroupsResponse::default()
        };
        self.journal
            .reply(incoming.call.token, GroupReply::ListGroups(reply));
    }

    pub(crate) fn describe(
        &mut self,
        incoming: IncomingCall<'_>,
        request: &DescribeGroupsRequest<'static>,
    ) {
        let groups = request
            .groups
            .iter()
            .map(|id| match self.committed_group(id) {
                Some(group) => group.describe(),
                None => {
                    let message = self.why_missing(id, "classic");
                    missing(id, incoming.call.api_version, message)
                }
            });
        let reply = DescribeGroupsResponse {
            groups: groups.collect(),
            ..DescribeGroupsResponse::default()
        };
        self.journal
            .reply(incoming.call.token, GroupReply::DescribeGroups(reply));
    }

    pub(crate) fn delete(
        &mut self,
        incoming: IncomingCall<'_>,
        request: &DeleteGroupsRequest<'static>,
    ) {
        if let Some(failed) = self.begin_deleting_share_groups(incoming, request) {
            self.delete_groups(incoming.now, incoming.call.token, request, &failed);
        }
    }

    /// Deletes groups, except those that have `failed` before. The state of share groups has
    /// already been deleted.
    pub(crate) fn delete_groups(
        &mut self,
        now: Now,
        token: RequestToken,
        request: &DeleteGroupsRequest<'static>,
        failed: &BTreeMap<Arc<str>, ErrorCode>,
    ) {
        let mut keys = Vec::new();
        let mut removed = Removal::default();
        let mut results = Vec::new();
        let mut is_deleting = false;
        let names: BTreeSet<_> = request.groups_names.iter().collect();
        for id in names {
            let error_code = match self.is_empty(id) {
                None => ErrorCode::GROUP_ID_NOT_FOUND,
                Some(false) => ErrorCode::NON_EMPTY_GROUP,
                Some(true) => failed.get(&**id).copied().unwrap_or(ErrorCode::NONE),
            };
            if error_code == ErrorCode::NONE {
                keys.extend(self.offset_keys_where(id, |_, entry| entry.may_have_value()));
                self.take_group(id, &mut removed);
                is_deleting = true;
            }
            results.push(DeletableGroupResult {
                group_id: id.clone(),
                error_code,
                ..DeletableGroupResult::default()
            });
        }
        let reply = GroupReply::DeleteGroups(DeleteGroupsResponse {
            results,
            ..DeleteGroupsResponse::default()
        });
        if !is_deleting {
            return self.journal.reply_when_committed(token, reply);
        }
        let then = Continuation::Reply(token, reply);
        self.append_tombstones(now, keys, removed, then);
    }

    /// Whether a group has no members; `None` if there is no such group.
    pub(crate) fn is_empty(&self, id: &str) -> Option<bool> {
        match self.kind(id) {
            GroupKind::Missing => None,
            GroupKind::Classic => self.groups.get(id).map(Group::is_empty),
            GroupKind::Consumer => self
                .consumer_groups
                .latest(id)
                .map(|group| group.members.is_empty()),
            GroupKind::Share => {
                let group = self.share_groups.latest(id);
                group.map(|group| group.members.is_empty())
            }
            GroupKind::Streams => {
                let group = self.streams_groups.latest(id);
                group.map(|group| group.members.is_empty())
            }
        }
    }

    /// Deletes the offsets committed for partitions that were deleted.
    pub(crate) fn delete_offsets_of(&mut self, now: Now, partitions: &[TopicPartition]) {
        let mut keys = Vec::new();
        for (group, topics) in self.offsets.groups() {
            for deleted in partitions {
                let entry = topics
                    .get(&deleted.topic)
                    .and_then(|p| p.get(&deleted.partition.0));
                if entry.is_some_and(Entry::may_have_value) {
                    keys.push(OffsetKey {
                        group: Arc::clone(group),
                        topic: Arc::clone(&deleted.topic),
                        partition: deleted.partition.0,
                    });
                }
            }
        }
        self.append_chunks(now, keys, Removal::default());
    }

    /// Deletes expired offsets, and empty groups without offsets.
    pub(crate) fn expire(&mut self, now: Now) {
        let next = now.mono + self.config.offsets_retention_check_interval;
        self.timers.set(TimerKey::Expiry, next);
        let others = self.consumer_groups.iter().map(|group| &group.id);
        let others = others.chain(self.streams_groups.iter().map(|group| &group.id));
        let ids: Vec<_> = self.groups.keys().chain(others).map(Arc::clone).collect();
        for id in ids {
            let mut expired = self.offset_keys_where(&id, |topic, entry| {
                !entry.is_unstable()
                    && entry
                        .latest()
                        .is_some_and(|value| self.has_expired(now.wall, &id, topic, value))
            });
            let held = self.offset_keys_where(&id, |_, entry| {
                entry.latest().is_some() || entry.is_unstable()
            });
            let mut removed = Removal::default();
            if self.is_empty(&id) == Some(true) && held.len() == expired.len() {
                self.take_group(&id, &mut removed);
                expired = self.offset_keys_where(&id, |_, entry| entry.may_have_value());
            }
            self.append_chunks(now, expired, removed);
        }
    }

    /// Whether an offset has expired. Offsets of subscribed topics never expire.
    fn has_expired(&self, now: WallMs, id: &str, topic: &str, value: &CommittedOffset) -> bool {
        if self.is_subscribed(id, topic) {
            return false;
        }
        let retention_ms = self.config.offsets_retention_ms;
        match self.groups.get(id) {
            Some(group) => group.has_expired(value, now, retention_ms),
            None => value.has_expired(value.commit_timestamp, now, retention_ms),
        }
    }

    /// Appends tombstones in batches of at most [`TOMBSTONES_PER_BATCH`] offsets.
    fn append_chunks(&mut self, now: Now, mut keys: Vec<OffsetKey>, removed: Removal) {
        while keys.len() > TOMBSTONES_PER_BATCH {
            let rest = keys.split_off(TOMBSTONES_PER_BATCH);
            self.append_tombstones(
                now,
                std::mem::replace(&mut keys, rest),
                Removal::default(),
                Continuation::Nothing,
            );
        }
        if !keys.is_empty() || !removed.is_empty() {
            self.append_tombstones(now, keys, removed, Continuation::Nothing);
        }
    }

    fn offset_keys_where(
        &self,
        group: &str,
        is_meant: impl Fn(&str, &Entry) -> bool,
    ) -> Vec<OffsetKey> {
        let mut keys = Vec::new();
        let Some((id, topics)) = self.offsets.group_entry(group) else {
            return keys;
        };
        for (topic, entries) in topics {
            for (&partition, _) in entries.iter().filter(|(_, entry)| is_meant(topic, entry)) {
                keys.push(OffsetKey {
                    group: Arc::clone(id),
                    topic: Arc::clone(topic),
                    partition,
                });
            }
        }
        keys
    }
}

impl Coordinator {
    /// Why there is no group of this type, in the words that Apache Kafka's tools print.
    pub(crate) fn why_missing(&self, id: &str, wanted: &str) -> String {
        if self.committed_group(id).is_some() || self.is_of_other_type(id) {
            format!("Group {id} is not a {wanted} group.")
        } else {
            format!("Group {id} not found.")
        }
    }

    /// Whether a group has another protocol than the classic one, as far as that is committed.
    fn is_of_other_type(&self, id: &str) -> bool {
        self.consumer_groups.committed(id).is_some()
            || self.share_groups.committed(id).is_some()
            || self.streams_groups.committed(id).is_some()
    }
}

impl Group {
    fn describe(&self) -> DescribedGroup<'static> {
        let protocol = match self.state {
            GroupState::Stable => self.protocol.as_deref(),
            GroupState::Empty
            | GroupState::PreparingRebalance
            | GroupState::CompletingRebalance => None,
        };
        DescribedGroup {
            group_id: self.id.to_string().into(),
            group_state: self.state.name().into(),
            protocol_type: self.protocol_type.clone().unwrap_or_default().into(),
            protocol_data: protocol.unwrap_or("").to_owned().into(),
            members: self
                .members
                .values()
                .map(|member| member.describe(protocol))
                .collect(),
            ..DescribedGroup::default()
        }
    }

    /// Whether an offset has expired (KIP-211). In a group with members, only offsets of a consumer group
    /// can, and not those of subscribed topics, which the caller excludes.
    fn has_expired(&self, value: &CommittedOffset, now: WallMs, retention_ms: i64) -> bool {
        let since = match (&self.protocol_type, self.state) {
            (None, _) => value.commit_timestamp,
            (Some(_), GroupState::Empty) => self
                .state_since
                .map_or(value.commit_timestamp, |since| since.0),
            (Some(_), GroupState::Stable)
                if self.uses_consumer_protocol() && self.subscribed_topics.is_some() =>
            {
                value.commit_timestamp
            }
            _ => return false,
        };
        value.has_expired(since, now, retention_ms)
    }
}

impl CommittedOffset {
    /// Whether the retention time since `since` has passed, or the explicit expiry.
    const fn has_expired(&self, since: i64, now: WallMs, retention_ms: i64) -> bool {
        match self.expire_timestamp {
            Some(expire_timestamp) => now.0 >= expire_timestamp,
            None => now.0.saturating_sub(since) >= retention_ms,
        }
    }
}

/// The description of a group that does not exist: its state is `Dead`, and from version 6 on there is an
/// error too (KIP-1043).
fn missing(id: &str, api_version: i16, message: String) -> DescribedGroup<'static> {
    let described = DescribedGroup {
        group_id: id.to_owned().into(),
        group_state: "Dead".into(),
        ..DescribedGroup::default()
    };
    if api_version < 6 {
        return described;
    }
    DescribedGroup {
        error_code: ErrorCode::GROUP_ID_NOT_FOUND,
        error_message: Some(message.into()),
        ..described
    }
}

/// Keeps a batch of tombstones below `max.message.bytes`: each holds a group id, a topic name and a few bytes
/// more.
const TOMBSTONES_PER_BATCH: usize = 500;

//! The coordinator of the groups of one partition of `__consumer_offsets`.
//!
//! Responsible for passing requests to the groups, and for handling the outcome of appends. Not
//! responsible for the log, for time, or for connections: it is given times, and answers by request
//! token.
//!
//! C1  an answer that depends on an append is given after the append is committed
//! C2  every request is answered once
//! C3  offsets and groups change when they are appended, and change back when that fails

use std::{collections::BTreeMap, sync::Arc};

use ottla_protocol::messages::JoinGroupRequest;
use ottla_types::{
    ErrorCode, Mono, Now, ProducerId, RequestToken, TopicPartition, extensions::tags,
};

use crate::{
    classic::group::Group,
    config::{ConfigError, GroupConfig},
    consumer::{self, ConsumerGroups},
    journal::{Context, Journal, Output, Write},
    member_ids::MemberIds,
    occupancy::Occupancy,
    offsets::Offsets,
    refusals::{heartbeat, join_refused, sync_refused},
    request::{Call, CallDetails, GroupReply, GroupRequest},
    reset::Reset,
    saved::SavedOffsets,
    share::{self, FinalEpochs, GroupDeletion, ShareGroups},
    streams::{self, StreamsGroups},
    timers::{TimerKey, Timers},
    topics::Topics,
};

/// The protocol that a group uses.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum GroupKind {
    /// There is no such group.
    Missing,
    Classic,
    Consumer,
    Share,
    Streams,
}

/// Whether the coordinator serves requests.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Phase {
    Loading,
    Active,
    Unloaded,
}

/// The caller of a request, and the time at which it is handled.
#[derive(Clone, Copy)]
pub(crate) struct IncomingCall<'a> {
    pub(crate) now: Now,
    pub(crate) call: Call<'a>,
}

/// The coordinator of the groups of one partition of `__consumer_offsets`, and of their offsets.
///
/// Its caller first replays the records of the partition with [`load`](Self::load), then calls
/// [`loaded`](Self::loaded). After every call it carries out what [`poll_output`](Self::poll_output) returns,
/// and it calls [`tick`](Self::tick) when [`next_deadline`](Self::next_deadline) is reached. When the broker
/// stops leading the partition, it calls [`unload`](Self::unload); a later leadership needs a new
/// coordinator.
///
/// All but classic groups, and all requests with topic ids, depend on the topics of the cluster. The caller passes them to
/// [`topics_changed`](Self::topics_changed) before it calls [`loaded`](Self::loaded), and after each change.
///
/// Spec: KIP-62, KIP-134, KIP-211, KIP-345, KIP-394, KIP-447, KIP-800, KIP-814, KIP-848, KIP-932,
/// KIP-1043, KIP-1071.
#[derive(Clone, Debug, PartialEq)]
pub struct Coordinator {
    pub(crate) config: GroupConfig,
    pub(crate) phase: Phase,
    /// Classic groups.
    pub(crate) groups: BTreeMap<Arc<str>, Group>,
    pub(crate) consumer_groups: ConsumerGroups,
    pub(crate) topics: Arc<Topics>,
    /// Number of times that the caller has passed the topics.
    pub(crate) topics_update: u64,
    pub(crate) share_groups: ShareGroups,
    /// Number of the last call to the share coordinators. The first one is random, so that a late answer to an
    /// earlier coordinator of the partition is not taken for another.
    pub(crate) share_calls: u64,
    pub(crate) final_share_epochs: FinalEpochs,
    /// DeleteGroups requests that wait for share coordinators.
    pub(crate) group_deletions: BTreeMap<RequestToken, GroupDeletion>,
    pub(crate) streams_groups: StreamsGroups,
    pub(crate) offsets: Offsets,
    pub(crate) saved: SavedOffsets,
    /// Forced resets, by group id.
    pub(crate) resets: BTreeMap<Arc<str>, Reset>,
    pub(crate) occupancy: Occupancy,
    pub(crate) timers: Timers,
    pub(crate) journal: Journal,
    pub(crate) member_ids: MemberIds,
}

/// The groups of a coordinator, by their protocols.
pub(crate) struct AllGroups<'a> {
    pub(crate) classic: &'a mut BTreeMap<Arc<str>, Group>,
    pub(crate) consumer: &'a mut ConsumerGroups,
    pub(crate) share: &'a mut ShareGroups,
    pub(crate) streams: &'a mut StreamsGroups,
}

impl Coordinator {
    /// A coordinator that has not loaded anything. `seed` must be random, since member ids are
    /// derived from it.
    ///
    /// # Errors
    /// [`ConfigError`] if a setting cannot work.
    pub fn try_new(config: GroupConfig, seed: u64) -> Result<Self, ConfigError> {
        config.check().map(|()| Self::new(config, seed))
    }

    /// Like [`Self::try_new`], but accepts any settings.
    #[doc(hidden)]
    #[must_use]
    pub fn new(config: GroupConfig, seed: u64) -> Self {
        Self {
            config,
            phase: Phase::Loading,
            groups: BTreeMap::new(),
            consumer_groups: ConsumerGroups::default(),
            topics: Arc::default(),
            topics_update: 0,
            share_groups: ShareGroups::default(),
            share_calls: seed,
            final_share_epochs: FinalEpochs::default(),
            group_deletions: BTreeMap::new(),
            streams_groups: StreamsGroups::default(),
            offsets: Offsets::default(),
            saved: SavedOffsets::default(),
            resets: BTreeMap::new(),
            occupancy: Occupancy::default(),
            timers: Timers::default(),
            journal: Journal::default(),
            member_ids: MemberIds::new(seed),
        }
    }

    pub(crate) const fn start(&mut self) {
        self.phase = Phase::Active;
    }

    /// The topics of the cluster, or the racks of their replicas, have changed. Groups take note with the next
    /// heartbeat of a member. The heartbeats of all but classic members are refused as long as this was never
    /// called.
    ///
    /// This deletes no offsets. If a topic is gone or has a new id, also since before a restart, call
    /// [`partitions_deleted`](Self::partitions_deleted) next. Otherwise consumers skip records of a new topic with the same name.
    pub fn topics_changed(&mut self, topics: Arc<Topics>) {
        self.topics = topics;
        self.topics_update += 1;
    }

    /// The high watermark has passed the marker that ends a transaction of `producer`. Its offsets become
    /// valid, or are dropped if it was aborted. Also called for markers that are read while loading.
    pub fn transaction_completed(&mut self, producer: ProducerId, is_commit: bool) {
        self.offsets.complete(producer, is_commit);
        self.saved.complete(producer, is_commit);
    }

    /// Handles a request. [`poll_output`](Self::poll_output) returns the answer, now or later.
    pub fn handle(&mut self, now: Now, call: Call<'_>, request: &GroupRequest) {
        self.handle_with(now, call, request, CallDetails::default());
    }

    /// Like [`handle`](Self::handle), with further facts about the request.
    pub fn handle_with(
        &mut self,
        now: Now,
        call: Call<'_>,
        request: &GroupRequest,
        details: CallDetails<'_>,
    ) {
        if let Some(reply) = self.refusal(&call, request) {
            return self.journal.reply(call.token, reply);
        }
        let incoming = IncomingCall { now, call };
        let request = &*self.topics.with_names(request);
        self.note_first_member(now.mono, request);
        match request {
            GroupRequest::JoinGroup(request) => self.join(incoming, request),
            GroupRequest::SyncGroup(request) => self.sync(incoming, request),
            GroupRequest::Heartbeat(request) => self.heartbeat(incoming, request),
            GroupRequest::LeaveGroup(request) => self.leave(incoming, request),
            GroupRequest::OffsetCommit(request) => {
                match request.unknown_tags.get(tags::FORCED_RESET) {
                    Some(tag) if details.allows_forced_reset => {
                        self.force_reset(incoming, request, tag)
                    }
                    _ => self.commit(incoming, request),
                }
            }
            GroupRequest::TxnOffsetCommit(request) => {
                self.commit_in_transaction(incoming, request);
            }
            GroupRequest::OffsetFetch {
                group,
                require_stable,
            } => self.fetch(incoming, group, *require_stable),
            GroupRequest::OffsetDelete(request) => self.delete_offsets(incoming, request),
            GroupRequest::ListGroups(request) => self.list(incoming, request),
            GroupRequest::DescribeGroups(request) => self.describe(incoming, request),
            GroupRequest::DeleteGroups(request) => self.delete(incoming, request),
            GroupRequest::ConsumerGroupHeartbeat(request) => {
                self.consumer_heartbeat(incoming, request, details.filter);
            }
            GroupRequest::ConsumerGroupDescribe(request) => {
                self.describe_consumer_groups(incoming, request);
            }
            GroupRequest::ShareGroupHeartbeat(request) => self.share_heartbeat(incoming, request),
            GroupRequest::ShareGroupDescribe(request) => {
                self.describe_share_groups(incoming, request);
            }
            GroupRequest::DescribeShareGroupOffsets(group) => {
                self.describe_share_offsets(incoming, group);
            }
            GroupRequest::AlterShareGroupOffsets(request) => {
                self.alter_share_offsets(incoming, request);
            }
            GroupRequest::DeleteShareGroupOffsets(request) => {
                self.delete_share_offsets(incoming, request);
            }
            GroupRequest::StreamsGroupHeartbeat(request) => {
                self.streams_heartbeat(incoming, request, details);
            }
            GroupRequest::StreamsGroupDescribe(request) => {
                self.describe_streams_groups(incoming, request);
            }
        }
        self.fail_unwritable(now);
    }

    /// The refusal of a request that is malformed, or that comes while the coordinator does not serve.
    fn refusal(&self, call: &Call<'_>, request: &GroupRequest) -> Option<GroupReply> {
        let by_form = match request {
            GroupRequest::JoinGroup(join) => self.join_refusal(join).map(|code| {
                let reply = join_refused(call.api_version, &join.member_id, code);
                GroupReply::JoinGroup(reply)
            }),
            // From version 5 on a member must name the protocol that it takes for the group's.
            GroupRequest::SyncGroup(sync)
                if call.api_version >= 5
                    && (sync.protocol_type.is_none() || sync.protocol_name.is_none()) =>
            {
                let reply = sync_refused(ErrorCode::INCONSISTENT_GROUP_PROTOCOL);
                Some(GroupReply::SyncGroup(reply))
            }
            GroupRequest::ConsumerGroupHeartbeat(heartbeat) => {
                let config = &self.config.consumer;
                let checked = consumer::check_form(heartbeat, call.api_version, config);
                let refused = checked.err().map(consumer::heartbeat_refused);
                refused.map(GroupReply::ConsumerGroupHeartbeat)
            }
            GroupRequest::ShareGroupHeartbeat(heartbeat) => {
                let refused = share::check_form(heartbeat).err();
                let refused = refused.map(share::heartbeat_refused);
                refused.map(GroupReply::ShareGroupHeartbeat)
            }
            GroupRequest::StreamsGroupHeartbeat(heartbeat) => {
                let refused = streams::check_form(heartbeat).err();
                let refused = refused.map(streams::heartbeat_refused);
                refused.map(GroupReply::StreamsGroupHeartbeat)
            }
            GroupRequest::SyncGroup(_)
            | GroupRequest::Heartbeat(_)
            | GroupRequest::LeaveGroup(_)
            | GroupRequest::TxnOffsetCommit(_)
            | GroupRequest::OffsetDelete(_)
            | GroupRequest::OffsetCommit(_)
            | GroupRequest::OffsetFetch { .. }
            | GroupRequest::ListGroups(_)
            | GroupRequest::DescribeGroups(_)
            | GroupRequest::DeleteGroups(_)
            | GroupRequest::ConsumerGroupDescribe(_)
            | GroupRequest::ShareGroupDescribe(_)
            | GroupRequest::DescribeShareGroupOffsets(_)
            | GroupRequest::AlterShareGroupOffsets(_)
            | GroupRequest::DeleteShareGroupOffsets(_)
            | GroupRequest::StreamsGroupDescribe(_) => request
                .lacks_group_id()
                .then(|| request.refused(call.api_version, ErrorCode::INVALID_GROUP_ID)),
        };
        by_form.or_else(|| self.phase_refusal(call, request))
    }

    fn join_refusal(&self, join: &JoinGroupRequest<'static>) -> Option<ErrorCode> {
        let sessions = self.config.min_session_timeout_ms..=self.config.max_session_timeout_ms;
        if join.group_id.is_empty() {
            Some(ErrorCode::INVALID_GROUP_ID)
        } else if !sessions.contains(&join.session_timeout_ms) {
            Some(ErrorCode::INVALID_SESSION_TIMEOUT)
        } else {
            None
        }
    }

    fn phase_refusal(&self, call: &Call<'_>, request: &GroupRequest) -> Option<GroupReply> {
        match (self.phase, request) {
            (Phase::Active, _) => None,
            // As in Apache Kafka: members stay in their group while the coordinator loads.
            (Phase::Loading, GroupRequest::Heartbeat(_)) => {
                Some(GroupReply::Heartbeat(heartbeat(ErrorCode::NONE)))
            }
            (Phase::Loading, _) => {
                Some(request.refused(call.api_version, ErrorCode::COORDINATOR_LOAD_IN_PROGRESS))
            }
            (Phase::Unloaded, _) => {
                Some(request.refused(call.api_version, ErrorCode::NOT_COORDINATOR))
            }
        }
    }

    /// Fires the timers that are due: of sessions, rebalances, appends and of the expiry of offsets.
    pub fn tick(&mut self, now: Now) {
        while let Some(key) = self.timers.pop_due(now.mono) {
            match key {
                TimerKey::Expiry => self.expire(now),
                TimerKey::Write(write) => self.time_out(now, write),
                TimerKey::Reset(group) => self.review_reset(now, &group),
                TimerKey::Join(group) => {
                    self.fire(now, &group, |group, cx| group.join_timer_fired(cx));
                }
                TimerKey::Sync(group) => {
                    self.fire(now, &group, |group, cx| group.sync_timer_fired(cx));
                }
                TimerKey::Session { group, member } | TimerKey::Member { group, member, .. }
                    if self.kind(&group) == GroupKind::Consumer =>
                {
                    self.remove_late_member(now, &group, &member);
                }
                TimerKey::Session { group, member } if self.kind(&group) == GroupKind::Share => {
                    self.remove_late_share_member(now, &group, &member);
                }
                TimerKey::Session { group, member } | TimerKey::Member { group, member, .. }
                    if self.kind(&group) == GroupKind::Streams =>
                {
                    self.remove_late_streams_member(now, &group, &member);
                }
                TimerKey::InitialDelay(group) => self.end_initial_delay(now, &group),
                TimerKey::ShareState(group) => self.share_state_overdue(now, &group),
                // The group has become a classic one.
                TimerKey::Member { .. } => {}
                TimerKey::Session { group, member } => {
                    self.fire(now, &group, |group, cx| {
                        group.session_timer_fired(cx, &member)
                    });
                }
            }
        }
        self.fail_unwritable(now);
    }

    fn fire(
        &mut self,
        now: Now,
        group: &str,
        rule: impl FnOnce(&mut Group, &mut Context<'_>) -> Option<Write>,
    ) {
        let (groups, mut cx) = self.split(now);
        if let Some(group) = groups.get_mut(group)
            && let Some(write) = rule(group, &mut cx)
        {
            cx.append(write);
        }
    }

    /// When [`tick`](Self::tick) must be called next.
    #[must_use]
    pub fn next_deadline(&self) -> Option<Mono> {
        self.timers.next()
    }

    /// Takes the oldest output.
    pub fn poll_output(&mut self) -> Option<Output> {
        self.journal.outputs.pop_front()
    }

    /// Topic partitions were deleted: deletes the offsets committed for them. If topics were deleted,
    /// [`topics_changed`](Self::topics_changed) must have been called before.
    pub fn partitions_deleted(&mut self, now: Now, partitions: &[TopicPartition]) {
        if self.phase == Phase::Active {
            self.delete_offsets_of(now, partitions);
            if self.topics_update > 0 {
                self.forget_deleted_share_partitions(now);
            }
            self.fail_unwritable(now);
        }
    }

    /// Stops the coordinator, when the broker no longer leads the partition: answers all waiting
    /// and all later requests with NOT_COORDINATOR.
    pub fn unload(&mut self) {
        self.phase = Phase::Unloaded;
        let now = Now::default();
        let (groups, mut cx) = self.split(now);
        for group in groups.values_mut() {
            group.refuse_all(&mut cx, ErrorCode::NOT_COORDINATOR);
        }
        self.refuse_share_calls(ErrorCode::NOT_COORDINATOR);
        let (_, cx) = self.split(now);
        let pending = std::mem::take(&mut cx.journal.pending);
        for mut pending in pending.into_values() {
            cx.journal
                .refuse_waiting(&mut pending, ErrorCode::NOT_COORDINATOR);
        }
        // Appends that were not taken yet are dropped: another broker writes the partition now.
        cx.journal
            .outputs
            .retain(|output| matches!(output, Output::Reply { .. }));
        self.groups.clear();
        self.consumer_groups.clear();
        self.share_groups.clear();
        self.streams_groups.clear();
        self.offsets = Offsets::default();
        self.saved = SavedOffsets::default();
        self.resets.clear();
        self.occupancy = Occupancy::default();
        self.timers.clear();
    }

    /// The protocol that a group uses, including uncommitted changes.
    pub(crate) fn kind(&self, group: &str) -> GroupKind {
        if self.groups.contains_key(group) {
            GroupKind::Classic
        } else if self.consumer_groups.latest(group).is_some() {
            GroupKind::Consumer
        } else if self.share_groups.latest(group).is_some() {
            GroupKind::Share
        } else if self.streams_groups.latest(group).is_some() {
            GroupKind::Streams
        } else {
            GroupKind::Missing
        }
    }

    /// Classic groups whose creation is committed and whose deletion is not.
    pub(crate) fn committed_groups(&self) -> impl Iterator<Item = &Group> {
        let leaving = self
            .journal
            .pending
            .values()
            .flat_map(|p| &p.effects.removed);
        let here = self.groups.values();
        here.chain(leaving)
            .filter(|group| group.created_by.is_none())
    }

    /// Like [`committed_groups`](Self::committed_groups), for one id.
    pub(crate) fn committed_group(&self, id: &str) -> Option<&Group> {
        let here = self
            .groups
            .get(id)
            .filter(|group| group.created_by.is_none());
        here.or_else(|| {
            let mut leaving = self
                .journal
                .pending
                .values()
                .flat_map(|p| &p.effects.removed);
            leaving.find(|group| &*group.id == id && group.created_by.is_none())
        })
    }

    /// The classic groups, and apart from them what their methods need of the coordinator.
    pub(crate) fn split(&mut self, now: Now) -> (&mut BTreeMap<Arc<str>, Group>, Context<'_>) {
        let (groups, cx) = self.split_all(now);
        (groups.classic, cx)
    }

    /// Like [`split`](Self::split), for the groups of all protocols.
    pub(crate) fn split_all(&mut self, now: Now) -> (AllGroups<'_>, Context<'_>) {
        let groups = AllGroups {
            classic: &mut self.groups,
            consumer: &mut self.consumer_groups,
            share: &mut self.share_groups,
            streams: &mut self.streams_groups,
        };
        let cx = Context {
            now,
            config: &self.config,
            timers: &mut self.timers,
            journal: &mut self.journal,
        };
        (groups, cx)
    }
}

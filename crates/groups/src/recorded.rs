//! Groups whose state is made of records, as consumer, share and streams groups are.
//!
//! Responsible for the life cycle of their records: they are loaded, appended, committed, or fail.
//! Also for the timers of their members. Not responsible for what the records say.

use std::{collections::BTreeMap, fmt::Debug, sync::Arc, time::Duration};

use ottla_wire::EncodeError;

use crate::{
    change::{Change, OwnChange, RecordTypes, RecordValue},
    classic::group::Group,
    config::GroupConfig,
    epochs::TargetEpoch,
    journal::{Context, Continuation, Effects, Write, WriteId},
    record::{KeyValue, group_tombstone},
    timeline::{Replay, Timeline},
    timers::{MemberTimer, TimerKey},
};

/// The state of one group.
pub(crate) trait GroupState: Replay<Change<Self>> + Debug + PartialEq {
    type Epoch: RecordValue + Clone + Debug + PartialEq;
    /// The metadata of a member.
    type Metadata: RecordValue + Clone + Debug + Default + PartialEq;
    /// The target assignment of a member.
    type Target: RecordValue + Clone + Debug + Default + PartialEq;
    /// The current assignment of a member.
    type Current: RecordValue + Clone + Debug + Default + PartialEq;
    type OwnChange: OwnChange + Clone + Debug + PartialEq;
    /// Facts about a group that are in no record. They are lost when another broker takes over.
    type Progress: Clone + Debug + Default + PartialEq;

    const RECORD_TYPES: RecordTypes;

    /// Whether the group has records.
    fn exists(&self) -> bool;

    fn members(&self) -> &Members<Self>;

    /// The tombstones that delete the group once its members and target assignments are deleted. The order
    /// matters: a reader takes the last one for the end of the group.
    fn tombstones(&self) -> Vec<Change<Self>>;

    /// How long a member of `group` may be silent.
    fn session_timeout(config: &GroupConfig, group: &str, member: &Member<Self>) -> Duration;

    /// How long a member may take to give up what others are to have; `None` if there is nothing to give up.
    fn revocation_timeout(_member: &Member<Self>) -> Option<Duration> {
        None
    }
}

#[derive(Clone, Debug, Default, PartialEq)]
pub(crate) struct Member<S: GroupState> {
    pub(crate) metadata: Arc<S::Metadata>,
    /// The target assignment of the member; `None` before the first one.
    pub(crate) target: Option<Arc<S::Target>>,
    pub(crate) current: Arc<S::Current>,
}

/// Members by their ids.
pub(crate) type Members<S> = BTreeMap<Arc<str>, Member<S>>;

#[derive(Clone, Debug, PartialEq)]
pub(crate) struct RecordedGroup<S: GroupState> {
    pub(crate) id: Arc<str>,
    pub(crate) timeline: Timeline<S, Change<S>>,
    pub(crate) progress: S::Progress,
}

impl<S: GroupState> RecordedGroup<S> {
    fn new(id: Arc<str>) -> Self {
        Self {
            id,
            timeline: Timeline::default(),
            progress: S::Progress::default(),
        }
    }

    /// The state with all changes, committed or not.
    pub(crate) const fn latest(&self) -> &S {
        self.timeline.latest()
    }

    /// Whether no record of the group is left, nor on its way.
    fn is_gone(&self) -> bool {
        !self.latest().exists() && !self.timeline.committed().exists() && self.timeline.is_settled()
    }

    pub(crate) fn remove_member(&mut self, id: &Arc<str>) {
        self.timeline.change(Change::Current(Arc::clone(id), None));
        self.timeline.change(Change::Target(Arc::clone(id), None));
        self.timeline.change(Change::Member(Arc::clone(id), None));
    }

    /// Deletes the group with all its members.
    pub(crate) fn delete(&mut self) {
        let members = self.latest().members().keys();
        let members: Vec<_> = members.map(Arc::clone).collect();
        let current = members.iter().cloned().map(|id| Change::Current(id, None));
        let target = members.iter().cloned().map(|id| Change::Target(id, None));
        let mut changes: Vec<_> = current.chain(target).collect();
        changes.push(Change::TargetEpoch(None));
        changes.extend(members.into_iter().map(|id| Change::Member(id, None)));
        changes.extend(self.latest().tombstones());
        for change in changes {
            self.timeline.change(change);
        }
    }

    /// Stores a target assignment, with what it gives to each member.
    pub(crate) fn set_target(&mut self, epoch: TargetEpoch, assigned: Vec<(Arc<str>, S::Target)>) {
        for (id, target) in assigned {
            let member = self.latest().members().get(&id);
            let former = member.and_then(|member| member.target.as_deref());
            if former != Some(&target) {
                self.timeline
                    .change(Change::Target(id, Some(Arc::new(target))));
            }
        }
        self.timeline.change(Change::TargetEpoch(Some(epoch)));
    }

    /// Appends what was changed since the last append, and goes on with `then` once it is committed. If nothing
    /// was changed, an answer waits for the earlier appends. Callers of the share coordinators must change a record.
    pub(crate) fn append(
        &mut self,
        cx: &mut Context<'_>,
        conversion: Conversion<'_>,
        then: Continuation,
    ) {
        let mut records = Vec::new();
        records.extend(conversion.from.iter().map(|from| group_tombstone(&from.id)));
        records.extend(self.append_draft(cx));
        let to = conversion.to.iter();
        records.extend(to.map(|to| to.record(|member| member.assignment.clone())));
        if !records.is_empty() {
            let effects = Effects {
                created: conversion.to.map(|to| Arc::clone(&to.id)),
                removed: conversion.from.into_iter().collect(),
                changed_groups: vec![Arc::clone(&self.id)],
                ..Effects::default()
            };
            cx.append(Write {
                records: records.into_iter().collect(),
                transaction: None,
                effects,
                then,
            });
        } else if let Continuation::Reply(token, reply) = then {
            cx.journal.reply_when_committed(token, reply);
        } else {
            debug_assert_eq!(then, Continuation::Nothing);
        }
    }

    /// The changes since the last append go into the next one. Returns their records.
    pub(crate) fn append_draft(
        &mut self,
        cx: &mut Context<'_>,
    ) -> Vec<Result<KeyValue, EncodeError>> {
        let draft = self.timeline.draft();
        for change in draft {
            match change {
                Change::Current(id, _) => self.update_revocation_timer(cx, id),
                Change::Member(id, None) => self.cancel_timers(cx, id),
                Change::Member(_, Some(_))
                | Change::Epoch(_)
                | Change::TargetEpoch(_)
                | Change::Target(..)
                | Change::Own(_) => {}
            }
        }
        let records = draft.iter().map(|change| change.to_record(&self.id));
        let records = records.collect();
        self.timeline.append_draft(cx.journal.next_write());
        records
    }

    fn update_revocation_timer(&self, cx: &mut Context<'_>, id: &Arc<str>) {
        let key = self.timer(id, MemberTimer::Revocation);
        let member = self.latest().members().get(id);
        match member.and_then(S::revocation_timeout) {
            Some(timeout) => cx.timers.set(key, cx.now.mono + timeout),
            None => cx.timers.cancel(&key),
        }
    }

    fn cancel_timers(&self, cx: &mut Context<'_>, member: &Arc<str>) {
        cx.timers.cancel(&self.session(member));
        for timer in MemberTimer::ALL {
            cx.timers.cancel(&self.timer(member, timer));
        }
    }

    pub(crate) fn renew_sessions(&self, cx: &mut Context<'_>) {
        for id in self.latest().members().keys() {
            self.renew_session(cx, id);
        }
    }

    pub(crate) fn renew_session(&self, cx: &mut Context<'_>, id: &Arc<str>) {
        if let Some(member) = self.latest().members().get(id) {
            let timeout = S::session_timeout(cx.config, &self.id, member);
            cx.timers.set(self.session(id), cx.now.mono + timeout);
        }
    }

    fn session(&self, member: &Arc<str>) -> TimerKey {
        TimerKey::Session {
            group: Arc::clone(&self.id),
            member: Arc::clone(member),
        }
    }

    pub(crate) fn timer(&self, member: &Arc<str>, timer: MemberTimer) -> TimerKey {
        TimerKey::Member {
            group: Arc::clone(&self.id),
            member: Arc::clone(member),
            timer,
        }
    }
}

/// The other half of an append by which a group changes its protocol.
#[derive(Debug, Default)]
pub(crate) struct Conversion<'a> {
    /// The classic group that is replaced.
    pub(crate) from: Option<Group>,
    /// The classic group that takes the place of this one.
    pub(crate) to: Option<&'a Group>,
}

/// All groups of one protocol, by their ids.
#[derive(Clone, Debug, PartialEq)]
pub(crate) struct RecordedGroups<S: GroupState>(BTreeMap<Arc<str>, RecordedGroup<S>>);

impl<S: GroupState> Default for RecordedGroups<S> {
    fn default() -> Self {
        Self(BTreeMap::new())
    }
}

impl<S: GroupState> RecordedGroups<S> {
    pub(crate) fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// A group with all changes under way.
    pub(crate) fn latest(&self, id: &str) -> Option<&S> {
        let group = self.0.get(id).map(RecordedGroup::latest);
        group.filter(|group| group.exists())
    }

    /// A group as a reader of the log sees it.
    pub(crate) fn committed(&self, id: &str) -> Option<&S> {
        let group = self.0.get(id).map(|group| group.timeline.committed());
        group.filter(|group| group.exists())
    }

    pub(crate) fn iter(&self) -> impl Iterator<Item = &RecordedGroup<S>> + Clone {
        self.0.values()
    }

    pub(crate) fn iter_mut(&mut self) -> impl Iterator<Item = &mut RecordedGroup<S>> {
        self.0.values_mut()
    }

    pub(crate) fn get(&self, id: &str) -> Option<&RecordedGroup<S>> {
        self.0.get(id)
    }

    pub(crate) fn get_mut(&mut self, id: &str) -> Option<&mut RecordedGroup<S>> {
        self.0.get_mut(id)
    }

    /// The group `id`, which is created if need be. It exists for others after its first record.
    pub(crate) fn open(&mut self, id: &str) -> &mut RecordedGroup<S> {
        let id: Arc<str> = id.into();
        let group = || RecordedGroup::new(Arc::clone(&id));
        self.0.entry(Arc::clone(&id)).or_insert_with(group)
    }

    /// Deletes a group, if it exists. Returns the records, which the next append must contain.
    pub(crate) fn delete(
        &mut self,
        cx: &mut Context<'_>,
        id: &str,
    ) -> Vec<Result<KeyValue, EncodeError>> {
        let group = self.0.get_mut(id).filter(|group| group.latest().exists());
        group.map_or_else(Vec::new, |group| {
            group.delete();
            group.append_draft(cx)
        })
    }

    /// Replays a record. [`loaded`](Self::loaded) must follow the last one.
    pub(crate) fn load(&mut self, id: &str, change: &Change<S>) {
        self.open(id).timeline.load(change);
    }

    /// All records are replayed: starts the timers of the members.
    pub(crate) fn loaded(&mut self, cx: &mut Context<'_>) {
        self.0.retain(|_, group| group.latest().exists());
        for group in self.0.values_mut() {
            group.timeline.loaded();
            group.renew_sessions(cx);
            for id in group.latest().members().keys() {
                group.update_revocation_timer(cx, id);
            }
        }
    }

    /// Undoes the changes since the last append: the request that made them is refused.
    pub(crate) fn discard(&mut self, id: &str) {
        if let Some(group) = self.0.get_mut(id) {
            group.timeline.discard_draft();
            self.forget_if_gone(id);
        }
    }

    pub(crate) fn confirm(&mut self, id: &str, write: WriteId) {
        if let Some(group) = self.0.get_mut(id) {
            group.timeline.confirm(write);
            self.forget_if_gone(id);
        }
    }

    /// The append `write` has failed. Members whose removal it contained are restored, and are
    /// removed again shortly.
    pub(crate) fn revert(&mut self, cx: &mut Context<'_>, id: &str, write: WriteId) {
        if let Some(group) = self.0.get_mut(id) {
            group.timeline.revert(write);
            for member in group.latest().members().keys() {
                let key = group.session(member);
                if !cx.timers.is_set(&key) {
                    cx.timers.set(key, cx.now.mono + RETRY);
                }
            }
            self.forget_if_gone(id);
        }
    }

    fn forget_if_gone(&mut self, id: &str) {
        if self.0.get(id).is_some_and(RecordedGroup::is_gone) {
            self.0.remove(id);
        }
    }

    pub(crate) fn clear(&mut self) {
        self.0.clear();
    }
}

/// Pause before something is tried again whose records could not be written.
pub(crate) const RETRY: Duration = Duration::from_millis(500);

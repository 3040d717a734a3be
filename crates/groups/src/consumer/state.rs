//! The state of a consumer group, as its records have it.
//!
//! S1  `owners` counts, for each partition, the members that have it or still have to revoke it
//! S2  a group instance id belongs to one member
//! S3  no member has a partition that it also has to revoke
//! S4  the epoch of a target assignment is never above the epoch of the group

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
    time::Duration,
};

use ottla_types::WallMs;

use super::{
    Progress,
    change::{Change, ConsumerChange, RECORD_TYPES},
};
use crate::{
    assignment::{self, MemberState},
    change::RecordTypes,
    classic::member::Protocol,
    config::{GroupConfig, millis},
    epochs::{GroupEpoch, TargetEpoch},
    partition_set::TopicIdPartition,
    recorded::{self, GroupState, Members},
    timeline::Replay,
};

/// The state of a consumer group.
#[derive(Clone, Debug, Default, PartialEq)]
pub(crate) struct State {
    has_records: bool,
    pub(crate) epoch: GroupEpoch,
    pub(crate) target: TargetEpoch,
    pub(crate) members: Members<Self>,
    /// The topics that each regular expression matches.
    pub(crate) regexes: BTreeMap<Arc<str>, Arc<MatchedTopics>>,
    /// Whether there is a record of the form of Apache Kafka 4.0, which the next epoch deletes.
    pub(crate) has_partition_metadata: bool,
    /// Member ids by group instance id.
    pub(crate) static_members: BTreeMap<String, Arc<str>>,
    /// Number of members that subscribe to each topic by its name.
    topic_subscribers: BTreeMap<Arc<str>, usize>,
    /// Number of members that use each regular expression.
    regex_users: BTreeMap<Arc<str>, usize>,
    owners: BTreeMap<TopicIdPartition, usize>,
}

/// The topics that a regular expression matches.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct MatchedTopics {
    pub(crate) topics: BTreeSet<Arc<str>>,
    /// Offset of the metadata log at which the topics were read.
    pub(crate) version: i64,
    pub(crate) matched_at: WallMs,
}

pub(crate) type Member = recorded::Member<State>;

/// The metadata of a member, from its heartbeats.
#[derive(Clone, Debug, Default, PartialEq)]
pub(crate) struct MemberMetadata {
    pub(crate) instance_id: Option<String>,
    pub(crate) rack_id: Option<String>,
    pub(crate) client_id: String,
    pub(crate) client_host: String,
    pub(crate) topics: BTreeSet<Arc<str>>,
    pub(crate) regex: Option<Arc<str>>,
    pub(crate) rebalance_timeout_ms: i32,
    pub(crate) assignor: Option<String>,
    /// Set for a member that uses the classic protocol.
    pub(crate) classic: Option<ClassicMetadata>,
}

#[derive(Clone, Debug, PartialEq)]
pub(crate) struct ClassicMetadata {
    pub(crate) session_timeout_ms: i32,
    pub(crate) protocols: Vec<Protocol>,
}

/// Partitions, each with the epoch at which the member got it.
pub(crate) type AssignedPartitions = BTreeMap<TopicIdPartition, i32>;

pub(crate) type CurrentAssignment = assignment::CurrentAssignment<TopicIdPartition>;

impl GroupState for State {
    type Epoch = GroupEpoch;
    type Metadata = MemberMetadata;
    type Target = BTreeSet<TopicIdPartition>;
    type Current = CurrentAssignment;
    type OwnChange = ConsumerChange;
    type Progress = Progress;

    const RECORD_TYPES: RecordTypes = RECORD_TYPES;

    fn exists(&self) -> bool {
        self.has_records
    }

    fn members(&self) -> &Members<Self> {
        &self.members
    }

    fn tombstones(&self) -> Vec<Change> {
        let regexes = self.regexes.keys().map(Arc::clone);
        let regexes = regexes.map(|regex| ConsumerChange::Regex(regex, None));
        let own = regexes.chain([ConsumerChange::PartitionMetadata(None)]);
        own.map(Change::Own).chain([Change::Epoch(None)]).collect()
    }

    fn session_timeout(config: &GroupConfig, group: &str, member: &Member) -> Duration {
        match &member.metadata.classic {
            Some(classic) => millis(classic.session_timeout_ms),
            None => config.settings_of(group).consumer.session_timeout,
        }
    }

    /// Classic members have other timers.
    fn revocation_timeout(member: &Member) -> Option<Duration> {
        let is_revoking = member.current.state == MemberState::Unrevoked;
        let is_due = is_revoking && member.metadata.classic.is_none();
        is_due.then(|| millis(member.metadata.rebalance_timeout_ms))
    }
}

impl Replay<Change> for State {
    fn apply(&mut self, change: &Change) {
        match change {
            Change::Epoch(Some(epoch)) => self.epoch = *epoch,
            Change::Epoch(None) => *self = Self::default(),
            Change::TargetEpoch(target) => self.target = target.unwrap_or_default(),
            Change::Member(id, _) | Change::Target(id, _) | Change::Current(id, _) => {
                self.change_member(id, change);
            }
            Change::Own(ConsumerChange::PartitionMetadata(metadata)) => {
                self.has_partition_metadata = metadata.is_some();
            }
            Change::Own(ConsumerChange::Regex(regex, Some(matched))) => {
                self.regexes.insert(Arc::clone(regex), Arc::clone(matched));
            }
            Change::Own(ConsumerChange::Regex(regex, None)) => _ = self.regexes.remove(regex),
        }
        self.has_records |= !change.is_tombstone();
    }
}

impl State {
    /// Changes a member, and what is counted over all members.
    fn change_member(&mut self, id: &Arc<str>, change: &Change) {
        let former = self.members.get(id).cloned().unwrap_or_default();
        change.apply_to(&mut self.members);
        let next = self.members.get(id).cloned().unwrap_or_default();
        if !Arc::ptr_eq(&former.current, &next.current) {
            recount(&mut self.owners, former.current.held(), next.current.held());
        }
        let (former, next) = (former.metadata, next.metadata);
        if !Arc::ptr_eq(&former, &next) {
            recount(&mut self.topic_subscribers, &former.topics, &next.topics);
            recount(&mut self.regex_users, &former.regex, &next.regex);
            self.forget_instance(id, &former);
            if let Some(instance) = &next.instance_id {
                self.static_members.insert(instance.clone(), Arc::clone(id));
            }
        }
    }

    /// The member `id` no longer has the instance id in `metadata`. Another one may have it by now.
    fn forget_instance(&mut self, id: &str, metadata: &MemberMetadata) {
        if let Some(instance) = &metadata.instance_id
            && self
                .static_members
                .get(instance)
                .is_some_and(|holder| &**holder == id)
        {
            self.static_members.remove(instance);
        }
    }

    /// Whether a member has the partition, or still has to revoke it.
    pub(crate) fn is_owned(&self, partition: &TopicIdPartition) -> bool {
        self.owners.contains_key(partition)
    }

    pub(crate) fn is_regex_used(&self, regex: &str) -> bool {
        self.regex_users.contains_key(regex)
    }

    /// The regular expressions that members use.
    pub(crate) fn used_regexes(&self) -> impl Iterator<Item = &Arc<str>> {
        self.regex_users.keys()
    }

    /// The topics that members subscribe to, by name or by a regular expression.
    pub(crate) fn subscribed_topics(&self) -> BTreeSet<&Arc<str>> {
        let matched = self
            .used_regexes()
            .filter_map(|regex| self.regexes.get(regex));
        let by_regex = matched.flat_map(|matched| &matched.topics);
        self.topic_subscribers.keys().chain(by_regex).collect()
    }

    pub(crate) fn is_subscribed_to(&self, topic: &str) -> bool {
        let mut regexes = self
            .used_regexes()
            .filter_map(|regex| self.regexes.get(regex));
        self.topic_subscribers.contains_key(topic)
            || regexes.any(|matched| matched.topics.contains(topic))
    }

    /// The topics that a member subscribes to, by name or by its regular expression.
    pub(crate) fn topics_of<'a>(
        &'a self,
        metadata: &'a MemberMetadata,
    ) -> impl Iterator<Item = &'a Arc<str>> {
        let regex = metadata.regex.as_ref();
        let matched = regex.and_then(|regex| self.regexes.get(regex));
        let by_regex = matched.into_iter().flat_map(|matched| &matched.topics);
        metadata.topics.iter().chain(by_regex)
    }

    /// When regular expressions were last matched against the topics.
    pub(crate) fn last_regex_run(&self) -> Option<WallMs> {
        self.regexes
            .values()
            .map(|matched| matched.matched_at)
            .max()
    }

    /// Kafka's name for the state of the group.
    pub(crate) fn name(&self) -> &'static str {
        if self.members.is_empty() {
            "Empty"
        } else if self.epoch.number > self.target.number {
            "Assigning"
        } else if self
            .members
            .values()
            .all(|m| m.current.is_stable_at(self.target.number))
        {
            "Stable"
        } else {
            "Reconciling"
        }
    }

    /// Panics when an invariant of the module is broken.
    pub(crate) fn check_invariants(&self) {
        let mut owners: BTreeMap<TopicIdPartition, usize> = BTreeMap::new();
        for (id, member) in &self.members {
            for partition in member.current.held() {
                *owners.entry(*partition).or_default() += 1;
            }
            let current = &member.current;
            let mut pending = current.pending_revocation.keys();
            let is_free = |p: &TopicIdPartition| !current.assigned.contains_key(p);
            assert!(pending.all(is_free), "S3: {id}");
            if let Some(instance) = &member.metadata.instance_id {
                assert_eq!(self.static_members.get(instance), Some(id), "S2");
            }
        }
        assert_eq!(owners, self.owners, "S1");
        assert!(self.target.number <= self.epoch.number, "S4");
    }
}

/// Counts the keys of a member as they are in `next`, no longer as in `former`.
fn recount<'a, K: Clone + Ord + 'a>(
    counts: &mut BTreeMap<K, usize>,
    former: impl IntoIterator<Item = &'a K>,
    next: impl IntoIterator<Item = &'a K>,
) {
    for key in next {
        *counts.entry(key.clone()).or_default() += 1;
    }
    for key in former {
        if let Some(count) = counts.get_mut(key) {
            *count -= 1;
            if *count == 0 {
                counts.remove(key);
            }
        }
    }
}

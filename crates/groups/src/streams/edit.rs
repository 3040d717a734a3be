//! Changes of a streams group's state that several operations have in common: epochs and target assignments.

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
};

use ottla_types::Now;

use super::{
    Cached, Change, State, StreamsGroup,
    configure::Configuration,
    state::{MemberMetadata, StreamsEpoch},
    sticky::{self, Work, Worker},
    tasks::{AssignedTask, TaskId},
    topology::Topology,
};
use crate::{
    config::StreamsGroupSettings,
    epochs::{GroupEpoch, TargetEpoch},
    topics::Topics,
};

/// Names of the assignor's settings in the records of epochs.
const STANDBY_REPLICAS: &str = "num.standby.replicas";
const RACK_AWARE_TAGS: &str = "rack.aware.assignment.tags";

/// A group that is being changed, and what the decisions depend on.
///
/// Every change is visible to the decisions that follow it. The caller appends all of them together, or
/// discards them.
pub(super) struct Edit<'a> {
    pub(super) now: Now,
    pub(super) settings: StreamsGroupSettings,
    pub(super) topics: &'a Topics,
    /// Number of the update that brought `topics`.
    pub(super) topics_update: u64,
    /// Whether the first members of the group still wait for others.
    pub(super) is_delayed: bool,
    pub(super) group: &'a mut StreamsGroup,
}

impl Edit<'_> {
    pub(super) const fn state(&self) -> &State {
        self.group.latest()
    }

    pub(super) fn put(&mut self, change: Change) {
        self.group.timeline.change(change);
    }

    /// The topology with the topics that exist; recomputed only if one of them has changed.
    pub(super) fn configuration(&mut self) -> Option<(Arc<Topology>, Arc<Configuration>)> {
        let topology = Arc::clone(self.state().topology.as_ref()?);
        let cached = self.group.progress.configuration.as_ref();
        let cached = cached.filter(|cached| {
            cached.topics_update == self.topics_update && Arc::ptr_eq(&cached.topology, &topology)
        });
        if let Some(cached) = cached {
            return Some((topology, Arc::clone(&cached.configuration)));
        }
        let configuration = Arc::new(Configuration::new(&topology, self.topics));
        self.group.progress.configuration = Some(Cached {
            topics_update: self.topics_update,
            topology: Arc::clone(&topology),
            configuration: Arc::clone(&configuration),
        });
        Some((topology, configuration))
    }

    /// Stores what a member says about itself. Returns whether that calls for a new assignment.
    pub(super) fn update_metadata(&mut self, id: &Arc<str>, metadata: MemberMetadata) -> bool {
        let member = self.state().members.get(id);
        let is_new = member.is_none_or(|member| *member.metadata != metadata);
        let is_due =
            member.is_none_or(|it| is_new && metadata.needs_assignment_after(&it.metadata));
        if is_new {
            self.put(Change::Member(Arc::clone(id), Some(Arc::new(metadata))));
        }
        is_due
    }

    pub(super) fn remove_member(&mut self, id: &Arc<str>) {
        self.group.remove_member(id);
        self.group.progress.forget_member(id);
        let tags = self.state().epoch.configs.get(RACK_AWARE_TAGS).cloned();
        self.raise_epoch(true, tags.unwrap_or_default());
    }

    /// Raises the group epoch if `is_due`, or if topics or settings have changed on which the assignment
    /// depends. The keys in `rack_aware_tags` are separated by commas.
    pub(super) fn raise_epoch(&mut self, is_due: bool, rack_aware_tags: String) {
        let standbys = self.settings.standby_replicas.to_string();
        let configs = [
            (STANDBY_REPLICAS, standbys),
            (RACK_AWARE_TAGS, rack_aware_tags),
        ];
        let configs = configs.into_iter().filter(|(_, value)| !value.is_empty());
        let configuration = self.configuration();
        let former = &self.state().epoch;
        let next = StreamsEpoch {
            group: GroupEpoch {
                number: former.group.number.saturating_add(1),
                metadata_hash: configuration.as_ref().map_or(0, |(_, c)| c.metadata_hash),
            },
            validated_topology: configuration.map_or(-1, |(t, c)| c.validated_epoch(&t)),
            configs: configs
                .map(|(name, value)| (name.to_owned(), value))
                .collect(),
        };
        let has_changed = next.group.metadata_hash != former.group.metadata_hash
            || next.validated_topology != former.validated_topology
            || next.configs != former.configs;
        if is_due || has_changed {
            self.put(Change::Epoch(Some(next)));
        }
    }

    /// Computes a target assignment for the current group epoch, unless there is one, or the last
    /// one is too recent.
    pub(super) fn update_target(&mut self) {
        let interval = self.settings.assignment_interval;
        if !self.is_delayed && !self.state().target.is_recent(self.now.wall, interval) {
            self.make_target();
        }
    }

    /// Computes a target assignment for the current group epoch, unless there is one.
    pub(super) fn make_target(&mut self) {
        if !self.lacks_target() {
            return;
        }
        let epoch = TargetEpoch {
            number: self.state().epoch.group.number,
            made_at: self.now.wall,
        };
        let assigned = self.assign();
        self.group.set_target(epoch, assigned);
    }

    pub(super) const fn lacks_target(&self) -> bool {
        self.state().target.number < self.state().epoch.group.number
    }

    /// Without its topics, a group has no tasks.
    fn assign(&mut self) -> Vec<(Arc<str>, BTreeSet<AssignedTask>)> {
        let mut work = Work {
            tasks: BTreeMap::new(),
            standby_count: self.settings.standby_replicas,
        };
        if let Some((topology, configuration)) = self.configuration()
            && let Ok(counts) = &configuration.tasks
        {
            for (subtopology, count) in &counts.tasks {
                let is_stateful = topology.subtopologies[subtopology].is_stateful();
                let tasks = (0..*count).map(|partition| TaskId {
                    subtopology: Arc::clone(subtopology),
                    partition,
                });
                work.tasks.extend(tasks.map(|task| (task, is_stateful)));
            }
        }
        let nothing = BTreeSet::new();
        let members = &self.state().members;
        let reports = &self.group.progress.task_offsets;
        let workers = members.iter().map(|(id, member)| Worker {
            state_offsets: reports.get(id).map(|it| &it.reached),
            process_id: &member.metadata.process_id,
            previous: member.target.as_deref().unwrap_or(&nothing),
        });
        let assigned = sticky::assign(&work, &workers.collect::<Vec<_>>());
        members.keys().map(Arc::clone).zip(assigned).collect()
    }
}

//! The parts that only a broker and its tools need: settings that change at run time, deleted topics, and checks.

use ottla_types::Now;

use crate::{
    classic::group::Group,
    coordinator::{Coordinator, Phase},
};
pub use crate::{
    config::OwnSettings,
    consumer::re2::compile as compile_re2,
    reset::starts_forced_reset,
    saved::{DeletedTopics, TopicState, is_saved_offset},
    streams::find_invalid_topics,
};

/// The methods of a [`Coordinator`] that only a broker calls.
pub trait Hosted {
    /// Whether there are groups that depend on the topics of the cluster.
    #[must_use]
    fn has_subscribed_groups(&self) -> bool;

    /// The settings of a single group have changed. `None` gives it the defaults again.
    fn group_settings_changed(&mut self, group: &str, settings: Option<OwnSettings>);

    /// Replaces the settings of the groups that have none of their own.
    fn default_settings_changed(&mut self, settings: OwnSettings);

    /// Panics when an invariant of a group is broken. For tests and simulation.
    fn check_invariants(&self);

    /// Appends the committed offsets again. They keep their values and timestamps, so the coordinator's state does not change.
    fn rewrite_offsets(&mut self, now: Now);
}

impl Hosted for Coordinator {
    fn has_subscribed_groups(&self) -> bool {
        !self.consumer_groups.is_empty()
            || !self.share_groups.is_empty()
            || !self.streams_groups.is_empty()
    }

    fn group_settings_changed(&mut self, group: &str, settings: Option<OwnSettings>) {
        let overrides = &mut self.config.overrides;
        match settings {
            Some(settings) => _ = overrides.insert(group.into(), settings),
            None => _ = overrides.remove(group),
        }
    }

    fn default_settings_changed(&mut self, settings: OwnSettings) {
        self.config.defaults = settings;
    }

    fn check_invariants(&self) {
        self.groups.values().for_each(Group::check_invariants);
        let consumer_groups = self.consumer_groups.iter();
        let share_groups = self.share_groups.iter();
        let streams_groups = self.streams_groups.iter();
        let ids: Vec<_> = (consumer_groups.clone().map(|group| &group.id))
            .chain(share_groups.clone().map(|group| &group.id))
            .chain(streams_groups.clone().map(|group| &group.id))
            .collect();
        consumer_groups.for_each(|group| group.latest().check_invariants());
        share_groups.for_each(|group| group.latest().check_invariants());
        streams_groups.for_each(|group| group.latest().check_invariants());
        for id in ids {
            let kinds = [
                // While records are replayed, there are classic groups for the offsets of all groups.
                self.phase == Phase::Active && self.groups.contains_key(id),
                self.consumer_groups.latest(id).is_some(),
                self.share_groups.latest(id).is_some(),
                self.streams_groups.latest(id).is_some(),
            ];
            let count = kinds.into_iter().filter(|exists| *exists).count();
            assert!(count <= 1, "K4: {id} is {count} groups");
        }
    }

    fn rewrite_offsets(&mut self, now: Now) {
        self.append_offsets_again(now);
    }
}

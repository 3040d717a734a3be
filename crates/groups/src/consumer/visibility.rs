//! The topics of a regular expression that each of its members may describe.
//!
//! The stored result of an expression has the topics that any member may describe. A member is assigned only those
//! that it may describe itself. Its rights are checked at each of its heartbeats, before it gets its assignment. They
//! are in no record, so a new coordinator learns them from the first heartbeats.

use std::{collections::BTreeSet, fmt, panic::AssertUnwindSafe, sync::Arc};

use super::edit::Edit;

/// A client's right on topics, such as to describe them.
#[derive(Clone)]
pub struct TopicFilter(Arc<AssertUnwindSafe<Box<MayDescribe>>>);

type MayDescribe = dyn Fn(&str) -> bool + Send + Sync;

impl TopicFilter {
    /// Wraps the check of a topic name. It is also called after the client's request was answered.
    #[must_use]
    pub fn new(may_describe: impl Fn(&str) -> bool + Send + Sync + 'static) -> Self {
        Self(Arc::new(AssertUnwindSafe(Box::new(may_describe))))
    }

    pub(crate) fn allows(&self, topic: &str) -> bool {
        (self.0.0)(topic)
    }
}

impl PartialEq for TopicFilter {
    fn eq(&self, other: &Self) -> bool {
        Arc::ptr_eq(&self.0, &other.0)
    }
}

impl fmt::Debug for TopicFilter {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("TopicFilter")
    }
}

/// A member with a regular expression and limited rights.
#[derive(Clone, Debug, PartialEq)]
pub(super) struct Viewer {
    pub(super) filter: TopicFilter,
    /// The topics of its expression that it could not describe at its last heartbeat.
    pub(super) hidden: BTreeSet<Arc<str>>,
}

impl Edit<'_> {
    /// Checks the rights of a member again, and computes a new target assignment at once if that is affected.
    pub(super) fn update_visibility(&mut self, id: &Arc<str>, filter: Option<&TopicFilter>) {
        let former = self.group.progress.viewers.remove(id);
        let member = self.state().members.get(id);
        let Some((member, filter)) = member.filter(|it| it.metadata.regex.is_some()).zip(filter)
        else {
            return;
        };
        let topics = self.state().topics_of(&member.metadata);
        let is_hidden =
            |name: &&Arc<str>| !member.metadata.topics.contains(*name) && !filter.allows(name);
        let hidden: BTreeSet<_> = topics.filter(is_hidden).cloned().collect();
        let hidden_ids = hidden
            .iter()
            .filter_map(|name| Some(self.topics.get(name)?.id()));
        let hidden_ids: BTreeSet<_> = hidden_ids.collect();
        let mut target = member.target.iter().flat_map(|target| target.iter());
        let is_affected = target.any(|partition| hidden_ids.contains(&partition.topic))
            || former
                .as_ref()
                .map_or(!hidden.is_empty(), |former| former.hidden != hidden);
        self.group.progress.regex_runs.has_new_viewer |= former.is_none();
        let filter = filter.clone();
        self.group
            .progress
            .viewers
            .insert(Arc::clone(id), Viewer { filter, hidden });
        if is_affected {
            self.raise_epoch(true);
            self.replace_target();
        }
    }

    /// The topics of a member's expression that it must not be assigned.
    pub(super) fn hidden_from(&self, id: &str) -> Option<&BTreeSet<Arc<str>>> {
        let viewer = self.group.progress.viewers.get(id)?;
        Some(&viewer.hidden).filter(|hidden| !hidden.is_empty())
    }
}

//! Reports of the single topics or groups for which a job fails.

use std::{collections::BTreeMap, sync::Arc};

use ottla_types::text::Escaped;

use crate::status::FlowStatus;

/// The most failures of one job that are listed. The others are counted.
const MOST_LISTED: usize = 100;

/// Error messages by the name of a topic or group.
pub(super) type Errors = BTreeMap<Arc<str>, String>;

/// The failures in the last round of a job. They are in the flow's status until a round succeeds or this value is
/// dropped, and each is logged when it first appears.
#[derive(Debug)]
pub(super) struct Failures {
    status: Arc<FlowStatus>,
    /// The text before a name, such as `Mirroring the topic`.
    activity: &'static str,
    listed: BTreeMap<String, String>,
}

impl Failures {
    pub(super) fn new(status: &Arc<FlowStatus>, activity: &'static str) -> Self {
        Self {
            status: Arc::clone(status),
            activity,
            listed: BTreeMap::new(),
        }
    }

    /// Replaces the failures with those of a new round.
    pub(super) fn set(&mut self, errors: &Errors) {
        let activity = self.activity;
        let mut errors = errors.iter();
        let mut listed = BTreeMap::new();
        for (name, error) in errors.by_ref().take(MOST_LISTED) {
            // Group ids, and messages that quote a setting, can contain any character.
            let subject = format!("{activity} {}", Escaped(name));
            listed.insert(subject, error.replace(char::is_control, " "));
        }
        if errors.len() > 0 {
            let error = format!("{} more have failed.", errors.len());
            listed.insert(format!("{activity} (others)"), error);
        }
        for subject in self.listed.keys().filter(|it| !listed.contains_key(*it)) {
            self.status.set_problem(subject, None);
        }
        for (subject, error) in &listed {
            if self.listed.get(subject) != Some(error) {
                tracing::warn!("[{}] {subject} failed: {error}", self.status.name());
            }
            self.status.set_problem(subject, Some(error.clone()));
        }
        self.listed = listed;
    }
}

impl Drop for Failures {
    fn drop(&mut self) {
        self.set(&Errors::new());
    }
}

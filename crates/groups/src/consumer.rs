//! Groups of the consumer protocol, in which the broker assigns the partitions (KIP-848).
//!
//! Responsible for members, epochs, target assignments and their reconciliation, for classic members in such
//! groups, and for changing a group from one protocol to the other. Not responsible for the offsets of the
//! groups, nor for authorisation: the caller has checked that members may see the topics that they name.
//!
//! K1  the state of a group changes by its records only, whether they are decided or loaded
//! K2  a member gets a partition only when no other member owns it or has yet to revoke it
//! K3  a member moves to a new epoch only when it has revoked what the target assignment takes from it
//! K4  a group has one protocol: its records of the old and of the new one change in the same append
//!
//! ```text
//!                  a member joins or leaves, topics change        target assignment made
//!   Empty  <-->  Assigning  ------------------------------------------->  Reconciling
//!                    ^                                                        |
//!                    +-----------------------  Stable  <----------------------+
//!                                                        all members are at its epoch
//! ```
//!
//! Spec: KIP-848, KIP-1101 (metadata hash), KIP-1251 (assignment epochs), KIP-1263 (assignment interval).

mod change;
mod classic_members;
mod commit;
mod describe;
mod edit;
mod heartbeat;
mod leave;
mod migration;
mod protocol;
pub(crate) mod re2;
mod reconcile;
mod regexes;
mod state;
mod target;
mod visibility;

use std::{collections::BTreeMap, sync::Arc};

use ottla_types::{Now, WallMs};

use crate::{
    coordinator::Coordinator,
    journal::{Continuation, WriteId},
    recorded::{Conversion, RecordedGroup, RecordedGroups},
};

pub(crate) use change::Change;
use edit::Edit;
pub(crate) use heartbeat::{check_form, heartbeat_refused};
pub use regexes::{RegexJob, RegexMatches};
pub(crate) use state::State;
pub use visibility::TopicFilter;
use visibility::Viewer;

pub(crate) type ConsumerGroup = RecordedGroup<State>;
pub(crate) type ConsumerGroups = RecordedGroups<State>;

/// Facts about a consumer group that are in no record.
#[derive(Clone, Debug, Default, PartialEq)]
pub(crate) struct Progress {
    /// Number of the topics' update for which the metadata hash was last compared; 0 for none.
    checked_topics: u64,
    regex_runs: RegexRuns,
    /// By member id.
    viewers: BTreeMap<Arc<str>, Viewer>,
}

/// When the regular expressions of a group were matched against the topics.
#[derive(Clone, Copy, Debug, Default, PartialEq)]
struct RegexRuns {
    is_running: bool,
    /// Whether a member has joined since the last job, and may be allowed to describe further topics.
    has_new_viewer: bool,
    last: Option<WallMs>,
}

impl Coordinator {
    /// A group, with what its changes depend on.
    fn edit(&mut self, now: Now, group: &str) -> Option<Edit<'_>> {
        let group = self.consumer_groups.get_mut(group)?;
        Some(Edit {
            now,
            config: &self.config.consumer,
            settings: self.config.settings_of(&group.id).consumer,
            topics: &self.topics,
            topics_update: self.topics_update,
            group,
        })
    }

    /// Appends what was changed in a group since its last append, and goes on with `then` once it is committed.
    /// An answer that needs no append waits for the earlier ones.
    fn append_changes(
        &mut self,
        now: Now,
        id: &str,
        conversion: Conversion<'_>,
        then: Continuation,
    ) {
        let (groups, mut cx) = self.split_all(now);
        if let Some(group) = groups.consumer.get_mut(id) {
            if conversion.from.is_some() {
                // Members that were waiting in the classic group had more time than a session.
                group.renew_sessions(&mut cx);
            }
            group.append(&mut cx, conversion, then);
        }
    }

    pub(crate) fn consumer_groups_loaded(&mut self, now: Now) {
        let (groups, mut cx) = self.split_all(now);
        groups.consumer.loaded(&mut cx);
        for group in groups.consumer.iter_mut() {
            group.progress.regex_runs.last = group.latest().last_regex_run();
        }
    }

    /// The append `write` has failed: undoes its changes of a consumer group.
    pub(crate) fn revert_consumer_group(&mut self, now: Now, id: &str, write: WriteId) {
        let (groups, mut cx) = self.split_all(now);
        groups.consumer.revert(&mut cx, id, write);
        if let Some(group) = groups.consumer.get_mut(id) {
            group.progress.checked_topics = 0;
        }
    }
}

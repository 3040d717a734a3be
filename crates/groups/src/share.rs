//! Share groups, in which several members may read from one partition (KIP-932).
//!
//! Responsible for members, epochs and assignments, and for the list of partitions for which share
//! coordinators keep a state. Not responsible for that state, which says what records were delivered, nor for
//! the records that members have acquired: partition leaders see to those.
//!
//! H1  a partition is assigned only when a share coordinator has set up its state
//! H2  a group has at most one call to the share coordinators under way
//! H3  a group is deleted only after the states of its partitions
//! H4  a call begins only when no request of an earlier one can be sent any more, by any coordinator of the group
//!
//! ```text
//!   partition of a subscribed topic ---> initializing ---> initialized ---> deleting ---> forgotten
//!                                             |                                 ^
//!                                             +---------------------------------+
//!                                               failed, or not answered in time
//! ```
//!
//! A failed initialisation is retried with the next heartbeat, but may have created states. So its topic is listed
//! as `deleting`, unless it has initialised partitions, and a deletion covers all partitions of a topic.
//!
//! Spec: KIP-932, KIP-1043, KIP-1263 (assignment interval).

mod calls;
mod change;
mod delete;
mod describe;
mod edit;
mod final_epochs;
mod heartbeat;
mod initialize;
mod offsets;
mod simple;
mod state;

use std::sync::Arc;

use ottla_types::Now;

use crate::{
    coordinator::Coordinator,
    journal::{Continuation, WriteId},
    recorded::{Conversion, RETRY, RecordedGroup, RecordedGroups},
    timers::TimerKey,
};

use calls::Call;
pub use calls::{ShareCallId, ShareStateCall, ShareStateRequest, ShareStateResult};
pub(crate) use change::Change;
pub(crate) use delete::GroupDeletion;
use edit::Edit;
pub(crate) use final_epochs::FinalEpochs;
pub(crate) use heartbeat::{check_form, heartbeat_refused};
pub(crate) use state::State;

pub(crate) type ShareGroup = RecordedGroup<State>;
pub(crate) type ShareGroups = RecordedGroups<State>;

/// Facts about a share group that are in no record.
#[derive(Clone, Debug, Default, PartialEq)]
pub(crate) struct Progress {
    /// Number of the topics' update for which the metadata hash was last compared; 0 for none.
    checked_topics: u64,
    /// Whether no initialised partition is known to be without a member.
    has_assigned_all: bool,
    /// The call to the share coordinators that is under way for the group.
    call: Option<Call>,
    /// Whether the group waits for other groups that are deleted by the same request.
    is_being_deleted: bool,
    /// Whether the previous coordinator may still send requests that delete states (H4).
    has_inherited_deletion: bool,
}

impl ShareGroup {
    /// Whether the share coordinators are at work for the group, maybe for an earlier coordinator of it.
    fn is_busy(&self) -> bool {
        let Progress {
            call,
            is_being_deleted,
            has_inherited_deletion,
            ..
        } = &self.progress;
        call.is_some()
            || *is_being_deleted
            || *has_inherited_deletion
            || !self.latest().partitions.initializing.is_empty()
    }
}

impl Coordinator {
    /// A group, with what its changes depend on.
    fn edit_share_group(&mut self, now: Now, group: &str) -> Option<Edit<'_>> {
        let group = self.share_groups.get_mut(group)?;
        Some(Edit {
            now,
            settings: self.config.settings_of(&group.id).share,
            topics: &self.topics,
            topics_update: self.topics_update,
            final_epochs: &self.final_share_epochs,
            group,
        })
    }

    /// Appends what was changed in a group since its last append, and goes on with `then` once it is committed.
    fn append_share_changes(&mut self, now: Now, id: &str, then: Continuation) {
        let (groups, mut cx) = self.split_all(now);
        if let Some(group) = groups.share.get_mut(id) {
            group.append(&mut cx, Conversion::default(), then);
        }
    }

    pub(crate) fn share_groups_loaded(&mut self, now: Now) {
        let (groups, mut cx) = self.split_all(now);
        groups.share.loaded(&mut cx);
        let retry = cx.config.share.initialize_retry_interval;
        // The previous coordinator may have called the share coordinators just now.
        for group in groups.share.iter_mut() {
            group.progress.has_inherited_deletion = !group.latest().partitions.deleting.is_empty();
            if group.is_busy() {
                let key = TimerKey::ShareState(Arc::clone(&group.id));
                cx.timers.set(key, now.mono + retry);
            }
        }
    }

    /// The append `write` has failed: undoes its changes of a share group.
    pub(crate) fn revert_share_group(&mut self, now: Now, id: &str, write: WriteId) {
        let (groups, mut cx) = self.split_all(now);
        groups.share.revert(&mut cx, id, write);
        if let Some(group) = groups.share.get_mut(id) {
            group.progress.checked_topics = 0;
            group.progress.has_assigned_all = false;
            let key = TimerKey::ShareState(Arc::clone(&group.id));
            if group.is_busy() && !cx.timers.is_set(&key) {
                cx.timers.set(key, now.mono + RETRY);
            }
        }
    }
}

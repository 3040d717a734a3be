//! Streams groups, in which the broker assigns the tasks of a Kafka Streams application (KIP-1071).
//!
//! Responsible for members, epochs, the topology with the topics that it needs, target assignments
//! and their reconciliation. Not responsible for creating topics: it asks the caller to do that,
//! and sees from the cluster's topics when it is done. Nor for authorisation: the caller has
//! checked that members may see the topics that they name.
//!
//! W1  the state of a group changes by its records only, whether they are decided or loaded
//! W2  a task is active at one member at most, with those that still have to give it up
//! W3  a member moves to a new epoch only when it has given up what the target assignment takes from it
//! W4  a group has tasks only if all topics of its topology exist with the right numbers of partitions
//!
//! ```text
//!                     all topics are there           target assignment made
//!   Empty <--> NotReady <------> Assigning ---------------------------------> Reconciling
//!                                    ^                                             |
//!                                    +-------------------  Stable  <---------------+
//!                        members, topics or settings change      all members are at its epoch
//! ```
//!
//! Spec: KIP-1071, KIP-1043, KIP-1251 (assignment epochs), KIP-1263 (assignment interval).

mod change;
mod commit;
mod configure;
mod describe;
mod edit;
mod form;
mod heartbeat;
mod internal_topics;
mod reconcile;
mod respond;
mod state;
mod static_members;
mod sticky;
mod task_offsets;
mod tasks;
mod topology;

use std::{collections::BTreeMap, sync::Arc};

use ottla_types::Now;

use crate::{
    classic::group::Group,
    coordinator::Coordinator,
    journal::Continuation,
    recorded::{Conversion, RecordedGroup, RecordedGroups},
    timers::TimerKey,
};

pub(crate) use change::Change;
use configure::Configuration;
use edit::Edit;
pub(crate) use form::check_form;
pub use form::find_invalid_topics;
pub(crate) use heartbeat::heartbeat_refused;
use internal_topics::Creation;
pub(crate) use state::State;
use task_offsets::TaskOffsets;
use topology::Topology;

pub(crate) type StreamsGroup = RecordedGroup<State>;
pub(crate) type StreamsGroups = RecordedGroups<State>;

/// Facts about a streams group that are in no record.
#[derive(Clone, Debug, Default, PartialEq)]
pub(crate) struct Progress {
    configuration: Option<Cached>,
    creation: Creation,
    /// The member that has asked for the end of the application. All are told until the group is empty.
    shutdown_by: Option<Arc<str>>,
    /// Number of the last change of the tasks at an endpoint.
    endpoint_epoch: Option<i32>,
    /// The last report of each member on the states of its tasks.
    task_offsets: BTreeMap<Arc<str>, TaskOffsets>,
    /// The epoch that came in one response with a member's current tasks. A member that sends it knows them.
    told_with: BTreeMap<Arc<str>, i32>,
}

impl Progress {
    fn forget_member(&mut self, id: &str) {
        self.task_offsets.remove(id);
        self.told_with.remove(id);
    }
}

/// The configuration of a topology, and what it was made from.
#[derive(Clone, Debug, PartialEq)]
struct Cached {
    topics_update: u64,
    topology: Arc<Topology>,
    configuration: Arc<Configuration>,
}

impl Coordinator {
    /// A group, with what its changes depend on.
    fn edit_streams_group(&mut self, now: Now, group: &str) -> Option<Edit<'_>> {
        let group = self.streams_groups.get_mut(group)?;
        let delay = TimerKey::InitialDelay(Arc::clone(&group.id));
        Some(Edit {
            now,
            settings: self.config.settings_of(&group.id).streams,
            topics: &self.topics,
            topics_update: self.topics_update,
            is_delayed: self.timers.is_set(&delay),
            group,
        })
    }

    /// Appends what was changed in a group since its last append, and goes on with `then` once it is committed.
    /// `classic` is the empty group that it replaces.
    fn append_streams_changes(
        &mut self,
        now: Now,
        id: &str,
        classic: Option<Group>,
        then: Continuation,
    ) {
        let (groups, mut cx) = self.split_all(now);
        if let Some(group) = groups.streams.get_mut(id) {
            let conversion = Conversion {
                from: classic,
                to: None,
            };
            group.append(&mut cx, conversion, then);
        }
    }
}

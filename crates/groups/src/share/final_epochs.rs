//! The last epochs of deleted share groups.
//!
//! The state of a share partition has the epoch of the group at its initialisation, and share coordinators refuse
//! writes with a lower one. A new group therefore continues the epochs of a deleted group with the same id. Otherwise
//! a late write for the old state could mark records of the new one as delivered.

use std::{collections::VecDeque, sync::Arc};

use super::{Change, change::ShareEpoch, edit::Edit};
use crate::{coordinator::Coordinator, epochs::GroupEpoch, recorded::GroupState as _};

/// Number of deletions that a coordinator remembers.
const CAPACITY: usize = 1_000;

/// The ids and last epochs of the most recently deleted groups, oldest first. A load restores those whose records
/// are not compacted yet.
#[derive(Clone, Debug, Default, PartialEq)]
pub(crate) struct FinalEpochs(VecDeque<(Arc<str>, i32)>);

impl Coordinator {
    /// Remembers the epoch of a share group that is about to be deleted. Does nothing for other groups.
    pub(crate) fn note_final_share_epoch(&mut self, id: &str) {
        let Some(group) = self.share_groups.latest(id) else {
            return;
        };
        let epochs = &mut self.final_share_epochs.0;
        if epochs.len() == CAPACITY {
            epochs.pop_front();
        }
        epochs.push_back((id.into(), group.epoch.number));
    }
}

impl Edit<'_> {
    /// Gives a new group a higher epoch than the last one of a deleted group with its id, if there was one.
    pub(super) fn continue_epochs(&mut self) {
        if self.state().exists() {
            return;
        }
        let mut deleted = self.final_epochs.0.iter();
        if let Some((_, last)) = deleted.rfind(|(id, _)| *id == self.group.id) {
            self.put(Change::Epoch(Some(ShareEpoch(GroupEpoch {
                number: last.saturating_add(1),
                ..GroupEpoch::default()
            }))));
        }
    }
}

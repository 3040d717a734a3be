//! The figures of a coordinator, for monitoring.

use std::sync::Arc;

use ottla_types::{Saturate, WallMs};

use super::Coordinator;
use crate::transaction::{Transaction, TransactionState};

/// The events since the last call of [`Coordinator::take_tally`].
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Tally {
    /// Transactions whose abort was started because they had timed out.
    pub timeouts: u64,
    /// Transactions whose commit was completed.
    pub commits: u64,
    /// The milliseconds from `PrepareCommit` to `CompleteCommit`, summed over these commits.
    pub commit_ms: u64,
}

impl Tally {
    pub(super) const ZERO: Self = Self {
        timeouts: 0,
        commits: 0,
        commit_ms: 0,
    };
}

impl Coordinator {
    /// Returns the counts of events, and resets them.
    pub const fn take_tally(&mut self) -> Tally {
        std::mem::replace(&mut self.tally, Tally::ZERO)
    }

    /// The number of transactional ids.
    #[must_use]
    pub fn transactional_id_count(&self) -> usize {
        self.transactions.len()
    }

    /// The start of the oldest transaction that is ongoing or prepared.
    #[must_use]
    pub fn oldest_open_transaction(&self) -> Option<WallMs> {
        let is_open =
            |it: &&Transaction| it.state == TransactionState::Ongoing || it.state.is_prepared();
        let starts = self.transactions.values().filter(is_open);
        starts.map(|it| it.started).filter(|at| at.0 >= 0).min()
    }

    /// Counts a commit if `next` completes one.
    pub(super) fn tally_change(&mut self, now: WallMs, id: &Arc<str>, next: &Transaction) {
        if next.state == TransactionState::CompleteCommit
            && let Some(current) = self.transactions.get(id)
            && current.state == TransactionState::PrepareCommit
        {
            let took: u64 = now.0.saturating_sub(current.updated.0).saturate();
            self.tally.commits += 1;
            self.tally.commit_ms = self.tally.commit_ms.saturating_add(took);
        }
    }
}

//! The commits that are under way, for a caller that needs a moment without any.

use std::{collections::BTreeSet, sync::Arc};

use ottla_types::TopicPartition;

use super::Coordinator;
use crate::TransactionState;

impl Coordinator {
    /// The partitions of a transaction, from the append of its prepared commit until its last marker is written.
    #[must_use]
    pub fn unfinished_commit(&self, id: &str) -> Option<&BTreeSet<TopicPartition>> {
        let transaction = if self
            .missing_markers
            .get(id)
            .is_some_and(|it| !it.is_empty())
        {
            self.transactions.get(id)?
        } else {
            let mut changes = self.writes.values().flat_map(|it| &it.changes);
            changes.find(|it| *it.0 == *id)?.1.as_ref()?
        };
        (transaction.state == TransactionState::PrepareCommit).then_some(&transaction.partitions)
    }

    /// The transactional ids that are prepared to commit or to abort.
    pub fn prepared_ids(&self) -> impl Iterator<Item = &Arc<str>> {
        self.missing_markers.keys()
    }
}

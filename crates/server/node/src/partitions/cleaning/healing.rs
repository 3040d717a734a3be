//! Chooses the logs whose surplus empty batches the cleaner removes, although they are not due for compaction.

use std::sync::Arc;

use ottla_types::Now;

use super::{Cleaning, CleaningFault};
use crate::partitions::{Component, Partition};

impl Component<'_, Cleaning> {
    /// Implements [`Node::unhealed`](crate::Node::unhealed).
    pub(crate) fn unhealed(&self) -> Vec<Arc<Partition>> {
        let state = self.own.state.lock();
        let needs_healing = |it: &&Arc<Partition>| {
            // A cleaner checkpoint shows that the topic was compacted earlier.
            !it.is_unused()
                && it.log().segment_count() > 1
                && (it.config().cleanup.compact
                    || self.hosted.directories.first_dirty(it).is_some())
                && it.log().cleaning().needs_healing(it.high_watermark())
                && self.may_rewrite(&state, it)
        };
        self.hosted
            .map
            .load()
            .iter()
            .filter(needs_healing)
            .cloned()
            .collect()
    }

    /// Implements [`Node::heal`](crate::Node::heal).
    pub(crate) fn heal(
        &self,
        now: Now,
        partition: &Arc<Partition>,
        pace: &mut dyn FnMut(u64) -> bool,
    ) -> Result<u64, CleaningFault> {
        let mut state = self.own.state.lock();
        if !self.may_rewrite(&state, partition) {
            return Ok(0);
        }
        state.in_progress.insert(partition.id());
        drop(state);
        let healed = partition
            .log()
            .cleaning()
            .heal(now, partition.high_watermark(), pace);
        let outcome = healed.map_err(CleaningFault::from);
        self.release(partition, &outcome);
        outcome
    }
}

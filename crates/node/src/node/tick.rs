//! The timers of a node.

use ottla_types::{Mono, Now};

use crate::{node::Node, partitions::Output};

impl Node {
    /// Runs the periodic work that is due: timeouts of coordinators, reports of log directories, and the check
    /// for followers that lag behind. Never blocks.
    pub fn tick(&self, now: Now, out: &mut Vec<Output>) {
        self.coordinators().tick(now.mono, out);
        self.share_partitions().tick(now.mono, out);
        self.partitions.tick(now, out);
    }

    /// When [`Self::tick`] is due.
    #[must_use]
    pub fn next_deadline(&self) -> Option<Mono> {
        let deadlines = [
            self.coordinators().next_deadline(),
            self.share_partitions().next_deadline(),
            self.partitions.next_deadline(),
        ];
        deadlines.into_iter().flatten().min()
    }
}

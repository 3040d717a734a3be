//! The timers of a node.

use ottla_types::{Mono, Now};

use crate::{node::Node, partitions::output::Output};

impl Node {
    /// Runs the periodic work that is due: timeouts of coordinators, reports of log directories, and the check
    /// for followers that lag behind. Never blocks.
    pub fn tick(&self, now: Now, out: &mut Vec<Output>) {
        self.coordinators().tick(now.mono, out);
        self.share_partitions().tick(now.mono, out);
        self.follow_disk_space(now.mono, out);
        if self.assignments().next_review.take_if_due(now.mono) {
            self.send_assignments(now.mono, out);
        }
        if self.lag_check().take_if_due(now.mono) {
            self.remove_lagging_followers(now, out);
        }
    }

    /// When [`Self::tick`] is due.
    #[must_use]
    pub fn next_deadline(&self) -> Option<Mono> {
        let deadlines = [
            self.coordinators().next_deadline(),
            self.share_partitions().next_deadline(),
            self.has_disk_space_changed().then_some(Mono(0)),
            self.assignments().next_review.due(),
            self.lag_check().due(),
        ];
        deadlines.into_iter().flatten().min()
    }
}

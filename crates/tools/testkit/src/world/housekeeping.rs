//! The periodic tasks that the threads of `ottla-broker` run for a real node, at shorter intervals.

use std::time::Duration;

use super::{Event, World};
use crate::TestNode;

const INTERVAL: Duration = Duration::from_secs(1);
/// Checkpoints and retention run in one of so many rounds.
const CHECKPOINT_ROUNDS: usize = 5;

impl World {
    pub(super) fn run_housekeeping(&mut self, round: usize) {
        for place in 0..self.machines.len() {
            let machine = &mut self.machines[place];
            let Some(node) = machine.serving(self.now) else {
                continue;
            };
            if !node.data_disk_hangs()
                && let Err(error) = run_tasks(node, round + place)
            {
                assert!(
                    machine.disk_may_fail(),
                    "housekeeping of node {}: {error}",
                    place + 1
                );
            }
            self.look_after(place);
            self.confirm_losses(place);
        }
        self.after(INTERVAL, Event::Housekeeping(round + 1));
    }
}

/// Runs all tasks that are due, and returns the first error.
fn run_tasks(node: &mut TestNode, round: usize) -> Result<(), Box<dyn std::error::Error>> {
    let mut faults = Vec::new();
    if node.node().lacks_space() {
        node.node().retry_creations();
        faults = node.create_logs();
    }
    if round.is_multiple_of(CHECKPOINT_ROUNDS) {
        // A real node does not flush logs as small as these for a checkpoint either.
        let written =
            node.in_each_directory(|node, now, id, out| node.checkpoint(now, id, u64::MAX, out));
        let retained = node.in_each_directory(|node, now, id, out| {
            node.expire_producers(now, id);
            node.apply_retention(now, id, out)
        });
        let removed = node.remove_deleted();
        written.and(removed)?;
        retained?;
    }
    faults
        .into_iter()
        .next()
        .map_or(Ok(()), |fault| Err(fault.into()))
}

//! Precautions of a node that has lost its metadata log or some of its replicas.

use crate::Quorum;

impl Quorum {
    /// Declares that the cluster has had a metadata log, since this node has partitions. If the local log is empty,
    /// the node then waits for that of another voter, and does not help to begin a second one. Call it before the
    /// first [`Self::turn`].
    pub const fn expect_existing_log(&mut self) {
        self.raft.expect_existing_log();
    }

    /// Sets whether the broker asks the controller not to unfence it yet. It has no effect on an unfenced broker.
    pub const fn stay_fenced(&mut self, stays_fenced: bool) {
        if let Some(lifecycle) = &mut self.lifecycle {
            lifecycle.stay_fenced(stays_fenced);
        }
    }
}

//! Precautions of a node that has lost its metadata log or some of its replicas.

use ottla_types::extensions::files::DIRECTORIES;
use tracing::warn;

use crate::Quorum;

impl Quorum {
    /// Declares that the cluster has had a metadata log, since this node has partitions. If the local log is empty,
    /// the node then waits for that of another voter, and does not help to begin a second one. Call it before the
    /// first [`Self::turn`].
    pub const fn expect_existing_log(&mut self) {
        self.raft.expect_existing_log();
    }

    /// Declares that this node formats empty directories at every start, so an empty log is no sign of a new cluster. The
    /// node then helps to begin a log only together with all other voters. Call it before the first [`Self::turn`].
    pub const fn await_all_voters(&mut self) {
        self.raft.await_all_voters();
    }

    /// Declares that the directories are missing that would show whether the metadata log is outdated. Call it before
    /// the first [`Self::turn`].
    pub fn doubt_log(&mut self) {
        if self.raft.doubt_log() {
            warn!(
                "All other log directories of this node are missing, so nothing shows whether its metadata log is \
                 outdated. It does not stand for election until it has caught up with a leader. If the quorum finds \
                 none, mount the disks. If they are lost and this is the log that the node used last, delete \
                 {DIRECTORIES} in the metadata log directory and restart the node."
            );
        }
    }

    /// Sets whether the broker asks the controller not to unfence it yet. It has no effect on an unfenced broker.
    pub const fn stay_fenced(&mut self, stays_fenced: bool) {
        if let Some(lifecycle) = &mut self.lifecycle {
            lifecycle.stay_fenced(stays_fenced);
        }
    }
}

//! Early writeback of the segments that have bytes in the journal.
//!
//! A commit waits behind every write that the disk received before it. If a busy log collected megabytes in the page
//! cache, its next sync would delay commits for as long as these take. So its writeback starts whenever a step is
//! complete, and a sync finds little left to write. This makes nothing durable, and no invariant depends on it.

use std::sync::{Arc, Weak};

use parking_lot::Mutex;

use crate::log::{Piece, Segment};

/// The unit of writeback in bytes, which starts at multiples of it in a file. A commit may wait for one step, and each
/// step costs a system call.
pub const WRITE_BEHIND_BYTES: u64 = 128 << 10;

/// The segments in which a commit has completed a step. A segment may be listed several times.
#[derive(Debug, Default)]
pub(super) struct WriteBehind(Mutex<Vec<Weak<Segment>>>);

impl WriteBehind {
    /// Lists the segments in which these committed bytes complete a step.
    pub(super) fn note(&self, pieces: &[Piece]) {
        for piece in pieces {
            if step_start(piece.end()) > piece.position() {
                self.0.lock().push(Arc::downgrade(piece.source()));
            }
        }
    }

    pub(super) fn is_due(&self) -> bool {
        !self.0.lock().is_empty()
    }

    /// Starts writeback of all complete steps, and returns their size in bytes. The incomplete step at the end of a
    /// segment is left out, since appends still change it.
    pub(super) fn start(&self) -> u64 {
        let listed = std::mem::take(&mut *self.0.lock());
        let segments = listed.iter().filter_map(Weak::upgrade);
        segments
            .map(|segment| segment.begin_writing(step_start(segment.promised())))
            .sum()
    }

    /// Empties the list, which would otherwise grow in a program that never calls [`Self::start`].
    pub(super) fn clear(&self) {
        self.0.lock().clear();
    }
}

const fn step_start(position: u64) -> u64 {
    position - position % WRITE_BEHIND_BYTES
}

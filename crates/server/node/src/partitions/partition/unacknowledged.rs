//! The producers whose writes with `acks=0` are not committed yet. A leader that was replaced without knowing it accepts
//! such writes, and later truncates them.

use ottla_types::Offset;

use super::Partition;
use crate::partitions::dropped_writes::bounded;

/// The most client ids that a partition remembers.
const MAX_WRITERS: usize = 16;

impl Partition {
    /// Notes that a client has appended a batch at `offset` with `acks=0`.
    pub(crate) fn note_unacknowledged(&self, client_id: &str, offset: Offset) {
        let (client_id, committed) = (bounded(client_id), self.high_watermark());
        if offset < committed {
            return;
        }
        let writers = &mut self.progress.lock().unacknowledged;
        if let Some((_, last)) = writers.iter_mut().find(|(id, _)| **id == *client_id) {
            *last = offset.max(*last);
            return;
        }
        if writers.len() == MAX_WRITERS {
            writers.retain(|(_, last)| *last >= committed);
        }
        if writers.len() < MAX_WRITERS {
            writers.push((client_id.into(), offset));
        }
    }

    /// Removes and returns the ids of the clients with such a batch at or after `offset`.
    pub(crate) fn take_unacknowledged(&self, offset: Offset) -> Vec<Box<str>> {
        let writers = &mut self.progress.lock().unacknowledged;
        writers
            .extract_if(.., |(_, last)| *last >= offset)
            .map(|(id, _)| id)
            .collect()
    }
}

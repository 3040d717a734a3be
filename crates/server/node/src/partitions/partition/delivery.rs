//! The partition of a waiting topic, as the service that delivers its records reads and trims it.

use std::sync::Arc;

use bytes::Bytes;
use ottla_config::Writer;
use ottla_types::{ErrorCode, Now, Offset, WallMs};

use super::{Partition, ReadBound};
use crate::partitions::output::Output;

impl Partition {
    /// Reads from the batch with `offset` on, and returns the batches with the offset after them. With `is_committed`, the
    /// read ends at the last stable offset and omits aborted batches. Otherwise it ends at the log end.
    ///
    /// # Errors
    /// When the offset is outside the log, or the log cannot be read.
    pub fn read_batches(
        &self,
        now: Now,
        offset: Offset,
        max_bytes: usize,
        is_committed: bool,
    ) -> Result<(Vec<Bytes>, Offset), ErrorCode> {
        let bound = match is_committed {
            true => ReadBound::LastStable,
            false => ReadBound::LogEnd,
        };
        let read = self.read_shared(now.mono, offset, max_bytes, bound)?;
        let next = read
            .batches
            .last()
            .map_or(offset, |(it, _)| it.last_offset.next());
        let visible = read.batches.into_iter().filter(|(it, _)| !it.is_aborted);
        Ok((
            visible.map(|(_, place)| read.data.slice(place)).collect(),
            next,
        ))
    }

    /// Deletes the records before `offset`, up to the first whose timestamp is at least `kept_from`.
    ///
    /// # Errors
    /// When the topic is closed, or the log cannot be changed.
    pub fn trim_delivered(
        self: &Arc<Self>,
        now: Now,
        offset: Offset,
        kept_from: WallMs,
        out: &mut Vec<Output>,
    ) -> Result<(), ErrorCode> {
        let recent = self.log().offset_for_timestamp(kept_from.0.max(0));
        let recent = recent.map_err(|error| self.storage_failed(&error))?;
        let before = recent.map_or(offset, |it| it.offset.min(offset));
        if before <= self.log().log_start_offset() || !self.is_led() {
            return Ok(());
        }
        let raised = self.raise_start(now, Writer::DeleteRecords, Some(before), out);
        self.report_log_failure(out);
        self.store_start(out);
        raised.map(drop)
    }
}

//! Tells the batches that change the metadata from those that can be lost without harm: no-ops and leader changes.

use ottla_protocol::metadata::MetadataRecord;
use ottla_records::{BatchView, Decompressor, batches, control::ControlType};
use ottla_types::Offset;

use super::{MetadataLog, MetadataLogError, REPLAY_BYTES, damage};
use crate::end_mark::LogEnd;

/// The size of a `NoOpRecord` without tagged fields. Larger records are not decoded.
const NO_OP_BYTES: usize = 4;

/// Whether a batch has another record than a no-op or a leader change. An unreadable record counts as a change.
fn is_change(batch: &BatchView<'_>) -> bool {
    let is_no_op = |value: &[u8]| {
        value.len() == NO_OP_BYTES
            && matches!(
                MetadataRecord::decode(value),
                Ok((MetadataRecord::NoOpRecord(_), _))
            )
    };
    let mut decompressor = Decompressor::new();
    let Ok(mut records) = batch.records(&mut decompressor) else {
        return true;
    };
    !records.all(|record| match record {
        Ok(it) if batch.is_control() => {
            it.key.and_then(ControlType::parse) == Some(ControlType::LeaderChange)
        }
        Ok(it) => it.value.is_some_and(is_no_op),
        Err(_) => false,
    })
}

impl MetadataLog {
    /// The end of the last change that this process has appended or replayed.
    pub(crate) const fn last_change(&self) -> Option<LogEnd> {
        self.last_change
    }

    /// Notes a batch that is in the log.
    pub(super) fn note_change(&mut self, batch: &BatchView<'_>) {
        let header = batch.header();
        let end = Some((header.partition_leader_epoch(), header.last_offset().next()));
        if end > self.last_change && is_change(batch) {
            self.last_change = end;
        }
    }

    /// Sets the segments aside that begin after `end`, unless they have a change or damage. Returns whether it has set any aside.
    pub(crate) fn set_idle_segments_aside(self, end: Offset) -> Result<bool, MetadataLogError> {
        let segments = self.log.segments();
        let Some(&(first, _)) = segments.iter().find(|(base, _)| *base > end) else {
            return Ok(false);
        };
        let (mut next, log_end) = (first, self.log.log_end_offset());
        while next < log_end {
            let read = self.log.read(next, REPLAY_BYTES, log_end, true);
            let (slice, from) = (read.map_err(MetadataLogError::of_read)?, next);
            for batch in batches(&slice.data).map_while(Result::ok) {
                if batch.check_crc().is_err() || is_change(&batch) {
                    return Ok(false);
                }
                next = batch.header().last_offset().next();
            }
            if next <= from {
                return Ok(false);
            }
        }
        drop(self.log);
        let base_of = |name: &str| name.split_once('.')?.0.parse().ok().map(Offset);
        damage::set_aside(&*self.fs, &self.directory, |name| {
            damage::is_log_file(name) && base_of(name) >= Some(first)
        })?;
        Ok(true)
    }
}

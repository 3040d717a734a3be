//! The disk space that a compacted log keeps for its next compaction.
//!
//! A compaction writes one new segment before it frees the old one, so it cannot begin on a full disk. The free space that a
//! volume reports is no help: quotas and other programs can take it.
//!
//! R1  the reserve is released only while appends wait, so that they cannot take its space
//! R2  its file has no name, so it ends with the log or its process
//! R3  no append gets the part that a compaction needs
//! R4  the reserve grows before an append, so a segment that could not be compacted is not written

use std::{io, sync::Arc};

use ottla_types::extensions::files;

use super::EventLog;
use crate::{
    fault::Fault,
    fs::{Access, File},
    log::LogConfig,
};

/// The most space for the checkpoints and the last blocks of the files that a compaction writes.
const MAX_SLACK_BYTES: u64 = 64 << 10;
/// The most space beyond what a compaction needs. It is for tombstones, and for index files that are not written yet.
const MAX_EXTRA_BYTES: u64 = 16 << 20;
/// The least growth of a log after which its reserve is adjusted.
const MIN_GROWTH_BYTES: u64 = 4 << 10;
/// The least space that is asked of a nearly full disk.
const MIN_PART_BYTES: u64 = 64;

#[derive(Debug, Default)]
pub(super) struct Reserve {
    file: Option<Arc<dyn File>>,
    bytes: u64,
    /// The part that a compaction needs.
    needed_bytes: u64,
    /// The reserve is enough while the log is smaller than this.
    log_bytes_limit: u64,
    /// The largest segment that can be rewritten in it.
    segment_bytes: u64,
}

impl Reserve {
    /// Whether it is still enough after an append of `append_bytes` to a log of `log_bytes`.
    pub(super) const fn covers(&self, log_bytes: u64, append_bytes: u64) -> bool {
        log_bytes + append_bytes < self.log_bytes_limit && append_bytes <= self.segment_bytes
    }

    pub(super) fn release(&mut self) {
        *self = Self::default();
    }

    /// Frees half of the extra space, for tombstones. The other half stays, since a compaction makes them larger.
    pub(super) fn lend(&mut self, log: &EventLog) {
        if self.bytes > self.needed_bytes {
            let kept = self.bytes.midpoint(self.needed_bytes);
            self.release();
            self.grow(log, kept);
        }
    }

    fn grow(&mut self, log: &EventLog, bytes: u64) {
        if let Err(error) = self.allocate(log, bytes) {
            let fault = Fault::new("reserve space in", log.log.dir(), error);
            // On a full disk, one of the next appends compacts the log and tries again.
            match fault.is_no_space() {
                true => tracing::debug!("{fault}"),
                false => tracing::warn!("{fault}. A full disk may stop the compaction of this log"),
            }
        }
    }

    fn allocate(&mut self, log: &EventLog, bytes: u64) -> io::Result<()> {
        let file = match &mut self.file {
            Some(file) => file,
            empty => {
                let (fs, path) = (&log.options.fs, log.log.dir().join(files::RESERVE));
                let file = fs.open(&path, Access::Create)?;
                fs.remove_file(&path)?;
                empty.insert(file)
            }
        };
        let mut part = bytes;
        while self.bytes < bytes {
            part = part.min(bytes - self.bytes);
            match file.allocate(self.bytes, part) {
                Ok(()) => self.bytes += part,
                // Appends would take whatever is left (R3).
                Err(_) if part > MIN_PART_BYTES => part /= 2,
                Err(error) => return Err(error),
            }
        }
        Ok(())
    }
}

impl EventLog {
    /// Adjusts the size of new segments and the reserve to the size of the log after an append of `append_bytes` (R4).
    pub(super) fn fit_reserve(&self, reserve: &mut Reserve, append_bytes: u64) {
        let size = self.log.size() + append_bytes;
        let segment_bytes = self.options.segment_bytes_at(size);
        self.log.update_config(LogConfig {
            segment_bytes,
            ..LogConfig::clone(&self.log.config())
        });
        let limit = size + (size / 8).max(MIN_GROWTH_BYTES);
        let written = self.log.largest_segment_bytes().max(append_bytes);
        let largest = segment_bytes.max(written).min(limit);
        // Indexes add less than 1%.
        let needed = largest + largest / 64 + (limit / 16).min(MAX_SLACK_BYTES);
        let wanted = needed + (limit / 8).min(MAX_EXTRA_BYTES);
        if reserve.bytes > 2 * wanted {
            reserve.release();
        }
        (reserve.needed_bytes, reserve.log_bytes_limit) = (needed, limit);
        reserve.segment_bytes = largest;
        reserve.grow(self, wanted);
    }
}

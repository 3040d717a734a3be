//! Reads a log from its files, without opening it. Another process may have it open.
//!
//! Responsible for the files in a partition's directory. Not responsible for the checkpoints or the journal of the log directory:
//! the caller passes what they say.
//!
//! O1  no file is written, created or locked
//! O2  the records are those of one moment. A file that has changed since then is an error
//! O3  offsets that are known to have had records are reported if they cannot be read
//! O4  transaction markers decide which records are committed, and no index does

mod batches;
mod error;
mod files;
mod listing;
mod patched;
mod transactions;

use std::{ops::Range, path::Path, sync::Arc};

use ottla_records::{AnyBatch, Decompressor, RecordView};
use ottla_types::Offset;

use self::{
    batches::{Batches, Step},
    files::Files,
    transactions::Outcomes,
};
pub use error::ReaderError;
pub(crate) use patched::Extent;

use super::{
    damage::walk::epoch_of,
    epochs::{self, Epochs},
    index::TimeEntry,
    synced_end::SyncedEnd,
};
use crate::{
    directory::{self, incomplete::Incomplete},
    file_names::Kind,
    fs::FileSystem,
};

/// The facts about a log that are stored outside its directory.
#[derive(Debug)]
pub(crate) struct Stored {
    pub(crate) log_start: Offset,
    pub(crate) recovery_point: Offset,
    pub(crate) high_watermark: Offset,
    /// Whether a process has the log open, so that its last batch may be half written.
    pub(crate) is_in_use: bool,
    /// When the log start offset was stored, if a broker is running that may have raised it since. `i64::MIN` if it never was.
    pub(crate) start_stored_ms: Option<i64>,
    /// The bytes of the journal that continue the segments.
    pub(crate) journaled: Vec<Extent>,
    /// The highest offset at which the journal has batches that do not continue them.
    pub(crate) apart: Option<Offset>,
    /// Whether a damaged part of the journal may have had batches of the log.
    pub(crate) is_journal_damaged: bool,
}

/// A log as it was when its files were listed.
#[derive(Debug)]
pub(crate) struct OfflineLog {
    files: Arc<Files>,
    pub(crate) start: Offset,
    /// The first offset of the oldest open transaction, or the end.
    pub(crate) last_stable: Offset,
    pub(crate) end: Offset,
    /// The reason why records after the end are missing, if some are.
    lacks_end: Option<&'static str>,
    /// The offset that the log is known to have reached.
    known_end: Offset,
}

impl OfflineLog {
    pub(crate) fn open(
        fs: &Arc<dyn FileSystem>,
        dir: &Path,
        stored: &Stored,
    ) -> Result<Self, ReaderError> {
        let synced_end = SyncedEnd::read(&**fs, dir)
            .map_err(ReaderError::of(dir))?
            .offset();
        let known_end = synced_end
            .max(stored.recovery_point)
            .max(stored.high_watermark);
        let mut files = Files::list(fs, dir, &stored.journaled)?;
        files.find_end(known_end, stored.is_in_use)?;
        let files = Arc::new(files);
        let stored_start = stored.log_start.max(files.first_offset());
        let start = stored_start.max(unstored_start(&files, stored)?.unwrap_or(stored_start));
        let end = files.end.max(start);
        let open = transactions::first_open(&files, stored.recovery_point)?;
        let is_short = Incomplete::read(&**fs, dir)
            .map_err(ReaderError::Io)?
            .is_some_and(|it| {
                it.is_short && it.end.is_none_or(|former| former > end || it.had_more)
            });
        let lacks_end = if stored.apart.max(files.loose).is_some_and(|it| it >= end) {
            Some("later records do not continue the segments. Start the broker to recover them")
        } else if stored.is_journal_damaged {
            Some("the journal of the log directory is damaged, and may have had later records")
        } else {
            let is_short = is_short || files.lacks_last || known_end > end;
            is_short.then_some("the log had later records, which are missing")
        };
        Ok(Self {
            files,
            start,
            last_stable: open.map_or(end, |it| it.clamp(start, end)),
            end,
            lacks_end,
            known_end: known_end.max(end),
        })
    }

    /// The offset of the first record in `offsets` with this timestamp or a later one, or the end of `offsets`.
    pub(crate) fn offset_at(
        &self,
        timestamp: i64,
        offsets: Range<Offset>,
    ) -> Result<Offset, ReaderError> {
        let mut decompressor = Decompressor::new();
        for segment in self.files.within(&offsets) {
            // Zeros fill the index of Apache Kafka's active segment.
            let is_earlier = |it: &TimeEntry| 0 < it.timestamp && it.timestamp < timestamp;
            let earlier = self
                .files
                .last_entry(segment, Kind::TimeIndex, is_earlier)?;
            // The index of a compacted successor would lead past records that this segment still has.
            let earlier = earlier.filter(|_| self.files.is_in_place(segment));
            let from = segment
                .offsets
                .start
                .plus(earlier.map_or(0, |it| it.relative.into()));
            let unread = from.max(offsets.start)..segment.offsets.end.min(offsets.end);
            let mut batches = Batches::new(&self.files, unread.start).until(unread.end);
            let mut search = |step: Step<'_>| -> Result<_, ReaderError> {
                let batch = step.intact(&self.files)?;
                let mut found = None;
                if batch.header().max_timestamp() >= timestamp {
                    self.files.visit(&batch, &mut decompressor, |record| {
                        let is_wanted =
                            unread.contains(&record.offset) && record.timestamp >= timestamp;
                        found = found.or_else(|| is_wanted.then_some(record.offset));
                    })?;
                }
                Ok(found)
            };
            while let Some(found) = batches.next(&mut search)? {
                if let Some(offset) = found? {
                    return Ok(offset);
                }
            }
        }
        Ok(offsets.end)
    }

    /// Reads from an offset to the end, or only the committed records up to the last stable offset.
    pub(crate) fn records(&self, from: Offset, is_committed: bool) -> Records {
        let end = if is_committed {
            self.last_stable
        } else {
            self.end
        };
        Records {
            batches: Batches::new(&self.files, from).until(end),
            offsets: from..end,
            outcomes: is_committed.then(|| Outcomes::new(&self.files)),
            decompressor: Decompressor::new(),
            last_error: self
                .lacks_end
                .map(|it| self.files.damaged(self.end..self.known_end, it)),
            files: Arc::clone(&self.files),
        }
    }
}

/// The log start offset of a running Apache Kafka, if it is newer than the checkpoint. Kafka stores it only once a minute, but removes
/// the leader epochs of deleted records at once. So records were deleted if they have an epoch, and the epochs begin after them.
fn unstored_start(files: &Arc<Files>, stored: &Stored) -> Result<Option<Offset>, ReaderError> {
    let Some(stored_ms) = stored.start_stored_ms else {
        return Ok(None);
    };
    let path = files.dir.join(epochs::FILE_NAME);
    let bytes = directory::read(&*files.fs, &path).map_err(ReaderError::of(&path))?;
    let is_newer = files
        .fs
        .metadata(&path)
        .is_ok_and(|it| it.modified_ms >= stored_ms);
    let first = bytes.and_then(|it| Some(Epochs::parse(&it)?.entries().first()?.1));
    let Some(first) = first.filter(|it| is_newer && *it > stored.log_start && *it <= files.end)
    else {
        return Ok(None);
    };
    let had_epoch = Batches::new(files, stored.log_start)
        .until(first)
        .next(|step| match step {
            Step::Batch(batch) => epoch_of(&batch.header()).is_some_and(|it| it.0 >= 0),
            Step::Lost(_) => false,
        })?;
    Ok((had_epoch == Some(true)).then_some(first))
}

/// A position in the records of a log.
#[derive(Debug)]
pub(crate) struct Records {
    files: Arc<Files>,
    batches: Batches,
    offsets: Range<Offset>,
    /// `None` if records of all transactions are wanted.
    outcomes: Option<Outcomes>,
    decompressor: Decompressor,
    /// The error that follows the last batch.
    last_error: Option<ReaderError>,
}

impl Records {
    /// Passes the wanted records of the next batch to `each`. Returns `false` at the end. After damage, it can be called again.
    pub(crate) fn next_batch(
        &mut self,
        mut each: impl FnMut(RecordView<'_>),
    ) -> Result<bool, ReaderError> {
        let read = self.batches.next(|step| {
            let batch = step.intact(&self.files)?;
            let is_wanted = match (&batch, &mut self.outcomes) {
                (AnyBatch::V2(batch), Some(outcomes)) => outcomes.is_committed_data(batch)?,
                (AnyBatch::V2(batch), None) => !batch.is_control(),
                (AnyBatch::Legacy(_), _) => true,
            };
            if !is_wanted {
                return Ok(());
            }
            self.files.visit(&batch, &mut self.decompressor, |record| {
                if self.offsets.contains(&record.offset) {
                    each(record);
                }
            })
        })?;
        match read {
            Some(visited) => visited.map(|()| true),
            None => self.last_error.take().map_or(Ok(false), Err),
        }
    }
}

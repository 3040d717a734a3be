//! Compaction: of the records with the same key only the last one is kept.
//!
//! A compaction has two passes. The survey reads the dirty part of the log and notes the last
//! offset of each key, until the offset map is full. The rewrite processes all segments from the
//! first one to where the survey ended, in groups that fit one segment, and replaces each group by
//! a segment without the superseded records. A batch that loses no record is copied as it is.
//!
//! C1  offsets never change, nor do the last offset and the sequence numbers of a batch
//! C2  records at or past the first uncleanable offset are not touched
//! C3  a group is replaced as a whole, and durably before the next group is begun
//! C4  a transaction marker stays longer than the batches of its transaction; a tombstone stays for
//!     `delete.retention.ms`
//! C5  the last batch of every producer that is still known stays, if need be without records
//! C6  the last batch before the first uncleanable offset stays too, if need be without records. No other batch stays empty,
//!     so a segment may end before the next one begins, as in Apache Kafka
//! C7  the last batch of the log keeps its last record, since readers wait for that offset
//! C8  an unfinished replay or iterator finds the last record of each key within its offsets
//! C9  a batch that its producer has malformed supersedes nothing, and stays whole unless it is aborted. The tombstones
//!     and markers after it do not expire, since it may hold a value of any key
//!
//! No lock is held while batches are read and written. The replacement checks whether the log was
//! truncated meanwhile.
//!
//! Spec: KIP-58 (lags), KIP-354 (largest lag), KIP-534 (delete horizon); KAFKA-13727.

use std::sync::atomic::Ordering;

use ottla_records::OutputLimit;
use ottla_types::{Now, Offset};

use super::{
    Log,
    error::StorageError,
    index::TxnEntry,
    scan::{FULL_SCAN_BYTES, ScanError},
    segment::Segment,
    segment_list::Mark,
};
use crate::log::Cleaning;

mod dirtiness;
mod filter;
mod heal;
mod offset_map;
pub(super) mod output;
mod plan;
mod rewrite;
mod survey;
mod swap;
mod transactions;

pub use dirtiness::{Dirtiness, next_to_clean};
pub use offset_map::{OffsetMap, OffsetMapFull};
use rewrite::Rewrite;
pub(super) use rewrite::with_records;
use transactions::Transactions;

/// Called with the number of bytes after every chunk that was read or written. It may sleep to
/// limit the rate, or return `false` to stop the compaction.
pub type Throttle<'a> = dyn FnMut(u64) -> bool + 'a;

/// The memory and the limits of a compaction.
pub struct CleanTools<'a> {
    /// Holds the last offset of each key. Its memory is released afterwards.
    pub map: &'a mut OffsetMap,
    /// The most bytes that a batch may decompress to.
    pub limit: OutputLimit,
    /// Limits the rate, or stops the compaction.
    pub throttle: &'a mut Throttle<'a>,
}

impl std::fmt::Debug for CleanTools<'_> {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("CleanTools")
            .field("map", &self.map)
            .finish_non_exhaustive()
    }
}

/// The outcome of a compaction.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct Cleaned {
    /// The first dirty offset from now on, for the cleaner checkpoint.
    pub end: Offset,
    /// Whether the map was full before the end of the dirty part was reached.
    pub map_full: bool,
    /// Keys in the dirty part.
    pub keys: u64,
    /// The part of the map's largest size that was in use, from 0 to 1.
    pub map_utilization: f64,
    /// Bytes read in the survey.
    pub surveyed_bytes: u64,
    /// Records read in the rewrite.
    pub records_read: u64,
    /// Records that were kept.
    pub records_kept: u64,
    /// Records that were removed because they have no key.
    pub records_without_key: u64,
    /// Bytes read in the rewrite.
    pub bytes_read: u64,
    /// Bytes of the segments that replaced others.
    pub bytes_kept: u64,
    /// Bytes written to files.
    pub bytes_written: u64,
    /// Segments that were replaced.
    pub segments_before: u64,
    /// Segments that replaced them.
    pub segments_after: u64,
}

impl Cleaned {
    /// The outcome before any work is done.
    const fn from(first_dirty: Offset) -> Self {
        Self {
            end: first_dirty,
            map_full: false,
            keys: 0,
            map_utilization: 0.0,
            surveyed_bytes: 0,
            records_read: 0,
            records_kept: 0,
            records_without_key: 0,
            bytes_read: 0,
            bytes_kept: 0,
            bytes_written: 0,
            segments_before: 0,
            segments_after: 0,
        }
    }
}

/// Why a log was not compacted, or only in part. The log is intact in either case.
#[derive(Clone, Debug, thiserror::Error)]
#[non_exhaustive]
pub enum CleanError {
    /// The compaction was told to stop, or the log was truncated, closed or lost segments meanwhile.
    #[error("the cleaning was interrupted")]
    Interrupted,
    /// A segment is damaged, or the disk failed. A retry helps only after a lack of space.
    #[error(transparent)]
    Storage(#[from] StorageError),
    /// The settings of a standalone log do not allow compaction.
    #[error("the log is not a compacted one. Open it with LogConfig::compacted()")]
    NotCompacted,
}

impl CleanError {
    /// Whether another attempt may succeed.
    #[must_use]
    pub fn is_passing(&self) -> bool {
        match self {
            Self::Interrupted | Self::Storage(StorageError::Closed) => true,
            Self::Storage(StorageError::Io(fault)) => fault.is_shortage(),
            Self::NotCompacted
            | Self::Storage(
                StorageError::Latched(_) | StorageError::InUse(_) | StorageError::Corrupt { .. },
            ) => false,
        }
    }
}

impl Cleaning<'_> {
    /// Like [`Log::clean`], but the tombstones and transaction markers from `keep_from` on stay, however old they are.
    ///
    /// # Errors
    /// The errors of [`Log::clean`].
    pub fn clean_keeping_deletions(
        &self,
        now: Now,
        dirty: &Dirtiness,
        keep_from: Offset,
        tools: &mut CleanTools<'_>,
    ) -> Result<Cleaned, CleanError> {
        if self.log.is_standalone() {
            if !self.log.config().compact {
                return Err(CleanError::NotCompacted);
            }
            self.log
                .check_before_cleaning(now, dirty.first_uncleanable, tools.throttle)?;
        }
        if !self.log.repair().damaged_segments().is_empty() || self.log.has_short_segment() {
            // A hole at the end of a segment would become a gap.
            return Err(CleanError::Interrupted);
        }
        let cuts = self.log.published.truncation_count();
        self.log.flush_closed_segments()?;
        if self.log.is_repaired.load(Ordering::Relaxed)
            && !self.log.is_standalone()
            && !self
                .log
                .is_fit_for_cleaning(dirty.first_uncleanable, tools.throttle)?
        {
            return Err(CleanError::Interrupted);
        }
        let mut cleaned = Cleaned::from(dirty.first_dirty);
        let limits = self.log.reader_limits();
        let keep_from = keep_from.min(limits.keep_from);
        let outcome = self
            .log
            .survey(dirty, limits.end, tools, &mut cleaned)
            .and_then(|()| {
                if cleaned.end <= dirty.first_dirty {
                    return Ok(());
                }
                self.log.compact_set_aside(tools)?;
                Rewrite::new(self.log, now, dirty, cuts, tools, &mut cleaned)?.run(keep_from)
            });
        tools.map.release();
        outcome?;
        self.log.note_cleaned(cuts, cleaned.end)?;
        self.log.store_marks()?;
        Ok(cleaned)
    }
}

impl Log {
    /// Compacts the part of the log that [`Log::dirtiness`] found. Calls must not overlap. Closed
    /// segments are made durable first. If the result has `map_full`, repeat both calls.
    ///
    /// A log from [`Log::open_dir`] stores its cleaner checkpoint, and keeps records without a key. Records that were appended
    /// during an unfinished [`Log::replay`] are left for a later compaction.
    ///
    /// # Errors
    /// [`CleanError`]; some groups of segments may be compacted then, which does no harm.
    pub fn clean(
        &self,
        now: Now,
        dirty: &Dirtiness,
        tools: &mut CleanTools<'_>,
    ) -> Result<Cleaned, CleanError> {
        self.cleaning()
            .clean_keeping_deletions(now, dirty, Offset(i64::MAX), tools)
    }

    fn has_short_segment(&self) -> bool {
        let view = self.view();
        let mut live = view
            .segments
            .iter()
            .skip(view.floor(self.tiering().local_start_offset()));
        live.any(|it| it.marks.has(Mark::Short))
    }

    /// Forgets how far the log was truncated since the last compaction: that part is clean again.
    fn note_cleaned(&self, cuts: u64, end: Offset) -> Result<(), StorageError> {
        let _flushing = self.flushing.lock();
        if self.published.truncation_count() == cuts {
            self.published
                .lowest_truncation
                .store(i64::MAX, Ordering::Release);
            self.write_own_cleaner_checkpoint(end)?;
        }
        Ok(())
    }

    /// The aborted transactions whose marker lies at `start` or later.
    fn transactions_from(
        &self,
        segments: &[SegmentArc],
        start: Offset,
    ) -> ScanResult<Transactions> {
        let mut aborted: Vec<TxnEntry> = Vec::new();
        for segment in segments {
            let entries = segment
                .aborted_transactions()
                .map_err(|error| super::append::scan_failed(segment, error.into()))?;
            aborted.extend(entries.iter().filter(|entry| entry.last_offset >= start.0));
        }
        Ok(Transactions::new(aborted))
    }
}

type SegmentArc = std::sync::Arc<Segment>;
type ScanResult<T> = Result<T, StorageError>;

/// The error of a segment that is damaged or cannot be read.
fn failed(segment: &Segment, error: ScanError) -> CleanError {
    super::append::scan_failed(segment, error).into()
}

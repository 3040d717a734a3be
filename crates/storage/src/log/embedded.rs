//! The API for standalone programs that keep a log without being a broker.
//!
//! Each method combines several of the more detailed calls that a broker uses.

use std::{ops::ControlFlow, path::PathBuf, sync::Arc};

use ottla_records::{
    AnyBatch, BatchBuilder, BatchError, Decompressor, RecordDraft, RecordView, any_batches,
};
use ottla_types::{LeaderEpoch, Now, Offset};

use super::{
    AppendError, Appended, Cut, Log, LogConfig, ReadError, Recovered,
    own_directory::{OpenError, OwnDirectory},
};
use crate::fs::{FileSystem, OsFileSystem};

impl Log {
    /// Opens a standalone log in `dir`, which is created if it does not exist. The directory stays
    /// locked until the log is closed or dropped, or the process ends.
    ///
    /// After [`close_clean`](Log::close_clean) no record is read. After a crash the log is read
    /// from its last checkpoint on, and ends before the first batch that is incomplete or damaged;
    /// [`Recovered`] tells what was cut off. If a segment file is missing, reads of its offsets fail.
    ///
    /// # Errors
    /// [`OpenError::InUse`] when the directory is open already; [`OpenError::Storage`] when the disk fails.
    /// Damage is repaired.
    pub fn open_dir(
        dir: impl Into<PathBuf>,
        config: impl Into<Arc<LogConfig>>,
    ) -> Result<(Self, Recovered), OpenError> {
        Self::open_dir_in(Arc::new(OsFileSystem), dir, config)
    }

    /// Like [`Log::open_dir`], in any file system: tests may want a
    /// [`MemoryFileSystem`](crate::fs::MemoryFileSystem).
    ///
    /// # Errors
    /// The errors of [`Log::open_dir`].
    pub fn open_dir_in(
        fs: Arc<dyn FileSystem>,
        dir: impl Into<PathBuf>,
        config: impl Into<Arc<LogConfig>>,
    ) -> Result<(Self, Recovered), OpenError> {
        let dir = dir.into();
        let own = OwnDirectory::open(&fs, &dir)?;
        let state = own.take_state()?;
        let (log, mut recovered) = Self::open(fs, dir, config, state)?;
        let end = log.log_end_offset();
        if end < state.recovery_point {
            recovered.cut.get_or_insert_with(|| Cut::at(end));
        }
        Ok((log.own(own)?, recovered))
    }

    /// Appends records as one batch, not compressed, in the latest leader epoch. They survive a
    /// power cut after the next successful [`Log::flush`].
    ///
    /// # Errors
    /// [`AppendError`]; the log is unchanged.
    pub fn append(&self, now: Now, records: &[RecordDraft<'_>]) -> Result<Appended, AppendError> {
        if records.is_empty() {
            return Err(AppendError::Empty);
        }
        let mut builder = BatchBuilder::new();
        for record in records {
            builder.append(record);
        }
        let batch = builder.build().map_err(AppendError::Unfit)?;
        let epoch = self.latest_epoch().unwrap_or(LeaderEpoch(0));
        self.append_control(now, &batch, epoch)
    }

    /// Calls `each` for every record from `from` to the end of the log, except transaction markers.
    /// Returns the end offset, at which the next replay can continue.
    ///
    /// # Errors
    /// [`ReadError::OutOfRange`] if `from` lies outside the log.
    pub fn replay(
        &self,
        from: Offset,
        mut each: impl FnMut(RecordView<'_>),
    ) -> Result<Offset, ReadError> {
        self.replay_until(from, |record| {
            each(record);
            ControlFlow::Continue(())
        })
    }

    /// Like [`Log::replay`], but stops after the record for which `each` returns
    /// [`ControlFlow::Break`]. Returns the offset at which the next replay can continue.
    ///
    /// # Errors
    /// [`ReadError::OutOfRange`] if `from` lies outside the log.
    pub fn replay_until(
        &self,
        from: Offset,
        mut each: impl FnMut(RecordView<'_>) -> ControlFlow<()>,
    ) -> Result<Offset, ReadError> {
        let (end, mut next) = (self.log_end_offset(), from);
        let mut decompressor = Decompressor::new();
        loop {
            let slice = self.read(next, READ_BYTES, end, true)?;
            if slice.data.is_empty() {
                return Ok(end);
            }
            for batch in any_batches(&slice.data) {
                let given =
                    batch.and_then(|batch| give(&batch, next, &mut decompressor, &mut each));
                let at = next;
                match given.map_err(|source| ReadError::Corrupt { at, source })? {
                    ControlFlow::Continue(behind) => next = behind,
                    ControlFlow::Break(behind) => return Ok(behind),
                }
            }
        }
    }
}

/// Calls `each` for the records of a batch at or after `from`. Returns the offset after the batch,
/// or after the record at which `each` stopped.
fn give(
    batch: &AnyBatch<'_>,
    from: Offset,
    decompressor: &mut Decompressor,
    each: &mut impl FnMut(RecordView<'_>) -> ControlFlow<()>,
) -> Result<ControlFlow<Offset, Offset>, BatchError> {
    batch.check_crc()?;
    let end = batch.header().last_offset().next();
    if matches!(batch, AnyBatch::V2(batch) if batch.is_control()) {
        return Ok(ControlFlow::Continue(end));
    }
    for record in batch.records(decompressor)? {
        let record = record?;
        let offset = record.offset;
        if offset >= from && each(record).is_break() {
            return Ok(ControlFlow::Break(offset.next()));
        }
    }
    Ok(ControlFlow::Continue(end))
}

/// Bytes read at once.
const READ_BYTES: usize = 1 << 20;

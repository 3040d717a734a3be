//! The segment that replaces a group of segments, while it is being written.

use std::{io::IoSlice, ops::Range, sync::Arc};

use ottla_records::{AnyHeader, BatchError};
use ottla_types::Saturate;

use super::{
    super::{
        Log,
        append::scan_failed,
        index::{Entry, SparseIndex, TxnEntry},
        scan::ScanError,
        segment::Segment,
    },
    CleanError, FULL_SCAN_BYTES,
};
use crate::{
    fault::Fault,
    file_names::{self, Kind, Suffix},
    fs::{Access, File, SHARED_STEP, write_back_step},
    log::index::builder::{IndexBuilder, ResumePoint},
};

/// Takes batches in their order.
///
/// While a group is a single segment and every batch stays, nothing is written: perhaps the segment
/// needs no replacement.
#[derive(Debug)]
pub(in crate::log) struct Output<'a> {
    log: &'a Log,
    base: i64,
    walk: IndexBuilder,
    /// The only segment of the group, while all its batches were kept unchanged.
    same_as: Option<Arc<Segment>>,
    file: Option<Arc<dyn File>>,
    buffer: Vec<u8>,
    /// Bytes in the file.
    written: u64,
    /// Bytes that the system was asked to write to disk.
    written_back: u64,
    /// The number of bytes by which the segment may still outgrow the group.
    room: u64,
    /// Bytes written since the caller last asked.
    untold: u64,
}

/// An [`Output`] between two steps of a repair.
#[derive(Debug)]
pub(in crate::log) struct Paused {
    base: i64,
    walk: IndexBuilder,
    file: Option<Arc<dyn File>>,
    buffer: Vec<u8>,
    written: u64,
    written_back: u64,
}

impl Paused {
    /// The beginning of the segment that replaces the one at `base`.
    pub(in crate::log) fn new(base: i64, interval: u64) -> Self {
        Self {
            base,
            walk: IndexBuilder::new(base, interval, ResumePoint::nothing()),
            file: None,
            buffer: Vec::new(),
            written: 0,
            written_back: 0,
        }
    }

    pub(in crate::log) fn resume(self, log: &Log) -> Output<'_> {
        Output {
            log,
            base: self.base,
            walk: self.walk,
            same_as: None,
            file: self.file,
            buffer: self.buffer,
            written: self.written,
            written_back: self.written_back,
            room: 0,
            untold: 0,
        }
    }
}

/// A finished segment. The names of its files end in `.cleaned`.
#[derive(Debug)]
pub(in crate::log) struct Replacement {
    pub(in crate::log) segment: Arc<Segment>,
    pub(in crate::log) kinds: Vec<Kind>,
}

impl<'a> Output<'a> {
    pub(in crate::log) fn new(log: &'a Log, group: &[Arc<Segment>], interval: u64) -> Self {
        let base = group.first().map_or(0, |segment| segment.base());
        let bytes: u64 = group.iter().map(|segment| segment.size()).sum();
        Self {
            log,
            base,
            walk: IndexBuilder::new(base, interval, ResumePoint::nothing()),
            same_as: match group {
                [only] => Some(Arc::clone(only)),
                _ => None,
            },
            file: None,
            buffer: Vec::new(),
            written: 0,
            written_back: 0,
            room: MAX_BYTES.saturating_sub(bytes),
            untold: 0,
        }
    }

    /// Like [`Self::new`], for a group that is replaced even if all its batches stay.
    pub(in crate::log) fn replacing(log: &'a Log, group: &[Arc<Segment>], interval: u64) -> Self {
        Self {
            same_as: None,
            ..Self::new(log, group, interval)
        }
    }

    pub(in crate::log) fn pause(self) -> Paused {
        Paused {
            base: self.base,
            walk: self.walk,
            file: self.file,
            buffer: self.buffer,
            written: self.written,
            written_back: self.written_back,
        }
    }

    /// Adds bytes that are no batch, and returns their positions.
    pub(in crate::log) fn pad(&mut self, bytes: &[u8]) -> Result<Range<u64>, CleanError> {
        let start = self.walk.position();
        self.write(bytes)?;
        self.walk.skip(bytes.len().saturate());
        Ok(start..self.walk.position())
    }

    /// Adds a batch unchanged.
    pub(in crate::log) fn keep(
        &mut self,
        header: &AnyHeader,
        bytes: &[u8],
    ) -> Result<(), CleanError> {
        if self.same_as.is_none() {
            self.write(bytes)?;
        }
        self.add(header, bytes.len())
    }

    /// Removes a batch.
    pub(in crate::log) fn drop_batch(&mut self, bytes: &[u8]) -> Result<(), CleanError> {
        self.depart()?;
        let freed: u64 = bytes.len().saturate();
        self.room += freed;
        Ok(())
    }

    /// Adds `new`, the rest of the batch `old`. If `new` is larger and does not fit, `old` is kept.
    pub(in crate::log) fn replace(
        &mut self,
        old_header: &AnyHeader,
        old: &[u8],
        new: &[u8],
    ) -> Result<(), CleanError> {
        let (before, after): (u64, u64) = (old.len().saturate(), new.len().saturate());
        if after > before + self.room {
            return self.keep(old_header, old);
        }
        let header = AnyHeader::parse(new).map_err(|error| self.bad(error))?;
        self.depart()?;
        self.room = self.room + before - after;
        self.write(new)?;
        self.add(&header, new.len())
    }

    /// Notes an aborted transaction whose marker was kept.
    pub(in crate::log) fn push_aborted(&mut self, entry: TxnEntry) {
        self.walk.push_aborted(entry);
    }

    /// Bytes written since the last call.
    pub(in crate::log) fn take_untold(&mut self) -> u64 {
        std::mem::take(&mut self.untold)
    }

    /// Completes and syncs all files. Returns `None` if the group did not change: nothing was written
    /// then.
    pub(in crate::log) fn finish(
        mut self,
        now_ms: i64,
        modified_ms: i64,
    ) -> Result<Option<Replacement>, CleanError> {
        if let Some(source) = &self.same_as {
            let aborted = source
                .aborted_transactions()
                .map_err(|error| super::failed(source, error.into()))?;
            if aborted.len() == self.walk.aborted_count() {
                return Ok(None);
            }
        }
        self.depart()?;
        let file = self.file()?;
        self.write_buffer()?;
        let path = file_names::path(&self.log.dir, self.base, Kind::Log);
        self.log.sync(&*file, &path)?;
        file.set_modified(modified_ms)
            .map_err(|error| self.log.failed("set the time of", &path, error))?;
        self.walk.push_time();
        let mut parts = self.walk.into_parts(now_ms);
        (parts.synced, parts.sealed) = (true, true);
        let (log, base) = (self.log, self.base);
        let mut files = vec![
            (Kind::Log, file),
            log.write_cleaned_index(base, Kind::OffsetIndex, &mut parts.offsets)?,
            log.write_cleaned_index(base, Kind::TimeIndex, &mut parts.times)?,
        ];
        if !parts.aborted.is_blank() {
            files.push(log.write_cleaned_index(base, Kind::TxnIndex, &mut parts.aborted)?);
        }
        let kinds = files.iter().map(|(kind, _)| *kind).collect();
        let segment = Segment::new(Arc::clone(&log.fs), Arc::clone(&log.dir), base, parts);
        segment.pin_as(files);
        Ok(Some(Replacement {
            segment: Arc::new(segment),
            kinds,
        }))
    }

    fn add(&mut self, header: &AnyHeader, len: usize) -> Result<(), CleanError> {
        if !self.walk.fits(header) {
            let size = header.size_in_bytes().saturate();
            return Err(self.bad(BatchError::Size { size }));
        }
        self.walk.add(header, len.saturate());
        Ok(())
    }

    pub(in crate::log) fn bad(&self, error: BatchError) -> CleanError {
        let position = self.walk.position();
        let path = file_names::path(&self.log.dir, self.base, Kind::Log);
        super::StorageError::Corrupt {
            path,
            position,
            source: error,
        }
        .into()
    }

    /// Begins to write, with the batches that were kept unchanged so far.
    fn depart(&mut self) -> Result<(), CleanError> {
        let Some(source) = self.same_as.take() else {
            return Ok(());
        };
        let end = self.walk.position();
        let file = source
            .log()
            .map_err(|error| super::failed(&source, error.into()))?;
        let mut position = 0;
        while position < end {
            let len = FULL_SCAN_BYTES.min(end - position);
            let mut bytes = Vec::with_capacity(len.saturate());
            let read = file
                .read_at(&mut bytes, len.saturate(), position)
                .and_then(|read| match u64::try_from(read) {
                    Ok(read) if read == len => Ok(()),
                    _ => Err(std::io::ErrorKind::UnexpectedEof.into()),
                });
            read.map_err(|error| scan_failed(&source, ScanError::Io(error)))?;
            self.write(&bytes)?;
            file.advise_unneeded(position, len);
            position += len;
        }
        Ok(())
    }

    fn write(&mut self, bytes: &[u8]) -> Result<(), CleanError> {
        self.buffer.extend_from_slice(bytes);
        let held: u64 = self.buffer.len().saturate();
        if held >= FULL_SCAN_BYTES {
            self.write_buffer()?;
        }
        Ok(())
    }

    fn write_buffer(&mut self) -> Result<(), CleanError> {
        let file = self.file()?;
        file.write_at(&[IoSlice::new(&self.buffer)], self.written)
            .map_err(|error| {
                self.log
                    .cleaned_failed("write to", self.base, Kind::Log, error)
            })?;
        let len: u64 = self.buffer.len().saturate();
        self.written += len;
        self.untold += len;
        self.buffer.clear();
        if self.written >= self.written_back + SHARED_STEP {
            write_back_step(&*file, self.written_back..self.written).map_err(|error| {
                self.log
                    .cleaned_failed("write back", self.base, Kind::Log, error)
            })?;
            self.written_back = self.written;
        }
        Ok(())
    }

    /// Whether the group will be replaced, so that its files are not read again.
    pub(in crate::log) const fn replaces(&self) -> bool {
        self.same_as.is_none()
    }

    fn file(&mut self) -> Result<Arc<dyn File>, CleanError> {
        if let Some(file) = &self.file {
            return Ok(Arc::clone(file));
        }
        let file = self.log.create_cleaned(self.base, Kind::Log)?;
        Ok(Arc::clone(self.file.insert(file)))
    }
}

impl Log {
    /// Creates an empty file whose name ends in `.cleaned`.
    fn create_cleaned(&self, base: i64, kind: Kind) -> Result<Arc<dyn File>, CleanError> {
        // While this lock is held, the log cannot be closed and its directory cannot become another
        // log's.
        let _flushing = self.flushing.lock();
        self.status.check_open()?;
        let path = file_names::suffixed(&file_names::path(&self.dir, base, kind), Suffix::Cleaned);
        let made = self.fs.open(&path, Access::Create).and_then(|file| {
            file.set_len(0)?;
            Ok(file)
        });
        made.map_err(|error| self.failed("create", &path, error))
            .map_err(|fault| CleanError::Storage(fault.into()))
    }

    fn write_cleaned_index<E: Entry>(
        &self,
        base: i64,
        kind: Kind,
        index: &mut SparseIndex<E>,
    ) -> Result<(Kind, Arc<dyn File>), CleanError> {
        let file = self.create_cleaned(base, kind)?;
        let Some(missing) = index.missing() else {
            return Ok((kind, file));
        };
        file.write_at(&[IoSlice::new(&missing.bytes)], 0)
            .map_err(|error| self.cleaned_failed("write to", base, kind, error))?;
        let path = file_names::path(&self.dir, base, kind);
        self.sync(&*file, &path)?;
        index.note_synced(&missing);
        Ok((kind, file))
    }

    fn cleaned_failed(
        &self,
        operation: &'static str,
        base: i64,
        kind: Kind,
        error: std::io::Error,
    ) -> Fault {
        let path = file_names::suffixed(&file_names::path(&self.dir, base, kind), Suffix::Cleaned);
        self.failed(operation, &path, error)
    }
}

impl From<Fault> for CleanError {
    fn from(fault: Fault) -> Self {
        Self::Storage(fault.into())
    }
}

/// Positions are 32 bits wide, with a sign.
const MAX_BYTES: u64 = i32::MAX as u64;

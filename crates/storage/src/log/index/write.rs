//! Writing the index files of a segment.
//!
//! When a log is opened after a power cut, each segment is read from the last entry of its offset
//! index on. For the batches before that entry the other index files are trusted. So at every
//! moment
//!
//! X1  the time index on disk has all its entries for the batches before the last entry of the offset
//!     index on disk
//! X2  an index file on disk is a prefix of the correct index, or has an entry out of order, or
//!     belongs to a segment whose offset index has an odd length
//!
//! In segments before the recovery point the entries are not read one by one, so an entry out of order
//! would not be found. While the index files of such a segment are written, its offset index is one
//! byte too long.
//!
//! The entries of the last segment are written to its files long before they are synced, for tools that
//! read the files of a log in use. A power cut may keep any of these entries, so
//!
//! X3  no entry of a batch after the newest producer snapshot is trusted. The snapshot is written
//!     when the entries before it were synced

use std::{
    io::IoSlice,
    path::PathBuf,
    sync::{Arc, atomic::Ordering},
};

use ottla_types::Saturate;
use parking_lot::Mutex;

use super::{Entry, MissingEntries, OffsetEntry, SparseIndex};
use crate::{
    fault::Fault,
    file_names::Kind,
    fs::{Access, File},
    log::{Log, StorageError, segment::Segment},
};

impl Log {
    /// Writes the entries that the index files of the segment lack. `next` is the base offset of the
    /// next segment. The names of the files must be synced afterwards.
    pub(in crate::log) fn write_indexes(
        &self,
        segment: &Segment,
        next: Option<i64>,
    ) -> Result<(), Fault> {
        // Taken before the time index is looked at, to which appends add first (X1).
        let offsets = segment.offsets.lock().missing();
        let has_times = segment.times.lock().index.missing().is_some();
        let is_passed =
            next.is_some_and(|next| next <= self.published.checkpointed.load(Ordering::Acquire));
        let is_guarded = is_passed && (offsets.is_some() || has_times);
        let end = match &offsets {
            Some(pending) => pending.end(),
            None => (segment.offsets.lock().on_disk() * OffsetEntry::SIZE).saturate(),
        };
        if is_guarded {
            self.index_file(segment, Kind::OffsetIndex)?
                .set_len(end + 1)?;
        } else if let Some(pending) = &offsets {
            self.index_file(segment, Kind::OffsetIndex)?
                .cut(pending.keep)?;
        }
        self.write_indexes_but_offsets(segment)?;
        if is_guarded {
            let file = self.index_file(segment, Kind::OffsetIndex)?;
            if let Some(pending) = &offsets {
                file.write_behind(pending)?;
            }
            file.set_len(end)?;
        } else if let Some(pending) = &offsets {
            self.index_file(segment, Kind::OffsetIndex)?
                .write(pending)?;
        }
        if let Some(pending) = &offsets {
            segment.offsets.lock().note_synced(pending);
        }
        Ok(())
    }

    /// Writes the entries that the time index and the transaction index of the last segment lack. The
    /// offset index relies on them (X1).
    pub(in crate::log) fn write_indexes_but_offsets(&self, segment: &Segment) -> Result<(), Fault> {
        let times = segment.times.lock().index.missing();
        if let Some(pending) = &times {
            self.index_file(segment, Kind::TimeIndex)?.write(pending)?;
            segment.times.lock().index.note_synced(pending);
        }
        if let Some(pending) = &pending_if_any(&segment.aborted) {
            self.index_file(segment, Kind::TxnIndex)?.write(pending)?;
            segment.aborted.lock().note_synced(pending);
        }
        Ok(())
    }

    /// Writes the entries that the offset index lacks, once the other index files are on disk.
    pub(in crate::log) fn write_offset_index(&self, segment: &Segment) -> Result<(), Fault> {
        let offsets = segment.offsets.lock().missing();
        if let Some(pending) = &offsets {
            self.index_file(segment, Kind::OffsetIndex)?
                .write(pending)?;
            segment.offsets.lock().note_synced(pending);
        }
        Ok(())
    }

    /// Writes the missing index entries of the last segment without a sync, so that tools find them in
    /// the files. If there is no space or descriptor for them, they are written later.
    ///
    /// # Errors
    /// [`StorageError`]; a failed write takes the log out of service.
    pub fn write_index_entries(&self) -> Result<(), StorageError> {
        let _flushing = self.flushing.lock();
        self.status.check_open()?;
        self.pending
            .has_index_entries
            .store(false, Ordering::Release);
        match self.write_entries_of(self.view().active()) {
            Err(fault) if fault.is_shortage() => self.status.check_readable(),
            written => Ok(written?),
        }
    }

    /// Whether [`Self::write_index_entries`] has entries to write.
    #[must_use]
    pub fn has_unwritten_index_entries(&self) -> bool {
        self.pending.has_index_entries.load(Ordering::Acquire)
    }

    fn write_entries_of(&self, segment: &Segment) -> Result<(), Fault> {
        let offsets = segment.offsets.lock().unwritten();
        let times = segment.times.lock().index.unwritten();
        if let Some(unwritten) = &times
            && self.append_to_file(segment, Kind::TimeIndex, unwritten)?
        {
            segment.times.lock().index.note_written(unwritten);
        }
        let aborted = segment.aborted.lock().unwritten();
        if let Some(unwritten) = &aborted
            && self.append_to_file(segment, Kind::TxnIndex, unwritten)?
        {
            segment.aborted.lock().note_written(unwritten);
        }
        if let Some(unwritten) = &offsets
            && self.append_to_file(segment, Kind::OffsetIndex, unwritten)?
        {
            segment.offsets.lock().note_written(unwritten);
        }
        Ok(())
    }

    /// Returns whether the entries were written. If the file has other bytes behind its entries, a
    /// flush must cut it first.
    fn append_to_file(
        &self,
        segment: &Segment,
        kind: Kind,
        unwritten: &MissingEntries,
    ) -> Result<bool, Fault> {
        let path = segment.path(kind);
        let index = match self.fs.open(&path, Access::Write) {
            Ok(file) => IndexFile::new(self, segment, kind, file),
            Err(error) if error.kind() == std::io::ErrorKind::NotFound => {
                self.index_file(segment, kind)?
            }
            Err(error) => return Err(self.failed("open", &path, error)),
        };
        let len = index.file.len().map_err(|error| index.failed(error))?;
        if len != unwritten.keep {
            return Ok(false);
        }
        index.put(unwritten)?;
        Ok(true)
    }

    /// Cuts the index files of a truncated segment to their valid entries, the offset index first (X1). This needs no
    /// free space.
    pub(in crate::log) fn cut_indexes(&self, segment: &Segment) -> Result<(), Fault> {
        for (kind, len) in valid_lengths(segment) {
            if self.is_longer(segment, kind, len)? {
                self.index_file(segment, kind)?.set_len(len)?;
            }
        }
        Ok(())
    }

    /// Whether an index file of the segment is longer than its valid entries.
    pub(in crate::log) fn is_index_longer(&self, segment: &Segment) -> Result<bool, Fault> {
        for (kind, len) in valid_lengths(segment) {
            if self.is_longer(segment, kind, len)? {
                return Ok(true);
            }
        }
        Ok(false)
    }

    fn is_longer(&self, segment: &Segment, kind: Kind, len: u64) -> Result<bool, Fault> {
        let path = segment.path(kind);
        match self.fs.metadata(&path) {
            Ok(metadata) => Ok(metadata.len > len),
            Err(error) if error.kind() == std::io::ErrorKind::NotFound => Ok(false),
            Err(error) => Err(self.failed("look at", &path, error)),
        }
    }

    fn index_file(&self, segment: &Segment, kind: Kind) -> Result<IndexFile<'_>, Fault> {
        let path = segment.path(kind);
        let opened = self.fs.open(&path, Access::Create);
        let file = opened.map_err(|error| self.failed("open", &path, error))?;
        self.syncs.note_new_name();
        Ok(IndexFile::new(self, segment, kind, file))
    }
}

/// An open index file.
struct IndexFile<'a> {
    log: &'a Log,
    path: PathBuf,
    file: Arc<dyn File>,
}

impl<'a> IndexFile<'a> {
    fn new(log: &'a Log, segment: &Segment, kind: Kind, file: Arc<dyn File>) -> Self {
        segment.watch_index(kind, &*file);
        let path = segment.path(kind);
        Self { log, path, file }
    }

    /// Makes the file equal to the index.
    fn write(&self, pending: &MissingEntries) -> Result<(), Fault> {
        if pending.bytes.is_empty() {
            return self.set_len(pending.keep);
        }
        self.cut(pending.keep)?;
        self.write_behind(pending)
    }

    /// Cuts the file to `len` bytes if it is longer.
    fn cut(&self, len: u64) -> Result<(), Fault> {
        let longer = self.file.len().map(|now| now > len);
        if longer.map_err(|error| self.failed(error))? {
            self.set_len(len)?;
        }
        Ok(())
    }

    fn write_behind(&self, pending: &MissingEntries) -> Result<(), Fault> {
        self.put(pending)?;
        self.log.sync(&*self.file, &self.path)
    }

    fn put(&self, pending: &MissingEntries) -> Result<(), Fault> {
        let bytes = [IoSlice::new(&pending.bytes)];
        let written = self.file.write_at(&bytes, pending.keep);
        written.map_err(|error| self.failed(error))
    }

    fn set_len(&self, len: u64) -> Result<(), Fault> {
        let set = self.file.set_len(len);
        set.map_err(|error| self.failed(error))?;
        self.log.sync(&*self.file, &self.path)
    }

    fn failed(&self, error: std::io::Error) -> Fault {
        self.log.failed("write to", &self.path, error)
    }
}

/// The length of the valid part of each index file that differs from its index.
fn valid_lengths(segment: &Segment) -> impl Iterator<Item = (Kind, u64)> {
    let offsets = segment.offsets.lock().missing();
    let times = segment.times.lock().index.missing();
    let indexes = [
        (Kind::OffsetIndex, offsets),
        (Kind::TimeIndex, times),
        (Kind::TxnIndex, pending_if_any(&segment.aborted)),
    ];
    indexes
        .into_iter()
        .filter_map(|(kind, pending)| Some((kind, pending?.keep)))
}

/// The entries that the file lacks. A segment without an aborted transaction has no file for them.
fn pending_if_any<E: Entry>(index: &Mutex<SparseIndex<E>>) -> Option<MissingEntries> {
    let index = index.lock();
    if index.is_blank() {
        None
    } else {
        index.missing()
    }
}

//! One segment: a file of batches with its indexes.
//!
//! Only appends change the newest segment, and only flushes write index files. The locks in here are
//! held for a look-up in memory, never over a system call.

use std::{
    io,
    path::{Path, PathBuf},
    sync::{
        Arc, OnceLock,
        atomic::{AtomicBool, AtomicU64, Ordering},
    },
};

use ottla_records::AnyHeader;
use ottla_types::{Offset, Saturate};
use parking_lot::Mutex;

use super::{
    damage::Health,
    index::{Entry as _, OffsetEntry, OnDisk, SparseIndex, TimeEntry, TxnEntry},
    read::ReadEnds,
    scan::{Scan, ScanError, ScannedBatch},
    segment_list::{Mark, Marks},
    trust::{Trust, WatchedFile},
};
use crate::{
    file_names::{self, Kind},
    fs::{Access, File, FileSystem, Reason, Slots},
};

/// One segment.
#[derive(Debug)]
pub(crate) struct Segment {
    fs: Arc<dyn FileSystem>,
    dir: Arc<Path>,
    base: i64,
    /// Created when the first file is opened.
    files: OnceLock<Arc<Slots>>,
    /// Created when the file of batches is first opened.
    trust: OnceLock<Arc<Trust>>,
    /// Bytes of complete batches.
    size: AtomicU64,
    /// Bytes that survive a power cut in this file.
    synced: AtomicU64,
    /// Bytes that survive a power cut, in this file or in the journal of the log directory.
    promised: AtomicU64,
    /// Bytes whose writeback has started. Only a hint.
    written: AtomicU64,
    /// The length of the checkpointed prefix, which recovery skips.
    checkpointed: AtomicU64,
    /// Whether the index files are complete and synced.
    sealed: AtomicBool,
    /// Whether the file was preallocated, and is longer than its batches.
    has_tail: AtomicBool,
    /// Whether the bytes of a failed append follow its batches.
    has_failed_append: AtomicBool,
    /// Whether compaction has replaced the segment.
    pub(super) is_replaced: AtomicBool,
    pub(super) health: Health,
    pub(super) marks: Marks,
    pub(crate) offsets: Mutex<SparseIndex<OffsetEntry>>,
    pub(crate) times: Mutex<TimeIndexState>,
    pub(crate) aborted: Mutex<SparseIndex<TxnEntry>>,
    first_timestamp: Mutex<Option<i64>>,
    pub(super) read_ends: Mutex<ReadEnds>,
    created_ms: i64,
}

/// The time index, and the entry that it would get next.
#[derive(Debug)]
pub(crate) struct TimeIndexState {
    pub(crate) index: SparseIndex<TimeEntry>,
    pub(crate) largest: LargestTimestamp,
}

/// The largest timestamp in a segment.
#[derive(Clone, Copy, Debug)]
pub(crate) enum LargestTimestamp {
    /// It is that of the last entry in the index file, which was not read yet.
    OnDisk,
    /// It is known.
    Known {
        /// `None` if no record has a timestamp.
        largest: Option<TimeEntry>,
        /// The last entry of the index.
        indexed: Option<TimeEntry>,
    },
}

impl LargestTimestamp {
    pub(crate) const NONE: Self = Self::Known {
        largest: None,
        indexed: None,
    };
}

/// The state with which a segment is opened.
#[derive(Debug)]
pub(crate) struct SegmentParts {
    pub(crate) size: u64,
    pub(crate) offsets: SparseIndex<OffsetEntry>,
    pub(crate) times: SparseIndex<TimeEntry>,
    pub(crate) aborted: SparseIndex<TxnEntry>,
    pub(crate) largest: LargestTimestamp,
    pub(crate) synced: bool,
    pub(crate) sealed: bool,
    pub(crate) created_ms: i64,
}

impl SegmentParts {
    /// The state of an empty segment.
    pub(crate) const fn empty(created_ms: i64) -> Self {
        Self {
            size: 0,
            offsets: SparseIndex::empty(),
            times: SparseIndex::empty(),
            aborted: SparseIndex::empty(),
            largest: LargestTimestamp::NONE,
            synced: false,
            sealed: false,
            created_ms,
        }
    }
}

impl Segment {
    pub(crate) fn new(
        fs: Arc<dyn FileSystem>,
        dir: Arc<Path>,
        base: i64,
        parts: SegmentParts,
    ) -> Self {
        let synced = if parts.synced { parts.size } else { 0 };
        Self {
            fs,
            dir,
            base,
            files: OnceLock::new(),
            trust: OnceLock::new(),
            size: AtomicU64::new(parts.size),
            synced: AtomicU64::new(synced),
            promised: AtomicU64::new(synced),
            written: AtomicU64::new(0),
            checkpointed: AtomicU64::new(synced),
            sealed: AtomicBool::new(parts.sealed),
            has_tail: AtomicBool::new(false),
            has_failed_append: AtomicBool::new(false),
            is_replaced: AtomicBool::new(false),
            health: Health::default(),
            marks: Marks::new(parts.size),
            offsets: Mutex::new(parts.offsets),
            times: Mutex::new(TimeIndexState {
                index: parts.times,
                largest: parts.largest,
            }),
            aborted: Mutex::new(parts.aborted),
            first_timestamp: Mutex::new(None),
            read_ends: Mutex::default(),
            created_ms: parts.created_ms,
        }
    }

    /// A segment without a batch, and without a file until [`Segment::create_file`] creates it.
    pub(crate) fn empty(
        fs: &Arc<dyn FileSystem>,
        dir: &Arc<Path>,
        base: i64,
        created_ms: i64,
    ) -> Self {
        let (fs, dir) = (Arc::clone(fs), Arc::clone(dir));
        Self::new(fs, dir, base, SegmentParts::empty(created_ms))
    }

    /// Creates the file of an empty segment, `first_len` bytes long, and leaves it to the caller to
    /// keep it open. A file that an earlier attempt left there is emptied.
    pub(crate) fn create_file(&self, first_len: u64) -> io::Result<Arc<dyn File>> {
        let file = self.fs.open(&self.path(Kind::Log), Access::Create)?;
        if !file.is_empty()? {
            file.set_len(0)?;
        }
        if first_len > 0 {
            file.set_len(first_len)?;
        }
        self.has_tail.store(first_len > 0, Ordering::Release);
        Ok(file)
    }

    /// Cuts the preallocated part, or a failed append, off the file. The next sync of the segment makes that durable.
    pub(crate) fn trim(&self) -> io::Result<()> {
        if self.has_tail.load(Ordering::Acquire) || self.has_failed_append() {
            // The sender still has the batches of a failed append.
            Reason::HeldElsewhere.cut(&*self.log()?, self.size())?;
            self.set_synced(0);
            self.has_tail.store(false, Ordering::Release);
            self.has_failed_append.store(false, Ordering::Release);
        }
        Ok(())
    }

    /// Notes that the file has lost its batches, so that nothing is written or synced for them any more.
    pub(super) fn write_off(&self) {
        self.has_tail.store(false, Ordering::Release);
        self.has_failed_append.store(false, Ordering::Release);
        self.forget_unread_timestamp();
        self.set_synced(self.size());
        self.set_sealed(true);
    }

    /// Whether the file must be [trimmed](Self::trim) before the next append.
    pub(super) fn has_failed_append(&self) -> bool {
        self.has_failed_append.load(Ordering::Acquire)
    }

    /// Notes that the bytes of a failed append could not be cut off.
    pub(super) fn note_failed_append(&self) {
        self.has_failed_append.store(true, Ordering::Release);
    }

    pub(crate) const fn base(&self) -> i64 {
        self.base
    }

    pub(crate) fn size(&self) -> u64 {
        self.size.load(Ordering::Acquire)
    }

    pub(crate) fn set_size(&self, size: u64) {
        self.size.store(size, Ordering::Release);
        self.note_unsynced();
    }

    pub(crate) fn synced(&self) -> u64 {
        self.synced.load(Ordering::Acquire)
    }

    /// Records a sync of the file. Its bytes are not promised yet, since a power cut may still lose its name.
    pub(crate) fn set_synced(&self, size: u64) {
        self.synced.store(size, Ordering::Release);
        self.note_unsynced();
    }

    /// Records a sync of the file and its name that began a while ago: a later one may have ended before.
    pub(crate) fn raise_synced(&self, size: u64) {
        self.raise_promised(size);
        self.synced.fetch_max(size, Ordering::AcqRel);
        self.note_unsynced();
    }

    /// Bytes that are synced, or whose writeback has started.
    pub(crate) fn written(&self) -> u64 {
        self.written.load(Ordering::Relaxed).max(self.synced())
    }

    /// Starts writeback up to the position `to`, and returns the number of bytes that this adds. A closed file is not
    /// opened for this: its next sync writes it.
    pub(crate) fn begin_writing(&self, to: u64) -> u64 {
        let from = self.written();
        if from >= to {
            return 0;
        }
        self.written.fetch_max(to, Ordering::Relaxed);
        let Some(file) = self.log_if_open() else {
            return 0;
        };
        file.begin_writing(from, to - from);
        to - from
    }

    pub(crate) fn log_if_open(&self) -> Option<Arc<dyn File>> {
        self.files.get()?.get(slot_of(Kind::Log))
    }

    pub(crate) fn promised(&self) -> u64 {
        self.promised.load(Ordering::Acquire)
    }

    pub(crate) fn raise_promised(&self, size: u64) {
        self.promised.fetch_max(size, Ordering::AcqRel);
    }

    pub(crate) fn checkpointed(&self) -> u64 {
        self.checkpointed.load(Ordering::Acquire)
    }

    pub(crate) fn set_checkpointed(&self, size: u64) {
        self.checkpointed.store(size, Ordering::Release);
    }

    /// Lowers the promised and the checkpointed size after a truncation.
    pub(crate) fn lower_promised(&self, size: u64) {
        self.promised.fetch_min(size, Ordering::AcqRel);
        self.written.fetch_min(size, Ordering::Relaxed);
        self.checkpointed.fetch_min(size, Ordering::AcqRel);
    }

    pub(crate) fn is_sealed(&self) -> bool {
        self.sealed.load(Ordering::Acquire)
    }

    pub(crate) fn set_sealed(&self, sealed: bool) {
        self.sealed.store(sealed, Ordering::Release);
    }

    pub(crate) const fn created_ms(&self) -> i64 {
        self.created_ms
    }

    pub(crate) fn path(&self, kind: Kind) -> PathBuf {
        file_names::path(&self.dir, self.base, kind)
    }

    /// The offset relative to this segment, limited to the range of index entries.
    pub(crate) fn relative(&self, offset: i64) -> u32 {
        offset.saturating_sub(self.base).saturate()
    }

    /// Whether an index entry can hold the offset.
    pub(crate) fn can_hold(&self, offset: i64) -> bool {
        i32::try_from(offset.saturating_sub(self.base)).is_ok_and(|relative| relative >= 0)
    }

    /// The file of batches, which is opened if necessary.
    pub(crate) fn log(&self) -> io::Result<Arc<dyn File>> {
        self.file(Kind::Log)
    }

    /// One of the segment's files, which is opened if necessary. It stays open at least as long as the
    /// caller holds it.
    pub(crate) fn file(&self, kind: Kind) -> io::Result<Arc<dyn File>> {
        let slots = self.files.get();
        if let Some(file) = slots.and_then(|slots| slots.get(slot_of(kind))) {
            return Ok(file);
        }
        let file = self.fs.open(&self.path(kind), Access::Write)?;
        Ok(self.keep(kind, file))
    }

    /// Keeps a file open until it is released, or others need its descriptor.
    pub(crate) fn keep(&self, kind: Kind, file: Arc<dyn File>) -> Arc<dyn File> {
        let file = match kind {
            Kind::Log => Arc::new(WatchedFile {
                file,
                trust: Arc::clone(self.trust()),
            }),
            _ => file,
        };
        let file = self.slots().keep(slot_of(kind), file, self.fs.open_files());
        self.note_unsynced();
        file
    }

    /// Closes the files, unless they are pinned. They are opened again when they are needed.
    pub(crate) fn release_files(&self, may_sync: bool) {
        if let Some(slots) = self.files.get() {
            slots.clear(may_sync);
        }
    }

    /// Opens all files and keeps them open, because they are about to be renamed or replaced.
    pub(crate) fn pin(&self) -> io::Result<()> {
        self.slots().set_pinned(true);
        self.log()?;
        self.open_offsets()?;
        self.open_times()?;
        self.open_aborted()?;
        Ok(())
    }

    /// Keeps these files open until [`Segment::unpin`]: they do not have their final names yet.
    pub(crate) fn pin_as(&self, files: Vec<(Kind, Arc<dyn File>)>) {
        self.slots().set_pinned(true);
        for (kind, file) in files {
            self.keep(kind, file);
        }
    }

    /// Notes that all files have their final names, so that they can be closed and opened again.
    pub(crate) fn unpin(&self) {
        if let Some(slots) = self.files.get() {
            slots.set_pinned(false);
        }
    }

    /// The error of a sync that preceded a close of the file of batches.
    pub(crate) fn sync_error(&self) -> Option<io::Error> {
        self.files.get()?.sync_error()
    }

    pub(super) fn trust(&self) -> &Arc<Trust> {
        self.trust.get_or_init(Arc::default)
    }

    fn slots(&self) -> &Arc<Slots> {
        let new = || Arc::new(Slots::new(Arc::clone(&self.dir)));
        self.files.get_or_init(new)
    }

    fn note_unsynced(&self) {
        if let Some(slots) = self.files.get() {
            slots.set_unsynced(|| self.synced() < self.size());
        }
    }

    /// The entries of an index that are on disk. Their file is opened if there are any.
    pub(crate) fn open_index(&self, kind: Kind, count: usize) -> io::Result<OnDisk> {
        let file = match count {
            0 => None,
            _ => Some(self.file(kind)?),
        };
        if let Some(file) = &file {
            self.watch_index(kind, &**file);
        }
        Ok(OnDisk { file, count })
    }

    /// To be called before an index file is read or written. A write reads the rest of its page from the disk.
    pub(super) fn watch_index(&self, kind: Kind, file: &dyn File) {
        if kind == Kind::TxnIndex {
            let all = self.aborted.lock().on_disk();
            self.trust()
                .watch_aborts(file, all, (all * TxnEntry::SIZE).saturate());
        }
    }

    /// The position of a batch at or before `offset`, with no known damage between the two.
    pub(crate) fn floor_position(&self, offset: i64) -> io::Result<u64> {
        match self.health.floor(offset) {
            None => self.indexed_position(offset),
            Some((position, true)) => Ok(position.max(self.indexed_position(offset)?)),
            Some((position, false)) => Ok(position),
        }
    }

    /// The position of the batch with the last index entry at or before `offset`.
    fn indexed_position(&self, offset: i64) -> io::Result<u64> {
        let relative = self.relative(offset);
        if let Some(found) = floor_in_tail(self.offsets.lock().tail(), |entry| {
            entry.relative <= relative
        }) {
            return Ok(found.position.into());
        }
        let disk = self.open_offsets()?;
        let before = disk.partition_point(|entry: &OffsetEntry| entry.relative <= relative)?;
        let Some(last) = before.checked_sub(1) else {
            return Ok(0);
        };
        let found = disk.entries::<OffsetEntry>(last, 1)?;
        Ok(found.first().map_or(0, |entry| entry.position.into()))
    }

    /// The first batch that ends at or after `offset`, within the first `end` bytes.
    ///
    /// If the index leads to a wrong position, the segment is scanned from its start.
    pub(crate) fn locate(&self, offset: i64, end: u64) -> Result<Option<ScannedBatch>, ScanError> {
        if let Some(found) = self.locate_large(offset, end)? {
            return Ok(Some(found));
        }
        let position = self.floor_position(offset)?;
        let file = self.log()?;
        if position > 0 && position < end {
            match walk_to(&mut Scan::in_chunks(&*file, position, end, NEAR), offset) {
                Ok(Some((found, steps))) if steps > 0 || starts_at_or_before(&found, offset) => {
                    return Ok(Some(found));
                }
                Err(ScanError::Io(error)) => return Err(ScanError::Io(error)),
                Ok(None) => return Ok(None),
                Ok(Some(_)) | Err(ScanError::Bad { .. }) => {}
            }
        }
        let found = walk_to(&mut Scan::new(&*file, 0, end), offset)?;
        Ok(found.map(|(found, _)| found))
    }

    /// The batch that holds `offset`, if an index entry in memory leads right to it. Every large batch has
    /// an entry of its own, so that one short read finds it.
    fn locate_large(&self, offset: i64, end: u64) -> Result<Option<ScannedBatch>, ScanError> {
        let relative = self.relative(offset);
        let position: u64 = {
            let offsets = self.offsets.lock();
            let tail = offsets.tail();
            // An entry holds the last offset of its batch.
            let index = tail.partition_point(|entry| entry.relative < relative);
            let before = index.checked_sub(1).and_then(|before| tail.get(before));
            match (before, tail.get(index)) {
                (Some(before), Some(entry))
                    if entry.position.saturating_sub(before.position) >= LARGE =>
                {
                    entry.position.into()
                }
                _ => return Ok(None),
            }
        };
        if position >= end {
            return Ok(None);
        }
        let file = self.log()?;
        let holds_offset = |found: &ScannedBatch| match found.header {
            AnyHeader::V2(header) => {
                header.base_offset().0 <= offset && header.last_offset().0 >= offset
            }
            AnyHeader::Legacy(_) => false,
        };
        match Scan::in_chunks(&*file, position, end, 0).next() {
            Ok(found) => Ok(found.filter(holds_offset)),
            Err(ScanError::Io(error)) => Err(ScanError::Io(error)),
            // The index is wrong: the segment is searched without it.
            Err(ScanError::Bad { .. }) => Ok(None),
        }
    }

    /// The largest timestamp and the last offset of the batch that has it.
    pub(crate) fn largest_timestamp(&self) -> io::Result<Option<(i64, Offset)>> {
        let known = self.times.lock().largest;
        let largest = match known {
            LargestTimestamp::Known { largest, .. } => largest,
            LargestTimestamp::OnDisk => {
                let last = self
                    .open_times()
                    .and_then(|disk| match disk.count.checked_sub(1) {
                        Some(last) => Ok(disk.entries::<TimeEntry>(last, 1)?.first().copied()),
                        None => Ok(None),
                    });
                // Appends fail until the repair has rebuilt the index.
                if last
                    .as_ref()
                    .is_err_and(|it| !crate::fs::is_no_descriptor(it))
                {
                    self.health.suspect();
                }
                let last = last?;
                self.times.lock().largest = LargestTimestamp::Known {
                    largest: last,
                    indexed: last,
                };
                last
            }
        };
        Ok(largest.map(|entry| {
            (
                entry.timestamp,
                Offset(self.base.saturating_add(entry.relative.into())),
            )
        }))
    }

    /// Whether the time index shows a batch at or after `offset`. If there is none, the file has lost its end.
    pub(super) fn has_indexed_from(&self, offset: Offset) -> bool {
        matches!(self.largest_timestamp(), Ok(Some((_, last))) if last >= offset)
    }

    /// Whether compaction explains that the segment has no batch from `offset` on. `is_compacted` is the log's policy.
    pub(super) fn is_compacted_from(&self, offset: Offset, is_compacted: bool) -> bool {
        (is_compacted || self.marks.has(Mark::Compacted))
            && !self.marks.has(Mark::Short)
            && !self.has_indexed_from(offset)
    }

    /// Gives up on the largest timestamp if its index entry cannot be read. The segment must be rewritten then.
    pub(super) fn forget_unread_timestamp(&self) {
        if self.largest_timestamp().is_err() {
            self.times.lock().largest = LargestTimestamp::NONE;
        }
    }

    pub(crate) fn open_offsets(&self) -> io::Result<OnDisk> {
        let count = self.offsets.lock().on_disk();
        self.open_index(Kind::OffsetIndex, count)
    }

    pub(crate) fn open_aborted(&self) -> io::Result<OnDisk> {
        let count = self.aborted.lock().on_disk();
        self.open_index(Kind::TxnIndex, count)
    }

    pub(crate) fn open_times(&self) -> io::Result<OnDisk> {
        let count = self.times.lock().index.on_disk();
        self.open_index(Kind::TimeIndex, count)
    }

    /// Timestamp of the first batch, `None` if there is none.
    pub(crate) fn first_timestamp(&self) -> Result<Option<i64>, ScanError> {
        let known = *self.first_timestamp.lock();
        if known.is_some() || self.size() == 0 {
            return Ok(known);
        }
        let file = self.log()?;
        let first = Scan::new(&*file, 0, self.size()).next()?;
        let timestamp = first.map(|found| found.header.max_timestamp());
        *self.first_timestamp.lock() = timestamp;
        Ok(timestamp)
    }

    pub(crate) fn set_first_timestamp(&self, timestamp: Option<i64>) {
        *self.first_timestamp.lock() = timestamp;
    }

    /// Adds an entry to the time index if the largest timestamp rose since the last entry. Call
    /// [`Segment::largest_timestamp`] before.
    pub(crate) fn push_largest_timestamp(&self) {
        let mut times = self.times.lock();
        if let LargestTimestamp::Known {
            largest: Some(largest),
            indexed,
        } = &mut times.largest
            && indexed.is_none_or(|indexed| largest.timestamp > indexed.timestamp)
        {
            let entry = *largest;
            *indexed = Some(entry);
            times.index.push(entry);
        }
    }

    /// Notes the timestamp of a batch if it is the largest. Call [`Segment::largest_timestamp`] before.
    pub(crate) fn note_timestamp(&self, timestamp: i64, offset: i64) {
        let relative = self.relative(offset);
        let mut times = self.times.lock();
        if let LargestTimestamp::Known { largest, .. } = &mut times.largest
            && timestamp > largest.map_or(NO_TIMESTAMP, |entry| entry.timestamp)
        {
            *largest = Some(TimeEntry {
                timestamp,
                relative,
            });
        }
    }
}

const fn slot_of(kind: Kind) -> usize {
    match kind {
        Kind::Log => 0,
        Kind::OffsetIndex => 1,
        Kind::TimeIndex => 2,
        // Snapshots are never kept open.
        Kind::TxnIndex | Kind::Snapshot => 3,
    }
}

fn walk_to(scan: &mut Scan<'_>, offset: i64) -> Result<Option<(ScannedBatch, u64)>, ScanError> {
    let mut steps = 0;
    while let Some(found) = scan.next()? {
        if found.header.last_offset().0 >= offset {
            return Ok(Some((found, steps)));
        }
        steps += 1;
    }
    Ok(None)
}

/// Legacy headers do not hold their first offset, so it is taken to be right.
fn starts_at_or_before(found: &ScannedBatch, offset: i64) -> bool {
    match found.header {
        AnyHeader::V2(header) => header.base_offset().0 <= offset,
        AnyHeader::Legacy(_) => true,
    }
}

fn floor_in_tail<E: Copy>(tail: &[E], before: impl Fn(&E) -> bool) -> Option<E> {
    let count = tail.partition_point(|entry| before(entry));
    count
        .checked_sub(1)
        .and_then(|last| tail.get(last))
        .copied()
}

/// Bytes read at once between an index entry and the batch that is looked for. Entries are
/// `index.interval.bytes` apart, 4 KiB by default.
const NEAR: u64 = 4 << 10;
/// Bytes between two index entries from which on the second one is taken to follow a large batch.
const LARGE: u32 = 8 << 10;

/// The timestamp of records that have none.
pub(super) const NO_TIMESTAMP: i64 = -1;

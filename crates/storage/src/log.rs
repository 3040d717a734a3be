//! The log of one partition.
//!
//! Responsible for the files in a partition's directory, except `partition.metadata`: segments, their
//! indexes, producer snapshots, leader epochs, the segment list. Not responsible for the checkpoints in the log
//! directory, nor for the high watermark: callers pass it.
//!
//! L1  log start <= local start <= log end, and synced end <= durable end <= log end; a recovery point is never past the
//!     synced end
//! L2  readers see whole batches only, and never bytes that were truncated and overwritten
//! L3  records that a flush reported as durable survive a power cut
//! L4  after a failed write or sync, other than for lack of space or descriptors, the log answers every
//!     call with that error
//! L5  indexes, snapshots and epochs are what a scan of the segments gives
//! L6  a call that only reads, or changes nothing on the disk, never waits for a disk that another
//!     call waits for, unless it needs the descriptor of an unsynced file
//!
//! Locks, outermost first: the turn to flush, `flushing`, `writer`, `list`, `own_directory`; then
//! `producers` before `verifications`, or `view` before `epochs`, `recent` and those of a segment.
//! Only the first five are held across system calls, and no read-only call takes them (L6).
//!
//! Spec: KIP-98, KIP-101, KIP-279, KIP-320, KIP-405 (names of offsets), KIP-890.

use std::{
    path::Path,
    sync::{
        Arc, OnceLock,
        atomic::{AtomicBool, AtomicU64, Ordering},
    },
};

use ottla_types::{LeaderEpoch, Mono, Offset, ProducerId};
use parking_lot::Mutex;

use crate::{
    directory::incomplete::Incomplete,
    fault::Fault,
    fs::{FileSystem, Lock},
};

// Rustdoc lists methods in the order of their modules, and the constructors belong first.
mod embedded;
mod open;

mod append;
mod batch_file;
mod buffers;
mod changed_files;
mod clean;
mod config;
mod damage;
mod durability;
mod epochs;
mod error;
mod file_bytes;
mod index;
mod lookup;
pub(crate) mod offline;
mod own_directory;
mod producers;
mod published;
mod read;
mod readers;
mod reconcile;
mod recovery;
mod retention;
mod roll;
mod scan;
mod segment;
mod segment_list;
mod space;
mod status;
mod stored;
mod summary;
mod synced_end;
mod tiered;
mod truncate;
mod trust;
mod unread;
mod views;

pub use append::Appended;
pub use batch_file::{BatchFile, FilePart};
pub use changed_files::ChangedFiles;
pub use clean::{
    CleanError, CleanTools, Cleaned, Dirtiness, OffsetMap, OffsetMapFull, Throttle, next_to_clean,
};
pub use config::LogConfig;
use config::Settings;
pub(crate) use damage::walk::{epoch_of, offsets_of};
pub use damage::{
    DamagedSegment, Patch, ReplicaState, SegmentCheck, SegmentRepair, SetAside, suspicions,
};
pub use durability::{close::close_together, volume::sync_together};
use durability::{flush_turns::FlushTurns, sync::Syncs};
pub(crate) use durability::{
    journaled::{Piece, Unpromised},
    membership::{EVERYTHING, LogJournal, Member, Membership},
};
use epochs::SavedEpochs;
pub use error::{AppendError, ReadError, StorageError};
pub use lookup::{AbortedTransaction, TimestampedOffset};
pub use open::{Cut, Evidence, OpenMode, OpenOptions, OpenState, Recovered};
pub use own_directory::OpenError;
use own_directory::OwnDirectory;
pub use producers::{
    ProducerBatch, ProducerState,
    verification::{UnverifiedBatch, Verification, VerificationGuard},
};
use producers::{ProducerTable, snapshot_offsets::Snapshots};
use published::{Published, View};
pub use read::{
    LogSlice,
    consumer::{is_empty_batch, last_empty_batch, without_empty_batches},
    fetch::FetchRead,
};
pub(crate) use reconcile::survey::end_of_segment;
pub(crate) use segment::Segment;
use segment_list::ListState;
use status::Status;
pub(crate) use stored::StoredSegments;
pub use summary::LogSummary;
pub use tiered::{
    restart::RestartError,
    retention::LocalRetention,
    seal::{SealedSegment, SegmentReader, SegmentSummary},
};
pub use unread::{DeletedRecords, Unread};
pub use views::{Cleaning, Repair, Tiering};

/// The engine below [`EventLog`](crate::EventLog), with every setting and operation of a Kafka partition.
///
/// Use it for a broker, or for your own timestamps, compressed batches, transactions and truncation. It reads no clock: the time is an
/// argument. All methods may be called from any thread.
///
/// Without a broker, start with [`Log::open_dir`], [`Log::append`], [`Log::flush`] and [`Log::replay`]. The example `event_log`
/// also compacts a log. Most other methods are for a [broker](crate::broker).
///
/// The directory belongs to the log alone, and is created if it does not exist. Only one process at
/// a time can open it: others get [`OpenError::InUse`], and can use a [`PartitionReader`](crate::PartitionReader).
///
/// # Durability
///
/// - [`Log::append`] writes to the files. The records survive a crash of the process, but may be
///   lost in a power cut.
/// - [`Log::flush`] syncs everything that was appended before it, and returns the offset before which every
///   record survives a power cut. Threads that flush at the same time share a sync.
/// - After a crash [`Log::open_dir`] reads the bytes written since the last checkpoint, and ends
///   the log before the first unfinished write; [`Recovered`] reports both. [`Log::checkpoint`] shortens this
///   recovery; [`Log::close_clean`] avoids it.
/// - If a disk has damaged older records, reads of them fail, and the later records stay. After the last checkpoint, damage
///   that looks like an unfinished write ends the log. Intact batches after it are kept in files whose names end in `.quarantined`.
/// - After a failed sync or write, every call returns an error until the log is reopened. Its last
///   records may or may not be there then: check before you append them again. A full disk is the
///   exception: an append that failed with [`AppendError::NoSpace`] can be retried.
/// - Bytes lost by a failed sync stay readable from the page cache until the power is cut. The next
///   start rewrites them before it treats them as durable.
///
/// An error names the failed operation and the file; its [`source`](std::error::Error::source)
/// gives the cause.
///
/// Records appended in one call form one batch: all or none of them are written, at little more
/// than the cost of one record. For a compressed batch, use [`BatchBuilder`](ottla_records::BatchBuilder) and
/// [`Log::append_control`].
///
/// # Reading
///
/// [`Log::replay`] passes every record from an offset on to a callback and returns the next offset
/// to read, so a consumer needs to store only that offset. If the records there were deleted
/// meanwhile, it gets [`ReadError::OutOfRange`], which says where the log begins now.
/// [`Log::replay_until`] lets the callback stop early. [`Log::offset_for_timestamp`] finds the
/// first record at or after a timestamp.
///
/// # Deleting
///
/// [`Log::apply_retention`], called from time to time, removes old segments: those whose newest
/// record is older than `retention_ms` of [`LogConfig`], by default seven days, and the oldest ones
/// as long as the rest still hold `retention_bytes`. -1 means no limit. Only whole segments are
/// removed. A new one begins after `segment_bytes`, by default 1 GiB, or `segment_ms`, by default
/// seven days, so a log may exceed its retention by that much.
///
/// [`Log::delete_records_before`] hides records at once. The next `apply_retention` removes the
/// segments that contain only hidden records. Readers may still be using the files of removed
/// segments, so [`Log::delete_pending`] unlinks them only after `file_delete_delay_ms`, by default
/// a minute. Opening the log unlinks them too.
///
/// ```
/// use std::{ops::ControlFlow, sync::Arc};
///
/// use ottla_storage::{Log, LogConfig, Now, Offset, OpenState, RecordDraft, fs::MemoryFileSystem};
///
/// // A program's tests need no disk. Outside of them this is `Log::open_dir(dir, config)`.
/// let fs = Arc::new(MemoryFileSystem::new());
/// let config = LogConfig { segment_bytes: 1000, retention_bytes: 3000, ..LogConfig::default() };
/// let (log, _) = Log::open(fs, "/jobs".into(), config, OpenState::default())?;
///
/// let now = Now::from(std::time::SystemTime::now());
/// for job in 0..100_u8 {
///     log.append(now, &[RecordDraft::new(now.wall, None, Some(&[job]))])?;
/// }
///
/// // Read two jobs, and continue from `next` later.
/// let mut jobs = Vec::new();
/// let next = log.replay_until(Offset(90), |record| {
///     jobs.extend(record.value.map(<[u8]>::to_vec));
///     if jobs.len() < 2 { ControlFlow::Continue(()) } else { ControlFlow::Break(()) }
/// })?;
/// assert_eq!((jobs, next), (vec![vec![90], vec![91]], Offset(92)));
///
/// // All records of the last minute.
/// let mut recent = 0;
/// if let Some(first) = log.offset_for_timestamp(now.wall.0 - 60_000)? {
///     log.replay(first.offset, |_| recent += 1)?;
/// }
/// assert_eq!(recent, 100);
///
/// // Retention may delete up to the log end; a broker passes its high watermark instead.
/// log.apply_retention(now, log.log_end_offset())?;
/// assert!(log.size() <= 4000 && log.log_start_offset() > Offset(0));
/// log.delete_pending(now)?;
///
/// log.delete_records_before(next)?;
/// assert_eq!(log.log_start_offset(), next);
/// # Ok::<(), Box<dyn std::error::Error>>(())
/// ```
#[derive(Debug)]
pub struct Log {
    fs: Arc<dyn FileSystem>,
    dir: Arc<Path>,
    settings: Settings,
    status: Status,
    published: Published,
    producers: ProducerTable,
    epochs: SavedEpochs,
    writer: Mutex<Writer>,
    flush_turns: FlushTurns,
    flushing: Mutex<Flushing>,
    list: Mutex<ListState>,
    /// When [`Log::flush_if_old`] last flushed, as [`Mono`].
    flushed_at: AtomicU64,
    syncs: Syncs,
    pending: PendingWork,
    aside: damage::set_aside::SetAsideState,
    is_replicated: AtomicBool,
    /// Whether a broker repairs what a check finds, so that compaction can wait for that.
    is_repaired: AtomicBool,
    /// Whether a broker looks for [changed files](Repair::changed_files).
    is_hosted: AtomicBool,
    removed_records: Mutex<unread::Removed>,
    marker_searches: Mutex<Vec<read::outcomes::MarkerSearch>>,
    incomplete: Mutex<Option<Box<Incomplete>>>,
    /// Set when the journal of the log directory is first used.
    journal: OnceLock<Box<Membership>>,
    /// For a log outside of a broker's log directories. `None` inside once the log is closed.
    own_directory: Option<Box<Mutex<Option<OwnDirectory>>>>,
    /// Keeps other processes out of a log directory that the caller has not locked.
    claim: Mutex<Option<Box<dyn Lock>>>,
}

/// State of the appends.
#[derive(Debug)]
struct Writer {
    /// A copy of the settings, so that an append takes no lock for them.
    config: Arc<LogConfig>,
    bytes_since_index: u64,
}

/// State of the flushes.
#[derive(Debug)]
struct Flushing {
    /// Offsets of the producer snapshots on disk.
    snapshots: Snapshots,
    /// Whether a new version of the leader epoch checkpoint was written, which must still replace
    /// the old one.
    has_new_epochs: bool,
}

/// Work that appends, retention and compaction leave to later calls.
#[derive(Debug, Default)]
struct PendingWork {
    /// Producer snapshots taken when segments were closed. The next flush writes them.
    snapshots: Mutex<Vec<(i64, Vec<u8>)>>,
    /// Renamed files, to be unlinked by [`Log::delete_pending`].
    deletions: Mutex<Vec<PendingDeletion>>,
    /// Whether index entries were added that are in no file yet, for [`Log::write_index_entries`].
    has_index_entries: AtomicBool,
}

/// Files that were renamed, and are to be unlinked when readers have had time to finish.
#[derive(Debug)]
struct PendingDeletion {
    paths: Vec<std::path::PathBuf>,
    due: Mono,
}

impl Log {
    /// The directory of the log.
    #[must_use]
    pub fn dir(&self) -> &Path {
        &self.dir
    }

    /// The first offset of the log. In a tiered log, the records before
    /// [`local_start_offset`](Tiering::local_start_offset) are only in the remote store.
    #[must_use]
    pub fn log_start_offset(&self) -> Offset {
        Offset(self.published.log_start.load(Ordering::Acquire))
    }

    /// The offset that the next record gets.
    #[must_use]
    pub fn log_end_offset(&self) -> Offset {
        Offset(self.published.log_end.load(Ordering::Acquire))
    }

    /// Everything before this offset survives a power cut: in the log's own files, or in the journal of its
    /// directory.
    #[must_use]
    pub fn durable_end_offset(&self) -> Offset {
        Offset(self.published.durable_end.load(Ordering::Acquire))
    }

    /// Everything before this offset survives a power cut in the log's own files.
    #[must_use]
    pub fn synced_end_offset(&self) -> Offset {
        Offset(self.published.synced_end.load(Ordering::Acquire))
    }

    /// Bytes of all segments.
    #[must_use]
    pub fn size(&self) -> u64 {
        self.published.size.load(Ordering::Acquire)
    }

    /// Number of segments.
    #[must_use]
    pub fn segment_count(&self) -> usize {
        self.published.lock().segments.len()
    }

    /// The base offset of the segment that covers `offset`, or of the first one if none does.
    #[doc(hidden)]
    #[must_use]
    pub fn segment_base_at(&self, offset: Offset) -> Offset {
        let view = self.published.lock();
        let segment = view.segments.get(view.floor(offset));
        segment.map_or(view.end, |it| Offset(it.base()))
    }

    /// Base offsets and sizes of the segments.
    #[must_use]
    pub fn segments(&self) -> Vec<(Offset, u64)> {
        let view = self.view();
        let describe = |(index, segment): (usize, &Arc<Segment>)| {
            (Offset(segment.base()), view.size_of(index))
        };
        view.segments.iter().enumerate().map(describe).collect()
    }

    /// The settings.
    #[must_use]
    pub fn config(&self) -> Arc<LogConfig> {
        self.settings.current()
    }

    /// Replaces the settings, from the next call on.
    pub fn update_config(&self, config: impl Into<Arc<LogConfig>>) {
        self.settings.replace(config.into());
    }

    /// The failure that took the log out of service.
    #[must_use]
    pub fn fault(&self) -> Option<&Fault> {
        self.status.fault()
    }

    /// Takes the log out of service because its disk failed elsewhere.
    pub fn take_out_of_service(&self, fault: &Fault) {
        self.status.latch(fault);
        self.release_files();
    }

    /// The state of a producer; `None` if it is unknown.
    #[must_use]
    pub fn producer(&self, id: ProducerId) -> Option<ProducerState> {
        self.producers.lock().get(id).cloned()
    }

    /// The number of producers whose state is kept.
    #[must_use]
    pub fn producer_count(&self) -> usize {
        self.producers.lock().iter().len()
    }

    /// The state of all producers, by id.
    #[must_use]
    pub fn producers(&self) -> Vec<(ProducerId, ProducerState)> {
        let producers = self.producers.lock();
        producers
            .iter()
            .map(|(id, state)| (id, state.clone()))
            .collect()
    }

    /// The last leader epoch.
    #[must_use]
    pub fn latest_epoch(&self) -> Option<LeaderEpoch> {
        self.epochs.lock().latest()
    }

    /// All leader epochs with their first offsets.
    #[must_use]
    pub fn epochs(&self) -> Vec<(LeaderEpoch, Offset)> {
        self.epochs.lock().entries().to_vec()
    }

    /// The epoch of the record at `offset`.
    #[must_use]
    pub fn epoch_at(&self, offset: Offset) -> Option<LeaderEpoch> {
        self.epochs.lock().epoch_at(offset)
    }

    /// The largest epoch up to `epoch`, and the offset after its last record. `None` if `epoch` is
    /// larger than all epochs of the log.
    ///
    /// Spec: KIP-279, KIP-320; OffsetForLeaderEpoch.
    #[must_use]
    pub fn end_offset_for_epoch(&self, epoch: LeaderEpoch) -> Option<(LeaderEpoch, Offset)> {
        let epochs = self.epochs.lock();
        epochs.end_offset_for(epoch, self.log_end_offset())
    }

    /// Closes unused files, after a sync if necessary. They are reopened on demand.
    pub fn release_files(&self) {
        for segment in self.view().segments.iter() {
            segment.release_files(self.fault().is_none());
        }
    }

    /// Whether an append would wait for another call. For the crash tests.
    #[doc(hidden)]
    #[must_use]
    pub fn would_block_append(&self) -> bool {
        self.writer.is_locked()
    }

    /// The base offset of the first segment that retention has not removed.
    fn first_segment_base(&self) -> i64 {
        self.published.first_base.load(Ordering::Acquire)
    }

    fn view(&self) -> View {
        self.published.lock().clone()
    }

    /// Whether the broker will handle the fault for this log alone, since somebody has deleted one of its files.
    fn is_deleted_file(&self, fault: &Fault) -> bool {
        fault.kind() == std::io::ErrorKind::NotFound && self.is_hosted.load(Ordering::Relaxed)
    }

    /// Takes the log out of service, unless the error is a lack of space or descriptors, or a deleted file.
    fn failed(&self, operation: &'static str, path: &Path, error: std::io::Error) -> Fault {
        let fault = Fault::new(operation, path, error);
        if !fault.is_shortage() && !self.is_deleted_file(&fault) {
            self.status.latch(&fault);
        }
        fault
    }
}

#[cfg(test)]
mod tests;

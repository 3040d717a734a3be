//! Opening a log, after a clean stop or after a crash.

use std::{
    collections::BTreeSet,
    path::{Path, PathBuf},
    sync::{Arc, OnceLock, atomic::AtomicU64},
};

use ottla_records::{AnyHeader, BatchError};
use ottla_types::{LeaderEpoch, Now, Offset};
use parking_lot::Mutex;

use super::{
    Flushing, Log, LogConfig, PendingWork, ReplicaState, StorageError, Writer,
    append::scan_failed,
    config::Settings,
    damage::set_aside::SetAsideState,
    durability::{flush_turns::FlushTurns, sync::Syncs},
    epochs::{self, Epochs, SavedEpochs},
    producers::{ProducerTable, Producers},
    published::{Published, View},
    recovery::{
        repair::{Listing, repair},
        unsynced::write_again,
    },
    scan::Scan,
    segment::Segment,
    segment_list::ListState,
    status::Status,
};
use crate::{
    directory::incomplete::Incomplete,
    fault::Fault,
    file_names::{self, Kind},
    fs::{FileSystem, Reason},
};

mod altered;
mod apply;
mod holes;
mod remote_start;
mod segments;

/// The state of a log that the caller stored when the log was last open.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct OpenState {
    /// Whether the log was closed with [`Log::close_clean`], or by a clean stop of Apache Kafka.
    pub clean: bool,
    /// The recovery point that was stored, or 0: [`Log::recovery_point`], or any offset up to which
    /// the log was flushed.
    pub recovery_point: Offset,
    /// The log start offset that was stored, or 0.
    pub log_start_offset: Offset,
    /// The current time.
    pub now: Now,
}

impl Default for OpenState {
    /// No stored state: the whole log is read.
    fn default() -> Self {
        Self {
            clean: false,
            recovery_point: Offset(0),
            log_start_offset: Offset(0),
            now: Now::default(),
        }
    }
}

/// The damage that was found and repaired when a log was opened.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Recovered {
    /// Bytes of records that were read.
    pub bytes_read: u64,
    /// Segments whose indexes were rebuilt.
    pub segments_indexed: usize,
    /// The damaged end that was cut off, if there was one.
    pub cut: Option<Cut>,
    /// Quarantined files in the directory, from now or from an earlier start.
    pub quarantined_files: usize,
}

/// The end of a log that was cut off because a batch there was damaged or incomplete.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Cut {
    /// The end of the log from now on.
    pub end: Offset,
    /// The error of the first batch that was cut off.
    pub error: Option<BatchError>,
    /// Bytes that were cut off, whole segments included.
    pub bytes: u64,
    /// Whole segments that were removed because they came after the damage.
    pub segments: usize,
    /// How many of the bytes were kept in files whose names end in `.quarantined`, because there were
    /// intact batches among them. It can be less than `bytes` if there was no space for bytes without a valid batch.
    pub quarantined: u64,
}

impl Cut {
    /// A log that ends at `end`, before any bytes are removed.
    pub(super) const fn at(end: Offset) -> Self {
        Self {
            end,
            error: None,
            bytes: 0,
            segments: 0,
            quarantined: 0,
        }
    }
}

/// How far the offsets with which a log is opened describe it.
#[derive(Clone, Copy, Debug, Default)]
#[non_exhaustive]
pub struct Evidence {
    /// Whether the offsets are stored by the name of the topic, so that they may be those of another log.
    pub is_by_name: bool,
    /// Whether the recovery point was stored, rather than assumed to be 0.
    pub has_end: bool,
    /// Whether a log without any segment keeps its end, because its files cannot be anywhere else.
    pub outlasts_segments: bool,
}

/// How [`Log::open`] opens a log. An [`OpenState`] alone stands for [`OpenMode::Plain`].
#[derive(Clone, Copy, Debug, Default)]
pub struct OpenOptions {
    /// The state that the caller has stored.
    pub state: OpenState,
    /// The role of the log, which decides how damage is treated.
    pub mode: OpenMode,
}

impl From<OpenState> for OpenOptions {
    fn from(state: OpenState) -> Self {
        state.in_mode(OpenMode::Plain)
    }
}

impl OpenState {
    /// The options for this state and `mode`.
    #[must_use]
    pub const fn in_mode(self, mode: OpenMode) -> OpenOptions {
        OpenOptions { state: self, mode }
    }
}

/// The role of a log that is opened.
#[derive(Clone, Copy, Debug, Default)]
pub enum OpenMode {
    /// No broker repairs the log, so recovery ends it at its first damage.
    #[default]
    Plain,
    /// Like `Plain`, for a log whose first records may be only in a remote store.
    ///
    /// The log starts at the stored offset, or at its first leader epoch or first segment, whichever
    /// comes first, if that is later. If the leader epoch checkpoint was lost, it starts at the stored
    /// offset, and [`Log::epoch_at`] knows no remote offset.
    Tiered,
    /// Like `Plain`, without a segment list. For the metadata log, whose owner checks and moves the files itself.
    Unlisted,
    /// A broker's log that has other replicas. Its end is checked more strictly, a loss is noted in
    /// [`Repair::incomplete`](super::Repair::incomplete), and unreadable bytes count as damaged.
    Replica(ReplicaState, Evidence),
    /// Like `Replica`, for a log without other replicas. Its stored high watermark must cover only synced records. The log
    /// ends no earlier, and damage before that offset becomes a hole.
    Sole(ReplicaState, Evidence),
}

impl OpenMode {
    /// [`Self::Replica`] for a log that has other replicas, and otherwise [`Self::Sole`].
    #[must_use]
    pub const fn hosted(has_others: bool, replica: ReplicaState, evidence: Evidence) -> Self {
        if has_others {
            Self::Replica(replica, evidence)
        } else {
            Self::Sole(replica, evidence)
        }
    }
}

impl Log {
    /// Opens the log in `dir` for writing, as a broker does. The directory is created if it does not exist. To read a broker's
    /// partition, use [`PartitionReader`](crate::PartitionReader), since this call changes the files.
    ///
    /// No other process can start a broker on the log directory above `dir` until the log is closed or dropped. Within this
    /// process, the caller must not open a log twice.
    ///
    /// After a clean stop no record is read. Otherwise everything from the recovery point on is
    /// read, and the log ends before the first batch that is damaged or incomplete. If intact
    /// batches follow that one, the bytes are kept in files whose names end in `.quarantined`. A
    /// stored recovery point must be lowered to the end of the log before anything is appended.
    ///
    /// A missing segment is logged, and an empty one takes its place. Reads of its offsets fail until the file is put back, or
    /// [`delete_records_before`](Self::delete_records_before) gives them up.
    ///
    /// # Errors
    /// [`StorageError::InUse`] if another process has locked `dir`, or the log directory above it. Other variants when the disk fails, or
    /// a file has an unknown version (a [`Fault`] of the kind
    /// `Unsupported`). Damage is repaired, and logged or reported in [`Recovered`].
    pub fn open(
        fs: Arc<dyn FileSystem>,
        dir: PathBuf,
        config: impl Into<Arc<LogConfig>>,
        options: impl Into<OpenOptions>,
    ) -> Result<(Self, Recovered), StorageError> {
        let OpenOptions { state, mode } = options.into();
        let config = config.into();
        let claim = fs.claim(&dir).map_err(|error| match error.kind() {
            std::io::ErrorKind::ResourceBusy => StorageError::InUse(dir.clone()),
            _ => Fault::new("lock", &dir, error).into(),
        })?;
        let (log, recovered) = match mode {
            OpenMode::Plain | OpenMode::Tiered | OpenMode::Unlisted => {
                Self::open_once(fs, dir, config, state, mode)
            }
            OpenMode::Replica(replica, evidence) => {
                Self::open_hosted(&fs, &dir, &config, state, replica, true, evidence)
            }
            OpenMode::Sole(replica, evidence) => {
                Self::open_hosted(&fs, &dir, &config, state, replica, false, evidence)
            }
        }?;
        *log.claim.lock() = claim;
        Ok((log, recovered))
    }

    pub(super) fn open_once(
        fs: Arc<dyn FileSystem>,
        dir: PathBuf,
        config: Arc<LogConfig>,
        start: OpenState,
        mode: OpenMode,
    ) -> Result<(Self, Recovered), StorageError> {
        let (is_tiered, sole, replica, evidence) = match mode {
            OpenMode::Plain | OpenMode::Unlisted => (false, None, None, Evidence::default()),
            OpenMode::Tiered => (true, None, None, Evidence::default()),
            OpenMode::Sole(it, evidence) => (it.is_tiered, Some(it), None, evidence),
            OpenMode::Replica(it, evidence) => (it.is_tiered, None, Some(it), evidence),
        };
        let is_new_dir = match fs.metadata(&dir) {
            Ok(_) => false,
            Err(error) if error.kind() == std::io::ErrorKind::NotFound => true,
            Err(error) => return Err(Fault::new("inspect", &dir, error).into()),
        };
        if is_new_dir {
            create_dir(&*fs, &dir)?;
        }
        let listing = repair(&*fs, &dir, start.clean)?;
        if listing.is_unsynced {
            write_again(&*fs, &dir, start.recovery_point)?;
        }
        let incomplete = match listing.is_incomplete {
            true => Incomplete::read(&*fs, &dir)?.map(Box::new),
            false => None,
        };
        let mut opening = Opening {
            replica,
            sole,
            incomplete,
            list_state: match (mode, listing.list.checksum) {
                (OpenMode::Unlisted, _) => ListState::Disabled,
                (_, checksum) => checksum.map_or(ListState::Absent, ListState::Written),
            },
            has_lost_unknown_end: false,
            evidence,
            changed: Vec::new(),
            ends_before: None,
            synced_end: Offset(0),
            fileless: BTreeSet::new(),
            quarantined: Vec::new(),
            has_quarantined: false,
            names_dirty: listing.is_dirty,
            recovered: Recovered {
                quarantined_files: listing.quarantined,
                ..Recovered::default()
            },
            new_snapshots: Vec::new(),
            is_new_dir,
            listing,
            dir: Arc::from(dir),
            fs,
            config,
            is_tiered,
            start,
            segments: Vec::new(),
            epochs: Epochs::default(),
            epochs_on_disk: Epochs::default(),
            end: Offset(0),
            trusted_before: Offset(i64::MAX),
            doubtful_snapshots: BTreeSet::new(),
            gap_snapshots: BTreeSet::new(),
            has_lost_epochs: false,
            has_epoch_file: false,
            has_lost_snapshot: false,
        };
        opening.read_epochs()?;
        opening.expose_lost_batches()?;
        opening.reconcile()?;
        opening.open_segments()?;
        opening.keep_synced_end()?;
        opening.judge_end()?;
        opening.note_missing()?;
        let local_start = opening.settle_start()?;
        let log_start = opening.remote_start(local_start)?;
        opening.settle_epochs(log_start, local_start)?;
        opening.drop_snapshots(opening.end)?;
        opening.drop_stray_snapshots()?;
        opening.drop_aborted_behind_end()?;
        opening.complete_transaction_indexes()?;
        let producers = opening.replay_producers()?;
        opening.rewrite_gap_snapshots()?;
        let (log, recovered) = opening.finish(log_start, producers);
        log.rebuild_list()?;
        Ok((log, recovered))
    }
}

/// A log while it is being opened.
#[derive(Debug)]
pub(super) struct Opening {
    pub(super) fs: Arc<dyn FileSystem>,
    pub(super) dir: Arc<Path>,
    pub(super) config: Arc<LogConfig>,
    pub(super) start: OpenState,
    pub(super) listing: Listing,
    pub(super) segments: Vec<Arc<Segment>>,
    epochs: Epochs,
    epochs_on_disk: Epochs,
    pub(super) end: Offset,
    /// The offset of the newest producer snapshot that can be trusted.
    pub(super) trusted_before: Offset,
    /// Snapshots past the recovery point. Their content may be wrong. But they were written after the
    /// batches before them were synced, so they show that there were such batches.
    pub(super) doubtful_snapshots: BTreeSet<i64>,
    /// The doubtful snapshots at segments before which offsets are missing: only they show that
    /// compaction removed the records there, and not a power cut.
    pub(super) gap_snapshots: BTreeSet<i64>,
    /// Snapshots that the next flush writes.
    pub(super) new_snapshots: Vec<(i64, Vec<u8>)>,
    /// Whether the leader epoch checkpoint was damaged.
    has_lost_epochs: bool,
    /// Whether the leader epoch checkpoint was read, and is intact.
    has_epoch_file: bool,
    /// Whether a producer snapshot was removed, because it was damaged or after the end.
    pub(super) has_lost_snapshot: bool,
    /// Set if the log has other replicas.
    pub(super) replica: Option<ReplicaState>,
    /// Set if it has none, and a broker looks after its holes.
    pub(super) sole: Option<ReplicaState>,
    pub(super) incomplete: Option<Box<Incomplete>>,
    /// The files that this recovery has quarantined, each with whether it is the rest of a segment.
    pub(super) quarantined: Vec<(String, bool)>,
    /// Whether it has tried to, even if there was no space.
    pub(super) has_quarantined: bool,
    /// Whether the active segment is missing, and it is unknown where it ended.
    pub(super) has_lost_unknown_end: bool,
    /// The missing segments whose placeholders could not be created.
    fileless: BTreeSet<i64>,
    evidence: Evidence,
    /// The fields of the same names in the plan.
    changed: Vec<i64>,
    ends_before: Option<(i64, bool)>,
    synced_end: Offset,
    list_state: ListState,
    pub(super) names_dirty: bool,
    is_new_dir: bool,
    is_tiered: bool,
    pub(super) recovered: Recovered,
}

impl Opening {
    fn read_epochs(&mut self) -> Result<(), Fault> {
        let path = self.dir.join(epochs::FILE_NAME);
        match self.fs.read(&path) {
            Ok(bytes) => {
                Epochs::check_version(&bytes).map_err(|error| Fault::new("read", &path, error))?;
                if let Some(epochs) = Epochs::parse(&bytes) {
                    self.epochs_on_disk = epochs;
                    self.has_epoch_file = !bytes.is_empty();
                } else {
                    tracing::warn!("{} is damaged. Rebuilding it from the log", path.display());
                    self.has_lost_epochs = true;
                }
                self.epochs = self.epochs_on_disk.clone();
                Ok(())
            }
            Err(error) if error.kind() == std::io::ErrorKind::NotFound => Ok(()),
            Err(error) => Err(Fault::new("read", &path, error)),
        }
    }

    /// Decides where the local log starts, and creates its first segment if it has none.
    fn settle_start(&mut self) -> Result<Offset, StorageError> {
        let mut log_start = self.start.log_start_offset;
        if self.end < log_start {
            let bases: Vec<_> = self.listing.logs.keys().copied().collect();
            self.segments.clear();
            self.unlist_end()?;
            for base in bases.into_iter().rev() {
                let path = file_names::path(&self.dir, base, Kind::Log);
                if self.is_start_confirmed() || self.len_of(base) == 0 {
                    self.drop_segments(&[base], Reason::DeleteRecords)?;
                } else {
                    self.set_aside(&path, base, Some(log_start.0))?;
                    self.sync_dir()?;
                    self.forget_segment(base)?;
                    self.recovered.quarantined_files += 1;
                }
            }
            self.epochs = Epochs::default();
            self.drop_snapshots(Offset::NONE)?;
        }
        match self.segments.first() {
            Some(first) => log_start = log_start.max(Offset(first.base())),
            None => {
                self.end = log_start;
                // A log without a segment knows no producer.
                self.drop_snapshots(Offset::NONE)?;
                self.drop_remote_epochs()?;
                let now_ms = self.start.now.wall.0;
                let segment = Segment::empty(&self.fs, &self.dir, log_start.0, now_ms);
                // The file is closed again: many logs are never written to.
                let created = segment.create_file(self.config.first_len());
                created.map_err(|error| Fault::new("create", &segment.path(Kind::Log), error))?;
                self.segments.push(Arc::new(segment));
                self.names_dirty = true;
                // The journal does not recreate a first segment above offset 0, since it takes that log for lost.
                if log_start.0 > 0 {
                    self.sync_dir()?;
                }
            }
        }
        Ok(log_start)
    }

    fn settle_epochs(
        &mut self,
        log_start: Offset,
        local_start: Offset,
    ) -> Result<(), StorageError> {
        self.epochs.truncate_start(log_start);
        self.epochs.truncate_end(self.end);
        let lacks_file = self.replica.or(self.sole).is_some() && !self.has_epoch_file;
        if !self.start.clean || self.has_lost_epochs || lacks_file {
            self.find_first_epochs(local_start)?;
        }
        Ok(())
    }

    /// Removes aborted transactions behind the end of the log from the index: the end was cut off by a
    /// truncation or by recovery, and new records will get these offsets.
    fn drop_aborted_behind_end(&self) -> Result<(), StorageError> {
        let Some(segment) = self.segments.last().filter(|_| !self.start.clean) else {
            return Ok(());
        };
        let aborted = segment
            .aborted_transactions()
            .map_err(|error| scan_failed(segment, error.into()))?;
        let kept = aborted.partition_point(|entry| entry.last_offset < self.end.0);
        segment.aborted.lock().keep(kept);
        Ok(())
    }

    /// Reads the batches at the start of the log for which no epoch is known. That happens when
    /// records and their epochs were deleted, and the new log start offset was lost in a power cut.
    fn find_first_epochs(&mut self, log_start: Offset) -> Result<(), StorageError> {
        // Epochs that recovery found begin where it began to read, which may be late.
        let known = match self.epochs_on_disk.entries() {
            [] => self.epochs.entries(),
            kept => kept,
        };
        let first = known.first().map(|(_, start)| *start);
        let end = first.unwrap_or(self.end).min(self.end);
        let mut found: Vec<(LeaderEpoch, Offset)> = Vec::new();
        'segments: for segment in self.segments.iter().filter(|_| log_start < end) {
            let failed = |error| scan_failed(segment, error);
            let file = segment.log().map_err(|error| failed(error.into()))?;
            let mut scan = Scan::new(&*file, 0, segment.size());
            // Damaged batches and legacy batches have no epoch.
            while let Some(batch) = scan.next_intact().map_err(|error| failed(error.into()))? {
                let AnyHeader::V2(header) = batch.header else {
                    break 'segments;
                };
                let (epoch, offset) = (header.partition_leader_epoch(), header.base_offset());
                if epoch.0 < 0 || offset >= end {
                    break 'segments;
                }
                if header.last_offset() >= log_start && found.last().is_none_or(|l| l.0 < epoch) {
                    found.push((epoch, offset.max(log_start)));
                }
            }
        }
        if log_start < end {
            self.epochs.prepend(found, end);
            self.epochs.truncate_end(self.end);
        }
        Ok(())
    }

    fn finish(self, log_start: Offset, producers: Producers) -> (Log, Recovered) {
        let position = self.segments.last().map_or(0, |segment| segment.size());
        let durable = if self.start.clean && self.recovered.cut.is_none() {
            self.end
        } else {
            // Not the log start offset: unsynced records before it may have been deleted, and lie in a
            // segment that a later recovery point would trust.
            let first = self
                .segments
                .first()
                .map_or(log_start.0, |first| first.base());
            self.end.min(self.start.recovery_point.max(Offset(first)))
        };
        let view = View {
            segments: self.segments.into(),
            end: self.end,
            position,
        };
        let log = Log {
            fs: self.fs,
            dir: self.dir,
            flushing: Mutex::new(Flushing {
                snapshots: self.listing.snapshots.into_iter().collect(),
                has_new_epochs: false,
            }),
            list: Mutex::new(self.list_state),
            flush_turns: FlushTurns::default(),
            writer: Mutex::new(Writer {
                config: Arc::clone(&self.config),
                bytes_since_index: 0,
            }),
            published: Published::new(view, log_start, durable, self.is_tiered),
            producers: ProducerTable::new(producers),
            epochs: SavedEpochs::new(self.epochs, &self.epochs_on_disk),
            flushed_at: AtomicU64::new(self.start.now.mono.0),
            // Before a crash the last names may not have been synced.
            syncs: Syncs::new(
                self.names_dirty || !self.start.clean,
                self.is_new_dir || !self.start.clean,
            ),
            aside: SetAsideState::new(
                self.listing.has_set_aside || self.recovered.quarantined_files > 0,
            ),
            pending: PendingWork {
                snapshots: Mutex::new(self.new_snapshots),
                ..PendingWork::default()
            },
            settings: Settings::new(self.config),
            status: Status::default(),
            is_replicated: self.replica.is_some().into(),
            is_repaired: self.replica.or(self.sole).is_some().into(),
            is_hosted: self.evidence.is_by_name.into(),
            incomplete: Mutex::new(self.incomplete),
            removed_records: Mutex::default(),
            marker_searches: Mutex::default(),
            journal: OnceLock::new(),
            own_directory: None,
            claim: Mutex::new(None),
        };
        (log, self.recovered)
    }
}

/// Creates the directory and those above it. The caller syncs the parent of `dir` later.
fn create_dir(fs: &dyn FileSystem, dir: &Path) -> Result<(), Fault> {
    let above = dir.ancestors().skip(1);
    let is_missing = |path: &&Path| !path.as_os_str().is_empty() && fs.metadata(path).is_err();
    let missing: Vec<&Path> = above.take_while(is_missing).collect();
    fs.create_dir_all(dir)
        .map_err(|error| Fault::new("create", dir, error))?;
    for parent in missing.iter().filter_map(|path| path.parent()) {
        fs.sync_dir(parent)
            .map_err(|error| Fault::new("sync", parent, error))?;
    }
    Ok(())
}

//! The log directories of this node, and the partitions in each.
//!
//! Responsible for the creation, opening and deletion of partition directories, for the choice of the log
//! directory, and for the checkpoint files.
//!
//! D1  a partition directory has its topic id (`partition.metadata`) before any record is written into it
//! D2  the checkpoint files have no offsets of a partition that is about to be created, and keep those of every
//!     partition that is not opened yet
//! D3  the clean shutdown marker is removed before any log is opened, and written only after all logs are closed
//!     and all checkpoints are written

mod checkpoints;
mod clean_shutdown;
mod condition;
mod cordoned;
mod cuts;
mod history;
mod keeping;
mod kept_review;
mod lost;
mod metrics;
mod moving;
mod opening;
mod placing;
mod removal;
mod replica_list;
mod unclaimed;
mod unclaimed_index;
mod unconfirmed;

use std::{
    collections::{BTreeMap, BTreeSet},
    path::{Path, PathBuf},
    sync::{
        Arc, OnceLock,
        atomic::{AtomicBool, AtomicI32, AtomicU64, Ordering},
    },
};

pub(crate) use condition::DiskCondition;
pub(crate) use lost::LOST_LOG;
pub use metrics::DirectoryMetrics;
pub(crate) use moving::CaughtUpCopy;
use ottla_config::{BrokerConfig, ConfigError, TopicConfig};
use ottla_quorum::LogCut;
use ottla_storage::{
    Fault, Log, LogConfig, OpenState, StorageError,
    directory::{
        DirectoryError as StorageDirectoryError, LogDirectory, OffsetCheckpoint,
        PartitionDirectory, PartitionOffsets,
        inventory::{DirectoryHistory, ReplicaList, is_unconfirmed},
        kept::KeptReplicas,
        scrub_state::ScrubState,
    },
    fs::FileSystem,
    journal::{Journal, JournalConfig},
};
use ottla_types::{BrokerEpoch, BrokerId, Now, Offset, Saturate, TopicId, TopicPartition, Uuid};
use parking_lot::Mutex;
pub(crate) use placing::Plan;
use tracing::warn;
pub(crate) use unclaimed::is_replica;

use self::{
    checkpoints::Checkpoints, condition::Responsiveness, cuts::Cuts, history::History,
    lost::LostReplicas, metrics::DirectoryCounters, replica_list::ListedReplicas,
    unclaimed::UnclaimedReplicas,
};
use super::{
    log_config::log_config,
    map::Partitions,
    partition::{DirectoryRequests, DirectorySpace, Partition, PartitionLog},
};
use crate::support::{Random, Summary};

/// Why a partition's directory cannot be used.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
#[allow(missing_docs, reason = "each variant is the error it holds")]
pub enum DirectoryError {
    #[error(transparent)]
    Directory(#[from] StorageDirectoryError),
    #[error(transparent)]
    Storage(#[from] StorageError),
    #[error(transparent)]
    Config(#[from] ConfigError),
    #[error("no log directory is online")]
    NoneOnline,
    #[error("Log directory {} is offline", .0.display())]
    Offline(PathBuf),
    #[error(
        "Duplicate log directories are found: {}. It is likely because log directory failure happened \
         while broker was replacing current replica with future replica. Recover broker from this \
         failure by manually deleting one of the two directories for this partition. It is recommended \
         to delete the partition in the log directory that is known to have failed recently.",
        paths(.0)
    )]
    Duplicate(Vec<PathBuf>),
    #[error(
        "Shutdown broker because none of the specified log dirs from {} can be created or validated",
        paths(.0)
    )]
    NoneUsable(Vec<PathBuf>),
    #[error("every online log directory may be the mount point of a disk that is not mounted")]
    NoneConfirmed,
    #[error("the log has had records, and its files are gone")]
    Lost,
    #[error(
        "its kept copy has lost records since the undelete was planned, so it stays offline. Delete the topic and \
         undelete it again, to use another copy"
    )]
    KeptCopyLost,
}

impl DirectoryError {
    /// Whether space or file descriptors have run out, so that a later attempt may succeed.
    pub(crate) fn is_shortage(&self) -> bool {
        self.refused().is_some_and(|fault| fault.is_shortage())
    }

    /// The disk error behind this error, unless it is only a shortage.
    pub(crate) fn fault(&self) -> Option<Fault> {
        self.refused().filter(|fault| !fault.is_shortage())
    }

    fn refused(&self) -> Option<Fault> {
        match self {
            Self::Directory(error) => error.fault(),
            Self::Storage(error) => error.fault().cloned(),
            Self::Config(_)
            | Self::NoneOnline
            | Self::Offline(_)
            | Self::Duplicate(_)
            | Self::NoneUsable(_)
            | Self::NoneConfirmed
            | Self::KeptCopyLost
            | Self::Lost => None,
        }
    }
}

/// Formats paths for a message.
pub(crate) fn paths(paths: &[PathBuf]) -> String {
    let paths: Vec<_> = paths.iter().map(|path| path.to_string_lossy()).collect();
    paths.join(", ")
}

/// A log directory, online or failed.
#[derive(Debug)]
pub struct Directory {
    id: Uuid,
    handle: LogDirectory,
    /// The error that took it offline. It is not accessed after that.
    fault: OnceLock<Fault>,
    was_clean: bool,
    /// The contents of its checkpoint files.
    checkpoints: Mutex<Checkpoints>,
    /// The contents of `cleaner-offset-checkpoint`: the first dirty offset of each compacted log.
    first_dirty: Mutex<PartitionOffsets>,
    partitions: AtomicU64,
    is_cordoned: AtomicBool,
    is_unconfirmed: AtomicBool,
    listed: ListedReplicas,
    /// Its copy of the node's history at the start.
    history: Option<DirectoryHistory>,
    scrub_state: ScrubState,
    requests: Arc<DirectoryRequests>,
    /// Partitions of deleted topics whose directories are not marked as deleted yet.
    retired: Mutex<Vec<Arc<Partition>>>,
    /// Held while these directories are renamed.
    removing: Mutex<()>,
    /// Whether it has kept replicas of a topic that was just purged.
    has_purged: AtomicBool,
    space: Arc<DirectorySpace>,
    responsiveness: Responsiveness,
    /// Number of partition directories found at the start.
    logs_found: usize,
    journal: Arc<Journal>,
    counters: DirectoryCounters,
}

/// The contents of a log directory at the start.
#[derive(Debug, Default)]
struct DirectoryContents {
    /// The broker epoch in the clean shutdown marker, if there is one.
    clean_shutdown_epoch: Option<BrokerEpoch>,
    partitions: Vec<PartitionDirectory>,
    checkpoints: Checkpoints,
    first_dirty: PartitionOffsets,
    is_unconfirmed: bool,
    listed: ReplicaList,
    history: Option<DirectoryHistory>,
    scrub_state: ScrubState,
    /// Partitions whose directories were removed while no process of the node ran.
    vanished: Vec<TopicPartition>,
}

impl Directory {
    /// The error that took it offline, if any.
    #[must_use]
    pub fn fault(&self) -> Option<&Fault> {
        self.fault.get()
    }

    /// Whether it has not failed.
    #[must_use]
    pub fn is_online(&self) -> bool {
        self.fault().is_none()
    }

    /// How many logs this start must recover in it: none after a clean shutdown, else all.
    #[must_use]
    pub const fn logs_to_recover(&self) -> usize {
        if self.was_clean { 0 } else { self.logs_found }
    }

    /// The journal that makes appends to all its logs durable with one sync.
    pub(crate) const fn journal(&self) -> &Arc<Journal> {
        &self.journal
    }

    /// The state of its scan at the start.
    pub(crate) const fn scrub_state(&self) -> &ScrubState {
        &self.scrub_state
    }

    pub(crate) fn space(&self) -> &DirectorySpace {
        &self.space
    }

    /// The checkpointed offsets of a partition, for opening its log, and its high watermark.
    fn open_state(&self, name: &TopicPartition, is_new: bool, now: Now) -> (OpenState, Offset) {
        let checkpoints = self.checkpoints.lock();
        let offset = |offsets: &PartitionOffsets| {
            let known = offsets.get(name).copied();
            known.filter(|_| !is_new).unwrap_or(Offset(0))
        };
        let start = OpenState {
            // The directory of a new log is not synced.
            clean: self.was_clean && !is_new,
            recovery_point: offset(&checkpoints.recovery_points),
            log_start_offset: offset(&checkpoints.log_starts),
            now,
        };
        (start, offset(&checkpoints.high_watermarks))
    }

    /// Writes the topic id into a partition directory that lost it in a power cut while it was still empty.
    fn write_topic_id(
        &self,
        directory: &PartitionDirectory,
        topic_id: TopicId,
    ) -> Result<(), StorageDirectoryError> {
        self.handle.finish_partition(directory, topic_id)?;
        // After a clean shutdown, opening the log does not sync its directory.
        if self.was_clean {
            self.handle.sync_partition(directory)?;
        }
        Ok(())
    }

    /// Wraps an open log that is in this directory.
    fn partition_log(&self, log: Log) -> PartitionLog {
        PartitionLog {
            log,
            directory: self.id,
            requests: Arc::clone(&self.requests),
            space: Arc::clone(&self.space),
        }
    }

    /// Subtracts a partition from the count of this directory.
    fn decrement_partitions(&self) {
        self.partitions.fetch_sub(1, Ordering::Relaxed);
    }

    /// Reads the contents of a log directory, and removes the clean shutdown marker (D3).
    fn read_contents(
        fs: &dyn FileSystem,
        handle: &LogDirectory,
    ) -> Result<DirectoryContents, StorageDirectoryError> {
        // A file of an unknown version must stop the start before anything is changed.
        let mut checkpoints = Checkpoints::read(handle)?;
        let first_dirty = handle.checkpoint_or_none(OffsetCheckpoint::Cleaner)?;
        let listed = ReplicaList::read(fs, handle.path())?;
        let history = DirectoryHistory::read(fs, handle.path())?;
        let scrub_state = ScrubState::read(fs, handle.path())?;
        let is_unconfirmed = is_unconfirmed(fs, handle.path())?;
        let mut clean_shutdown_epoch = handle.take_clean_shutdown()?;
        handle.finish_deletions()?;
        let partitions = handle.scan()?.partitions;
        let mut vanished = checkpoints.keep_found(&partitions);
        if clean_shutdown_epoch.is_none() && listed.is_some() {
            // After a crash, the names may be those of deleted topics. The list has topic ids.
            vanished.clear();
        }
        let names: Summary = vanished.iter().collect();
        if let Some(count) = names.count()
            // The controller must not take the recreated replicas for complete.
            && clean_shutdown_epoch.take().is_some()
        {
            warn!(
                "{count} partition(s) were removed from log directory {} while the broker was stopped \
                 ({names}). The shutdown counts as unclean. Replicas that are in no other log directory \
                 cannot lead until they are copied from their leaders.",
                handle.path().display()
            );
        }
        Ok(DirectoryContents {
            clean_shutdown_epoch,
            partitions,
            checkpoints,
            first_dirty,
            is_unconfirmed,
            listed: listed.unwrap_or_default(),
            history,
            scrub_state,
            vanished,
        })
    }

    /// The directory id.
    #[must_use]
    pub const fn id(&self) -> Uuid {
        self.id
    }

    /// The path.
    #[must_use]
    pub fn path(&self) -> &Path {
        self.handle.path()
    }
}

/// All log directories of the node.
#[derive(Debug)]
pub struct Directories {
    fs: Arc<dyn FileSystem>,
    all: Vec<Directory>,
    /// Paths of the directories that could not be opened.
    unopened: Vec<PathBuf>,
    /// Ids of failed directories that [`Self::take_failed`] has not returned yet.
    failed: Mutex<Vec<Uuid>>,
    cuts: Cuts,
    /// Partition directories found at the start whose logs are not opened yet.
    unclaimed: UnclaimedReplicas,
    node: BrokerId,
    history: History,
    lost: Mutex<LostReplicas>,
    /// Set to false by the first log that is opened, or to true by [`Self::abandon_start`] before that.
    is_abandoned: OnceLock<bool>,
    /// Log directories that clients have chosen (AlterReplicaLogDirs) for partitions that do not exist here yet.
    preferred: Mutex<BTreeMap<TopicPartition, usize>>,
    deleted: Mutex<Vec<(usize, PartitionDirectory)>>,
    kept: Arc<KeptReplicas>,
    latest: Mutex<Option<Arc<keeping::Latest>>>,
    placing: Mutex<()>,
    unique: Random,
    previous_epoch: Option<BrokerEpoch>,
    producer_id_expiration_ms: AtomicI32,
}

impl Directories {
    /// Reads the contents of formatted log directories; one that cannot be read is offline. `unopened` are the
    /// paths of those that could not be opened.
    ///
    /// # Errors
    /// When no directory is online.
    pub fn new(
        fs: Arc<dyn FileSystem>,
        handles: Vec<LogDirectory>,
        unopened: Vec<PathBuf>,
        config: &BrokerConfig,
        seed: u64,
    ) -> Result<Self, DirectoryError> {
        let journal = journal_config(config);
        let metadata_path = Path::new(&config.metadata_log.dir);
        let mut lost = LostReplicas::default();
        let mut all = Vec::new();
        let mut unclaimed = UnclaimedReplicas::default();
        let mut epochs = vec![None; unopened.len()];
        let roots = handles
            .iter()
            .map(LogDirectory::path)
            .chain([metadata_path]);
        let kept = KeptReplicas::new(fs, roots.map(Path::to_owned));
        let fs = kept.file_system();
        for mut handle in handles {
            handle.use_file_system(Arc::clone(&fs));
            let fault = OnceLock::new();
            let DirectoryContents {
                clean_shutdown_epoch,
                mut partitions,
                checkpoints,
                first_dirty,
                is_unconfirmed,
                listed,
                history,
                scrub_state,
                vanished,
            } = match Directory::read_contents(&*fs, &handle) {
                Ok(contents) => contents,
                Err(error) => {
                    let cause = error.fault().ok_or(error)?;
                    fault.get_or_init(|| cause);
                    DirectoryContents::default()
                }
            };
            epochs.push(clean_shutdown_epoch);
            let was_clean = clean_shutdown_epoch.is_some();
            let dir_index = all.len();
            kept.load(dir_index, &mut partitions);
            let found_here = partitions.len();
            let counters = DirectoryCounters::new(&partitions);
            unclaimed.list(dir_index, partitions);
            lost.vanished
                .extend(vanished.into_iter().map(|name| (name, dir_index)));
            let id = handle
                .meta_properties()
                .and_then(|properties| properties.directory_id)
                .unwrap_or_default();
            let journal = Journal::new(Arc::clone(&fs), handle.path(), journal);
            all.push(Directory {
                id,
                journal: Arc::new(journal),
                counters,
                fault,
                was_clean,
                checkpoints: Mutex::new(checkpoints),
                first_dirty: Mutex::new(first_dirty),
                partitions: AtomicU64::new(0),
                is_cordoned: AtomicBool::new(false),
                // The marker beside the metadata log concerns replicas, not that directory.
                is_unconfirmed: AtomicBool::new(is_unconfirmed && handle.path() != metadata_path),
                listed: ListedReplicas::new(listed),
                history,
                scrub_state,
                requests: Arc::default(),
                retired: Mutex::default(),
                removing: Mutex::default(),
                has_purged: AtomicBool::new(false),
                space: Arc::new(DirectorySpace::new(handle.path().to_owned())),
                responsiveness: Responsiveness::default(),
                logs_found: found_here,
                handle,
            });
        }
        if !all.iter().any(Directory::is_online) {
            let paths = all.iter().map(Directory::path).map(Path::to_owned);
            return Err(DirectoryError::NoneUsable(paths.chain(unopened).collect()));
        }
        let directories = Self {
            history: History::read(&*fs, metadata_path, &all, !unopened.is_empty())?,
            fs,
            all,
            unopened,
            failed: Mutex::new(Vec::new()),
            cuts: Cuts::default(),
            unclaimed,
            node: config.identity.node_id,
            lost: Mutex::new(lost),
            is_abandoned: OnceLock::new(),
            preferred: Mutex::default(),
            deleted: Mutex::new(Vec::new()),
            kept,
            latest: Mutex::default(),
            placing: Mutex::new(()),
            unique: Random::new(seed),
            previous_epoch: clean_shutdown::common_epoch(&epochs),
            producer_id_expiration_ms: config.transactions.producer_id_expiration_ms.into(),
        };
        directories.read_confirmations()?;
        Ok(directories)
    }

    /// Whether a directory had partitions at the start. The cluster of such a node has had a metadata log.
    #[must_use]
    pub fn had_partitions(&self) -> bool {
        self.all.iter().any(|it| it.logs_found > 0) || !self.kept.is_empty()
    }

    /// Whether a directory has failed, or could not be opened.
    fn has_offline(&self) -> bool {
        !self.unopened.is_empty() || self.failed().next().is_some()
    }

    /// Every directory that could be opened, including those that have failed since.
    #[must_use]
    pub fn all(&self) -> &[Directory] {
        &self.all
    }

    /// The directories that have not failed.
    pub fn online(&self) -> impl Iterator<Item = &Directory> {
        self.all.iter().filter(|directory| directory.is_online())
    }

    /// The failed directories with their errors.
    pub fn failed(&self) -> impl Iterator<Item = (&Directory, &Fault)> {
        let failed = |directory| Some((directory, Directory::fault(directory)?));
        self.all.iter().filter_map(failed)
    }

    /// Paths of the directories that could not be opened.
    #[must_use]
    pub fn unopened(&self) -> &[PathBuf] {
        &self.unopened
    }

    /// The error that took the directory offline, if any.
    pub(crate) fn fault_of(&self, id: Uuid) -> Option<&Fault> {
        self.by_id(id).and_then(Directory::fault)
    }

    /// Whether an id from the metadata names a directory that is not online here: it has failed, or was replaced
    /// or removed.
    pub(crate) fn is_gone(&self, id: Uuid) -> bool {
        !id.is_reserved() && self.online().all(|directory| directory.id != id)
    }

    /// Whether the log of a partition may be in an offline directory, so that no second log must be created.
    /// `assigned` is its directory id in the metadata.
    fn may_be_offline(&self, name: &TopicPartition, assigned: Uuid) -> bool {
        if assigned == Uuid::LOST_DIR {
            return self.has_offline() && self.unclaimed.index_of(name).is_none();
        }
        // The ids of unopened directories are unknown.
        self.is_gone(assigned) && (self.by_id(assigned).is_some() || !self.unopened.is_empty())
    }

    /// Takes a directory offline after an error that may have lost data. That includes a sync that fails for lack
    /// of space. The path in the error decides which directory has failed, since a partition that is moved has
    /// logs in two; `id` is used if the path is in none.
    pub(crate) fn report(&self, id: Uuid, fault: &Fault) {
        let holds = |directory: &&Directory| fault.path().starts_with(directory.path());
        let depth = |directory: &&Directory| directory.path().components().count();
        let holder = self.all.iter().filter(holds).max_by_key(depth);
        let named = || self.all.iter().find(|directory| directory.id == id);
        if let Some(directory) = holder.or_else(named)
            && directory.fault.set(fault.clone()).is_ok()
        {
            self.failed.lock().push(directory.id);
        }
    }

    /// The directories that have failed since the last call.
    pub(crate) fn take_failed(&self) -> Vec<&Directory> {
        let ids = std::mem::take(&mut *self.failed.lock());
        let failed = |directory: &&Directory| ids.contains(&directory.id);
        self.all.iter().filter(failed).collect()
    }

    /// The logs that were truncated during their recovery since the last call.
    #[must_use]
    pub fn take_cuts(&self) -> Vec<LogCut> {
        self.cuts.take()
    }

    /// Returns `outcome`, and takes the directory offline if it is a disk error.
    fn report_error<T>(
        &self,
        directory: &Directory,
        outcome: Result<T, impl Into<DirectoryError>>,
    ) -> Result<T, DirectoryError> {
        outcome.map_err(|error| {
            let error = error.into();
            if let Some(fault) = error.fault() {
                self.report(directory.id, &fault);
            }
            error
        })
    }

    /// Applies a changed broker configuration.
    pub(crate) fn reconfigure(&self, config: &BrokerConfig) {
        self.cordon(&config.logs.cordoned_dirs);
        let expiration_ms = config.transactions.producer_id_expiration_ms;
        self.producer_id_expiration_ms
            .store(expiration_ms, Ordering::Relaxed);
    }

    /// The log configuration of a topic's partitions.
    pub(crate) fn log_config(&self, topic: &TopicConfig) -> Arc<LogConfig> {
        Arc::new(LogConfig {
            producer_id_expiration_ms: self
                .producer_id_expiration_ms
                .load(Ordering::Relaxed)
                .into(),
            ..log_config(topic)
        })
    }

    /// Lowers the checkpointed offsets to the new end of a truncated log. This must happen before the next append,
    /// which would be taken for synced, deleted or compacted otherwise.
    pub(crate) fn note_cut(
        &self,
        partition: &Partition,
        end: Offset,
    ) -> Result<(), DirectoryError> {
        let directory = self.log_dir_of(partition);
        let directory = directory.ok_or(DirectoryError::NoneOnline)?;
        let lowered = directory.lower_offsets(partition, end);
        self.report_error(directory, lowered)
    }

    /// The checkpointed first dirty offset of a partition, if there is one.
    pub(crate) fn first_dirty(&self, partition: &Partition) -> Option<Offset> {
        let log_dir = self.log_dir_of(partition)?;
        log_dir.first_dirty.lock().get(&partition.name()).copied()
    }

    /// Writes the first dirty offset of a partition to the cleaner's checkpoint.
    pub(crate) fn store_first_dirty(
        &self,
        partition: &Partition,
        offset: Offset,
    ) -> Result<(), DirectoryError> {
        let log_dir = self
            .log_dir_of(partition)
            .ok_or(DirectoryError::NoneOnline)?;
        let change = |offsets: &mut PartitionOffsets| {
            // A retired partition must not write: a new topic may have its name.
            !partition.is_retired() && offsets.insert(partition.name(), offset) != Some(offset)
        };
        self.report_error(log_dir, log_dir.change_first_dirty(change))
    }

    fn log_dir_of(&self, partition: &Partition) -> Option<&Directory> {
        self.by_id(partition.directory())
    }

    /// The log directory with this id, if it could be opened.
    pub(crate) fn by_id(&self, id: Uuid) -> Option<&Directory> {
        self.all.iter().find(|directory| directory.id == id)
    }

    pub(crate) fn fs(&self) -> &dyn FileSystem {
        &*self.fs
    }

    /// Writes the checkpoints of one directory, if it is online.
    pub(crate) fn checkpoint_one(
        &self,
        directory: &Directory,
        hosted: &Partitions,
    ) -> Result<(), DirectoryError> {
        if !directory.is_online() {
            return Ok(());
        }
        self.report_error(directory, directory.write_checkpoints(hosted))?;
        self.report_error(directory, self.write_replica_list(directory, hosted))
    }

    /// Writes the checkpoints of every online directory except some. Returns the first error.
    pub(crate) fn checkpoint(
        &self,
        hosted: &Partitions,
        except: &BTreeSet<Uuid>,
    ) -> Result<(), DirectoryError> {
        let mut outcome = Ok(());
        for directory in self.all.iter().filter(|it| !except.contains(&it.id)) {
            let written = self.checkpoint_one(directory, hosted);
            outcome = outcome.and(written);
        }
        outcome
    }

    /// Total and free bytes of a directory's file system; `None` if they are unknown.
    pub(crate) fn space(&self, directory: &Directory) -> Option<(i64, i64)> {
        let path = directory.path();
        let (total, free) = self.fs.space(path).unwrap_or_else(|error| {
            warn!(
                "The free space of log directory {} is unknown: {error}",
                path.display()
            );
            None
        })?;
        Some((total.saturate(), free.saturate()))
    }
}

fn journal_config(config: &BrokerConfig) -> JournalConfig {
    let (bytes_min, bytes_max) = match config.logs.journal_bytes {
        ..0 => (JOURNAL_MIN, JOURNAL_MAX),
        bytes => (bytes.saturate(), bytes.saturate()),
    };
    JournalConfig {
        bytes_min,
        bytes_max,
        log_bytes_max: JOURNALED_MAX,
    }
}

/// The least size of a journal, in bytes, unless it is set.
const JOURNAL_MIN: u64 = 64 << 20;

/// The largest one. A start after a crash writes half of it back in about two seconds if there are 10,000 logs.
const JOURNAL_MAX: u64 = 256 << 20;

/// The most waiting bytes of a log that go through the journal. More are synced in the log's own files, so that they are
/// written only once. Logs with 80 KiB each take less CPU through the journal, and batches of 128 KiB are faster without.
const JOURNALED_MAX: u64 = 96 << 10;

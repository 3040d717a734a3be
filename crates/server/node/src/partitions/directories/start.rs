//! Reads the log directories at the start of the node, before any log is opened.

use std::{
    path::{Path, PathBuf},
    sync::{
        Arc, OnceLock,
        atomic::{AtomicBool, AtomicU64},
    },
};

use ottla_config::BrokerConfig;
use ottla_storage::{
    broker::{
        directory::{
            DirectoryError as StorageDirectoryError, LogDirectory, OffsetCheckpoint,
            PartitionDirectory, PartitionOffsets,
            inventory::{
                DirectoryHistory, ReplicaList, is_unconfirmed, last_change, topic_use::StoredUse,
            },
            kept::KeptReplicas,
            scrub_state::ScrubState,
        },
        journal::{Journal, JournalConfig},
    },
    fs::FileSystem,
};
use ottla_types::{
    BrokerEpoch, Saturate, TopicPartition, WallMs,
    text::{by_count, counted},
};
use parking_lot::Mutex;
use tracing::warn;

use super::{
    Directories, Directory, DirectoryError,
    checkpoints::{Checkpoints, read_or_reset},
    clean_shutdown,
    condition::Responsiveness,
    cuts::Cuts,
    history::History,
    known_changes::{KnownChanges, StoredChange},
    lost::LostReplicas,
    metrics::DirectoryCounters,
    replica_list::ListedReplicas,
    unclaimed::UnclaimedReplicas,
};
use crate::support::{Random, Summary};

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
    last_change: Option<WallMs>,
    scrub_state: ScrubState,
    stored_use: Option<StoredUse>,
    /// Partitions whose directories were removed while no process of the node ran.
    vanished: Vec<TopicPartition>,
}

impl Directory {
    /// Reads the contents of a log directory, and removes the clean shutdown marker (D3).
    fn read_contents(
        fs: &dyn FileSystem,
        handle: &LogDirectory,
    ) -> Result<DirectoryContents, StorageDirectoryError> {
        // A file of an unknown version must stop the start before anything is changed.
        let mut checkpoints = Checkpoints::read(handle)?;
        let first_dirty = read_or_reset(handle, OffsetCheckpoint::Cleaner)?;
        let listed = ReplicaList::read(fs, handle.path())?;
        let history = DirectoryHistory::read(fs, handle.path())?;
        let last_change = last_change::read(fs, handle.path())?;
        let scrub_state = ScrubState::read(fs, handle.path())?;
        let stored_use = StoredUse::read(fs, handle.path())?;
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
                "{} {} removed from log directory {} while the broker was stopped ({names}). The shutdown counts as \
                 unclean. Replicas that are in no other log directory cannot lead until they are copied from their \
                 leaders.",
                counted(count, "partition"),
                by_count(count, "was", "were"),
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
            last_change,
            scrub_state,
            stored_use,
            vanished,
        })
    }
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
        let spaces = super::space::spaces(&kept, &handles);
        for (mut handle, space) in handles.into_iter().zip(spaces) {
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
                last_change,
                scrub_state,
                stored_use,
                vanished,
            } = Directory::read_contents(&*fs, &handle).or_else(|error| {
                _ = fault.set(error.fault().ok_or(error)?);
                Ok::<_, DirectoryError>(DirectoryContents::default())
            })?;
            epochs.push(clean_shutdown_epoch);
            let dir_index = all.len();
            kept.load(dir_index, &mut partitions);
            space.volume().measure();
            let found_here = partitions.len();
            let counters = DirectoryCounters::new(&partitions);
            unclaimed.list(dir_index, partitions);
            lost.vanished
                .extend(vanished.into_iter().map(|name| (name, dir_index)));
            let properties = handle.meta_properties();
            let id = properties.and_then(|it| it.directory_id);
            all.push(Directory {
                id: id.unwrap_or_default(),
                journal: Arc::new(Journal::new(Arc::clone(&fs), handle.path(), journal)),
                counters,
                fault,
                was_clean: clean_shutdown_epoch.is_some(),
                checkpoints: Mutex::new(checkpoints),
                first_dirty: Mutex::new(first_dirty),
                partitions: AtomicU64::new(0),
                created: AtomicU64::new(0),
                needs_full_checkpoint: AtomicBool::new(true),
                is_cordoned: AtomicBool::new(false),
                is_avoided: AtomicBool::new(false),
                // The marker beside the metadata log concerns replicas, not that directory.
                is_unconfirmed: AtomicBool::new(is_unconfirmed && handle.path() != metadata_path),
                listed: ListedReplicas::new(listed),
                history,
                last_change: StoredChange::new(last_change),
                scrub_state,
                stored_use: Mutex::new(stored_use),
                requests: Arc::default(),
                retired: Mutex::default(),
                removing: Mutex::default(),
                purged: Mutex::default(),
                space: Arc::new(space),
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
            known_changes: Mutex::new(KnownChanges::found_in(&all)),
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

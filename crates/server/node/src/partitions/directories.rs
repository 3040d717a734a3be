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
mod error;
mod failures;
mod history;
mod keeping;
mod kept_review;
mod known_changes;
mod lost;
mod metrics;
mod moving;
mod opening;
mod placing;
mod removal;
mod replica_list;
mod space;
mod start;
mod stored_use;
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
pub use error::DirectoryError;
pub(crate) use error::paths;
pub(crate) use known_changes::BucketChange;
pub(crate) use lost::LOST_LOG;
pub use metrics::DirectoryMetrics;
pub(crate) use moving::CaughtUpCopy;
use ottla_config::{BrokerConfig, TopicConfig};
use ottla_quorum::LogCut;
use ottla_storage::{
    Fault, Log, LogConfig, OpenState,
    broker::{
        directory::{
            DirectoryError as StorageDirectoryError, LogDirectory, PartitionDirectory,
            PartitionOffsets,
            inventory::{DirectoryHistory, topic_use::StoredUse},
            kept::KeptReplicas,
            scrub_state::ScrubState,
        },
        journal::Journal,
    },
    fs::FileSystem,
};
use ottla_types::{BrokerEpoch, BrokerId, Now, Offset, TopicId, TopicPartition, Uuid};
use parking_lot::Mutex;
pub(crate) use placing::Plan;
pub(crate) use unclaimed::is_replica;

use self::{
    checkpoints::Checkpoints, condition::Responsiveness, cuts::Cuts, history::History,
    lost::LostReplicas, metrics::DirectoryCounters, replica_list::ListedReplicas,
    unclaimed::UnclaimedReplicas,
};
use super::{
    log_config::log_config,
    map::Partitions,
    partition::{DirectoryRequests, DirectorySpace, Partition, PartitionLog, UnstoredCut},
};
use crate::support::{Random, with_causes};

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
    /// Whether the next checkpoint must include the idle partitions, since one has left or the last checkpoint has failed.
    needs_full_checkpoint: AtomicBool,
    /// The number of logs that this process has created in it.
    created: AtomicU64,
    is_cordoned: AtomicBool,
    /// Whether `cordoned.log.dirs` names it, even if the metadata version has no cordons.
    is_avoided: AtomicBool,
    is_unconfirmed: AtomicBool,
    listed: ListedReplicas,
    /// Its copy of the node's history at the start.
    history: Option<DirectoryHistory>,
    last_change: known_changes::StoredChange,
    scrub_state: ScrubState,
    /// Its file with the last use of topics, until the first image is published.
    stored_use: Mutex<Option<StoredUse>>,
    requests: Arc<DirectoryRequests>,
    /// Partitions of deleted topics whose directories are not marked as deleted yet.
    retired: Mutex<Vec<Arc<Partition>>>,
    /// Held while these directories are renamed.
    removing: Mutex<()>,
    /// The purged topics of which it still has kept replicas.
    purged: Mutex<BTreeSet<TopicId>>,
    space: Arc<DirectorySpace>,
    responsiveness: Responsiveness,
    /// Number of partition directories found at the start.
    logs_found: usize,
    journal: Arc<Journal>,
    counters: DirectoryCounters,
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
            has_grown: AtomicBool::new(false),
            is_written: AtomicBool::new(false),
            unstored_cut: UnstoredCut::new(None),
        }
    }

    /// Subtracts a partition from the count of this directory.
    fn decrement_partitions(&self) {
        self.partitions.fetch_sub(1, Ordering::Relaxed);
        self.needs_full_checkpoint.store(true, Ordering::Release);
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

/// The partitions whose offsets a checkpoint reads.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum CheckpointScope {
    /// The partitions that may have changed. A concurrent checkpoint may still have to write the offsets of the rest.
    Active,
    All,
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
    known_changes: Mutex<known_changes::KnownChanges>,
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
    /// Whether a directory had partitions at the start. The cluster of such a node has had a metadata log.
    #[must_use]
    pub fn had_partitions(&self) -> bool {
        self.all.iter().any(|it| it.logs_found > 0) || !self.kept.is_empty()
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

    /// The logs that were truncated during their recovery since the last call.
    #[must_use]
    pub fn take_cuts(&self) -> Vec<LogCut> {
        self.cuts.take()
    }

    /// Applies a changed broker configuration.
    pub(crate) fn reconfigure(&self, config: &BrokerConfig) {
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
    /// which would be taken for synced, deleted or compacted otherwise. After a shortage, the log therefore refuses
    /// appends until a later checkpoint succeeds.
    pub(crate) fn note_cut(
        &self,
        partition: &Partition,
        end: Offset,
    ) -> Result<(), DirectoryError> {
        let directory = self.log_dir_of(partition);
        let directory = directory.ok_or(DirectoryError::NoneOnline)?;
        let lowered = directory.lower_offsets(partition, end);
        partition.set_unstored_cut(lowered.is_err().then_some(end));
        match self.report_error(directory, lowered) {
            Err(error) if error.is_shortage() => {
                tracing::warn!(
                    "{} was truncated, and takes no records until its checkpoints can be written: {}",
                    partition.name(),
                    with_causes(&error)
                );
                Ok(())
            }
            outcome => outcome,
        }
    }

    /// Lowers the checkpointed offsets of the logs that have opened below them. Otherwise a crash would make the next
    /// appended records count as synced or committed. After a shortage, these logs refuse appends until a later checkpoint succeeds.
    pub(crate) fn store_opening_cuts<'a>(&self, opened: impl Iterator<Item = &'a Partition>) {
        let short: Vec<_> = opened.filter(|it| it.unstored_cut().is_some()).collect();
        for directory in &self.all {
            let inside = || short.iter().filter(|it| it.directory() == directory.id);
            let ends: Vec<_> = inside()
                .filter_map(|it| Some((it.name(), it.unstored_cut()?)))
                .collect();
            if ends.is_empty() {
                continue;
            }
            match self.report_error(directory, directory.lower_all(&ends)) {
                Ok(()) => inside().for_each(|it| it.set_unstored_cut(None)),
                Err(error) => tracing::warn!(
                    "Replicas that have lost their last records take no new ones until their checkpoints can be written: {}",
                    with_causes(&error)
                ),
            }
        }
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
        scope: CheckpointScope,
    ) -> Result<(), DirectoryError> {
        if !directory.is_online() {
            return Ok(());
        }
        let is_full = directory
            .needs_full_checkpoint
            .swap(false, Ordering::AcqRel)
            || scope == CheckpointScope::All;
        let partitions = Vec::from_iter(hosted.iter().filter(|it| is_full || it.is_active()));
        let inside = || {
            partitions
                .iter()
                .filter(|it| it.directory() == directory.id)
        };
        inside().for_each(|it| it.rest());
        let write = || {
            directory.write_checkpoints(&partitions)?;
            self.store_change(directory);
            for partition in inside() {
                partition.store_cut(|end| directory.lower_offsets(partition, end))?;
            }
            self.write_replica_list(directory, &partitions)
        };
        let written = write().inspect_err(|_| {
            directory
                .needs_full_checkpoint
                .store(true, Ordering::Release)
        });
        self.report_error(directory, written)
    }

    /// Writes the checkpoints of every online directory except some. Returns the first error.
    pub(crate) fn checkpoint(
        &self,
        hosted: &Partitions,
        except: &BTreeSet<Uuid>,
    ) -> Result<(), DirectoryError> {
        let mut outcome = Ok(());
        for directory in self.all.iter().filter(|it| !except.contains(&it.id)) {
            let written = self.checkpoint_one(directory, hosted, CheckpointScope::All);
            outcome = outcome.and(written);
        }
        outcome
    }
}

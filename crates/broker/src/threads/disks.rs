//! The threads that wait for disks. Each log directory has its own, so that a slow disk delays only its own
//! partitions.
//!
//! If a log directory has a journal, partitions with new records are collected while the journal is
//! synced, and share its next sync. Syncs have their own threads, since producers with acks=all
//! wait for them. So do the loads of coordinators, which read whole partitions, and the creation of
//! logs, since clients that create topics wait for it.

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::{
        Arc,
        atomic::{AtomicBool, Ordering},
    },
    time::Duration,
};

use ottla_config::BrokerConfig;
use ottla_node::{CoordinatorTask, Directory, Node, Partition, metrics::DirectoryMetrics};
use ottla_storage::broker::StorageError;
use ottla_types::Uuid;
use parking_lot::Mutex;
use tracing::{error, info, warn};

use super::{
    commit_queue::CommitQueue,
    dispatch::Dispatch,
    housekeeping::{HousekeepingTask, PeriodicTask},
    worker_pool::WorkerPool,
};
use crate::{
    error::with_causes,
    metrics::{DiskMetrics, DiskMetricsById},
};

/// How long a commit of the journal waits for further partitions: about as long as a large commit takes.
const MAX_COMMIT_DELAY: Duration = Duration::from_micros(500);
/// The longest pause between two writes of the thread that creates the journal and frees its space.
const MAX_PAUSE: Duration = Duration::from_millis(2);
/// How many logs of one directory are synced at the same time, unless there are more processors.
const MIN_FLUSHERS: usize = 4;
/// How many group coordinators of one directory are loaded at the same time.
const LOADERS: usize = 2;
/// The limit of a configured number of threads.
const MAX_THREADS: usize = 1024;

/// The most threads of those pools of a log directory that depend on the machine and the settings.
#[derive(Clone, Copy)]
struct PoolSizes {
    flushers: usize,
    coordinators: usize,
    matchers: usize,
}

impl PoolSizes {
    fn of(config: &BrokerConfig) -> Self {
        let processors = std::thread::available_parallelism().map_or(1, usize::from);
        let threads = |key| {
            let count = config.text(key).and_then(|it| it.parse::<usize>().ok());
            count.map_or(1, |it| it.min(MAX_THREADS))
        };
        let coordinators =
            threads("group.coordinator.threads") + threads("share.coordinator.threads");
        Self {
            flushers: processors.max(MIN_FLUSHERS),
            coordinators: processors.max(coordinators),
            matchers: threads("group.coordinator.background.threads"),
        }
    }
}

/// The threads of all log directories.
#[derive(Debug)]
pub(crate) struct DiskThreads {
    by_directory: BTreeMap<Uuid, DirectoryThreads>,
    /// The measurements of these threads. Scrapes hold a weak reference.
    pub(crate) metrics: Arc<DiskMetricsById>,
}

/// The threads of one log directory.
#[derive(Debug)]
pub(crate) struct DirectoryThreads {
    /// Creates and opens logs. The job is the id of the log directory.
    pub(crate) log_creator: WorkerPool<Dispatch, Uuid>,
    /// Partitions that wait for the next commit of the journal.
    commit_queue: CommitQueue,
    /// Locked by the thread that commits the journal.
    committing: Mutex<()>,
    pub(crate) committer: WorkerPool<Dispatch, Uuid>,
    /// Creates the journal, and frees its space by writing its data to the logs.
    pub(crate) journal_keeper: WorkerPool<Dispatch, Uuid>,
    /// Whether a warning was logged that the journal cannot be used. Each of the many attempts per second would
    /// repeat it otherwise.
    has_warned: AtomicBool,
    /// Whether the node stops, so that writes of the journal keeper follow each other without pauses.
    is_stopping: AtomicBool,
    pub(crate) flushers: WorkerPool<Dispatch, Arc<Partition>>,
    pub(crate) loaders: WorkerPool<Dispatch, Arc<Partition>>,
    /// Runs one task of a partition at a time, since further ones would only wait for its coordinator's lock.
    pub(crate) coordinators: WorkerPool<Dispatch, CoordinatorTask>,
    /// Matches subscription patterns against topics, which must not delay heartbeats and commits.
    pub(crate) matchers: WorkerPool<Dispatch, CoordinatorTask>,
    /// Scans and repairs logs.
    pub(crate) scrubber: WorkerPool<Dispatch, CoordinatorTask>,
    /// Writes back the logs whose appends wait for no sync.
    pub(crate) writeback: WorkerPool<Dispatch, CoordinatorTask>,
    pub(crate) housekeeper: WorkerPool<Dispatch, HousekeepingTask>,
    /// The periodic tasks whose last run failed.
    pub(crate) failing_tasks: Mutex<BTreeSet<PeriodicTask>>,
    pub(crate) metrics: Arc<DiskMetrics>,
}

impl DiskThreads {
    /// Thread pools for the log directories of a node. Their threads are started when there are jobs.
    pub(crate) fn new(node: &Node) -> Self {
        let sizes = PoolSizes::of(&node.config());
        let directories = node.directories().all().iter().enumerate();
        let threads: BTreeMap<_, _> = directories
            .map(|(index, directory)| (directory.id(), DirectoryThreads::new(index, sizes)))
            .collect();
        let metrics = threads
            .iter()
            .map(|(id, it)| (*id, Arc::clone(&it.metrics)));
        Self {
            metrics: Arc::new(metrics.collect()),
            by_directory: threads,
        }
    }

    /// The threads of the log directory of this id; `None` if there is no such directory.
    pub(crate) fn of(&self, directory: Uuid) -> Option<&DirectoryThreads> {
        let threads = self.by_directory.get(&directory);
        if threads.is_none() {
            error!("No log directory has the id {directory}");
        }
        threads
    }

    /// The threads of every log directory, with its id.
    pub(crate) fn all(&self) -> impl Iterator<Item = (Uuid, &DirectoryThreads)> {
        self.by_directory.iter().map(|(id, threads)| (*id, threads))
    }

    /// Waits until all jobs are done, and ends all threads.
    pub(crate) fn stop(&self) {
        for threads in self.by_directory.values() {
            threads.is_stopping.store(true, Ordering::Relaxed);
        }
        for threads in self.by_directory.values() {
            threads.log_creator.stop();
            threads.housekeeper.stop();
            threads.loaders.stop();
            threads.matchers.stop();
            threads.coordinators.stop();
            threads.scrubber.stop();
            threads.writeback.stop();
            threads.committer.stop();
            threads.journal_keeper.stop();
        }
        for threads in self.by_directory.values() {
            threads.flushers.stop();
        }
    }
}

impl DirectoryThreads {
    /// Makes the records of a partition durable with the next commit of the journal, on the committer thread.
    pub(crate) fn commit(&self, dispatch: &Dispatch, directory: Uuid, partition: Arc<Partition>) {
        self.commit_queue.add([partition]);
        self.committer.submit_once(dispatch, directory);
    }

    /// Like [`Self::commit`], but on the calling thread, which must be one that may wait for a disk. That saves two
    /// thread switches: to the committer, and back to the connection. If a commit should wait for requests for further
    /// partitions, the committer does it, so that the calling thread can handle them.
    pub(crate) fn commit_here(
        &self,
        dispatch: &Dispatch,
        directory: Uuid,
        partitions: Vec<Arc<Partition>>,
    ) {
        if self.commit_queue.add(partitions) {
            commit(dispatch, directory);
        } else if !self.committing.is_locked() {
            // A thread that is committing wakes the committer afterwards.
            self.committer.submit_once(dispatch, directory);
        }
    }

    fn new(index: usize, sizes: PoolSizes) -> Self {
        let name = |kind: &str| format!("{kind}-{index}");
        Self {
            log_creator: WorkerPool::new(name("log-creator"), 1, create_logs),
            commit_queue: CommitQueue::default(),
            committing: Mutex::new(()),
            committer: WorkerPool::new(name("committer"), 1, commit),
            journal_keeper: WorkerPool::new(name("journal"), 1, keep_journal),
            has_warned: AtomicBool::new(false),
            is_stopping: AtomicBool::new(false),
            flushers: WorkerPool::new(name("flusher"), sizes.flushers, flush),
            loaders: WorkerPool::new(name("group-loader"), LOADERS, load_coordinator),
            coordinators: WorkerPool::keyed(
                name("coordinator"),
                sizes.coordinators,
                run_coordinator_task,
                |task: &CoordinatorTask| Some(Arc::as_ptr(task.partition()).addr()),
            ),
            matchers: WorkerPool::new(name("matcher"), sizes.matchers, run_coordinator_task),
            scrubber: WorkerPool::new(name("scrubber"), 1, run_coordinator_task),
            writeback: WorkerPool::new(name("writeback"), 1, write_back),
            housekeeper: WorkerPool::new(name("housekeeper"), 1, HousekeepingTask::run),
            failing_tasks: Mutex::default(),
            metrics: Arc::default(),
        }
    }
}

fn create_logs(dispatch: &Dispatch, directory: Uuid) {
    let mut out = Vec::new();
    let now = dispatch.clock.now();
    dispatch.node.make_partitions(now, directory, &mut out);
    dispatch.carry_out(out);
    // If the channel is full, a wake-up for the publisher thread is in it already.
    dispatch.logs_created.try_send(()).unwrap_or_default();
}

/// Commits the journal of a directory for the partitions in the queue. Returns immediately if another thread is
/// committing: afterwards, that thread wakes the committer for the rest.
fn commit(dispatch: &Dispatch, directory: Uuid) {
    let Some(threads) = dispatch.disks.of(directory) else {
        return;
    };
    let mut out = Vec::new();
    {
        let Some(_turn) = threads.committing.try_lock() else {
            return;
        };
        let began = dispatch.clock.mono();
        let partitions = threads.commit_queue.take(MAX_COMMIT_DELAY);
        if !partitions.is_empty() {
            let now = dispatch.clock.now();
            dispatch.node.sync(now, directory, &partitions, &mut out);
            let (delay, took) = (now.mono.since(began), dispatch.clock.mono().since(now.mono));
            threads.metrics.committed(partitions.len(), delay, took);
        }
    }
    // Threads that have added partitions during the commit found `committing` locked, and leave them to this thread.
    if !threads.commit_queue.is_empty() {
        threads.committer.submit_once(dispatch, directory);
    }
    dispatch.carry_out(out);
}

fn keep_journal(dispatch: &Dispatch, directory: Uuid) {
    let Some(threads) = dispatch.disks.of(directory) else {
        return;
    };
    let mut out = Vec::new();
    let now = dispatch.clock.now();
    let pause = |percent| {
        if !threads.is_stopping.load(Ordering::Relaxed) {
            pause(percent);
        }
    };
    let before = journal_state(dispatch, directory);
    let kept = dispatch.node.keep_journal(now, directory, pause, &mut out);
    let took = dispatch.clock.mono().since(now.mono);
    match (before, journal_state(dispatch, directory)) {
        (Some(before), Some(after)) if before.journal_capacity == 0 => {
            if after.journal_capacity > 0 {
                threads.metrics.ran("journal_create", took);
            }
        }
        // Early writeback alone is not a run of the task.
        (Some(before), _)
            if before.has_journal && before.journal_used <= before.journal_capacity / 2 => {}
        _ => threads.metrics.ran("journal_write_back", took),
    }
    let had_warned = threads.has_warned.swap(kept.is_err(), Ordering::Relaxed);
    if had_warned && kept.is_ok() && dispatch.node.has_journal(directory) {
        info!("The journal of log directory {directory} is in use again");
    }
    if let Err(fault) = kept
        && !had_warned
    {
        warn!(
            "Each log is synced alone for now, since a journal cannot be used: {}",
            with_causes(&fault)
        );
    }
    dispatch.carry_out(out);
}

fn journal_state(dispatch: &Dispatch, directory: Uuid) -> Option<DirectoryMetrics> {
    let mut all = dispatch.node.directories().all().iter();
    all.find(|it| it.id() == directory).map(Directory::metrics)
}

/// Sleeps for `percent` hundredths of [`MAX_PAUSE`], so that others can use the disk.
#[expect(clippy::disallowed_methods, reason = "there is no event to wait for")]
fn pause(percent: u32) {
    std::thread::sleep(MAX_PAUSE * percent / 100);
}

fn flush(dispatch: &Dispatch, partition: Arc<Partition>) {
    let mut out = Vec::new();
    let began = dispatch.clock.mono();
    match partition.sync() {
        Ok(end) => {
            let now = dispatch.clock.now();
            if let Some(threads) = dispatch.disks.of(partition.directory()) {
                threads.metrics.ran("log_flush", now.mono.since(began));
            }
            dispatch.node.synced(now, &partition, end, &mut out);
        }
        Err(fault) => {
            // An earlier failure is logged once for the whole directory.
            if !matches!(fault, StorageError::Latched(_)) {
                error!(
                    "{} cannot be synced: {}",
                    partition.name(),
                    with_causes(&fault)
                );
            }
            dispatch.node.log_failed(&partition, &mut out);
        }
    }
    dispatch.carry_out(out);
}

fn load_coordinator(dispatch: &Dispatch, partition: Arc<Partition>) {
    let mut out = Vec::new();
    let now = dispatch.clock.now();
    if let Err(code) = dispatch.node.load_coordinator(now, &partition, &mut out) {
        error!(
            "The coordinator of {} cannot be loaded: {code}",
            partition.name()
        );
    } else if partition.holds_transaction_state() {
        dispatch
            .metrics
            .threads()
            .loaded_transactions(now.mono, dispatch.clock.mono());
    }
    dispatch.carry_out(out);
}

/// A node that is stopping skips the queue, since its final sync writes all logs at once.
fn write_back(dispatch: &Dispatch, task: CoordinatorTask) {
    let threads = dispatch.disks.of(task.partition().directory());
    if threads.is_some_and(|it| !it.is_stopping.load(Ordering::Relaxed)) {
        run_coordinator_task(dispatch, task);
    }
}

fn run_coordinator_task(dispatch: &Dispatch, task: CoordinatorTask) {
    let mut out = Vec::new();
    let now = dispatch.clock.now();
    dispatch.node.run_coordinator_task(now, task, &mut out);
    dispatch.carry_out(out);
}

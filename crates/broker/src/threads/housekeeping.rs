//! Periodic tasks: the timers of groups, retention, checkpoints, deletion of directories, writes of index entries.
//!
//! One timer thread starts the tasks, and never waits for a disk. Tasks that use a disk run on the housekeeper thread
//! of its log directory.

mod checkpoints;

use std::{
    collections::{BTreeMap, VecDeque},
    error::Error,
    sync::{Arc, Weak},
    thread::JoinHandle,
    time::Duration,
};

use crossbeam_channel::{Receiver, Sender, bounded};
use ottla_config::{BrokerConfig, Value};
use ottla_node::{Node, Partition};
use ottla_types::{Mono, Saturate, Uuid};
use tracing::{error, info};

use self::checkpoints::Round;
use super::dispatch::Dispatch;
use crate::error::{StartError, with_causes};

/// The longest sleep of the timer thread.
const MAX_SLEEP: Duration = Duration::from_secs(60);
/// Deleted segments and partitions are removed every `log.segment.delete.delay.ms`, within these bounds.
const MIN_REMOVAL_INTERVAL_MS: i64 = 1000;
const MAX_REMOVAL_INTERVAL_MS: i64 = 60_000;
/// New index entries are written to their files after this time, together with those of other partitions.
const INDEX_WRITE_DELAY: Duration = Duration::from_millis(500);
/// The most partitions whose index entries are written at once. The others wait their turn, which delays only tools that
/// read the files. Thousands of busy partitions would otherwise keep opening files and dirtying pages.
const MAX_INDEX_WRITES: usize = 50;

/// A task for the housekeeper thread of a log directory.
#[derive(Debug, PartialEq)]
pub(crate) enum HousekeepingTask {
    /// A periodic task, in the log directory of this id.
    PeriodicTask(PeriodicTask, Uuid),
    /// The next step of a [`PeriodicTask::Checkpoint`].
    Checkpoint(Arc<Round>),
    /// Rename the directories of partitions whose topic was deleted (`-delete`).
    RemovePartitions(Uuid),
    /// Write the index entries of these partitions to their files.
    WriteIndexEntries(Partitions),
    /// Close files in the log directory of this id until the logs are within their limit of open files.
    CloseFiles(Uuid),
}

/// A list of partitions. Never equal to another one, so that no task with a list is dropped as a duplicate.
#[derive(Debug, Default)]
pub(crate) struct Partitions(Vec<Arc<Partition>>);

impl PartialEq for Partitions {
    fn eq(&self, _: &Self) -> bool {
        false
    }
}

/// Tasks that every log directory repeats.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum PeriodicTask {
    ApplyRetention,
    /// Advances the recovery points of logs, in the steps of a [`Round`].
    Checkpoint,
    /// Writes the high watermarks and log start offsets, without flushing a log.
    CheckpointOffsets,
    ExpireProducers,
    FlushOld,
    RemoveDeleted,
}

impl HousekeepingTask {
    pub(crate) fn run(dispatch: &Dispatch, task: Self) {
        let mut out = Vec::new();
        match task {
            Self::PeriodicTask(periodic, directory) => periodic.run(dispatch, directory, &mut out),
            Self::Checkpoint(round) => {
                if let Some(summary) = round.step(dispatch, &mut out) {
                    let outcome = summary.error.map_or(Ok(()), |error| Err(error.into()));
                    PeriodicTask::Checkpoint.report(
                        dispatch,
                        round.directory(),
                        summary.took,
                        outcome,
                    );
                }
            }
            Self::RemovePartitions(directory) => {
                if let Err(fault) = dispatch.node.remove_partitions(directory, &mut out) {
                    let fault = with_causes(&fault);
                    error!("The partitions of deleted topics cannot be removed: {fault}");
                }
            }
            Self::WriteIndexEntries(Partitions(partitions)) => {
                for partition in partitions {
                    if let Err(fault) = dispatch.node.write_index_entries(&partition, &mut out) {
                        let (name, fault) = (partition.name(), with_causes(&fault));
                        error!("The index entries of {name} cannot be written: {fault}");
                    }
                }
            }
            Self::CloseFiles(directory) => dispatch.node.close_excess_files(directory),
        }
        dispatch.carry_out(out);
    }
}

impl PeriodicTask {
    fn run(self, dispatch: &Dispatch, directory: Uuid, out: &mut Vec<ottla_node::Output>) {
        let began = dispatch.clock.mono();
        let outcome = self.try_run(dispatch, directory, out);
        self.report(
            dispatch,
            directory,
            dispatch.clock.mono().since(began),
            outcome,
        );
    }

    /// Records a run. Logs the first of consecutive failures, and their end.
    fn report(
        self,
        dispatch: &Dispatch,
        directory: Uuid,
        took: Duration,
        outcome: Result<(), Box<dyn Error>>,
    ) {
        let Some(threads) = dispatch.disks.of(directory) else {
            return;
        };
        threads.metrics.ran(self.label(), took);
        let mut failing = threads.failing_tasks.lock();
        let (name, failure) = self.messages();
        match outcome {
            Err(error) if failing.insert(self) => {
                error!(
                    "{failure}: {}. Retrying while the log directory is online",
                    with_causes(&*error)
                );
            }
            Ok(()) if failing.remove(&self) => {
                let mut online = dispatch.node.directories().online();
                if let Some(directory) = online.find(|it| it.id() == directory) {
                    info!("{name} works again in {}", directory.path().display());
                }
            }
            Err(error) => tracing::debug!("{failure}: {}", with_causes(&*error)),
            Ok(()) => {}
        }
    }

    fn try_run(
        self,
        dispatch: &Dispatch,
        directory: Uuid,
        out: &mut Vec<ottla_node::Output>,
    ) -> Result<(), Box<dyn Error>> {
        let (node, now) = (&dispatch.node, dispatch.clock.now());
        match self {
            Self::ApplyRetention => node.apply_retention(now, directory, out)?,
            Self::Checkpoint | Self::CheckpointOffsets => {
                node.checkpoint(now, directory, u64::MAX, out)?;
                node.store_topic_use(now, directory);
            }
            Self::ExpireProducers => node.expire_producers(now, directory),
            Self::FlushOld => node.flush_old(now, directory, out)?,
            Self::RemoveDeleted => {
                node.directories().measure_strays(directory);
                node.remove_deleted(directory, out)?;
                node.remove_deleted_segments(now, directory)?;
            }
        }
        Ok(())
    }

    /// The value of the label `task` in metrics.
    const fn label(self) -> &'static str {
        match self {
            Self::ApplyRetention => "retention",
            Self::Checkpoint => "checkpoint",
            Self::CheckpointOffsets => "checkpoint_offsets",
            Self::ExpireProducers => "expire_producers",
            Self::FlushOld => "flush_old",
            Self::RemoveDeleted => "remove_deleted",
        }
    }

    /// The name of the task, and the message for its failure.
    const fn messages(self) -> (&'static str, &'static str) {
        match self {
            Self::ApplyRetention => ("Retention", "Retention cannot be applied"),
            Self::Checkpoint => ("Checkpointing logs", "The checkpoints cannot be written"),
            Self::CheckpointOffsets => (
                "Checkpointing offsets",
                "The offset checkpoints cannot be written",
            ),
            Self::ExpireProducers => ("Producer expiration", "Producers cannot be expired"),
            Self::FlushOld => ("Flushing logs", "A log cannot be flushed"),
            Self::RemoveDeleted => ("Removing deleted files", "Deleted files cannot be removed"),
        }
    }

    fn interval(self, config: &BrokerConfig) -> Duration {
        let logs = &config.logs;
        millis(match self {
            Self::ApplyRetention => logs.retention_check_interval_ms,
            Self::Checkpoint => logs.flush_offset_checkpoint_interval_ms.into(),
            Self::CheckpointOffsets => i64::min(
                config.replication.high_watermark_checkpoint_interval_ms,
                logs.flush_start_offset_checkpoint_interval_ms.into(),
            ),
            Self::ExpireProducers => config
                .transactions
                .producer_id_expiration_check_interval_ms
                .into(),
            Self::FlushOld => logs.flush_scheduler_interval_ms,
            Self::RemoveDeleted => match config.value("log.segment.delete.delay.ms") {
                Some(&Value::Long(ms)) => {
                    ms.clamp(MIN_REMOVAL_INTERVAL_MS, MAX_REMOVAL_INTERVAL_MS)
                }
                _ => MAX_REMOVAL_INTERVAL_MS,
            },
        })
    }
}

fn millis(ms: i64) -> Duration {
    Duration::from_millis(ms.max(1).saturate())
}

/// A periodic task, and when it is due next.
struct Schedule {
    task: PeriodicTask,
    next: Mono,
}

/// The channels on which the timer thread receives messages.
#[derive(Debug)]
pub(crate) struct TimerInbox {
    /// When the node must be ticked next.
    pub(crate) deadlines: Receiver<Mono>,
    /// Partitions with index entries that are not in their files yet.
    pub(crate) index_writes: Receiver<Arc<Partition>>,
}

/// The running timer thread.
#[derive(Debug)]
pub(crate) struct Timers {
    thread: JoinHandle<()>,
    /// Closed to stop it.
    stop: Sender<()>,
}

impl Timers {
    pub(crate) fn start(
        config: &BrokerConfig,
        dispatch: Dispatch,
        inbox: TimerInbox,
    ) -> Result<Self, StartError> {
        let (stop, stopped) = bounded(0);
        let failure = dispatch.failed.clone();
        let timers = TimerThread {
            schedules: schedules(config, dispatch.clock.mono()),
            dispatch,
            next_tick: None,
            index_writes: VecDeque::new(),
            next_index_write: None,
            checkpoints: BTreeMap::new(),
            next_checkpoint_step: None,
        };
        let thread = std::thread::Builder::new()
            .name("timers".to_owned())
            .spawn(failure.catch_thread(move || timers.run(&inbox, &stopped)))
            .map_err(StartError::system("start the timer thread"))?;
        Ok(Self { thread, stop })
    }

    pub(crate) fn stop(self) {
        drop(self.stop);
        if self.thread.join().is_err() {
            error!("The timer thread has panicked");
        }
    }
}

fn schedules(config: &BrokerConfig, now: Mono) -> Vec<Schedule> {
    let initial = now + millis(config.logs.initial_task_delay_ms);
    let after_delay = |task| Schedule {
        task,
        next: initial,
    };
    let after_interval = |task: PeriodicTask| Schedule {
        task,
        next: now + task.interval(config),
    };
    vec![
        after_delay(PeriodicTask::ApplyRetention),
        after_interval(PeriodicTask::Checkpoint),
        after_interval(PeriodicTask::CheckpointOffsets),
        after_interval(PeriodicTask::ExpireProducers),
        after_delay(PeriodicTask::FlushOld),
        after_interval(PeriodicTask::RemoveDeleted),
    ]
}

struct TimerThread {
    dispatch: Dispatch,
    schedules: Vec<Schedule>,
    next_tick: Option<Mono>,
    index_writes: VecDeque<Weak<Partition>>,
    next_index_write: Option<Mono>,
    /// The checkpoints in progress, by log directory.
    checkpoints: BTreeMap<Uuid, Arc<Round>>,
    next_checkpoint_step: Option<Mono>,
}

impl TimerThread {
    fn run(mut self, inbox: &TimerInbox, stopped: &Receiver<()>) {
        let clock = self.dispatch.clock;
        loop {
            crossbeam_channel::select! {
                recv(stopped) -> _ => return,
                recv(inbox.deadlines) -> deadline => match deadline {
                    Ok(deadline) => {
                        let next = self.next_tick.map_or(deadline, |next| next.min(deadline));
                        self.next_tick = Some(next);
                    }
                    Err(_) => return,
                },
                recv(inbox.index_writes) -> partition => match partition {
                    Ok(partition) => {
                        self.index_writes.push_back(Arc::downgrade(&partition));
                        self.next_index_write.get_or_insert_with(|| clock.mono() + INDEX_WRITE_DELAY);
                    }
                    Err(_) => return,
                },
                default(clock.until(self.next(), MAX_SLEEP)) => {}
            }
            if self.dispatch.failed.is_set() {
                return;
            }
            self.run_due_tasks(clock.mono());
        }
    }

    fn next(&self) -> Option<Mono> {
        let periodic = self.schedules.iter().map(|schedule| schedule.next);
        periodic
            .chain(self.next_tick)
            .chain(self.next_index_write)
            .chain(self.next_checkpoint_step)
            .min()
    }

    fn run_due_tasks(&mut self, now: Mono) {
        let is_due = |next: Option<Mono>| next.is_some_and(|next| now >= next);
        if is_due(self.next_tick) {
            let mut out = Vec::new();
            let node: &Node = &self.dispatch.node;
            node.tick(self.dispatch.clock.now(), &mut out);
            self.next_tick = node.next_deadline();
            self.dispatch.carry_out(out);
        }
        if is_due(self.next_index_write) {
            self.write_indexes();
            self.next_index_write =
                (!self.index_writes.is_empty()).then(|| now + INDEX_WRITE_DELAY);
        }
        self.checkpoints.retain(|_, round| !round.is_done());
        for schedule in self.schedules.iter_mut().filter(|it| now >= it.next) {
            let interval = schedule.task.interval(&self.dispatch.node.config());
            schedule.next = now + interval;
            for (directory, threads) in self.dispatch.disks.all() {
                if schedule.task == PeriodicTask::Checkpoint {
                    // A round that is late is finished first.
                    let round = || Arc::new(Round::new(directory, interval / 2));
                    self.checkpoints.entry(directory).or_insert_with(round);
                    self.next_checkpoint_step = Some(now);
                } else {
                    let task = HousekeepingTask::PeriodicTask(schedule.task, directory);
                    threads.housekeeper.submit_once(&self.dispatch, task);
                }
            }
        }
        if is_due(self.next_checkpoint_step) {
            self.step_checkpoints();
            self.next_checkpoint_step =
                (!self.checkpoints.is_empty()).then(|| now + checkpoints::STEP);
        }
    }

    fn step_checkpoints(&self) {
        for (directory, round) in &self.checkpoints {
            if let Some(threads) = self.dispatch.disks.of(*directory) {
                let task = HousekeepingTask::Checkpoint(Arc::clone(round));
                threads.housekeeper.submit_once(&self.dispatch, task);
            }
        }
    }

    /// Asks the housekeepers to write the new index entries of the partitions that have waited longest.
    fn write_indexes(&mut self) {
        let mut by_directory = BTreeMap::<Uuid, Partitions>::new();
        let count = self.index_writes.len().min(MAX_INDEX_WRITES);
        for partition in self
            .index_writes
            .drain(..count)
            .filter_map(|it| it.upgrade())
        {
            let directory = partition.directory();
            by_directory.entry(directory).or_default().0.push(partition);
        }
        for (directory, partitions) in by_directory {
            if let Some(threads) = self.dispatch.disks.of(directory) {
                let task = HousekeepingTask::WriteIndexEntries(partitions);
                threads.housekeeper.submit(&self.dispatch, task);
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn tasks_are_scheduled_by_their_settings() {
        use PeriodicTask::{CheckpointOffsets, ExpireProducers, RemoveDeleted};
        for (key, task) in [
            (
                "replica.high.watermark.checkpoint.interval.ms",
                CheckpointOffsets,
            ),
            (
                "log.flush.start.offset.checkpoint.interval.ms",
                CheckpointOffsets,
            ),
            ("producer.id.expiration.check.interval.ms", ExpireProducers),
            ("log.segment.delete.delay.ms", RemoveDeleted),
        ] {
            let sources = ottla_config::Sources {
                overrides: vec![(key.to_owned(), "1234".to_owned())],
                default_log_dir: "/data".to_owned(),
                ..Default::default()
            };
            let config = sources.load().unwrap().config;
            let schedules = schedules(&config, Mono(0));
            let schedule = schedules.iter().find(|it| it.task == task).unwrap();
            assert_eq!(schedule.next, Mono::from_ms(1234), "{key}");
        }
    }
}

//! The log cleaner: threads that compact logs.
//!
//! Each thread repeatedly compacts the log with the highest dirty ratio that no other thread is compacting. If no
//! log is dirty enough, it waits for `log.cleaner.backoff.ms`. All threads together stay below
//! `log.cleaner.io.max.bytes.per.second`. Between compactions, they heal the logs that have surplus empty batches.

use std::{sync::Arc, time::Duration};

use crossbeam_channel::{Receiver, RecvTimeoutError};
use ottla_config::BrokerConfig;
use ottla_node::{CleaningFault, CleaningJob, Node, Partition};
use ottla_storage::{
    OffsetMap,
    broker::{CleanError, Cleaned},
};
use ottla_types::{Saturate, text::by_count};
use tracing::{error, info, warn};

use super::{Threads, dispatch::Dispatch, rate::Rate};
use crate::{
    clock::Clock,
    entropy,
    error::{StartError, with_causes},
};

/// The time after which healing gives way to compaction.
const HEALING_TURN: Duration = Duration::from_secs(1);
/// The most bytes per second for the healing of one thread. Nobody has asked for it, and the cleaner has no limit by default.
const HEALING_RATE: f64 = 32.0 * 1024.0 * 1024.0;

/// Starts the threads, and one more that restarts them when the settings change. A log whose compaction is interrupted
/// remains as it was.
pub(crate) fn start(
    node: &Arc<Node>,
    clock: Clock,
    dispatch: &Dispatch,
) -> Result<Threads, StartError> {
    let is_enabled = node.config().logs.cleaner_enable;
    Threads::start(
        "log-cleaners",
        i32::from(is_enabled),
        &dispatch.failed,
        |_, stopped| {
            let pool = CleanerPool {
                node: Arc::clone(node),
                clock,
                dispatch: dispatch.clone(),
                rate: Arc::default(),
                stopped,
            };
            let settings = CleanerSettings::of(&node.config());
            let threads = pool.start(settings)?;
            Ok(move || pool.run(settings, threads))
        },
    )
}

/// The settings with which the threads are started.
#[derive(Clone, Copy, Debug, PartialEq)]
struct CleanerSettings {
    threads: i32,
    /// Memory of each thread for the map from keys to offsets.
    map_bytes: usize,
    load_factor: f64,
}

impl CleanerSettings {
    fn of(config: &BrokerConfig) -> Self {
        let logs = &config.logs;
        let threads = logs.cleaner_threads.max(0);
        let map_bytes = logs.cleaner_dedupe_buffer_bytes / i64::from(threads.max(1));
        Self {
            threads,
            map_bytes: map_bytes.min(i32::MAX.into()).saturate(),
            load_factor: logs.cleaner_io_buffer_load_factor,
        }
    }
}

/// Starts and restarts the threads.
struct CleanerPool {
    node: Arc<Node>,
    clock: Clock,
    dispatch: Dispatch,
    rate: Arc<Rate>,
    stopped: Receiver<()>,
}

impl CleanerPool {
    fn start(&self, settings: CleanerSettings) -> Result<Threads, StartError> {
        Threads::start(
            "log-cleaner",
            settings.threads,
            &self.dispatch.failed,
            |index, stopped| {
                let seed = entropy::number()?;
                let thread = CleanerThread {
                    index,
                    node: Arc::clone(&self.node),
                    clock: self.clock,
                    dispatch: self.dispatch.clone(),
                    stopped,
                    rate: Arc::clone(&self.rate),
                    // The map allocates its memory when it is used first.
                    map: OffsetMap::new(settings.map_bytes, settings.load_factor, seed),
                };
                let metrics = self.dispatch.metrics.clone();
                Ok(move || {
                    metrics.threads().dead_cleaners.watch(|| thread.run());
                    metrics.threads().cleaned(index, Duration::ZERO);
                })
            },
        )
    }

    /// Restarts the threads whenever their settings have changed, until the log cleaner is stopped.
    fn run(self, mut settings: CleanerSettings, mut threads: Threads) {
        loop {
            let config = self.node.config();
            let wanted = CleanerSettings::of(&config);
            if wanted != settings {
                threads.stop();
                threads = match self.start(wanted) {
                    Ok(started) => started,
                    Err(error) => {
                        error!("The log cleaner cannot be started: {}", with_causes(&error));
                        return;
                    }
                };
                settings = wanted;
                info!(
                    "Restarted the log cleaner with {} threads and {:.1} MB for the keys of each",
                    settings.threads,
                    megabytes(settings.map_bytes.saturate()),
                );
            }
            let backoff = config.logs.cleaner_backoff_ms.saturate();
            if !wait(&self.stopped, Duration::from_millis(backoff)) {
                threads.stop();
                return;
            }
        }
    }
}

struct CleanerThread {
    index: i32,
    node: Arc<Node>,
    clock: Clock,
    dispatch: Dispatch,
    stopped: Receiver<()>,
    rate: Arc<Rate>,
    map: OffsetMap,
}

impl CleanerThread {
    fn run(mut self) {
        loop {
            let was_cleaned = self.clean_one();
            let backoff = match self.heal_some() || was_cleaned {
                true => 0,
                false => self.node.config().logs.cleaner_backoff_ms,
            };
            if !wait(&self.stopped, Duration::from_millis(backoff.saturate())) {
                return;
            }
        }
    }

    fn clean_one(&mut self) -> bool {
        let mut faults = Vec::new();
        let job = self.node.take_filthiest(self.clock.now(), &mut faults);
        self.dispatch
            .metrics
            .threads()
            .cleaner_ran(self.clock.mono());
        for (partition, fault) in faults {
            warn!(
                "{} cannot be cleaned until the next start: {}",
                partition.name(),
                with_causes(&fault)
            );
        }
        let Some(job) = job else {
            return false;
        };
        let begun = self.clock.mono();
        let mut pace = |bytes| pace(&self.node, self.clock, &self.rate, &self.stopped, bytes);
        match self
            .node
            .clean(self.clock.now(), &job, &mut self.map, &mut pace)
        {
            Ok(cleaned) => {
                let took = self.clock.mono().since(begun);
                self.dispatch.metrics.threads().cleaned(self.index, took);
                self.report(&job, &cleaned, took);
                true
            }
            Err(fault) => {
                self.failed(&job.partition, &fault);
                false
            }
        }
    }

    /// Heals logs for about [`HEALING_TURN`]. Returns whether there may be more.
    fn heal_some(&self) -> bool {
        let begun = self.clock.mono();
        let (own_rate, own_limit) = (Rate::default(), || (self.clock.mono(), HEALING_RATE));
        let mut pace = |bytes| {
            pace(&self.node, self.clock, &self.rate, &self.stopped, bytes)
                && own_rate.pace(bytes, own_limit, |pause| wait(&self.stopped, pause))
        };
        for partition in self.node.unhealed() {
            if !wait(&self.stopped, Duration::ZERO) {
                break;
            }
            match self.node.heal(self.clock.now(), &partition, &mut pace) {
                Ok(0) => {}
                Ok(count) => info!(
                    "Removed {count} empty {} from {}",
                    by_count(count, "batch", "batches"),
                    partition.name()
                ),
                Err(fault) => {
                    self.failed(&partition, &fault);
                    continue;
                }
            }
            if self.clock.mono().since(begun) >= HEALING_TURN {
                return true;
            }
        }
        false
    }

    fn report(&self, job: &CleaningJob, cleaned: &Cleaned, duration: Duration) {
        let (before, after) = (megabytes(cleaned.bytes_read), megabytes(cleaned.bytes_kept));
        info!(
            "Log cleaner thread {} cleaned log {} (dirty section = [{}, {}]): \
             {before:.1} MB of log processed in {:.1} seconds ({:.1} MB/sec), \
             buffer utilization {:.1}%, \
             {} messages before, {} messages in {after:.1} MB after",
            self.index,
            job.partition.name(),
            job.dirty.first_dirty,
            cleaned.end,
            duration.as_secs_f64(),
            before / duration.as_secs_f64().max(0.001),
            cleaned.map_utilization * 100.0,
            cleaned.records_read,
            cleaned.records_kept,
        );
        if cleaned.records_without_key > 0 {
            warn!(
                "Found {} invalid messages during compaction of {}.",
                cleaned.records_without_key,
                job.partition.name()
            );
        }
    }

    fn failed(&self, partition: &Arc<Partition>, fault: &CleaningFault) {
        let name = partition.name();
        match fault {
            CleaningFault::Log(CleanError::Interrupted) => {}
            fault if fault.is_passing() => warn!("{name} was not cleaned: {}", with_causes(fault)),
            fault => error!(
                "{name} cannot be cleaned until the next start: {}",
                with_causes(fault)
            ),
        }
        let mut out = Vec::new();
        self.node.log_failed(partition, &mut out);
        self.dispatch.carry_out(out);
    }
}

/// Waits until the limit of the rate allows `bytes` more. Returns `false` if the thread must stop.
fn pace(node: &Node, clock: Clock, rate: &Rate, stopped: &Receiver<()>, bytes: u64) -> bool {
    let read = || {
        (
            clock.mono(),
            node.config().logs.cleaner_io_max_bytes_per_second,
        )
    };
    rate.pace(bytes, read, |pause| wait(stopped, pause))
}

/// Sleeps for `pause`. Returns `false` if the thread must stop.
fn wait(stopped: &Receiver<()>, pause: Duration) -> bool {
    stopped.recv_timeout(pause) == Err(RecvTimeoutError::Timeout)
}

#[expect(clippy::cast_precision_loss, reason = "for a log message")]
fn megabytes(bytes: u64) -> f64 {
    bytes as f64 / f64::from(1 << 20)
}

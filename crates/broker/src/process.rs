//! The metrics of the process and of its machine.

use std::{collections::VecDeque, time::Duration};

use ottla_config::Roles;
use ottla_metrics::{Scrape, catalog::process};
use ottla_storage::broker::OpenFiles;
use ottla_types::{Mono, Saturate};
use parking_lot::Mutex;
use rustix::{
    process::{Resource, getrlimit},
    time::{ClockId, clock_gettime},
};

use crate::{
    clock::Clock,
    platform::{
        self,
        procfs::{self, MachineTicks, Status},
        run_queue,
    },
};

/// The period of the ratios.
const WINDOW: Duration = Duration::from_secs(60);
/// The least time between two samples that are kept.
const SAMPLE_DISTANCE: Duration = Duration::from_secs(1);

/// Measures the process at each scrape, and keeps the samples that rates need.
#[derive(Debug)]
pub(crate) struct ProcessMetrics {
    clock: Clock,
    roles: Roles,
    processors: u32,
    /// In milliseconds since 1970.
    started: i64,
    state: Mutex<State>,
}

#[derive(Debug)]
struct State {
    /// The samples of the window, after the newest one that is older.
    samples: VecDeque<Sample>,
    /// The sample of the last scrape.
    last: Sample,
    peak_threads: u64,
}

#[derive(Clone, Copy, Debug)]
struct Sample {
    time: Mono,
    cpu: Duration,
    /// The time for which threads for connections have waited for a processor.
    waited: Duration,
    /// The time per processor without work. [`State::advance`] sets it.
    idle: Duration,
    machine: Option<MachineTicks>,
}

impl Sample {
    fn take(clock: Clock) -> Self {
        let cpu = clock_gettime(ClockId::ProcessCPUTime);
        Self {
            time: clock.mono(),
            cpu: Duration::new(cpu.tv_sec.saturate(), cpu.tv_nsec.saturate()),
            waited: run_queue::total(),
            idle: Duration::ZERO,
            machine: procfs::machine_ticks(),
        }
    }

    /// The time per processor since `earlier` in which the process has neither run nor waited for its turn.
    fn idle_since(&self, earlier: &Self, processors: u32) -> Duration {
        let busy =
            (self.cpu + self.waited).saturating_sub(earlier.cpu + earlier.waited) / processors;
        self.time.since(earlier.time).saturating_sub(busy)
    }
}

impl State {
    fn new(first: Sample) -> Self {
        Self {
            samples: [first].into(),
            last: first,
            peak_threads: 0,
        }
    }

    /// Completes and adds a sample, and returns the one at the start of its window.
    fn advance(&mut self, now: &mut Sample, processors: u32) -> Sample {
        // Many waiting threads make up for no idle time before or after their interval.
        now.idle = self.last.idle + now.idle_since(&self.last, processors);
        self.last = *now;
        let now = *now;
        let is_old = |sample: &Sample| now.time.since(sample.time) >= WINDOW;
        while self.samples.get(1).is_some_and(is_old) {
            self.samples.pop_front();
        }
        let last = self.samples.back();
        if last.is_none_or(|it| now.time.since(it.time) >= SAMPLE_DISTANCE) {
            self.samples.push_back(now);
        }
        self.samples.front().copied().unwrap_or(now)
    }
}

impl ProcessMetrics {
    pub(crate) fn new(clock: Clock, roles: Roles) -> Self {
        let first = Sample::take(clock);
        let age: i64 = procfs::age().unwrap_or_default().as_millis().saturate();
        let processors = std::thread::available_parallelism().map_or(1, usize::from);
        Self {
            clock,
            roles,
            processors: processors.saturate(),
            started: clock.now().wall.0 - age,
            state: Mutex::new(State::new(first)),
        }
    }

    fn disks(&self, scrape: &mut Scrape) {
        let metrics = [
            (
                "read_bytes:",
                &process::BROKER_DISK_READ,
                &process::CONTROLLER_DISK_READ,
            ),
            (
                "write_bytes:",
                &process::BROKER_DISK_WRITTEN,
                &process::CONTROLLER_DISK_WRITTEN,
            ),
            (
                "rchar:",
                &process::BROKER_DISK_RCHAR,
                &process::CONTROLLER_DISK_RCHAR,
            ),
            (
                "wchar:",
                &process::BROKER_DISK_WCHAR,
                &process::CONTROLLER_DISK_WCHAR,
            ),
            (
                "syscr:",
                &process::BROKER_DISK_SYSCR,
                &process::CONTROLLER_DISK_SYSCR,
            ),
            (
                "syscw:",
                &process::BROKER_DISK_SYSCW,
                &process::CONTROLLER_DISK_SYSCW,
            ),
            (
                "cancelled_write_bytes:",
                &process::BROKER_DISK_CANCELLED,
                &process::CONTROLLER_DISK_CANCELLED,
            ),
        ];
        let values = procfs::io(metrics.map(|(name, ..)| name));
        for ((_, of_broker, of_controller), value) in metrics.into_iter().zip(values) {
            if let Some(value) = value.filter(|_| self.roles.broker) {
                scrape.set(of_broker, value);
            }
            if let Some(value) = value.filter(|_| self.roles.controller) {
                scrape.set(of_controller, value);
            }
        }
    }

    /// Adds the metrics to `scrape`. Reads files of the kernel.
    pub(crate) fn collect(&self, scrape: &mut Scrape) {
        self.processors(scrape);
        if let Some(status) = procfs::status() {
            self.memory_and_threads(scrape, &status);
        }
        if let Some([one, five, fifteen]) = procfs::load_averages() {
            scrape.set(&process::LOAD_1M, one);
            scrape.set(&process::LOAD_5M, five);
            scrape.set(&process::LOAD_15M, fifteen);
        }
        self.disks(scrape);
        if let Some(open) = procfs::open_descriptors() {
            scrape.set(&process::OPEN_FDS, open);
        }
        let limit = getrlimit(Resource::Nofile).current;
        scrape.set(&process::MAX_FDS, limit.unwrap_or(u64::MAX));
        let files = OpenFiles::of_process();
        scrape.set(&process::LOG_FILES, files.count());
        scrape.set(&process::MAX_LOG_FILES, files.limit());
        let evictions = files.evictions();
        scrape.add(&process::EVICTED_LOG_FILES, &["synced"], evictions.synced);
        scrape.add(
            &process::EVICTED_LOG_FILES,
            &["unsynced"],
            evictions.unsynced,
        );
        let build = [env!("CARGO_PKG_VERSION"), ottla_metrics::build::commit()];
        scrape.add(&process::BUILD_INFO, &build, 1);
        scrape.set(&process::START_SECONDS, self.started as f64 / 1000.0);
        scrape.set(&process::START_MILLIS, self.started);
        scrape.set(
            &process::UPTIME_MILLIS,
            self.clock.now().wall.0 - self.started,
        );
        scrape.add(&process::GARBAGE_COLLECTIONS, &["none"], 0);
        scrape.set(&process::JVM_ONLY, 0);
    }

    fn processors(&self, scrape: &mut Scrape) {
        let mut state = self.state.lock();
        let mut now = Sample::take(self.clock);
        let earlier = state.advance(&mut now, self.processors);
        let nanos = |time: Duration| -> u64 { time.as_nanos().saturate() };
        scrape.set(&process::IDLE_NANOS, nanos(now.idle));
        scrape.set(&process::CPU_SECONDS, now.cpu.as_secs_f64());
        scrape.set(&process::CPU_NANOS, nanos(now.cpu));
        let elapsed = now.time.since(earlier.time).max(Duration::from_nanos(1));
        let idle = now.idle.saturating_sub(earlier.idle);
        scrape.set(&process::IDLE_RATIO, idle.div_duration_f64(elapsed));
        if let Some((now, earlier)) = now.machine.zip(earlier.machine) {
            scrape.set(&process::MACHINE_CPU_RATIO, now.busy_share_since(earlier));
        }
    }

    fn memory_and_threads(&self, scrape: &mut Scrape, status: &Status) {
        let mapped = status.resident.saturating_sub(status.anonymous);
        scrape.set(&process::RESIDENT_BYTES, status.resident);
        scrape.set(&process::HEAP_USED, status.anonymous);
        scrape.set(&process::NON_HEAP_USED, mapped);
        scrape.add(&process::MEMORY_USED, &["heap"], status.anonymous);
        scrape.add(&process::MEMORY_USED, &["nonheap"], mapped);
        let limits = [platform::memory_limit(), procfs::machine_memory()];
        if let Some(limit) = limits.into_iter().flatten().min() {
            scrape.set(&process::MEMORY_LIMIT, limit);
            scrape.add(&process::MEMORY_MAX, &["heap"], limit);
            scrape.add(&process::MEMORY_MAX, &["nonheap"], limit);
        }
        let mut state = self.state.lock();
        state.peak_threads = state.peak_threads.max(status.threads);
        scrape.set(&process::THREADS, status.threads);
        scrape.add(&process::THREADS_BY_STATE, &["RUNNABLE"], status.threads);
        scrape.set(&process::THREADS_PEAK, state.peak_threads);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The idle seconds in the window of each scrape, for two processors. `load` gives the milliseconds of running and
    /// of waiting in each second.
    fn idle_seconds(load: fn(u64) -> (u64, u64)) -> Vec<u64> {
        let at = |second: u64| Sample {
            time: Mono(0) + Duration::from_secs(second),
            cpu: Duration::from_millis((0..second).map(|it| load(it).0).sum()),
            waited: Duration::from_millis((0..second).map(|it| load(it).1).sum()),
            idle: Duration::ZERO,
            machine: None,
        };
        let mut state = State::new(at(0));
        let scrapes = (0..=200).step_by(20).map(|second| {
            let mut now = at(second);
            let earlier = state.advance(&mut now, 2);
            assert!(state.samples.len() <= 4);
            (now.idle - earlier.idle).as_secs()
        });
        scrapes.collect()
    }

    #[test]
    fn idleness_covers_the_last_minute() {
        let idle = idle_seconds(|second| (if second < 100 { 2000 } else { 500 }, 0));
        assert_eq!(idle, [0, 0, 0, 0, 0, 0, 15, 30, 45, 45, 45]);
    }

    #[test]
    fn a_starved_process_is_not_idle() {
        let idle = idle_seconds(|second| {
            if second < 100 {
                (200, 12_000)
            } else {
                (500, 0)
            }
        });
        assert_eq!(idle, [0, 0, 0, 0, 0, 0, 15, 30, 45, 45, 45]);
    }
}

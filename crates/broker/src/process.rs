//! The metrics of the process and of its machine.

use std::{collections::VecDeque, time::Duration};

use ottla_config::Roles;
use ottla_metrics::{Scrape, catalog::process};
use ottla_storage::fs::OpenFiles;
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
    first: Sample,
    /// In milliseconds since 1970.
    started: i64,
    state: Mutex<State>,
}

#[derive(Debug, Default)]
struct State {
    /// The samples of the window, after the newest one that is older.
    samples: VecDeque<Sample>,
    peak_threads: u64,
    idle: Duration,
}

#[derive(Clone, Copy, Debug)]
struct Sample {
    time: Mono,
    cpu: Duration,
    machine: Option<MachineTicks>,
}

impl Sample {
    fn take(clock: Clock) -> Self {
        let cpu = clock_gettime(ClockId::ProcessCPUTime);
        Self {
            time: clock.mono(),
            cpu: Duration::new(cpu.tv_sec.saturate(), cpu.tv_nsec.saturate()),
            machine: procfs::machine_ticks(),
        }
    }

    /// The time per processor that the process has left unused since `earlier`.
    fn idle_since(&self, earlier: &Self, processors: u32) -> Duration {
        let busy = self.cpu.saturating_sub(earlier.cpu) / processors;
        self.time.since(earlier.time).saturating_sub(busy)
    }
}

impl State {
    /// Adds a sample, and returns the one at the start of its window.
    fn advance(&mut self, now: Sample) -> Sample {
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
            first,
            started: clock.now().wall.0 - age,
            state: Mutex::new(State {
                samples: [first].into(),
                ..State::default()
            }),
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
        let now = Sample::take(self.clock);
        let earlier = state.advance(now);
        // A counter must not fall, even if the process has used more than its quota for a moment.
        state.idle = state.idle.max(now.idle_since(&self.first, self.processors));
        let nanos = |time: Duration| -> u64 { time.as_nanos().saturate() };
        scrape.set(&process::IDLE_NANOS, nanos(state.idle));
        scrape.set(&process::CPU_SECONDS, now.cpu.as_secs_f64());
        scrape.set(&process::CPU_NANOS, nanos(now.cpu));
        let elapsed = now.time.since(earlier.time).max(Duration::from_nanos(1));
        let idle = now.idle_since(&earlier, self.processors);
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

    #[test]
    fn idleness_covers_the_last_minute() {
        // Both processors are busy for 100 seconds, and then one half of one.
        let at = |second: u64| Sample {
            time: Mono(0) + Duration::from_secs(second),
            cpu: Duration::from_millis(second.min(100) * 2000 + second.saturating_sub(100) * 500),
            machine: None,
        };
        let mut state = State::default();
        let mut idle_seconds = Vec::new();
        for second in (0..=200).step_by(20) {
            let earlier = state.advance(at(second));
            idle_seconds.push(at(second).idle_since(&earlier, 2).as_secs());
        }
        assert_eq!(idle_seconds, [0, 0, 0, 0, 0, 0, 15, 30, 45, 45, 45]);
        assert_eq!(state.samples.len(), 4);
    }
}

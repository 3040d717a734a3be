//! The figures of a run, and the lines that report them.

use std::sync::{Mutex, MutexGuard, PoisonError};

use indicatif::ProgressBar;
use ottla_client::{ClientError, RecordMetadata};

use crate::{
    io::{Io, Sink},
    java::{decimal::fixed, exception::Exception},
    print::{progress, report},
    shared::perf::{
        Volume, latencies::Latencies, metrics::Metrics, sending::Observer, stopwatch::Stopwatch,
    },
};

/// A record that was passed to the producer.
#[derive(Clone, Copy, Debug)]
pub(super) struct Sent {
    pub(super) millis: u64,
    pub(super) bytes: u64,
    /// Whether it was sent after the warmup.
    pub(super) is_steady: bool,
}

/// Collects the results of records, and prints a line after each reporting interval.
pub(super) struct Results {
    stopwatch: Stopwatch,
    interval_ms: u64,
    out: Sink,
    err: Sink,
    bar: ProgressBar,
    state: Mutex<State>,
}

struct State {
    all: Phase,
    steady: Option<Phase>,
    failed: u64,
}

impl Results {
    pub(super) fn new(
        stopwatch: Stopwatch,
        records: u64,
        interval_ms: u64,
        io: &Io,
    ) -> Result<Self, Exception> {
        Ok(Self {
            stopwatch,
            interval_ms,
            out: io.out.clone(),
            err: io.err.clone(),
            bar: progress::count(&io.err, records, "records"),
            state: Mutex::new(State {
                all: Phase::starting_at(0)?,
                steady: None,
                failed: 0,
            }),
        })
    }

    fn lock(&self) -> MutexGuard<'_, State> {
        self.state.lock().unwrap_or_else(PoisonError::into_inner)
    }

    pub(super) fn start_steady_state(&self, millis: u64) -> Result<(), Exception> {
        self.lock().steady = Some(Phase::starting_at(millis)?);
        Ok(())
    }

    pub(super) fn clear_progress(&self) {
        self.bar.finish_and_clear();
    }

    pub(super) fn print_summaries(&self) {
        let (state, now) = (self.lock(), self.stopwatch.millis());
        self.out.line(state.all.summary("", now));
        if let Some(steady) = &state.steady {
            self.out.line(steady.summary(" steady state", now));
        }
    }

    pub(super) fn print_metrics(&self, client_id: &str) {
        let (state, now) = (self.lock(), self.stopwatch.millis());
        let mut metrics = Metrics::new(client_id);
        let written = state.all.total.volume.records;
        metrics.meter("producer-metrics:record-send", written, now);
        metrics.meter("producer-metrics:record-error", state.failed, now);
        metrics.print(&self.out);
    }

    fn written(&self, records: &[Sent]) {
        let now = self.stopwatch.millis();
        let State { all, steady, .. } = &mut *self.lock();
        let alike = |a: &Sent, b: &Sent| a.millis == b.millis && a.is_steady == b.is_steady;
        for group in records.chunk_by(alike) {
            let Some(first) = group.first() else { continue };
            let volume = Volume {
                records: group.len() as u64,
                bytes: group.iter().map(|sent| sent.bytes).sum(),
            };
            let latency = now - first.millis;
            all.add(volume, latency);
            if let Some(steady) = steady.as_mut().filter(|_| first.is_steady) {
                steady.add(volume, latency);
            }
        }
        let is_steady = steady.is_some();
        let Phase { window, total, .. } = steady.as_mut().unwrap_or(all);
        if now - window.start >= self.interval_ms && window.volume.records > 0 {
            self.bar.suspend(|| {
                if is_steady && window.volume.records == total.volume.records {
                    self.out.line("In steady state.");
                }
                self.out.line(window.line(now));
            });
            *window = Period::starting_at(now);
        }
    }
}

impl Observer for Results {
    type Label = Sent;

    fn observe(&self, records: &[Sent], result: Result<RecordMetadata, ClientError>) {
        self.bar.inc(records.len() as u64);
        match result {
            Ok(_) => self.written(records),
            Err(error) => {
                self.lock().failed += records.len() as u64;
                let line = report::failed_part(&self.err, &error.into()) + "\n";
                let lines = line.repeat(records.len());
                self.bar.suspend(|| self.err.text(lines));
            }
        }
    }
}

/// The whole run, or its steady state.
struct Phase {
    total: Period,
    /// The current reporting interval.
    window: Period,
    latencies: Latencies,
}

impl Phase {
    fn starting_at(millis: u64) -> Result<Self, Exception> {
        Ok(Self {
            total: Period::starting_at(millis),
            window: Period::starting_at(millis),
            latencies: Latencies::new()?,
        })
    }

    fn add(&mut self, volume: Volume, latency: u64) {
        self.total.add(volume, latency);
        self.window.add(volume, latency);
        self.latencies.record(latency, volume.records);
    }

    fn summary(&self, kind: &str, now: u64) -> String {
        let [p50, p95, p99, p999] = [500, 950, 990, 999].map(|it| self.latencies.percentile(it));
        format!(
            "{}{kind} records sent, {}, {p50} ms 50th, {p95} ms 95th, {p99} ms 99th, {p999} ms 99.9th.",
            self.total.volume.records,
            self.total.figures(now, 6, 2),
        )
    }
}

/// The records that were written since `start`.
#[derive(Default)]
struct Period {
    start: u64,
    volume: Volume,
    total_latency: u128,
    max_latency: u64,
}

impl Period {
    fn starting_at(start: u64) -> Self {
        Self {
            start,
            ..Self::default()
        }
    }

    fn add(&mut self, volume: Volume, latency: u64) {
        self.volume.add(volume);
        self.total_latency += u128::from(latency) * u128::from(volume.records);
        self.max_latency = self.max_latency.max(latency);
    }

    fn line(&self, now: u64) -> String {
        let figures = self.figures(now, 1, 1);
        format!("{} records sent, {figures}.", self.volume.records)
    }

    fn figures(&self, now: u64, rate_digits: usize, latency_digits: usize) -> String {
        let millis = now - self.start;
        let average = self.total_latency as f64 / self.volume.records as f64;
        format!(
            "{} records/sec ({} MB/sec), {} ms avg latency, {} ms max latency",
            fixed(self.volume.records_per_second(millis), rate_digits),
            fixed(self.volume.megabytes_per_second(millis), 2),
            fixed(average, latency_digits),
            fixed(self.max_latency as f64, latency_digits),
        )
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn figures_are_those_of_the_added_records() {
        let mut phase = Phase::starting_at(1000).expect("valid");
        let volume = |records| Volume {
            records,
            bytes: records << 18,
        };
        phase.add(volume(3), 2);
        phase.add(volume(1), 11);
        assert_eq!(
            phase.window.line(3000),
            "4 records sent, 2.0 records/sec (0.50 MB/sec), 4.3 ms avg latency, 11.0 ms max latency."
        );
        assert_eq!(
            phase.summary("", 2000),
            "4 records sent, 4.000000 records/sec (1.00 MB/sec), 4.25 ms avg latency, 11.00 ms max latency, 2 ms 50th, 11 ms 95th, 11 ms 99th, 11 ms 99.9th."
        );
    }
}

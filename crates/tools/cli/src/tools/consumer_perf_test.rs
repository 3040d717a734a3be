//! `kafka-consumer-perf-test`: measures the throughput of a consumer.

mod options;

use std::{ffi::OsString, ops::ControlFlow};

use indicatif::ProgressBar;
use ottla_client::{
    ClientError, Consumer, ConsumerEvent, Decompressor, PartitionBatches, Subscription,
};

use crate::{
    args::{options::Parsed, syntax::Syntax},
    io::{Io, Sink, lossy},
    java::{decimal::fixed, exception::Exception},
    print::{progress, report},
    properties::{
        consumer::{ConsumerSettings, random_group},
        support::{self, Client},
    },
    shared::{
        perf::{
            self, Volume,
            consuming::{self, POLL_LIMIT, Plan, volume_of},
            metrics::Metrics,
            stopwatch::Stopwatch,
        },
        runtime::{self, Signals},
        subscription,
    },
};
use options::USAGE;

pub(crate) const SYNTAX: Syntax = Syntax::Jopt(&USAGE);

/// Runs the tool; the result is the exit code.
pub(crate) fn run(arguments: Vec<OsString>, io: Io) -> i32 {
    let parsed = match parse(&lossy(arguments), &io) {
        Ok(parsed) => parsed,
        Err(code) => return code,
    };
    if !parsed.has("hide-header") {
        let first = if parsed.has("show-detailed-stats") {
            "time, threadId"
        } else {
            "start.time, end.time"
        };
        io.out.line(format_args!(
            "{first}, data.consumed.in.MB, MB.sec, data.consumed.in.nMsg, nMsg.sec, rebalance.time.ms, fetch.time.ms, fetch.MB.sec, fetch.nMsg.sec"
        ));
    }
    runtime::run_with_signals(&io, async |signals| {
        let result = measure(&parsed, signals, &io).await;
        result.unwrap_or_else(|exception| report::trace(&io, &exception))
    })
}

fn parse(arguments: &[String], io: &Io) -> Result<Parsed, i32> {
    let parsed = perf::parse(&USAGE, arguments, io)?;
    USAGE.require(&parsed, &["bootstrap-server"], &io.err)?;
    consuming::require_one(&USAGE, &parsed, ["topic", "include"], &io.err)?;
    consuming::check(&USAGE, &parsed, io)?;
    Ok(parsed)
}

fn settings(parsed: &Parsed, err: &Sink) -> Result<ConsumerSettings, Exception> {
    let group = parsed.value("group")?.filter(|_| parsed.has("group"));
    let group = group.map_or_else(|| random_group("perf-consumer"), str::to_owned);
    let mut properties = consuming::properties(parsed, &group, "max.partition.fetch.bytes", err)?;
    let reset = if parsed.has("from-latest") {
        "latest"
    } else {
        "earliest"
    };
    let key = "auto.offset.reset";
    support::set_from_option(&mut properties, key, "from-latest", reset, err)?;
    if properties.get("client.id").is_none() {
        properties.set("client.id", "perf-consumer-client");
    }
    let settings = ConsumerSettings::of(&properties, err)?;
    support::check_all(&[Client::Consumer], &["max.poll.records"], &properties, err)?;
    Ok(settings)
}

async fn measure(parsed: &Parsed, mut signals: Signals, io: &Io) -> Result<i32, Exception> {
    let settings = settings(parsed, &io.err)?;
    let plan = Plan::of(parsed)?;
    let mut consumer = settings.open()?;
    consumer.subscribe(match parsed.value("include")? {
        Some(pattern) => subscription::pattern_subscription(pattern)?,
        None => Subscription::Topics(parsed.value("topic")?.map(Into::into).into_iter().collect()),
    });
    let mut run = Run {
        bar: progress::count(&io.err, plan.records, "records"),
        plan,
        max_poll_records: settings.max_poll_records,
        stopwatch: Stopwatch::start(),
        out: &io.out,
        decompressor: Decompressor::new(),
        total: Totals::default(),
        rebalances: 0,
    };
    let result = tokio::select! {
        result = run.consume(&mut consumer) => result.map(|()| 0),
        code = signals.next() => Ok(code),
    };
    run.bar.finish_and_clear();
    if matches!(result, Ok(0)) {
        run.print_results();
        if parsed.has("print-metrics") {
            run.print_metrics(&settings.client_id, &consumer);
        }
    }
    tokio::select! {
        () = consumer.close() => Ok(result?),
        code = signals.next() => Ok(code),
    }
}

/// The totals at one time of a run.
#[derive(Clone, Copy, Debug, Default)]
struct Totals {
    millis: u64,
    read: Volume,
    /// The time that the consumer has waited for its group without any partitions.
    join_millis: u64,
}

struct Run<'a> {
    plan: Plan,
    max_poll_records: usize,
    stopwatch: Stopwatch,
    out: &'a Sink,
    bar: ProgressBar,
    decompressor: Decompressor,
    total: Totals,
    rebalances: u64,
}

impl Run<'_> {
    async fn consume(&mut self, consumer: &mut Consumer) -> Result<(), ClientError> {
        let (mut active_at, mut reported) = (0, self.total);
        let (mut owned, mut unassigned_at) = (0usize, 0);
        while self
            .plan
            .continues(self.total.read.records, self.total.millis - active_at)
        {
            let event = consumer.poll_event(POLL_LIMIT).await?;
            let now = self.stopwatch.millis();
            self.total.millis = now;
            match event {
                ConsumerEvent::Records(fetched) if !fetched.is_empty() => {
                    active_at = now;
                    self.count(&fetched, consumer)?;
                    self.bar.set_position(self.total.read.records);
                    if self.plan.is_detailed && now - reported.millis >= self.plan.interval_ms {
                        let date = self.plan.date(&self.stopwatch, now);
                        let line = format!("{date}, 0, {}", figures(self.total, reported));
                        self.bar.suspend(|| self.out.line(line));
                        reported = self.total;
                    }
                }
                ConsumerEvent::Assigned(partitions) => {
                    if owned == 0 {
                        self.total.join_millis += now - unassigned_at;
                    }
                    owned += partitions.len();
                    unassigned_at = now;
                    self.rebalances += 1;
                }
                ConsumerEvent::Revoking(partitions) | ConsumerEvent::Lost(partitions) => {
                    owned = owned.saturating_sub(partitions.len());
                    unassigned_at = now;
                }
                _ => {}
            }
        }
        self.total.millis = self.stopwatch.millis();
        Ok(())
    }

    /// Counts records in portions of `max.poll.records`. The consumer is moved back to the portions that are
    /// left when the run is complete, so that they are not committed.
    fn count(
        &mut self,
        fetched: &[PartitionBatches],
        consumer: &mut Consumer,
    ) -> Result<(), ClientError> {
        let read = &mut self.total.read;
        let missing = self.plan.records.saturating_sub(read.records);
        let portions = missing.next_multiple_of(self.max_poll_records as u64);
        let limit = read.records.saturating_add(portions);
        for batches in fetched {
            batches.for_each(&mut self.decompressor, |consumed| {
                if read.records == limit {
                    consumer.seek(batches.partition(), consumed.record.offset.0);
                    return ControlFlow::Break(());
                }
                read.add(volume_of(&consumed.record));
                ControlFlow::Continue(())
            })?;
        }
        Ok(())
    }

    fn print_results(&self) {
        self.plan.warn_if_short(self.total.read.records, self.out);
        if !self.plan.is_detailed {
            let [start, end] = [0, self.total.millis].map(|it| self.plan.date(&self.stopwatch, it));
            let figures = figures(self.total, Totals::default());
            self.out.line(format_args!("{start}, {end}, {figures}"));
        }
    }

    fn print_metrics(&self, client_id: &str, consumer: &Consumer) {
        let mut metrics = Metrics::new(client_id);
        let name = "consumer-fetch-manager-metrics:records-consumed";
        metrics.meter(name, self.total.read.records, self.total.millis);
        let name = "consumer-coordinator-metrics:assigned-partitions";
        metrics.value(name, consumer.assignment().count() as f64);
        let name = "consumer-coordinator-metrics:rebalance-total";
        metrics.value(name, self.rebalances as f64);
        metrics.print(self.out);
    }
}

/// The columns of a row after the times: the volume at `end`, and the rates since `start`.
fn figures(end: Totals, start: Totals) -> String {
    let (added, millis) = (end.read.since(start.read), end.millis - start.millis);
    let join_millis = end.join_millis - start.join_millis;
    let fetch_millis = millis.saturating_sub(join_millis);
    format!(
        "{}, {}, {}, {}, {join_millis}, {fetch_millis}, {}, {}",
        fixed(end.read.megabytes(), 4),
        fixed(added.megabytes_per_second(millis), 4),
        end.read.records,
        fixed(added.records_per_second(millis), 4),
        fixed(added.megabytes_per_second(fetch_millis), 4),
        fixed(added.records_per_second(fetch_millis), 4),
    )
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_fetch_rates_leave_out_the_time_of_rebalances() {
        let totals = |millis, records, join_millis| Totals {
            millis,
            read: Volume {
                records,
                bytes: records << 18,
            },
            join_millis,
        };
        assert_eq!(
            figures(totals(3000, 12, 1600), totals(1000, 4, 100)),
            "3.0000, 1.0000, 12, 4.0000, 1500, 500, 4.0000, 16.0000"
        );
    }
}

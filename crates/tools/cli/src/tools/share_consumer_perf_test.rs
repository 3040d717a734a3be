//! `kafka-share-consumer-perf-test`: measures the throughput of the members of a share group.

mod options;

use std::{cell::Cell, ffi::OsString, ops::ControlFlow};

use futures_util::future::{join_all, try_join_all};
use indicatif::ProgressBar;
use ottla_client::{ClientError, Decompressor, ShareConsumer};

use crate::{
    args::{options::Parsed, syntax::Syntax},
    io::{Io, Sink, lossy},
    java::{decimal::fixed, exception::Exception},
    print::{progress, report},
    properties::{
        share_consumer::{ShareSettings, log_failures},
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
    },
};
use options::USAGE;

/// The largest value of `--threads`. It is also the largest size that brokers allow for a share group.
const MAX_MEMBERS: i64 = 1000;

pub(crate) const SYNTAX: Syntax = Syntax::Jopt(&USAGE);

/// Runs the tool; the result is the exit code.
pub(crate) fn run(arguments: Vec<OsString>, io: Io) -> i32 {
    let parsed = match parse(&lossy(arguments), &io) {
        Ok(parsed) => parsed,
        Err(code) => return code,
    };
    if !parsed.has("hide-header") {
        io.out.line("start.time, end.time, data.consumed.in.MB, MB.sec, nMsg.sec, data.consumed.in.nMsg, fetch.time.ms");
    }
    runtime::run_with_signals(&io, async |signals| {
        let result = measure(&parsed, signals, &io).await;
        result.unwrap_or_else(|exception| report::trace(&io, &exception))
    })
}

fn parse(arguments: &[String], io: &Io) -> Result<Parsed, i32> {
    let parsed = perf::parse(&USAGE, arguments, io)?;
    USAGE.require(&parsed, &["topic", "bootstrap-server"], &io.err)?;
    consuming::check(&USAGE, &parsed, io)?;
    Ok(parsed)
}

/// A share consumer, with the records that it has read.
struct Member {
    /// Its number in reports, from 1.
    number: i64,
    client_id: String,
    consumer: ShareConsumer,
    read: Volume,
}

fn members(parsed: &Parsed, err: &Sink) -> Result<Vec<Member>, Exception> {
    let count = parsed.number("threads")?.unwrap_or(1);
    if !(1..=MAX_MEMBERS).contains(&count) {
        let message = format!("--threads must be between 1 and {MAX_MEMBERS}.");
        return Err(Exception::illegal_argument(message));
    }
    let group = parsed.value("group")?.unwrap_or_default();
    let mut properties = consuming::properties(parsed, group, "fetch.max.bytes", err)?;
    let base = properties.get("client.id");
    let base = base.unwrap_or("perf-share-consumer-client").to_owned();
    let members = (1..=count).map(|number| {
        let client_id = match count {
            1 => base.clone(),
            _ => format!("{base}-{number}"),
        };
        properties.set("client.id", &client_id);
        let settings = ShareSettings::of(&properties, err)?;
        let mut consumer = ShareConsumer::new(settings.client, settings.config);
        consumer.subscribe(parsed.value("topic")?);
        Ok(Member {
            number,
            client_id,
            consumer,
            read: Volume::default(),
        })
    });
    let members = members.collect::<Result<_, Exception>>()?;
    support::check(Client::ShareConsumer, &properties, err)?;
    Ok(members)
}

async fn measure(parsed: &Parsed, mut signals: Signals, io: &Io) -> Result<i32, Exception> {
    let mut members = members(parsed, &io.err)?;
    let plan = Plan::of(parsed).map_err(|exception| exception.in_execution())?;
    let run = Run {
        bar: progress::count(&io.err, plan.records, "records"),
        plan,
        stopwatch: Stopwatch::start(),
        records: Cell::new(0),
        io,
    };
    let result = tokio::select! {
        result = run.all(&mut members, parsed) => result.map(|()| 0),
        code = signals.next() => Ok(code),
    };
    run.bar.finish_and_clear();
    let closed = join_all(members.into_iter().map(|member| member.consumer.close()));
    tokio::select! {
        results = closed => log_failures(&results.concat(), &io.err),
        code = signals.next() => return Ok(code),
    }
    result
}

/// The state that all members share.
struct Run<'a> {
    plan: Plan,
    stopwatch: Stopwatch,
    /// The number of records that all members have read.
    records: Cell<u64>,
    bar: ProgressBar,
    io: &'a Io,
}

impl Run<'_> {
    async fn all(&self, members: &mut [Member], parsed: &Parsed) -> Result<(), Exception> {
        let consumed = try_join_all(members.iter_mut().map(|member| self.consume(member))).await;
        consumed.map_err(|error| Exception::from(error).in_execution())?;
        let end = self.stopwatch.millis();
        self.bar.finish_and_clear();
        let commits = members.iter_mut().map(|member| member.consumer.commit());
        log_failures(&join_all(commits).await.concat(), &self.io.err);
        self.print_results(members, parsed, end);
        Ok(())
    }

    async fn consume(&self, member: &mut Member) -> Result<(), ClientError> {
        let mut decompressor = Decompressor::new();
        let mut now = self.stopwatch.millis();
        let (mut active_at, mut reported_at, mut reported) = (now, now, member.read);
        while self.plan.continues(self.records.get(), now - active_at) {
            let fetched = member.consumer.poll(POLL_LIMIT).await?;
            now = self.stopwatch.millis();
            if fetched.is_empty() {
                continue;
            }
            active_at = now;
            for records in &fetched {
                records.for_each(&mut decompressor, |record| {
                    member.read.add(volume_of(&record.consumed.record));
                    ControlFlow::Continue(())
                })?;
                self.records.update(|all| all + records.count() as u64);
            }
            self.bar.set_position(self.records.get());
            if self.plan.is_detailed && now - reported_at >= self.plan.interval_ms {
                let row = self.row(member.read, reported, reported_at, now);
                let line = format!("{row} for share consumer {}", member.number);
                self.bar.suspend(|| self.io.out.line(line));
                (reported_at, reported) = (now, member.read);
            }
        }
        Ok(())
    }

    fn print_results(&self, members: &[Member], parsed: &Parsed, end: u64) {
        let out = &self.io.out;
        let mut total = Volume::default();
        for member in members {
            total.add(member.read);
            if parsed.has("show-consumer-stats") {
                out.line(format_args!(
                    "Share consumer {} having client id {} consumption metrics- {}",
                    member.number,
                    member.client_id,
                    self.row(member.read, Volume::default(), 0, end)
                ));
            }
        }
        self.plan.warn_if_short(total.records, out);
        out.line(self.row(total, Volume::default(), 0, end));
        for member in members.iter().filter(|_| parsed.has("print-metrics")) {
            let mut metrics = Metrics::new(&member.client_id);
            let name = "consumer-share-fetch-manager-metrics:records-consumed";
            metrics.meter(name, member.read.records, end);
            metrics.print(out);
        }
    }

    /// The totals at `end`, and the rates since `start`, when the totals were `earlier`.
    fn row(&self, total: Volume, earlier: Volume, start: u64, end: u64) -> String {
        let (added, millis) = (total.since(earlier), end - start);
        format!(
            "{}, {}, {}, {}, {}, {}, {millis}",
            self.plan.date(&self.stopwatch, start),
            self.plan.date(&self.stopwatch, end),
            fixed(total.megabytes(), 4),
            fixed(added.megabytes_per_second(millis), 4),
            fixed(added.records_per_second(millis), 4),
            total.records,
        )
    }
}

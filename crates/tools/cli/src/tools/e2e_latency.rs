//! `kafka-e2e-latency`: sends one record at a time, and measures how long it takes to reach a consumer.

mod clients;
mod options;
mod probe;

use std::{ffi::OsString, time::Duration};

use ottla_client::{Decompressor, ProduceRecord};
use ottla_types::Saturate;
use tokio::time::Instant;

use crate::{
    args::{options::Parsed, syntax::Syntax},
    io::{Io, lossy},
    java::{
        decimal::{fixed, shortest},
        exception::Exception,
    },
    print::{progress, report},
    shared::{
        perf::{self, latencies::Latencies, random::Congruential},
        runtime,
    },
};
use clients::Clients;
use options::USAGE;
use probe::Probe;

const POLL_LIMIT: Duration = Duration::from_secs(60);

/// The options for which the positional arguments of earlier releases stand. All but the last are required.
const POSITIONAL: [&str; 6] = [
    "bootstrap-server",
    "topic",
    "num-records",
    "producer-acks",
    "record-size",
    "command-config",
];

/// The options with a number, the least value of each, and its description.
const RANGES: [(&str, i64, &str); 6] = [
    ("num-records", 1, "a positive integer"),
    ("record-size", 0, "a non-negative integer"),
    ("record-key-size", 0, "a non-negative integer"),
    ("record-header-key-size", 0, "a non-negative integer"),
    (
        "record-header-size",
        -1,
        "a non-negative integer or -1 for null header value",
    ),
    ("num-headers", 0, "a non-negative integer"),
];

pub(crate) const SYNTAX: Syntax = Syntax::Jopt(&USAGE);

/// Runs the tool; the result is the exit code.
pub(crate) fn run(arguments: Vec<OsString>, io: Io) -> i32 {
    let parsed = match parse(lossy(arguments), &io) {
        Ok(parsed) => parsed,
        Err(code) => return code,
    };
    runtime::run(&io, async {
        let failed = |exception| report::trace(&io, &exception);
        measure(&parsed, &io).await.map_or_else(failed, |()| 0)
    })
}

/// The error is the exit code.
fn parse(arguments: Vec<String>, io: &Io) -> Result<Parsed, i32> {
    let parsed = perf::parse(&USAGE, &named(arguments, io)?, io)?;
    USAGE.require(&parsed, &POSITIONAL[..5], &io.err)?;
    match mistake(&parsed) {
        Ok(None) => Ok(parsed),
        Ok(Some(message)) => Err(USAGE.refuse(&io.err, message)),
        Err(exception) => Err(report::trace(io, &exception)),
    }
}

/// Converts positional arguments into options. In Apache Kafka, even `--help` counts as one.
fn named(arguments: Vec<String>, io: &Io) -> Result<Vec<String>, i32> {
    let is_named = |argument: &String| {
        let name = argument.strip_prefix("--");
        name.is_some_and(|name| io.err.is_plain() || POSITIONAL[..5].contains(&name))
    };
    if arguments.is_empty() || arguments.iter().any(is_named) {
        return Ok(arguments);
    }
    if !(5..=6).contains(&arguments.len()) {
        let exception = Exception::illegal_argument(format!(
            "Invalid number of arguments. Expected 5 or 6 positional arguments, but got {}. Usage: bootstrap-server topic num-records producer-acks record-size [optional] command-config",
            arguments.len()
        ));
        return Err(report::failure(io, &exception, || {
            io.err.line(exception.text());
            1
        }));
    }
    io.out.line("WARNING: Positional argument usage is deprecated and will be removed in Apache Kafka 5.0. Please use named arguments instead: --bootstrap-server, --topic, --num-records, --producer-acks, --record-size, --command-config");
    let pairs = POSITIONAL.iter().zip(arguments);
    Ok(pairs
        .flat_map(|(name, value)| [format!("--{name}"), value])
        .collect())
}

fn mistake(parsed: &Parsed) -> Result<Option<String>, Exception> {
    if !matches!(parsed.value("producer-acks")?, Some("1" | "all")) {
        return Ok(Some("Invalid value for --producer-acks. Latency testing requires synchronous acknowledgement. Please use '1' or 'all'.".to_owned()));
    }
    for (name, least, range) in RANGES {
        if parsed.number(name)? < Some(least) {
            return Ok(Some(format!("Value for --{name} must be {range}.")));
        }
    }
    Ok(None)
}

async fn measure(parsed: &Parsed, io: &Io) -> Result<(), Exception> {
    let topic = parsed.value("topic")?.unwrap_or_default();
    let records: u64 = parsed.number("num-records")?.unwrap_or_default().saturate();
    let mut probe = Probe::of(parsed)?;
    let mut clients = Clients::open(parsed, topic, io).await?;
    let (mut random, mut decompressor) = (Congruential::new(), Decompressor::new());
    let (mut latencies, mut total) = (Latencies::new()?, Duration::ZERO);
    let bar = progress::count(&io.err, records, "records");
    for index in 0..records {
        probe.refill(&mut random);
        let record = ProduceRecord {
            topic,
            key: Some(&probe.key),
            value: Some(&probe.value),
            headers: &probe.headers(),
            ..ProduceRecord::default()
        };
        let start = Instant::now();
        let written = async { clients.producer.send(&record).await?.wait().await };
        let written = written.await;
        written.map_err(|error| Exception::from(error).in_execution())?;
        let mut count = 0;
        // A poll may return only transaction markers.
        while count == 0 && start.elapsed() < POLL_LIMIT {
            let fetched = clients.consumer.poll(POLL_LIMIT).await?;
            count = probe.compare(&fetched, &mut decompressor)?;
        }
        let latency = start.elapsed();
        check_count(count)?;
        if index % 1000 == 0 {
            let millis = shortest(latency.as_nanos() as f64 / 1e6);
            bar.suspend(|| io.out.line(format_args!("{index}\t{millis}")));
        }
        bar.inc(1);
        total += latency;
        latencies.record(latency.as_millis().saturate(), 1);
    }
    bar.finish_and_clear();
    let average = fixed(1000.0 * total.as_secs_f64() / records as f64, 4);
    let [p50, p99, p999] = [500, 990, 999].map(|it| latencies.percentile(it));
    io.out.line(format_args!(
        "Avg latency: {average} ms\nPercentiles: 50th = {p50}, 99th = {p99}, 99.9th = {p999}"
    ));
    clients.close().await
}

fn check_count(count: usize) -> Result<(), Exception> {
    match count {
        1 => Ok(()),
        0 => Err(probe::mismatch(format!(
            "poll() timed out before finding a result (timeout:[{}ms])",
            POLL_LIMIT.as_millis()
        ))),
        _ => Err(probe::mismatch(format!(
            "Only one result was expected during this test. We found [{count}]"
        ))),
    }
}

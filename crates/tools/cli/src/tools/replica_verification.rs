//! `kafka-replica-verification`: checks that all replicas of topics have the same records.

use std::{collections::BTreeSet, ffi::OsString, fmt::Display, time::Duration};

use ottla_client::admin::{
    OffsetQuery,
    partitions::{Mismatch, ReplicaVerifier},
};
use ottla_types::Saturate;
use regex::Regex;
use tokio::time::Instant;

use crate::{
    args::{
        lists,
        options::{HELP, Kind, Parsed, Usage, VERSION, text},
        syntax::Syntax,
    },
    io::{Io, Sink},
    java::exception::Exception,
    print::log::{Level, log},
    shared::{
        connect::{self, Bootstrap},
        tool_error::{self, ToolError},
    },
};

pub(crate) const SYNTAX: Syntax = Syntax::Jopt(&USAGE);

const LOGGER: &str = "org.apache.kafka.tools.ReplicaVerificationTool";

const USAGE: Usage = Usage {
    purpose: "Validate that all replicas for a set of topics have the same data.",
    options: &[
        text(
            "broker-list",
            "hostname:port,...,hostname:port",
            "REQUIRED: The list of hostname and port of the server to connect to.",
        ),
        text("fetch-size", "bytes", "The fetch size of each request.")
            .of(Kind::Int)
            .or("1048576"),
        text(
            "max-wait-ms",
            "ms",
            "The max amount of time each fetch request waits.",
        )
        .of(Kind::Int)
        .or("1000"),
        text(
            "topics-include",
            "Java regex (String)",
            "List of topics to verify replica consistency.",
        )
        .or(".*"),
        text(
            "time",
            "timestamp/-1(latest)/-2(earliest)",
            "Timestamp for getting the initial offsets.",
        )
        .of(Kind::Long)
        .or("-1"),
        text("report-interval-ms", "ms", "The reporting interval.")
            .of(Kind::Long)
            .or("30000"),
        text(
            "command-config",
            "config file",
            "A properties file with the settings of the client.",
        )
        .extension(),
        HELP,
        VERSION,
    ],
};

/// Runs the tool; the result is the exit code.
pub(crate) fn run(arguments: Vec<OsString>, io: Io) -> i32 {
    let notice = "This tool is deprecated and may be removed in a future major release.";
    log(&io.err, Level::Warn, notice, LOGGER);
    tool_error::run(&USAGE, &["broker-list"], arguments, &io, execute)
}

async fn execute(parsed: &Parsed, io: &Io) -> Result<i32, ToolError> {
    let bootstrap = parsed.value("broker-list")?.unwrap_or_default();
    if let Err(message) = lists::check_addresses("broker-list", bootstrap, &io.err) {
        return Ok(USAGE.refuse(&io.err, message));
    }
    let pattern = pattern_of(parsed)?;
    let number = |name| parsed.number(name).map(Option::unwrap_or_default);
    let millis = |name| number(name).map(|it| Duration::from_millis(it.saturate()));
    let (time, interval) = (number("time")?, millis("report-interval-ms")?);
    let (fetch_size, max_wait) = (number("fetch-size")?, millis("max-wait-ms")?);
    let properties = connect::properties_of(parsed.value("command-config")?, &io.err)?;
    let admin = connect::admin(Bootstrap::Brokers(bootstrap), &properties, &io.err)?;
    // The tool runs until it is stopped, and reports at its own interval.
    io.err.waits_for(None);
    let topics = admin.describe_all_partitions().await?.topics.into_keys();
    let topics: Vec<_> = topics.filter(|name| pattern.is_match(name)).collect();
    if topics.is_empty() {
        let message = "No topics found. [topics-include] if specified, is either filtering out all topics or there is no topic.";
        log(&io.err, Level::Error, message, LOGGER);
        return Ok(1);
    }
    let from = match time {
        -1 => OffsetQuery::Latest,
        -2 => OffsetQuery::Earliest,
        0.. => OffsetQuery::Timestamp(time),
        _ => {
            let message = format!("The target time is {time}. The target time cannot be negative.");
            return Err(Exception::illegal_argument(message).into());
        }
    };
    let verifier = ReplicaVerifier::start(&admin, &topics, from).await?;
    let verifier = verifier
        .fetch_size(fetch_size.saturate())
        .max_wait(max_wait);
    print(&io.out, "verification process is started");
    verify(verifier, interval, io).await
}

fn pattern_of(parsed: &Parsed) -> Result<Regex, ToolError> {
    let pattern = parsed.value("topics-include")?.unwrap_or_default();
    if Regex::new(pattern).is_err() {
        let message = format!("{pattern} is an invalid regex");
        return Err(Exception::new("java.lang.RuntimeException", message).into());
    }
    Ok(lists::topic_pattern(pattern)?)
}

/// Runs until the offsets of two replicas differ.
async fn verify(
    mut verifier: ReplicaVerifier,
    interval: Duration,
    io: &Io,
) -> Result<i32, ToolError> {
    let mut reported = Instant::now();
    let mut failing = BTreeSet::new();
    loop {
        let round = verifier.next_round().await?;
        for (broker, error) in round.failures.iter().filter(|it| !failing.contains(it.0)) {
            let message = format_args!("Cannot verify the replicas on broker {broker}: {error}");
            log(&io.err, Level::Warn, message, LOGGER);
        }
        failing = round.failures.into_keys().collect();
        for mismatch in &round.mismatches {
            print(&io.out, describe(mismatch));
            if mismatch.offsets[0] != mismatch.offsets[1] {
                return Ok(1);
            }
        }
        if reported.elapsed() > interval {
            reported = Instant::now();
            let (lag, partition, offset) = match round.max_lag {
                Some(max) => (max.lag, max.partition.to_string(), max.offset),
                None => (-1, "null".to_owned(), -1),
            };
            let count = verifier.partitions();
            let line = format_args!(
                "max lag is {lag} for partition {partition} at offset {offset} among {count} partitions"
            );
            print(&io.out, line);
        }
    }
}

fn describe(mismatch: &Mismatch) -> String {
    let (partition, [a, b]) = (&mismatch.partition, mismatch.brokers);
    match (mismatch.offsets, mismatch.checksums) {
        ([x, y], _) if x != y => format!(
            "partition {partition}: replica {a}'s offset {x} doesn't match replica {b}'s offset {y}"
        ),
        ([offset, _], [x, y]) => format!(
            "partition {partition} has unmatched checksum at offset {offset}; replica {a}'s checksum {x}; replica {b}'s checksum {y}"
        ),
    }
}

/// Prints a line after the local time.
fn print(out: &Sink, text: impl Display) {
    let now = jiff::ZonedDateTime::now();
    out.line(format_args!("{}: {text}", now.strftime("%F %T,%3f")));
}

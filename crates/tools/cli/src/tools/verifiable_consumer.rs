//! `kafka-verifiable-consumer`: consumes as a member of a group, and prints each event as JSON.

mod member;
mod options;

use std::ffi::OsString;

use ottla_client::Subscription;
use ottla_config::Properties;

use crate::{
    args::{argparse::Matches, syntax::Syntax},
    io::{Io, Sink, lossy},
    java::exception::Exception,
    print::report,
    properties::{
        consumer::{self, ConsumerSettings},
        support::{self, Client},
    },
    shared::{
        console::OUTPUT_CLOSED,
        new_topic,
        runtime::{self, Signals},
        verifiable::{announce, file_properties, no_such_constant, processing_error},
    },
};
use member::Member;
use options::PROGRAM;

const LOGGER: &str = "org.apache.kafka.tools.VerifiableConsumer";

pub(crate) const SYNTAX: Syntax = Syntax::Argparse(&PROGRAM);

/// Runs the tool; the result is the exit code.
pub(crate) fn run(arguments: Vec<OsString>, io: Io) -> i32 {
    let matches = match PROGRAM.parse(&lossy(arguments), &io.out, &io.err) {
        Ok(matches) => matches,
        Err(code) => return code,
    };
    let properties = match file_properties(&PROGRAM, &matches, Some("--consumer.config"), &io) {
        Ok(properties) => properties,
        Err(code) => return code,
    };
    runtime::run_with_signals(&io, async |signals| {
        let result = consume(&matches, properties, signals, &io).await;
        result.unwrap_or_else(|exception| report::uncaught(&io, &exception))
    })
}

fn settings(
    matches: &Matches,
    mut properties: Properties,
    err: &Sink,
) -> Result<ConsumerSettings, Exception> {
    let protocol = matches.value("--group-protocol").unwrap_or_default();
    let assignor = match protocol.to_lowercase().as_str() {
        "consumer" => ("group.remote.assignor", "group-remote-assignor"),
        "classic" => {
            let classes = matches.value("--assignment-strategy").unwrap_or_default();
            consumer::require_assignors(classes, err)?;
            ("partition.assignment.strategy", "assignment-strategy")
        }
        _ => {
            let class = "org.apache.kafka.clients.consumer.GroupProtocol";
            return Err(no_such_constant(class, protocol));
        }
    };
    for (key, option) in [
        ("bootstrap.servers", "bootstrap-server"),
        ("group.protocol", "group-protocol"),
        assignor,
        ("session.timeout.ms", "session-timeout"),
        ("group.id", "group-id"),
        ("group.instance.id", "group-instance-id"),
        ("auto.offset.reset", "reset-policy"),
    ] {
        if let Some(value) = matches.value(&format!("--{option}")) {
            support::set_from_option(&mut properties, key, option, value, err)?;
        }
    }
    let (key, option) = ("enable.auto.commit", "enable-autocommit");
    let value = matches.has("--enable-autocommit").to_string();
    support::set_from_option(&mut properties, key, option, &value, err)?;
    new_topic::forbid_creation(&mut properties, err);
    let settings = ConsumerSettings::of(&properties, err)?;
    support::check_all(&[Client::Consumer], &["max.poll.records"], &properties, err)?;
    Ok(settings)
}

async fn consume(
    matches: &Matches,
    properties: Properties,
    mut signals: Signals,
    io: &Io,
) -> Result<i32, Exception> {
    let settings = settings(matches, properties, &io.err)?;
    let mut consumer = settings.open()?;
    let topic = matches.value("--topic").unwrap_or_default();
    consumer.subscribe(Subscription::Topics(vec![topic.into()]));
    let mut member = Member::new(consumer, settings.max_poll_records, matches, &io.out);
    announce(&io.out, "startup_complete");
    let (code, was_signalled) = tokio::select! {
        result = member.consume() => match result {
            Ok(()) => (0, false),
            Err(error) => (processing_error(io, "consumer", LOGGER, &error.into()), false),
        },
        code = signals.next() => (code, true),
    };
    if io.out.has_lost_text() {
        io.err.line(OUTPUT_CLOSED);
    }
    if was_signalled {
        announce(&io.out, "shutdown_requested");
    }
    let timeout_ms = matches.integer("--close-timeout").unwrap_or_default();
    let timeout = std::time::Duration::from_millis(u64::try_from(timeout_ms).unwrap_or(0));
    tokio::select! {
        closed = tokio::time::timeout(timeout, member.close()) => {
            if closed.is_err() {
                io.err.line(format_args!("The consumer has not closed within {timeout_ms} ms."));
            }
            announce(&io.out, "shutdown_complete");
        }
        code = signals.next() => return Ok(code),
    }
    // Apache Kafka prints this event from a shutdown hook, so it also follows a regular end.
    if !was_signalled {
        announce(&io.out, "shutdown_requested");
    }
    Ok(code)
}

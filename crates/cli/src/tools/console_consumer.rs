//! `kafka-console-consumer`: prints the records of topics.

mod options;
mod settings;

use std::{ffi::OsString, ops::ControlFlow};

use ottla_client::{Consumer, Decompressor, PartitionBatches, Subscription, TopicPartition};

use crate::{
    args::{options::Parsed, syntax::Syntax},
    io::{Io, lossy},
    java::exception::Exception,
    shared::{
        console::{self, Ended, printer::Printer, unknown_error, until_signal},
        formatter::{Formatter, is_outage},
        runtime, subscription,
    },
};
use options::USAGE;
use settings::{Settings, Start, Topics};

const LOGGER: &str = "org.apache.kafka.tools.consumer.ConsoleConsumer";

pub(crate) const SYNTAX: Syntax = Syntax::Jopt(&USAGE);

/// Runs the tool; the result is the exit code.
#[must_use]
pub fn run(arguments: Vec<OsString>, io: Io) -> i32 {
    let parsed = match USAGE.parse(&lossy(arguments)) {
        Ok(parsed) => parsed,
        Err(error) => return USAGE.refuse(&io.err, error),
    };
    let (settings, formatter) = match prepare(&parsed, &io) {
        Ok(prepared) => prepared,
        Err(code) => return code,
    };
    // Heartbeats continue on other threads while the output is blocked.
    let result = runtime::block_on(consume(&parsed, settings, formatter, &io));
    let result = result.unwrap_or_else(|error| Err(Exception::kafka(error.to_string())));
    result.unwrap_or_else(|exception| unknown_error(&io, LOGGER, &exception))
}

fn prepare(parsed: &Parsed, io: &Io) -> Result<(Settings, Formatter), i32> {
    options::check(parsed, &io.out, &io.err)?;
    let settings = Settings::of(parsed, io)?;
    let formatter = console::settings::formatter(&USAGE, parsed, &settings.properties, io)?;
    Ok((settings, formatter))
}

async fn consume(
    parsed: &Parsed,
    settings: Settings,
    formatter: Formatter,
    io: &Io,
) -> Result<i32, Exception> {
    let mut consumer = settings.consumer(&io.err)?.open()?;
    if settings.shows_hint() {
        io.err.line("The consumer rebalance protocol (KIP-848) is production-ready! Set group.protocol=consumer to try it out. See https://kafka.apache.org/documentation/#consumer_rebalance_protocol");
    }
    start(&mut consumer, &settings.topics)?;
    let mut printer = Printer::new(formatter, settings.timeout, LOGGER, io);
    let ended = until_signal(print_all(&mut consumer, &mut printer, parsed)).await;
    let closed = until_signal(async {
        consumer.close().await;
        ended
    });
    Ok(printer.finish(&closed.await, parsed))
}

fn start(consumer: &mut Consumer, topics: &Topics) -> Result<(), Exception> {
    match topics {
        Topics::Partition(topic, partition, start) => {
            let partition = TopicPartition::new(topic.as_str(), *partition);
            consumer.assign([partition.clone()]);
            match start {
                Start::At(offset) => consumer.seek(&partition, *offset),
                Start::Spec(spec) => consumer.seek_to(&partition, *spec),
            }
        }
        Topics::Named(topic) => {
            consumer.subscribe(Subscription::Topics(vec![topic.as_str().into()]));
        }
        Topics::Matching(pattern) => {
            consumer.subscribe(subscription::pattern_subscription(pattern)?)
        }
    }
    Ok(())
}

async fn print_all(consumer: &mut Consumer, printer: &mut Printer<'_>, parsed: &Parsed) -> Ended {
    if let Err(exception) = printer.read_limit(parsed) {
        return Ended::Failed(exception);
    }
    let mut decompressor = Decompressor::new();
    while !printer.is_done() {
        let fetched = match consumer.poll(printer.patience()).await {
            Ok(fetched) => fetched,
            Err(error) => return Ended::Stopped(error.into()),
        };
        if fetched.is_empty() {
            if printer.patience().is_zero() {
                return Ended::Idle;
            }
            continue;
        }
        let mut result = Ok(());
        for batches in &fetched {
            if result.is_ok() && !printer.is_done() {
                result = print(batches, consumer, printer, parsed, &mut decompressor);
            } else {
                consumer.seek(batches.partition(), batches.from());
            }
        }
        if let Err(ended) = result {
            return ended;
        }
    }
    Ended::Done
}

/// Prints the records of a partition. If it stops early, it moves the consumer back to the first record whose output
/// was not written, so that this record is not committed.
fn print(
    batches: &PartitionBatches,
    consumer: &mut Consumer,
    printer: &mut Printer<'_>,
    parsed: &Parsed,
    decompressor: &mut Decompressor,
) -> Result<(), Ended> {
    let partition = batches.partition();
    let (mut next, mut is_cut, mut result) = (batches.from(), false, Ok(()));
    let mut unwritten = batches.from();
    let read = batches.for_each(decompressor, |consumed| {
        if result.is_err() || printer.is_done() {
            (next, is_cut) = (consumed.record.offset.0, true);
            return ControlFlow::Break(());
        }
        next = consumed.record.offset.next().0;
        match printer.print(partition, &consumed, None) {
            Ok(()) => {}
            Err(exception) if is_outage(&exception) => {
                (next, is_cut) = (consumed.record.offset.0, true);
                result = Err(Ended::Failed(exception));
                return ControlFlow::Break(());
            }
            Err(exception) if parsed.has("skip-message-on-error") => {
                printer.log_error("skipping this message", &exception);
            }
            Err(exception) => result = Err(Ended::Failed(exception)),
        }
        if printer.is_written() {
            unwritten = next;
        }
        ControlFlow::Continue(())
    });
    if !printer.flush() {
        consumer.seek(partition, unwritten);
    } else if is_cut || read.is_err() {
        consumer.seek(partition, next);
    }
    result?;
    read.map_err(|error| Ended::Stopped(error.into()))
}

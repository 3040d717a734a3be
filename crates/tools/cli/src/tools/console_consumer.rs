//! `kafka-console-consumer`: prints the records of topics.

mod ends;
mod options;
mod selected;
mod settings;

use std::{convert::Infallible, ffi::OsString, ops::ControlFlow, slice, time::Duration};

use ottla_client::{
    Admin, AutoOffsetReset, Consumer, ConsumerConfig, Decompressor, ErrorCode, Isolation,
    OffsetSpec, PartitionBatches, Subscription, TopicPartition,
};
use tokio::time::{Instant, sleep};

use crate::{
    args::{options::Parsed, syntax::Syntax},
    io::{Io, Sink, lossy},
    java::exception::Exception,
    print::log::{Level, log},
    shared::{
        console::{
            self, Ended, Group,
            printer::{Printer, Total},
            unknown_error, until_signal,
        },
        formatter::{Formatter, is_outage},
        runtime,
        selection::{Offset, check_start},
        subscription, waiting,
    },
};
use ends::Ends;
use options::USAGE;
use selected::Growth;
use settings::{Settings, Topics};

const LOGGER: &str = "org.apache.kafka.tools.consumer.ConsoleConsumer";

/// The time without records after which `--until-end` asks the brokers why.
const REVIEW_AFTER: Duration = Duration::from_secs(1);
/// The pause after a fetch that had only records beyond the end. A group's member fetches them again and again.
const REFETCH_PAUSE: Duration = Duration::from_millis(20);

/// The interval at which a missing topic is looked for.
const TOPIC_INTERVAL: Duration = Duration::from_millis(250);

pub(crate) const SYNTAX: Syntax = Syntax::Jopt(&USAGE);

/// Runs the tool; the result is the exit code.
#[must_use]
pub fn run(arguments: Vec<OsString>, io: Io) -> i32 {
    run_with(arguments, &io, Total::Printed)
}

pub(super) fn run_with(arguments: Vec<OsString>, io: &Io, total: Total) -> i32 {
    let parsed = match USAGE.parse(&lossy(arguments)) {
        Ok(parsed) => parsed,
        Err(error) => return USAGE.refuse(&io.err, error),
    };
    let (settings, formatter) = match prepare(&parsed, io) {
        Ok(prepared) => prepared,
        Err(code) => return code,
    };
    // Heartbeats continue on other threads while the output is blocked.
    let result = runtime::block_on(consume(&parsed, settings, formatter, total, io));
    let result = result.unwrap_or_else(|error| Err(Exception::kafka(error.to_string())));
    result.unwrap_or_else(|exception| unknown_error(io, LOGGER, &exception))
}

fn prepare(parsed: &Parsed, io: &Io) -> Result<(Settings, Formatter), i32> {
    options::check(parsed, &io.out, &io.err)?;
    let settings = Settings::of(parsed, io)?;
    let formatter = console::settings::formatter(&USAGE, parsed, &settings.properties, io)?;
    Ok((settings, formatter))
}

async fn consume(
    parsed: &Parsed,
    mut settings: Settings,
    formatter: Formatter,
    total: Total,
    io: &Io,
) -> Result<i32, Exception> {
    let until_end = has_end(parsed);
    let mut client = settings.consumer(&io.err)?;
    if until_end || matches!(settings.topics, Topics::Selected(_)) {
        client.config.allow_auto_create = false;
        // The partitions are known, so a random group would only delay the start.
        client.config.group_id.take_if(|_| !settings.has_group);
    }
    let mut consumer = client.open()?;
    if settings.shows_hint() && !io.err.is_ottla() {
        io.err.line("The consumer rebalance protocol (KIP-848) is production-ready! Set group.protocol=consumer to try it out. See https://kafka.apache.org/documentation/#consumer_rebalance_protocol");
    }
    start(&mut consumer, &settings.topics)?;
    let mut printer = Printer::new(formatter, settings.timeout, LOGGER, io);
    let admin = Admin::new(client.client.clone());
    let topic = settings.topics.name().map(str::to_owned);
    let idle = idle_text(parsed, &settings);
    let (topics, config) = (settings.topics.clone(), client.config.clone());
    let reading = async {
        printer.read_limit(parsed).map_err(Ended::Failed)?;
        let awaits = io.err.is_ottla() && !until_end && !client.config.allow_auto_create;
        if let Some(topic) = topic.as_deref().filter(|_| awaits) {
            let waited = printer
                .unless_idle(await_topic(&admin, topic, &io.err))
                .await;
            // All records of a topic that was missing are new.
            if waited.ok_or(Ended::Idle)? && settings.starts_by_default {
                client.config.auto_offset_reset = AutoOffsetReset::Earliest;
                start_at_beginning(&mut settings.topics);
                consumer = client.open().map_err(Ended::Stopped)?;
                start(&mut consumer, &settings.topics).map_err(Ended::Stopped)?;
            }
        }
        let source = Source {
            admin: &admin,
            config: &client.config,
            topics: &settings.topics,
        };
        read(&source, &mut consumer, &mut printer, parsed, io).await
    };
    let source = Source {
        admin: &admin,
        config: &config,
        topics: &topics,
    };
    let explaining = explain_waits(source, idle, parsed, io);
    let mut ended = until_signal(async {
        tokio::select! {
            result = Box::pin(reading) => result.err().unwrap_or(Ended::Done),
            never = Box::pin(explaining) => match never {},
        }
    })
    .await;
    let misses_end = until_end && matches!(ended, Ended::Idle);
    if misses_end {
        let text = "--timeout-ms was reached before the end, so records may be missing.";
        log(&io.err, Level::Error, text, LOGGER);
    }
    let commits = settings.has_group && client.config.auto_commit.is_some();
    let closed = console::close_until_signal(async {
        // Closing commits too, but only warns of a failure.
        if commits
            && io.err.is_ottla()
            && matches!(ended, Ended::Done)
            && let Err(error) = consumer.commit().await
        {
            let failure =
                Exception::from(error).after("The group's offsets could not be committed. ");
            ended = Ended::Stopped(failure);
        }
        consumer.close().await;
        ended
    });
    let code = printer.finish(&closed.await, parsed, total);
    Ok(code.max(misses_end.into()))
}

/// Whether the tool ends after the records that exist at its start.
fn has_end(parsed: &Parsed) -> bool {
    parsed.count(&["until-end", "until", "last"]) > 0 && !parsed.has("follow")
}

/// The thing that a consumer of a working topic waits for before its first record.
fn idle_text(parsed: &Parsed, settings: &Settings) -> &'static str {
    if has_end(parsed) {
        "the records of the topic. `ottla health` shows whether a broker is down."
    } else if parsed.has("include") {
        "the records of any topic that matches."
    } else if settings.starts_by_default && !settings.has_group {
        "new records. To print the existing ones, add --from-beginning or --last 10."
    } else {
        "new records."
    }
}

async fn explain_waits(source: Source<'_>, idle: &str, parsed: &Parsed, io: &Io) -> Infallible {
    let Source {
        admin,
        config,
        topics,
    } = source;
    // A consumer of single partitions needs a coordinator only to commit.
    let is_member = matches!(topics, Topics::Named(_) | Topics::Matching(_));
    let reader = console::Reader {
        topic: topics.name(),
        group: (config.group_id.as_deref())
            .filter(|_| is_member)
            .map(Group::Consumer),
        idle,
    };
    let committed = async || match config.isolation {
        Isolation::ReadCommitted => ends::partitions(admin, topics, config.exclude_internal).await,
        Isolation::ReadUncommitted => Ok(Vec::new()),
    };
    console::explain_waits(io, parsed, admin, reader, committed).await
}

/// Waits for as long as the brokers say that `topic` does not exist. Returns whether they did. The consumer reports other errors.
async fn await_topic(admin: &Admin, topic: &str, err: &Sink) -> bool {
    let (names, mut was_missing) = ([topic.to_owned()], false);
    loop {
        let found = admin.describe_topics(&names, waiting::PAGE).await;
        let mut errors = found.iter().flatten().filter_map(|it| it.as_ref().err());
        if !errors.any(|it| it.code() == Some(ErrorCode::UNKNOWN_TOPIC_OR_PARTITION)) {
            return was_missing;
        }
        was_missing = true;
        err.says_waiting(waiting::missing(topic));
        sleep(TOPIC_INTERVAL).await;
    }
}

fn start_at_beginning(topics: &mut Topics) {
    match topics {
        Topics::Partition(_, _, start) => *start = Offset::Spec(OffsetSpec::Earliest),
        Topics::Selected(selection) => selection.start_at_beginning(),
        Topics::Named(_) | Topics::Matching(_) => {}
    }
}

/// The topics that are read, and the means to look up their offsets.
struct Source<'a> {
    admin: &'a Admin,
    config: &'a ConsumerConfig,
    topics: &'a Topics,
}

async fn read(
    source: &Source<'_>,
    consumer: &mut Consumer,
    printer: &mut Printer<'_>,
    parsed: &Parsed,
    io: &Io,
) -> Result<(), Ended> {
    let Source {
        admin,
        config,
        topics,
    } = *source;
    let (mut limits, mut growth) = (None, None);
    if let Topics::Selected(selection) = topics {
        let assigning =
            Box::pin(selection.assign(admin, config.isolation, has_end(parsed), consumer));
        let ends = printer.unless_idle(assigning).await.ok_or(Ended::Idle)?;
        limits = Some(ends.map_err(Ended::Stopped)?);
        growth = Some(Growth::new(admin, selection));
        printer.times.clone_from(&selection.times);
    }
    if let (Topics::Partition(topic, index, Offset::At(offset)), true) = (topics, io.err.is_ottla())
    {
        let partition = TopicPartition::new(topic.as_str(), *index);
        let looking = Box::pin(first_offset(admin, &partition, *offset));
        let first = printer.unless_idle(looking).await.ok_or(Ended::Idle)?;
        consumer.seek(&partition, first.map_err(Ended::Stopped)?);
    }
    if has_end(parsed) {
        let ends = Ends::look_up(admin.clone(), config, topics, limits);
        print_until(ends, consumer, printer, parsed, &io.err).await
    } else {
        print_all(growth, consumer, printer, parsed, &io.err).await
    }
}

/// Warns of each position that was deleted before the consumer had read it. Returns whether there was any.
fn warn_of_resets(consumer: &mut Consumer, err: &Sink) -> bool {
    let resets = consumer.take_resets();
    // Apache Kafka's tool logs a reset only at the level INFO.
    for (partition, offset) in resets.iter().filter(|_| err.is_ottla()) {
        let text = format!(
            "Offset {offset} of {partition} no longer exists, so records may be missing. Reading continues where auto.offset.reset says."
        );
        log(err, Level::Warn, &text, LOGGER);
    }
    !resets.is_empty()
}

/// The first offset of the log from `offset` on. Outside the log, a consumer would silently go to `auto.offset.reset`.
async fn first_offset(
    admin: &Admin,
    partition: &TopicPartition,
    offset: i64,
) -> Result<i64, Exception> {
    let look_up = |spec| Offset::Spec(spec).look_up(admin, slice::from_ref(partition));
    check_start(offset, look_up(OffsetSpec::Latest).await?.into_values())?;
    Ok(look_up(OffsetSpec::Earliest)
        .await?
        .into_values()
        .fold(offset, i64::max))
}

fn start(consumer: &mut Consumer, topics: &Topics) -> Result<(), Exception> {
    match topics {
        Topics::Partition(topic, partition, start) => {
            let partition = TopicPartition::new(topic.as_str(), *partition);
            consumer.assign([partition.clone()]);
            match start {
                Offset::At(offset) => consumer.seek(&partition, *offset),
                Offset::Spec(spec) => consumer.seek_to(&partition, *spec),
            }
        }
        // Its offsets have to be looked up first.
        Topics::Selected(_) => {}
        Topics::Named(topic) => {
            consumer.subscribe(Subscription::Topics(vec![topic.as_str().into()]));
        }
        Topics::Matching(pattern) => {
            consumer.subscribe(subscription::pattern_subscription(pattern)?)
        }
    }
    Ok(())
}

async fn print_all(
    mut growth: Option<Growth<'_>>,
    consumer: &mut Consumer,
    printer: &mut Printer<'_>,
    parsed: &Parsed,
    err: &Sink,
) -> Result<(), Ended> {
    let mut decompressor = Decompressor::new();
    while !printer.is_done() {
        if let Some(growth) = &mut growth {
            growth.follow(consumer).await;
        }
        let fetched = consumer.poll(printer.patience().min(REVIEW_AFTER)).await;
        let fetched = fetched.map_err(|error| Ended::Stopped(error.into()))?;
        warn_of_resets(consumer, err);
        if fetched.is_empty() && printer.patience().is_zero() {
            return Err(Ended::Idle);
        }
        print_fetched(&fetched, None, consumer, printer, parsed, &mut decompressor)?;
    }
    Ok(())
}

/// Prints the records before the end offsets that `lookup` finds.
async fn print_until(
    lookup: impl Future<Output = Result<Ends, Exception>>,
    consumer: &mut Consumer,
    printer: &mut Printer<'_>,
    parsed: &Parsed,
    err: &Sink,
) -> Result<(), Ended> {
    let found = printer.unless_idle(Box::pin(lookup)).await;
    let mut ends = found.ok_or(Ended::Idle)?.map_err(Ended::Stopped)?;
    let mut decompressor = Decompressor::new();
    let mut quiet_since = Some(Instant::now());
    let mut has_gap = false;
    while !printer.is_done() && ends.advance(consumer) {
        if printer.patience().is_zero() {
            return Err(Ended::Idle);
        }
        if quiet_since
            .take_if(|it| it.elapsed() >= REVIEW_AFTER)
            .is_some()
        {
            let reviewed = printer.unless_idle(ends.review(consumer)).await;
            reviewed.ok_or(Ended::Idle)?.map_err(Ended::Stopped)?;
            continue;
        }
        quiet_since.get_or_insert_with(Instant::now);
        let fetched = consumer.poll(printer.patience().min(REVIEW_AFTER)).await;
        let fetched = fetched.map_err(|error| Ended::Stopped(error.into()))?;
        has_gap |= warn_of_resets(consumer, err);
        print_fetched(
            &fetched,
            Some(&ends),
            consumer,
            printer,
            parsed,
            &mut decompressor,
        )?;
        if fetched.iter().any(|it| it.from() < ends.of(it.partition())) {
            quiet_since = None;
        } else {
            sleep(REFETCH_PAUSE).await;
        }
    }
    if has_gap {
        let text = "The output is incomplete, because records were deleted before they were read.";
        return Err(Ended::Stopped(Exception::kafka(text.to_owned())));
    }
    Ok(())
}

/// Prints the result of a poll, and moves the consumer back in the partitions that it leaves out.
fn print_fetched(
    fetched: &[PartitionBatches],
    ends: Option<&Ends>,
    consumer: &mut Consumer,
    printer: &mut Printer<'_>,
    parsed: &Parsed,
    decompressor: &mut Decompressor,
) -> Result<(), Ended> {
    let mut result = Ok(());
    for batches in fetched {
        let end = ends.map_or(i64::MAX, |ends| ends.of(batches.partition()));
        if result.is_ok() && !printer.is_done() && batches.from() < end {
            result = print(batches, end, consumer, printer, parsed, decompressor);
        } else {
            consumer.seek(batches.partition(), batches.from());
        }
    }
    result
}

/// Prints the records of a partition before the offset `end`. If it stops early, it moves the consumer back to the first
/// record whose output was not written, so that this record is not committed.
fn print(
    batches: &PartitionBatches,
    end: i64,
    consumer: &mut Consumer,
    printer: &mut Printer<'_>,
    parsed: &Parsed,
    decompressor: &mut Decompressor,
) -> Result<(), Ended> {
    let partition = batches.partition();
    let (mut next, mut is_cut, mut result) = (batches.from(), false, Ok(()));
    let mut unwritten = batches.from();
    printer.prepare(batches, end);
    let read = batches.for_each(decompressor, |consumed| {
        if result.is_err() || printer.is_done() || consumed.record.offset.0 >= end {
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

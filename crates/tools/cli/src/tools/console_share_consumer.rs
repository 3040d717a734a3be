//! `kafka-console-share-consumer`: prints records as a member of a share group.

mod options;

use std::{ffi::OsString, ops::ControlFlow};

use ottla_client::{
    AcknowledgeType, Admin, ConfigResource, Decompressor, ShareConsumer, ShareRecords,
};
use ottla_config::Properties;

use crate::{
    args::{options::Parsed, syntax::Syntax},
    io::{Io, lossy},
    java::exception::Exception,
    properties::{
        share_consumer::{ShareSettings, log_failures},
        support::{self, Client},
    },
    shared::{
        console::{
            Ended, Group, Reader, close_until_signal, explain_waits,
            printer::{Printer, Total},
            settings, unknown_error, until_signal,
        },
        formatter::{Formatter, is_outage},
        new_topic, runtime,
        selection::Partitions,
    },
};
use options::USAGE;

const LOGGER: &str = "org.apache.kafka.tools.consumer.ConsoleShareConsumer";

pub(crate) const SYNTAX: Syntax = Syntax::Jopt(&USAGE);

/// Runs the tool; the result is the exit code.
pub(crate) fn run(arguments: Vec<OsString>, io: Io) -> i32 {
    let (parsed, properties, formatter) = match prepare(&lossy(arguments), &io) {
        Ok(prepared) => prepared,
        Err(code) => return code,
    };
    // Heartbeats continue on other threads while the output is blocked.
    let result = runtime::block_on(consume(&parsed, properties, formatter, &io));
    let result = result.unwrap_or_else(|error| Err(Exception::kafka(error.to_string())));
    result.unwrap_or_else(|exception| unknown_error(&io, LOGGER, &exception))
}

/// The error is the exit code, after the help or an error message was printed.
fn prepare(arguments: &[String], io: &Io) -> Result<(Parsed, Properties, Formatter), i32> {
    let parsed = USAGE.parse(arguments);
    let parsed = parsed.map_err(|error| USAGE.refuse(&io.err, error))?;
    if let Some(code) = USAGE.answer(&parsed, &io.out, &io.err) {
        return Err(code);
    }
    if !parsed.has("topic") {
        return Err(USAGE.refuse(&io.err, "--topic is a required argument"));
    }
    USAGE.require(&parsed, &["bootstrap-server"], &io.err)?;
    if parsed.has("reject") && parsed.has("release") {
        let message = "At most one of --reject and --release may be specified.";
        return Err(USAGE.refuse(&io.err, message));
    }
    let properties = settings::properties(&USAGE, &parsed, "consumer-config", io)?;
    let formatter = settings::formatter(&USAGE, &parsed, &properties, io)?;
    Ok((parsed, properties, formatter))
}

async fn consume(
    parsed: &Parsed,
    mut properties: Properties,
    formatter: Formatter,
    io: &Io,
) -> Result<i32, Exception> {
    let mut printer = Printer::new(formatter, settings::timeout(parsed)?, LOGGER, io);
    for key in ["group.id", "client.id"] {
        if properties.get(key).is_none() {
            properties.set(key, "console-share-consumer");
        }
    }
    let key = "share.acknowledgement.mode";
    support::set_fixed(&mut properties, key, "explicit", &io.err)?;
    new_topic::forbid_creation(&mut properties, &io.err);
    let settings = ShareSettings::of(&properties, &io.err)?;
    support::check(Client::ShareConsumer, &properties, &io.err)?;
    let admin = Admin::new(settings.client.clone());
    let mut consumer = ShareConsumer::new(settings.client, settings.config);
    let (topic, group) = (
        parsed.value("topic")?,
        properties.get("group.id").unwrap_or_default(),
    );
    consumer.subscribe(topic);
    let reader = Reader {
        topic,
        group: Some(Group::Share(group)),
        idle: "new records.",
    };
    let committed = async || match topic {
        Some(topic) if reads_committed(&admin, group).await => {
            Partitions::default().look_up(&admin, topic).await
        }
        _ => Ok(Vec::new()),
    };
    let explaining = explain_waits(io, parsed, &admin, reader, committed);
    let ended = until_signal(async {
        tokio::select! {
            ended = print_all(&mut consumer, &mut printer, parsed) => ended,
            never = Box::pin(explaining) => match never {},
        }
    })
    .await;
    let closed = close_until_signal(async {
        let acknowledged = consumer.close().await;
        log_failures(&acknowledged, &io.err);
        if acknowledged.iter().any(|it| it.result.is_err()) {
            io.err.note_failure();
        }
        ended
    });
    Ok(printer.finish(&closed.await, parsed, Total::Printed))
}

/// Whether the share group waits for open transactions. A user who may not read its settings is told about them anyway.
async fn reads_committed(admin: &Admin, group: &str) -> bool {
    let resource = [ConfigResource::new(ConfigResource::GROUP, group)];
    let described = admin.describe_configs(&resource).await.unwrap_or_default();
    let mut entries = described.into_iter().flat_map(|(_, entries)| entries);
    !entries.any(|it| {
        it.name == "share.isolation.level" && it.value.as_deref() == Some("read_uncommitted")
    })
}

async fn print_all(
    consumer: &mut ShareConsumer,
    printer: &mut Printer<'_>,
    parsed: &Parsed,
) -> Ended {
    if let Err(exception) = printer.read_limit(parsed) {
        return Ended::Failed(exception);
    }
    let mut decompressor = Decompressor::new();
    while !printer.is_done() {
        let fetched = match consumer.poll(printer.patience()).await {
            Ok(fetched) => fetched,
            Err(error) => return Ended::Stopped(error.into()),
        };
        if fetched.is_empty() && printer.patience().is_zero() {
            return Ended::Idle;
        }
        for records in &fetched {
            if let Err(ended) = print(records, consumer, printer, parsed, &mut decompressor) {
                return ended;
            }
        }
    }
    Ended::Done
}

/// Prints the records of a partition. They are acknowledged only after their output was written; closing the
/// consumer releases the others.
fn print(
    records: &ShareRecords,
    consumer: &mut ShareConsumer,
    printer: &mut Printer<'_>,
    parsed: &Parsed,
    decompressor: &mut Decompressor,
) -> Result<(), Ended> {
    let usual = match (parsed.has("reject"), parsed.has("release")) {
        (true, _) => AcknowledgeType::Reject,
        (_, true) => AcknowledgeType::Release,
        _ => AcknowledgeType::Accept,
    };
    let partition = records.partition();
    let (mut outcomes, mut printed) = (Vec::with_capacity(records.count()), Ok(()));
    let read = records.for_each(decompressor, |record| {
        if printer.is_done() {
            return ControlFlow::Break(());
        }
        let outcome = match printer.print(partition, &record.consumed, Some(record.delivery_count))
        {
            Ok(()) => usual,
            Err(exception) if parsed.has("reject-message-on-error") && !is_outage(&exception) => {
                printer.log_error("rejecting this message", &exception);
                AcknowledgeType::Reject
            }
            Err(exception) => {
                printed = Err(Ended::Failed(exception));
                return ControlFlow::Break(());
            }
        };
        outcomes.push((record.consumed.record.offset.0, outcome));
        ControlFlow::Continue(())
    });
    if printer.flush() {
        for (offset, outcome) in outcomes {
            let acknowledged = consumer.acknowledge(partition, offset, outcome);
            acknowledged.map_err(|error| Ended::Stopped(error.into()))?;
        }
    }
    read.map_err(|error| Ended::Stopped(error.into()))?;
    printed
}

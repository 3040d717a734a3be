//! `kafka-verifiable-producer`: produces increasing integers, and prints the result of each as JSON.

mod options;

use std::{
    ffi::OsString,
    sync::{
        Arc,
        atomic::{AtomicU64, Ordering},
    },
};

use ottla_client::{ClientError, ProduceRecord, RecordMetadata};
use ottla_config::Properties;
use ottla_types::Saturate;
use serde_json::json;

use crate::{
    args::{argparse::Matches, syntax::Syntax},
    io::{Io, Sink, lossy},
    java::exception::Exception,
    print::report,
    properties::{
        producer::ProducerSettings,
        support::{self, Client},
    },
    shared::{
        new_topic::Destination,
        perf::{
            Volume,
            sending::{Observer, Sending},
            stopwatch::Stopwatch,
            throttle::Throttle,
        },
        runtime::{self, Signals},
        verifiable::{announce, emit, file_properties},
    },
};
use options::PROGRAM;

pub(crate) const SYNTAX: Syntax = Syntax::Argparse(&PROGRAM);

/// Runs the tool; the result is the exit code.
pub(crate) fn run(arguments: Vec<OsString>, io: Io) -> i32 {
    let matches = match PROGRAM.parse(&lossy(arguments), &io.out, &io.err) {
        Ok(matches) => matches,
        Err(code) => return code,
    };
    let properties = match file_properties(&PROGRAM, &matches, Some("--producer.config"), &io) {
        Ok(properties) => properties,
        Err(code) => return code,
    };
    runtime::run_with_signals(&io, async |signals| {
        let result = produce(&matches, properties, signals, &io).await;
        result.unwrap_or_else(|exception| report::uncaught(&io, &exception))
    })
}

/// The file takes precedence over the options, as in Apache Kafka.
fn settings(
    matches: &Matches,
    mut properties: Properties,
    err: &Sink,
) -> Result<ProducerSettings, Exception> {
    let acks = matches.integer("--acks").unwrap_or(-1).to_string();
    let bootstrap = matches.value("--bootstrap-server").unwrap_or_default();
    for (key, value) in [
        ("bootstrap.servers", bootstrap),
        ("acks", &acks),
        ("retries", "0"),
    ] {
        if properties.get(key).is_none() {
            properties.set(key, value);
        }
    }
    support::check(Client::Producer, &properties, err)?;
    ProducerSettings::of(&properties, err)
}

async fn produce(
    matches: &Matches,
    properties: Properties,
    mut signals: Signals,
    io: &Io,
) -> Result<i32, Exception> {
    let settings = settings(matches, properties, &io.err)?;
    let topic = matches.value("--topic").unwrap_or_default();
    let destination = Destination::of(&settings, topic, matches.has("--create-topic"));
    tokio::select! {
        prepared = destination.prepare(&io.err) => prepared?,
        code = signals.next() => return Ok(code),
    }
    let producer = settings.open().await?;
    let events = Arc::new(Events {
        out: io.out.clone(),
        topic: topic.to_owned(),
        acked: AtomicU64::new(0),
    });
    let target = matches.integer("--throughput").unwrap_or(-1);
    let throttle = Throttle {
        rate: target.into(),
    };
    let stopwatch = Stopwatch::start();
    let mut sending = Sending::new(&producer, Arc::clone(&events), throttle, stopwatch);
    announce(&io.out, "startup_complete");
    let result = tokio::select! {
        result = send_all(&mut sending, matches, &events.topic) => result.map(|()| 0),
        code = signals.next() => Ok(code),
    };
    tokio::select! {
        finished = sending.finish() => finished?,
        code = signals.next() => return Ok(code),
    }
    let sent = sending.sent();
    producer.close().await;
    announce(&io.out, "shutdown_complete");
    let acked = Volume {
        records: events.acked.load(Ordering::Relaxed),
        bytes: 0,
    };
    let summary = json!({
        "sent": sent,
        "acked": acked.records,
        "target_throughput": target,
        "avg_throughput": acked.records_per_second(stopwatch.millis()),
    });
    emit(&io.out, "tool_data", summary);
    result
}

async fn send_all(
    sending: &mut Sending<'_, Events>,
    matches: &Matches,
    topic: &str,
) -> Result<(), Exception> {
    let limit = matches.integer("--max-messages").unwrap_or(-1);
    let prefix = matches.integer("--value-prefix");
    let prefix = prefix.map(|it| format!("{it}.")).unwrap_or_default();
    let keys: Option<u64> = matches.integer("--repeating-keys").map(Saturate::saturate);
    let mut timestamp = matches.long("--message-create-time").filter(|it| *it != -1);
    for index in 0..u64::try_from(limit).unwrap_or(u64::MAX) {
        if let Some(timestamp) = timestamp.filter(|it| *it < 0) {
            return Err(Exception::illegal_argument(format!(
                "Invalid timestamp: {timestamp}. Timestamp should always be non-negative or null."
            )));
        }
        let millis = sending.pace().await?;
        let label = Label {
            key: keys.map(|keys| index.checked_rem(keys).unwrap_or(index).to_string()),
            value: format!("{prefix}{index}"),
        };
        let record = ProduceRecord {
            topic,
            timestamp,
            key: label.key.as_deref().map(str::as_bytes),
            value: Some(label.value.as_bytes()),
            ..ProduceRecord::default()
        };
        sending.send(&record, label.clone()).await;
        // As in Apache Kafka, each record adds the whole time since the start.
        timestamp = timestamp.map(|it| it.saturating_add(millis.saturate()));
    }
    Ok(())
}

/// The key and the value of a record.
#[derive(Clone)]
struct Label {
    key: Option<String>,
    value: String,
}

/// Prints the result of each record.
struct Events {
    out: Sink,
    topic: String,
    acked: AtomicU64,
}

impl Observer for Events {
    type Label = Label;

    fn observe(&self, records: &[Label], result: Result<RecordMetadata, ClientError>) {
        for (delta, Label { key, value }) in (0..).zip(records) {
            match &result {
                Ok(first) => {
                    self.acked.fetch_add(1, Ordering::Relaxed);
                    let fields = json!({
                        "key": key,
                        "value": value,
                        "offset": if first.offset < 0 { -1 } else { first.offset.saturating_add(delta) },
                        "topic": self.topic,
                        "partition": first.partition,
                    });
                    emit(&self.out, "producer_send_success", fields);
                }
                Err(error) => {
                    let fields = json!({
                        "topic": self.topic,
                        "key": key,
                        "value": value,
                        "exception": format!("class {}", error.exception()),
                        "message": error.to_string(),
                    });
                    emit(&self.out, "producer_send_error", fields);
                    self.out.note_failure();
                }
            }
        }
    }
}

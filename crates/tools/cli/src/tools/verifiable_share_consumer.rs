//! `kafka-verifiable-share-consumer`: consumes as a member of a share group, and prints each event as JSON.

mod options;
mod pattern;

use std::{
    ffi::OsString,
    ops::ControlFlow,
    sync::{
        Arc, Mutex, MutexGuard, PoisonError,
        atomic::{AtomicU64, Ordering},
    },
    time::Duration,
};

use ottla_client::{
    Acknowledged, AcknowledgementMode, Admin, AlterConfig, AlterConfigKind, ClientError,
    ConfigResource, Decompressor, ShareConsumer, ShareRecords, TopicPartition,
};
use ottla_config::Properties;
use serde_json::{Value, json};

use crate::{
    args::{argparse::Matches, syntax::Syntax},
    io::{Io, Sink, lossy},
    java::exception::Exception,
    print::{
        log::{Level, log},
        report,
    },
    properties::{
        share_consumer::ShareSettings,
        support::{self, Client},
    },
    shared::{
        console::OUTPUT_CLOSED,
        new_topic,
        runtime::{self, Signals},
        verifiable::{
            announce, emit, file_properties, no_such_constant, processing_error, record_data,
        },
    },
};
use options::PROGRAM;
use pattern::Pattern;

const LOGGER: &str = "org.apache.kafka.tools.VerifiableShareConsumer";

/// The limit of each poll, after which the number of acknowledged records is checked.
const POLL_LIMIT: Duration = Duration::from_millis(100);

pub(crate) const SYNTAX: Syntax = Syntax::Argparse(&PROGRAM);

/// The way in which acknowledgements are sent.
#[derive(Clone, Copy, Debug)]
enum Mode {
    /// With the next poll.
    Auto,
    Async,
    Sync,
}

/// Runs the tool; the result is the exit code.
pub(crate) fn run(arguments: Vec<OsString>, io: Io) -> i32 {
    let matches = match PROGRAM.parse(&lossy(arguments), &io.out, &io.err) {
        Ok(matches) => matches,
        Err(code) => return code,
    };
    let mode = matches.value("--acknowledgement-mode").unwrap_or_default();
    let mode = match mode.to_lowercase().as_str() {
        "auto" => Mode::Auto,
        "async" => Mode::Async,
        "sync" => Mode::Sync,
        _ => {
            let class = format!("{LOGGER}.AcknowledgementMode");
            return report::uncaught(&io, &no_such_constant(&class, mode));
        }
    };
    let pattern = match Pattern::parse(matches.value("--ack-pattern").unwrap_or_default()) {
        Ok(pattern) => pattern,
        Err(exception) => return report::uncaught(&io, &exception),
    };
    if !pattern.is_empty() && matches!(mode, Mode::Auto) {
        let message =
            "--ack-pattern requires --acknowledgement-mode to be 'sync' or 'async', not 'auto'";
        return PROGRAM.refuse(message, &io.err);
    }
    if pattern.only_renews() {
        let message = "--ack-pattern must contain at least one non-RENEW type; a pattern of only 'renew' would re-deliver \
                       every record indefinitely without ever resolving it";
        return PROGRAM.refuse(message, &io.err);
    }
    let properties = match file_properties(&PROGRAM, &matches, None, &io) {
        Ok(properties) => properties,
        Err(code) => return code,
    };
    match settings(&matches, properties, &io.err) {
        Ok(mut settings) => {
            if !pattern.is_empty() {
                settings.config.acknowledgement = AcknowledgementMode::Explicit;
            }
            runtime::run_with_signals(&io, async |signals| {
                consume(
                    &matches,
                    (mode, Arc::new(Mutex::new(pattern))),
                    settings,
                    signals,
                    &io,
                )
                .await
            })
        }
        Err(exception) => report::uncaught(&io, &exception),
    }
}

fn settings(
    matches: &Matches,
    mut properties: Properties,
    err: &Sink,
) -> Result<ShareSettings, Exception> {
    for (key, option) in [
        ("bootstrap.servers", "bootstrap-server"),
        ("group.id", "group-id"),
    ] {
        let value = matches.value(&format!("--{option}")).unwrap_or_default();
        support::set_from_option(&mut properties, key, option, value, err)?;
    }
    new_topic::forbid_creation(&mut properties, err);
    let settings = ShareSettings::of(&properties, err)?;
    support::check(Client::ShareConsumer, &properties, err)?;
    Ok(settings)
}

async fn consume(
    matches: &Matches,
    (mode, pattern): (Mode, Arc<Mutex<Pattern>>),
    settings: ShareSettings,
    mut signals: Signals,
    io: &Io,
) -> i32 {
    let acknowledged = Arc::new(AtomicU64::new(0));
    let (out, total) = (io.out.clone(), Arc::clone(&acknowledged));
    let chosen = Arc::clone(&pattern);
    let config = settings.config.on_acknowledged(move |result| {
        total.fetch_add(
            print_acknowledged(&out, result, &mut lock(&chosen)),
            Ordering::Relaxed,
        );
    });
    let admin = Admin::new(settings.client.clone());
    let mut consumer = ShareConsumer::new(settings.client, config);
    announce(&io.out, "startup_complete");
    let work = async {
        set_reset_strategy(&admin, matches, &io.out).await?;
        poll_all(&mut consumer, matches, (mode, &pattern), &acknowledged, io).await
    };
    let code = tokio::select! {
        result = work => match result {
            Ok(()) => 0,
            Err(exception) => processing_error(io, "share consumer", LOGGER, &exception),
        },
        code = signals.next() => code,
    };
    tokio::select! {
        // The results are also passed to the function that prints them.
        _ = consumer.close() => announce(&io.out, "shutdown_complete"),
        code = signals.next() => return code,
    }
    code
}

fn lock(pattern: &Mutex<Pattern>) -> MutexGuard<'_, Pattern> {
    pattern.lock().unwrap_or_else(PoisonError::into_inner)
}

async fn set_reset_strategy(admin: &Admin, matches: &Matches, out: &Sink) -> Result<(), Exception> {
    let strategy = matches.value("--offset-reset-strategy").unwrap_or_default();
    let strategy = strategy.to_lowercase();
    match strategy.as_str() {
        "" => return Ok(()),
        "earliest" | "latest" => {}
        "by_duration" => {
            let message = "<:duration> part is missing in by_duration auto offset reset strategy.";
            return Err(Exception::illegal_argument(message));
        }
        _ => {
            let message = format!("Unknown auto offset reset strategy: {strategy}");
            return Err(Exception::illegal_argument(message));
        }
    }
    let group = matches.value("--group-id").unwrap_or_default();
    let group = ConfigResource::new(ConfigResource::GROUP, group);
    let change = AlterConfig {
        name: "share.auto.offset.reset".to_owned(),
        kind: AlterConfigKind::Set,
        value: Some(strategy.clone()),
    };
    let altered = admin.alter_configs(&group, &[change]).await;
    altered.map_err(|error| Exception::from(error).in_execution())?;
    let fields = json!({ "offsetResetStrategy": strategy });
    emit(out, "offset_reset_strategy_set", fields);
    Ok(())
}

async fn poll_all(
    consumer: &mut ShareConsumer,
    matches: &Matches,
    (mode, pattern): (Mode, &Mutex<Pattern>),
    acknowledged: &AtomicU64,
    io: &Io,
) -> Result<(), Exception> {
    let limit = matches.integer("--max-messages").unwrap_or(-1);
    let limit = u64::try_from(limit).unwrap_or(u64::MAX);
    let mut decompressor = Decompressor::new();
    consumer.subscribe(matches.value("--topic"));
    while acknowledged.load(Ordering::Relaxed) < limit {
        let fetched = consumer
            .poll(POLL_LIMIT)
            .await
            .map_err(|error| match error {
                ClientError::Argument(text) => {
                    Exception::new("java.lang.IllegalStateException", &*text)
                }
                error => error.into(),
            })?;
        if fetched.is_empty() {
            continue;
        }
        print_consumed(
            &fetched,
            matches.has("--verbose"),
            &mut decompressor,
            &io.out,
        )?;
        if io.out.has_lost_text() {
            // Closing the consumer releases the records.
            io.err.line(OUTPUT_CLOSED);
            break;
        }
        for records in &fetched {
            for offset in records.offsets() {
                let kind = lock(pattern).choose(records.partition(), offset);
                if let Some(kind) = kind {
                    consumer.acknowledge(records.partition(), offset, kind)?;
                }
            }
        }
        match mode {
            Mode::Auto => {}
            Mode::Async => consumer.commit_in_background(),
            Mode::Sync => {
                let results = consumer.commit().await;
                for failed in results.iter().filter(|it| it.result.is_err()) {
                    let (id, partition) = (failed.topic_id, &failed.partition);
                    let text = format!(
                        "Failed to commit offset synchronously for topic partition: {id}:{partition}"
                    );
                    log(&io.err, Level::Error, text, LOGGER);
                    io.err.note_failure();
                }
            }
        }
    }
    Ok(())
}

fn print_consumed(
    fetched: &[ShareRecords],
    is_verbose: bool,
    decompressor: &mut Decompressor,
    out: &Sink,
) -> Result<(), ClientError> {
    let mut summaries = Vec::new();
    for records in fetched {
        let partition = records.partition();
        records.for_each(decompressor, |record| {
            if is_verbose {
                let fields = record_data(partition, &record.consumed.record);
                emit(out, "record_data", fields);
            }
            ControlFlow::Continue(())
        })?;
        summaries.push(summary(partition, &records.offsets().collect::<Vec<_>>()));
    }
    let count: usize = fetched.iter().map(ShareRecords::count).sum();
    let fields = json!({ "count": count, "partitions": summaries });
    emit(out, "records_consumed", fields);
    Ok(())
}

/// Returns the number of records whose acknowledgement has succeeded.
fn print_acknowledged(out: &Sink, acknowledged: &Acknowledged, pattern: &mut Pattern) -> u64 {
    let offsets: Vec<_> = acknowledged.offsets.iter().cloned().flatten().collect();
    let count = offsets.len() as u64;
    let partitions = [summary(&acknowledged.partition, &offsets)];
    let is_success = acknowledged.result.is_ok();
    let mut fields = json!({ "count": count, "partitions": partitions, "success": is_success });
    if let Err(error) = &acknowledged.result {
        fields["error"] = error.to_string().into();
    } else if !pattern.is_empty() {
        fields["ackTypeCounts"] = json!(pattern.acknowledged(&acknowledged.partition, &offsets));
    }
    emit(out, "offsets_acknowledged", fields);
    if is_success { count } else { 0 }
}

fn summary(partition: &TopicPartition, offsets: &[i64]) -> Value {
    json!({
        "topic": *partition.topic,
        "partition": partition.partition.0,
        "count": offsets.len(),
        "offsets": offsets,
    })
}

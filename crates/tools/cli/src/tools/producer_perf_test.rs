//! `kafka-producer-perf-test`: measures the throughput and latency of a producer.

mod options;
mod payload;
mod settings;
mod statistics;

use std::{ffi::OsString, sync::Arc};

use ottla_client::{ProduceRecord, Producer};

use crate::{
    args::syntax::Syntax,
    io::{Io, lossy},
    java::exception::Exception,
    print::report,
    shared::{
        new_topic::Destination,
        perf::{sending::Sending, stopwatch::Stopwatch},
        runtime,
    },
};
use options::PROGRAM;
use settings::Settings;
use statistics::{Results, Sent};

pub(crate) const SYNTAX: Syntax = Syntax::Argparse(&PROGRAM);

/// Runs the tool; the result is the exit code.
pub(crate) fn run(arguments: Vec<OsString>, io: Io) -> i32 {
    let matches = match PROGRAM.parse(&lossy(arguments), &io.out, &io.err) {
        Ok(matches) => matches,
        Err(code) => return code,
    };
    if let Some(message) = settings::mistake(&matches) {
        return PROGRAM.refuse(message, &io.err);
    }
    runtime::run(&io, async {
        let result = async {
            let settings = Settings::of(&matches, &io)?;
            let destination = Destination::of(
                &settings.producer,
                &settings.topic,
                matches.has("--create-topic"),
            );
            destination.prepare(&io.err).await?;
            measure(settings, &io).await
        };
        let failed = |exception| report::uncaught(&io, &exception);
        result.await.map_or_else(failed, |()| 0)
    })
}

async fn measure(mut settings: Settings, io: &Io) -> Result<(), Exception> {
    let producer = settings.producer.open().await?;
    if let Some(warmup) = settings.warmup {
        io.out.line(format_args!(
            "Warmup first {warmup} records. Steady state results will print after the complete test summary."
        ));
    }
    let stopwatch = Stopwatch::start();
    let results = Results::new(stopwatch, settings.records, settings.interval_ms, io)?;
    let results = Arc::new(results);
    let sent = send_all(&producer, &mut settings, &results, stopwatch).await;
    results.clear_progress();
    sent?;
    results.print_summaries();
    if settings.prints_metrics {
        results.print_metrics(&settings.producer.client_id);
    }
    producer.close().await;
    Ok(())
}

async fn send_all(
    producer: &Producer,
    settings: &mut Settings,
    results: &Arc<Results>,
    stopwatch: Stopwatch,
) -> Result<(), Exception> {
    let mut sending = Sending::new(producer, Arc::clone(results), settings.throttle, stopwatch);
    let mut transaction_start = None;
    for index in 0..settings.records {
        let value = settings.payloads.next(index, &mut settings.random);
        let key = settings.keys.next(index, &mut settings.random);
        let millis = sending.pace().await?;
        if settings.transaction_ms.is_some() && transaction_start.is_none() {
            producer.begin_transaction().map_err(|error| error.cause)?;
            transaction_start = Some(millis);
        }
        if settings.warmup == Some(index) {
            results.start_steady_state(millis)?;
        }
        let record = ProduceRecord {
            topic: &settings.topic,
            timestamp: Some(stopwatch.epoch_ms(millis)),
            key: key.as_deref().map(str::as_bytes),
            value: Some(value),
            ..ProduceRecord::default()
        };
        let label = Sent {
            millis,
            bytes: value.len() as u64,
            is_steady: settings.warmup.is_some_and(|warmup| index >= warmup),
        };
        sending.send(&record, label).await;
        if let (Some(start), Some(limit)) = (transaction_start, settings.transaction_ms)
            && (millis - start >= limit || index + 1 == settings.records)
        {
            sending.watch();
            let committed = producer.commit_transaction().await;
            committed.map_err(|error| error.cause)?;
            transaction_start = None;
        }
    }
    sending.finish().await
}

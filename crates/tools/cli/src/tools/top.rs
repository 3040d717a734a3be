//! `ottla top`: a live view of brokers, topics, throughput and group lag.

mod banner;
mod details;
mod navigation;
mod screen;
mod snapshot;
mod tables;
mod view;

use std::{ffi::OsString, time::Duration};

use clap::{CommandFactory as _, Parser};
use ottla_advisor::overview::Load;
use serde_json::{Value, json};

use crate::{
    args::syntax::Syntax,
    io::Io,
    io::printable,
    java::exception::Exception,
    print::{
        output::{self, Format},
        report,
    },
    shared::{
        connect,
        diagnosis::{Examiner, health_document},
        runtime,
    },
};
use snapshot::{Sizes, Snapshot};

/// Show health, brokers, topics, throughput and group lag, live
///
/// Rates are the growth of the partitions' end offsets and of the leaders' logs between two updates.
#[derive(Debug, Parser)]
#[command(name = "top", bin_name = "ottla top")]
struct Arguments {
    #[command(flatten)]
    connection: connect::Connection,
    /// The time between two updates
    #[arg(long, value_name = "MILLISECONDS", default_value_t = 2000, value_parser = clap::value_parser!(u64).range(100..=3_600_000))]
    interval_ms: u64,
    /// Print one update and end. This is the default without a terminal
    #[arg(long)]
    once: bool,
    /// The format of one update; json implies --once
    #[arg(long, value_enum, value_name = "FORMAT", default_value_t)]
    output: Format,
}

pub(crate) const SYNTAX: Syntax = Syntax::Clap(Arguments::command);

/// Runs the tool; the result is the exit code.
pub(crate) fn run(arguments: Vec<OsString>, io: Io) -> i32 {
    let arguments: Arguments = match crate::args::syntax::parse_clap(arguments, &io) {
        Ok(arguments) => arguments,
        Err(code) => return code,
    };
    runtime::run(&io, async {
        watch(&arguments, &io)
            .await
            .unwrap_or_else(|exception| report::plain(&io, &exception))
    })
}

async fn watch(arguments: &Arguments, io: &Io) -> Result<i32, Exception> {
    let examiner = Examiner::new(&arguments.connection, &io.err)?;
    let interval = Duration::from_millis(arguments.interval_ms);
    let is_live = io.interactive && !arguments.once && arguments.output == Format::Text;
    let health = examiner.health().await;
    if arguments.output == Format::Text && !is_live {
        io.out.line(format_args!("{health}\n"));
    }
    let first = Snapshot::take(&examiner.admin, health.clone(), None).await?;
    if is_live {
        let shown = screen::show(&examiner, first, interval).await;
        return shown.map_err(|error| Exception::of_file("the terminal", &error));
    }
    tokio::time::sleep(interval).await;
    let snapshot = Snapshot::take(&examiner.admin, health, Some(&first)).await?;
    let overview = &snapshot.overview;
    match arguments.output {
        Format::Json => output::json(&io.out, &document(&snapshot)),
        Format::Text => {
            let summary = tables::summary(&snapshot, usize::MAX);
            io.out.line(format_args!(
                "{summary}\n{}",
                tables::controller(&snapshot.health)
            ));
            for table in tables::all(&snapshot, tables::Order::Busiest) {
                io.out.text(format_args!("\n{}", table.to_text()));
            }
            for error in &overview.errors {
                io.err.line(format_args!("warning: {}", printable(error)));
            }
            for code in &overview.error_codes {
                io.err.note_refusal(Some(*code));
            }
        }
    }
    Ok(0)
}

fn document(snapshot: &Snapshot) -> Value {
    let Snapshot { overview, health } = snapshot;
    let sizes = Sizes::of(overview);
    let load = |load: &Load, has_size: bool| {
        json!({
            "partitions": load.partitions,
            "underReplicated": load.under_replicated,
            "offline": load.offline,
            "bytes": has_size.then_some(load.bytes),
            "recordsPerSecond": load.records_per_second,
            "bytesPerSecond": load.bytes_per_second,
        })
    };
    let brokers = overview.brokers.iter().map(|it| {
        json!({
            "id": it.node.id,
            "host": it.node.host,
            "port": it.node.port,
            "rack": it.node.rack,
            "replicas": it.replicas,
            "bytes": it.bytes,
            "load": load(&it.load, sizes.knows_leader(it.node.id)),
        })
    });
    let topics = overview.topics.iter().map(|it| {
        let has_size = sizes.knows_topic(&it.name);
        json!({
            "name": it.name,
            "internal": it.is_internal,
            "replicaBytes": has_size.then_some(it.replica_bytes),
            "load": load(&it.load, has_size),
        })
    });
    let groups = overview.groups.iter().map(|it| {
        json!({
            "groupId": it.lag.group.id,
            "type": it.lag.group.kind.name(),
            "status": it.verdict.status.name(),
            "state": it.lag.group.state.name(),
            "members": it.lag.group.members.len(),
            "lag": it.lag.total(),
            "unknownPartitions": it.lag.unknown_partitions(),
            "lagPerSecond": it.lag_per_second,
        })
    });
    json!({
        "health": health_document(health),
        "clusterId": overview.cluster_id,
        "load": load(&overview.load, sizes.knows_all()),
        "brokers": brokers.collect::<Value>(),
        "fencedBrokers": tables::fenced(snapshot).map(|it| it.id).collect::<Value>(),
        "topics": topics.collect::<Value>(),
        "groups": groups.collect::<Value>(),
        "errors": overview.errors,
    })
}

//! `ottla top`: a live view of brokers, topics, throughput and group lag.

mod screen;
mod snapshot;
mod tables;

use std::{ffi::OsString, time::Duration};

use clap::{CommandFactory as _, Parser};
use ottla_client::{Admin, Notices, admin::overview::Load};
use serde_json::{Value, json};

use crate::{
    args::syntax::Syntax,
    io::Io,
    java::exception::Exception,
    print::{
        output::{self, Format},
        report,
    },
    shared::{connect, runtime},
};
use snapshot::Snapshot;

/// The time limit of each call, so that a broker that is down does not freeze the view.
const PATIENCE: Duration = Duration::from_secs(5);

/// Show brokers, topics, throughput and group lag, live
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
    let mut connector = arguments
        .connection
        .admin(&io.err)?
        .cluster()
        .connector()
        .clone();
    let config = &mut connector.config;
    config.api_timeout = config.api_timeout.min(PATIENCE);
    config.request_timeout = config.request_timeout.min(PATIENCE);
    // Log lines would break the screen. The overview lists the calls that failed.
    config.notices = Notices::default();
    let admin = Admin::new(connector);
    let interval = Duration::from_millis(arguments.interval_ms);
    let first = Snapshot::take(&admin, None).await?;
    if io.interactive && !arguments.once && arguments.output == Format::Text {
        let shown = screen::show(&admin, first, interval).await;
        return shown.map_err(|error| Exception::of_file("the terminal", &error));
    }
    tokio::time::sleep(interval).await;
    let snapshot = Snapshot::take(&admin, Some(&first)).await?;
    let overview = &snapshot.overview;
    match arguments.output {
        Format::Json => output::json(&io.out, &document(&snapshot)),
        Format::Text => {
            io.out.line(tables::summary(overview, usize::MAX));
            for table in tables::all(&snapshot, tables::Order::Busiest) {
                io.out.text(format_args!("\n{}", table.to_text()));
            }
            for error in &overview.errors {
                io.err
                    .line(format_args!("warning: {}", report::printable(error)));
            }
        }
    }
    Ok(0)
}

fn document(Snapshot { overview, down }: &Snapshot) -> Value {
    let load = |load: &Load| {
        json!({
            "partitions": load.partitions,
            "underReplicated": load.under_replicated,
            "offline": load.offline,
            "bytes": load.bytes,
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
            "load": load(&it.load),
        })
    });
    let topics = overview
        .topics
        .iter()
        .map(|it| json!({"name": it.name, "load": load(&it.load)}));
    let groups = overview.groups.iter().map(|it| {
        json!({
            "groupId": it.lag.group.id,
            "type": it.lag.group.kind.name(),
            "state": it.lag.group.state.name(),
            "members": it.lag.group.members.len(),
            "lag": it.lag.total(),
            "lagPerSecond": it.lag_per_second,
        })
    });
    json!({
        "clusterId": overview.cluster_id,
        "load": load(&overview.load),
        "brokers": brokers.collect::<Value>(),
        "fencedBrokers": down.iter().map(|it| it.id).collect::<Value>(),
        "topics": topics.collect::<Value>(),
        "groups": groups.collect::<Value>(),
        "errors": overview.errors,
    })
}

//! `kafka-transactions`: lists and describes transactions and producers, and finds and aborts hanging
//! transactions.

mod options;
mod print;

use std::{ffi::OsString, time::Duration};

use ottla_client::{
    Admin, TopicPartition,
    admin::transactions::{AbortSpec, HangingSearch, TransactionFilter},
};
use ottla_types::Saturate;

use crate::{
    args::{argparse::Matches, syntax::Syntax},
    io::{Io, Sink, lossy},
    java::exception::Exception,
    print::{output::Format, report},
    shared::{admin_tool, connect, runtime, tool_error::ToolError},
};
use options::PROGRAM;

/// The error of a step that has failed because of `cause`.
fn failed_step(step: &str, cause: &Exception) -> ToolError {
    let message = format!("{step}: {}", cause.text());
    ToolError::terse(format!(
        "{message}. Enable debug logging for additional detail."
    ))
    .caused_by(Exception::new(&cause.class, message))
}

fn step<E: Into<Exception>>(step: impl Into<String>) -> impl FnOnce(E) -> ToolError {
    |cause| failed_step(&step.into(), &cause.into())
}

pub(crate) const SYNTAX: Syntax = Syntax::Argparse(&PROGRAM);

/// Runs the tool; the result is the exit code.
pub(crate) fn run(arguments: Vec<OsString>, io: Io) -> i32 {
    let matches = match PROGRAM.parse(&lossy(arguments), &io.out, &io.err) {
        Ok(matches) => matches,
        Err(code) => return code,
    };
    runtime::run(&io, async {
        let result = execute(&matches, &io).await;
        result.unwrap_or_else(|error| error.report_message(&io))
    })
}

/// Runs the sub-command, and returns the exit code.
async fn execute(matches: &Matches, io: &Io) -> Result<i32, ToolError> {
    let with_json = ["list", "describe", "describe-producers", "find-hanging"];
    let format = admin_tool::format(matches, &with_json)?;
    let properties = connect::properties_of(matches.value("--command-config"), &io.err)
        .map_err(step("Failed to load admin client properties"))?;
    let admin = connect::admin(admin_tool::bootstrap(matches)?, &properties, &io.err);
    let admin = match &admin {
        Ok(admin) => admin,
        Err(exception) => return Ok(report::uncaught(io, exception)),
    };
    let out = &io.out;
    let result = match matches.command {
        "list" => list(admin, matches, format, io).await,
        "describe" => describe(admin, matches, format, out).await,
        "describe-producers" => describe_producers(admin, matches, format, out).await,
        "find-hanging" => find_hanging(admin, matches, format, out).await,
        "abort" => abort(admin, matches).await,
        _ => {
            let id = matches.value("--transactionalId").unwrap_or_default();
            let failed = step(format!("Failed to force terminate transactionalId `{id}`"));
            admin.force_terminate_transaction(id).await.map_err(failed)
        }
    };
    result.map(|()| 0)
}

async fn list(admin: &Admin, matches: &Matches, format: Format, io: &Io) -> Result<(), ToolError> {
    let mut filter = TransactionFilter::default();
    let millis = matches.long("--duration-filter");
    let millis = millis.and_then(|millis| millis.try_into().ok());
    filter.longer_than = millis.map(Duration::from_millis);
    filter.id_pattern = matches.value("--transactional-id-pattern").map(Into::into);
    let listings = admin.list_transactions(&filter).await;
    let listings = listings.map_err(step("Failed to list transactions"))?;
    if let Err(error) = admin.check_transaction_coordinators().await {
        io.err.line(format_args!("warning: {error}"));
        io.err.note_failure();
    }
    print::listings(&listings, format, &io.out);
    Ok(())
}

async fn describe(
    admin: &Admin,
    matches: &Matches,
    format: Format,
    out: &Sink,
) -> Result<(), ToolError> {
    let id = matches.value("--transactional-id").unwrap_or_default();
    let failed = format!("Failed to describe transaction state of transactional-id `{id}`");
    let description = admin.describe_transaction(id).await.map_err(step(failed))?;
    print::description(id, &description, format, out);
    Ok(())
}

async fn describe_producers(
    admin: &Admin,
    matches: &Matches,
    format: Format,
    out: &Sink,
) -> Result<(), ToolError> {
    let partition = partition(matches);
    let broker = matches.integer("--broker-id");
    let replica = broker.map_or_else(|| "leader".to_owned(), |id| format!("broker {id}"));
    let failed = format!("Failed to describe producers for partition {partition} on {replica}");
    let producers = admin.producers_of(&partition, broker).await;
    print::producers(&producers.map_err(step(failed))?, format, out);
    Ok(())
}

async fn find_hanging(
    admin: &Admin,
    matches: &Matches,
    format: Format,
    out: &Sink,
) -> Result<(), ToolError> {
    let mut search = HangingSearch::default();
    search.broker = matches.integer("--broker-id");
    search.topic = matches.value("--topic").map(Into::into);
    search.partition = matches.integer("--partition");
    if let Some(minutes) = matches.integer("--max-transaction-timeout") {
        search.max_timeout = Duration::from_mins(minutes.saturate());
    }
    if search.topic.is_none() && search.broker.is_none() {
        return Err("The `find-hanging` command requires either --topic or --broker-id to limit the scope of the search".into());
    }
    if search.topic.is_none() && search.partition.is_some() {
        return Err("The --partition argument requires --topic to be provided".into());
    }
    let hanging = admin.find_hanging_transactions(&search).await;
    let hanging = hanging.map_err(|error| failed_step(&error.step, &error.cause.into()))?;
    print::hanging(&hanging, format, out);
    Ok(())
}

const UNIDENTIFIED: &str = "The transaction to abort must be identified either with --start-offset (for brokers on 3.0 or above) or with --producer-id, --producer-epoch, and --coordinator-epoch (for older brokers)";

async fn abort(admin: &Admin, matches: &Matches) -> Result<(), ToolError> {
    let partition = partition(matches);
    let spec = match (
        matches.long("--start-offset"),
        matches.long("--producer-id"),
    ) {
        (Some(offset), _) => {
            let failed = format!("Failed to validate producer state for partition {partition}");
            let producers = admin.producers_of(&partition, None).await;
            let mut producers = producers.map_err(step(failed))?.into_iter();
            let open = producers.find(|it| it.transaction_start_offset == Some(offset));
            let open = open.ok_or_else(|| {
                format!("Could not find any open transactions starting at offset {offset} on partition {partition}")
            })?;
            AbortSpec::of(partition, &open)
        }
        (None, Some(producer_id)) => {
            let epoch = matches.short("--producer-epoch");
            let epoch = epoch.ok_or("Missing required argument --producer-epoch")?;
            let coordinator = matches.integer("--coordinator-epoch");
            let coordinator = coordinator.ok_or("Missing required argument --coordinator-epoch")?;
            AbortSpec::new(partition, producer_id, epoch, coordinator)
        }
        (None, None) => return Err(UNIDENTIFIED.into()),
    };
    let failed = step(format!("Failed to abort transaction {spec}"));
    admin.abort_transaction(&spec).await.map_err(failed)
}

/// The partition of a sub-command that requires `--topic` and `--partition`.
fn partition(matches: &Matches) -> TopicPartition {
    let topic = matches.value("--topic").unwrap_or_default();
    TopicPartition::new(topic, matches.integer("--partition").unwrap_or_default())
}

//! `--execute` and `--cancel`: start and revert reassignments and moves between log directories.

use std::{collections::BTreeMap, time::Duration};

use ottla_client::{
    Admin, ErrorCode, TopicPartition,
    admin::partitions::{OngoingReassignment, PartitionResults, Replica},
};
use ottla_types::{Saturate, text::plural};
use tokio::time::{Instant, sleep};

use super::{
    assignment::{Assignment, Checks, describe, unknown},
    options::PLAN_FILE,
    status::clear_throttles,
};
use crate::{
    args::options::Parsed,
    io::{Io, Sink},
    java::{
        exception::Exception,
        hash_order::{hash_set, joined},
    },
    shared::tool_error::ToolError,
};

/// The pause before a broker is asked again to move a replica that it does not have yet.
const MOVE_BACKOFF: Duration = Duration::from_millis(100);

const BUSY: &str = "Cannot execute because there is an existing partition assignment.  Use --additional to override this and create a new partition assignment in addition to the existing one. The --additional flag can also be used to change the throttle by resubmitting the current reassignment.";

pub(super) async fn execute(admin: &Admin, parsed: &Parsed, io: &Io) -> Result<(), ToolError> {
    let out = &io.out;
    // A negative rate means none.
    let rate_of = |name| parsed.number(name).map(|it| u64::try_from(it?).ok());
    let rate = rate_of("throttle")?;
    let directory_rate = rate_of("replica-alter-log-dirs-throttle")?;
    let timeout = timeout_of(parsed)?;
    let target = Assignment::read(
        parsed.value(PLAN_FILE)?.unwrap_or_default(),
        Checks::All,
        &io.err,
    )?;
    let ongoing = admin.list_partition_reassignments().await?;
    if !ongoing.is_empty() && !parsed.has("additional") {
        return Err(ToolError::terse(BUSY));
    }
    let current = current_of(admin, &target).await?;
    out.line(format_args!(
        "Current partition replica assignment\n\n{}\n\nSave this to use as the --reassignment-json-file option during rollback",
        current.to_json()
    ));
    if rate.is_some() || directory_rate.is_some() {
        out.line("Warning: You must run --verify periodically, until the reassignment completes, to ensure the throttle is removed.");
    }
    if let Some(rate) = rate {
        let moves = all_moves(&ongoing, current, &target);
        admin.throttle_reassignments(&moves, rate).await?;
        out.line(format_args!(
            "The inter-broker throttle limit was set to {rate} B/s"
        ));
    }
    if let Some(rate) = directory_rate {
        let brokers = hash_set(target.directories.keys().map(|replica| replica.broker));
        admin.throttle_log_dir_moves(&brokers, rate).await?;
        out.line(format_args!(
            "The replica-alter-dir throttle limit was set to {rate} B/s"
        ));
    }
    let may_change_factor = !parsed.has("disallow-replication-factor-change");
    let results = admin.reassign_partitions(&target.replicas, may_change_factor);
    let errors = errors_in(&results.await);
    if !errors.is_empty() {
        let errors = errors.join("\n");
        return Err(ToolError::terse(format!(
            "Error reassigning partition(s):\n{errors}"
        )));
    }
    out.line(format_args!(
        "Successfully started partition reassignment{} for {}",
        plural(target.replicas.len()),
        joined(target.replicas.keys(), ",")
    ));
    move_logs(admin, target.directories, timeout, out).await
}

pub(super) async fn cancel(admin: &Admin, parsed: &Parsed, io: &Io) -> Result<(), ToolError> {
    let out = &io.out;
    let timeout = timeout_of(parsed)?;
    let target = Assignment::read(
        parsed.value(PLAN_FILE)?.unwrap_or_default(),
        Checks::Form,
        &io.err,
    )?;
    let active = admin.list_partition_reassignments().await?.into_keys();
    let active: Vec<_> = active
        .filter(|it| target.replicas.contains_key(it))
        .collect();
    let errors = errors_in(&admin.cancel_reassignments(&active).await);
    if !errors.is_empty() {
        let (suffix, errors) = (plural(errors.len()), errors.join("\n"));
        let message = format!("Error cancelling partition reassignment{suffix} for:\n{errors}");
        return Err(ToolError::terse(message));
    }
    if active.is_empty() {
        out.line("None of the specified partition reassignments are active.");
    } else {
        let (suffix, list) = (plural(active.len()), joined(&active, ","));
        out.line(format_args!(
            "Successfully cancelled partition reassignment{suffix} for: {list}"
        ));
    }
    let replicas = Vec::from_iter(target.directories.keys().cloned());
    let locations = admin.locate_replicas(&replicas).await?.into_iter();
    let moving = locations.filter(|(_, location)| location.future.is_some());
    let back = moving.filter_map(|(replica, location)| Some((replica, location.current?)));
    let back: BTreeMap<_, _> = back.collect();
    if back.is_empty() {
        // Apache Kafka's tool leaves out the line end.
        let end = if out.is_terminal() { "\n" } else { "" };
        out.text(format_args!(
            "None of the specified partition moves are active.{end}"
        ));
    }
    move_logs(admin, back, timeout, out).await?;
    if !parsed.has("preserve-throttles") {
        clear_throttles(admin, &target, Some(out)).await?;
    }
    Ok(())
}

fn timeout_of(parsed: &Parsed) -> Result<Duration, ToolError> {
    let millis = parsed.number("timeout")?.unwrap_or_default();
    Ok(Duration::from_millis(millis.saturate()))
}

/// The present assignment of the partitions in `target`, whose brokers and partitions must all exist.
async fn current_of(admin: &Admin, target: &Assignment) -> Result<Assignment, ToolError> {
    let running = admin.brokers().await?;
    let mut named = hash_set(target.replicas.values().flatten().copied()).into_iter();
    if let Some(id) = named.find(|id| running.iter().all(|broker| broker.id != *id)) {
        return Err(ToolError::command_failed(format!("Unknown broker id {id}")));
    }
    let metadata = describe(admin, &target.topics()).await?;
    let partitions = target.replicas.keys();
    let missing = partitions.filter(|it| metadata.partition(&it.topic, it.partition.0).is_none());
    let missing = joined(hash_set(missing.cloned()), ", ");
    if !missing.is_empty() {
        return Err(unknown(&format!("Unable to find partition: {missing}")).into());
    }
    let is_wanted = |partition: &TopicPartition| target.replicas.contains_key(partition);
    Ok(Assignment::of_cluster(admin, &metadata, is_wanted).await?)
}

/// The replicas before and after each move that is under way or about to start.
fn all_moves(
    ongoing: &BTreeMap<TopicPartition, OngoingReassignment>,
    current: Assignment,
    target: &Assignment,
) -> BTreeMap<TopicPartition, (Vec<i32>, Vec<i32>)> {
    let current = current.replicas.into_iter();
    let mut moves: BTreeMap<_, _> = current
        .map(|(key, from)| (key, (from, Vec::new())))
        .collect();
    for (partition, it) in ongoing {
        moves.insert(partition.clone(), (it.original(), it.target()));
    }
    for (partition, (_, to)) in &mut moves {
        if let Some(replicas) = target.replicas.get(partition) {
            to.clone_from(replicas);
        }
    }
    moves
}

fn errors_in(results: &PartitionResults<()>) -> Vec<String> {
    let errors = results.iter().filter_map(|(partition, result)| {
        let error = result.as_ref().err()?;
        Some(format!("{partition}: {error}"))
    });
    errors.collect()
}

/// Starts moves between log directories. A broker can start one only once the reassignment has given it the
/// replica.
async fn move_logs(
    admin: &Admin,
    mut pending: BTreeMap<Replica, String>,
    timeout: Duration,
    out: &Sink,
) -> Result<(), ToolError> {
    let start = Instant::now();
    while !pending.is_empty() {
        let mut lines = String::new();
        for (replica, result) in admin.alter_replica_log_dirs(&pending).await {
            match result {
                Ok(()) => {
                    let path = pending.remove(&replica).unwrap_or_default();
                    let (partition, broker) = (replica.partition, replica.broker);
                    lines += &format!(
                        "Successfully started moving log directory to {path} for replica {partition} with broker {broker} \n"
                    );
                }
                Err(error) if error.code() == Some(ErrorCode::REPLICA_NOT_AVAILABLE) => {}
                Err(error) => {
                    let message = format!("Failed to alter dir for {replica}");
                    let cause = Exception::from(error).after(&format!("{message}: "));
                    return Err(ToolError::command_failed(message).caused_by(cause));
                }
            }
        }
        out.text(lines);
        if pending.is_empty() {
            break;
        }
        if start.elapsed() >= timeout {
            let (suffix, list) = (plural(pending.len()), joined(pending.keys(), ","));
            return Err(ToolError::terse(format!(
                "Timed out before log directory move{suffix} could be started for: {list}"
            )));
        }
        sleep(MOVE_BACKOFF).await;
    }
    Ok(())
}

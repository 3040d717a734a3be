//! `--list` and `--verify`: the state of reassignments, and the removal of throttles after them.

use std::{
    collections::BTreeMap,
    path::{Component, Path, PathBuf},
};

use ottla_client::{
    Admin, ClientError, ErrorCode, TopicPartition,
    admin::partitions::{LogDir, Replica, ReplicaLocation},
};
use ottla_types::text::plural;
use serde_json::json;

use super::{
    assignment::{Assignment, Checks},
    options::PLAN_FILE,
};
use crate::{
    args::options::Parsed,
    io::{Io, Sink},
    java::hash_order::{hash_set, joined},
    print::output::{self, Format},
    shared::tool_error::ToolError,
};

/// The state of a move to other brokers, or to another log directory.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum State {
    Completed,
    InProgress,
    /// Nothing moves, but the target has not been reached.
    NotMoving,
    /// The replica is in no online log directory.
    Missing,
}

impl State {
    fn of_directory(location: &ReplicaLocation, target: &str) -> Self {
        match (&location.current, &location.future) {
            (None, _) => Self::Missing,
            (Some(_), Some(_)) => Self::InProgress,
            (Some(current), None) if current == target => Self::Completed,
            (Some(_), None) => Self::NotMoving,
        }
    }

    const fn name(self) -> &'static str {
        match self {
            Self::Completed => "completed",
            Self::InProgress => "inProgress",
            Self::NotMoving => "notMoving",
            Self::Missing => "missing",
        }
    }
}

/// A partition with its state, its present replicas and its target.
type PartitionStatus<'a> = (&'a TopicPartition, State, Vec<i32>, &'a [i32]);

/// A replica with its state, its present directories and its target.
type ReplicaStatus<'a> = (&'a Replica, State, ReplicaLocation, &'a str);

pub(super) async fn list(admin: &Admin, format: Format, out: &Sink) -> Result<(), ToolError> {
    let ongoing = admin.list_partition_reassignments().await?;
    if format == Format::Json {
        let entries = ongoing.iter().map(|(partition, it)| {
            json!({
                "topic": *partition.topic,
                "partition": partition.partition.0,
                "replicas": it.replicas,
                "addingReplicas": it.adding,
                "removingReplicas": it.removing,
            })
        });
        output::json(out, &json!({ "reassignments": Vec::from_iter(entries) }));
    } else if ongoing.is_empty() {
        out.line("No partition reassignments found.");
    } else {
        let lines = ongoing.iter().map(|(partition, it)| {
            let lists = [
                ("replicas", &it.replicas),
                ("adding", &it.adding),
                ("removing", &it.removing),
            ];
            let lists = lists.into_iter().filter(|(_, ids)| !ids.is_empty());
            let lists = lists.map(|(name, ids)| format!("{name}: {}.", joined(ids, ",")));
            format!("{partition}: {}", joined(lists, " "))
        });
        let lines = joined(lines, "\n");
        out.line(format_args!("Current partition reassignments:\n{lines}"));
    }
    Ok(())
}

pub(super) async fn verify(
    admin: &Admin,
    parsed: &Parsed,
    format: Format,
    io: &Io,
) -> Result<(), ToolError> {
    let out = &io.out;
    let target = Assignment::read(
        parsed.value(PLAN_FILE)?.unwrap_or_default(),
        Checks::Form,
        &io.err,
    )?;
    let text = (format == Format::Text).then_some(out);
    let ongoing = admin.list_partition_reassignments().await?;
    let ongoing = ongoing.into_iter().map(|(key, it)| (key, it.replicas));
    let ongoing: BTreeMap<_, _> = ongoing.collect();
    let partitions = partition_states(admin, &target, &ongoing).await?;
    if let Some(out) = text {
        let lines: String = partitions.iter().map(partition_line).collect();
        out.text(format_args!("Status of partition reassignment:\n{lines}"));
    }
    let wanted = Vec::from_iter(target.directories.keys().cloned());
    let mut locations = admin.locate_replicas(&wanted).await?;
    let directories = resolve_targets(admin, &target, &locations).await?;
    let replicas = directories.iter().map(|(replica, path)| {
        let location = locations.remove(replica).unwrap_or_default();
        (
            replica,
            State::of_directory(&location, path),
            location,
            path.as_str(),
        )
    });
    let replicas: Vec<ReplicaStatus<'_>> = replicas.collect();
    if let Some(out) = text {
        out.line(joined(replicas.iter().map(replica_line), "\n"));
    }
    let is_moving = |it: &ReplicaStatus<'_>| matches!(it.1, State::InProgress | State::Missing);
    // Rates belong to brokers, so they stay while any reassignment is under way.
    let clears =
        ongoing.is_empty() && !replicas.iter().any(is_moving) && !parsed.has("preserve-throttles");
    if clears {
        clear_throttles(admin, &target, text).await?;
    }
    if format == Format::Json {
        output::json(out, &document(&partitions, &replicas, clears));
    }
    Ok(())
}

/// The target directory of each replica, spelled as its broker reports it if it can be identified.
async fn resolve_targets(
    admin: &Admin,
    target: &Assignment,
    locations: &BTreeMap<Replica, ReplicaLocation>,
) -> Result<BTreeMap<Replica, String>, ClientError> {
    let targets = target.directories.iter();
    let mut targets = BTreeMap::from_iter(targets.map(|(it, path)| (it.clone(), path.clone())));
    let unmatched = targets.iter().filter(|(replica, path)| {
        let location = locations.get(*replica);
        location.and_then(|it| it.future.as_ref().or(it.current.as_ref())) != Some(*path)
    });
    let mut brokers = Vec::from_iter(unmatched.map(|(replica, _)| replica.broker));
    brokers.dedup();
    for (broker, directories) in admin.describe_log_dirs(&brokers).await {
        let directories = directories?;
        for (_, path) in targets.iter_mut().filter(|(it, _)| it.broker == broker) {
            if let Some(directory) = only_match(&directories, path) {
                path.clone_from(&directory.path);
            }
        }
    }
    Ok(targets)
}

/// The directory that `target` names, if there is exactly one. The broker's working directory is unknown, so a relative
/// path names each directory that ends with its components.
fn only_match<'a>(directories: &'a [LogDir], target: &str) -> Option<&'a LogDir> {
    let components = Path::new(target).components();
    let tail: PathBuf = components.filter(|it| *it != Component::CurDir).collect();
    let is_named = |it: &&LogDir| !target.is_empty() && Path::new(&it.path).ends_with(&tail);
    let mut named = directories.iter().filter(is_named);
    named.next().filter(|_| named.next().is_none())
}

async fn partition_states<'a>(
    admin: &Admin,
    target: &'a Assignment,
    ongoing: &BTreeMap<TopicPartition, Vec<i32>>,
) -> Result<Vec<PartitionStatus<'a>>, ClientError> {
    let metadata = admin.describe_partitions(&target.topics()).await?;
    for topic in metadata.topics.values() {
        if topic.error != ErrorCode::UNKNOWN_TOPIC_OR_PARTITION {
            ClientError::check(topic.error, None)?;
        }
    }
    let states = target.replicas.iter().map(|(partition, target)| {
        let described = metadata.partition(&partition.topic, partition.partition.0);
        let (state, replicas) = match (ongoing.get(partition), described) {
            (Some(replicas), _) => (State::InProgress, replicas.clone()),
            (None, described) => {
                let replicas = described.map(|it| it.replicas.clone()).unwrap_or_default();
                let is_done = replicas == *target;
                (
                    if is_done {
                        State::Completed
                    } else {
                        State::NotMoving
                    },
                    replicas,
                )
            }
        };
        (partition, state, replicas, &target[..])
    });
    Ok(states.collect())
}

fn partition_line((partition, state, replicas, target): &PartitionStatus<'_>) -> String {
    match state {
        State::Completed => format!("Reassignment of partition {partition} is completed.\n"),
        State::InProgress => {
            format!("Reassignment of partition {partition} is still in progress.\n")
        }
        State::NotMoving | State::Missing => format!(
            "There is no active reassignment of partition {partition}, but replica set is {} rather than {}.\n",
            joined(replicas, ","),
            joined(*target, ",")
        ),
    }
}

fn replica_line((replica, state, location, target): &ReplicaStatus<'_>) -> String {
    let (partition, broker) = (&replica.partition, replica.broker);
    let current = location.current.as_deref().unwrap_or_default();
    let future = location.future.as_deref().unwrap_or_default();
    match state {
        State::Completed => format!("Reassignment of replica {replica} completed successfully."),
        State::InProgress if future == *target => {
            format!("Reassignment of replica {replica} is still in progress.")
        }
        State::InProgress => format!(
            "Partition {partition} on broker {broker} is being moved to log dir {future} instead of {target}."
        ),
        State::NotMoving => format!(
            "Partition {partition} on broker {broker} is not being moved from log dir {current} to {target}."
        ),
        State::Missing => format!(
            "Partition {partition} is not found in any live log dir on broker {broker}. There is likely an offline log directory on the broker."
        ),
    }
}

fn document(
    partitions: &[PartitionStatus<'_>],
    replicas: &[ReplicaStatus<'_>],
    throttles_cleared: bool,
) -> serde_json::Value {
    let partitions = partitions
        .iter()
        .map(|(partition, state, replicas, target)| {
            json!({
                "topic": *partition.topic,
                "partition": partition.partition.0,
                "state": state.name(),
                "replicas": replicas,
                "targetReplicas": target,
            })
        });
    let replicas = replicas.iter().map(|(replica, state, location, target)| {
        json!({
            "topic": *replica.partition.topic,
            "partition": replica.partition.partition.0,
            "broker": replica.broker,
            "state": state.name(),
            "logDir": location.current,
            "futureLogDir": location.future,
            "targetLogDir": target,
        })
    });
    json!({
        "partitions": Vec::from_iter(partitions),
        "logDirMoves": Vec::from_iter(replicas),
        "throttlesCleared": throttles_cleared,
    })
}

/// Removes the throttles of all brokers, because the former replicas are no longer known, and those of the topics
/// in `target`.
pub(super) async fn clear_throttles(
    admin: &Admin,
    target: &Assignment,
    out: Option<&Sink>,
) -> Result<(), ClientError> {
    let announce = |kind: &str, count: usize, names: String| {
        let suffix = plural(count);
        if let Some(out) = out {
            out.line(format_args!(
                "Clearing {kind}-level throttles on {kind}{suffix} {names}"
            ));
        }
    };
    let running = admin.brokers().await?.into_iter().map(|broker| broker.id);
    let brokers = hash_set(running.chain(target.replicas.values().flatten().copied()));
    announce("broker", brokers.len(), joined(&brokers, ","));
    admin.clear_broker_throttles(&brokers).await?;
    let topics = target.topics();
    announce("topic", topics.len(), joined(&topics, ","));
    admin.clear_topic_throttles(&topics).await
}

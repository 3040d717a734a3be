//! The replicas of partitions and their log directories: as a JSON file, and as the cluster has them.

use std::{collections::BTreeMap, sync::Arc};

use ottla_client::{
    Admin, ClientError, ClusterMetadata, ErrorCode, TopicPartition, admin::partitions::Replica,
};
use serde_json::{Value, json};

use crate::{
    io::Sink,
    java::hash_order::{duplicates, hash_set, joined},
    shared::{
        json_input::{Document, Known, Members, Node, OnInvalid, repeated},
        tool_error::ToolError,
    },
};

/// The log directory of a replica that may be in any.
const ANY_DIRECTORY: &str = "any";

const MEMBERS: Known = &[
    ("", &["version", "partitions"]),
    (
        "partitions",
        &["topic", "partition", "replicas", "log_dirs"],
    ),
];

#[derive(Clone, Debug, Default)]
pub(super) struct Assignment {
    pub(super) replicas: BTreeMap<TopicPartition, Vec<i32>>,
    pub(super) directories: BTreeMap<Replica, String>,
}

/// The checks of a file.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Checks {
    /// Only its form.
    Form,
    /// Also that it can be executed.
    All,
}

impl Assignment {
    pub(super) fn read(path: &str, checks: Checks, err: &Sink) -> Result<Self, ToolError> {
        let members = Members::of_plan(MEMBERS, false, err);
        let document = Document::parse(path, Document::read(path)?, members, OnInvalid::Jackson)?;
        let root = document.root()?;
        root.check_version()?;
        let entries = root.get("partitions")?.map(|list| list.elements());
        let entries = entries.transpose()?.unwrap_or_default();
        let (mut partitions, mut lists) = (Vec::new(), Vec::new());
        let mut directories = BTreeMap::new();
        for entry in &entries {
            let partition = entry.partition()?;
            let replicas = entry.field("replicas")?.list(Node::int)?;
            if let Some(field) = entry.get("log_dirs")? {
                let paths = field.list(Node::string)?;
                if paths.len() != replicas.len() {
                    let (replicas, paths) = (joined(replicas, ", "), joined(paths, ", "));
                    return Err(field.blame(ToolError::command_failed, format_args!(
                        "Size of replicas list [{replicas}] is different from size of log dirs list [{paths}] for partition {partition}"
                    )));
                }
                for (broker, path) in replicas.iter().zip(paths) {
                    if *path != *ANY_DIRECTORY {
                        let replica = Replica::new(partition.clone(), *broker);
                        directories.insert(replica, path.to_string());
                    }
                }
            }
            partitions.push(partition);
            lists.push(replicas);
        }
        if checks == Checks::All {
            check(&root, &entries, &partitions, &lists)?;
        } else if err.is_ottla() {
            refuse_repeats(&entries, &partitions)?;
        }
        Ok(Self {
            replicas: partitions.into_iter().zip(lists).collect(),
            directories,
        })
    }

    /// The present assignment of the partitions in `metadata` that `is_wanted` selects. Replicas on brokers that
    /// are down have no directory.
    pub(super) async fn of_cluster(
        admin: &Admin,
        metadata: &ClusterMetadata,
        is_wanted: impl Fn(&TopicPartition) -> bool,
    ) -> Result<Self, ClientError> {
        let (mut replicas, mut running) = (BTreeMap::new(), Vec::new());
        for (name, topic) in &metadata.topics {
            for partition in &topic.partitions {
                let key = TopicPartition::new(Arc::clone(name), partition.index);
                if is_wanted(&key) {
                    let brokers = partition.replicas.iter();
                    let brokers = brokers.filter(|id| metadata.brokers.contains_key(id));
                    running.extend(brokers.map(|id| Replica::new(key.clone(), *id)));
                    replicas.insert(key, partition.replicas.clone());
                }
            }
        }
        let located = admin.locate_replicas(&running).await?.into_iter();
        let directories = located.filter_map(|(replica, it)| Some((replica, it.current?)));
        Ok(Self {
            replicas,
            directories: directories.collect(),
        })
    }

    /// The topics, in the order in which Apache Kafka's tool prints them.
    pub(super) fn topics(&self) -> Vec<Arc<str>> {
        hash_set(self.replicas.keys().map(|it| Arc::clone(&it.topic)))
    }

    /// The content of a file for `--reassignment-json-file`.
    pub(super) fn to_json(&self) -> Value {
        let partitions = self.replicas.iter().map(|(partition, replicas)| {
            let directories = replicas.iter().map(|id| {
                let path = self.directories.get(&Replica::new(partition.clone(), *id));
                path.map_or(ANY_DIRECTORY, String::as_str)
            });
            json!({
                "topic": *partition.topic,
                "partition": partition.partition.0,
                "replicas": replicas,
                "log_dirs": Vec::from_iter(directories),
            })
        });
        json!({ "version": 1, "partitions": Vec::from_iter(partitions) })
    }
}

/// The metadata of `topics`, which must all exist.
pub(super) async fn describe(
    admin: &Admin,
    topics: &[Arc<str>],
) -> Result<ClusterMetadata, ClientError> {
    let metadata = admin.describe_partitions(topics).await?;
    for name in topics {
        match metadata.topics.get(name).map(|topic| topic.error) {
            _ if name.is_empty() => {
                let message = "The given topic name '' cannot be represented in a request.";
                return Err(ClientError::api_with(
                    ErrorCode::INVALID_TOPIC_EXCEPTION,
                    Some(message),
                ));
            }
            Some(ErrorCode::UNKNOWN_TOPIC_OR_PARTITION) | None => {
                return Err(unknown(&format!("Topic {name} not found.")));
            }
            Some(code) => ClientError::check(code, None)?,
        }
    }
    Ok(metadata)
}

pub(super) fn unknown(message: &str) -> ClientError {
    ClientError::api_with(ErrorCode::UNKNOWN_TOPIC_OR_PARTITION, Some(message))
}

fn refuse_repeats(entries: &[Node<'_>], partitions: &[TopicPartition]) -> Result<(), ToolError> {
    repeated(entries, partitions).map_or(Ok(()), |(entry, repeated)| {
        let list = joined(repeated, ",");
        let message = format!("Partition reassignment contains duplicate topic partitions: {list}");
        Err(entry.blame(ToolError::command_failed, message))
    })
}

fn check(
    root: &Node<'_>,
    entries: &[Node<'_>],
    partitions: &[TopicPartition],
    lists: &[Vec<i32>],
) -> Result<(), ToolError> {
    let refuse =
        |node: &Node<'_>, message: &str| Err(node.blame(ToolError::command_failed, message));
    if entries.is_empty() {
        return refuse(root, "Partition reassignment list cannot be empty");
    }
    if let Some((entry, _)) = entries.iter().zip(lists).find(|(_, list)| list.is_empty()) {
        return refuse(entry, "Partition replica list cannot be empty");
    }
    refuse_repeats(entries, partitions)?;
    let (mut first, mut faults) = (None, Vec::new());
    for ((entry, partition), list) in entries.iter().zip(partitions).zip(lists) {
        let brokers = joined(duplicates(list.iter().copied()), ",");
        if !brokers.is_empty() {
            first.get_or_insert(entry);
            faults.push(format!(
                "{partition} contains multiple entries for {brokers}"
            ));
        }
    }
    first.map_or(Ok(()), |entry| {
        let faults = faults.join(". ");
        let message =
            format!("Partition replica lists may not contain duplicate entries: {faults}");
        refuse(entry, &message)
    })
}

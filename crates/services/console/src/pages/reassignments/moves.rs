//! The move of one partition, and the cancellation of moves.

use std::collections::{BTreeMap, BTreeSet};

use askama::Template;
use axum::response::Response;
use ottla_client::{ClientError, ClusterMetadata, ErrorCode, PartitionMetadata, TopicPartition};
use serde_json::json;

use super::{PATH, parse_brokers};
use crate::{
    change::{Change, Done},
    command::CommandLine,
    error::{Error, Result},
    form::Fields,
    format,
    outcomes::require_all,
    ui::{Frame, Listing, Section, render},
    visit::Visit,
};

#[derive(Template)]
#[template(path = "reassignments/move.html")]
struct Page<'a> {
    frame: Frame,
    topic: &'a str,
    brokers: String,
    list: Listing,
    /// `None` until a topic is named.
    partitions: Option<Result<Vec<&'a PartitionMetadata>>>,
}

fn partitions_of<'a>(
    metadata: &'a ClusterMetadata,
    topic: &str,
) -> Result<&'a [PartitionMetadata]> {
    let found = metadata
        .topics
        .get(topic)
        .filter(|it| it.error != ErrorCode::UNKNOWN_TOPIC_OR_PARTITION);
    let found =
        found.ok_or_else(|| Error::not_found(format!("The topic {topic} does not exist.")))?;
    ClientError::check(found.error, None)?;
    Ok(&found.partitions)
}

pub(super) async fn form(visit: Visit) -> Result<Response> {
    let topic = visit.query.get("topic");
    let only: Option<i32> = visit.query.number("partition", 0)?;
    let metadata = visit
        .admin()
        .describe_partitions(&Vec::from_iter(topic.map(Into::into)))
        .await?;
    let mut list = visit.listing("");
    let partitions = topic.map(|topic| {
        let all = partitions_of(&metadata, topic)?.iter();
        Ok(list.page(
            all.filter(|it| only.is_none_or(|index| index == it.index))
                .collect(),
        ))
    });
    render(&Page {
        frame: visit.frame(Section::Reassignments, "Move a partition"),
        topic: topic.unwrap_or_default(),
        brokers: format::list(metadata.brokers.keys()),
        list,
        partitions,
    })
}

/// Checks that `target` names each broker once, and only brokers that have the partition or can copy it.
fn check_target(target: &[i32], current: &[i32], is_running: impl Fn(&i32) -> bool) -> Result<()> {
    let mut seen = BTreeSet::new();
    if let Some(id) = target.iter().find(|id| !seen.insert(**id)) {
        return Err(Error::invalid(format!("Broker {id} is named twice.")));
    }
    if let Some(id) = target
        .iter()
        .find(|id| !is_running(id) && !current.contains(id))
    {
        return Err(Error::invalid(format!("Broker {id} is not running.")));
    }
    if target.is_empty() {
        return Err(Error::invalid("Name at least one broker."));
    }
    Ok(())
}

/// `ottla reassign-partitions` with `action`, for partitions with the given replicas.
fn command(
    visit: &Visit,
    action: &str,
    targets: &BTreeMap<TopicPartition, Vec<i32>>,
) -> CommandLine {
    let entries = targets.iter().map(|(it, replicas)| {
        json!({ "topic": *it.topic, "partition": it.partition.0, "replicas": replicas })
    });
    let file = json!({ "version": 1, "partitions": entries.collect::<Vec<_>>() });
    let line = visit
        .command("reassign-partitions")
        .option("--reassignment-json-file", "/dev/stdin");
    action
        .split(' ')
        .fold(line, CommandLine::arg)
        .stdin(&file.to_string())
}

pub(super) async fn start(visit: Visit, form: Fields) -> Result<Response> {
    let admin = visit.admin();
    let topic: String = form.required("topic")?;
    let index: i32 = form.required_number("partition", 0)?;
    let target = parse_brokers(form.text("replicas")).map_err(|it| it.at("replicas"))?;
    let partition = TopicPartition::new(&*topic, index);
    let ongoing = admin.list_partition_reassignments().await?;
    let metadata = admin.describe_partitions(&[topic.as_str().into()]).await?;
    let found = partitions_of(&metadata, &topic)?
        .iter()
        .find(|it| it.index == index);
    let found = found
        .ok_or_else(|| Error::not_found(format!("The partition {partition} does not exist.")))?;
    check_target(&target, &found.replicas, |id| {
        metadata.brokers.contains_key(id)
    })
    .map_err(|it| it.at("replicas"))?;
    let current = ongoing
        .get(&partition)
        .map_or_else(|| found.replicas.clone(), |it| it.original());

    let targets = BTreeMap::from([(partition.clone(), target.clone())]);
    let mut change = Change::new(Section::Reassignments, "Move partition", PATH)
        .fact("Partition", &partition)
        .fact("Replicas now", format::list(&current))
        .fact("New replicas", format::list(&target))
        .command(command(&visit, "--execute --additional", &targets));
    change = metadata
        .topics
        .values()
        .fold(change, |change, it| change.of_topic(it.id));
    if let Some(moving) = ongoing.get(&partition) {
        change = change.warning(format!(
            "The partition is already moving to {}. These replicas replace its target.",
            format::list(moving.target())
        ));
    }
    if target.iter().any(|id| !current.contains(id)) {
        change = change.warning("The copy is not throttled, unlike those of a balance or drain.");
    }
    let factor = format!(
        "The replication factor changes from {} to {}.",
        current.len(),
        target.len()
    );
    if target.len() < current.len() {
        change = change.destructive(
            factor + " With fewer replicas than min.insync.replicas, producers may fail.",
        );
    } else if target.len() > current.len() {
        change = change.warning(factor);
    }
    let action = async {
        require_all(admin.reassign_partitions(&targets, true).await)?;
        Ok(Done::new(
            format!("Started to move {partition} to {}.", format::list(&target)),
            PATH,
        ))
    };
    change.run(&visit, &form, action).await
}

/// Cancels the moves that the field `partitions` lists, or with `all`, every move.
pub(super) async fn cancel(visit: Visit, form: Fields) -> Result<Response> {
    let mut ongoing = visit.admin().list_partition_reassignments().await?;
    if !form.has("all") {
        let named: BTreeSet<_> = form.text("partitions").split(' ').collect();
        ongoing.retain(|partition, _| named.contains(&*partition.to_string()));
    }
    if ongoing.is_empty() {
        return Err(Error::not_found(
            "There is no move to cancel. It may have just ended.",
        ));
    }
    let targets = ongoing
        .iter()
        .map(|(key, it)| (key.clone(), it.target()))
        .collect();
    let rows = ongoing.iter().map(|(key, it)| {
        vec![
            key.to_string(),
            format::list(it.target()),
            format::list(it.original()),
        ]
    });
    let change = Change::new(Section::Reassignments, "Cancel moves", PATH)
        .table(&["Partition", "Moving to", "Stays on"], rows)
        .command(command(&visit, "--cancel --preserve-throttles", &targets))
        .destructive(
            "The data that has been copied is deleted. Throttles stay. A balance or drain that a move belongs to stops \
             after its other current moves.",
        )
        .may_shrink();
    let action = async {
        let partitions: Vec<_> = ongoing.keys().cloned().collect();
        let count = require_all(visit.admin().cancel_reassignments(&partitions).await)?;
        Ok(Done::new(
            format!("Cancelled {}.", format::plural(count, "move")),
            PATH,
        ))
    };
    change.run(&visit, &form, action).await
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_broker_that_is_down_can_keep_a_replica_but_not_get_one() {
        let is_valid =
            |target: &[i32]| check_target(target, &[1, 2], |id| [1, 3].contains(id)).is_ok();
        assert!(is_valid(&[3, 2]) && is_valid(&[1]));
        assert!(!is_valid(&[1, 4]) && !is_valid(&[3, 3]) && !is_valid(&[]));
    }
}

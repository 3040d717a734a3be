//! `--generate`: proposes an assignment of topics to a list of brokers.

use std::sync::Arc;

use ottla_client::{Admin, BrokerNode, TopicPartition, admin::partitions::place_replicas};
use serde_json::json;

use super::assignment::{Assignment, describe};
use crate::{
    args::{lists, options::Parsed},
    io::Io,
    java::{
        exception::Exception,
        hash_order::{duplicates, hash_set, joined},
    },
    print::output::{self, Format},
    shared::{
        json_input::{Document, Known, Members, OnInvalid, repeated},
        tool_error::ToolError,
    },
};

const MEMBERS: Known = &[("", &["version", "topics"]), ("topics", &["topic"])];

pub(super) async fn generate(
    admin: &Admin,
    parsed: &Parsed,
    format: Format,
    io: &Io,
) -> Result<(), ToolError> {
    let out = &io.out;
    let path = parsed
        .value("topics-to-move-json-file")?
        .unwrap_or_default();
    let text = Document::read(path)?;
    let ids = broker_ids(parsed.value("broker-list")?.unwrap_or_default())?;
    let members = Members::of_plan(MEMBERS, false, &io.err);
    let document = Document::parse(path, text, members, OnInvalid::NOT_JSON)?;
    let topics = topics_in(&document)?;
    let mut brokers = admin.brokers().await?;
    let metadata = describe(admin, &hash_set(topics)).await?;
    let current = Assignment::of_cluster(admin, &metadata, |_| true).await?;
    brokers.retain(|broker| ids.contains(&broker.id));
    check_racks(&mut brokers, parsed.has("disable-rack-aware"))?;
    let mut proposed = Assignment::default();
    for (name, topic) in &metadata.topics {
        let factor = topic.partitions.first().map_or(0, |it| it.replicas.len());
        let placed = place_replicas(&brokers, topic.partitions.len(), factor);
        for (partition, replicas) in topic
            .partitions
            .iter()
            .zip(placed.map_err(Exception::from)?)
        {
            let key = TopicPartition::new(Arc::clone(name), partition.index);
            proposed.replicas.insert(key, replicas);
        }
    }
    let (current, proposed) = (current.to_json(), proposed.to_json());
    match format {
        Format::Text => out.line(format_args!(
            "Current partition replica assignment\n{current}\n\nProposed partition reassignment configuration\n{proposed}"
        )),
        Format::Json => output::json(out, &json!({ "current": current, "proposed": proposed })),
    }
    Ok(())
}

fn broker_ids(list: &str) -> Result<Vec<i32>, ToolError> {
    let ids = lists::elements(list).into_iter().map(lists::integer);
    let ids = ids.collect::<Result<Vec<_>, _>>()?;
    let repeated = joined(duplicates(ids.iter().copied()), ", ");
    if !repeated.is_empty() {
        let message = format!("Broker list contains duplicate entries: [{repeated}]");
        return Err(ToolError::command_failed(message));
    }
    Ok(ids)
}

fn topics_in(document: &Document) -> Result<Vec<Arc<str>>, ToolError> {
    let root = document.root()?;
    root.check_version()?;
    let entries = root.get("topics")?.map(|list| list.elements());
    let entries = entries.transpose()?.unwrap_or_default();
    let topics = entries.iter().map(|entry| entry.field("topic")?.string());
    let topics = topics.collect::<Result<Vec<_>, _>>()?;
    if let Some((entry, repeated)) = repeated(&entries, &topics) {
        let list = joined(repeated, ", ");
        let message = format!("List of topics to reassign contains duplicate entries: [{list}]");
        return Err(entry.blame(ToolError::command_failed, message));
    }
    Ok(topics)
}

fn check_racks(brokers: &mut [BrokerNode], are_ignored: bool) -> Result<(), ToolError> {
    if are_ignored {
        brokers.iter_mut().for_each(|broker| broker.rack = None);
    }
    let with_rack = brokers.iter().filter(|it| it.rack.is_some()).count();
    if with_rack != 0 && with_rack != brokers.len() {
        return Err(ToolError::operation(
            "Not all brokers have rack information. Add --disable-rack-aware in command line to make replica assignment without rack information.",
        ));
    }
    Ok(())
}

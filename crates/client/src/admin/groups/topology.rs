//! The description of a streams group's processors, which brokers of Kafka 4.4 can store through a plugin.

use std::{collections::BTreeSet, fmt::Write as _};

use ottla_protocol::{
    ApiKey,
    messages::{
        StreamsGroupDescribeRequest, StreamsGroupDescribeResponse,
        streams_group_describe_response::{self as wire, TopologyDescriptionNode as Node},
    },
};

use super::coordinators::{Batch, GroupResults};
use crate::{Admin, ClientError};

/// The first version of StreamsGroupDescribe with a description.
const VERSION: i16 = 1;

/// The coordinator's answer about the topology of a streams group.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum TopologyDescription {
    /// The sub-topologies and their nodes, in the format of `Topology::describe` in Kafka Streams.
    Available(String),
    /// The coordinator has no description. Ottla never has one.
    NotStored,
    /// The coordinator has failed to read the description.
    Failed,
}

impl Admin {
    /// The topologies of streams groups. A coordinator before Kafka 4.4 gives [`ClientError::UnsupportedApi`].
    pub async fn describe_topologies(
        &self,
        groups: &[String],
    ) -> GroupResults<TopologyDescription> {
        self.ask_coordinators("describeStreamsGroups", groups, ask)
            .await
    }
}

async fn ask(batch: Batch) -> Result<GroupResults<TopologyDescription>, ClientError> {
    let request = StreamsGroupDescribeRequest {
        group_ids: batch.groups.iter().map(Into::into).collect(),
        include_topology_description: true,
        ..StreamsGroupDescribeRequest::default()
    };
    batch
        .connection
        .require(ApiKey::STREAMS_GROUP_DESCRIBE, VERSION)?;
    let reply = batch.connection.call_at(VERSION, &request).await?;
    let response = reply.decode(StreamsGroupDescribeResponse::decode)?;
    let results = response.groups.iter().map(|group| {
        let checked = ClientError::check(group.error_code, group.error_message.as_deref());
        let description = match (
            &group.topology_description,
            group.topology_description_status,
        ) {
            (Some(topology), _) => TopologyDescription::Available(text(topology)),
            (None, 1) => TopologyDescription::NotStored,
            (None, _) => TopologyDescription::Failed,
        };
        (group.group_id.to_string(), checked.map(|()| description))
    });
    Ok(results.collect())
}

fn text(topology: &wire::TopologyDescription<'_>) -> String {
    let mut text = "Topologies:\n".to_owned();
    for subtopology in &topology.subtopologies {
        let nodes = Vec::from_iter(&subtopology.nodes);
        write_subtopology(&mut text, &subtopology.subtopology_id, &nodes);
    }
    for (id, store) in (topology.subtopologies.len()..).zip(&topology.global_stores) {
        let title = format!("{id} for global store (will not generate tasks)");
        write_subtopology(&mut text, &title, &[&store.source, &store.processor]);
    }
    text
}

fn write_subtopology(text: &mut String, title: &str, nodes: &[&Node<'_>]) {
    writeln!(text, "   Sub-topology: {title}").unwrap_or_default();
    for node in nodes {
        let before = nodes.iter().filter(|it| it.successors.contains(&node.name));
        let from = format!("      <-- {}\n", or_none(sorted(before.map(|it| &it.name))));
        let to = format!("      --> {}\n", or_none(sorted(&node.successors)));
        let (name, sink) = (&node.name, node.sink_topic.as_deref().unwrap_or("null"));
        let written = match node.node_type {
            1 => write!(
                text,
                "    Source: {name} (topics: [{}])\n{to}",
                sorted(&node.source_topics)
            ),
            3 => write!(text, "    Sink: {name} (topic: {sink})\n{from}"),
            _ => write!(
                text,
                "    Processor: {name} (stores: [{}])\n{to}{from}",
                sorted(&node.stores)
            ),
        };
        written.unwrap_or_default();
    }
    text.push('\n');
}

fn sorted<'a, T: AsRef<str> + 'a>(names: impl IntoIterator<Item = &'a T>) -> String {
    let names: BTreeSet<&str> = names.into_iter().map(AsRef::as_ref).collect();
    Vec::from_iter(names).join(", ")
}

fn or_none(names: String) -> String {
    if names.is_empty() {
        "none".to_owned()
    } else {
        names
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn predecessors_follow_from_the_successors() {
        let node = |name: &'static str, node_type, successors: &[&'static str]| Node {
            name: name.into(),
            node_type,
            source_topics: vec!["b".into(), "a".into()],
            successors: successors.iter().map(|it| (*it).into()).collect(),
            ..Node::default()
        };
        let nodes = [
            node("in", 1, &["out", "map"]),
            node("map", 2, &[]),
            node("out", 3, &[]),
        ];
        let mut text = String::new();
        write_subtopology(&mut text, "0", &nodes.each_ref());
        let expected = "   Sub-topology: 0\n    Source: in (topics: [a, b])\n      --> map, out\n    \
                        Processor: map (stores: [])\n      --> none\n      <-- in\n    \
                        Sink: out (topic: null)\n      <-- in\n\n";
        assert_eq!(text, expected);
    }
}

//! The partitions that options such as `--topic orders:0,1` name.

use std::collections::BTreeMap;

use ottla_client::{Admin, ClientError, TopicPartition};

use super::{list::items, session::Failure};
use crate::java::java_map::JavaMap;

/// The partitions that the values of an option name.
#[derive(Debug, Default)]
pub(crate) struct Named {
    /// The partitions that are named one by one, then those of whole topics.
    pub(crate) partitions: Vec<TopicPartition>,
    /// The whole topics whose partitions cannot be looked up.
    pub(crate) failed: Vec<(String, ClientError)>,
}

/// Parses values of the forms `topic` and `topic:0,1`, and looks up the partitions of the former.
pub(crate) async fn resolve(admin: &Admin, values: &[String]) -> Result<Named, Failure> {
    let mut named = Named::default();
    let mut topics = Vec::new();
    for value in values {
        if value.contains(':') {
            named.partitions.extend(parse(value)?);
        } else {
            topics.push(value.clone());
        }
    }
    let mut found = admin
        .partitions_by_topic(&topics)
        .await
        .unwrap_or_else(|error| {
            let failed = |topic: &String| (topic.clone(), Err(error.clone()));
            topics.iter().map(failed).collect::<BTreeMap<_, _>>()
        });
    // The topics pass through three maps in Apache Kafka's tools, which decides the order of rows.
    let topics = JavaMap::with_capacity(topics.len()).order(topics);
    let topics = JavaMap::for_all_of(topics.len()).order(topics);
    for topic in JavaMap::with_capacity(topics.len()).order(topics) {
        match found.remove(&topic) {
            Some(Err(error)) => named.failed.push((topic, error)),
            partitions => named
                .partitions
                .extend(partitions.into_iter().flatten().flatten()),
        }
    }
    Ok(named)
}

fn parse(value: &str) -> Result<Vec<TopicPartition>, Failure> {
    let parts: Vec<_> = value.trim_end_matches(':').split(':').collect();
    let [topic, indexes] = parts[..] else {
        return Err(Failure::Usage(format!(
            "Invalid topic arg '{value}', expected topic name and partitions"
        )));
    };
    let partition = |index: &str| match index.parse::<i32>() {
        Ok(index) => Ok(TopicPartition::new(topic, index)),
        Err(_) => Err(Failure::Usage(format!(
            "Invalid partition '{index}' specified in topic arg '{value}''"
        ))),
    };
    items(indexes).map(partition).collect()
}

//! Tells the thread that publishes images which replies of the controller wait for new logs.

use std::collections::BTreeSet;

use ottla_protocol::{
    ApiKey,
    messages::{CreatePartitionsResponse, CreateTopicsResponse},
};
use ottla_quorum::MetadataReply;
use ottla_types::{TopicId, Uuid};

use crate::{node::Node, partitions::Directories};

impl Node {
    /// The published topics that a reply to CreateTopics or CreatePartitions names. Other replies name none.
    #[must_use]
    pub fn topics_created_by(&self, reply: &MetadataReply) -> Vec<TopicId> {
        let image = self.image();
        let id = |name: &str| image.topics().id_of(name);
        // The handler of the request reports a malformed response.
        let forwarded = || {
            let MetadataReply::Forwarded(response) = reply else {
                return None;
            };
            let (mut body, version) = response.body()?;
            match response.api() {
                ApiKey::CREATE_TOPICS => {
                    let all = CreateTopicsResponse::decode(&mut body, version)
                        .ok()?
                        .topics;
                    Some(Vec::from_iter(all.iter().filter_map(|it| id(&it.name))))
                }
                ApiKey::CREATE_PARTITIONS => {
                    let all = CreatePartitionsResponse::decode(&mut body, version)
                        .ok()?
                        .results;
                    Some(Vec::from_iter(all.iter().filter_map(|it| id(&it.name))))
                }
                _ => None,
            }
        };
        match reply {
            MetadataReply::CreateTopics(all) => all.iter().filter_map(|it| id(&it.name)).collect(),
            MetadataReply::CreatePartitions(all) => all.iter().filter_map(|it| id(&it.0)).collect(),
            _ => forwarded().unwrap_or_default(),
        }
    }

    /// The log directories with partitions of `topics` that are not hosted yet.
    #[must_use]
    pub fn directories_creating(&self, topics: &[TopicId]) -> BTreeSet<Uuid> {
        self.partitions()
            .pending_creations()
            .directories_creating(topics)
    }

    /// The number of replicas that a log directory has yet to keep or to rename. New logs of the same names wait for them.
    #[must_use]
    pub fn pending_removals(&self, directory: Uuid) -> usize {
        self.directories()
            .by_id(directory)
            .map_or(0, Directories::retired_count)
    }
}

//! Protection against brokers whose metadata is outdated, such as one that is cut off from the controller.

use std::{collections::BTreeMap, sync::Arc};

use ottla_types::{TopicPartition, Uuid};

use crate::{ClusterMetadata, PartitionMetadata, TopicMetadata};

/// The number of responses without news after which the next request goes to a random broker.
const REPEATS_PER_BROKER: u32 = 3;

/// The newest known state of each topic, from all metadata responses so far.
#[derive(Debug, Default)]
pub(super) struct Newest {
    topics: BTreeMap<Arc<str>, TopicMetadata>,
    /// The number of responses without news since the last change of the broker.
    repeats: u32,
}

impl Newest {
    /// Replaces the outdated parts of `response`, and remembers the rest. `stored` is the metadata in use, and
    /// `has_all_topics` says whether the request asked for all topics.
    ///
    /// Under one topic id, neither a leader epoch nor the number of partitions ever falls. Topic ids have no order,
    /// so a topic with another id, or with none, is taken as it is.
    pub(super) fn merge(
        &mut self,
        response: &mut ClusterMetadata,
        stored: &ClusterMetadata,
        has_all_topics: bool,
    ) {
        if has_all_topics {
            self.topics
                .retain(|name, _| response.topics.contains_key(name));
        }
        let (mut is_outdated, mut has_news) = (false, false);
        for (name, topic) in &mut response.topics {
            if !topic.error.is_none() {
                continue;
            }
            let known = self.topics.get(name);
            if let Some(known) = known.filter(|it| it.id == topic.id && !it.id.is_zero()) {
                is_outdated |= keep_newer_partitions(topic, known);
            }
            if known != Some(topic) {
                has_news = true;
                self.topics.insert(Arc::clone(name), topic.clone());
            }
        }
        if is_outdated {
            // The response may lack the brokers that lead the newer partitions.
            response.brokers.extend(stored.brokers.clone());
            self.repeats = REPEATS_PER_BROKER;
        } else if has_news {
            self.repeats = 0;
        } else if !response.topics.is_empty() {
            self.repeats = self.repeats.saturating_add(1);
        }
    }

    /// Remembers the leader that an error response names for a partition of the topic with the id `id`.
    pub(super) fn note_leader(
        &mut self,
        (name, id): (&str, Uuid),
        index: i32,
        leader: i32,
        epoch: i32,
    ) {
        let topic = self.topics.get_mut(name).filter(|topic| topic.id == id);
        let known =
            topic.and_then(|topic| topic.partitions.iter_mut().find(|it| it.index == index));
        if let Some(known) = known.filter(|it| leader >= 0 && epoch > it.leader_epoch) {
            known.leader = leader;
            known.leader_epoch = epoch;
        }
    }

    pub(super) fn partition(&self, partition: &TopicPartition) -> Option<&PartitionMetadata> {
        let partitions = &self.topics.get(&partition.topic)?.partitions;
        let place = partitions.binary_search_by_key(&partition.partition.0, |it| it.index);
        partitions.get(place.ok()?)
    }

    /// Whether the next request should go to a random broker, because the connected ones may be outdated.
    pub(super) const fn take_doubt(&mut self) -> bool {
        let is_in_doubt = self.repeats >= REPEATS_PER_BROKER;
        if is_in_doubt {
            self.repeats = 0;
        }
        is_in_doubt
    }
}

/// Copies the partitions of `known` that `topic` lacks, or has with a lower leader epoch. Returns whether there are any.
fn keep_newer_partitions(topic: &mut TopicMetadata, known: &TopicMetadata) -> bool {
    let mut is_outdated = false;
    for newer in &known.partitions {
        let partitions = &mut topic.partitions;
        match partitions.binary_search_by_key(&newer.index, |it| it.index) {
            Ok(place) if (0..newer.leader_epoch).contains(&partitions[place].leader_epoch) => {
                partitions[place].clone_from(newer);
            }
            Ok(_) => continue,
            Err(place) => partitions.insert(place, newer.clone()),
        }
        is_outdated = true;
    }
    is_outdated
}

#[cfg(test)]
mod tests {
    use ottla_types::{ErrorCode, Uuid};

    use super::*;

    /// Merges a response with the topic `t`, and returns the leader and epoch of each partition.
    fn merge(newest: &mut Newest, id: u8, leaders: &[(i32, i32)]) -> Vec<(i32, i32)> {
        let partition = |(index, &(leader, leader_epoch))| PartitionMetadata {
            index,
            error: ErrorCode::NONE,
            leader,
            leader_epoch,
            replicas: Vec::new(),
            isr: Vec::new(),
        };
        let topic = TopicMetadata {
            delays: None,
            error: ErrorCode::NONE,
            id: Uuid::from_entropy([id; 16]).unwrap(),
            is_internal: false,
            partitions: (0..).zip(leaders).map(partition).collect(),
            partitioner: None,
        };
        let mut response = ClusterMetadata::default();
        response.topics.insert("t".into(), topic);
        newest.merge(&mut response, &ClusterMetadata::default(), false);
        let partitions = response.topics["t"].partitions.iter();
        partitions.map(|it| (it.leader, it.leader_epoch)).collect()
    }

    #[test]
    fn epochs_and_partition_counts_fall_only_with_a_new_topic_id() {
        let newest = &mut Newest::default();
        merge(newest, 1, &[(1, 5), (1, 5), (1, 0)]);
        // A response about other topics does not erase what is known.
        newest.merge(
            &mut ClusterMetadata::default(),
            &ClusterMetadata::default(),
            false,
        );
        assert!(!newest.take_doubt());
        assert_eq!(
            merge(newest, 1, &[(2, 4), (2, 6)]),
            [(1, 5), (2, 6), (1, 0)]
        );
        assert!(newest.take_doubt());
        assert_eq!(merge(newest, 2, &[(3, 0)]), [(3, 0)]);
    }
}

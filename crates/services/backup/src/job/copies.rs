//! Marks the copies of links that have transactions. A link copies each partition on its own, so no cut keeps those whole.

use ottla_client::{ClusterMetadata, TopicPartition};
use ottla_types::cluster_mirror::STATE_TOPIC;

use super::{Round, marks::Marks};
use crate::state::State;

impl Round<'_> {
    /// A topic whose state or producers cannot be read counts as such a copy.
    pub(super) async fn mark_copies(
        &self,
        state: &State,
        metadata: &ClusterMetadata,
        marks: &mut Marks<'_>,
    ) {
        if !metadata.topics.contains_key(STATE_TOPIC) {
            return;
        }
        let topics = Vec::from_iter(state.topics.iter().filter(|it| !it.is_unprotected()));
        let names = Vec::from_iter(topics.iter().map(|it| &*it.name));
        let states = topics.iter().zip(self.admin.mirror_states(&names).await);
        let copies = states.filter(|it| !it.1.as_ref().is_ok_and(|it| !it.is_copy()));
        let copies = Vec::from_iter(copies.map(|(topic, _)| {
            let indexes = (0..).take(topic.partitions.len());
            // A request for a partition without a leader would hold up the round, which marks it as stale anyway.
            let led = indexes.filter(|it| {
                metadata
                    .partition(&topic.name, *it)
                    .is_some_and(|it| it.leader >= 0)
            });
            (
                topic.id,
                Vec::from_iter(led.map(|it| TopicPartition::new(&*topic.name, it))),
            )
        }));
        let all = Vec::from_iter(copies.iter().flat_map(|it| it.1.iter().cloned()));
        let producers = self.admin.describe_producers(&all, None).await;
        let has_transactions = |partition: &TopicPartition| match producers.get(partition) {
            Some(Ok(all)) => all
                .iter()
                .any(|it| it.coordinator_epoch.is_some() || it.transaction_start_offset.is_some()),
            _ => true,
        };
        for (id, partitions) in copies {
            if partitions.iter().any(has_transactions) {
                marks.add_copy(id);
            }
        }
    }
}

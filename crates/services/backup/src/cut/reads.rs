//! The reads of a cut. Each takes a fixed number of round trips, since the metadata says which broker to ask.

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
};

use ottla_client::{
    ClientError, ClusterMetadata, OffsetSpec,
    admin::partitions::PartitionResults,
    internal::direct::{group_offsets, list_groups, list_offsets},
};
use ottla_protocol::hash::coordinator_partition;
use ottla_types::{ErrorCode, TopicPartition, system_topics::OFFSETS_TOPIC};

use super::{
    ClusterCut, CutRequest, LogBounds,
    brokers::{Brokers, Step, partitions_of},
};

impl Brokers<'_> {
    /// The log starts or the high watermarks. A leader refuses while its epoch differs from that in the metadata, and
    /// while its high watermark may be behind that of its predecessor.
    pub(super) async fn offsets(
        &mut self,
        step: Step,
        partitions: Vec<TopicPartition>,
    ) -> PartitionResults<i64> {
        let spec = match step {
            Step::Starts => OffsetSpec::Earliest,
            _ => OffsetSpec::Latest,
        };
        let items = partitions
            .iter()
            .map(|it| (it.clone(), self.leader(it)))
            .collect();
        let metadata = Arc::clone(&self.metadata);
        self.ask_about(step, items, |to, batch| {
            list_offsets(to, batch, spec, |it| epoch_of(&metadata, it))
        })
        .await
    }

    /// Returns the log starts, and adds the partitions that cannot be read to `cut`.
    pub(super) async fn read_starts(
        &mut self,
        request: &CutRequest,
        cut: &mut ClusterCut,
    ) -> BTreeMap<TopicPartition, i64> {
        let (mut existing, mut starts) = (Vec::new(), BTreeMap::new());
        for (name, (id, count)) in &request.topics {
            let partitions = (0..*count).map(|index| TopicPartition::new(Arc::clone(name), index));
            if self
                .metadata
                .topics
                .get(name)
                .is_some_and(|it| it.id == *id)
            {
                existing.extend(partitions);
            } else {
                let deleted = Err(ClientError::api(ErrorCode::UNKNOWN_TOPIC_ID));
                cut.bounds
                    .extend(partitions.map(|it| (it, deleted.clone())));
            }
        }
        for (partition, start) in self.offsets(Step::Starts, existing).await {
            match start {
                Ok(start) => _ = starts.insert(partition, start),
                Err(error) => _ = cut.bounds.insert(partition, Err(error)),
            }
        }
        starts
    }

    pub(super) async fn read_ends(
        &mut self,
        starts: BTreeMap<&TopicPartition, &i64>,
        cut: &mut ClusterCut,
    ) {
        let partitions = starts.keys().copied().cloned().collect();
        let ends = self.offsets(Step::Ends, partitions).await;
        for ((partition, end), &start) in ends.into_iter().zip(starts.into_values()) {
            let leader_epoch = epoch_of(&self.metadata, &partition);
            let bounds = end.map(|end| LogBounds {
                start,
                end: end.max(start),
                leader_epoch,
            });
            cut.bounds.insert(partition, bounds);
        }
    }

    /// Reads the offsets of the share groups, or of all others. It lists them anew, since a commit may have created one.
    pub(super) async fn read_groups(
        &mut self,
        request: &CutRequest,
        is_share: bool,
        cut: &mut ClusterCut,
    ) {
        let known = request.known_groups.iter().filter(|it| it.0 == is_share);
        let mut ids = BTreeSet::from_iter(known.map(|it| it.1.clone()));
        let coordinators = self.group_coordinators().await;
        let leaders = coordinators
            .iter()
            .flatten()
            .map(|id| (*id, is_share))
            .collect();
        let absent = coordinators
            .iter()
            .filter_map(|it| it.clone().err())
            .map(Err);
        for listed in self
            .ask(Step::Groups, leaders, list_groups)
            .await
            .into_values()
            .chain(absent)
        {
            match listed {
                Ok(listed) => ids.extend(listed),
                Err(error) => cut.listing_error = Some(error),
            }
        }
        let items = ids.into_iter().map(|id| {
            let index = usize::try_from(coordinator_partition(&id, coordinators.len().max(1)));
            let coordinator = index.ok().and_then(|it| coordinators.get(it).cloned());
            (
                id,
                coordinator.unwrap_or(Err(ClientError::api(ErrorCode::GROUP_ID_NOT_FOUND))),
            )
        });
        let step = if is_share {
            Step::ShareGroups
        } else {
            Step::Groups
        };
        let config = self.cluster.config();
        let is_needed: &(dyn Fn(&str) -> bool + Sync) = &|topic| request.topics.contains_key(topic);
        let read = self.ask_about(step, items.collect(), |to, ids| {
            group_offsets(to, ids, is_share.then_some(is_needed), config)
        });
        for (id, offsets) in read.await {
            let offsets = match offsets {
                Err(error) if error.code() == Some(ErrorCode::GROUP_ID_NOT_FOUND) => Ok(Vec::new()),
                offsets => offsets,
            };
            cut.groups.insert((is_share, id), offsets);
        }
    }

    /// The leader of each partition of `__consumer_offsets`, if it knows its high watermark. A broker that has not taken
    /// over yet would list no groups, or outdated offsets, without an error.
    async fn group_coordinators(&mut self) -> Vec<Result<i32, ClientError>> {
        let partitions = partitions_of(&self.metadata, OFFSETS_TOPIC).iter();
        let partitions = partitions
            .map(|it| TopicPartition::new(OFFSETS_TOPIC, it.index))
            .collect();
        let ends = self.offsets(Step::Ends, partitions).await.into_iter();
        ends.map(|(partition, end)| end.and_then(|_| self.leader(&partition)))
            .collect()
    }
}

/// The leader epoch of a partition; -1 if it does not exist.
pub(super) fn epoch_of(metadata: &ClusterMetadata, partition: &TopicPartition) -> i32 {
    let found = metadata.partition(&partition.topic, partition.partition.0);
    found.map_or(-1, |it| it.leader_epoch)
}

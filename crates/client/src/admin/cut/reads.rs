//! The reads of a cut. Each takes a fixed number of round trips, since the metadata says which broker to ask.

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
};

use futures_util::future::try_join_all;
use ottla_protocol::{
    hash::coordinator_partition,
    messages::{
        ListGroupsRequest, ListGroupsResponse, ListOffsetsRequest, ListOffsetsResponse,
        list_offsets_request::{ListOffsetsPartition, ListOffsetsTopic},
    },
};
use ottla_types::{ErrorCode, TopicPartition, system_topics::OFFSETS_TOPIC};

use super::{
    ClusterCut, CutRequest, GroupOffsets, LogBounds,
    brokers::{Brokers, Step, partitions_of},
};
use crate::{
    ClientConfig, ClientError, ClusterMetadata, Connection, OffsetSpec,
    admin::{
        groups::{GROUPS_PER_REQUEST, GroupKind, GroupResults, fetch_offsets, fetch_share_offsets},
        partitions::{PartitionResults, requests::by_topic},
    },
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
        let read = self.ask_about(step, items.collect(), |to, ids| {
            fetch(to, ids, is_share.then_some(request), config)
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

pub(in crate::admin) async fn list_offsets(
    leader: Arc<Connection>,
    partitions: Vec<TopicPartition>,
    spec: OffsetSpec,
    leader_epoch: impl Fn(&TopicPartition) -> i32,
) -> Result<PartitionResults<i64>, ClientError> {
    let entries = partitions.iter().map(|it| {
        let entry = ListOffsetsPartition {
            partition_index: it.partition.0,
            current_leader_epoch: leader_epoch(it),
            timestamp: spec.wire(),
            ..ListOffsetsPartition::default()
        };
        (it, entry)
    });
    let topics = by_topic(entries).map(|(name, partitions)| ListOffsetsTopic {
        name: name.into(),
        partitions,
        ..ListOffsetsTopic::default()
    });
    let request = ListOffsetsRequest {
        replica_id: -1,
        topics: topics.collect(),
        ..ListOffsetsRequest::default()
    };
    let (reply, mut offsets) = (leader.call(&request).await?, PartitionResults::new());
    for topic in reply.decode(ListOffsetsResponse::decode)?.topics {
        let name: Arc<str> = Arc::from(&*topic.name);
        for it in topic.partitions {
            let offset = match (it.error_code, it.offset) {
                (ErrorCode::NONE, 0..) => Ok(it.offset),
                (ErrorCode::NONE, _) => Err(ClientError::api(ErrorCode::OFFSET_NOT_AVAILABLE)),
                (code, _) => Err(ClientError::api(code)),
            };
            offsets.insert(
                TopicPartition::new(Arc::clone(&name), it.partition_index),
                offset,
            );
        }
    }
    Ok(offsets)
}

pub(in crate::admin) async fn list_groups(
    broker: Arc<Connection>,
    is_share: bool,
) -> Result<Vec<String>, ClientError> {
    let reply = broker.call(&ListGroupsRequest::default()).await?;
    let response = reply.decode(ListGroupsResponse::decode)?;
    ClientError::check(response.error_code, None)?;
    let groups = response
        .groups
        .iter()
        .filter(|it| it.group_type.eq_ignore_ascii_case(GroupKind::Share.name()) == is_share);
    Ok(groups.map(|it| it.group_id.to_string()).collect())
}

/// Sends all requests before it waits for the first response. With `shares`, the groups are share groups.
pub(in crate::admin) async fn fetch(
    broker: Arc<Connection>,
    ids: Vec<String>,
    shares: Option<&CutRequest>,
    config: &ClientConfig,
) -> Result<GroupResults<GroupOffsets>, ClientError> {
    let mut requests = Vec::new();
    for ids in ids.chunks(GROUPS_PER_REQUEST) {
        requests.push(fetch_batch(&broker, ids, shares, config));
    }
    Ok(try_join_all(requests)
        .await?
        .into_iter()
        .flatten()
        .collect())
}

async fn fetch_batch(
    broker: &Connection,
    ids: &[String],
    shares: Option<&CutRequest>,
    config: &ClientConfig,
) -> Result<GroupResults<GroupOffsets>, ClientError> {
    fn convert<T>(
        groups: GroupResults<Vec<T>>,
        each: fn(T) -> Option<(TopicPartition, i64, String)>,
    ) -> GroupResults<GroupOffsets> {
        let all = |offsets: Vec<T>| offsets.into_iter().filter_map(each).collect();
        groups
            .into_iter()
            .map(|(id, it)| (id, it.map(all)))
            .collect()
    }
    Ok(if let Some(request) = shares {
        // An unreadable partition fails its group. Otherwise the group would seem to have no offset there.
        let is_needed = |topic: &str| request.topics.contains_key(topic);
        let groups = fetch_share_offsets(broker, ids, config, &is_needed).await?;
        convert(groups, |(of, it)| {
            Some((of, it.start_offset?, String::new()))
        })
    } else {
        let groups = fetch_offsets(broker, ids, config).await?;
        convert(groups, |(of, it)| Some((of, it.offset, it.metadata)))
    })
}

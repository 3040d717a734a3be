//! Reading partitions: consumers without a group, and the part that members of both group protocols have in common.

use std::{collections::BTreeMap, time::Duration};

use ottla_protocol::messages::{
    FetchResponse, ListOffsetsRequest, ListOffsetsResponse, OffsetCommitRequest,
    OffsetCommitResponse, OffsetFetchRequest, OffsetFetchResponse,
    fetch_response::PartitionData,
    list_offsets_request::{ListOffsetsPartition, ListOffsetsTopic},
    offset_commit_request::{OffsetCommitRequestPartition, OffsetCommitRequestTopic},
    offset_fetch_request::{OffsetFetchRequestGroup, OffsetFetchRequestTopics},
};
use ottla_records::batches;
use ottla_types::{BrokerId, ErrorCode, PartitionIndex};

use super::{Coordinator, PARTITIONS, TOPIC, check, partition};
use crate::{
    Response, fetch_request,
    history::Event,
    world::{
        Bug,
        layout::place_of,
        replicas::{everything, values_of},
        tasks::Client,
    },
};

/// The last version of Fetch with topic names instead of ids.
const FETCH: i16 = 12;
pub(in crate::world) const OFFSET_FETCH: i16 = 9;
const EARLIEST_TIMESTAMP: i64 = -2;
pub(super) const HEARTBEAT_INTERVAL: Duration = Duration::from_secs(1);

/// Reads a partition from random replicas. Now and then it starts again, with a random isolation level.
pub(super) async fn run(client: &Client, index: i32) {
    let topic = client.topic_id().await;
    loop {
        let mut cursor = Cursor::new(client, index.unsigned_abs(), index, client.one_in(2));
        cursor.seek(0);
        while !client.one_in(200) {
            let (_, image) = client.bootstrap().await;
            let state = image.topics().partition(topic, PartitionIndex(index));
            match client.choose(state.iter().flat_map(|it| &it.replicas)) {
                Some(replica) => _ = cursor.poll(*replica).await,
                None => client.pause(200).await,
            }
        }
    }
}

/// The position of a reader in a partition.
struct Cursor<'a> {
    client: &'a Client,
    reader: u32,
    index: i32,
    is_isolated: bool,
    next: i64,
}

impl<'a> Cursor<'a> {
    const fn new(client: &'a Client, reader: u32, index: i32, is_isolated: bool) -> Self {
        Self {
            client,
            reader,
            index,
            is_isolated,
            next: 0,
        }
    }

    fn seek(&mut self, offset: i64) {
        self.next = offset;
        self.client.note(Event::Seek {
            reader: self.reader,
            partition: partition(self.index),
            offset,
        });
    }

    /// Fetches once. Returns whether the position has moved.
    async fn poll(&mut self, broker: BrokerId) -> bool {
        let before = self.next;
        let mut request = fetch_request(TOPIC, self.index, self.next);
        request.max_wait_ms = 200;
        request.isolation_level = i8::from(self.is_isolated);
        if let Ok(response) = self.client.call(broker, FETCH, &request).await {
            let response = response.read(FetchResponse::decode);
            let data = &response.responses[0].partitions[0];
            match data.error_code {
                ErrorCode::NONE => self.receive(broker, data),
                ErrorCode::OFFSET_OUT_OF_RANGE => self.skip_deleted().await,
                _ => {}
            }
        }
        self.next != before
    }

    fn receive(&mut self, broker: BrokerId, data: &PartitionData<'_>) {
        let (mut records, mut end) = visible_records(data);
        {
            let world = self.client.world();
            if world.bug == Some(Bug::ShowsUncommitted)
                && !self.is_isolated
                && let Some(node) = &world.machines[place_of(broker.0)].node
            {
                records = everything(node, TOPIC, self.index);
                end = records.last().map_or(0, |(offset, _)| offset + 1);
            }
        }
        for (offset, value) in records {
            if offset >= self.next {
                self.client.note(Event::Read {
                    reader: self.reader,
                    partition: partition(self.index),
                    offset,
                    value,
                    is_isolated: self.is_isolated,
                });
            }
        }
        self.next = self.next.max(end);
    }

    /// Moves to the leader's log start offset if the records at the position were deleted.
    async fn skip_deleted(&mut self) {
        let request = ListOffsetsRequest {
            replica_id: -1,
            topics: vec![ListOffsetsTopic {
                name: TOPIC.into(),
                partitions: vec![ListOffsetsPartition {
                    partition_index: self.index,
                    timestamp: EARLIEST_TIMESTAMP,
                    ..Default::default()
                }],
                ..Default::default()
            }],
            ..Default::default()
        };
        let leader = self.client.leader(TOPIC, self.index).await;
        if let Ok(response) = self.client.call(leader, 7, &request).await {
            let start = response.read(ListOffsetsResponse::decode).topics[0].partitions[0].offset;
            self.client
                .world()
                .ledger
                .check_log_start(self.index, start);
            if start > self.next {
                self.seek(start);
            }
        }
    }
}

/// The records that a consumer returns to its application, and the offset after the last batch. As in Apache Kafka's
/// client, a producer's batches are skipped from the first offset of its aborted transaction up to its next marker.
pub(in crate::world) fn visible_records(data: &PartitionData<'_>) -> (Vec<(i64, String)>, i64) {
    let bytes = data.records.as_ref().map(|it| it.to_vec());
    let bytes = bytes
        .transpose()
        .expect("decoded records")
        .unwrap_or_default();
    let mut aborted: Vec<_> = data.aborted_transactions.iter().flatten().collect();
    let (mut records, mut end) = (Vec::new(), 0);
    for batch in batches(&bytes) {
        let batch = batch.expect("a whole batch");
        let header = batch.header();
        end = header.next_offset().0;
        let producer = header.producer_id().0;
        let has_begun = |id: i64, first_offset: i64| id == producer && first_offset < end;
        if header.is_control() {
            aborted.retain(|it| !has_begun(it.producer_id, it.first_offset));
        } else if !aborted
            .iter()
            .any(|it| has_begun(it.producer_id, it.first_offset))
        {
            records.extend(values_of(&batch));
        }
    }
    (records, end)
}

/// A member of a group, apart from the protocol by which it gets its assignment.
pub(super) struct Member<'a> {
    pub(super) coordinator: Coordinator<'a>,
    pub(super) id: String,
    /// The generation or the member epoch.
    pub(super) epoch: i32,
    /// The numbers of the group and of the member in the history.
    group: u32,
    number: u32,
    is_isolated: bool,
    /// The position and the committed offset in each assigned partition. `None` until they are fetched.
    partitions: BTreeMap<i32, Option<(Cursor<'a>, i64)>>,
}

impl<'a> Member<'a> {
    pub(super) fn new(client: &'a Client, group: u32, number: u32, is_isolated: bool) -> Self {
        for partition in (0..PARTITIONS).map(partition) {
            client.note(Event::Subscribe { group, partition });
        }
        Self {
            coordinator: Coordinator::of_group(client, &format!("group-{group}")),
            id: String::new(),
            epoch: 0,
            group,
            number,
            is_isolated,
            partitions: BTreeMap::new(),
        }
    }

    pub(super) fn group_id(&self) -> String {
        self.coordinator.key.clone()
    }

    pub(super) fn assignment(&self) -> Vec<i32> {
        self.partitions.keys().copied().collect()
    }

    /// Replaces the assignment. Partitions that the member had before keep their positions.
    pub(super) fn assign(&mut self, indexes: &[i32]) {
        self.partitions.retain(|index, _| indexes.contains(index));
        for index in indexes {
            self.partitions.entry(*index).or_default();
            self.coordinator.client.note(Event::Assigned {
                group: self.group,
                generation: self.epoch,
                member: self.number,
                partition: partition(*index),
            });
        }
    }

    /// Fetches and commits until the next heartbeat is due. Fails if the coordinator refuses the member.
    pub(super) async fn consume(&mut self) -> Result<(), ErrorCode> {
        let client = self.coordinator.client;
        let until = client.now() + HEARTBEAT_INTERVAL;
        while client.now() < until {
            match client.choose(self.assignment()) {
                Some(index) => self.poll(index).await?,
                None => client.sleep(HEARTBEAT_INTERVAL).await,
            }
        }
        Ok(())
    }

    async fn poll(&mut self, index: i32) -> Result<(), ErrorCode> {
        let client = self.coordinator.client;
        let Some(Some((cursor, committed))) = self.partitions.get_mut(&index) else {
            return self.fetch_offset(index).await;
        };
        let has_moved = cursor.poll(client.leader(TOPIC, index).await).await;
        let offset = cursor.next;
        if *committed < offset && (!has_moved || client.one_in(4)) {
            self.commit(index, offset).await?;
            if let Some(Some((_, committed))) = self.partitions.get_mut(&index) {
                *committed = offset;
            }
        }
        Ok(())
    }

    /// Continues from the committed offset of the group, or from offset 0.
    async fn fetch_offset(&mut self, index: i32) -> Result<(), ErrorCode> {
        let client = self.coordinator.client;
        let mut request = offset_fetch_request(self.group_id(), index);
        request.groups[0].member_id = Some(self.id.clone().into());
        request.groups[0].member_epoch = self.epoch;
        let call = self
            .coordinator
            .call(OFFSET_FETCH, &request, fetched_offset);
        let offset = call.await?;
        client.note(Event::OffsetFetched {
            group: self.group,
            partition: partition(index),
            offset,
        });
        let reader = self.group * 100 + self.number;
        let mut cursor = Cursor::new(client, reader, index, self.is_isolated);
        cursor.seek(offset.max(0));
        self.partitions.insert(index, Some((cursor, offset.max(0))));
        Ok(())
    }

    async fn commit(&mut self, index: i32, offset: i64) -> Result<(), ErrorCode> {
        let (client, group) = (self.coordinator.client, self.group);
        client.note(Event::Commit {
            group,
            partition: partition(index),
            offset,
            transaction: None,
        });
        let request = OffsetCommitRequest {
            group_id: self.group_id().into(),
            generation_id_or_member_epoch: self.epoch,
            member_id: self.id.as_str().into(),
            topics: vec![OffsetCommitRequestTopic {
                name: TOPIC.into(),
                partitions: vec![OffsetCommitRequestPartition {
                    partition_index: index,
                    committed_offset: offset,
                    ..Default::default()
                }],
                ..Default::default()
            }],
            ..Default::default()
        };
        if client.world().bug != Some(Bug::ForgetsOffsets) {
            let read = |response: &Response| {
                check(
                    response.read(OffsetCommitResponse::decode).topics[0].partitions[0].error_code,
                )
            };
            self.coordinator.call(9, &request, read).await?;
        }
        client.note(Event::Committed {
            group,
            partition: partition(index),
            offset,
        });
        Ok(())
    }
}

/// Asks for the stable offset of one partition, as Apache Kafka's consumer does.
pub(in crate::world) fn offset_fetch_request(
    group_id: String,
    index: i32,
) -> OffsetFetchRequest<'static> {
    OffsetFetchRequest {
        groups: vec![OffsetFetchRequestGroup {
            group_id: group_id.into(),
            topics: Some(vec![OffsetFetchRequestTopics {
                name: TOPIC.into(),
                partition_indexes: vec![index],
                ..Default::default()
            }]),
            ..Default::default()
        }],
        require_stable: true,
        ..Default::default()
    }
}

/// Reads the response to an [`offset_fetch_request`].
pub(in crate::world) fn fetched_offset(response: &Response) -> Result<i64, ErrorCode> {
    let group = &response.read(OffsetFetchResponse::decode).groups[0];
    check(group.error_code)?;
    let partition = &group.topics[0].partitions[0];
    check(partition.error_code).map(|()| partition.committed_offset)
}

//! A member of a share group. It reads with `read_committed`, and accepts most records.
//!
//! Spec: KIP-932.

use std::collections::BTreeMap;

use ottla_protocol::messages::{
    ShareAcknowledgeRequest, ShareAcknowledgeResponse, ShareFetchRequest, ShareFetchResponse,
    ShareGroupHeartbeatRequest, ShareGroupHeartbeatResponse,
    share_acknowledge_request::{AcknowledgePartition, AcknowledgeTopic, AcknowledgementBatch},
    share_fetch_request::{FetchPartition, FetchTopic},
    share_fetch_response::PartitionData,
};
use ottla_records::batches;
use ottla_types::{BrokerId, ErrorCode, LeaderEpoch, Mono, PartitionIndex, TopicId};

use super::{Coordinator, TOPIC, check, consumer::HEARTBEAT_INTERVAL, partition};
use crate::{
    Response,
    history::{Event, Replica},
    world::{
        Phase,
        layout::place_of,
        replicas::values_of,
        requests::{self, Resource},
        tasks::Client,
    },
};

const GROUP_ID: &str = "share";
/// The number of the first member as a reader in the history.
const FIRST_READER: u32 = 300;
const ACCEPT: i8 = 1;
const RELEASE: i8 = 2;
/// `group.share.delivery.count.limit` of the brokers.
const DELIVERY_LIMIT: i16 = 10;

/// Whether the group has key order and a retry backoff. Only then do records have keys.
pub(super) fn has_key_order(client: &Client) -> bool {
    client
        .world()
        .deliveries
        .as_ref()
        .is_some_and(|it| it.has_key_order)
}

/// The key of a record, which the producers share: the last two characters of its value.
pub(super) fn key_of(value: &str) -> &[u8] {
    &value.as_bytes()[value.len().saturating_sub(2)..]
}

/// The records that the members have received and accepted, by partition and offset (V10).
#[derive(Debug, Default)]
pub(in crate::world) struct Deliveries {
    has_key_order: bool,
    /// The time of each record's first delivery.
    delivered: BTreeMap<(i32, i64), Mono>,
    /// The earliest time at which each record can have finished: when a member began to accept it, or at its last delivery.
    decided: BTreeMap<(i32, i64), Mono>,
    /// The time and the leader epoch of each confirmed acceptance.
    accepted: BTreeMap<(i32, i64), (Mono, LeaderEpoch)>,
}

impl Deliveries {
    pub(super) fn new(has_key_order: bool) -> Self {
        Self {
            has_key_order,
            ..Self::default()
        }
    }

    /// Notes a delivery in response to a fetch that began at `time`, in `epoch` or later. The leader of an earlier epoch
    /// may deliver an accepted record again, since it does not know that it was replaced.
    fn deliver(&mut self, index: i32, offset: i64, now: Mono, (time, epoch): (Mono, LeaderEpoch)) {
        self.delivered.entry((index, offset)).or_insert(now);
        let accepted = self.accepted.get(&(index, offset));
        assert!(
            !accepted.is_some_and(|(at, of)| *at < time && *of <= epoch),
            "V10: offset {offset} of {} was accepted, and is delivered again",
            partition(index)
        );
    }

    /// Whether a member has received a record.
    pub(in crate::world) fn has(&self, index: i32, offset: i64) -> bool {
        self.delivered.contains_key(&(index, offset))
    }

    /// Checks that the group has received each committed record of a replica from `start` on. Earlier ones were deleted,
    /// even if a power cut has brought them back.
    pub(in crate::world) fn check(&self, index: i32, replica: &Replica, start: i64) {
        let mut last_of_key = BTreeMap::new();
        for (offset, record) in replica
            .records
            .iter()
            .filter(|(offset, _)| *offset >= start)
        {
            assert!(
                record.is_aborted || self.delivered.contains_key(&(index, *offset)),
                "V10: offset {offset} of {} was never delivered to the share group",
                partition(index)
            );
            if self.has_key_order
                && !record.is_aborted
                && let Some(previous) = last_of_key.insert(key_of(&record.value), *offset)
            {
                let decided = self.decided.get(&(index, previous));
                assert!(
                    decided.is_some_and(|at| *at < self.delivered[&(index, *offset)]),
                    "V10: offset {offset} of {} was delivered before offset {previous} with the same key was finished",
                    partition(index)
                );
            }
        }
    }
}

pub(super) async fn run(client: &Client, number: u32) {
    let topic_id = client.topic_id().await;
    configure_group(client).await;
    let mut member = Member {
        client,
        coordinator: Coordinator::of_group(client, GROUP_ID),
        number,
        topic_id,
        epoch: 0,
        assignment: Vec::new(),
        session_epochs: BTreeMap::new(),
    };
    loop {
        member.heartbeat().await;
        let until = client.now() + HEARTBEAT_INTERVAL;
        while client.now() < until {
            match client.choose(member.assignment.clone()) {
                Some(index) => member.poll(index).await,
                None => client.sleep(HEARTBEAT_INTERVAL).await,
            }
        }
    }
}

/// Sets the configuration of the group, and waits until no broker can initialize a share partition without it.
async fn configure_group(client: &Client) {
    let mut settings = vec![
        ("share.auto.offset.reset", "earliest"),
        ("share.isolation.level", "read_committed"),
    ];
    if has_key_order(client) {
        settings.extend([
            ("ottla.share.ordering", "key"),
            ("ottla.share.retry.backoff.ms", "20"),
            ("ottla.share.retry.backoff.max.ms", "200"),
        ]);
    }
    let change = requests::configure(Resource::Group(GROUP_ID), &settings);
    while client.change(&change).await.is_err() {}
    let offset = client.world().image.position().offset;
    let is_known = |world: &crate::world::World| {
        let mut brokers = world
            .machines
            .iter()
            .filter(|it| it.is_broker() && it.is_running());
        brokers.all(|it| {
            it.node
                .iter()
                .all(|it| it.node().image().position().offset >= offset)
        })
    };
    while !client.within(HEARTBEAT_INTERVAL, is_known).await {}
}

struct Member<'a> {
    client: &'a Client,
    coordinator: Coordinator<'a>,
    number: u32,
    topic_id: TopicId,
    epoch: i32,
    assignment: Vec<i32>,
    /// The next epoch of the share session with each broker.
    session_epochs: BTreeMap<BrokerId, i32>,
}

impl Member<'_> {
    fn id(&self) -> String {
        format!("member-{}", self.number)
    }

    async fn heartbeat(&mut self) {
        let request = ShareGroupHeartbeatRequest {
            group_id: GROUP_ID.into(),
            member_id: self.id().into(),
            member_epoch: self.epoch,
            subscribed_topic_names: Some(vec![TOPIC.into()]),
            ..Default::default()
        };
        let read = |response: &Response| {
            let response = response.read(ShareGroupHeartbeatResponse::decode);
            check(response.error_code).map(|()| response.into_owned())
        };
        match self.coordinator.call(1, &request, read).await {
            Ok(response) => {
                self.epoch = response.member_epoch;
                if let Some(assignment) = response.assignment {
                    let topics = assignment.topic_partitions.into_iter();
                    self.assignment = topics.flat_map(|it| it.partitions).collect();
                }
            }
            Err(ErrorCode::UNKNOWN_MEMBER_ID | ErrorCode::FENCED_MEMBER_EPOCH) => {
                (self.epoch, self.assignment) = (0, Vec::new());
            }
            Err(code) => panic!("V10: a member of the share group fails with {code}"),
        }
    }

    /// Fetches and acknowledges once. After an error, the next fetch from that broker opens a new session.
    async fn poll(&mut self, index: i32) {
        let leader = self.client.leader(TOPIC, index).await;
        if self.fetch(leader, index).await.is_err() {
            self.session_epochs.remove(&leader);
        }
    }

    fn next_session_epoch(&mut self, broker: BrokerId) -> i32 {
        let next = self.session_epochs.entry(broker).or_default();
        std::mem::replace(next, *next + 1)
    }

    /// The leader epoch of a partition in the metadata of a broker, if that runs.
    fn leader_epoch(&self, broker: BrokerId, index: i32) -> Option<LeaderEpoch> {
        let image = self.client.world().machines[place_of(broker.0)]
            .node
            .as_ref()?
            .node()
            .image();
        Some(
            image
                .topics()
                .partition(self.topic_id, PartitionIndex(index))?
                .leader_epoch,
        )
    }

    async fn fetch(&mut self, broker: BrokerId, index: i32) -> Result<(), ErrorCode> {
        let request = ShareFetchRequest {
            group_id: Some(GROUP_ID.into()),
            member_id: Some(self.id().into()),
            share_session_epoch: self.next_session_epoch(broker),
            max_wait_ms: 200,
            min_bytes: 1,
            max_bytes: 1 << 20,
            max_records: 500,
            batch_size: 500,
            topics: vec![FetchTopic {
                topic_id: self.topic_id,
                partitions: vec![FetchPartition {
                    partition_index: index,
                    ..Default::default()
                }],
                ..Default::default()
            }],
            ..Default::default()
        };
        let began = self.client.now();
        let epochs: Vec<_> = (0..super::PARTITIONS)
            .map(|it| self.leader_epoch(broker, it))
            .collect();
        let response = self.client.call(broker, 1, &request).await?;
        let response = response.read(ShareFetchResponse::decode);
        for it in response.responses.iter().flat_map(|it| &it.partitions) {
            let (name, code) = (partition(it.partition_index), it.error_code);
            let ranges = it.acquired_records.iter();
            let ranges: Vec<_> = ranges.map(|it| it.first_offset..=it.last_offset).collect();
            tracing::debug!("The share group acquires {ranges:?} of {name}, with {code}");
        }
        check(response.error_code)?;
        let mut all = response.responses.iter().flat_map(|it| &it.partitions);
        let has_moved = all.any(|it| it.error_code == ErrorCode::NOT_LEADER_OR_FOLLOWER);
        // The session also has the partitions of earlier fetches.
        let partitions = response.responses.iter().flat_map(|it| &it.partitions);
        let partitions: Vec<_> = partitions
            .filter(|it| !it.acquired_records.is_empty())
            .collect();
        for (index, epoch) in (0..).zip(epochs) {
            for data in partitions.iter().filter(|it| it.partition_index == index) {
                self.receive(data, (began, epoch.unwrap_or(LeaderEpoch(-1))));
            }
        }
        for data in partitions {
            self.acknowledge(broker, data).await?;
        }
        // A broker answers an error at once, without records. The only member of a tiered run has all partitions, so
        // its session must forget those that have moved.
        if has_moved && self.client.world().tiering.is_some() {
            return Err(ErrorCode::NOT_LEADER_OR_FOLLOWER);
        }
        Ok(())
    }

    fn receive(&self, data: &PartitionData<'_>, began: (Mono, LeaderEpoch)) {
        let (client, index, reader) = (
            self.client,
            data.partition_index,
            FIRST_READER + self.number,
        );
        self.note_decided(data, false);
        let now = client.now();
        let bytes = data.records.as_ref().expect("acquired records").to_vec();
        for batch in batches(&bytes.expect("decoded records")) {
            for (offset, value) in values_of(&batch.expect("a whole batch")) {
                let mut ranges = data.acquired_records.iter();
                if !ranges.any(|it| (it.first_offset..=it.last_offset).contains(&offset)) {
                    continue;
                }
                client
                    .world()
                    .deliveries
                    .get_or_insert_default()
                    .deliver(index, offset, now, began);
                // A share group has no order, so the history checks each record alone.
                client.note(Event::Seek {
                    reader,
                    partition: partition(index),
                    offset,
                });
                client.note(Event::Read {
                    reader,
                    partition: partition(index),
                    offset,
                    value,
                    is_isolated: true,
                });
            }
        }
    }

    /// Notes the records that can finish from now on.
    fn note_decided(&self, data: &PartitionData<'_>, are_accepted: bool) {
        let now = self.client.now();
        let mut world = self.client.world();
        let decided = &mut world.deliveries.get_or_insert_default().decided;
        let ranges = data
            .acquired_records
            .iter()
            .filter(|it| are_accepted || it.delivery_count >= DELIVERY_LIMIT);
        for offset in ranges.flat_map(|it| it.first_offset..=it.last_offset) {
            decided.entry((data.partition_index, offset)).or_insert(now);
        }
    }

    /// Accepts or releases the acquired records. In the phase with faults, it may let their locks expire instead.
    async fn acknowledge(
        &mut self,
        broker: BrokerId,
        data: &PartitionData<'_>,
    ) -> Result<(), ErrorCode> {
        let (client, index) = (self.client, data.partition_index);
        if client.phase() == Phase::Trouble && client.one_in(20) {
            return Ok(());
        }
        let kind = if client.one_in(10) { RELEASE } else { ACCEPT };
        self.note_decided(data, kind == ACCEPT);
        let batches = data.acquired_records.iter().map(|it| AcknowledgementBatch {
            first_offset: it.first_offset,
            last_offset: it.last_offset,
            acknowledge_types: vec![kind],
            ..Default::default()
        });
        let request = ShareAcknowledgeRequest {
            group_id: Some(GROUP_ID.into()),
            member_id: Some(self.id().into()),
            share_session_epoch: self.next_session_epoch(broker),
            topics: vec![AcknowledgeTopic {
                topic_id: self.topic_id,
                partitions: vec![AcknowledgePartition {
                    partition_index: index,
                    acknowledgement_batches: batches.collect(),
                    ..Default::default()
                }],
                ..Default::default()
            }],
            ..Default::default()
        };
        let response = client.call(broker, 1, &request).await?;
        let response = response.read(ShareAcknowledgeResponse::decode);
        check(response.error_code)?;
        let is_confirmed = response.responses[0].partitions[0].error_code.is_none();
        if let Some(epoch) = self
            .leader_epoch(broker, index)
            .filter(|_| is_confirmed && kind == ACCEPT)
        {
            let now = client.now();
            for offset in data
                .acquired_records
                .iter()
                .flat_map(|it| it.first_offset..=it.last_offset)
            {
                client
                    .world()
                    .deliveries
                    .get_or_insert_default()
                    .accepted
                    .insert((index, offset), (now, epoch));
                client.count("records accepted by share consumers");
            }
        }
        Ok(())
    }
}

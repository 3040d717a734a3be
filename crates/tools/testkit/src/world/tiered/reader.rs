//! Consumers that read the log again and again from its start, and compare each response with the committed batches
//! (S5, S6, S8).

use std::{collections::BTreeMap, sync::Arc};

use ottla_node::Partition;
use ottla_protocol::messages::{
    FetchRequest, FetchResponse, ListOffsetsRequest, ListOffsetsResponse,
    fetch_request::FetchPartition,
    fetch_response::PartitionData,
    list_offsets_request::{ListOffsetsPartition, ListOffsetsTopic},
};
use ottla_types::{BrokerId, ErrorCode, Saturate as _};

use super::{committed::Visibility, observer::Observed};
use crate::{
    Response, fetch_request,
    world::{
        Phase, World,
        clients::{PARTITIONS, TOPIC, check, visible_records},
        layout::place_of,
        replicas,
        tasks::Client,
    },
};

/// The last version of Fetch with topic names instead of ids.
pub(super) const FETCH: i16 = 12;
pub(super) const LIST_OFFSETS: i16 = 11;
pub(super) const EARLIEST: i64 = -2;

/// Reads all partitions of the clients' topic, mostly from their leaders.
pub(super) async fn run(client: &Client) {
    while (0..PARTITIONS).any(|index| client.world().observed(TOPIC, index).is_none()) {
        client.pause(500).await;
    }
    while client.phase() != Phase::Rest {
        let mut reader = Reader::new(client, TOPIC, client.one_in(2));
        reader.max_bytes = 200 << client.below(10);
        reader.uses_sessions = client.one_in(2);
        for index in 0..PARTITIONS {
            search(client, index).await;
            reader.seek_to_start(index).await;
        }
        for _ in 0..10 + client.below(60) {
            let (broker, indexes) = choose_broker(client).await;
            reader.poll(broker, &indexes).await;
        }
    }
}

/// A broker, and the partitions to fetch from it.
async fn choose_broker(client: &Client) -> (BrokerId, Vec<i32>) {
    let (any, image) = client.bootstrap().await;
    let states = image.topics().partitions();
    let states = states.filter(|(it, ..)| &*it.name == TOPIC);
    let states: Vec<_> = states.map(|(_, index, it)| (index.0, it)).collect();
    let leader = client.choose(states.iter().filter_map(|(_, it)| it.leader));
    let leader = leader.filter(|_| !client.one_in(6));
    let chosen = states.iter().filter(|(_, it)| match leader {
        Some(_) => it.leader == leader,
        None => it.replicas.contains(&any),
    });
    let indexes = chosen.map(|(index, _)| *index).collect();
    (leader.unwrap_or(any), indexes)
}

/// Reads each partition of each topic to its end, with both isolation levels.
pub(super) async fn read_everything(client: &Client) {
    let image = client.world().image.clone();
    let partitions = image.topics().partitions();
    for (topic, index, _) in partitions.filter(|(it, ..)| !it.name.starts_with("__")) {
        let end = client
            .world()
            .partition_seen(&topic.name, index.0)
            .log
            .end();
        for is_isolated in [false, true] {
            let mut reader = Reader::new(client, &topic.name, is_isolated);
            reader.seek_to_start(index.0).await;
            while reader.positions[&index.0] < end {
                let leader = client.leader(&topic.name, index.0).await;
                reader.poll(leader, &[index.0]).await;
            }
        }
    }
}

/// An incremental fetch session.
struct Session {
    broker: BrokerId,
    indexes: Vec<i32>,
    id: i32,
    epoch: i32,
}

struct Reader<'a> {
    client: &'a Client,
    topic: &'a str,
    is_isolated: bool,
    max_bytes: i32,
    uses_sessions: bool,
    session: Option<Session>,
    positions: BTreeMap<i32, i64>,
}

impl<'a> Reader<'a> {
    const fn new(client: &'a Client, topic: &'a str, is_isolated: bool) -> Self {
        Self {
            client,
            topic,
            is_isolated,
            max_bytes: 1 << 20,
            uses_sessions: false,
            session: None,
            positions: BTreeMap::new(),
        }
    }

    async fn seek_to_start(&mut self, index: i32) {
        let request = list_offsets_request(self.topic, index, EARLIEST);
        loop {
            let leader = self.client.leader(self.topic, index).await;
            let response = self.client.call(leader, LIST_OFFSETS, &request).await;
            if let Ok(start) = response.and_then(|it| listed_offset(&it)) {
                let world = self.client.world();
                let Observed {
                    name,
                    start: highest,
                    ..
                } = world.partition_seen(self.topic, index);
                assert!(
                    (0..=*highest).contains(&start),
                    "S2: broker {leader} reports {start} as the start of {name}, which is at most {highest}"
                );
                self.positions.insert(index, start);
                return;
            }
        }
    }

    fn request(&self, indexes: &[i32]) -> FetchRequest<'a> {
        let mut request = fetch_request(self.topic, 0, 0);
        request.max_wait_ms = 300;
        request.max_bytes = self.max_bytes;
        request.isolation_level = i8::from(self.is_isolated);
        let partitions = indexes.iter().map(|index| FetchPartition {
            partition: *index,
            fetch_offset: self.positions[index],
            partition_max_bytes: self.max_bytes,
            ..FetchPartition::default()
        });
        request.topics[0].partitions = self.client.shuffled(partitions);
        if self.uses_sessions {
            let session = self.session.as_ref();
            (request.session_id, request.session_epoch) =
                session.map_or((0, 0), |it| (it.id, it.epoch));
        }
        request
    }

    async fn poll(&mut self, broker: BrokerId, indexes: &[i32]) {
        let (client, topic) = (self.client, self.topic);
        self.session
            .take_if(|it| it.broker != broker || it.indexes != indexes);
        let request = self.request(indexes);
        self.session = None;
        let end_of = |index: i32| client.world().replica_end(broker, topic, index);
        let ends: BTreeMap<i32, i64> = indexes.iter().map(|it| (*it, end_of(*it))).collect();
        let is_remote = |index: &i32| {
            let replica = client.world().replica_of(broker, topic, *index);
            replica
                .is_some_and(|it| self.positions[index] < it.log().tiering().local_start_offset().0)
        };
        let remote: Vec<i32> = indexes.iter().copied().filter(is_remote).collect();
        let Ok(response) = client.call(broker, FETCH, &request).await else {
            return;
        };
        let response = response.read(FetchResponse::decode);
        if response.error_code.is_none() && response.session_id != 0 {
            self.session = Some(Session {
                broker,
                indexes: indexes.to_vec(),
                id: response.session_id,
                epoch: request.session_epoch + 1,
            });
        }
        let mut deleted = Vec::new();
        for data in response.responses.iter().flat_map(|it| &it.partitions) {
            let (index, code) = (data.partition_index, data.error_code);
            let (position, end) = (self.positions[&index], ends[&index].min(end_of(index)));
            let world = client.world();
            let observed = world.partition_seen(topic, index);
            let Observed { name, start, .. } = observed;
            if code.is_none() {
                let next = observed.check_fetched(position, self.is_isolated, data);
                self.positions.insert(index, next);
                drop(world);
                if next > position && remote.contains(&index) {
                    client.count("fetches of records that are only in the store");
                }
            } else if code == ErrorCode::OFFSET_OUT_OF_RANGE && !(*start..=end).contains(&position)
            {
                deleted.extend((position < *start).then_some(index));
            } else {
                assert!(
                    code.is_retriable() && code != ErrorCode::OFFSET_OUT_OF_RANGE,
                    "S5: broker {broker} answers {code} for offset {position} of {name}, which has {start} to {end}"
                );
            }
        }
        for index in deleted {
            self.seek_to_start(index).await;
        }
    }
}

/// Searches for the time of a random committed batch, once.
async fn search(client: &Client, index: i32) {
    let leader = client.leader(TOPIC, index).await;
    let (timestamp, high_watermark) = {
        let world = client.world();
        let Observed { log, start, .. } = world.partition_seen(TOPIC, index);
        let batches = log.batches_from(*start);
        let chosen: usize = client.below(batches.len().max(1) as u64).saturate();
        let replica = world.replica_of(leader, TOPIC, index);
        let timestamp = batches.get(chosen).map_or(0, |it| it.max_timestamp);
        (timestamp, replica.map_or(0, |it| it.high_watermark().0))
    };
    let request = list_offsets_request(TOPIC, index, timestamp);
    let response = client.call(leader, LIST_OFFSETS, &request).await;
    let found = match response.and_then(|it| listed_offset(&it)) {
        Ok(found) => found,
        Err(code) => return assert!(code.is_retriable(), "S6: a search fails with {code}"),
    };
    let world = client.world();
    let Observed {
        name, log, start, ..
    } = world.partition_seen(TOPIC, index);
    // The leader may not know the highest log start, and so find a record before it.
    let first = log.first_since(*start, timestamp);
    let is_right = match log.batches_from(found).first() {
        _ if found < 0 => first >= high_watermark,
        Some(batch) => batch.max_timestamp >= timestamp && found <= first,
        None => false,
    };
    assert!(
        is_right,
        "S6: broker {leader} finds offset {found} instead of {first} for the time {timestamp} in {name}"
    );
}

pub(super) fn list_offsets_request(
    topic: &str,
    index: i32,
    timestamp: i64,
) -> ListOffsetsRequest<'_> {
    ListOffsetsRequest {
        replica_id: -1,
        timeout_ms: 5_000,
        topics: vec![ListOffsetsTopic {
            name: topic.into(),
            partitions: vec![ListOffsetsPartition {
                partition_index: index,
                timestamp,
                ..Default::default()
            }],
            ..Default::default()
        }],
        ..Default::default()
    }
}

pub(super) fn listed_offset(response: &Response) -> Result<i64, ErrorCode> {
    let partition = &response.read(ListOffsetsResponse::decode).topics[0].partitions[0];
    check(partition.error_code).map(|()| partition.offset)
}

impl Observed {
    /// Checks the records of a fetch at `position`, and returns the next position.
    pub(super) fn check_fetched(
        &self,
        position: i64,
        is_isolated: bool,
        data: &PartitionData<'_>,
    ) -> i64 {
        let bytes = data
            .records
            .as_ref()
            .map(|it| it.to_vec().expect("decoded records"));
        let Some(bytes) = bytes.filter(|it| !it.is_empty()) else {
            return position;
        };
        let (name, (records, end)) = (&self.name, visible_records(data));
        // The last batch of a local read may be cut short.
        assert!(
            end > position && self.log.bytes_in(position..i64::MAX).starts_with(&bytes),
            "S5: a fetch at offset {position} of {name} does not return the committed batches up to {end}"
        );
        if is_isolated {
            let batches = self.log.batches_in(position..end).iter();
            let visible = batches.filter(|it| it.visibility == Visibility::Visible);
            let expected: Vec<i64> = visible.flat_map(|it| it.offsets.clone()).collect();
            let returned: Vec<i64> = records.iter().map(|(offset, _)| *offset).collect();
            assert_eq!(
                returned, expected,
                "S5: a read_committed fetch at offset {position} of {name}, with {:?}",
                data.aborted_transactions
            );
        }
        end
    }
}

impl World {
    pub(super) fn partition_seen(&self, topic: &str, index: i32) -> &Observed {
        self.observed(topic, index).expect("a hosted partition")
    }

    pub(super) fn replica_of(
        &self,
        broker: BrokerId,
        topic: &str,
        index: i32,
    ) -> Option<Arc<Partition>> {
        replicas::find(
            self.machines[place_of(broker.0)].node.as_ref()?,
            topic,
            index,
        )
    }

    /// The log end of a broker's replica; -1 if it has none.
    fn replica_end(&self, broker: BrokerId, topic: &str, index: i32) -> i64 {
        let replica = self.replica_of(broker, topic, index);
        replica.map_or(-1, |it| it.log().log_end_offset().0)
    }
}

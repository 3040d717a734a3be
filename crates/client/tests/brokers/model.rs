//! A cluster with one topic, whose leaders, logs and metadata a test changes at will.

use std::{
    collections::BTreeMap,
    io::{Read, Write},
    net::TcpStream,
    sync::{Arc, Condvar, Mutex, MutexGuard},
    thread,
    time::Duration,
};

use ottla_client::{ClientConfig, Decompressor, LeaderEpoch, Offset, Uuid};
use ottla_protocol::{
    ApiKey, Records, encode_response,
    messages::{
        FetchRequest, FetchResponse, FindCoordinatorResponse, InitProducerIdResponse,
        ListOffsetsRequest, ListOffsetsResponse, MetadataRequest, MetadataResponse,
        OffsetCommitResponse, ProduceRequest, ProduceResponse,
        fetch_request::FetchPartition,
        fetch_response::{FetchableTopicResponse, PartitionData},
        list_offsets_response::{ListOffsetsPartitionResponse, ListOffsetsTopicResponse},
        metadata_response::{
            MetadataResponseBroker, MetadataResponsePartition, MetadataResponseTopic,
        },
        offset_commit_response::{OffsetCommitResponsePartition, OffsetCommitResponseTopic},
        produce_response::{PartitionProduceResponse, TopicProduceResponse},
    },
    parse_request,
};
use ottla_records::{BatchBuilder, BatchView, RecordDraft};
use ottla_types::ErrorCode;

use crate::{TOPIC, listen, versions};

const SERVED: [(ApiKey, i16); 8] = [
    (ApiKey::API_VERSIONS, 3),
    (ApiKey::METADATA, 12),
    (ApiKey::PRODUCE, 13),
    (ApiKey::FETCH, 13),
    (ApiKey::LIST_OFFSETS, 7),
    (ApiKey::INIT_PRODUCER_ID, 4),
    (ApiKey::FIND_COORDINATOR, 3),
    (ApiKey::OFFSET_COMMIT, 8),
];

/// The time after which a test counts as hanging.
const LIMIT: Duration = Duration::from_secs(60);

/// The value of a record whose batch is served with a damaged length of the record, and so a wrong checksum.
pub(crate) const CORRUPT: &str = "corrupt";

#[derive(Clone, Default)]
pub(crate) struct Partition {
    pub(crate) leader: i32,
    pub(crate) epoch: i32,
    /// The leader epoch and the value of each record.
    pub(crate) log: Vec<(i32, String)>,
    /// Encoded batches by the base offset of their segment, and their end. If there are any, they are served in place of `log`.
    pub(crate) segments: (BTreeMap<i64, Vec<Vec<u8>>>, i64),
    /// The next sequence number of each producer id.
    pub(crate) sequences: BTreeMap<i64, i32>,
}

#[derive(Clone)]
pub(crate) struct Topic {
    id: u8,
    /// Empty while the topic is deleted.
    pub(crate) partitions: Vec<Partition>,
}

pub(crate) struct State {
    ports: Vec<u16>,
    pub(crate) topic: Topic,
    /// The brokers that are cut off, each with the topic as it knows it.
    pub(crate) outdated: BTreeMap<i32, Topic>,
    /// The topic in the metadata responses of all brokers, if those are outdated.
    pub(crate) advertised: Option<Topic>,
    /// The follower that leaders name to consumers with a rack.
    pub(crate) follower: Option<i32>,
    /// The error for a sequence number that does not follow the last one.
    pub(crate) sequence_error: ErrorCode,
    pub(crate) producer_ids: i64,
    pub(crate) metadata_requests: usize,
    pub(crate) fetches: usize,
    /// The requests that each broker holds back, with all later ones on their connections.
    pub(crate) holds: BTreeMap<i32, Hold>,
    /// The number of requests that have been held back.
    pub(crate) held: usize,
    pub(crate) coordinator: i32,
    /// The broker that has received each commit.
    pub(crate) commits: Vec<i32>,
    pub(crate) coordinator_lookups: usize,
}

#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Hold {
    All,
    Only(ApiKey),
}

/// Some brokers, numbered from 0. Clients start at broker 0.
pub(crate) struct Model {
    state: Mutex<State>,
    changed: Condvar,
    requested: Condvar,
}

impl Model {
    /// Two brokers, whose topic has a partition for each of `leaders`.
    pub(crate) fn start(leaders: &[i32]) -> (Arc<Self>, ClientConfig) {
        Self::start_brokers(2, leaders)
    }

    pub(crate) fn start_brokers(count: usize, leaders: &[i32]) -> (Arc<Self>, ClientConfig) {
        let listeners: Vec<_> = (0..count).map(|_| listen()).collect();
        let mut state = State {
            ports: listeners.iter().map(|(_, port)| *port).collect(),
            topic: Topic {
                id: 0,
                partitions: Vec::new(),
            },
            outdated: BTreeMap::new(),
            advertised: None,
            follower: None,
            sequence_error: ErrorCode::OUT_OF_ORDER_SEQUENCE_NUMBER,
            producer_ids: 0,
            metadata_requests: 0,
            fetches: 0,
            holds: BTreeMap::new(),
            held: 0,
            coordinator: 0,
            commits: Vec::new(),
            coordinator_lookups: 0,
        };
        state.recreate(leaders);
        let client = ClientConfig {
            retry_backoff: Duration::from_millis(2),
            ..ClientConfig::new(&format!("127.0.0.1:{}", state.ports[0])).unwrap()
        };
        let model = Arc::new(Self {
            state: Mutex::new(state),
            changed: Condvar::new(),
            requested: Condvar::new(),
        });
        for (broker, (listener, _)) in (0..).zip(listeners) {
            let model = Arc::clone(&model);
            thread::spawn(move || {
                for client in listener.incoming() {
                    let model = Arc::clone(&model);
                    thread::spawn(move || model.serve(broker, client.unwrap()));
                }
            });
        }
        (model, client)
    }

    /// Reads or changes the cluster in one step.
    pub(crate) fn with<T>(&self, access: impl FnOnce(&mut State) -> T) -> T {
        let mut state = self.state.lock().unwrap();
        self.changed.notify_all();
        access(&mut state)
    }

    /// Waits until the brokers' state meets `condition`.
    pub(crate) async fn until(
        self: &Arc<Self>,
        condition: impl Fn(&State) -> bool + Send + 'static,
    ) {
        let model = Arc::clone(self);
        let timed_out = tokio::task::spawn_blocking(move || {
            let state = model.state.lock().unwrap();
            let waited = model
                .requested
                .wait_timeout_while(state, LIMIT, |it| !condition(it));
            waited.unwrap().1.timed_out()
        });
        assert!(!timed_out.await.unwrap(), "the test hangs");
    }

    /// The state, as soon as `broker` does not hold back requests to `api`.
    fn admit(&self, broker: i32, api: ApiKey) -> MutexGuard<'_, State> {
        let is_held = |state: &mut State| {
            let hold = state.holds.get(&broker);
            hold.is_some_and(|it| [Hold::All, Hold::Only(api)].contains(it))
        };
        let mut state = self.state.lock().unwrap();
        state.held += usize::from(is_held(&mut state));
        self.requested.notify_all();
        self.changed.wait_while(state, is_held).unwrap()
    }

    /// The values in the log of a partition, separated by spaces.
    pub(crate) fn values(&self, index: usize) -> String {
        let log = self.with(|state| state.topic.partitions[index].log.clone());
        let values: Vec<_> = log.into_iter().map(|(_, value)| value).collect();
        values.join(" ")
    }

    fn serve(&self, broker: i32, mut client: TcpStream) -> Option<()> {
        loop {
            let mut len = [0; 4];
            client.read_exact(&mut len).ok()?;
            let mut frame = vec![0; usize::try_from(u32::from_be_bytes(len)).unwrap()];
            client.read_exact(&mut frame).ok()?;
            let (header, mut body) = parse_request(&frame).unwrap();
            let (version, id) = (header.request_api_version, header.correlation_id);
            let api = ApiKey(header.request_api_key);
            let mut state = self.admit(broker, api);
            let answer = match api {
                ApiKey::FIND_COORDINATOR => {
                    encode_response(version, id, &state.find_coordinator(broker))
                }
                ApiKey::OFFSET_COMMIT => encode_response(version, id, &state.commit(broker)),
                ApiKey::API_VERSIONS => encode_response(version, id, &versions(SERVED)),
                ApiKey::METADATA => {
                    let request = MetadataRequest::decode(&mut body, version).unwrap();
                    encode_response(version, id, &state.metadata(broker, &request))
                }
                ApiKey::INIT_PRODUCER_ID => {
                    state.producer_ids += 1;
                    let response = InitProducerIdResponse {
                        producer_id: state.producer_ids,
                        ..InitProducerIdResponse::default()
                    };
                    encode_response(version, id, &response)
                }
                ApiKey::PRODUCE => {
                    let request = ProduceRequest::decode(&mut body, version).unwrap();
                    let response = state.produce(broker, &request);
                    let mut results = response.responses[0].partition_responses.iter();
                    match request.acks {
                        0 if results.all(|it| it.error_code.is_none()) => continue,
                        0 => return None,
                        _ => encode_response(version, id, &response),
                    }
                }
                ApiKey::LIST_OFFSETS => {
                    let request = ListOffsetsRequest::decode(&mut body, version).unwrap();
                    encode_response(version, id, &state.offsets(broker, &request))
                }
                ApiKey::FETCH => {
                    let request = FetchRequest::decode(&mut body, version).unwrap();
                    encode_response(version, id, &self.fetch(state, broker, &request))
                }
                other => panic!("{other:?} is not served"),
            };
            client.write_all(&answer.unwrap().to_vec().unwrap()).ok()?;
        }
    }

    /// Answers a fetch after the next change, or after its time limit.
    fn fetch(
        &self,
        state: MutexGuard<'_, State>,
        broker: i32,
        request: &FetchRequest<'_>,
    ) -> FetchResponse<'static> {
        let limit = Duration::from_millis(request.max_wait_ms.try_into().unwrap());
        let (mut state, _) = self.changed.wait_timeout(state, limit).unwrap();
        state.fetches += 1;
        let topic = &request.topics[0];
        let read = |asked: &FetchPartition<'_>| {
            let mut data = PartitionData {
                partition_index: asked.partition,
                ..PartitionData::default()
            };
            let has_rack = !request.rack_id.is_empty();
            if topic.topic_id != state.view(broker).uuid() {
                data.error_code = ErrorCode::UNKNOWN_TOPIC_ID;
            } else if let Err(code) = state.read(broker, has_rack, asked, &mut data) {
                data.error_code = code;
            }
            data
        };
        FetchResponse {
            responses: vec![FetchableTopicResponse {
                topic_id: topic.topic_id,
                partitions: topic.partitions.iter().map(read).collect(),
                ..FetchableTopicResponse::default()
            }],
            ..FetchResponse::default()
        }
    }
}

impl Topic {
    fn uuid(&self) -> Uuid {
        Uuid::from_entropy([self.id; 16]).unwrap()
    }
}

impl Partition {
    /// Appends the words of `values` as records.
    pub(crate) fn append(&mut self, values: &str) {
        let records = values.split(' ').map(|it| (self.epoch, it.to_owned()));
        self.log.extend(records);
    }

    /// The batches of one segment, from the first that claims to reach the offset.
    fn read_segment(&self, asked: &FetchPartition<'_>) -> Option<Vec<u8>> {
        let (segments, offset) = (&self.segments.0, asked.fetch_offset);
        let (first, _) = segments.range(..=offset).next_back()?;
        let reaches = |it: &Vec<u8>| BatchView::parse(it).unwrap().0.last_offset().0 >= offset;
        let found = segments.range(first..).find_map(|(_, batches)| {
            let rest = &batches[batches.iter().position(reaches)?..];
            let mut bytes = rest.concat();
            bytes.truncate(
                rest[0]
                    .len()
                    .max(asked.partition_max_bytes.try_into().unwrap()),
            );
            Some(bytes)
        });
        Some(found.unwrap_or_default())
    }

    pub(crate) fn elect(&mut self, leader: i32) {
        self.leader = leader;
        self.epoch += 1;
    }

    /// The highest epoch up to `epoch` that has records, and the offset at which it ends.
    fn end_of(&self, epoch: i32) -> (i32, i64) {
        let end = self.log.partition_point(|(it, _)| *it <= epoch);
        let last = self.log[..end].last().filter(|_| epoch != self.epoch);
        (last.map_or(epoch, |(it, _)| *it), end.try_into().unwrap())
    }
}

impl State {
    /// Replaces the topic with an empty one that has another id.
    pub(crate) fn recreate(&mut self, leaders: &[i32]) {
        let partition = |leader: &i32| Partition {
            leader: *leader,
            ..Partition::default()
        };
        self.topic.id += 1;
        self.topic.partitions = leaders.iter().map(partition).collect();
    }

    pub(crate) fn first(&mut self) -> &mut Partition {
        &mut self.topic.partitions[0]
    }

    /// Keeps `broker` from learning of further changes.
    pub(crate) fn cut_off(&mut self, broker: i32) {
        self.outdated.insert(broker, self.topic.clone());
    }

    fn view(&self, broker: i32) -> &Topic {
        self.outdated.get(&broker).unwrap_or(&self.topic)
    }

    /// The partition, if `broker` may serve it to a client that knows the leader epoch `epoch`.
    fn served(&self, broker: i32, index: i32, epoch: i32) -> Result<&Partition, ErrorCode> {
        let partitions = &self.view(broker).partitions;
        match partitions.get(usize::try_from(index).unwrap()) {
            None => Err(ErrorCode::UNKNOWN_TOPIC_OR_PARTITION),
            Some(it) if epoch > it.epoch => Err(ErrorCode::UNKNOWN_LEADER_EPOCH),
            Some(it) if (0..it.epoch).contains(&epoch) => Err(ErrorCode::FENCED_LEADER_EPOCH),
            Some(it) if it.leader == broker || self.follower == Some(broker) => Ok(it),
            Some(_) => Err(ErrorCode::NOT_LEADER_OR_FOLLOWER),
        }
    }

    fn metadata(
        &mut self,
        broker: i32,
        request: &MetadataRequest<'_>,
    ) -> MetadataResponse<'static> {
        self.metadata_requests += 1;
        if self.topic.partitions.is_empty() && request.allow_auto_topic_creation {
            self.recreate(&[1]);
        }
        let node = |(node_id, port): (i32, &u16)| MetadataResponseBroker {
            node_id,
            host: "127.0.0.1".into(),
            port: (*port).into(),
            ..MetadataResponseBroker::default()
        };
        let partition = |(partition_index, it): (i32, &Partition)| MetadataResponsePartition {
            partition_index,
            leader_id: it.leader,
            leader_epoch: it.epoch,
            ..MetadataResponsePartition::default()
        };
        let view = self
            .advertised
            .as_ref()
            .unwrap_or_else(|| self.view(broker));
        let mut topic = MetadataResponseTopic {
            name: Some(TOPIC.into()),
            partitions: (0..).zip(&view.partitions).map(partition).collect(),
            ..MetadataResponseTopic::default()
        };
        if view.partitions.is_empty() {
            topic.error_code = ErrorCode::UNKNOWN_TOPIC_OR_PARTITION;
        } else {
            topic.topic_id = view.uuid();
        }
        MetadataResponse {
            brokers: (0..).zip(&self.ports).map(node).collect(),
            topics: vec![topic],
            ..MetadataResponse::default()
        }
    }

    /// The coordinator. A broker that is cut off names itself.
    fn find_coordinator(&mut self, broker: i32) -> FindCoordinatorResponse<'static> {
        self.coordinator_lookups += 1;
        let is_outdated = self.outdated.contains_key(&broker);
        let node_id = if is_outdated {
            broker
        } else {
            self.coordinator
        };
        FindCoordinatorResponse {
            node_id,
            host: "127.0.0.1".into(),
            port: self.ports[usize::try_from(node_id).unwrap()].into(),
            ..FindCoordinatorResponse::default()
        }
    }

    /// Accepts a commit for partition 0.
    fn commit(&mut self, broker: i32) -> OffsetCommitResponse<'static> {
        self.commits.push(broker);
        OffsetCommitResponse {
            topics: vec![OffsetCommitResponseTopic {
                name: TOPIC.into(),
                partitions: vec![OffsetCommitResponsePartition::default()],
                ..OffsetCommitResponseTopic::default()
            }],
            ..OffsetCommitResponse::default()
        }
    }

    fn produce(&mut self, broker: i32, request: &ProduceRequest<'_>) -> ProduceResponse<'static> {
        let topic_id = request.topic_data[0].topic_id;
        let results = request.topic_data[0].partition_data.iter().map(|data| {
            let bytes = data.records.as_ref().unwrap().as_slice().unwrap();
            let mut result = PartitionProduceResponse {
                index: data.index,
                ..PartitionProduceResponse::default()
            };
            if topic_id != self.view(broker).uuid() {
                result.error_code = ErrorCode::UNKNOWN_TOPIC_ID;
            } else if let Err(code) = self.write(broker, data.index, bytes) {
                result.error_code = code;
            }
            if result.error_code == ErrorCode::NOT_LEADER_OR_FOLLOWER {
                let known = &self.view(broker).partitions[usize::try_from(data.index).unwrap()];
                result.current_leader.leader_id = known.leader;
                result.current_leader.leader_epoch = known.epoch;
            }
            result
        });
        ProduceResponse {
            responses: vec![TopicProduceResponse {
                topic_id,
                partition_responses: results.collect(),
                ..TopicProduceResponse::default()
            }],
            ..ProduceResponse::default()
        }
    }

    fn write(&mut self, broker: i32, index: i32, bytes: &[u8]) -> Result<(), ErrorCode> {
        self.served(broker, index, -1)?;
        let partition = &mut self.topic.partitions[usize::try_from(index).unwrap()];
        let (batch, _) = BatchView::parse(bytes).unwrap();
        let (id, sequence) = (batch.producer_id().0, batch.base_sequence());
        if id >= 0 {
            if *partition.sequences.entry(id).or_insert(sequence) != sequence {
                return Err(self.sequence_error);
            }
            partition.sequences.insert(id, batch.last_sequence() + 1);
        }
        for record in batch.records(&mut Decompressor::new()).unwrap() {
            partition.append(str::from_utf8(record.unwrap().value.unwrap()).unwrap());
        }
        Ok(())
    }

    fn offsets(
        &self,
        broker: i32,
        request: &ListOffsetsRequest<'_>,
    ) -> ListOffsetsResponse<'static> {
        let results = request.topics[0].partitions.iter().map(|asked| {
            let mut result = ListOffsetsPartitionResponse {
                partition_index: asked.partition_index,
                ..ListOffsetsPartitionResponse::default()
            };
            match self.served(broker, asked.partition_index, asked.current_leader_epoch) {
                Ok(it) if asked.timestamp == -1 => {
                    (result.leader_epoch, result.offset) = it.end_of(it.epoch);
                }
                Ok(_) => result.offset = 0,
                Err(code) => result.error_code = code,
            }
            result
        });
        ListOffsetsResponse {
            topics: vec![ListOffsetsTopicResponse {
                name: TOPIC.into(),
                partitions: results.collect(),
                ..ListOffsetsTopicResponse::default()
            }],
            ..ListOffsetsResponse::default()
        }
    }

    fn read(
        &self,
        broker: i32,
        has_rack: bool,
        asked: &FetchPartition<'_>,
        data: &mut PartitionData<'static>,
    ) -> Result<(), ErrorCode> {
        let partition = self.served(broker, asked.partition, asked.current_leader_epoch)?;
        if let Some(follower) = self.follower.filter(|it| has_rack && *it != broker) {
            data.preferred_read_replica = follower;
            return Ok(());
        }
        if asked.last_fetched_epoch > partition.epoch {
            return Err(ErrorCode::OFFSET_OUT_OF_RANGE);
        }
        let (epoch, end) = partition.end_of(asked.last_fetched_epoch);
        if asked.last_fetched_epoch >= 0
            && (epoch < asked.last_fetched_epoch || end < asked.fetch_offset)
        {
            (data.diverging_epoch.epoch, data.diverging_epoch.end_offset) = (epoch, end);
            return Ok(());
        }
        if let Some(bytes) = partition.read_segment(asked) {
            data.high_watermark = partition.segments.1;
            data.records = Some(Records::View(&bytes).into_owned());
            return Ok(());
        }
        let from = usize::try_from(asked.fetch_offset).unwrap();
        let records = partition.log.get(from..);
        let records = records.ok_or(ErrorCode::OFFSET_OUT_OF_RANGE)?;
        let batches = (asked.fetch_offset..).zip(records);
        let bytes: Vec<u8> = batches.flat_map(|(offset, it)| batch(offset, it)).collect();
        data.records = Some(Records::View(&bytes).into_owned());
        Ok(())
    }
}

fn batch(offset: i64, (epoch, value): &(i32, String)) -> Vec<u8> {
    let mut builder = BatchBuilder::new()
        .base_offset(Offset(offset))
        .leader_epoch(LeaderEpoch(*epoch));
    builder.append(&RecordDraft {
        value: Some(value.as_bytes()),
        ..RecordDraft::default()
    });
    let mut bytes = builder.build().unwrap();
    if value == CORRUPT {
        bytes[ottla_records::HEADER_LEN] = 0x7e;
    }
    bytes
}

/// Runs `test`, and fails instead of waiting for ever.
pub(crate) async fn limited<T>(test: impl Future<Output = T>) -> T {
    let limited = tokio::time::timeout(LIMIT, test);
    limited.await.expect("the test hangs")
}

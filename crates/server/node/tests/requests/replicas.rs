//! Fetch requests to a leader with a follower. The second broker exists only in the metadata: the tests send its fetch
//! requests.

use std::{sync::Arc, time::Duration};

use ottla_interbroker::{LinkEvent, LinkId, LinkOrder};
use ottla_metadata::Image;
use ottla_node::{Node, PeerClient, ReplicaFetchers};
use ottla_protocol::{
    ApiKey, Records, Response, encode_response,
    messages::{
        ApiVersionsResponse, FetchRequest, FetchResponse, ListOffsetsRequest, ListOffsetsResponse,
        MetadataRequest, MetadataResponse, OffsetForLeaderEpochRequest,
        OffsetForLeaderEpochResponse, ProduceResponse,
        api_versions_response::ApiVersion,
        fetch_response::{EpochEndOffset, FetchableTopicResponse, PartitionData},
        list_offsets_request::{ListOffsetsPartition, ListOffsetsTopic},
        offset_for_leader_epoch_request::{OffsetForLeaderPartition, OffsetForLeaderTopic},
    },
    metadata::{
        ConfigRecord, MetadataRecord, PartitionChangeRecord, RegisterBrokerRecord,
        register_broker_record::BrokerEndpoint,
    },
    parse_request,
};
use ottla_storage::fs::MemoryFileSystem;
use ottla_testkit::{TestNode, batch, config, fetch_request, produce_request, records_of};
use ottla_types::ErrorCode;

const FOLLOWER: i32 = 2;
const PARTITIONS: i32 = 4;
const SELECTOR: &str = "org.apache.kafka.common.replica.RackAwareReplicaSelector";
const RACK: &str = "near";
const TOPIC: (i8, &str) = (2, "orders");
const BROKERS: (i8, &str) = (4, "");

/// A node with three records in the first partition.
fn node(overrides: &[(&str, &str)]) -> TestNode {
    let disk = Arc::new(MemoryFileSystem::new());
    let mut node = TestNode::start(disk, config(overrides)).expect("a start");
    node.create_topic("orders", PARTITIONS, &[]);
    for value in ["a", "b", "c"] {
        let batch = batch(node.now().wall, &[value], None);
        node.produce("orders", 0, batch);
    }
    node
}

/// Gives the partition a second replica, on a broker in [`RACK`].
fn add_follower(node: &TestNode, in_sync: &[i32]) {
    let leader = node.node().node_id().0;
    publish(node, vec![broker(), replicas(node, 0, in_sync, leader)]);
}

pub(crate) fn broker() -> MetadataRecord<'static> {
    MetadataRecord::RegisterBrokerRecord(RegisterBrokerRecord {
        broker_id: FOLLOWER,
        end_points: vec![BrokerEndpoint {
            name: "PLAINTEXT".into(),
            host: "localhost".into(),
            port: 1,
            ..BrokerEndpoint::default()
        }],
        rack: Some(RACK.into()),
        fenced: false,
        ..RegisterBrokerRecord::default()
    })
}

fn replicas(
    node: &TestNode,
    partition_id: i32,
    in_sync: &[i32],
    leader: i32,
) -> MetadataRecord<'static> {
    let image = node.node().image();
    MetadataRecord::PartitionChangeRecord(PartitionChangeRecord {
        topic_id: image.topics().id_of("orders").expect("a topic"),
        partition_id,
        replicas: Some(vec![node.node().node_id().0, FOLLOWER]),
        isr: Some(in_sync.to_vec()),
        leader,
        ..PartitionChangeRecord::default()
    })
}

/// Publishes a metadata image with these additional records.
pub(crate) fn publish(node: &TestNode, records: Vec<MetadataRecord<'_>>) {
    let mut image = Image::clone(&node.node().image());
    for record in records {
        let applied = image.apply(image.position(), &record);
        applied.expect("a record that fits");
    }
    let mut out = Vec::new();
    let publication = node.node().prepare(node.now(), image, &mut out);
    let faults = node.node().publish(node.now(), publication, &mut out);
    assert!(faults.is_empty(), "{faults:?}");
}

fn fetch(node: &mut TestNode, request: &FetchRequest<'_>) -> PartitionData<'static> {
    let response = node.ask(12, request);
    let mut response = response.read(FetchResponse::decode);
    let mut topic = response.responses.pop().expect("a topic");
    topic.partitions.pop().expect("a partition").into_owned()
}

/// Fetches as the follower. Returns the number of records.
fn replicate(node: &mut TestNode, offset: i64) -> usize {
    let request = FetchRequest {
        replica_id: FOLLOWER,
        ..fetch_request("orders", 0, offset)
    };
    let data = fetch(node, &request);
    assert_eq!(data.error_code, ErrorCode::NONE);
    records_of(&data).len()
}

fn read_in(node: &mut TestNode, rack: &str, offset: i64) -> (i32, usize) {
    let request = FetchRequest {
        rack_id: rack.into(),
        ..fetch_request("orders", 0, offset)
    };
    let data = fetch(node, &request);
    assert_eq!((data.error_code, data.high_watermark), (ErrorCode::NONE, 3));
    (data.preferred_read_replica, records_of(&data).len())
}

#[test]
fn consumers_are_sent_to_the_follower_in_their_rack() {
    for (overrides, preferred) in [
        (&[("replica.selector.class", SELECTOR)][..], (FOLLOWER, 0)),
        (&[], (-1, 3)),
    ] {
        let mut node = node(overrides);
        add_follower(&node, &[1, FOLLOWER]);
        assert_eq!(
            read_in(&mut node, RACK, 0),
            (-1, 3),
            "the follower has not fetched yet"
        );
        assert_eq!(replicate(&mut node, 3), 0);
        assert_eq!(read_in(&mut node, RACK, 0), preferred);
        assert_eq!(read_in(&mut node, "", 0), (-1, 3));
        assert_eq!(read_in(&mut node, "far", 0), (-1, 3));
    }
}

#[test]
fn a_follower_that_serves_consumers_gets_a_new_high_watermark_immediately() {
    for (overrides, is_told) in [
        (&[("replica.selector.class", SELECTOR)][..], true),
        (&[], false),
    ] {
        let mut node = node(overrides);
        add_follower(&node, &[1, FOLLOWER]);
        let request = |session_id, session_epoch, offset| FetchRequest {
            replica_id: FOLLOWER,
            max_wait_ms: 60_000,
            session_id,
            session_epoch,
            ..fetch_request("orders", 0, offset)
        };
        let response = node.ask(12, &request(0, 0, 0));
        let session = response.read(FetchResponse::decode).session_id;
        let batches = [(0, batch(node.now().wall, &["d"], None))];
        node.ask(12, &produce_request(1, "orders", &batches));
        node.ask(12, &request(session, 1, 3));
        // The follower acknowledges the record with this fetch offset.
        let waiting = node.put(12, &request(session, 2, 4));
        let Some(answer) = node.answer(waiting) else {
            assert!(!is_told);
            node.cancel(waiting);
            continue;
        };
        assert!(is_told, "{answer:?}");
        let waiting = node.put(12, &request(session, 3, 4));
        assert!(
            node.answer(waiting).is_none(),
            "the follower already knows the high watermark"
        );
        node.cancel(waiting);
    }
}

#[test]
fn fetches_of_any_version_from_a_follower_fail() {
    let mut node = node(&[]);
    let led_elsewhere = replicas(&node, 0, &[1, FOLLOWER], FOLLOWER);
    publish(&node, vec![broker(), led_elsewhere]);
    for version in 4..=12 {
        let request = FetchRequest {
            // Consumers may read here from version 11 on.
            replica_id: if version < 11 { -1 } else { FOLLOWER },
            ..fetch_request("orders", 0, 0)
        };
        let response = node.ask(version, &request);
        let response = response.read(FetchResponse::decode);
        let data = &response.responses[0].partitions[0];
        assert_eq!(data.error_code, ErrorCode::NOT_LEADER_OR_FOLLOWER);
    }
    for version in 3..=12 {
        let batches = [(0, batch(node.now().wall, &["d"], None))];
        let response = node.ask(version, &produce_request(-1, "orders", &batches));
        let response = response.read(ProduceResponse::decode);
        let data = &response.responses[0].partition_responses[0];
        assert_eq!(data.error_code, ErrorCode::NOT_LEADER_OR_FOLLOWER);
    }
}

/// The error and the latest offset of the first partition.
fn latest_offset(
    node: &mut TestNode,
    replica_id: i32,
    current_leader_epoch: i32,
) -> (ErrorCode, i64) {
    let request = ListOffsetsRequest {
        replica_id,
        topics: vec![ListOffsetsTopic {
            name: "orders".into(),
            partitions: vec![ListOffsetsPartition {
                current_leader_epoch,
                timestamp: -1,
                ..ListOffsetsPartition::default()
            }],
            ..ListOffsetsTopic::default()
        }],
        ..ListOffsetsRequest::default()
    };
    let response = node.ask(7, &request);
    let response = response.read(ListOffsetsResponse::decode);
    let partitions = response.topics.iter().flat_map(|it| &it.partitions);
    partitions
        .map(|it| (it.error_code, it.offset))
        .next()
        .expect("a partition")
}

#[test]
fn a_debugging_tool_gets_the_log_end_of_any_replica() {
    let mut node = node(&[]);
    add_follower(&node, &[1, FOLLOWER]);
    let uncommitted = [(0, batch(node.now().wall, &["d"], None))];
    node.ask(12, &produce_request(1, "orders", &uncommitted));
    assert_eq!(latest_offset(&mut node, -1, -1), (ErrorCode::NONE, 3));
    assert_eq!(latest_offset(&mut node, -2, -1), (ErrorCode::NONE, 4));
    publish(&node, vec![replicas(&node, 0, &[1, FOLLOWER], FOLLOWER)]);
    assert_eq!(latest_offset(&mut node, -2, -1), (ErrorCode::NONE, 4));
    assert_eq!(
        latest_offset(&mut node, -2, 0).0,
        ErrorCode::FENCED_LEADER_EPOCH
    );
}

#[test]
fn a_follower_reports_a_wrong_leader_epoch_before_its_role() {
    let mut node = node(&[]);
    let led_elsewhere = replicas(&node, 0, &[1, FOLLOWER], FOLLOWER);
    publish(&node, vec![broker(), led_elsewhere]);
    for (epoch, expected) in [
        (-1, ErrorCode::NOT_LEADER_OR_FOLLOWER),
        (0, ErrorCode::FENCED_LEADER_EPOCH),
        (1, ErrorCode::NOT_LEADER_OR_FOLLOWER),
        (2, ErrorCode::UNKNOWN_LEADER_EPOCH),
    ] {
        for replica_id in [-1, FOLLOWER] {
            assert_eq!(latest_offset(&mut node, replica_id, epoch).0, expected);
            let mut request = fetch_request("orders", 0, 0);
            request.replica_id = replica_id;
            request.topics[0].partitions[0].current_leader_epoch = epoch;
            let response = node.ask(10, &request);
            let response = response.read(FetchResponse::decode);
            assert_eq!(response.responses[0].partitions[0].error_code, expected);
        }
        let request = OffsetForLeaderEpochRequest {
            topics: vec![OffsetForLeaderTopic {
                topic: "orders".into(),
                partitions: vec![OffsetForLeaderPartition {
                    current_leader_epoch: epoch,
                    ..OffsetForLeaderPartition::default()
                }],
                ..OffsetForLeaderTopic::default()
            }],
            ..OffsetForLeaderEpochRequest::default()
        };
        let response = node.ask(4, &request);
        let response = response.read(OffsetForLeaderEpochResponse::decode);
        assert_eq!(response.topics[0].partitions[0].error_code, expected);
    }
}

#[test]
fn only_the_first_version_of_metadata_omits_a_replica_that_is_down() {
    let mut node = node(&[]);
    let describe = |node: &mut TestNode, version| {
        let request = MetadataRequest {
            topics: (version == 0).then(Vec::new),
            ..MetadataRequest::default()
        };
        let response = node.ask(version, &request);
        let response = response.read(MetadataResponse::decode);
        let it = &response.topics[0].partitions[0];
        (it.error_code, it.replica_nodes.len(), it.isr_nodes.len())
    };
    add_follower(&node, &[1, FOLLOWER]);
    assert_eq!(describe(&mut node, 0), (ErrorCode::NONE, 2, 2));
    let mut down = broker();
    if let MetadataRecord::RegisterBrokerRecord(record) = &mut down {
        record.fenced = true;
    }
    publish(&node, vec![down]);
    assert_eq!(
        describe(&mut node, 0),
        (ErrorCode::REPLICA_NOT_AVAILABLE, 1, 1)
    );
    assert_eq!(describe(&mut node, 1), (ErrorCode::NONE, 2, 2));
}

#[test]
fn a_follower_is_throttled_to_the_configured_rate() {
    let mut node = node(&[]);
    let rate = "leader.replication.throttled.rate";
    assert_eq!(node.configure(BROKERS, rate, "10"), ErrorCode::NONE);
    add_follower(&node, &[1]);
    assert_eq!((replicate(&mut node, 0), replicate(&mut node, 0)), (3, 3));

    let replicas = "leader.replication.throttled.replicas";
    assert_eq!(node.configure(TOPIC, replicas, "0:1"), ErrorCode::NONE);
    add_follower(&node, &[1]);
    assert_eq!((replicate(&mut node, 0), replicate(&mut node, 0)), (3, 0));
    node.advance(Duration::from_secs(1));
    assert_eq!(replicate(&mut node, 0), 0);
    node.advance(Duration::from_secs(60));
    assert_eq!((replicate(&mut node, 0), replicate(&mut node, 0)), (3, 0));

    // An in-sync replica is not throttled, since producers with acks=all wait for it.
    add_follower(&node, &[1, FOLLOWER]);
    assert_eq!((replicate(&mut node, 0), replicate(&mut node, 0)), (3, 3));
}

#[test]
fn partitions_are_spread_over_the_fetchers_of_their_leader() {
    let node = node(&[]);
    let led_elsewhere = |index| replicas(&node, index, &[1, FOLLOWER], FOLLOWER);
    let partitions = (0..PARTITIONS).map(led_elsewhere);
    publish(&node, [broker()].into_iter().chain(partitions).collect());
    let mut fetchers = ReplicaFetchers::new(&node.node().config());
    let mut new_connections = || {
        let orders = fetchers.turn(node.node(), node.now(), &mut Vec::new());
        let connections = orders.iter();
        let connections = connections.filter(|it| matches!(it, LinkOrder::Connect { .. }));
        connections.count()
    };
    assert_eq!(new_connections(), 1);
    let more = ConfigRecord {
        resource_type: BROKERS.0,
        name: "num.replica.fetchers".into(),
        value: Some("3".into()),
        ..ConfigRecord::default()
    };
    publish(&node, vec![MetadataRecord::ConfigRecord(more)]);
    assert_eq!(new_connections(), 2);
}

/// The leader that a node's fetchers talk to. It supports one version of Fetch, and answers no ListOffsets.
struct Leader {
    fetchers: ReplicaFetchers,
    /// Connection and correlation id of the last Fetch request.
    unanswered: Option<(LinkId, i32)>,
    /// Its session id, session epoch and `max_wait_ms`.
    session: (i32, i32, i32),
    /// The fetch offset and the last fetched epoch of its first partition.
    position: Option<(i64, i32)>,
}

const FETCH_VERSION: i16 = 17;
const LIST_OFFSETS_VERSION: i16 = 9;

impl Leader {
    fn of(node: &TestNode) -> Self {
        Self {
            fetchers: ReplicaFetchers::new(&node.node().config()),
            unanswered: None,
            session: (0, 0, 0),
            position: None,
        }
    }

    /// Partitions in the next Fetch request, if the node sends one now.
    fn next_fetch(&mut self, node: &TestNode) -> Option<Vec<i32>> {
        let mut fetched = None;
        loop {
            let orders = self.fetchers.turn(node.node(), node.now(), &mut Vec::new());
            if orders.is_empty() {
                return fetched;
            }
            for order in orders {
                match order {
                    LinkOrder::Connect { link, .. } => {
                        self.report(node, link, LinkEvent::Connected)
                    }
                    LinkOrder::Send { link, frame } => {
                        let bytes = frame.to_vec().expect("no file is sent");
                        let (header, mut body) = parse_request(&bytes[4..]).expect("a request");
                        if header.request_api_key == ApiKey::FETCH.0 {
                            let request = FetchRequest::decode(&mut body, FETCH_VERSION);
                            let request = request.expect("a fetch");
                            self.session = (
                                request.session_id,
                                request.session_epoch,
                                request.max_wait_ms,
                            );
                            let topics = request.topics.into_iter();
                            let partitions: Vec<_> = topics.flat_map(|it| it.partitions).collect();
                            let first = partitions.first();
                            self.position =
                                first.map(|it| (it.fetch_offset, it.last_fetched_epoch));
                            fetched = Some(partitions.iter().map(|it| it.partition).collect());
                            self.unanswered = Some((link, header.correlation_id));
                        } else if header.request_api_key == ApiKey::API_VERSIONS.0 {
                            self.announce_versions(node, (link, header.correlation_id));
                        }
                    }
                    LinkOrder::Close { .. } => {}
                }
            }
        }
    }

    fn announce_versions(&mut self, node: &TestNode, to: (LinkId, i32)) {
        let versions = [
            (ApiKey::FETCH, FETCH_VERSION),
            (ApiKey::LIST_OFFSETS, LIST_OFFSETS_VERSION),
        ];
        let api_keys = versions.map(|(api_key, version)| ApiVersion {
            api_key: api_key.0,
            min_version: version,
            max_version: version,
            ..ApiVersion::default()
        });
        let response = ApiVersionsResponse {
            api_keys: api_keys.into(),
            ..ApiVersionsResponse::default()
        };
        self.respond(node, to, 3, &response);
    }

    /// Responds to the last Fetch request.
    fn answer(&mut self, node: &TestNode, partitions: &[(i32, ErrorCode)]) {
        let partitions = partitions.iter().map(|(index, error_code)| PartitionData {
            partition_index: *index,
            error_code: *error_code,
            ..PartitionData::default()
        });
        self.answer_with(node, partitions.collect());
    }

    fn answer_with(&mut self, node: &TestNode, partitions: Vec<PartitionData<'_>>) {
        let image = node.node().image();
        let response = FetchResponse {
            session_id: 7,
            responses: vec![FetchableTopicResponse {
                topic_id: image.topics().id_of("orders").expect("a topic"),
                partitions,
                ..FetchableTopicResponse::default()
            }],
            ..FetchResponse::default()
        };
        let to = self.unanswered.take().expect("a request");
        self.respond(node, to, FETCH_VERSION, &response);
    }

    fn respond(
        &mut self,
        node: &TestNode,
        (link, correlation_id): (LinkId, i32),
        version: i16,
        response: &impl Response,
    ) {
        let frame = encode_response(version, correlation_id, response).expect("a response");
        let bytes = frame.to_vec().expect("no file is sent");
        self.report(node, link, LinkEvent::Frame(bytes[4..].to_vec()));
    }

    fn report(&mut self, node: &TestNode, link: LinkId, event: LinkEvent) {
        self.fetchers.link_event(node.now(), link, event);
    }
}

/// The fetchers of a node that follows two partitions, and their leader, after the first Fetch request.
fn follower_of_two() -> (TestNode, Leader) {
    let node = node(&[]);
    let led_elsewhere = |index| replicas(&node, index, &[1, FOLLOWER], FOLLOWER);
    let partitions = (0..2).map(led_elsewhere);
    publish(&node, [broker()].into_iter().chain(partitions).collect());
    let mut leader = Leader::of(&node);
    assert_eq!(leader.next_fetch(&node), Some(vec![0, 1]));
    (node, leader)
}

/// A position beyond every log, in leader epoch 1. The leader answers it with a divergence and its log start.
const BEYOND: Option<(i64, i32)> = Some((i64::MAX, 1));

fn eligible(node: &TestNode, broker: i32) -> MetadataRecord<'static> {
    let image = node.node().image();
    MetadataRecord::PartitionChangeRecord(PartitionChangeRecord {
        topic_id: image.topics().id_of("orders").expect("a topic"),
        partition_id: 0,
        eligible_leader_replicas: Some(vec![broker]),
        ..PartitionChangeRecord::default()
    })
}

/// A node that follows the first partition, whose log ends at 3, after its first Fetch request.
fn follower_from(start: i64, in_sync: &[i32], is_eligible: bool) -> (TestNode, Leader) {
    let mut node = node(&[]);
    assert_eq!(node.delete_records("orders", start), ErrorCode::NONE);
    let mut records = vec![broker(), replicas(&node, 0, in_sync, FOLLOWER)];
    records.extend(is_eligible.then(|| eligible(&node, 1)));
    publish(&node, records);
    let mut leader = Leader::of(&node);
    assert_eq!(leader.next_fetch(&node), Some(vec![0]));
    (node, leader)
}

/// The response of a leader whose log starts at `start`, and in which `epoch` ends at `end_offset`.
fn diverging(start: i64, epoch: i32, end_offset: i64) -> Vec<PartitionData<'static>> {
    vec![PartitionData {
        log_start_offset: start,
        high_watermark: end_offset,
        diverging_epoch: EpochEndOffset {
            epoch,
            end_offset,
            ..EpochEndOffset::default()
        },
        ..PartitionData::default()
    }]
}

/// A fetch at the end of its own log could put the follower into the ISR, although it lacks the leader's records.
#[test]
fn an_empty_follower_outside_the_isr_asks_for_the_log_start_before_it_fetches() {
    for (start, end, expected) in [(1, 3, 1), (0, 2, 0), (3, 3, 3), (4, 9, 3)] {
        let (node, mut leader) = follower_from(3, &[FOLLOWER], false);
        assert_eq!(leader.position, BEYOND);
        leader.answer_with(&node, diverging(start, 1, end));
        assert_eq!(leader.next_fetch(&node), Some(vec![0]));
        assert_eq!(leader.position, Some((expected, -1)));
    }
}

#[test]
fn an_empty_follower_asks_for_the_log_start_again_after_an_error() {
    let (mut node, mut leader) = follower_from(3, &[FOLLOWER], false);
    leader.answer(&node, &[(0, ErrorCode::UNKNOWN_LEADER_EPOCH)]);
    assert_eq!(leader.next_fetch(&node), None);
    node.advance(Duration::from_millis(25));
    assert_eq!(leader.next_fetch(&node), Some(vec![0]));
    assert_eq!(leader.position, BEYOND);
}

#[test]
fn a_follower_that_a_truncation_has_emptied_asks_for_the_log_start() {
    let mut node = node(&[("ottla.acks.all.sync", "false")]);
    assert_eq!(node.delete_records("orders", 3), ErrorCode::NONE);
    add_follower(&node, &[1, FOLLOWER]);
    let uncommitted = [(0, batch(node.now().wall, &["d"], None))];
    node.ask(12, &produce_request(1, "orders", &uncommitted));
    publish(&node, vec![replicas(&node, 0, &[FOLLOWER], FOLLOWER)]);
    let mut leader = Leader::of(&node);
    assert_eq!(leader.next_fetch(&node), Some(vec![0]));
    assert_eq!(leader.position, Some((4, 1)));
    leader.answer_with(&node, diverging(0, 0, 5));
    assert_eq!(leader.next_fetch(&node), Some(vec![0]));
    assert_eq!(leader.position, Some((i64::MAX, 2)));
}

/// If it were elected before it has copied the leader's records again, it would assign their offsets a second time.
#[test]
fn an_empty_follower_that_may_be_elected_keeps_its_log_start() {
    for (in_sync, is_eligible) in [(&[1, FOLLOWER][..], false), (&[FOLLOWER], true)] {
        let (node, mut leader) = follower_from(3, in_sync, is_eligible);
        assert_eq!(leader.position, Some((3, -1)));
        let data = PartitionData {
            log_start_offset: 1,
            high_watermark: 3,
            ..PartitionData::default()
        };
        leader.answer_with(&node, vec![data]);
        assert_eq!(leader.next_fetch(&node), Some(vec![]), "no new position");
    }
}

#[test]
fn a_leader_sends_an_empty_follower_back_to_its_log_start_unless_it_may_be_elected() {
    for (in_sync, is_eligible, expected) in [
        (&[1][..], false, 0),
        (&[1], true, -1),
        (&[1, FOLLOWER], false, -1),
    ] {
        let mut node = node(&[]);
        add_follower(&node, in_sync);
        if is_eligible {
            publish(&node, vec![eligible(&node, FOLLOWER)]);
        }
        let mut request = fetch_request("orders", 0, 2);
        request.replica_id = FOLLOWER;
        request.topics[0].partitions[0].log_start_offset = 2;
        let data = fetch(&mut node, &request);
        assert_eq!(data.error_code, ErrorCode::NONE);
        assert_eq!(data.diverging_epoch.end_offset, expected);
    }
}

/// DeleteRecords waits until every follower has reported the new log start.
#[test]
fn a_follower_reports_a_log_start_that_its_own_retention_has_already_passed() {
    let mut node = node(&[("log.retention.ms", "1000")]);
    publish(
        &node,
        vec![broker(), replicas(&node, 0, &[1, FOLLOWER], FOLLOWER)],
    );
    let mut leader = Leader::of(&node);
    assert_eq!(leader.next_fetch(&node), Some(vec![0]));
    node.advance_wall(Duration::from_secs(10));
    node.in_each_directory(Node::apply_retention)
        .expect("retention");
    node.checkpoint().expect("a checkpoint");
    let partitions = node.node().all_partitions();
    let first = partitions.iter().find(|it| it.index().0 == 0);
    assert_eq!(first.expect("a partition").log().log_start_offset().0, 3);

    for (log_start_offset, expected) in [(0, vec![]), (2, vec![0]), (2, vec![])] {
        let data = PartitionData {
            log_start_offset,
            high_watermark: 3,
            ..PartitionData::default()
        };
        leader.answer_with(&node, vec![data]);
        assert_eq!(leader.next_fetch(&node), Some(expected));
    }
}

/// A new leader may hear of its election after its followers, and has other partitions without new records.
#[test]
fn a_refused_partition_does_not_wait_for_new_records_of_the_others() {
    let (mut node, mut leader) = follower_of_two();
    let refused = ErrorCode::NOT_LEADER_OR_FOLLOWER;
    leader.answer(&node, &[(0, ErrorCode::NONE), (1, refused)]);
    assert_eq!(
        leader.next_fetch(&node),
        Some(vec![]),
        "a fetch of the other"
    );
    node.advance(Duration::from_millis(5));
    assert_eq!(leader.next_fetch(&node), None);
    node.advance(Duration::from_millis(20));
    assert_eq!(leader.next_fetch(&node), Some(vec![0, 1]));
}

#[test]
fn a_slow_sync_is_reported_without_waiting_for_new_records_of_other_partitions() {
    let (mut node, mut leader) = follower_of_two();
    let records = batch(node.now().wall, &["a"], None);
    let data = PartitionData {
        partition_index: 1,
        records: Some(Records::View(&records)),
        ..PartitionData::default()
    };
    leader.answer_with(&node, vec![data]);
    assert_eq!(leader.next_fetch(&node), None, "the sync may end soon");
    node.advance(Duration::from_millis(100));
    assert_eq!(leader.next_fetch(&node), Some(vec![]));
    assert_eq!(leader.session, (7, 1, 5));

    node.advance(Duration::from_millis(400));
    leader.answer(&node, &[]);
    assert_eq!(
        leader.next_fetch(&node),
        Some(vec![]),
        "the same sync delays no further request"
    );
    assert_eq!(leader.session, (7, 2, 50));

    for partition in node.node().all_partitions() {
        let end = partition.sync().unwrap();
        node.node()
            .synced(node.now(), &partition, end, &mut Vec::new());
    }
    leader.answer(&node, &[]);
    assert_eq!(leader.next_fetch(&node), Some(vec![1]));
    assert_eq!(leader.session, (7, 3, 500));
}

/// A fetch is interrupted for a refused partition, but not for one that cannot be fetched yet anyway.
#[test]
fn a_partition_that_waits_for_the_offsets_of_its_leader_does_not_interrupt_fetches() {
    let (mut node, mut leader) = follower_of_two();
    let refused = ErrorCode::NOT_LEADER_OR_FOLLOWER;
    leader.answer(&node, &[(0, ErrorCode::NONE), (1, refused)]);
    assert_eq!(leader.next_fetch(&node), Some(vec![]));
    node.advance(Duration::from_millis(25));
    assert_eq!(leader.next_fetch(&node), Some(vec![0, 1]));
    leader.answer(&node, &[(1, ErrorCode::OFFSET_OUT_OF_RANGE)]);
    assert_eq!(leader.next_fetch(&node), Some(vec![]));
    node.advance(Duration::from_millis(100));
    assert_eq!(leader.next_fetch(&node), None);
}

#[test]
fn an_interrupted_fetch_leaves_no_session_behind() {
    let (mut node, mut leader) = follower_of_two();
    let mut add_partition = |leader: &mut Leader, index| {
        publish(
            &node,
            vec![replicas(&node, index, &[1, FOLLOWER], FOLLOWER)],
        );
        node.stall(Duration::from_millis(25));
        let fetched = leader.next_fetch(&node).map(|_| leader.session);
        leader.answer(&node, &[]);
        leader.next_fetch(&node);
        fetched
    };
    assert_eq!(
        add_partition(&mut leader, 2),
        None,
        "the session id is not known yet"
    );
    assert_eq!(leader.session, (7, 1, 500));
    assert_eq!(add_partition(&mut leader, 3), Some((7, 0, 0)));
}

#[test]
fn a_new_segment_ends_the_wait_of_a_follower() {
    let mut node = node(&[("log.roll.ms", "1000")]);
    add_follower(&node, &[node.node().node_id().0, FOLLOWER]);
    let token = node.put(
        12,
        &FetchRequest {
            replica_id: FOLLOWER,
            ..crate::min_bytes::patient(2)
        },
    );
    assert_eq!(node.answer(token), None);
    node.advance_wall(Duration::from_secs(2));
    let batches = [(0, batch(node.now().wall, &["d"], None))];
    node.ask(12, &produce_request(1, "orders", &batches));
    assert_eq!(crate::min_bytes::offsets(&mut node, token), [2]);
}

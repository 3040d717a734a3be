//! Errors and dropped responses that a test injects.

use std::{
    io::{Read as _, Write as _},
    net::TcpStream,
};

use ottla_broker::{Broker, EmbeddedCluster, Fault};
use ottla_client::{ProduceRecord, Producer, ProducerConfig};
use ottla_protocol::{
    ApiKey, ErrorCode, Request, Response as _, encode_request,
    messages::{self as m, RequestHeader},
    parse_response,
};
use ottla_testkit::{Sequence, batch, produce_request};
use ottla_types::{Uuid, WallMs};

use super::{
    client::{TOPIC, block_on, connector, produce, round_trip},
    control::read,
};

fn start(nodes: i32) -> EmbeddedCluster {
    let builder = Broker::builder().nodes(nodes).fault_injection();
    builder.topic(TOPIC, 1).start().unwrap()
}

async fn send(kafka: &EmbeddedCluster, idempotent: bool) -> Result<i64, String> {
    let config = ProducerConfig {
        idempotent,
        ..ProducerConfig::default()
    };
    let producer = Producer::new(connector(kafka.bootstrap_servers()), config);
    let record = ProduceRecord {
        topic: TOPIC,
        value: Some(b"a"),
        ..ProduceRecord::default()
    };
    let written = producer.send(&record).await.unwrap().wait().await;
    producer.close().await;
    written.map(|it| it.offset).map_err(|it| it.to_string())
}

#[test]
fn a_dropped_response_duplicates_a_record_only_without_idempotence() {
    for (nodes, idempotent, expected) in [
        (1, false, "=a =a =end"),
        (1, true, "=a =end"),
        (3, false, "=a =a =end"),
        (3, true, "=a =end"),
    ] {
        let kafka = start(nodes);
        kafka.inject(Fault::dropped_response("Produce")).unwrap();
        block_on(send(&kafka, idempotent)).unwrap();
        assert_eq!(kafka.pending_faults(), 0);
        block_on(produce(&connector(kafka.bootstrap_servers()), "end"));
        assert_eq!(block_on(read(&kafka, "=end")), expected);
    }
}

#[test]
fn a_failed_request_is_not_carried_out() {
    let kafka = start(1);
    let retriable = Fault::error("produce", "NotEnoughReplicas").times(2);
    kafka.inject(retriable).unwrap();
    (kafka.inject(Fault::error("Produce", "INVALID_RECORD"))).unwrap();
    assert!(block_on(send(&kafka, true)).is_err());
    assert_eq!(kafka.pending_faults(), 0);
    assert_eq!(block_on(send(&kafka, true)), Ok(0));
}

#[test]
fn faults_spare_the_nodes_and_other_clients() {
    let kafka = start(3);
    let fetches = Fault::error("Fetch", "KAFKA_STORAGE_ERROR").times(1000);
    kafka.inject(fetches).unwrap();
    let other = Fault::error("Produce", "INVALID_RECORD").client_id("other");
    kafka.inject(other).unwrap();
    assert_eq!(block_on(send(&kafka, true)), Ok(0));
    assert_eq!(kafka.pending_faults(), 1001);
    kafka.clear_faults();
    assert_eq!(block_on(read(&kafka, "=a")), "=a");
}

#[test]
fn a_group_survives_retriable_errors() {
    let kafka = start(1);
    for (api, error) in [
        ("FindCoordinator", "COORDINATOR_NOT_AVAILABLE"),
        ("OffsetFetch", "COORDINATOR_LOAD_IN_PROGRESS"),
        ("Fetch", "NOT_LEADER_OR_FOLLOWER"),
        ("OffsetCommit", "NOT_COORDINATOR"),
    ] {
        kafka.inject(Fault::error(api, error)).unwrap();
    }
    block_on(round_trip(&connector(kafka.bootstrap_servers()), "a"));
    assert_eq!(kafka.pending_faults(), 0);
}

#[test]
fn an_invalid_fault_is_refused() {
    let kafka = start(1);
    for (fault, cause) in [
        (Fault::error("Send", "NONE"), "not the name of an API"),
        (Fault::error("Produce", "NONE"), "not the name of a Kafka"),
        (Fault::error("Vote", "INVALID_REQUEST"), "these APIs can"),
        (
            Fault::error("Produce", "NOT_ENOUGH_REPLICAS_AFTER_APPEND"),
            "use drop_response",
        ),
        (Fault::dropped_response("ApiVersions"), "opening"),
        (Fault::dropped_response("Fetch").times(0), "at least 1"),
    ] {
        let error = kafka.inject(fault).unwrap_err().to_string();
        assert!(error.contains(cause), "{error}");
    }
    let ordinary = Broker::builder().start().unwrap();
    assert!(ordinary.inject(Fault::dropped_response("Fetch")).is_err());
}

fn call(kafka: &EmbeddedCluster, version: i16, request: &impl Request) -> Vec<u8> {
    call_on(&connect(kafka), version, request)
}

fn connect(kafka: &EmbeddedCluster) -> TcpStream {
    TcpStream::connect(kafka.address(1).unwrap()).unwrap()
}

fn call_on(mut stream: &TcpStream, version: i16, request: &impl Request) -> Vec<u8> {
    let frame = encode_request(version, &RequestHeader::default(), request).unwrap();
    stream.write_all(&frame.to_vec().unwrap()).unwrap();
    let mut length = [0; 4];
    stream.read_exact(&mut length).unwrap();
    let mut frame = vec![0; u32::from_be_bytes(length).try_into().unwrap()];
    stream.read_exact(&mut frame).unwrap();
    frame
}

/// A list with one default item.
fn one<T: Default>(change: impl FnOnce(&mut T)) -> Vec<T> {
    let mut item = T::default();
    change(&mut item);
    vec![item]
}

fn any<T: Default>() -> Vec<T> {
    vec![T::default()]
}

/// Checks that the error arrives at each version. The optional block fills the request for the version.
macro_rules! check {
    ($kafka:ident, $($request:ident)::+, $($response:ident)::+ $(, |$it:ident, $version:pat_param| $fill:expr)?) => {
        let (api, code) = ($($request)::+::API_KEY, ErrorCode::REQUEST_TIMED_OUT);
        for version in $($request)::+::MIN_VERSION..=$($request)::+::MAX_VERSION {
            let request = $($request)::+::default();
            $(let request = {
                let (mut $it, $version) = (request, version);
                $fill;
                $it
            };)?
            $kafka.inject(Fault::error(api.name(), code.name())).unwrap();
            let frame = call(&$kafka, version, &request);
            let (_, mut body) = parse_response(api, version, &frame).unwrap();
            let mut codes = Vec::new();
            let response = $($response)::+::decode(&mut body, version).unwrap();
            response.for_each_error_code(version, &mut |it| codes.push(it));
            let is_listed = codes.contains(&code) || format!("{response:?}").contains("partition_error_code: 7");
            assert!(is_listed, "{api} v{version}: {response:?}");
        }
    };
}

#[test]
#[rustfmt::skip]
fn an_error_arrives_at_every_version_of_every_api() {
    use m::*;
    let kafka = start(1);
    check!(kafka, ProduceRequest, ProduceResponse, |it, _| {
        it.acks = 1;
        it.topic_data = one(|topic: &mut produce_request::TopicProduceData<'_>| topic.partition_data = any());
    });
    check!(kafka, FetchRequest, FetchResponse, |it, _| {
        it.topics = one(|topic: &mut fetch_request::FetchTopic<'_>| topic.partitions = any());
    });
    check!(kafka, ListOffsetsRequest, ListOffsetsResponse, |it, _| {
        it.topics = one(|topic: &mut list_offsets_request::ListOffsetsTopic<'_>| topic.partitions = any());
    });
    check!(kafka, MetadataRequest, MetadataResponse, |it, _| it.topics = Some(any()));
    check!(kafka, OffsetCommitRequest, OffsetCommitResponse, |it, _| {
        it.topics = one(|topic: &mut offset_commit_request::OffsetCommitRequestTopic<'_>| topic.partitions = any());
    });
    check!(kafka, OffsetFetchRequest, OffsetFetchResponse, |it, version| match version {
        ..8 => it.topics = Some(one(|topic: &mut offset_fetch_request::OffsetFetchRequestTopic<'_>| topic.partition_indexes = any())),
        _ => it.groups = any(),
    });
    check!(kafka, FindCoordinatorRequest, FindCoordinatorResponse, |it, version| {
        it.coordinator_keys.extend((version >= 4).then(Default::default));
    });
    check!(kafka, AddPartitionsToTxnRequest, AddPartitionsToTxnResponse, |it, version| if version < 4 {
        it.v3_and_below_topics = one(|topic: &mut add_partitions_to_txn_request::AddPartitionsToTxnTopic<'_>| topic.partitions = any());
    });
    check!(kafka, TxnOffsetCommitRequest, TxnOffsetCommitResponse, |it, _| {
        it.topics = one(|topic: &mut txn_offset_commit_request::TxnOffsetCommitRequestTopic<'_>| topic.partitions = any());
    });
    check!(kafka, CreateTopicsRequest, CreateTopicsResponse, |it, _| it.topics = any());
    check!(kafka, DeleteTopicsRequest, DeleteTopicsResponse, |it, version| match version {
        ..6 => it.topic_names = any(),
        _ => it.topics = any(),
    });
    check!(kafka, CreatePartitionsRequest, CreatePartitionsResponse, |it, _| it.topics = any());
    check!(kafka, DescribeConfigsRequest, DescribeConfigsResponse, |it, _| it.resources = any());
    check!(kafka, IncrementalAlterConfigsRequest, IncrementalAlterConfigsResponse, |it, _| it.resources = any());
    check!(kafka, JoinGroupRequest, JoinGroupResponse);
    check!(kafka, SyncGroupRequest, SyncGroupResponse);
    check!(kafka, HeartbeatRequest, HeartbeatResponse);
    check!(kafka, LeaveGroupRequest, LeaveGroupResponse);
    check!(kafka, ListGroupsRequest, ListGroupsResponse);
    check!(kafka, ConsumerGroupHeartbeatRequest, ConsumerGroupHeartbeatResponse);
    check!(kafka, ShareGroupHeartbeatRequest, ShareGroupHeartbeatResponse);
    check!(kafka, StreamsGroupHeartbeatRequest, StreamsGroupHeartbeatResponse);
    check!(kafka, ShareFetchRequest, ShareFetchResponse);
    check!(kafka, ShareAcknowledgeRequest, ShareAcknowledgeResponse);
    check!(kafka, InitProducerIdRequest, InitProducerIdResponse);
    check!(kafka, AddOffsetsToTxnRequest, AddOffsetsToTxnResponse);
    check!(kafka, EndTxnRequest, EndTxnResponse);
    check!(kafka, DescribeClusterRequest, DescribeClusterResponse);
    assert_eq!(kafka.pending_faults(), 0);
}

#[test]
fn an_incremental_fetch_is_asked_for_its_partitions() {
    let kafka = start(1);
    (kafka.inject(Fault::error("Fetch", "OFFSET_OUT_OF_RANGE"))).unwrap();
    let request = m::FetchRequest {
        session_id: 5,
        session_epoch: 1,
        ..m::FetchRequest::default()
    };
    let frame = call(&kafka, 12, &request);
    let (_, mut body) = parse_response(ApiKey::FETCH, 12, &frame).unwrap();
    let response = m::FetchResponse::decode(&mut body, 12).unwrap();
    assert_eq!(response.error_code, ErrorCode::FETCH_SESSION_ID_NOT_FOUND);
    assert_eq!(kafka.pending_faults(), 1);
}

/// Binds `$name` to the response to a request on a connection.
macro_rules! ask {
    ($name:ident: $response:ident = $stream:expr, $api:ident, $version:expr, $request:expr) => {
        let frame = call_on($stream, $version, $request);
        let (_, mut body) = parse_response(ApiKey::$api, $version, &frame).unwrap();
        let $name = m::$response::decode(&mut body, $version).unwrap();
    };
}

/// The id of the topic.
fn topic_id(stream: &TcpStream) -> Uuid {
    let request = m::MetadataRequest {
        topics: Some(one(
            |it: &mut m::metadata_request::MetadataRequestTopic<'_>| it.name = Some(TOPIC.into()),
        )),
        ..m::MetadataRequest::default()
    };
    ask!(response: MetadataResponse = stream, METADATA, 12, &request);
    assert!(response.cluster_id.is_some());
    response.topics[0].topic_id
}

#[test]
fn an_error_of_metadata_keeps_the_cluster_id() {
    let kafka = start(1);
    (kafka.inject(Fault::error("Metadata", "LEADER_NOT_AVAILABLE"))).unwrap();
    topic_id(&connect(&kafka));
    assert_eq!(kafka.pending_faults(), 0);
}

#[test]
fn no_batch_overtakes_a_first_one_that_has_a_retriable_error() {
    let kafka = start(1);
    let stream = connect(&kafka);
    // Version 13 names the topic by its id.
    for (id, version) in [(1, 12), (2, 13)] {
        let topic = topic_id(&stream);
        let produce = |next| {
            let sequence = Sequence { id, epoch: 0, next };
            let batches = [(0, batch(WallMs(1), &["a"], Some(sequence)))];
            let mut request = produce_request(-1, TOPIC, &batches);
            request.topic_data[0].topic_id = topic;
            ask!(response: ProduceResponse = &stream, PRODUCE, version, &request);
            response.responses[0].partition_responses[0].error_code
        };
        (kafka.inject(Fault::error("Produce", "NOT_LEADER_FOR_PARTITION"))).unwrap();
        let expected = [
            ErrorCode::NOT_LEADER_OR_FOLLOWER,
            ErrorCode::OUT_OF_ORDER_SEQUENCE_NUMBER,
            ErrorCode::NONE,
            ErrorCode::NONE,
        ];
        assert_eq!([0, 1, 0, 1].map(produce), expected);
    }
}

#[test]
fn an_error_of_offsets_is_on_each_partition() {
    use m::offset_fetch_request::{
        OffsetFetchRequestGroup, OffsetFetchRequestTopic, OffsetFetchRequestTopics,
    };
    let (kafka, code) = (start(1), ErrorCode::UNSTABLE_OFFSET_COMMIT);
    for version in m::OffsetFetchRequest::MIN_VERSION..=m::OffsetFetchRequest::MAX_VERSION {
        let mut request = m::OffsetFetchRequest::default();
        if version < 8 {
            request.topics = Some(one(|it: &mut OffsetFetchRequestTopic<'_>| {
                it.partition_indexes = any()
            }));
        } else {
            let topics = one(|it: &mut OffsetFetchRequestTopics<'_>| it.partition_indexes = any());
            request.groups = one(|it: &mut OffsetFetchRequestGroup<'_>| it.topics = Some(topics));
        }
        (kafka.inject(Fault::error("OffsetFetch", code.name()))).unwrap();
        ask!(response: OffsetFetchResponse = &connect(&kafka), OFFSET_FETCH, version, &request);
        let codes = match response.groups.first() {
            None => (
                response.error_code,
                response.topics[0].partitions[0].error_code,
            ),
            Some(group) => (group.error_code, group.topics[0].partitions[0].error_code),
        };
        assert_eq!(codes, (ErrorCode::NONE, code), "version {version}");
    }
}

#[test]
fn a_share_session_continues_after_an_error_of_its_partitions() {
    use m::{share_acknowledge_request::AcknowledgeTopic, share_fetch_request::FetchTopic};
    let (kafka, code) = (start(1), ErrorCode::NOT_LEADER_OR_FOLLOWER);
    let stream = connect(&kafka);
    let id = topic_id(&stream);
    let fetch = |epoch| {
        let mut request = m::ShareFetchRequest {
            group_id: Some("g".into()),
            member_id: Some("m".into()),
            share_session_epoch: epoch,
            ..m::ShareFetchRequest::default()
        };
        if epoch == 0 {
            request.topics =
                one(|it: &mut FetchTopic<'_>| (it.topic_id, it.partitions) = (id, any()));
        }
        ask!(response: ShareFetchResponse = &stream, SHARE_FETCH, 1, &request);
        assert_eq!(response.error_code, ErrorCode::NONE, "epoch {epoch}");
        (response.responses.first()).map(|it| it.partitions[0].error_code)
    };
    (kafka.inject(Fault::error("ShareFetch", code.name()).times(2))).unwrap();
    assert_eq!([0, 1].map(fetch), [Some(code); 2]);
    (kafka.inject(Fault::error("ShareAcknowledge", code.name()))).unwrap();
    let request = m::ShareAcknowledgeRequest {
        group_id: Some("g".into()),
        member_id: Some("m".into()),
        share_session_epoch: 2,
        topics: one(|it: &mut AcknowledgeTopic<'_>| (it.topic_id, it.partitions) = (id, any())),
        ..m::ShareAcknowledgeRequest::default()
    };
    ask!(response: ShareAcknowledgeResponse = &stream, SHARE_ACKNOWLEDGE, 1, &request);
    assert_eq!(response.responses[0].partitions[0].error_code, code);
    assert_ne!(fetch(3), Some(code));
}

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
    let mut stream = TcpStream::connect(kafka.address(1).unwrap()).unwrap();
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
    check!(kafka, v4_4::TxnOffsetCommitRequest, v4_4::TxnOffsetCommitResponse, |it, _| {
        it.topics = one(|topic: &mut v4_4::txn_offset_commit_request::TxnOffsetCommitRequestTopic<'_>| topic.partitions = any());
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
    check!(kafka, v4_4::StreamsGroupHeartbeatRequest, v4_4::StreamsGroupHeartbeatResponse);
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

//! Requests whose work is far larger than their size announce it, end when they are interrupted, and have limits.

use std::{cell::Cell, rc::Rc, sync::Arc, time::Duration};

use ottla_protocol::{
    Request,
    messages::{
        ConsumerGroupHeartbeatRequest, ConsumerGroupHeartbeatResponse, CreateAclsRequest,
        DeleteAclsRequest, DeleteAclsResponse, DescribeGroupsRequest, DescribeTransactionsRequest,
        DescribeTransactionsResponse, IncrementalAlterConfigsRequest,
        IncrementalAlterConfigsResponse, ListOffsetsRequest, ListOffsetsResponse,
        ListTransactionsRequest, MetadataRequest, OffsetFetchRequest, OffsetFetchResponse,
        ProduceResponse,
        create_acls_request::AclCreation,
        delete_acls_request::DeleteAclsFilter,
        incremental_alter_configs_request::AlterConfigsResource,
        list_offsets_request::{ListOffsetsPartition, ListOffsetsTopic},
        offset_fetch_request::OffsetFetchRequestTopic,
    },
};
use ottla_records::{BatchBuilder, Compression, RecordDraft};
use ottla_storage::fs::MemoryFileSystem;
use ottla_testkit::{Answer, TestNode, config, produce_request};
use ottla_types::{
    ErrorCode, ProducerEpoch, ProducerId, WallMs,
    effort::{self, Demand, Interrupted, Scheduler},
};

const OK: ErrorCode = ErrorCode::NONE;
const REFUSED: Result<(), Interrupted> = Err(Interrupted::Overload);
const LARGE: usize = 3 << 20;

/// A scheduler with one answer, which keeps the last demand.
struct Fixed(Result<(), Interrupted>, Rc<Cell<Option<Demand>>>);

impl Scheduler for Fixed {
    fn admit(&mut self, demand: Demand) -> Result<(), Interrupted> {
        self.1.set(Some(demand));
        self.0
    }

    fn take_delay(&mut self) -> Duration {
        Duration::from_secs(10)
    }

    fn release(&mut self) {}
}

fn schedule(answer: Result<(), Interrupted>) -> Rc<Cell<Option<Demand>>> {
    let demand = Rc::default();
    effort::set_scheduler(Box::new(Fixed(answer, Rc::clone(&demand))));
    demand
}

fn node(settings: &[(&str, &str)]) -> TestNode {
    let disk = Arc::new(MemoryFileSystem::new());
    let mut node = TestNode::start(disk, config(settings)).expect("a start");
    node.create_topic("t", 2, &[]);
    node
}

fn zeros(codec: Compression, size: usize, time: i64) -> Vec<u8> {
    let mut builder = BatchBuilder::new().compression(codec);
    builder.append(&RecordDraft::new(WallMs(time), None, Some(&vec![0; size])));
    builder.build().expect("a batch")
}

fn closes(node: &mut TestNode, version: i16, request: &impl Request) -> bool {
    let token = node.put(version, request);
    matches!(node.answer(token), Some(Answer::Closed))
}

#[test]
fn ordinary_requests_take_no_turn() {
    let mut node = node(&[]);
    node.find_coordinator("g");
    let demand = schedule(REFUSED);
    for codec in Compression::ALL {
        assert_eq!(
            node.produce("t", 0, zeros(codec, 900_000, 1)).error_code,
            OK
        );
    }
    assert_eq!(node.fetch("t", 0, 0).error_code, OK);
    assert_eq!(node.commit("g", "t", 0, 1), OK);
    node.ask(
        12,
        &MetadataRequest {
            topics: None,
            ..Default::default()
        },
    );
    assert_eq!(demand.get(), None);
}

#[test]
fn an_interrupted_produce_request_keeps_its_earlier_batches_and_can_be_retried() {
    let mut node = node(&[]);
    for (codec, offset) in Compression::ALL.into_iter().skip(1).zip(0..) {
        let batches = [(0, zeros(codec, 1, 1)), (1, zeros(codec, LARGE, 1))];
        schedule(REFUSED);
        let response = node.ask(12, &produce_request(-1, "t", &batches));
        let response = response.read(ProduceResponse::decode);
        let codes = response.responses[0]
            .partition_responses
            .iter()
            .map(|it| it.error_code);
        assert_eq!(Vec::from_iter(codes), [OK, ErrorCode::NOT_ENOUGH_REPLICAS]);
        let demand = schedule(Ok(()));
        assert_eq!(
            node.produce("t", 1, batches[1].1.clone()).base_offset,
            offset
        );
        assert!(demand.get().expect("a turn").is_large);
    }
}

#[test]
fn no_batch_overtakes_the_interrupted_first_one_of_its_producer() {
    let mut node = node(&[]);
    for (sequence, size, answer, expected) in [
        (0, LARGE, REFUSED, ErrorCode::NOT_ENOUGH_REPLICAS),
        (1, 1, Ok(()), ErrorCode::OUT_OF_ORDER_SEQUENCE_NUMBER),
        (0, LARGE, Ok(()), OK),
        (1, 1, Ok(()), OK),
    ] {
        let mut batch = BatchBuilder::new().compression(Compression::Zstd).producer(
            ProducerId(7),
            ProducerEpoch(0),
            sequence,
        );
        batch.append(&RecordDraft::new(WallMs(1), None, Some(&vec![0; size])));
        schedule(answer);
        let response = node.produce("t", 0, batch.build().expect("a batch"));
        assert_eq!(response.error_code, expected);
    }
}

#[test]
fn recompression_takes_a_turn() {
    let mut node = node(&[("compression.type", "gzip")]);
    schedule(REFUSED);
    let response = node.produce("t", 0, zeros(Compression::None, 900_000, 1));
    assert_eq!(response.error_code, ErrorCode::NOT_ENOUGH_REPLICAS);
}

#[test]
fn a_search_by_time_takes_a_turn_only_for_the_batch_with_its_record() {
    let mut node = node(&[]);
    node.produce("t", 0, zeros(Compression::Zstd, LARGE, 1));
    node.produce("t", 0, zeros(Compression::Zstd, 1, 2));
    let mut search = |timestamp, answer| {
        schedule(answer);
        let partitions = vec![ListOffsetsPartition {
            timestamp,
            ..Default::default()
        }];
        let topics = vec![ListOffsetsTopic {
            name: "t".into(),
            partitions,
            ..Default::default()
        }];
        let response = node.ask(
            7,
            &ListOffsetsRequest {
                replica_id: -1,
                topics,
                ..Default::default()
            },
        );
        let response = response.read(ListOffsetsResponse::decode);
        let found = &response.topics[0].partitions[0];
        (found.error_code, found.offset)
    };
    assert_eq!(search(1, REFUSED), (ErrorCode::REQUEST_TIMED_OUT, -1));
    assert_eq!(search(2, REFUSED), (OK, 1));
    assert_eq!(search(1, Ok(())), (OK, 0));
}

#[test]
fn only_a_large_pattern_takes_a_turn() {
    let mut node = node(&[]);
    for (pattern, is_large) in [(r"app-\d+-.*", false), (r"\w{100}", true)] {
        schedule(REFUSED);
        let request = ListTransactionsRequest {
            transactional_id_pattern: Some(pattern.into()),
            ..Default::default()
        };
        assert_eq!(closes(&mut node, 2, &request), is_large);
    }
}

#[test]
fn the_entries_of_a_request_take_turns_and_are_limited() {
    let mut node = node(&[]);
    for (count, longest, answer, is_closed) in [
        (200_000, 249, Ok(()), false),
        (200_001, 1, Ok(()), true),
        (20_000, 32_000, Ok(()), true),
        (2_000, 1, REFUSED, true),
    ] {
        schedule(answer);
        let mut groups = vec!["g".into(); count];
        groups[0] = "g".repeat(longest).into();
        let request = DescribeGroupsRequest {
            groups,
            ..Default::default()
        };
        assert_eq!(closes(&mut node, 4, &request), is_closed, "{count}");
    }
}

#[test]
fn repeated_offsets_and_transactions_are_answered_once() {
    let mut node = node(&[]);
    node.find_coordinator("g");
    let topic = OffsetFetchRequestTopic {
        name: "t".into(),
        partition_indexes: vec![0, 1, 0],
        ..Default::default()
    };
    let response = node.ask(
        7,
        &OffsetFetchRequest {
            group_id: "g".into(),
            topics: Some(vec![topic; 3]),
            ..Default::default()
        },
    );
    let topics = response.read(OffsetFetchResponse::decode).topics;
    assert_eq!(topics.iter().flat_map(|it| &it.partitions).count(), 2);
    let response = node.ask(
        0,
        &DescribeTransactionsRequest {
            transactional_ids: vec!["x".into(); 3],
            ..Default::default()
        },
    );
    assert_eq!(
        response
            .read(DescribeTransactionsResponse::decode)
            .transaction_states
            .len(),
        1
    );
}

#[test]
fn resources_that_change_nothing_are_limited_too() {
    let resource = |id: u32| AlterConfigsResource {
        resource_type: 2,
        resource_name: format!("topic-{id}").into(),
        ..Default::default()
    };
    let request = IncrementalAlterConfigsRequest {
        resources: (0..=10_000).map(resource).collect(),
        ..Default::default()
    };
    let response = node(&[]).ask(0, &request);
    assert_eq!(
        response
            .read(IncrementalAlterConfigsResponse::decode)
            .responses[0]
            .error_code,
        ErrorCode::POLICY_VIOLATION
    );
}

#[test]
fn only_acl_filters_that_scan_all_acls_are_limited() {
    let mut node = node(&[
        (
            "authorizer.class.name",
            "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
        ),
        ("super.users", "User:ANONYMOUS"),
    ]);
    let acl = |id: u32| AclCreation {
        resource_type: 2,
        resource_name: format!("topic-{id}").into(),
        resource_pattern_type: 3,
        principal: "User:a".into(),
        host: "*".into(),
        operation: 3,
        permission_type: 3,
        ..Default::default()
    };
    node.ask(
        1,
        &CreateAclsRequest {
            creations: (0..1_000).map(acl).collect(),
            ..Default::default()
        },
    );
    let (matching, literal) = (2, 3);
    for (pattern_type_filter, expected) in [
        (matching, (ErrorCode::INVALID_REQUEST, 0)),
        (literal, (OK, 1)),
    ] {
        let filter = |id: u32| DeleteAclsFilter {
            resource_type_filter: 2,
            resource_name_filter: Some(format!("topic-{id}").into()),
            pattern_type_filter,
            principal_filter: None,
            host_filter: None,
            operation: 1,
            permission_type: 1,
            ..Default::default()
        };
        let response = node.ask(
            1,
            &DeleteAclsRequest {
                filters: (0..=10_000).map(filter).collect(),
                ..Default::default()
            },
        );
        let results = response.read(DeleteAclsResponse::decode).filter_results;
        assert_eq!(
            (results[0].error_code, results[0].matching_acls.len()),
            expected
        );
    }
}

#[test]
fn a_session_begins_after_the_wait_for_a_turn() {
    let mut node = node(&[]);
    node.find_coordinator("g");
    let mut request = ConsumerGroupHeartbeatRequest {
        group_id: "g".into(),
        member_id: "m".into(),
        rebalance_timeout_ms: 60_000,
        subscribed_topic_names: Some(vec!["topic".into(); 2_000]),
        topic_partitions: Some(Vec::new()),
        ..Default::default()
    };
    schedule(Ok(()));
    request.member_epoch = node
        .ask(1, &request)
        .read(ConsumerGroupHeartbeatResponse::decode)
        .member_epoch;
    assert!(request.member_epoch > 0);
    node.advance(Duration::from_secs(50));
    assert_eq!(
        node.ask(1, &request)
            .read(ConsumerGroupHeartbeatResponse::decode)
            .error_code,
        OK
    );
}

//! Transactions from the first request of a producer to what consumers read, on one node.

mod holds;
mod librdkafka;

use std::{sync::Arc, time::Duration};

use ottla_protocol::{
    Records,
    messages::{
        AddOffsetsToTxnRequest, AddOffsetsToTxnResponse, AddPartitionsToTxnRequest,
        AddPartitionsToTxnResponse, DescribeTransactionsRequest, DescribeTransactionsResponse,
        EndTxnRequest, EndTxnResponse, FetchResponse, FindCoordinatorRequest,
        InitProducerIdRequest, InitProducerIdResponse, ListTransactionsRequest,
        ListTransactionsResponse, OffsetFetchRequest, OffsetFetchResponse, ProduceResponse,
        TxnOffsetCommitRequest, TxnOffsetCommitResponse, WriteTxnMarkersRequest,
        WriteTxnMarkersResponse,
        add_partitions_to_txn_request::AddPartitionsToTxnTopic,
        offset_fetch_request::{OffsetFetchRequestGroup, OffsetFetchRequestTopics},
        txn_offset_commit_request::{TxnOffsetCommitRequestPartition, TxnOffsetCommitRequestTopic},
        write_txn_markers_request::{WritableTxnMarker, WritableTxnMarkerTopic},
    },
};
use ottla_records::{BatchBuilder, BatchView, RecordDraft, TimestampType};
use ottla_storage::fs::MemoryFileSystem;
use ottla_testkit::{
    Answer, Hold, Response, Sequence, TestNode, config, fetch_request, produce_request, records_of,
};
use ottla_types::{ErrorCode, ProducerEpoch, ProducerId, RequestToken};

const OK: ErrorCode = ErrorCode::NONE;
const ID: &str = "billing";
const TOPIC: &str = "orders";

/// The version of Produce that adds partitions to the transaction.
const ADDS: i16 = 12;

fn start(disk: &MemoryFileSystem) -> TestNode {
    let settings = [("transaction.max.timeout.ms", "900000")];
    TestNode::start(Arc::new(disk.clone()), config(&settings)).expect("a start")
}

/// A node with a topic of two partitions, and with the internal topics.
fn node() -> (MemoryFileSystem, TestNode) {
    let disk = MemoryFileSystem::new();
    let mut node = start(&disk);
    node.create_topic(TOPIC, 2, &[]);
    node.find_coordinator("g");
    let request = FindCoordinatorRequest {
        key_type: 1,
        coordinator_keys: vec![ID.into()],
        ..FindCoordinatorRequest::default()
    };
    node.put(6, &request);
    (disk, node)
}

fn init(node: &mut TestNode, timeout_ms: i32) -> Result<Sequence, ErrorCode> {
    let request = InitProducerIdRequest {
        transactional_id: Some(ID.into()),
        transaction_timeout_ms: timeout_ms,
        producer_id: -1,
        producer_epoch: -1,
        ..InitProducerIdRequest::default()
    };
    let response = node.ask(5, &request);
    let response = response.read(InitProducerIdResponse::decode);
    if !response.error_code.is_none() {
        return Err(response.error_code);
    }
    Ok(Sequence {
        id: response.producer_id,
        epoch: response.producer_epoch,
        next: 0,
    })
}

/// Sends one transactional record to partition 0.
fn put(node: &mut TestNode, version: i16, producer: &mut Sequence, value: &str) -> RequestToken {
    let Sequence { id, epoch, next } = *producer;
    let mut batch = BatchBuilder::new()
        .producer(ProducerId(id), ProducerEpoch(epoch), next)
        .transactional();
    batch.append(&RecordDraft {
        timestamp: node.now().wall.0,
        value: Some(value.as_bytes()),
        ..RecordDraft::default()
    });
    producer.next += 1;
    let batches = [(0, batch.build().expect("a batch"))];
    let mut request = produce_request(-1, TOPIC, &batches);
    request.transactional_id = Some(ID.into());
    node.put(version, &request)
}

fn produced(response: &Response) -> ErrorCode {
    let response = response.read(ProduceResponse::decode);
    response.responses[0].partition_responses[0].error_code
}

fn produce(node: &mut TestNode, version: i16, producer: &mut Sequence, value: &str) -> ErrorCode {
    let token = put(node, version, producer, value);
    produced(&node.response(token))
}

/// Ends the transaction. The producer gets the epoch for its next one.
fn end(node: &mut TestNode, producer: &mut Sequence, commit: bool) -> ErrorCode {
    let request = EndTxnRequest {
        transactional_id: ID.into(),
        producer_id: producer.id,
        producer_epoch: producer.epoch,
        committed: commit,
        ..EndTxnRequest::default()
    };
    let response = node.ask(5, &request);
    let response = response.read(EndTxnResponse::decode);
    if response.error_code.is_none() {
        *producer = Sequence {
            id: response.producer_id,
            epoch: response.producer_epoch,
            next: 0,
        };
    }
    response.error_code
}

/// The values that a consumer reads from partition 0, and the number of aborted transactions among them.
fn read(node: &mut TestNode, committed: bool) -> (Vec<String>, usize) {
    let mut request = fetch_request(TOPIC, 0, 0);
    request.isolation_level = i8::from(committed);
    let response = node.ask(12, &request);
    let response = response.read(FetchResponse::decode);
    let data = &response.responses[0].partitions[0];
    let records = records_of(data).into_iter().map(|(_, value)| value);
    let values = records.filter(|value| !value.starts_with('\0'));
    let aborted = data.aborted_transactions.as_ref().map_or(0, Vec::len);
    (values.collect(), aborted)
}

#[test]
fn consumers_see_a_transaction_when_it_is_committed() {
    let (_disk, mut node) = node();
    let mut producer = init(&mut node, 60_000).expect("a producer");
    assert_eq!(produce(&mut node, ADDS, &mut producer, "a"), OK);
    assert_eq!(produce(&mut node, ADDS, &mut producer, "b"), OK);
    assert_eq!(read(&mut node, false).0, ["a", "b"]);
    assert_eq!(read(&mut node, true).0, [""; 0]);
    let before = producer.epoch;
    assert_eq!(end(&mut node, &mut producer, true), OK);
    assert_eq!(producer.epoch, before + 1);
    assert_eq!(read(&mut node, true), (vec!["a".into(), "b".into()], 0));

    assert_eq!(produce(&mut node, ADDS, &mut producer, "c"), OK);
    assert_eq!(end(&mut node, &mut producer, false), OK);
    let (values, aborted) = read(&mut node, true);
    assert_eq!((values.len(), aborted), (3, 1), "the consumer skips them");
    assert_eq!(node.parked(), 0);
}

#[test]
fn old_clients_have_to_add_partitions_first() {
    let (_disk, mut node) = node();
    let mut producer = init(&mut node, 60_000).expect("a producer");
    let refused = |node: &mut TestNode, version| produce(node, version, &mut producer.clone(), "x");
    assert_eq!(refused(&mut node, 10), ErrorCode::INVALID_TXN_STATE);
    assert_eq!(refused(&mut node, 11), ErrorCode::TRANSACTION_ABORTABLE);
    let add = |node: &mut TestNode, topic: &str| {
        let request = AddPartitionsToTxnRequest {
            v3_and_below_transactional_id: ID.into(),
            v3_and_below_producer_id: producer.id,
            v3_and_below_producer_epoch: producer.epoch,
            v3_and_below_topics: [TOPIC, topic]
                .map(|name| AddPartitionsToTxnTopic {
                    name: name.to_owned().into(),
                    partitions: vec![0],
                    ..AddPartitionsToTxnTopic::default()
                })
                .into(),
            ..AddPartitionsToTxnRequest::default()
        };
        let response = node.ask(3, &request);
        let response = response.read(AddPartitionsToTxnResponse::decode);
        let topics = response.results_by_topic_v3_and_below.iter();
        let results = topics.flat_map(|topic| &topic.results_by_partition);
        let codes = results.map(|result| ErrorCode(result.partition_error_code));
        codes.collect::<Vec<_>>()
    };
    let unknown = ErrorCode::UNKNOWN_TOPIC_OR_PARTITION;
    let not_attempted = ErrorCode::OPERATION_NOT_ATTEMPTED;
    assert_eq!(add(&mut node, "absent"), [not_attempted, unknown]);
    let internal = ErrorCode::TOPIC_AUTHORIZATION_FAILED;
    assert_eq!(
        add(&mut node, "__consumer_offsets"),
        [not_attempted, internal]
    );
    assert_eq!(refused(&mut node, 10), ErrorCode::INVALID_TXN_STATE);
    assert_eq!(add(&mut node, TOPIC), [OK, OK]);
    assert_eq!(produce(&mut node, 10, &mut producer, "a"), OK);
    assert_eq!(end(&mut node, &mut producer, true), OK);
    assert_eq!(read(&mut node, true).0, ["a"]);
}

#[test]
fn the_next_request_of_a_producer_waits_while_its_transaction_is_verified() {
    let (_disk, mut node) = node();
    let mut producer = init(&mut node, 60_000).expect("a producer");
    node.hold(Hold::Messages);
    let token = put(&mut node, ADDS, &mut producer, "a");
    assert_eq!(node.answer(token), None);
    assert_eq!(read(&mut node, false).0, [""; 0], "nothing is appended yet");
    node.release(Hold::Messages);
    assert_eq!(produced(&node.response(token)), OK);
    assert_eq!(read(&mut node, false).0, ["a"]);
}

#[test]
fn a_request_whose_coordinator_does_not_answer_can_be_sent_again() {
    let (_disk, mut node) = node();
    let mut producer = init(&mut node, 60_000).expect("a producer");
    node.hold(Hold::Messages);
    let token = put(&mut node, ADDS, &mut producer, "a");
    node.advance(Duration::from_secs(31));
    assert_eq!(
        produced(&node.response(token)),
        ErrorCode::NOT_ENOUGH_REPLICAS
    );
    node.release(Hold::Messages);
    producer.next = 0;
    assert_eq!(produce(&mut node, ADDS, &mut producer, "a"), OK);
    assert_eq!(read(&mut node, false).0, ["a"]);
}

/// Commits an offset of the group `g` in the transaction.
fn commit_offset(
    node: &mut TestNode,
    version: i16,
    producer: Sequence,
    committed_offset: i64,
) -> ErrorCode {
    let topic_id = node.node().image().topics().id_of(TOPIC);
    let request = TxnOffsetCommitRequest {
        transactional_id: ID.into(),
        group_id: "g".into(),
        producer_id: producer.id,
        producer_epoch: producer.epoch,
        topics: vec![TxnOffsetCommitRequestTopic {
            name: TOPIC.into(),
            topic_id: topic_id.expect("the topic"),
            partitions: vec![TxnOffsetCommitRequestPartition {
                committed_offset,
                ..TxnOffsetCommitRequestPartition::default()
            }],
            ..TxnOffsetCommitRequestTopic::default()
        }],
        ..TxnOffsetCommitRequest::default()
    };
    let response = node.ask(version, &request);
    let response = response.read(TxnOffsetCommitResponse::decode);
    response.topics[0].partitions[0].error_code
}

/// The committed offset of the group `g`, and the error for clients that want it to be stable.
fn offset(node: &mut TestNode) -> (i64, ErrorCode) {
    let committed = node.committed("g", TOPIC, 0).expect("a group");
    let request = OffsetFetchRequest {
        groups: vec![OffsetFetchRequestGroup {
            group_id: "g".into(),
            member_epoch: -1,
            topics: Some(vec![OffsetFetchRequestTopics {
                name: TOPIC.into(),
                partition_indexes: vec![0],
                ..OffsetFetchRequestTopics::default()
            }]),
            ..OffsetFetchRequestGroup::default()
        }],
        require_stable: true,
        ..OffsetFetchRequest::default()
    };
    let response = node.ask(9, &request);
    let response = response.read(OffsetFetchResponse::decode);
    let stable = &response.groups[0].topics[0].partitions[0];
    (committed.committed_offset, stable.error_code)
}

#[test]
fn offsets_are_committed_with_their_transaction() {
    let (disk, mut node) = node();
    let mut producer = init(&mut node, 60_000).expect("a producer");
    let refused = ErrorCode::INVALID_TXN_STATE;
    assert_eq!(commit_offset(&mut node, 3, producer, 5), refused);
    let refused = ErrorCode::TRANSACTION_ABORTABLE;
    assert_eq!(commit_offset(&mut node, 4, producer, 5), refused);
    let request = AddOffsetsToTxnRequest {
        transactional_id: ID.into(),
        producer_id: producer.id,
        producer_epoch: producer.epoch,
        group_id: "g".into(),
        ..AddOffsetsToTxnRequest::default()
    };
    let response = node.ask(3, &request);
    let response = response.read(AddOffsetsToTxnResponse::decode);
    assert_eq!(response.error_code, OK);
    assert_eq!(commit_offset(&mut node, 3, producer, 5), OK);
    let unstable = ErrorCode::UNSTABLE_OFFSET_COMMIT;
    assert_eq!(offset(&mut node), (-1, unstable));
    assert_eq!(end(&mut node, &mut producer, true), OK);
    assert_eq!(offset(&mut node), (5, OK));

    assert_eq!(commit_offset(&mut node, 5, producer, 9), OK);
    assert_eq!(offset(&mut node), (5, unstable));
    assert_eq!(end(&mut node, &mut producer, false), OK);
    assert_eq!(offset(&mut node), (5, OK));
    assert_eq!(commit_offset(&mut node, 6, producer, 7), OK);
    assert_eq!(end(&mut node, &mut producer, true), OK);
    assert_eq!(offset(&mut node), (7, OK));
    drop(node);
    assert_eq!(offset(&mut start(&disk)), (7, OK));
}

#[test]
fn a_restart_completes_what_was_committed() {
    let (disk, mut node) = node();
    let mut producer = init(&mut node, 60_000).expect("a producer");
    assert_eq!(produce(&mut node, ADDS, &mut producer, "a"), OK);
    assert_eq!(commit_offset(&mut node, 5, producer, 3), OK);
    node.hold(Hold::Messages);
    let mut next = producer;
    assert_eq!(end(&mut node, &mut next, true), OK);
    assert_eq!(read(&mut node, true).0, [""; 0], "there are no markers yet");
    drop(node);
    let mut node = start(&disk);
    assert_eq!(read(&mut node, true).0, ["a"]);
    assert_eq!(offset(&mut node), (3, OK));
    // The answer may have been lost with the node.
    assert_eq!(end(&mut node, &mut producer, true), OK);
    assert_eq!(producer, next);
}

#[test]
fn a_transaction_may_begin_before_the_markers_of_the_last_one_are_written() {
    let (_disk, mut node) = node();
    let mut producer = init(&mut node, 60_000).expect("a producer");
    assert_eq!(produce(&mut node, ADDS, &mut producer, "a"), OK);
    assert_eq!(commit_offset(&mut node, 5, producer, 3), OK);
    node.hold(Hold::Messages);
    assert_eq!(end(&mut node, &mut producer, true), OK);
    let records = put(&mut node, ADDS, &mut producer, "b");
    node.release(Hold::Messages);
    // The coordinator refuses the new transaction until the old one is complete, and is asked again.
    node.advance(Duration::from_millis(10));
    assert_eq!(produced(&node.response(records)), OK);
    assert_eq!(read(&mut node, true).0, ["a"]);
    assert_eq!(end(&mut node, &mut producer, true), OK);
    assert_eq!(read(&mut node, true).0, ["a", "b"]);
}

#[test]
fn a_transaction_that_takes_too_long_is_aborted() {
    let (_disk, mut node) = node();
    let mut producer = init(&mut node, 1_000).expect("a producer");
    assert_eq!(produce(&mut node, ADDS, &mut producer, "a"), OK);
    node.advance(Duration::from_secs(11));
    assert_eq!(read(&mut node, true), (vec!["a".into()], 1));
    let fenced = ErrorCode::INVALID_PRODUCER_EPOCH;
    assert_eq!(produce(&mut node, ADDS, &mut producer, "b"), fenced);
}

#[test]
fn a_producer_needs_a_transactional_id_and_its_coordinator() {
    let disk = MemoryFileSystem::new();
    let mut node = start(&disk);
    let mut init = |id: &'static str| {
        let request = InitProducerIdRequest {
            transactional_id: Some(id.into()),
            transaction_timeout_ms: 1000,
            ..InitProducerIdRequest::default()
        };
        let response = node.ask(4, &request);
        let response = response.read(InitProducerIdResponse::decode);
        assert_eq!((response.producer_id, response.producer_epoch), (-1, -1));
        response.error_code
    };
    assert_eq!(init(""), ErrorCode::INVALID_REQUEST);
    assert_eq!(init(ID), ErrorCode::NOT_COORDINATOR);
}

#[test]
fn a_new_producer_fences_the_old_one() {
    let (_disk, mut node) = node();
    let mut old = init(&mut node, 60_000).expect("a producer");
    assert_eq!(produce(&mut node, ADDS, &mut old, "a"), OK);
    let open = ErrorCode::CONCURRENT_TRANSACTIONS;
    assert_eq!(init(&mut node, 60_000), Err(open), "it is aborted first");
    let mut new = init(&mut node, 60_000).expect("a producer");
    assert_eq!((new.id, new.epoch), (old.id, old.epoch + 2));
    let fenced = ErrorCode::INVALID_PRODUCER_EPOCH;
    assert_eq!(produce(&mut node, ADDS, &mut old, "b"), fenced);
    assert_eq!(end(&mut node, &mut old, true), ErrorCode::PRODUCER_FENCED);
    assert_eq!(produce(&mut node, ADDS, &mut new, "c"), OK);
}

#[test]
fn administrators_see_transactions_and_can_abort_them() {
    let (_disk, mut node) = node();
    let mut producer = init(&mut node, 60_000).expect("a producer");
    assert_eq!(produce(&mut node, ADDS, &mut producer, "a"), OK);
    let request = DescribeTransactionsRequest {
        transactional_ids: vec![ID.into(), "absent".into(), "".into()],
        ..DescribeTransactionsRequest::default()
    };
    let response = node.ask(0, &request);
    let response = response.read(DescribeTransactionsResponse::decode);
    let [known, absent, empty] = &response.transaction_states[..] else {
        panic!("{response:?}");
    };
    assert_eq!(known.transaction_state, "Ongoing");
    assert_eq!(
        (known.producer_id, known.producer_epoch),
        (producer.id, producer.epoch)
    );
    assert_eq!(known.topics[0].topic, TOPIC);
    assert_eq!(absent.error_code, ErrorCode::TRANSACTIONAL_ID_NOT_FOUND);
    assert_eq!(empty.error_code, ErrorCode::INVALID_REQUEST);

    let mut listed = |states: &[&'static str], pattern: Option<&'static str>| {
        let request = ListTransactionsRequest {
            state_filters: states.iter().map(|state| (*state).into()).collect(),
            duration_filter: -1,
            transactional_id_pattern: pattern.map(Into::into),
            ..ListTransactionsRequest::default()
        };
        let response = node.ask(2, &request);
        let response = response.read(ListTransactionsResponse::decode);
        (response.error_code, response.transaction_states.len())
    };
    assert_eq!(listed(&[], None), (OK, 1));
    assert_eq!(listed(&["Ongoing"], Some("bill.*")), (OK, 1));
    assert_eq!(listed(&["Empty"], None), (OK, 0));
    assert_eq!(listed(&["Nonsense"], None), (OK, 0));
    assert_eq!(listed(&[], Some("bill")), (OK, 0), "not the whole id");
    let invalid = ErrorCode::INVALID_REGULAR_EXPRESSION;
    assert_eq!(listed(&[], Some("(")), (invalid, 0));

    let abort = |producer_epoch, transaction_version| WriteTxnMarkersRequest {
        markers: vec![WritableTxnMarker {
            producer_id: producer.id,
            producer_epoch,
            topics: vec![WritableTxnMarkerTopic {
                name: TOPIC.into(),
                partition_indexes: vec![0, 7],
                ..WritableTxnMarkerTopic::default()
            }],
            transaction_version,
            ..WritableTxnMarker::default()
        }],
        ..WriteTxnMarkersRequest::default()
    };
    let mut mark = |version, request| {
        let response = node.ask(version, &request);
        let response = response.read(WriteTxnMarkersResponse::decode);
        let partitions = response.markers[0].topics[0].partitions.iter();
        let codes = partitions.map(|partition| partition.error_code);
        codes.collect::<Vec<_>>()
    };
    let unknown = ErrorCode::UNKNOWN_TOPIC_OR_PARTITION;
    let stale = ErrorCode::INVALID_PRODUCER_EPOCH;
    assert_eq!(mark(2, abort(producer.epoch, 2)), [stale, unknown]);
    assert_eq!(mark(1, abort(producer.epoch, 0)), [OK, unknown]);
    assert_eq!(read(&mut node, true), (vec!["a".into()], 1));
}

#[test]
fn one_request_has_batches_of_one_producer() {
    let (_disk, mut node) = node();
    let mut producer = init(&mut node, 60_000).expect("a producer");
    let batches = [0, 1].map(|partition| {
        let id = ProducerId(producer.id + i64::from(partition));
        let mut batch = BatchBuilder::new()
            .producer(id, ProducerEpoch(producer.epoch), 0)
            .transactional();
        batch.append(&RecordDraft::default());
        (partition, batch.build().expect("a batch"))
    });
    let mut request = produce_request(-1, TOPIC, &batches);
    request.transactional_id = Some(ID.into());
    let token = node.put(ADDS, &request);
    let refused = ErrorCode::INVALID_PRODUCER_ID_MAPPING;
    assert_eq!(produced(&node.response(token)), refused);
    assert_eq!(produce(&mut node, ADDS, &mut producer, "a"), OK);
}

#[test]
fn transactional_records_without_a_transactional_id_are_refused() {
    let (_disk, mut node) = node();
    let producer = init(&mut node, 60_000).expect("a producer");
    let mut batch = BatchBuilder::new()
        .producer(ProducerId(producer.id), ProducerEpoch(producer.epoch), 0)
        .transactional();
    batch.append(&RecordDraft::default());
    let bytes = batch.build().expect("a batch");
    let batches = [(0, bytes)];
    let request = produce_request(-1, TOPIC, &batches);
    assert!(matches!(
        request.topic_data[0].partition_data[0].records,
        Some(Records::View(_))
    ));
    let token = node.put(ADDS, &request);
    let refused = ErrorCode::TRANSACTIONAL_ID_AUTHORIZATION_FAILED;
    match node.answer(token) {
        Some(Answer::Response(response)) => assert_eq!(produced(&response), refused),
        other => panic!("{other:?}"),
    }
}

#[test]
fn metrics_count_transactions_and_groups() {
    let (_disk, mut node) = node();
    let metrics = |node: &TestNode| node.node().metrics(node.now());
    let mut producer = init(&mut node, 5000).expect("a producer");
    assert_eq!(produce(&mut node, ADDS, &mut producer, "a"), OK);
    assert_eq!(end(&mut node, &mut producer, true), OK);
    assert_eq!(produce(&mut node, ADDS, &mut producer, "b"), OK);
    node.advance(Duration::from_secs(2));
    let open = metrics(&node).transactions;
    assert_eq!((open.ids, open.commits, open.timeouts), (1, 1, 0));
    assert_eq!(open.longest_open, Duration::from_secs(2));

    node.advance(Duration::from_secs(30));
    assert_eq!(node.commit("g", TOPIC, 0, 1), OK);
    let before = metrics(&node);
    assert_eq!(before.transactions.timeouts, 1);
    assert_eq!(before.transactions.longest_open, Duration::ZERO);
    assert_eq!((before.groups.classic(), before.groups.empty), (1, 1));
    let topic = before.topics.iter().find(|it| &*it.name == TOPIC);
    assert_eq!(
        topic.expect("a topic").traffic.messages_in,
        4,
        "with the markers"
    );

    assert_eq!(node.delete_topic(TOPIC), OK);
    let after = metrics(&node);
    assert!(after.topics.iter().all(|it| &*it.name != TOPIC));
    assert!(after.traffic.messages_in >= before.traffic.messages_in);
}

#[test]
fn duplicates_and_markers_have_the_append_time() {
    let (_, mut node) = node();
    assert_eq!(
        node.configure((2, TOPIC), "message.timestamp.type", "LogAppendTime"),
        OK
    );
    let mut producer = init(&mut node, 60_000).expect("a producer");
    let (mut retrying, appended_at) = (producer, node.now().wall.0);
    assert_eq!(produce(&mut node, ADDS, &mut producer, "a"), OK);
    node.advance(Duration::from_secs(1));
    let token = put(&mut node, ADDS, &mut retrying, "a");
    let response = node.response(token);
    let retry = &response.read(ProduceResponse::decode).responses[0].partition_responses[0];
    assert_eq!(
        (retry.base_offset, retry.log_append_time_ms),
        (0, appended_at)
    );

    assert_eq!(end(&mut node, &mut producer, true), OK);
    let records = node.fetch(TOPIC, 0, 1).records.expect("records");
    let bytes = records.to_vec().expect("bytes");
    let (marker, _) = BatchView::parse(&bytes).expect("a marker");
    assert!(marker.header().is_control() && marker.check_crc().is_ok());
    assert_eq!(
        marker.header().timestamp_type(),
        TimestampType::LogAppendTime
    );
}

#[test]
fn a_commit_wakes_a_fetch_that_waits_for_more_bytes_than_the_marker_has() {
    let (_, mut node) = node();
    let mut producer = init(&mut node, 60_000).expect("a producer");
    assert_eq!(
        produce(&mut node, ADDS, &mut producer, &"a".repeat(2000)),
        OK
    );
    let mut request = crate::min_bytes::patient(0);
    request.isolation_level = 1;
    let token = node.put(12, &request);
    assert_eq!(node.answer(token), None);
    assert_eq!(end(&mut node, &mut producer, true), OK);
    assert_eq!(crate::min_bytes::offsets(&mut node, token), [0, 1]);
}

//! Coordinators with unusual logs, too few replicas, or no controller, and their settings.

use std::{path::Path, sync::Arc, time::Duration};

use ottla_node::{OFFSETS_TOPIC, Partition};
use ottla_protocol::messages as m;
use ottla_records::{BatchBuilder, BatchView, Compression, RecordDraft};
use ottla_storage::fs::{FileSystem as _, MemoryFileSystem};
use ottla_testkit::{Hold, TestNode, config, world::Cluster};
use ottla_types::{ErrorCode, LeaderEpoch, Offset};

use crate::{OK, capture};

const TRANSACTIONS: &str = "__transaction_state";
const LOADING: ErrorCode = ErrorCode::COORDINATOR_LOAD_IN_PROGRESS;

fn start(disk: &MemoryFileSystem, settings: &[(&str, &str)]) -> TestNode {
    let settings = [&[("offsets.topic.num.partitions", "1")], settings].concat();
    let mut node = TestNode::start(Arc::new(disk.clone()), config(&settings)).expect("a start");
    node.create_topic("t", 1, &[]);
    node.find_coordinator("g");
    node
}

fn offsets_partition(node: &TestNode) -> Arc<Partition> {
    let mut all = node.node().all_partitions().into_iter();
    all.find(|it| it.topic() == OFFSETS_TOPIC)
        .expect("a partition")
}

fn committed(node: &mut TestNode) -> Result<i64, ErrorCode> {
    node.committed("g", "t", 0).map(|it| it.committed_offset)
}

/// A node that has started with this batch in its offsets topic.
fn start_with(batch: &[u8]) -> TestNode {
    let disk = MemoryFileSystem::new();
    let node = start(&disk, &[]);
    let appended =
        offsets_partition(&node)
            .log()
            .append_as_follower(node.now(), batch, LeaderEpoch(0));
    appended.expect("a valid batch");
    node.stop().expect("a clean stop");
    start(&disk, &[])
}

/// The key of the offset of group `g` in `t-0`.
const KEY: &[u8] = b"\0\x01\0\x01g\0\x01t\0\0\0\0";

#[test]
fn offsets_in_message_format_1_are_loaded() {
    let _capture = capture();
    let value = [&[0, 1][..], &42_i64.to_be_bytes(), &[0, 0], &[1; 16]].concat();
    let (size, crc) = (62_i32.to_be_bytes(), 2477720971_u32.to_be_bytes());
    let header = [&[0; 8][..], &size, &crc, &[1, 0], &[0; 8]].concat();
    let message = [&header, &[0, 0, 0, 12][..], KEY, &[0, 0, 0, 28], &value].concat();
    assert_eq!(committed(&mut start_with(&message)), Ok(42));
}

#[test]
fn only_records_of_unknown_types_are_skipped() {
    let (lines, _guard) = capture();
    for (key, expected, line) in [
        (
            KEY,
            Err(LOADING),
            "ERROR The group coordinators cannot load __consumer_offsets-0 at offset 0",
        ),
        (
            b"\x7f\x00",
            Ok(-1),
            "WARN Skipped 1 record of unknown types",
        ),
    ] {
        let mut batch = BatchBuilder::new();
        batch.append(&RecordDraft {
            key: Some(key),
            value: Some(&[0, 1, 2]),
            ..RecordDraft::default()
        });
        assert_eq!(
            committed(&mut start_with(&batch.build().expect("a batch"))),
            expected
        );
        lines.check(&[line]);
    }
}

#[test]
fn share_and_transaction_coordinators_skip_only_unknown_types_too() {
    let (lines, _guard) = capture();
    let share_key = [&b"\0\0\0\x01g"[..], &[1; 16], &[0; 4]].concat();
    for (topic, known_key) in [
        ("__share_group_state", &share_key[..]),
        ("__transaction_state", b"\0\0\0\x01x"),
    ] {
        let disk = MemoryFileSystem::new();
        let mut node = start(&disk, &[]);
        node.create_topic(topic, 2, &[]);
        let mut partitions = node.node().all_partitions();
        partitions.retain(|it| it.topic() == topic);
        partitions.sort_by_key(|it| it.index());
        for (partition, key) in partitions.into_iter().zip([known_key, b"\x7f\x00"]) {
            let mut batch = BatchBuilder::new();
            batch.append(&RecordDraft {
                key: Some(key),
                value: Some(&[0, 0, 1]),
                ..RecordDraft::default()
            });
            let batch = batch.build().expect("a batch");
            let appended = partition
                .log()
                .append_as_follower(node.now(), &batch, LeaderEpoch(0));
            appended.expect("a valid batch");
        }
        node.stop().expect("a clean stop");
        start(&disk, &[]);
        lines.check(&[
            &format!("cannot load {topic}-0 at offset 0"),
            &format!("WARN Skipped 1 record of unknown types in {topic}-1"),
        ]);
    }
}

#[test]
fn a_failed_load_is_repeated() {
    let (lines, _guard) = capture();
    let disk = MemoryFileSystem::new();
    let mut node = start(&disk, &[]);
    assert_eq!(node.commit("g", "t", 0, 7), OK);
    offsets_partition(&node).log().release_files();
    disk.limit_open_files(Some(0));
    node.begin_leader_epoch(OFFSETS_TOPIC, 0);
    assert_eq!(committed(&mut node), Err(LOADING));
    assert!(node.problems()[0].starts_with("Failing: group coordinators cannot load"));
    disk.limit_open_files(None);
    node.advance(Duration::from_secs(1));
    assert_eq!(committed(&mut node), Ok(7));
    lines.check(&["cannot load", "after earlier failures"]);
    assert!(node.problems().is_empty());
}

fn commit(cluster: &mut Cluster, committed_offset: i64) {
    let request = m::OffsetCommitRequest {
        group_id: "g".into(),
        topics: vec![m::offset_commit_request::OffsetCommitRequestTopic {
            name: "t".into(),
            partitions: vec![m::offset_commit_request::OffsetCommitRequestPartition {
                committed_offset,
                ..Default::default()
            }],
            ..Default::default()
        }],
        ..Default::default()
    };
    cluster.ask(1, 9, &request);
}

fn fetch(cluster: &mut Cluster, require_stable: bool) -> Result<i64, ErrorCode> {
    cluster.run_for(Duration::from_secs(15));
    fetch_now(cluster, require_stable)
}

fn fetch_now(cluster: &mut Cluster, require_stable: bool) -> Result<i64, ErrorCode> {
    let request = m::OffsetFetchRequest {
        group_id: "g".into(),
        topics: None,
        require_stable,
        ..Default::default()
    };
    let response = cluster.ask(1, 7, &request);
    let response = response.read(m::OffsetFetchResponse::decode);
    response
        .topics
        .first()
        .map(|it| it.partitions[0].committed_offset)
        .ok_or(response.error_code)
}

#[test]
fn a_coordinator_loads_the_records_that_are_put_back() {
    let (lines, _guard) = capture();
    let mut cluster = Cluster::separate(1, 1, &[]);
    cluster.create_topic("t", &[1], &[]);
    cluster.create_topic(OFFSETS_TOPIC, &[1], &[("cleanup.policy", "compact")]);
    commit(&mut cluster, 7);
    cluster.stop(1);
    let path = Path::new("/data/__consumer_offsets-0/00000000000000000000.log");
    let bytes = cluster.disk(1).read(path).unwrap();
    cluster.disk(1).remove_file(path).unwrap();
    cluster.start(1);
    assert_eq!(fetch(&mut cluster, true), Err(LOADING));
    cluster.disk(1).replace(path, &bytes).unwrap();
    cluster.run_for(Duration::from_secs(15));
    lines.check(&["__consumer_offsets-0 can read all of its lost offset 0"]);
    assert_eq!(fetch(&mut cluster, true), Ok(7));
}

#[test]
fn coordinators_wait_until_missing_records_are_given_up() {
    let (lines, _guard) = capture();
    let mut cluster = Cluster::separate(1, 1, &[]);
    cluster.create_topic("t", &[1], &[]);
    let topics = [OFFSETS_TOPIC, TRANSACTIONS];
    for topic in topics {
        cluster.create_topic(topic, &[1], &[("cleanup.policy", "compact")]);
    }
    commit(&mut cluster, 7);
    init(&mut cluster, 1, None).unwrap();
    cluster.stop(1);
    for topic in topics {
        let path = format!("/data/{topic}-0/00000000000000000000.log");
        cluster.disk(1).remove_file(Path::new(&path)).unwrap();
    }
    cluster.start(1);
    assert_eq!(fetch(&mut cluster, false), Err(LOADING));
    assert_eq!(init(&mut cluster, 1, None), Err(LOADING));
    lines.check(&["are missing, and their loss is not acknowledged"]);
    for topic in topics {
        cluster.acknowledge_losses(topic);
    }
    assert_eq!(fetch(&mut cluster, false), Err(OK));
    init(&mut cluster, 1, None).unwrap();
}

#[test]
fn a_running_coordinator_writes_the_offsets_of_missing_records_again() {
    let _capture = capture();
    let mut cluster = Cluster::separate(1, 1, &[]);
    cluster.create_topic("t", &[1], &[]);
    cluster.create_topic(OFFSETS_TOPIC, &[1], &[("cleanup.policy", "compact")]);
    commit(&mut cluster, 7);
    let path = Path::new("/data/__consumer_offsets-0/00000000000000000000.log");
    cluster.disk(1).remove_file(path).unwrap();
    cluster.run_for(Duration::from_mins(1));
    assert_eq!(cluster.losses(OFFSETS_TOPIC).len(), 1);
    cluster.acknowledge_losses(OFFSETS_TOPIC);
    cluster.stop(1);
    cluster.start(1);
    assert_eq!(fetch(&mut cluster, true), Ok(7));
}

/// Initializes the transactional id `x`, and returns its producer id and epoch.
fn init(
    cluster: &mut Cluster,
    broker: i32,
    known: Option<(i64, i16)>,
) -> Result<(i64, i16), ErrorCode> {
    cluster.run_for(Duration::from_millis(200));
    let (producer_id, producer_epoch) = known.unwrap_or((-1, -1));
    let request = m::InitProducerIdRequest {
        transactional_id: Some("x".into()),
        transaction_timeout_ms: 60_000,
        producer_id,
        producer_epoch,
        ..Default::default()
    };
    let response = cluster.ask(broker, 5, &request);
    let response = response.read(m::InitProducerIdResponse::decode);
    match response.error_code {
        OK => Ok((response.producer_id, response.producer_epoch)),
        code => Err(code),
    }
}

/// The errors of requests that a coordinator refuses from memory, if `producer` has no open transaction.
fn refusals(cluster: &mut Cluster, (producer_id, producer_epoch): (i64, i16)) -> [ErrorCode; 4] {
    use m::add_partitions_to_txn_request::{
        AddPartitionsToTxnTopic, AddPartitionsToTxnTransaction,
    };
    let verification = m::AddPartitionsToTxnRequest {
        transactions: vec![AddPartitionsToTxnTransaction {
            transactional_id: "x".into(),
            producer_id,
            producer_epoch,
            verify_only: true,
            topics: vec![AddPartitionsToTxnTopic {
                name: "t".into(),
                partitions: vec![0],
                ..Default::default()
            }],
            ..Default::default()
        }],
        ..Default::default()
    };
    let verified = cluster.ask(1, 5, &verification);
    let verified = verified.read(m::AddPartitionsToTxnResponse::decode);
    let result = &verified.results_by_transaction[0].topic_results[0].results_by_partition[0];
    let mut end = |id: &'static str| {
        let request = m::EndTxnRequest {
            transactional_id: id.into(),
            producer_id,
            producer_epoch,
            committed: true,
            ..Default::default()
        };
        let response = cluster.ask(1, 4, &request);
        response.read(m::EndTxnResponse::decode).error_code
    };
    [
        ErrorCode(result.partition_error_code),
        end("x"),
        end("unknown"),
        init(cluster, 1, Some((producer_id, producer_epoch + 7))).expect_err("a refusal"),
    ]
}

#[test]
fn only_a_confirmed_coordinator_fails_a_producer() {
    let _capture = capture();
    let mut cluster = Cluster::separate(2, 1, &[]);
    cluster.create_topic("t", &[1], &[]);
    cluster.create_topic(TRANSACTIONS, &[1, 2], &[]);
    let producer = init(&mut cluster, 1, None).unwrap();
    let confirmed = [
        ErrorCode::TRANSACTION_ABORTABLE,
        ErrorCode::INVALID_TXN_STATE,
        ErrorCode::INVALID_PRODUCER_ID_MAPPING,
        ErrorCode::PRODUCER_FENCED,
    ];
    assert_eq!(refusals(&mut cluster, producer), confirmed);
    // For broker 1, this looks the same as a follower that has become the leader.
    cluster.stall_fetchers(2);
    assert_eq!(
        refusals(&mut cluster, producer),
        [ErrorCode::NOT_COORDINATOR; 4]
    );
    cluster.stop(2);
    cluster.wait_until("the follower is out of sync", |it| {
        it.isr(TRANSACTIONS) == [1]
    });
    assert_eq!(refusals(&mut cluster, producer), confirmed);
}

#[test]
fn only_a_confirmed_coordinator_denies_the_membership_of_a_transaction() {
    use m::txn_offset_commit_request::{
        TxnOffsetCommitRequestPartition, TxnOffsetCommitRequestTopic,
    };
    let _capture = capture();
    let unverified = [("transaction.partition.verification.enable", "false")];
    let mut cluster = Cluster::separate(2, 1, &unverified);
    cluster.create_topic("t", &[1], &[]);
    cluster.create_topic(OFFSETS_TOPIC, &[1, 2], &[]);
    commit(&mut cluster, 7);
    let commit_as_stranger = |cluster: &mut Cluster| {
        let request = m::TxnOffsetCommitRequest {
            transactional_id: "x".into(),
            group_id: "joined-elsewhere".into(),
            generation_id_or_member_epoch: 3,
            member_id: "member".into(),
            topics: vec![TxnOffsetCommitRequestTopic {
                name: "t".into(),
                partitions: vec![TxnOffsetCommitRequestPartition::default()],
                ..Default::default()
            }],
            ..Default::default()
        };
        let response = cluster.ask(1, 3, &request);
        response.read(m::TxnOffsetCommitResponse::decode).topics[0].partitions[0].error_code
    };
    assert_eq!(
        commit_as_stranger(&mut cluster),
        ErrorCode::ILLEGAL_GENERATION
    );
    cluster.stall_fetchers(2);
    assert_eq!(commit_as_stranger(&mut cluster), ErrorCode::NOT_COORDINATOR);
}

#[test]
fn committed_offsets_are_served_with_too_few_replicas() {
    let _capture = capture();
    let mut cluster = Cluster::separate(2, 1, &[]);
    cluster.create_topic("t", &[1], &[]);
    cluster.create_topic(OFFSETS_TOPIC, &[1, 2], &[("min.insync.replicas", "2")]);
    commit(&mut cluster, 1);
    cluster.stall_fetchers(2);
    commit(&mut cluster, 2);
    cluster.stop(2);
    cluster.stop(1);
    cluster.heal();
    cluster.start(1);
    assert_eq!(fetch(&mut cluster, false), Ok(1));
    assert_eq!(fetch(&mut cluster, true), Err(LOADING));
    cluster.start(2);
    assert_eq!(fetch(&mut cluster, true), Ok(2));
}

#[test]
fn a_coordinator_that_may_have_been_replaced_serves_no_offsets() {
    let _capture = capture();
    let mut cluster = Cluster::separate(2, 1, &[]);
    cluster.create_topic("t", &[1], &[]);
    cluster.create_topic(OFFSETS_TOPIC, &[1, 2], &[]);
    commit(&mut cluster, 1);
    // The metadata may be late, so only the follower can confirm that broker 1 still leads.
    cluster.stall_fetchers(2);
    assert_eq!(
        fetch_now(&mut cluster, false),
        Err(ErrorCode::NOT_COORDINATOR)
    );
    cluster.heal();
    cluster.run_for(Duration::from_mins(1));
    cluster.kill(3);
    assert_eq!(fetch(&mut cluster, true), Ok(1));
    cluster.stall_fetchers(2);
    assert_eq!(fetch(&mut cluster, true), Err(ErrorCode::NOT_COORDINATOR));
    assert_eq!(fetch(&mut cluster, false), Err(ErrorCode::NOT_COORDINATOR));
}

#[test]
fn an_eligible_follower_may_have_replaced_a_coordinator_too() {
    let _capture = capture();
    let mut cluster = Cluster::separate(2, 1, &[]);
    cluster.create_topic("t", &[1], &[]);
    cluster.create_topic(OFFSETS_TOPIC, &[1, 2], &[("min.insync.replicas", "2")]);
    commit(&mut cluster, 1);
    cluster.stop(2);
    assert_eq!(fetch(&mut cluster, true), Ok(1));
    cluster.kill(3);
    assert_eq!(fetch(&mut cluster, true), Err(ErrorCode::NOT_COORDINATOR));
}

#[test]
fn long_fetch_waits_are_no_sign_of_another_coordinator() {
    let _capture = capture();
    let settings = [
        ("replica.fetch.wait.max.ms", "7000"),
        ("replica.socket.timeout.ms", "30000"),
        ("replica.lag.time.max.ms", "30000"),
    ];
    let mut cluster = Cluster::separate(2, 1, &settings);
    cluster.create_topic("t", &[1], &[]);
    cluster.create_topic(OFFSETS_TOPIC, &[1, 2], &[]);
    commit(&mut cluster, 1);
    cluster.kill(3);
    for _ in 0..4 {
        assert_eq!(fetch(&mut cluster, true), Ok(1));
    }
}

#[test]
fn producers_retry_while_the_controller_is_away() {
    let _capture = capture();
    let mut node = start(&MemoryFileSystem::new(), &[]);
    node.hold(Hold::Metadata);
    let request = m::InitProducerIdRequest {
        transactional_id: None,
        ..Default::default()
    };
    let first = node.put(5, &request);
    node.advance(Duration::from_millis(500));
    for response in [node.response(first), node.ask(5, &request)] {
        assert_eq!(
            response.read(m::InitProducerIdResponse::decode).error_code,
            LOADING
        );
    }
    node.release(Hold::Metadata);
    let ids: Vec<i64> = (0..950).map(|_| node.init_producer().id).collect();
    node.hold(Hold::Metadata);
    // The next block was requested before this one ran out.
    assert!((0..100).all(|_| !ids.contains(&node.init_producer().id)));
}

#[test]
fn an_internal_topic_that_cannot_be_created_is_reported_once() {
    let (lines, _guard) = capture();
    let mut node = start(
        &MemoryFileSystem::new(),
        &[("offsets.topic.replication.factor", "3")],
    );
    lines.check(&["Start more brokers, or lower offsets.topic.replication.factor"]);
    node.find_coordinator("g");
    assert_eq!(lines.take(), [""; 0]);
    node.create_topic(OFFSETS_TOPIC, 1, &[]);
    lines.check(&["exists now"]);
}

#[test]
fn offsets_are_compressed_with_the_configured_codec() {
    let _capture = capture();
    let mut node = start(
        &MemoryFileSystem::new(),
        &[("offsets.topic.compression.codec", "4")],
    );
    assert_eq!(node.commit("g", "t", 0, 7), OK);
    let read = offsets_partition(&node)
        .log()
        .read(Offset(0), 1, Offset(1), true)
        .expect("a read");
    let (batch, _) = BatchView::parse(&read.data).expect("a batch");
    assert_eq!(batch.header().compression(), Ok(Compression::Zstd));
    node.begin_leader_epoch(OFFSETS_TOPIC, 0);
    assert_eq!(committed(&mut node), Ok(7));
}

#[test]
fn members_get_the_configured_protocols_and_assignors() {
    let _capture = capture();
    let range = "org.apache.kafka.coordinator.group.assignor.RangeAssignor";
    for (setting, expected) in [
        (("group.consumer.assignors", range), OK),
        (
            ("group.coordinator.rebalance.protocols", "classic"),
            ErrorCode::UNSUPPORTED_VERSION,
        ),
    ] {
        let request = m::ConsumerGroupHeartbeatRequest {
            group_id: "g".into(),
            member_id: "m".into(),
            rebalance_timeout_ms: 1000,
            subscribed_topic_names: Some(vec!["t".into()]),
            server_assignor: Some("range".into()),
            topic_partitions: Some(Vec::new()),
            ..Default::default()
        };
        let response = start(&MemoryFileSystem::new(), &[setting]).ask(1, &request);
        assert_eq!(
            response
                .read(m::ConsumerGroupHeartbeatResponse::decode)
                .error_code,
            expected
        );
    }
}

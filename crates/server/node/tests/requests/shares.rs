//! Share groups (KIP-932), from the first heartbeat to the acknowledged record.

mod dead_letters;
mod late_calls;
mod queue;

use std::{sync::Arc, time::Duration};

use ottla_protocol::messages as m;
use ottla_records::{BatchBuilder, BatchView, RecordDraft};
use ottla_storage::fs::MemoryFileSystem;
use ottla_testkit::{Answer, Hold, Sequence, TestNode, batch, config, produce_request};
use ottla_types::{ErrorCode, LeaderEpoch, Offset, ProducerEpoch, ProducerId, RequestToken};

const OK: ErrorCode = ErrorCode::NONE;
const ACCEPT: i8 = 1;
const RELEASE: i8 = 2;

/// A node with a topic of one partition, and a group that reads it from the start.
fn node() -> (MemoryFileSystem, TestNode) {
    let disk = MemoryFileSystem::new();
    let settings = [("transaction.partition.verification.enable", "false")];
    let mut node = TestNode::start(Arc::new(disk.clone()), config(&settings)).expect("a start");
    node.create_topic("orders", 1, &[]);
    node.find_coordinator("g");
    let key = "share.auto.offset.reset";
    assert_eq!(node.configure((32, "g"), key, "earliest"), OK);
    (disk, node)
}

fn produce(node: &mut TestNode, values: &[&str]) {
    let records = batch(node.now().wall, values, None);
    assert_eq!(node.produce("orders", 0, records).error_code, OK);
}

/// Sends one record of a transaction that no coordinator knows.
fn produce_in_transaction(node: &mut TestNode, producer: &mut Sequence, value: &str) {
    let mut batch = BatchBuilder::new()
        .producer(
            ProducerId(producer.id),
            ProducerEpoch(producer.epoch),
            producer.next,
        )
        .transactional();
    batch.append(&RecordDraft {
        timestamp: node.now().wall.0,
        value: Some(value.as_bytes()),
        ..RecordDraft::default()
    });
    producer.next += 1;
    let batches = [(0, batch.build().expect("a batch"))];
    let mut request = produce_request(-1, "orders", &batches);
    request.transactional_id = Some("t".into());
    let response = node.ask(10, &request);
    let response = response.read(m::ProduceResponse::decode);
    let partition = &response.responses[0].partition_responses[0];
    assert_eq!(partition.error_code, OK);
}

/// Writes the marker that aborts a transaction.
fn abort(node: &mut TestNode, producer: Sequence) {
    let marker = m::write_txn_markers_request::WritableTxnMarker {
        producer_id: producer.id,
        producer_epoch: producer.epoch,
        topics: vec![m::write_txn_markers_request::WritableTxnMarkerTopic {
            name: "orders".into(),
            partition_indexes: vec![0],
            ..Default::default()
        }],
        ..Default::default()
    };
    let request = m::WriteTxnMarkersRequest {
        markers: vec![marker],
        ..Default::default()
    };
    let response = node.ask(1, &request);
    let response = response.read(m::WriteTxnMarkersResponse::decode);
    let partition = &response.markers[0].topics[0].partitions[0];
    assert_eq!(partition.error_code, OK);
}

/// A member of the group `g`.
struct Member {
    id: &'static str,
    epoch: i32,
    session_epoch: i32,
    max_records: i32,
}

/// First and last offset of records, and how often they were delivered.
type Acquired = (i64, i64, i16);

impl Member {
    /// Joins the group, and waits for its partition.
    fn join(node: &mut TestNode, id: &'static str) -> Self {
        let mut member = Self {
            id,
            epoch: 0,
            session_epoch: 0,
            max_records: 500,
        };
        for _ in 0..20 {
            if member.beat(node) == 1 {
                return member;
            }
            node.advance(Duration::from_secs(1));
        }
        panic!("{id} was assigned no partition");
    }

    /// Leaves the group.
    fn leave(&mut self, node: &mut TestNode) {
        self.epoch = -1;
        self.beat(node);
    }

    /// Sends a heartbeat. Returns the number of partitions that are assigned by the response.
    fn beat(&mut self, node: &mut TestNode) -> usize {
        let request = m::ShareGroupHeartbeatRequest {
            group_id: "g".into(),
            member_id: self.id.into(),
            member_epoch: self.epoch,
            subscribed_topic_names: (self.epoch == 0).then(|| vec!["orders".into()]),
            ..m::ShareGroupHeartbeatRequest::default()
        };
        let response = node.ask(1, &request);
        let response = response.read(m::ShareGroupHeartbeatResponse::decode);
        assert_eq!(response.error_code, OK, "{:?}", response.error_message);
        self.epoch = response.member_epoch;
        let assigned = response.assignment.iter();
        let topics = assigned.flat_map(|it| &it.topic_partitions);
        topics.map(|topic| topic.partitions.len()).sum()
    }

    /// Sends a fetch, with acknowledgements of these records.
    fn begin_fetch(
        &mut self,
        node: &mut TestNode,
        acknowledged: &[(i64, i64, i8)],
    ) -> RequestToken {
        let topic_id = node.node().image().topics().id_of("orders");
        let batches = acknowledged.iter().map(|(first, last, kind)| {
            m::share_fetch_request::AcknowledgementBatch {
                first_offset: *first,
                last_offset: *last,
                acknowledge_types: vec![*kind],
                ..Default::default()
            }
        });
        let request = m::ShareFetchRequest {
            group_id: Some("g".into()),
            member_id: Some(self.id.into()),
            share_session_epoch: self.session_epoch,
            max_wait_ms: 500,
            max_bytes: 1 << 20,
            max_records: self.max_records,
            batch_size: 500,
            topics: vec![m::share_fetch_request::FetchTopic {
                topic_id: topic_id.expect("a topic"),
                partitions: vec![m::share_fetch_request::FetchPartition {
                    acknowledgement_batches: batches.collect(),
                    ..Default::default()
                }],
                ..Default::default()
            }],
            ..Default::default()
        };
        self.session_epoch += 1;
        node.put(1, &request)
    }

    /// Returns the error code of each partition.
    fn acknowledge(&mut self, node: &mut TestNode, records: &[(i64, i64, i8)]) -> Vec<ErrorCode> {
        let topic_id = node.node().image().topics().id_of("orders");
        let batches = records.iter().map(|(first, last, kind)| {
            m::share_acknowledge_request::AcknowledgementBatch {
                first_offset: *first,
                last_offset: *last,
                acknowledge_types: vec![*kind],
                ..Default::default()
            }
        });
        let request = m::ShareAcknowledgeRequest {
            group_id: Some("g".into()),
            member_id: Some(self.id.into()),
            share_session_epoch: self.session_epoch,
            topics: vec![m::share_acknowledge_request::AcknowledgeTopic {
                topic_id: topic_id.expect("a topic"),
                partitions: vec![m::share_acknowledge_request::AcknowledgePartition {
                    acknowledgement_batches: batches.collect(),
                    ..Default::default()
                }],
                ..Default::default()
            }],
            ..Default::default()
        };
        self.session_epoch += 1;
        let response = node.ask(1, &request);
        let response = response.read(m::ShareAcknowledgeResponse::decode);
        assert_eq!(response.error_code, OK);
        let partitions = response
            .responses
            .iter()
            .flat_map(|topic| &topic.partitions);
        partitions.map(|partition| partition.error_code).collect()
    }

    /// Ends the session.
    fn close(&mut self, node: &mut TestNode) {
        self.session_epoch = -1;
        assert_eq!(self.fetch(node, &[]), []);
        assert_eq!(self.session_epoch, 0);
    }

    fn fetch(&mut self, node: &mut TestNode, acknowledged: &[(i64, i64, i8)]) -> Vec<Acquired> {
        let others = node.parked();
        let token = self.begin_fetch(node, acknowledged);
        if node.parked() > others {
            node.advance(Duration::from_millis(500));
        }
        acquired(node, token)
    }
}

/// The records in the response to a fetch.
fn acquired(node: &mut TestNode, token: RequestToken) -> Vec<Acquired> {
    let response = node.response(token);
    let response = response.read(m::ShareFetchResponse::decode);
    assert_eq!(response.error_code, OK);
    let partitions = response
        .responses
        .iter()
        .flat_map(|topic| &topic.partitions);
    let ranges = partitions.flat_map(|partition| {
        assert_eq!(partition.error_code, OK);
        assert_eq!(partition.acknowledge_error_code, 0);
        &partition.acquired_records
    });
    let ranges = ranges.map(|it| (it.first_offset, it.last_offset, it.delivery_count));
    ranges.collect()
}

/// Changes the offset at which the group begins.
fn alter_start(node: &mut TestNode, start_offset: i64) {
    let topic = m::alter_share_group_offsets_request::AlterShareGroupOffsetsRequestTopic {
        topic_name: "orders".into(),
        partitions: vec![
            m::alter_share_group_offsets_request::AlterShareGroupOffsetsRequestPartition {
                start_offset,
                ..Default::default()
            },
        ],
        ..Default::default()
    };
    let request = m::AlterShareGroupOffsetsRequest {
        group_id: "g".into(),
        topics: vec![topic],
        ..Default::default()
    };
    let token = node.put(0, &request);
    // The topic for the states has to be created first.
    node.advance(Duration::from_secs(2));
    let response = node.response(token);
    let response = response.read(m::AlterShareGroupOffsetsResponse::decode);
    let partitions = response
        .responses
        .iter()
        .flat_map(|topic| &topic.partitions);
    let codes: Vec<_> = partitions.map(|it| it.error_code).collect();
    assert_eq!((response.error_code, codes), (OK, vec![OK]));
}

/// Start offset and lag of the group.
fn offsets(node: &mut TestNode) -> (i64, i64) {
    let group = m::describe_share_group_offsets_request::DescribeShareGroupOffsetsRequestGroup {
        group_id: "g".into(),
        topics: None,
        ..Default::default()
    };
    let request = m::DescribeShareGroupOffsetsRequest {
        groups: vec![group],
        ..Default::default()
    };
    let response = node.ask(1, &request);
    let response = response.read(m::DescribeShareGroupOffsetsResponse::decode);
    let mut partitions = response.groups.iter().flat_map(|group| &group.topics);
    let partition = partitions.next().and_then(|topic| topic.partitions.first());
    let partition = partition.expect("a partition");
    assert_eq!(partition.error_code, OK);
    (partition.start_offset, partition.lag)
}

#[test]
fn each_record_goes_to_one_member_until_it_is_accepted() {
    let (disk, mut node) = node();
    produce(&mut node, &["a", "b"]);
    let mut first = Member::join(&mut node, "first");
    let mut second = Member::join(&mut node, "second");
    assert_eq!(first.fetch(&mut node, &[]), [(0, 1, 1)]);
    assert_eq!(second.fetch(&mut node, &[]), []);
    produce(&mut node, &["c"]);
    assert_eq!(second.fetch(&mut node, &[]), [(2, 2, 1)]);

    // One record is done. The other goes to the second member, which waits for it.
    let token = second.begin_fetch(&mut node, &[(2, 2, ACCEPT)]);
    assert_eq!(
        first.acknowledge(&mut node, &[(0, 0, ACCEPT), (1, 1, RELEASE)]),
        [OK]
    );
    assert_eq!(acquired(&mut node, token), [(1, 1, 2)]);

    // Accepted records stay accepted after a restart. The lock of the last record is gone.
    drop(node);
    let mut node = TestNode::start(Arc::new(disk), config(&[])).expect("a start");
    // The start offset is the one before the last change, as in Apache Kafka.
    assert_eq!(offsets(&mut node), (0, 1));
    let mut third = Member::join(&mut node, "third");
    assert_eq!(third.fetch(&mut node, &[]), [(1, 1, 2)]);
    assert_eq!(third.fetch(&mut node, &[(1, 1, ACCEPT)]), []);
    assert_eq!(offsets(&mut node).1, 0);
}

#[test]
fn a_record_is_delivered_again_when_its_lock_lapses_or_its_member_has_gone() {
    let (_disk, mut node) = node();
    produce(&mut node, &["a"]);
    let mut first = Member::join(&mut node, "first");
    let mut second = Member::join(&mut node, "second");
    assert_eq!(first.fetch(&mut node, &[]), [(0, 0, 1)]);
    assert_eq!(second.fetch(&mut node, &[]), []);
    node.advance(Duration::from_secs(30));
    assert_eq!(second.fetch(&mut node, &[]), [(0, 0, 2)]);

    second.close(&mut node);
    assert_eq!(first.fetch(&mut node, &[]), [(0, 0, 3)]);
}

/// A partition that nobody shares any more is loaded again later, and then its batches are those of the stored state.
/// Records that were delivered often come in smaller portions, and these depend on the batches.
#[test]
fn a_partition_is_loaded_again_after_the_last_session() {
    let (_disk, mut node) = node();
    produce(&mut node, &["a", "b", "c", "d"]);
    let mut member = Member::join(&mut node, "first");
    assert_eq!(member.fetch(&mut node, &[]), [(0, 3, 1)]);
    assert_eq!(member.acknowledge(&mut node, &[(0, 0, ACCEPT)]), [OK]);
    for count in 2..=3 {
        member.close(&mut node);
        assert_eq!(member.fetch(&mut node, &[]), [(1, 3, count)]);
    }
    member.close(&mut node);
    assert_eq!(member.fetch(&mut node, &[]), [(1, 1, 4)]);
}

#[test]
fn a_fetch_waits_for_new_records() {
    let (_disk, mut node) = node();
    let mut member = Member::join(&mut node, "first");
    assert_eq!(member.fetch(&mut node, &[]), []);
    let token = member.begin_fetch(&mut node, &[]);
    assert_eq!(node.answer(token), None::<Answer>);
    produce(&mut node, &["a"]);
    assert_eq!(acquired(&mut node, token), [(0, 0, 1)]);
}

#[test]
fn an_empty_group_can_start_elsewhere_and_be_deleted() {
    let (_disk, mut node) = node();
    produce(&mut node, &["a", "b", "c"]);
    alter_start(&mut node, 2);
    assert_eq!(offsets(&mut node), (2, 1));

    let request = m::DeleteGroupsRequest {
        groups_names: vec!["g".into()],
        ..Default::default()
    };
    let response = node.ask(2, &request);
    let response = response.read(m::DeleteGroupsResponse::decode);
    let codes: Vec<_> = response.results.iter().map(|it| it.error_code).collect();
    assert_eq!(codes, [OK]);
}

#[test]
fn a_group_can_begin_behind_the_end_and_before_the_start() {
    let (_disk, mut node) = node();
    produce(&mut node, &["a"]);
    alter_start(&mut node, 2);
    let mut member = Member::join(&mut node, "first");
    assert_eq!(member.fetch(&mut node, &[]), []);
    produce(&mut node, &["b", "c"]);
    assert_eq!(member.fetch(&mut node, &[]), [(2, 2, 1)]);
    member.close(&mut node);
    member.leave(&mut node);

    alter_start(&mut node, i64::MIN);
    assert_eq!(offsets(&mut node), (i64::MIN, i64::MAX));
    let mut member = Member::join(&mut node, "second");
    assert_eq!(member.fetch(&mut node, &[]), [(0, 2, 1)]);
}

/// Clients send acknowledgements to leaders from which they want no records.
#[test]
fn acknowledgements_are_answered_when_no_records_are_wanted() {
    let (_disk, mut node) = node();
    produce(&mut node, &["a", "b"]);
    let mut member = Member::join(&mut node, "first");
    assert_eq!(member.fetch(&mut node, &[]), [(0, 1, 1)]);
    produce(&mut node, &["c"]);
    member.max_records = 0;
    assert_eq!(member.fetch(&mut node, &[(0, 1, ACCEPT)]), []);
    member.max_records = 500;
    assert_eq!(member.fetch(&mut node, &[]), [(2, 2, 1)]);
}

#[test]
fn members_get_past_more_aborted_records_than_one_read_finds() {
    let (_disk, mut node) = node();
    let mut producer = node.init_producer();
    let value = "x".repeat(400_000);
    for _ in 0..5 {
        produce_in_transaction(&mut node, &mut producer, &value);
    }
    abort(&mut node, producer);
    produce(&mut node, &["a"]);
    let mut member = Member::join(&mut node, "first");
    let token = member.begin_fetch(&mut node, &[]);
    // The marker at 5 is no record, and clients pass over it.
    assert_eq!(acquired(&mut node, token), [(5, 6, 1)]);
}

/// A share partition from an earlier release is in this state too.
#[test]
fn a_record_that_was_delivered_as_uncommitted_is_not_delivered_again_after_its_abort() {
    let (_disk, mut node) = node();
    let level = "share.isolation.level";
    assert_eq!(node.configure((32, "g"), level, "read_uncommitted"), OK);
    let mut producer = node.init_producer();
    produce_in_transaction(&mut node, &mut producer, "released");
    produce(&mut node, &["accepted"]);
    let mut member = Member::join(&mut node, "first");
    assert_eq!(member.fetch(&mut node, &[]), [(0, 1, 1)]);
    assert_eq!(node.configure((32, "g"), level, "read_committed"), OK);
    assert_eq!(
        member.fetch(&mut node, &[(0, 0, RELEASE), (1, 1, ACCEPT)]),
        []
    );
    abort(&mut node, producer);
    produce(&mut node, &["a"]);
    assert_eq!(member.fetch(&mut node, &[]), [(2, 3, 1)]);
}

#[test]
fn only_unfinished_records_that_were_deleted_count_as_skipped() {
    let (_disk, mut node) = node();
    produce(&mut node, &["a", "b"]);
    assert_eq!(node.delete_records("orders", 1), OK);
    let mut member = Member::join(&mut node, "first");
    assert_eq!(member.fetch(&mut node, &[]), [(1, 1, 1)]);
    assert_eq!(member.acknowledge(&mut node, &[(1, 1, ACCEPT)]), [OK]);
    produce(&mut node, &["c", "d", "e"]);
    assert_eq!(node.delete_records("orders", 5), OK);
    for _ in 0..2 {
        assert_eq!(member.fetch(&mut node, &[]), []);
        assert_eq!(node.node().metrics(node.now()).traffic.skipped_offsets, 3);
    }
}

/// The state is stored after the last session of the group has ended, and the member still learns that it is.
#[test]
fn acknowledgements_that_end_the_last_session_are_stored_and_answered() {
    let (_disk, mut node) = node();
    produce(&mut node, &["a", "b"]);
    let mut member = Member::join(&mut node, "first");
    assert_eq!(member.fetch(&mut node, &[]), [(0, 1, 1)]);
    node.hold(Hold::Messages);
    member.session_epoch = -1;
    let token = member.begin_fetch(&mut node, &[(0, 0, ACCEPT)]);
    assert_eq!(node.answer(token), None::<Answer>);
    node.release(Hold::Messages);
    assert_eq!(acquired(&mut node, token), []);
    assert_eq!(member.fetch(&mut node, &[]), [(1, 1, 2)]);
}

#[test]
fn a_fetch_ends_when_its_topic_is_deleted() {
    let (_disk, mut node) = node();
    let mut member = Member::join(&mut node, "first");
    assert_eq!(member.fetch(&mut node, &[]), []);
    let token = member.begin_fetch(&mut node, &[]);
    assert_eq!(node.answer(token), None::<Answer>);
    assert_eq!(node.delete_topic("orders"), OK);
    let response = node.response(token);
    let response = response.read(m::ShareFetchResponse::decode);
    let partition = &response.responses[0].partitions[0];
    assert_eq!(partition.error_code, ErrorCode::NOT_LEADER_OR_FOLLOWER);
}

#[test]
fn a_group_that_is_named_often_is_described_once() {
    let (_disk, mut node) = node();
    produce(&mut node, &["a"]);
    alter_start(&mut node, 0);
    let group = m::describe_share_group_offsets_request::DescribeShareGroupOffsetsRequestGroup {
        group_id: "g".into(),
        topics: None,
        ..Default::default()
    };
    let request = m::DescribeShareGroupOffsetsRequest {
        groups: vec![group; 1000],
        ..Default::default()
    };
    let response = node.ask(1, &request);
    let response = response.read(m::DescribeShareGroupOffsetsResponse::decode);
    assert_eq!(response.groups.len(), 1);
    assert_eq!(response.groups[0].topics.len(), 1);
}

#[test]
fn records_in_message_format_1_are_delivered() {
    let (disk, node) = node();
    let (size, crc) = (23_i32.to_be_bytes(), 934462185_u32.to_be_bytes());
    let header = [&[0; 8][..], &size, &crc, &[1, 0], &[0; 8]].concat();
    let message = [&header[..], &[0xff; 4], &[0, 0, 0, 1], b"a"].concat();
    let mut partitions = node.node().all_partitions().into_iter();
    let partition = partitions
        .find(|it| it.topic() == "orders")
        .expect("a partition");
    let appended = partition
        .log()
        .append_as_follower(node.now(), &message, LeaderEpoch(0));
    appended.expect("a valid message");
    node.stop().expect("a clean stop");

    let mut node = TestNode::start(Arc::new(disk), config(&[])).expect("a start");
    let mut member = Member::join(&mut node, "a");
    assert_eq!(member.fetch(&mut node, &[]), [(0, 0, 1)]);
    produce(&mut node, &["b"]);
    assert_eq!(member.fetch(&mut node, &[]), [(1, 1, 1)]);
}

#[test]
fn deleting_offsets_tells_an_unknown_topic_from_one_without_offsets() {
    let (_disk, mut node) = node();
    node.create_topic("unread", 1, &[]);
    alter_start(&mut node, 0);
    let topic = |name: &'static str| {
        m::delete_share_group_offsets_request::DeleteShareGroupOffsetsRequestTopic {
            topic_name: name.into(),
            ..Default::default()
        }
    };
    let request = m::DeleteShareGroupOffsetsRequest {
        group_id: "g".into(),
        topics: ["missing", "unread", "orders"].map(topic).into(),
        ..Default::default()
    };
    let response = node.ask(0, &request);
    let response = response.read(m::DeleteShareGroupOffsetsResponse::decode);
    let results = response.responses.iter();
    let results: Vec<_> = results
        .map(|it| (it.error_code, it.error_message.as_deref()))
        .collect();
    let unknown = |message| (ErrorCode::UNKNOWN_TOPIC_OR_PARTITION, Some(message));
    let expected = [
        unknown("This server does not host this topic-partition."),
        unknown("There is no offset information to delete."),
        (OK, None),
    ];
    assert_eq!(results, expected);
}

/// The values are those of Apache Kafka 4.3.1.
#[test]
fn only_batches_of_the_transaction_coordinator_have_no_base_sequence() {
    let (_disk, mut node) = node();
    alter_start(&mut node, 0);
    node.create_topic("__transaction_state", 2, &[]);
    let request = m::InitProducerIdRequest {
        transactional_id: Some("t".into()),
        transaction_timeout_ms: 1000,
        ..Default::default()
    };
    node.ask(5, &request);
    let mut found = Vec::new();
    for partition in node.node().all_partitions() {
        let read = partition
            .log()
            .read(Offset(0), 1, partition.high_watermark(), true);
        let data = read.expect("a read").data;
        if !data.is_empty() {
            let (batch, _) = BatchView::parse(&data).expect("a batch");
            found.push(format!(
                "{} {}",
                partition.topic(),
                batch.header().base_sequence()
            ));
        }
    }
    found.sort();
    assert_eq!(
        found,
        [
            "__consumer_offsets 0",
            "__share_group_state 0",
            "__transaction_state -1"
        ]
    );
}

#[test]
fn a_fetch_gets_all_its_records_when_they_are_larger_than_the_last_ones() {
    let (_disk, mut node) = node();
    let large = "x".repeat(10_000);
    for value in ["a", "b", "c", &large, &large, &large, "d", "e", "f", "g"] {
        produce(&mut node, &[value]);
    }
    let mut member = Member::join(&mut node, "first");
    member.max_records = 3;
    assert_eq!(member.fetch(&mut node, &[]), [(0, 2, 1)]);
    assert_eq!(member.fetch(&mut node, &[]), [(3, 5, 1)]);
    assert_eq!(member.fetch(&mut node, &[]), [(6, 8, 1)]);
    // Released records come first, and those between them and the new ones are passed over.
    assert_eq!(member.acknowledge(&mut node, &[(0, 0, RELEASE)]), [OK]);
    assert_eq!(member.fetch(&mut node, &[]), [(0, 0, 2), (9, 9, 1)]);
}

#[test]
fn a_group_is_administered_while_the_state_topic_cannot_be_created() {
    let settings = [("share.coordinator.state.topic.replication.factor", "3")];
    let disk = Arc::new(MemoryFileSystem::new());
    let mut node = TestNode::start(disk, config(&settings)).expect("a start");
    node.create_topic("orders", 1, &[]);
    node.find_coordinator("g");
    let mut member = Member {
        id: "a",
        epoch: 0,
        session_epoch: 0,
        max_records: 1,
    };
    member.beat(&mut node);
    member.leave(&mut node);

    // A request that changes no state does not wait for the initialization.
    let request = m::AlterShareGroupOffsetsRequest {
        group_id: "g".into(),
        topics: vec![
            m::alter_share_group_offsets_request::AlterShareGroupOffsetsRequestTopic {
                topic_name: "missing".into(),
                partitions: vec![Default::default()],
                ..Default::default()
            },
        ],
        ..Default::default()
    };
    let response = node.ask(0, &request);
    let response = response.read(m::AlterShareGroupOffsetsResponse::decode);
    assert_eq!(response.error_code, OK);
    let message = response.responses[0].partitions[0].error_message.as_deref();
    assert_eq!(
        message,
        Some("This server does not host this topic-partition.")
    );
    let request = m::DeleteShareGroupOffsetsRequest {
        group_id: "g".into(),
        ..Default::default()
    };
    let response = node.ask(0, &request);
    assert_eq!(
        response
            .read(m::DeleteShareGroupOffsetsResponse::decode)
            .error_code,
        OK
    );

    // The initialization fails, and leaves no state to delete.
    node.advance(Duration::from_secs(31));
    let request = m::DeleteGroupsRequest {
        groups_names: vec!["g".into()],
        ..Default::default()
    };
    let token = node.put(2, &request);
    node.advance(Duration::from_secs(1));
    let response = node.response(token);
    assert_eq!(
        response.read(m::DeleteGroupsResponse::decode).results[0].error_code,
        OK
    );
    assert!(
        node.node()
            .image()
            .topics()
            .by_name("__share_group_state")
            .is_none()
    );
}

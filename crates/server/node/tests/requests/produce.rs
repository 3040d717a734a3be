//! Produce and InitProducerId.

use std::sync::Arc;

use ottla_protocol::{
    Records,
    messages::{
        ProduceRequest, ProduceResponse,
        produce_request::{PartitionProduceData, TopicProduceData},
        produce_response::PartitionProduceResponse,
    },
};
use ottla_records::{BatchBuilder, Compression, RecordDraft};
use ottla_storage::fs::MemoryFileSystem;
use ottla_testkit::{Answer, Sequence, TestNode, batch, config, produce_request, records_of};
use ottla_types::{ErrorCode, ProducerEpoch, ProducerId, RequestToken, Uuid};

fn node_with(configs: &[(&str, &str)]) -> TestNode {
    let disk = Arc::new(MemoryFileSystem::new());
    let mut node = TestNode::start(disk, config(&[])).expect("a start");
    let created = node.create_topic("orders", 2, configs);
    assert!(created.error_code.is_none(), "{created:?}");
    node
}

fn send(node: &mut TestNode, values: &[&str], sequence: Sequence) -> (ErrorCode, i64) {
    let time = node.now().wall;
    let answer = node.produce("orders", 0, batch(time, values, Some(sequence)));
    (answer.error_code, answer.base_offset)
}

const OK: ErrorCode = ErrorCode::NONE;

#[test]
fn sequences_of_an_idempotent_producer() {
    let mut node = node_with(&[]);
    let start = node.init_producer();
    assert_ne!(node.init_producer().id, start.id);
    let at = |next| Sequence { next, ..start };
    assert_eq!(send(&mut node, &["a", "b"], at(0)), (OK, 0));
    assert_eq!(send(&mut node, &["a", "b"], at(0)), (OK, 0), "again");
    assert_eq!(send(&mut node, &["c"], at(2)), (OK, 2));
    let out_of_order = (ErrorCode::OUT_OF_ORDER_SEQUENCE_NUMBER, -1);
    assert_eq!(send(&mut node, &["e"], at(4)), out_of_order);
    for (next, offset) in (3..8).zip(3..) {
        assert_eq!(send(&mut node, &["x"], at(next)), (OK, offset));
    }
    assert_eq!(
        send(&mut node, &["x"], at(3)),
        (OK, 3),
        "one of the last five"
    );
    assert_eq!(send(&mut node, &["c"], at(2)), out_of_order, "long ago");

    // A new producer epoch begins with sequence 0, and fences the previous one.
    let later = Sequence { epoch: 1, ..at(0) };
    let wrong = Sequence { next: 5, ..later };
    assert_eq!(send(&mut node, &["y"], wrong), out_of_order);
    assert_eq!(send(&mut node, &["y"], later), (OK, 8));
    assert_eq!(
        send(&mut node, &["z"], at(8)),
        (ErrorCode::INVALID_PRODUCER_EPOCH, -1)
    );
    // Each partition has its own sequences, and an unknown producer may begin with any.
    let time = node.now().wall;
    let other = node.produce("orders", 1, batch(time, &["p"], Some(at(40))));
    assert_eq!((other.error_code, other.base_offset), (OK, 0));
    assert_eq!(node.read_all("orders", 0).1.len(), 9);
}

#[test]
fn acknowledgements() {
    let mut node = node_with(&[]);
    let batches = [(0, batch(node.now().wall, &["a"], None))];
    let token = node.put(12, &produce_request(0, "orders", &batches));
    assert_eq!(node.answer(token), Some(Answer::None));
    let token = node.put(12, &produce_request(0, "missing", &batches));
    assert_eq!(
        node.answer(token),
        Some(Answer::Closed),
        "an error with acks=0"
    );
    for acks in [1, -1] {
        let response = node.ask(12, &produce_request(acks, "orders", &batches));
        assert_eq!(only(&response.read(ProduceResponse::decode)).error_code, OK);
    }
    for acks in [2, -2] {
        let response = node.ask(12, &produce_request(acks, "orders", &batches));
        let response = response.read(ProduceResponse::decode);
        assert_eq!(only(&response).error_code, ErrorCode::INVALID_REQUIRED_ACKS);
    }
    assert_eq!(node.read_all("orders", 0).1.len(), 3);
}

fn only<'r>(response: &'r ProduceResponse<'r>) -> &'r PartitionProduceResponse<'r> {
    let topic = response.responses.first().expect("a topic");
    topic.partition_responses.first().expect("a partition")
}

#[test]
fn partitions_of_one_request_fail_independently() {
    let mut node = node_with(&[]);
    let time = node.now().wall;
    let mut torn = batch(time, &["torn"], None);
    let last = torn.len() - 1;
    if let Some(byte) = torn.get_mut(last) {
        *byte ^= 1;
    }
    let batches = [
        (0, batch(time, &["a"], None)),
        (1, torn),
        (7, batch(time, &["b"], None)),
    ];
    let response = node.ask(12, &produce_request(-1, "orders", &batches));
    let response = response.read(ProduceResponse::decode);
    let topic = response.responses.first().expect("a topic");
    let codes: Vec<_> = topic
        .partition_responses
        .iter()
        .map(|part| (part.index, part.error_code))
        .collect();
    assert_eq!(
        codes,
        [
            (0, OK),
            (1, ErrorCode::CORRUPT_MESSAGE),
            (7, ErrorCode::UNKNOWN_TOPIC_OR_PARTITION)
        ]
    );
    assert_eq!(node.read_all("orders", 1).1.len(), 0);
}

#[test]
fn refused_batches_change_nothing() {
    let mut node = node_with(&[("max.message.bytes", "200")]);
    let time = node.now().wall;
    let large = "x".repeat(300);
    let refused = node.produce("orders", 0, batch(time, &[&large], None));
    assert_eq!(refused.error_code, ErrorCode::MESSAGE_TOO_LARGE);
    assert_eq!((refused.base_offset, refused.log_start_offset), (-1, -1));
    let two = [batch(time, &["a"], None), batch(time, &["b"], None)].concat();
    assert_eq!(
        node.produce("orders", 0, two).error_code,
        ErrorCode::INVALID_RECORD
    );
    assert!(!node.produce("orders", 0, Vec::new()).error_code.is_none());
    let internal = node.produce("__consumer_offsets", 0, batch(time, &["a"], None));
    assert_eq!(internal.error_code, ErrorCode::UNKNOWN_TOPIC_OR_PARTITION);
    node.find_coordinator("g");
    let internal = node.produce("__consumer_offsets", 0, batch(time, &["a"], None));
    assert_eq!(internal.error_code, ErrorCode::INVALID_TOPIC_EXCEPTION);
    assert_eq!(node.read_all("orders", 0).1.len(), 0);
    assert_eq!(
        node.produce("orders", 0, batch(time, &["fits"], None))
            .base_offset,
        0
    );
}

#[test]
fn topics_by_id() {
    let mut node = node_with(&[]);
    let id = node.node().image().topics().id_of("orders").expect("an id");
    let bytes = batch(node.now().wall, &["a"], None);
    let request = |topic_id| ProduceRequest {
        acks: -1,
        timeout_ms: 1000,
        topic_data: vec![TopicProduceData {
            topic_id,
            partition_data: vec![PartitionProduceData {
                records: Some(Records::View(&bytes)),
                ..PartitionProduceData::default()
            }],
            ..TopicProduceData::default()
        }],
        ..ProduceRequest::default()
    };
    let response = node.ask(13, &request(id));
    let response = response.read(ProduceResponse::decode);
    assert_eq!(only(&response).error_code, OK);
    assert_eq!(
        response.responses.first().map(|topic| topic.topic_id),
        Some(id)
    );
    let response = node.ask(13, &request(Uuid([1; 16])));
    let response = response.read(ProduceResponse::decode);
    assert_eq!(only(&response).error_code, ErrorCode::UNKNOWN_TOPIC_ID);
}

#[test]
fn min_insync_replicas_is_limited_to_the_number_of_replicas() {
    let mut node = node_with(&[("min.insync.replicas", "2")]);
    let bytes = batch(node.now().wall, &["a"], None);
    assert_eq!(node.produce("orders", 0, bytes).error_code, OK);
}

#[test]
fn log_append_time_is_the_brokers() {
    let mut node = node_with(&[("message.timestamp.type", "LogAppendTime")]);
    let bytes = batch(ottla_types::WallMs(5), &["a"], None);
    let answer = node.produce("orders", 0, bytes);
    assert_eq!(answer.log_append_time_ms, node.now().wall.0);
    assert_eq!(records_of(&node.fetch("orders", 0, 0)).len(), 1);
}

#[test]
fn the_configured_limit_of_decompression_is_applied() {
    let configured = config(&[("ottla.batch.decompressed.max.bytes", "1048576")]);
    let disk = Arc::new(MemoryFileSystem::new());
    let mut node = TestNode::start(disk, configured).expect("a start");
    node.create_topic("orders", 1, &[]);
    let compressed = |node: &TestNode, size: usize| {
        let mut builder = BatchBuilder::new().compression(Compression::Gzip);
        builder.append(&RecordDraft {
            timestamp: node.now().wall.0,
            value: Some(&vec![b'x'; size]),
            ..RecordDraft::default()
        });
        builder.build().expect("a batch")
    };
    let small = compressed(&node, 1 << 19);
    assert_eq!(node.produce("orders", 0, small).error_code, OK);
    let large = compressed(&node, 1 << 21);
    assert_eq!(
        node.produce("orders", 0, large).error_code,
        ErrorCode::MESSAGE_TOO_LARGE
    );
}

/// Index, error code and message of each partition in a response.
fn outcomes(node: &mut TestNode, batches: &[(i32, Vec<u8>)]) -> Vec<(i32, ErrorCode, String)> {
    let response = node.ask(12, &produce_request(1, "orders", batches));
    let mut response = response.read(ProduceResponse::decode);
    let topic = response.responses.pop().expect("a topic");
    let parts = topic.partition_responses.into_iter();
    parts
        .map(|part| {
            let message = part.error_message.unwrap_or_default().to_string();
            (part.index, part.error_code, message)
        })
        .collect()
}

#[test]
fn the_last_batch_counts_if_a_request_names_a_partition_twice() {
    let mut node = node_with(&[]);
    let time = node.now().wall;
    let batches = [
        (1, batch(time, &["a"], None)),
        (0, batch(time, &["b"], None)),
        (1, batch(time, &["c"], None)),
    ];
    let ok = |index| (index, OK, String::new());
    assert_eq!(outcomes(&mut node, &batches), [ok(0), ok(1)]);
    let found = |node: &mut TestNode, partition| {
        let (_, records) = node.read_all("orders", partition);
        records.into_values().collect::<Vec<_>>()
    };
    assert_eq!(found(&mut node, 0), ["b"]);
    assert_eq!(found(&mut node, 1), ["c"]);

    // A request may have a topic twice, with different partitions. An entry without partitions has no response.
    let [_, second, third] = batches;
    let topic = |parts: &[(i32, Vec<u8>)]| {
        let parts = parts.to_vec();
        let mut request = produce_request(1, "orders", &parts).into_owned();
        request.topic_data.pop().expect("a topic")
    };
    let request = ProduceRequest {
        topic_data: vec![
            topic(std::slice::from_ref(&second)),
            topic(&[]),
            topic(&[third, second]),
        ],
        ..produce_request(1, "orders", &[])
    };
    let response = node.ask(12, &request);
    let response = response.read(ProduceResponse::decode);
    let [answered] = &response.responses[..] else {
        panic!("{response:?}");
    };
    let indices = answered.partition_responses.iter().map(|part| part.index);
    assert_eq!(indices.collect::<Vec<_>>(), [0, 1]);
    assert_eq!(found(&mut node, 0), ["b", "b"]);
    assert_eq!(found(&mut node, 1), ["c", "c"]);
}

#[test]
fn a_malformed_batch_fails_the_whole_request() {
    let mut node = node_with(&[]);
    let time = node.now().wall;
    let good = batch(time, &["a"], None);
    let with = |at: usize, value: u8| {
        let mut bytes = good.clone();
        *bytes.get_mut(at).expect("a byte") = value;
        bytes
    };
    let magic = "Invalid magic found in record: 3";
    let size = "Record size 5 is less than the minimum record overhead (14)";
    for (damaged, message) in [(with(16, 3), magic), (with(11, 5), size)] {
        for batches in [
            [(0, good.clone()), (1, damaged.clone())],
            [(9, damaged.clone()), (0, good.clone())],
        ] {
            let refused = |index| (index, ErrorCode::CORRUPT_MESSAGE, message.to_owned());
            let all = batches.each_ref().map(|(index, _)| refused(*index));
            assert_eq!(outcomes(&mut node, &batches), all);
        }
    }
    // A transactional batch without a transactional id fails the whole request.
    let mut builder = BatchBuilder::new()
        .producer(ProducerId(5), ProducerEpoch(0), 0)
        .transactional();
    builder.append(&RecordDraft {
        value: Some(b"t"),
        ..RecordDraft::default()
    });
    let batches = [(0, good.clone()), (1, builder.build().expect("a batch"))];
    let refused = ErrorCode::TRANSACTIONAL_ID_AUTHORIZATION_FAILED;
    assert_eq!(
        outcomes(&mut node, &batches),
        [0, 1].map(|index| (index, refused, String::new()))
    );
    // An incomplete batch fails only its own partition.
    let batches = [(0, good[..30].to_vec()), (1, good.clone())];
    let invalid = (0, ErrorCode::INVALID_RECORD, String::new());
    assert_eq!(
        outcomes(&mut node, &batches),
        [invalid, (1, OK, String::new())]
    );
    assert_eq!(node.read_all("orders", 0).1.len(), 0);
    assert_eq!(node.read_all("orders", 1).1.len(), 1);
}

#[test]
fn an_unknown_partition_is_reported_before_invalid_acks() {
    let mut node = node_with(&[]);
    let batches = [
        (0, batch(node.now().wall, &["a"], None)),
        (7, batch(node.now().wall, &["b"], None)),
    ];
    let request = ProduceRequest {
        acks: 5,
        ..produce_request(1, "orders", &batches)
    };
    let response = node.ask(12, &request);
    let response = response.read(ProduceResponse::decode);
    let parts = response
        .responses
        .iter()
        .flat_map(|t| &t.partition_responses);
    let codes: Vec<_> = parts.map(|part| part.error_code).collect();
    let unknown = ErrorCode::UNKNOWN_TOPIC_OR_PARTITION;
    assert_eq!(codes, [ErrorCode::INVALID_REQUIRED_ACKS, unknown]);
}

/// The frames of consecutive requests on one connection, without their lengths.
fn frames(node: &mut TestNode) -> Vec<Vec<u8>> {
    let time = node.now().wall;
    let start = node.init_producer();
    let plain = |value: &str| batch(time, &[value], None);
    let of = |next, value: &str| batch(time, &[value], Some(Sequence { next, ..start }));
    let mut damaged = plain("damaged");
    *damaged.last_mut().expect("bytes") ^= 1;
    let requests = [
        (1, "orders", vec![(0, plain("a"))]),
        (1, "orders", vec![(1, plain("b"))]),
        (0, "orders", vec![(0, plain("unanswered"))]),
        (1, "orders", vec![(0, damaged)]),
        (1, "missing", vec![(0, plain("c"))]),
        (1, "orders", vec![(1, of(0, "d")), (0, of(0, "e"))]),
        (1, "orders", vec![(0, of(1, "f"))]),
        (1, "orders", vec![(0, of(1, "f"))]),
        (1, "orders", vec![(0, of(5, "out of order"))]),
        (1, "orders", vec![(0, of(2, "g"))]),
        (7, "orders", vec![(0, plain("h"))]),
        (1, "orders", vec![(2, plain("no such partition"))]),
        (0, "orders", vec![(0, of(9, "closes"))]),
        (1, "orders", vec![(0, plain("comes too late"))]),
    ];
    let requests = requests.iter();
    requests
        .map(|(acks, topic, batches)| frame(&produce_request(*acks, topic, batches)))
        .collect()
}

/// The frame of a request, without its length.
fn frame(request: &ProduceRequest<'_>) -> Vec<u8> {
    let header = ottla_protocol::messages::RequestHeader::default();
    let frame = ottla_protocol::encode_request(12, &header, request).expect("it encodes");
    frame.to_vec().expect("it lies in memory").split_off(4)
}

#[test]
fn pipelined_requests_get_the_same_responses_as_separate_ones() {
    use ottla_node::{Early, Reply};

    let run = |together: bool| {
        let mut node = node_with(&[]);
        let frames = frames(&mut node);
        let facts = node.connection();
        let (now, mut out, mut replies) = (node.now(), Vec::new(), Vec::new());
        let frames = frames.iter().map(|frame| (RequestToken(9), &**frame));
        if together {
            let dispatch_early = &mut |_, why| assert_eq!(why, Early::BeforeReplies);
            node.node().handle_each(
                now,
                ottla_node::Caller::anonymous(facts),
                frames,
                &mut out,
                &mut replies,
                dispatch_early,
            );
        } else {
            for (token, frame) in frames {
                replies.push(node.node().handle(now, facts, token, frame, &mut out));
                if matches!(replies.last(), Some(Reply::Close)) {
                    break;
                }
            }
        }
        let text: Vec<_> = replies.iter().map(|reply| format!("{reply:?}")).collect();
        let logs = [node.read_all("orders", 0), node.read_all("orders", 1)];
        (text, logs)
    };
    let (alone, together) = (run(false), run(true));
    assert_eq!(alone, together);
    assert_eq!(
        alone.0.len(),
        13,
        "requests after one that closes the connection are ignored"
    );
    assert_eq!(alone.1[0].1.len(), 5, "a, unanswered, e, f, g");
}

#[test]
fn a_request_whose_records_are_synced_early_is_answered_at_once() {
    use ottla_node::{Output, Reply};

    let node = node_with(&[]);
    let batches = [(0, batch(node.now().wall, &["a"], None))];
    let frame = frame(&produce_request(-1, "orders", &batches));
    let (now, facts) = (node.now(), node.connection());
    let reply = |syncs: bool| {
        let (mut out, mut replies) = (Vec::new(), Vec::new());
        let dispatch_early = &mut |outputs: Vec<Output>, _| {
            for output in outputs {
                if let Output::Sync(partition) = output
                    && syncs
                {
                    let end = partition.sync().unwrap();
                    node.node().synced(now, &partition, end, &mut Vec::new());
                }
            }
        };
        let request = [(RequestToken(9), &*frame)];
        node.node().handle_each(
            now,
            ottla_node::Caller::anonymous(facts),
            request,
            &mut out,
            &mut replies,
            dispatch_early,
        );
        replies.swap_remove(0)
    };
    assert!(matches!(reply(true), Reply::Ready(_)));
    assert!(matches!(reply(false), Reply::Parked(_)));
}

#[test]
fn the_sync_of_a_partition_is_ordered_before_flush_messages_syncs_the_next_one() {
    use ottla_node::{Early, Output};

    let orders_early = |limit: &str| {
        let node = node_with(&[("flush.messages", limit)]);
        let of = |values| batch(node.now().wall, values, None);
        let batches = [(0, of(&["a"])), (1, of(&["b", "c"]))];
        let frame = frame(&produce_request(-1, "orders", &batches));
        let (now, facts, request) = (node.now(), node.connection(), [(RequestToken(9), &*frame)]);
        let (mut out, mut replies, mut is_ordered) = (Vec::new(), Vec::new(), false);
        let dispatch_early = &mut |outputs: Vec<Output>, why| {
            let has_sync = outputs.iter().any(|it| matches!(it, Output::Sync(_)));
            is_ordered |= has_sync && why == Early::BeforeNextDisk;
        };
        node.node().handle_each(
            now,
            ottla_node::Caller::anonymous(facts),
            request,
            &mut out,
            &mut replies,
            dispatch_early,
        );
        is_ordered
    };
    assert_eq!(["2", "3"].map(orders_early), [true, false]);
}

#[test]
fn only_a_compressed_record_is_limited_by_its_decompressed_size() {
    let mut node = node_with(&[("max.decompressed.message.bytes", "1000")]);
    // A record without a key has 7 bytes beside a value of this size.
    for (compression, size, expected) in [
        (Compression::Gzip, 993, OK),
        (Compression::Gzip, 994, ErrorCode::INVALID_RECORD),
        (Compression::None, 994, OK),
    ] {
        let mut builder = BatchBuilder::new().compression(compression);
        builder.append(&RecordDraft {
            timestamp: node.now().wall.0,
            value: Some(&vec![0; size]),
            ..RecordDraft::default()
        });
        let answer = node.produce("orders", 0, builder.build().expect("a batch"));
        assert_eq!(answer.error_code, expected, "{compression:?} {size}");
    }
}

#[test]
fn no_batch_overtakes_a_first_one_that_came_before_its_topic() {
    let mut node =
        TestNode::start(Arc::new(MemoryFileSystem::new()), config(&[])).expect("a start");
    let (waiting, moved) = (node.init_producer(), node.init_producer());
    let unknown = (ErrorCode::UNKNOWN_TOPIC_OR_PARTITION, -1);
    for producer in [waiting, moved] {
        assert_eq!(send(&mut node, &["a", "b"], producer), unknown);
    }
    node.create_topic("orders", 1, &[]);
    let at = |next| Sequence { next, ..waiting };
    for next in [2, 3] {
        let refused = (ErrorCode::OUT_OF_ORDER_SEQUENCE_NUMBER, -1);
        assert_eq!(send(&mut node, &["x"], at(next)), refused);
    }
    assert_eq!(send(&mut node, &["a", "b"], at(0)), (OK, 0));
    assert_eq!(send(&mut node, &["x"], at(2)), (OK, 2));
    // This producer has written its earlier batches to another leader.
    let later = Sequence { next: 9, ..moved };
    assert_eq!(send(&mut node, &["y"], later), (OK, 3));
}

#[test]
fn a_refused_first_batch_holds_back_later_ones_only_while_it_may_be_sent_again() {
    let mut node =
        TestNode::start(Arc::new(MemoryFileSystem::new()), config(&[])).expect("a start");
    node.create_topic("orders", 1, &[("max.message.bytes", "200")]);
    let large = "x".repeat(200);
    for ending in ["split", "final error", "time", "closed connection"] {
        let first = node.init_producer();
        let second = Sequence { next: 2, ..first };
        assert_eq!(
            send(&mut node, &[&large, "b"], first).0,
            ErrorCode::MESSAGE_TOO_LARGE
        );
        assert_eq!(
            send(&mut node, &["c"], second).0,
            ErrorCode::NOT_ENOUGH_REPLICAS
        );
        match ending {
            "split" => assert_eq!(send(&mut node, &["a", "b"], first).0, OK),
            "final error" => assert_eq!(
                send(&mut node, &[&large], first).0,
                ErrorCode::MESSAGE_TOO_LARGE
            ),
            "time" => node.advance(std::time::Duration::from_secs(1)),
            _ => node
                .node()
                .connection_closed(node.connection(), &mut Vec::new()),
        }
        assert_eq!(send(&mut node, &["c"], second).0, OK, "{ending}");
    }
}

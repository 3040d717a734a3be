//! Client quotas on a virtual clock. The throttle times are those of Apache Kafka 4.3.1 for the same loads.

use std::{net::IpAddr, sync::OnceLock, time::Duration};

use ottla_node::{ConnectionFacts, Session};
use ottla_protocol::{Request, encode_request, messages as m};
use ottla_testkit::{TestNode, batch, fetch_request, produce_request, records_of};
use ottla_types::RequestToken;

use super::{
    alice_with, codes, creation_of, credentials::alter_quota, exists, log_in, metadata, start,
};

const PRODUCE: &str = "producer_byte_rate";
const FETCH: &str = "consumer_byte_rate";
const MUTATIONS: &str = "controller_mutation_rate";
const SECOND: Duration = Duration::from_secs(1);

fn set(node: &mut TestNode, entity: &str, key: &str, value: impl Into<Option<f64>>) {
    assert_eq!(alter_quota(node, entity, key, value.into(), false), None);
}

fn batch_of(node: &TestNode, bytes: usize) -> [(i32, Vec<u8>); 1] {
    [(0, batch(node.now().wall, &[&"x".repeat(bytes)], None))]
}

/// Produces to `t`, and returns the throttle time.
fn produce(node: &mut TestNode, bytes: usize) -> i32 {
    let batches = batch_of(node, bytes);
    let response = node.ask(12, &produce_request(-1, "t", &batches));
    response.read(m::ProduceResponse::decode).throttle_time_ms
}

/// The number of records and the throttle time of a fetch.
fn fetch(node: &mut TestNode, request: &m::FetchRequest<'_>) -> (usize, i32) {
    let response = node.ask(12, request);
    let response = response.read(m::FetchResponse::decode);
    let records = records_of(&response.responses[0].partitions[0]);
    (records.len(), response.throttle_time_ms)
}

/// The headers of requests differ by some bytes from those of the recording.
#[track_caller]
fn assert_near(throttle: i32, expected: i32) {
    assert!(
        (throttle - expected).abs() <= 25,
        "{throttle} is not {expected}"
    );
}

#[test]
fn the_client_ids_of_a_user_share_its_produce_quota() {
    let node = &mut start(&[]);
    set(node, "user=admin", PRODUCE, 90_000.0);
    assert_near(produce(node, 1_000_000), 1112);
    node.advance(Duration::from_millis(1140));
    node.set_client_id("c2");
    assert_near(produce(node, 1000), 983);
    set(node, "user=admin", PRODUCE, None);
    assert_eq!(produce(node, 1000), 0);
}

#[test]
fn the_most_specific_level_decides() {
    let node = &mut start(&[]);
    node.set_client_id("c1");
    let levels = [
        ("user=admin,client-id=c1", 10_000.0, 90_012),
        ("user=admin,client-id", 20_000.0, 40_006),
        ("user=admin", 30_000.0, 23_337),
        ("user,client-id=c1", 40_000.0, 15_003),
        ("user,client-id", 50_000.0, 10_002),
        ("user", 60_000.0, 6669),
        ("client-id=c1", 70_000.0, 4287),
        ("client-id", 80_000.0, 2502),
    ];
    for (entity, quota, _) in levels {
        set(node, entity, PRODUCE, quota);
    }
    for (entity, _, throttle) in levels {
        assert_near(produce(node, 1_000_000), throttle);
        set(node, entity, PRODUCE, None);
        node.advance(12 * SECOND);
    }
}

#[test]
fn the_window_settings_decide_the_credit() {
    let node = &mut start(&[
        ("quota.window.num", "3"),
        ("quota.window.size.seconds", "2"),
    ]);
    set(node, "user", PRODUCE, 10_000.0);
    assert_near(produce(node, 100_000), 6000);
}

#[test]
fn a_fetch_above_the_quota_is_empty_and_free() {
    let node = &mut start(&[]);
    produce(node, 1_000_000);
    let request = fetch_request("t", 0, 0);
    set(node, "user=admin", FETCH, 201_000.0);
    assert_eq!([fetch(node, &request), fetch(node, &request)], [(1, 0); 2]);
    for _ in 0..2 {
        let (records, throttle) = fetch(node, &request);
        assert_eq!(records, 0);
        assert_near(throttle, 4927);
    }
    let of_follower = m::FetchRequest {
        replica_id: 7,
        ..request
    };
    assert_eq!(fetch(node, &of_follower).1, 0);
}

#[test]
fn a_batch_above_the_credit_is_delivered_and_then_throttled() {
    let node = &mut start(&[]);
    produce(node, 1_000_000);
    set(node, "user=admin", FETCH, 50_000.0);
    for expected in [1, 0, 1] {
        let (records, throttle) = fetch(node, &fetch_request("t", 0, 0));
        assert_eq!(records, expected);
        assert_near(throttle, 10_003);
        node.advance(10 * SECOND);
    }
}

#[test]
fn a_parked_fetch_is_charged_to_its_client_id() {
    let node = &mut start(&[]);
    set(node, "client-id=reader", FETCH, 1000.0);
    node.set_client_id("reader");
    let waiting = node.put(
        12,
        &m::FetchRequest {
            max_wait_ms: 500,
            ..fetch_request("t", 0, 0)
        },
    );
    node.set_client_id("writer");
    produce(node, 20_000);
    let response = node.response(waiting);
    let throttle = response.read(m::FetchResponse::decode).throttle_time_ms;
    assert!((10_000..10_300).contains(&throttle), "{throttle}");
}

/// The error code and the throttle time of a topic's creation.
fn create(
    node: &mut TestNode,
    version: i16,
    name: &'static str,
    partitions: i32,
    replicas: i16,
) -> (i16, i32) {
    let mut request = creation_of(name);
    (
        request.topics[0].num_partitions,
        request.topics[0].replication_factor,
    ) = (partitions, replicas);
    let response = node.ask(version, &request);
    let response = response.read(m::CreateTopicsResponse::decode);
    (response.topics[0].error_code.0, response.throttle_time_ms)
}

#[test]
fn mutations_overdraw_the_bucket_and_are_refused_then() {
    let node = &mut start(&[]);
    set(node, "user=admin", MUTATIONS, 1.0);
    assert_eq!(create(node, 5, "invalid", 500, 3), (38, 0));
    assert_eq!(create(node, 7, "m1", 20, 1), (0, 0));
    node.advance(SECOND);
    assert_eq!(create(node, 7, "m2", 1, 1), (89, 8000));
    assert_eq!(create(node, 7, "m1", 1, 1), (36, 0));
    assert_eq!(node.delete_topic("t").0, 89);
    let topics = vec![with!(create_partitions_request::CreatePartitionsTopic {
        name: "t".into(),
        count: 3,
        assignments: None
    })];
    let grown = ask!(node, 3, CreatePartitionsRequest { topics, timeout_ms: 1000 } => CreatePartitionsResponse);
    assert_eq!((codes(&grown), grown.throttle_time_ms), (vec![89], 8000));
    metadata(node, "automatic");
    assert!(exists(node, "t") && !exists(node, "m2") && !exists(node, "automatic"));
    node.advance(8 * SECOND);
    assert_eq!(create(node, 5, "m3", 1, 1), (0, 1000));
    let topic_names = vec!["t".into()];
    let deleted = ask!(node, 4, DeleteTopicsRequest { topic_names, timeout_ms: 1000 } => DeleteTopicsResponse);
    assert_eq!((codes(&deleted), deleted.throttle_time_ms), (vec![0], 3000));
}

#[test]
fn a_forwarded_mutation_is_charged_to_the_client_in_the_envelope() {
    let node = &mut start(&[]);
    set(node, "user=alice", MUTATIONS, 1.0);
    alice_with(node, &["ALLOW CREATE TOPIC *"]);
    log_in(node, "admin");
    node.use_controller_listener(true);
    let mut request = creation_of("m1");
    request.topics[0].num_partitions = 20;
    super::envelopes::forward(node, &[10, 0, 0, 1], false, 7, &request).expect("a response");
    node.use_controller_listener(false);
    assert_eq!(create(node, 7, "m2", 1, 1), (0, 0));
    log_in(node, "alice");
    assert_eq!(create(node, 7, "m3", 1, 1), (89, 9000));
}

fn session() -> Session {
    let address = "127.0.0.1:1".parse().expect("an address");
    Session::new(ConnectionFacts {
        id: 99,
        listener: "PLAINTEXT".into(),
        is_controller: false,
        local: address,
        peer: address,
        client_id: OnceLock::new(),
        broker: std::sync::Arc::default(),
    })
}

/// Passes copies of a request to the node together, which take `took`. Returns how many were handled, and for how many
/// milliseconds the connection is muted.
fn serve(
    node: &TestNode,
    session: &Session,
    (copies, took): (u64, Duration),
    version: i16,
    request: &impl Request,
) -> (usize, u128) {
    let frame = encode_request(version, &m::RequestHeader::default(), request).expect("a request");
    let (frame, now, mut replies) = (frame.to_vec().expect("bytes"), node.now(), Vec::new());
    let requests = (0..copies).map(|number| (RequestToken(1000 + number), &frame[4..]));
    node.node().handle_each(
        now,
        session.caller(),
        requests,
        &mut Vec::new(),
        &mut replies,
        &mut |_, _| {},
    );
    let until = node.node().throttle(session, now.mono, || now.mono + took);
    (
        replies.len(),
        until.map_or(0, |until| until.since(now.mono).as_millis()),
    )
}

#[test]
fn pipelined_requests_without_responses_stop_at_the_quota() {
    let (node, session) = (&mut start(&[]), &session());
    let batches = batch_of(node, 4000);
    let request = produce_request(0, "t", &batches);
    assert_eq!(serve(node, session, (9, SECOND), 12, &request), (9, 0));
    set(node, "user", PRODUCE, 1000.0);
    let (handled, muted) = serve(node, session, (9, SECOND), 12, &request);
    assert!(
        handled == 3 && (2000..2500).contains(&muted),
        "{handled}, {muted}"
    );
}

#[test]
fn request_time_is_throttled_for_a_sample_at_most() {
    let (node, session) = (&mut start(&[]), &session());
    set(node, "user=ANONYMOUS", "request_percentage", 1.0);
    let request = m::MetadataRequest::default();
    for (took_ms, muted) in [(100, 0), (5, 0), (500, 500), (0, 1000)] {
        let took = Duration::from_millis(took_ms);
        assert_eq!(serve(node, session, (1, took), 12, &request), (1, muted));
    }
    let of_node = m::WriteTxnMarkersRequest::default();
    assert_eq!(
        serve(node, &self::session(), (1, SECOND), 1, &of_node),
        (1, 0)
    );
}

#[test]
fn an_address_above_its_rate_is_refused() {
    let node = &mut start(&[]);
    set(node, "ip", "connection_creation_rate", 1.0);
    set(node, "ip=10.0.0.1", "connection_creation_rate", 2.0);
    let refusals = |node: &TestNode, listener, address: &str| -> Vec<u128> {
        let address: IpAddr = address.parse().expect("an address");
        let connect = |_| {
            node.node()
                .refuse_connection(node.now().mono, listener, address)
        };
        (0..22)
            .filter_map(connect)
            .map(|hold| hold.as_millis())
            .collect()
    };
    assert_eq!(refusals(node, "PLAINTEXT", "::ffff:10.0.0.1"), [500; 2]);
    assert_eq!(refusals(node, "PLAINTEXT", "10.0.0.2"), [1000; 12]);
    assert_eq!(refusals(node, "CONTROLLER", "10.0.0.2"), [0; 0]);
    node.advance(11 * SECOND);
    assert_eq!(refusals(node, "PLAINTEXT", "10.0.0.1"), [500; 2]);
}

#[test]
fn listeners_pause_at_their_own_rate_and_that_of_the_broker() {
    let node = &mut start(&[("max.connection.creation.rate", "2")]);
    let last_pause = |node: &TestNode, count, is_for_clients| {
        let connect = |_| {
            node.node()
                .delay_connection(node.now().mono, "PLAINTEXT", is_for_clients)
        };
        (0..count)
            .map(connect)
            .max()
            .expect("a connection")
            .as_millis()
    };
    assert_eq!(last_pause(node, 21, true), 500);
    assert_eq!(last_pause(node, 50, false), 0);
    let key = "listener.name.plaintext.max.connection.creation.rate";
    assert!(node.configure((4, ""), key, "4").is_none());
    assert_eq!(last_pause(node, 41, false), 250);
    assert_eq!(last_pause(node, 50, false), 1000);
}

#[test]
fn only_a_broker_is_exempt_under_the_names_of_its_own_clients() {
    let node = &mut start(&[]);
    set(node, "user", PRODUCE, 1000.0);
    set(node, "user", FETCH, 1000.0);
    for name in [
        "broker-1-messenger",
        "broker-1-remote-log-manager",
        "ottla-schema-registry",
        "ottla-backup",
    ] {
        node.set_client_id(name);
        log_in(node, "admin");
        assert_eq!(
            [
                produce(node, 50_000),
                fetch(node, &fetch_request("t", 0, 0)).1
            ],
            [0, 0]
        );
        log_in(node, "alice");
        assert!(produce(node, 50_000) > 0);
    }
}

//! A broker whose clients use up its connections or its response memory.
#![allow(clippy::unwrap_used, reason = "a test fails by panicking")]

use std::{
    io::{Read as _, Write as _},
    net::TcpStream,
    sync::Arc,
    time::Duration,
};

use ottla_broker::{Broker, Options};
use ottla_config::Sources;
use ottla_protocol::{
    ApiKey, Request, encode_request,
    messages::{
        ApiVersionsRequest, CreateTopicsRequest, FetchResponse, RequestHeader,
        create_topics_request::CreatableTopic,
    },
    parse_response,
};
use ottla_testkit::{batch, fetch_request, produce_request, records_of};
use ottla_types::WallMs;
use tempfile::TempDir;

fn start(setting: (&str, &str)) -> (TempDir, Broker) {
    let home = tempfile::tempdir().unwrap();
    let settings = [
        (
            "listeners",
            "CLIENTS://127.0.0.1:0,BROKERS://127.0.0.1:0,CONTROLLER://127.0.0.1:0",
        ),
        (
            "listener.security.protocol.map",
            "CLIENTS:PLAINTEXT,BROKERS:PLAINTEXT,CONTROLLER:PLAINTEXT",
        ),
        ("inter.broker.listener.name", "BROKERS"),
        setting,
    ];
    let sources = Sources {
        overrides: settings
            .map(|(key, value)| (key.to_owned(), value.to_owned()))
            .into(),
        default_log_dir: home.path().display().to_string(),
        ..Sources::default()
    };
    let options = Options {
        config: sources.load().unwrap().config,
        cluster_id: None,
        loggers: Arc::default(),
    };
    (home, Broker::start(options).unwrap())
}

/// A connection that has had a response.
fn connect(broker: &Broker, listener: &str) -> TcpStream {
    let (_, address) = broker
        .addresses()
        .iter()
        .find(|(name, _)| name == listener)
        .unwrap();
    let mut stream = TcpStream::connect(address).unwrap();
    stream
        .set_read_timeout(Some(Duration::from_secs(30)))
        .unwrap();
    call(&mut stream, 0, &ApiVersionsRequest::default());
    stream
}

/// Sends a request, and reads only the length of its response.
fn begin_call(stream: &mut TcpStream, version: i16, request: &impl Request) -> usize {
    let frame = encode_request(version, &RequestHeader::default(), request).unwrap();
    stream.write_all(&frame.to_vec().unwrap()).unwrap();
    let mut length = [0; 4];
    stream.read_exact(&mut length).unwrap();
    u32::from_be_bytes(length).try_into().unwrap()
}

fn read(stream: &mut TcpStream, length: usize) -> Vec<u8> {
    let mut frame = vec![0; length];
    stream.read_exact(&mut frame).unwrap();
    frame
}

fn call(stream: &mut TcpStream, version: i16, request: &impl Request) {
    let length = begin_call(stream, version, request);
    read(stream, length);
}

#[test]
fn clients_do_not_lock_out_other_nodes() {
    let (_home, broker) = start(("max.connections", "1"));
    let mut client = connect(&broker, "CLIENTS");
    let _voter = connect(&broker, "CONTROLLER");
    call(&mut client, 0, &ApiVersionsRequest::default());
    let _follower = connect(&broker, "BROKERS");
    assert_eq!(client.read(&mut [0]).unwrap(), 0);
    broker.stop().unwrap();
}

#[test]
fn slow_consumers_are_served_from_files_within_the_bound() {
    const PARTITIONS: i32 = 40;
    let (_home, broker) = start(("ottla.queued.max.response.bytes", "10000000"));
    let mut producer = connect(&broker, "CLIENTS");
    let topic = CreatableTopic {
        name: "t".into(),
        num_partitions: PARTITIONS,
        replication_factor: 1,
        ..CreatableTopic::default()
    };
    let create = CreateTopicsRequest {
        topics: vec![topic],
        timeout_ms: 30_000,
        ..CreateTopicsRequest::default()
    };
    call(&mut producer, 7, &create);
    let value = "x".repeat(100_000);
    let batches: Vec<_> = (0..PARTITIONS)
        .map(|index| (index, batch(WallMs(1), &[&value], None)))
        .collect();
    call(&mut producer, 12, &produce_request(1, "t", &batches));

    let mut fetch = fetch_request("t", 0, 0);
    fetch.max_bytes = i32::MAX;
    fetch
        .topics
        .extend((1..PARTITIONS).flat_map(|index| fetch_request("t", index, 0).topics));
    // Copies would exceed the bound, and the first consumers would be disconnected.
    let consumers = [(); 12].map(|()| {
        let mut consumer = connect(&broker, "CLIENTS");
        (begin_call(&mut consumer, 12, &fetch), consumer)
    });
    for (length, mut consumer) in consumers {
        let frame = read(&mut consumer, length);
        let (_, mut body) = parse_response(ApiKey::FETCH, 12, &frame).unwrap();
        let response = FetchResponse::decode(&mut body, 12).unwrap();
        let records = response.responses[0].partitions.iter().flat_map(records_of);
        assert_eq!(
            records.filter(|(_, it)| *it == value).count(),
            batches.len()
        );
    }
    broker.stop().unwrap();
}

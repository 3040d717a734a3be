//! A broker at its limits of connections, file descriptors, response memory and background writes.
#![allow(clippy::unwrap_used, reason = "a test fails by panicking")]

mod leaks;

use std::{
    io::{Read as _, Write as _},
    net::{SocketAddr, TcpStream},
    ops::Range,
    process::Command,
    sync::Arc,
    time::Duration,
};

use ottla_broker::{AdminDefaults, Broker, Options};
use ottla_config::Sources;
use ottla_protocol::{
    ApiKey, Request, encode_request,
    messages::{
        ApiVersionsRequest, CreateTopicsRequest, FetchResponse, ProduceResponse, RequestHeader,
        create_topics_request::CreatableTopic,
    },
    parse_response,
};
use ottla_storage::{
    broker::OpenFiles,
    fs::{Call, OsFileSystem, StallingFileSystem},
};
use ottla_test_wait as wait;
use ottla_testkit::{batch, fetch_request, produce_request, records_of};
use ottla_types::{ErrorCode, WallMs};
use rustix::{
    io::fcntl_dupfd_cloexec,
    process::{Resource, Rlimit, getrlimit, setrlimit},
};
use socket2::{Domain, Socket, Type};
use tempfile::TempDir;

fn start(setting: (&str, &str)) -> (TempDir, Broker) {
    let home = tempfile::tempdir().unwrap();
    let broker = Broker::start(options(&home, &[setting])).unwrap();
    (home, broker)
}

fn options(home: &TempDir, settings: &[(&str, &str)]) -> Options {
    let listeners = [
        (
            "listeners",
            "CLIENTS://127.0.0.1:0,BROKERS://127.0.0.1:0,CONTROLLER://127.0.0.1:0",
        ),
        (
            "listener.security.protocol.map",
            "CLIENTS:PLAINTEXT,BROKERS:PLAINTEXT,CONTROLLER:PLAINTEXT",
        ),
        ("inter.broker.listener.name", "BROKERS"),
    ];
    let sources = Sources {
        overrides: listeners
            .iter()
            .chain(settings)
            .map(|&(key, value)| (key.to_owned(), value.to_owned()))
            .collect(),
        default_log_dir: home.path().display().to_string(),
        ..Sources::default()
    };
    Options {
        config: sources.load().unwrap().config,
        cluster_id: None,
        loggers: Arc::default(),
    }
}

fn address(broker: &Broker, listener: &str) -> SocketAddr {
    let (_, address) = broker
        .addresses()
        .iter()
        .find(|(name, _)| name == listener)
        .unwrap();
    *address
}

/// A connection that has had a response.
fn connect(broker: &Broker, listener: &str) -> TcpStream {
    first_call(TcpStream::connect(address(broker, listener)).unwrap())
}

fn first_call(mut stream: TcpStream) -> TcpStream {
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

fn create_topic(stream: &mut TcpStream, partitions: i32) {
    let topic = CreatableTopic {
        name: "t".into(),
        num_partitions: partitions,
        replication_factor: 1,
        ..CreatableTopic::default()
    };
    let create = CreateTopicsRequest {
        topics: vec![topic],
        timeout_ms: 30_000,
        ..CreateTopicsRequest::default()
    };
    call(stream, 7, &create);
}

#[test]
fn clients_do_not_lock_out_other_nodes() {
    let (_home, broker) = start(("max.connections", "1"));
    let mut client = connect(&broker, "CLIENTS");
    let _voter = connect(&broker, "CONTROLLER");
    call(&mut client, 0, &ApiVersionsRequest::default());
    let _follower = connect(&broker, "BROKERS");
    assert_eq!(client.read_to_end(&mut Vec::new()).unwrap(), 0);
    broker.stop().unwrap();
}

#[test]
fn slow_consumers_are_served_from_files_within_the_bound() {
    const PARTITIONS: i32 = 40;
    let (_home, broker) = start(("ottla.queued.max.response.bytes", "10000000"));
    let mut producer = connect(&broker, "CLIENTS");
    create_topic(&mut producer, PARTITIONS);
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

/// The limit of open files in [`within_few_descriptors`]. Logs and clients each get up to 384 and 336, but not both.
const DESCRIPTORS: u64 = 512;

#[test]
fn logs_and_connections_share_the_descriptors() {
    run_alone("within_few_descriptors");
}

#[test]
fn embedded_nodes_raise_the_default_limit_of_macos() {
    run_alone("twenty_nodes_from_a_limit_of_256");
}

#[test]
#[ignore = "embedded_nodes_raise_the_default_limit_of_macos runs it in a process of its own"]
fn twenty_nodes_from_a_limit_of_256() {
    let (current, maximum) = (Some(256), getrlimit(Resource::Nofile).maximum);
    setrlimit(Resource::Nofile, Rlimit { current, maximum }).unwrap();
    let _nodes = [(); 20].map(|()| Broker::builder().topic("t", 1).start().unwrap());
    assert!(getrlimit(Resource::Nofile).current > current);
}

/// Runs an ignored test in a process of its own, since limits, threads and descriptors belong to a whole process.
fn run_alone(test: &str) {
    let mut child = Command::new(std::env::current_exe().unwrap());
    let output = child.args(["--ignored", "--exact", test]).output().unwrap();
    let text = String::from_utf8_lossy(&output.stdout);
    assert!(
        text.contains("ok. 1 passed"),
        "{text}{}",
        String::from_utf8_lossy(&output.stderr)
    );
}

/// Unconnected sockets whose descriptors are above the limit, so that they take none from the broker. Sets the limit.
fn sockets_above_the_limit(count: usize) -> Vec<Socket> {
    let maximum = getrlimit(Resource::Nofile).maximum;
    let current = Some(2 * DESCRIPTORS);
    setrlimit(Resource::Nofile, Rlimit { current, maximum }).unwrap();
    let socket = |_| {
        let low = Socket::new(Domain::IPV4, Type::STREAM, None).unwrap();
        Socket::from(fcntl_dupfd_cloexec(low, DESCRIPTORS.try_into().unwrap()).unwrap())
    };
    let sockets = (0..count).map(socket).collect();
    let (current, maximum) = (Some(DESCRIPTORS), Some(DESCRIPTORS));
    setrlimit(Resource::Nofile, Rlimit { current, maximum }).unwrap();
    sockets
}

/// Appends to partitions of the topic `t` without a sync.
fn append(producer: &mut TcpStream, partitions: Range<i32>) {
    let batches = partitions.map(|index| (index, batch(WallMs(1), &["value"], None)));
    let batches: Vec<_> = batches.collect();
    let request = produce_request(1, "t", &batches);
    let length = begin_call(producer, 12, &request);
    let frame = read(producer, length);
    let (_, mut body) = parse_response(ApiKey::PRODUCE, 12, &frame).unwrap();
    let response = ProduceResponse::decode(&mut body, 12).unwrap();
    for partition in &response.responses[0].partition_responses {
        assert_eq!(partition.error_code, ErrorCode::NONE);
    }
}

#[test]
#[ignore = "logs_and_connections_share_the_descriptors runs it in a process of its own"]
fn within_few_descriptors() {
    const PARTITIONS: i32 = 360;
    let mut sockets = sockets_above_the_limit(320).into_iter();
    let home = tempfile::tempdir().unwrap();
    let (a, b) = (home.path().join("a"), home.path().join("b"));
    let log_dirs = format!("{},{}", a.display(), b.display());
    let metadata = home.path().join("metadata").display().to_string();
    let settings = [("log.dirs", &*log_dirs), ("metadata.log.dir", &*metadata)];
    let disk = StallingFileSystem::new(Arc::new(OsFileSystem));
    let broker = Broker::start_with(
        Arc::new(disk.clone()),
        options(&home, &settings),
        &AdminDefaults::default(),
        || false,
    )
    .unwrap();
    let mut connect = || {
        let socket = sockets.next().unwrap();
        socket.connect(&address(&broker, "CLIENTS").into()).unwrap();
        first_call(socket.into())
    };
    let files = OpenFiles::of_process();

    let mut producer = connect();
    create_topic(&mut producer, PARTITIONS);
    append(&mut producer, 0..PARTITIONS);
    assert!(
        files.count() >= 360 && files.evictions().unsynced == 0,
        "{files:?}"
    );

    // These connections need most descriptors of the working disk.
    let stall = disk.stall(Call::Sync, a);
    let mut clients: Vec<_> = (0..200).map(|_| connect()).collect();
    stall.wait_for_a_call();
    stall.end();

    clients.extend((0..119).map(|_| connect()));
    append(&mut producer, 0..PARTITIONS);
    assert_eq!(files.limit(), 96);
    drop((clients, producer));
    let _stopped = broker.stop().unwrap();
    assert_eq!(files.limit(), 384);
}

#[test]
fn the_index_entries_of_many_partitions_reach_their_files() {
    const PARTITIONS: i32 = 120;
    let (home, broker) = start(("log.index.interval.bytes", "0"));
    let mut producer = connect(&broker, "CLIENTS");
    create_topic(&mut producer, PARTITIONS);
    // The first batch of a segment gets no entry.
    append(&mut producer, 0..PARTITIONS);
    append(&mut producer, 0..PARTITIONS);
    for partition in 0..PARTITIONS {
        let index = home.path().join(format!("t-{partition}/{:020}.index", 0));
        wait::until("the file is written", || {
            index.metadata().is_ok_and(|it| it.len() > 0)
        });
    }
    broker.stop().unwrap();
}

#[test]
fn a_checkpoint_advances_only_the_recovery_points_of_large_logs() {
    let home = tempfile::tempdir().unwrap();
    let never = i32::MAX.to_string();
    let settings = [
        ("log.flush.offset.checkpoint.interval.ms", "100"),
        ("log.flush.start.offset.checkpoint.interval.ms", &*never),
        ("replica.high.watermark.checkpoint.interval.ms", &*never),
    ];
    let broker = Broker::start(options(&home, &settings)).unwrap();
    let mut producer = connect(&broker, "CLIENTS");
    create_topic(&mut producer, 2);
    append(&mut producer, 0..2);
    // A little more than is left to recovery.
    let large = [(0, batch(WallMs(1), &[&"x".repeat(1_000_000)], None))];
    let request = produce_request(1, "t", &large);
    (0..135).for_each(|_| call(&mut producer, 12, &request));
    let file = home.path().join("recovery-point-offset-checkpoint");
    wait::until("the file is written", || {
        std::fs::read_to_string(&file).is_ok_and(|it| it.ends_with("t 0 136\nt 1 0\n"))
    });
    broker.stop().unwrap();
}

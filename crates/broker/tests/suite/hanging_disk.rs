//! A broker with a log directory on a hanging disk: only connections that use this directory wait.

mod coordinators;
mod followers;

use std::{
    io::{Read as _, Write as _},
    net::{SocketAddr, TcpStream},
    path::{Path, PathBuf},
    sync::Arc,
    thread,
    time::Duration,
};

use ottla_broker::{AdminDefaults, Broker, Options};
use ottla_config::Sources;
use ottla_protocol::{
    Request, encode_request,
    messages::{
        CreateTopicsRequest, CreateTopicsResponse, DeleteTopicsRequest, DeleteTopicsResponse,
        FetchRequest, FetchResponse, ProduceResponse, RequestHeader, ResponseHeader,
        create_topics_request::CreatableTopic,
    },
};
use ottla_storage::fs::{Call, OsFileSystem, StallingFileSystem};
use ottla_testkit::{batch, fetch_request, produce_request, records_of};
use ottla_types::{ErrorCode, WallMs};
use ottla_wire::Reader;
use tempfile::TempDir;

/// Number of connections that use the hanging disk.
const HANGING: usize = 64;
/// Number of requests of each kind for the other disk in the meantime.
const REQUESTS: usize = 50;
/// A test fails if it waits this long for a response.
const READ_TIMEOUT: Duration = Duration::from_secs(30);
/// Number of partitions of the topic. About half of them are on each disk.
const PARTITIONS: i32 = 16;

/// A broker with the log directories `a` and `b`, and a separate one for the metadata log.
struct Node {
    disk: StallingFileSystem,
    broker: Broker,
}

impl Node {
    fn start(home: &Path) -> Self {
        Self::start_on(StallingFileSystem::new(Arc::new(OsFileSystem)), home)
    }

    fn start_on(disk: StallingFileSystem, home: &Path) -> Self {
        Self::start_with(disk, home, &[])
    }

    fn start_with(disk: StallingFileSystem, home: &Path, more: &[(&'static str, &str)]) -> Self {
        Self::start_in(disk, home, None, more)
    }

    fn start_in(
        disk: StallingFileSystem,
        home: &Path,
        cluster_id: Option<String>,
        more: &[(&'static str, &str)],
    ) -> Self {
        let path = |name: &str| home.join(name).display().to_string();
        let settings = [
            ("log.dirs", format!("{},{}", path("a"), path("b"))),
            ("metadata.log.dir", path("metadata")),
            (
                "listeners",
                "PLAINTEXT://127.0.0.1:0,CONTROLLER://127.0.0.1:0".to_owned(),
            ),
            (
                "advertised.listeners",
                "PLAINTEXT://127.0.0.1:0,CONTROLLER://127.0.0.1:0".to_owned(),
            ),
            (
                "controller.quorum.bootstrap.servers",
                "localhost:0".to_owned(),
            ),
        ];
        let more = more.iter().map(|(key, value)| (*key, (*value).to_owned()));
        let settings = settings.into_iter().chain(more);
        let sources = Sources {
            overrides: settings
                .map(|(key, value)| (key.to_owned(), value))
                .collect(),
            default_log_dir: path("unused"),
            ..Sources::default()
        };
        let options = Options {
            config: sources.load().unwrap().config,
            cluster_id,
            loggers: Arc::default(),
        };
        let broker = Broker::start_with(
            Arc::new(disk.clone()),
            options,
            &AdminDefaults::default(),
            || false,
        )
        .unwrap();
        Self { disk, broker }
    }

    fn connect(&self) -> Client {
        let plaintext = |(name, _): &&(String, SocketAddr)| name == "PLAINTEXT";
        let (_, address) = self.broker.addresses().iter().find(plaintext).unwrap();
        let stream = TcpStream::connect(address).unwrap();
        stream.set_read_timeout(Some(READ_TIMEOUT)).unwrap();
        Client(stream)
    }
}

/// A blocking connection.
struct Client(TcpStream);

impl Client {
    fn put<R: Request>(&mut self, version: i16, request: &R) {
        let frame = encode_request(version, &RequestHeader::default(), request).unwrap();
        self.0.write_all(&frame.to_vec().unwrap()).unwrap();
    }

    /// Reads the next response, without its length prefix.
    fn take(&mut self) -> Vec<u8> {
        let mut length = [0; 4];
        self.0.read_exact(&mut length).unwrap();
        let mut frame = vec![0; u32::from_be_bytes(length).try_into().unwrap()];
        self.0.read_exact(&mut frame).unwrap();
        frame
    }

    fn create(&mut self, topic: &'static str, partitions: i32) {
        let request = CreateTopicsRequest {
            topics: vec![CreatableTopic {
                name: topic.into(),
                num_partitions: partitions,
                replication_factor: -1,
                ..CreatableTopic::default()
            }],
            timeout_ms: 30_000,
            ..CreateTopicsRequest::default()
        };
        self.put(7, &request);
        let frame = self.take();
        let response = CreateTopicsResponse::decode(&mut body(&frame), 7).unwrap();
        assert_eq!(response.topics[0].error_code, ErrorCode::NONE);
    }

    fn delete(&mut self, topic: &'static str) {
        let request = DeleteTopicsRequest {
            topic_names: vec![topic.into()],
            timeout_ms: 30_000,
            ..DeleteTopicsRequest::default()
        };
        self.put(5, &request);
        let frame = self.take();
        let response = DeleteTopicsResponse::decode(&mut body(&frame), 5).unwrap();
        assert_eq!(response.responses[0].error_code, ErrorCode::NONE);
    }

    /// Produces to a partition, and repeats that until the broker serves the partition.
    fn produce_when_served(&mut self, topic: &'static str, partition: i32) {
        loop {
            let batches = [(partition, batch(WallMs(1), &["value"], None))];
            self.put(12, &produce_request(-1, topic, &batches));
            match self.produced_or_refused() {
                Ok(_) => return,
                Err(ErrorCode::NOT_LEADER_OR_FOLLOWER) => {}
                Err(other) => panic!("{topic}-{partition}: {other}"),
            }
        }
    }

    fn put_produce(&mut self, acks: i16, partition: i32, value: &str) {
        let batches = [(partition, batch(WallMs(1), &[value], None))];
        self.put(12, &produce_request(acks, "orders", &batches));
    }

    /// Reads the response to a Produce request. Returns the offset of the record.
    fn produced(&mut self) -> i64 {
        self.produced_or_refused().unwrap()
    }

    fn produced_or_refused(&mut self) -> Result<i64, ErrorCode> {
        let frame = self.take();
        let response = ProduceResponse::decode(&mut body(&frame), 12).unwrap();
        let partition = &response.responses[0].partition_responses[0];
        match partition.error_code {
            ErrorCode::NONE => Ok(partition.base_offset),
            refused => Err(refused),
        }
    }

    fn put_fetch(&mut self, partition: i32, offset: i64) {
        let request = FetchRequest {
            max_wait_ms: 30_000,
            ..fetch_request("orders", partition, offset)
        };
        self.put(12, &request);
    }

    /// Reads the response to a Fetch request. Returns the first value.
    fn fetched(&mut self) -> String {
        let frame = self.take();
        let response = FetchResponse::decode(&mut body(&frame), 12).unwrap();
        let partition = &response.responses[0].partitions[0];
        assert_eq!(partition.error_code, ErrorCode::NONE);
        records_of(partition)[0].1.clone()
    }

    /// Produces to a partition and reads the record back.
    fn use_partition(&mut self, acks: i16, partition: i32) {
        self.put_produce(acks, partition, "value");
        let offset = self.produced();
        self.put_fetch(partition, offset);
        assert_eq!(self.fetched(), "value");
    }
}

/// The body of a response.
fn body(frame: &[u8]) -> Reader<'_> {
    let mut reader = Reader::new(frame);
    ResponseHeader::decode(&mut reader, 1).unwrap();
    reader
}

/// The partitions of the topic in a log directory.
fn partitions_in(directory: &Path) -> Vec<i32> {
    let all = 0..PARTITIONS;
    all.filter(|index| directory.join(format!("orders-{index}")).exists())
        .collect()
}

/// A broker with a topic, and the log directory whose disk will hang.
fn node(home: &TempDir) -> (Node, PathBuf) {
    let node = Node::start(home.path());
    node.connect().create("orders", PARTITIONS);
    (node, home.path().join("a"))
}

/// Writes a record into every partition.
fn produce_to_all(node: &Node) {
    let mut client = node.connect();
    for partition in 0..PARTITIONS {
        client.put_produce(-1, partition, "first");
        client.produced();
    }
}

/// Produces to and fetches from the partitions on the working disk, on new connections.
fn use_other_disk(node: &Node, home: &TempDir) {
    let quick = partitions_in(&home.path().join("b"));
    for partition in quick.iter().cycle().take(REQUESTS) {
        let mut client = node.connect();
        client.use_partition(-1, *partition);
        client.use_partition(1, *partition);
    }
}

/// Sends requests for the hanging disk with `put` on many connections, and checks that the other disk is served. Then
/// the disk works again, and `take` reads the responses.
fn check_other_disk(
    home: &TempDir,
    node: Node,
    call: Call,
    put: impl Fn(&mut Client, i32),
    take: impl Fn(&mut Client),
) {
    let hanging = home.path().join("a");
    let stall = node.disk.stall(call, &hanging);
    let mut waiting: Vec<Client> = (0..HANGING).map(|_| node.connect()).collect();
    let slow = partitions_in(&hanging);
    for (client, partition) in waiting.iter_mut().zip(slow.iter().cycle()) {
        put(client, *partition);
    }
    stall.wait_for_a_call();
    use_other_disk(&node, home);
    stall.end();
    waiting.iter_mut().for_each(take);
    node.broker.stop().unwrap();
}

#[test]
fn a_disk_whose_writes_hang_delays_no_other() {
    let home = TempDir::new().unwrap();
    let (node, _) = node(&home);
    produce_to_all(&node);
    let put = |client: &mut Client, partition| client.put_produce(1, partition, "late");
    check_other_disk(&home, node, Call::Write, put, |client| {
        client.produced();
    });
}

#[test]
fn a_disk_whose_syncs_hang_delays_no_other() {
    let home = TempDir::new().unwrap();
    let (node, _) = node(&home);
    produce_to_all(&node);
    let put = |client: &mut Client, partition| client.put_produce(-1, partition, "late");
    check_other_disk(&home, node, Call::Sync, put, |client| {
        client.produced();
    });
}

#[test]
fn a_disk_whose_reads_hang_delays_no_other() {
    let home = TempDir::new().unwrap();
    let (node, _) = node(&home);
    produce_to_all(&node);
    let put = |client: &mut Client, partition| client.put_fetch(partition, 0);
    check_other_disk(&home, node, Call::Read, put, |client| {
        assert_eq!(client.fetched(), "first");
    });
}

#[test]
fn a_disk_whose_files_cannot_be_opened_delays_no_other() {
    let home = TempDir::new().unwrap();
    // The file of a segment is opened with the first append.
    let (node, _) = node(&home);
    let put = |client: &mut Client, partition| client.put_produce(1, partition, "late");
    check_other_disk(&home, node, Call::Open, put, |client| {
        client.produced();
    });
}

#[test]
fn a_topic_is_deleted_while_the_disk_renames_nothing() {
    let home = TempDir::new().unwrap();
    let (node, hanging) = node(&home);
    let mut client = node.connect();
    client.create("doomed", PARTITIONS);
    let stall = node.disk.stall(Call::Rename, hanging);
    client.delete("doomed");
    stall.wait_for_a_call();
    use_other_disk(&node, &home);
    // The publisher thread does not wait for the disk either.
    client.delete("orders");
    stall.end();
    node.broker.stop().unwrap();
}

#[test]
fn a_request_that_spans_two_disks_keeps_only_its_producer_waiting() {
    for acks in [-1, 1] {
        let home = TempDir::new().unwrap();
        let (node, hanging) = node(&home);
        produce_to_all(&node);
        // The partitions of a request are appended to in the order of their index.
        let slow = partitions_in(&hanging).pop().unwrap();
        let quick = partitions_in(&home.path().join("b"))[0];
        assert!(quick < slow);
        let mut consumer = node.connect();
        consumer.put_fetch(quick, 1);

        let stall = node.disk.stall(Call::Write, &hanging);
        let mut producer = node.connect();
        let batches = [quick, slow].map(|index| (index, batch(WallMs(1), &["both"], None)));
        producer.put(12, &produce_request(acks, "orders", &batches));
        stall.wait_for_a_call();
        assert_eq!(consumer.fetched(), "both");
        node.connect().use_partition(-1, quick);
        stall.end();
        producer.produced();
        node.broker.stop().unwrap();
    }
}

#[test]
fn topics_are_created_while_a_disk_makes_no_logs() {
    for call in [Call::Open, Call::Read, Call::Write] {
        let home = TempDir::new().unwrap();
        let (node, hanging) = node(&home);
        let stall = node.disk.stall(call, hanging);
        let mut client = node.connect();
        client.create("late", PARTITIONS);
        stall.wait_for_a_call();
        // The responses for the next topics do not wait for the disk at all.
        client.create("later", PARTITIONS);
        client.create("deleted", PARTITIONS);
        client.delete("deleted");
        use_other_disk(&node, &home);
        stall.end();
        for partition in 0..PARTITIONS {
            client.produce_when_served("late", partition);
            client.produce_when_served("later", partition);
        }
        node.broker.stop().unwrap();
        let deleted = |index: &i32| home.path().join(format!("a/deleted-{index}")).exists();
        assert_eq!((0..PARTITIONS).filter(deleted).count(), 0);
    }
}

#[test]
fn a_stop_and_a_start_outlast_a_disk_that_hangs_for_a_while() {
    let home = TempDir::new().unwrap();
    let (node, hanging) = node(&home);
    produce_to_all(&node);
    let slow = partitions_in(&hanging);
    let mut client = node.connect();
    client.put_produce(1, slow[0], "last");
    client.produced();

    let stall = node.disk.stall(Call::Sync, &hanging);
    let stopping = thread::spawn(move || node.broker.stop());
    stall.wait_for_a_call();
    stall.end();
    stopping.join().unwrap().unwrap();

    let disk = StallingFileSystem::new(Arc::new(OsFileSystem));
    let stall = disk.stall(Call::Read, &hanging);
    let path = home.path().to_owned();
    let starting = thread::spawn(move || Node::start_on(disk, &path));
    stall.wait_for_a_call();
    stall.end();
    let node = starting.join().unwrap();
    let mut client = node.connect();
    for partition in 0..PARTITIONS {
        client.put_fetch(partition, 0);
        assert_eq!(client.fetched(), "first");
    }
    client.put_fetch(slow[0], 1);
    assert_eq!(client.fetched(), "last");
    node.broker.stop().unwrap();
}

#[test]
fn only_its_own_response_waits_for_a_topic_that_is_created_again() {
    let home = TempDir::new().unwrap();
    let (node, hanging) = node(&home);
    let (mut client, mut creator) = (node.connect(), node.connect());
    client.create("other", 1);
    let stall = node.disk.stall(Call::Rename, hanging);
    client.delete("orders");
    let creating = thread::spawn(move || {
        creator.create("orders", PARTITIONS);
        for partition in 0..PARTITIONS {
            creator.use_partition(1, partition);
        }
    });
    // The topic is published without its logs, and so is the next change.
    loop {
        client.put_produce(1, 0, "early");
        if client.produced_or_refused() != Err(ErrorCode::UNKNOWN_TOPIC_OR_PARTITION) {
            break;
        }
    }
    client.delete("other");
    stall.end();
    creating.join().unwrap();
    node.broker.stop().unwrap();
}

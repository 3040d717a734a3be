//! A server whose disk is full: it refuses writes, lets read, goes on when there is space, and starts at
//! zero free bytes. Apache Kafka ends in each of these.
//!
//! The disk is a small tmpfs in a mount namespace of its own. Where that cannot be created, the
//! tests say that they were skipped.

use std::{
    io::{Read as _, Write as _},
    net::TcpStream,
    sync::mpsc::{RecvTimeoutError, channel},
    thread,
    time::Duration,
};

use ottla_protocol::{
    Records, Request, encode_request,
    messages::{
        CreateTopicsRequest, CreateTopicsResponse, DescribeLogDirsRequest, DescribeLogDirsResponse,
        FetchRequest, FetchResponse, ProduceRequest, ProduceResponse, RequestHeader,
        create_topics_request::{CreatableTopic, CreatableTopicConfig},
        fetch_request::{FetchPartition, FetchTopic},
        produce_request::{PartitionProduceData, TopicProduceData},
    },
};
use ottla_records::{BatchBuilder, Decompressor, RecordDraft, batches};
use ottla_types::ErrorCode;
use ottla_wire::Reader;
use rustix::process::Signal;

use crate::server::{Server, disk::Disk};

const TOPIC: &str = "t";
const OK: ErrorCode = ErrorCode::NONE;
const FULL: ErrorCode = ErrorCode::KAFKA_STORAGE_ERROR;
const PATIENCE: Duration = Duration::from_secs(60);
/// How often checkpoints are written.
const CHECKPOINTS: Duration = Duration::from_millis(100);

fn start(disk: &Disk) -> Server {
    let interval = CHECKPOINTS.as_millis();
    let setting = format!("log.flush.offset.checkpoint.interval.ms={interval}");
    // The records have an old timestamp, and would expire during a slow run.
    disk.start_server(&[&setting, "log.retention.ms=-1"])
}

struct Client(TcpStream);

impl Client {
    fn of(server: &Server) -> Self {
        let stream = TcpStream::connect(server.address()).unwrap();
        stream.set_read_timeout(Some(PATIENCE)).unwrap();
        Self(stream)
    }

    /// The body of the answer, of a version with tags in its header.
    fn call<R: Request>(&mut self, version: i16, body: &R) -> Vec<u8> {
        let header = RequestHeader {
            client_id: Some("test".into()),
            ..RequestHeader::default()
        };
        let frame = encode_request(version, &header, body).unwrap();
        self.0.write_all(&frame.to_vec().unwrap()).unwrap();
        let mut length = [0; 4];
        self.0.read_exact(&mut length).unwrap();
        let mut frame = vec![0; usize::try_from(i32::from_be_bytes(length)).unwrap()];
        self.0.read_exact(&mut frame).unwrap();
        frame.split_off(5)
    }

    fn create_topic(&mut self, name: &'static str) {
        let config = |name: &'static str, value: &'static str| CreatableTopicConfig {
            name: name.into(),
            value: Some(value.into()),
            ..CreatableTopicConfig::default()
        };
        let topic = CreatableTopic {
            name: name.into(),
            num_partitions: 1,
            replication_factor: 1,
            configs: vec![config("segment.bytes", "1048576")],
            ..CreatableTopic::default()
        };
        let request = CreateTopicsRequest {
            topics: vec![topic],
            timeout_ms: 60_000,
            ..CreateTopicsRequest::default()
        };
        let body = self.call(7, &request);
        let response = CreateTopicsResponse::decode(&mut Reader::new(&body), 7).unwrap();
        assert_eq!(response.topics[0].error_code, OK, "{response:?}");
    }

    /// Appends one record of some KiB.
    fn produce(&mut self) -> ErrorCode {
        self.produce_to(TOPIC)
    }

    fn produce_to(&mut self, topic: &'static str) -> ErrorCode {
        let value = vec![0x61; 50_000];
        let mut builder = BatchBuilder::new();
        builder.append(&RecordDraft {
            value: Some(&value),
            timestamp: 1_700_000_000_000,
            ..RecordDraft::default()
        });
        let bytes = builder.build().unwrap();
        let partition = PartitionProduceData {
            index: 0,
            records: Some(Records::View(&bytes)),
            ..PartitionProduceData::default()
        };
        let request = ProduceRequest {
            acks: -1,
            timeout_ms: 60_000,
            topic_data: vec![TopicProduceData {
                name: topic.into(),
                partition_data: vec![partition],
                ..TopicProduceData::default()
            }],
            ..ProduceRequest::default()
        };
        let body = self.call(12, &request);
        let response = ProduceResponse::decode(&mut Reader::new(&body), 12).unwrap();
        response.responses[0].partition_responses[0].error_code
    }

    /// How many records can be read, from the first to the last.
    fn count(&mut self) -> i64 {
        let mut next = 0;
        loop {
            let partition = FetchPartition {
                partition: 0,
                fetch_offset: next,
                partition_max_bytes: 1 << 20,
                ..FetchPartition::default()
            };
            let request = FetchRequest {
                max_bytes: 1 << 20,
                session_epoch: -1,
                topics: vec![FetchTopic {
                    topic: TOPIC.into(),
                    partitions: vec![partition],
                    ..FetchTopic::default()
                }],
                ..FetchRequest::default()
            };
            let body = self.call(12, &request);
            let response = FetchResponse::decode(&mut Reader::new(&body), 12).unwrap();
            let found = &response.responses[0].partitions[0];
            assert_eq!(found.error_code, OK);
            let bytes = found.records.as_ref().unwrap().to_vec().unwrap();
            if bytes.is_empty() {
                assert_eq!(next, found.high_watermark);
                return next;
            }
            for batch in batches(&bytes).map_while(Result::ok) {
                assert!(batch.check_crc().is_ok());
                for record in batch.records(&mut Decompressor::new()).unwrap() {
                    assert_eq!(record.unwrap().offset.0, next);
                    next += 1;
                }
            }
        }
    }

    /// Fills the disk until a record is refused for it, and returns how many were taken before: a flush
    /// that is under way may give a block back after the disk was filled.
    fn produce_until_full(&mut self, disk: &Disk) -> i64 {
        for taken in 0..100 {
            disk.fill();
            match self.produce() {
                OK => {}
                code => {
                    assert_eq!(code, FULL);
                    return taken;
                }
            }
        }
        panic!("a full disk takes everything");
    }

    /// Frees a little space and fills the disk again, until that happens between two checkpoints: a
    /// checkpoint equal to the previous one is not written.
    fn produce_until_checkpoints_fail(&mut self, disk: &Disk, server: &mut Server) -> i64 {
        let (sender, logged) = channel();
        thread::scope(|scope| {
            scope.spawn(move || sender.send(server.wait_for("The checkpoints cannot be written")));
            let mut taken = 0;
            loop {
                disk.make_room();
                assert_eq!(self.produce(), OK);
                disk.take(512 << 10);
                taken += 1 + self.produce_until_full(disk);
                // If the line never comes, the reading thread panics, and so does the scope.
                if logged.recv_timeout(CHECKPOINTS * 20) != Err(RecvTimeoutError::Timeout) {
                    return taken;
                }
            }
        })
    }

    /// Whether the log directory is said to be well, and its free bytes.
    fn log_dir(&mut self) -> (ErrorCode, i64) {
        let request = DescribeLogDirsRequest {
            topics: None,
            ..DescribeLogDirsRequest::default()
        };
        let body = self.call(4, &request);
        let response = DescribeLogDirsResponse::decode(&mut Reader::new(&body), 4).unwrap();
        (
            response.results[0].error_code,
            response.results[0].usable_bytes,
        )
    }
}

#[test]
fn a_full_disk_refuses_writes_and_nothing_else() {
    let Some(disk) = Disk::mount() else {
        return;
    };
    let mut server = start(&disk);
    let mut client = Client::of(&server);
    client.create_topic(TOPIC);

    disk.take(6 << 20);
    // Full in the middle of appends and rolls, of which there is one for every twenty records.
    let mut acknowledged = 0;
    while client.produce() == OK {
        acknowledged += 1;
    }
    assert!(acknowledged > 100, "{acknowledged}");
    for _ in 0..3 {
        acknowledged += client.produce_until_full(&disk);
    }
    assert_eq!(client.log_dir(), (OK, 0));
    assert_eq!(client.count(), acknowledged);

    // Full when checkpoints are written.
    acknowledged += client.produce_until_checkpoints_fail(&disk, &mut server);
    assert!(server.is_running());
    assert_eq!(client.count(), acknowledged);

    // A topic that comes now has no log until space returns.
    client.create_topic("late");
    assert_eq!(client.produce_to("late"), FULL);

    // Space returns, and goes again.
    disk.make_room();
    server.wait_for("No partition lacks space any more.");
    assert_eq!(client.produce_to("late"), OK);
    for _ in 0..3 {
        assert_eq!(client.produce(), OK);
        acknowledged += 1;
    }
    assert_eq!(client.count(), acknowledged);
    disk.take(512 << 10);
    acknowledged += client.produce_until_full(&disk);

    // A start at zero free bytes, after a crash.
    drop(server);
    let mut server = start(&disk);
    let mut client = Client::of(&server);
    assert_eq!(client.count(), acknowledged);
    acknowledged += client.produce_until_full(&disk);
    assert_eq!(client.log_dir(), (OK, 0));
    acknowledged += client.produce_until_checkpoints_fail(&disk, &mut server);
    assert!(server.is_running());
    disk.make_room();
    assert_eq!(client.produce(), OK);
    acknowledged += 1;
    assert_eq!(client.count(), acknowledged);

    server.terminate();
    let mut server = start(&disk);
    assert_eq!(Client::of(&server).count(), acknowledged);
    server.terminate();
}

#[test]
fn a_journal_that_has_no_room_is_missed_in_one_line() {
    let Some(disk) = Disk::mount() else {
        return;
    };
    let mut server = start(&disk);
    let mut client = Client::of(&server);
    client.create_topic(TOPIC);
    // The node tries to create the journal with every 64th sync.
    for _ in 0..200 {
        assert_eq!(client.produce(), OK);
    }
    server.signal(Signal::KILL);
    let (_, lines) = server.wait_for_exit();
    let missed = lines.iter().filter(|line| line.contains("journal"));
    assert_eq!(missed.count(), 1);
}

#[test]
fn logs_that_cannot_be_created_are_reported_in_one_line_with_the_cause() {
    let Some(disk) = Disk::mount() else {
        return;
    };
    let server = start(&disk);
    let mut client = Client::of(&server);
    disk.take(0);
    disk.fill();
    let request = CreateTopicsRequest {
        topics: vec![CreatableTopic {
            name: TOPIC.into(),
            num_partitions: 5,
            replication_factor: 1,
            ..CreatableTopic::default()
        }],
        timeout_ms: 60_000,
        ..CreateTopicsRequest::default()
    };
    client.call(4, &request);
    let line = server.wait_for("no log on this broker");
    assert!(
        line.contains("WARN There is no log on this broker for 5 partitions")
            && line.contains("No space left"),
        "{line}"
    );
}

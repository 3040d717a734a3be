//! Moving replicas between the log directories of a broker.

use std::{collections::BTreeMap, io::ErrorKind, path::Path, sync::Arc};

use ottla_config::BrokerConfig;
use ottla_metadata::{Bootstrap, MetadataVersion};
use ottla_node::MoveStep;
use ottla_protocol::messages::{
    AlterReplicaLogDirsRequest, AlterReplicaLogDirsResponse, DeleteRecordsRequest,
    DescribeLogDirsRequest, DescribeLogDirsResponse, ProduceResponse, UpdateFeaturesRequest,
    UpdateFeaturesResponse,
    alter_replica_log_dirs_request::{AlterReplicaLogDir, AlterReplicaLogDirTopic},
    delete_records_request::{DeleteRecordsPartition, DeleteRecordsTopic},
    update_features_request::FeatureUpdateKey,
};
use ottla_storage::{
    broker::snapshot,
    fs::{Crash, FileSystem as _, MemoryFileSystem},
};
use ottla_testkit::{Hold, TestNode, Volumes, batch, config, produce_request};
use ottla_types::{ErrorCode, PartitionIndex, Uuid, WallMs};

const OK: ErrorCode = ErrorCode::NONE;
const GONE: ErrorCode = ErrorCode::KAFKA_STORAGE_ERROR;
const UNKNOWN: ErrorCode = ErrorCode::UNKNOWN_TOPIC_OR_PARTITION;

fn two_disks() -> BrokerConfig {
    config(&[("log.dirs", "/a,/b"), ("metadata.log.dir", "/meta")])
}

fn start(disks: &Volumes) -> TestNode {
    TestNode::start(Arc::new(disks.clone()), two_disks()).expect("a start")
}

/// A node with a topic of one partition, which is in `/a`.
fn node() -> (Volumes, TestNode) {
    let disks = Volumes::new(&["/meta", "/a", "/b"]);
    let mut node = start(&disks);
    assert_eq!(
        node.create_topic("t", 1, &[("segment.bytes", "1048576")])
            .error_code,
        OK
    );
    assert_eq!(place_of(&mut node), ["/a"]);
    (disks, node)
}

fn alter(node: &mut TestNode, wishes: &[(&str, &str, i32)]) -> BTreeMap<(String, i32), ErrorCode> {
    let dir = |(path, topic, index): &(&str, &str, i32)| AlterReplicaLogDir {
        path: (*path).to_owned().into(),
        topics: vec![AlterReplicaLogDirTopic {
            name: (*topic).to_owned().into(),
            partitions: vec![*index],
            ..AlterReplicaLogDirTopic::default()
        }],
        ..AlterReplicaLogDir::default()
    };
    let request = AlterReplicaLogDirsRequest {
        dirs: wishes.iter().map(dir).collect(),
        ..AlterReplicaLogDirsRequest::default()
    };
    let response = node.ask(2, &request);
    let response = response.read(AlterReplicaLogDirsResponse::decode);
    let results = response.results.iter().flat_map(|topic| {
        let name = topic.topic_name.to_string();
        let partitions = topic.partitions.iter();
        partitions.map(move |p| ((name.clone(), p.partition_index), p.error_code))
    });
    results.collect()
}

fn move_to(node: &mut TestNode, path: &str) -> ErrorCode {
    alter(node, &[(path, "t", 0)])[&("t".to_owned(), 0)]
}

/// The replicas of `t-0` according to DescribeLogDirs: directory, size, lag, whether it is a future replica.
fn replicas(node: &mut TestNode) -> Vec<(String, i64, i64, bool)> {
    let request = DescribeLogDirsRequest {
        topics: None,
        ..DescribeLogDirsRequest::default()
    };
    let response = node.ask(4, &request);
    let response = response.read(DescribeLogDirsResponse::decode);
    let mut found = Vec::new();
    for result in &response.results {
        for topic in result.topics.iter().filter(|topic| topic.name == "t") {
            for p in topic.partitions.iter().filter(|p| p.partition_index == 0) {
                let dir = result.log_dir.to_string();
                found.push((dir, p.partition_size, p.offset_lag, p.is_future_key));
            }
        }
    }
    found
}

/// The log directory of the current replica of `t-0`.
fn place_of(node: &mut TestNode) -> Vec<String> {
    let current = replicas(node).into_iter().filter(|(.., is_copy)| !is_copy);
    current.map(|(dir, ..)| dir).collect()
}

fn assigned(node: &TestNode) -> Uuid {
    let image = node.node().image();
    let topic = image.topics().by_name("t").expect("a topic");
    let partition = topic.partition(PartitionIndex(0)).expect("a partition");
    partition.directory_of(node.node().node_id()).expect("ours")
}

fn id_of(node: &TestNode, path: &str) -> Uuid {
    let all = node.node().directories().all();
    let found = all.iter().find(|dir| dir.path() == Path::new(path));
    found.expect("a directory").id()
}

fn produce(node: &mut TestNode, value: &str) -> ErrorCode {
    let time = node.now().wall;
    node.produce("t", 0, batch(time, &[value], None)).error_code
}

fn values(node: &mut TestNode) -> Vec<String> {
    node.read_all("t", 0).1.into_values().collect()
}

fn names(disk: &MemoryFileSystem, path: &str) -> Vec<String> {
    let entries = disk.read_dir(Path::new(path)).expect("a list");
    let names = entries.into_iter().filter(|entry| entry.metadata.is_dir);
    names
        .map(|entry| entry.name.to_string_lossy().into_owned())
        .collect()
}

#[test]
fn a_partition_is_moved_while_it_is_served() {
    let (disks, mut node) = node();
    for value in ["a", "b", "c"] {
        assert_eq!(produce(&mut node, value), OK);
    }
    node.checkpoint().expect("a good disk");
    assert_eq!(move_to(&mut node, "/b"), OK);
    let size = replicas(&mut node)[0].1;
    assert_eq!(
        replicas(&mut node),
        [
            ("/a".to_owned(), size, 0, false),
            ("/b".to_owned(), 0, 3, true)
        ]
    );
    assert!(matches!(node.step_move(), Some(Ok(MoveStep::Copied(_)))));
    assert_eq!(
        replicas(&mut node),
        [
            ("/a".to_owned(), size, 0, false),
            ("/b".to_owned(), size, 0, true)
        ]
    );
    assert!(names(disks.disk("/b"), "/b")[0].ends_with("-future"));
    assert_eq!(
        produce(&mut node, "d"),
        OK,
        "a record between two steps of the move"
    );
    node.move_replicas();
    assert_eq!(place_of(&mut node), ["/b"]);
    assert_eq!(replicas(&mut node).len(), 1);
    assert_eq!(assigned(&node), id_of(&node, "/b"));
    assert_eq!(values(&mut node), ["a", "b", "c", "d"]);
    assert_eq!(produce(&mut node, "e"), OK);
    node.checkpoint().expect("a good disk");
    node.remove_deleted().expect("a good disk");
    assert_eq!(names(disks.disk("/a"), "/a"), Vec::<String>::new());
    assert_eq!(names(disks.disk("/b"), "/b"), ["t-0"]);

    // The partition does not use the old disk any more.
    disks.unplug("/a");
    assert_eq!(produce(&mut node, "f"), OK);
    drop(node);
    let mut node = start(&disks);
    assert_eq!(values(&mut node), ["a", "b", "c", "d", "e", "f"]);
}

#[test]
fn a_move_keeps_the_log_start_epochs_and_producers() {
    let (disks, mut node) = node();
    let mut sequence = node.init_producer();
    for value in ["a", "b", "c"] {
        let bytes = batch(node.now().wall, &[value], Some(sequence));
        assert_eq!(node.produce("t", 0, bytes).error_code, OK);
        sequence.next += 1;
    }
    assert_eq!(move_to(&mut node, "/b"), OK);
    node.step_move();
    let request = DeleteRecordsRequest {
        topics: vec![DeleteRecordsTopic {
            name: "t".into(),
            partitions: vec![DeleteRecordsPartition {
                partition_index: 0,
                offset: 2,
                ..DeleteRecordsPartition::default()
            }],
            ..DeleteRecordsTopic::default()
        }],
        timeout_ms: 1000,
        ..DeleteRecordsRequest::default()
    };
    node.ask(2, &request);
    let epochs = node.node().all_partitions()[0].log().epochs();
    node.move_replicas();
    assert_eq!(place_of(&mut node), ["/b"]);
    assert_eq!(values(&mut node), ["c"]);
    let moved = node.node().all_partitions();
    assert_eq!(moved[0].log().epochs().last(), epochs.last());
    // A repeated batch, then the next one.
    let mut last = sequence;
    last.next -= 1;
    let bytes = batch(node.now().wall, &["c"], Some(last));
    assert_eq!(node.produce("t", 0, bytes).base_offset, 2);
    let bytes = batch(node.now().wall, &["d"], Some(sequence));
    assert_eq!(node.produce("t", 0, bytes).error_code, OK);
    drop(node);
    let mut node = start(&disks.crash(Crash::LoseUnsynced));
    assert_eq!(values(&mut node), ["c", "d"]);
}

#[test]
fn producers_that_wait_for_a_sync_get_responses_when_the_copy_takes_over() {
    let (_, mut node) = node();
    assert_eq!(produce(&mut node, "a"), OK);
    assert_eq!(move_to(&mut node, "/b"), OK);
    node.hold(Hold::Syncs);
    let batches = [(0, batch(node.now().wall, &["b"], None))];
    let waiting = node.put(12, &produce_request(-1, "t", &batches));
    assert_eq!(node.parked(), 1);
    node.move_replicas();
    let response = node.response(waiting);
    let response = response.read(ProduceResponse::decode);
    assert_eq!(response.responses[0].partition_responses[0].error_code, OK);
    node.release(Hold::Syncs);
    assert_eq!(produce(&mut node, "c"), OK);
    assert_eq!(values(&mut node), ["a", "b", "c"]);
}

#[test]
fn invalid_moves_fail_with_the_errors_of_apache_kafka() {
    let (disks, mut node) = node();
    let long = "x".repeat(249);
    let refused = alter(
        &mut node,
        &[
            ("/c", "t", 0),
            ("/b", "missing", 3),
            ("/b", &long, 0),
            ("/a", "t", 1),
        ],
    );
    let expected = [
        (("missing".to_owned(), 3), UNKNOWN),
        (("t".to_owned(), 0), ErrorCode::LOG_DIR_NOT_FOUND),
        (("t".to_owned(), 1), UNKNOWN),
        ((long, 0), ErrorCode::INVALID_TOPIC_EXCEPTION),
    ];
    assert_eq!(refused, expected.into_iter().collect());
    // The partition is already in this directory.
    assert_eq!(move_to(&mut node, "/a"), OK);
    assert_eq!(replicas(&mut node).len(), 1);
    disks.disk("/b").fail_sync();
    assert_eq!(move_to(&mut node, "/b"), GONE);
    assert_eq!(move_to(&mut node, "/b"), GONE);
    assert_eq!(produce(&mut node, "a"), OK);
}

#[test]
fn a_new_partition_is_created_in_the_directory_that_was_requested_before() {
    let (_, mut node) = node();
    // Both partitions are requested in the same directory.
    let wishes = [("/b", "u", 0), ("/b", "u", 1)];
    let refused = alter(&mut node, &wishes);
    assert!(refused.values().all(|code| *code == UNKNOWN));
    node.create_topic("u", 2, &[]);
    let partitions = node.node().all_partitions();
    let b = id_of(&node, "/b");
    let there = partitions
        .iter()
        .filter(|p| p.topic() == "u" && p.directory() == b);
    assert_eq!(there.count(), 2);
}

#[test]
fn a_move_back_or_a_deletion_cancels_a_move() {
    let (disks, mut node) = node();
    assert_eq!(produce(&mut node, "a"), OK);
    assert_eq!(move_to(&mut node, "/b"), OK);
    node.step_move();
    assert_eq!(move_to(&mut node, "/a"), OK);
    assert_eq!(replicas(&mut node).len(), 1);
    assert!(node.step_move().is_none());
    assert!(names(disks.disk("/b"), "/b")[0].ends_with("-delete"));
    assert_eq!(values(&mut node), ["a"]);

    assert_eq!(move_to(&mut node, "/b"), OK);
    node.step_move();
    assert_eq!(node.delete_topic("t"), OK);
    assert!(node.step_move().is_none());
    node.remove_deleted().expect("a good disk");
    for path in ["/a", "/b"] {
        assert_eq!(names(disks.disk(path), path), Vec::<String>::new());
    }
    // A move of which the controller already knows.
    node.create_topic("t", 1, &[]);
    assert_eq!(produce(&mut node, "b"), OK);
    let from = place_of(&mut node).pop().expect("a place");
    let to = if from == "/a" { "/b" } else { "/a" };
    assert_eq!(move_to(&mut node, to), OK);
    while assigned(&node) != id_of(&node, to) {
        node.step_move().expect("a move").expect("a step");
    }
    assert_eq!(move_to(&mut node, &from), OK);
    assert_eq!(assigned(&node), id_of(&node, &from));
    assert_eq!(values(&mut node), ["b"]);
}

#[test]
fn a_move_goes_on_after_a_start() {
    for steps in 0..4 {
        for crash in [Crash::LoseUnsynced, Crash::KeepAll] {
            let (disks, mut node) = node();
            for value in ["a", "b"] {
                assert_eq!(produce(&mut node, value), OK);
            }
            assert_eq!(move_to(&mut node, "/b"), OK);
            for _ in 0..steps {
                if let Some(step) = node.step_move() {
                    step.expect("a step");
                }
            }
            assert_eq!(produce(&mut node, "c"), OK);
            drop(node);
            let disks = disks.crash(crash);
            let mut node = start(&disks);
            assert_eq!(values(&mut node), ["a", "b", "c"], "{steps} {crash:?}");
            assert_eq!(produce(&mut node, "d"), OK);
            node.move_replicas();
            assert_eq!(place_of(&mut node), ["/b"], "{steps} {crash:?}");
            assert_eq!(assigned(&node), id_of(&node, "/b"));
            assert_eq!(values(&mut node), ["a", "b", "c", "d"]);
        }
    }
}

#[test]
fn a_disk_failure_during_a_move_affects_only_its_own_replica() {
    // The disk of the destination fails.
    let (disks, mut node) = node();
    assert_eq!(produce(&mut node, "a"), OK);
    assert_eq!(move_to(&mut node, "/b"), OK);
    disks.unplug("/b");
    assert!(node.step_move().expect("a move").is_err());
    assert!(node.step_move().is_none());
    assert_eq!(produce(&mut node, "b"), OK);
    assert_eq!(values(&mut node), ["a", "b"]);
    assert_eq!(node.fatal(), None);
    drop(node);
    disks.plug("/b");
    let mut node = start(&disks);
    node.move_replicas();
    assert_eq!(place_of(&mut node), ["/b"]);
    assert_eq!(values(&mut node), ["a", "b"]);

    // The disk of the source fails.
    assert_eq!(move_to(&mut node, "/a"), OK);
    node.step_move();
    disks.unplug("/b");
    assert!(node.checkpoint().is_err());
    assert_eq!(produce(&mut node, "c"), GONE);
    let step = node.step_move();
    assert!(matches!(step, None | Some(Err(_))), "{step:?}");
    assert_eq!(produce(&mut node, "d"), GONE);
    drop(node);
    disks.plug("/b");
    let mut node = start(&disks);
    node.move_replicas();
    assert_eq!(place_of(&mut node), ["/a"]);
    assert_eq!(values(&mut node), ["a", "b"]);
}

#[test]
fn a_full_disk_makes_a_move_wait() {
    let (disks, mut node) = node();
    assert_eq!(produce(&mut node, "a"), OK);
    assert_eq!(move_to(&mut node, "/b"), OK);
    let disk = disks.disk("/b");
    disk.limit_space(Some(disk.space_used()));
    assert!(matches!(node.step_move(), Some(Ok(MoveStep::Waiting))));
    assert!(matches!(node.step_move(), Some(Ok(MoveStep::Waiting))));
    disk.limit_space(None);
    // The periodic task notices the free space.
    node.checkpoint().expect("healthy disks");
    node.move_replicas();
    assert_eq!(place_of(&mut node), ["/b"]);
    assert_eq!(values(&mut node), ["a"]);
}

#[test]
fn a_sync_that_fails_for_lack_of_space_ends_a_move_and_fails_the_destination() {
    let (disks, mut node) = node();
    assert_eq!(produce(&mut node, "a"), OK);
    assert_eq!(move_to(&mut node, "/b"), OK);
    assert!(matches!(node.step_move(), Some(Ok(MoveStep::Copied(_)))));
    // The next step begins with the sync of the copy.
    let disk = disks.disk("/b");
    disk.fail_at(disk.steps(), ErrorKind::StorageFull);
    let step = node.step_move();
    assert!(matches!(step, Some(Err(_))), "{step:?}");
    assert!(node.step_move().is_none());
    assert_eq!(move_to(&mut node, "/b"), GONE);
    assert_eq!(produce(&mut node, "b"), OK);
    assert_eq!(values(&mut node), ["a", "b"]);
}

#[test]
fn a_source_that_fails_for_lack_of_space_ends_a_move() {
    let (_, mut node) = node();
    assert_eq!(produce(&mut node, "a"), OK);
    assert_eq!(move_to(&mut node, "/b"), OK);
    let fault = ottla_storage::Fault::new("sync", "/a/t-0".as_ref(), ErrorKind::StorageFull.into());
    node.node().all_partitions()[0]
        .log()
        .take_out_of_service(&fault);
    let step = node.step_move();
    assert!(matches!(step, Some(Err(_))), "{step:?}");
    assert!(node.step_move().is_none());
}

#[test]
fn the_rate_of_moves_is_a_dynamic_setting_of_brokers() {
    const KEY: &str = "replica.alter.log.dirs.io.max.bytes.per.second";
    let (_, mut node) = node();
    let of = |node: &TestNode| node.node().config().logs.move_max_bytes_per_second;
    assert_eq!(of(&node), i64::MAX);
    for resource in ["", "1"] {
        let value = if resource.is_empty() { "1000" } else { "2000" };
        assert_eq!(node.configure((4, resource), KEY, value), OK);
        assert_eq!(of(&node).to_string(), value);
    }
}

/// The lag is measured against the end of the log, not against the high watermark.
#[test]
fn a_log_that_is_ahead_of_its_watermark_does_not_lag() {
    let (_, mut node) = node();
    node.hold(Hold::Syncs);
    let batches = [(0, batch(node.now().wall, &["one", "two"], None))];
    node.put(12, &produce_request(-1, "t", &batches));
    let replicas = replicas(&mut node);
    let [(_, size, lag, _)] = replicas.as_slice() else {
        panic!("{replicas:?}");
    };
    assert!(*size > 0);
    assert_eq!(*lag, 0);
}

fn cordon(node: &mut TestNode, value: &str) -> ErrorCode {
    node.configure((4, "1"), "cordoned.log.dirs", value)
}

/// The cordoned directories according to DescribeLogDirs.
fn cordoned(node: &mut TestNode) -> Vec<String> {
    let request = DescribeLogDirsRequest::default();
    let response = node.ask(5, &request);
    let response = response.read(DescribeLogDirsResponse::decode);
    let cordoned = response.results.iter().filter(|dir| dir.is_cordoned);
    cordoned.map(|dir| dir.log_dir.to_string()).collect()
}

#[test]
fn a_cordoned_directory_gets_no_new_replicas() {
    let (_, mut node) = node();
    assert_eq!(cordon(&mut node, "/b"), OK);
    assert_eq!(cordoned(&mut node), ["/b"]);
    assert_eq!(
        move_to(&mut node, "/b"),
        ErrorCode::INVALID_REPLICA_ASSIGNMENT
    );
    assert_eq!(move_to(&mut node, "/a"), OK);
    let at = |node: &TestNode| {
        let all = node.node().directories().all().iter();
        let dir = all.map(|dir| (dir.id(), dir.path().to_owned()));
        let paths: BTreeMap<_, _> = dir.collect();
        let mut found: Vec<_> = node
            .node()
            .all_partitions()
            .iter()
            .map(|partition| {
                let path = paths[&partition.directory()].display().to_string();
                (partition.topic().to_owned(), path)
            })
            .collect();
        found.sort();
        found
    };
    let place = |topic: &str, path: &str| (topic.to_owned(), path.to_owned());
    assert_eq!(node.create_topic("u", 2, &[]).error_code, OK);
    let all_in_a = [place("t", "/a"), place("u", "/a"), place("u", "/a")];
    assert_eq!(at(&node), all_in_a);

    assert_eq!(cordon(&mut node, "*"), OK);
    assert_eq!(cordoned(&mut node), ["/a", "/b"]);
    let refused = node.create_topic("v", 1, &[]).error_code;
    assert_eq!(refused, ErrorCode::INVALID_REPLICATION_FACTOR);
    assert_eq!(cordon(&mut node, "/nowhere"), ErrorCode::INVALID_REQUEST);
    assert_eq!(cordon(&mut node, "*,/a"), ErrorCode::INVALID_REQUEST);

    assert_eq!(cordon(&mut node, ""), OK);
    assert_eq!(cordoned(&mut node), [""; 0]);
    assert_eq!(node.create_topic("w", 1, &[]).error_code, OK);
    assert!(at(&node).contains(&place("w", "/b")));
}

#[test]
fn a_request_to_a_controller_can_only_remove_cordons() {
    let (_, mut node) = node();
    assert_eq!(cordon(&mut node, "/a, /b"), OK);
    node.use_controller_listener(true);
    assert_eq!(cordon(&mut node, "/b/"), OK);
    for added in ["/a", "/a,/b", "*", "/nowhere"] {
        assert_eq!(cordon(&mut node, added), ErrorCode::INVALID_CONFIG);
    }
    assert_eq!(cordon(&mut node, ""), OK);
}

#[test]
fn a_controller_refuses_background_settings_that_every_broker_would_skip() {
    let (_, mut node) = node();
    node.use_controller_listener(true);
    for (key, refused, accepted) in [
        ("ottla.scrub.interval.ms", "0", "-1"),
        ("log.cleaner.threads", "0", "2"),
        ("log.cleaner.dedupe.buffer.size", "1048576", "4000000"),
    ] {
        let code = node.configure((4, ""), key, refused);
        assert_eq!(code, ErrorCode::INVALID_REQUEST, "{key}");
        assert_eq!(node.configure((4, ""), key, accepted), OK, "{key}");
    }
}

/// A node whose metadata version has no cordons. Its metadata log is in `/data`.
fn node_before_cordons(config: BrokerConfig) -> TestNode {
    let disk = Arc::new(MemoryFileSystem::new());
    let fs: Arc<dyn ottla_storage::fs::FileSystem> = Arc::<MemoryFileSystem>::clone(&disk);
    // The cluster id is that of every `TestNode`.
    let cluster_id = Some("4L6g3nShT-eMCtK--X86sw");
    ottla_node::open_storage(&fs, &config, cluster_id, WallMs(0), 1).expect("a format");
    let old = Bootstrap::for_version("4.2-IV1".parse().expect("a version"));
    let records = old
        .records()
        .iter()
        .map(|it| it.encode().expect("a record"));
    snapshot::write_bootstrap(&*fs, Path::new("/data"), records.collect(), WallMs(0))
        .expect("a file");
    TestNode::start(disk, config).expect("a start")
}

#[test]
fn a_listed_directory_is_avoided_before_the_metadata_version_of_cordons() {
    let settings = [("log.dirs", "/data,/b"), ("cordoned.log.dirs", "/data")];
    let mut node = node_before_cordons(config(&settings));
    assert_eq!(node.create_topic("t", 4, &[]).error_code, OK);
    let (partitions, b) = (node.node().all_partitions(), id_of(&node, "/b"));
    let places = Vec::from_iter(partitions.iter().map(|it| it.directory()));
    assert_eq!(places, [b; 4]);
}

#[test]
fn cordons_wait_for_their_metadata_version() {
    let mut node = node_before_cordons(config(&[("cordoned.log.dirs", "*")]));
    assert_eq!(cordoned(&mut node), [""; 0]);
    assert_eq!(cordon(&mut node, ""), ErrorCode::INVALID_CONFIG);
    assert_eq!(node.create_topic("t", 1, &[]).error_code, OK);

    let new: MetadataVersion = "4.3-IV0".parse().expect("a version");
    let upgrade = UpdateFeaturesRequest {
        feature_updates: vec![FeatureUpdateKey {
            feature: MetadataVersion::FEATURE.into(),
            max_version_level: new.0,
            ..FeatureUpdateKey::default()
        }],
        ..UpdateFeaturesRequest::default()
    };
    let response = node.ask(1, &upgrade);
    assert_eq!(response.read(UpdateFeaturesResponse::decode).error_code, OK);
    assert_eq!(cordoned(&mut node), ["/data"]);
    let refused = node.create_topic("u", 1, &[]).error_code;
    assert_eq!(refused, ErrorCode::INVALID_REPLICATION_FACTOR);
    assert_eq!(cordon(&mut node, ""), OK);
}

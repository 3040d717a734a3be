//! The kept replicas of deleted topics on one node: undelete, expiry, purge, a full disk, and protection.

use std::{
    path::{Path, PathBuf},
    sync::Arc,
    time::Duration,
};

use ottla_metadata::{Image, deleted};
use ottla_protocol::{
    broker::deleted_topics::{Action, TAG},
    messages::{
        WriteTxnMarkersRequest, WriteTxnMarkersResponse,
        write_txn_markers_request::{WritableTxnMarker, WritableTxnMarkerTopic},
    },
    metadata::{MetadataRecord, RemoveTopicRecord},
};
use ottla_storage::fs::{Crash, FileSystem as _, MemoryFileSystem};
use ottla_testkit::{TestNode, batch, config, undelete};
use ottla_types::{ErrorCode, PartitionIndex, TopicId};

use crate::{OK, capture};

pub(crate) const RETENTION: (&str, &str) = ("ottla.deleted.topic.retention.ms", "3600000");

pub(crate) fn strays(disk: &MemoryFileSystem) -> Vec<PathBuf> {
    let entries = disk.read_dir(Path::new("/data")).expect("a directory");
    let strays = entries
        .iter()
        .filter(|it| it.name.to_string_lossy().ends_with("-stray"));
    strays.map(|it| Path::new("/data").join(&it.name)).collect()
}

fn start(disk: &MemoryFileSystem) -> TestNode {
    TestNode::start(Arc::new(disk.clone()), config(&[RETENTION])).expect("a start")
}

fn write(node: &mut TestNode, topic: &str, values: &[&str]) -> ErrorCode {
    node.produce(topic, 0, batch(node.now().wall, values, None))
        .error_code
}

fn deleted_topic(node: &mut TestNode, name: &str, value: &str) -> TopicId {
    let id = node.create_topic(name, 1, &[]).topic_id;
    assert_eq!(write(node, name, &[value]), OK);
    assert_eq!(node.delete_topic(name), OK);
    id
}

#[test]
fn a_topic_comes_back_closed_with_its_start_and_settings() {
    let (_capture, disk) = (capture(), MemoryFileSystem::new());
    let (mut node, name) = (start(&disk), &"t".repeat(249));
    let id = node
        .create_topic(name, 2, &[("retention.ms", "1000")])
        .topic_id;
    assert_eq!(write(&mut node, name, &["a", "b"]), OK);
    assert_eq!(node.delete_records(name, 1), OK);
    assert_eq!(node.delete_topic(name), OK);
    node.create_topic(name, 1, &[]);
    node.stop().expect("a clean stop");

    let mut node = start(&disk);
    assert_eq!(node.node().directories().all()[0].metrics().strays, 0);
    assert!(node.problems().concat().contains("--purge"));
    let copies = node.kept_copies(id);
    for (name, code) in [
        (&**name, ErrorCode::TOPIC_ALREADY_EXISTS),
        ("u", OK),
        ("u", OK),
    ] {
        assert_eq!(
            node.change_deleted(id, undelete::lossless(name, copies.clone()))
                .error,
            code
        );
    }
    let image = node.node().image();
    assert!(
        image
            .topics()
            .partition(id, PartitionIndex(0))
            .expect("the old id")
            .leader_epoch
            .0
            > 0
    );
    let snapshots =
        ottla_storage::broker::snapshot::list(&disk, Path::new("/data/__cluster_metadata-0"))
            .expect("a list");
    assert!(snapshots.last().map(|it| it.end_offset) > deleted::last_undelete(&image));
    assert_eq!(
        write(&mut node, "u", &["c"]),
        ErrorCode::NOT_ENOUGH_REPLICAS
    );
    assert!(
        node.problems()
            .concat()
            .contains("an undelete is not finished")
    );
    drop(node);

    let mut node = start(&disk);
    node.advance_wall(Duration::from_secs(60));
    node.in_each_directory(ottla_node::Node::apply_retention)
        .expect("a disk");
    assert_eq!(node.read_all("u", 0), (1, [(1, "b".to_owned())].into()));
    assert_eq!(node.change_deleted(id, Action::Open).error, OK);
    node.in_each_directory(ottla_node::Node::apply_retention)
        .expect("a disk");
    assert_eq!(write(&mut node, "u", &["c"]), OK);
    assert_eq!(node.read_all("u", 0), (2, [(2, "c".to_owned())].into()));
}

#[test]
fn expiry_purge_and_a_retention_of_zero_are_final() {
    let _capture = capture();
    let ends: [fn(&mut TestNode, TopicId); 3] = [
        |node, _| node.advance_wall(Duration::from_secs(3600)),
        |node, id| assert_eq!(node.change_deleted(id, Action::Purge).error, OK),
        |node, _| assert_eq!(node.configure((4, ""), RETENTION.0, "0"), OK),
    ];
    for end in ends {
        let disk = MemoryFileSystem::new();
        let mut node = start(&disk);
        let id = deleted_topic(&mut node, "t", "a");
        let probe = deleted_topic(&mut node, "__ottla_probe", "a");
        node.advance(Duration::from_secs(2));
        node.checkpoint().expect("a disk");
        assert_eq!(strays(&disk).len(), 1);
        let copies = node.kept_copies(id);
        end(&mut node, id);
        node.advance(Duration::from_secs(61));
        assert!(strays(&disk).is_empty());
        assert!(
            [id, probe]
                .iter()
                .all(|it| deleted::is_purged(&node.node().image(), *it))
        );
        assert_eq!(
            node.change_deleted(id, undelete::lossless("t", copies))
                .error,
            ErrorCode::UNKNOWN_TOPIC_ID
        );
    }
}

#[test]
fn a_purge_leaves_no_record_in_the_journal() {
    let (_capture, disk) = (capture(), MemoryFileSystem::new());
    let config = || config(&[RETENTION, ("ottla.journal.bytes", "1")]);
    let mut node = TestNode::start(Arc::new(disk.clone()), config()).expect("a start");
    let is_in_journal = |value: &str| {
        let journal = disk.read(Path::new("/data/ottla.journal"));
        journal.is_ok_and(|it| String::from_utf8_lossy(&it).contains(value))
    };
    node.create_topic("other", 1, &[]);
    for value in ["a", "b"] {
        assert_eq!(write(&mut node, "other", &[value]), OK);
    }
    let id = deleted_topic(&mut node, "salaries", "secret");
    assert!(is_in_journal("secret"));
    assert_eq!(node.change_deleted(id, Action::Purge).error, OK);
    assert!(!is_in_journal("secret"));
    for value in ["c", "later"] {
        assert_eq!(write(&mut node, "other", &[value]), OK);
    }
    assert!(is_in_journal("later") && !is_in_journal("secret"));

    let disk = Arc::new(disk.crash(Crash::LoseUnsynced));
    let mut node = TestNode::start(disk, config()).expect("a start");
    assert_eq!(node.read_all("other", 0).1.len(), 4);
}

#[test]
fn the_oldest_copies_go_before_a_write_is_refused() {
    let (_capture, disk) = (capture(), MemoryFileSystem::new());
    let (mut node, large) = (start(&disk), "x".repeat(500_000));
    let ids = ["c", "b", "a"].map(|name| deleted_topic(&mut node, name, &large));
    node.create_topic("t", 1, &[]);
    disk.limit_space(Some(disk.space_used()));
    assert_eq!(write(&mut node, "t", &[&large[..400_000]]), OK);
    assert_eq!(ids.map(|id| node.kept_copies(id).len()), [0, 1, 1]);

    // The metadata log outgrows the space that it has reserved.
    disk.limit_space(Some(disk.space_used()));
    while strays(&disk).len() == 2 {
        assert_eq!(
            node.configure((4, ""), "plugin.setting", &large[..32_000]),
            OK
        );
    }
    assert!(node.metadata_fault().is_none());
}

#[test]
fn a_copy_that_shrinks_or_vanishes_after_the_plan_is_not_served() {
    let _capture = capture();
    let harms: [fn(&MemoryFileSystem, &Path) -> std::io::Result<()>; 2] = [
        |disk, path| disk.remove_dir_all(path),
        |disk, path| disk.replace(&path.join("00000000000000000000.log"), b"short"),
    ];
    for harm in harms {
        let mut cluster = ottla_testkit::world::Cluster::combined(1, &[RETENTION]);
        cluster.create_topic("t", &[1], &[]);
        assert_eq!(cluster.produce("t", &["a"]), OK);
        let id = crate::undelete::delete(&mut cluster, 1);
        let planned = crate::undelete::copies(&mut cluster, id, &[1]);
        harm(cluster.disk(1), &strays(cluster.disk(1))[0]).expect("a disk");
        assert!(
            crate::undelete::copies(&mut cluster, id, &[1])
                .iter()
                .all(|it| !it.is_intact)
        );
        cluster.ask(
            1,
            undelete::VERSION,
            &undelete::change(id, undelete::lossless("t", planned)),
        );
        cluster.run_for(Duration::from_secs(2));
        assert!(deleted::is_closed(cluster.image(), id));
        assert!(cluster.node(1).node().all_partitions().is_empty());
    }
}

#[test]
fn a_copy_with_an_unknown_file_is_neither_used_nor_erased() {
    let (_capture, disk) = (capture(), MemoryFileSystem::new());
    let mut node = start(&disk);
    let id = deleted_topic(&mut node, "t", "a");
    node.stop().expect("a clean stop");
    disk.replace(&strays(&disk)[0].join("ottla.kept"), b"version 2\n")
        .expect("a disk");
    let mut node = start(&disk);
    assert!(node.kept_copies(id).is_empty());
    assert_eq!(node.change_deleted(id, Action::Purge).error, OK);
    node.checkpoint().expect("a disk");
    assert_eq!(strays(&disk).len(), 1);
}

#[test]
fn a_pattern_protects_whole_names() {
    let _capture = capture();
    let mut node = start(&MemoryFileSystem::new());
    let key = "ottla.protected.topics.pattern";
    assert_ne!(node.configure((4, ""), key, "("), OK);
    assert_eq!(node.configure((4, ""), key, "orders|_.*"), OK);
    for (name, code) in [
        ("orders", ErrorCode::TOPIC_DELETION_DISABLED),
        ("orders2", OK),
        ("__ottla_probe", OK),
    ] {
        node.create_topic(name, 1, &[]);
        assert_eq!(node.delete_topic(name), code);
    }
    assert_eq!(node.configure((4, ""), key, ""), OK);
    assert_eq!(node.delete_topic("orders"), OK);
}

/// `image` after the record that removes a topic, without the controller's note.
fn without_topic(image: &Image, topic_id: TopicId) -> Image {
    let record = MetadataRecord::RemoveTopicRecord(RemoveTopicRecord {
        topic_id,
        ..RemoveTopicRecord::default()
    });
    let mut next = image.clone();
    next.apply(image.position(), &record).expect("a topic");
    next
}

#[test]
fn a_checkpoint_keeps_the_start_of_a_replica_that_is_not_kept_yet() {
    let (_capture, disk) = (capture(), MemoryFileSystem::new());
    let mut node = start(&disk);
    let id = node.create_topic("t", 1, &[]).topic_id;
    assert_eq!(write(&mut node, "t", &["a", "b"]), OK);
    assert_eq!(node.delete_records("t", 1), OK);
    let (inner, now, out) = (Arc::clone(node.node()), node.now(), &mut Vec::new());
    let unpublished = inner.prepare(now, without_topic(&inner.image(), id), out);
    let directory = inner.directories().all()[0].id();
    inner.checkpoint(now, directory, 0, out).expect("a disk");
    drop((unpublished, inner, node));

    let mut node = start(&disk);
    assert_eq!(node.delete_topic("t"), OK);
    assert_eq!(node.kept_copies(id)[0].start.0, 1);
}

#[test]
fn a_note_counts_as_changed_when_the_removal_follows_in_a_later_batch() {
    let _capture = capture();
    let mut node = start(&MemoryFileSystem::new());
    let id = node.create_topic("t", 1, &[]).topic_id;
    let live = node.node().image();
    assert_eq!(node.delete_topic("t"), OK);
    let mut noted = Image::clone(&live);
    for it in node.node().image().snapshot_records() {
        if matches!(it.record, MetadataRecord::ConfigRecord(_)) {
            noted.apply(live.position(), &it.record).expect("a setting");
        }
    }
    assert!(!deleted::is_kept(&noted, id));
    assert_eq!(deleted::changes(&noted, &without_topic(&noted, id)), [id]);
}

#[test]
fn the_marker_of_a_late_undelete_is_refused_in_an_open_topic() {
    let _capture = capture();
    let mut node = start(&MemoryFileSystem::new());
    let id = deleted_topic(&mut node, "t", "a");
    node.undelete(id, "t");
    let mut request = WriteTxnMarkersRequest::default();
    request.markers.push(WritableTxnMarker {
        producer_id: 7,
        topics: vec![WritableTxnMarkerTopic {
            name: "t".into(),
            partition_indexes: vec![0],
            ..Default::default()
        }],
        ..Default::default()
    });
    request.unknown_tags.push(TAG, &[1]);
    let response = node.ask(1, &request);
    let markers = response.read(WriteTxnMarkersResponse::decode).markers;
    let code = markers[0].topics[0].partitions[0].error_code;
    assert_eq!(code, ErrorCode::INVALID_TXN_STATE);
}

#[test]
fn many_replicas_are_kept_durably_with_shared_syncs() {
    const COUNT: i32 = 70;
    let (_capture, disk) = (capture(), MemoryFileSystem::new());
    let config = config(&[RETENTION, ("ottla.journal.bytes", "1")]);
    let mut node = TestNode::start(Arc::new(disk.clone()), config).expect("a start");
    let id = node.create_topic("t", COUNT, &[]).topic_id;
    let fill = |node: &mut TestNode, value| {
        for index in 0..COUNT {
            let records = batch(node.now().wall, &[value], None);
            assert_eq!(node.produce("t", index, records).error_code, OK);
        }
    };
    let journal = |node: &TestNode| node.node().directories().all()[0].metrics().journal_written;
    fill(&mut node, "old");
    let before = journal(&node);
    disk.fail_directory_syncs(Some(Path::new("/data/t-5")));
    assert_eq!(node.delete_topic("t"), OK);
    assert_eq!((strays(&disk).len(), journal(&node) - before), (70, 4096));
    disk.fail_directory_syncs(None);
    node.create_topic("t", COUNT, &[]);
    fill(&mut node, "new");

    let mut node = start(&disk.crash(Crash::LoseUnsynced));
    node.undelete(id, "u");
    for index in 0..COUNT {
        for (topic, value) in [("t", "new"), ("u", "old")] {
            assert_eq!(
                node.read_all(topic, index).1,
                [(0, value.to_owned())].into()
            );
        }
    }
}

#[test]
fn copies_are_ranked_by_their_place_among_the_in_sync_replicas() {
    let _capture = capture();
    let mut cluster = ottla_testkit::world::Cluster::separate(2, 1, &[RETENTION]);
    cluster.create_topic("t", &[2, 1], &[]);
    let id = crate::undelete::delete(&mut cluster, 1);
    cluster.run_for(Duration::from_secs(1));
    let rank = |broker| {
        cluster
            .node(broker)
            .node()
            .directories()
            .kept()
            .of(0, id, None)[0]
            .file
            .rank
    };
    assert_eq!([1, 2].map(rank), [1, 0]);
}

#[test]
fn set_aside_records_are_reclaimable_only_without_an_open_loss() {
    use ottla_types::{
        LeaderEpoch, Offset,
        loss::{Loss, cause},
    };
    let _capture = capture();
    for has_loss in [false, true] {
        let disk = MemoryFileSystem::new();
        let mut node = start(&disk);
        let id = deleted_topic(&mut node, "t", "a");
        let loss = Loss::new(
            (id, PartitionIndex(0)),
            Offset(1)..Offset(2),
            LeaderEpoch(0),
            cause::ELECTION,
            node.now().wall,
        );
        if has_loss {
            assert_eq!(node.configure((4, ""), &loss.key(), Loss::VALUE), OK);
        }
        node.stop().expect("a clean stop");
        disk.replace(
            &strays(&disk)[0].join("00000000000000000001.log.truncated"),
            b"b",
        )
        .expect("a disk");
        let mut node = start(&disk);
        node.checkpoint().expect("a disk");
        assert_eq!(
            node.node().directories().kept().footprint(0).is_zero(),
            has_loss
        );
    }
}

#[test]
fn an_open_file_only_delays_the_removal_of_its_directory() {
    let (_capture, disk) = (capture(), MemoryFileSystem::new());
    let mut node = start(&disk);
    assert_eq!(node.configure((4, ""), RETENTION.0, "0"), OK);
    deleted_topic(&mut node, "t", "a");
    let count = || {
        disk.read_dir(Path::new("/data"))
            .expect("a directory")
            .len()
    };
    let before = count();
    disk.fail_at(disk.steps(), std::io::ErrorKind::DirectoryNotEmpty);
    for left in [before, before - 1] {
        node.remove_deleted().expect("a working disk");
        assert_eq!(count(), left);
    }
}

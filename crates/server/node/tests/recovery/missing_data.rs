//! Disks that are not mounted, partition directories that were deleted by hand, and outdated journals.
//!
//! `ottla_testkit::world::mistakes` enumerates combinations of the first.

mod outdated;
mod unopened;

use std::{path::Path, sync::Arc, time::Duration};

use ottla_storage::{
    broker::journal::{Leftover, LogState},
    fs::{Crash, FileSystem, MemoryFileSystem},
};
use ottla_testkit::{StartError, TestNode, Volumes, batch, config, world::Cluster};
use ottla_types::{LeaderEpoch, Offset};

use crate::{OK, capture};

fn try_start(disks: &Volumes, settings: &[(&str, &str)]) -> Result<TestNode, StartError> {
    let defaults = [("metadata.log.dir", "/meta"), ("ottla.journal.bytes", "1")];
    TestNode::start(
        Arc::new(disks.clone()),
        config(&[&defaults, settings].concat()),
    )
}

fn start(disks: &Volumes, log_dirs: &str) -> TestNode {
    try_start(disks, &[("log.dirs", log_dirs)]).expect("a start")
}

fn refusal(disks: &Volumes, settings: &[(&str, &str)]) -> String {
    try_start(disks, settings)
        .expect_err("a refusal")
        .to_string()
}

/// The offset of a new record, or `None` if the partition refuses it.
fn append(node: &mut TestNode, topic: &str, index: i32) -> Option<i64> {
    let produced = node.produce(topic, index, batch(node.now().wall, &["v"], None));
    produced
        .error_code
        .is_none()
        .then_some(produced.base_offset)
}

/// A running node with three records each in `/a/t-0` and `/b/t-1`. `/c` stands for a mount point.
fn running() -> (Volumes, TestNode) {
    let disks = Volumes::new(&["/meta", "/a", "/b", "/c"]);
    let mut node = start(&disks, "/a,/b");
    node.create_topic("t", 2, &[]);
    for offset in 0..3 {
        assert_eq!(
            [0, 1].map(|it| append(&mut node, "t", it)),
            [Some(offset); 2]
        );
    }
    (disks, node)
}

fn stopped() -> Volumes {
    let (disks, node) = running();
    node.stop().expect("a clean stop");
    disks
}

/// The last two records of each partition are only in a journal.
fn after_power_cut() -> Volumes {
    running().0.crash(Crash::LoseUnsynced)
}

fn subdirectories(disk: &dyn FileSystem, path: &str) -> Vec<String> {
    let entries = disk
        .read_dir(Path::new(path))
        .expect("a directory")
        .into_iter();
    let directories = entries.filter(|it| it.metadata.is_dir);
    directories
        .map(|it| it.name.to_string_lossy().into_owned())
        .collect()
}

fn remove(disk: &dyn FileSystem, path: &str) {
    let path = Path::new(path);
    let removed = disk
        .remove_file(path)
        .or_else(|_| disk.remove_dir_all(path));
    removed.expect("a file or directory");
}

#[test]
fn a_journal_is_written_back_after_starts_without_its_disk() {
    let _capture = capture();
    // With many snapshots, the metadata no longer has the registration that wrote the journal.
    for snapshot_bytes in ["20000000", "1"] {
        let disks = after_power_cut();
        for log_dirs in ["/a,/c", "/a"] {
            let snapshots = (
                "metadata.log.max.record.bytes.between.snapshots",
                snapshot_bytes,
            );
            let node = try_start(&disks, &[("log.dirs", log_dirs), snapshots]);
            node.expect("a start").stop().expect("a clean stop");
        }
        assert_eq!(append(&mut start(&disks, "/a,/b"), "t", 1), Some(3));
    }
}

/// Disks on which a server has run without the journal of the power cut, and has appended `appends` records to `t-1`. The journal is
/// back, with this name.
fn with_ignored_journal(appends: usize, name: &str) -> Volumes {
    let disks = after_power_cut();
    let hidden = Path::new("/b/hidden");
    disks
        .rename(Path::new("/b/ottla.journal"), hidden)
        .expect("a journal");
    let mut other = start(&disks, "/a,/b");
    for _ in 0..appends {
        other.produce("t", 1, batch(other.now().wall, &["another"], None));
    }
    other.stop().expect("a clean stop");
    disks.rename(hidden, Path::new(name)).expect("a journal");
    disks
}

fn with_outdated_journal(appends: usize) -> (Volumes, Leftover) {
    let name = "/b/ottla.journal.1.outdated";
    let disks = with_ignored_journal(appends, name);
    start(&disks, "/a,/b").stop().expect("a clean stop");
    let fs: Arc<dyn FileSystem> = Arc::new(disks.clone());
    let journal = Leftover::read(&fs, Path::new(name)).expect("a good disk");
    (disks, journal.expect("a journal that was kept"))
}

#[test]
fn a_journal_that_comes_back_completes_its_logs_and_replaces_no_record() {
    let _capture = capture();
    let disks = with_ignored_journal(0, "/b/ottla.journal");
    assert_eq!(append(&mut start(&disks, "/a,/b"), "t", 1), Some(3));

    let disks = with_ignored_journal(1, "/b/ottla.journal");
    let (_, records) = start(&disks, "/a,/b").read_all("t", 1);
    assert_eq!(Vec::from_iter(records.values()), ["v", "another"]);
    let kept = disks.metadata(Path::new("/b/t-1/00000000000000000001.log.at1.quarantined"));
    assert!(kept.is_ok_and(|it| it.len > 0));
}

#[test]
fn an_outdated_journal_is_kept_and_can_be_restored() {
    let _capture = capture();
    let (disks, journal) = with_outdated_journal(0);
    assert_eq!(journal.restore().unwrap()[0].state, LogState::Restorable);
    assert_eq!(journal.compare().unwrap()[0].state, LogState::Complete);
    let mut node = start(&disks, "/a,/b");
    assert_eq!(append(&mut node, "t", 1), Some(3));
    assert_eq!(node.read_all("t", 1).1.len(), 4);
}

#[test]
fn an_outdated_journal_replaces_no_newer_record() {
    let _capture = capture();
    let (disks, journal) = with_outdated_journal(1);
    assert_eq!(journal.restore().unwrap()[0].state, LogState::Diverged);
    let (_, records) = start(&disks, "/a,/b").read_all("t", 1);
    assert_eq!(Vec::from_iter(records.values()), ["v", "another"]);
    let extracted = journal.extract(Path::new("/c")).unwrap();
    assert_eq!(extracted, [Path::new("/c/t-1/00000000000000000001.log")]);
}

#[test]
fn nothing_is_created_under_a_mount_point() {
    let (lines, _guard) = capture();
    let disks = stopped();
    let mut node = start(&disks, "/a,/c");
    assert_eq!(node.node().directories().mount_points().count(), 1);
    node.create_topic("new", 4, &[]);
    assert_eq!(
        [0, 1, 2, 3].map(|it| append(&mut node, "new", it)),
        [Some(0); 4]
    );
    node.stop().expect("a clean stop");
    assert_eq!(subdirectories(&disks, "/c"), [""; 0]);
    lines.check(&["ERROR 1 partition will stay offline"]);
    let mut node = start(&disks, "/a,/b");
    assert_eq!(append(&mut node, "new", 0), Some(1));
    assert_eq!(append(&mut node, "t", 1), Some(3));
}

#[test]
fn the_mount_point_of_a_disk_without_partitions_is_not_used() {
    let (lines, _guard) = capture();
    let disks = Volumes::new(&["/meta", "/a", "/b", "/c"]);
    start(&disks, "/a,/b").stop().expect("a clean stop");
    start(&disks, "/a,/c").create_topic("new", 4, &[]);
    assert_eq!(subdirectories(&disks, "/c"), [""; 0]);
    lines.check(&["WARN An empty log directory gets no partitions"]);

    remove(&disks, "/c/ottla.unconfirmed");
    start(&disks, "/a,/c").create_topic("newer", 1, &[]);
    assert_eq!(subdirectories(&disks, "/c"), ["newer-0"]);
}

#[test]
fn the_metadata_directory_is_not_formatted_beside_formatted_ones() {
    let _capture = capture();
    let disks = Volumes::new(&["/meta", "/a", "/c"]);
    start(&disks, "/a").stop().expect("a clean stop");
    let voters = (
        "controller.quorum.voters",
        "1@localhost:9093,2@b:9093,3@c:9093",
    );
    let refused = refusal(
        &disks,
        &[("log.dirs", "/a"), ("metadata.log.dir", "/c"), voters],
    );
    assert!(refused.contains("/c has no meta.properties"), "{refused}");
    assert!(disks.metadata(Path::new("/c/meta.properties")).is_err());
}

#[test]
fn swapped_disks_are_refused_if_one_has_the_metadata_log() {
    let _capture = capture();
    let disks = stopped();
    let refused = refusal(
        &disks,
        &[("log.dirs", "/meta,/b"), ("metadata.log.dir", "/a")],
    );
    assert!(
        refused.contains("The metadata log is in /meta"),
        "{refused}"
    );
    assert_eq!(append(&mut start(&disks, "/b,/a"), "t", 1), Some(3));
}

#[test]
fn automatic_formatting_can_be_turned_off() {
    let _capture = capture();
    let disks = stopped();
    let off = ("ottla.storage.auto.format", "false");
    for (log_dirs, metadata) in [("/c", "/c"), ("/a,/c", "/meta")] {
        let refused = refusal(
            &disks,
            &[("log.dirs", log_dirs), ("metadata.log.dir", metadata), off],
        );
        assert!(
            refused.contains("No meta.properties found in /c"),
            "{refused}"
        );
    }
    try_start(&disks, &[("log.dirs", "/a,/b"), off]).expect("a start");
}

#[test]
fn a_sole_replica_whose_files_were_deleted_starts_empty_only_when_confirmed() {
    let (lines, _guard) = capture();
    let killed = || running().0.crash(Crash::KeepAll);
    let without_list = || {
        let disks = stopped();
        remove(&disks, "/b/ottla.replicas");
        disks
    };
    let cases = [
        (stopped(), "/b/t-1"),
        (killed(), "/b/t-1"),
        (without_list(), "/b/t-1"),
        (stopped(), "/b/t-1/partition.metadata"),
    ];
    for (disks, deleted) in cases {
        remove(&disks, deleted);
        for _ in 0..2 {
            let mut node = start(&disks, "/a,/b");
            assert_eq!(
                [0, 1].map(|it| append(&mut node, "t", it).is_some()),
                [true, false],
                "{deleted}"
            );
            node.stop().expect("a clean stop");
            lines.check(&["delete /meta/ottla.unconfirmed and restart"]);
        }
        remove(&disks, "/meta/ottla.unconfirmed");
        assert_eq!(
            append(&mut start(&disks, "/a,/b"), "t", 1),
            Some(0),
            "{deleted}"
        );
        assert_eq!(
            append(&mut start(&disks, "/a,/b"), "t", 1),
            Some(1),
            "{deleted}"
        );
    }
}

#[test]
fn a_copy_without_segments_does_not_replace_a_lost_replica() {
    let (lines, _guard) = capture();
    for (log_dirs, target) in [("/a,/c", "/c/t-1"), ("/a", "/a/t-1"), ("/a,/b", "/a/t-1")] {
        for is_reported in [false, true] {
            let disks = stopped();
            let id = disks.read(Path::new("/b/t-1/partition.metadata")).unwrap();
            remove(&disks, "/b/t-1");
            if is_reported {
                start(&disks, log_dirs).stop().expect("a clean stop");
            }
            disks.create_dir_all(Path::new(target)).unwrap();
            disks
                .replace(&Path::new(target).join("partition.metadata"), &id)
                .unwrap();
            let mut node = start(&disks, log_dirs);
            assert_eq!(append(&mut node, "t", 1), None, "{log_dirs} {is_reported}");
            node.stop().expect("a clean stop");
            lines.check(&["ERROR 1 partition will stay offline"]);

            for marker in ["/meta/ottla.unconfirmed", "/c/ottla.unconfirmed"] {
                if disks.metadata(Path::new(marker)).is_ok() {
                    remove(&disks, marker);
                }
            }
            assert_eq!(append(&mut start(&disks, log_dirs), "t", 1), Some(0));
        }
    }
}

#[test]
fn a_partition_directory_that_is_put_back_is_served() {
    let _capture = capture();
    let disks = stopped();
    let (path, hidden) = (Path::new("/b/t-1"), Path::new("/b/hidden"));
    disks.rename(path, hidden).expect("a partition");
    start(&disks, "/a,/b").stop().expect("a clean stop");
    disks.rename(hidden, path).expect("a partition");
    assert_eq!(append(&mut start(&disks, "/a,/b"), "t", 1), Some(3));
    assert!(
        disks
            .metadata(Path::new("/meta/ottla.unconfirmed"))
            .is_err()
    );
}

#[test]
fn a_partition_directory_that_returns_gets_its_records_from_the_journal() {
    let _capture = capture();
    for place in ["/b/t-1", "/a/t-1"] {
        // One disk, so that a directory can move between the log directories.
        let disk = MemoryFileSystem::new();
        let start = |disk: &MemoryFileSystem| {
            let settings = [("log.dirs", "/a,/b"), ("ottla.journal.bytes", "1")];
            TestNode::start(Arc::new(disk.clone()), config(&settings)).expect("a start")
        };
        let mut node = start(&disk);
        node.create_topic("t", 2, &[]);
        for offset in 0..3 {
            assert_eq!(append(&mut node, "t", 1), Some(offset));
        }
        let disk = disk.crash(Crash::LoseUnsynced);
        let hidden = Path::new("/hidden");
        disk.rename(Path::new("/b/t-1"), hidden).unwrap();
        let mut node = start(&disk);
        assert_eq!(append(&mut node, "t", 1), None);
        node.stop().unwrap();
        disk.rename(hidden, Path::new(place)).unwrap();
        assert_eq!(append(&mut start(&disk), "t", 1), Some(3), "{place}");
    }
}

#[test]
fn a_reassignment_does_not_start_a_lost_sole_replica_empty() {
    let _capture = capture();
    let mut cluster = Cluster::separate(2, 1, &[]);
    cluster.create_topic("t", &[1], &[]);
    assert_eq!(cluster.produce("t", &["a"]), OK);
    cluster.stop(1);
    remove(cluster.disk(1), "/data/t-0");
    cluster.start(1);
    cluster.run_for(Duration::from_secs(5));
    cluster.reassign("t", &[2]);
    cluster.run_for(Duration::from_secs(5));
    assert_eq!(
        subdirectories(cluster.disk(1), "/data"),
        ["__cluster_metadata-0"]
    );
}

#[test]
fn the_metadata_log_can_move_to_another_directory_and_back() {
    let _capture = capture();
    let disk = MemoryFileSystem::new();
    for (from, to) in [("/a", "/a"), ("/a", "/b"), ("/b", "/a")] {
        if from != to {
            let log = |directory| Path::new(directory).join("__cluster_metadata-0");
            disk.rename(&log(from), &log(to)).unwrap();
        }
        let voters = ("controller.quorum.voters", "1@localhost:9093");
        let settings = [("log.dirs", "/a,/b"), ("metadata.log.dir", to), voters];
        let node = TestNode::start(Arc::new(disk.clone()), config(&settings));
        node.expect("a start").stop().unwrap();
    }
}

#[test]
fn a_partition_without_records_needs_no_confirmation() {
    let _capture = capture();
    let (disks, mut node) = running();
    node.create_topic("new", 2, &[]);
    let disks = disks.crash(Crash::LoseUnsynced);
    assert_eq!(append(&mut start(&disks, "/a,/b"), "new", 1), Some(0));
}

/// Two brokers, of which the second has stopped first. The first is the only one with the record `b`.
fn with_last_leader_down(end: fn(&mut Cluster, i32)) -> Cluster {
    let mut cluster = Cluster::separate(2, 1, &[]);
    cluster.create_topic("t", &[1, 2], &[]);
    assert_eq!(cluster.produce("t", &["a"]), OK);
    cluster.stop(2);
    assert_eq!(cluster.produce("t", &["b"]), OK);
    end(&mut cluster, 1);
    cluster
}

#[test]
fn a_replica_that_was_deleted_by_hand_is_not_elected() {
    let (lines, _guard) = capture();
    for end in [Cluster::stop, Cluster::kill] {
        let mut cluster = with_last_leader_down(end);
        let (path, hidden) = (Path::new("/data/t-0"), Path::new("/hidden"));
        cluster.disk(1).rename(path, hidden).expect("a partition");
        cluster.start(2);
        for _ in 0..2 {
            cluster.start(1);
            cluster.run_for(Duration::from_secs(15));
            assert_eq!(cluster.leader("t"), None);
            assert_eq!(cluster.values(2, "t"), ["a"]);
            lines.check(&["no leader, and this broker has lost its copy"]);
            cluster.stop(1);
        }
        remove(cluster.disk(1), "/data/t-0");
        cluster.disk(1).rename(hidden, path).expect("a partition");
        cluster.start(1);
        cluster.wait_until("both are in sync", |it| it.isr("t") == [1, 2]);
        assert_eq!(cluster.values(2, "t"), ["a", "b"]);
    }
}

#[test]
fn a_directory_that_returns_after_a_crash_is_recovered() {
    let _capture = capture();
    let mut cluster = Cluster::separate(2, 1, &[]);
    cluster.create_topic("t", &[2, 1], &[]);
    assert_eq!(cluster.produce("t", &["a"]), OK);
    // Broker 1 stores its leader epochs, and then leads in an epoch that it does not store.
    cluster.stop(1);
    cluster.start(1);
    cluster.wait_until("it is back", |it| it.isr("t") == [1, 2]);
    cluster.stop(2);
    assert_eq!(cluster.produce("t", &["b"]), OK);
    cluster.kill(1);
    let (path, hidden) = (Path::new("/data/t-0"), Path::new("/hidden"));
    cluster.disk(1).rename(path, hidden).expect("a partition");
    cluster.start(1);
    cluster.run_for(Duration::from_secs(15));
    cluster.stop(1);
    remove(cluster.disk(1), "/data/t-0");
    cluster.disk(1).rename(hidden, path).expect("a partition");
    (1..=2).for_each(|id| cluster.start(id));
    cluster.wait_until("both are in sync", |it| it.isr("t") == [1, 2]);
    let epochs = cluster.node(1).node().all_partitions()[0]
        .log()
        .epoch_at(Offset(1));
    assert!(epochs > Some(LeaderEpoch(0)), "{epochs:?}");
}

#[test]
fn a_replica_that_was_deleted_by_hand_is_copied_from_its_leader() {
    let _capture = capture();
    let mut cluster = Cluster::separate(2, 1, &[]);
    cluster.create_topic("t", &[1, 2], &[]);
    assert_eq!(cluster.produce("t", &["a"]), OK);
    cluster.stop(1);
    remove(cluster.disk(1), "/data/t-0");
    cluster.start(1);
    cluster.wait_until("it is back", |it| it.isr("t") == [1, 2]);
    cluster.run_for(Duration::from_secs(2));
    cluster.stop(2);
    assert_eq!(cluster.leader("t"), Some(1));
    assert_eq!(cluster.values(1, "t"), ["a"]);
}

#[test]
fn voters_with_partitions_and_no_metadata_begin_no_second_log() {
    let (lines, _guard) = capture();
    let mut cluster = Cluster::combined(3, &[]);
    cluster.create_topic("t", &[1, 2], &[]);
    assert_eq!(cluster.produce("t", &["a"]), OK);
    cluster.run_for(Duration::from_secs(1));
    (1..=3).for_each(|id| cluster.kill(id));
    for id in 1..=2 {
        remove(cluster.disk(id), "/data/__cluster_metadata-0");
        cluster.start(id);
    }
    cluster.run_for(Duration::from_secs(20));
    lines.check(&["votes only for a voter that has a log"]);
    cluster.start(3);
    cluster.run_for(Duration::from_secs(20));
    assert_eq!(cluster.produce("t", &["b"]), OK);
    assert_eq!(cluster.values(2, "t"), ["a", "b"]);
}

#[test]
fn files_of_an_unknown_version_stop_the_start() {
    let _capture = capture();
    for file in [
        "/b/ottla.replicas",
        "/b/ottla.directories",
        "/meta/ottla.directories",
    ] {
        let disks = stopped();
        disks
            .replace(Path::new(file), b"version 2\n")
            .expect("a file");
        let refused = refusal(&disks, &[("log.dirs", "/a,/b")]);
        assert!(
            refused.starts_with(&format!("{file} has version 2")),
            "{refused}"
        );
    }
}

/// Publishes `remote.storage.enable` for the topic `t`, as an Apache Kafka controller would.
fn set_tiered(node: &TestNode, is_tiered: bool) {
    use ottla_protocol::metadata::{ConfigRecord, MetadataRecord};
    let record = ConfigRecord {
        resource_type: 2,
        resource_name: "t".into(),
        name: "remote.storage.enable".into(),
        value: Some(is_tiered.to_string().into()),
        ..ConfigRecord::default()
    };
    let (node, now, out) = (node.node(), node.now(), &mut Vec::new());
    let mut image = ottla_metadata::Image::clone(&node.image());
    image
        .apply(image.position(), &MetadataRecord::ConfigRecord(record))
        .expect("a topic");
    let publication = node.prepare(now, image, out);
    assert!(node.publish(now, publication, out).is_empty());
}

#[test]
fn a_topic_is_not_served_while_it_is_tiered() {
    let (lines, _guard) = capture();
    let (_disks, mut node) = running();
    set_tiered(&node, true);
    lines.check(&["ERROR 2 replicas of topics with remote.storage.enable=true will stay offline"]);
    assert_eq!(append(&mut node, "t", 0), None);
    set_tiered(&node, false);
    assert_eq!(append(&mut node, "t", 0), Some(3));
}

#[test]
fn the_log_of_a_tiered_topic_is_not_opened() {
    let (lines, _guard) = capture();
    // With this setting, the controller accepts tiered topics. The test node has no object store.
    let settings = [("remote.log.storage.system.enable", "true")];
    let disk = MemoryFileSystem::new();
    let start = || TestNode::start(Arc::new(disk.clone()), config(&settings)).expect("a start");
    let mut node = start();
    node.create_topic("t", 1, &[]);
    assert_eq!(append(&mut node, "t", 0), Some(0));
    assert_eq!(
        node.configure((2, "t"), "remote.storage.enable", "true"),
        OK
    );
    node.stop().expect("a clean stop");
    lines.take();

    let mut node = start();
    node.create_topic("new", 1, &[("remote.storage.enable", "true")]);
    assert!(node.node().all_partitions().is_empty());
    lines.check(&["no object store (t-0)", "no object store (new-0)"]);
    assert_eq!(
        subdirectories(&disk, "/data"),
        ["__cluster_metadata-0", "t-0"]
    );
}

//! Replaced, removed and full disks.

use std::{io::ErrorKind, path::Path, sync::Arc, time::Duration};

use ottla_protocol::messages::ElectLeadersRequest;
use ottla_storage::fs::FileSystem as _;
use ottla_testkit::{TestNode, Volumes, batch, config, world::Cluster};
use ottla_types::ErrorCode;

use crate::{OK, capture};

const PREFERRED: i8 = 0;
const UNCLEAN: i8 = 1;

fn elect(cluster: &mut Cluster, broker: i32, election_type: i8) {
    let request = ElectLeadersRequest {
        election_type,
        topic_partitions: None,
        ..Default::default()
    };
    cluster.ask(broker, 2, &request);
}

#[test]
fn all_disks_are_replaced_in_turn() {
    let (lines, _guard) = capture();
    let mut cluster = Cluster::combined(3, &[]);
    cluster.create_topic("t", &[1, 2, 3], &[]);
    assert_eq!(cluster.produce("t", &["a", "b"]), OK);
    for id in 1..=3 {
        cluster.replace_disk(id);
        cluster.wait_until("it has left", |it| it.isr("t").len() == 2);
        cluster.start(id);
        cluster.wait_until("it is back", |it| it.isr("t").len() == 3);
        cluster.run_for(Duration::from_secs(1));
        assert_eq!(cluster.values(id, "t"), ["a", "b"]);
        lines.check(&[
            "WARN Recreating 1 replica",
            "INFO Expanding ISR of 1 partition (t-0)",
        ]);
    }
}

#[test]
fn a_wiped_last_leader_is_not_elected_even_after_a_restart() {
    let (lines, _guard) = capture();
    let mut cluster = Cluster::separate(2, 1, &[]);
    cluster.create_topic("t", &[1, 2], &[]);
    assert_eq!(cluster.produce("t", &["a"]), OK);
    cluster.stop(2);
    cluster.replace_disk(1);
    cluster.start(1);
    cluster.run_for(Duration::from_secs(15));
    cluster.stop(1);
    cluster.start(1);
    cluster.start(2);
    cluster.run_for(Duration::from_secs(15));
    assert_eq!(cluster.leader("t"), None);
    lines.check(&["ERROR 1 partition has no leader, and this broker has lost its copy"]);

    elect(&mut cluster, 2, UNCLEAN);
    cluster.wait_until("both are in sync", |it| it.isr("t") == [1, 2]);
    assert_eq!(cluster.values(1, "t"), ["a"]);
}

#[test]
fn an_unclean_election_skips_a_wiped_replica_that_never_reached_its_leader() {
    let _capture = capture();
    let mut cluster = Cluster::separate(3, 1, &[]);
    cluster.create_topic("t", &[1, 2, 3], &[]);
    assert_eq!(cluster.produce("t", &["a"]), OK);
    cluster.stop(3);
    cluster.replace_disk(2);
    cluster.stall_fetchers(2);
    cluster.start(2);
    cluster.run_for(Duration::from_secs(15));
    cluster.stop(1);
    cluster.heal();
    cluster.start(3);
    cluster.run_for(Duration::from_secs(15));
    elect(&mut cluster, 3, UNCLEAN);
    cluster.wait_until("both are in sync", |it| it.isr("t") == [2, 3]);
    assert_eq!(cluster.values(2, "t"), ["a"]);
}

#[test]
fn unclean_elections_in_the_file_of_a_broker_do_not_let_its_wiped_replica_lead() {
    let _capture = capture();
    let mut cluster = Cluster::separate(2, 1, &[("unclean.leader.election.enable", "true")]);
    cluster.create_topic("t", &[1, 2], &[]);
    assert_eq!(cluster.produce("t", &["a"]), OK);
    cluster.stop(2);
    cluster.replace_disk(1);
    cluster.start(1);
    cluster.run_for(Duration::from_secs(15));
    assert_eq!(cluster.leader("t"), None);
    cluster.start(2);
    cluster.wait_until("both are in sync", |it| it.isr("t") == [1, 2]);
    assert_eq!(cluster.values(1, "t"), ["a"]);
}

#[test]
fn a_leader_whose_sync_fails_for_lack_of_space_hands_over_for_good() {
    let _capture = capture();
    let settings = [
        ("log.dirs", "/a,/b"),
        ("metadata.log.dir", "/meta"),
        ("metadata.max.idle.interval.ms", "0"),
    ];
    let mut cluster = Cluster::separate(2, 1, &settings);
    cluster.create_topic("t", &[1, 2], &[]);
    assert_eq!(cluster.produce("t", &["a"]), OK);
    // An append is one write and one sync.
    let disk = cluster.disk(1);
    disk.fail_at(disk.steps() + 1, ErrorKind::StorageFull);
    assert_ne!(cluster.produce("t", &["b"]), OK);
    cluster.wait_until("it has handed over", |it| it.leader("t") == Some(2));
    assert_eq!(cluster.produce("t", &["c"]), OK);
    cluster.run_for(Duration::from_secs(20));
    assert_eq!(cluster.isr("t"), [2]);
}

#[test]
fn a_full_leader_hands_over_until_it_has_space() {
    let (lines, _guard) = capture();
    let mut cluster = Cluster::separate(2, 1, &[]);
    cluster.create_topic("t", &[1, 2], &[]);
    cluster.create_topic("idle", &[1, 2], &[]);
    cluster.create_topic("alone", &[1], &[]);
    assert_eq!(cluster.produce("alone", &["a"]), OK);
    cluster.fill_disk(1);
    assert_eq!(cluster.produce("t", &["a"]), ErrorCode::KAFKA_STORAGE_ERROR);
    cluster.create_topic("new", &[1, 2], &[]);
    cluster.run_for(Duration::from_secs(1));
    assert_eq!(cluster.produce("t", &["b"]), OK);
    cluster.run_for(Duration::from_secs(20));
    elect(&mut cluster, 2, PREFERRED);
    let leaders = |it: &Cluster| ["t", "idle", "new", "alone"].map(|topic| it.leader(topic));
    assert_eq!(leaders(&cluster), [2, 2, 2, 1].map(Some));

    cluster.free_disk(1);
    cluster.wait_until("it is back", |it| {
        ["t", "idle", "new"]
            .iter()
            .all(|topic| it.isr(topic) == [1, 2])
    });
    elect(&mut cluster, 2, PREFERRED);
    assert_eq!(leaders(&cluster), [Some(1); 4]);
    assert_eq!(cluster.values(1, "t"), ["b"]);
    lines.check(&[
        "is full",
        "broker 1 left because its log directory is full",
        "has space again",
    ]);
}

/// A cluster in which broker 1 has handed over `t`, with two records, because its disk is full.
fn with_full_follower() -> Cluster {
    let mut cluster = Cluster::separate(2, 1, &[]);
    cluster.create_topic("t", &[1, 2], &[]);
    assert_eq!(cluster.produce("t", &["a", "b"]), OK);
    cluster.fill_disk(1);
    cluster.produce("t", &["c"]);
    cluster.wait_until("it has left", |it| it.isr("t") == [2]);
    cluster
}

#[test]
fn deleted_records_are_deleted_on_a_full_follower_too() {
    let _capture = capture();
    let mut cluster = with_full_follower();
    cluster.delete_records("t", 1);
    cluster.run_for(Duration::from_secs(11));
    assert_eq!(cluster.values(1, "t"), ["b"]);
}

#[test]
fn a_follower_that_is_out_of_range_when_its_disk_fills_up_resumes() {
    let _capture = capture();
    let mut cluster = Cluster::separate(2, 1, &[]);
    for topic in ["t", "u"] {
        cluster.create_topic(topic, &[1, 2], &[]);
    }
    cluster.stop(2);
    for topic in ["t", "u"] {
        assert_eq!(cluster.produce(topic, &["a", "b"]), OK);
    }
    cluster.delete_records("t", 1);
    // One response has the error for `t`, and the records of `u`, which do not fit.
    cluster.stall_fetchers(2);
    cluster.start(2);
    cluster.run_for(Duration::from_secs(2));
    cluster.fill_disk(2);
    cluster.heal();
    cluster.run_for(Duration::from_secs(10));
    cluster.free_disk(2);
    cluster.wait_until("it is back", |it| it.isr("t") == [1, 2]);
}

#[test]
fn the_replacement_of_a_full_disk_does_not_win_an_election() {
    let _capture = capture();
    let mut cluster = with_full_follower();
    cluster.stop(2);
    cluster.replace_disk(1);
    cluster.start(1);
    cluster.run_for(Duration::from_secs(15));
    elect(&mut cluster, 1, UNCLEAN);
    assert_eq!(cluster.leader("t"), None);
    cluster.start(2);
    cluster.wait_until("both are in sync", |it| it.isr("t") == [1, 2]);
    assert_eq!(cluster.values(1, "t"), ["a", "b"]);
}

#[test]
fn a_partition_keeps_a_leader_when_all_disks_are_full() {
    let _capture = capture();
    let mut cluster = Cluster::separate(2, 1, &[]);
    cluster.create_topic("t", &[1, 2], &[]);
    assert_eq!(cluster.produce("t", &["a"]), OK);
    cluster.fill_disk(1);
    cluster.fill_disk(2);
    for _ in 0..3 {
        assert_eq!(cluster.produce("t", &["b"]), ErrorCode::KAFKA_STORAGE_ERROR);
        cluster.run_for(Duration::from_secs(6));
        assert_eq!(cluster.leader("t"), Some(2));
    }
}

fn start(disks: &Volumes, log_dirs: &str) -> TestNode {
    let config = config(&[("log.dirs", log_dirs), ("metadata.log.dir", "/meta")]);
    TestNode::start(Arc::new(disks.clone()), config).expect("a start")
}

/// The disks of a stopped node with one record each in `/a/t-0` and `/b/t-1`.
fn two_directories() -> Volumes {
    let disks = Volumes::new(&["/meta", "/a", "/b", "/c"]);
    let mut node = start(&disks, "/a,/b");
    node.create_topic("t", 2, &[]);
    for index in 0..2 {
        node.produce("t", index, batch(node.now().wall, &["old"], None));
    }
    node.stop().expect("a clean stop");
    disks
}

#[test]
fn the_records_of_a_directory_that_was_removed_by_mistake_are_kept() {
    let (lines, _guard) = capture();
    let disks = two_directories();
    start(&disks, "/a").stop().expect("a clean stop");
    let marker = Path::new("/meta/ottla.unconfirmed");
    disks.remove_file(marker).expect("a marker");
    let mut node = start(&disks, "/a");
    let produced = node.produce("t", 1, batch(node.now().wall, &["new"], None));
    assert_eq!((produced.error_code, produced.base_offset), (OK, 0));
    node.stop().expect("a clean stop");

    start(&disks, "/a,/b")
        .remove_deleted()
        .expect("healthy disks");
    let entries = disks.read_dir(Path::new("/b")).expect("a directory");
    assert!(
        entries
            .iter()
            .any(|it| it.name.to_string_lossy().ends_with("-stray")),
        "{entries:?}"
    );
    lines.check(&[
        "ERROR 1 partition had the only replica",
        "t-1 is in two log directories",
    ]);
}

#[test]
fn a_sole_replica_does_not_start_empty_while_its_disk_may_be_unmounted() {
    let (lines, _guard) = capture();
    let disks = two_directories();
    let append = |node: &mut TestNode| {
        let produced = node.produce("t", 1, batch(node.now().wall, &["new"], None));
        produced
            .error_code
            .is_none()
            .then_some(produced.base_offset)
    };
    // `/c` stands for the mount point of `/b`. A second start must not confirm it.
    for _ in 0..2 {
        let mut node = start(&disks, "/a,/c");
        assert_eq!(append(&mut node), None);
        node.stop().expect("a clean stop");
        lines.check(&["ERROR 1 partition will stay offline"]);
    }
    let mut node = start(&disks, "/a,/b");
    assert_eq!(append(&mut node), Some(1));
    node.stop().expect("a clean stop");

    let marker = Path::new("/c/ottla.unconfirmed");
    disks.remove_file(marker).expect("a marker");
    // That deletion does not cover the record that was appended since the loss was reported.
    assert_eq!(append(&mut start(&disks, "/a,/c")), None);
    let marker = Path::new("/meta/ottla.unconfirmed");
    disks.remove_file(marker).expect("a marker");
    assert_eq!(append(&mut start(&disks, "/a,/c")), Some(0));
}

#[test]
fn a_directory_is_not_confirmed_while_another_one_is_unusable() {
    let _capture = capture();
    let disks = two_directories();
    disks.disk("/b").fail_reads(true);
    start(&disks, "/a,/b,/c");
    assert!(disks.metadata(Path::new("/c/ottla.unconfirmed")).is_ok());
}

#[test]
fn a_directory_that_is_only_added_needs_no_confirmation() {
    let _capture = capture();
    let disks = two_directories();
    start(&disks, "/a,/b,/c");
    assert!(disks.metadata(Path::new("/c/meta.properties")).is_ok());
    assert!(disks.metadata(Path::new("/c/ottla.unconfirmed")).is_err());
}

#[test]
fn a_partition_that_was_deleted_by_hand_makes_the_shutdown_unclean() {
    let (lines, _guard) = capture();
    let disks = two_directories();
    disks
        .remove_dir_all(Path::new("/b/t-1"))
        .expect("a partition");
    let node = start(&disks, "/a,/b");
    assert_eq!(node.node().directories().previous_epoch(), None);
    lines.check(&["1 partition was removed from log directory /b"]);
}

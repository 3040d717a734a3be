//! The reserve of a volume, and volumes that fill together.

use std::{path::Path, sync::Arc, time::Duration};

use ottla_protocol::messages::ProduceResponse;
use ottla_storage::{
    broker::Footprint,
    fs::{FileSystem as _, MemoryFileSystem},
};
use ottla_testkit::{TestNode, Volumes, batch, config, produce_request, world::Cluster};
use ottla_types::ErrorCode;

use crate::{OK, capture};

const FULL: ErrorCode = ErrorCode::KAFKA_STORAGE_ERROR;
const LARGE: Footprint = Footprint::new(1 << 30, 0);

/// Sizes a disk so that this percentage of its reserve, which is a 16th of a small volume, is free.
fn leave(disk: &MemoryFileSystem, percent: u64) {
    disk.report_size(Footprint::new(
        disk.space_used() * 1600 / (1600 - percent),
        0,
    ));
}

fn produce(node: &mut TestNode, topic: &str) -> ErrorCode {
    let batches = [(0, batch(node.now().wall, &[&"x".repeat(50_000)], None))];
    let response = node.ask(12, &produce_request(-1, topic, &batches));
    response.read(ProduceResponse::decode).responses[0].partition_responses[0].error_code
}

fn node_on(size: Footprint) -> (MemoryFileSystem, TestNode) {
    let disk = MemoryFileSystem::new();
    disk.report_size(size);
    let mut node = TestNode::start(
        Arc::new(disk.clone()),
        config(&[("ottla.journal.bytes", "0")]),
    )
    .expect("a start");
    node.create_topic("t", 1, &[]);
    node.find_coordinator("g");
    (disk, node)
}

#[test]
fn producers_leave_the_reserve_to_offset_commits_and_metadata() {
    let _capture = capture();
    let (disk, mut node) = node_on(Footprint::new(8 << 20, 0));
    let taken = (0..200)
        .take_while(|_| produce(&mut node, "t") == OK)
        .count();
    let free = (8 << 20) - disk.space_used();
    assert!((500_000..600_000).contains(&free), "{free}");
    assert_eq!(produce(&mut node, "t"), FULL);
    assert_eq!(node.read_all("t", 0).1.len(), taken);
    assert_eq!(node.commit("g", "t", 0, 1), OK);

    leave(&disk, 20);
    node.checkpoint().expect("a checkpoint");
    assert_ne!(node.commit("g", "t", 0, 2), OK);
    assert_eq!(node.delete_topic("t"), OK);
    node.remove_deleted().expect("a removal");
    node.create_topic("next", 1, &[]);
    assert_eq!(produce(&mut node, "next"), OK);
}

#[test]
fn producers_leave_a_reserve_of_inodes() {
    let _capture = capture();
    let (disk, mut node) = node_on(Footprint::new(LARGE.bytes, 10_000));
    node.create_topic("many", 50, &[("segment.bytes", "1048576")]);
    assert_eq!(produce(&mut node, "t"), OK);
    node.checkpoint().expect("a checkpoint");
    let volume = disk.volume(Path::new("/")).unwrap().unwrap();
    let used = volume.total.inodes - volume.free.inodes;
    disk.report_size(Footprint::new(LARGE.bytes, used + used / 40));
    node.checkpoint().expect("a checkpoint");
    let taken = (0..30).take_while(|_| produce(&mut node, "many") == OK);
    assert_eq!(taken.count(), 20, "only a new segment is refused");
    node.create_topic("late", 1, &[]);
    assert_eq!(produce(&mut node, "late"), FULL);
    assert_eq!(produce(&mut node, "t"), OK);
    assert_eq!(node.commit("g", "t", 0, 1), OK);
}

#[test]
fn new_partitions_go_to_the_directory_with_room() {
    let _capture = capture();
    let disks = Volumes::new(&["/meta", "/a", "/b"]);
    let config = config(&[("log.dirs", "/a,/b"), ("metadata.log.dir", "/meta")]);
    disks.disk("/a").report_size(LARGE);
    let mut node = TestNode::start(Arc::new(disks.clone()), config).expect("a start");
    node.create_topic("even", 4, &[]);
    node.checkpoint().expect("a checkpoint");
    leave(disks.disk("/a"), 200);
    node.checkpoint().expect("a checkpoint");
    node.create_topic("late", 4, &[]);
    let count = |it: &&str| {
        disks
            .read_dir(Path::new(it))
            .unwrap()
            .iter()
            .filter(|it| it.metadata.is_dir)
            .count()
    };
    assert_eq!(["/a", "/b"].each_ref().map(count), [2, 6]);

    disks
        .disk("/a")
        .report_size(Footprint::new(LARGE.bytes, 100));
    node.checkpoint().expect("a checkpoint");
    node.create_topic("wide", 60, &[]);
    assert_eq!(node.node().all_partitions().len(), 68);
}

/// Three brokers with a record in `t`, whose disks then have these percentages of their reserves free.
fn filled(percents: [u64; 3]) -> Cluster {
    let mut cluster = Cluster::separate(3, 1, &[("log.retention.check.interval.ms", "1000")]);
    cluster.create_topic("t", &[1, 2, 3], &[("min.insync.replicas", "2")]);
    assert_eq!(cluster.produce("t", &["a"]), OK);
    (1..=3).for_each(|id| cluster.disk(id).report_size(LARGE));
    cluster.run_for(Duration::from_secs(12));
    for (id, percent) in (1..).zip(percents) {
        leave(cluster.disk(id), percent);
    }
    cluster.run_for(Duration::from_secs(12));
    cluster
}

#[test]
fn disks_that_fill_together_keep_a_redundant_isr() {
    let _capture = capture();
    let mut cluster = filled([90; 3]);
    for _ in 0..3 {
        assert_eq!(cluster.produce("t", &["b"]), FULL);
        cluster.run_for(Duration::from_secs(6));
        assert_eq!(cluster.isr("t"), [2, 3]);
    }
    cluster.kill(2);
    cluster.wait_until("the first has returned", |it| it.isr("t") == [1, 3]);
    (1..=3).for_each(|id| cluster.disk(id).report_size(LARGE));
    assert_eq!(cluster.produce("t", &["c"]), OK);
    assert_eq!(cluster.values(1, "t"), ["a", "c"]);
}

#[test]
fn a_follower_without_space_learns_that_its_records_are_committed() {
    let _capture = capture();
    let mut cluster = filled([800, 800, 90]);
    let write = |cluster: &mut Cluster, value: &str| {
        let batches = [(0, batch(cluster.node(1).now().wall, &[value], None))];
        cluster.ask(1, 12, &produce_request(1, "t", &batches));
        cluster.run_for(Duration::from_millis(100));
    };
    cluster.pause(2, Duration::from_secs(1));
    write(&mut cluster, "fits");
    write(&mut cluster, &"x".repeat(600_000));
    cluster.wait_until("it has left", |it| it.isr("t") == [1, 2]);
    cluster.run_for(Duration::from_secs(20));
    let replica = &cluster.node(3).node().all_partitions()[0];
    assert_eq!(
        (replica.high_watermark().0, replica.log().log_end_offset().0),
        (2, 2)
    );
}

/// A cluster whose stopped broker 1 has the only copy of a large committed record.
fn after_unclean_election() -> Cluster {
    let mut cluster = Cluster::separate(2, 1, &[]);
    cluster.create_topic("t", &[1, 2], &[("unclean.leader.election.enable", "true")]);
    assert_eq!(cluster.produce("t", &["a"]), OK);
    cluster.stop(2);
    cluster.wait_until("it has left", |it| it.isr("t") == [1]);
    assert_eq!(cluster.produce("t", &[&"x".repeat(900_000)]), OK);
    cluster.stop(1);
    cluster.start(2);
    cluster.wait_until("it leads", |it| it.leader("t") == Some(2));
    cluster
}

#[test]
fn lost_records_wait_for_space_until_their_loss_is_acknowledged() {
    let _capture = capture();
    let mut cluster = after_unclean_election();
    cluster.start(1);
    leave(cluster.disk(1), 150);
    cluster.run_for(Duration::from_secs(20));
    assert_eq!(
        (cluster.isr("t"), cluster.values(1, "t").len()),
        (vec![2], 2)
    );
    cluster.acknowledge_losses("t");
    cluster.wait_until("it is back", |it| it.isr("t") == [1, 2]);
    assert_eq!(cluster.values(1, "t"), ["a"]);
}

#[test]
fn a_truncated_log_takes_no_records_until_its_checkpoints_are_lowered() {
    let _capture = capture();
    let mut cluster = Cluster::separate(2, 1, &[]);
    cluster.create_topic("t", &[1, 2], &[("unclean.leader.election.enable", "true")]);
    assert_eq!(cluster.produce("t", &["a"]), OK);
    cluster.stop(2);
    cluster.wait_until("it has left", |it| it.isr("t") == [1]);
    assert_eq!(cluster.produce("t", &["lost"]), OK);
    cluster.run_for(Duration::from_secs(20));
    cluster.pause(1, Duration::from_secs(30));
    // The cluster tolerates errors of a disk that it has filled. Here, only the checkpoints fail, and appends would fit.
    cluster.fill_disk(1);
    cluster.disk(1).limit_space(None);
    cluster
        .disk(1)
        .fail_directory_syncs(Some(Path::new("/data")));
    cluster.start(2);
    cluster.wait_until("it leads", |it| it.leader("t") == Some(2));
    cluster.run_for(Duration::from_secs(40));
    assert_eq!(cluster.values(1, "t"), ["a"]);

    cluster.stop(2);
    cluster.wait_until("it leads again", |it| it.leader("t") == Some(1));
    cluster.run_for(Duration::from_secs(5));
    assert_eq!(cluster.produce("t", &["refused"]), FULL);
    cluster.disk(1).fail_directory_syncs(None);
    cluster.run_for(Duration::from_secs(20));
    assert_eq!(cluster.produce("t", &["b"]), OK);
    assert_eq!(cluster.values(1, "t"), ["a", "b"]);
}

#[test]
fn the_budget_removes_lost_records_only_after_their_acknowledgement() {
    let _capture = capture();
    let mut cluster = after_unclean_election();
    cluster.start(1);
    cluster.wait_until("it is back", |it| it.isr("t") == [1, 2]);
    let has_copy = |it: &Cluster| {
        let files = it.disk(1).read_dir(Path::new("/data/t-0")).unwrap();
        files
            .iter()
            .any(|it| it.name.to_string_lossy().ends_with(".truncated"))
    };
    leave(cluster.disk(1), 150);
    cluster.run_for(Duration::from_secs(20));
    assert!(has_copy(&cluster));
    cluster.acknowledge_losses("t");
    cluster.wait_until("the copy is gone", |it| !has_copy(it));
}

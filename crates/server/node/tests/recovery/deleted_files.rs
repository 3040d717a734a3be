//! Segment files that are deleted or put back, while the broker runs or while it is stopped.

use std::{
    path::{Path, PathBuf},
    time::Duration,
};

use ottla_protocol::messages::FetchResponse;
use ottla_storage::{
    broker::Footprint,
    fs::{Access, FileSystem as _},
};
use ottla_testkit::{fetch_request, records_of, world::Cluster};
use ottla_types::Offset;

use crate::{OK, capture};

const DIRECTORY: &str = "/data/t-0";
const A_WHILE: Duration = Duration::from_secs(15);

/// A topic whose segments have one record each, with the offsets 0 to 4.
fn filled(replicas: &[i32], value: &str) -> Cluster {
    let mut cluster = Cluster::separate(3, 1, &[]);
    cluster.create_topic(
        "t",
        replicas,
        &[("internal.segment.bytes", "1024"), ("retention.ms", "-1")],
    );
    for _ in 0..5 {
        assert_eq!(cluster.produce("t", &[value]), OK);
    }
    cluster.run_for(A_WHILE);
    cluster
}

fn value() -> String {
    "x".repeat(600)
}

fn segment(base: i64) -> PathBuf {
    Path::new(DIRECTORY).join(format!("{base:020}.log"))
}

/// Deletes the files of some segments, and returns them.
fn delete(cluster: &Cluster, id: i32, bases: &[i64]) -> Vec<(PathBuf, Vec<u8>)> {
    let take = |path: PathBuf| {
        let bytes = cluster.disk(id).read(&path).expect("a segment");
        cluster.disk(id).remove_file(&path).expect("a segment");
        (path, bytes)
    };
    bases.iter().map(|it| take(segment(*it))).collect()
}

fn put_back(cluster: &Cluster, id: i32, files: &[(PathBuf, Vec<u8>)]) {
    for (path, bytes) in files {
        cluster.disk(id).replace(path, bytes).expect("a disk");
    }
}

/// The offsets that a consumer gets from the leader, without any error.
fn offsets(cluster: &mut Cluster) -> Vec<i64> {
    let (leader, mut found) = (cluster.leader("t").expect("a leader"), Vec::new());
    loop {
        let from = found.last().map_or(0, |last| last + 1);
        let response = cluster.ask(leader, 12, &fetch_request("t", 0, from));
        let data = &response.read(FetchResponse::decode).responses[0].partitions[0];
        assert_eq!(data.error_code, OK);
        let records = records_of(data);
        if records.is_empty() {
            return found;
        }
        found.extend(records.iter().map(|it| it.0));
    }
}

fn losses(cluster: &mut Cluster) -> Vec<String> {
    cluster.run_for(A_WHILE);
    let open = cluster.losses("t").into_iter().filter(|it| it.is_open());
    open.map(|it| format!("{} {}..{}", it.cause, it.start, it.end))
        .collect()
}

#[test]
fn deleted_segments_are_one_gap_that_their_files_fill_again() {
    let _capture = capture();
    for is_running in [false, true] {
        let cluster = &mut filled(&[1], &value());
        let restart = |cluster: &mut Cluster, change: &mut dyn FnMut(&Cluster)| {
            if !is_running {
                cluster.stop(1);
            }
            change(cluster);
            if !is_running {
                cluster.start(1);
            }
        };
        let mut files = Vec::new();
        restart(cluster, &mut |it| files = delete(it, 1, &[0, 1, 2]));
        assert_eq!(losses(cluster), ["missing 0..3"]);
        assert_eq!(offsets(cluster), [3, 4]);
        restart(cluster, &mut |it| put_back(it, 1, &files));
        assert_eq!(losses(cluster), [""; 0]);
        assert_eq!(offsets(cluster), [0, 1, 2, 3, 4]);
    }
}

#[test]
fn a_gap_before_or_between_the_batches_of_a_file_is_repaired_or_recorded() {
    let _capture = capture();
    for replicas in [&[1][..], &[1, 2]] {
        for (change, is_running) in [("copy", false), ("cut", false), ("cut", true)] {
            let cluster = &mut Cluster::separate(2, 1, &[]);
            let settings = [("internal.segment.bytes", "1024"), ("retention.ms", "-1")];
            cluster.create_topic("t", replicas, &settings);
            for number in 0..10 {
                assert_eq!(cluster.produce("t", &[&"x".repeat(230 + number)]), OK);
            }
            cluster.run_for(A_WHILE);
            if !is_running {
                cluster.stop(1);
            }
            let read = |base| cluster.disk(1).read(&segment(base)).expect("a segment");
            let old = read(3);
            let batches = ottla_records::batches(&old).map(|it| it.expect("a batch").bytes());
            let (bytes, gap) = match (change, &Vec::from_iter(batches)[..]) {
                ("cut", [first, _, last]) => ([*first, *last].concat(), 4..5),
                _ => (read(6), 3..6),
            };
            put_back(cluster, 1, &[(segment(3), bytes)]);
            if !is_running {
                cluster.start(1);
            }
            cluster.run_for(A_WHILE);
            let case = format!("{replicas:?} {change} {is_running}");
            if replicas.len() == 1 {
                assert_eq!(losses(cluster), [format!("missing {gap:?}")], "{case}");
                let rest = Vec::from_iter((0..10).filter(|it| !gap.contains(it)));
                assert_eq!(offsets(cluster), rest, "{case}");
                let loose = segment(3).with_extension("log.loose");
                put_back(cluster, 1, &[(loose, old)]);
            }
            assert_eq!(losses(cluster), [""; 0], "{case}");
            assert_eq!(cluster.values(1, "t").len(), 10, "{case}");
        }
    }
}

#[test]
fn an_acknowledged_gap_is_not_reported_again() {
    let _capture = capture();
    let cluster = &mut filled(&[1], &value());
    delete(cluster, 1, &[1, 4]);
    assert_eq!(losses(cluster), ["missing 1..2", "missing 4..5"]);
    cluster.acknowledge_losses("t");
    assert_eq!(losses(cluster), [""; 0]);
    cluster.kill(1);
    cluster.start(1);
    assert_eq!(losses(cluster), [""; 0]);
    assert_eq!(cluster.produce("t", &["new"]), OK);
    // A marker has the last lost offset, so that consumers could reach the end.
    assert_eq!(offsets(cluster), [0, 2, 3, 4, 5]);
}

#[test]
fn a_log_without_any_segment_keeps_its_end() {
    let _capture = capture();
    for change in ["stopped", "running", "directory"] {
        let cluster = &mut filled(&[1], "small");
        match change {
            "directory" => cluster.disk(1).remove_dir_all(DIRECTORY.as_ref()).unwrap(),
            "running" => drop(delete(cluster, 1, &[0])),
            _ => {
                cluster.stop(1);
                delete(cluster, 1, &[0]);
                cluster.start(1);
            }
        }
        assert_eq!(losses(cluster), ["missing 0..5"], "{change}");
        assert_eq!(cluster.produce("t", &["new"]), OK);
        cluster.stop(1);
        cluster.start(1);
        assert_eq!(losses(cluster), ["missing 0..5"], "{change}");
        assert_eq!(cluster.values(1, "t").last().unwrap(), "new");
    }
}

#[test]
fn a_deleted_file_is_closed_once_its_loss_is_recorded() {
    let (lines, _guard) = capture();
    let cluster = &mut filled(&[1], &value());
    delete(cluster, 1, &[4]);
    assert_eq!(losses(cluster), ["missing 4..5"]);
    lines.check(&["t-0 has lost offset 4", "Closing 1 deleted file of t-0"]);
}

#[test]
fn a_replica_that_has_copied_a_gap_gets_the_records_that_are_put_back() {
    let _capture = capture();
    let cluster = &mut filled(&[1], &value());
    let files = delete(cluster, 1, &[1, 2]);
    assert_eq!(losses(cluster), ["missing 1..3"]);
    cluster.reassign("t", &[1, 2]);
    cluster.wait_until("the new replica is in sync", |it| it.isr("t").len() == 2);
    assert_eq!(losses(cluster), ["missing 1..3"]);
    assert_eq!(offsets(cluster), [0, 3, 4]);
    put_back(cluster, 1, &files);
    cluster.run_for(A_WHILE);
    assert_eq!(losses(cluster), [""; 0]);
    assert_eq!(cluster.values(2, "t").len(), 5);
}

#[test]
fn a_repair_waits_while_producers_need_the_space() {
    let (lines, _guard) = capture();
    let cluster = &mut filled(&[1, 2], &"x".repeat(900));
    let disk = cluster.disk(2).clone();
    // A 16th of a small volume is reserved, and a repair leaves up to a tenth.
    let size = disk.space_used() * 1000 / 935;
    disk.report_size(Footprint::new(size, 0));
    delete(cluster, 2, &[1]);
    assert_eq!(losses(cluster), [""; 0]);
    assert_eq!(disk.metadata(&segment(1)).unwrap().len, 0);
    lines.check(&["The repair of segment 1 of t-0 waits for space"]);
    assert_eq!(cluster.produce("t", &["new"]), OK);

    disk.report_size(Footprint::new(size * 2, 0));
    cluster.run_for(A_WHILE);
    assert_eq!(cluster.values(2, "t").len(), 6);
}

#[test]
fn loose_files_fill_a_gap_and_replace_no_record() {
    let _capture = capture();
    let cluster = &mut filled(&[1], &value());
    let disk = cluster.disk(1).clone();
    let saved = Vec::from_iter((0..5).map(|it| (it, disk.read(&segment(it)).unwrap())));
    assert_eq!(cluster.produce("t", &["in the last segment"]), OK);
    delete(cluster, 1, &[0, 2]);
    disk.replace(&segment(3), &saved[3].1[..100]).unwrap();
    assert_eq!(losses(cluster), ["missing 0..1", "missing 2..4"]);
    for (base, bytes) in &saved {
        disk.replace(&segment(*base).with_extension("log.loose"), bytes)
            .unwrap();
    }
    assert_eq!(losses(cluster), [""; 0]);
    assert_eq!(offsets(cluster), [0, 1, 2, 3, 4, 5]);
    let entries = disk.read_dir(DIRECTORY.as_ref()).unwrap();
    let mut names = entries.iter().map(|it| it.name.to_string_lossy());
    assert_eq!(
        names.find(|it| it.contains(".log.at4") || it.ends_with(".loose")),
        None
    );
}

#[test]
fn the_marker_at_the_end_of_a_gap_is_served_only_at_the_log_end() {
    let _capture = capture();
    let cluster = &mut filled(&[1], &value());
    delete(cluster, 1, &[4]);
    assert_eq!(losses(cluster), ["missing 4..5"]);
    assert_eq!(offsets(cluster), [0, 1, 2, 3, 4]);
    assert_eq!(cluster.produce("t", &["new"]), OK);
    assert_eq!(offsets(cluster), [0, 1, 2, 3, 5]);
}

#[test]
fn a_segment_that_is_emptied_between_two_appends_has_a_gap() {
    let _capture = capture();
    let cluster = &mut filled(&[1], &"x".repeat(80));
    let file = cluster.disk(1).open(&segment(0), Access::Write).unwrap();
    file.set_len(0).unwrap();
    assert_eq!(cluster.produce("t", &["new"]), OK);
    // The simulated disk does not show that the file has no blocks, so a read has to find that.
    cluster.ask(1, 12, &fetch_request("t", 0, 0));
    assert_eq!(losses(cluster), ["missing 0..5"]);
    assert_eq!(offsets(cluster), [5]);
}

#[test]
fn a_replica_does_not_take_the_markers_of_a_gap_for_its_records() {
    let _capture = capture();
    let cluster = &mut filled(&[1], &value());
    delete(cluster, 1, &[4]);
    assert_eq!(losses(cluster), ["missing 4..5"]);
    cluster.reassign("t", &[1, 2, 3]);
    cluster.wait_until("the new replicas are in sync", |it| it.isr("t").len() == 3);
    assert_eq!(cluster.produce("t", &["new"]), OK);
    assert_eq!(losses(cluster), ["missing 4..5"]);
    assert_eq!(cluster.disk(1).metadata(&segment(4)).unwrap().len, 0);
    assert_eq!(offsets(cluster), [0, 1, 2, 3, 5]);
}

#[test]
fn a_log_start_that_any_checkpoint_has_stored_deletes_its_segments_after_a_crash() {
    let _capture = capture();
    let cluster = &mut filled(&[1], &value());
    let partition = cluster.node(1).node().all_partitions().remove(0);
    partition.log().delete_records_before(Offset(3)).unwrap();
    let node = cluster.node(1);
    let checkpoint =
        node.node()
            .checkpoint(node.now(), partition.directory(), u64::MAX, &mut Vec::new());
    checkpoint.unwrap();
    drop(partition);
    cluster.kill(1);
    cluster.start(1);
    assert_eq!(losses(cluster), [""; 0]);
    let entries = cluster.disk(1).read_dir(DIRECTORY.as_ref()).unwrap();
    assert!(
        entries
            .iter()
            .all(|it| !it.name.to_string_lossy().ends_with(".quarantined"))
    );
    let partition = cluster.node(1).node().all_partitions().remove(0);
    assert_eq!(partition.log().log_start_offset(), Offset(3));
}

#[test]
fn a_gap_is_reported_as_soon_as_readers_pass_it() {
    let _capture = capture();
    let cluster = &mut filled(&[1], &value());
    cluster.stop(1);
    delete(cluster, 1, &[1]);
    cluster.start(1);
    cluster.wait_until("the broker leads", |it| it.leader("t") == Some(1));
    assert_eq!(offsets(cluster), [0, 2, 3, 4]);
    let node = cluster.node(1);
    let report = node.node().scrub_report(node.now());
    assert_eq!(report.losses[0].loss.offsets(), Offset(1)..Offset(2));
    assert!(report.damaged.is_empty());
}

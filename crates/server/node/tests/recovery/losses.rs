//! The records of losses: their causes, their lifetime and their acknowledgement.

use std::{io::IoSlice, path::Path, time::Duration};

use ottla_protocol::messages::{
    AlterConfigsRequest, AlterConfigsResponse, FetchResponse,
    alter_configs_request::{AlterConfigsResource, AlterableConfig},
};
use ottla_storage::fs::{Access, FileSystem};
use ottla_testkit::{batch, fetch_request, produce_request, records_of, world::Cluster};
use ottla_types::ErrorCode;

use crate::{OK, capture};

const SEGMENT: &str = "/data/t-0/00000000000000000000.log";
const A_WHILE: Duration = Duration::from_secs(15);

/// Three brokers, and a topic with four batches of equal size.
fn filled(replicas: &[i32], settings: &[(&str, &str)]) -> Cluster {
    let mut cluster = Cluster::separate(3, 1, &[("ottla.scrub.interval.ms", "1000")]);
    cluster.create_topic("t", replicas, settings);
    for value in ["a", "b", "c", "d"] {
        assert_eq!(cluster.produce("t", &[value]), OK);
    }
    cluster.run_for(Duration::from_secs(1));
    cluster
}

/// Flips a bit in the batch with this offset. A second call undoes that.
fn flip(cluster: &Cluster, id: i32, offset: usize) {
    let (disk, path) = (cluster.disk(id), Path::new(SEGMENT));
    let bytes = disk.read(path).expect("a log");
    let at = bytes.len() / 4 * (offset + 1) - 2;
    let file = disk.open(path, Access::Write).expect("a log");
    file.write_at(&[IoSlice::new(&[bytes[at] ^ 1])], at as u64)
        .expect("a write");
}

/// The open losses, once the cluster has settled.
fn open(cluster: &mut Cluster) -> Vec<String> {
    cluster.run_for(A_WHILE);
    let open = cluster
        .losses("t")
        .into_iter()
        .filter(|it| it.acknowledged.is_none());
    open.map(|it| format!("{} {}..{}", it.cause, it.start, it.end))
        .collect()
}

fn first_offset(cluster: &mut Cluster, from: i64) -> (ErrorCode, Option<i64>) {
    let leader = cluster.leader("t").expect("a leader");
    let response = cluster.ask(leader, 12, &fetch_request("t", 0, from));
    let data = &response.read(FetchResponse::decode).responses[0].partitions[0];
    (data.error_code, records_of(data).first().map(|it| it.0))
}

#[test]
fn an_acknowledged_hole_becomes_a_gap_also_on_a_replica_that_was_down() {
    let _capture = capture();
    let cluster = &mut filled(&[1, 2], &[]);
    flip(cluster, 1, 1);
    flip(cluster, 2, 1);
    assert_eq!(open(cluster), ["damaged 1..2"]);
    assert_eq!(first_offset(cluster, 1), (ErrorCode::CORRUPT_MESSAGE, None));
    cluster.stop(1);
    assert_eq!(open(cluster), ["damaged 1..2"]);
    cluster.acknowledge_losses("t");
    assert!(open(cluster).is_empty());
    assert_eq!(first_offset(cluster, 1), (OK, Some(2)));
    cluster.start(1);
    assert!(open(cluster).is_empty());
    assert_eq!(cluster.values(1, "t"), ["a", "c", "d"]);
    assert_eq!(cluster.losses("t").len(), 1);
}

#[test]
fn a_loss_outlives_its_evidence_its_broker_and_a_replacement_of_all_settings() {
    let _capture = capture();
    let cluster = &mut filled(&[1], &[]);
    flip(cluster, 1, 1);
    assert_eq!(open(cluster), ["damaged 1..2"]);
    cluster.delete_records("t", 2);
    cluster.reassign("t", &[2]);
    cluster.wait_until("the move ends", |it| it.isr("t") == [2]);
    cluster.stop(1);
    cluster.unregister(1);
    let kept = AlterableConfig {
        name: "min.insync.replicas".into(),
        value: Some("1".into()),
        ..Default::default()
    };
    let replace_all = AlterConfigsRequest {
        resources: vec![AlterConfigsResource {
            resource_type: 4,
            configs: vec![kept],
            ..Default::default()
        }],
        ..Default::default()
    };
    let response = cluster.ask(2, 2, &replace_all);
    assert_eq!(
        response.read(AlterConfigsResponse::decode).responses[0].error_code,
        OK
    );
    cluster.kill(2);
    cluster.start(2);
    assert_eq!(open(cluster), ["damaged 1..2"]);
    let node = cluster.node(2);
    assert_eq!(node.node().scrub_report(node.now()).losses.len(), 1);
}

#[test]
fn records_that_come_back_are_no_longer_lost() {
    let _capture = capture();
    let cluster = &mut filled(&[1], &[]);
    flip(cluster, 1, 1);
    flip(cluster, 1, 2);
    assert_eq!(open(cluster), ["damaged 1..3"]);
    flip(cluster, 1, 1);
    assert_eq!(open(cluster), ["damaged 2..3"]);
    cluster.stop(1);
    flip(cluster, 1, 2);
    cluster.start(1);
    assert!(open(cluster).is_empty());
}

#[test]
fn delete_records_acknowledges_the_hole_of_a_compacted_topic() {
    let _capture = capture();
    let cluster = &mut filled(&[1], &[]);
    cluster.configure(
        Some("t"),
        &[
            ("cleanup.policy", "compact"),
            ("min.compaction.lag.ms", "3600000"),
        ],
    );
    flip(cluster, 1, 1);
    assert_eq!(open(cluster), ["damaged 1..2"]);
    cluster.delete_records("t", 2);
    assert!(open(cluster).is_empty());
    assert_eq!(cluster.values(1, "t"), ["a", "c", "d"]);
}

#[test]
fn an_unclean_election_is_a_loss_only_if_a_replica_had_more() {
    let _capture = capture();
    for (values, lost) in [(&[][..], &[][..]), (&["e", "f"], &["election 4..6"])] {
        let cluster = &mut filled(
            &[1, 2],
            &[
                ("unclean.leader.election.enable", "true"),
                ("min.insync.replicas", "1"),
            ],
        );
        cluster.stop(2);
        for value in values {
            assert_eq!(cluster.produce("t", &[value]), OK);
        }
        cluster.stop(1);
        cluster.start(2);
        cluster.wait_until("broker 2 leads", |it| it.leader("t") == Some(2));
        cluster.start(1);
        cluster.wait_until("broker 1 truncates", |it| it.isr("t").len() == 2);
        assert_eq!(cluster.losses("t").len(), lost.len());
        assert_eq!(open(cluster), lost);
    }
}

#[test]
fn the_election_of_a_short_log_is_a_loss() {
    let _capture = capture();
    let cluster = &mut filled(&[1, 2], &[]);
    for id in [1, 2] {
        cluster.stop(id);
        let (disk, path) = (cluster.disk(id), Path::new(SEGMENT));
        let bytes = disk.read(path).unwrap();
        disk.replace(path, &bytes[..bytes.len() / 2]).unwrap();
    }
    cluster.start(1);
    cluster.start(2);
    assert_eq!(open(cluster), ["election 2..4"]);
}

#[test]
fn an_only_replica_starts_empty_after_its_loss_is_recorded() {
    let _capture = capture();
    let cluster = &mut filled(&[1], &[]);
    cluster.stop(1);
    cluster
        .disk(1)
        .remove_dir_all(Path::new("/data/t-0"))
        .unwrap();
    cluster.start(1);
    assert!(open(cluster).is_empty());
    cluster.stop(1);
    cluster
        .disk(1)
        .remove_file(Path::new("/data/ottla.unconfirmed"))
        .unwrap();
    cluster.start(1);
    cluster.wait_until("the empty log leads", |it| it.leader("t").is_some());
    assert_eq!(cluster.losses("t").len(), 1);
    assert_eq!(open(cluster), [format!("replica 0..{}", i64::MAX)]);
}

#[test]
fn a_leader_with_older_records_at_committed_offsets_has_lost_them() {
    let _capture = capture();
    for policy in ["delete", "compact"] {
        let settings = [
            ("unclean.leader.election.enable", "true"),
            ("min.insync.replicas", "1"),
        ];
        let cluster = &mut filled(&[1, 2], &settings);
        cluster.stall_fetchers(2);
        let batches = [(0, batch(cluster.node(1).now().wall, &["x", "y", "z"], None))];
        cluster.ask(1, 12, &produce_request(1, "t", &batches));
        cluster.kill(1);
        cluster.heal();
        cluster.wait_until("broker 2 leads", |it| it.leader("t") == Some(2));
        assert_eq!(cluster.produce("t", &["e"]), OK);
        cluster.configure(
            Some("t"),
            &[
                ("cleanup.policy", policy),
                ("min.compaction.lag.ms", "3600000"),
            ],
        );
        cluster.stop(2);
        cluster.start(1);
        cluster.wait_until("broker 1 leads", |it| it.leader("t") == Some(1));
        // After a change of the ISR, the partition's record no longer shows the unclean election.
        cluster.reassign("t", &[1, 2, 3]);
        cluster.wait_until("broker 3 is in sync", |it| it.isr("t") == [1, 3]);
        cluster.run_for(A_WHILE);
        assert_eq!(cluster.values(1, "t"), ["a", "b", "c", "d", "x", "y", "z"]);
        cluster.start(2);
        assert_eq!(open(cluster), ["election 4..5"], "{policy}");
        assert_eq!(cluster.values(2, "t"), cluster.values(1, "t"));
    }
}

#[test]
fn an_epoch_that_compaction_has_removed_is_no_loss() {
    for policy in ["compact", "delete"] {
        return_after_compaction(policy);
    }
}

/// A replica returns to a leader that has never had its last epoch, when the topic has this `cleanup.policy`.
fn return_after_compaction(policy: &str) {
    let (lines, _guard) = capture();
    let cluster = &mut filled(&[1, 2], &[("min.insync.replicas", "1")]);
    cluster.stop(1);
    cluster.start(1);
    cluster.wait_until("broker 1 follows", |it| it.isr("t").len() == 2);
    assert_eq!(cluster.produce("t", &["e"]), OK);
    cluster.run_for(Duration::from_secs(2));
    cluster.stop(1);
    cluster.stop(2);
    cluster.start(2);
    cluster.run_for(Duration::from_secs(5));
    for value in ["f", "g"] {
        assert_eq!(cluster.produce("t", &[value]), OK);
    }
    cluster.configure(
        Some("t"),
        &[
            ("cleanup.policy", "compact"),
            ("min.compaction.lag.ms", "3600000"),
        ],
    );
    // Removes the only batch of the second epoch, as the cleaner would.
    cluster.stop(2);
    let (disk, path) = (cluster.disk(2), Path::new(SEGMENT));
    let mut bytes = disk.read(path).expect("a segment");
    let size = bytes.len() / 7;
    bytes.drain(4 * size..5 * size);
    disk.replace(path, &bytes).expect("a working disk");
    cluster.start(2);
    cluster.run_for(Duration::from_secs(5));
    cluster.reassign("t", &[3, 1]);
    cluster.wait_until("the move ends", |it| it.isr("t") == [3]);
    cluster.configure(Some("t"), &[("cleanup.policy", policy)]);
    cluster.start(1);
    assert!(open(cluster).is_empty());
    lines.check(&["the log end offset changes from 5 to 4"]);
}

#[test]
fn a_log_that_has_lost_its_end_lowers_its_stored_high_watermark_when_it_opens() {
    let _capture = capture();
    let rarely = ("replica.high.watermark.checkpoint.interval.ms", "600000");
    let mut cluster = Cluster::separate(2, 1, &[rarely]);
    cluster.create_topic("t", &[1, 2], &[]);
    for value in ["a", "b", "c", "d"] {
        assert_eq!(cluster.produce("t", &[value]), OK);
    }
    cluster.stop(2);
    cluster.stop(1);
    let stored = |cluster: &Cluster| {
        let path = Path::new("/data/replication-offset-checkpoint");
        String::from_utf8(cluster.disk(1).read(path).expect("a checkpoint")).expect("text")
    };
    assert_eq!(stored(&cluster), "0\n1\nt 0 4\n");

    let (disk, path) = (cluster.disk(1), Path::new(SEGMENT));
    let first_batch = disk.read(path).expect("a log").len() as u64 / 4;
    let file = disk.open(path, Access::Write).expect("a log");
    file.set_len(first_batch + 20).expect("a disk");
    cluster.start(1);
    cluster.run_for(Duration::from_secs(3));
    assert_eq!(cluster.values(1, "t"), ["a"]);
    // After a crash, a higher offset would make the next records count as committed.
    assert_eq!(stored(&cluster), "0\n1\nt 0 1\n");
}

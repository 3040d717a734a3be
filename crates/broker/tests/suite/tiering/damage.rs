//! Damaged local segments, which are repaired from the other replicas or the bucket, and never uploaded.

use std::{fs, os::unix::fs::FileExt, path::PathBuf};

use ottla_broker::Topic;
use ottla_client::{AlterConfig, ConfigResource, admin::OffsetQuery};

use super::support::{TOPIC, Tiered, eventually, partition};

/// A cluster that scans all the time, with seven records of which it deletes none.
fn scanned(nodes: u8, uploads: bool) -> Tiered {
    let mut tiered = Tiered::start(nodes.into(), |it| {
        it.nodes(nodes.into()).set("ottla.scrub.interval.ms", 1)
    });
    let changes = [
        AlterConfig::set("local.retention.bytes", "-2"),
        AlterConfig::set(
            "remote.log.copy.disable",
            if uploads { "false" } else { "true" },
        ),
    ];
    tiered.alter(&changes).unwrap();
    tiered.produce(7);
    tiered
}

fn first_segment(tiered: &Tiered, node: i32) -> PathBuf {
    tiered
        .cluster
        .directory()
        .join(format!("node-{node}/{TOPIC}-0/{:020}.log", 0))
}

/// Changes the value of one of the three records in a node's first segment.
fn damage(tiered: &Tiered, node: i32, offset: u64) {
    let file = fs::File::options()
        .write(true)
        .open(first_segment(tiered, node));
    file.unwrap()
        .write_all_at(b"!", 500 + offset * 1070)
        .unwrap();
}

fn wait_for_repair(tiered: &Tiered, node: i32, intact: &[u8]) {
    eventually("the repair", || {
        let report = tiered
            .admin(async |it| it.describe_scrub(node).await)
            .unwrap()
            .unwrap();
        report.repairs == 1 && report.damaged.is_empty() && report.scan_age.is_some()
    });
    assert!(fs::read(first_segment(tiered, node)).unwrap() == intact);
}

#[test]
fn replicas_that_are_damaged_in_different_places_repair_each_other() {
    let tiered = scanned(3, false);
    let intact = fs::read(first_segment(&tiered, 1)).unwrap();
    (1..=3)
        .zip(0..)
        .for_each(|(node, offset)| damage(&tiered, node, offset));
    (1..=3).for_each(|node| wait_for_repair(&tiered, node, &intact));
    tiered.assert_readable_from(0);
}

#[test]
fn the_only_replica_is_repaired_from_the_bucket() {
    let tiered = scanned(1, true);
    eventually("the uploads", || {
        tiered.offset(OffsetQuery::LatestTiered) == Some(5)
    });
    let intact = fs::read(first_segment(&tiered, 1)).unwrap();
    damage(&tiered, 1, 1);
    wait_for_repair(&tiered, 1, &intact);
    tiered.assert_readable_from(0);
}

#[test]
fn an_offset_that_no_copy_has_is_named_also_after_a_restart() {
    let mut tiered = scanned(1, false);
    damage(&tiered, 1, 1);
    tiered
        .alter(&[AlterConfig::set("remote.log.copy.disable", "false")])
        .unwrap();
    for _ in 0..2 {
        eventually("the report", || {
            let report = tiered
                .admin(async |it| it.describe_scrub(1).await)
                .unwrap()
                .unwrap();
            report
                .damaged
                .iter()
                .map(|it| (it.first.0, it.last.0, it.is_lost))
                .eq([(1, 1, true)])
        });
        assert_eq!(tiered.remote_segments(), 0);
        tiered.cluster.restart().unwrap();
    }
}

#[test]
fn lost_offsets_of_a_compacted_topic_can_be_given_up_on_all_replicas() {
    let topic = Topic::new(TOPIC, 1)
        .replication_factor(2)
        .set("cleanup.policy", "compact");
    let mut tiered = Tiered::with_topic(topic, |it| it.nodes(2).set("ottla.scrub.interval.ms", -1));
    tiered.produce(3);
    (1..=2).for_each(|node| damage(&tiered, node, 1));
    let (all, scan) = (
        ConfigResource::new(ConfigResource::broker(1).kind, ""),
        [AlterConfig::set("ottla.scrub.interval.ms", "1")],
    );
    tiered
        .admin(async |it| it.alter_configs(&all, &scan).await)
        .unwrap();
    eventually("the removal", || {
        let deleted = tiered.admin(async |it| it.delete_records(&[(partition(), 2)]).await);
        deleted.values().all(Result::is_ok)
    });
    eventually("both rewrites", || {
        (1..=2)
            .all(|node| fs::read(first_segment(&tiered, node)).is_ok_and(|it| it.len() / 1000 == 2))
    });
    assert_eq!(tiered.first_record(), Some(0));
}

//! Sources that no longer have a copy's history, and copies that were tampered with.

use std::{path::Path, process::Command};

use ottla_broker::Topic;
use ottla_test_wait as wait;

use crate::side::{Side, TOPIC, builder, pair};

#[track_caller]
fn wait_for_failure(target: &Side, cause: &str) {
    wait::retry(|| {
        let status = target.status(TOPIC);
        let has_failed = status["state"] == "FAILED" && status["lag"].is_null();
        has_failed.then_some(()).ok_or_else(|| status.to_string())
    });
    target.wait_for_text(cause);
    let (code, health) = target.try_tool("health --verbose");
    assert!(code != 0 && health.contains(cause), "{health}");
}

pub(crate) fn copy_directory(from: &Path, to: &Path) {
    if to.exists() {
        std::fs::remove_dir_all(to).unwrap();
    }
    assert!(
        Command::new("cp")
            .arg("-R")
            .args([from, to])
            .status()
            .unwrap()
            .success()
    );
}

/// The one topic with saved records.
pub(crate) fn saved(side: &Side) -> String {
    let topics = side.tool("topics --list");
    side.read(
        topics
            .lines()
            .find(|it| it.starts_with("t.saved-"))
            .unwrap(),
    )
}

#[test]
fn a_truncated_source_fails_the_copy_also_after_it_has_grown_again() {
    for (is_paused, new_records) in [
        (false, ""),
        (true, "x=1"),
        (true, "x=1 y=1"),
        (true, "x=1 y=1 z=1"),
    ] {
        let (mut source, mut target) = pair();
        let (data, old) = (
            source.kafka.directory().join("node-1"),
            tempfile::tempdir().unwrap(),
        );
        target.link(&source, "");
        source.write("a=1 b=1");
        source.kafka.stop_node(1).unwrap();
        copy_directory(&data, &old.path().join("data"));
        source.kafka.start_node(1).unwrap();
        source.write("c=1 d=1");
        target.catch_up(&source, TOPIC);
        if is_paused {
            target.mirrors("--pause");
        }
        source.kafka.stop_node(1).unwrap();
        copy_directory(&old.path().join("data"), &data);
        source.kafka.start_node(1).unwrap();
        source.write(new_records);
        target.mirrors("--resume");
        wait_for_failure(&target, "truncated or replaced");
        target.kafka.restart().unwrap();
        source.write("p=1 q=1 r=1");
        wait_for_failure(&target, "truncated or replaced");
        assert_eq!(target.read(TOPIC), "0:a=1 1:b=1 2:c=1 3:d=1");
        target.refuses("--promote --execute", "truncated or replaced");
        target.refuses("--verify", "the records at offset 2 differ");
        assert!(target.mirrors("--recover").contains("Add --execute"));
        target.mirrors("--recover --execute");
        assert!(saved(&target).ends_with("2:c=1 3:d=1"));
        target.assert_equal(&source, TOPIC);
    }
}

#[test]
fn an_unclean_election_at_the_source_is_named_by_its_offset() {
    let topic = Topic::new(TOPIC, 1)
        .replication_factor(2)
        .set("min.insync.replicas", 1);
    let (mut source, target) = (
        Side::of(builder().nodes(3).topic_with(topic)),
        Side::of(builder()),
    );
    target.link(&source, "");
    source.write("a=1 b=1");
    let behind = source.kafka.leader(TOPIC, 0).unwrap().unwrap();
    let ahead = source.kafka.move_leader(TOPIC, 0, None).unwrap();
    source.kafka.stop_node(behind).unwrap();
    source.write("c=1");
    target.catch_up(&source, TOPIC);
    target.mirrors("--pause");
    source.kafka.stop_node(ahead).unwrap();
    source.kafka.start_nodes(&[behind]).unwrap();
    wait::until("the other replica leads", || {
        source.try_tool("leader-election --election-type unclean --topic t --partition 0");
        source.kafka.leader(TOPIC, 0).unwrap() == Some(behind)
    });
    source.write("x=1 y=1");
    target.mirrors("--resume");
    wait_for_failure(&target, "from offset 2 on");
}

#[test]
fn a_deleted_or_recreated_source_topic_leaves_the_copy() {
    let (source, target) = pair();
    target.link(&source, "");
    source.write("a=1");
    target.catch_up(&source, TOPIC);
    source.tool("topics --delete --topic t");
    wait_for_failure(&target, "no longer has this topic");
    target.refuses("--recover --execute", "its copy stays");
    source.kafka.create_topic(Topic::new(TOPIC, 1)).unwrap();
    source.write("x=1 y=1");
    wait_for_failure(&target, "deleted and created again");
    assert_eq!(target.read(TOPIC), "0:a=1");
    target.mirrors("--recover --execute");
    assert_eq!(saved(&target), "0:a=1");
    target.assert_equal(&source, TOPIC);
}

#[test]
fn another_cluster_at_the_address_is_not_copied() {
    let (mut source, target) = pair();
    target.link(&source, "");
    source.write("a=1");
    target.catch_up(&source, TOPIC);
    // The stopped node keeps its port reserved.
    source.kafka.stop_node(1).unwrap();
    let other = Side::of(
        builder()
            .ports([source.kafka.address(1).unwrap().port()])
            .topic(TOPIC, 1)
            .topic("new", 1),
    );
    other.write("x=1 y=1");
    wait_for_failure(&target, "leads to the cluster");
    target.refuses("--promote --execute", "leads to the cluster");
    assert!(target.read(TOPIC) == "0:a=1" && target.status("new").is_null());
    drop(other);
    source.kafka.start_node(1).unwrap();
    source.write("b=1");
    target.assert_equal(&source, TOPIC);
}

#[test]
fn a_pause_beyond_delete_retention_fails_a_compacted_copy() {
    let topic = Topic::new(TOPIC, 1).set("cleanup.policy", "compact");
    let (source, target) = (Side::of(builder().topic_with(topic)), Side::of(builder()));
    source.write("a=1 b=1");
    target.link(&source, "sync.interval.ms=600000");
    target.catch_up(&source, TOPIC);
    target.mirrors("--pause --topics t");
    // The copy still has the longer time when it resumes.
    source.tool("configs --alter --topic t --add-config delete.retention.ms=0");
    source.write("a= c=1");
    (0..2).for_each(|_| source.kafka.run_compaction(TOPIC).unwrap());
    target.mirrors("--resume --topics t");
    wait_for_failure(&target, "delete.retention.ms");
    target.refuses("--verify", "only the copy has the record at offset 0");
    target.mirrors("--recover --execute");
    target.assert_equal(&source, TOPIC);
}

#[test]
fn a_copy_that_has_lost_its_setting_fails_and_can_be_stopped() {
    let (source, target) = pair();
    target.link(&source, "");
    source.write("a=1");
    let _open = source.begin("x", "b=1");
    target.catch_up(&source, TOPIC);
    target.tool("configs --alter --topic t --add-config ottla.mirror.state=open");
    target.write("own=1");
    wait_for_failure(&target, "lost its setting");
    target.mirrors("--resume");
    target.refuses("--recover --execute", "records of its own");
    // The open transaction shows only once the topic is paused, which the refusal undoes.
    target.refuses("--stop --execute", "open transactions");
    target.write("own=2");
    target.mirrors("--stop --execute --accept-loss");
    assert_eq!(target.read(TOPIC), "0:a=1 2:own=1 3:own=2");
}

#[test]
fn a_deleted_copy_is_created_again_only_on_request() {
    let (source, target) = pair();
    target.link(&source, "");
    source.write("a=1");
    target.catch_up(&source, TOPIC);
    target.tool("topics --delete --topic t");
    wait_for_failure(&target, "The copy was deleted");
    target.mirrors("--recover --execute");
    target.assert_equal(&source, TOPIC);
}

#[test]
fn an_existing_topic_is_taken_over_only_on_request_and_if_it_is_empty() {
    let both = || builder().topic(TOPIC, 1).topic("used", 1);
    let (source, target) = (Side::of(both()), Side::of(both()));
    source.write("a=1");
    target.try_write("used", "own=1").unwrap();
    assert!(
        target
            .link(&source, "")
            .contains("this cluster has a topic of that name")
    );
    target.refuses("--start --topics .*", "used has had records");
    target.mirrors("--start --topics t");
    target.assert_equal(&source, TOPIC);
    target.try_write("used", "own=2").unwrap();
}

#[test]
fn an_outage_of_the_source_makes_the_lag_unknown() {
    let (mut source, target) = pair();
    target.link(&source, "");
    target.catch_up(&source, TOPIC);
    source.kafka.kill_node(1).unwrap();
    target.wait_for_text("MIRRORING  unknown");
    source.kafka.start_node(1).unwrap();
    source.write("a=1");
    target.assert_equal(&source, TOPIC);
}

#[test]
fn a_link_that_cannot_reach_its_source_is_not_created() {
    let (mut source, target) = pair();
    source.kafka.stop_node(1).unwrap();
    for (file, cause) in [
        (
            source.link_file("request.timeout.ms=500"),
            "Cannot reach the source",
        ),
        (target.link_file(""), "the id of this cluster"),
    ] {
        target.refuses(&format!("--create --mirror-config {file}"), cause);
        wait::until("the link is gone", || {
            target.tool("cluster-mirrors --list").contains("no links")
        });
    }
}

#[test]
fn a_rollback_is_noticed_between_two_fetches_and_with_older_epochs() {
    // The rate limit pauses the link for some seconds after the large record.
    for (settings, restarts) in [("max.bytes.per.second=1024", 0), ("", 2)] {
        let (mut source, target) = pair();
        let files = tempfile::tempdir().unwrap();
        let (data, old) = (
            source.kafka.directory().join("node-1"),
            files.path().join("data"),
        );
        source.kafka.stop_node(1).unwrap();
        copy_directory(&data, &old);
        source.kafka.start_node(1).unwrap();
        (0..restarts).for_each(|_| source.kafka.restart().unwrap());
        target.link(&source, settings);
        source.write(&format!("a={}", "x".repeat(5000)));
        wait::until("the record is copied", || {
            target.status(TOPIC)["partitions"][0]["end"] == 1
        });
        source.kafka.stop_node(1).unwrap();
        copy_directory(&old, &data);
        source.kafka.start_node(1).unwrap();
        source.write("x=1 y=1");
        wait_for_failure(&target, "truncated or replaced");
        target.mirrors("--recover --execute");
        assert!(saved(&target).starts_with("0:a=x"));
        target.assert_equal(&source, TOPIC);
    }
}

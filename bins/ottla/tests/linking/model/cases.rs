//! Short histories that few seeds contain.

use ottla_broker::Topic;
use ottla_client::OffsetSpec;
use ottla_test_wait as wait;

use crate::{
    failures::copy_directory,
    side::{Side, TOPIC, builder, pair},
};

#[test]
fn deleted_offsets_are_reported_also_by_a_copy_that_was_empty() {
    let (source, target) = pair();
    target.link(&source, "");
    target.catch_up(&source, TOPIC);
    target.mirrors("--pause");
    source.write("a=1 b=1 c=1");
    source.delete_before(2).unwrap();
    target.mirrors("--resume");
    target.catch_up(&source, TOPIC);
    target.wait_for_text("the source deleted offsets 0 to 1");
}

#[test]
fn a_copy_that_ends_with_deleted_offsets_keeps_its_end_through_a_promote_and_a_crash() {
    for settings in ["follow.log.start=false", ""] {
        let (source, mut target) = pair();
        target.link(&source, settings);
        source.write("a=1");
        target.catch_up(&source, TOPIC);
        target.mirrors("--pause");
        source.write("b=1 c=1 d=1");
        source.delete_before(4).unwrap();
        target.mirrors("--resume");
        target.mirrors("--promote --execute");
        target.kafka.kill_node(1).unwrap();
        target.kafka.start_node(1).unwrap();
        target.write("e=1");
        assert!(target.read(TOPIC).ends_with("4:e=1"), "{settings}");
    }
}

#[test]
fn a_transaction_whose_records_are_deleted_is_no_difference() {
    let (source, target) = pair();
    let _open = source.begin("x", "a=1");
    source.write("b=1 c=1");
    source.delete_before(2).unwrap();
    target.link(&source, "");
    target.catch_up(&source, TOPIC);
    target.mirrors("--verify");
}

#[test]
fn an_empty_copy_with_an_open_transaction_notices_a_removed_marker() {
    let topic = Topic::new(TOPIC, 1)
        .set("cleanup.policy", "compact,delete")
        .set("delete.retention.ms", 0);
    let (source, target) = (Side::of(builder().topic_with(topic)), Side::of(builder()));
    target.link(&source, "");
    let open = source.begin("x", "a=1");
    target.catch_up(&source, TOPIC);
    source.delete_before(1).unwrap();
    // The marker would stay as long as the segment with its transaction.
    source.kafka.run_retention(TOPIC).unwrap();
    wait::until("the start has moved", || {
        target.offsets(TOPIC, OffsetSpec::Earliest) == [1]
    });
    target.mirrors("--pause");
    open.end(true);
    source.write("b=1");
    (0..3).for_each(|_| source.kafka.run_compaction(TOPIC).unwrap());
    target.mirrors("--resume");
    target.wait_for_text("delete.retention.ms");
    target.mirrors("--recover --execute");
    target.assert_equal(&source, TOPIC);
}

#[test]
fn a_source_that_has_lost_only_leader_epochs_is_followed() {
    let (mut source, target) = pair();
    let files = tempfile::tempdir().unwrap();
    let data = source.kafka.directory().join("node-1");
    let old = files.path().join("data");
    target.link(&source, "");
    source.write("a=1");
    source.kafka.stop_node(1).unwrap();
    copy_directory(&data, &old);
    for _ in 0..3 {
        source.kafka.start_node(1).unwrap();
        target.catch_up(&source, TOPIC);
        source.kafka.stop_node(1).unwrap();
        target.wait_for_text("unknown");
    }
    copy_directory(&old, &data);
    source.kafka.start_node(1).unwrap();
    source.write("b=1");
    target.assert_equal(&source, TOPIC);
}

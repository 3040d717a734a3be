//! Sources whose readers skip the records of a deleted segment file.

use std::{fs, path::PathBuf};

use ottla_broker::Topic;
use ottla_test_wait as wait;
use serde_json::{Value, json};

use crate::{
    application::open_without_acls,
    copying::first_segment,
    side::{Side, TOPIC, builder, pair},
};

/// A source in which each batch has a segment of its own, and an empty target.
fn segmented_pair() -> (Side, Side) {
    let topic = Topic::new(TOPIC, 1).set("internal.segment.bytes", 100);
    (Side::of(builder().topic_with(topic)), Side::of(builder()))
}

fn segment(side: &Side, base: i64) -> PathBuf {
    first_segment(side).with_file_name(format!("{base:020}.log"))
}

fn while_stopped(side: &mut Side, change: impl FnOnce()) {
    side.kafka.stop_node(1).unwrap();
    change();
    side.kafka.start_node(1).unwrap();
}

/// Deletes a segment file, and returns its contents.
fn lose(side: &mut Side, base: i64) -> Vec<u8> {
    let file = segment(side, base);
    let bytes = fs::read(&file).unwrap();
    while_stopped(side, || fs::remove_file(file).unwrap());
    bytes
}

fn put_back(side: &mut Side, base: i64, bytes: &[u8]) {
    let file = segment(side, base);
    while_stopped(side, || fs::write(file, bytes).unwrap());
}

pub(crate) fn await_loss(side: &Side) {
    wait::until("the loss is recorded", || {
        let said = side.try_tool("health").1;
        said.contains("--acknowledge-losses") && !said.contains("has not stored")
    });
}

fn lost(target: &Side) -> Value {
    target.status(TOPIC)["partitions"][0]["lost"].clone()
}

#[test]
fn a_copy_that_ends_within_a_hole_aborts_its_open_transactions() {
    for (others, is_acknowledged) in [("", false), ("c=1 d=1", false), ("c=1", true)] {
        let (mut source, mut target) = pair();
        target.link(&source, "");
        source.write("a=1");
        let open = source.begin("x", "b=aborted");
        target.catch_up(&source, TOPIC);
        target.mirrors("--pause");
        source.write(others);
        open.end(false);
        let end = 3 + others.split_whitespace().count();
        lose(&mut source, 0);
        if is_acknowledged {
            await_loss(&source);
            source.tool("health --acknowledge-losses");
        }
        target.mirrors("--resume");
        target.catch_up(&source, TOPIC);
        assert_eq!(lost(&target), json!([[2, end]]));

        // The copy's own marker is no sign of another history.
        target.kafka.restart().unwrap();
        source.begin("x", "e=1").end(true);
        target.catch_up(&source, TOPIC);
        assert_eq!(target.read(TOPIC), format!("0:a=1 {end}:e=1"));
    }
}

#[test]
fn a_late_record_that_the_source_has_lost_does_not_count_as_aborted() {
    let (mut source, target) = segmented_pair();
    source.write("a=1");
    target.link(&source, "");
    target.catch_up(&source, TOPIC);
    target.mirrors("--stop --execute");
    source.write("b=1");
    lose(&mut source, 1);
    await_loss(&source);
    target.refuses("--verify", "t-0");
}

#[test]
fn a_copy_stops_if_a_hole_has_no_room_for_its_abort_markers() {
    let (mut source, target) = pair();
    target.link(&source, "");
    let (first, second) = (source.begin("x", "a=aborted"), source.begin("y", "b=1"));
    target.catch_up(&source, TOPIC);
    target.mirrors("--pause");
    first.end(false);
    drop(second);
    lose(&mut source, 0);
    source.begin("x", "c=1").end(true);
    source.write("d=1");
    target.mirrors("--resume");
    target.wait_for_text("outcome of open transactions");
    target.mirrors("--recover --accept-loss --execute");
    target.catch_up(&source, TOPIC);
    assert_eq!(target.read(TOPIC), "5:d=1");
}

#[test]
fn skipped_records_are_lost_offsets_and_a_problem_once_the_source_has_them_again() {
    let (mut source, target) = segmented_pair();
    source.write("a=1 b=1 c=1");
    let file = lose(&mut source, 1);
    target.link(&source, "");
    target.catch_up(&source, TOPIC);
    assert_eq!(lost(&target), json!([[1, 2]]));
    target.wait_for_text("Ready to switch");

    put_back(&mut source, 1, &file);
    let text = target.wait_for_text("t-0 (offsets 1 to 1)");
    assert!(
        text.contains("Not ready to switch") && !text.contains("would lose 0"),
        "{text}"
    );
    source.write("d=1");
    target.catch_up(&source, TOPIC);
    target.refuses("--promote --execute", "t-0 (offsets 1 to 1)");

    target.tool("topics --delete --topic t");
    target.wait_for_text("The copy was deleted");
    target.mirrors("--recover --execute");
    target.assert_equal(&source, TOPIC);
    target.wait_for_text("Ready to switch");
}

#[test]
fn a_marker_in_the_place_of_a_lost_one_is_a_lost_offset() {
    let (mut source, target) = segmented_pair();
    source.begin("x", "a=committed").end(true);
    source.write("b=1");
    let file = lose(&mut source, 1);
    target.link(&source, "");
    target.assert_equal(&source, TOPIC);
    assert_eq!(target.read(TOPIC), "2:b=1");
    assert_eq!(lost(&target), json!([[1, 2]]));

    put_back(&mut source, 1, &file);
    let text = target.wait_for_text("t-0 (offsets 1 to 1)");
    assert!(text.contains("Not ready to switch"), "{text}");
}

#[test]
fn abort_markers_that_take_all_offsets_of_a_hole_do_not_hide_it() {
    for is_acknowledged in [false, true] {
        let (mut source, target) = segmented_pair();
        source.begin("x", "a=committed").end(true);
        lose(&mut source, 1);
        await_loss(&source);
        if is_acknowledged {
            source.tool("health --acknowledge-losses");
        }
        target.link(&source, "");
        target.catch_up(&source, TOPIC);
        assert_eq!(lost(&target), json!([[1, 2]]));
    }
}

#[test]
fn a_complete_copy_continues_when_the_source_loses_its_newest_segment() {
    let (mut source, target) = segmented_pair();
    source.write("a=1 b=1");
    target.link(&source, "");
    target.catch_up(&source, TOPIC);
    target.mirrors("--pause");
    lose(&mut source, 1);
    await_loss(&source);
    target.mirrors("--resume");
    target.catch_up(&source, TOPIC);
    source.write("c=1");
    target.catch_up(&source, TOPIC);
    assert_eq!(target.read(TOPIC), "0:a=1 1:b=1 2:c=1");
}

#[test]
fn a_link_needs_no_right_on_the_cluster_to_notice_losses() {
    for is_acknowledged in [false, true] {
        let topic = Topic::new(TOPIC, 1).set("internal.segment.bytes", 100);
        let source = open_without_acls().set("super.users", "User:nobody");
        let (mut source, target) = (Side::of(source.topic_with(topic)), Side::of(builder()));
        source.write("a=1 b=1 c=1");
        lose(&mut source, 1);
        await_loss(&source);
        if is_acknowledged {
            source.tool("health --acknowledge-losses");
        }
        source.tool("acls --add --allow-principal User:* --operation All --cluster");
        let operations = "--operation Describe --operation DescribeConfigs";
        source.tool(&format!(
            "acls --add --deny-principal User:* {operations} --cluster"
        ));
        target.link(&source, "acls.include=\ngroups.include=");
        target.catch_up(&source, TOPIC);
        assert_eq!(lost(&target), json!([[1, 2]]));
    }
}

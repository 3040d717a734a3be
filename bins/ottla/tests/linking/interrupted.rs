//! Switches that are killed, or meet another one.

use std::process::{Child, Stdio};

use ottla_broker::Topic;
use ottla_test_wait as wait;

use crate::{
    server::binary,
    side::{Side, TOPIC, builder, pair},
};

pub(crate) fn spawn(target: &Side, action: &str) -> Child {
    binary()
        .args(["cluster-mirrors", "--mirror", "dr", "--execute"])
        .args(action.split(' '))
        .args(["--bootstrap-server", target.kafka.bootstrap_servers()])
        .stdout(Stdio::null())
        .stderr(Stdio::piped())
        .spawn()
        .unwrap()
}

#[track_caller]
fn assert_fails(process: Child, cause: &str) {
    let output = process.wait_with_output().unwrap();
    let text = String::from_utf8(output.stderr).unwrap();
    assert!(!output.status.success() && text.contains(cause), "{text}");
}

#[test]
fn a_killed_promote_is_reported_and_undone_by_a_resume() {
    let (source, target) = pair();
    target.link(&source, "");
    let open = source.begin("x", "a=1");
    target.catch_up(&source, TOPIC);
    let mut promote = spawn(&target, "--promote");
    source.wait_for_text("Sealed");
    promote.kill().unwrap();
    promote.wait().unwrap();
    target.wait_for_text("A --promote of t is not finished");
    let (code, health) = target.try_tool("health --verbose");
    assert!(code != 0 && health.contains("--resume"), "{health}");
    assert!(
        target
            .mirrors("--resume")
            .contains("Undid the promote of t")
    );
    open.end(true);
    source.write("b=1");
    target.assert_equal(&source, TOPIC);
    wait::until("the problem is gone", || {
        !target.mirrors("--describe").contains("Problem")
    });
}

#[test]
fn a_promote_that_a_stop_has_overtaken_changes_neither_side() {
    let (source, target) = pair();
    target.link(&source, "");
    let open = source.begin("x", "a=1");
    target.catch_up(&source, TOPIC);
    let promote = spawn(&target, "--promote");
    source.wait_for_text("Sealed");
    target.mirrors("--stop --execute --accept-loss");
    open.end(true);
    assert_fails(promote, "Another command has taken over t");
    target.write("b=1");
    assert!(source.try_write(TOPIC, "c=1").is_err());
}

#[test]
fn a_second_target_leaves_the_seal_of_the_first() {
    let ((source, first), second) = (pair(), Side::of(builder()));
    for target in [&first, &second] {
        target.link(&source, "");
        target.catch_up(&source, TOPIC);
    }
    first.mirrors("--promote --execute");
    second.refuses("--promote --execute", "sealed already");
    second.mirrors("--resume");
    assert!(source.try_write(TOPIC, "a=1").is_err());
}

#[test]
fn a_recover_does_not_delete_a_topic_that_was_opened_meanwhile() {
    let (source, target) = pair();
    target.link(&source, "");
    source.write("a=1");
    target.catch_up(&source, TOPIC);
    source.tool("topics --delete --topic t");
    source.kafka.create_topic(Topic::new(TOPIC, 1)).unwrap();
    // The saved records cannot be written, which holds up the command.
    let fault = ottla_broker::Fault::error("Produce", "NOT_ENOUGH_REPLICAS");
    target
        .kafka
        .inject(fault.times(1_000_000).client_id("__ottla_restore"))
        .unwrap();
    let recover = spawn(&target, "--recover");
    wait::until("the saving has begun", || {
        target.tool("topics --list").contains("t.saved-")
    });
    target.mirrors("--stop --execute");
    target.write("own=1");
    target.kafka.clear_faults();
    assert_fails(recover, "t is kept");
    assert_eq!(target.read(TOPIC), "0:a=1 1:own=1");
}

#[test]
fn a_promote_that_was_killed_before_its_seal_leaves_that_of_another_target() {
    let ((source, first), second) = (pair(), Side::of(builder()));
    source.write(&format!("a={} ", "x".repeat(900_000)).repeat(3));
    first.link(&source, "max.bytes.per.second=1024");
    second.link(&source, "");
    second.catch_up(&source, TOPIC);
    wait::until("a record is copied", || {
        first.status(TOPIC)["partitions"][0]["end"] == 1
    });
    let mut promote = spawn(&first, "--promote");
    first.wait_for_text("is not finished");
    promote.kill().unwrap();
    promote.wait().unwrap();
    second.mirrors("--promote --execute");
    first.refuses("--promote --execute", "sealed already");
    first.mirrors("--resume");
    assert!(source.try_write(TOPIC, "a=1").is_err());
}

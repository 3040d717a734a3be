//! `--promote`, `--stop` and `--reverse`.

use std::process::{Command, Stdio};

use ottla_client::{ErrorCode, TopicPartition};
use ottla_test_wait as wait;

use crate::{
    failures::saved,
    side::{Side, TOPIC, builder, pair},
};

fn producer_ids(side: &Side) -> Vec<i64> {
    let producers = side.admin(async |admin| {
        admin
            .producers_of(&TopicPartition::new(TOPIC, 0), None)
            .await
    });
    let mut ids = Vec::from_iter(producers.unwrap().iter().map(|it| it.producer_id));
    ids.sort_unstable();
    ids
}

#[test]
fn a_promote_seals_the_source_and_opens_an_equal_topic() {
    let (source, target) = (
        Side::of(builder().topic(TOPIC, 2).topic("later", 1)),
        Side::of(builder().nodes(3)),
    );
    target.link(&source, "");
    source.write("a=1 b=1");
    target.catch_up(&source, "later");
    assert!(
        target
            .mirrors("--promote --topics t")
            .contains("Add --execute")
    );
    source.write("c=1");
    target.mirrors("--promote --topics t --execute");
    assert_eq!(
        source.try_write(TOPIC, "late=1").unwrap_err().code(),
        Some(ErrorCode::POLICY_VIOLATION)
    );
    target.write("d=1");
    assert_eq!(target.read(TOPIC), "0:a=1 1:b=1 2:c=1 3:d=1");
    assert!(
        target
            .mirrors("--promote --topics t --execute")
            .contains("are stopped")
    );
    assert_eq!(
        (
            &target.status(TOPIC)["state"],
            &target.status("later")["state"]
        ),
        (&"STOPPED".into(), &"MIRRORING".into())
    );
    target.refuses("--delete", "still has copies: later");
    target.mirrors("--promote --execute");
    target.mirrors("--verify");
    target.mirrors("--delete");
    assert!(
        !target
            .tool("configs --describe --topic t --all")
            .contains("ottla.mirror")
    );
}

#[test]
fn a_promote_leaves_no_new_topic_behind_unasked() {
    let (source, target) = pair();
    target.link(&source, "");
    target.catch_up(&source, TOPIC);
    target.mirrors("--pause");
    source.tool("topics --create --topic new");
    target.refuses("--promote --execute", "new: The link has no copy of it yet");
    let (_, output) = target.try_tool("cluster-mirrors --mirror dr --promote --topics t");
    assert!(!output.contains("new:"), "{output}");
    target.mirrors("--resume");
    target.catch_up(&source, "new");
    assert!(
        target
            .mirrors("--promote --execute")
            .contains("Promoted 2 topic(s)")
    );
}

#[test]
fn no_producer_of_the_target_shares_an_id_with_one_of_the_source() {
    let (source, target) = pair();
    source.write("a=1");
    target.link(&source, "");
    target.catch_up(&source, TOPIC);
    target.mirrors("--promote --execute");
    target.write("b=1");
    let (old, ids) = (producer_ids(&source)[0], producer_ids(&target));
    // A producer that outlives the switch brings an id of the source's range.
    assert!(
        (1 << 46..1 << 48).contains(&ids[0]) && ids[1] == (1 << 62) + old,
        "{ids:?}"
    );
}

#[test]
fn a_promote_waits_for_open_transactions_or_undoes_itself() {
    let (source, target) = pair();
    target.link(&source, "");
    let open = source.begin("x", "a=1");
    target.catch_up(&source, TOPIC);
    wait::retry(|| {
        let (code, output) =
            target.try_tool("cluster-mirrors --mirror dr --promote --execute --timeout 1");
        assert_eq!(code, 1, "{output}");
        output
            .contains("open transaction from offset 0")
            .then_some(())
            .ok_or(output)
    });
    source.write("b=1");
    std::thread::scope(|scope| {
        let promote = scope.spawn(|| target.mirrors("--promote --execute"));
        wait::until("the source is sealed", || {
            source.tool("cluster-mirrors --list").contains("Sealed")
        });
        open.end(true);
        promote.join().unwrap();
    });
    assert_eq!(target.read(TOPIC), "0:a=1 1:b=1");
}

#[test]
fn a_stop_needs_no_source_and_aborts_open_transactions() {
    let (mut source, mut target) = pair();
    target.link(&source, "");
    source.write("a=1");
    drop(source.begin("x", "b=1"));
    target.catch_up(&source, TOPIC);
    source.kafka.kill_node(1).unwrap();
    let plan = target.mirrors("--stop");
    assert!(
        plan.contains("lacks 0 offset(s) of those") && plan.contains("from offset(s) 1"),
        "{plan}"
    );
    target.kafka.restart().unwrap();
    assert!(
        target
            .mirrors("--stop --execute")
            .contains("it is unknown how many records it lacks")
    );
    target.write("c=1");
    assert_eq!(target.read(TOPIC), "0:a=1 3:c=1");
}

#[test]
fn a_reverse_after_a_promote_continues_in_place() {
    let (a, b) = pair();
    a.begin("x", "a=1").end(true);
    b.link(&a, "");
    b.catch_up(&a, TOPIC);
    b.mirrors("--promote --execute");
    assert!(a.link(&b, "").contains("a promote has sealed it"));
    for (round, (old, new)) in [(&a, &b), (&b, &a), (&a, &b)].into_iter().enumerate() {
        new.begin("x", &format!("r={round}")).end(true);
        assert!(old.mirrors("--reverse").contains("ends at the fork"));
        assert!(
            old.mirrors("--reverse --execute")
                .contains("1 continue in place")
        );
        assert!(
            old.mirrors("--reverse --execute")
                .contains("No selected topic needs")
        );
        old.assert_equal(new, TOPIC);
        old.mirrors("--promote --execute");
    }
    assert_eq!(a.read(TOPIC), "0:a=1 2:r=0 4:r=1 6:r=2");
}

#[test]
fn a_reverse_after_a_stop_saves_the_records_that_only_the_old_source_has() {
    let (a, b) = pair();
    b.link(&a, "");
    a.write("a=1");
    let open = a.begin("x", "split=1");
    b.catch_up(&a, TOPIC);
    b.mirrors("--stop --execute");
    open.end(true);
    a.write("late=1");
    b.write("new=1");
    b.refuses("--promote --execute", "t-0 (offsets 2 to 3)");
    a.link(&b, "");
    assert!(a.mirrors("--reverse").contains("up to 3 offset(s)"));
    a.mirrors("--reverse --topics t --execute");
    assert_eq!(saved(&a), "1:split=1 3:late=1");
    a.assert_equal(&b, TOPIC);
    assert_eq!(a.read(TOPIC), "0:a=1 3:new=1");
}

/// The command is killed after each of its changes in turn, which the source or the target shows.
#[test]
fn a_killed_switch_is_finished_by_repeating_it() {
    for (action, sign) in [
        ("--promote", "Sealed"),
        ("--promote", "PAUSED"),
        ("--promote", "STOPPING"),
        ("--stop", "PAUSED"),
        ("--stop", "STOPPING"),
    ] {
        let (source, target) = pair();
        target.link(&source, "");
        source.write("a=1");
        let _open = (action == "--stop").then(|| source.begin("x", "open=1"));
        target.catch_up(&source, TOPIC);
        let mut command = Command::new(env!("CARGO_BIN_EXE_ottla"));
        command.args([
            "cluster-mirrors",
            "--mirror",
            "dr",
            action,
            "--execute",
            "--bootstrap-server",
        ]);
        let mut process = command
            .arg(target.kafka.bootstrap_servers())
            .stdout(Stdio::null())
            .spawn()
            .unwrap();
        // The command may also finish before its step is seen.
        while process.try_wait().unwrap().is_none() {
            if [&source, &target]
                .iter()
                .any(|it| it.tool("cluster-mirrors --list").contains(sign))
            {
                process.kill().unwrap();
            }
        }
        target.mirrors(&format!("{action} --execute"));
        target.write("b=1");
        let expected = if action == "--stop" {
            "0:a=1 3:b=1"
        } else {
            "0:a=1 1:b=1"
        };
        assert_eq!(target.read(TOPIC), expected, "{action} at {sign}");
    }
}

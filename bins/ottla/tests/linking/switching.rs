//! `--promote`, `--stop` and `--reverse`.

use ottla_client::{ErrorCode, OffsetSpec, TopicPartition, relay::produce_once};
use ottla_records::{BatchBuilder, ProducerEpoch, ProducerId, RecordDraft, WallMs};
use ottla_test_wait as wait;

use crate::{
    failures::saved,
    interrupted::spawn,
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
            .contains("Promoted 2 topics")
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
    let mut batch = BatchBuilder::new().producer(ProducerId(old), ProducerEpoch(0), 0);
    batch.append(&RecordDraft::new(WallMs(1), Some(b"old"), Some(b"1")));
    target.admin(async |admin| {
        let id = admin.describe_all_partitions().await.unwrap().topics[TOPIC].id;
        let (connection, limit) = (
            admin.cluster().node(1).await.unwrap(),
            admin.cluster().config().api_timeout,
        );
        produce_once(&connection, TOPIC, id, 0, &batch.build().unwrap(), limit)
            .await
            .unwrap();
    });
    assert_eq!(target.read(TOPIC), "0:a=1 1:b=1 2:old=1");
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
    let plan = target.mirrors("--stop --accept-loss");
    assert!(
        plan.contains("lacks 0 offsets of those") && plan.contains("from offset 1"),
        "{plan}"
    );
    target.kafka.restart().unwrap();
    assert!(
        target
            .mirrors("--stop --execute --accept-loss")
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
    assert!(a.link(&b, "").contains("it is sealed"));
    for (round, (old, new)) in [(&a, &b), (&b, &a), (&a, &b)].into_iter().enumerate() {
        new.begin("x", &format!("r={round}")).end(true);
        assert!(old.mirrors("--reverse").contains("ends at the fork"));
        assert!(
            old.mirrors("--reverse --execute")
                .contains("1 continued in place")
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
fn each_switch_is_visible_when_it_returns() {
    let (a, b) = (
        Side::of(builder().topic(TOPIC, 1)),
        Side::of(builder().nodes(3)),
    );
    b.link(&a, "");
    b.catch_up(&a, TOPIC);
    a.link(&b, "");
    for (side, options, state) in [
        (&b, "--pause", "PAUSED"),
        (&b, "--resume", "MIRRORING"),
        (&b, "--promote --execute", "STOPPED"),
        (&a, "--reverse --execute", "MIRRORING"),
        (&a, "--stop --execute", "STOPPED"),
        (&b, "--reverse --execute", "MIRRORING"),
        (&b, "--stop --execute", "STOPPED"),
        (&b, "--start --topics t", "MIRRORING"),
    ] {
        side.mirrors(options);
        assert_eq!(side.status(TOPIC)["state"], state, "{options}");
        let described = side.mirrors("--describe");
        assert!(!described.contains("is not finished"), "{described}");
    }
}

#[test]
fn a_reverse_after_a_stop_saves_the_records_that_only_the_old_source_has() {
    let (a, b) = pair();
    b.link(&a, "");
    a.write("a=1");
    let open = a.begin("x", "split=1");
    b.catch_up(&a, TOPIC);
    b.mirrors("--stop --execute --accept-loss");
    open.end(true);
    a.write("late=1");
    b.write("new=1");
    b.refuses("--promote --execute", "t-0 (offsets 1 to 3)");
    a.link(&b, "");
    assert!(a.mirrors("--reverse").contains("up to 3 offsets"));
    a.mirrors("--reverse --topics t --execute");
    assert_eq!(saved(&a), "1:split=1 3:late=1");
    a.assert_equal(&b, TOPIC);
    assert_eq!(a.read(TOPIC), "0:a=1 3:new=1");
}

#[test]
fn a_promote_refuses_a_namesake_a_mistyped_name_and_missing_schemas() {
    let source = Side::of(builder().topic(TOPIC, 1).topic("pay", 1));
    let target = Side::of(builder().topic("pay", 1));
    source.tool("topics --create --topic _schemas --config cleanup.policy=compact");
    target.link(&source, "");
    target.catch_up(&source, TOPIC);
    target.catch_up(&source, "_schemas");
    target.refuses("--promote --execute", "pay: The link has no copy");
    target.refuses(
        "--promote --topics t,typo --execute",
        "no topic that matches",
    );
    target.mirrors("--pause --topics _schemas");
    target.refuses("--promote --topics t", "schemas may be missing");
    target.mirrors("--resume");
    target.mirrors("--promote --topics t --execute");
}

#[test]
fn a_chain_keeps_producers_apart_and_is_promoted_from_its_start() {
    let ((a, b), c) = (pair(), Side::of(builder()));
    a.begin("x", "a=1").end(true);
    b.link(&a, "");
    c.link(&b, "");
    b.catch_up(&a, TOPIC);
    c.assert_equal(&a, TOPIC);
    c.refuses("--promote --execute", "a copy itself");
    b.mirrors("--promote --execute");
    b.begin("x", "b=1").end(false);
    c.assert_equal(&b, TOPIC);
    assert_eq!(producer_ids(&c).len(), 2);
}

#[test]
fn a_transaction_before_the_log_start_holds_up_a_promote_and_is_aborted_by_a_stop() {
    let (source, target) = pair();
    target.link(&source, "");
    let _open = source.begin("x", "a=1");
    target.catch_up(&source, TOPIC);
    source.delete_before(1).unwrap();
    wait::until("the start has moved", || {
        target.offsets(TOPIC, OffsetSpec::Earliest) == [1]
    });
    target.refuses("--promote --execute --timeout 2", "Nothing was promoted");
    assert!(
        target
            .mirrors("--stop --execute --accept-loss")
            .contains("aborts the open")
    );
    target.write("b=1");
    assert_eq!(target.read(TOPIC), "2:b=1");
}

#[test]
fn a_stop_names_the_partitions_and_topics_that_were_never_copied() {
    let mut source = Side::of(builder().topic(TOPIC, 1).topic("large", 2));
    let target = Side::of(builder().set("ottla.topic.policy.partitions", "1..1"));
    target.link(&source, "request.timeout.ms=1000");
    target.catch_up(&source, TOPIC);
    source.tool("topics --alter --topic t --partitions 2");
    target.wait_for_text("lacks new partitions");
    assert!(target.status(TOPIC)["lag"].is_null());
    target.refuses("--promote --topics t", "lacks new partitions");
    source.kafka.kill_node(1).unwrap();
    target.wait_for_text("Cannot reach the source");
    let plan = target.mirrors("--stop");
    assert!(
        plan.contains("unknown how many") && plan.contains("The topic large"),
        "{plan}"
    );
}

/// The command is killed after each of its changes in turn, which the source or the target shows.
#[test]
fn a_killed_switch_is_finished_by_repeating_it() {
    for (action, sign) in [
        ("--promote", "Sealed"),
        ("--promote", "PAUSED"),
        ("--promote", "STOPPING"),
        ("--stop --accept-loss", "PAUSED"),
        ("--stop --accept-loss", "STOPPING"),
    ] {
        let (source, target) = pair();
        target.link(&source, "");
        source.write("a=1");
        let _open = (action != "--promote").then(|| source.begin("x", "open=1"));
        target.catch_up(&source, TOPIC);
        let mut process = spawn(&target, action);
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
        let expected = match action {
            "--promote" => "0:a=1 1:b=1",
            _ => "0:a=1 3:b=1",
        };
        assert_eq!(target.read(TOPIC), expected, "{action} at {sign}");
    }
}

//! Topics that are deleted, and copied anew.

use ottla_broker::Topic;
use ottla_test_wait as wait;

use crate::{
    access::with_acls,
    failures::saved,
    groups::commit,
    side::{Side, TOPIC, builder, pair},
};

/// Stops the copy in `b` after two records, and writes a third one to `a`.
fn fork(a: &Side, b: &Side) {
    b.link(a, "");
    a.write("a=1 b=1");
    b.catch_up(a, TOPIC);
    b.mirrors("--stop --execute");
    a.write("late=1");
}

#[test]
fn an_earlier_fork_does_not_reverse_the_side_that_was_opened_last() {
    let (a, b) = pair();
    b.link(&a, "");
    b.catch_up(&a, TOPIC);
    b.mirrors("--promote --execute");
    b.write("b=1");
    a.link(&b, "");
    a.mirrors("--reverse --execute");
    a.catch_up(&b, TOPIC);
    a.mirrors("--stop --execute");
    assert!(
        a.mirrors("--reverse --execute")
            .contains("No selected topic needs")
    );
    a.write("a=1");
    b.mirrors("--promote --execute");
    b.mirrors("--reverse --execute");
    b.assert_equal(&a, TOPIC);
}

#[test]
fn a_replaced_topic_keeps_its_own_settings_history_and_readers() {
    let topic = Topic::new(TOPIC, 1).set("unclean.leader.election.enable", true);
    let (a, b) = (
        Side::of(with_acls().topic_with(topic)),
        Side::of(with_acls()),
    );
    a.tool("acls --add --allow-principal User:eve --operation Read --topic *");
    a.tool("acls --add --deny-principal User:eve --operation Read --topic t");
    fork(&a, &b);
    commit(&a, "local", 1);
    b.delete_before(1).unwrap();
    a.link(&b, "follow.log.start=false");
    assert!(
        a.mirrors("--reverse")
            .contains("the group local loses its offset 1")
    );
    a.mirrors("--reverse --execute");
    assert_eq!(saved(&a), "0:a=1 1:b=1 2:late=1");
    assert!(
        a.tool("configs --describe --topic t")
            .contains("unclean.leader.election.enable=true")
    );
    let acls = a.tool("acls --list");
    assert!(
        acls.contains("name=t.saved-") && acls.matches("DENY").count() == 2,
        "{acls}"
    );
    a.tool("configs --alter --topic t --add-config retention.ms=-1");
    b.tool("configs --alter --topic t --add-config max.message.bytes=12345");
    let settings = wait::for_value("the settings have followed", || {
        Some(a.tool("configs --describe --topic t")).filter(|it| it.contains("12345"))
    });
    assert!(settings.contains(" retention.ms=-1 "), "{settings}");
    assert!(!b.tool("topics --list").contains("saved"));
}

#[test]
fn a_reverse_that_cannot_save_records_seals_nothing() {
    let policy = builder().set("ottla.topic.policy.name.pattern", "[a-z]+");
    let (a, b) = (Side::of(policy.topic(TOPIC, 1)), Side::of(builder()));
    fork(&a, &b);
    a.link(&b, "");
    a.refuses("--reverse --execute", "exempt.pattern");
    a.write("open=1");
}

#[test]
fn a_topic_that_is_deleted_on_both_sides_is_forgotten() {
    for is_stopped in [false, true] {
        let (source, target) = pair();
        target.link(&source, "");
        target.catch_up(&source, TOPIC);
        if is_stopped {
            target.mirrors("--stop --execute");
        }
        target.tool("topics --delete --topic t");
        target.wait_for_text(if is_stopped { "--start" } else { "--recover" });
        source.tool("topics --delete --topic t");
        wait::until("the problem is gone", || {
            !target.mirrors("--describe").contains("Problem")
        });
        source.kafka.create_topic(Topic::new(TOPIC, 1)).unwrap();
        source.write("a=1");
        target.assert_equal(&source, TOPIC);
    }
}

#[test]
fn a_drill_is_undone_by_a_start() {
    let (source, target) = pair();
    target.link(&source, "");
    target.catch_up(&source, TOPIC);
    for has_records in [false, true] {
        target.mirrors("--stop --execute");
        if has_records {
            target.tool("topics --delete --topic t");
        }
        target.mirrors("--start --topics t");
        source.write("a=1");
        target.assert_equal(&source, TOPIC);
    }
}

#[test]
fn a_reverse_deletes_nothing_that_it_cannot_copy_again() {
    let policy = builder().set("ottla.topic.policy.partitions", "1..1");
    let (a, b) = (Side::of(policy.topic(TOPIC, 1)), Side::of(with_acls()));
    fork(&a, &b);
    b.tool("topics --alter --topic t --partitions 2");
    a.link(&b, "");
    a.refuses("--reverse --execute", "like the new copy of t");
    a.refuses("--reverse --execute", "everybody could read it");
    a.write("open=1");
}

#[test]
fn a_topic_keeps_its_narrowed_acls_when_it_is_replaced() {
    let (a, b) = (
        Side::of(with_acls().topic(TOPIC, 1).topic("u", 1)),
        Side::of(with_acls()),
    );
    let allow = "acls --add --operation Read --allow-principal";
    a.tool(&format!(
        "{allow} User:app --topic t --resource-pattern-type prefixed"
    ));
    a.tool(&format!("{allow} User:app --topic *"));
    b.link(&a, "");
    b.catch_up(&a, TOPIC);
    b.mirrors("--promote --topics t --execute");
    a.link(&b, "");
    a.mirrors("--reverse --execute");
    a.mirrors("--stop --execute");
    b.write("late=1");
    for action in ["reverse", "stop"] {
        b.mirrors(&format!("--{action} --topics t --execute"));
        a.tool(&format!("{allow} User:{action} --topic u"));
        let acls = wait::for_value("the ACLs have been compared", || {
            Some(b.tool("acls --list")).filter(|it| it.contains(action))
        });
        // The readers of `t` may also read its saved records.
        assert_eq!(acls.matches("User:app").count(), 3, "{acls}");
        assert!(
            !acls.contains("PREFIXED") && !acls.contains("name=*"),
            "{acls}"
        );
    }
    assert_eq!(saved(&b), "0:late=1");
}

#[test]
fn the_plan_of_a_reverse_names_open_transactions_and_their_remedy() {
    let (a, b) = pair();
    fork(&a, &b);
    a.link(&b, "");
    let plan = a.mirrors("--reverse");
    assert!(
        plan.contains("starts empty") && !plan.contains("transaction"),
        "{plan}"
    );
    let _open = a.begin("x", "open=1");
    assert!(a.mirrors("--reverse").contains("open transactions in t-0"));
    a.tool("transactions forceTerminateTransaction --transactionalId x");
    a.mirrors("--reverse --execute");
    a.assert_equal(&b, TOPIC);
}

//! The plans of commands that can delete records, lower a guarantee or copy more, and the ways past their guards.

use std::time::Duration;

use ottla_broker::Topic;
use ottla_client::{OffsetSpec, ShareConsumer, ShareConsumerConfig};
use ottla_test_wait as wait;
use serde_json::{Value, json};

use crate::{
    failures::saved,
    groups::{commit, wait_for_offset},
    side::{Side, TOPIC, builder, pair},
};

#[track_caller]
fn assert_has(output: &str, texts: &[&str]) {
    for text in texts {
        assert!(output.contains(text), "no {text:?} in: {output}");
    }
}

fn set(side: &Side, settings: &str) {
    side.tool(&format!(
        "configs --alter --topic t --add-config {settings}"
    ));
    let first = settings.split(',').next().unwrap();
    wait::until("the setting applies", || {
        side.tool("configs --describe --topic t").contains(first)
    });
}

/// The settings of the copy, once the link has compared them with the source's.
fn synced_settings(source: &Side, target: &Side) -> String {
    set(source, "max.message.bytes=12345");
    wait::for_value("the settings have followed", || {
        Some(target.tool("configs --describe --topic t")).filter(|it| it.contains("12345"))
    })
}

#[track_caller]
fn wait_for_loss(side: &Side, offsets: &str, cause: &str) {
    wait::retry(|| {
        let (_, health) = side.try_tool("health");
        let text = Vec::from_iter(health.split_whitespace()).join(" ");
        text.contains(&format!("t-0 has lost {offsets} ({cause}"))
            .then_some(())
            .ok_or(health)
    });
}

/// A primary with three records, and its stopped standby.
fn failed_over() -> (Side, Side) {
    let (a, b) = pair();
    a.write("k=1 k=2 k=3");
    b.link(&a, "");
    b.catch_up(&a, TOPIC);
    b.mirrors("--stop --execute");
    (a, b)
}

#[test]
fn an_alter_that_deletes_or_widens_changes_nothing_without_execute() {
    let (source, target) = pair();
    source.tool("topics --create --topic salaries");
    source.write("a=1 b=1 c=1");
    let settings = "topics.include=t\nfollow.log.start=false";
    target.link(&source, settings);
    target.catch_up(&source, TOPIC);
    source.delete_before(2).unwrap();
    let alter = format!("--alter --mirror-config {}", source.link_file(""));
    target.refuses(&alter, "t-0: deletes offsets 0 to 1");
    target.refuses(&alter, "copied too: salaries");
    assert_has(
        &target.link(&source, settings),
        &["exists with these settings"],
    );
    assert_eq!(target.read(TOPIC), "0:a=1 1:b=1 2:c=1");
    target.mirrors(&format!("{alter} --execute"));
    wait::until("the start has moved", || {
        target.offsets(TOPIC, OffsetSpec::Earliest) == [2]
    });
}

#[test]
fn only_risky_changes_of_a_link_need_execute() {
    let (source, target) = pair();
    target.link(&source, "");
    // A paused link stores settings without trying them.
    target.mirrors("--pause");
    let client = source.link_file("");
    let alter = |settings| {
        format!(
            "--alter --mirror-config {} --source-config {client}",
            source.link_file(settings)
        )
    };
    let tls = "security.protocol=SSL";
    for (old, new, risk) in [
        (
            "",
            "max.bytes.per.second=2048\nfollow.log.start=false\ntopics.include=t\ntopics.exclude=x",
            "",
        ),
        ("topics.include=a.*,b|c", "topics.include=a.eu.*,c", ""),
        (
            "replication.factor=2",
            "replication.factor=3\nsecurity.protocol=SSL",
            "",
        ),
        ("topics.include=a.*", "topics.include=a?b", "more topics"),
        ("topics.include=a.*", "topics.include=ab|c", "more topics"),
        ("topics.exclude=__.*,pii.*", "", "more topics"),
        ("", "topics.include=t.saved-AbCd1234", "more topics"),
        ("groups.exclude=g", "", "more groups"),
        ("", "groups.include=g", "fewer groups"),
        ("acls.include=User:a", "", "more users"),
        ("", "acls.include=", "fewer users"),
        (
            "config.properties.exclude=cleanup.policy",
            "",
            "fewer topic settings",
        ),
        ("replication.factor=3", "", "fewer replicas"),
        (tls, "", "TLS off"),
        (
            tls,
            "security.protocol=SSL\nssl.endpoint.identification.algorithm=",
            "host names",
        ),
    ] {
        target.mirrors(&format!("{} --execute", alter(old)));
        match risk {
            "" => drop(target.mirrors(&alter(new))),
            _ => target.refuses(&alter(new), risk),
        }
    }
    target.refuses(
        &alter("topics.exclude=a\ntopics.exclude=b"),
        "more than once",
    );
}

#[test]
fn a_start_that_lowers_a_setting_needs_execute() {
    let (source, target) = pair();
    target.tool("topics --create --topic t --config retention.ms=-1");
    target.link(&source, "");
    target.refuses("--start --topics t", "retention.ms changes from -1");
    target.mirrors("--start --topics t --execute");
    target.catch_up(&source, TOPIC);
}

#[test]
fn a_reverse_keeps_a_longer_history_and_its_retention() {
    for has_forked in [false, true] {
        let (a, b) = failed_over();
        set(&b, "retention.ms=3600000");
        b.delete_before(2).unwrap();
        commit(&a, "g", 3);
        commit(&b, "g", 2);
        if has_forked {
            a.write("late=1");
        }
        a.link(&b, "");
        assert_has(
            &a.mirrors("--reverse"),
            &[
                "keeps retention.ms=604800000",
                "g goes back from offset 3 to the source's 2",
            ],
        );
        a.mirrors("--reverse --execute");
        a.catch_up(&b, TOPIC);
        assert!(!synced_settings(&b, &a).contains("3600000"));
        b.delete_before(3).unwrap();
        for word in ["x=1", "y=1"] {
            b.write(word);
            a.catch_up(&b, TOPIC);
        }
        if has_forked {
            assert_eq!(saved(&a), "0:k=1 1:k=2 2:k=3 3:late=1");
            assert_eq!(a.read(TOPIC), "2:k=3 3:x=1 4:y=1");
        } else {
            assert_eq!(a.read(TOPIC), "0:k=1 1:k=2 2:k=3 3:x=1 4:y=1");
        }
        set(&b, "retention.ms=999999999");
        wait::until("a longer retention follows", || {
            a.tool("configs --describe --topic t").contains("999999999")
        });
    }
}

#[test]
fn a_reverse_saves_a_topic_that_the_source_compacts_or_has_recreated() {
    for is_recreated in [false, true] {
        let (a, b) = failed_over();
        if is_recreated {
            b.tool("topics --delete --topic t");
            b.kafka.create_topic(Topic::new(TOPIC, 1)).unwrap();
        } else {
            set(&b, "cleanup.policy=compact");
        }
        a.link(&b, "");
        let output = a.mirrors("--reverse --execute");
        assert_eq!(output.contains("from delete to compact"), !is_recreated);
        assert_eq!(saved(&a), "0:k=1 1:k=2 2:k=3");
        a.assert_equal(&b, TOPIC);
    }
}

#[test]
fn a_reverse_that_gives_records_up_records_the_loss() {
    for has_forked in [false, true] {
        let (a, b) = failed_over();
        b.delete_before(2).unwrap();
        if has_forked {
            a.write("late=1");
        }
        a.link(&b, "");
        let plan = a.mirrors("--reverse --accept-loss");
        assert_has(&plan, &["t-0: deletes offsets 0 to 1"]);
        assert_eq!(plan.contains("t-0: deletes offsets 3 to 3"), has_forked);
        a.mirrors("--reverse --accept-loss --execute");
        wait::until("the start has moved", || {
            a.offsets(TOPIC, OffsetSpec::Earliest) == [2]
        });
        wait_for_loss(&a, "offsets 0 to 1", "given up");
        assert!(!a.tool("topics --list").contains("saved"));
    }
}

#[test]
fn a_promote_names_lower_guarantees_and_a_reverse_keeps_the_tiering() {
    let bucket = tempfile::tempdir().unwrap();
    let url = format!("file://{}", bucket.path().display());
    let (a, b) = (
        Side::of(builder().nodes(3).set("ottla.tiering.url", url)),
        Side::of(builder()),
    );
    a.tool("topics --create --topic t --replication-factor 3 --config remote.storage.enable=true --config min.insync.replicas=2");
    a.write("a=1");
    b.link(&a, "");
    b.catch_up(&a, TOPIC);
    assert_has(
        &b.mirrors("--promote"),
        &[
            "min.insync.replicas changes from 2 to 1",
            "remote.storage.enable changes from true to false",
            "factor falls from 3 to 1",
        ],
    );
    b.mirrors("--stop --execute");
    set(&a, "local.retention.ms=777777");
    a.write("late=1");
    a.link(&b, "replication.factor=2");
    assert_has(
        &a.mirrors("--reverse --execute"),
        &["factor falls from 3 to 2"],
    );
    assert_has(
        &synced_settings(&b, &a),
        &[
            "remote.storage.enable=true",
            "local.retention.ms=777777",
            "min.insync.replicas=2",
        ],
    );
}

#[test]
fn a_stop_names_the_fork_and_its_readers_also_when_it_is_repeated() {
    let (source, target) = pair();
    source.write("a=1");
    let _open = source.begin("x", "b=1 c=1");
    commit(&source, "g", 5);
    target.link(&source, "");
    wait_for_offset(&target, "g", 3);
    for (options, aborted) in [
        ("", json!([1])),
        (" --execute", json!([1])),
        (" --execute", json!([])),
    ] {
        let output = target.mirrors(&format!("--stop --accept-loss --json{options}"));
        assert_has(
            &output,
            &[
                "t-0: the copy ends at offset 3. Records from offset 1 on",
                "must rewind",
            ],
        );
        let report: Value = output.lines().next().unwrap().parse().unwrap();
        let fork = &report["partitions"][0];
        assert_eq!(
            json!([
                report["executed"],
                fork["end"],
                fork["may_be_lost_from"],
                fork["aborted_transactions"]
            ]),
            json!([!options.is_empty(), 3, 1, aborted])
        );
        assert!(
            options.is_empty() || report["groups"][0]["source_offset"] == 5,
            "{report}"
        );
    }
}

#[test]
fn late_records_at_the_source_fail_a_verify_and_hold_up_a_delete() {
    let (source, target) = failed_over();
    target.mirrors("--verify");
    source.write("late=1 late=2");
    for options in [
        "--verify",
        "--delete",
        "--delete --execute",
        "--delete --accept-loss",
    ] {
        target.refuses(options, "t-0 (offsets 3 to 4)");
    }
    target.mirrors("--pause");
    target.refuses("--delete", "t-0 (offsets 3 to 4)");
    target.mirrors("--delete --accept-loss --execute");
    wait_for_loss(&target, "offsets 3 to 4", "written to the old cluster");
}

#[test]
fn a_promote_goes_past_a_hanging_transaction_only_as_a_loss() {
    let (source, target) = pair();
    source.write("a=1");
    let _open = source.begin("x", "b=1 c=1");
    target.link(&source, "");
    target.catch_up(&source, TOPIC);
    // The short time limit may also end another step.
    wait::retry(|| {
        let is_stopping = target.status(TOPIC)["state"] == "STOPPING";
        let action = if is_stopping {
            "--stop"
        } else {
            "--promote --accept-loss --timeout 2"
        };
        let (code, output) =
            target.try_tool(&format!("cluster-mirrors --mirror dr {action} --execute"));
        (code == 0).then_some(()).ok_or(output)
    });
    wait_for_loss(&target, "offsets 1 to 2", "given up");
    assert!(source.try_write(TOPIC, "late=1").is_err());
    target.write("d=1");
    assert_eq!(target.read(TOPIC), "0:a=1 4:d=1");
}

#[test]
fn a_promote_refuses_running_share_consumers() {
    let (source, target) = pair();
    source.tool("configs --alter --group workers --add-config share.auto.offset.reset=earliest");
    source.write("a=1");
    target.link(&source, "");
    target.catch_up(&source, TOPIC);
    let worker = source.runtime.block_on(async {
        let mut worker =
            ShareConsumer::new(source.connector(), ShareConsumerConfig::new("workers"));
        worker.subscribe([TOPIC]);
        while worker
            .poll(Duration::from_millis(50))
            .await
            .unwrap()
            .is_empty()
        {}
        worker
    });
    target.refuses("--promote --execute", "The group workers still reads");
    source.runtime.block_on(worker.close());
    assert_has(
        &target.mirrors("--promote --execute"),
        &["are copied: workers"],
    );
    assert_has(
        &target.tool("configs --describe --group workers"),
        &["reset=earliest"],
    );
}

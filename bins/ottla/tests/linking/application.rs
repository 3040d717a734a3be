//! The parts of an application besides its records: share groups, the settings of groups, and access without ACLs.

use std::{collections::BTreeMap, time::Duration};

use ottla_broker::Builder;
use ottla_client::{
    AcknowledgeType, AcknowledgementMode, Admin, ErrorCode, ShareConsumer, ShareConsumerConfig,
    TopicPartition, admin::groups::CommittedOffset,
};
use ottla_test_wait as wait;
use ottla_types::cluster_mirror::CLIENT_ID;

use crate::{
    access::with_acls,
    groups::commit,
    side::{Side, TOPIC, builder, pair},
};

pub(crate) fn open_without_acls() -> Builder {
    with_acls().set("allow.everyone.if.no.acl.found", true)
}

fn set_start(side: &Side, client_id: &str, offset: i64) -> Option<ErrorCode> {
    let (mut connector, offsets) = (
        side.connector(),
        BTreeMap::from([(TopicPartition::new(TOPIC, 0), offset)]),
    );
    client_id.clone_into(&mut connector.config.client_id);
    let results = side.runtime.block_on(async {
        Admin::new(connector)
            .alter_share_group_offsets("workers", &offsets)
            .await
    });
    results.unwrap().into_values().next()?.err()?.code()
}

fn start(side: &Side) -> Option<i64> {
    let mut all =
        side.admin(async |admin| admin.share_group_offsets(&["workers".to_owned()]).await);
    all.remove("workers")?.ok()?.pop()?.1.start_offset
}

#[test]
fn a_share_group_moves_with_its_backlog_and_its_settings() {
    let (source, target) = pair();
    let configure =
        |side: &Side, change: &str| side.tool(&format!("configs --alter --group workers {change}"));
    let has = |setting: &str| {
        target
            .tool("configs --describe --group workers")
            .contains(setting)
    };
    source.write("a=1 b=1 c=1");
    assert_eq!(set_start(&source, "operator", 2), None);
    configure(&source, "--add-config share.record.lock.duration.ms=20000");
    configure(&target, "--add-config share.auto.offset.reset=earliest");
    target.link(&source, "");
    wait::until("the group is copied", || {
        start(&target) == Some(2) && has("ms=20000")
    });
    target.wait_for_text("share.auto.offset.reset=earliest here, but not at the source");

    set_start(&source, "operator", 1);
    configure(
        &source,
        "--add-config share.isolation.level=read_committed --delete-config share.record.lock.duration.ms",
    );
    target.mirrors("--promote --execute");
    assert!(has("level=read_committed") && has("reset=earliest") && !has("ms=20000"));
    assert_eq!(
        set_start(&target, CLIENT_ID, 3),
        Some(ErrorCode::POLICY_VIOLATION)
    );
    assert_eq!(start(&target), Some(1));
}

#[test]
fn a_promoted_share_group_continues_at_its_first_unfinished_record() {
    for (released, backlog, expected) in [(None, "", 3), (None, "d=1", 3), (Some(1), "d=1", 1)] {
        let (source, target) = pair();
        source.write("a=1 b=1 c=1");
        set_start(&source, "operator", 0);
        source.runtime.block_on(async {
            let mut config = ShareConsumerConfig::new("workers");
            config.acknowledgement = AcknowledgementMode::Explicit;
            let (mut worker, mut last) = (ShareConsumer::new(source.connector(), config), 0);
            worker.subscribe([TOPIC]);
            while last < 2 {
                for records in worker.poll(Duration::from_millis(50)).await.unwrap() {
                    for offset in records.offsets() {
                        let outcome = if released == Some(offset) {
                            AcknowledgeType::Release
                        } else {
                            AcknowledgeType::Accept
                        };
                        worker
                            .acknowledge(records.partition(), offset, outcome)
                            .unwrap();
                        last = offset;
                    }
                }
            }
            assert!(worker.close().await.iter().all(|it| it.result.is_ok()));
        });
        source.write(backlog);
        target.link(&source, "");
        target.catch_up(&source, TOPIC);
        let output = target.mirrors("--promote --execute");
        assert_eq!(start(&target), Some(expected), "{output}");
        assert_eq!(
            output.contains("1 finished record again"),
            released.is_some(),
            "{output}"
        );
    }
}

#[test]
fn groups_follow_in_the_partitions_that_have_not_failed() {
    let (mut source, target) = (Side::of(builder().topic(TOPIC, 2)), Side::of(builder()));
    let (data, old) = (
        source.kafka.directory().join("node-1"),
        tempfile::tempdir().unwrap(),
    );
    source.kafka.stop_node(1).unwrap();
    crate::failures::copy_directory(&data, old.path());
    source.kafka.start_node(1).unwrap();
    source.write("a=1 b=1");
    commit(&source, "g", 1);
    target.link(&source, "");
    target.catch_up(&source, TOPIC);
    crate::groups::wait_for_offset(&target, "g", 1);
    source.kafka.stop_node(1).unwrap();
    crate::failures::copy_directory(old.path(), &data);
    source.kafka.start_node(1).unwrap();
    target.wait_for_text("Not ready to switch: copying has failed for 1 topic");

    let offsets = [(0, 2), (1, 0)]
        .map(|(index, it)| (TopicPartition::new(TOPIC, index), CommittedOffset::new(it)));
    source
        .admin(async |admin| admin.alter_group_offsets("g", &offsets.into()).await)
        .unwrap();
    let offsets = wait::for_value("the healthy partition has its offset", || {
        let mut all = target.admin(async |admin| admin.group_offsets(&["g".to_owned()]).await);
        all.remove("g")?.ok().filter(|it| it.len() == 2)
    });
    assert!(
        BTreeMap::from_iter(offsets)
            .values()
            .map(|it| it.offset)
            .eq([1, 0])
    );
    target.wait_for_text("the group g no longer follow the source in 1 failed partition");
}

#[test]
fn a_copy_is_open_only_if_its_source_is() {
    for (source, is_open) in [(open_without_acls(), true), (with_acls(), false)] {
        let (source, target) = (
            Side::of(source.topic(TOPIC, 1).topic("private", 1)),
            Side::of(open_without_acls()),
        );
        source.tool("acls --add --allow-principal User:bob --operation Read --topic private");
        target.link(&source, "acls.include=User:alice");
        target.catch_up(&source, TOPIC);
        target.mirrors("--promote --execute");
        let acls = target.tool("acls --list");
        assert!(
            acls.contains("name=private,") && acls.contains("name=t,") != is_open,
            "{acls}"
        );
    }
}

#[test]
fn an_open_copy_is_closed_when_its_source_topic_is_deleted() {
    let (source, target) = (
        Side::of(open_without_acls().topic(TOPIC, 1)),
        Side::of(open_without_acls()),
    );
    target.link(&source, "");
    target.catch_up(&source, TOPIC);
    let is_closed = || target.tool("acls --list").contains("User:ottla-link-dr");
    wait::until("the copy is open", || !is_closed());
    source.tool("topics --delete --topic t");
    wait::until("the copy is closed", is_closed);
}

#[test]
fn a_promote_that_would_lock_clients_out_waits_for_an_acl() {
    for source in [open_without_acls(), builder()] {
        let (source, target) = (Side::of(source.topic(TOPIC, 1)), Side::of(with_acls()));
        target.link(&source, "");
        target.wait_for_text("Not ready to switch: clients may be locked out of 1 topic");
        target.refuses("--promote --execute", "--operation All --topic t");
        target.tool("acls --add --allow-principal User:shop --operation Read --topic t");
        target.mirrors("--promote --execute");
    }
}

#[test]
fn wildcards_and_prefixes_are_copied_only_for_the_links_topics_and_groups() {
    let (source, target) = (Side::of(with_acls().topic(TOPIC, 1)), Side::of(with_acls()));
    let allow = "acls --add --operation Read --allow-principal";
    source.tool(&format!("{allow} User:alice --topic * --group *"));
    source.tool(&format!(
        "{allow} User:bob --topic t --group g --resource-pattern-type prefixed"
    ));
    commit(&source, "g", 0);
    target.link(&source, "");
    target.wait_for_text("The offsets of 1 group");
    source.tool("topics --create --topic t2");
    target.catch_up(&source, "t2");
    target.mirrors("--promote --execute");
    let acls = target.tool("acls --list");
    assert!(
        !acls.contains("name=*") && !acls.contains("PREFIXED"),
        "{acls}"
    );
    for user in ["User:alice", "User:bob"] {
        assert_eq!(acls.matches(user).count(), 3, "{acls}");
    }
}

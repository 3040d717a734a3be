//! The offsets of groups.

use std::{collections::BTreeMap, time::Duration};

use ottla_broker::Fault;
use ottla_client::{
    Admin, Consumer, ConsumerConfig, ErrorCode, GroupMetadata, OffsetAndMetadata, Producer,
    ProducerConfig, Subscription, TopicPartition, TransactionConfig,
    admin::groups::CommittedOffset,
};
use ottla_test_wait as wait;

use crate::side::{Side, TOPIC, pair};

fn at(offset: i64) -> BTreeMap<TopicPartition, CommittedOffset> {
    let mut committed = CommittedOffset::new(offset);
    (committed.leader_epoch, committed.metadata) = (Some(0), "note".to_owned());
    BTreeMap::from([(TopicPartition::new(TOPIC, 0), committed)])
}

fn consumed(offset: i64) -> BTreeMap<TopicPartition, OffsetAndMetadata> {
    BTreeMap::from([(
        TopicPartition::new(TOPIC, 0),
        OffsetAndMetadata::new(offset),
    )])
}

pub(crate) fn commit(side: &Side, group: &str, offset: i64) {
    let results = side.admin(async |admin| admin.alter_group_offsets(group, &at(offset)).await);
    results.unwrap().into_values().for_each(Result::unwrap);
}

fn committed(side: &Side, group: &str) -> Option<CommittedOffset> {
    let mut all = side.admin(async |admin| admin.group_offsets(&[group.to_owned()]).await);
    all.remove(group)?.ok()?.pop().map(|it| it.1)
}

#[track_caller]
pub(crate) fn wait_for_offset(side: &Side, group: &str, offset: i64) {
    wait::until("the group has the offset", || {
        committed(side, group).is_some_and(|it| it.offset == offset)
    });
}

/// Waits for a round that began after this call, by a group of its own.
fn pass_a_round(source: &Side, target: &Side) {
    for offset in [1, 0] {
        commit(source, "probe", offset);
        wait_for_offset(target, "probe", offset);
    }
}

/// A member of `group`, which never commits.
fn member(side: &Side, group: &str) -> Consumer {
    side.runtime.block_on(async {
        let config = ConsumerConfig {
            group_id: Some(group.into()),
            auto_commit: None,
            ..ConsumerConfig::default()
        };
        let mut consumer = Consumer::new(side.connector(), config);
        consumer.subscribe(Subscription::Topics(vec![TOPIC.into()]));
        while consumer.assignment().next().is_none() {
            consumer.poll(Duration::from_millis(50)).await.unwrap();
        }
        consumer
    })
}

#[test]
fn offsets_are_clamped_to_the_copy_rewound_and_without_an_epoch() {
    let (source, target) = pair();
    source.write("a=1 b=1");
    commit(&source, "g", 5);
    commit(&source, "excluded", 1);
    target.link(&source, "groups.exclude=excl.*");
    wait_for_offset(&target, "g", 2);
    source.write("c=1 d=1 e=1 f=1");
    wait_for_offset(&target, "g", 5);
    commit(&source, "g", 1);
    wait_for_offset(&target, "g", 1);
    let offset = committed(&target, "g").unwrap();
    assert_eq!((offset.leader_epoch, &*offset.metadata), (None, "note"));
    assert_eq!(committed(&target, "excluded"), None);
}

#[test]
fn a_group_that_has_moved_keeps_its_own_progress() {
    let (source, mut target) = pair();
    source.write("a=1 b=1 c=1 d=1");
    commit(&source, "g", 1);
    target.link(&source, "");
    wait_for_offset(&target, "g", 1);
    let consumer = member(&target, "g");
    commit(&source, "g", 2);
    target.wait_for_text("has members in this cluster");
    let results = target
        .runtime
        .block_on(consumer.commit_offsets(&consumed(4)));
    results.unwrap().into_values().for_each(Result::unwrap);
    pass_a_round(&source, &target);
    target.runtime.block_on(consumer.close());
    target.kafka.restart().unwrap();
    pass_a_round(&source, &target);
    target.mirrors("--promote --execute");
    assert_eq!(committed(&target, "g").unwrap().offset, 4);
}

#[test]
fn an_offset_that_idle_members_hold_back_stops_a_promote_and_follows_when_they_leave() {
    let (source, target) = pair();
    source.write("a=1 b=1");
    commit(&source, "g", 1);
    target.link(&source, "");
    wait_for_offset(&target, "g", 1);
    let consumer = member(&target, "g");
    commit(&source, "g", 2);
    pass_a_round(&source, &target);
    target.refuses(
        "--promote --execute",
        "The group g has members in this cluster",
    );
    target.runtime.block_on(consumer.close());
    wait_for_offset(&target, "g", 2);
    target.mirrors("--promote --execute");
}

#[test]
fn an_offset_in_an_open_transaction_holds_up_only_a_promote() {
    let (source, target) = pair();
    source.write("a=1 b=1");
    commit(&source, "g", 1);
    let producer = source.runtime.block_on(async {
        let transactions = TransactionConfig::new("x");
        let producer =
            Producer::transactional(source.connector(), ProducerConfig::default(), transactions)
                .unwrap();
        producer.init_transactions().await.unwrap();
        producer.begin_transaction().unwrap();
        producer
            .send_offsets_to_transaction(&consumed(2), &GroupMetadata::new("g"))
            .await
            .unwrap();
        producer
    });
    target.link(&source, "");
    wait_for_offset(&target, "g", 1);
    target.catch_up(&source, TOPIC);
    wait::until("the promote waits for the transaction", || {
        let (code, output) =
            target.try_tool("cluster-mirrors --mirror dr --promote --execute --timeout 1");
        assert_eq!(code, 1, "{output}");
        output.contains("unstable offsets")
    });
    source
        .runtime
        .block_on(producer.commit_transaction())
        .unwrap();
    target.mirrors("--promote --execute");
    assert_eq!(committed(&target, "g").unwrap().offset, 2);
}

#[test]
fn a_promote_waits_for_the_sources_consumers_and_takes_their_last_offsets() {
    let (source, target) = pair();
    source.write("a=1 b=1");
    target.link(&source, "sync.interval.ms=3600000");
    target.catch_up(&source, TOPIC);
    let consumer = member(&source, "g");
    target.refuses("--promote --execute", "The group g still reads");
    source.runtime.block_on(consumer.close());
    commit(&source, "g", 2);
    target.mirrors("--promote --execute");
    assert_eq!(committed(&target, "g").unwrap().offset, 2);
}

#[test]
fn a_late_commit_of_the_link_is_refused_after_the_switch() {
    let (source, target) = pair();
    target.link(&source, "");
    target.catch_up(&source, TOPIC);
    target.mirrors("--stop --execute");
    let mut connector = target.connector();
    "__ottla_mirror".clone_into(&mut connector.config.client_id);
    let results = target
        .runtime
        .block_on(async { Admin::new(connector).alter_group_offsets("g", &at(0)).await });
    let error = results.unwrap().into_values().next().unwrap().unwrap_err();
    assert_eq!(error.code(), Some(ErrorCode::POLICY_VIOLATION));
}

#[test]
fn a_promote_raises_groups_and_names_those_that_differ_from_the_source() {
    let (source, target) = pair();
    source.write("a=1 b=1 c=1");
    target.link(&source, "");
    for group in ["deleted", "behind", "ahead"] {
        commit(&source, group, 2);
        wait_for_offset(&target, group, 2);
    }
    pass_a_round(&source, &target);
    source.tool("consumer-groups --delete --group deleted");
    commit(&target, "behind", 0);
    commit(&target, "ahead", 3);
    let output = target.mirrors("--promote --execute");
    assert!(
        output.contains("The group ahead has committed offsets in this cluster"),
        "{output}"
    );
    let offsets =
        ["deleted", "behind", "ahead"].map(|group| committed(&target, group).map(|it| it.offset));
    assert!(
        output.contains("The group deleted keeps offsets"),
        "{output}"
    );
    assert_eq!(offsets, [Some(2), Some(2), Some(3)]);
}

#[test]
fn a_rewind_that_members_hold_back_is_not_taken_for_reached() {
    let (source, target) = pair();
    source.write("a=1 b=1");
    commit(&source, "g", 2);
    target.link(&source, "");
    wait_for_offset(&target, "g", 2);
    let consumer = member(&target, "g");
    commit(&source, "g", 1);
    pass_a_round(&source, &target);
    target.refuses("--promote --execute", "repeat or skip");
    target.runtime.block_on(consumer.close());
    wait_for_offset(&target, "g", 1);
}

#[test]
fn a_consumer_that_outlives_the_switch_moves_no_offset_of_the_target() {
    let (source, target) = pair();
    source.tool("topics --create --topic later");
    source.write("a=1 b=1");
    commit(&source, "g", 1);
    target.link(&source, "");
    wait_for_offset(&target, "g", 1);
    let consumer = member(&source, "g");
    let output = target.mirrors("--promote --topics t --execute --allow-active-groups");
    assert!(output.contains("Restart the clients"), "{output}");
    source
        .runtime
        .block_on(consumer.commit_offsets(&consumed(2)))
        .unwrap();
    // This command waits for a whole round.
    target.mirrors(&format!("--alter --mirror-config {}", source.link_file("")));
    assert_eq!(
        [&source, &target].map(|it| committed(it, "g").unwrap().offset),
        [2, 1]
    );
}

#[test]
fn an_offset_that_returns_to_its_previous_value_after_an_interrupted_round_is_copied() {
    let (source, mut target) = pair();
    source.write("a=1 b=1");
    commit(&source, "g", 1);
    target.link(&source, "");
    target.wait_for_text("The offsets of 1 group");
    // The coordinator stores the link's commits, but the link never learns of that.
    let fault = Fault::dropped_response("OffsetCommit").times(1_000_000);
    target.kafka.inject(fault).unwrap();
    commit(&source, "g", 2);
    wait_for_offset(&target, "g", 2);
    target.kafka.kill_node(1).unwrap();
    commit(&source, "g", 1);
    target.kafka.clear_faults();
    target.kafka.start_node(1).unwrap();
    wait_for_offset(&target, "g", 1);
}

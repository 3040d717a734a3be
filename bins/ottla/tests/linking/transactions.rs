//! `--stop` keeps transactions whole, or needs `--accept-loss` and records the offsets in doubt.

use std::collections::BTreeMap;

use ottla_client::{
    GroupMetadata, OffsetAndMetadata, Producer, ProducerConfig, TopicPartition, TransactionConfig,
};
use ottla_test_wait as wait;

use crate::{
    groups::wait_for_offset,
    observing::wait_for_health,
    side::{Side, builder, send},
};

const BOTH: [&str; 2] = ["debit", "credit"];

/// A source with [`BOTH`] topics, and a target that copies them.
fn linked(settings: &str) -> (Side, Side) {
    let source = Side::of(builder().topic("debit", 1).topic("credit", 1));
    let target = Side::of(builder());
    target.link(&source, settings);
    catch_up(&source, &target, &BOTH);
    (source, target)
}

fn catch_up(source: &Side, target: &Side, topics: &[&str]) {
    topics.iter().for_each(|it| target.catch_up(source, it));
}

/// Begins a transaction with one record in each of `topics`.
fn begin(source: &Side, topics: &[&str]) -> Producer {
    source.runtime.block_on(async {
        let (config, id) = (ProducerConfig::default(), TransactionConfig::new("x"));
        let producer = Producer::transactional(source.connector(), config, id).unwrap();
        producer.init_transactions().await.unwrap();
        producer.begin_transaction().unwrap();
        for topic in topics {
            send(&producer, (topic, 0), "k=1").await.unwrap();
        }
        producer
    })
}

/// Commits, and waits until the target shows the record in `topic`.
fn commit(source: &Side, producer: &Producer, target: &Side, topic: &str) {
    let before = target.read(topic);
    let committed = source.runtime.block_on(producer.commit_transaction());
    committed.unwrap();
    wait::until("the marker is copied", || target.read(topic) != before);
}

/// Checks that a stop changes nothing without consent, and that `health` shows `loss` after one with consent.
#[track_caller]
fn assert_needs_consent(target: &Side, reason: &str, loss: &str) {
    let state = target.status("debit")["state"].clone();
    target.refuses("--stop --execute", reason);
    assert_eq!(target.status("debit")["state"], state);
    let output = target.mirrors("--stop --execute --accept-loss");
    assert!(output.contains("Accepted: "), "{output}");
    wait_for_health(target, &[loss]);
}

#[test]
fn a_transaction_that_is_open_in_one_partition_needs_consent() {
    let (mut source, target) = linked("");
    let producer = begin(&source, &BOTH);
    catch_up(&source, &target, &BOTH);
    target.mirrors("--pause --topics credit");
    commit(&source, &producer, &target, "debit");
    source.kafka.kill_node(1).unwrap();
    target.refuses("--stop", "may have committed: credit-0.");
    target.refuses("--stop --topics debit --execute", "stay copies");
    let loss = "credit-0 has lost any records from offset 0 on";
    assert_needs_consent(&target, "may have committed: credit-0.", loss);
    assert_eq!(BOTH.map(|it| target.read(it)), ["0:k=1", ""]);
}

#[test]
fn a_partition_without_any_record_of_a_transaction_needs_consent() {
    for restarts in [false, true] {
        let (mut source, mut target) = linked("");
        target.mirrors("--pause --topics credit");
        commit(&source, &begin(&source, &BOTH), &target, "debit");
        source.kafka.kill_node(1).unwrap();
        if restarts {
            target.kafka.restart().unwrap();
        }
        // The topic that has the commit is no longer a copy when the other one is stopped.
        target.mirrors("--stop --topics debit --execute --accept-loss");
        let loss = "credit-0 has lost any records from offset 0 on";
        assert_needs_consent(&target, "newest transactions: credit-0", loss);
    }
}

#[test]
fn a_transaction_from_a_source_that_is_a_copy_itself_needs_consent() {
    let (first, second) = linked("");
    let third = Side::of(builder());
    third.link(&second, "");
    second.mirrors("--pause --topics credit");
    catch_up(&second, &third, &BOTH);
    commit(&first, &begin(&first, &BOTH), &third, "debit");
    wait::until("the link knows that its source is a copy", || {
        let (_, output) = third.try_tool("cluster-mirrors --mirror dr --stop");
        output.contains("copies themselves")
    });
    assert_needs_consent(&third, "copies themselves", "debit-0 has lost any records");
}

#[test]
fn a_transaction_in_a_topic_that_the_link_has_not_seen_needs_consent() {
    let (mut source, target) = linked("sync.interval.ms=3600000");
    source.tool("topics --create --topic new");
    commit(
        &source,
        &begin(&source, &["debit", "new"]),
        &target,
        "debit",
    );
    source.kafka.kill_node(1).unwrap();
    let loss = "debit-0 has lost any records from offset 2 on";
    assert_needs_consent(&target, "new topics or partitions", loss);
}

#[test]
fn a_copied_offset_without_the_output_of_its_transaction_needs_consent() {
    let (source, target) = linked("");
    commit(&source, &begin(&source, &BOTH), &target, "debit");
    wait::until("the transaction is known to be whole", || {
        target.try_tool("cluster-mirrors --mirror dr --stop").0 == 0
    });
    target.mirrors("--pause --topics credit");
    let producer = begin(&source, &["credit"]);
    let read = BTreeMap::from([(TopicPartition::new("debit", 0), OffsetAndMetadata::new(1))]);
    source.runtime.block_on(async {
        let group = GroupMetadata::new("g");
        let sent = producer.send_offsets_to_transaction(&read, &group).await;
        sent.unwrap();
        producer.commit_transaction().await.unwrap();
    });
    wait_for_offset(&target, "g", 1);
    let loss = "credit-0 has lost any records from offset 2 on";
    assert_needs_consent(&target, "newest transactions: credit-0", loss);
}

#[test]
fn whole_transactions_need_neither_consent_nor_the_source() {
    if wait::skip_without_free_disk() {
        return;
    }
    let (mut source, target) = linked("");
    commit(&source, &begin(&source, &BOTH), &target, "debit");
    wait::until("the transaction is known to be whole", || {
        target.try_tool("cluster-mirrors --mirror dr --stop").0 == 0
    });
    source.kafka.kill_node(1).unwrap();
    wait::until("the stop succeeds", || {
        let stop = "cluster-mirrors --mirror dr --stop --execute";
        target.try_tool(stop).0 == 0
    });
    assert_eq!(BOTH.map(|it| target.read(it)), ["0:k=1", "0:k=1"]);
    wait_for_health(&target, &["Healthy"]);
}

#[test]
fn a_copy_without_transactions_needs_no_consent_even_if_it_is_behind() {
    if wait::skip_without_free_disk() {
        return;
    }
    let (mut source, mut target) = linked("");
    target.mirrors("--pause --topics credit");
    for topic in BOTH {
        source.try_write(topic, "k=1").unwrap();
    }
    target.catch_up(&source, "debit");
    source.kafka.kill_node(1).unwrap();
    target.kafka.restart().unwrap();
    target.mirrors("--stop --execute");
    wait_for_health(&target, &["Healthy"]);
}

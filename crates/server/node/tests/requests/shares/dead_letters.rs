//! Dead letters of share groups (KIP-1191).

use std::{sync::Arc, time::Duration};

use ottla_node::metrics::DeadLetterMetrics;
use ottla_protocol::messages as m;
use ottla_records::{Decompressor, batches};
use ottla_storage::fs::MemoryFileSystem;
use ottla_testkit::{Hold, TestNode, config};
use ottla_types::ErrorCode;
use tracing::{Dispatch, subscriber::DefaultGuard};

use super::{
    ACCEPT, Member, OK, RELEASE, abort, acquired, alter_start, node, offsets, produce,
    produce_in_transaction,
};
use crate::{health, lines::Lines};

const REJECT: i8 = 3;
const TOPIC: &str = "dlq.orders";
const NAME: &str = "errors.deadletterqueue.topic.name";
const COPY: &str = "errors.deadletterqueue.copy.record.enable";
const ENABLED: (&str, &str) = ("errors.deadletterqueue.group.enable", "true");
const GROUP: (i8, &str) = (32, "g");
const BROKERS: (i8, &str) = (4, "");

pub(super) fn set_share_version(node: &mut TestNode, level: i16) {
    let is_upgrade = level >= node.node().image().features().level("share.version");
    let request = m::UpdateFeaturesRequest {
        feature_updates: vec![m::update_features_request::FeatureUpdateKey {
            feature: "share.version".into(),
            max_version_level: level,
            upgrade_type: if is_upgrade { 1 } else { 2 },
            ..Default::default()
        }],
        ..Default::default()
    };
    let response = node.ask(2, &request);
    assert_eq!(
        response.read(m::UpdateFeaturesResponse::decode).error_code,
        OK
    );
}

/// A node whose group names a dead-letter topic, and a member that has acquired `values`. The topic does not exist.
fn start(values: &[&str]) -> (MemoryFileSystem, TestNode, Member) {
    let (disk, mut node) = node();
    set_share_version(&mut node, 2);
    assert_eq!(node.configure(GROUP, NAME, TOPIC), OK);
    produce(&mut node, values);
    let mut member = Member::join(&mut node, "first");
    assert_eq!(member.fetch(&mut node, &[]).len(), 1);
    (disk, node, member)
}

/// Captures the log of this thread. With only one subscriber, `tracing` would disable for good the messages that the
/// thread of another test reaches first.
fn capture() -> (Lines, (Dispatch, DefaultGuard)) {
    let (lines, second) = (Lines::default(), Dispatch::new(Lines::default()));
    let guard = tracing::subscriber::set_default(lines.clone());
    (lines, (second, guard))
}

fn reject(node: &mut TestNode, member: &mut Member, first: i64, last: i64) {
    assert_eq!(member.acknowledge(node, &[(first, last, REJECT)]), [OK]);
}

/// The value and the headers of each letter in partition 0.
fn letters(node: &mut TestNode) -> Vec<(Option<String>, Vec<String>)> {
    node.advance(Duration::from_millis(1));
    let text = |bytes: &[u8]| String::from_utf8_lossy(bytes).into_owned();
    let data = node.fetch(TOPIC, 0, 0);
    assert_eq!(data.error_code, OK);
    let bytes = data.records.expect("records").to_vec().expect("bytes");
    let (mut found, mut decompressor) = (Vec::new(), Decompressor::new());
    for batch in batches(&bytes) {
        for record in batch
            .expect("a batch")
            .records(&mut decompressor)
            .expect("records")
        {
            let record = record.expect("a record");
            let headers = record
                .headers
                .map(|it| format!("{}={}", text(it.key), text(it.value.unwrap_or_default())));
            found.push((record.value.map(text), headers.collect()));
        }
    }
    found
}

/// The source offset of each letter, and its value if it has one.
fn summaries(node: &mut TestNode) -> Vec<String> {
    let summary = |(value, headers): (Option<String>, Vec<String>)| {
        headers[2].replace("__dlq.errors.offset=", "") + &value.unwrap_or_default()
    };
    letters(node).into_iter().map(summary).collect()
}

fn metrics(node: &TestNode) -> DeadLetterMetrics {
    let mut groups = node.node().metrics(node.now()).dead_letters;
    assert_eq!(groups.len(), 1);
    groups.remove(0)
}

/// Covers: KIP-1191.
#[test]
fn rejected_records_and_those_at_the_limit_get_letters() {
    let (_disk, mut node, mut member) = start(&["a", "b", "c"]);
    node.create_topic(TOPIC, 1, &[ENABLED]);
    assert_eq!(node.configure(GROUP, "share.delivery.count.limit", "2"), OK);
    let decisions = [(0, 0, ACCEPT), (1, 1, REJECT), (2, 2, RELEASE)];
    assert_eq!(member.acknowledge(&mut node, &decisions), [OK]);
    assert_eq!(node.configure(GROUP, COPY, "true"), OK);
    assert_eq!(member.fetch(&mut node, &[]), [(2, 2, 2)]);
    // The end of the session releases the record, and its letter is still written.
    member.close(&mut node);
    let id = node
        .node()
        .image()
        .topics()
        .id_of("orders")
        .expect("a topic");
    let headers = |offset, count, message| {
        let headers = format!(
            "topic=orders|partition=0|offset={offset}|group=g|delivery.count={count}|message={message}"
        );
        headers
            .split('|')
            .map(|it| format!("__dlq.errors.{it}"))
            .chain([format!("ottla.dlq.topic.id={id}")])
            .collect()
    };
    let expected = [
        (None, headers(1, 1, "Offset rejected by client.")),
        (
            Some("c".to_owned()),
            headers(2, 2, "Offset delivery count exceeded the threshold."),
        ),
    ];
    assert_eq!(letters(&mut node), expected);
    assert_eq!(offsets(&mut node), (3, 0));
    let totals = metrics(&node);
    assert_eq!(
        (
            totals.written,
            totals.requests,
            totals.failed_attempts,
            totals.waiting
        ),
        (2, 2, 0, 0)
    );
}

#[test]
fn letters_wait_until_the_settings_are_corrected() {
    let (lines, _guards) = capture();
    let (_disk, mut node, mut member) = start(&["a", "b"]);
    reject(&mut node, &mut member, 0, 1);
    member.close(&mut node);
    node.advance(Duration::from_secs(59));
    let warnings = lines
        .take()
        .into_iter()
        .filter(|it| it.contains("The topic does not exist. Create it"));
    assert_eq!(warnings.count(), 1);
    health::expect(&mut node, &[TOPIC]);
    let totals = metrics(&node);
    assert_eq!(
        (totals.waiting, totals.requests, offsets(&mut node)),
        (2, 0, (0, 2))
    );
    assert!((5..20).contains(&totals.failed_attempts), "{totals:?}");

    node.create_topic(TOPIC, 1, &[("cleanup.policy", "compact")]);
    node.advance(Duration::from_secs(30));
    lines.check(&["The topic does not accept dead letters"]);
    let prefix = "errors.deadletterqueue.topic.name.prefix";
    assert_eq!(node.configure(BROKERS, prefix, "failed."), OK);
    assert_eq!(node.configure((2, TOPIC), ENABLED.0, "true"), OK);
    node.advance(Duration::from_secs(65));
    lines.check(&["The name does not start with \"failed.\""]);
    assert_eq!(node.configure(BROKERS, prefix, ""), OK);
    node.advance(Duration::from_secs(65));
    lines.check(&["A compacted topic refuses letters without a key"]);
    assert!(metrics(&node).failed_requests > 0);

    assert_eq!(node.configure((2, TOPIC), "cleanup.policy", "delete"), OK);
    assert_eq!(summaries(&mut node), ["0", "1"]);
    lines.check(&["are written again"]);
    health::expect(&mut node, &[]);
    assert_eq!((metrics(&node).waiting, offsets(&mut node)), (0, (2, 0)));
}

#[test]
fn the_topic_is_created_if_the_brokers_allow_it() {
    let (_disk, mut node, mut member) = start(&["a"]);
    let key = "errors.deadletterqueue.auto.create.topics.enable";
    assert_eq!(node.configure(BROKERS, key, "true"), OK);
    reject(&mut node, &mut member, 0, 0);
    node.advance(Duration::from_secs(1));
    assert_eq!(summaries(&mut node), ["0"]);
}

#[test]
fn a_new_leader_writes_the_waiting_letters() {
    let (disk, mut node, mut member) = start(&["a", "b"]);
    reject(&mut node, &mut member, 1, 1);
    drop(node);
    let mut node = TestNode::start(Arc::new(disk), config(&[])).expect("a start");
    node.create_topic(TOPIC, 1, &[ENABLED]);
    let mut member = Member::join(&mut node, "second");
    assert_eq!(member.fetch(&mut node, &[]), [(0, 0, 1)]);
    assert_eq!(summaries(&mut node), ["1"]);
}

#[test]
fn waiting_letters_stop_deliveries_at_the_limit_of_locks() {
    let (_disk, mut node, mut member) = start(&["a"; 100]);
    assert_eq!(
        node.configure(GROUP, "share.partition.max.record.locks", "100"),
        OK
    );
    produce(&mut node, &["b"]);
    assert_eq!(
        member.fetch(&mut node, &[(0, 0, REJECT), (1, 99, ACCEPT)]),
        []
    );
    let token = member.begin_fetch(&mut node, &[]);
    node.create_topic(TOPIC, 1, &[ENABLED]);
    node.advance(Duration::from_millis(1));
    assert_eq!(acquired(&mut node, token), [(100, 100, 1)]);
}

#[test]
fn a_group_that_reads_committed_records_copies_no_aborted_one() {
    let (_disk, mut node, mut member) = start(&["a"]);
    let level = "share.isolation.level";
    assert_eq!(node.configure(GROUP, COPY, "true"), OK);
    assert_eq!(node.configure(GROUP, level, "read_uncommitted"), OK);
    let mut producer = node.init_producer();
    produce_in_transaction(&mut node, &mut producer, "aborted");
    assert_eq!(member.fetch(&mut node, &[]), [(1, 1, 1)]);
    assert_eq!(node.configure(GROUP, level, "read_committed"), OK);
    node.create_topic(TOPIC, 1, &[ENABLED]);
    reject(&mut node, &mut member, 0, 1);
    assert_eq!(summaries(&mut node), ["0a"]);
    abort(&mut node, producer);
    node.advance(Duration::from_secs(10));
    assert_eq!(summaries(&mut node), ["0a", "1"]);
}

#[test]
fn deleted_and_oversized_records_get_letters_without_a_copy() {
    let (large, medium) = ("x".repeat(1000), "m".repeat(300));
    let (_disk, mut node, mut member) = start(&["a", &medium, &large, &medium, "e"]);
    assert_eq!(node.configure(GROUP, COPY, "true"), OK);
    reject(&mut node, &mut member, 0, 4);
    assert_eq!(node.delete_records("orders", 1), OK);
    assert_eq!(member.fetch(&mut node, &[]), []);
    node.create_topic(TOPIC, 1, &[ENABLED, ("max.message.bytes", "800")]);
    let expected = ["0", &format!("1{medium}"), "2", &format!("3{medium}"), "4e"];
    assert_eq!(summaries(&mut node), expected);
    let totals = metrics(&node);
    assert_eq!((totals.missing_copies, totals.failed_requests), (2, 0));
}

#[test]
fn turning_dead_letters_off_archives_the_waiting_records() {
    let by_name: fn(&mut TestNode) = |node| assert_eq!(node.configure(GROUP, NAME, ""), OK);
    for turn_off in [by_name, |node| set_share_version(node, 1)] {
        let (lines, _guards) = capture();
        let (_disk, mut node, mut member) = start(&["a", "b"]);
        reject(&mut node, &mut member, 0, 0);
        turn_off(&mut node);
        lines.check(&["1 records of orders-0 are archived without a dead letter"]);
        assert_eq!(offsets(&mut node), (1, 1));
        node.create_topic(TOPIC, 1, &[ENABLED]);
        reject(&mut node, &mut member, 1, 1);
        assert_eq!((summaries(&mut node).len(), offsets(&mut node).1), (0, 0));
        assert_eq!(node.node().metrics(node.now()).dead_letters, []);
    }
}

#[test]
fn a_topic_name_below_share_version_2_is_reported() {
    let (lines, _guards) = capture();
    let (_disk, mut node) = node();
    set_share_version(&mut node, 1);
    assert_eq!(node.configure(GROUP, NAME, TOPIC), OK);
    lines.check(&["gets no dead letters below share.version 2"]);
}

#[test]
fn a_member_that_joins_while_letters_wait_continues_after_them() {
    let (_disk, mut node, mut member) = start(&["a"]);
    reject(&mut node, &mut member, 0, 0);
    member.close(&mut node);
    produce(&mut node, &["b"]);
    assert_eq!(member.fetch(&mut node, &[]), [(1, 1, 1)]);
    node.create_topic(TOPIC, 1, &[ENABLED]);
    assert_eq!(summaries(&mut node), ["0"]);
}

#[test]
fn a_reset_of_the_offsets_discards_the_waiting_letters() {
    for fetches_first in [false, true] {
        let (_disk, mut node, mut member) = start(&["a"]);
        reject(&mut node, &mut member, 0, 0);
        member.close(&mut node);
        member.leave(&mut node);
        // The pause grows, so that no retry notices the reset first.
        node.advance(Duration::from_secs(13));
        let stored = |node: &TestNode| node.node().metrics(node.now()).stored_dead_letters;
        assert_eq!(stored(&node), 1);
        alter_start(&mut node, 0);
        assert_eq!(stored(&node), 0);
        let mut member = Member::join(&mut node, "second");
        if fetches_first {
            assert_eq!(metrics(&node).waiting, 1);
            let token = member.begin_fetch(&mut node, &[]);
            let response = node.response(token);
            let response = response.read(m::ShareFetchResponse::decode);
            assert_eq!(
                response.responses[0].partitions[0].error_code,
                ErrorCode::NOT_LEADER_OR_FOLLOWER
            );
        }
        node.create_topic(TOPIC, 1, &[ENABLED]);
        assert_eq!((summaries(&mut node).len(), metrics(&node).waiting), (0, 0));
        assert_eq!(member.fetch(&mut node, &[]), [(0, 0, 1)]);
    }
}

#[test]
fn the_letter_of_a_lapsed_lock_waits_until_its_state_is_stored() {
    let (_disk, mut node, mut member) = start(&["a"]);
    node.create_topic(TOPIC, 1, &[ENABLED]);
    assert_eq!(node.configure(GROUP, "share.delivery.count.limit", "2"), OK);
    assert_eq!(member.acknowledge(&mut node, &[(0, 0, RELEASE)]), [OK]);
    assert_eq!(member.fetch(&mut node, &[]), [(0, 0, 2)]);
    // The coordinator commits nothing, for longer than the leader waits for a write.
    node.hold(Hold::Syncs);
    node.advance(Duration::from_secs(60));
    let totals = metrics(&node);
    assert_eq!((totals.waiting, totals.requests), (1, 0));
    node.release(Hold::Syncs);
    node.advance(Duration::from_secs(20));
    assert_eq!(summaries(&mut node), ["0"]);
}

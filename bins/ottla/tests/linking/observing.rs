//! Metrics and `health` on a cluster with links, and the other features that meet a copy or a sealed topic.

use std::collections::BTreeMap;

use ottla_client::{
    ProduceRecord, Producer, ProducerConfig, TopicPartition, TransactionConfig,
    admin::transactions::{AbortSpec, HangingSearch},
};
use ottla_metrics::{Scrape, Selection};
use ottla_test_wait as wait;

use crate::side::{Side, TOPIC, builder, pair};

const LABELS: &str = r#"{link="dr",topic="t"}"#;
const LATE: &str = "kafka_server_replicamanager_partitionswithlatetransactionscount";

/// The values of one node's series.
fn scrape(side: &Side, node: i32) -> BTreeMap<String, f64> {
    let mut scrape = Scrape::new(Selection::default());
    side.kafka
        .node(node)
        .unwrap()
        .metrics()
        .collect(&mut scrape);
    let text = scrape.finish();
    let lines = text.lines().filter(|it| !it.starts_with('#'));
    let samples = lines.filter_map(|it| it.rsplit_once(' '));
    samples
        .map(|it| (it.0.to_owned(), it.1.parse().unwrap()))
        .collect()
}

/// Waits until node 1 has the `ottla_link_` series of `expected` with their values, and lacks those with `None`.
#[track_caller]
fn wait_for_series(side: &Side, state: &str, expected: &[(&str, Option<f64>)]) {
    wait::retry(|| {
        let mut all = scrape(side, 1);
        all.retain(|name, _| name.starts_with("ottla_link_"));
        let value = |name: &str| all.get(&format!("ottla_link_{name}{LABELS}")).copied();
        let states = all.keys().filter(|it| it.contains("copy_state"));
        let wanted = format!(r#"ottla_link_copy_state{{link="dr",topic="t",state="{state}"}}"#);
        let fits = states.eq([&wanted]) && expected.iter().all(|it| value(it.0) == it.1);
        fits.then_some(()).ok_or_else(|| format!("{all:?}"))
    });
}

#[track_caller]
pub(crate) fn wait_for_health(side: &Side, texts: &[&str]) {
    wait::retry(|| {
        let (_, output) = side.try_tool("health --verbose");
        texts
            .iter()
            .all(|it| output.contains(it))
            .then_some(())
            .ok_or(output)
    });
}

fn pair_with_undelete() -> (Side, Side) {
    let keeping = builder().set("ottla.deleted.topic.retention.ms", 3_600_000);
    (Side::of(builder().topic(TOPIC, 1)), Side::of(keeping))
}

fn state_of(side: &Side, topic: &str) -> &'static str {
    let mut states = side.admin(async |admin| admin.mirror_states(&[topic]).await);
    states.remove(0).unwrap().name()
}

/// The producer of an open transaction whose record has a timestamp in 1970.
pub(crate) fn begin_long_ago(side: &Side) -> Producer {
    side.runtime.block_on(async {
        let (config, id) = (ProducerConfig::default(), TransactionConfig::new("app"));
        let producer = Producer::transactional(side.connector(), config, id).unwrap();
        producer.init_transactions().await.unwrap();
        producer.begin_transaction().unwrap();
        let record = ProduceRecord {
            topic: TOPIC,
            timestamp: Some(1000),
            ..ProduceRecord::default()
        };
        producer.send(&record).await.unwrap().wait().await.unwrap();
        producer
    })
}

#[test]
fn metrics_and_health_show_the_state_and_never_an_unknown_lag() {
    if wait::skip_without_free_disk() {
        return;
    }
    let (mut source, target) = pair();
    let unknown = [
        ("lag", None),
        ("measured_partitions", Some(0.0)),
        ("partitions", Some(1.0)),
    ];
    source.write("a=1 b=1");
    source.tool(
        "consumer-groups --group g --reset-offsets --topic t --to-offset 1 --new-group --execute",
    );
    target.link(&source, "");
    target.catch_up(&source, TOPIC);
    let known = [
        ("lag", Some(0.0)),
        ("measured_partitions", Some(1.0)),
        ("lost_offsets", Some(0.0)),
    ];
    wait_for_series(&target, "MIRRORING", &known);
    let all = scrape(&target, 1);
    assert!(all[r#"kafka_server_brokertopicmetrics_bytesin_total{topic="t"}"#] > 0.0);
    let rules = include_str!("../../../../packaging/monitoring/alerts.yml");
    let words = rules.split(|it: char| !it.is_ascii_alphanumeric() && it != '_');
    let more = [
        "ottla_link_partition_lag",
        "ottla_link_source_age_seconds",
        "ottla_link_progress_age_seconds",
        "ottla_link_problems",
    ];
    for name in words.filter(|it| it.starts_with("ottla_link_")).chain(more) {
        assert!(
            all.keys().any(|it| it.starts_with(&format!("{name}{{"))),
            "{name}"
        );
    }
    // The copied group has lag and no members.
    wait::until("the group is copied", || {
        target.tool("consumer-groups --list").contains('g')
    });
    wait_for_health(
        &target,
        &["Healthy.", "link dr has a lag of 0 offsets", "1 copying"],
    );
    let (_, short) = target.try_tool("health");
    assert!(!short.contains("The link"), "{short}");

    target.mirrors("--pause");
    wait_for_series(&target, "PAUSED", &unknown);
    wait_for_health(
        &target,
        &["Healthy.", "link dr has an unknown lag", "1 paused"],
    );
    source.write("c=1 d=1 e=1");
    source.delete_before(4).unwrap();
    target.mirrors("--resume");
    wait_for_series(
        &target,
        "MIRRORING",
        &[("lag", Some(0.0)), ("lost_offsets", Some(2.0))],
    );

    source.kafka.stop_node(1).unwrap();
    wait_for_series(&target, "MIRRORING", &unknown);
    wait_for_health(&target, &["link dr has an unknown lag", "1 copying"]);
    let all = scrape(&target, 1);
    assert!(all.contains_key(&format!("ottla_link_source_age_seconds{LABELS}")));
    assert!(!all.keys().any(|it| it.contains("link_partition_lag")));

    source.kafka.start_node(1).unwrap();
    source.tool("topics --delete --topic t");
    wait_for_series(&target, "FAILED", &unknown);
    target.mirrors("--stop --execute");
    wait_for_series(&target, "STOPPED", &[("lag", None), ("partitions", None)]);
    wait_for_health(&target, &["Healthy.", "link dr copies no topic"]);
}

#[test]
fn a_partition_without_a_leader_is_not_counted_as_measured() {
    let source = Side::of(builder().topic(TOPIC, 3));
    let mut target = Side::of(builder().nodes(3));
    target.link(&source, "replication.factor=1");
    target.catch_up(&source, TOPIC);
    let measured = |side: &Side, nodes: &[i32]| -> f64 {
        let name = format!("ottla_link_measured_partitions{LABELS}");
        nodes
            .iter()
            .filter_map(|it| scrape(side, *it).remove(&name))
            .sum()
    };
    wait::until("all are measured", || measured(&target, &[1, 2, 3]) > 2.5);
    target.kafka.stop_node(3).unwrap();
    wait_for_series(&target, "MIRRORING", &[("partitions", Some(3.0))]);
    assert!(measured(&target, &[1, 2]) < 2.5);
}

#[test]
fn an_open_transaction_of_the_source_neither_hangs_nor_can_be_aborted() {
    if wait::skip_without_free_disk() {
        return;
    }
    let (source, target) = pair();
    target.link(&source, "");
    let open = begin_long_ago(&source);
    target.catch_up(&source, TOPIC);
    let hanging = || {
        let search = HangingSearch::default();
        target
            .admin(async |admin| admin.find_hanging_transactions(&search).await)
            .unwrap()
            .len()
    };
    assert_eq!((hanging(), scrape(&target, 1)[LATE] > 0.0), (0, false));
    wait_for_health(&target, &["Healthy.", "none hangs"]);
    let refusal = target.admin(async |admin| {
        let partition = TopicPartition::new(TOPIC, 0);
        let mut all = admin
            .describe_producers(std::slice::from_ref(&partition), None)
            .await;
        let producer = all.remove(&partition).unwrap().unwrap().remove(0);
        admin
            .abort_transaction(&AbortSpec::of(partition, &producer))
            .await
    });
    assert!(
        refusal
            .unwrap_err()
            .to_string()
            .contains("the topic is a copy")
    );

    // Without the link, nothing will end the transaction.
    target.tool("configs --alter --topic t --add-config ottla.mirror.state=open");
    wait::until("it hangs", || {
        hanging() == 1 && scrape(&target, 1)[LATE] > 0.0
    });
    drop(open);
}

#[test]
fn an_undeleted_copy_continues_with_the_sources_open_transaction() {
    let (source, target) = pair_with_undelete();
    target.link(&source, "");
    source.write("a=1");
    let open = source.begin("app", "b=1");
    target.catch_up(&source, TOPIC);
    target.tool("topics --delete --topic t");
    target.wait_for_text("The copy was deleted");
    let output = target.tool("topics --undelete --topic t --execute");
    assert!(!output.contains("--enable-retention --"), "{output}");
    open.end(true);
    target.assert_equal(&source, TOPIC);
    assert_eq!(target.read(TOPIC), "0:a=1 1:b=1");
    assert!(target.try_write(TOPIC, "own=1").is_err());
}

#[test]
fn a_copy_that_is_undeleted_under_another_name_is_an_ordinary_topic() {
    let (source, target) = pair_with_undelete();
    target.link(&source, "");
    source.write("a=1");
    target.catch_up(&source, TOPIC);
    target.tool("topics --delete --topic t");
    target.tool("topics --undelete --topic t --as u --execute");
    assert_eq!(state_of(&target, "u"), "open");
    target.try_write("u", "own=1").unwrap();
    assert_eq!(target.read("u"), "0:a=1 1:own=1");
}

#[test]
fn a_restored_copy_or_sealed_topic_is_open_and_has_no_link() {
    let bucket = tempfile::tempdir().unwrap();
    let url = format!("file://{}", bucket.path().display());
    let backed_up = builder()
        .set("ottla.tiering.url", &url)
        .set("ottla.backup.enable", true)
        .set("ottla.backup.all.topics", true)
        .set("ottla.tiering.max.upload.delay.ms", 1000)
        .set("rlmm.config.remote.log.metadata.topic.num.partitions", 1);
    let source = Side::of(builder().topic(TOPIC, 1));
    let (target, new) = (Side::of(backed_up.topic("old", 1)), Side::of(builder()));
    target.try_write("old", "x=1").unwrap();
    target.tool("configs --alter --topic old --add-config ottla.mirror.state=sealed");
    source.begin("done", "a=1").end(true);
    let open = source.begin("app", "b=1");
    target.link(&source, "");
    target.catch_up(&source, TOPIC);
    wait::retry(|| {
        let (_, plan) = new.try_tool(&format!("restore --bucket {url} --output json"));
        let json = serde_json::Deserializer::from_str(&plan).into_iter().next();
        let json: serde_json::Value = json.and_then(Result::ok).unwrap_or_default();
        let has_records =
            |it: usize| json["plan"]["topics"][it]["partitions"][0]["bytes"].as_u64() > Some(0);
        (has_records(0) && has_records(1)).then_some(()).ok_or(plan)
    });
    drop((open, target));
    let (code, output) = new.try_tool(&format!("restore --bucket {url} --execute"));
    assert!(code == 3 && output.contains("a link's copy"), "{output}");
    assert!(new.tool("cluster-mirrors --list").contains("no links"));
    for (topic, first) in [(TOPIC, "0:a=1 "), ("old", "0:x=1 ")] {
        assert_eq!(state_of(&new, topic), "open");
        new.try_write(topic, "own=1").unwrap();
        let records = new.read(topic);
        let is_right = records.starts_with(first) && records.ends_with("own=1");
        assert!(is_right && !records.contains("b=1"), "{records}");
    }
}

#[test]
fn a_restart_without_the_source_is_neither_progress_nor_a_deleted_link() {
    let (mut source, mut target) = pair();
    target.link(&source, "");
    target.catch_up(&source, TOPIC);
    assert!(
        target
            .mirrors("--describe --topics other")
            .contains("applies to the whole link")
    );
    source.kafka.stop_node(1).unwrap();
    target.kafka.restart().unwrap();
    wait::until("the link has tried its source", || {
        let text = target.try_tool("cluster-mirrors --describe").1;
        assert!(
            !text.contains("is deleted") && !text.contains(" ago"),
            "{text}"
        );
        text.contains("none for at least")
    });
}

#[test]
fn hidden_groups_are_not_reported_as_missing() {
    let source = Side::of(builder().topic(TOPIC, 1));
    let target =
        Side::of(crate::application::open_without_acls().set("super.users", "User:nobody"));
    crate::groups::commit(&source, "g", 0);
    target.link(&source, "acls.include=");
    target.wait_for_text("The offsets of 1 group");
    target.tool("acls --add --deny-principal User:* --operation All --group g");
    target.wait_for_text("It is unknown which groups have copied offsets.");
}

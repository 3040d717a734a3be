//! A copy keeps all that its source keeps, or else the records at risk are not copied.

use ottla_broker::{Broker, Builder, EmbeddedCluster, Topic};
use ottla_client::{
    AlterConfig, ConfigResource, Isolation, OffsetSpec, TopicPartition,
    admin::acls::{AclFilter, AclOperation, Permission},
};
use ottla_mirror_maker::Mirror;

use super::{
    create_acls, topic_acl,
    topics::{alter, create, settings},
    with_authorizer,
};
use crate::harness::{Clusters, admin, read, recreate, stop, until, until_status, write, write_at};

const FLOW: &str = "A->B.enabled = true\nemit.heartbeats.enabled = false";
const NO_SYNC: &str = "sync.topic.configs.enabled = false";
const UNLIMITED: [&str; 3] = [
    "cleanup.policy=delete",
    "retention.bytes=-1",
    "retention.ms=-1",
];
const YEAR_2001_MS: i64 = 1_000_000_000_000;

fn with(key: &str, value: &str) -> Builder {
    Broker::builder().set(key, value)
}

async fn write_old(cluster: &EmbeddedCluster, topic: &str) {
    write_at(cluster, topic, 0, Some(YEAR_2001_MS), ["old"]).await;
}

async fn until_settings(cluster: &EmbeddedCluster, topic: &str, expected: &[&str]) {
    let is_equal = async || (settings(cluster, topic).await == expected).then_some(());
    until(&format!("{expected:?} for {topic}"), is_equal).await;
}

/// Waits until the copying of `topic` is stopped for a reason with `text`, and checks that the copy is empty.
async fn check_held(mirror: &Mirror, target: &EmbeddedCluster, topic: &str, text: &str) {
    let flow = until_status(mirror, text, |flow| {
        let topics = flow.topics.iter().filter(|it| &*it.name == topic);
        let mut partitions = topics.flat_map(|it| &it.partitions);
        partitions.any(|it| it.stopped.as_ref().is_some_and(|it| it.contains(text)))
    })
    .await;
    assert!(flow.retention_warnings.iter().any(|it| it.0 == topic));
    let copy = [TopicPartition::new(format!("A.{topic}"), 0)];
    let admin = admin(target);
    let ends = admin.list_offsets(&copy, OffsetSpec::Latest, Isolation::ReadUncommitted);
    assert_eq!(ends.await.unwrap()[&copy[0]], 0);
}

#[tokio::test]
async fn inherited_settings_are_copied_before_the_records_where_the_copy_then_keeps_more() {
    let compacted = Topic::new("compacted", 1).set("cleanup.policy", "compact");
    let source = with("log.retention.hours", "-1")
        .set("log.retention.bytes", 9_000_000)
        .set("log.cleaner.min.compaction.lag.ms", 5000)
        .set("log.cleaner.delete.retention.ms", 1000)
        .topic("new", 1)
        .topic("existing", 1)
        .topic_with(compacted);
    let existing = Topic::new("A.existing", 1).set("retention.bytes", 5000);
    let target = with("log.cleanup.policy", "compact,delete").topic_with(existing);
    let clusters = Clusters::of(source, target);
    let (a, b) = (&clusters.a, &clusters.b);
    for topic in ["new", "existing"] {
        write_old(a, topic).await;
    }
    let mirror = clusters.mirror(&format!(
        "{FLOW}\nsync.topic.configs.interval.seconds = 3600\nrefresh.topics.interval.seconds = 3600"
    ));
    let kept = UNLIMITED;
    read(b, "A.new", 0, 1).await;
    assert_eq!(settings(b, "A.new").await, kept);
    read(b, "A.existing", 0, 1).await;
    assert_eq!(
        settings(b, "A.existing").await,
        [kept[0], "retention.bytes=9000000", kept[2]]
    );
    until_settings(
        b,
        "A.compacted",
        &[
            "cleanup.policy=compact",
            "delete.retention.ms=86400000",
            "max.compaction.lag.ms=9223372036854775807",
            "min.compaction.lag.ms=5000",
        ],
    )
    .await;

    // Only the slot notices the new topic, since no round of discovery is due.
    recreate(b, "A.new").await;
    write_old(a, "new").await;
    read(b, "A.new", 0, 2).await;
    assert_eq!(settings(b, "A.new").await, kept);
    stop(mirror).await;
}

#[tokio::test]
async fn changes_of_the_defaults_of_any_broker_are_followed() {
    let own = Topic::new("t", 1).set("retention.ms", -1);
    let clusters = Clusters::of(
        Broker::builder().topic_with(own),
        Broker::builder().nodes(2),
    );
    let (a, b) = (&clusters.a, &clusters.b);
    let set_default = async |cluster, broker, change| {
        let resource = ConfigResource::new(ConfigResource::BROKER, broker);
        admin(cluster)
            .alter_configs(&resource, &[change])
            .await
            .unwrap();
    };
    let mirror = clusters.mirror(FLOW);
    until_settings(b, "A.t", &UNLIMITED).await;
    let until_age = async |ms: &str| {
        let age = format!("retention.ms={ms}");
        until_settings(b, "A.t", &[UNLIMITED[0], UNLIMITED[1], &age]).await;
    };

    // The removal of the source's value must not expose the copy to a lower default.
    set_default(b, "2", AlterConfig::set("log.retention.ms", "9000")).await;
    alter(a, "t", &[AlterConfig::delete("retention.ms")]).await;
    until_age("604800000").await;

    set_default(b, "2", AlterConfig::set("log.retention.ms", "900000000")).await;
    until_age("900000000").await;
    set_default(a, "", AlterConfig::set("log.retention.ms", "-1")).await;
    until_age("-1").await;
    stop(mirror).await;
}

#[tokio::test]
async fn an_excluded_setting_is_left_to_the_target() {
    let source = with("log.retention.ms", "-1").topic("t", 1);
    let target = with("log.retention.bytes", "5000").set("log.initial.task.delay.ms", 3_600_000);
    let clusters = Clusters::of(source, target);
    write_old(&clusters.a, "t").await;
    let mirror = clusters.mirror(&format!(
        "{FLOW}\nconfig.properties.exclude = retention.ms, min.insync.replicas"
    ));
    read(&clusters.b, "A.t", 0, 1).await;
    assert_eq!(settings(&clusters.b, "A.t").await, UNLIMITED[..2]);
    stop(mirror).await;
}

#[tokio::test]
async fn without_the_settings_sync_old_records_wait_for_an_existing_topic() {
    let source = with("log.retention.ms", "-1")
        .topic("old", 1)
        .topic("recent", 1);
    let target = Broker::builder().topic("A.old", 1).topic("A.recent", 1);
    let clusters = Clusters::of(source, target);
    let (a, b) = (&clusters.a, &clusters.b);
    create(a, "new").await;
    write_old(a, "new").await;
    write_old(a, "old").await;
    write(a, "recent", 0, ["recent"]).await;
    let mirror = clusters.mirror(&format!("{FLOW}\n{NO_SYNC}"));

    read(b, "A.new", 0, 1).await;
    assert_eq!(settings(b, "A.new").await, UNLIMITED);
    read(b, "A.recent", 0, 1).await;
    assert_eq!(settings(b, "A.recent").await, [""; 0]);
    check_held(
        &mirror,
        b,
        "old",
        "sync is turned off. Set retention.ms=-1 for that topic",
    )
    .await;

    alter(b, "A.old", &[AlterConfig::set("retention.ms", "-1")]).await;
    read(b, "A.old", 0, 1).await;
    let gauge = r#"ottla_mirror_retention_warnings{source="A",target="B"} 1"#;
    assert!(mirror.monitor().metrics().contains(gauge));
    stop(mirror).await;
}

#[tokio::test]
async fn records_wait_while_a_right_is_missing() {
    use AclOperation as Op;
    let source = ["t", "u", "v"]
        .into_iter()
        .fold(with_authorizer(), |it, topic| it.topic(topic, 1));
    let target = ["A.t", "A.u", "A.v"]
        .into_iter()
        .fold(with_authorizer(), |it, topic| it.topic(topic, 1));
    let clusters = Clusters::of(source.set("log.retention.ms", -1), target);
    let (a, b) = (&clusters.a, &clusters.b);
    let allow = |topic, operation| topic_acl(topic, "ANONYMOUS", operation, Permission::ALLOW);
    for topic in ["t", "u", "v"] {
        write_old(a, topic).await;
    }
    create_acls(a, &[allow("t", Op::READ)]).await;
    let on_target = [
        ("A.u", Op::WRITE),
        ("A.v", Op::WRITE),
        ("A.v", Op::DESCRIBE_CONFIGS),
    ];
    create_acls(
        b,
        &on_target.map(|(topic, operation)| allow(topic, operation)),
    )
    .await;
    let mirror = clusters.mirror(&format!("{FLOW}\nsync.topic.acls.enabled = false"));
    check_held(&mirror, b, "t", "settings of t on A failed").await;
    check_held(&mirror, b, "u", "needs DescribeConfigs").await;
    check_held(&mirror, b, "v", "lacks AlterConfigs").await;

    admin(b).delete_acls(&[AclFilter::default()]).await.unwrap();
    for topic in ["A.u", "A.v"] {
        read(b, topic, 0, 1).await;
        assert_eq!(settings(b, topic).await, UNLIMITED);
    }
    stop(mirror).await;
}

#[tokio::test]
async fn records_wait_while_the_target_rejects_a_needed_value() {
    let target = with("log.cleaner.max.compaction.lag.ms", "5000");
    let clusters = Clusters::of(Broker::builder().topic("t", 1), target);
    write(&clusters.a, "t", 0, ["waits"]).await;
    let compacted = [
        ("cleanup.policy", "compact"),
        ("min.compaction.lag.ms", "9000"),
    ];
    alter(
        &clusters.a,
        "t",
        &compacted.map(|(key, value)| AlterConfig::set(key, value)),
    )
    .await;
    let mirror = clusters.mirror(&format!(
        "{FLOW}\nconfig.properties.exclude = max.compaction.lag.ms"
    ));
    check_held(
        &mirror,
        &clusters.b,
        "t",
        "Set min.compaction.lag.ms=9000 for that topic",
    )
    .await;
    stop(mirror).await;
}

#[tokio::test]
async fn a_lowered_default_of_the_target_deletes_nothing() {
    let clusters = Clusters::start(&[("t", 1)]);
    let b = &clusters.b;
    write(&clusters.a, "t", 0, ["kept"]).await;
    let mirror = clusters.mirror(FLOW);
    read(b, "A.t", 0, 1).await;
    stop(mirror).await;

    let brokers = ConfigResource::new(ConfigResource::BROKER, "");
    let lowered = ["log.retention.ms", "log.retention.bytes"].map(|key| AlterConfig::set(key, "1"));
    admin(b).alter_configs(&brokers, &lowered).await.unwrap();
    b.run_retention("A.t").unwrap();
    let copy = [TopicPartition::new("A.t", 0)];
    let admin = admin(b);
    let starts = admin.list_offsets(&copy, OffsetSpec::Earliest, Isolation::ReadUncommitted);
    assert_eq!(starts.await.unwrap()[&copy[0]], 0);
}

//! Warnings about copies that expire sooner than their sources.

use ottla_broker::{Broker, Builder, Topic};
use ottla_client::{
    AlterConfig, ConfigResource, NewTopic,
    admin::acls::{AclOperation, Permission},
};
use ottla_mirror::Mirror;

use super::{create_acls, topic_acl, topics::alter, with_authorizer};
use crate::{
    harness::{Clusters, admin, stop, until_status},
    logged,
};

const FLOW: &str = "A->B.enabled = true\nemit.heartbeats.enabled = false";

/// Waits until the warning for `topic` contains `text`, and checks that it was logged once.
async fn until_warning(mirror: &Mirror, topic: &str, text: &str) {
    let is_wanted = |it: &&(String, String)| it.0 == topic && it.1.contains(text);
    let flow = until_status(mirror, text, |it| {
        it.retention_warnings.iter().any(|it| is_wanted(&it))
    })
    .await;
    let (_, warning) = flow.retention_warnings.iter().find(is_wanted).unwrap();
    assert_eq!(logged::with(warning).len(), 1, "{warning}");
}

fn with(key: &str, value: &str) -> Builder {
    Broker::builder().set(key, value)
}

#[tokio::test]
async fn a_shorter_retention_from_either_server_properties_is_named() {
    let plain = Broker::builder;
    for (source, target, text) in [
        (
            with("log.retention.ms", "-1"),
            plain(),
            "set retention.ms=-1 for the topic t on A",
        ),
        (
            with("log.retention.minutes", "20000"),
            plain(),
            "but 1200000000 on A",
        ),
        (
            with("log.retention.hours", "1000"),
            plain(),
            "but 3600000000 on A",
        ),
        (
            with("log.cleanup.policy", "compact"),
            plain(),
            "cleanup.policy is delete on B",
        ),
        (
            plain(),
            with("log.retention.hours", "1"),
            "retention.ms is 3600000 on B",
        ),
        (
            plain(),
            with("log.retention.bytes", "5000"),
            "retention.bytes is 5000 on B",
        ),
    ] {
        logged::start();
        let clusters = Clusters::of(source.topic("t", 1), target);
        let mirror = clusters.mirror(FLOW);
        until_warning(&mirror, "t", text).await;
        stop(mirror).await;
    }
}

#[tokio::test]
async fn a_retention_that_the_target_rejects_is_named() {
    logged::start();
    let topic = Topic::new("t", 1)
        .set("cleanup.policy", "compact")
        .set("min.compaction.lag.ms", 9000);
    let target = with("log.cleaner.max.compaction.lag.ms", "5000");
    let clusters = Clusters::of(Broker::builder().topic_with(topic), target);
    let mirror = clusters.mirror(FLOW);
    let text = "min.compaction.lag.ms is 0 on B, which rejects the value 9000 of A";
    until_warning(&mirror, "t", text).await;
    stop(mirror).await;
}

#[tokio::test]
async fn the_advice_ends_the_warning() {
    logged::start();
    let sized = Topic::new("sized", 1)
        .set("retention.ms", 1000)
        .set("retention.bytes", 9000);
    let source = with("log.retention.ms", "-1")
        .topic("t", 1)
        .topic_with(sized);
    let clusters = Clusters::of(source, with("log.retention.bytes", "5000"));
    let mirror = clusters.mirror(&format!(
        "{FLOW}\nconfig.properties.exclude = retention.bytes"
    ));
    until_warning(&mirror, "t", "set retention.ms=-1 for the topic t on A").await;
    until_warning(
        &mirror,
        "t",
        "set retention.bytes=-1 for the topic A.t on B",
    )
    .await;
    until_warning(
        &mirror,
        "sized",
        "set retention.bytes=9000 for the topic A.sized on B",
    )
    .await;
    let gauge = r#"ottla_mirror_retention_warnings{source="A",target="B"} 2"#;
    assert!(mirror.monitor().metrics().contains(gauge));

    alter(&clusters.a, "t", &[AlterConfig::set("retention.ms", "-1")]).await;
    alter(
        &clusters.b,
        "A.t",
        &[AlterConfig::set("retention.bytes", "-1")],
    )
    .await;
    alter(
        &clusters.b,
        "A.sized",
        &[AlterConfig::set("retention.bytes", "9000")],
    )
    .await;
    until_status(&mirror, "no warning", |it| it.retention_warnings.is_empty()).await;
    stop(mirror).await;
}

#[tokio::test]
async fn dynamic_defaults_of_each_broker_count_without_the_settings_sync() {
    let clusters = Clusters::of(Broker::builder(), Broker::builder().nodes(3));
    let target = admin(&clusters.b);
    let mirror = clusters.mirror(&format!("{FLOW}\nsync.topic.configs.enabled = false"));
    // The empty name stands for all brokers. Each value is the shortest so far.
    for (broker, value) in [("", "9000"), ("1", "8000"), ("2", "7000"), ("3", "6000")] {
        logged::start();
        let resource = ConfigResource::new(ConfigResource::BROKER, broker);
        let change = [AlterConfig::set("log.retention.ms", value)];
        target.alter_configs(&resource, &change).await.unwrap();
        let topic = format!("t{value}");
        let created = admin(&clusters.a)
            .create_topics(&[NewTopic::new(&topic)])
            .await;
        created.unwrap().remove(0).result.unwrap();
        until_warning(&mirror, &topic, &format!("retention.ms is {value} on B")).await;
    }
    stop(mirror).await;
}

#[tokio::test]
async fn a_check_that_cannot_be_made_is_a_warning() {
    logged::start();
    let source = with_authorizer().topic("t", 1).topic("u", 1);
    let clusters = Clusters::of(source, with_authorizer().topic("A.t", 1).topic("A.u", 1));
    for (cluster, topic) in [(&clusters.a, "t"), (&clusters.b, "A.u")] {
        let read = topic_acl(topic, "ANONYMOUS", AclOperation::READ, Permission::ALLOW);
        create_acls(cluster, &[read]).await;
    }
    let mirror = clusters.mirror(&format!(
        "{FLOW}\nsync.topic.configs.enabled = false\nsync.topic.acls.enabled = false"
    ));
    until_warning(&mirror, "t", "settings of t on A failed").await;
    until_warning(&mirror, "u", "settings of A.u on B failed").await;
    assert_eq!(logged::with("needs DescribeConfigs").len(), 2);
    stop(mirror).await;
}

//! Remote topics with their partitions, settings and ACLs.

use std::collections::{BTreeMap, BTreeSet};

use ottla_broker::{Broker, EmbeddedCluster, Topic};
use ottla_client::{
    AlterConfig, ConfigResource, NewPartitions, NewTopic,
    admin::acls::{Acl, AclFilter, AclOperation, PatternType, Permission, ResourceType},
};
use ottla_mirror_maker::Mirror;

use super::{create_acls, topic_acl, until_problem, with_authorizer};
use crate::{
    harness::{Clusters, admin, read, stop, until, until_status, until_topic_exists, write},
    logged,
    proxy::Proxy,
};

const IDENTITY: &str =
    "replication.policy.class = org.apache.kafka.connect.mirror.IdentityReplicationPolicy";

/// The number of partitions of each topic.
async fn topics(cluster: &EmbeddedCluster) -> BTreeMap<String, usize> {
    let topics = admin(cluster)
        .describe_all_partitions()
        .await
        .unwrap()
        .topics;
    let counts = topics
        .iter()
        .map(|(name, it)| (name.to_string(), it.partitions.len()));
    counts.collect()
}

/// The names of the topics that are not internal.
async fn visible(cluster: &EmbeddedCluster) -> Vec<String> {
    let names = topics(cluster).await.into_keys();
    let is_visible = |name: &String| !name.starts_with("__") && !name.ends_with(".internal");
    names.filter(is_visible).collect()
}

/// The settings that are set on a topic, as sorted `key=value`.
pub(super) async fn settings(cluster: &EmbeddedCluster, topic: &str) -> Vec<String> {
    until_topic_exists(cluster, topic).await;
    let resources = [ConfigResource::topic(topic)];
    let described = admin(cluster).describe_configs(&resources).await;
    let (resource, entries) = described.unwrap().remove(0);
    let own = entries.into_iter().filter(|it| it.is_set_on(&resource));
    let mut own: Vec<_> = own
        .map(|it| format!("{}={}", it.name, it.value.unwrap()))
        .collect();
    own.sort();
    own
}

/// [`settings`] without those that only keep the target's default retention in force.
async fn copied_settings(cluster: &EmbeddedCluster, topic: &str) -> Vec<String> {
    let defaults = [
        "cleanup.policy=delete",
        "retention.bytes=-1",
        "retention.ms=604800000",
    ];
    let mut own = settings(cluster, topic).await;
    own.retain(|it| !defaults.contains(&&**it));
    own
}

pub(super) async fn alter(cluster: &EmbeddedCluster, topic: &str, changes: &[AlterConfig]) {
    let resource = ConfigResource::topic(topic);
    admin(cluster)
        .alter_configs(&resource, changes)
        .await
        .unwrap();
}

pub(super) async fn create(cluster: &EmbeddedCluster, topic: &str) {
    let created = admin(cluster).create_topics(&[NewTopic::new(topic)]).await;
    created.unwrap().remove(0).result.unwrap();
}

#[tokio::test(flavor = "multi_thread")]
async fn new_topics_partitions_and_settings_are_followed() {
    let orders = Topic::new("orders", 3)
        .set("retention.ms", 3_600_000)
        .set("max.message.bytes", 5000)
        .set("min.insync.replicas", 1);
    let source = Broker::builder().topic_with(orders).topic("secret", 1);
    let clusters = Clusters::of(source, Broker::builder());
    let (a, b) = (&clusters.a, &clusters.b);
    let mirror = clusters.mirror("A->B.enabled = true\ntopics.exclude = secret");

    let copied = ["max.message.bytes=5000", "retention.ms=3600000"];
    assert_eq!(copied_settings(b, "A.orders").await, copied);
    assert_eq!(topics(b).await["A.orders"], 3);
    for (cluster, topic) in [
        (a, "mm2-offset-syncs.B.internal"),
        (a, "heartbeats"),
        (b, "heartbeats"),
        (b, "A.checkpoints.internal"),
    ] {
        assert_eq!(settings(cluster, topic).await, ["cleanup.policy=compact"]);
        assert_eq!(topics(cluster).await[topic], 1);
    }

    create(a, "late").await;
    let grown = [NewPartitions {
        topic: "orders".into(),
        total: 5,
        assignments: None,
    }];
    admin(a).create_partitions(&grown).await.unwrap();
    let changes = [
        AlterConfig::set("retention.ms", "7200000"),
        AlterConfig::delete("max.message.bytes"),
    ];
    alter(a, "orders", &changes).await;
    let excluded = AlterConfig::set("unclean.leader.election.enable", "true");
    alter(b, "A.orders", &[excluded]).await;

    until("the changes", async || {
        let expected = [
            "retention.ms=7200000",
            "unclean.leader.election.enable=true",
        ];
        let is_equal = copied_settings(b, "A.orders").await == expected
            && topics(b).await["A.orders"] == 5
            && visible(b).await == ["A.heartbeats", "A.late", "A.orders", "heartbeats"];
        is_equal.then_some(())
    })
    .await;
    write(a, "orders", 4, ["new partition"]).await;
    assert_eq!(read(b, "A.orders", 4, 1).await[0].text(), "new partition");
    stop(mirror).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn defaults_of_the_source_are_copied_on_request() {
    let clusters = Clusters::start(&[("orders", 1)]);
    let mirror = clusters.mirror(
        "A->B.enabled = true
         A->B.use.defaults.from = source
         A->B.config.properties.exclude = segment.*",
    );
    let copied = settings(&clusters.b, "A.orders").await;
    assert!(
        copied.contains(&"cleanup.policy=delete".into()),
        "{copied:?}"
    );
    assert!(!copied.iter().any(|it| it.starts_with("segment")));
    stop(mirror).await;
}

#[tokio::test]
async fn settings_that_the_target_does_not_know_are_skipped_and_named() {
    logged::start();
    // With the proxy, the source has keys of Kafka 3.9 and of a vendor.
    let renamed = [
        ("compression.gzip.level", "message.format.version"),
        ("file.delete.delay.ms", "vendor.special.value"),
    ];
    let topic = |name| {
        let topic = Topic::new(name, 1).set("retention.ms", 3_600_000);
        renamed
            .iter()
            .fold(topic, |topic, (key, _)| topic.set(*key, 3))
    };
    let source = Broker::builder()
        .topic_with(topic("new"))
        .topic_with(topic("existing"));
    let clusters = Clusters::of(source, Broker::builder().topic("A.existing", 1));
    let (a, b) = (&clusters.a, &clusters.b);
    let proxy = Proxy::start(a.address(1).unwrap()).await;
    *proxy.renamed.lock() = renamed.into();
    write(a, "new", 0, ["copied"]).await;
    let mirror = clusters.mirror(&format!(
        "A->B.enabled = true\nA.bootstrap.servers = {}",
        proxy.address
    ));

    assert_eq!(read(b, "A.new", 0, 1).await[0].text(), "copied");
    assert_eq!(copied_settings(b, "A.new").await, ["retention.ms=3600000"]);
    for name in ["new", "existing"] {
        alter(a, name, &[AlterConfig::set("retention.ms", "7200000")]).await;
        let remote = format!("A.{name}");
        let is_synced =
            async || (copied_settings(b, &remote).await == ["retention.ms=7200000"]).then_some(());
        until("the known setting", is_synced).await;
        let lines = logged::with(&format!("{remote} is mirrored without"));
        assert_eq!(lines.len(), 1, "{lines:?}");
        assert!(
            lines[0].ends_with(": message.format.version, vendor.special.value"),
            "{lines:?}"
        );
    }
    stop(mirror).await;
}

#[tokio::test]
async fn values_that_the_target_rejects_are_skipped_and_named() {
    logged::start();
    let topic = |name| {
        Topic::new(name, 1)
            .set("retention.ms", 3_600_000)
            .set("segment.bytes", 7_654_321)
            .set("remote.storage.enable", false)
            .set("local.retention.ms", 1000)
    };
    let source = Broker::builder()
        .topic_with(topic("new"))
        .topic_with(topic("existing"));
    let clusters = Clusters::of(source, Broker::builder().topic("A.existing", 1));
    let (a, b) = (&clusters.a, &clusters.b);
    // With the proxy, the topics are tiered, and have segments as small as Kafka 3.9 allows.
    let proxy = Proxy::start(a.address(1).unwrap()).await;
    *proxy.renamed.lock() = vec![
        ("7654321", "0001000"),
        ("storage.enable\x06false", "storage.enable\x06true "),
    ];
    write(a, "new", 0, ["copied"]).await;
    let mirror = clusters.mirror(&format!(
        "A->B.enabled = true\nA.bootstrap.servers = {}",
        proxy.address
    ));

    assert_eq!(read(b, "A.new", 0, 1).await[0].text(), "copied");
    assert_eq!(copied_settings(b, "A.new").await, ["retention.ms=3600000"]);
    for name in ["new", "existing"] {
        let remote = format!("A.{name}");
        // The second change shows that the round of the first has ended.
        for value in ["7200000", "9000000"] {
            alter(a, name, &[AlterConfig::set("retention.ms", value)]).await;
            let expected = [format!("retention.ms={value}")];
            let is_synced = async || (copied_settings(b, &remote).await == expected).then_some(());
            until("the valid setting", is_synced).await;
        }
        for keys in ["segment.bytes", "local.retention.ms, remote.storage.enable"] {
            let text = format!("{remote} is mirrored without the source's {keys}, which B rejects");
            assert_eq!(logged::with(&text).len(), 1, "{text}");
        }
    }
    stop(mirror).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_failing_topic_is_reported_and_retried_and_stops_no_other() {
    let long = "x".repeat(249);
    let source = Broker::builder()
        .topic(&long, 1)
        .topic("denied", 1)
        .topic("fine", 1);
    let clusters = Clusters::of(source, with_authorizer());
    let allow = |operation| topic_acl("A.denied", "ANONYMOUS", operation, Permission::ALLOW);
    let deny = topic_acl("A.denied", "ANONYMOUS", AclOperation::ALL, Permission::DENY);
    create_acls(&clusters.b, &[deny, allow(AclOperation::ALL)]).await;
    write(&clusters.a, "fine", 0, ["copied"]).await;
    let mirror = clusters.mirror("A->B.enabled = true");

    until_problem(&mirror, &format!("Mirroring the topic {long}"), "249").await;
    until_problem(&mirror, "Mirroring the topic denied", "uthoriz").await;
    read(&clusters.b, "A.fine", 0, 1).await;

    let denials = AclFilter {
        permission: Permission::DENY,
        ..AclFilter::default()
    };
    admin(&clusters.b).delete_acls(&[denials]).await.unwrap();
    until_topic_exists(&clusters.b, "A.denied").await;
    until_status(&mirror, "the end of the problem", |flow| {
        !flow.problems.iter().any(|it| it.0.ends_with("denied"))
    })
    .await;
    stop(mirror).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_replication_factor_above_the_brokers_names_its_setting() {
    let source = Broker::builder().topic("orders", 1);
    // An existing internal topic is used as it is.
    let clusters = Clusters::of(source, Broker::builder().topic("heartbeats", 2));
    let mirror = clusters.mirror(
        "A->B.enabled = true
         replication.factor = 2
         heartbeats.topic.replication.factor = 3
         checkpoints.topic.replication.factor = 4",
    );
    for (activity, advice) in [
        ("Mirroring the topic orders", " replication.factor (now 2)"),
        (
            "Writing heartbeats to A",
            "heartbeats.topic.replication.factor (now 3)",
        ),
        (
            "Writing checkpoints",
            "checkpoints.topic.replication.factor (now 4)",
        ),
    ] {
        until_problem(&mirror, activity, advice).await;
    }
    read(&clusters.b, "heartbeats", 0, 1).await;
    assert_eq!(settings(&clusters.b, "heartbeats").await, [""; 0]);
    stop(mirror).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn acls_are_copied_without_the_right_to_write() {
    use AclOperation as Op;
    let clusters = Clusters::of(with_authorizer(), with_authorizer());
    let (allow, deny) = (Permission::ALLOW, Permission::DENY);
    let prefix = (ResourceType::TOPIC, "ord", PatternType::PREFIXED);
    let acls = [
        topic_acl("orders", "owner", Op::ALL, allow),
        topic_acl("orders", "writer", Op::WRITE, allow),
        topic_acl("orders", "viewer", Op::DESCRIBE, allow),
        topic_acl("orders", "banned", Op::ALL, deny),
        topic_acl("secret", "owner", Op::READ, allow),
        Acl::new(prefix, ("User:team", "*"), Op::READ, allow),
    ];
    create_acls(&clusters.a, &acls).await;
    let mirror = clusters.mirror("A->B.enabled = true\ntopics.exclude = secret");

    let expected = BTreeSet::from([
        topic_acl("A.orders", "owner", Op::READ, allow),
        topic_acl("A.orders", "viewer", Op::DESCRIBE, allow),
        topic_acl("A.orders", "banned", Op::ALL, deny),
    ]);
    let target = admin(&clusters.b);
    until("the ACLs", async || {
        let copied = target.describe_acls(&AclFilter::default()).await.unwrap();
        (BTreeSet::from_iter(copied) == expected).then_some(())
    })
    .await;
    stop(mirror).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn active_active_flows_do_not_loop() {
    let cluster = || Broker::builder().topic("orders", 1);
    let clusters = Clusters::of(cluster(), cluster());
    let (a, b) = (&clusters.a, &clusters.b);
    write(a, "orders", 0, ["from A"]).await;
    write(b, "orders", 0, ["from B"]).await;
    let mirror = clusters.mirror("A->B.enabled = true\nB->A.enabled = true");
    assert_eq!(read(b, "A.orders", 0, 1).await[0].text(), "from A");
    assert_eq!(read(a, "B.orders", 0, 1).await[0].text(), "from B");
    until_topic_exists(b, "A.heartbeats").await;
    until_topic_exists(a, "B.heartbeats").await;

    // The refresh that finds these topics also sees the remote topics.
    create(a, "z").await;
    create(b, "z").await;
    until_topic_exists(b, "A.z").await;
    until_topic_exists(a, "B.z").await;
    let own = ["heartbeats", "orders", "z"];
    assert_eq!(
        visible(a).await,
        [["B.heartbeats", "B.orders", "B.z"], own].concat()
    );
    assert_eq!(
        visible(b).await,
        [["A.heartbeats", "A.orders", "A.z"], own].concat()
    );
    stop(mirror).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_topic_that_keeps_its_name_in_both_directions_is_refused() {
    let clusters = Clusters::start(&[("east-only", 1), ("east-west", 1)]);
    let mirror = clusters.mirror(&format!(
        "{IDENTITY}
         A->B.enabled = true
         A->B.topics = east.*
         B->A.enabled = true
         B->A.topics = .*west"
    ));
    until_problem(&mirror, "Mirroring the topic east-west", "A->B->A").await;
    until_topic_exists(&clusters.b, "east-only").await;
    assert!(!topics(&clusters.b).await.contains_key("east-west"));
    stop(mirror).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_cluster_is_not_mirrored_into_itself_without_end() {
    let clusters = Clusters::start(&[("orders", 1)]);
    let a = &clusters.a;
    let same = format!(
        "A->B.enabled = true\nemit.heartbeats.enabled = false\nB.bootstrap.servers = {}",
        a.bootstrap_servers()
    );
    let mirror = clusters.mirror(&format!("{same}\n{IDENTITY}"));
    until_problem(&mirror, "Mirroring the topic orders", "same cluster").await;
    stop(mirror).await;

    let mirror = clusters.mirror(&same);
    until_topic_exists(a, "A.orders").await;
    create(a, "z").await;
    until_topic_exists(a, "A.z").await;
    assert_eq!(visible(a).await, ["A.orders", "A.z", "orders", "z"]);
    stop(mirror).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn jobs_that_are_turned_off_change_nothing() {
    let orders = Topic::new("orders", 1).set("retention.ms", 3_600_000);
    let target = with_authorizer().topic("A.orders", 1);
    let clusters = Clusters::of(with_authorizer().topic_with(orders), target);
    let (a, b) = (&clusters.a, &clusters.b);
    let acl = topic_acl("other", "reader", AclOperation::READ, Permission::ALLOW);
    create_acls(a, &[acl]).await;
    let mirror = clusters.mirror(
        "A->B.enabled = true
         refresh.topics.enabled = false
         sync.topic.configs.enabled = false
         sync.topic.acls.enabled = false
         emit.checkpoints.enabled = false
         B->A.emit.heartbeats.enabled = false",
    );
    write(a, "orders", 0, ["discovered"]).await;
    read(b, "A.orders", 0, 1).await;
    create(a, "late").await;
    // The other jobs would run as often as the heartbeats.
    let beats = mirror.status().flow("A", "B").unwrap().counts.heartbeats;
    until_status(&mirror, "heartbeats", |it| {
        it.counts.heartbeats >= beats + 3
    })
    .await;
    stop(mirror).await;

    assert_eq!(visible(a).await, ["late", "orders"]);
    assert_eq!(visible(b).await, ["A.orders", "heartbeats"]);
    assert!(!topics(b).await.contains_key("A.checkpoints.internal"));
    assert_eq!(copied_settings(b, "A.orders").await, [""; 0]);
    assert_eq!(
        admin(b).describe_acls(&AclFilter::default()).await.unwrap(),
        []
    );
}

#[tokio::test(flavor = "multi_thread")]
async fn a_process_that_gains_slot_0_creates_the_topics_that_it_has_not_seen() {
    let clusters = Clusters::start(&[("early", 1)]);
    let file = "A->B.enabled = true\nrefresh.topics.interval.seconds = 3600\nB.heartbeat.interval.ms = 100";
    let mut mirrors = vec![clusters.mirror(file), clusters.mirror(file)];
    let flow = |mirror: &Mirror| mirror.status().flow("A", "B").unwrap().clone();
    until_topic_exists(&clusters.b, "A.early").await;
    until("both processes", async || {
        mirrors.iter().all(|it| flow(it).slots == 8).then_some(())
    })
    .await;
    let before = [0, 1].map(|index| flow(&mirrors[index]).counts.heartbeats);
    let owner = until("the heartbeats of the owner", async || {
        (0..2).find(|index| flow(&mirrors[*index]).counts.heartbeats >= before[*index] + 2)
    })
    .await;

    create(&clusters.a, "late").await;
    until_topic_exists(&clusters.a, "late").await;
    stop(mirrors.remove(owner)).await;
    until_topic_exists(&clusters.b, "A.late").await;
    stop(mirrors.remove(0)).await;
}

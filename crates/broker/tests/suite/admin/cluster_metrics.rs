//! `/metrics/cluster` against known workloads.

use std::time::{SystemTime, UNIX_EPOCH};

use ottla_broker::{EmbeddedCluster, Topic};
use ottla_client::{
    Admin, ClientConfig, ProduceRecord, Producer, ProducerConfig, TopicPartition,
    admin::groups::CommittedOffset,
};

use super::support::{block_on, builder, get, get_until, url, value};

const GROUP: &str = "a\"b\\c\nd";
const GROUP_LABEL: &str = r#"a\"b\\c\nd"#;
const HOUR: i64 = 3_600_000;

/// Writes ten records to each of three partitions, one per hour until an hour ago, and commits two partitions.
#[expect(
    clippy::disallowed_methods,
    reason = "the age of records is measured against the clock"
)]
fn load(cluster: &EmbeddedCluster) {
    let now = i64::try_from(
        SystemTime::now()
            .duration_since(UNIX_EPOCH)
            .unwrap()
            .as_millis(),
    )
    .unwrap();
    let client = ClientConfig::new(cluster.bootstrap_servers()).unwrap();
    block_on(async {
        let producer = Producer::new(client.clone(), ProducerConfig::default());
        let mut deliveries = Vec::new();
        for index in 0..30 {
            let record = ProduceRecord {
                topic: "orders",
                partition: Some(index / 10),
                timestamp: Some(now - i64::from(10 - index % 10) * HOUR),
                value: Some(b"value"),
                ..ProduceRecord::default()
            };
            deliveries.push(producer.send(&record).await.unwrap());
        }
        for delivery in deliveries {
            delivery.wait().await.unwrap();
        }
        let offsets = [(0, 4), (1, 10)].map(|(index, offset)| {
            (
                TopicPartition::new("orders", index),
                CommittedOffset::new(offset),
            )
        });
        let committed = Admin::new(client)
            .alter_group_offsets(GROUP, &offsets.into())
            .await;
        assert!(committed.unwrap().values().all(Result::is_ok));
    });
}

fn is_complete(scrape: &str) -> bool {
    value(scrape, "ottla_cluster_metrics_errors") == Some(0.0)
}

#[test]
fn offsets_and_lags_are_those_of_the_workload() {
    let cluster = builder().topic("orders", 3).start().unwrap();
    load(&cluster);
    let scrape = get_until(&url(&cluster, "/metrics/cluster"), is_complete);
    let by_partition = |name: &str| {
        [0, 1, 2].map(|index| {
            value(
                &scrape,
                &format!(
                    r#"{name}{{consumergroup="{GROUP_LABEL}",partition="{index}",topic="orders"}}"#
                ),
            )
        })
    };
    assert_eq!(
        by_partition("kafka_consumergroup_current_offset"),
        [4.0, 10.0, -1.0].map(Some)
    );
    assert_eq!(
        by_partition("kafka_consumergroup_lag"),
        [6.0, 0.0, -1.0].map(Some)
    );
    assert_eq!(
        by_partition("kafka_consumergroup_uncommitted_offsets"),
        [Some(6.0), Some(0.0), None]
    );
    let hours =
        by_partition("kafka_consumer_lag_millis").map(|it| Some((it? / HOUR as f64).round()));
    assert_eq!(hours, [Some(6.0), Some(0.0), None]);
    for (series, expected) in [
        (
            r#"kafka_consumergroup_lag_sum{consumergroup="GROUP",topic="orders"}"#,
            6,
        ),
        (
            r#"kafka_consumergroup_current_offset_sum{consumergroup="GROUP",topic="orders"}"#,
            13,
        ),
        (
            r#"kminion_kafka_consumer_group_topic_offset_sum{group_id="GROUP",topic_name="orders"}"#,
            14,
        ),
        (r#"kafka_consumergroup_members{consumergroup="GROUP"}"#, 0),
        (
            r#"kafka_topic_partition_current_offset{partition="2",topic="orders"}"#,
            10,
        ),
        (
            r#"kafka_topic_partition_oldest_offset{partition="2",topic="orders"}"#,
            0,
        ),
        (
            r#"kminion_kafka_topic_high_water_mark_sum{topic_name="orders"}"#,
            30,
        ),
        (
            r#"kminion_kafka_topic_info{cleanup_policy="delete",partition_count="3",replication_factor="1",topic_name="orders"}"#,
            1,
        ),
        ("kminion_exporter_offset_consumer_records_consumed_total", 2),
        ("kafka_brokers", 1),
    ] {
        let found = value(&scrape, &series.replace("GROUP", GROUP_LABEL));
        assert_eq!(found, Some(expected.into()), "{series} in\n{scrape}");
    }
    assert!(
        !get(&url(&cluster, "/metrics"))
            .1
            .contains("kafka_consumergroup_lag")
    );
}

#[test]
fn a_dead_broker_leaves_out_only_its_own_values() {
    let topic = Topic::new("orders", 3).replication_factor(1);
    let mut cluster = builder().nodes(3).topic_with(topic).start().unwrap();
    load(&cluster);
    cluster.kill_node(3).unwrap();
    let ends = |scrape: &str| {
        let end = |index| {
            format!(r#"kafka_topic_partition_current_offset{{partition="{index}",topic="orders"}}"#)
        };
        Vec::from_iter((0..3).filter_map(|index| value(scrape, &end(index))))
    };
    let scrape = get_until(&url(&cluster, "/metrics/cluster"), |it| {
        ends(it) == [10.0, 10.0]
    });
    assert_eq!(
        value(&scrape, r#"kafka_topic_partitions{topic="orders"}"#),
        Some(3.0)
    );
    assert_eq!(
        value(
            &scrape,
            r#"kminion_kafka_topic_high_water_mark_sum{topic_name="orders"}"#
        ),
        None
    );
}

#[test]
fn settings_and_the_url_select_names() {
    let builder = builder()
        .topic("orders", 1)
        .set("ottla.metrics.styles", "jmx");
    let builder = builder
        .set("ottla.metrics.partitions", false)
        .set("ottla.metrics.jvm.names", false);
    let cluster = builder.start().unwrap();
    let has = |path: &str, names: [&str; 3]| {
        let scrape = get_until(&url(&cluster, path), |it| it.starts_with('#'));
        names.map(|name| scrape.contains(name))
    };
    let names = [
        "process_cpu_seconds_total ",
        "_total_partitioncount_value ",
        "\njvm_",
    ];
    assert_eq!(has("/metrics", names), [true, false, false]);
    assert_eq!(
        has("/metrics?style=bitnami,jvm", names),
        [false, true, false]
    );
    let names = ["kafka_topic_partitions{", "{partition=", "kminion_"];
    assert_eq!(
        has("/metrics/cluster?style=cluster", names),
        [true, false, false]
    );
    let (status, text) = get(&url(&cluster, "/metrics?style=other"));
    assert!(
        status == 400 && text.contains("unknown metric style"),
        "{text}"
    );
}

#[test]
fn the_verdict_follows_a_dead_voter_and_a_lost_quorum() {
    if ottla_test_wait::skip_without_free_disk() {
        return;
    }
    let topic = Topic::new("orders", 3).replication_factor(3);
    let mut cluster = builder().nodes(3).topic_with(topic).start().unwrap();
    let url = url(&cluster, "/metrics/cluster");
    let expect = |status: &str| {
        let overall = format!(r#"ottla_health_status{{status="{status}"}}"#);
        let quorum = format!(r#"ottla_health_check{{check="quorum",status="{status}"}}"#);
        let scrape = get_until(&url, |it| {
            [&overall, &quorum].map(|name| value(it, name)) == [Some(1.0); 2]
        });
        let series = scrape
            .lines()
            .filter(|it| it.starts_with("ottla_health_status"));
        assert_eq!(series.filter(|it| it.ends_with(" 0")).count(), 3);
    };
    expect("healthy");
    cluster.kill_node(3).unwrap();
    expect("degraded");
    cluster.kill_node(2).unwrap();
    expect("failing");
    cluster.kill_node(1).unwrap();
}

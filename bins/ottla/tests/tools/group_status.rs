//! The statuses that need no window. The interop scenario `group-status` covers the others.

use std::fs;

use ottla_client::{ClientConfig, ProduceRecord, Producer, ProducerConfig, TransactionConfig};
use ottla_test_wait as wait;
use serde_json::Value;

use crate::{
    replicas::{block_on, create, produce, tool},
    server::cluster::Cluster,
};

fn commit(cluster: &Cluster, group: &str, scope: &str, offset: i64) {
    tool(cluster, &format!("consumer-groups --reset-offsets --group {group} --topic {scope} --to-offset {offset} --new-group --execute")).ok();
}

/// The list of groups, once it has the `expected` ids and statuses.
#[track_caller]
fn listed(cluster: &Cluster, selection: &str, expected: &[[&str; 2]]) -> Value {
    wait::retry(|| {
        let list = tool(
            cluster,
            &format!("consumer-groups --output json --list --status{selection}"),
        )
        .json();
        let groups = list["groups"].as_array().unwrap().iter();
        let found = Vec::from_iter(
            groups.map(|it| ["group", "status"].map(|key| it[key].as_str().unwrap())),
        );
        if found == expected {
            Ok(list)
        } else {
            Err(list.to_string())
        }
    })
}

#[test]
fn unread_lost_and_hidden_partitions_are_never_ok() {
    let settings = "authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer\n\
                    allow.everyone.if.no.acl.found=true";
    let cluster = Cluster::up_with("--nodes 1", settings);
    for topic in ["orders", "secret"] {
        create(&cluster, topic, &[&[1], &[1]]);
        produce(cluster.bootstrap(), (topic, 2), 1, |round| round < 3);
        commit(&cluster, "done", topic, 3);
    }
    commit(&cluster, "half", "orders:0", 3);
    commit(&cluster, "late", "orders", 0);
    let offsets = r#"{"partitions": [{"topic": "orders", "partition": 0, "offset": 2}]}"#;
    fs::write(cluster.directory().join("offsets.json"), offsets).unwrap();
    tool(&cluster, "delete-records --offset-json-file offsets.json").ok();

    listed(
        &cluster,
        "",
        &[["late", "LOST"], ["half", "UNKNOWN"], ["done", "OK"]],
    );
    listed(&cluster, "=attention", &[["late", "LOST"]]);
    let half = tool(&cluster, "why lag half").ok();
    assert!(
        half.contains("1 partition unknown") && half.contains("orders-1"),
        "{half}"
    );
    wait::retry(|| {
        let health = tool(&cluster, "health");
        let is_noted = health.code == Some(0)
            && health
                .out
                .contains("1 group needs attention: \"late\" (LOST)");
        is_noted.then_some(()).ok_or(health.out)
    });
    assert_eq!(
        tool(&cluster, "consumer-groups --list --status=stuck").code,
        Some(1)
    );

    tool(
        &cluster,
        "acls --add --allow-principal User:other --topic secret --group late",
    )
    .ok();
    // As in Apache Kafka, the right to describe the cluster lists the ids of all groups.
    let unknown = ["done", "half", "late"].map(|group| [group, "UNKNOWN"]);
    let list = listed(&cluster, "", &unknown);
    assert!(!list.to_string().contains("secret"), "{list}");
    let described = tool(&cluster, "groups describe done --output json").json();
    assert_eq!(described["groups"][0]["unknownPartitions"], 1);
    let saved = tool(
        &cluster,
        "groups reset done --all-topics --to-current --dry-run --export",
    );
    assert!(saved.err.contains("may not describe"), "{saved:?}");
}

#[test]
fn markers_and_aborted_records_are_not_waiting() {
    let cluster = Cluster::start(1);
    create(&cluster, "orders", &[&[1]]);
    block_on(async {
        let config = ClientConfig::new(cluster.bootstrap()).unwrap();
        let producer = Producer::transactional(
            config,
            ProducerConfig::default(),
            TransactionConfig::new("shop"),
        )
        .unwrap();
        producer.init_transactions().await.unwrap();
        let record = ProduceRecord {
            topic: "orders",
            value: Some(b"order"),
            ..ProduceRecord::default()
        };
        for commits in [true, false] {
            producer.begin_transaction().unwrap();
            producer.send(&record).await.unwrap().wait().await.unwrap();
            match commits {
                true => producer.commit_transaction().await.unwrap(),
                false => producer.abort_transaction().await.unwrap(),
            }
        }
    });
    commit(&cluster, "after", "orders", 1);
    commit(&cluster, "before", "orders", 0);
    let reason = |group: &str| {
        tool(&cluster, &format!("why lag {group} --output json")).json()["reason"].to_string()
    };
    wait::retry(|| {
        let reason = reason("after");
        reason
            .contains("No record is waiting")
            .then_some(())
            .ok_or(reason)
    });
    assert!(!reason("before").contains("No record is waiting"));
}

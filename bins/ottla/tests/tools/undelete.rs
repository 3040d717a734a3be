//! `ottla topics --list-deleted`, `--undelete` and `--purge`.

use ottla_client::protocol::deleted_topics::{Action, Change, Question, Undelete};
use ottla_test_wait::{block_on, until};
use serde_json::Value;

use crate::harness::{Cluster, Ran};

const SETTINGS: &str =
    "offsets.topic.num.partitions=2\nshare.coordinator.state.topic.num.partitions=1\n";
const AUTHORIZER: &str = "authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer\nsuper.users=User:ANONYMOUS\n";

fn tool(cluster: &Cluster, line: &str) -> Ran {
    cluster.run(&format!("{line} --bootstrap-server {{B}}"))
}

#[track_caller]
fn refused(cluster: &Cluster, line: &str, reason: &str) {
    let ran = tool(cluster, line);
    assert!(ran.code == Some(1) && ran.err.contains(reason), "{ran:?}");
}

fn produce(cluster: &Cluster, lines: &str) {
    cluster
        .run_with_input(
            "console-producer --topic orders --bootstrap-server {B}",
            lines,
        )
        .ok();
}

fn deleted(cluster: &Cluster) -> Vec<Value> {
    let listed = tool(cluster, "topics --list-deleted --output json").json();
    listed["topics"].as_array().unwrap().clone()
}

/// Deletes `orders`, and returns its id.
fn delete(cluster: &Cluster) -> String {
    tool(cluster, "topics --delete --topic orders").ok();
    deleted(cluster)[0]["id"].as_str().unwrap().to_owned()
}

/// The offset of the group `consumer` or `share` in a topic with one partition.
fn offset(cluster: &Cluster, kind: &str, topic: &str) -> Option<String> {
    let out = tool(cluster, &format!("{kind}-groups --describe --group {kind}")).out;
    let mut rows = out.lines().map(|it| Vec::from_iter(it.split_whitespace()));
    rows.find(|it| it.starts_with(&[kind, topic]))
        .map(|it| it[3].to_owned())
}

#[test]
fn a_topic_returns_with_its_settings_and_groups_although_its_name_was_taken() {
    let cluster = Cluster::up_with("--nodes 1", SETTINGS);
    tool(
        &cluster,
        "topics --create --topic orders --partitions 1 --config retention.ms=7200000",
    )
    .ok();
    produce(&cluster, "a\nb\n");
    for kind in ["consumer", "share"] {
        tool(
            &cluster,
            &format!(
                "{kind}-groups --reset-offsets --group {kind} --topic orders --to-latest --execute"
            ),
        )
        .ok();
    }
    produce(&cluster, "c\n");
    let id = delete(&cluster);
    tool(&cluster, "topics --create --topic orders --partitions 1").ok();
    cluster.control("kill 1");
    cluster.control("restart 1");
    assert_eq!(
        ["consumer", "share"].map(|it| offset(&cluster, it, "orders")),
        [None, None]
    );

    refused(
        &cluster,
        "topics --undelete --topic orders --execute",
        &format!("--topic orders:{id}"),
    );
    let plan = tool(
        &cluster,
        "topics --undelete --topic orders --as old --output json",
    )
    .json();
    assert_eq!(
        plan["plan"]["groups"].as_array().unwrap().len(),
        2,
        "{plan}"
    );
    assert_eq!(deleted(&cluster)[0]["state"], "kept");
    for expected in ["Undeleted old.", "Nothing was changed."] {
        let out = tool(
            &cluster,
            "topics --undelete --topic orders --as old --execute",
        )
        .ok();
        assert!(out.contains(expected), "{out}");
    }
    for kind in ["consumer", "share"] {
        assert_eq!(
            offset(&cluster, kind, "old").as_deref(),
            Some("2"),
            "{kind}"
        );
    }
    let read = tool(
        &cluster,
        "console-consumer --topic old --partition 0 --offset 0 --max-messages 3",
    );
    assert_eq!(read.ok(), "a\nb\nc\n");
    assert!(
        tool(&cluster, "topics --describe --topic old")
            .ok()
            .contains("retention.ms=-1")
    );
    tool(&cluster, "restore --enable-retention --execute").ok();
    let described = tool(&cluster, "topics --describe --topic old").ok();
    assert!(
        described.contains("retention.ms=7200000") && !described.contains("ottla."),
        "{described}"
    );
}

#[test]
fn an_interrupted_undelete_continues_and_a_purge_is_final() {
    let cluster = Cluster::up("--nodes 1");
    let [first, second] = ["a\n", "b\n"].map(|line| {
        produce(&cluster, line);
        delete(&cluster)
    });
    refused(&cluster, "topics --purge --topic orders", &first);
    refused(
        &cluster,
        &format!("topics --purge --topic other:{first}"),
        "No deleted topic",
    );
    refused(
        &cluster,
        "topics --purge --topic orders:x",
        "not a topic id",
    );
    refused(
        &cluster,
        "topics --purge --delete --topic orders",
        "can't be used",
    );
    block_on(async {
        let (admin, topic) = (cluster.admin(), first.parse().unwrap());
        let mut kept = admin
            .deleted_topics(
                1,
                Question {
                    topic,
                    ..Question::default()
                },
            )
            .await
            .unwrap();
        let terms = Undelete {
            name: "orders".to_owned(),
            copies: kept.remove(0).copies,
            ..Undelete::default()
        };
        admin
            .change_deleted_topic(&Change {
                topic,
                action: Action::Undelete(terms),
            })
            .await
            .unwrap();
    });
    let out = tool(
        &cluster,
        "topics --undelete --topic orders --keep-retention --execute",
    )
    .ok();
    assert!(
        out.contains("interrupted") && !out.contains("Retention is off"),
        "{out}"
    );
    produce(&cluster, "c\n");

    refused(
        &cluster,
        &format!("topics --purge --topic orders:{first}"),
        "was undeleted",
    );
    let out = tool(&cluster, "topics --purge --topic orders").ok();
    assert_eq!(out, format!("Purged orders:{second}.\n"));
    refused(
        &cluster,
        &format!("topics --undelete --topic orders:{second}"),
        "No deleted topic",
    );
}

#[test]
fn a_new_name_gets_the_acls_of_the_old_one_and_no_new_reader() {
    let cluster = Cluster::up_with("--nodes 1", AUTHORIZER);
    produce(&cluster, "a\n");
    tool(
        &cluster,
        "acls --add --allow-principal User:alice --operation Read --topic orders",
    )
    .ok();
    tool(
        &cluster,
        "acls --add --allow-principal User:bob --operation Read --topic public",
    )
    .ok();
    delete(&cluster);
    refused(
        &cluster,
        "topics --undelete --topic orders --as public --execute",
        "User:bob",
    );
    tool(
        &cluster,
        "topics --undelete --topic orders --as old --execute",
    )
    .ok();
    assert!(
        tool(&cluster, "acls --list --topic old")
            .ok()
            .contains("User:alice")
    );
}

#[test]
fn a_loss_needs_consent() {
    let cluster = Cluster::start(3);
    tool(
        &cluster,
        "topics --create --topic orders --replica-assignment 3",
    )
    .ok();
    produce(&cluster, "a\n");
    cluster.control("kill 3");
    until("the fencing of broker 3", || {
        block_on(async { cluster.admin().brokers().await.unwrap().len() == 2 })
    });
    delete(&cluster);
    refused(
        &cluster,
        "topics --undelete --topic orders --execute",
        "--accept-loss",
    );
    let ran = tool(
        &cluster,
        "topics --undelete --topic orders --execute --accept-loss",
    );
    assert!(
        ran.code == Some(3) && ran.out.contains("LOSS") && ran.out.contains("Undeleted"),
        "{ran:?}"
    );
}

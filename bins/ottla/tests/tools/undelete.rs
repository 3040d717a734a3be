//! `ottla topics --list-deleted`, `--undelete` and `--purge`.

mod accidents;

use std::fs;

use ottla_client::{
    ClientConfig, ProduceRecord, Producer, ProducerConfig, TransactionConfig,
    protocol::broker::deleted_topics::{Action, Question, Undelete},
};
use ottla_operations::deleted::{Options, Plan};
use ottla_test_wait::{block_on, until};
use ottla_types::PartitionIndex;
use serde_json::Value;

use crate::server::{cluster::Cluster, tool::Ran};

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
            "console-producer --topic orders --create-topic --bootstrap-server {B}",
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

/// Runs only the controller's step of an undelete on one node, like a tool that is interrupted after it.
fn begin_undelete(cluster: &Cluster, id: &str, name: &str, uses_copies: bool) {
    block_on(async {
        let (admin, topic) = (cluster.admin(), id.parse().unwrap());
        let question = Question {
            topic,
            ..Question::default()
        };
        let mut copies = admin
            .deleted_topics(1, question)
            .await
            .unwrap()
            .remove(0)
            .copies;
        copies.retain(|_| uses_copies);
        let action = Action::Undelete(Undelete {
            name: name.to_owned(),
            copies,
            accept_loss: vec![PartitionIndex(0)],
            validate_only: false,
        });
        admin.change_deleted_topic(topic, action).await.unwrap();
    });
    until("the broker has the topic", || {
        tool(cluster, "topics --list")
            .out
            .lines()
            .any(|it| it == name)
    });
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
                "{kind}-groups --reset-offsets --group {kind} --topic orders --to-latest --new-group --execute"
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
    begin_undelete(&cluster, &first, "orders", true);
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
    assert_eq!(deleted(&cluster)[0]["state"], "unknown");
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

#[test]
fn every_later_run_reports_the_loss_that_an_interrupted_one_has_accepted() {
    let cluster = Cluster::up("--nodes 1");
    produce(&cluster, "a\n");
    begin_undelete(&cluster, &delete(&cluster), "orders", false);
    delete(&cluster);
    for (options, expected) in [
        ("", "Add --execute"),
        ("--execute", "Undeleted orders."),
        ("--execute", "already"),
    ] {
        let ran = tool(
            &cluster,
            &format!("topics --undelete --topic orders --keep-retention {options}"),
        );
        assert_eq!(ran.code, Some(3), "{ran:?}");
        assert!(
            ran.out.contains(expected) && ran.out.contains("Records may be missing"),
            "{ran:?}"
        );
    }
    delete(&cluster);
    tool(&cluster, "topics --undelete --topic orders --execute").ok();
}

#[test]
fn a_commit_survives_the_deletion_of_a_topic_whose_undelete_is_not_finished() {
    let cluster = Cluster::up_with("--nodes 1", "transaction.state.log.num.partitions=1");
    produce(&cluster, "a\n");
    let id = block_on(async {
        let (client, id) = (
            ClientConfig::new(cluster.bootstrap()).unwrap(),
            TransactionConfig::new("writer"),
        );
        let producer = Producer::transactional(client, ProducerConfig::default(), id).unwrap();
        producer.init_transactions().await.unwrap();
        producer.begin_transaction().unwrap();
        let record = ProduceRecord {
            topic: "orders",
            value: Some(b"b"),
            ..ProduceRecord::default()
        };
        producer.send(&record).await.unwrap().wait().await.unwrap();
        let id = delete(&cluster);
        producer.commit_transaction().await.unwrap();
        id
    });
    begin_undelete(&cluster, &id, "old", true);
    tool(&cluster, "topics --delete --topic old").ok();
    let out = tool(&cluster, "topics --undelete --topic old --execute").ok();
    assert!(out.contains("was committed"), "{out}");
}

#[test]
fn an_undelete_that_would_stop_at_a_missing_right_does_not_begin() {
    let settings = AUTHORIZER.replace(
        "super.users=User:ANONYMOUS",
        "allow.everyone.if.no.acl.found=true",
    );
    let cluster = Cluster::up_with("--nodes 1", &settings);
    produce(&cluster, "a\n");
    delete(&cluster);
    let undelete = "topics --undelete --topic orders --execute";
    for (granted, reason) in [
        ("Describe", "Read (to find"),
        ("Read", "AlterConfigs (to turn"),
    ] {
        tool(
            &cluster,
            &format!(
                "acls --add --allow-principal User:ANONYMOUS --operation {granted} --topic orders"
            ),
        )
        .ok();
        refused(&cluster, undelete, reason);
        assert_eq!(deleted(&cluster)[0]["state"], "kept");
    }
    tool(&cluster, &format!("{undelete} --as old --keep-retention")).ok();
}

#[test]
fn a_refused_undelete_leaves_no_acls_on_the_topic_that_took_the_name() {
    let cluster = Cluster::up_with("--nodes 1", AUTHORIZER);
    produce(&cluster, "a\n");
    tool(
        &cluster,
        "acls --add --allow-principal User:alice --operation Read --topic orders",
    )
    .ok();
    delete(&cluster);
    block_on(async {
        let (admin, selector) = (cluster.admin(), "orders".parse().unwrap());
        let options = Options {
            new_name: Some("other".to_owned()),
            ..Options::default()
        };
        let plan = Plan::make(&admin, &selector, &options).await.unwrap();
        assert_eq!(plan.acls.len(), 1);
        tool(&cluster, "topics --create --topic other").ok();
        plan.run(&admin, &[]).await.unwrap_err();
    });
    let acls = tool(&cluster, "acls --list").ok();
    assert!(acls.contains("orders") && !acls.contains("other"), "{acls}");
}

#[test]
fn no_loss_is_accepted_while_a_running_broker_has_not_reported_its_copies() {
    let cluster = Cluster::up_with("--nodes 2 --voters 1", AUTHORIZER);
    tool(
        &cluster,
        "topics --create --topic orders --replica-assignment 2",
    )
    .ok();
    tool(&cluster, "topics --delete --topic orders").ok();
    // Broker 2 gets no super user, so it lists its copies but refuses to pin and report them.
    let rights = "--allow-principal User:ANONYMOUS --operation Describe --cluster --topic orders";
    tool(&cluster, &format!("acls --add {rights}")).ok();
    let path = cluster.directory().join("node-2.properties");
    let settings = fs::read_to_string(&path).unwrap() + &AUTHORIZER.replace("ANONYMOUS", "nobody");
    fs::write(path, settings).unwrap();
    cluster.control("restart 2");
    until("the return of broker 2", || {
        block_on(async { cluster.admin().brokers().await.unwrap().len() == 2 })
    });
    // The tool may send its other requests to broker 2, which refuses them too.
    until("the refusal", || {
        let ran = tool(
            &cluster,
            "topics --undelete --topic orders --accept-loss --execute",
        );
        assert_eq!(ran.code, Some(1), "{ran:?}");
        ran.err.contains("the running broker 2,")
    });
}

crate::server::separate::also_with_separate_controller!(
    a_topic_returns_with_its_settings_and_groups_although_its_name_was_taken,
    an_interrupted_undelete_continues_and_a_purge_is_final,
);

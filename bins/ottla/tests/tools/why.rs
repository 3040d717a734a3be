//! `why`, in staged situations.

use std::{
    fs,
    io::{BufRead as _, BufReader},
    process::{Command, Stdio},
};

use ottla_client::{ClientConfig, ProduceRecord, Producer, ProducerConfig, TransactionConfig};
use ottla_test_wait as wait;
use rustix::process::{Signal, kill_process};
use serde_json::Value;

use crate::{
    replicas::{block_on, create, produce, tool},
    server::{
        BINARY,
        cluster::Cluster,
        process::Process,
        tool::{command, finish},
    },
};

/// The answer to `question`, once its causes are `expected`. Metadata takes a moment to reach every broker.
#[track_caller]
fn diagnosed(cluster: &Cluster, question: &str, expected: &[&str]) -> Value {
    wait::retry(|| {
        let answer = tool(cluster, &format!("why {question} --output json")).json();
        let findings = answer["findings"].as_array().unwrap().iter();
        if Vec::from_iter(findings.map(|it| it["cause"].as_str().unwrap())) == expected {
            return Ok(answer);
        }
        Err(format!("expected {expected:?}: {answer:#}"))
    })
}

/// Runs a suggested command in a shell, as a user would, and returns its output.
#[track_caller]
fn follow(answer: &Value, finding: usize, step: usize) -> String {
    let line = answer["findings"][finding]["steps"][step]["command"]
        .as_str()
        .unwrap();
    // The removal of ACLs asks for a confirmation, which needs a terminal.
    let line = line.replace("acls --remove", "acls --remove --force");
    let script = format!("ottla() {{ \"$PROGRAM\" \"$@\"; }}; {line}");
    let mut shell = Command::new("sh");
    shell.args(["-c", &script]).env("PROGRAM", BINARY);
    finish(&mut shell, "").ok()
}

/// Starts a member of a group that never commits, and returns when it has received a record.
fn join(cluster: &Cluster, group: &str, topic: &str) -> Process {
    let line = format!(
        "console-consumer --bootstrap-server {{B}} --group {group} --topic {topic} \
         --isolation-level read_uncommitted --command-property enable.auto.commit=false"
    );
    let mut member = Process::spawn(command(cluster.bootstrap(), &line).stdout(Stdio::piped()));
    let mut lines = BufReader::new(member.stdout.as_mut().unwrap()).lines();
    lines.next().unwrap().unwrap();
    member
}

#[test]
fn an_offsets_topic_that_cannot_be_created_is_named() {
    let cluster = Cluster::up_with("--nodes 1", "offsets.topic.replication.factor=3");
    let answer = diagnosed(&cluster, "lag billing", &["no-coordinator-topic"]).to_string();
    assert!(
        answer.contains("offsets.topic.replication.factor is 3, but only 1 broker"),
        "{answer}"
    );
}

#[test]
fn the_steps_for_an_unusable_dead_letter_topic_repair_it() {
    let settings =
        "group.share.min.heartbeat.interval.ms=100\ngroup.share.heartbeat.interval.ms=100";
    let cluster = Cluster::up_with("--nodes 1", settings);
    create(&cluster, "jobs", &[&[1]]);
    produce(cluster.bootstrap(), ("jobs", 1), 1, |round| round < 3);
    cluster
        .run("features --bootstrap-server {B} upgrade --feature share.version=2")
        .ok();
    let settings = "errors.deadletterqueue.topic.name=dlq.jobs,share.auto.offset.reset=earliest";
    tool(
        &cluster,
        &format!("configs --alter --group workers --add-config {settings}"),
    )
    .ok();
    tool(
        &cluster,
        "console-share-consumer --topic jobs --group workers --reject --max-messages 1",
    )
    .ok();
    let repair = |words: &str| {
        let answer = diagnosed(
            &cluster,
            "lag workers",
            &["dead-letter-topic", "no-members"],
        );
        assert!(
            answer["findings"][0].to_string().contains(words),
            "{answer}"
        );
        follow(&answer, 0, 0);
        diagnosed(&cluster, "lag workers", &["no-members", "dead-letters"]);
    };
    cluster
        .run_with_input(
            "console-producer --bootstrap-server {B} --topic jobs",
            "unread\n",
        )
        .ok();
    repair("does not exist");
    tool(
        &cluster,
        "configs --alter --topic dlq.jobs --delete-config errors.deadletterqueue.group.enable",
    )
    .ok();
    repair("does not accept");
}

#[test]
fn lag_is_explained() {
    let cluster = Cluster::start(1);
    create(&cluster, "orders", &[&[1]]);
    cluster
        .run_with_input(
            "console-producer --bootstrap-server {B} --topic orders",
            "a\npoison\nc\n",
        )
        .ok();
    let set = |group: &str, offset: i64| {
        let reset =
            format!("--reset-offsets --topic orders --to-offset {offset} --new-group --execute");
        tool(
            &cluster,
            &format!("consumer-groups --group {group} {reset}"),
        )
        .ok();
    };
    let missing = tool(&cluster, "why lag nobody");
    assert!(
        missing.code == Some(1) && missing.err.contains("\"nobody\" does not exist"),
        "{missing:?}"
    );

    set("it's", 3);
    diagnosed(&cluster, "lag it's", &[]);
    set("it's", 1);
    let idle = diagnosed(&cluster, "lag it's", &["no-members"]);
    assert!(follow(&idle, 0, 0).contains("orders"));
    let text = tool(&cluster, "why lag it's");
    assert_eq!(text.err, "");
    assert!(
        text.ok()
            .starts_with("Group \"it's\" is 2 records behind, in 1 of 1 partition.")
    );

    set("stuck", 1);
    let _member = join(&cluster, "stuck", "orders");
    let stalled = diagnosed(&cluster, "lag stuck --interval-ms 50", &["stalled"]);
    assert_eq!(follow(&stalled, 0, 0), "poison\n");

    block_on(async {
        let config = ClientConfig::new(cluster.bootstrap()).unwrap();
        let producer = Producer::transactional(
            config,
            ProducerConfig::default(),
            TransactionConfig::new("billing"),
        )
        .unwrap();
        producer.init_transactions().await.unwrap();
        producer.begin_transaction().unwrap();
        let record = ProduceRecord {
            topic: "orders",
            value: Some(b"open"),
            ..ProduceRecord::default()
        };
        producer.send(&record).await.unwrap().wait().await.unwrap();
    });
    set("blocked", 3);
    let _member = join(&cluster, "blocked", "orders");
    let blocked = diagnosed(
        &cluster,
        "lag blocked --interval-ms 50",
        &["open-transaction"],
    );
    assert!(follow(&blocked, 0, 0).contains("Ongoing"));
    follow(&blocked, 0, 1);

    let offsets = r#"{"partitions": [{"topic": "orders", "partition": 0, "offset": 3}]}"#;
    fs::write(cluster.directory().join("offsets.json"), offsets).unwrap();
    tool(&cluster, "delete-records --offset-json-file offsets.json").ok();
    let lost = diagnosed(&cluster, "lag it's", &["offset-out-of-range"]);
    assert!(
        lost.to_string().contains("2 records had been deleted"),
        "{lost}"
    );
    assert!(follow(&lost, 0, 0).contains("NEW-OFFSET"));
}

#[test]
fn under_replication_is_explained() {
    const QUESTION: &str = "under-replicated --interval-ms 10";
    let cluster = Cluster::start(3);
    create(&cluster, "copied", &[&[1, 3]]);
    create(&cluster, "single", &[&[3]]);
    tool(
        &cluster,
        "configs --alter --topic copied --add-config min.insync.replicas=1",
    )
    .ok();
    diagnosed(&cluster, QUESTION, &[]);

    kill_process(cluster.pid(3), Signal::TERM).unwrap();
    let down = diagnosed(&cluster, QUESTION, &["no-leader", "broker-down"]);
    assert!(follow(&down, 0, 0).contains("single"));
    assert!(follow(&down, 1, 0).contains("copied"));

    // A throttle lets one fetch through every few seconds, so this takes minutes to copy.
    produce(cluster.bootstrap(), ("copied", 1), 900_000, |round| {
        round < 20
    });
    tool(
        &cluster,
        "configs --alter --topic copied --add-config leader.replication.throttled.replicas=*",
    )
    .ok();
    tool(
        &cluster,
        "configs --alter --broker 1 --add-config leader.replication.throttled.rate=1",
    )
    .ok();
    cluster.control("restart 3");
    diagnosed(&cluster, QUESTION, &["throttled"]);

    let plan = r#"{"partitions": [{"topic": "copied", "partition": 0, "replicas": [1, 3, 2]}]}"#;
    fs::write(cluster.directory().join("plan.json"), plan).unwrap();
    tool(
        &cluster,
        "reassign-partitions --reassignment-json-file plan.json --execute",
    )
    .ok();
    let moving = diagnosed(&cluster, QUESTION, &["throttled", "reassignment"]);
    assert!(follow(&moving, 1, 0).contains("copied-0"));
    follow(&moving, 0, 0);
    diagnosed(&cluster, QUESTION, &[]);
}

#[test]
fn denials_are_explained_and_the_suggested_commands_end_them() {
    let cluster = Cluster::up_with(
        "--nodes 1",
        "authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer\n\
         super.users=User:ANONYMOUS\n",
    );
    for (acl, question, cause) in [
        (None, "a describe-configs cluster", "no-acl"),
        (None, "a create-tokens user:User:b", "no-acl"),
        (
            Some("--allow-principal User:b --operation describe --group g"),
            "b read group:g",
            "other-operation",
        ),
        (
            Some("--allow-principal User:c --allow-host 10.0.0.1 --topic t"),
            "c write t --host 10.0.0.2",
            "other-host",
        ),
        (
            Some("--allow-principal User:D --transactional-id x"),
            "d write transactional-id:x",
            "other-spelling",
        ),
        (
            Some(
                "--allow-principal User:e --deny-principal User:* --topic pay --resource-pattern-type prefixed",
            ),
            "User:e write payments",
            "deny-acl",
        ),
    ] {
        acl.map(|acl| tool(&cluster, &format!("acls --add {acl}")).ok());
        let question = format!("denied {question}");
        follow(&diagnosed(&cluster, &question, &[cause]), 0, 0);
        let answer = diagnosed(&cluster, &question, &[]);
        assert!(
            answer["summary"]
                .as_str()
                .unwrap()
                .contains("is allowed to"),
            "{answer}"
        );
    }
}

#[test]
fn a_user_with_few_rights_gets_the_answer_right_after_the_verdict() {
    let cluster = Cluster::up_with(
        "--nodes 1",
        "authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer\n\
         allow.everyone.if.no.acl.found=true\n",
    );
    create(&cluster, "t", &[&[1]]);
    for line in [
        "consumer-groups reset g --topic t --to-earliest --new-group --execute",
        "acls --add --cluster --allow-principal User:ANONYMOUS --operation ClusterAction",
    ] {
        tool(&cluster, line).ok();
    }
    wait::retry(|| {
        let out = tool(&cluster, "why lag g --interval-ms 0").out;
        let is_short = out.contains("could not be checked.\n\nGroup \"g\"");
        is_short.then_some(()).ok_or(out)
    });
}

crate::server::separate::also_with_separate_controller!(
    an_offsets_topic_that_cannot_be_created_is_named,
    the_steps_for_an_unusable_dead_letter_topic_repair_it,
    denials_are_explained_and_the_suggested_commands_end_them,
);

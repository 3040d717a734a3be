//! Waiting topics, and their meeting with other features. Links, restores and the REST proxy have their cases in their own tests.

use std::{
    fs,
    process::{Command, Stdio},
};

use ottla_test_wait as wait;
use serde_json::Value;

use crate::{
    cluster_file::{Secured, assert_refused},
    page::{examples, matches},
    server::{
        binary_directory,
        cluster::Cluster,
        process::Process,
        tool::{Ran, command, finish},
    },
};

/// A cluster with the target `jobs` and its waiting topic `later`.
pub(crate) struct Pair<'a>(pub(crate) &'a Cluster);

impl<'a> Pair<'a> {
    pub(crate) fn create(cluster: &'a Cluster, partitions: u32) -> Self {
        let pair = Self(cluster);
        pair.run(&format!("topics create jobs --partitions {partitions}"))
            .ok();
        pair.run("topics create later --deliver-to jobs").ok();
        pair
    }

    pub(crate) fn run(&self, line: &str) -> Ran {
        self.0.run(&format!("{line} --bootstrap-server {{B}}"))
    }

    pub(crate) fn produce(&self, options: &str, lines: &str) -> Ran {
        let line = format!("produce later {options} --bootstrap-server {{B}}");
        self.0.run_with_input(&line, lines)
    }

    /// Waits until the status of `later` has these members.
    #[track_caller]
    pub(crate) fn await_status(&self, members: &str) -> Value {
        let wanted: serde_json::Map<_, _> = serde_json::from_str(members).unwrap();
        wait::retry(|| {
            let described = self.run("topics describe later --output json");
            let status = described.out.parse::<Value>().unwrap_or_default()[0]["delivery"].take();
            let has_all = wanted.iter().all(|(key, value)| status[key] == *value);
            match has_all && status["unknownPartitions"] == 0 {
                true => Ok(status),
                false => Err(format!("{status}{}", described.err)),
            }
        })
    }

    /// Waits until the output of a tool has `text`.
    #[track_caller]
    pub(crate) fn await_text(&self, line: &str, text: &str) -> String {
        wait::retry(|| {
            let Ran { out, err, .. } = self.run(line);
            let all = out + &err;
            if all.contains(text) {
                Ok(all)
            } else {
                Err(all)
            }
        })
    }

    /// Waits until the target has exactly these values, in this order.
    #[track_caller]
    pub(crate) fn await_delivered(&self, values: &str) {
        wait::retry(|| {
            let read = self.run("consume jobs --from-beginning --until-end").out;
            let is_equal = read.split_whitespace().eq(values.split_whitespace());
            if is_equal { Ok(()) } else { Err(read) }
        });
    }

    pub(crate) fn pause(&self, is_paused: bool) {
        self.run(&format!(
            "topics set later ottla.delivery.paused={is_paused}"
        ))
        .ok();
        let state = if is_paused { "paused" } else { "active" };
        self.await_status(&format!(r#"{{"state": "{state}"}}"#));
    }
}

#[test]
fn the_commands_of_the_guide_print_what_it_shows() {
    let cluster = Cluster::start(1);
    let page = include_str!("../../../../docs/guide/delayed-delivery.md");
    assert!(page.split_whitespace().count() < 500);
    cluster
        .run("topics create jobs --bootstrap-server {B}")
        .ok();
    for (line, shown) in examples(page) {
        let script = format!("set -o pipefail; PATH=$0:$PATH; exec 2>&1; {line}");
        let attempt = || {
            let mut shell = Command::new("bash");
            shell.args(["-c", &script]).arg(binary_directory());
            let ran = finish(
                shell.env("KAFKA_BOOTSTRAP_SERVERS", cluster.bootstrap()),
                "",
            );
            let is_shown = ran.code == Some(0) && matches(&shown, &ran.out);
            is_shown
                .then_some(())
                .ok_or_else(|| format!("$ {line}\n{}", ran.out))
        };
        match line.contains("describe") {
            true => wait::retry(attempt),
            false => attempt().unwrap(),
        }
    }
}

#[test]
fn records_are_delivered_by_their_times_and_survive_a_kill_and_the_trim() {
    let cluster = Cluster::start(1);
    let pair = Pair::create(&cluster, 1);
    pair.run("topics set later delete.retention.ms=0").ok();
    pair.pause(true);
    pair.produce(
        "--deliver-at 2020-01-02T00:00:00Z --header own:1",
        "second\nthird\n",
    )
    .ok();
    pair.produce("--deliver-at 2020-01-01T00:00:00Z", "first\n")
        .ok();
    for (key, value) in [("a", "replaced"), ("b", "cancelled")] {
        pair.produce(
            &format!("--key {key} --deliver-id x --deliver-in 0s"),
            value,
        )
        .ok();
    }
    pair.produce(
        "--key a --deliver-id x --deliver-in 1d --timestamp 2d",
        "tomorrow",
    )
    .ok();
    pair.produce("--key b --cancel x", "").ok();
    pair.await_status(r#"{"waiting": 4, "nextDueMs": 1577836800000, "latenessMs": 0}"#);
    pair.await_text("health", "The delivery of later is paused");
    pair.pause(false);
    pair.await_delivered("first second third");
    let headers = pair
        .run("consume jobs --offset 1 --max-messages 1 --format %h")
        .ok();
    assert!(
        matches("own...1...ottla.deliver.written...", &headers) && !headers.contains("deliver.at"),
        "{headers}"
    );

    cluster.control("kill 1");
    cluster.control("restart 1");
    pair.await_status(r#"{"waiting": 1}"#);
    pair.await_text("get-offsets --topic later --time earliest", "later:0:5");
    pair.produce("--key a --deliver-id x --deliver-in 1ms", "today")
        .ok();
    pair.await_delivered("first second third today");
    let headers = pair.run("consume jobs --from-beginning --until-end --format %h");
    assert!(!headers.ok().contains("deliver.id"));
    pair.await_status(r#"{"waiting": 0, "nextDueMs": null}"#);
}

#[test]
fn the_tool_cancels_a_record_in_whichever_partition_it_waits() {
    let cluster = Cluster::start(1);
    let pair = Pair::create(&cluster, 3);
    for partition in 0..3 {
        let options = format!("--key k --deliver-id x --deliver-in 1d --partition {partition}");
        pair.produce(&options, "v").ok();
    }
    pair.await_status(r#"{"waiting": 3}"#);
    pair.run("topics set later ottla.partitioner=consistent")
        .ok();
    pair.await_text("topics describe later", "consistent");
    pair.produce("--key k --cancel x", "").ok();
    pair.await_status(r#"{"waiting": 0}"#);
}

#[test]
fn wrong_times_and_settings_are_refused() {
    let cluster = Cluster::start(1);
    let pair = Pair::create(&cluster, 2);
    pair.run("topics set jobs cleanup.policy=compact max.message.bytes=1000")
        .ok();
    pair.await_text("topics describe jobs", "max.message.bytes=1000");
    for (options, reason) in [
        ("", "has no time of delivery"),
        ("--header ottla.deliver.in:30", "is not a delay"),
        ("--header ottla.deliver.at:1800000000", "is not a time"),
        ("--header ottla.deliver.after:1s", "cannot set the header"),
        ("--header ottla.delivery.in:1s", "cannot set the header"),
        ("--header Ottla-Deliver-In:1s", "cannot set the header"),
        (
            "--header ottla.deliver.position:1 --command-property client.id=other",
            "cannot set the header",
        ),
        ("--deliver-in 32d", "is beyond"),
        (
            "--deliver-in 1s --deliver-at 2020-01-01T00:00Z",
            "more than one time",
        ),
        ("--deliver-in 1s --deliver-id x", "needs a key, so that"),
        ("--deliver-in 1s", "the target jobs is compacted"),
    ] {
        assert_refused(&pair.produce(options, "v\n"), reason);
    }
    let large = pair.produce(
        "--key k --deliver-in 1s --compression-codec gzip",
        &"v".repeat(900),
    );
    assert_refused(&large, "accept only 1000");
    pair.run("topics set jobs compression.type=gzip").ok();
    pair.await_text("topics describe jobs", "compression.type=gzip");
    let large = pair.produce("--key k --deliver-in 1s", &"v".repeat(700));
    assert_refused(&large, "accept only 798");
    pair.run("topics create plain --partitions 2").ok();
    pair.await_status(r#"{"waiting": 0}"#);
    for (line, reason) in [
        ("produce jobs --deliver-in 1s", "does not hold records back"),
        (
            "topics create a --deliver-to jbos",
            "jbos of a does not exist",
        ),
        ("topics create a --deliver-to a", "its own target"),
        (
            "topics create a --deliver-to later",
            "is a waiting topic itself",
        ),
        (
            "topics create a --deliver-to jobs --partitions 3",
            "has 2 partitions",
        ),
        (
            "topics create a --deliver-to jobs --delay 32d",
            "must not exceed",
        ),
        (
            "topics create a --deliver-to jobs --config cleanup.policy=compact",
            "needs cleanup.policy=delete",
        ),
        ("topics create a --delay 1s", "needs --deliver-to"),
        (
            "topics create a --config ottla.delivery.delay.ms=5",
            "no effect without",
        ),
        (
            "topics set jobs ottla.delivery.target=later",
            "it is the target of later",
        ),
        (
            "topics set plain ottla.delivery.target=jobs",
            "and then delete them",
        ),
        ("topics set later retention.ms=1d", "needs retention.ms=-1"),
        (
            "topics set later --delete-config retention.bytes",
            "needs retention.bytes=-1",
        ),
        (
            "topics set later confluent.value.schema.validation=true",
            "validation of its target",
        ),
    ] {
        assert_refused(&pair.run(line), reason);
    }
    pair.run("topics set later ottla.delivery.delay.ms=1h").ok();
    assert_refused(
        &pair.run("topics set later --delete-config ottla.delivery.delay.ms"),
        "must keep",
    );
}

#[test]
fn either_topic_is_deleted_undeleted_and_grown_but_not_repartitioned_or_called_unused() {
    let cluster = Cluster::start(1);
    let pair = Pair::create(&cluster, 1);
    pair.run("topics create idle").ok();
    let unused = pair.await_text("topics list --unused 1ms", "idle");
    assert!(
        !unused.contains("later") && !unused.contains("jobs"),
        "{unused}"
    );
    pair.produce("--deliver-in 0s", "first").ok();
    pair.await_delivered("first");
    pair.pause(true);
    pair.produce("--deliver-in 0s", "second").ok();
    pair.await_status(r#"{"waiting": 1}"#);
    pair.await_text(
        "topics trim later --offset latest",
        "wait for their delivery (1)",
    );
    let deleted = pair.run("topics delete later");
    assert!(
        deleted.err.contains("wait for their delivery (1)"),
        "{}",
        deleted.err
    );
    pair.run("topics undelete later --execute").ok();
    pair.pause(false);
    pair.await_delivered("first second");

    pair.run("topics delete jobs").ok();
    pair.await_text(
        "health",
        "The target jobs of later does not exist. Create or undelete it.",
    );
    assert_refused(
        &pair.produce("--deliver-in 0s", "refused"),
        "does not exist",
    );
    pair.run("topics undelete jobs --execute").ok();
    pair.produce("--deliver-in 0s", "third").ok();
    pair.await_delivered("first second third");

    for topic in ["jobs", "later"] {
        assert_refused(
            &pair.run(&format!("topics alter {topic} --partitions 2")),
            "ottla.delivery.paused=true",
        );
        assert_refused(
            &pair.run(&format!("topics repartition {topic} --partitions 2")),
            "cannot be repartitioned",
        );
    }
    pair.pause(true);
    pair.run("topics alter jobs --partitions 2").ok();
    assert_refused(
        &pair.run("topics set later ottla.delivery.paused=false"),
        "has 2 partitions",
    );
    pair.run("topics alter later --partitions 2").ok();
    pair.pause(false);
    pair.produce("--deliver-in 0s --partition 1", "fourth").ok();
    pair.await_text(
        "consume jobs --partitions 1 --offset 0 --until-end",
        "fourth",
    );

    pair.run("topics delete later").ok();
    pair.run("topics undelete later --as other --execute").ok();
    pair.await_text("topics describe other", "The delivery is paused");
}

#[test]
fn a_record_that_the_target_no_longer_accepts_is_named_and_loses_nothing() {
    let cluster = Cluster::start(1);
    let pair = Pair::create(&cluster, 1);
    pair.pause(true);
    let large = "v".repeat(2000);
    pair.produce("--deliver-in 0s", &format!("a\nb\n{large}\nc\n"))
        .ok();
    pair.run("topics set jobs max.message.bytes=1000").ok();
    pair.pause(false);
    pair.await_text("health", "jobs-0 refuses the record at offset 2");
    pair.await_delivered("a b");
    let url = cluster
        .up_output()
        .lines()
        .find_map(|it| it.strip_prefix("Metrics: "));
    let metrics = finish(
        Command::new("curl").args(["-s", "--noproxy", "*", url.unwrap()]),
        "",
    )
    .ok();
    for line in [
        "stalled{topic=\"later\",partition=\"0\"} 1",
        "waiting_records{topic=\"later\",partition=\"0\"} 2",
    ] {
        assert!(
            metrics.contains(&format!("ottla_delivery_{line}")),
            "{line}"
        );
    }
    pair.run("topics set jobs max.message.bytes=10000").ok();
    pair.await_delivered(&format!("a b {large} c"));
    pair.await_status(r#"{"waiting": 0, "problems": []}"#);
}

#[test]
fn the_targets_schemas_are_checked_when_a_record_is_written_and_not_when_it_is_due() {
    let cluster = Cluster::start(1);
    let pair = Pair::create(&cluster, 1);
    let registry = format!("--schema-registry {}", cluster.registry());
    pair.pause(true);
    pair.produce("--deliver-in 0s", "unchecked").ok();
    cluster
        .run_with_input(
            &format!("schemas register jobs-value - {registry}"),
            "\"string\"",
        )
        .ok();
    pair.run("topics set jobs confluent.value.schema.validation=true")
        .ok();
    pair.await_text("topics describe jobs", "validation=true");
    assert_refused(
        &pair.produce("--deliver-in 0s", "plain"),
        "has no schema id",
    );
    pair.produce(&format!("--deliver-in 0s {registry}"), "\"checked\"")
        .ok();
    pair.pause(false);
    let values = pair.await_text("consume jobs --from-beginning --until-end", "\u{e}checked");
    assert!(values.starts_with("unchecked"), "{values}");
}

const USERS: &str = "
topics:
  jobs: {}
users:
  a: {password: {env: A}}
acls:
  - {principal: 'User:a', resource: topic, name: a., pattern: prefixed, operations: [Create, AlterConfigs, DescribeConfigs, Write]}
";

#[test]
fn a_target_needs_write_on_it_and_read_on_the_waiting_topic() {
    let secured = Secured::up(1);
    secured.apply("admin", USERS, "--execute").ok();
    secured.log_in("a", "a");
    secured.run("a", "topics create a.plain").ok();
    let acl = |verb: &str, operation: &str, topic: &str| {
        let line = format!(
            "acls --{verb} --force --allow-principal User:a --operation {operation} --topic {topic}"
        );
        secured.run("admin", &line).ok();
    };
    let lines = [
        "topics create a.later --deliver-to jobs",
        "topics set a.plain ottla.delivery.target=jobs ottla.delivery.paused=false",
    ];
    let assert_all_refused = || {
        lines
            .iter()
            .for_each(|it| assert_refused(&secured.run("a", it), "Write on the topic jobs"))
    };
    acl("add", "Write", "jobs");
    assert_all_refused();
    acl("remove", "Write", "jobs");
    acl("add", "Read", "a.later --topic a.plain");
    assert_all_refused();
    acl("add", "Write", "jobs");
    let validate = |is_on: bool| {
        let setting = format!("confluent.value.schema.validation={is_on}");
        secured
            .run("admin", &format!("topics set jobs {setting}"))
            .ok();
        wait::until(&setting, || {
            secured
                .run("admin", "topics describe jobs")
                .ok()
                .contains(&setting)
        });
    };
    validate(true);
    assert_refused(&secured.run("a", lines[1]), "AlterConfigs on jobs");
    validate(false);
    lines.iter().for_each(|it| drop(secured.run("a", it).ok()));

    // The id of the service grants nothing.
    let forged = "produce a.later --header ottla.deliver.position:1 --command-property client.id=ottla-delivery";
    assert_eq!(
        finish(&mut secured.command("a", forged), "v\n").code,
        Some(1)
    );
    finish(
        &mut secured.command("a", "produce a.later --deliver-in 1ms"),
        "v\n",
    )
    .ok();
    let delivered = secured.run("admin", "consume jobs --from-beginning --max-messages 1");
    assert_eq!(delivered.ok(), "v\n");
    assert!(
        secured
            .run("a", "topics describe a.later")
            .ok()
            .contains("DeliversTo: jobs")
    );
    acl("remove", "Write", "jobs");
    secured
        .run("a", "topics set a.later ottla.delivery.paused=true")
        .ok();
    assert_refused(
        &secured.run("a", "topics set a.later ottla.delivery.paused=false"),
        "Write on the topic jobs",
    );
}

#[test]
fn a_cluster_file_creates_a_waiting_topic_with_its_target() {
    let cluster = Cluster::start(1);
    let pair = Pair(&cluster);
    pair.run("topics create existing --partitions 3").ok();
    let apply = |text: &str, options: &str| {
        fs::write(cluster.directory().join("file.yaml"), text).unwrap();
        pair.run(&format!("apply file.yaml {options}"))
    };
    let file = "topics:
  existing: {config: {ottla.delivery.target: work, ottla.delivery.paused: false}}
  later: {config: {ottla.delivery.target: work, ottla.delivery.delay.ms: 1ms}}
  work: {partitions: 3}
";
    assert_refused(
        &apply(&file.replace("later: {", "later: {partitions: 2, "), ""),
        "the same `partitions`",
    );
    assert_refused(
        &apply(&file.replace("work, ", "wrok, "), ""),
        "does not exist",
    );
    let unconfirmed = file.replace(", ottla.delivery.paused: false", "");
    assert_refused(&apply(&unconfirmed, ""), "and then delete them");
    apply(file, "--execute").ok();
    assert_refused(
        &apply(&file.replace("1ms", "0"), "--execute"),
        "--accept-loss",
    );
    assert_eq!(apply(file, "--check").code, Some(0));
    assert_eq!(apply(&pair.run("export").ok(), "--check").code, Some(0));
    pair.produce("", "v").ok();
    assert_eq!(
        pair.run("consume work --from-beginning --max-messages 1")
            .ok(),
        "v\n"
    );
}

#[test]
fn a_mirrors_copy_is_inactive_and_continues_from_the_copied_position() {
    let (east, west) = (Cluster::start(1), Cluster::start(1));
    let (source, copy) = (Pair::create(&east, 1), Pair(&west));
    for value in ["first", "second"] {
        source.produce("--deliver-in 0s", value).ok();
        source.await_text("consume jobs --from-beginning --until-end", value);
    }
    source.pause(true);
    source.produce("--deliver-in 0s", "overdue").ok();
    source.produce("--deliver-in 1d", "tomorrow").ok();
    let factors = [
        "",
        "offset.storage.",
        "offset-syncs.topic.",
        "heartbeats.topic.",
        "checkpoints.topic.",
    ];
    let factors = factors
        .map(|it| format!("{it}replication.factor=1\n"))
        .concat();
    let file = format!(
        "clusters=A,B\nA.bootstrap.servers={}\nB.bootstrap.servers={}\nA->B.enabled=true\ntopics=jobs,later\n{factors}\
         replication.policy.class=org.apache.kafka.connect.mirror.IdentityReplicationPolicy\n",
        east.bootstrap(),
        west.bootstrap()
    );
    fs::write(west.directory().join("mirror"), file).unwrap();
    let mut mirror = Process::spawn(
        command("", "mirror-maker mirror")
            .current_dir(west.directory())
            .stdout(Stdio::null()),
    );
    copy.await_text("consume later --from-beginning --until-end", "tomorrow");
    copy.await_delivered("first second");
    let described = copy.run("topics describe later").ok();
    assert!(
        described.contains("retention.ms=3283200000") && !described.contains("ottla.delivery"),
        "{described}"
    );
    mirror.stop();
    copy.run("topics set later ottla.delivery.target=jobs ottla.delivery.paused=false")
        .ok();
    copy.await_delivered("first second overdue");
    copy.await_status(r#"{"waiting": 1, "possibleRepeats": 1}"#);
}

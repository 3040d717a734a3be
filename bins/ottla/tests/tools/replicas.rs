//! `drain`, `balance` and the other tools that move and inspect replicas.

use std::{
    fs,
    io::{BufRead as _, BufReader},
    process::{Child, Stdio},
    sync::atomic::{AtomicBool, Ordering},
};

use ottla_client::{
    AlterConfig, ClientConfig, ConfigResource, NewTopic, ProduceRecord, Producer, ProducerConfig,
};
pub(crate) use ottla_test_wait::block_on;
use serde_json::{Value, json};

use crate::server::{
    cluster::Cluster,
    tool::{Ran, command},
};

const RATE: &str = "leader.replication.throttled.rate";
const LIST: &str = "leader.replication.throttled.replicas";

/// Runs a tool on `cluster`.
pub(crate) fn tool(cluster: &Cluster, line: &str) -> Ran {
    cluster.run(&format!("{line} --bootstrap-server {{B}}"))
}

pub(crate) fn create(cluster: &Cluster, name: &str, replicas: &[&[i32]]) {
    let assignments = (0..).zip(replicas.iter().map(|it| it.to_vec()));
    let topic = NewTopic::new(name).assignments(assignments.collect());
    let created = block_on(cluster.admin().create_topics(&[topic]));
    created.unwrap().remove(0).result.unwrap();
}

/// Sends a record of `size` bytes to each partition for as long as `goes_on` says, and returns how many rounds
/// that were. Each send must succeed.
pub(crate) fn produce(
    bootstrap: &str,
    (topic, partitions): (&str, i32),
    size: usize,
    goes_on: impl Fn(i64) -> bool,
) -> i64 {
    block_on(async {
        let producer = Producer::new(
            ClientConfig::new(bootstrap).unwrap(),
            ProducerConfig::default(),
        );
        let (value, mut rounds) = (vec![7; size], 0);
        while goes_on(rounds) {
            let mut deliveries = Vec::new();
            for partition in 0..partitions {
                let record = ProduceRecord {
                    topic,
                    partition: Some(partition),
                    value: Some(&value),
                    ..ProduceRecord::default()
                };
                deliveries.push(producer.send(&record).await.unwrap());
            }
            for delivery in deliveries {
                assert_eq!(delivery.wait().await.unwrap().offset, rounds);
            }
            rounds += 1;
        }
        producer.close().await;
        rounds
    })
}

/// The throttle settings of `resource` itself, as `key=value`.
fn throttles(cluster: &Cluster, resource: ConfigResource) -> Vec<String> {
    let described = block_on(cluster.admin().describe_configs(&[resource]));
    let (resource, entries) = described.unwrap().remove(0);
    let own = entries.into_iter().filter(|it| it.is_set_on(&resource));
    let own = own.filter(|it| it.name.contains("throttled"));
    own.map(|it| format!("{}={}", it.name, it.value.unwrap()))
        .collect()
}

/// The present number of `replicas` or `leaders` of each broker.
fn counts(cluster: &Cluster, what: &str) -> Vec<u64> {
    let plan = tool(cluster, "balance --output json").json();
    let brokers = plan["brokers"].as_array().unwrap().iter();
    brokers
        .map(|it| it["before"][what].as_u64().unwrap())
        .collect()
}

pub(crate) fn reassignments(cluster: &Cluster) -> Vec<Value> {
    let list = tool(cluster, "reassign-partitions --list --output json").json();
    let list = list["reassignments"].as_array().unwrap().iter();
    list.map(|it| it["topic"].clone()).collect()
}

/// Starts a run, and returns when its first moves are under way.
pub(crate) fn start_run(cluster: &Cluster, line: &str) -> Child {
    let mut command = command(
        cluster.bootstrap(),
        &format!("{line} --bootstrap-server {{B}}"),
    );
    command.stdout(Stdio::piped()).stderr(Stdio::piped());
    let mut run = command.spawn().unwrap();
    let mut lines = BufReader::new(run.stdout.as_mut().unwrap()).lines();
    let mut printed = Vec::new();
    let has_started = lines.any(|line| {
        printed.push(line.unwrap());
        printed.last().unwrap().starts_with("Moved 0 of")
    });
    assert!(has_started, "{printed:#?}\n{:?}", run.wait_with_output());
    run
}

#[test]
fn drain_empties_a_broker_under_load_and_balance_evens_out_the_cluster() {
    let cluster = Cluster::start(4);
    let replicas: [&[i32]; 4] = [&[1, 2, 3], &[2, 3, 4], &[3, 4, 1], &[4, 1, 2]];
    create(&cluster, "load", &replicas.repeat(2));
    let refused = tool(&cluster, "drain 3,4 --execute");
    assert_eq!(refused.code, Some(1));
    assert!(
        refused.err.contains("Only 2 brokers would be left"),
        "{refused:?}"
    );

    let (is_loaded, bootstrap) = (AtomicBool::new(true), cluster.bootstrap());
    let (sender, started) = std::sync::mpsc::channel();
    let (drained, balanced, rounds) = std::thread::scope(|scope| {
        let load = scope.spawn(|| {
            produce(bootstrap, ("load", 8), 1000, |round| {
                sender.send(round).unwrap();
                is_loaded.load(Ordering::Relaxed)
            })
        });
        started.iter().find(|round| *round == 5);
        let drain = tool(&cluster, "drain 4 --execute --output json");
        let drained = (
            drain,
            tool(
                &cluster,
                "log-dirs --describe --broker-list 4 --output json",
            ),
        );
        tool(&cluster, "drain 4 --undo");
        let balanced = tool(&cluster, "balance --execute --throttle 20MB");
        is_loaded.store(false, Ordering::Relaxed);
        (drained, balanced, load.join().unwrap())
    });
    assert_eq!(drained.0.json()["replicasToCopy"], 6);
    assert_eq!(
        drained.1.json()["brokers"][0]["logDirs"][0]["partitions"],
        json!([])
    );
    assert!(balanced.ok().contains("The plan copies 6 replicas"));
    assert_eq!(counts(&cluster, "replicas"), [6, 6, 6, 6]);
    assert_eq!(counts(&cluster, "leaders"), [2, 2, 2, 2]);
    assert!(counts(&cluster, "bytesPerSecond").iter().all(|it| *it > 0));
    assert!(
        tool(&cluster, "balance")
            .ok()
            .ends_with("Nothing to move.\n")
    );
    let offsets = tool(&cluster, "get-offsets --output json").json();
    let offsets = offsets["offsets"].as_array().unwrap().iter();
    assert_eq!(
        Vec::from_iter(offsets.map(|it| it["offset"].as_i64())),
        [Some(rounds); 8]
    );
    let brokers = (1..=4).map(ConfigResource::broker);
    for resource in brokers.chain([ConfigResource::topic("load")]) {
        assert_eq!(throttles(&cluster, resource), [""; 0]);
    }
    let log = fs::read_to_string(cluster.directory().join("node-1.log")).unwrap();
    assert!(!log.contains("ottla-balance has no effect"), "{log}");
}

#[test]
fn a_new_broker_gets_data_and_the_replication_factor_changes_in_one_step() {
    let cluster = Cluster::start(3);
    for topic in ["busy", "idle"] {
        create(&cluster, topic, &[&[1_i32][..], &[2]].repeat(3));
    }
    produce(cluster.bootstrap(), ("busy", 6), 50_000, |round| round < 2);
    let plan = tool(&cluster, "balance --topics busy --execute --output json").json();
    let new = &plan["brokers"][2];
    assert_eq!(new["before"]["skewPercent"], -100);
    assert_eq!(new["after"]["bytes"], plan["bytesToCopy"]);
    assert_eq!(counts(&cluster, "replicas"), [5, 5, 2]);

    let raise = "balance --topics busy,idle --replication-factor";
    let raised = tool(&cluster, &format!("{raise} 2 --throttle 20MB --execute")).ok();
    assert!(raised.contains("The plan copies 12 replicas"), "{raised}");
    assert_eq!(counts(&cluster, "replicas"), [8, 8, 8]);
    assert_eq!(throttles(&cluster, ConfigResource::topic("busy")), [""; 0]);
    let strict = [AlterConfig::set("min.insync.replicas", "2")];
    block_on(
        cluster
            .admin()
            .alter_configs(&ConfigResource::topic("idle"), &strict),
    )
    .unwrap();
    for (line, code, text) in [
        (format!("{raise} 1"), 0, "idle has min.insync.replicas=2"),
        (format!("{raise} 4"), 1, "cannot have 4 replicas"),
        ("balance --topics bsuy".to_owned(), 1, "There is no topic"),
        ("balance --replication-factor 2".to_owned(), 2, "--topics"),
    ] {
        let ran = tool(&cluster, &line);
        assert!(ran.code == Some(code) && ran.err.contains(text), "{ran:?}");
    }
}

#[test]
fn an_interrupted_drain_is_cancelled_or_resumed_without_disturbing_others() {
    let cluster = Cluster::start(4);
    create(&cluster, "ours", &[&[4]]);
    create(&cluster, "theirs", &[&[1], &[2]]);
    // A throttle lets the first fetches through, so a move must be larger than those.
    produce(cluster.bootstrap(), ("ours", 1), 900_000, |round| round < 5);
    produce(cluster.bootstrap(), ("theirs", 1), 900_000, |round| {
        round < 5
    });
    let plan = json!({ "partitions": [{ "topic": "theirs", "partition": 0, "replicas": [2] }] });
    fs::write(
        cluster.directory().join("plan.json"),
        format!("\u{feff}{plan}\r\n\r\n"),
    )
    .unwrap();
    let theirs = "reassign-partitions --reassignment-json-file plan.json";
    tool(&cluster, &format!("{theirs} --execute --throttle 2")).ok();
    let (broker, topic) = (ConfigResource::broker(4), ConfigResource::topic("ours"));
    for (resource, key, value) in [(&broker, RATE, "77"), (&topic, LIST, "9:9")] {
        let changes = [AlterConfig::set(key, value)];
        block_on(cluster.admin().alter_configs(resource, &changes)).unwrap();
    }
    let is_as_before = || {
        assert_eq!(reassignments(&cluster), ["theirs"]);
        assert_eq!(throttles(&cluster, broker.clone()), [format!("{RATE}=77")]);
        assert_eq!(throttles(&cluster, topic.clone()), [format!("{LIST}=9:9")]);
        assert_eq!(throttles(&cluster, ConfigResource::broker(3)), [""; 0]);
        assert!(throttles(&cluster, ConfigResource::broker(2)).contains(&format!("{RATE}=2")));
    };

    let mut run = start_run(&cluster, "drain 4 --exclude 1 --execute --throttle 1");
    run.kill().unwrap();
    run.wait().unwrap();
    assert_eq!(reassignments(&cluster), ["ours", "theirs"]);
    assert!(throttles(&cluster, broker.clone()).contains(&format!("{RATE}=1")));
    let refused = tool(&cluster, "balance --execute");
    assert!(
        refused
            .err
            .contains("`ottla drain 4 --resume --bootstrap-server "),
        "{refused:?}"
    );
    let cancelled = tool(&cluster, "drain --cancel --output json").json();
    assert_eq!(cancelled["reverted"][0]["to"], json!([3]));
    is_as_before();
    assert_eq!(counts(&cluster, "replicas"), [0, 2, 0, 1]);
    assert!(
        block_on(cluster.admin().drained_brokers())
            .unwrap()
            .is_empty()
    );

    let run = start_run(&cluster, "drain 4 --exclude 1 --execute --throttle 1");
    let interrupt = std::process::Command::new("kill")
        .args(["-INT", &run.id().to_string()])
        .status();
    assert!(interrupt.unwrap().success());
    let interrupted = run.wait_with_output().unwrap();
    assert_eq!(interrupted.status.code(), Some(130));
    assert!(String::from_utf8_lossy(&interrupted.stderr).contains("--resume"));
    let resumed = tool(&cluster, "drain --resume --throttle 1GiB").ok();
    assert!(
        resumed.ends_with("No replica is left on broker 4.\n"),
        "{resumed}"
    );
    is_as_before();
    assert_eq!(counts(&cluster, "replicas"), [0, 2, 1, 0]);
    assert_eq!(tool(&cluster, "drain --resume").code, Some(1));
}

#[test]
fn the_automatic_mode_yields_to_operators_and_a_pause_leaves_no_throttle() {
    let cluster = Cluster::start(2);
    let auto =
        |action: &str| tool(&cluster, &format!("balance --auto {action} --output json")).json();
    let await_activity = |text: &str| {
        let mut activities = (0..1000).map(|_| auto("status")["activity"].to_string());
        assert!(
            activities.any(|it| it.contains(text)),
            "{text}: {}",
            auto("status")
        );
    };
    let set = |resource: ConfigResource, key: &str, value: &str| {
        let changes = [AlterConfig::set(key, value)];
        block_on(cluster.admin().alter_configs(&resource, &changes)).unwrap();
    };
    let all = || ConfigResource::new(ConfigResource::BROKER, "");
    create(&cluster, "ours", &[&[1], &[1]]);
    produce(cluster.bootstrap(), ("ours", 2), 900_000, |round| round < 5);
    set(all(), "ottla.balance.join.delay.ms", "0");
    set(all(), "ottla.balance.throttle.bytes.per.second", "1");
    set(ConfigResource::broker(1), RATE, "77000000");
    let record = |name: &str| ConfigResource::new(ConfigResource::CLIENT_METRICS, name);
    set(record("ottla-balance"), "metrics", "goal:2::false");
    assert_eq!(auto("status")["mode"], "off");
    assert_eq!(auto("on")["mode"], "on");
    await_activity("Waiting for an operator's balance or drain");
    tool(&cluster, "drain --cancel").ok();

    await_activity("Moving 1 partition");
    assert!((0..1000).any(|_| reassignments(&cluster) == ["ours"]));
    let refused = tool(&cluster, "balance --execute");
    assert!(refused.err.contains("--auto pause"), "{refused:?}");
    let is_unthrottled = || {
        assert_eq!(
            throttles(&cluster, ConfigResource::broker(1)),
            [format!("{RATE}=77000000")]
        );
        assert_eq!(throttles(&cluster, ConfigResource::broker(2)), [""; 0]);
        assert_eq!(throttles(&cluster, ConfigResource::topic("ours")), [""; 0]);
    };
    assert!(throttles(&cluster, ConfigResource::broker(1)).contains(&format!("{RATE}=77000000")));
    let paused = auto("pause");
    assert!(
        paused["lastRun"]["result"]
            .to_string()
            .contains("reverted 1 move"),
        "{paused}"
    );
    assert!(reassignments(&cluster).is_empty());
    is_unthrottled();
    assert_eq!(auto("off")["node"], Value::Null);

    set(record("ottla-balance-auto"), "metrics", "version:2");
    let status = || tool(&cluster, "balance --auto status");
    assert!((0..100).any(|_| status().err.contains("a later release wrote it")));
}

#[test]
fn replica_verification_reads_followers_too() {
    let cluster = Cluster::start(2);
    create(&cluster, "copied", &[&[1, 2]]);
    produce(cluster.bootstrap(), ("copied", 1), 10, |round| round < 3);
    let line =
        "replica-verification --broker-list {B} --time -2 --report-interval-ms 0 --max-wait-ms 20";
    let mut command = command(cluster.bootstrap(), line);
    let mut verifier = command.stdout(Stdio::piped()).spawn().unwrap();
    let lines = BufReader::new(verifier.stdout.take().unwrap()).lines();
    let expected = "max lag is 0 for partition copied-0 at offset 3 among 1 partitions";
    let has_caught_up = lines
        .take(500)
        .any(|line| line.unwrap().ends_with(expected));
    verifier.kill().unwrap();
    verifier.wait().unwrap();
    assert!(has_caught_up);
}

#[test]
fn a_pause_ends_a_run_that_cannot_be_reverted_and_does_not_trust_its_journal() {
    let cluster = Cluster::up("--nodes 3 --voters 1");
    create(&cluster, "alone", &[&[3]]);
    create(&cluster, "other", &[&[1, 3]]);
    tool(
        &cluster,
        "configs --alter --topic alone --add-config min.insync.replicas=2",
    )
    .ok();
    assert!(
        tool(&cluster, "drain 3")
            .err
            .contains("closed to acks=all writes")
    );
    // Both moves wait for broker 2, and the first also loses its only source.
    cluster.control("kill 2");
    let targets = [("alone", vec![2]), ("other", vec![1, 2])]
        .map(|(topic, to)| (ottla_client::TopicPartition::new(topic, 0), to));
    assert!(
        block_on(cluster.admin().reassign_partitions(&targets.into(), true))
            .values()
            .all(Result::is_ok)
    );
    cluster.control("kill 3");
    let describe = |topic: &str| tool(&cluster, &format!("topics --describe --topic {topic}")).ok();
    assert!((0..1000).any(|_| describe("alone").contains("Leader: none")));

    let journal = [AlterConfig::set(
        "metrics",
        "version:2,goal:::false,auto:1:0,move:alone:0:0:3:2::,move:other:0:0:1:1+2::",
    )];
    let record = ConfigResource::new(ConfigResource::CLIENT_METRICS, "ottla-balance");
    block_on(cluster.admin().alter_configs(&record, &journal)).unwrap();
    let paused = tool(&cluster, "balance --auto pause").ok();
    assert!(paused.contains("such as that of alone-0"), "{paused}");
    assert_eq!(reassignments(&cluster), ["alone"]);
    assert!(describe("other").contains("Replicas: 1,3\t"));
}

crate::server::separate::also_with_separate_controller!(
    the_automatic_mode_yields_to_operators_and_a_pause_leaves_no_throttle,
);

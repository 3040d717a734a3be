//! `health`, and its verdict in `why` and `top`, on clusters with staged faults.

use std::{fs, net::TcpListener};

use ottla_client::{Admin, ClientConfig, TopicPartition, admin::groups::CommittedOffset};
use ottla_test_wait as wait;
use rustix::process::{Pid, Signal, kill_process};
use serde_json::{Value, json};

use crate::{
    replicas::{block_on, create, tool},
    server::{cluster::Cluster, tool::run},
};

/// The exit code and the JSON of `health OPTIONS`, once its summary starts with `expected`.
#[track_caller]
pub(crate) fn verdict(bootstrap: &str, options: &str, expected: &str) -> (i32, Value) {
    let line = format!("health {options} --output json --bootstrap-server {{B}}");
    wait::retry(|| {
        let ran = run(bootstrap, &line);
        let answer: Value = serde_json::from_str(&ran.out).unwrap();
        if answer["summary"].as_str().unwrap().starts_with(expected) {
            return Ok((ran.code.unwrap(), answer));
        }
        Err(format!("expected {expected}: {answer:#}"))
    })
}

#[track_caller]
fn await_text(cluster: &Cluster, line: &str, is_expected: fn(&str) -> bool) {
    wait::retry(|| {
        let out = tool(cluster, line).out;
        is_expected(&out).then_some(()).ok_or(out)
    });
}

/// A node that is paused until this is dropped.
struct Paused(Pid);

impl Paused {
    fn new(cluster: &Cluster, node: u16) -> Self {
        let pid = cluster.pid(node);
        kill_process(pid, Signal::STOP).unwrap();
        Self(pid)
    }
}

impl Drop for Paused {
    fn drop(&mut self) {
        kill_process(self.0, Signal::CONT).unwrap();
    }
}

#[test]
fn all_tools_agree_on_a_dead_broker_and_on_a_lost_quorum() {
    if wait::skip_without_free_disk() {
        return;
    }
    let cluster = Cluster::start(3);
    let brokers = cluster.bootstrap();
    create(&cluster, "copied", &[&[1, 2, 3], &[2, 3, 1], &[3, 1, 2]]);
    let (code, healthy) = verdict(brokers, "", "Healthy.");
    assert_eq!(
        (code, &healthy["voters"]["answering"]),
        (0, &json!([1, 2, 3]))
    );
    let scrub = &healthy["scrub"][2];
    assert_eq!(
        [&scrub["broker"], &scrub["repairs"], &scrub["damaged"]],
        [&json!(3), &json!(0), &json!([])]
    );
    await_text(&cluster, "health", |it| it == "Healthy.\n");
    await_text(&cluster, "health --verbose", |it| {
        it.contains("3 of 3 brokers running")
    });
    assert_eq!(verdict(brokers, "--can-stop 3", "Yes").0, 0);
    assert_eq!(verdict(brokers, "--can-stop 4", "Unknown").0, 1);

    cluster.control("kill 3");
    // The quorum's leader may still count node 3 as a live voter.
    assert_ne!(tool(&cluster, "health --can-stop 2").code, Some(0));
    assert_eq!(verdict(brokers, "", "Degraded: broker 3 is down.").0, 3);
    await_text(&cluster, "health", |it| {
        it.starts_with("Degraded: broker 3 is down.\n\nBroker 3 is down.")
            && it.matches("    ottla ").count() == 1
            && it.contains("\nAlso: 2 of 3 voters answer; ")
            && it.contains("The disks of broker 3 were not checked.")
    });
    assert_eq!(verdict(brokers, "--can-stop 2", "No").0, 3);
    assert_eq!(verdict(brokers, "--in-sync 3", "No").0, 3);
    cluster.control("restart 3");
    assert_eq!(verdict(brokers, "--in-sync 3", "Yes").0, 0);

    // The first two bootstrap addresses accept connections, and never answer.
    let _paused = [1, 2].map(|node| Paused::new(&cluster, node));
    let headline = "Failing: the metadata quorum has no leader.";
    let (code, lost) = verdict(brokers, "", headline);
    assert_eq!((code, &lost["stale"]), (4, &json!(true)));
    assert_eq!(lost["brokers"][2], json!({"id": 3, "state": "running"}));
    fs::write(
        cluster.directory().join("quick"),
        "default.api.timeout.ms=4000\nrequest.timeout.ms=4000",
    )
    .unwrap();
    let survivor = brokers.rsplit(',').next().unwrap();
    let ask = |line: &str| cluster.run(&format!("{line} --bootstrap-server {survivor}"));
    std::thread::scope(|scope| {
        scope.spawn(|| {
            let options = format!("--command-config quick --bootstrap-server {survivor}");
            let ran = cluster.run(&format!("metadata-quorum {options} describe --status"));
            assert!(ran.err.contains("reaches no leader"), "{ran:?}");
        });
        for line in ["balance", "drain 3 --execute"] {
            scope.spawn(move || {
                let ran = ask(line);
                assert!(
                    ran.code == Some(1) && ran.err.contains("quorum has no leader"),
                    "{ran:?}"
                );
            });
        }
        let lines = [
            "why under-replicated",
            "top --interval-ms 100",
            "why lag billing --command-config quick",
        ];
        let [why, top, lag] = lines
            .map(|line| scope.spawn(move || ask(line)))
            .map(|it| it.join().unwrap());
        for ran in [&why, &top, &lag] {
            assert!(ran.out.starts_with(headline), "{ran:?}");
        }
        assert!(why.ok().contains("These figures may be out of date."));
        assert!(lag.out.contains("--command-config quick"), "{lag:?}");
        assert!(
            lag.err
                .contains("coordinator of group \"billing\" does not answer"),
            "{lag:?}"
        );
    });
}

#[test]
fn top_and_why_count_offline_partitions_alike() {
    let cluster = Cluster::start(3);
    create(&cluster, "single", &[&[3]]);
    create(&cluster, "copied", &[&[1, 3]]);
    verdict(cluster.bootstrap(), "--can-stop 3", "No");
    cluster.control("kill 3");
    let (_, health) = verdict(cluster.bootstrap(), "", "Failing: broker 3 is down.");
    let top = tool(&cluster, "top --interval-ms 100 --output json").json();
    for counts in [&health["partitions"], &top["load"]] {
        assert_eq!(
            (&counts["underReplicated"], &counts["offline"]),
            (&json!(1), &json!(1))
        );
    }
    assert_eq!(top["fencedBrokers"], json!([3]));
    let why = tool(&cluster, "why under-replicated").ok();
    assert!(why.contains("1 under-replicated, 1 offline"), "{why}");
    assert_eq!(why.matches("Broker 3 is down.").count(), 1, "{why}");
}

#[test]
fn a_cluster_that_does_not_answer_has_an_unknown_health() {
    let silent = TcpListener::bind("127.0.0.1:0").unwrap();
    let address = silent.local_addr().unwrap().to_string();
    let (code, answer) = verdict(&address, "--timeout-ms 2000", "Unknown: no broker answers");
    assert_eq!((code, &answer["partitions"]), (1, &Value::Null));
    for options in ["--timeout-ms 1", "--can-stop x", "--can-stop 1 --in-sync 1"] {
        let ran = run(
            &address,
            &format!("health {options} --bootstrap-server {{B}}"),
        );
        assert_eq!(ran.code, Some(2), "{options}");
    }
}

#[test]
fn the_probe_follows_the_brokers_and_finds_a_fault_that_no_rule_knows() {
    if wait::skip_without_free_disk() {
        return;
    }
    let cluster = Cluster::up_with(
        "--nodes 3",
        "offsets.topic.num.partitions=3\ntransaction.state.log.num.partitions=3",
    );
    let brokers = cluster.bootstrap();
    let passes = |headline, count: &str| {
        wait::retry(|| {
            let probe = verdict(brokers, "--probe", headline).1["checks"][8].take();
            probe["detail"]
                .as_str()
                .unwrap()
                .ends_with(count)
                .then_some(())
                .ok_or_else(|| probe.to_string())
        })
    };
    passes("Healthy.", "3 of 3 brokers");
    assert_eq!(tool(&cluster, "consumer-groups --list").ok(), "");
    await_text(&cluster, "health", |it| it == "Healthy.\n");
    await_text(&cluster, "health --verbose", |it| {
        it.contains("3 of 3 brokers running")
    });
    assert_eq!(verdict(brokers, "--can-stop 3", "Yes").0, 0);
    cluster.control("kill 3");
    passes("Degraded: broker 3 is down.", "2 of 2 brokers");
    cluster.control("restart 3");
    passes("Healthy.", "3 of 3 brokers");

    tool(
        &cluster,
        "configs --alter --topic __ottla_probe --add-config max.message.bytes=1",
    )
    .ok();
    assert_eq!(
        verdict(
            brokers,
            "--probe",
            "Failing: the probe cannot write to brokers 1, 2 and 3."
        )
        .0,
        4
    );
}

#[test]
fn the_probe_neither_blocks_a_drain_nor_undoes_it() {
    if wait::skip_without_free_disk() {
        return;
    }
    let cluster = Cluster::up_with(
        "--nodes 2",
        "offsets.topic.num.partitions=1\noffsets.topic.replication.factor=1\ntransaction.state.log.num.partitions=1\n\
         transaction.state.log.replication.factor=1\ntransaction.state.log.min.isr=1\nmin.insync.replicas=1\ndelete.topic.enable=false",
    );
    create(&cluster, "__ottla_probe", &[&[1, 2]]);
    verdict(cluster.bootstrap(), "--probe", "Healthy.");
    tool(&cluster, "drain 2 --execute").ok();
    let (_, after) = verdict(cluster.bootstrap(), "--probe", "Healthy.");
    assert!(
        after["checks"][8]["detail"]
            .as_str()
            .unwrap()
            .ends_with("1 of 1 broker"),
        "{after:#}"
    );
}

#[test]
fn a_group_offset_beyond_the_log_end_is_reported_until_its_reset() {
    if wait::skip_without_free_disk() {
        return;
    }
    let cluster = Cluster::up_with("--nodes 1", "offsets.topic.num.partitions=1");
    create(&cluster, "t", &[&[1], &[1]]);
    block_on(async {
        let admin = Admin::new(ClientConfig::new(cluster.bootstrap()).unwrap());
        let offsets = [0, 1].map(|it| {
            (
                TopicPartition::new("t", it),
                CommittedOffset::new(it.into()),
            )
        });
        admin
            .alter_group_offsets("g", &offsets.into())
            .await
            .unwrap();
    });
    // The owner of a group can commit any offset, so the cluster stays healthy.
    let (_, found) = verdict(cluster.bootstrap(), "", "Healthy.");
    assert!(
        found.to_string().contains("at 1 in t-1 (end 0)"),
        "{found:#}"
    );
    let command = found["findings"][0]["steps"][0]["command"]
        .as_str()
        .unwrap();
    cluster
        .run(
            &command
                .replace("ottla ", "")
                .replace("--dry-run", "--execute"),
        )
        .ok();
    let (_, found) = verdict(cluster.bootstrap(), "", "Healthy.");
    assert!(!found.to_string().contains("beyond"), "{found:#}");
}

#[test]
fn configs_says_why_a_broker_cannot_be_asked() {
    crate::server::separate::run(|| {
        let cluster = Cluster::start(2);
        let controller = crate::server::separate::controller().unwrap();
        let ran = run(
            &controller,
            "configs --bootstrap-controller {B} --describe --broker 2",
        );
        assert!(
            ran.code == Some(1) && ran.err.contains("not a controller"),
            "{ran:?}"
        );
        cluster.control("kill 2");
        verdict(cluster.bootstrap(), "", "Degraded: broker 2 is down.");
        fs::write(
            cluster.directory().join("quick"),
            "default.api.timeout.ms=1000\nrequest.timeout.ms=1000",
        )
        .unwrap();
        for action in [
            "--describe",
            "--alter --add-config num.io.threads=9 --command-config quick",
        ] {
            wait::retry(|| {
                let ran = cluster.run(&format!(
                    "configs --broker 2 {action} --bootstrap-server {}",
                    cluster.bootstrap()
                ));
                let is_explained =
                    ran.code == Some(1) && ran.err.contains("Broker 2 is stopped or fenced");
                is_explained.then_some(()).ok_or(ran.err)
            });
        }
    });
}

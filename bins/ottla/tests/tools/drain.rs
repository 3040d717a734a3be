//! Drains beside new and deleted topics, brokers that are down, and damaged records.

use std::{fs, os::unix::fs::FileExt as _};

use ottla_advisor::balance::{BalanceError, Balancer, Goal};
use ottla_client::TopicPartition;
use ottla_test_wait as wait;

use crate::{
    replicas::{block_on, create, produce, reassignments, start_run, tool},
    server::cluster::Cluster,
    tiering::console,
};

/// Repeats a command until it prints `words`.
#[track_caller]
fn await_words(cluster: &Cluster, line: &str, words: &str) {
    wait::retry(|| {
        let ran = tool(cluster, line);
        let text = ran.out + &ran.err;
        text.contains(words).then_some(()).ok_or(text)
    });
}

fn replicas_on(cluster: &Cluster, broker: i32) -> usize {
    let metadata = block_on(cluster.admin().describe_all_partitions()).unwrap();
    let all = metadata.topics.values().flat_map(|it| &it.partitions);
    all.filter(|it| it.replicas.contains(&broker)).count()
}

#[test]
fn a_drained_broker_gets_no_replicas_until_it_is_reopened_or_unregistered() {
    let cluster = Cluster::up("--nodes 2 --voters 1");
    create(&cluster, "old", &[&[2]]);
    produce(cluster.bootstrap(), ("old", 1), 900_000, |round| round < 5);
    let run = start_run(&cluster, "drain 2 --execute --throttle 1");
    tool(
        &cluster,
        "topics --create --topic new --partitions 4 --replication-factor 1",
    )
    .ok();
    tool(&cluster, "topics --alter --topic new --partitions 8").ok();
    assert!(tool(&cluster, "drain 2 --undo").err.contains("--cancel"));
    tool(&cluster, "topics --delete --topic old").ok();
    let ended = run.wait_with_output().unwrap();
    assert!(ended.status.success(), "{ended:?}");
    assert!(!String::from_utf8_lossy(&ended.stderr).contains("not confirmed"));

    let is_closed = || {
        for option in ["--replica-assignment 1:2", "--replication-factor 2"] {
            let ran = tool(&cluster, &format!("topics --create --topic wide {option}"));
            assert!(ran.err.contains("`ottla drain 2 --undo`"), "{ran:?}");
        }
        let target = [(TopicPartition::new("new", 0), vec![2])].into();
        let results = block_on(cluster.admin().reassign_partitions(&target, true));
        assert!(results.values().all(Result::is_err));
    };
    is_closed();
    assert!(tool(&cluster, "balance --execute").err.contains("--undo"));
    assert_eq!(replicas_on(&cluster, 2), 0);
    assert!(console(&cluster, "/reassignments", None).contains(">Drained<"));

    // A plan of the console waits for its approval, and meanwhile the broker gets a topic.
    tool(&cluster, "drain 2 --undo").ok();
    let plan = block_on(Balancer::new(&cluster.admin()).plan(&Goal::drain([2]))).unwrap();
    create(&cluster, "late", &[&[2]]);
    block_on(Balancer::new(&cluster.admin()).execute_plan(&plan, None, drop)).unwrap();
    assert_eq!(replicas_on(&cluster, 2), 0);

    tool(&cluster, "drain 2 --undo").ok();
    create(&cluster, "last", &[&[2]]);
    cluster.control("kill 2");
    await_words(&cluster, "topics --describe --topic last", "Leader: none");
    tool(&cluster, "topics --delete --topic last").ok();
    tool(&cluster, "drain 2 --execute").ok();
    is_closed();
    tool(&cluster, "cluster unregister --id 2").ok();
    // The controller may respond before the broker has read the change.
    wait::retry(|| {
        let drained = block_on(cluster.admin().drained_brokers()).unwrap();
        drained
            .is_empty()
            .then_some(())
            .ok_or_else(|| format!("{drained:?}"))
    });
}

#[test]
fn lost_offsets_hold_up_only_their_own_partition() {
    let cluster = Cluster::up("--nodes 2 --voters 1");
    create(&cluster, "hurt", &[&[2]]);
    create(&cluster, "sound", &[&[2_i32][..]; 4]);
    produce(cluster.bootstrap(), ("hurt", 1), 1000, |round| round < 3);
    let plan = block_on(Balancer::new(&cluster.admin()).plan(&Goal::drain([2]))).unwrap();
    let directories = block_on(cluster.admin().describe_log_dirs(&[2]));
    let directory = &directories[&2].as_ref().unwrap()[0].path;
    let segment = format!("{directory}/hurt-0/00000000000000000000.log");
    let file = fs::File::options().write(true).open(segment).unwrap();
    file.write_all_at(b"damage", 1500).unwrap();
    // The broker trusts its recent batches while they are in the page cache, which on tmpfs is always.
    cluster.control("restart 2");

    let result = block_on(Balancer::new(&cluster.admin()).execute_plan(&plan, None, drop));
    assert!(
        matches!(result, Err(BalanceError::Damaged(_))),
        "{result:?}"
    );
    assert!(reassignments(&cluster).is_empty());
    assert_eq!(replicas_on(&cluster, 2), 1);
    let again = tool(&cluster, "drain 2 --execute");
    assert!(
        again.code == Some(1) && again.err.contains("hurt-0 from moving"),
        "{again:?}"
    );

    let target = [(TopicPartition::new("hurt", 0), vec![1])].into();
    block_on(cluster.admin().reassign_partitions(&target, true));
    await_words(
        &cluster,
        "health --verbose",
        "Lost offsets block the reassignment of hurt-0",
    );
    await_words(
        &cluster,
        "why under-replicated --interval-ms 0",
        "cannot copy hurt-0",
    );
    tool(&cluster, "drain 2 --undo").ok();
    let settings = "ottla.balance.mode=on,ottla.balance.skew.delay.ms=0";
    produce(cluster.bootstrap(), ("sound", 4), 50_000, |round| round < 1);
    tool(
        &cluster,
        &format!("configs --alter --broker-defaults --add-config {settings}"),
    )
    .ok();
    await_words(&cluster, "topics --describe --topic sound", "Replicas: 2\t");
}

crate::server::separate::also_with_separate_controller!(
    a_drained_broker_gets_no_replicas_until_it_is_reopened_or_unregistered,
);

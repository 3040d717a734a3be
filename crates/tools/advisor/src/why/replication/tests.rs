use ottla_client::admin::partitions::ReplicaLog;
use ottla_types::ErrorCode;

use super::{explain::explain, *};
use crate::why::Cause;

fn directory(size: i64) -> LogDir {
    let partition = TopicPartition::new("t", 0);
    LogDir {
        path: "/data".into(),
        error: None,
        total_bytes: Some(1 << 40),
        usable_bytes: Some(1 << 30),
        is_cordoned: false,
        replicas: vec![ReplicaLog {
            partition,
            size,
            offset_lag: 0,
            is_future: false,
        }],
    }
}

fn logs(follower: LogDir) -> Directories {
    [(1, vec![directory(4096)]), (2, vec![follower])].into()
}

/// One partition whose follower, broker 2, is running and out of sync.
fn facts(follower: LogDir) -> Facts {
    let partition = PartitionMetadata {
        index: 0,
        error: ErrorCode::NONE,
        leader: 1,
        leader_epoch: 0,
        replicas: vec![1, 2],
        isr: vec![1],
    };
    Facts {
        partitions: [(TopicPartition::new("t", 0), (partition, vec![2]))].into(),
        directories: logs(follower),
        earlier: Some(logs(directory(1024))),
        ..Facts::default()
    }
}

#[track_caller]
fn check(facts: &Facts, cause: Cause, words: &str) {
    let diagnosis = Diagnosis::new(String::new(), explain(facts));
    let text = diagnosis.to_string();
    assert_eq!(
        Vec::from_iter(diagnosis.findings.iter().map(|it| it.cause)),
        [cause],
        "{text}"
    );
    assert!(text.contains(words), "{text}");
}

#[test]
fn growth_tells_a_follower_that_fetches_from_one_that_does_not() {
    check(
        &facts(directory(2048)),
        Cause::CatchingUp,
        "about 2 KiB left",
    );
    check(
        &facts(directory(1024)),
        Cause::NotFetching,
        "listener of broker 1",
    );
    let unwatched = Facts {
        earlier: None,
        ..facts(directory(1024))
    };
    check(&unwatched, Cause::Behind, "is not yet in the ISR of t-0");
}

#[test]
fn a_rate_throttles_only_the_listed_replicas() {
    let mut facts = facts(directory(2048));
    let mut set = |resource, key: &str, value: &str| {
        facts
            .settings
            .entry(resource)
            .or_default()
            .insert(key.into(), value.into());
        explain(&facts)[0].cause
    };
    let list = "leader.replication.throttled.replicas";
    assert_eq!(
        set(
            ConfigResource::broker(1),
            "leader.replication.throttled.rate",
            "10"
        ),
        Cause::CatchingUp
    );
    assert_eq!(
        set(ConfigResource::topic("t"), list, "0:2,10:1"),
        Cause::CatchingUp
    );
    assert_eq!(
        set(ConfigResource::topic("t"), list, "0:2, 0:1"),
        Cause::Throttled
    );
}

#[test]
fn an_empty_tiered_replica_waits_for_the_store_and_not_for_its_throttle() {
    let mut facts = facts(directory(0));
    let mut set = |resource, key: &str, value: &str| {
        let settings = facts.settings.entry(resource).or_default();
        settings.insert(key.into(), value.into());
    };
    set(ConfigResource::topic("t"), "remote.storage.enable", "true");
    set(
        ConfigResource::topic("t"),
        "follower.replication.throttled.replicas",
        "*",
    );
    set(
        ConfigResource::broker(2),
        "follower.replication.throttled.rate",
        "10",
    );
    check(&facts, Cause::Throttled, "Remove the throttle");
    facts.store_troubles.insert(2, "No answer.".to_owned());
    check(&facts, Cause::WaitingForStore, "No answer.");
    assert!(!format!("{:?}", explain(&facts)).contains("throttle"));
    facts.directories = logs(directory(2048));
    check(&facts, Cause::Throttled, "Remove the throttle");
}

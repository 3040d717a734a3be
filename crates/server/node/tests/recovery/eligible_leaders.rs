//! Eligible leader replicas have all committed records, also when `min.insync.replicas` changes.

use ottla_testkit::{batch, produce_request, world::Cluster};
use ottla_types::{BrokerId, Offset};

use crate::{OK, capture};

const MIN_ISR: &str = "min.insync.replicas";

/// A cluster in which broker 2 leads `t`, has outdated metadata, and has one record that its follower 3 cannot fetch.
fn with_stalled_follower(lag_time_max_ms: &str) -> Cluster {
    let mut cluster = Cluster::separate(3, 1, &[("replica.lag.time.max.ms", lag_time_max_ms)]);
    cluster.create_topic("t", &[2, 3], &[]);
    assert_eq!(cluster.produce("t", &["a"]), OK);
    cluster.stall_fetchers(3);
    let batches = [(0, batch(cluster.node(2).now().wall, &["b"], None))];
    cluster.ask(2, 12, &produce_request(1, "t", &batches));
    cluster.delay_metadata(2);
    cluster
}

fn eligible(cluster: &Cluster) -> &[BrokerId] {
    &cluster.partition("t").eligible_leader_replicas
}

/// The high watermark of broker 2, once it has the metadata in which it is the only in-sync replica.
fn committed_after_shrink(cluster: &mut Cluster) -> Offset {
    cluster.wait_until("the leader knows of the shrink", |it| {
        let image = it.node(2).node().image();
        let mut partitions = image.topics().partitions();
        partitions.any(|(topic, _, state)| &*topic.name == "t" && state.isr == [BrokerId(2)])
    });
    let partitions = cluster.node(2).node().all_partitions();
    let partition = partitions.iter().find(|it| it.topic() == "t");
    partition.expect("a replica").high_watermark()
}

#[test]
fn a_shrink_that_is_accepted_after_a_raise_commits_nothing() {
    let _capture = capture();
    for resource in [Some("t"), None] {
        // The leader proposes the shrink before it learns of the raise.
        let mut cluster = with_stalled_follower("600");
        cluster.configure(resource, &[(MIN_ISR, "2")]);
        assert_eq!(committed_after_shrink(&mut cluster), Offset(1));
        assert_eq!(eligible(&cluster), [BrokerId(3)]);
    }
}

#[test]
fn a_raise_and_a_shrink_in_one_image_commit_nothing() {
    let _capture = capture();
    for resource in [Some("t"), None] {
        let mut cluster = with_stalled_follower("30000");
        cluster.configure(resource, &[(MIN_ISR, "2")]);
        cluster.kill(3);
        assert_eq!(committed_after_shrink(&mut cluster), Offset(1));
        assert_eq!(eligible(&cluster), [BrokerId(3)]);
    }
}

#[test]
fn a_shrink_without_a_raise_commits_the_waiting_records() {
    let _capture = capture();
    let mut cluster = with_stalled_follower("600");
    assert_eq!(committed_after_shrink(&mut cluster), Offset(2));
    assert_eq!(eligible(&cluster), []);
}

#[test]
fn no_replica_stays_eligible_beside_a_leader_that_commits_alone() {
    let _capture = capture();
    let mut cluster = Cluster::separate(3, 1, &[]);
    cluster.create_topic("t", &[2, 3], &[(MIN_ISR, "2")]);
    cluster.stop(3);
    cluster.stop(2);
    cluster.configure(Some("t"), &[(MIN_ISR, "1")]);
    assert_eq!(eligible(&cluster), [BrokerId(2), BrokerId(3)]);
    cluster.start(2);
    cluster.wait_until("broker 2 leads", |it| it.leader("t") == Some(2));
    assert_eq!(cluster.produce("t", &["a"]), OK);
    assert_eq!(eligible(&cluster), []);
}

//! Heartbeats of enabled flows, and of those that write nothing else.

use ottla_broker::Broker;
use ottla_client::admin::acls::{AclOperation, Permission};
use ottla_mirror_maker::Mirror;

use super::{create_acls, topic_acl, until_problem, with_authorizer};
use crate::harness::{Clusters, read, stop, until, write};

#[tokio::test(flavor = "multi_thread")]
async fn heartbeats_are_written_to_both_clusters_and_mirrored() {
    let clusters = Clusters::start(&[]);
    let mirror = clusters.mirror("A->B.enabled = true\nA->B.topics = orders");
    for (cluster, topic, key) in [
        (&clusters.b, "heartbeats", b"\0\x01A\0\x01B"),
        (&clusters.a, "heartbeats", b"\0\x01B\0\x01A"),
        (&clusters.b, "A.heartbeats", b"\0\x01B\0\x01A"),
    ] {
        let record = read(cluster, topic, 0, 1).await.remove(0);
        assert_eq!(record.key.unwrap(), key);
        let value = record.value.unwrap();
        assert_eq!(value[..2], [0, 0]);
        let timestamp = i64::from_be_bytes(value[2..].try_into().unwrap());
        assert_eq!(timestamp, record.timestamp);
    }
    stop(mirror).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_source_that_refuses_heartbeats_is_still_copied() {
    let source = with_authorizer().topic("orders", 1).topic("heartbeats", 1);
    let clusters = Clusters::of(source, Broker::builder());
    let allow = |operation| topic_acl("heartbeats", "ANONYMOUS", operation, Permission::ALLOW);
    let read_only = [AclOperation::READ, AclOperation::DESCRIBE_CONFIGS].map(allow);
    create_acls(&clusters.a, &read_only).await;
    let mirror = clusters.mirror("A->B.enabled = true");

    until_problem(&mirror, "Writing heartbeats to A", "uthoriz").await;
    write(&clusters.a, "orders", 0, ["copied"]).await;
    assert_eq!(
        read(&clusters.b, "A.orders", 0, 1).await[0].text(),
        "copied"
    );
    stop(mirror).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn processes_without_a_group_take_turns() {
    let clusters = Clusters::start(&[]);
    let start = || clusters.mirror("B->A.emit.heartbeats.enabled = false");
    let mut mirrors = vec![start(), start()];
    let beats = |mirror: &Mirror| mirror.status().flow("A", "B").unwrap().counts.heartbeats;

    let writer = until("one process to fall silent", async || {
        let (first, second) = (beats(&mirrors[0]), beats(&mirrors[1]));
        (first.abs_diff(second) >= 3).then_some(usize::from(second > first))
    })
    .await;
    drop(mirrors.remove(writer));
    let silent = mirrors.remove(0);
    let before = beats(&silent);
    until("the takeover", async || {
        (beats(&silent) > before).then_some(())
    })
    .await;
    stop(silent).await;
}

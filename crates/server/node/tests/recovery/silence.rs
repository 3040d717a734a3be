//! Brokers that fall silent without closing their connections.

use std::time::Duration;

use ottla_protocol::{encode_request, messages::RequestHeader};
use ottla_testkit::{batch, produce_request, world::Cluster};

use crate::{OK, capture};

const MINUTE: Duration = Duration::from_secs(60);

#[test]
fn a_silent_broker_with_an_unreplicated_partition_leaves_only_the_other_isrs() {
    let (lines, _guard) = capture();
    let mut cluster = Cluster::separate(3, 1, &[]);
    cluster.create_topic("alone", &[1], &[]);
    cluster.create_topic("led", &[1, 2, 3], &[]);
    cluster.create_topic("followed", &[2, 1, 3], &[]);
    cluster.run_for(Duration::from_secs(1));
    cluster.pause(1, MINUTE);
    cluster.run_for(Duration::from_secs(2));
    assert_eq!(cluster.leader("alone"), Some(1));
    for topic in ["led", "followed"] {
        assert_eq!(cluster.produce(topic, &["a"]), OK);
        assert_eq!(cluster.isr(topic), [2, 3]);
    }
    assert_eq!(
        cluster.leader("alone"),
        Some(1),
        "the writes did not wait for the session"
    );
    lines.check(&["since 1 partition would go offline"]);
}

#[test]
fn a_controller_that_has_lost_most_nodes_waits_for_their_sessions() {
    let _capture = capture();
    let mut cluster = Cluster::separate(3, 1, &[]);
    cluster.create_topic("t", &[1, 2, 3], &[]);
    cluster.run_for(Duration::from_secs(1));
    cluster.pause(1, Duration::from_secs(5));
    cluster.pause(2, Duration::from_millis(5500));
    cluster.run_for(Duration::from_secs(20));
    assert_eq!(cluster.partition("t").partition_epoch.0, 0);
}

#[test]
fn a_stalled_follower_stays_if_the_isr_would_be_too_small() {
    let (lines, _guard) = capture();
    let mut cluster = Cluster::separate(3, 1, &[]);
    cluster.create_topic("spare", &[1, 2, 3], &[]);
    cluster.create_topic("strict", &[1, 2, 3], &[("min.insync.replicas", "3")]);
    cluster.create_topic("pair", &[1, 2], &[]);
    cluster.run_for(Duration::from_secs(1));
    cluster.stall_fetchers(2);
    for topic in ["spare", "strict", "pair"] {
        let values = [(0, batch(cluster.node(1).now().wall, &["a"], None))];
        cluster.ask(1, 12, &produce_request(1, topic, &values));
    }
    cluster.run_for(Duration::from_secs(20));
    assert_eq!(cluster.isr("spare"), [1, 3]);
    assert_eq!(cluster.isr("strict"), [1, 2, 3]);
    assert_eq!(cluster.isr("pair"), [1, 2]);
    lines.check(&["(spare-0) make no progress on broker 2"]);
}

#[test]
fn a_pause_during_an_acks_1_write_outdates_its_response() {
    let _capture = capture();
    let mut cluster = Cluster::separate(2, 1, &[]);
    cluster.create_topic("t", &[1, 2], &[]);
    let began = cluster.node(1).now().mono;
    cluster.run_for(Duration::from_secs(3));
    let (node, now) = (cluster.node(1).node(), cluster.node(1).now().mono);
    let is_outdated = |acks, now| {
        let header = RequestHeader {
            request_api_version: 9,
            ..RequestHeader::default()
        };
        let frame =
            encode_request(9, &header, &produce_request(acks, "t", &[])).expect("a request");
        node.is_ack_outdated(&frame.to_vec().expect("bytes")[4..], began, now)
    };
    assert!(!is_outdated(1, now), "a slow request is no pause");
    assert!(is_outdated(1, now + Duration::from_secs(3)));
    assert!(!is_outdated(-1, now + Duration::from_secs(3)));
}

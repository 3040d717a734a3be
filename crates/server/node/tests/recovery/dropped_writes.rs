//! The reports of lost writes with `acks=0`.

use std::{sync::OnceLock, time::Duration};

use ottla_node::ConnectionFacts;
use ottla_protocol::{encode_request, messages::RequestHeader};
use ottla_testkit::{batch, produce_request, world::Cluster};
use ottla_types::RequestToken;

use crate::{OK, capture, waiting_consumers::reports};

/// Sends a record to broker 1 on a new connection.
pub(crate) fn write(cluster: &Cluster, client_id: &str, acks: i16) {
    let node = cluster.node(1);
    let header = RequestHeader {
        client_id: Some(client_id.into()),
        ..RequestHeader::default()
    };
    let batches = [(0, batch(node.now().wall, &[client_id], None))];
    let frame =
        encode_request(9, &header, &produce_request(acks, "t", &batches)).expect("a request");
    let facts = ConnectionFacts {
        client_id: OnceLock::new(),
        ..node.connection().clone()
    };
    let frame = frame.to_vec().expect("bytes");
    node.node().handle(
        node.now(),
        &facts,
        RequestToken(u64::MAX),
        &frame[4..],
        &mut Vec::new(),
    );
}

fn counts(cluster: &Cluster) -> Vec<(String, u64)> {
    let node = cluster.node(1);
    Vec::from_iter(node.node().metrics(node.now()).dropped_writes)
}

#[test]
fn refused_writes_are_counted_each_time_and_logged_once() {
    let (lines, _guard) = capture();
    let cluster = &mut Cluster::separate(2, 1, &[]);
    cluster.create_topic("t", &[2, 1], &[]);
    cluster.run_for(Duration::from_secs(1));
    write(cluster, "informed", 1);
    for _ in 0..3 {
        write(cluster, "sensor", 0);
    }
    assert_eq!(counts(cluster), [("sensor".to_owned(), 3)]);
    assert!(reports(cluster, "client \"sensor\" were dropped 3 times"));
    let text =
        "acks=0 from client \"sensor\" to t-0: a request was refused with NOT_LEADER_OR_FOLLOWER";
    assert_eq!(
        lines.take().iter().filter(|it| it.contains(text)).count(),
        1
    );
}

#[test]
fn writes_that_a_replaced_leader_truncates_are_reported() {
    let (lines, _guard) = capture();
    let cluster = &mut Cluster::separate(2, 1, &[]);
    cluster.create_topic("t", &[1, 2], &[]);
    cluster.run_for(Duration::from_secs(1));
    write(cluster, "copied", 0);
    assert_eq!(cluster.produce("t", &["a"]), OK);
    cluster.pause(1, Duration::from_secs(15));
    cluster.wait_until("the leader is replaced", |it| it.leader("t") == Some(2));
    write(cluster, "sensor", 0);
    cluster.wait_until("it is back", |it| it.isr("t").len() == 2);
    assert_eq!(cluster.values(1, "t"), ["copied", "a"]);
    assert_eq!(counts(cluster), [("sensor".to_owned(), 1)]);
    lines.check(&["acks=0 from client \"sensor\" to t-0: the leader was replaced"]);
}

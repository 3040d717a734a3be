//! Controllers and brokers that go away and return.

use std::time::Duration;

use ottla_protocol::messages::{
    ListPartitionReassignmentsRequest, ListPartitionReassignmentsResponse,
};
use ottla_testkit::world::Cluster;
use ottla_types::ErrorCode;

use crate::capture;

#[test]
fn a_lost_quorum_is_logged_when_it_begins_and_ends() {
    let (lines, _guard) = capture();
    let mut cluster = Cluster::separate(1, 1, &[]);
    cluster.kill(2);
    cluster.run_for(Duration::from_secs(20));
    lines.check(&["WARN No leader of the metadata quorum"]);
    cluster.start(2);
    cluster.run_for(Duration::from_secs(20));
    lines.check(&["INFO The metadata quorum has a reachable leader again."]);
}

#[test]
fn a_follower_reports_no_active_controller_while_the_leader_is_unreachable() {
    let _capture = capture();
    let mut cluster = Cluster::combined(2, &[]);
    let controller = |cluster: &Cluster, id| cluster.node(id).node().active_controller().0;
    let leader = controller(&cluster, 1);
    let follower = 3 - leader;
    cluster.kill(leader);
    cluster.wait_until("the leader is lost", |it| controller(it, follower) == -1);
    cluster.run_for(Duration::from_secs(20));
    assert_eq!(controller(&cluster, follower), -1);
    cluster.start(leader);
    cluster.wait_until("both know a leader", |it| {
        controller(it, 1) > 0 && controller(it, 1) == controller(it, 2)
    });
}

#[test]
fn offline_partitions_are_logged_when_they_go_and_return() {
    let (lines, _guard) = capture();
    let mut cluster = Cluster::separate(1, 1, &[]);
    cluster.create_topic("t", &[1], &[]);
    cluster.kill(1);
    cluster.wait_until("it is offline", |it| it.leader("t").is_none());
    lines.check(&["WARN 1 partition(s) are offline (t-0"]);
    cluster.start(1);
    cluster.wait_until("it is online", |it| it.leader("t").is_some());
    lines.check(&["INFO 1 partition(s) are online again (t-0"]);
}

/// Another broker may be alive behind a firewall, and not have found the new controller yet.
#[test]
fn a_new_controller_fences_only_unreachable_voters_early() {
    let _capture = capture();
    let settings = [("broker.session.timeout.ms", "60000")];
    for (mut cluster, others, leader) in [
        (Cluster::combined(3, &settings), 2..=3, None),
        (Cluster::separate(1, 1, &settings), 2..=2, Some(1)),
    ] {
        cluster.create_topic("t", &[1], &[]);
        others.clone().for_each(|id| cluster.kill(id));
        cluster.kill(1);
        others.for_each(|id| cluster.start(id));
        cluster.run_for(Duration::from_secs(20));
        assert_eq!(cluster.leader("t"), leader);
    }
}

#[test]
fn only_the_controller_lists_reassignments() {
    let list = |cluster: &mut Cluster| {
        let request = ListPartitionReassignmentsRequest {
            timeout_ms: 1000,
            ..ListPartitionReassignmentsRequest::default()
        };
        let response = cluster.ask(1, 0, &request);
        let response = response.read(ListPartitionReassignmentsResponse::decode);
        let partitions = response.topics.iter().flat_map(|it| &it.partitions);
        let adding = partitions.flat_map(|it| it.adding_replicas.clone());
        (response.error_code, Vec::from_iter(adding))
    };
    let mut cluster = Cluster::separate(2, 1, &[]);
    cluster.create_topic("t", &[1], &[]);
    cluster.stall_fetchers(2);
    cluster.reassign("t", &[2]);
    assert_eq!(list(&mut cluster), (ErrorCode::NONE, vec![2]));
    // The broker's image may be stale, and an empty list would mean that all moves are complete.
    cluster.kill(3);
    assert_eq!(list(&mut cluster), (ErrorCode::REQUEST_TIMED_OUT, vec![]));
}

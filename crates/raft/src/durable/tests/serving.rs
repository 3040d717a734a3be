//! Reads, changes of the leader, and the transfer of records and snapshots.

use super::{cluster::*, *};

#[test]
fn a_read_takes_one_round_trip_and_no_record() {
    let mut cluster = Cluster::running(3);
    let leader = cluster.leaders()[0];
    let end = cluster.node(leader).log.end();
    cluster.read(leader);
    cluster.read(leader);
    assert_eq!(
        cluster.run_until(|it| it.members[leader].read_count == 2),
        3
    );
    assert_eq!(cluster.node(leader).log.end(), end);
    let refused = cluster.node((leader + 1) % 3).read(NOW);
    assert!(matches!(refused, Err(NodeError::NotLeader(Some(id))) if id == id_of(leader)));
}

#[test]
fn a_leader_that_is_cut_off_answers_no_read_and_reports_its_end() {
    let mut cluster = Cluster::running(3);
    let leader = cluster.leaders()[0];
    let epoch = cluster.node(leader).raft().epoch();
    cluster.isolate(leader);
    cluster.read(leader);
    cluster.run_until(|it| it.members[leader].lost_epochs == [epoch]);
    cluster.network.cuts.clear();
    cluster.commit(b"later");
    cluster.settle();
    assert_eq!(cluster.members[leader].read_count, 0);
}

#[test]
fn a_new_leader_answers_no_read_before_it_knows_the_last_commit() {
    let mut cluster = Cluster::running(3);
    let first = cluster.commit(b"paid");
    cluster.kill(first);
    cluster.in_flight.clear();
    cluster.run_until(|it| !it.leaders().is_empty());
    let second = cluster.leaders()[0];
    assert_eq!(cluster.members[second].state, b"base");
    cluster.read(second);
    cluster.run_until(|it| it.members[second].read_count == 1);
    assert!(!cluster.has_read_stale);
}

#[test]
fn a_leader_hands_over_to_its_successor_without_a_timeout() {
    let mut cluster = Cluster::running(3);
    for distance in [1, 2] {
        let leader = cluster.leaders()[0];
        let successor = (leader + distance) % 3;
        let now = cluster.now();
        let node = cluster.node(leader);
        assert!(matches!(
            node.resign(now, Some(BrokerId(7))),
            Err(NodeError::NotVoter(_))
        ));
        node.resign(now, Some(id_of(successor))).unwrap();
        assert!(matches!(
            node.resign(now, None),
            Err(NodeError::NotLeader(None))
        ));
        assert!(cluster.run_until(|it| it.leaders() == [successor]) < 10);
        assert_eq!(cluster.members[leader].lost_epochs.len(), 1);
        cluster.settle();
    }
}

/// The round trips in which a follower catches up with 2 MB.
fn round_trips_for_2_mb(has_snapshot: bool, capacity: Option<usize>) -> usize {
    let mut cluster = Cluster::running(3);
    let leader = cluster.leaders()[0];
    let follower = (leader + 1) % 3;
    cluster.kill(follower);
    for index in 0..500_u32 {
        cluster.propose(leader, &index.to_be_bytes().repeat(1000));
    }
    cluster.commit(b"last");
    if has_snapshot {
        cluster.snapshot(leader);
    }
    cluster.network.capacity = capacity;
    cluster.start(follower, Start::Open);
    let ticks = cluster.run_until(|it| it.members[follower].state.ends_with(b"last"));
    assert!(!cluster.has_differed);
    ticks / 2
}

#[test]
fn two_megabytes_take_a_few_round_trips() {
    // The greeting takes one round trip, and another one names the snapshot.
    assert!(round_trips_for_2_mb(false, None) <= 5);
    assert!(round_trips_for_2_mb(true, None) <= 6);
}

#[test]
fn a_receiver_with_room_for_eight_packets_needs_far_fewer_round_trips_than_packets() {
    for has_snapshot in [false, true] {
        assert!(round_trips_for_2_mb(has_snapshot, Some(8)) < 70);
    }
}

#[test]
fn each_packet_fits_a_datagram_as_json_and_is_decoded_again() {
    let mut cluster = Cluster::running(5);
    let leader = cluster.leaders()[0];
    cluster.kill((leader + 1) % 5);
    (0..700).for_each(|_| cluster.propose(leader, b""));
    cluster.propose(leader, &[255; 8 << 10]);
    cluster.start((leader + 1) % 5, Start::Open);
    for _ in 0..6 {
        cluster.tick();
        for (_, packet) in &cluster.in_flight {
            let json = serde_json::to_vec(packet).unwrap();
            assert!(json.len() <= 65_507);
            assert_eq!(serde_json::from_slice::<Packet>(&json).unwrap(), *packet);
        }
    }
}

#[test]
fn committed_values_survive_30_kills_with_late_and_repeated_packets() {
    let mut cluster = Cluster::running(3);
    cluster.network.delay_ms_max = 40;
    cluster.network.repeat_percent = 100;
    // Three values fill more than a packet.
    let propose = |cluster: &mut Cluster| {
        let value = cluster.random.next().to_be_bytes().repeat(400);
        cluster
            .leaders()
            .into_iter()
            .for_each(|it| cluster.propose(it, &value));
    };
    for round in 0..30 {
        // A leader that is killed now has a record that the others lack.
        propose(&mut cluster);
        cluster.kill(round % 3);
        cluster.run(Duration::from_millis(1500));
        propose(&mut cluster);
        cluster.run(Duration::from_millis(300));
        if round % 4 == 3 {
            (0..3).for_each(|index| cluster.snapshot(index));
        }
        cluster.start(round % 3, Start::Open);
        cluster.run(Duration::from_secs(1));
    }
    cluster.settle();
    assert!(cluster.longest.len() >= 20 * 3200 && !cluster.has_differed);
    assert!(
        cluster.restore_count > 0,
        "no follower has installed a snapshot"
    );
    assert!(cluster.members.iter().all(|it| it.node.is_some()));
}

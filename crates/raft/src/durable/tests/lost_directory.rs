//! Wiped and reverted directories, and their replacement.

use super::{cluster::*, *};

/// Longer than every wait of a starting node.
const LONG: Duration = Duration::from_secs(5);

/// A stopped cluster in which `intact` and `victim` have committed "paid" while `behind` was down.
struct Paid {
    cluster: Cluster,
    intact: usize,
    victim: usize,
    behind: usize,
    /// The victim's log from before "paid".
    backup: Vec<u8>,
}

fn paid() -> Paid {
    let mut cluster = Cluster::running(3);
    let intact = cluster.leaders()[0];
    let victim = (intact + 1) % 3;
    let behind = (intact + 2) % 3;
    let backup = cluster.back_up(victim);
    cluster.kill(behind);
    assert_eq!(cluster.commit(b"paid"), intact);
    cluster.kill(intact);
    cluster.kill(victim);
    cluster.in_flight.clear();
    Paid {
        cluster,
        intact,
        victim,
        behind,
        backup,
    }
}

/// Nodes 0 and 1 have committed "alice" and stopped, and node 2 has never started.
fn formed_by_two() -> Cluster {
    let mut cluster = Cluster::new(3, 1);
    (0..2).for_each(|index| cluster.start(index, Start::Create));
    cluster.commit(b"alice");
    cluster.settle();
    (0..2).for_each(|index| cluster.kill(index));
    cluster.in_flight.clear();
    cluster
}

fn assert_reverted(cluster: &Cluster, index: usize) {
    let error = &cluster.members[index].error;
    assert!(matches!(error, Some(NodeError::Reverted(_))), "{error:?}");
}

fn assert_all_have(cluster: &mut Cluster, state: &[u8]) {
    cluster.settle();
    for member in &cluster.members {
        assert_eq!(member.state, state, "{:?}", member.error);
    }
}

#[test]
fn a_wiped_node_that_is_created_again_is_refused_by_a_follower() {
    let Paid {
        mut cluster,
        intact,
        victim,
        behind,
        ..
    } = paid();
    cluster.wipe(victim);
    cluster.start(victim, Start::Create);
    cluster.start(behind, Start::Open);
    cluster.run(LONG);
    assert_reverted(&cluster, victim);

    cluster.start(intact, Start::Open);
    cluster.commit(b"later");
    cluster.replace(victim);
    assert_all_have(&mut cluster, b"basepaidlater");
}

#[test]
fn a_reverted_node_waits_for_a_slow_witness_and_stays_refused_without_it() {
    let Paid {
        mut cluster,
        intact,
        victim,
        behind,
        backup,
    } = paid();
    cluster.revert(victim, &backup);
    cluster.start(victim, Start::Open);
    cluster.start(behind, Start::Open);
    cluster.run(TIMING.fetch_timeout - TICK * 4);
    assert!(!cluster.node(victim).admission.is_granted());
    cluster.start(intact, Start::Open);
    cluster.run_until(|it| it.members[victim].error.is_some());
    assert_reverted(&cluster, victim);

    (0..3).for_each(|index| cluster.kill(index));
    cluster.start(victim, Start::Open);
    cluster.tick();
    assert_reverted(&cluster, victim);
    assert_eq!(cluster.members[victim].state, b"base");
}

#[test]
fn a_reverted_leader_is_refused_by_the_follower_that_has_its_last_record() {
    let mut cluster = Cluster::running(3);
    let leader = cluster.leaders()[0];
    let backup = cluster.back_up(leader);
    cluster.kill((leader + 1) % 3);
    cluster.commit(b"paid");
    cluster.in_flight.clear();
    cluster.revert(leader, &backup);
    cluster.start(leader, Start::Open);
    cluster.run(LONG);
    assert_reverted(&cluster, leader);
}

#[test]
fn many_restarts_neither_hide_a_reversion_nor_raise_a_false_alarm() {
    let Paid {
        mut cluster,
        intact,
        victim,
        behind,
        backup,
    } = paid();
    cluster.revert(victim, &backup);
    for _ in 0..2 * lineage::RUN_COUNT {
        cluster.start(victim, Start::Open);
        cluster.start(behind, Start::Open);
    }
    cluster.start(intact, Start::Open);
    cluster.commit(b"later");
    assert_reverted(&cluster, victim);
    assert_eq!(cluster.errors().into_iter().flatten().count(), 1);
}

#[test]
fn a_node_whose_commit_was_lost_in_its_absence_stops_and_keeps_it() {
    for has_snapshot in [false, true] {
        let Paid {
            mut cluster,
            intact,
            victim,
            behind,
            backup,
        } = paid();
        cluster.revert(victim, &backup);
        cluster.start(victim, Start::Open);
        cluster.start(behind, Start::Open);
        cluster.commit(b"later");
        cluster.commit(b"last");
        cluster.run(LONG);
        if has_snapshot {
            (0..3).for_each(|index| cluster.snapshot(index));
        }
        cluster.start(intact, Start::Open);
        cluster.run(LONG);
        assert_reverted(&cluster, victim);
        assert!(matches!(
            cluster.members[intact].error,
            Some(NodeError::Diverged(_))
        ));
        assert!(cluster.members[behind].error.is_none());

        cluster.isolate(intact);
        cluster.start(intact, Start::Open);
        cluster.tick();
        assert_eq!(cluster.members[intact].state, b"basepaid");
    }
}

#[test]
fn the_intact_nodes_go_on_if_a_founder_is_wiped_before_the_third_node_has_started() {
    for (victim, start) in [
        (0, Start::Open),
        (1, Start::Open),
        (0, Start::Create),
        (1, Start::Create),
    ] {
        let mut cluster = formed_by_two();
        cluster.wipe(victim);
        cluster.start(victim, start);
        cluster.start(2, Start::Create);
        cluster.run(TIMING.fetch_timeout * 4);
        assert!(cluster.leaders().is_empty());
        cluster.start(1 - victim, Start::Open);
        cluster.commit(b"bob");
        let error = &cluster.members[victim].error;
        assert!(matches!(
            error,
            Some(NodeError::Missing(_) | NodeError::Reverted(_))
        ));
        cluster.settle();
        assert_eq!(cluster.members[1 - victim].state, b"alicebob");
        assert_eq!(cluster.members[2].state, b"alicebob");
    }
}

#[test]
fn two_histories_with_the_same_epoch_never_both_go_on() {
    for victim in 0..2 {
        let mut cluster = formed_by_two();
        cluster.wipe(victim);
        cluster.start(victim, Start::Create);
        cluster.start(2, Start::Create);
        cluster.commit(b"bob");
        cluster.run(LONG);
        cluster.start(1 - victim, Start::Open);
        cluster.run(LONG);
        assert_reverted(&cluster, victim);
        let is_diverged = |it: &Member| matches!(it.error, Some(NodeError::Diverged(_)));
        assert!(cluster.members.iter().any(is_diverged));
    }
}

#[test]
fn a_replacement_waits_for_the_only_node_with_a_commit() {
    let Paid {
        mut cluster,
        intact,
        victim,
        behind,
        ..
    } = paid();
    cluster.replace(victim);
    cluster.start(behind, Start::Open);
    cluster.run(LONG);
    cluster.start(victim, Start::Open);
    cluster.run(LONG);
    assert!(cluster.leaders().is_empty() && cluster.node(victim).is_joining());
    cluster.start(intact, Start::Open);
    assert_all_have(&mut cluster, b"basepaid");
}

#[test]
fn a_replacement_that_has_not_caught_up_elects_no_node_that_lacks_a_commit() {
    let Paid {
        mut cluster,
        intact,
        victim,
        behind,
        ..
    } = paid();
    cluster
        .network
        .cuts
        .extend([(intact, behind), (behind, intact)]);
    cluster.replace(victim);
    cluster.start(behind, Start::Open);
    cluster.start(intact, Start::Open);
    cluster.run_until(|it| {
        it.members[victim]
            .node
            .as_ref()
            .unwrap()
            .admission
            .is_granted()
    });
    cluster.kill(intact);
    cluster.run(LONG);
    assert!(cluster.leaders().is_empty());
}

#[test]
fn a_leader_does_not_count_the_records_of_a_replaced_directory() {
    let mut cluster = Cluster::running(5);
    let leader = cluster.leaders()[0];
    let [victim, second, third, fourth] = [1, 2, 3, 4].map(|it| (leader + it) % 5);
    cluster
        .network
        .cuts
        .extend([second, third, fourth].map(|it| (leader, it)));
    cluster.propose(leader, b"paid");
    cluster.run(TICK * 4);
    cluster
        .network
        .cuts
        .extend([(leader, victim), (victim, leader)]);
    cluster.replace(victim);
    cluster.run(TICK * 4);
    assert!(cluster.node(victim).admission.is_granted());
    // Only two directories will have the record, and the other three can elect a leader without it.
    cluster.network.cuts.remove(&(leader, second));
    cluster.run_until(|it| it.members[second].node.as_ref().unwrap().log.end() == Offset(3));
    cluster.run(TICK * 2);
    assert_eq!(cluster.members[leader].state, b"base");
}

#[test]
fn every_voter_is_replaced_twice_while_the_others_serve() {
    for voter_count in [2, 3, 5] {
        let mut cluster = Cluster::running(voter_count);
        for victim in (0..voter_count).chain(0..voter_count) {
            let epoch = cluster.node(victim).raft().epoch();
            let is_follower = cluster.leaders() != [victim];
            cluster.snapshot((victim + 1) % voter_count);
            cluster.replace(victim);
            cluster.commit(&cluster.now().0.to_be_bytes());
            let state = cluster.longest.clone();
            assert_all_have(&mut cluster, &state);
            assert!(!is_follower || cluster.node(victim).raft().epoch() == epoch);
        }
        assert!(!cluster.has_differed);
    }
}

#[test]
fn a_voter_of_five_is_replaced_while_another_is_down() {
    let mut cluster = Cluster::running(5);
    cluster.kill(0);
    cluster.replace(1);
    cluster.commit(b"paid");
    cluster.settle();
    cluster.start(0, Start::Open);
    assert_all_have(&mut cluster, b"basepaid");
}

#[test]
fn a_replaced_directory_is_refused_even_if_it_is_intact() {
    let mut cluster = Cluster::running(3);
    let backup = cluster.back_up(0);
    cluster.replace(0);
    cluster.settle();
    cluster.revert(0, &backup);
    cluster.start(0, Start::Open);
    cluster.run(LONG);
    assert_reverted(&cluster, 0);
}

//! The guarantees of a verdict, on clusters with random faults.

use proptest::{prelude::*, sample::subsequence};

use super::*;

#[derive(Clone, Debug)]
enum Fault {
    Pause(i32),
    Kill(i32),
    Fence(i32),
    Lag(i32, Progress),
    Withdraw(i32),
    Drop(usize, i32),
    Disk(i32, i64),
    DisksForbidden(i32),
    QuorumForbidden,
    NoLeader,
    TopicsHidden,
    TransactionsForbidden,
}

fn fault() -> impl Strategy<Value = Fault> {
    let node = || 1..=4;
    let progress = prop_oneof![Just(Progress::Silent), Just(Progress::Behind)];
    prop_oneof![
        node().prop_map(Fault::Pause),
        node().prop_map(Fault::Kill),
        node().prop_map(Fault::Fence),
        (1..=5, progress).prop_map(|(id, it)| Fault::Lag(id, it)),
        node().prop_map(Fault::Withdraw),
        (0..4usize, node()).prop_map(|(index, id)| Fault::Drop(index, id)),
        (node(), 0..4 * GIB).prop_map(|(id, free)| Fault::Disk(id, free)),
        node().prop_map(Fault::DisksForbidden),
        Just(Fault::QuorumForbidden),
        Just(Fault::NoLeader),
        Just(Fault::TopicsHidden),
        Just(Fault::TransactionsForbidden),
    ]
}

/// Four brokers, of which 1 and 2 vote together with the dedicated controller 5.
fn layout() -> impl Strategy<Value = Observations> {
    let replicas = subsequence(vec![1, 2, 3, 4], 1..=4).prop_shuffle();
    let partitions = prop::collection::vec((replicas, 1..4usize), 3);
    (partitions, 1..=4).prop_map(|(partitions, source)| {
        let mut seen = cluster();
        seen.brokers.insert(4, broker(4));
        seen.quorum = quorum(&[5, 1, 2], &[3, 4]);
        let topology = seen.topology();
        topology.source = source;
        topology.unfenced.insert(4);
        topology.partitions = vec![partition(0, &[1, 2, 3, 4])];
        for (index, (replicas, min_isr)) in (1..).zip(partitions) {
            let min_isr = Ok(min_isr);
            topology.partitions.push(Partition {
                min_isr,
                ..partition(index, &replicas)
            });
        }
        seen
    })
}

fn inject(seen: &mut Observations, fault: &Fault) {
    match *fault {
        Fault::Pause(id) => seen.pause(id),
        Fault::Kill(id) => seen.kill(id),
        Fault::Fence(id) => seen.fence(id),
        Fault::Lag(id, progress) => seen.set_progress(id, progress),
        Fault::Withdraw(id) => seen.withdraw(id),
        Fault::Drop(index, id) => {
            for it in &mut seen.topology().partitions[..=index] {
                it.metadata.isr.retain(|it| *it != id);
                it.metadata.leader = it.metadata.isr.first().copied().unwrap_or(-1);
            }
        }
        Fault::Disk(id, free) => seen.broker(id).directories = Ok(vec![disk(free)]),
        Fault::DisksForbidden(id) => seen.broker(id).directories = Err(forbidden()),
        Fault::QuorumForbidden => seen.quorum = QuorumView::Skipped(forbidden()),
        Fault::NoLeader => seen.quorum = QuorumView::Leaderless(BTreeMap::new()),
        Fault::TopicsHidden => seen.topology().omission = Some(forbidden()),
        Fault::TransactionsForbidden => seen.transactions.omission = Some(forbidden()),
    }
}

proptest! {
    #[test]
    fn no_fault_and_no_skipped_check_passes_for_healthy(
        mut seen in layout(),
        faults in prop::collection::vec(fault(), 0..4),
    ) {
        faults.iter().for_each(|it| inject(&mut seen, it));
        let health = seen.health();
        let diagnosis = &health.diagnosis;
        prop_assert_eq!(health.status == Status::Healthy, faults.is_empty(), "{}", health);
        let is_choice = |it: &crate::why::Finding| it.cause == Cause::SingleReplica;
        prop_assert_eq!(diagnosis.findings.iter().all(is_choice) && diagnosis.notes.is_empty(), faults.is_empty());
        prop_assert!(health.headline().to_lowercase().starts_with(health.status.name()));
        let counts = health.partitions.unwrap();
        prop_assert!(counts.offline + counts.under_replicated <= counts.total);
        prop_assert!(counts.under_min_isr <= counts.under_replicated);
        if counts.offline + counts.under_min_isr > 0 || seen.quorum.is_lost() {
            prop_assert_eq!(health.status, Status::Failing, "{}", health);
        }
        if health.brokers.values().any(|it| *it != BrokerState::Running) {
            let first = diagnosis.findings[0].cause;
            let causes = [Cause::QuorumLost, Cause::BrokerDown, Cause::BrokerUnreachable, Cause::BrokerCutOff];
            prop_assert!(causes.contains(&first), "{}", health);
        }
    }

    #[test]
    fn stopping_a_node_that_can_stop_causes_no_outage(
        mut seen in layout(),
        faults in prop::collection::vec(fault(), 0..3),
        node in 1..=5,
    ) {
        faults.iter().for_each(|it| inject(&mut seen, it));
        let answer = seen.health().can_stop(node).answer;
        let is_checked = !seen.is_stale() && (node == 5 || seen.topology().omission.is_none());
        match node {
            5 => seen.set_progress(node, Progress::Silent),
            _ => seen.kill(node),
        }
        let states = seen.broker_states();
        let mut hosted = seen.partitions().iter().filter(|it| it.metadata.replicas.contains(&node));
        let are_writable = hosted.all(|it| {
            let working = it.metadata.isr.iter().filter(|id| seen.is_running(**id)).count();
            working >= it.min_isr.clone().unwrap().min(it.metadata.replicas.len())
        });
        let survives = are_writable && !seen.quorum.is_lost();
        if answer == Answer::Yes {
            prop_assert!(is_checked && survives, "{:?}", states);
        } else if faults.is_empty() {
            prop_assert!(answer == Answer::No && !survives);
        }
    }
}

//! Properties of plans, on random clusters with a fixed seed.

use std::collections::{BTreeMap, BTreeSet};

use ottla_types::Saturate;
use proptest::{prelude::*, test_runner::Config};

use super::clusters::{Random, apply, grown, layout, with_disks};
use crate::balance::{BalanceError, Goal, Layout, Load, Plan, run::waves, wave::directories_for};

/// A small cluster with any racks, and with one to three disks of any size on each broker, some of them nearly full.
fn irregular(random: &mut Random) -> Layout {
    let brokers = (2 + random.id_below(4), random.id_below(3));
    let partitions = random.below(40).saturate();
    let mut cluster = grown(random, partitions, brokers, 1);
    let (racks, is_tight) = (1 + random.below(4), random.below(2) == 0);
    let all: u64 = cluster.partitions.values().map(|it| it.size).sum();
    for id in 0..brokers.0 + brokers.1 {
        let disks = (0..=random.below(3)).map(|_| {
            let total = (all + 100) * (2 + random.below(3));
            let percent = if is_tight { random.below(25) } else { 90 };
            (total, total * percent / 100)
        });
        with_disks(&mut cluster, id, &Vec::from_iter(disks));
        let broker = cluster.brokers.get_mut(&id).unwrap();
        broker.rack = Some(random.below(racks).to_string());
        if let [first, second] = &mut broker.directories[..] {
            (second.volume, second.total_bytes, second.free_bytes) =
                (first.volume, first.total_bytes, first.free_bytes);
        }
    }
    cluster
}

fn rack_count(cluster: &Layout, replicas: &[i32]) -> usize {
    BTreeSet::from_iter(replicas.iter().map(|id| &cluster.brokers[id].rack)).len()
}

/// Runs the waves of `plan` without ever deleting a replica. Each volume must keep 5% free, or half of what it had.
fn check_space(cluster: &Layout, plan: &Plan) {
    let mut brokers = cluster.brokers.clone();
    for wave in waves(&plan.moves).flat_map(|it| it.chunks(7)) {
        let targets = directories_for(plan, wave, &brokers).unwrap();
        let paths: BTreeMap<_, _> = targets
            .iter()
            .map(|(it, path)| ((&it.partition, it.broker), path))
            .collect();
        for change in wave.iter().filter(|it| it.size > 0) {
            for id in change.added() {
                let path = paths
                    .get(&(&change.partition, id))
                    .map_or("/0", |it| it.as_str());
                let directories = &mut brokers.get_mut(&id).unwrap().directories;
                let volume = directories
                    .iter()
                    .find(|it| it.path == path)
                    .unwrap()
                    .volume;
                let both = directories
                    .iter_mut()
                    .zip(&cluster.brokers[&id].directories);
                for (directory, former) in both.filter(|it| it.0.volume == volume) {
                    let least =
                        (former.total_bytes.unwrap() / 20).min(former.free_bytes.unwrap() / 2);
                    let left = directory.free_bytes.unwrap().checked_sub(change.size);
                    assert!(left >= Some(least));
                    directory.free_bytes = left;
                }
            }
        }
    }
}

fn spread(plan: &Plan, count: fn(&Load) -> usize) -> usize {
    let counts = || plan.brokers.values().map(|it| count(&it.after));
    counts().max().unwrap() - counts().min().unwrap()
}

proptest! {
    #![proptest_config(Config {
        cases: std::cmp::max(Config::default().cases / 8, 1),
        max_shrink_iters: 0,
        failure_persistence: None,
        ..Config::default()
    })]

    #[test]
    fn a_balance_keeps_the_constraints_and_a_second_plan_is_empty(seed: u64) {
        let cluster = irregular(&mut Random(seed));
        let goal = Goal::balance().excluding((seed % 4 == 0).then_some(1));
        let plan = cluster.plan(&goal).unwrap();
        check_space(&cluster, &plan);
        let all_racks = rack_count(&cluster, &Vec::from_iter(cluster.brokers.keys().copied()));
        for change in &plan.moves {
            prop_assert!(rack_count(&cluster, &change.to) >= rack_count(&cluster, &change.from));
        }
        for id in &goal.excluded {
            prop_assert_eq!(plan.brokers[id].before, plan.brokers[id].after);
        }
        let after = apply(&cluster, &plan);
        if !plan.lacks_space {
            for it in after.partitions.values().filter(|_| goal.excluded.is_empty()) {
                prop_assert_eq!(rack_count(&cluster, &it.replicas), all_racks.min(it.replicas.len()));
            }
            prop_assert_eq!(after.plan(&goal).unwrap().moves, []);
        }
    }

    #[test]
    fn a_new_broker_ends_within_15_percent_of_the_mean_and_little_else_is_copied(seed: u64) {
        let random = &mut Random(seed);
        let old = 3 + random.id_below(4);
        let cluster = grown(random, 200, (old, 1), 1);
        let plan = cluster.plan(&Goal::balance()).unwrap();
        let [bytes, traffic]: [fn(&Load) -> u64; 2] = [|it| it.bytes, |it| it.traffic];
        let mean = |of: fn(&Load) -> u64| {
            plan.brokers.values().map(|it| of(&it.after)).sum::<u64>() / plan.brokers.len() as u64
        };
        let mut partitions = cluster.partitions.values();
        if partitions.any(|it| it.size > mean(bytes) / 3 || it.traffic > mean(traffic) / 3) {
            return Ok(());
        }
        for (broker, of) in plan.brokers.values().flat_map(|it| [(it, bytes), (it, traffic)]) {
            prop_assert!(of(&broker.after).abs_diff(mean(of)) * 100 <= mean(of) * 15);
        }
        let lacking = plan.brokers.values().map(|it| mean(bytes).saturating_sub(it.before.bytes));
        prop_assert!(plan.bytes_to_copy() <= lacking.sum::<u64>() * 3 / 2);
        prop_assert_eq!(apply(&cluster, &plan).plan(&Goal::balance()).unwrap().moves, []);
    }

    #[test]
    fn empty_partitions_end_with_counts_that_differ_by_one_at_most(seed: u64) {
        let random = &mut Random(seed);
        let (old, new) = (2 + random.id_below(3), random.id_below(4));
        let partitions = (0..random.id_below(20)).map(|it| (vec![it % old, (it + 1) % old], 0));
        let cluster = layout(&vec![0; (old + new).saturate()], partitions.collect());
        let plan = cluster.plan(&Goal::balance()).unwrap();
        prop_assert!(spread(&plan, |load| load.replicas) <= 1);
        prop_assert!(spread(&plan, |load| load.leaders) <= 1);
    }

    #[test]
    fn a_drain_moves_only_its_replicas_and_they_fit(seed: u64) {
        let cluster = irregular(&mut Random(seed));
        let plan = match cluster.plan(&Goal::drain([0])) {
            Err(BalanceError::TooFewBrokers(shortage)) if shortage.brokers + 1 == cluster.brokers.len() => return Ok(()),
            Err(BalanceError::NoSpace { needed, free, .. }) if needed > free => return Ok(()),
            plan => plan.unwrap(),
        };
        check_space(&cluster, &plan);
        prop_assert_eq!(plan.brokers[&0].after, Load::default());
        for change in &plan.moves {
            prop_assert!(change.from.contains(&0) && change.added().len() == 1);
            prop_assert!(change.from[0] == 0 || change.from[0] == change.to[0]);
            let loses_rack = rack_count(&cluster, &change.to) < rack_count(&cluster, &change.from);
            prop_assert_eq!(loses_rack, plan.in_fewer_racks.contains(&change.partition));
        }
    }

    #[test]
    fn a_new_replication_factor_only_adds_or_only_removes_and_keeps_the_leaders(seed: u64, factor in 1..=4_usize) {
        let cluster = grown(&mut Random(seed), 40, (6, 1), 3);
        let topics = cluster.partitions.keys().step_by(5).map(|it| &*it.topic);
        let goal = Goal::balance().for_topics(topics).with_replication_factor(Some(factor));
        let plan = cluster.plan(&goal).unwrap();
        for change in &plan.moves {
            prop_assert!(goal.includes(&change.partition) && change.from[0] == change.to[0]);
            prop_assert_eq!(change.added().len(), factor.saturating_sub(change.from.len()));
            prop_assert_eq!(rack_count(&cluster, &change.to), factor.min(3));
        }
        prop_assert!(apply(&cluster, &plan).plan(&goal).unwrap().is_empty());
    }
}

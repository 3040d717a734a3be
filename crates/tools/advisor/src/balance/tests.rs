//! Plans for chosen clusters, and the record of a run.

mod clusters;
mod properties;
mod restrictions;

use ottla_types::TopicPartition;

use self::clusters::{Random, apply, grown, layout, partition, with_disks};
use super::{
    journal::{Owner, Rate, Step},
    planner::Obstacles,
    wave::directories_for,
    *,
};

const GIB: u64 = 1 << 30;

/// Three brokers with twelve partitions of each of `topics`, which have these sizes and traffic, and an empty broker.
fn with_new_broker(topics: &[(&str, u64, u64)]) -> Layout {
    let mut cluster = layout(&[0; 4], Vec::new());
    for (name, size, traffic) in topics.iter().copied() {
        for index in 0..12 {
            let state = PartitionLayout {
                replicas: vec![index % 3, (index + 1) % 3],
                leader: Some(index % 3),
                size,
                traffic,
                ..PartitionLayout::default()
            };
            let key = TopicPartition::new(name, index);
            cluster.partitions.insert(key, state);
        }
    }
    cluster
}

/// The number of replicas of `topic` on each broker after `plan`.
fn held(cluster: &Layout, plan: &Plan, topic: &str) -> Vec<usize> {
    let after = apply(cluster, plan);
    let partitions = after.partitions.iter().filter(|it| &*it.0.topic == topic);
    let replicas: Vec<_> = partitions.flat_map(|it| &it.1.replicas).collect();
    let count = |id| replicas.iter().filter(|it| **it == id).count();
    after.brokers.keys().map(count).collect()
}

#[test]
fn a_new_broker_gets_its_share_of_each_large_topic_and_nothing_else_moves() {
    let cluster = with_new_broker(&[("big", GIB, 0), ("hot", 100, 1 << 20), ("idle", 0, 0)]);
    let plan = cluster.plan(&Goal::balance()).unwrap();
    for topic in ["big", "hot", "idle"] {
        assert_eq!(held(&cluster, &plan, topic), [6; 4], "{topic}");
    }
    assert_eq!(plan.replicas_to_copy(), 18);
    assert!(plan.brokers.values().all(|it| it.after.leaders == 9));
    assert_eq!(plan.skew_percent(), (100, 0));
    assert_eq!(
        plan.brokers[&3].before.skew.unwrap().to_string(),
        "-100% disk"
    );
}

#[test]
fn a_balance_of_some_topics_evens_out_those_and_leaves_the_others() {
    let cluster = with_new_broker(&[("a", GIB, 0), ("b", 9 * GIB, 0)]);
    let plan = cluster.plan(&Goal::balance().for_topics(["a"])).unwrap();
    assert_eq!(held(&cluster, &plan, "a"), [6; 4]);
    assert!(plan.moves.iter().all(|it| &*it.partition.topic == "a"));
    assert!(plan.skipped.is_empty());
    let plan = cluster.plan(&Goal::drain([0]).for_topics(["b"])).unwrap();
    assert_eq!(
        [held(&cluster, &plan, "a")[0], held(&cluster, &plan, "b")[0]],
        [8, 0]
    );
}

#[test]
fn larger_disks_get_more_data() {
    let partitions = (0..120).map(|index| (vec![index % 3], GIB)).collect();
    let mut cluster = layout(&[0; 3], partitions);
    for (id, size) in [(0, 100), (1, 100), (2, 400)] {
        with_disks(&mut cluster, id, &[(size * GIB, (size - 40) * GIB)]);
    }
    let plan = cluster.plan(&Goal::balance()).unwrap();
    let bytes = plan.brokers.values().map(|it| it.after.bytes / GIB);
    assert!(
        bytes
            .zip([20, 20, 80])
            .all(|(has, fair)| has.abs_diff(fair) * 10 <= fair)
    );
}

#[test]
fn a_replica_must_fit_into_one_directory_and_a_shared_disk_counts_once() {
    let drain = |sizes: &[u64], is_shared: bool| {
        let mut cluster = layout(
            &[0; 2],
            sizes.iter().map(|it| (vec![0], it * GIB)).collect(),
        );
        with_disks(&mut cluster, 1, &[(100 * GIB, 45 * GIB); 2]);
        let directories = &mut cluster.brokers.get_mut(&1).unwrap().directories;
        if is_shared {
            directories[1].volume = directories[0].volume;
        }
        cluster.plan(&Goal::drain([0]))
    };
    assert!(matches!(
        drain(&[60], false),
        Err(BalanceError::NoSpace { broker: 1, .. })
    ));
    assert!(matches!(
        drain(&[30, 30], true),
        Err(BalanceError::NoSpace { .. })
    ));
    let plan = drain(&[30, 30], false).unwrap();
    let paths = Vec::from_iter(plan.directories.values());
    assert!(paths.len() == 2 && paths[0] != paths[1]);
}

#[test]
fn a_wave_uses_another_directory_or_stops_if_the_planned_one_has_filled() {
    let mut cluster = layout(&[0; 2], vec![(vec![0], 30 * GIB)]);
    let disks = |first: u64, second: u64| [(100 * GIB, first * GIB), (100 * GIB, second * GIB)];
    with_disks(&mut cluster, 1, &disks(90, 50));
    let plan = cluster.plan(&Goal::drain([0])).unwrap();
    let mut chosen = |first, second| {
        with_disks(&mut cluster, 1, &disks(first, second));
        let targets = directories_for(&plan, &plan.moves, &cluster.brokers);
        targets.ok().map(|it| it.into_values().collect::<String>())
    };
    assert_eq!(chosen(40, 50).as_deref(), Some("/0"));
    assert_eq!(chosen(30, 50).as_deref(), Some("/1"));
    assert_eq!(chosen(30, 34), None);
}

#[test]
fn a_balance_leaves_out_the_moves_that_do_not_fit_and_says_so() {
    let mut cluster = with_new_broker(&[("big", GIB, 0)]);
    with_disks(&mut cluster, 3, &[(100 * GIB, 12 * GIB)]);
    let plan = cluster.plan(&Goal::balance()).unwrap();
    assert_eq!(plan.brokers[&3].after.bytes, 2 * GIB);
    assert!(plan.lacks_space && plan.warnings()[0].contains("too little free space"));
    // The last percent of a large disk is enough.
    with_disks(&mut cluster, 3, &[(10_000 * GIB, 100 * GIB)]);
    assert!(!cluster.plan(&Goal::balance()).unwrap().lacks_space);
}

#[test]
fn a_lower_replication_factor_keeps_the_leader_and_drops_lagging_replicas_first() {
    let mut cluster = layout(&[0; 3], vec![(vec![0, 1, 2], 5), (vec![0, 1, 2], 5)]);
    for (index, lagging) in [(0, 1), (1, 2)] {
        cluster
            .partitions
            .get_mut(&partition(index))
            .unwrap()
            .out_of_sync = vec![lagging];
    }
    let goal = |factor| {
        Goal::balance()
            .for_topics(["t"])
            .with_replication_factor(Some(factor))
    };
    let plan = cluster.plan(&goal(2)).unwrap();
    assert_eq!([&plan.moves[0].to, &plan.moves[1].to], [&[0, 2], &[0, 1]]);
    assert!(cluster.plan(&goal(1)).unwrap().warnings()[0].contains("left with one replica"));
    assert!(cluster.plan(&goal(3)).unwrap().is_empty());
    for (goal, text) in [
        (goal(0), "at least 1"),
        (goal(usize::MAX), "only 3 brokers"),
        (
            goal(2).for_topics(["no\nne"]),
            "There is no topic \"no\\nne\".",
        ),
        (goal(2).for_topics(["x".repeat(8000)]), "8,000 bytes"),
        (
            Goal::balance().with_replication_factor(Some(2)),
            "Name the topics",
        ),
    ] {
        let error = cluster.plan(&goal).unwrap_err().to_string();
        assert!(error.contains(text), "{error}");
    }
}

#[test]
fn a_lower_replication_factor_favours_no_broker_that_is_down_or_cordoned() {
    let goal = |factor| {
        Goal::balance()
            .for_topics(["t"])
            .with_replication_factor(Some(factor))
    };
    let mut cluster = layout(&[0; 3], vec![(vec![0, 1, 2], 5)]);
    assert!(matches!(
        cluster.plan(&goal(1).excluding([2])),
        Err(BalanceError::InvalidGoal(_))
    ));
    assert_eq!(
        cluster.plan(&goal(2).excluding([2])).unwrap().moves[0].to,
        [0, 2]
    );
    cluster.brokers.get_mut(&2).unwrap().is_closed = true;
    assert_eq!(cluster.plan(&goal(1)).unwrap().moves[0].to, [0]);
    assert_eq!(cluster.plan(&goal(2)).unwrap().moves[0].to, [0, 1]);
    cluster.brokers.remove(&2);
    cluster
        .partitions
        .get_mut(&partition(0))
        .unwrap()
        .out_of_sync = vec![1, 2];
    assert_eq!(cluster.plan(&goal(2)).unwrap().moves[0].to, [0, 1]);
}

#[test]
fn a_move_that_risks_writes_or_records_is_left_out_of_a_balance_and_named_in_a_drain() {
    for (settings, risk) in [((2, false), "closed to acks=all"), ((1, true), "truncated")] {
        let mut cluster = layout(&[0; 2], vec![(vec![0], GIB); 4]);
        for state in cluster.partitions.values_mut() {
            (state.min_isr, state.elects_unclean) = settings;
        }
        let plan = cluster.plan(&Goal::balance()).unwrap();
        assert!(plan.is_empty() && plan.warnings()[0].contains("a move is unsafe"));
        for goal in [
            Goal::drain([0]),
            Goal::balance()
                .for_topics(["t"])
                .with_replication_factor(Some(2)),
        ] {
            let plan = cluster.plan(&goal).unwrap();
            assert!(plan.moves.len() == 4 && plan.warnings()[0].contains(risk));
        }
    }
}

#[test]
fn a_broker_that_may_have_hidden_replicas_is_not_drained() {
    let mut cluster = layout(&[0; 3], vec![(vec![0, 9], 1)]);
    cluster.with_hidden_replicas.insert(1);
    for id in [1, 9] {
        assert!(matches!(
            cluster.plan(&Goal::drain([id])),
            Err(BalanceError::HiddenReplicas(_))
        ));
        assert!(cluster.plan(&Goal::drain([id]).for_topics(["t"])).is_ok());
    }
    let warnings = cluster.plan(&Goal::drain([0])).unwrap().warnings();
    assert!(
        warnings.iter().any(|it| it.contains("ACLs hide")),
        "{warnings:?}"
    );
}

#[test]
fn a_repair_skips_the_partitions_that_it_cannot_restore() {
    let partitions = vec![(vec![9], 1), (vec![0, 9], 1), (vec![0, 1, 9], 1)];
    let mut cluster = layout(&[0, 0], partitions);
    cluster.partitions.get_mut(&partition(0)).unwrap().leader = None;
    let plan = cluster
        .plan_with(&Goal::drain([9]), Obstacles::Skip)
        .unwrap();
    assert_eq!(plan.skipped, [partition(0), partition(2)]);
    assert_eq!(
        Vec::from_iter(plan.moves.iter().map(|it| &it.to)),
        [&[0, 1]]
    );
}

#[test]
fn a_drift_of_two_percent_is_no_reason_for_a_plan() {
    for seed in 0..8 {
        let random = &mut Random(seed);
        let cluster = grown(random, 200, (4, 1), 1);
        let mut after = apply(&cluster, &cluster.plan(&Goal::balance()).unwrap());
        for it in after.partitions.values_mut() {
            it.size += it.size * random.below(20) / 1000;
            it.traffic += it.traffic * random.below(20) / 1000;
        }
        assert!(after.plan(&Goal::balance()).unwrap().is_empty(), "{seed}");
    }
}

/// More partitions than those for which every broker is tried.
#[test]
fn three_thousand_partitions_spread_from_twelve_brokers_to_fifteen() {
    let cluster = grown(&mut Random(1), 3000, (12, 3), 3);
    let plan = cluster.plan(&Goal::balance()).unwrap();
    assert!(plan.skew_percent().1 <= 15, "{:?}", plan.skew_percent());
    assert!(
        apply(&cluster, &plan)
            .plan(&Goal::balance())
            .unwrap()
            .is_empty()
    );
}

/// `cargo test --release -p ottla-client --lib planning_time -- --ignored --nocapture`
#[test]
#[ignore = "a benchmark"]
fn planning_time() {
    for (partitions, brokers) in [(10_000, (9, 1)), (10_000, (90, 10)), (100_000, (90, 10))] {
        let cluster = grown(&mut Random(1), partitions, brokers, 3);
        let balanced = apply(&cluster, &cluster.plan(&Goal::balance()).unwrap());
        for (name, cluster, goal) in [
            ("balance", &cluster, Goal::balance()),
            ("second plan", &balanced, Goal::balance()),
            ("drain", &balanced, Goal::drain([0])),
        ] {
            let start = tokio::time::Instant::now();
            let plan = cluster.plan(&goal).unwrap();
            let (time, copies, skew) = (
                start.elapsed(),
                plan.replicas_to_copy(),
                plan.skew_percent(),
            );
            println!(
                "{partitions} partitions, {brokers:?} brokers, {name}: {time:.2?}, {copies} copies, skew {skew:?}"
            );
            let growth = plan
                .brokers
                .values()
                .map(|it| it.after.bytes.saturating_sub(it.before.bytes));
            println!(
                "  {} MiB copied, {} MiB of growth",
                plan.bytes_to_copy() >> 20,
                growth.sum::<u64>() >> 20
            );
        }
    }
}

#[test]
fn partitions_that_others_move_or_that_lack_a_broker_are_left_alone() {
    let partitions = vec![(vec![0, 1], 1), (vec![0, 9], 1), (vec![0, 1], 100)];
    let mut layout = layout(&[0, 0, 0], partitions);
    layout.partitions.get_mut(&partition(0)).unwrap().removing = Some(vec![2]);
    let plan = layout.plan(&Goal::balance()).unwrap();
    assert_eq!(plan.skipped, [partition(0), partition(1)]);
    assert_eq!(plan.moves.len(), 1);
    assert_eq!(plan.moves[0].added(), [2]);
    assert_eq!(
        layout.plan(&Goal::drain([2])).unwrap().skipped,
        [partition(0)]
    );
    assert_eq!(layout.plan(&Goal::drain([9])).unwrap().moves[0].to, [0, 2]);
}

#[test]
fn impossible_goals_are_refused() {
    let error = |change: fn(&mut Layout), broker| {
        let mut layout = layout(&[0, 1, 2], vec![(vec![0, 1], 100)]);
        change(&mut layout);
        layout.plan(&Goal::drain([broker])).unwrap_err().to_string()
    };
    fn spare(layout: &mut Layout) -> &mut BrokerLayout {
        layout.brokers.get_mut(&2).unwrap()
    }
    assert!(error(|_| (), 7).starts_with("Broker 7 is not running"));
    assert!(error(|it| spare(it).rack = None, 0).starts_with("Broker 2 has no rack"));
    assert!(error(|it| spare(it).is_closed = true, 0).starts_with(
        "Only 1 broker would be left, which is too few for the replicas of 1 topic: t."
    ));
    assert!(error(|it| spare(it).free_bytes = Some(99), 0).contains("grow by 100 bytes"));
    let leaderless = |it: &mut Layout| it.partitions.values_mut().for_each(|it| it.leader = None);
    assert!(error(leaderless, 0).starts_with("t-0 has no leader"));
}

#[test]
fn a_drain_reports_the_partitions_that_lose_a_rack() {
    let layout = layout(&[0, 1, 1], vec![(vec![0, 1], 1)]);
    let plan = layout.plan(&Goal::drain([0])).unwrap();
    assert_eq!(plan.in_fewer_racks, [partition(0)]);
}

#[test]
fn the_journal_keeps_everything_about_a_run() {
    let change = Move {
        partition: TopicPartition::new("a.b-c_1", 7),
        from: vec![3, 1],
        to: vec![1, 2],
        size: 99,
    };
    let throttled = [vec![3, 1], vec![]];
    let rate = |former| Rate { ours: 5, former };
    let run = Run {
        goal: Goal::drain([3, 4]).excluding([5]).ignoring_racks(true),
        throttle: Some(5),
        rates: [((1, 0), rate(None)), ((1, 1), rate(Some(8)))].into(),
        steps: vec![Step { change, throttled }],
        owner: None,
    };
    // Earlier releases refuse a version.
    assert!(run.encode().starts_with("goal:"));
    let goal = run.goal.clone().for_topics(["a.b-c_1", "d"]);
    let extended = Run {
        goal: goal.with_replication_factor(Some(2)),
        owner: Some(Owner { node: 3, epoch: 70 }),
        ..run.clone()
    };
    assert!(extended.encode().starts_with("version:2,"));
    for run in [run, extended, Run::default()] {
        assert_eq!(Run::decode(&run.encode()).unwrap(), run);
    }
    for text in [
        "org.apache.kafka.producer.",
        "rate:1:2:5:",
        "goal:x::true",
        "version:3,goal:::false",
    ] {
        assert!(Run::decode(text).is_err(), "{text}");
    }
}

//! Simulations of a cluster with faults, as with `ottla-sim`, but for few seeds.

use std::{panic::catch_unwind, time::Duration};

use ottla_testkit::world::{
    BUGS, Cluster, DEFECTS, Defect, HARMLESS_BUGS, Report, Scenario, run, run_with,
};

/// A scenario with much shorter phases than by default.
fn brief(nodes: usize) -> Scenario {
    Scenario {
        nodes,
        trouble: Duration::from_secs(5),
        peace: Duration::from_secs(5),
        bug: None,
    }
}

#[test]
fn no_invariant_is_violated() {
    let report = run_with(1, &brief(3), None);
    assert!(
        report.seen.elections > 0 && report.seen.decisions > 0,
        "{report:?}"
    );
}

#[test]
#[ignore = "slow without optimization; `cargo xtask simulate` runs it"]
fn no_invariant_is_violated_by_any_kind_of_operation() {
    let mut total = Report::default();
    for seed in 1..=SEEDS {
        println!("seed {seed}");
        let report = run_with(seed, &Scenario::default(), None);
        assert!(
            report.seen.elections > 0 && report.seen.decisions > 0,
            "{report:?}"
        );
        total.add(&report);
    }
    for operation in [
        "aborted transactions",
        "added brokers",
        "committed transactions",
        "configuration changes",
        "full disks",
        "member epochs (KIP-848)",
        "reassignments",
        "record deletions",
        "records accepted by share consumers",
        "replaced disks",
        "undeleted topics",
        "unregistered brokers",
    ] {
        assert!(
            total.counts.contains_key(operation),
            "no {operation}: {total:?}"
        );
    }
}

#[test]
#[ignore = "slow without optimization; `cargo xtask simulate` runs it"]
fn a_run_is_determined_by_its_seed() {
    let scenario = Scenario {
        nodes: 1,
        ..Scenario::default()
    };
    assert_eq!(run(7, &scenario), run(7, &scenario));
}

#[test]
#[ignore = "slow without optimization; `cargo xtask simulate` runs it"]
fn injected_bugs_are_found() {
    for (name, bug) in BUGS {
        let scenario = Scenario {
            bug: Some(*bug),
            ..Scenario::default()
        };
        if HARMLESS_BUGS.contains(name) {
            assert!(run_with(2, &scenario, None).seen.elections > 0, "{name}");
        } else {
            check_is_found(name, &scenario, None);
        }
    }
}

#[test]
#[ignore = "slow without optimization; `cargo xtask simulate` runs it"]
fn injected_defects_are_found() {
    for (name, defect) in DEFECTS {
        check_is_found(name, &Scenario::default(), Some(*defect));
    }
}

fn check_is_found(name: &str, scenario: &Scenario, defect: Option<Defect>) {
    let is_found = |seed| catch_unwind(|| run_with(seed, scenario, defect)).is_err();
    let known = RARE.iter().filter(|(rare, _)| *rare == name);
    let mut seeds = known.map(|(_, seed)| *seed).chain(1..=MOST_SEEDS);
    assert!(seeds.any(is_found), "{name} was not found");
}

const SEEDS: u64 = 20;

/// Each injected bug must be found within so many seeds.
const MOST_SEEDS: u64 = 200;

/// Bugs that the first seed does not find, each with a seed that does. It is tried first, to save time. If a change of
/// the nodes or of the simulation makes these tests slow, take new seeds from `ottla-sim --plant-bug all`.
const RARE: &[(&str, u64)] = &[
    ("empty-replica-stays-eligible", 36),
    ("failed-sync-not-reported", 76),
    ("log-sync-skipped", 3),
    ("many-votes", 2),
    ("never-lets-stop", 2),
    ("refuses-batch-at-log-start", 12),
    ("replaced-disk-stays-empty", 2),
    ("replica-commits-too-soon", 3),
    ("short-log-elected", 6),
    ("shows-uncommitted", 3),
    ("swapped-disk", 2),
    ("trusts-every-log", 3),
    ("unclean-elections", 2),
];

#[test]
fn a_scripted_cluster_fails_over() {
    for mut cluster in [Cluster::combined(3, &[]), Cluster::separate(3, 1, &[])] {
        cluster.create_topic("t", &[1, 2], &[]);
        assert!(cluster.produce("t", &["a"]).is_none());
        cluster.stop(1);
        assert!(cluster.produce("t", &["b"]).is_none());
        cluster.delete_records("t", 1);
        cluster.unregister(1);
        cluster.start(1);
        cluster.wait_until("broker 1 is back", |it| it.isr("t") == [1, 2]);
        cluster.reassign("t", &[3, 1]);
        cluster.wait_until("the replica has moved", |it| it.isr("t") == [1, 3]);
        assert_eq!(cluster.values(3, "t"), ["b"]);
        cluster.fill_disk(1);
        cluster.run_for(Duration::from_secs(10));
        cluster.free_disk(1);
        cluster.stall_fetchers(1);
        cluster.produce("t", &["c"]);
        cluster.wait_until("the follower has left the ISR", |it| it.isr("t") == [3]);
    }
}

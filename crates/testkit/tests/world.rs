//! Simulations of a cluster of three nodes with faults, as with `ottla-sim`, but for few seeds.

use std::panic::catch_unwind;

use ottla_testkit::world::{BUGS, Cluster, Scenario, run};

#[test]
fn no_invariant_is_violated() {
    for seed in 1..=SEEDS {
        println!("seed {seed}");
        let seen = run(seed, &Scenario::default());
        assert!(seen.elections > 0 && seen.decisions > 0, "{seen:?}");
    }
}

#[test]
fn a_run_is_determined_by_its_seed() {
    let scenario = Scenario::default();
    assert_eq!(run(7, &scenario), run(7, &scenario));
}

#[test]
fn injected_bugs_are_found() {
    for (name, bug) in BUGS {
        let scenario = Scenario {
            bug: Some(*bug),
            ..Scenario::default()
        };
        let is_found = |seed| catch_unwind(|| run(seed, &scenario)).is_err();
        let known = RARE.iter().filter(|(rare, _)| rare == name);
        let mut seeds = known.map(|(_, seed)| *seed).chain(1..=MOST_SEEDS);
        assert!(seeds.any(is_found), "{name} was not found");
    }
}

const SEEDS: u64 = 10;

/// Each injected bug must be found within so many seeds.
const MOST_SEEDS: u64 = 60;

/// Bugs that the first seeds do not find, each with a seed that does. It is tried first, to save time. Changes of the
/// nodes or of the simulation may make it another one: `ottla-sim --plant-bug NAME --from SEED` finds it.
const RARE: [(&str, u64); 2] = [
    ("failed-sync-not-reported", 39),
    ("replica-forgets-epoch", 20),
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
        cluster.run_for(std::time::Duration::from_secs(10));
        cluster.free_disk(1);
        cluster.stall_fetchers(1);
        cluster.produce("t", &["c"]);
        cluster.wait_until("the follower has left the ISR", |it| it.isr("t") == [3]);
    }
}

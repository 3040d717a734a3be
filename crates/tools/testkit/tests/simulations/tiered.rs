//! Simulations of tiered storage, as with `ottla-sim --kind tiered`, but for few seeds.

use ottla_testkit::world::{Report, tiered};

const SEEDS: u64 = 12;

#[test]
#[ignore = "slow without optimization; `cargo xtask simulate` runs it"]
fn no_invariant_is_violated_by_any_kind_of_operation() {
    let mut total = Report::default();
    for seed in 1..=SEEDS {
        println!("seed {seed}");
        total.add(&tiered::run(seed));
    }
    for operation in [
        "aborted transactions",
        "deleted topics",
        "fetches of records that are only in the store",
        "followers that start after the remote part",
        "local deletions of uploaded segments",
        "moves between log directories",
        "reassignments",
        "record deletions",
        "records accepted by share consumers",
        "store: deletions",
        "store: outages",
        "store: reads of indexes",
        "store: reads of records",
        "store: searches",
        "store: unconfirmed uploads",
        "times without tiering",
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
    assert_eq!(tiered::run(7), tiered::run(7));
}

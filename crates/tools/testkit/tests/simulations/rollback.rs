//! Simulations of older metadata, as with `ottla-sim --kind rollback`, but for few seeds.

use ottla_testkit::world::{Report, rollback};

#[test]
#[ignore = "slow without optimization; `cargo xtask simulate` runs it"]
fn older_metadata_deletes_nothing() {
    let mut total = Report::default();
    for seed in 1..=30 {
        println!("seed {seed}");
        total.add(&rollback::run(seed));
    }
    for name in [
        "rollbacks that lost a change",
        "kept records",
        "refused controllers",
    ] {
        assert!(total.counts.get(name) > Some(&0), "no {name}: {total:?}");
    }
}

#[test]
#[ignore = "slow without optimization; `cargo xtask simulate` runs it"]
#[should_panic = "R1"]
fn confirming_outdated_settings_loses_records() {
    (1..=30).for_each(|seed| drop(rollback::run_with_mistake(seed)));
}

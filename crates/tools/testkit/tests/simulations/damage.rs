//! Runs with damaged files, as with `ottla-sim --kind damage`, but for few seeds.

use std::panic::catch_unwind;

use ottla_testkit::world::{Report, damage};

const SEEDS: u64 = 100;

#[test]
#[ignore = "slow without optimization; `cargo xtask simulate` runs it"]
fn no_invariant_is_violated_by_any_kind_of_damage() {
    let mut total = Report::default();
    for seed in 1..=SEEDS {
        total.add(&damage::run(seed, None));
    }
    for fault in [
        "acks=1 writes to a replaced leader",
        "compactions",
        "damage: flipped bits",
        "damage: shortened files",
        "damage: unreadable sectors",
        "damage: zeroed sectors",
        "damaged journals",
        "damaged logs of coordinators",
        "damaged metadata logs",
        "damaged offset indexes",
        "damaged producer snapshots",
        "damaged segments",
        "damaged time indexes",
        "damaged transaction indexes",
        "hosts that never return",
        "records that were set aside",
        "restarts during the healing",
    ] {
        assert!(total.counts.contains_key(fault), "no {fault}: {total:?}");
    }
}

#[test]
#[ignore = "slow without optimization; `cargo xtask simulate` runs it"]
fn injected_defects_are_found() {
    for (name, defect) in damage::DEFECTS {
        let is_found = |seed| catch_unwind(|| damage::run(seed, Some(*defect))).is_err();
        assert!((1..=SEEDS).any(is_found), "{name} was not found");
    }
}

/// A wrong base offset before the journal's batches, and a segment that is cut just after its compaction.
#[test]
#[ignore = "slow without optimization; `cargo xtask simulate` runs it"]
fn rare_damage_is_repaired() {
    for seed in [95, 202] {
        drop(damage::run(seed, None));
    }
}

#[test]
fn a_run_is_determined_by_its_seed() {
    assert_eq!(damage::run(3, None), damage::run(3, None));
}

#[test]
fn consumers_get_no_damage_from_a_running_or_a_killed_node() {
    for (seed, loses_records) in [(3, false), (14, true)] {
        let counts = damage::single::run(seed).counts;
        assert_eq!(
            counts.contains_key("cases with a recorded loss"),
            loses_records
        );
    }
}

/// An unreadable time index at a roll, a transaction that continues after a cut, and removed files during compaction.
#[test]
#[ignore = "slow without optimization; `cargo xtask simulate` runs it"]
fn rare_single_damage_is_confined() {
    for seed in [241, 608, 634, 850] {
        assert_eq!(damage::single::run(seed).counts["cases"], 20);
    }
}

#[test]
fn files_from_several_moments_lose_no_intact_record() {
    let counts = damage::mixed::run(4).counts;
    assert!(counts.contains_key("cases with a file that was set aside"));
    assert!(counts.contains_key("cases with a recorded loss"));
}

#[test]
#[should_panic(expected = "is destroyed without a reason")]
fn a_broker_that_erases_a_conflicting_file_is_caught() {
    drop(damage::mixed::run_with_bug(4));
}

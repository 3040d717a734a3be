//! Generated histories of a broker with backups. At the end of a history, each kept backup is restored into a new cluster, which
//! must then equal the model at the time of that backup. Other histories are restored to generated times.
//!
//! `OTTLA_HISTORIES=FIRST..END` selects the seeds. A seed fixes the steps, but not the timing of uploads and compaction.
#![allow(clippy::unwrap_used, reason = "a test fails by panicking")]
#![expect(clippy::print_stdout, reason = "the output of a test")]

mod history;
mod model;
mod site;
mod store;
mod times;
mod workload;

use std::{collections::BTreeMap, ops::Range, panic, path::Path, thread};

use ottla_test_wait::sample_or_all;
use parking_lot::Mutex;

use self::history::Step;

/// A history mostly waits for its broker.
const THREADS: usize = 4;

fn seeds() -> Range<u64> {
    std::env::var_os("OTTLA_HISTORIES").map_or_else(
        || sample_or_all(0..2, 0..8),
        |text| {
            let (first, end) = text.to_str().unwrap().split_once("..").unwrap();
            first.parse().unwrap()..end.parse().unwrap()
        },
    )
}

#[test]
fn every_kept_backup_restores_the_state_at_its_cut() {
    run_all(seeds(), history::run);
}

#[test]
fn a_point_in_time_restores_the_state_at_the_time_that_its_plan_names() {
    // These histories take longer, so they use a tenth of the seeds.
    let Range { start, end } = seeds();
    let seeds = start..start + ((end - start) / 10).max(sample_or_all(1, 2));
    assert!(run_all(seeds, times::run).contains_key(&Step::Pruned));
}

/// Runs a history for each seed, and counts their steps.
fn run_all(seeds: Range<u64>, history: fn(u64, &Path, &mut Vec<Step>)) -> BTreeMap<Step, usize> {
    let (seeds, keys) = (Mutex::new(seeds), store::key_pairs());
    let (failed, counts) = (Mutex::new(Vec::new()), Mutex::new(BTreeMap::new()));
    let work = || {
        for seed in std::iter::from_fn(|| seeds.lock().next()) {
            let mut steps = Vec::new();
            let run = || history(seed, keys.path(), &mut steps);
            if panic::catch_unwind(panic::AssertUnwindSafe(run)).is_err() {
                println!("Seed {seed} has failed after {steps:?}");
                failed.lock().push(seed);
            }
            for step in steps {
                *counts.lock().entry(step).or_insert(0) += 1;
            }
        }
    };
    thread::scope(|scope| {
        for _ in 0..THREADS {
            scope.spawn(work);
        }
    });
    println!("Steps: {:?}", counts.lock());
    assert_eq!(*failed.lock(), [0_u64; 0], "these seeds have failed");
    assert!(counts.lock().contains_key(&Step::Check));
    counts.into_inner()
}

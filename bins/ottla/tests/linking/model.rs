//! Generated histories of two linked clusters. Both must show the records that the producers were told of.
//!
//! `OTTLA_HISTORIES=FIRST..END` selects the seeds. A seed fixes the steps, but not their timing against the link.

mod cases;
mod checks;
mod commands;
mod history;
mod ledger;
mod random;

use std::{ops::Range, panic, thread};

use ottla_test_wait::sample_or_all;

use self::history::History;

/// A history mostly waits for its clusters.
const THREADS: usize = 4;

/// This seed has one node in each cluster, and ends with a promote, a reverse and another promote.
const SAMPLE: Range<u64> = 19..20;

fn seeds() -> Range<u64> {
    std::env::var_os("OTTLA_HISTORIES").map_or_else(
        || sample_or_all(SAMPLE, 0..4),
        |text| {
            let (first, end) = text.to_str().unwrap().split_once("..").unwrap();
            first.parse().unwrap()..end.parse().unwrap()
        },
    )
}

#[test]
fn generated_histories_give_equal_records() {
    let fails = |seed: &u64| {
        let mut steps = Vec::new();
        let run = || History::new(*seed, &mut steps).run();
        let has_failed = panic::catch_unwind(panic::AssertUnwindSafe(run)).is_err();
        match has_failed {
            true => println!("Seed {seed} has failed after: {}", steps.join("; ")),
            false => println!("Seed {seed} has passed: {}", steps.join("; ")),
        }
        has_failed
    };
    let failed = thread::scope(|scope| {
        // Neighbouring seeds have different endings, so each thread gets all of them.
        let share = |index| seeds().filter(move |it| (it + it / 4) % THREADS as u64 == index);
        let work = |index| scope.spawn(move || Vec::from_iter(share(index).filter(fails)));
        let threads = Vec::from_iter((0..).take(THREADS).map(work));
        Vec::from_iter(threads.into_iter().flat_map(|it| it.join().unwrap()))
    });
    assert!(failed.is_empty(), "these seeds have failed: {failed:?}");
}

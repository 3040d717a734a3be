//! Replays the corpora of `fuzz/` through the functions that its targets run.
#![allow(
    clippy::print_stdout,
    reason = "the last file named is the one that failed"
)]

#[path = "../fuzzed/mod.rs"]
mod fuzzed;
#[path = "../../../../fuzz/replay.rs"]
mod replay;

use replay::replay;

#[test]
fn segment_recovery() {
    replay("segment_recovery", fuzzed::segment_recovery);
}

#[test]
fn journal() {
    replay("journal", fuzzed::journal);
}

#[test]
fn inventory() {
    replay("inventory", fuzzed::inventory);
}

//! Replays the corpus of `fuzz/` through the function that its target runs.
#![allow(
    clippy::print_stdout,
    reason = "the last file named is the one that failed"
)]

#[path = "../fuzzed/mod.rs"]
mod fuzzed;
#[path = "../../../../fuzz/replay.rs"]
mod replay;

#[test]
fn groups() {
    replay::replay("groups", fuzzed::groups);
}

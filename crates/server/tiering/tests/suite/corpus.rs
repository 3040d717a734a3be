//! Replays the corpus of `fuzz/` through the functions that its targets run.
#![allow(
    clippy::print_stdout,
    reason = "the last file named is the one that failed"
)]

#[path = "../fuzzed/mod.rs"]
mod fuzzed;
#[path = "../../../../../fuzz/replay.rs"]
mod replay;

#[test]
fn remote_metadata() {
    replay::replay("remote_metadata", fuzzed::remote_metadata);
}

#[test]
fn remote_segment() {
    replay::replay("remote_segment", fuzzed::remote_segment);
}

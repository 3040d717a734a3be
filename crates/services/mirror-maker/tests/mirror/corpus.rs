//! Replays the corpus in `fuzz/` through the function that its target runs.
#![allow(
    clippy::print_stdout,
    reason = "the last file named is the one that failed"
)]

#[path = "../../../../../fuzz/replay.rs"]
mod replay;

#[test]
fn mirror_config() {
    replay::replay("mirror_config", crate::fuzzed::mirror_config);
}

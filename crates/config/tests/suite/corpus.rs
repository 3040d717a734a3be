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
fn properties() {
    replay("properties", fuzzed::properties);
}

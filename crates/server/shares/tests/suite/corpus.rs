//! Replays the corpus of `fuzz/` through the function that its target runs.
#![allow(
    clippy::print_stdout,
    reason = "the last file named is the one that failed"
)]

#[path = "../fuzzed/mod.rs"]
mod fuzzed;
#[path = "../../../../../fuzz/replay.rs"]
mod replay;

use proptest::{collection::vec, prelude::*};
use replay::replay;

#[test]
fn shares() {
    replay("shares", fuzzed::shares);
}

proptest! {
    #![proptest_config(ProptestConfig { failure_persistence: None, ..ProptestConfig::with_cases(128) })]

    #[test]
    fn any_steps(data in vec(any::<u8>(), 0..600)) {
        fuzzed::shares(&data);
    }
}

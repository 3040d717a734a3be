//! Replays the corpora of `fuzz/` through the functions that its targets run.
#![allow(
    clippy::print_stdout,
    reason = "the last file named is the one that failed"
)]

#[path = "../fuzzed/mod.rs"]
mod fuzzed;
#[path = "../../../../fuzz/replay.rs"]
mod replay;

use proptest::{collection::vec, prelude::*};
use replay::replay;

#[test]
fn replication() {
    replay("replication", fuzzed::replication);
}

proptest! {
    #![proptest_config(ProptestConfig { failure_persistence: None, ..ProptestConfig::with_cases(1000) })]

    #[test]
    fn any_steps(data in vec(any::<u8>(), 0..600)) {
        fuzzed::replication(&data);
    }
}

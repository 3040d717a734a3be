#![no_main]

#[path = "../../../crates/raft/tests/fuzzed/mod.rs"]
mod fuzzed;
#[allow(dead_code, reason = "the tests of the crate use the rest")]
#[path = "../../../crates/raft/tests/simulation/mod.rs"]
mod simulation;

libfuzzer_sys::fuzz_target!(|data: &[u8]| fuzzed::raft(data));

#![no_main]

#[path = "../../../crates/replication/tests/fuzzed/mod.rs"]
mod fuzzed;

libfuzzer_sys::fuzz_target!(|data: &[u8]| fuzzed::replication(data));

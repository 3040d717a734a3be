#![no_main]

#[path = "../../../crates/server/transactions/tests/fuzzed/mod.rs"]
mod fuzzed;

libfuzzer_sys::fuzz_target!(|data: &[u8]| fuzzed::transactions(data));

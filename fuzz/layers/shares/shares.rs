#![no_main]

#[path = "../../../crates/server/shares/tests/fuzzed/mod.rs"]
mod fuzzed;

libfuzzer_sys::fuzz_target!(|data: &[u8]| fuzzed::shares(data));

#![no_main]

#[path = "../../../crates/tools/operations/tests/suite/fuzzed.rs"]
mod fuzzed;

libfuzzer_sys::fuzz_target!(|data: &[u8]| fuzzed::cluster_file(data));

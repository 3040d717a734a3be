#![no_main]

#[path = "../../../crates/mirror/tests/mirror/fuzzed.rs"]
mod fuzzed;

libfuzzer_sys::fuzz_target!(|data: &[u8]| fuzzed::mirror_config(data));

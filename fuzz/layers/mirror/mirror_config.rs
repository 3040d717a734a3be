#![no_main]

#[path = "../../../crates/services/mirror-maker/tests/mirror/fuzzed.rs"]
mod fuzzed;

libfuzzer_sys::fuzz_target!(|data: &[u8]| fuzzed::mirror_config(data));

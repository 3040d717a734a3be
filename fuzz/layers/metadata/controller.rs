#![no_main]

#[path = "../../../crates/metadata/tests/fuzzed/mod.rs"]
mod fuzzed;
#[path = "../../../crates/metadata/tests/support/mod.rs"]
mod support;

libfuzzer_sys::fuzz_target!(|data: &[u8]| fuzzed::controller(data));

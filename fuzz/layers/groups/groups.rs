#![no_main]

#[path = "../../../crates/groups/tests/classic_model/mod.rs"]
mod classic_model;
#[path = "../../../crates/groups/tests/fuzzed/mod.rs"]
mod fuzzed;

libfuzzer_sys::fuzz_target!(|data: &[u8]| fuzzed::groups(data));

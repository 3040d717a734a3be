#![no_main]

#[path = "../../../crates/services/schemas/tests/formats/fuzzed.rs"]
mod fuzzed;

libfuzzer_sys::fuzz_target!(|data: &[u8]| fuzzed::json_schema(data));

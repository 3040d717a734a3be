#![no_main]

#[path = "../../../crates/schemas/tests/avro/fuzzed.rs"]
mod fuzzed;

libfuzzer_sys::fuzz_target!(|data: &[u8]| fuzzed::avro(data));

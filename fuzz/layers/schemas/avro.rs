#![no_main]

#[path = "../../../crates/services/schemas/tests/avro/fuzzed.rs"]
mod fuzzed;

libfuzzer_sys::fuzz_target!(|data: &[u8]| fuzzed::avro(data));

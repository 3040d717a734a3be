#![no_main]
#![allow(dead_code, reason = "one file of functions for all targets of a crate")]

#[path = "../../../crates/server/security/tests/sasl/fuzzed.rs"]
mod fuzzed;
#[path = "../../../crates/server/security/tests/sasl/world.rs"]
mod world;

libfuzzer_sys::fuzz_target!(|data: &[u8]| fuzzed::jaas(data));

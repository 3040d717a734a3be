#![no_main]

libfuzzer_sys::fuzz_target!(|data: &[u8]| {
    ottla_objects::exercise_parsers(data);
});

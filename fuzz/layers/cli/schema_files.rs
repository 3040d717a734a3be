#![no_main]

#[path = "../../../crates/tools/cli/src/shared/schema_type.rs"]
mod schema_type;
#[path = "../../../crates/tools/cli/src/shared/transcoder.rs"]
mod transcoder;

libfuzzer_sys::fuzz_target!(|data: &[u8]| {
    if let Ok(text) = std::io::read_to_string(transcoder::Transcoder::new(data)) {
        std::hint::black_box(schema_type::recognize("", &text));
    }
});

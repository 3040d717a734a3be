#![no_main]

#[path = "../../../crates/tools/cli/src/shared/schema_type.rs"]
mod schema_type;
#[path = "../../../crates/tools/cli/src/tools/console_producer/utf16.rs"]
mod utf16;

libfuzzer_sys::fuzz_target!(|data: &[u8]| {
    std::hint::black_box(utf16::is_unmarked(data));
    if let Ok(text) = std::io::read_to_string(utf16::Transcoder::new(data)) {
        std::hint::black_box(schema_type::recognize("", &text));
    }
});

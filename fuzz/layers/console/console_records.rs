#![no_main]

#[path = "../../../crates/tools/operations/src/records/cursor.rs"]
#[allow(dead_code, reason = "only the parser is used")]
mod cursor;
#[path = "../../../crates/services/console/src/pages/records/syntax/input.rs"]
mod input;
#[path = "../../../crates/services/console/src/pages/records/syntax/json.rs"]
mod json;

libfuzzer_sys::fuzz_target!(|data: (&str, &[u8])| {
    let (text, bytes) = data;
    if let Ok(cursor) = text.parse::<cursor::Cursor>() {
        assert_eq!(cursor.to_string().parse(), Ok(cursor));
    }
    if let Ok(headers) = input::parse_headers(text) {
        assert_eq!(
            input::parse_headers(&input::format_headers(&headers)),
            Ok(headers)
        );
    }
    std::hint::black_box(input::decode(text, "hex").is_ok());
    let (encoded, encoding) = input::encode(Some(bytes));
    assert_eq!(input::decode(&encoded, encoding), Ok(Some(bytes.to_vec())));
    if let Some(indented) = json::indent(bytes) {
        assert_eq!(json::indent(indented.as_bytes()), Some(indented));
    }
});

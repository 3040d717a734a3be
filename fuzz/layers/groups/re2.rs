#![no_main]

#[path = "../../../crates/groups/src/consumer/re2.rs"]
mod re2;

libfuzzer_sys::fuzz_target!(|pattern: &str| {
    if let Ok(regex) = re2::compile(pattern) {
        std::hint::black_box(regex.is_match(b"orders-1"));
    } else {
        assert!(re2::check(pattern).is_err());
    }
});

#![no_main]

#[path = "../../../crates/tools/cli/src/shared/perf/date_format.rs"]
mod date_format;

use jiff::{Timestamp, tz::TimeZone};

libfuzzer_sys::fuzz_target!(|input: (i64, &str)| {
    let (millis, pattern) = input;
    if let (Ok(time), Ok(format)) = (
        Timestamp::from_millisecond(millis),
        date_format::DateFormat::parse(pattern),
    ) {
        std::hint::black_box(format.format(&time.to_zoned_datetime(TimeZone::UTC)));
    }
});

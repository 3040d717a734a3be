//! The times that people type to select records.

use jiff::{Timestamp, civil::DateTime, tz::TimeZone};

/// A sentence that lists the forms that [`parse_time`] reads.
pub const TIME_HINT: &str = "Enter a time from 1970 on: an age such as 90s, 15m, 1h30m or 7d; \
    2026-03-01 14:30 in UTC; 2026-03-01T14:30+01:00; or milliseconds since the epoch.";

const UNITS: [(&str, i64); 7] = [
    ("ms", 1),
    ("s", 1000),
    ("m", 60_000),
    ("min", 60_000),
    ("h", 3_600_000),
    ("d", 86_400_000),
    ("w", 604_800_000),
];

/// The milliseconds since the epoch that `text` stands for. An age, such as `1h`, counts back from
/// `now_ms`. A time without an offset is in UTC.
pub fn parse_time(text: &str, now_ms: i64) -> Option<i64> {
    let text = text.trim();
    if let Some(age) = age(text) {
        return Some(now_ms.saturating_sub(age).max(0));
    }
    let in_utc = || {
        let civil = text.trim_end_matches(" UTC").parse::<DateTime>().ok()?;
        TimeZone::UTC.to_timestamp(civil).ok()
    };
    let time = || text.parse::<Timestamp>().ok().or_else(in_utc);
    let millis = text.parse().ok().or_else(|| Some(time()?.as_millisecond()));
    // ListOffsets gives negative timestamps other meanings.
    millis.filter(|millis| *millis >= 0)
}

/// The milliseconds of `1h30m`, `-1h`, `1h ago` or `now`.
fn age(text: &str) -> Option<i64> {
    if text == "now" {
        return Some(0);
    }
    let text = text.strip_prefix('-').unwrap_or(text);
    let mut rest = text.strip_suffix(" ago").unwrap_or(text);
    let mut sum = None;
    while !rest.is_empty() {
        let (number, tail) = rest.split_at(rest.find(|c: char| !c.is_ascii_digit())?);
        let tail = tail.trim_start();
        let end = tail.find(|c: char| !c.is_ascii_alphabetic());
        let (unit, tail) = tail.split_at(end.unwrap_or(tail.len()));
        let (_, factor) = UNITS.iter().find(|(name, _)| *name == unit)?;
        let part = number.parse::<i64>().ok()?.checked_mul(*factor)?;
        sum = Some(part.checked_add(sum.unwrap_or(0))?);
        rest = tail.trim_start();
    }
    sum
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn times_are_ages_or_in_utc_unless_they_have_an_offset() {
        const TIME: i64 = 1_700_000_000_000;
        for text in [
            "2023-11-14 22:13:20",
            "2023-11-14 22:13:20 UTC",
            "2023-11-14T23:13:20+01:00",
            "2023-11-14 23:13:20.000+01:00",
            "2023-11-14T22:13:20Z",
            "1700000000000",
            "90m",
            "1h30m",
            "-1h 30min",
            "5400 s ago",
        ] {
            assert_eq!(parse_time(text, TIME + 5_400_000), Some(TIME), "{text}");
        }
        assert_eq!(parse_time("9999w", TIME), Some(0));
        for text in ["", "-", "-1", "h", "1M", "1.5h", "1h30", "1969-01-01"] {
            assert_eq!(parse_time(text, TIME), None, "{text}");
        }
        assert_eq!(parse_time("9223372036854775807d", TIME), None);
    }
}

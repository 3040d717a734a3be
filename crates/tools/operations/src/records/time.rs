//! The times that people type to select records.

use jiff::{Timestamp, civil::DateTime, tz::TimeZone};
use ottla_types::units;

/// A smaller number is more likely meant as seconds, as a date or as an age.
const LEAST_MILLIS: i64 = 1_000_000_000_000;
/// The numbers that are a date and a time without separators, such as 20260301143000.
const FIRST_COMPACT: i64 = 19_700_101_000_000;
const LAST_COMPACT: i64 = 20_991_231_235_959;

/// A text that [`parse_time`] refuses. The message says what to write instead.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum InvalidTime {
    /// The text has none of the forms.
    #[error(
        "Enter a time from 1970 on: an age such as 90s, 15m, 1h30m or 7d; 2026-03-01 14:30:00 in UTC; \
         2026-03-01T14:30:00+01:00; or milliseconds since the epoch."
    )]
    Malformed,
    /// The text is a small number.
    #[error(
        "As milliseconds since the epoch, it is before 2002. Add a unit, as in 30m, or write a date, as in 2026-03-01."
    )]
    Doubtful,
}

/// The milliseconds since the epoch that `text` stands for. An age, such as `1h`, counts back from
/// `now_ms`. A time without an offset is in UTC.
pub fn parse_time(text: &str, now_ms: i64) -> Result<i64, InvalidTime> {
    let text = text.trim();
    if let Some(age) = age(text) {
        return Ok(now_ms.saturating_sub(age).max(0));
    }
    let in_utc = || {
        // The parser would ignore the name of a zone in brackets.
        let civil = Some(text.trim_end_matches(" UTC")).filter(|it| !it.contains('['))?;
        let civil = civil.parse::<DateTime>().ok()?;
        TimeZone::UTC.to_timestamp(civil).ok()
    };
    let millis = match text.parse() {
        Ok(1..LEAST_MILLIS) => return Err(InvalidTime::Doubtful),
        Ok(FIRST_COMPACT..=LAST_COMPACT) => None,
        Ok(millis) => Some(millis),
        Err(_) => (text.parse().ok().or_else(in_utc)).map(Timestamp::as_millisecond),
    };
    // ListOffsets gives negative timestamps other meanings.
    millis.filter(|it| *it >= 0).ok_or(InvalidTime::Malformed)
}

/// The milliseconds of `1h30m`, `-1h`, `1h ago` or `now`.
fn age(text: &str) -> Option<i64> {
    if text == "now" {
        return Some(0);
    }
    let text = text.strip_prefix('-').unwrap_or(text);
    units::span(text.strip_suffix(" ago").unwrap_or(text))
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
            "1.5 h ago",
        ] {
            assert_eq!(parse_time(text, TIME + 5_400_000), Ok(TIME), "{text}");
        }
        assert_eq!(parse_time("9999w", TIME), Ok(0));
        for text in [
            "",
            "-",
            "-1",
            "h",
            "1M",
            "1h30",
            "1969-01-01",
            "2027-01-10T08:00[Europe/Berlin]",
            "20270110070000",
            "9223372036854775807d",
        ] {
            assert_eq!(
                parse_time(text, TIME),
                Err(InvalidTime::Malformed),
                "{text}"
            );
        }
        for text in ["1700000000", "202701100700"] {
            assert_eq!(parse_time(text, TIME), Err(InvalidTime::Doubtful));
        }
    }
}

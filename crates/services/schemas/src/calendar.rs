//! Points in time as text in ISO 8601, and as nanoseconds since 1970.

use jiff::{
    SignedDuration, Timestamp,
    civil::{self, DateTime},
};

pub(crate) const EPOCH: DateTime = civil::datetime(1970, 1, 1, 0, 0, 0, 0);
pub(crate) const SECOND_NS: i128 = 1_000_000_000;

/// The date and time in UTC. `None` outside the years 0 to 9999.
pub(crate) fn date_time(ns: i128) -> Option<DateTime> {
    let since = SignedDuration::new(
        (ns / SECOND_NS).try_into().ok()?,
        (ns % SECOND_NS).try_into().ok()?,
    );
    EPOCH.checked_add(since).ok().filter(|it| it.year() >= 0)
}

/// Reads a date and time without an offset.
pub(crate) fn civil_ns(text: &str) -> Option<i128> {
    let (date, time) = without_leap_second(text)?.split_at_checked("1970-01-01".len())?;
    let is_civil = date.matches('-').count() == 2 && !time.contains(['+', '-', '[']);
    let time = text.parse::<DateTime>().ok().filter(|_| is_civil)?;
    Some(time.duration_since(EPOCH).as_nanos())
}

/// Reads a date and time with an offset.
pub(crate) fn instant_ns(text: &str) -> Option<i128> {
    match text.strip_suffix('Z') {
        // A `Timestamp` cannot hold 9999-12-31, which often stands for "never".
        Some(utc) => civil_ns(utc),
        None => Some(
            without_leap_second(text)?
                .parse::<Timestamp>()
                .ok()?
                .as_nanosecond(),
        ),
    }
}

/// The library would turn a leap second into the second before it.
fn without_leap_second(text: &str) -> Option<&str> {
    Some(text).filter(|it| !it.contains(":60"))
}

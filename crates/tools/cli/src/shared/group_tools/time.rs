//! The values of `--to-datetime` and `--by-duration`.

use jiff::{Timestamp, civil::DateTime, tz::Offset};
use ottla_types::java::duration_ms;
use regex::{Captures, Regex};

use crate::java::exception::Exception;

/// Parses `2026-01-31T12:00:00.000` with an optional zone (`Z`, `+01` or `+01:00`; UTC without
/// one). Returns milliseconds since the Unix epoch.
pub(crate) fn datetime(text: &str) -> Result<i64, Exception> {
    let invalid = |message: String| Exception::new("java.text.ParseException", message);
    let Some(time) = text.trim_end_matches('T').split('T').nth(1) else {
        return Err(invalid(
            "Error parsing timestamp. It does not contain a 'T' according to ISO8601 format".into(),
        ));
    };
    let zone = if time.contains(['+', '-', 'Z']) {
        ""
    } else {
        "Z"
    };
    let text = format!("{text}{zone}");
    parse_datetime(&text).ok_or_else(|| invalid(format!("Unparseable date: \"{text}\"")))
}

fn parse_datetime(text: &str) -> Option<i64> {
    let pattern = r"(?-u)^(\d+)-(\d+)-(\d+)T(\d+):(\d+):(\d+)\.(\d+)(?:Z|([+-])([01]\d|2[0-3])(?::?([0-5]\d))?)";
    let parts = Regex::new(pattern).ok()?.captures(text)?;
    let small = |index| number::<i8>(&parts, index);
    // As in Java, the digits after the point count milliseconds: `.5` is 5 ms.
    let nanos = number::<i32>(&parts, 7)?.checked_mul(1_000_000)?;
    let (year, month, day) = (number(&parts, 1)?, small(2)?, small(3)?);
    let civil = DateTime::new(year, month, day, small(4)?, small(5)?, small(6)?, nanos).ok()?;
    let east = number::<i32>(&parts, 9)? * 3600 + number::<i32>(&parts, 10)? * 60;
    let offset = Offset::from_seconds(sign(&parts, 8) * east).ok()?;
    Some(offset.to_timestamp(civil).ok()?.as_millisecond())
}

/// The time that an ISO 8601 duration such as `P1DT2H` lies before now, in milliseconds since the
/// Unix epoch.
pub(crate) fn ago(text: &str) -> Result<i64, Exception> {
    let now = Timestamp::now().as_millisecond();
    let time = duration_ms(text).and_then(|millis| now.checked_sub(millis));
    time.ok_or_else(|| {
        let class = "java.time.format.DateTimeParseException";
        Exception::new(class, "Text cannot be parsed to a Duration")
    })
}

/// The number in a group of the pattern, which is 0 if the group is absent.
fn number<T: std::str::FromStr>(parts: &Captures<'_>, index: usize) -> Option<T> {
    parts.get(index).map_or("0", |it| it.as_str()).parse().ok()
}

fn sign(parts: &Captures<'_>, index: usize) -> i32 {
    let is_negative = parts
        .get(index)
        .is_some_and(|it| it.as_str().starts_with('-'));
    if is_negative { -1 } else { 1 }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn datetimes_are_in_utc_unless_they_have_a_zone() {
        for (text, expected) in [
            ("1970-01-01T00:00:01.5", Some(1005)),
            ("1970-1-1T1:0:0.000Z", Some(3_600_000)),
            ("1970-01-01T01:30:00.000+01:30", Some(0)),
            ("1970-01-01T00:00:00.000-01", Some(3_600_000)),
            ("2026-02-30T00:00:00.000", None),
            ("2026-01-01T00:00:00.1000", None),
            ("2026-01-01T00:00:00", None),
            ("2026-01-01", None),
        ] {
            assert_eq!(datetime(text).ok(), expected, "{text}");
        }
    }
}

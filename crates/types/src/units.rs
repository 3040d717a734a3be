//! Durations, sizes and rates as people type them, and as the tools and the console print them.

/// The kind of number that a setting holds.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Quantity {
    /// Milliseconds.
    Duration,
    /// Bytes.
    Size,
    /// Bytes per second.
    ByteRate,
}

impl Quantity {
    /// The quantity of the setting or quota `name`, if it has a unit.
    pub fn of(name: &str) -> Option<Self> {
        match name.rsplit('.').next()? {
            "ms" => Some(Self::Duration),
            "bytes" => Some(Self::Size),
            "producer_byte_rate" | "consumer_byte_rate" => Some(Self::ByteRate),
            _ => None,
        }
    }

    /// The number for a `text` with a unit, such as `1 day`, `1h30min`, `1.5 MiB` or `2MB/s`.
    pub fn parse(self, text: &str) -> Option<i64> {
        match self {
            Self::Duration => sum(text, milliseconds_in),
            Self::Size => sum(text, bytes_in),
            // These are the units of bits.
            Self::ByteRate if ["Kb", "Mb", "Gb"].iter().any(|it| text.contains(it)) => None,
            Self::ByteRate => sum(text.trim().trim_end_matches("/s"), |unit| {
                bytes_in(unit).or_else(|| bytes_in(&format!("{unit}iB")))
            }),
        }
    }
}

/// The number that Kafka expects for the setting `name`, if `text` is a number with one of its units.
pub fn convert(name: &str, text: &str) -> Option<i64> {
    Quantity::of(name)?.parse(text)
}

/// The milliseconds of a delay or an age, such as `1h30m`. Unlike in a setting, `m` stands for minutes.
pub fn span(text: &str) -> Option<i64> {
    sum(text, |unit| {
        milliseconds_in(if unit == "m" { "min" } else { unit })
    })
}

/// A bare `m` is left out, since a retention of `6m` may be meant as months.
fn milliseconds_in(unit: &str) -> Option<i64> {
    Some(match &*unit.to_ascii_lowercase() {
        "ms" | "millisecond" | "milliseconds" => 1,
        "s" | "sec" | "second" | "seconds" => 1000,
        "min" | "minute" | "minutes" => 60_000,
        "h" | "hour" | "hours" => 3_600_000,
        "d" | "day" | "days" => 86_400_000,
        "w" | "week" | "weeks" => 604_800_000,
        _ => return None,
    })
}

fn bytes_in(unit: &str) -> Option<i64> {
    let unit = unit.to_ascii_lowercase();
    if matches!(&*unit, "b" | "byte" | "bytes") {
        return Some(1);
    }
    let (prefix, rest) = unit.split_at_checked(1)?;
    let base: i64 = match rest {
        "b" => 1000,
        "ib" => 1024,
        _ => return None,
    };
    base.checked_pow(u32::try_from("kmgtpe".find(prefix)?).ok()? + 1)
}

/// The sum of one or more numbers that each have a unit. Fractions are rounded to the nearest whole number.
fn sum(text: &str, factor_of: impl Fn(&str) -> Option<i64>) -> Option<i64> {
    let mut rest = text.trim();
    let mut total = None;
    while !rest.is_empty() {
        let (number, tail) =
            rest.split_at(rest.find(|it: char| !it.is_ascii_digit() && it != '.')?);
        let tail = tail.trim_start();
        let end = tail.find(|it: char| !it.is_ascii_alphabetic());
        let (unit, tail) = tail.split_at(end.unwrap_or(tail.len()));
        let (whole, fraction) = number.split_once('.').unwrap_or((number, ""));
        let scale = 10_i128.checked_pow(fraction.len().try_into().ok()?)?;
        let digits: i128 = [whole, fraction].concat().parse().ok()?;
        let scaled = digits.checked_mul(factor_of(unit)?.into())?;
        let part = i64::try_from(scaled.checked_add(scale / 2)? / scale).ok()?;
        total = Some(part.checked_add(total.unwrap_or(0))?);
        rest = tail.trim_start();
    }
    total
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::text::{duration, size};

    #[test]
    fn printed_amounts_are_read_back() {
        for ms in [0, 250, 1500, 222_000, 5_400_000, 86_400_000, 129_600_000] {
            assert_eq!(convert("retention.ms", &duration(ms)), Some(ms));
        }
        for bytes in [0, 1000, 1536, 1 << 20, 3 << 39, 1 << 60] {
            assert_eq!(convert("retention.bytes", &size(bytes)), Some(bytes));
            let rate = format!("{}/s", size(bytes));
            assert_eq!(convert("producer_byte_rate", &rate), Some(bytes));
        }
    }

    #[test]
    fn a_unit_must_fit_its_setting_and_be_unambiguous() {
        for (name, text, expected) in [
            ("retention.ms", "1h 30min", Some(5_400_000)),
            ("retention.ms", "2 Weeks", Some(1_209_600_000)),
            ("retention.bytes", "2MB", Some(2_000_000)),
            ("consumer_byte_rate", "2k", Some(2048)),
            ("retention.bytes", "2M", None),
            ("retention.ms", "6m", None),
            ("retention.ms", "1,5 h", None),
            ("retention.ms", "1.2.3 h", None),
            ("retention.ms", "-1d", None),
            ("retention.ms", "7GiB", None),
            ("retention.ms", "7", None),
            ("retention.ms", "999999999999999d", None),
            ("cleanup.policy", "7d", None),
        ] {
            assert_eq!(convert(name, text), expected, "{text}");
        }
    }
}

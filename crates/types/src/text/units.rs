//! Counts, sizes and durations, as all tools, pages and messages show them.

use std::time::Duration;

/// The text of an unknown number.
pub const UNKNOWN: &str = "–";

/// A number of any type, a reference to one, or an optional one. A [`Duration`] counts milliseconds.
pub trait Number {
    /// The value, unless it is unknown.
    fn value(&self) -> Option<f64>;

    /// The exact value, if the type is an integer.
    fn integer(&self) -> Option<i128> {
        None
    }

    /// The value as `text` shows it, or [`UNKNOWN`].
    fn shown_as(&self, text: impl FnOnce(f64) -> String) -> String {
        self.value().map_or_else(|| UNKNOWN.to_owned(), text)
    }
}

macro_rules! integers {
    ($($type:ty),*) => {$(
        impl Number for $type {
            fn value(&self) -> Option<f64> {
                Some(*self as f64)
            }

            fn integer(&self) -> Option<i128> {
                i128::try_from(*self).ok()
            }
        }
    )*};
}
integers!(i8, u8, i16, u16, i32, i64, i128, u32, u64, usize);

impl Number for f64 {
    fn value(&self) -> Option<f64> {
        self.is_finite().then_some(*self)
    }
}

impl Number for Duration {
    fn value(&self) -> Option<f64> {
        Some(self.as_secs_f64() * 1000.0)
    }
}

impl<T: Number> Number for Option<T> {
    fn value(&self) -> Option<f64> {
        self.as_ref()?.value()
    }

    fn integer(&self) -> Option<i128> {
        self.as_ref()?.integer()
    }
}

impl<T: Number> Number for &T {
    fn value(&self) -> Option<f64> {
        T::value(self)
    }

    fn integer(&self) -> Option<i128> {
        T::integer(self)
    }
}

/// `singular` if `count` is 1, as in `by_count(count, "is", "are")`.
pub fn by_count<'a>(count: impl Number, singular: &'a str, plural: &'a str) -> &'a str {
    if count.integer() == Some(1) {
        singular
    } else {
        plural
    }
}

/// The ending of a regular noun after `count`.
pub fn plural(count: impl Number) -> &'static str {
    by_count(count, "", "s")
}

/// A count with a regular noun, such as `1 topic` or `2 topics`.
pub fn counted(count: impl Number, noun: &str) -> String {
    format!("{} {noun}{}", whole(&count), plural(&count))
}

/// `1,234,567`
pub fn grouped(number: impl Number) -> String {
    let mut text = whole(number);
    let first_digit = text.trim_end_matches(|it: char| it.is_ascii_digit()).len();
    for end in (first_digit + 1..=text.len()).rev().step_by(3).skip(1) {
        text.insert(end, ',');
    }
    text
}

/// `1.2M`
pub fn compact(number: impl Number) -> String {
    number.shown_as(|it| scaled(it, 1000.0, &["", "k", "M", "G", "T"]))
}

/// `1.5 MiB`
pub fn size(bytes: impl Number) -> String {
    let units = [" B", " KiB", " MiB", " GiB", " TiB", " PiB", " EiB"];
    bytes.shown_as(|it| scaled(it, 1024.0, &units))
}

/// `250 ms`, `1.5 h`, `7 days`
pub fn duration(milliseconds: impl Number) -> String {
    let units = [
        (86_400_000.0, "days"),
        (3_600_000.0, "h"),
        (60_000.0, "min"),
        (1000.0, "s"),
    ];
    milliseconds.shown_as(|value| {
        let fitting = units.into_iter().find(|(size, _)| value.abs() >= *size);
        let (size, unit) = fitting.unwrap_or((1.0, "ms"));
        match (short(value / size), unit) {
            (number, "days") if number == "1" => "1 day".to_owned(),
            (number, unit) => format!("{number} {unit}"),
        }
    })
}

fn whole(number: impl Number) -> String {
    match number.integer() {
        Some(integer) => integer.to_string(),
        None => number.shown_as(|value| format!("{value:.0}")),
    }
}

/// At most one decimal, and none from 100 on.
fn short(value: f64) -> String {
    let decimals = usize::from(value.abs() < 100.0);
    let text = format!("{value:.decimals$}");
    text.strip_suffix(".0").unwrap_or(&text).to_owned()
}

fn scaled(mut value: f64, base: f64, units: &[&str]) -> String {
    let mut unit = 0;
    while value.abs() >= base - 0.5 && unit + 1 < units.len() {
        value /= base;
        unit += 1;
    }
    format!("{}{}", short(value), units[unit])
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn counts_are_exact() {
        assert_eq!(grouped(i64::MAX), "9,223,372,036,854,775,807");
        assert_eq!([-123_456, 0, 1000].map(grouped), ["-123,456", "0", "1,000"]);
        assert_eq!(grouped(None::<i64>), "–");
        assert_eq!([1, 2].map(|it| counted(it, "day")), ["1 day", "2 days"]);
    }

    #[test]
    fn units_change_before_rounding_reaches_them() {
        assert_eq!([999.0, 999.7, 1250.1].map(compact), ["999", "1k", "1.3k"]);
        assert_eq!([0, 1536, 1 << 20].map(size), ["0 B", "1.5 KiB", "1 MiB"]);
        assert_eq!(
            [250, 5_400_000, 86_400_000].map(duration),
            ["250 ms", "1.5 h", "1 day"]
        );
        assert_eq!(duration(Duration::from_secs(600)), "10 min");
    }
}

//! Numbers and times as text. An unknown number (`None`) is shown as a dash.

use std::fmt::Display;

use jiff::Timestamp;
use ottla_operations::topic_use::Last;

const UNKNOWN: &str = "–";

/// A number of any type, a reference to one, or an optional one.
pub(crate) trait Number {
    fn value(&self) -> Option<f64>;

    /// The exact value, if the type is an integer.
    fn integer(&self) -> Option<i128> {
        None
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
integers!(i16, u16, i32, i64, u32, u64, usize);

impl Number for f64 {
    fn value(&self) -> Option<f64> {
        self.is_finite().then_some(*self)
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

fn known(number: impl Number, text: impl FnOnce(f64) -> String) -> String {
    number.value().map_or_else(|| UNKNOWN.to_owned(), text)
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

/// `1,234,567`
pub(crate) fn count(number: impl Number) -> String {
    let plain = match (number.integer(), number.value()) {
        (Some(integer), _) => integer.to_string(),
        (None, Some(value)) => format!("{value:.0}"),
        (None, None) => return UNKNOWN.to_owned(),
    };
    let digits = plain.trim_start_matches('-');
    let mut text = plain[..plain.len() - digits.len()].to_owned();
    for (index, digit) in digits.chars().enumerate() {
        if index > 0 && (digits.len() - index) % 3 == 0 {
            text.push(',');
        }
        text.push(digit);
    }
    text
}

/// `1 topic`, `2 topics`
pub(crate) fn plural(number: impl Number, noun: &str) -> String {
    let ending = if number.integer() == Some(1) { "" } else { "s" };
    format!("{} {noun}{ending}", count(number))
}

/// `1.2M`
pub(crate) fn compact(number: impl Number) -> String {
    known(number, |it| scaled(it, 1000.0, &["", "k", "M", "G", "T"]))
}

/// `1.2k/s`
pub(crate) fn rate(per_second: impl Number) -> String {
    known(per_second, |it| format!("{}/s", compact(it)))
}

/// `1.5 MiB`
pub(crate) fn bytes(number: impl Number) -> String {
    let units = [" B", " KiB", " MiB", " GiB", " TiB", " PiB", " EiB"];
    known(number, |it| scaled(it, 1024.0, &units))
}

/// `1.5 MiB/s`
pub(crate) fn byte_rate(per_second: impl Number) -> String {
    known(per_second, |it| format!("{}/s", bytes(it)))
}

/// `42%` for 0.42
pub(crate) fn percent(fraction: impl Number) -> String {
    known(fraction, |it| format!("{:.0}%", it * 100.0))
}

/// `250 ms`, `1.5 h`, `7 days`
pub(crate) fn duration(milliseconds: impl Number) -> String {
    let units = [
        (86_400_000.0, "days"),
        (3_600_000.0, "h"),
        (60_000.0, "min"),
        (1000.0, "s"),
    ];
    known(milliseconds, |it| {
        let (size, unit) = units
            .into_iter()
            .find(|(size, _)| it.abs() >= *size)
            .unwrap_or((1.0, "ms"));
        match (short(it / size), unit) {
            (number, "days") if number == "1" => "1 day".to_owned(),
            (number, unit) => format!("{number} {unit}"),
        }
    })
}

/// The wall clock, in milliseconds since the epoch.
pub(crate) fn now_ms() -> i64 {
    Timestamp::now().as_millisecond()
}

fn timestamp(epoch_ms: impl Number) -> Option<Timestamp> {
    let milliseconds = i64::try_from(epoch_ms.integer()?)
        .ok()
        .filter(|it| *it >= 0)?;
    Timestamp::from_millisecond(milliseconds).ok()
}

/// `2026-01-31 12:00:00 UTC`. A negative time is unknown.
pub(crate) fn time(epoch_ms: impl Number) -> String {
    let text = timestamp(epoch_ms).map(|it| it.strftime("%Y-%m-%d %H:%M:%S UTC").to_string());
    text.unwrap_or_else(|| UNKNOWN.to_owned())
}

/// `5 min ago`
pub(crate) fn ago(epoch_ms: impl Number) -> String {
    match timestamp(epoch_ms).map(|it| now_ms() - it.as_millisecond()) {
        None => UNKNOWN.to_owned(),
        Some(..-1000) => "in the future".to_owned(),
        Some(..1000) => "just now".to_owned(),
        Some(age) => format!("{} ago", duration(age)),
    }
}

/// `5 min ago`, `Never`, `Not for 3 days`, `Unknown`
pub(crate) fn last_use(last: Last) -> String {
    let mut text = last.text(|time| duration(time.as_secs_f64() * 1000.0));
    text[..1].make_ascii_uppercase();
    text
}

/// The seconds that have certainly passed since a last use, for sorting.
pub(crate) const fn least_age(last: Last) -> Option<f64> {
    match last {
        Last::Ago(time) | Last::NotWithin(time) => Some(time.as_secs_f64()),
        Last::Never => Some(f64::MAX),
        Last::Unknown => None,
    }
}

/// `1, 2, 3`
pub(crate) fn list(items: impl IntoIterator<Item = impl Display>) -> String {
    let items: Vec<_> = items.into_iter().map(|it| it.to_string()).collect();
    if items.is_empty() {
        return UNKNOWN.to_owned();
    }
    items.join(", ")
}

/// `host:9092`, `[::1]:9092`
pub(crate) fn address(host: &str, port: impl Display) -> String {
    if host.contains(':') {
        return format!("[{host}]:{port}");
    }
    format!("{host}:{port}")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn counts_are_exact() {
        assert_eq!(count(i64::MAX), "9,223,372,036,854,775,807");
        assert_eq!(count(-123_456), "-123,456");
        assert_eq!(count(None::<i64>), "–");
    }

    #[test]
    fn units_change_before_rounding_reaches_them() {
        assert_eq!([999.0, 999.7, 1250.1].map(compact), ["999", "1k", "1.3k"]);
        assert_eq!([0, 1536, 1 << 20].map(bytes), ["0 B", "1.5 KiB", "1 MiB"]);
        assert_eq!(
            [250, 5_400_000, 86_400_000].map(duration),
            ["250 ms", "1.5 h", "1 day"]
        );
    }
}

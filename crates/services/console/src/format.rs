//! Numbers and times as text. An unknown number (`None`) is shown as a dash.

use std::fmt::Display;

use jiff::Timestamp;
use ottla_operations::topic_use::Last;
pub(crate) use ottla_types::text::{Number, compact, duration, grouped as count, size as bytes};
use ottla_types::text::{UNKNOWN, joined};

/// `1 topic`, `2 topics`
pub(crate) fn plural(number: impl Number, noun: &str) -> String {
    let ending = ottla_types::text::plural(&number);
    format!("{} {noun}{ending}", count(number))
}

/// `1.2k/s`
pub(crate) fn rate(per_second: impl Number) -> String {
    per_second.shown_as(|it| format!("{}/s", compact(it)))
}

/// `1.5 MiB/s`
pub(crate) fn byte_rate(per_second: impl Number) -> String {
    per_second.shown_as(|it| format!("{}/s", bytes(it)))
}

/// `42%` for 0.42
pub(crate) fn percent(fraction: impl Number) -> String {
    fraction.shown_as(|it| format!("{:.0}%", it * 100.0))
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

/// `2026-01-31 12:00:00.25`, as a field for a time reads it back.
pub(crate) fn exact_time(epoch_ms: i64) -> String {
    let text = timestamp(epoch_ms).map(|it| it.strftime("%Y-%m-%d %H:%M:%S%.f").to_string());
    // Only a number reaches beyond the year 9999.
    text.unwrap_or_else(|| epoch_ms.to_string())
}

/// The placeholder of a field for a time.
pub(crate) fn time_hint() -> String {
    format!("1h, or {}", exact_time(now_ms() / 1000 * 1000))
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
    let mut text = last.text(duration);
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
    let text = joined(items);
    if text.is_empty() {
        UNKNOWN.to_owned()
    } else {
        text
    }
}

/// `host:9092`, `[::1]:9092`
pub(crate) fn address(host: &str, port: impl Display) -> String {
    if host.contains(':') {
        return format!("[{host}]:{port}");
    }
    format!("{host}:{port}")
}

//! Names, numbers and lists in the text of a diagnosis.

use std::fmt::Display;

pub(crate) use ottla_types::text::counted;
use ottla_types::text::{abridged, plural};

/// The most items that a list names.
const LIST_LIMIT: usize = 5;

/// The first of `items`, and the number of the others.
pub(crate) fn listed(items: impl IntoIterator<Item: Display>) -> String {
    abridged(items, LIST_LIMIT)
}

/// Like [`listed`], with "and" before the last item.
pub(crate) fn enumerated(items: impl IntoIterator<Item: Display>) -> String {
    let items = Vec::from_iter(items);
    match items.split_last() {
        Some((last, others)) if (1..LIST_LIMIT).contains(&others.len()) => {
            format!("{} and {last}", listed(others))
        }
        _ => listed(items),
    }
}

/// `broker 1`, or `brokers 1 and 2`.
pub(crate) fn named(noun: &str, ids: &[i32]) -> String {
    format!("{noun}{} {}", plural(ids.len()), enumerated(ids))
}

/// `text` as the start of a sentence.
pub(crate) fn capitalized(text: &str) -> String {
    let mut letters = text.chars();
    let first = letters.next().map(|it| it.to_ascii_uppercase());
    first.into_iter().chain(letters).collect()
}

/// A size, in binary units.
pub(crate) fn size(bytes: i64) -> String {
    let mut value = bytes as f64;
    let mut units = ["B", "KiB", "MiB", "GiB"].into_iter();
    let unit = units.find(|_| {
        let fits = value < 1024.0;
        value /= if fits { 1.0 } else { 1024.0 };
        fits
    });
    let decimals = usize::from(bytes >= 1024);
    format!("{value:.decimals$} {}", unit.unwrap_or("TiB"))
}

/// A duration, rounded to a fitting unit.
pub(crate) fn roughly(seconds: f64) -> String {
    match seconds {
        ..120.0 => format!("{:.0} s", seconds.max(1.0)),
        ..7200.0 => format!("{:.0} minutes", seconds / 60.0),
        _ => format!("{:.0} hours", seconds / 3600.0),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn numbers_and_lists_are_short() {
        assert_eq!(
            [counted(1, "record"), counted(2, "record")],
            ["1 record", "2 records"]
        );
        assert_eq!(listed(1..=7), "1, 2, 3, 4, 5 and 2 more");
        assert_eq!(named("broker", &[1]), "broker 1");
        assert_eq!(named("broker", &[1, 2, 3]), "brokers 1, 2 and 3");
        assert_eq!(enumerated(1..=6), "1, 2, 3, 4, 5 and 1 more");
        assert_eq!([5, 1536, 3 << 40].map(size), ["5 B", "1.5 KiB", "3.0 TiB"]);
        assert_eq!(
            [0.2, 600.0, 36e3].map(roughly),
            ["1 s", "10 minutes", "10 hours"]
        );
    }
}

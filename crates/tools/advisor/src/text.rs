//! Names and lists in the text of a diagnosis.

use std::fmt::Display;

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

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn lists_are_short() {
        assert_eq!(listed(1..=7), "1, 2, 3, 4, 5 and 2 more");
        assert_eq!(named("broker", &[1]), "broker 1");
        assert_eq!(named("broker", &[1, 2, 3]), "brokers 1, 2 and 3");
        assert_eq!(enumerated(1..=6), "1, 2, 3, 4, 5 and 1 more");
    }
}

//! Suggestions for mistyped names.

/// The name among `known` that `typed` most likely stands for, if one is close enough.
pub fn closest<'a>(typed: &str, known: impl IntoIterator<Item = &'a str>) -> Option<&'a str> {
    let limit = (typed.len() / 4).max(1);
    let rated = known
        .into_iter()
        .map(|name| (strsim::damerau_levenshtein(typed, name), name));
    let close = rated.filter(|(distance, name)| {
        *distance <= limit || (typed.len() >= 4 && name.contains(typed))
    });
    close.min().map(|(_, name)| name)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_close_names_are_suggested() {
        let known = [
            "topics",
            "top",
            "consumer-groups",
            "console-consumer",
            "list",
        ];
        for (typed, expected) in [
            ("topic", Some("topics")),
            ("lsit", Some("list")),
            ("consumergroups", Some("consumer-groups")),
            ("console-cons", Some("console-consumer")),
            ("banana", None),
            ("", None),
        ] {
            assert_eq!(closest(typed, known), expected, "{typed}");
        }
    }
}

//! The rule that decides whether an unknown key is probably a mistyped known one.
//!
//! Servers, tools and the mirror share it. A caller first accepts the keys that it knows to belong to other programs.

/// Words that give a number its unit. A key with another unit than the known key's is a mistake.
const UNITS: &[&str] = &[
    "byte",
    "bytes",
    "day",
    "days",
    "gb",
    "hour",
    "hours",
    "kb",
    "mb",
    "millis",
    "milliseconds",
    "min",
    "mins",
    "minute",
    "minutes",
    "ms",
    "s",
    "sec",
    "second",
    "seconds",
    "secs",
    "size",
    "time",
];

/// Returns the key among `known` that `typed` was probably meant to be, or `None` if it resembles none.
///
/// Case, separators and invisible characters do not count. Apart from those, a near miss has one wrong letter, or two in a
/// long key. Or it has the known key's words in another order, with one word left out, with one word added after the first,
/// or with another unit.
#[must_use]
pub fn near_miss<'a>(typed: &str, known: impl IntoIterator<Item = &'a str>) -> Option<&'a str> {
    let typed = Spelling::of(typed);
    let rated = known
        .into_iter()
        .filter_map(|key| Some((typed.distance_to(&Spelling::of(key))?, key)));
    rated.min().map(|(_, key)| key)
}

/// A key in lower case and without separators.
struct Spelling {
    words: Vec<String>,
    letters: String,
}

impl Spelling {
    fn of(key: &str) -> Self {
        let words = key.split(|character: char| !character.is_alphanumeric());
        let words = Vec::from_iter(words.filter(|word| !word.is_empty()).map(str::to_lowercase));
        let letters = words.concat();
        Self { words, letters }
    }

    /// The number of wrong letters, if this spelling is a near miss of `known`.
    fn distance_to(&self, known: &Self) -> Option<usize> {
        let allowed = match known.letters.len() {
            ..4 => 0,
            4..12 => 1,
            _ => 2,
        };
        let distance = || strsim::osa_distance(&self.letters, &known.letters);
        if self.has_nearly_the_words_of(known) {
            return Some(distance());
        }
        // The length rules out most keys, and all very long input, before the costly comparison.
        (self.letters.len().abs_diff(known.letters.len()) <= allowed)
            .then(distance)
            .filter(|distance| *distance <= allowed)
    }

    fn has_nearly_the_words_of(&self, known: &Self) -> bool {
        if self.words.len() < 2 || self.words.len() > known.words.len() + 1 {
            return false;
        }
        let mut missing = Vec::from_iter(&known.words);
        let mut added = Vec::new();
        for word in &self.words {
            match missing.iter().position(|other| *other == word) {
                Some(index) => drop(missing.remove(index)),
                None => added.push(word),
            }
        }
        match (&added[..], &missing[..]) {
            ([], [] | [_]) => true,
            // Another first word is the prefix of a vendor or a plugin.
            ([word], []) => known.words.len() >= 2 && **word != self.words[0],
            ([word], [unit]) => UNITS.contains(&word.as_str()) && UNITS.contains(&unit.as_str()),
            _ => false,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const KNOWN: [&str; 7] = [
        "acks",
        "authorizer.class.name",
        "isolation.level",
        "log.retention.hours",
        "log.retention.ms",
        "min.insync.replicas",
        "super.users",
    ];

    #[test]
    fn slips_are_traced_to_their_key() {
        for (typed, meant) in [
            ("ack", "acks"),
            ("log.retention.hour", "log.retention.hours"),
            ("log.retnetion.huors", "log.retention.hours"),
            ("log.retention.days", "log.retention.ms"),
            ("retention.log.ms", "log.retention.ms"),
            ("log.retention.time.ms", "log.retention.ms"),
            ("authorizer.class", "authorizer.class.name"),
            ("ISOLATION_LEVEL", "isolation.level"),
            ("isolationLevel", "isolation.level"),
            ("min.in-sync.replicas", "min.insync.replicas"),
            ("super.users\u{a0}", "super.users"),
            ("super.user", "super.users"),
        ] {
            assert_eq!(near_miss(typed, KNOWN), Some(meant), "{typed}");
        }
    }

    #[test]
    fn other_keys_resemble_none() {
        for typed in [
            "",
            "log",
            "confluent.super.users",
            "log.retention.policy",
            "zookeeper.connect",
        ] {
            assert_eq!(near_miss(typed, KNOWN), None, "{typed}");
        }
    }
}

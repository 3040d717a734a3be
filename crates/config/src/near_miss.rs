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

/// Words that share this many first letters are forms of one word, such as `authorizer` and `authorization`.
const STEM_BYTES: usize = 4;

/// Returns the key among `known` that `typed` was probably meant to be, or `None` if it resembles none.
///
/// Case, separators and invisible characters do not count. Apart from those, a near miss has one wrong letter, or two in a
/// long key. Or it has the known key's words in another order, with one word left out, with one word added after the first,
/// with another form of one word, or with another unit.
#[must_use]
pub fn near_miss<'a>(typed: &str, known: impl IntoIterator<Item = &'a str>) -> Option<&'a str> {
    Dictionary::of(known).near_miss(typed)
}

/// Returns the key among `known` that a line of a properties file was probably meant to set, if a blank has cut that key in two
/// or a word precedes it. `key` and `value` are those that the line then has, as `export` and `log.dirs=/data`.
#[must_use]
pub fn key_before_blank<'a>(
    key: &str,
    value: &str,
    known: impl IntoIterator<Item = &'a str>,
) -> Option<&'a str> {
    let (rest, _) = value.split_once(['=', ':'])?;
    let meant = [rest, &format!("{key} {rest}")].map(|typed| Spelling::of(typed).letters);
    known
        .into_iter()
        .find(|name| name.contains('.') && meant.contains(&Spelling::of(name).letters))
}

/// Known keys, prepared for many calls of [`near_miss`].
pub(crate) struct Dictionary<'a>(Vec<(&'a str, Spelling)>);

impl<'a> Dictionary<'a> {
    pub(crate) fn of(known: impl IntoIterator<Item = &'a str>) -> Self {
        Self(
            known
                .into_iter()
                .map(|key| (key, Spelling::of(key)))
                .collect(),
        )
    }

    pub(crate) fn near_miss(&self, typed: &str) -> Option<&'a str> {
        let typed = Spelling::of(typed);
        let rated = self
            .0
            .iter()
            .filter_map(|(key, known)| Some((typed.distance_to(known)?, *key)));
        rated.min().map(|(_, key)| key)
    }
}

/// A key in lower case and without separators.
struct Spelling {
    words: Vec<String>,
    letters: String,
    /// One bit for each letter that occurs. A wrong letter changes at most two bits.
    alphabet: u64,
}

impl Spelling {
    fn of(key: &str) -> Self {
        let words = key.split(|character: char| !character.is_alphanumeric());
        let words = Vec::from_iter(words.filter(|word| !word.is_empty()).map(str::to_lowercase));
        let letters = words.concat();
        let alphabet = letters
            .chars()
            .fold(0, |bits, letter| bits | 1 << (u32::from(letter) % 64));
        Self {
            words,
            letters,
            alphabet,
        }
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
            let is_reordered = known.words.len() == self.words.len()
                && known.words.iter().all(|word| self.words.contains(word));
            return Some(if is_reordered { 0 } else { distance() });
        }
        // The length and the alphabet rule out most keys before the costly comparison.
        let other_letters = (self.alphabet ^ known.alphabet).count_ones() as usize;
        (self.letters.len().abs_diff(known.letters.len()) <= allowed
            && other_letters <= 2 * allowed)
            .then(distance)
            .filter(|distance| *distance <= allowed)
    }

    fn has_nearly_the_words_of(&self, known: &Self) -> bool {
        let mut foreign = self.words.iter().filter(|word| !known.words.contains(word));
        if self.words.len() < 2
            || self.words.len().abs_diff(known.words.len()) > 1
            || foreign.nth(1).is_some()
        {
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
            ([word], [other]) => {
                let stem = word.get(..STEM_BYTES);
                stem.is_some_and(|stem| other.starts_with(stem))
                    || UNITS.contains(&word.as_str()) && UNITS.contains(&other.as_str())
            }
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
            ("authorization.class.name", "authorizer.class.name"),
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

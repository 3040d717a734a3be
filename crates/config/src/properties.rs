//! The `.properties` format of Java.

use std::{collections::BTreeMap, fmt};

use ottla_security::sasl::Host;
use ottla_types::properties::{self, Syntax, is_invisible, latin_1};

use self::providers::Providers;
use crate::{error::ConfigError, terms::ConfigMap};

mod encoding;
pub(crate) mod providers;

/// Keys and values of a `.properties` file, in file order.
#[derive(Clone, Default, PartialEq, Eq)]
pub struct Properties {
    entries: Vec<Entry>,
    /// The position of each key in `entries`.
    positions: BTreeMap<String, usize>,
    /// The file as Java reads it, if it was read with [`Self::decode`].
    literal: Option<ConfigMap>,
    /// The original text of the values that came from providers.
    pub(crate) references: ConfigMap,
    /// Whether the file is neither UTF-8 nor UTF-16.
    pub(crate) is_latin_1: bool,
    /// The entries of the file that a later line has replaced.
    replaced: Vec<Entry>,
}

/// Leaves out the values, which may be passwords.
impl fmt::Debug for Properties {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Properties")
            .field("keys", &self.positions.keys())
            .finish_non_exhaustive()
    }
}

#[derive(Clone, PartialEq, Eq)]
struct Entry {
    key: String,
    value: String,
    line: usize,
}

impl Properties {
    /// Reads a file as Java does: ISO-8859-1, comments of `#` and `!`, continued lines, escapes.
    ///
    /// # Errors
    /// [`ConfigError::MalformedEscape`] for a `\u` without four hexadecimal digits, the only thing
    /// Java refuses.
    pub fn parse(bytes: &[u8]) -> Result<Self, ConfigError> {
        Self::of_text(&latin_1(bytes), Syntax::Java)
    }

    /// Like [`Self::parse`], for text that is decoded already.
    pub(crate) fn parse_text(text: &str) -> Result<Self, ConfigError> {
        Self::of_text(text, Syntax::Java)
    }

    /// Reads a file that a person has edited: UTF-8, or UTF-16 with a byte order mark, else
    /// ISO-8859-1. Invisible characters around keys count as blanks.
    ///
    /// # Errors
    /// [`ConfigError::Encoding`] for other encodings, and the errors of [`Self::parse`].
    pub fn decode(bytes: &[u8]) -> Result<Self, ConfigError> {
        let mut properties = Self::of_text(&encoding::decode(bytes)?, Syntax::Edited)?;
        if !encoding::is_utf_16(bytes) {
            // No node has run with a file that has no literal reading.
            properties.literal = Self::parse(bytes).ok().map(|literal| literal.to_map());
            properties.is_latin_1 = str::from_utf8(bytes).is_err();
        }
        Ok(properties)
    }

    /// Replaces references to `config.providers` with their values, which may read files, and trims all values.
    ///
    /// # Errors
    /// [`ConfigError::Provider`] if a provider or a reference is invalid.
    pub fn resolve(self, environment: &[(String, String)]) -> Result<Self, ConfigError> {
        self.resolve_on(environment, None)
    }

    /// Like [`Self::resolve`], and reads references to Kubernetes objects through `host`.
    ///
    /// # Errors
    /// [`ConfigError::Provider`] if a provider or a reference is invalid, or an object cannot be read.
    pub fn resolve_with(
        self,
        environment: &[(String, String)],
        host: &dyn Host,
    ) -> Result<Self, ConfigError> {
        self.resolve_on(environment, Some(host))
    }

    fn resolve_on(
        mut self,
        environment: &[(String, String)],
        host: Option<&dyn Host>,
    ) -> Result<Self, ConfigError> {
        let providers = Providers::new(&self.to_map(), environment, host)?;
        for Entry { key, value, .. } in &mut self.entries {
            if !self.references.contains_key(key)
                && let Some(resolved) = providers.resolve(key, value)?
            {
                self.references
                    .insert(key.clone(), std::mem::replace(value, resolved));
            }
            *value = value.trim_matches(is_invisible).to_owned();
        }
        Ok(self)
    }

    pub(crate) fn to_map(&self) -> ConfigMap {
        self.iter()
            .map(|(key, value)| (key.to_owned(), value.to_owned()))
            .collect()
    }

    /// Keys and values as Java reads them.
    pub(crate) fn to_literal_map(&self) -> ConfigMap {
        self.literal.clone().unwrap_or_else(|| self.to_map())
    }

    fn of_text(text: &str, syntax: Syntax) -> Result<Self, ConfigError> {
        let mut properties = Self::default();
        properties::parse(text, syntax, |key, value, line| {
            if let Some(earlier) = properties.entry(&key).cloned() {
                properties.replaced.push(earlier);
            }
            properties.put(key, value, line);
        })
        .map_err(|error| ConfigError::MalformedEscape { line: error.line })?;
        Ok(properties)
    }

    /// Properties made of pairs. If a key occurs more than once, its last value counts.
    pub fn from_pairs<K: Into<String>, V: Into<String>>(
        pairs: impl IntoIterator<Item = (K, V)>,
    ) -> Self {
        let mut properties = Self::default();
        for (key, value) in pairs {
            properties.put(key.into(), value.into(), 0);
        }
        properties
    }

    /// The value of a key.
    #[must_use]
    pub fn get(&self, key: &str) -> Option<&str> {
        self.entry(key).map(|entry| entry.value.as_str())
    }

    /// Gives a key a value; a new key goes to the end.
    pub fn set(&mut self, key: impl Into<String>, value: impl Into<String>) {
        self.put(key.into(), value.into(), 0);
    }

    /// Keys and values in file order.
    pub fn iter(&self) -> impl Iterator<Item = (&str, &str)> {
        self.entries
            .iter()
            .map(|entry| (entry.key.as_str(), entry.value.as_str()))
    }

    /// The line of the file on which an entry begins, counted from 1; `None` if the key is missing, or was
    /// set later.
    #[must_use]
    pub fn line_of(&self, key: &str) -> Option<usize> {
        self.entry(key)
            .map(|entry| entry.line)
            .filter(|line| *line > 0)
    }

    /// The key, the value and the line of each entry to which a later line of the file gives another value.
    pub fn contradicted(&self) -> impl Iterator<Item = (&str, &str, usize)> {
        let differs =
            |entry: &&Entry| self.get(&entry.key).map(str::trim) != Some(entry.value.trim());
        let entries = self.replaced.iter().filter(differs);
        entries.map(|entry| (entry.key.as_str(), entry.value.as_str(), entry.line))
    }

    /// The properties as the text of a file, escaped so that [`Properties::parse`] gives them back.
    #[must_use]
    pub fn to_text(&self) -> String {
        let mut text = String::new();
        for Entry { key, value, .. } in &self.entries {
            properties::write_entry(&mut text, key, value);
        }
        text
    }

    /// The properties as the bytes of a file. All of them are ASCII.
    #[must_use]
    pub fn to_bytes(&self) -> Vec<u8> {
        self.to_text().into_bytes()
    }

    fn entry(&self, key: &str) -> Option<&Entry> {
        self.entries.get(*self.positions.get(key)?)
    }

    fn put(&mut self, key: String, value: String, line: usize) {
        self.references.remove(&key);
        if let Some(literal) = &mut self.literal {
            literal.insert(key.clone(), value.clone());
        }
        let position = *self
            .positions
            .entry(key.clone())
            .or_insert(self.entries.len());
        let entry = Entry { key, value, line };
        match self.entries.get_mut(position) {
            Some(old) => *old = entry,
            None => self.entries.push(entry),
        }
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    fn parse(text: &str) -> Vec<(String, String)> {
        let properties = Properties::parse(text.as_bytes()).unwrap();
        properties
            .iter()
            .map(|(key, value)| (key.to_owned(), value.to_owned()))
            .collect()
    }

    #[test]
    fn lines_are_read_as_java_reads_them() {
        for (text, key, value) in [
            ("a=b", "a", "b"),
            (" a : b ", "a", "b "),
            ("a\tb=c", "a", "b=c"),
            ("a", "a", ""),
            ("a==b", "a", "=b"),
            ("a\\=b\\ c=d", "a=b c", "d"),
            ("a=b\\\n   c", "a", "bc"),
            ("a=b\\\\", "a", "b\\"),
            ("a=\\u00e9\\t\\q", "a", "\u{e9}\tq"),
            ("a=\\uD83D\\uDE00", "a", "\u{1F600}"),
            ("a=b\\\n#c", "a", "b#c"),
            ("a=b\\", "a", "b"),
            ("=b", "", "b"),
            ("\\", "", ""),
            ("\\\n#c\na=b", "a", "b"),
        ] {
            assert_eq!(
                parse(text),
                [(key.to_owned(), value.to_owned())],
                "{text:?}"
            );
        }
        assert_eq!(parse("# a=b\n!c\n\n  \\\n"), []);
    }

    #[test]
    fn edited_files_give_the_result_of_the_clean_one() {
        let text = "a=데이터\r\nb=2\r\n";
        let mut files = vec![
            "\u{a0}a\u{a0}=\u{3000}데이터 \n\u{feff}b\u{200b}=2\t\n\u{1a}".into(),
            [b"#\xe9\n", text.as_bytes()].concat(),
        ];
        let marked = format!("\u{feff}{text}");
        files.push(marked.encode_utf16().flat_map(u16::to_le_bytes).collect());
        files.push(marked.encode_utf16().flat_map(u16::to_be_bytes).collect());
        files.extend([marked.into_bytes(), text.into()]);
        for file in files {
            let read = Properties::decode(&file).unwrap().resolve(&[]).unwrap();
            assert!(read.iter().eq([("a", "데이터"), ("b", "2")]), "{file:?}");
        }
    }

    #[test]
    fn other_and_mixed_encodings_are_refused() {
        for file in [
            &b"\xff\xfe\0\0a\0\0\0"[..],
            b"\xff\xfea",
            b"a=1\nb\0=\0",
            b"a\0=\0b\0",
            b"\xff\xfea\0\n\0node.id=1\n",
            b"\xff\xfe#\0node.id=1\n",
            b"\xff\xfea\0=\0b\0node.id=1\n",
            b"\xff\xfea\0=\0\x70\xb3node.id=1\n",
            b"\xfe\xff\0a\0=\0bnode.id=\xc3\xa9",
        ] {
            assert_eq!(Properties::decode(file), Err(ConfigError::Encoding));
        }
    }

    #[test]
    fn bytes_are_latin_1() {
        let properties = Properties::parse(b"a=\xe9").unwrap();
        assert_eq!(properties.get("a"), Some("\u{e9}"));
    }

    #[test]
    fn the_last_of_a_key_counts_and_keeps_its_line() {
        let properties = Properties::parse(b"a=1\r\n#\r\nb=2\r\na=3\r\n").unwrap();
        assert_eq!(properties.get("a"), Some("3"));
        assert_eq!(
            (properties.line_of("a"), properties.line_of("b")),
            (Some(4), Some(3))
        );
    }

    #[test]
    fn a_short_escape_is_refused() {
        let error = Properties::parse(b"\na=\\u12").unwrap_err();
        assert_eq!(error, ConfigError::MalformedEscape { line: 2 });
        assert_eq!(error.to_string(), "Malformed \\uxxxx encoding.");
    }

    proptest! {
        #![proptest_config(ProptestConfig::with_cases(128))]

        #[test]
        fn what_is_written_is_read_back(pairs in proptest::collection::btree_map(".{1,8}", ".{0,8}", 0..6)) {
            let properties = Properties::from_pairs(pairs);
            let read = Properties::parse(&properties.to_bytes()).unwrap();
            prop_assert!(read.iter().eq(properties.iter()));
        }

        #[test]
        fn anything_is_read_without_panic(bytes in proptest::collection::vec(any::<u8>(), 0..64)) {
            drop(Properties::parse(&bytes));
        }
    }
}

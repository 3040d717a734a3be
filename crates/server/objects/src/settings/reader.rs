//! [`Reader`]: typed access to the settings, which notes those that nothing has read.

use std::{collections::BTreeMap, fmt, ops::RangeInclusive};

use ottla_types::text::Quoted;
use zeroize::Zeroizing;

use crate::{SettingsError, error::full_name};

/// A value that is never printed.
#[derive(Clone)]
#[cfg_attr(
    not(feature = "cloud"),
    expect(dead_code, reason = "only cloud stores have secrets")
)]
pub(crate) struct Secret(pub(crate) Zeroizing<String>);

impl Secret {
    pub(crate) fn new(text: &str) -> Self {
        Self(Zeroizing::new(text.to_owned()))
    }
}

impl fmt::Debug for Secret {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("[hidden]")
    }
}

pub(super) struct Reader<'a> {
    unread: BTreeMap<&'a str, &'a str>,
    warnings: Vec<String>,
}

impl<'a> Reader<'a> {
    /// Values are trimmed, as in Kafka. An empty value counts as not set.
    pub(super) fn new(properties: &'a BTreeMap<String, String>) -> Self {
        let pairs = properties
            .iter()
            .map(|(key, value)| (key.as_str(), value.trim()));
        Self {
            unread: pairs.filter(|(_, value)| !value.is_empty()).collect(),
            warnings: Vec::new(),
        }
    }

    pub(super) fn text(&mut self, key: &str) -> Option<&'a str> {
        self.unread.remove(key)
    }

    pub(super) fn required(&mut self, key: &str) -> Result<&'a str, SettingsError> {
        self.text(key)
            .ok_or_else(|| SettingsError::of(key, "must be set"))
    }

    pub(super) fn secret(&mut self, key: &str) -> Option<Secret> {
        self.text(key).map(Secret::new)
    }

    pub(super) fn list(&mut self, key: &str) -> Vec<&'a str> {
        let items = self.text(key).unwrap_or_default().split(',').map(str::trim);
        items.filter(|item| !item.is_empty()).collect()
    }

    pub(super) fn flag(&mut self, key: &str) -> Result<Option<bool>, SettingsError> {
        let parse = |text: &str| {
            let flag = text.to_ascii_lowercase().parse();
            flag.map_err(|_| invalid(key, text, "true or false"))
        };
        self.text(key).map(parse).transpose()
    }

    pub(super) fn number(
        &mut self,
        key: &str,
        range: RangeInclusive<u64>,
    ) -> Result<Option<u64>, SettingsError> {
        let parse = |text: &str| {
            let number = text.parse().ok().filter(|number| range.contains(number));
            let (min, max) = (range.start(), range.end());
            number.ok_or_else(|| invalid(key, text, format_args!("a number from {min} to {max}")))
        };
        self.text(key).map(parse).transpose()
    }

    pub(super) fn warn(&mut self, key: &str, reason: &str) {
        self.warnings
            .push(format!("{} has no effect: {reason}.", full_name(key)));
    }

    /// Warns of each unread setting whose key begins with `prefix`.
    pub(super) fn ignore(&mut self, prefix: &str, reason: &str) {
        let keys = self
            .unread
            .keys()
            .copied()
            .filter(|key| key.starts_with(prefix));
        for key in keys.collect::<Vec<_>>() {
            self.unread.remove(key);
            self.warn(key, reason);
        }
    }

    /// The warnings, including one for each unread setting.
    pub(super) fn finish(mut self) -> Vec<String> {
        self.ignore("", "it is not a setting of this kind of store");
        self.warnings
    }
}

/// The error for a value that is not secret.
pub(super) fn invalid(key: &str, value: &str, expected: impl fmt::Display) -> SettingsError {
    SettingsError::of(
        key,
        format_args!("must be {expected}, not {}", Quoted(value)),
    )
}

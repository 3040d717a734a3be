//! The settings that a restore or an undelete has replaced in order to turn a topic's retention off.
//!
//! Their former values are `key=value` words in the topic setting [`RESTORE_SOURCE`].

use std::collections::BTreeMap;

use crate::{extensions::Right, system_topics::RESTORE_SOURCE};

/// The settings that turn retention off.
pub const UNLIMITED: [(&str, &str); 2] = [("retention.ms", "-1"), ("retention.bytes", "-1")];
/// The settings with which a restored topic uploads its segments at once.
pub const UPLOAD_AT_ONCE: [(&str, &str); 2] = [
    ("remote.log.copy.disable", "false"),
    ("remote.copy.lag.ms", "0"),
];

/// The values that a topic with the settings `own` gets when its retention is enabled. A value of `None` stands for the
/// brokers' default. The result is `None` unless the topic has a valid [`RESTORE_SOURCE`] of a known version.
#[must_use]
pub fn deferred(own: &BTreeMap<String, String>) -> Option<BTreeMap<&str, Option<&str>>> {
    let mut words = own.get(RESTORE_SOURCE)?.split(' ');
    words
        .next()
        .filter(|it| ["version=1", "version=2"].contains(it))?;
    let mut settings = BTreeMap::new();
    for word in words {
        let (key, value) = word.split_once('=')?;
        // No restore defers an internal setting, and the caller would set it with its own rights.
        if Right::of_topic_setting(key).is_some() {
            return None;
        }
        // Only the words that are settings have a dot in their key.
        if key.contains('.') && !is_changed(own, key) {
            settings.insert(key, (!value.is_empty()).then_some(value));
        }
    }
    Some(settings)
}

/// Whether somebody has replaced the value that a restore or an undelete gave to `key`.
#[must_use]
pub fn is_changed(own: &BTreeMap<String, String>, key: &str) -> bool {
    let held = UNLIMITED
        .iter()
        .chain(&UPLOAD_AT_ONCE)
        .find(|it| it.0 == key);
    held.is_some_and(|(_, held)| own.get(key).is_none_or(|it| it.trim() != *held))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_unchanged_ordinary_settings_are_deferred() {
        let own = |source| {
            let pairs = [
                ("retention.ms", "9"),
                ("retention.bytes", "-1"),
                (RESTORE_SOURCE, source),
            ];
            BTreeMap::from(pairs.map(|(key, value)| (key.to_owned(), value.to_owned())))
        };
        let held = own("version=2 upload=1 retention.ms=5 retention.bytes=");
        assert_eq!(deferred(&held), Some([("retention.bytes", None)].into()));
        for source in [
            "version=3 retention.bytes=1",
            "version=1 ottla.restore.in.progress=true",
            "version=1 x",
        ] {
            assert_eq!(deferred(&own(source)), None, "{source}");
        }
    }
}

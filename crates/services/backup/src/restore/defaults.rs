//! The defaults of topics as the brokers have them. A separate controller does not know those in the brokers' files.

use std::collections::BTreeSet;

use ottla_client::{Admin, ConfigResource, ErrorCode};

use super::{brokers::ask_all, origin::Map};
use crate::{Context, Error};

/// The topic settings whose defaults a restore uses, each with its broker setting.
const KEYS: [(&str, &str); 12] = [
    ("cleanup.policy", "log.cleanup.policy"),
    ("delete.retention.ms", "log.cleaner.delete.retention.ms"),
    ("local.retention.bytes", "log.local.retention.bytes"),
    ("local.retention.ms", "log.local.retention.ms"),
    ("max.compaction.lag.ms", "log.cleaner.max.compaction.lag.ms"),
    ("max.message.bytes", "message.max.bytes"),
    ("message.timestamp.type", "log.message.timestamp.type"),
    ("min.compaction.lag.ms", "log.cleaner.min.compaction.lag.ms"),
    ("remote.copy.lag.ms", "log.remote.copy.lag.ms"),
    ("retention.bytes", "log.retention.bytes"),
    ("retention.ms", "log.retention.ms"),
    ("segment.bytes", "log.segment.bytes"),
];
/// The broker settings for `retention.ms` by precedence, each with its unit in ms.
const RETENTION: [(&str, i64); 3] = [
    ("log.retention.ms", 1),
    ("log.retention.minutes", 60_000),
    ("log.retention.hours", 3_600_000),
];

/// The settings of each active broker; none if the user may not read them.
pub(super) async fn of_brokers(admin: &Admin) -> Result<Vec<Map>, Error> {
    let described = ask_all(admin, async |ids| {
        let brokers = Vec::from_iter(ids.iter().copied().map(ConfigResource::broker));
        admin.describe_configs(&brokers).await
    });
    let described = match Box::pin(described).await {
        Err(error) if error.code() == Some(ErrorCode::CLUSTER_AUTHORIZATION_FAILED) => Vec::new(),
        result => result.context_at(admin, "read the settings of the brokers")?,
    };
    let settings = described.into_iter().map(|(_, entries)| {
        Map::from_iter(
            entries
                .into_iter()
                .filter_map(|it| Some((it.name, it.value?))),
        )
    });
    Ok(settings.collect())
}

/// Puts the values of `brokers` into the controller's `defaults`. A value on which they do not agree is removed, so that a
/// restored topic gets one of its own.
pub(super) fn correct(defaults: &mut Map, brokers: &[Map]) {
    for (key, broker_key) in KEYS {
        let mut values = BTreeSet::from_iter(brokers.iter().map(|broker| match key {
            "retention.ms" => retention_ms(broker),
            _ => broker.get(broker_key).cloned(),
        }));
        match values.pop_first().flatten().filter(|_| values.is_empty()) {
            Some(value) => defaults.insert(key.to_owned(), value),
            None => defaults.remove(key),
        };
    }
}

fn retention_ms(broker: &Map) -> Option<String> {
    let (text, unit) = RETENTION
        .iter()
        .find_map(|(key, unit)| Some((broker.get(*key)?, *unit)))?;
    let number: i64 = text.trim().parse().ok()?;
    Some(number.saturating_mul(unit).max(-1).to_string())
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{state::Settings, testing::map};

    #[test]
    fn a_default_is_known_only_if_all_brokers_have_it() {
        let of = |brokers: &[&Map]| {
            let mut defaults = map(&[("retention.ms", "604800000")]);
            correct(
                &mut defaults,
                &Vec::from_iter(brokers.iter().copied().cloned()),
            );
            defaults.remove("retention.ms")
        };
        let hour = map(&[("log.retention.hours", "1")]);
        let minutes = map(&[
            ("log.retention.hours", "168"),
            ("log.retention.minutes", "60"),
        ]);
        let unlimited = map(&[("log.retention.hours", "-1")]);
        assert_eq!(of(&[&hour, &minutes]).unwrap(), "3600000");
        assert_eq!(of(&[&unlimited]).unwrap(), "-1");
        assert_eq!((of(&[&hour, &unlimited]), of(&[])), (None, None));
    }

    #[test]
    fn every_inherited_setting_has_its_broker_setting() {
        for key in Settings::INHERITED {
            assert!(KEYS.iter().any(|it| it.0 == key), "{key}");
        }
    }
}

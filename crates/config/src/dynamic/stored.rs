//! Resolution of dynamic configuration that is already in the metadata log.
//!
//! Another controller may have accepted a value that this version refuses. Only that key is skipped. If it governs
//! deletion, the affected topics delete nothing, because its default may keep less than the operator intended.

use std::fmt;

use super::validate::group_bound;
use crate::{
    error::ConfigError,
    mistakes::{dynamic_mistake, is_closed_limit, without_invisible},
    node::{
        broker::BrokerConfig, protection::check_dynamic, threads::check_thread_limit,
        values::number,
    },
    schema::table::{base_name, find, listener_in},
    terms::{ConfigMap, Scope},
    topic::{CleanupPolicy, Resolved, TopicConfig, deletion_key, inherited},
};

/// A stored key whose value is not applied.
#[derive(Debug, Clone, PartialEq)]
#[non_exhaustive]
pub struct SkippedKey {
    /// The key.
    pub key: String,
    /// The reason.
    pub error: ConfigError,
}

impl SkippedKey {
    /// Whether retention and compaction are suspended for the topics that depend on this key.
    #[must_use]
    pub fn suspends_deletion(&self) -> bool {
        deletion_key(&self.key).is_some()
    }
}

impl fmt::Display for SkippedKey {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} ({})", self.key, self.error)
    }
}

/// The keys of `stored` that are unknown or have an invalid value. Brokers may have unknown keys, for plugins.
#[must_use]
pub fn invalid_keys(scope: Scope, stored: &ConfigMap) -> Vec<SkippedKey> {
    let check = |(name, text): (&String, &String)| {
        let error = match scope {
            // The limit would also lock out the operator who could remove it.
            Scope::Broker if is_closed_limit(name, text) => {
                dynamic_mistake(scope, name, text)?.into()
            }
            Scope::Broker => find(scope, base_name(name))?.parse(text).err()?,
            _ => match find(scope, name) {
                Some(key) => key.parse(text).err()?,
                None => ConfigError::UnknownKey {
                    scope,
                    key: name.clone(),
                },
            },
        };
        Some(SkippedKey {
            key: name.clone(),
            error,
        })
    };
    stored.iter().filter_map(check).collect()
}

fn without(stored: &ConfigMap, skipped: &[SkippedKey]) -> ConfigMap {
    let mut valid = stored.clone();
    for skipped in skipped {
        valid.remove(&skipped.key);
    }
    valid
}

impl TopicConfig {
    /// Like [`Self::resolve`], but skips invalid keys and returns them.
    ///
    /// Retention and compaction are off if one of their keys is skipped, here or in the broker configuration that
    /// the topic inherits it from.
    #[must_use]
    pub fn resolve_lenient(node: &BrokerConfig, stored: &ConfigMap) -> (Self, Vec<SkippedKey>) {
        let skipped = invalid_keys(Scope::Topic, stored);
        let mut config = Self::of(&Resolved::with(|key| {
            let own = stored.get(key.name).and_then(|text| key.parse(text).ok());
            own.unwrap_or_else(|| inherited(node, key))
        }));
        for setting in &skipped {
            config.schema_validation.skip(&setting.key);
        }
        let mut unknown = node.layers().unknown_defaults.iter();
        if skipped.iter().any(SkippedKey::suspends_deletion)
            || unknown.any(|key| !stored.contains_key(*key))
        {
            config.cleanup = CleanupPolicy {
                delete: false,
                compact: false,
            };
            (config.retention_ms, config.retention_bytes) = (-1, -1);
            (config.local_retention_ms, config.local_retention_bytes) = (-2, -2);
        }
        (config, skipped)
    }
}

impl BrokerConfig {
    /// Like [`Self::with_dynamic`], but skips the keys that are invalid or contradict others, and returns them.
    #[must_use]
    pub fn with_dynamic_lenient(
        &self,
        shared: &ConfigMap,
        own: &ConfigMap,
    ) -> (Self, Vec<SkippedKey>) {
        let stored = [shared, own];
        let mut skipped = stored.map(|layer| invalid_keys(Scope::Broker, layer));
        let valid = [without(shared, &skipped[0]), without(own, &skipped[1])];
        let config = self
            .with_applicable(&valid[0], &valid[1])
            .unwrap_or_else(|_| self.with_consistent(valid, &mut skipped));
        let [of_all, of_this] = &skipped;
        let not_overridden = of_all.iter().filter(|it| !own.contains_key(&it.key));
        let unknown = not_overridden
            .chain(of_this)
            .filter_map(|skipped| deletion_key(&skipped.key));
        (
            config.with_stored(shared, own, unknown.collect()),
            skipped.concat(),
        )
    }

    /// Like [`Self::with_dynamic`], but also fails if a static listener would change.
    fn with_applicable(&self, shared: &ConfigMap, own: &ConfigMap) -> Result<Self, ConfigError> {
        let config = self.with_dynamic(shared, own)?;
        self.listeners.check_fixed(&config.listeners)?;
        Ok(config)
    }

    /// Adds the keys of both layers one at a time, and reports those that break a rule.
    fn with_consistent(
        &self,
        mut pending: [ConfigMap; 2],
        skipped: &mut [Vec<SkippedKey>; 2],
    ) -> Self {
        let mut accepted = [ConfigMap::new(), ConfigMap::new()];
        // The static configuration was validated when `self` was created.
        let mut config = self
            .with_dynamic(&accepted[0], &accepted[1])
            .unwrap_or_else(|_| self.clone());
        // A key may be valid only together with a later one, so refused keys get a second round.
        for is_last_round in [false, true] {
            for (layer, pending) in pending.iter_mut().enumerate() {
                pending.retain(|key, value| {
                    if find(Scope::Broker, key).is_none() {
                        return false;
                    }
                    accepted[layer].insert(key.clone(), value.clone());
                    match self.with_applicable(&accepted[0], &accepted[1]) {
                        Ok(next) => config = next,
                        Err(error) => {
                            accepted[layer].remove(key);
                            skipped[layer].extend(is_last_round.then(|| SkippedKey {
                                key: key.clone(),
                                error,
                            }));
                        }
                    }
                    !accepted[layer].contains_key(key)
                });
            }
        }
        config
    }
}

/// The overrides of a group that are in effect, and the skipped keys. Numbers are clamped to the node's bounds, as
/// in Apache Kafka, because the bounds may have changed since they were stored.
#[must_use]
pub fn resolve_group_lenient(
    node: &BrokerConfig,
    stored: &ConfigMap,
) -> (ConfigMap, Vec<SkippedKey>) {
    let skipped = invalid_keys(Scope::Group, stored);
    let mut valid = without(stored, &skipped);
    for (name, text) in &mut valid {
        let value = find(Scope::Group, name).and_then(|key| number(&key.parse(text).ok()?));
        if let Some(value) = value {
            let bound = |side| group_bound(node, name, side).map(|(_, bound)| bound);
            let value = bound("min").map_or(value, |min| value.max(min));
            *text = bound("max").map_or(value, |max| value.min(max)).to_string();
        }
    }
    (valid, skipped)
}

/// The entries of `next` that a change from `current` must validate. Invalid entries that it does not touch are
/// left out, so that they neither block other changes nor have to be repaired all at once. So are those that this
/// version would not have stored, such as a custom principal builder or a misspelt key.
#[must_use]
pub fn entries_to_validate(
    node: &BrokerConfig,
    scope: Scope,
    current: &ConfigMap,
    next: &ConfigMap,
) -> ConfigMap {
    let mut skipped = match scope {
        Scope::Broker => node.with_dynamic_lenient(&node.layers().shared, current).1,
        _ => invalid_keys(scope, current),
    };
    skipped.retain(|it| current.get(&it.key) == next.get(&it.key));
    let mut entries = without(next, &skipped);
    entries.retain(|key, text| {
        if current.get(key) != Some(&*text) {
            return true;
        }
        *text = without_invisible(text);
        // No condition on several keys involves the key of a listener.
        dynamic_mistake(scope, key, text).is_none() && listener_in(key).is_none()
    });
    if scope == Scope::Broker {
        entries.retain(|key, text| {
            current.get(key) != next.get(key)
                || check_dynamic(&[(key.clone(), text.clone())].into()).is_ok()
                    && check_thread_limit(key, text).is_ok()
        });
    }
    entries
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{
        Sources, describe_broker_defaults, describe_group, topic::DELETION_KEYS,
        validate_dynamic_broker, validate_topic,
    };

    fn map(text: &str) -> ConfigMap {
        text.split_terminator(';')
            .map(|pair| crate::parse_override(pair).unwrap())
            .collect()
    }

    fn node() -> BrokerConfig {
        Sources::default().load().unwrap().config
    }

    fn names(skipped: &[SkippedKey]) -> Vec<&str> {
        skipped.iter().map(|it| &*it.key).collect()
    }

    fn deletes(node: &BrokerConfig, topic: &str) -> bool {
        let cleanup = TopicConfig::resolve_lenient(node, &map(topic)).0.cleanup;
        cleanup.delete || cleanup.compact
    }

    #[test]
    fn only_the_invalid_key_of_a_topic_is_skipped() {
        let stored = map("segment.bytes=100;retention.ms=5;min.insync.replicas=2");
        let (topic, skipped) = TopicConfig::resolve_lenient(&node(), &stored);
        assert_eq!(names(&skipped), ["segment.bytes"]);
        assert_eq!((topic.retention_ms, topic.min_insync_replicas), (5, 2));
        assert!(topic.cleanup.delete);
    }

    #[test]
    fn an_invalid_deletion_key_deletes_nothing() {
        for name in DELETION_KEYS {
            assert!(!deletes(
                &node(),
                &format!("cleanup.policy=compact,delete;{name}=x")
            ));
            let key = find(Scope::Topic, name).unwrap();
            let (synonym, default) = (key.synonyms[0], key.default_value());
            let (bad, good) = (
                map(&format!("{synonym}=x")),
                map(&format!("{synonym}={default}")),
            );
            let broker = node().with_dynamic_lenient(&good, &bad).0;
            assert!(!deletes(&broker, ""), "{synonym}");
            assert!(deletes(&broker, &format!("{name}={default}")));
            assert!(deletes(&broker.with_dynamic_lenient(&bad, &good).0, ""));
        }
    }

    #[test]
    fn a_broker_skips_invalid_and_contradicting_keys() {
        let shared = map(
            "log.roll.ms=0;max.connections=x;max.connections.per.ip=0;max.connections.per.ip.overrides=a:1",
        );
        let (broker, skipped) = node().with_dynamic_lenient(&shared, &map(""));
        assert_eq!(names(&skipped), ["max.connections", "log.roll.ms"]);
        assert_eq!(broker.network.max_connections_per_ip, 0);
        assert_eq!(describe_broker_defaults(&broker, None).len(), 4);
        assert_eq!(
            validate_dynamic_broker(&broker, true, &map("log.retention.ms=9")),
            Ok(())
        );
    }

    #[test]
    fn a_group_inherits_invalid_values_and_is_clamped() {
        let key = "consumer.session.timeout.ms";
        for (stored, expected) in [("x", "45000"), ("999999", "60000"), ("50000", "50000")] {
            let described = describe_group(&node(), &map(&format!("{key}={stored}")), Some(&[key]));
            assert_eq!(described[0].value.as_deref(), Some(expected));
        }
    }

    #[test]
    fn stored_settings_of_listeners_do_not_block_a_new_key_store() {
        let stored = "listener.name.a.principal.builder.class=a.old;listeners=A://:1";
        let change = |next: &str| {
            let entries = entries_to_validate(&node(), Scope::Broker, &map(stored), &map(next));
            validate_dynamic_broker(&node(), true, &entries)
        };
        assert_eq!(
            change(&format!(
                "{stored};listener.name.a.ssl.keystore.location=/new"
            )),
            Ok(())
        );
        assert!(change(&stored.replace("old", "new")).is_err());
    }

    #[test]
    fn untouched_invalid_keys_do_not_block_a_change() {
        let current = map("segment.ms=x;flush.ms=x;message.format.version=2.8");
        let next = map("segment.ms=x;flush.ms=y;message.format.version=2.8");
        assert_eq!(
            entries_to_validate(&node(), Scope::Topic, &current, &next),
            map("flush.ms=y")
        );
    }

    #[test]
    fn unusual_values_that_kafka_accepts_are_valid() {
        for list in ["0:1,", ",", "0:1,,1:2", "*,", "99999999999:1"] {
            let stored = map(&format!("leader.replication.throttled.replicas={list}"));
            assert_eq!(validate_topic(&node(), &stored), Ok(()));
        }
        let stored = map("retention.ms=\u{1}\u{ff14}\u{662}\0;min.cleanable.dirty.ratio=0x1.8p-2d");
        let topic = TopicConfig::resolve(&node(), &stored).unwrap();
        assert_eq!(
            (topic.retention_ms, topic.min_cleanable_dirty_ratio),
            (42, 0.375)
        );
    }
}

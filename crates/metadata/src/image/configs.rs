//! Dynamic configurations.

use std::{collections::BTreeMap, fmt, sync::Arc};

use ottla_protocol::metadata::{ConfigRecord, MetadataRecord};
use ottla_types::{BrokerId, extensions::subscriptions::DRAINED, shared_map::SharedMap};

use crate::VersionedRecord;

/// Kind of a resource with a configuration, as Kafka's number. Unknown numbers are allowed.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct ConfigKind(pub i8);

impl ConfigKind {
    /// A topic.
    pub const TOPIC: Self = Self(2);
    /// A broker by its id, or all brokers under the empty name.
    pub const BROKER: Self = Self(4);
    /// The log levels of a broker. Never in the metadata log.
    pub const BROKER_LOGGER: Self = Self(8);
    /// A client metrics subscription.
    pub const CLIENT_METRICS: Self = Self(16);
    /// A group.
    pub const GROUP: Self = Self(32);
}

impl fmt::Display for ConfigKind {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match *self {
            Self::TOPIC => "TOPIC",
            Self::BROKER => "BROKER",
            Self::BROKER_LOGGER => "BROKER_LOGGER",
            Self::CLIENT_METRICS => "CLIENT_METRICS",
            Self::GROUP => "GROUP",
            _ => "UNKNOWN",
        })
    }
}

/// A resource with a configuration.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct ConfigResource {
    /// Its kind.
    pub kind: ConfigKind,
    /// Its name; empty means the cluster-wide default of brokers.
    pub name: String,
}

impl ConfigResource {
    /// The topic `name`.
    pub fn topic(name: impl Into<String>) -> Self {
        Self {
            kind: ConfigKind::TOPIC,
            name: name.into(),
        }
    }

    /// One broker.
    #[must_use]
    pub fn broker(id: BrokerId) -> Self {
        Self {
            kind: ConfigKind::BROKER,
            name: id.to_string(),
        }
    }

    /// The client metrics subscription with which `ottla drain` closes a broker to new replicas.
    pub(crate) fn drain_mark(id: BrokerId) -> Self {
        Self {
            kind: ConfigKind::CLIENT_METRICS,
            name: format!("{DRAINED}{id}"),
        }
    }

    /// The cluster-wide default of brokers.
    #[must_use]
    pub fn broker_default() -> Self {
        Self {
            kind: ConfigKind::BROKER,
            name: String::new(),
        }
    }
}

/// The configuration of one resource, by key.
pub type ConfigMap = BTreeMap<String, String>;

/// All dynamic configurations. A resource without keys is not in it.
#[derive(Clone, Default, PartialEq, Eq)]
pub struct Configs {
    kinds: BTreeMap<ConfigKind, SharedMap<Arc<str>, Arc<ConfigMap>>>,
}

/// Leaves out the values of brokers, which may be passwords.
impl fmt::Debug for Configs {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let mut resources = f.debug_map();
        for (kind, name, map) in self.iter() {
            resources.key(&format_args!("{kind} {name:?}"));
            match kind {
                ConfigKind::BROKER => resources.value(&map.keys()),
                _ => resources.value(map),
            };
        }
        resources.finish()
    }
}

impl Configs {
    /// The configuration of a resource, if it has any.
    #[must_use]
    pub fn of(&self, kind: ConfigKind, name: &str) -> Option<&Arc<ConfigMap>> {
        self.kinds.get(&kind)?.get(name)
    }

    /// The overrides of a topic.
    #[must_use]
    pub fn topic(&self, name: &str) -> Option<&Arc<ConfigMap>> {
        self.of(ConfigKind::TOPIC, name)
    }

    /// The configuration of a group.
    #[must_use]
    pub fn group(&self, name: &str) -> Option<&Arc<ConfigMap>> {
        self.of(ConfigKind::GROUP, name)
    }

    /// The dynamic configuration of one broker.
    #[must_use]
    pub fn broker(&self, id: BrokerId) -> Option<&Arc<ConfigMap>> {
        self.of(ConfigKind::BROKER, &id.to_string())
    }

    /// The dynamic cluster-wide default of brokers.
    #[must_use]
    pub fn broker_default(&self) -> Option<&Arc<ConfigMap>> {
        self.of(ConfigKind::BROKER, "")
    }

    /// Whether `ottla drain` has closed a broker to new replicas.
    #[doc(hidden)]
    #[must_use]
    pub fn is_drained(&self, id: BrokerId) -> bool {
        let mark = ConfigResource::drain_mark(id);
        self.of(mark.kind, &mark.name).is_some()
    }

    /// One value.
    #[must_use]
    pub fn value(&self, kind: ConfigKind, name: &str, key: &str) -> Option<&str> {
        self.of(kind, name)?.get(key).map(String::as_str)
    }

    /// Every resource of a kind that has a configuration, by name.
    pub fn resources(
        &self,
        kind: ConfigKind,
    ) -> impl Iterator<Item = (&Arc<str>, &Arc<ConfigMap>)> {
        self.kinds.get(&kind).into_iter().flat_map(SharedMap::iter)
    }

    /// Every resource that has a configuration, by kind and name.
    pub fn iter(&self) -> impl Iterator<Item = (ConfigKind, &Arc<str>, &Arc<ConfigMap>)> {
        self.kinds
            .iter()
            .flat_map(|(kind, names)| names.iter().map(move |(name, map)| (*kind, name, map)))
    }

    /// The resources of a kind that may be missing or different in `other`. It does not visit the shared ones.
    pub(crate) fn unshared(
        &self,
        kind: ConfigKind,
        other: &Self,
    ) -> Vec<(Arc<str>, Arc<ConfigMap>)> {
        let none = SharedMap::default();
        let [own, others] = [self, other].map(|it| it.kinds.get(&kind).unwrap_or(&none));
        own.unshared(others).cloned().collect()
    }

    /// The resources whose configuration is missing or different in `other`, by kind and name.
    pub(super) fn differing_from(&self, other: &Self) -> Vec<ConfigResource> {
        let (none, mut resources) = (SharedMap::default(), Vec::new());
        for (&kind, names) in &self.kinds {
            let others = other.kinds.get(&kind).unwrap_or(&none);
            let differing = names
                .unshared(others)
                .filter(|(name, map)| others.get(name) != Some(map));
            resources.extend(differing.map(|(name, _)| ConfigResource {
                kind,
                name: name.to_string(),
            }));
        }
        resources
    }

    pub(super) fn apply(&mut self, record: &ConfigRecord<'_>) {
        let kind = ConfigKind(record.resource_type);
        match record.value.as_deref() {
            Some(value) => self.set(kind, &record.resource_name, &record.name, value),
            None => self.delete(kind, &record.resource_name, &record.name),
        }
    }

    pub(super) fn remove_topic(&mut self, name: &str) {
        if let Some(names) = self.kinds.get_mut(&ConfigKind::TOPIC) {
            names.remove(name);
            if names.is_empty() {
                self.kinds.remove(&ConfigKind::TOPIC);
            }
        }
    }

    pub(super) fn write_snapshot(&self, out: &mut Vec<VersionedRecord>) {
        for (kind, resource, map) in self.iter() {
            let records = map
                .iter()
                .map(|(key, value)| config_record(kind, resource, key, Some(value)));
            out.extend(records);
        }
    }

    fn set(&mut self, kind: ConfigKind, resource: &str, key: &str, value: &str) {
        let names = self.kinds.entry(kind).or_default();
        let (key, value) = (key.to_owned(), value.to_owned());
        match names.get_mut(resource) {
            Some(map) => _ = Arc::make_mut(map).insert(key, value),
            None => names.insert(resource.into(), Arc::new([(key, value)].into())),
        }
    }

    fn delete(&mut self, kind: ConfigKind, resource: &str, key: &str) {
        let Some(names) = self.kinds.get_mut(&kind) else {
            return;
        };
        let Some(map) = names.get_mut(resource) else {
            return;
        };
        Arc::make_mut(map).remove(key);
        if map.is_empty() {
            names.remove(resource);
        }
        if names.is_empty() {
            self.kinds.remove(&kind);
        }
    }
}

/// The record that sets a key, or deletes it when there is no value.
pub(crate) fn config_record(
    kind: ConfigKind,
    resource: &str,
    key: &str,
    value: Option<&str>,
) -> VersionedRecord {
    let record = ConfigRecord {
        resource_type: kind.0,
        resource_name: resource.to_owned().into(),
        name: key.to_owned().into(),
        value: value.map(|text| text.to_owned().into()),
        ..ConfigRecord::default()
    };
    VersionedRecord::new(MetadataRecord::ConfigRecord(record), 0)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::commands::{AlterConfigs, ConfigChange, ConfigOperation};

    #[test]
    fn debug_output_has_no_password_of_a_broker() {
        let (key, value) = ("listener.name.a.ssl.key.password", "hunter2");
        let mut configs = Configs::default();
        configs.set(ConfigKind::BROKER, "1", key, value);
        let change = ConfigChange {
            name: key.to_owned(),
            operation: ConfigOperation::Set,
            value: Some(value.to_owned()),
        };
        let entries = vec![(key.to_owned(), Some(value.to_owned()))];
        let replacement = AlterConfigs {
            resources: vec![(ConfigResource::broker(BrokerId(1)), entries)],
            refused: Vec::new(),
            validate_only: false,
        };
        for text in [
            format!("{configs:?}"),
            format!("{change:?}"),
            format!("{replacement:?}"),
        ] {
            assert!(text.contains(key) && !text.contains(value), "{text}");
        }
    }
}

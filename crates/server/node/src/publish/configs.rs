//! Applies changes of dynamic broker, topic and group configuration, and logs the keys that are not applied.

use std::{collections::BTreeMap, sync::Arc};

use ottla_config::{
    ConfigMap, Scope, SkippedKey, invalid_keys, no_dynamic_effect, resolve_group_lenient,
};
use ottla_metadata::{
    Image,
    state::{ConfigKind, ConfigResource},
};
use ottla_types::extensions::subscriptions;

use crate::{
    context::stored_config,
    coordinators::groups::{GroupEvent, own_settings},
    node::Node,
    partitions::{Output, Partition},
    shares::SharePartitionSettings,
    support::Summary,
};

/// The subscriptions that record a balance or drain, and the state of the automatic mode. They collect no metrics.
const BALANCE_SUBSCRIPTIONS: [&str; 2] = [subscriptions::BALANCE, subscriptions::AUTOMATIC_BALANCE];

impl Node {
    /// Whether `resource` is the dynamic configuration of this broker or of all brokers.
    fn is_own_config(&self, resource: &ConfigResource) -> bool {
        resource.kind == ConfigKind::BROKER
            && (resource.name.is_empty() || resource.name.parse() == Ok(self.node_id().0))
    }

    /// The cluster-wide and the per-broker dynamic configuration of this node.
    fn broker_layers<'a>(&self, image: &'a Image) -> [&'a ConfigMap; 2] {
        ["", &self.node_id().to_string()].map(|name| stored_config(image, ConfigKind::BROKER, name))
    }

    /// Replaces the node's configuration if its dynamic part has changed.
    pub(super) fn apply_broker_config(&self, image: &Image, changed: &[ConfigResource]) {
        if changed.iter().any(|it| self.is_own_config(it)) {
            let [shared, own] = self.broker_layers(image);
            self.set_config(self.static_config().with_dynamic_lenient(shared, own).0);
        }
    }

    /// Reconfigures the partitions and groups that depend on the changed resources.
    pub(super) fn apply_configs(
        &self,
        old: &Image,
        image: &Image,
        changed: &[ConfigResource],
        out: &mut Vec<Output>,
    ) {
        self.log_config_changes(old, image, changed);
        for group in names(changed, ConfigKind::GROUP) {
            self.apply_group_config(image, group, out);
        }
        if changed.iter().any(|it| self.is_own_config(it)) {
            // The number of fetchers may have changed.
            self.partitions().fetcher_routes().wake_all_fetchers(out);
            // Groups inherit the keys that they do not override.
            for (group, _) in image.configs().resources(ConfigKind::GROUP) {
                self.apply_group_config(image, group, out);
            }
        }
        self.for_reconfigured_topics(image, changed, |partitions| {
            self.partitions().reconfigure_topic(image, partitions, out);
        });
    }

    /// Calls `apply` with the hosted partitions of each topic that depends on the changed resources.
    pub(super) fn for_reconfigured_topics(
        &self,
        image: &Image,
        changed: &[ConfigResource],
        mut apply: impl FnMut(&[&Arc<Partition>]),
    ) {
        let hosted = self.partitions().map();
        if changed.iter().any(|it| self.is_own_config(it)) {
            for partitions in hosted.topics() {
                apply(&partitions);
            }
            return;
        }
        let topics = names(changed, ConfigKind::TOPIC);
        for topic in topics.filter_map(|name| image.topics().by_name(name)) {
            let indexes = topic.partitions.indexes();
            let partitions: Vec<_> = indexes
                .filter_map(|index| hosted.by_id(topic.id, index.0))
                .collect();
            apply(&partitions);
        }
    }

    fn apply_group_config(&self, image: &Image, group: &str, out: &mut Vec<Output>) {
        let overrides = image.configs().group(group);
        let settings = overrides.map(|overrides| own_settings(&self.config(), overrides));
        let group: Arc<str> = group.into();
        let of_shares = SharePartitionSettings::new(&self.config(), overrides.map(|map| &**map));
        self.share_partitions()
            .settings_changed(&group, &of_shares, out);
        let coordinators = &self.coordinators().groups;
        coordinators.settings().set(&group, settings);
        coordinators.tell_all(&GroupEvent::SettingsChanged(group, settings), out);
    }

    fn skipped_keys(
        &self,
        image: &Image,
        scope: Scope,
        resource: &ConfigResource,
    ) -> Vec<SkippedKey> {
        let stored = stored_config(image, resource.kind, &resource.name);
        if scope != Scope::Broker {
            return invalid_keys(scope, stored);
        }
        let [shared, own] = self.broker_layers(image);
        let (_, mut skipped) = self.static_config().with_dynamic_lenient(shared, own);
        skipped.retain(|it| stored.contains_key(&it.key));
        skipped
    }

    /// Logs the settings that are not applied as stored, in one line per cause.
    fn log_config_changes(&self, old: &Image, image: &Image, changed: &[ConfigResource]) {
        let [mut skipped, mut suspending, mut repaired, mut clamped] = <[Summary; 4]>::default();
        let mut ineffective = BTreeMap::<_, Summary>::new();
        for resource in changed {
            let name = &*resource.name;
            let (scope, owner) = match resource.kind {
                ConfigKind::TOPIC => (Scope::Topic, format!("topic {name}")),
                ConfigKind::GROUP => (Scope::Group, format!("group {name}")),
                ConfigKind::CLIENT_METRICS
                    if BALANCE_SUBSCRIPTIONS.contains(&name)
                        || name.starts_with(subscriptions::DRAINED) =>
                {
                    continue;
                }
                ConfigKind::CLIENT_METRICS => {
                    (Scope::ClientMetrics, format!("subscription {name}"))
                }
                _ if !self.is_own_config(resource) => continue,
                _ if name.is_empty() => (Scope::Broker, "all brokers".to_owned()),
                _ => (Scope::Broker, format!("broker {name}")),
            };
            let [before, after] =
                [old, image].map(|image| self.skipped_keys(image, scope, resource));
            for key in after.iter().filter(|key| !before.contains(key)) {
                let list = if key.suspends_deletion() {
                    &mut suspending
                } else {
                    &mut skipped
                };
                list.add(format_args!("{owner}: {key}"));
            }
            if after.is_empty() && !before.is_empty() {
                repaired.add(&owner);
            }
            let current = stored_config(image, resource.kind, name);
            let previous = stored_config(old, resource.kind, name);
            for (key, value) in current {
                if previous.get(key) != Some(value)
                    && let Some(reason) = match scope {
                        Scope::Broker => self.config().no_dynamic_effect(key),
                        _ => no_dynamic_effect(scope, key),
                    }
                {
                    ineffective
                        .entry(reason)
                        .or_default()
                        .add(format_args!("{key} of {owner}"));
                }
            }
            if scope == Scope::Group {
                for (key, value) in resolve_group_lenient(&self.config(), current).0 {
                    if current[&key].trim().parse::<i64>() != value.trim().parse() {
                        clamped.add(format_args!("{owner}: {key}={value}"));
                    }
                }
            }
        }
        for (reason, keys) in ineffective {
            tracing::warn!("Setting {keys} has no effect: {reason}");
        }
        if skipped.count().is_some() {
            tracing::warn!(
                "Skipped invalid settings; the others apply. Correct or delete them with kafka-configs.sh: {skipped}"
            );
        }
        if suspending.count().is_some() {
            tracing::warn!(
                "Retention and compaction are suspended for the topics that depend on invalid settings. \
                 Correct or delete them with kafka-configs.sh: {suspending}"
            );
        }
        if clamped.count().is_some() {
            tracing::warn!(
                "Group settings are outside this broker's bounds, which apply instead: {clamped}"
            );
        }
        if repaired.count().is_some() {
            tracing::info!("No invalid settings remain for {repaired}");
        }
    }
}

/// The names of the resources of one kind.
fn names(resources: &[ConfigResource], kind: ConfigKind) -> impl Iterator<Item = &str> {
    let of_kind = resources.iter().filter(move |it| it.kind == kind);
    of_kind.map(|it| &*it.name)
}

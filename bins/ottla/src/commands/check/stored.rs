//! The checks of what the cluster has stored: dynamic settings, topics and ACLs.

use std::collections::{BTreeMap, BTreeSet};

use ottla_config::{
    BrokerConfig, ConfigMap, Scope, dynamic_mistakes, invalid_keys, no_dynamic_effect,
};
use ottla_metadata::{Image, MetadataVersion, state::ConfigKind};
use ottla_types::{
    TopicId,
    cluster_mirror::{MirrorState, STATE},
    loss::Loss,
    system_topics::OwnSetting,
};

use super::report::{Kind, Report, some_of};

/// The cluster's metadata, from this node's metadata log or from the brokers.
#[derive(Debug, Default)]
pub(super) struct Stored {
    /// The finalized level of each feature.
    pub(super) features: BTreeMap<String, i16>,
    pub(super) broker_count: usize,
    /// The rack of each known broker.
    pub(super) racks: BTreeMap<i32, Option<String>>,
    /// Whether it is the metadata log of this node, which no ACL filters.
    pub(super) is_own_log: bool,
    /// The dynamic settings of all brokers, and those of this node.
    pub(super) broker_settings: [ConfigMap; 2],
    pub(super) topics: BTreeMap<String, Topic>,
    /// The settings of each group that has some.
    pub(super) groups: BTreeMap<String, ConfigMap>,
    /// The settings of each client metrics subscription. Only the node's own log has them.
    pub(super) subscriptions: BTreeMap<String, ConfigMap>,
    /// The host of each ACL.
    pub(super) acl_hosts: Vec<String>,
}

#[derive(Debug, Default)]
pub(super) struct Topic {
    pub(super) id: TopicId,
    pub(super) settings: ConfigMap,
    /// Whether this node has the only replica of a partition.
    pub(super) has_only_replica: bool,
    /// The replicas of each partition. A node's own log leaves out those that a reassignment is removing.
    pub(super) replicas: Vec<Vec<i32>>,
}

impl Stored {
    /// `None` if the metadata log is empty.
    pub(super) fn of(config: &BrokerConfig, image: &Image) -> Option<Self> {
        let (configs, id) = (image.configs(), config.identity.node_id);
        let copy = |map: Option<&std::sync::Arc<ConfigMap>>| {
            map.map(|it| ConfigMap::clone(it)).unwrap_or_default()
        };
        let topic = |it: &std::sync::Arc<ottla_metadata::state::Topic>| {
            let topic = Topic {
                id: it.id,
                settings: copy(configs.topic(&it.name)),
                ..Topic::default()
            };
            (it.name.to_string(), topic)
        };
        let mut topics: BTreeMap<_, _> = image.topics().iter().map(topic).collect();
        for (topic, _, partition) in image.topics().partitions() {
            if let Some(topic) = topics.get_mut(&*topic.name) {
                let staying = partition
                    .replicas
                    .iter()
                    .filter(|it| !partition.removing_replicas.contains(it));
                topic.replicas.push(staying.map(|it| it.0).collect());
                topic.has_only_replica |=
                    partition.replicas.len() == 1 && partition.replicas.contains(&id);
            }
        }
        let settings_of = |kind| {
            let resources = configs.resources(kind);
            resources
                .map(|(name, settings)| (name.to_string(), copy(Some(settings))))
                .collect()
        };
        let stored = Self {
            features: image
                .features()
                .iter()
                .map(|(name, level)| (name.to_owned(), level))
                .collect(),
            broker_count: image.cluster().brokers().count(),
            racks: image
                .cluster()
                .brokers()
                .map(|it| (it.id.0, it.rack.clone()))
                .collect(),
            is_own_log: true,
            broker_settings: [configs.broker_default(), configs.broker(id)].map(copy),
            topics,
            groups: settings_of(ConfigKind::GROUP),
            subscriptions: settings_of(ConfigKind::CLIENT_METRICS),
            acl_hosts: image
                .acls()
                .iter()
                .map(|(_, it)| it.host.to_string())
                .collect(),
        };
        (!stored.features.is_empty()).then_some(stored)
    }

    pub(super) fn metadata_version(&self) -> Option<MetadataVersion> {
        self.features
            .get(MetadataVersion::FEATURE)
            .map(|it| MetadataVersion(*it))
    }

    pub(super) fn check(&self, config: &BrokerConfig, report: &mut Report) {
        self.check_broker_settings(config, report);
        self.check_tiered_topics(config, report);
        self.check_erasable_settings(report);
        self.check_queues(report);
        self.check_linked_topics(report);
        self.check_losses(report);
        self.check_mistakes(report);
        if config.identity.roles.broker {
            self.check_topics(report);
            self.check_dead_letters(config, report);
            let topics = self.topics.iter().map(|(name, it)| (name, &it.settings));
            check_settings(Scope::Topic, "topic", topics, report);
            check_settings(Scope::Group, "group", self.groups.iter(), report);
        }
        let mut ranges: Vec<_> = self
            .acl_hosts
            .iter()
            .filter(|it| it.contains('/'))
            .collect();
        ranges.sort();
        ranges.dedup();
        let is_older = self
            .metadata_version()
            .is_some_and(|it| !it.has_acl_address_ranges());
        if is_older && !ranges.is_empty() {
            report.advise(
                Kind::Warning,
                format_args!(
                    "ACLs with these hosts match no client in Apache Kafka before 4.4, but an address range in Ottla: {}.",
                    some_of(&ranges)
                ),
                "Delete those that should not take effect, with ottla acls.",
            );
        }
    }

    fn check_broker_settings(&self, config: &BrokerConfig, report: &mut Report) {
        let [shared, own] = &self.broker_settings;
        if refuses_dynamic_settings(config) {
            return report.add(
                Kind::NotChecked,
                "The dynamic broker settings, since the configuration has errors.",
            );
        }
        let (effective, skipped) = config.with_dynamic_lenient(shared, own);
        let remedy = "Correct or delete it with ottla configs --entity-type brokers.";
        for key in &skipped {
            let effect = match key.suspends_deletion() {
                true => ", and the topics that inherit it would delete nothing",
                false => "",
            };
            let text = format_args!("The dynamic broker setting {key} would be skipped{effect}.");
            // The clients of the added listeners would be locked out.
            let is_listener = matches!(
                key.key.as_str(),
                "listeners" | "listener.security.protocol.map"
            );
            report.advise(
                if is_listener {
                    Kind::Obstacle
                } else {
                    Kind::Warning
                },
                text,
                remedy,
            );
        }
        for fixed in config.listeners.broker_listeners() {
            if !effective.listeners.listeners.contains(fixed) {
                let text = format_args!(
                    "Listener {} would not be served, since the dynamic setting listeners lacks it.",
                    fixed.listener
                );
                report.advise(Kind::Warning, text, remedy);
            }
        }
        let served = effective.listeners.broker_listeners();
        for added in served.filter(|it| effective.is_added_listener(&it.listener)) {
            report.advise(
                Kind::Warning,
                format_args!(
                    "Listener {} would be served with {}, since the dynamic setting listeners has it. The static configuration lacks it.",
                    added.listener, added.protocol
                ),
                "To close it, remove it from that setting with ottla configs --entity-type brokers.",
            );
        }
        for key in shared.keys().chain(own.keys()) {
            if let Some(reason) = effective.no_dynamic_effect(key) {
                let text = format_args!("The dynamic broker setting {key} has no effect: {reason}");
                report.add(Kind::NoEffect, text);
            }
        }
    }

    /// Names the settings that this release would refuse to store. Some of them stop Apache Kafka after a switch back.
    fn check_mistakes(&self, report: &mut Report) {
        let [shared, own] = &self.broker_settings;
        let mut all = vec![
            (Scope::Broker, "all brokers".to_owned(), shared),
            (Scope::Broker, "this broker".to_owned(), own),
        ];
        let topics = self.topics.iter();
        all.extend(
            topics.map(|(name, topic)| (Scope::Topic, format!("topic {name}"), &topic.settings)),
        );
        for (scope, noun, resources) in [
            (Scope::Group, "group", &self.groups),
            (Scope::ClientMetrics, "subscription", &self.subscriptions),
        ] {
            all.extend(
                resources
                    .iter()
                    .map(|(name, settings)| (scope, format!("{noun} {name}"), settings)),
            );
        }
        let mut owners = BTreeMap::<_, Vec<&String>>::new();
        for (scope, owner, settings) in &all {
            for mistake in dynamic_mistakes(*scope, settings) {
                owners
                    .entry((mistake.finding(), mistake.correction))
                    .or_default()
                    .push(owner);
            }
        }
        for ((finding, correction), owners) in owners {
            report.advise(
                Kind::Warning,
                format_args!("A stored setting of {} needs a correction: {finding}", some_of(&owners)),
                format_args!("{correction} Change it with ottla configs, at the latest before a switch back to Apache Kafka."),
            );
        }
    }

    fn topics_where(&self, condition: impl Fn(&Topic) -> bool) -> Option<String> {
        let names = self.topics.iter().filter(|(_, it)| condition(it));
        let names: Vec<&String> = names.map(|(name, _)| name).collect();
        (!names.is_empty()).then(|| some_of(&names))
    }

    fn check_tiered_topics(&self, config: &BrokerConfig, report: &mut Report) {
        let names = self.topics_where(|it| is_on(&it.settings, "remote.storage.enable"));
        let Some(names) = names.filter(|_| !config.tiering().is_enabled) else {
            return;
        };
        if config.identity.roles.broker {
            report.advise(
                Kind::Obstacle,
                format_args!("These topics use tiered storage, which is not enabled on this node, so their replicas would stay offline: {names}."),
                "Give it the other brokers' settings for tiered storage, as operate/tiered-storage.md describes.",
            );
        } else {
            report.advise(
                Kind::Warning,
                format_args!("These topics use tiered storage, which is not enabled on this controller, so it would refuse changes of their settings: {names}."),
                "Set remote.log.storage.system.enable=true.",
            );
        }
    }

    /// Names the topic settings that a run of Apache Kafka would erase, and that no feature writes again.
    fn check_erasable_settings(&self, report: &mut Report) {
        let keys = self.topics.values().flat_map(|it| it.settings.keys());
        let keys =
            keys.filter(|key| OwnSetting::of(key).is_some_and(|it| it != OwnSetting::Ownership));
        for key in BTreeSet::from_iter(keys) {
            let names = self
                .topics_where(|it| it.settings.contains_key(key))
                .unwrap_or_default();
            report.advise(
                Kind::Warning,
                format_args!("Apache Kafka would erase the topic setting {key} if it ran on this node or on a controller. It is set for {names}."),
                "Before that, save the output of ottla configs --describe --entity-type topics. Set the values again afterwards.",
            );
        }
    }

    /// Names the share groups with a retry backoff or key order.
    fn check_queues(&self, report: &mut Report) {
        for (key, off, effect) in [
            (
                "ottla.share.ordering",
                "none",
                "deliver the records of a key in any order",
            ),
            (
                "ottla.share.retry.backoff.ms",
                "0",
                "deliver released records again at once, and soon give them up",
            ),
        ] {
            let groups = self
                .groups
                .iter()
                .filter(|(_, it)| it.get(key).is_some_and(|it| it.trim() != off));
            let groups = Vec::from_iter(groups.map(|(name, _)| name));
            if !groups.is_empty() {
                report.advise(
                    Kind::Warning,
                    format_args!("Apache Kafka would ignore the group setting {key}, and {effect}. It is set for {}.", some_of(&groups)),
                    "Before you switch back, stop the consumers that rely on it, and delete the groups' ottla.* settings with ottla configs.",
                );
            }
        }
    }

    /// Names the topics with losses that no operator has acknowledged.
    fn check_losses(&self, report: &mut Report) {
        let all = Loss::all(self.broker_settings[0].keys());
        let ids = BTreeSet::from_iter(all.iter().filter(|it| it.is_open()).map(|it| it.id.0));
        if let Some(names) = self.topics_where(|it| ids.contains(&it.id)) {
            report.advise(
                Kind::Warning,
                format_args!("These topics have lost records: {names}. Apache Kafka would not report that, and may serve damaged batches or cut a log at them."),
                "Do not switch back to it before you have restored the records or acknowledged the losses. ottla health prints the command.",
            );
        }
    }

    /// Names the topics that only Ottla keeps closed to producers.
    fn check_linked_topics(&self, report: &mut Report) {
        let state = |it: &Topic| {
            let value = it.settings.get(STATE);
            value.map_or(MirrorState::Open, |it| MirrorState::named(it))
        };
        let effect =
            "Apache Kafka would open them to producers if it ran on this node or on a controller";
        if let Some(names) = self.topics_where(|it| state(it).is_copy()) {
            report.advise(
                Kind::Warning,
                format_args!("These topics are copies of another cluster's topics: {names}. {effect}, and they would stop following their source."),
                "Before that, end each link with ottla cluster-links --promote or --stop, and then --delete.",
            );
        }
        if let Some(names) = self.topics_where(|it| state(it) == MirrorState::Sealed) {
            report.advise(
                Kind::Warning,
                format_args!("These topics are sealed, since a promote has moved them to another cluster: {names}. {effect}."),
                "Before that, delete them, or deny their producers Write with ottla acls.",
            );
        }
    }

    fn check_topics(&self, report: &mut Report) {
        if let Some(names) = self.topics_where(|it| it.has_only_replica && self.broker_count > 1) {
            report.advise(
                Kind::Warning,
                format_args!("This node has the only replica of a partition of these topics, which is offline during the restart: {names}."),
                "Add replicas with ottla balance --topics NAME --replication-factor 3 --execute.",
            );
        }
    }

    /// Finds the groups whose dead letters Apache Kafka drops, and for which Ottla would hold records back.
    fn check_dead_letters(&self, config: &BrokerConfig, report: &mut Report) {
        let [shared, own] = &self.broker_settings;
        let (config, _) = config.with_dynamic_lenient(shared, own);
        let setting = |key| config.text(key).unwrap_or_default();
        let prefix = setting("errors.deadletterqueue.topic.name.prefix");
        let creates = setting("errors.deadletterqueue.auto.create.topics.enable") == "true";
        let cause = |name: &str| match self.topics.get(name) {
            _ if !name.starts_with(&prefix) => Some(format!("its name must begin with {prefix}")),
            Some(topic) => (!is_on(&topic.settings, "errors.deadletterqueue.group.enable"))
                .then(|| "it needs errors.deadletterqueue.group.enable=true".to_owned()),
            None if !creates => Some("it does not exist".to_owned()),
            None => config
                .topic_policy()
                .check_name(name)
                .err()
                .map(|it| it.to_string()),
        };
        let broken = self.groups.iter().filter_map(|(group, settings)| {
            let topic = settings.get("errors.deadletterqueue.topic.name")?.trim();
            let cause = cause(topic).filter(|_| !topic.is_empty())?;
            Some(format!("{group} (topic {topic}: {cause})"))
        });
        let broken = Vec::from_iter(broken);
        if !broken.is_empty()
            && self
                .features
                .get("share.version")
                .is_some_and(|it| *it >= 2)
        {
            report.advise(
                Kind::Warning,
                format_args!(
                    "These share groups cannot write their dead letters: {}. Apache Kafka drops the letters. Ottla \
                     keeps the records waiting, which eventually stops their partitions.",
                    some_of(&broken)
                ),
                "Correct the topics as guide/dead-letters.md describes, or delete errors.deadletterqueue.topic.name.",
            );
        }
    }
}

/// Whether static settings contradict each other, so that every dynamic one would seem invalid.
pub(super) fn refuses_dynamic_settings(config: &BrokerConfig) -> bool {
    config
        .with_dynamic(&ConfigMap::new(), &ConfigMap::new())
        .is_err()
}

fn is_on(settings: &ConfigMap, key: &str) -> bool {
    settings
        .get(key)
        .is_some_and(|it| it.trim().eq_ignore_ascii_case("true"))
}

/// Reports the settings of topics or groups that would not apply, in one finding for each key and cause.
fn check_settings<'a>(
    scope: Scope,
    noun: &str,
    all: impl Iterator<Item = (&'a String, &'a ConfigMap)>,
    report: &mut Report,
) {
    let mut owners = BTreeMap::<_, Vec<&String>>::new();
    for (name, settings) in all {
        for key in invalid_keys(scope, settings) {
            let effect = match key.suspends_deletion() {
                true => " Nothing would be deleted from them.",
                false => "",
            };
            let cause = (false, format!("{key} would be skipped.{effect}"));
            owners.entry(cause).or_default().push(name);
        }
        for key in settings.keys() {
            if let Some(reason) = no_dynamic_effect(scope, key) {
                let cause = (true, format!("{key} has no effect: {reason}."));
                owners.entry(cause).or_default().push(name);
            }
        }
    }
    for ((is_harmless, cause), names) in owners {
        let kind = if is_harmless {
            Kind::NoEffect
        } else {
            Kind::Warning
        };
        report.add(
            kind,
            format_args!(
                "The {noun} setting {cause} It is set for {}.",
                some_of(&names)
            ),
        );
    }
}

#[cfg(test)]
mod tests {
    use ottla_config::Sources;
    use ottla_metadata::Position;
    use ottla_protocol::metadata::{
        FeatureLevelRecord, MetadataRecord, PartitionRecord, TopicRecord,
    };
    use ottla_types::Uuid;

    use super::*;

    #[test]
    fn groups_with_key_order_are_named() {
        let (mut stored, mut report) = (Stored::default(), Report::default());
        for (group, value) in [("ordered", "key"), ("unordered", "none")] {
            stored.groups.insert(
                group.into(),
                [("ottla.share.ordering".into(), value.into())].into(),
            );
        }
        stored.check_queues(&mut report);
        assert!(
            report.json(false).contains("It is set for ordered."),
            "{report:?}"
        );
    }

    #[test]
    fn a_reassignment_does_not_raise_the_number_of_replicas() {
        let topic_id: Uuid = "MkU3OEVBNTcwNTJENDM2Qg".parse().unwrap();
        let mut image = Image::default();
        for record in [
            MetadataRecord::FeatureLevelRecord(FeatureLevelRecord {
                name: MetadataVersion::FEATURE.into(),
                feature_level: 21,
                ..FeatureLevelRecord::default()
            }),
            MetadataRecord::TopicRecord(TopicRecord {
                name: "two".into(),
                topic_id,
                ..TopicRecord::default()
            }),
            MetadataRecord::PartitionRecord(PartitionRecord {
                topic_id,
                replicas: vec![1, 3, 2],
                isr: vec![1, 2],
                adding_replicas: vec![3],
                removing_replicas: vec![2],
                ..PartitionRecord::default()
            }),
        ] {
            image.apply(Position::NONE, &record).unwrap();
        }
        let config = Sources::default().load().unwrap().config;
        assert_eq!(
            Stored::of(&config, &image).unwrap().topics["two"].replicas,
            [[1, 3]]
        );
    }
}

//! The system topics in an image, and their deviations from the shapes in [`ottla_types::system_topics`].

use ottla_config::{BrokerConfig, describe_topic};
use ottla_types::{
    cluster_mirror::STATE_TOPIC,
    system_topics::{CATALOGUE_TOPIC, OWNER, Protection, Rule, SystemTopic, set_command},
    text::Escaped,
};

use crate::{
    Image,
    state::{ConfigKind, ConfigMap, Topic},
};

/// A difference between a system topic and the shape that its owner needs.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct Deviation {
    /// The name of the topic.
    pub topic: String,
    /// The difference, as a sentence.
    pub problem: String,
    /// The operator's next step.
    pub remedy: String,
}

/// The row of the topic `name`, unless it is ordinary or released.
#[must_use]
pub fn find(image: &Image, name: &str) -> Option<&'static SystemTopic> {
    SystemTopic::of(name, image.configs().value(ConfigKind::TOPIC, name, OWNER))
}

/// The deviations of all existing system topics. `config` is the broker's, with its dynamic settings.
#[must_use]
pub fn deviations(image: &Image, config: &BrokerConfig) -> Vec<Deviation> {
    let topics = image.topics().iter();
    topics
        .flat_map(|it| deviations_of(image, config, it))
        .collect()
}

fn deviations_of(image: &Image, config: &BrokerConfig, topic: &Topic) -> Vec<Deviation> {
    let name = &*topic.name;
    // A released topic with a fixed name is still in use.
    let Some(row) = SystemTopic::named(name).or_else(|| find(image, name)) else {
        return Vec::new();
    };
    let deviation = |need: String, remedy| Deviation {
        topic: name.to_owned(),
        problem: format!("The topic {name} holds {}, and needs {need}.", row.holds),
        remedy,
    };
    let none = ConfigMap::new();
    let own = image.configs().topic(name).map_or(&none, |it| it);
    // Apache Kafka creates its internal topics without `retention.bytes`. An inherited limit on writes is no certain fault.
    let applies = |rule: &&Rule| {
        let is_usual = row.protection == Protection::KafkaInternal && rule.key == "retention.bytes";
        own.contains_key(rule.key) || row.retention.contains(rule) && !is_usual
    };
    let mut found = Vec::from_iter(row.rules().filter(applies).filter_map(|rule| {
        let value = value_in_effect(config, own, rule.key).filter(|it| !rule.allows(it))?;
        let is_configured = is_configurable(name, rule)
            && value == config.tiering().metadata_topic.retention_ms.to_string();
        let mut remedy = format!("Run: {}", set_command(name, rule.key, rule.value));
        // Tiering cannot be turned off without this setting. It deletes nothing, since topics with a fixed name are never uploaded.
        if rule.key == "remote.storage.enable" && SystemTopic::named(name).is_some() {
            remedy += ",remote.log.delete.on.disable=true";
        }
        (!is_configured).then(|| deviation(format!("{rule}, not '{}'", Escaped(&value)), remedy))
    }));
    let count = topic.partitions.len();
    if row.has_one_partition && count > 1 {
        let remedy = if name == STATE_TOPIC {
            "Links use only partition 0. Stop and delete all links, and then delete the topic."
        } else {
            "Ottla uses only partition 0, but other registries refuse the topic. Copy the schemas to a registry on a new \
             topic with `ottla schemas import`."
        };
        found.push(deviation(
            format!("one partition, not {count}"),
            remedy.to_owned(),
        ));
    }
    found
}

/// Whether brokers take the value for a new topic from their file: `remote.log.metadata.topic.retention.ms`.
pub(crate) fn is_configurable(topic: &str, rule: &Rule) -> bool {
    topic == CATALOGUE_TOPIC && rule.key == "retention.ms"
}

/// The value of `key` for a topic with the settings `own`.
pub(crate) fn value_in_effect(config: &BrokerConfig, own: &ConfigMap, key: &str) -> Option<String> {
    describe_topic(config, own, Some(&[key])).pop()?.value
}

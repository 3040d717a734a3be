//! The configurations of adopted topics, which ZooKeeper kept.
//!
//! They can be given as `kafka-topics.sh --describe` printed them. Each version prints one line like this
//! for a topic, with tabs between the fields, and behind it a line for each partition, which has no
//! `PartitionCount`:
//!
//! ```text
//! Topic: orders    PartitionCount: 3    ReplicationFactor: 1    Configs: cleanup.policy=compact,delete,segment.ms=1000
//! ```

use std::collections::BTreeMap;

use ottla_config::{
    BrokerConfig, ConfigError, ConfigMap, Scope, TopicConfig, find, validate_topic,
};

/// A topic as the old cluster described it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct DescribedTopic {
    pub(super) partition_count: usize,
    pub(super) configs: ConfigMap,
}

/// Reads what `kafka-topics.sh --describe` printed. Other lines, such as warnings, are skipped.
pub(super) fn parse(text: &str) -> BTreeMap<String, DescribedTopic> {
    text.lines().filter_map(parse_line).collect()
}

fn parse_line(line: &str) -> Option<(String, DescribedTopic)> {
    let field = |name: &str| {
        let mut fields = line.split('\t').filter_map(|field| field.split_once(':'));
        let (_, value) = fields.find(|(key, _)| key.trim() == name)?;
        Some(value.trim())
    };
    let described = DescribedTopic {
        partition_count: field("PartitionCount")?.parse().ok()?,
        configs: parse_configs(field("Configs").unwrap_or_default()),
    };
    Some((field("Topic")?.to_owned(), described))
}

/// `key=value` pairs with commas between them. A value may hold commas itself.
fn parse_configs(text: &str) -> ConfigMap {
    let mut configs: Vec<(String, String)> = Vec::new();
    for item in text.split(',') {
        match (item.split_once('='), configs.last_mut()) {
            (Some((key, value)), _) => configs.push((key.trim().to_owned(), value.to_owned())),
            (None, Some((_, value))) => {
                value.push(',');
                value.push_str(item);
            }
            (None, None) => {}
        }
    }
    configs.into_iter().collect()
}

/// The configuration that a topic gets, and notes for the operator.
///
/// A topic without a description gets a configuration that deletes no records.
///
/// # Errors
/// When a value is refused.
pub(super) fn choose(
    node: &BrokerConfig,
    topic: &str,
    described: Option<&DescribedTopic>,
    notes: &mut Vec<String>,
) -> Result<ConfigMap, ConfigError> {
    let forced = forced(node, topic);
    let mut configs = match described {
        Some(described) => described.configs.clone(),
        None if forced.is_empty() => keep_all(node)?,
        None => ConfigMap::new(),
    };
    configs.extend(forced);
    configs.retain(|key, _| {
        let is_known = find(Scope::Topic, key).is_some();
        if !is_known {
            notes.push(format!(
                "{topic}: {key} is no longer a configuration of topics and is left out"
            ));
        }
        is_known
    });
    if let Some(least) = configs.get_mut(MIN_ISR).filter(|least| *least != "1") {
        notes.push(format!(
            "{topic}: {MIN_ISR} is 1 and not {least}, since there is one replica"
        ));
        "1".clone_into(least);
    }
    validate_topic(node, &configs)?;
    Ok(configs)
}

/// A configuration that keeps every record, whatever the defaults of the node are.
fn keep_all(node: &BrokerConfig) -> Result<ConfigMap, ConfigError> {
    let mut configs = pairs(&[("retention.ms", "-1"), ("retention.bytes", "-1")]);
    if TopicConfig::resolve(node, &configs)?.cleanup.compact {
        configs.extend(pairs(&[("cleanup.policy", "delete")]));
    }
    Ok(configs)
}

/// Keeps a topic with remote segments tiered. Otherwise its log would start after them.
///
/// # Errors
/// The reason, when the node has no tiered storage, or the description is older than the topic's tiering.
pub(super) fn keep_tiering(
    node: &BrokerConfig,
    configs: &mut ConfigMap,
    is_described: bool,
) -> Result<(), &'static str> {
    let is_set = |key: &str| {
        configs
            .get(key)
            .is_some_and(|it| it.trim().eq_ignore_ascii_case("true"))
    };
    if is_set("remote.storage.enable") || is_set("remote.log.delete.on.disable") {
        return Ok(());
    }
    if !node.tiering().is_enabled {
        return Err("the node's configuration does not turn tiered storage on");
    }
    if is_described {
        return Err(
            "its description lacks remote.storage.enable=true. Add that, and check its retention",
        );
    }
    configs.extend(pairs(&[("remote.storage.enable", "true")]));
    Ok(())
}

/// The settings that brokers give their internal topics.
fn forced(node: &BrokerConfig, topic: &str) -> ConfigMap {
    let segment_bytes = |bytes: i32| ("segment.bytes".to_owned(), bytes.to_string());
    let (mut configs, segment_bytes) = match topic {
        OFFSETS_TOPIC => (
            pairs(&[
                ("cleanup.policy", "compact"),
                ("compression.type", "producer"),
            ]),
            segment_bytes(node.offsets.topic_segment_bytes),
        ),
        TRANSACTIONS_TOPIC => (
            pairs(&[
                ("cleanup.policy", "compact"),
                ("compression.type", "uncompressed"),
                ("unclean.leader.election.enable", "false"),
                (MIN_ISR, "1"),
            ]),
            segment_bytes(node.transactions.topic_segment_bytes),
        ),
        _ => return ConfigMap::new(),
    };
    configs.extend([segment_bytes]);
    configs
}

fn pairs(pairs: &[(&str, &str)]) -> ConfigMap {
    let owned = |(key, value): &(&str, &str)| ((*key).to_owned(), (*value).to_owned());
    pairs.iter().map(owned).collect()
}

/// The topic of committed offsets.
const OFFSETS_TOPIC: &str = "__consumer_offsets";
/// The topic of transactional ids.
pub(super) const TRANSACTIONS_TOPIC: &str = "__transaction_state";
const MIN_ISR: &str = "min.insync.replicas";

#[cfg(test)]
mod tests {
    use ottla_config::Sources;

    use super::*;

    fn node(overrides: &[(&str, &str)]) -> BrokerConfig {
        let sources = Sources {
            overrides: pairs(overrides).into_iter().collect(),
            ..Sources::default()
        };
        sources.load().unwrap().config
    }

    fn chosen(node: &BrokerConfig, topic: &str, configs: Option<&str>) -> (String, Vec<String>) {
        let described = configs.map(|text| DescribedTopic {
            partition_count: 1,
            configs: parse_configs(text),
        });
        let mut notes = Vec::new();
        let configs = choose(node, topic, described.as_ref(), &mut notes).unwrap();
        let configs = configs.iter().map(|(key, value)| format!("{key}={value}"));
        (configs.collect::<Vec<_>>().join(" "), notes)
    }

    #[test]
    fn reads_what_old_and_new_tools_print() {
        let old = "Topic:orders\tPartitionCount:3\tReplicationFactor:1\tConfigs:cleanup.policy=compact,delete,segment.ms=9\n\
            \tTopic: orders\tPartition: 0\tLeader: 0\tReplicas: 0\tIsr: 0\n";
        let new = "WARNING: something\n\
            Topic: orders\tTopicId: 1\tPartitionCount: 3\tReplicationFactor: 1\tConfigs: cleanup.policy=compact,delete,segment.ms=9\n";
        let expected = DescribedTopic {
            partition_count: 3,
            configs: pairs(&[("cleanup.policy", "compact,delete"), ("segment.ms", "9")]),
        };
        for text in [old, new] {
            let expected = BTreeMap::from([("orders".to_owned(), expected.clone())]);
            assert_eq!(parse(text), expected);
        }
        let plain = "Topic: plain\tPartitionCount: 1\tReplicationFactor: 1\tConfigs: \n";
        assert_eq!(parse(plain)["plain"].configs, ConfigMap::new());
    }

    #[test]
    fn a_topic_without_a_description_keeps_every_record() {
        let keep = "retention.bytes=-1 retention.ms=-1";
        assert_eq!(chosen(&node(&[]), "orders", None).0, keep);
        let compacting = node(&[("log.cleanup.policy", "compact")]);
        let (configs, _) = chosen(&compacting, "orders", None);
        assert_eq!(configs, format!("cleanup.policy=delete {keep}"));
        assert_eq!(chosen(&node(&[]), "orders", Some("")).0, "");
    }

    #[test]
    fn internal_topics_get_the_configuration_that_brokers_give_them() {
        let node = node(&[("offsets.topic.segment.bytes", "5000000")]);
        let offsets = "cleanup.policy=compact compression.type=producer segment.bytes=5000000";
        assert_eq!(chosen(&node, OFFSETS_TOPIC, None).0, offsets);
        let described = Some("cleanup.policy=delete");
        assert_eq!(chosen(&node, OFFSETS_TOPIC, described).0, offsets);
        let transactions = "cleanup.policy=compact compression.type=uncompressed min.insync.replicas=1 \
            segment.bytes=104857600 unclean.leader.election.enable=false";
        assert_eq!(chosen(&node, TRANSACTIONS_TOPIC, None).0, transactions);
    }

    #[test]
    fn configurations_that_cannot_hold_any_more_are_named() {
        let old = Some("message.format.version=0.10.0,min.insync.replicas=2,segment.ms=9");
        let (configs, notes) = chosen(&node(&[]), "orders", old);
        assert_eq!(configs, "min.insync.replicas=1 segment.ms=9");
        let expected = [
            "orders: message.format.version is no longer a configuration of topics and is left out",
            "orders: min.insync.replicas is 1 and not 2, since there is one replica",
        ];
        assert_eq!(notes, expected);
    }
}

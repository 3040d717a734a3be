//! Checks of dynamic configuration, before it is written.

use super::{listeners::is_checked_by_its_node, stored::entries_to_validate};
use crate::{
    error::{ConfigError, ListenerError, Reason, ThreadBound},
    mistakes::dynamic_mistakes,
    node::{
        broker::BrokerConfig,
        listeners::split_endpoint,
        protection, rules,
        threads::{THREADS, check_thread_limit, thread_limit},
        values::number,
    },
    schema::{
        key::{Key, UpdateMode},
        table::{base_name, find, keys, listener_in},
        value::Value,
    },
    terms::{ConfigMap, Scope},
    topic::{TopicConfig, inherited},
};

/// Checks the values of a topic that is created or altered.
///
/// # Errors
/// The first error, with Apache Kafka's message.
pub fn validate_topic(node: &BrokerConfig, configs: &ConfigMap) -> Result<(), ConfigError> {
    check_names(Scope::Topic, configs)?;
    let topic = TopicConfig::resolve(node, configs)?;
    let (min, max) = (topic.min_compaction_lag_ms, topic.max_compaction_lag_ms);
    if min > max {
        return Err(ConfigError::CompactionLags { min, max });
    }
    if topic.remote_storage_enable {
        check_remote(node, &topic)?;
    }
    check_mistakes(Scope::Topic, configs)
}

/// Refuses settings that probably mean something else, or that Apache Kafka could not read. This check comes last, so that
/// other errors keep Apache Kafka's messages.
fn check_mistakes(scope: Scope, configs: &ConfigMap) -> Result<(), ConfigError> {
    let first = dynamic_mistakes(scope, configs).into_iter().next();
    first.map_or(Ok(()), |mistake| Err(mistake.into()))
}

/// Checks the conditions on a change of a topic's values from `current` to `next`. [`validate_topic`] checks the
/// values themselves.
///
/// # Errors
/// If the change turns tiered storage off, also by deleting the key, without `remote.log.delete.on.disable=true`.
pub fn validate_topic_change(current: &ConfigMap, next: &ConfigMap) -> Result<(), ConfigError> {
    let is_on = |configs: &ConfigMap, name: &str| {
        let given = find(Scope::Topic, name).zip(configs.get(name));
        given.is_some_and(|(key, text)| key.parse(text) == Ok(Value::Boolean(true)))
    };
    let ends = is_on(current, "remote.storage.enable") && !is_on(next, "remote.storage.enable");
    if ends && !is_on(next, "remote.log.delete.on.disable") {
        return Err(ConfigError::RemoteDataWouldStay);
    }
    Ok(())
}

fn check_remote(node: &BrokerConfig, topic: &TopicConfig) -> Result<(), ConfigError> {
    if !node.tiering().is_enabled {
        return Err(ConfigError::NoRemoteStorage);
    }
    if topic.cleanup.compact {
        return Err(ConfigError::RemoteCompacted);
    }
    let limits = [
        (
            "local.retention.bytes",
            topic.local_retention_bytes,
            "retention.bytes",
            topic.retention_bytes,
        ),
        (
            "local.retention.ms",
            topic.local_retention_ms,
            "retention.ms",
            topic.retention_ms,
        ),
    ];
    limits.into_iter().try_for_each(check_local_retention)?;
    for (local_key, local, key, limit) in limits.into_iter().rev() {
        if topic.remote_copy_disable && local != -2 && local != limit {
            return Err(ConfigError::RemoteCopyDisabled {
                local: local_key,
                total: key,
            });
        }
    }
    let lags = [
        ("remote.copy.lag.bytes", topic.remote_copy_lag_bytes),
        ("remote.copy.lag.ms", topic.remote_copy_lag_ms),
    ];
    for ((lag_key, lag), (key, local, _, total)) in lags.into_iter().zip(limits) {
        let limit = if local == -2 { total } else { local };
        if (0..lag).contains(&limit) {
            let reason = Reason::MoreThan { key, limit };
            return Err(ConfigError::invalid(lag_key, &lag.to_string(), reason));
        }
    }
    Ok(())
}

/// The local retention must be within the total one. Each comes with its key.
fn check_local_retention(
    (local_key, local, key, limit): (&str, i64, &'static str, i64),
) -> Result<(), ConfigError> {
    let reason = match local {
        _ if limit < 0 => return Ok(()),
        -1 => Reason::UnlimitedUnder { key, limit },
        _ if local > limit => Reason::MoreThan { key, limit },
        _ => return Ok(()),
    };
    Err(ConfigError::invalid(local_key, &local.to_string(), reason))
}

/// Checks the values of a group.
///
/// # Errors
/// The first error, with Apache Kafka's message.
pub fn validate_group(node: &BrokerConfig, configs: &ConfigMap) -> Result<(), ConfigError> {
    check_names(Scope::Group, configs)?;
    let tags = configs.get("streams.rack.aware.assignment.tags");
    let mut seen = std::collections::BTreeSet::new();
    if tags.is_some_and(|tags| !tags.split(',').all(|key| seen.insert(key.trim()))) {
        return Err(ConfigError::DuplicateTagKey);
    }
    let mut numbers = std::collections::BTreeMap::new();
    for key in keys(Scope::Group).iter().filter(|key| key.name != ASSIGNOR) {
        let value = match configs.get(key.name) {
            Some(text) => key.parse(text)?,
            None => inherited(node, key),
        };
        numbers.extend(number(&value).map(|number| (key.name, number)));
    }
    for key in keys(Scope::Group)
        .iter()
        .filter(|key| configs.contains_key(key.name))
    {
        if let Some(value) = numbers.get(key.name) {
            check_bounds(node, key.name, *value)?;
        }
    }
    configs
        .get(ASSIGNOR)
        .map_or(Ok(()), |name| check_assignor(name))?;
    for &(larger, smaller) in HEARTBEATS {
        if numbers.get(larger) <= numbers.get(smaller) {
            return Err(ConfigError::NotLarger {
                larger,
                smaller,
                or_equal: false,
            });
        }
    }
    let (larger, smaller) = (
        "ottla.share.retry.backoff.max.ms",
        "ottla.share.retry.backoff.ms",
    );
    if numbers.get(larger) < numbers.get(smaller) {
        return Err(ConfigError::NotLarger {
            larger,
            smaller,
            or_equal: true,
        });
    }
    let dead_letter_topic = configs.get("errors.deadletterqueue.topic.name");
    if dead_letter_topic.is_some_and(|name| name.trim().starts_with("__")) {
        return Err(ConfigError::InternalDeadLetterTopic);
    }
    check_mistakes(Scope::Group, configs)
}

/// The key with which a streams group selects its assignor.
const ASSIGNOR: &str = "streams.assignor.name";

fn check_assignor(name: &str) -> Result<(), ConfigError> {
    match find(Scope::Group, ASSIGNOR).map(|key| key.parse(name)) {
        Some(Ok(_)) => Ok(()),
        _ => Err(ConfigError::UnregisteredAssignor {
            name: name.trim().to_owned(),
        }),
    }
}

/// The key and value of the node's `min` or `max` bound for a group key.
pub(crate) fn group_bound(
    node: &BrokerConfig,
    name: &str,
    side: &str,
) -> Option<(&'static str, i64)> {
    let (kind, rest) = name.split_once('.')?;
    let rest = rest.strip_prefix("num.").unwrap_or(rest);
    let key = find(Scope::Broker, &format!("group.{kind}.{side}.{rest}"))?;
    Some((key.name, number(node.value(key.name)?)?))
}

/// A value of a group must lie between the bounds that the node sets for it.
fn check_bounds(node: &BrokerConfig, key: &'static str, value: i64) -> Result<(), ConfigError> {
    let [min, max] =
        ["min", "max"].map(|side| group_bound(node, key, side).map(|(_, bound)| bound));
    match (min, max) {
        (Some(min), Some(max)) if !(min..=max).contains(&value) => {
            Err(ConfigError::OutsideGroupBounds { key, min, max })
        }
        (Some(min), None) if value < min => Err(ConfigError::BelowGroupBound { key, min }),
        (None, Some(max)) if value > max => Err(ConfigError::AboveGroupBound { key, max }),
        _ => Ok(()),
    }
}

/// Checks the values of a client metrics subscription.
///
/// # Errors
/// The first error, with Apache Kafka's message.
pub fn validate_client_metrics(name: &str, configs: &ConfigMap) -> Result<(), ConfigError> {
    if name.is_empty() {
        return Err(ConfigError::NoSubscriptionName);
    }
    check_names(Scope::ClientMetrics, configs)?;
    for (name, text) in configs {
        let Some(key) = find(Scope::ClientMetrics, name) else {
            continue;
        };
        match (key.name, key.parse(text)?) {
            ("interval.ms", Value::Int(value)) if !(100..=3_600_000).contains(&value) => {
                return Err(ConfigError::PushInterval { value });
            }
            ("match", Value::List(items)) => {
                if let Some(pattern) = items.into_iter().find(|item| !is_match_pattern(item)) {
                    return Err(ConfigError::MatchPattern { pattern });
                }
            }
            _ => {}
        }
    }
    check_mistakes(Scope::ClientMetrics, configs)
}

/// Whether a condition is `attribute=pattern` with an attribute that clients have.
fn is_match_pattern(item: &str) -> bool {
    item.split_once('=').is_some_and(|(attribute, pattern)| {
        MATCH_ATTRIBUTES.contains(&attribute.trim())
            && !pattern.contains('=')
            && !pattern.trim().is_empty()
    })
}

/// Checks dynamic configuration of this broker, or of all when not `per_broker`, also against the other settings of
/// `node`.
///
/// # Errors
/// The first error, with Apache Kafka's message.
pub fn validate_dynamic_broker(
    node: &BrokerConfig,
    per_broker: bool,
    configs: &ConfigMap,
) -> Result<(), ConfigError> {
    validate_dynamic_values(node, per_broker, configs)?;
    check_on_node(node, per_broker, configs).map_err(|error| ConfigError::OfBroker(Box::new(error)))
}

/// The part of [`validate_dynamic_broker`] that has the same outcome for every `node`. A controller checks only this,
/// since it does not know the static configuration of the brokers.
///
/// # Errors
/// The first error, with Apache Kafka's message.
#[doc(hidden)]
pub fn validate_dynamic_values(
    node: &BrokerConfig,
    per_broker: bool,
    configs: &ConfigMap,
) -> Result<(), ConfigError> {
    check_values(node, per_broker, configs).map_err(|error| ConfigError::OfBroker(Box::new(error)))
}

fn check_values(
    node: &BrokerConfig,
    per_broker: bool,
    configs: &ConfigMap,
) -> Result<(), ConfigError> {
    let those = |is_meant: &dyn Fn(&str, &Key) -> bool| -> Option<Vec<String>> {
        let names = configs.keys().filter(|name| {
            find(Scope::Broker, base_name(name)).is_some_and(|key| is_meant(name, key))
        });
        let names: Vec<String> = names.cloned().collect();
        (!names.is_empty()).then_some(names)
    };
    let is_fixed = |name: &str, key: &Key| !key.is_dynamic() && base_name(name) == name;
    if let Some(keys) = those(&is_fixed) {
        return Err(ConfigError::NotDynamic { keys });
    }
    if let Some(keys) = those(&|name, _| PER_LISTENER.contains(&name)) {
        return Err(ConfigError::OnlyPerListener { keys });
    }
    for (name, text) in configs {
        if let Some(key) = find(Scope::Broker, base_name(name)) {
            key.parse(text)?;
            check_thread_limit(name, text)?;
        }
    }
    let is_own =
        |name: &str, key: &Key| key.mode == UpdateMode::PerBroker || is_checked_by_its_node(name);
    let is_of_listener = |name: &&String| {
        listener_in(name).is_some() && !SHARED_PER_LISTENER.contains(&base_name(name))
    };
    let of_listeners = Vec::from_iter(configs.keys().filter(is_of_listener).cloned());
    let own = those(&is_own).or_else(|| (!of_listeners.is_empty()).then_some(of_listeners));
    if let Some(keys) = own.filter(|_| !per_broker) {
        return Err(ConfigError::OnlyPerBroker { keys });
    }
    protection::check_dynamic(configs)?;
    check_listeners(configs)?;
    let alone = node.with_dynamic_unchecked(&ConfigMap::new(), &without_listeners(configs))?;
    rules::check_single_values(&alone)?;
    check_mistakes(Scope::Broker, configs)
}

/// Checks the configuration that `node` would have with `configs` in place of one of its dynamic layers.
fn check_on_node(
    node: &BrokerConfig,
    per_broker: bool,
    configs: &ConfigMap,
) -> Result<(), ConfigError> {
    let (layers, configs) = (node.layers(), without_listeners(configs));
    let applied = |layer| entries_to_validate(node, Scope::Broker, layer, layer);
    let (shared, own) = (applied(&layers.shared), applied(&layers.own));
    let next = if per_broker {
        node.with_dynamic(&shared, &configs)
    } else {
        node.with_dynamic(&configs, &own)
    }?;
    // The same keys are skipped as in `next`, so that only the change makes a difference.
    let current = node.with_dynamic_unchecked(&shared, &without_listeners(&own))?;
    // A number of threads can always be deleted, and one beyond its limit can be replaced in one step.
    let is_excessive = |key| node.value(key).and_then(number) > Some(thread_limit(key).into());
    let keys = THREADS.iter().copied();
    check_threads(
        &current,
        &next,
        keys.filter(|key| configs.contains_key(*key) && !is_excessive(*key)),
    )?;
    check_listener_threads(node, &configs)?;
    check_default_retention(&current, &next)
}

/// The entries except those of listeners and logins, which the running node checks against its sockets and stores.
fn without_listeners(configs: &ConfigMap) -> ConfigMap {
    let mut configs = configs.clone();
    configs.retain(|name, _| !is_checked_by_its_node(name));
    configs
}

/// A change must not leave the default of the local retention above that of the total one. The static configuration may.
fn check_default_retention(node: &BrokerConfig, next: &BrokerConfig) -> Result<(), ConfigError> {
    for (local_key, key, topic_key) in [
        ("log.local.retention.ms", "log.retention.ms", "retention.ms"),
        (
            "log.local.retention.bytes",
            "log.retention.bytes",
            "retention.bytes",
        ),
    ] {
        let limits = |config: &BrokerConfig| {
            let total = inherited(config, find(Scope::Topic, topic_key)?);
            number(config.value(local_key)?).zip(number(&total))
        };
        if let Some((local, limit)) = limits(next).filter(|it| Some(*it) != limits(node)) {
            check_local_retention((local_key, local, key, limit))?;
        }
    }
    Ok(())
}

/// Checks what can be told about listeners without the static configuration of their node.
fn check_listeners(configs: &ConfigMap) -> Result<(), ListenerError> {
    let all = configs.get("listeners").map_or("", String::as_str);
    let mut entries = all.split(',').map(str::trim).filter(|it| !it.is_empty());
    if let Some(entry) = entries.find(|it| split_endpoint(it).is_none()) {
        let (all, entry) = (all.to_owned(), entry.to_owned());
        return Err(ListenerError::NotAnEndpoint { all, entry });
    }
    Ok(())
}

/// A number of threads changes by a factor of two at most.
fn check_threads(
    node: &BrokerConfig,
    next: &BrokerConfig,
    keys: impl Iterator<Item = &'static str>,
) -> Result<(), ConfigError> {
    for key in keys {
        let (Some(Value::Int(current)), Some(&Value::Int(value))) =
            (node.value(key), next.value(key))
        else {
            continue;
        };
        check_thread_change(key, *current, value)?;
    }
    Ok(())
}

/// The threads of a listener have no effect in Ottla, but Apache Kafka limits their change too.
fn check_listener_threads(node: &BrokerConfig, configs: &ConfigMap) -> Result<(), ConfigError> {
    let count = |text: &String| {
        i32::try_from(number(
            &find(Scope::Broker, NETWORK_THREADS)?.parse(text).ok()?,
        )?)
        .ok()
    };
    let layers = node.layers();
    for (name, text) in configs {
        if base_name(name) == NETWORK_THREADS
            && listener_in(name).is_some()
            && let Some(value) = count(text)
        {
            let given = [&layers.own, &layers.shared, &layers.fixed]
                .into_iter()
                .find_map(|layer| count(layer.get(name)?));
            let current = given.unwrap_or_else(|| node.values().get(NETWORK_THREADS));
            check_thread_change(NETWORK_THREADS, current, value)?;
        }
    }
    Ok(())
}

fn check_thread_change(key: &'static str, current: i32, value: i32) -> Result<(), ConfigError> {
    let reason = if value < current / 2 {
        ThreadBound::Half(current)
    } else if value > current.saturating_mul(2) {
        ThreadBound::Double(current)
    } else {
        return Ok(());
    };
    Err(ConfigError::ThreadCount { key, value, reason })
}

fn check_names(scope: Scope, configs: &ConfigMap) -> Result<(), ConfigError> {
    match configs.keys().find(|name| find(scope, name).is_none()) {
        Some(key) => Err(ConfigError::UnknownKey {
            scope,
            key: key.clone(),
        }),
        None => Ok(()),
    }
}

/// Session timeouts of groups, and the heartbeats that must come more often.
const HEARTBEATS: &[(&str, &str)] = &[
    (
        "consumer.session.timeout.ms",
        "consumer.heartbeat.interval.ms",
    ),
    ("share.session.timeout.ms", "share.heartbeat.interval.ms"),
    (
        "streams.session.timeout.ms",
        "streams.heartbeat.interval.ms",
    ),
];

/// The client attributes that a client metrics subscription can match.
const MATCH_ATTRIBUTES: &[&str] = &[
    "client_id",
    "client_instance_id",
    "client_software_name",
    "client_software_version",
    "client_source_address",
    "client_source_port",
];

const NETWORK_THREADS: &str = "num.network.threads";

/// The only keys that the default of all brokers can set for a single listener.
const SHARED_PER_LISTENER: [&str; 3] = [
    "max.connection.creation.rate",
    "max.connections",
    NETWORK_THREADS,
];

/// Keys that can only change for a single listener, with the prefix `listener.name.NAME.`.
const PER_LISTENER: &[&str] = &[
    "ssl.key.password",
    "ssl.keystore.certificate.chain",
    "ssl.keystore.key",
    "ssl.keystore.location",
    "ssl.keystore.password",
    "ssl.keystore.type",
    "ssl.truststore.certificates",
    "ssl.truststore.location",
    "ssl.truststore.password",
    "ssl.truststore.type",
];

#[cfg(test)]
mod tests;

//! The explanation for each setting that no flow has read.

use std::collections::BTreeSet;

use ottla_client::sasl;
use ottla_config::references::security_keys;

use super::{
    file::{File, Setting, shown},
    flow::Flow,
    rules::{RULES, Rule},
};

/// The prefixes that select a client, longest first.
const CLIENT_PREFIXES: [&str; 14] = [
    "source.consumer.",
    "source.producer.",
    "source.admin.",
    "source.cluster.",
    "target.consumer.",
    "target.producer.",
    "target.admin.",
    "target.cluster.",
    "producer.override.",
    "consumer.override.",
    "admin.override.",
    "consumer.",
    "producer.",
    "admin.",
];

/// Settings with the places at which they are read. All others belong to a flow.
const PLACES: [(&[&str], &str); 7] = [
    (&["clusters"], "without a prefix"),
    (&["use.defaults.from"], "with the prefix SOURCE->TARGET."),
    (
        &[
            "group.id",
            "session.timeout.ms",
            "heartbeat.interval.ms",
            "rebalance.timeout.ms",
            "offset.flush.interval.ms",
            "alias",
        ],
        "with the prefix TARGET.",
    ),
    (
        &[
            "bootstrap.servers",
            "security.protocol",
            "offset.storage.topic",
            "offset.storage.partitions",
            "offset.storage.replication.factor",
        ],
        "with the prefix of a cluster, or without a prefix",
    ),
    (
        &[
            "auto.offset.reset",
            "isolation.level",
            "fetch.min.bytes",
            "fetch.max.bytes",
            "fetch.max.wait.ms",
            "max.partition.fetch.bytes",
            "check.crcs",
            "client.rack",
        ],
        "with the prefix SOURCE.consumer. or SOURCE->TARGET.consumer.",
    ),
    (
        &[
            "compression.type",
            "batch.size",
            "linger.ms",
            "max.request.size",
            "transaction.timeout.ms",
            "max.in.flight.requests.per.connection",
        ],
        "with the prefix TARGET.producer. or SOURCE->TARGET.producer.override.",
    ),
    (
        &[
            "client.id",
            "request.timeout.ms",
            "default.api.timeout.ms",
            "retry.backoff.ms",
            "reconnect.backoff.ms",
            "reconnect.backoff.max.ms",
            "metadata.max.age.ms",
        ],
        "with the prefix CLUSTER.consumer., CLUSTER.producer. or CLUSTER.admin.",
    ),
];

fn is_security_key(name: &str) -> bool {
    security_keys().any(|it| it == name)
}

/// Whether `name` is an `ssl.*` or `sasl.*` setting that our clients apply or refuse.
pub(super) fn is_client_security_key(name: &str) -> bool {
    match name.starts_with("ssl.") {
        true => is_security_key(name) && name != "ssl.secure.random.implementation",
        false => name == "ottla.ssl.crl.location" || sasl::Client::KEYS.contains(&name),
    }
}

/// Reports the settings that have no effect, and refuses those that must not be ignored.
pub(super) fn report(file: &File, clusters: &[&str], flows: &[Flow]) {
    let mut known = file.known_names();
    known.extend(security_keys());
    known.extend(
        RULES
            .iter()
            .flat_map(|it| it.names)
            .filter(|it| !it.ends_with('*')),
    );
    let providers = file
        .scope([""])
        .text("config.providers")
        .unwrap_or_default();
    for setting in file.unread() {
        if !is_provider_setting(providers, setting.key) {
            explain(setting, clusters, &known);
        }
    }
    // The most common mistake: a flow has its topics, but was never turned on.
    for source in clusters {
        for target in clusters.iter().filter(|it| *it != source) {
            let name = format!("{source}->{target}");
            let is_enabled = flows
                .iter()
                .any(|it| it.enabled && it.source.name == *source && it.target.name == *target);
            if !is_enabled && let Some(setting) = file.scope([format!("{name}.")]).get("topics") {
                setting.warn(format_args!("has no effect: {name}.enabled is not true"));
            }
        }
    }
}

fn is_provider_setting(providers: &str, key: &str) -> bool {
    let is_of = |provider: &str| {
        let name = key.strip_prefix(&format!("config.providers.{}.", provider.trim()));
        matches!(
            name,
            Some("class" | "param.allowed.paths" | "param.allowlist.pattern")
        )
    };
    key == "config.providers" || providers.split(',').any(is_of)
}

fn explain(setting: Setting<'_>, clusters: &[&str], known: &BTreeSet<&'static str>) {
    if setting.value.starts_with("->") || setting.key.ends_with("->") {
        return setting.warn("is followed by a space, so the line has no effect. Write SOURCE->TARGET without spaces");
    }
    let Some(rest) = strip_level(setting.key, clusters) else {
        let list = clusters.join(", ");
        return setting.warn(format_args!(
            "has no effect: it names no flow between two of the clusters {list}"
        ));
    };
    let name = CLIENT_PREFIXES.iter().find_map(|it| rest.strip_prefix(it));
    let name = name.filter(|_| !known.contains(rest)).unwrap_or(rest);
    if let Some(rule) = Rule::find(name) {
        match rule.reason {
            _ if rule
                .except
                .iter()
                .any(|it| it.eq_ignore_ascii_case(setting.value)) => {}
            reason if rule.is_error => setting.refuse(format_args!("is not supported: {reason}")),
            reason => setting.warn(format_args!("has no effect: {reason}")),
        }
    } else if is_client_security_key(name) {
        setting.warn("has no effect: no client that reads it has a security.protocol that uses it");
    } else if is_security_key(name) {
        setting.warn("has no effect: the TLS and SASL clients do not use it");
    } else if rest.contains("consumer.")
        && ["group.id", "session.timeout.ms", "heartbeat.interval.ms"].contains(&name)
    {
        setting.warn("has no effect: the source is read without a consumer group");
    } else if known.contains(name) {
        let place = PLACES.iter().find(|(names, _)| names.contains(&name));
        let place = place.map_or(
            "with the prefix SOURCE->TARGET. or without a prefix",
            |it| it.1,
        );
        setting.warn(format_args!(
            "has no effect, as in MirrorMaker 2: {name} is read {place}"
        ));
    } else if ["username", "password"].contains(&setting.key) {
        setting.warn(
            "is unknown. If it continues sasl.jaas.config, end the line before it with a backslash",
        );
    } else if let Some(near) = synonym(name, known).or_else(|| nearest(name, known)) {
        let prefix = shown(&setting.key[..setting.key.len() - name.len()]);
        setting.warn(format_args!("is unknown. Did you mean {prefix}{near}?"));
    } else if let Some((cluster, _)) = rest
        .split_once('.')
        .filter(|(_, name)| known.contains(name) && rest == setting.key)
    {
        setting.warn(format_args!(
            "is unknown, and {} is not listed in clusters",
            shown(cluster)
        ));
    } else {
        setting.warn("is unknown, and has no effect");
    }
}

/// `key` without the prefix of a flow or a cluster. `None` if it names a flow that does not exist.
pub(super) fn strip_level<'a>(key: &'a str, clusters: &[&str]) -> Option<&'a str> {
    let after_cluster = |text: &'a str, except: &str| {
        let others = clusters.iter().filter(|it| **it != except);
        let rests = others.filter_map(|it| text.strip_prefix(*it)?.strip_prefix('.'));
        rests.min_by_key(|rest| rest.len())
    };
    match key.split_once("->") {
        Some((source, rest)) if clusters.contains(&source) => after_cluster(rest, source),
        Some(_) => None,
        None => Some(after_cluster(key, "").unwrap_or(key)),
    }
}

/// The known name that differs from `name` by a missing or an invented last part.
fn synonym(name: &str, known: &BTreeSet<&'static str>) -> Option<&'static str> {
    let longer = [".enabled", ".seconds"].map(|end| format!("{name}{end}"));
    let shorter =
        [".include", ".whitelist", ".regex", ".pattern"].map(|end| name.strip_suffix(end));
    let mut names = longer
        .iter()
        .map(String::as_str)
        .chain(shorter.into_iter().flatten());
    names.find_map(|it| known.get(it).copied())
}

/// The known name that differs from `name` by a typing error.
fn nearest(name: &str, known: &BTreeSet<&'static str>) -> Option<&'static str> {
    let limit = (name.len() / 5).clamp(1, 3);
    let name = name.to_ascii_lowercase().replace('_', ".");
    let similar = known
        .iter()
        .filter(|it| it.len().abs_diff(name.len()) <= limit && !name.ends_with(&format!(".{it}")));
    let distances = similar.map(|it| (strsim::osa_distance(&name, it), *it));
    distances.filter(|it| it.0 <= limit).min().map(|it| it.1)
}

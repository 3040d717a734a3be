//! The verdict on each setting that no flow has read: a refusal if it is probably a mistake, or else a warning.

use std::collections::BTreeSet;

use ottla_client::sasl;
use ottla_config::references::security_keys;

use super::{
    file::{File, Setting},
    flow::Flow,
    mistakes::FILTERS,
    rules::{RULES, Rule},
    spelling::{Vocabulary, strip_level},
};

const REVOCATIONS: &str = "ottla.ssl.crl.location";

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
        false => name == REVOCATIONS || sasl::Client::KEYS.contains(&name),
    }
}

/// Reports the settings that have no effect, and refuses those that must not be ignored.
pub(super) fn report(file: &File, clusters: &[&str], flows: &[Flow]) {
    let mut applied = file.known_names();
    applied.extend(
        security_keys()
            .chain([REVOCATIONS])
            .chain(["config.providers"]),
    );
    let others = RULES.iter().flat_map(|rule| rule.names.iter().copied());
    let words = Vocabulary::new(
        file,
        clusters,
        applied,
        others.filter(|name| !name.ends_with('*')),
    );
    let unread = file.unread();
    let unread_keys = BTreeSet::from_iter(unread.iter().map(|setting| setting.key));
    let read = file
        .all()
        .filter(|setting| !unread_keys.contains(setting.key));
    let read = read.filter_map(|setting| {
        Some((
            words.name(strip_level(setting.key, clusters)?),
            setting.value,
        ))
    });
    let read = BTreeSet::from_iter(read);
    // Kafka Connect's REST server takes its key stores from the same keys as the clients.
    if file.all().any(|setting| {
        setting.key.ends_with("listeners") && setting.value.to_ascii_lowercase().contains("https:")
    }) {
        unread
            .iter()
            .filter(|setting| setting.key.contains("ssl."))
            .for_each(Setting::excuse);
    }
    let providers = file
        .scope([""])
        .text("config.providers")
        .unwrap_or_default();
    for setting in unread {
        if !is_provider_setting(providers, setting.key) {
            explain(setting, &words, &read);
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

fn explain(setting: Setting<'_>, words: &Vocabulary<'_>, read: &BTreeSet<(&str, &str)>) {
    if setting.value.starts_with("->") || setting.key.ends_with("->") {
        return setting.refuse("is followed by a space. Write SOURCE->TARGET without spaces");
    }
    let enables_flow = setting.key.contains("->")
        && setting
            .key
            .rsplit("->")
            .next()
            .and_then(|rest| rest.split_once('.'))
            .is_some_and(|(_, name)| name == "enabled")
        && !setting.value.eq_ignore_ascii_case("false");
    if !enables_flow && words.is_of_retired_cluster(setting.key) {
        return setting.warn("has no effect: its cluster is not listed in clusters");
    }
    let Some(rest) = strip_level(setting.key, words.clusters) else {
        return setting.refuse(format_args!(
            "names no flow. {}",
            words.flow_advice(setting.key)
        ));
    };
    let name = words.name(rest);
    if let Some(rule) = Rule::find(name) {
        match rule.reason {
            _ if rule
                .except
                .iter()
                .any(|it| it.eq_ignore_ascii_case(setting.value)) => {}
            reason if rule.is_error => setting.refuse(format_args!("is not supported: {reason}")),
            reason => setting.warn(format_args!("has no effect: {reason}")),
        }
        return;
    }
    // A line is harmless if it asks for nothing, or if the same value is also set where it is read.
    let is_harmless = read.contains(&(name, setting.value));
    if is_client_security_key(name) {
        if is_harmless || setting.value.is_empty() || setting.is_excused() {
            setting.warn(
                "has no effect: no client that reads it has a security.protocol that uses it",
            );
        } else {
            setting.refuse(format_args!(
                "is read by no client. Write it as CLUSTER.{name}, and set CLUSTER.security.protocol"
            ));
        }
    } else if is_security_key(name) {
        setting.warn("has no effect: the TLS and SASL clients do not use it");
    } else if rest.contains("consumer.")
        && ["group.id", "session.timeout.ms", "heartbeat.interval.ms"].contains(&name)
    {
        setting.warn("has no effect: the source is read without a consumer group");
    } else if words.knows(name) {
        let place = PLACES.iter().find(|(names, _)| names.contains(&name));
        let place = place.map_or(
            "with the prefix SOURCE->TARGET. or without a prefix",
            |it| it.1,
        );
        if is_decisive(name) && !is_harmless {
            setting.refuse(format_args!("is misplaced: {name} is read {place}"));
        } else {
            setting.warn(format_args!(
                "has no effect, as in MirrorMaker 2: {name} is read {place}"
            ));
        }
    } else if ["username", "password"].contains(&setting.key) {
        setting.refuse(
            "is unknown. If it continues sasl.jaas.config, end the line before it with a backslash",
        );
    } else if let Some(advice) = words.advice(setting.key, rest) {
        setting.refuse(format_args!("is unknown. {advice}"));
    } else {
        setting.warn("is unknown, and has no effect");
    }
}

/// Whether the setting `name` decides what is copied, where to, or how securely. Most other settings only tune a client.
fn is_decisive(name: &str) -> bool {
    FILTERS.contains(&name)
        || name.ends_with("enabled")
        || name.starts_with("replication.policy.")
        || [
            "bootstrap.servers",
            "security.protocol",
            "ottla.start.group",
            "use.defaults.from",
        ]
        .contains(&name)
}

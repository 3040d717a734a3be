//! Checks that the server's source code reads every key that is not marked, and none that is.

use std::{fs, path::Path};

use regex::Regex;

use crate::{
    BrokerConfig, Key, Scope, Sources, dynamic::validate::group_bound, keys,
    schema::table::sorted_keys,
};

/// Keys that this crate turns into another value, with the code that reads that value. `*` ends a prefix.
const DERIVED: &[(&str, &str)] = &[
    ("advertised.listeners", "listeners.advertised"),
    ("broker.id", "identity.node_id"),
    ("config.providers", "sources.load"),
    ("confluent.key.schema.validation", ".schema_validation"),
    ("confluent.key.subject.name.strategy", "rule.strategy"),
    ("ottla.key.schema.data.validation", ".checks_data"),
    ("confluent.value.schema.validation", ".schema_validation"),
    ("confluent.value.subject.name.strategy", "rule.strategy"),
    ("ottla.value.schema.data.validation", ".checks_data"),
    ("controller.listener.names", ".controller_names"),
    ("delegation.token.secret.key", ".delegation_token_key"),
    ("early.start.listeners", ".starts_early"),
    ("inter.broker.listener.name", ".inter_broker"),
    (
        "internal.metadata.log.segment.bytes",
        "metadata_log.segment_bytes",
    ),
    ("listener.security.protocol.map", ".protocol"),
    ("listeners", "listeners.listeners"),
    ("log.dir", "logs.dirs"),
    ("security.inter.broker.protocol", ".inter_broker"),
    (
        "connection.failed.authentication.delay.ms",
        "settings.failure_delay",
    ),
    ("opa.authorizer.metrics.enabled", ".asks_opa"),
    ("ottla.authentication.timeout.ms", "settings.timeout"),
    ("ottla.fast.failover.enable", "failover.is_enabled"),
    (
        "ottla.deleted.topic.retention.ms",
        ".deleted_topic_retention_ms",
    ),
    ("ottla.delivery.paused", "is_topic_paused"),
    ("ottla.delivery.target", "delays.target"),
    ("ottla.delivery.delay.ms", "delays.fixed_ms"),
    ("ottla.delivery.max.delay.ms", "delays.max_ms"),
    ("ottla.partitioner", "config.partitioner"),
    ("ottla.produce.validation", ".relaxes_validation"),
    ("ottla.repartition", ".is_being_replaced"),
    ("ottla.protected.topics.pattern", ".deletion_refusal"),
    ("ottla.scrub.interval.ms", ".scrub_interval"),
    ("ottla.topic.policy.configs", "policy.check_config"),
    ("ottla.topic.policy.exempt.pattern", "policy.check_name"),
    ("ottla.topic.policy.name.pattern", "policy.check_name"),
    ("ottla.topic.policy.partitions", "policy.check_partitions"),
    (
        "ottla.topic.policy.replication.factor",
        "policy.check_replication_factor",
    ),
    ("sasl.login.retry.backoff.ms", "{retry}.backoff.ms"),
    ("sasl.login.retry.backoff.max.ms", "{retry}.backoff.max.ms"),
    (
        "sasl.oauthbearer.jwks.endpoint.retry.backoff.ms",
        "{retry}.backoff.ms",
    ),
    (
        "sasl.oauthbearer.jwks.endpoint.retry.backoff.max.ms",
        "{retry}.backoff.max.ms",
    ),
    ("sasl.oauthbearer.expected.audience", "expected.{what}"),
    ("sasl.oauthbearer.expected.issuer", "expected.{what}"),
    (
        "sasl.oauthbearer.allow.unverified.audience",
        "unverified.{what}",
    ),
    (
        "sasl.oauthbearer.allow.unverified.issuer",
        "unverified.{what}",
    ),
    ("cleanup.policy", "cleanup.delete"),
    ("compression.type", "CompressionPolicy::Producer"),
    ("compression.gzip.level", "CompressionPolicy::Gzip { level"),
    ("compression.lz4.level", "CompressionPolicy::Lz4 { level"),
    ("compression.zstd.level", "CompressionPolicy::Zstd { level"),
    (
        "follower.replication.throttled.replicas",
        ".follower_throttled_replicas",
    ),
    (
        "leader.replication.throttled.replicas",
        ".leader_throttled_replicas",
    ),
    ("internal.segment.bytes", "topic.segment_bytes"),
    ("message.timestamp.type", ".timestamp_type"),
    ("remote.log.storage.system.enable", "tiering().is_enabled"),
    ("ottla.tiering.url", ".remote_store_properties"),
    ("ottla.tiering.cache.bytes", ".remote_store_properties"),
    (
        "remote.log.storage.manager.impl.prefix",
        ".remote_store_properties",
    ),
    (
        "remote.log.storage.manager.class.name",
        ".remote_store_properties",
    ),
    ("remote.log.metadata.manager.impl.prefix", ".metadata_topic"),
    ("remote.log.metadata.manager.class.name", ".metadata_topic"),
    (
        "remote.log.metadata.custom.metadata.max.bytes",
        ".custom_metadata_max_bytes",
    ),
    ("remote.log.manager.copier.thread.pool.size", ".max_copies"),
    (
        "remote.log.manager.expiration.thread.pool.size",
        ".max_deletions",
    ),
    (
        "remote.log.manager.follower.thread.pool.size",
        ".max_follower_tasks",
    ),
    ("remote.log.manager.task.interval.ms", ".task_interval"),
    ("remote.log.manager.task.retry.backoff.ms", ".retry_backoff"),
    (
        "remote.log.manager.task.retry.backoff.max.ms",
        ".retry_backoff_max",
    ),
    ("remote.log.manager.task.retry.jitter", ".retry_jitter"),
    ("remote.log.reader.threads", ".max_reads"),
    ("remote.log.reader.max.pending.tasks", ".max_pending_reads"),
    ("remote.log.manager.copy.*", ".copy_quota"),
    ("remote.log.manager.fetch.*", ".fetch_quota"),
    ("remote.fetch.max.wait.ms", ".fetch_max_wait"),
    (
        "remote.list.offsets.request.timeout.ms",
        ".list_offsets_timeout",
    ),
    (
        "follower.fetch.last.tiered.offset.enable",
        ".follower_starts_after_uploaded",
    ),
    ("ottla.tiering.bucket.id", ".bucket_id"),
    ("ottla.tiering.max.upload.delay.ms", ".max_upload_delay"),
    ("ottla.backup.brokers", "BACKUP_BROKERS"),
    ("ottla.backup.enable", ".is_backup_enabled"),
    ("ottla.backup.all.topics", ".backs_up_all_topics"),
    ("ottla.backup.interval.ms", ".backup_interval"),
    ("ottla.backup.retention.ms", ".backup_retention"),
    // `ottla.restore.source` is a note that `ottla restore` keeps for itself.
    ("ottla.restore.*", ".is_being_restored"),
    ("ottla.mirror.*", ".mirror_state()"),
    ("ottla.topic.owner", "OWNER"),
    ("ottla.schema.registry.highest.id", "HIGHEST_SCHEMA_ID"),
    ("remote.copy.lag.ms", ".copy_lag_ms"),
    ("remote.copy.lag.bytes", ".copy_lag_bytes"),
    ("remote.log.copy.disable", ".is_copy_disabled"),
    ("remote.log.delete.on.disable", "validate_topic_change"),
    ("remote.storage.enable", ".tiering()"),
];

struct Usage {
    /// The server's code without tests and comments.
    code: String,
    /// Keys with the expression that reads their typed field.
    fields: Vec<(Scope, String, String)>,
    node: BrokerConfig,
}

fn regex(pattern: &str) -> Regex {
    Regex::new(pattern).unwrap()
}

fn read_code(path: &Path, files: &mut Vec<String>) {
    // `ottla check` reads the keys of metrics reporters only to warn that they have no effect.
    if path.file_stem().is_some_and(|name| name == "tests") || path.ends_with("check/reporters.rs")
    {
        return;
    }
    if path.is_dir() {
        for entry in fs::read_dir(path).unwrap() {
            read_code(&entry.unwrap().path(), files);
        }
        return;
    }
    let text = fs::read_to_string(path).unwrap();
    let lines = text
        .lines()
        .take_while(|line| *line != "mod tests {")
        .map(str::trim);
    let lines: Vec<_> = lines.filter(|line| !line.starts_with("//")).collect();
    files.push(lines.join("\n").replace("\n.", "."));
}

impl Usage {
    fn read() -> Self {
        let root = Path::new(env!("CARGO_MANIFEST_DIR")).join("../..");
        let mut files = Vec::new();
        for package in [
            "crates/server/security",
            "crates/server/node",
            "crates/server/quorum",
            "crates/broker",
            "crates/metadata",
            "crates/server/tls",
            "bins/ottla",
        ] {
            read_code(&root.join(package).join("src"), &mut files);
        }
        // After `let limits = &config.metadata_log;`, `limits.x` reads `metadata_log.x`.
        let alias = regex(r"let (\w+) = &[\w.()]*config[\w.()]*\.(\w+);");
        let parameter = regex(r"(\w+): &?MetadataLogConfig\b");
        let mut code = files.concat();
        for file in &files {
            for found in parameter.captures_iter(file) {
                code += &file.replace(&format!("{}.", &found[1]), "metadata_log.");
            }
            for found in alias.captures_iter(file) {
                code += &file.replace(&format!("{}.", &found[1]), &format!("{}.", &found[2]));
            }
        }
        let (mut fields, mut section) = (Vec::new(), String::new());
        for found in regex(r#"(?m)^    (\w+) \{$|(\w+): .* = "(.*)""#)
            .captures_iter(include_str!("../node/sections.rs"))
        {
            match found.get(1) {
                Some(name) => {
                    section = name
                        .as_str()
                        .replace("MetadataLog", "metadata_log")
                        .to_lowercase()
                }
                None => fields.push((
                    Scope::Broker,
                    found[3].to_owned(),
                    format!("{section}.{}", &found[2]),
                )),
            }
        }
        for found in regex(r#"(\w+): [^=\n]*values\.get\("(.*)"\)"#)
            .captures_iter(include_str!("../topic.rs"))
        {
            fields.push((Scope::Topic, found[2].to_owned(), format!(".{}", &found[1])));
        }
        Self {
            code,
            fields,
            node: Sources::default().load().unwrap().config,
        }
    }

    fn has(&self, expression: &str) -> bool {
        let mut rests = self.code.split(expression).skip(1);
        rests.any(|rest| !rest.starts_with(|char: char| char.is_alphanumeric() || char == '_'))
    }

    fn is_used(&self, scope: Scope, key: &Key) -> bool {
        // Automatic balancing reads its own records from this key, which collects no metrics.
        if scope == Scope::ClientMetrics && key.name == "metrics" {
            return false;
        }
        let names_key = |name: &str| match name.strip_suffix('*') {
            Some(prefix) => key.name.starts_with(prefix),
            None => name == key.name,
        };
        if let Some((_, expression)) = DERIVED.iter().find(|(name, _)| names_key(name)) {
            return self.has(expression);
        }
        let is_bound_of = |group: &Key| {
            let mut bounds = ["min", "max"]
                .into_iter()
                .filter_map(|side| group_bound(&self.node, group.name, side));
            bounds.any(|(name, _)| name == key.name)
        };
        let is_inherited = |heirs: Scope| {
            keys(heirs).iter().any(|heir| {
                (heir.synonyms.contains(&key.name) || is_bound_of(heir))
                    && self.is_used(heirs, heir)
            })
        };
        self.fields
            .iter()
            .any(|(of, name, field)| *of == scope && name == key.name && self.has(field))
            || scope == Scope::Broker && (is_inherited(Scope::Topic) || is_inherited(Scope::Group))
            || self.has(&format!("\"{}\"", key.name))
    }
}

#[test]
fn every_key_is_either_used_or_marked() {
    // Cargo adds this file to a package, which does not contain the server's source code.
    if Path::new(env!("CARGO_MANIFEST_DIR"))
        .join("Cargo.toml.orig")
        .exists()
    {
        return;
    }
    let usage = Usage::read();
    let mut wrong = Vec::new();
    for scope in [
        Scope::Broker,
        Scope::Topic,
        Scope::Group,
        Scope::ClientMetrics,
    ] {
        for key in sorted_keys(scope)
            .iter()
            .filter(|key| key.missing_protection.is_none())
        {
            match (usage.is_used(scope, key), key.no_effect()) {
                (false, None) => wrong.push(format!(
                    "{}: implement it, or add it to NO_EFFECT",
                    key.name
                )),
                (true, Some(_)) => wrong.push(format!(
                    "{}: is read, so remove it from NO_EFFECT",
                    key.name
                )),
                _ => {}
            }
        }
    }
    assert!(wrong.is_empty(), "{wrong:#?}");
}

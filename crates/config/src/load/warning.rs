//! Warnings about a configuration that is accepted.

use std::{collections::BTreeMap, fmt};

use ottla_types::{BrokerId, text::Quoted};

use super::removed::is_removed;
use crate::{
    error::MULTI_NODE_ADVICE,
    node::{broker::BrokerConfig, listeners::SecurityProtocol},
    properties::{Properties, providers::is_store_secret},
    schema::{
        key::Key,
        table::{base_name, find},
    },
    terms::{ConfigMap, Scope},
};

/// A warning about a configuration that is accepted. Keys that came as environment variables are
/// shown with the name of the variable.
#[derive(Debug, Clone, PartialEq, Eq)]
#[non_exhaustive]
pub enum Warning {
    /// The key is unknown.
    UnknownKey {
        /// The key.
        key: String,
    },
    /// A key that Apache Kafka has removed.
    RemovedKey {
        /// The key.
        key: String,
    },
    /// An authorizer key is set, but no authorizer is configured.
    NoAuthorizer {
        /// The key.
        key: String,
    },
    /// Keys of TLS and SASL, while no listener uses either.
    NoSecureListener {
        /// The keys.
        keys: Vec<String>,
    },
    /// Variables that replace values of the configuration file.
    OverriddenFile {
        /// Their names.
        variables: Vec<String>,
    },
    /// A variable for the Java machine.
    JavaVariable {
        /// Its name.
        name: String,
    },
    /// The configuration is of the time before KRaft.
    BeforeKRaft {
        /// Id that the node takes.
        node_id: BrokerId,
    },
    /// A late heartbeat would fence the broker.
    SlowHeartbeat {
        /// `broker.heartbeat.interval.ms`
        heartbeat_ms: i32,
        /// `broker.session.timeout.ms`
        session_ms: i32,
    },
    /// A data directory exists under Java's literal reading of the configuration, and stays in use.
    LiteralPath {
        /// The key.
        key: &'static str,
        /// The path in use.
        literal: String,
        /// The path that a new node would use.
        intended: String,
    },
    /// A path is used as written, but is probably not the intended one.
    SuspiciousPath {
        /// The key.
        key: &'static str,
        /// The path.
        path: String,
        /// The likely mistake.
        cause: &'static str,
    },
    /// A key that is accepted for compatibility only.
    NoEffect {
        /// The key.
        key: String,
        /// The reason.
        reason: &'static str,
    },
    /// A value looks like a reference, but its provider is not declared.
    NoProvider {
        /// The key.
        key: String,
    },
    /// Lines after a secret look like the rest of its value, but were read as keys.
    StrayLines {
        /// The key of the secret.
        key: String,
    },
    /// An entry of `super.users` looks like several principals.
    JoinedSuperUsers {
        /// The entry.
        entry: String,
    },
    /// `ssl.client.auth` is set, but does not apply to a SASL_SSL listener.
    NoClientAuth {
        /// The listener.
        listener: String,
    },
    /// The value of a variable differs from its text, which earlier releases used as written.
    ChangedVariable {
        /// The variable.
        name: String,
        /// The rule of properties files that changes the value.
        rule: &'static str,
    },
    /// A PEM text or JAAS entry on several lines is used whole, although Apache Kafka's image cannot read it.
    MultiLineVariable {
        /// The variable.
        name: String,
    },
    /// Apache Kafka reads another value from the configuration file, or does not find the key.
    UnlikeJava {
        /// The key.
        key: String,
    },
    /// A key has another value than the one that is written, or than its usual default.
    Implied {
        /// The key.
        key: &'static str,
        /// The value, and the reason for it.
        meaning: &'static str,
    },
}

impl Warning {
    /// Whether the warning is still true with the node's dynamic configuration, which may add listeners.
    #[doc(hidden)]
    #[must_use]
    pub fn holds_with(&self, dynamic: &BrokerConfig) -> bool {
        !matches!(self, Self::NoSecureListener { .. })
            || !dynamic.uses_protocol(SecurityProtocol::is_secure)
    }

    /// The variables among `variables` whose keys have another value in the configuration file.
    pub(super) fn overridden_file(
        file: &ConfigMap,
        environment: &ConfigMap,
        variables: &BTreeMap<String, String>,
    ) -> Option<Self> {
        let is_replaced = |key: &String| {
            let value = file.get(key);
            value.is_some() && value != environment.get(key)
        };
        let replacing = variables.iter().filter(|(key, _)| is_replaced(key));
        let variables: Vec<String> = replacing.map(|(_, name)| name.clone()).collect();
        (!variables.is_empty()).then_some(Self::OverriddenFile { variables })
    }

    /// Replaces the warnings that would print the rest of a secret, such as the lines of a pasted PEM key.
    pub(super) fn hide_stray_lines(warnings: &mut Vec<Self>, file: &Properties) {
        let mut secret: Option<&str> = None;
        let mut keys: Vec<&str> = file.iter().map(|(key, _)| key).collect();
        keys.sort_by_key(|key| file.line_of(key));
        for key in keys {
            let is_unknown =
                |it: &Self| matches!(it, Self::UnknownKey { key: name } if name == key);
            // Neither Base64 nor the name of a JAAS option has a dot, while real keys do.
            match (secret, warnings.iter().position(is_unknown)) {
                (Some(secret), Some(index)) if !key.contains('.') => {
                    warnings.remove(index);
                    let stray = Self::StrayLines {
                        key: secret.to_owned(),
                    };
                    if !warnings.contains(&stray) {
                        warnings.push(stray);
                    }
                }
                _ => {
                    let is_secret = find(Scope::Broker, base_name(key))
                        .is_some_and(Key::is_sensitive)
                        || is_store_secret(key);
                    secret = is_secret.then_some(key);
                }
            }
        }
    }

    /// The warnings about security settings that do less than they seem to.
    fn of_security(config: &BrokerConfig) -> Vec<Self> {
        let super_users = config.text("super.users").unwrap_or_default();
        let joined = super_users
            .split(';')
            .map(str::trim)
            .filter(|entry| entry.matches("User:").count() > 1);
        let mut warnings: Vec<Self> = joined
            .map(|entry| Self::JoinedSuperUsers {
                entry: entry.to_owned(),
            })
            .collect();
        let padded = super_users
            .split(';')
            .filter(|it| config.asks_opa() && *it != it.trim() && !it.trim().is_empty());
        warnings.extend(padded.map(|entry| Self::NoEffect {
            key: format!("The entry {} of super.users", Quoted(entry)),
            reason: "as in the OPA plugin, it must have no blanks around it",
        }));
        warnings.extend(
            config
                .names_zookeeper_authorizer()
                .then_some(Self::Implied {
                    key: "authorizer.class.name",
                    meaning: "StandardAuthorizer, which does not read the ACLs in ZooKeeper",
                }),
        );
        if config
            .text("ssl.client.auth")
            .is_some_and(|it| it != "none")
        {
            for endpoint in &config.listeners.listeners {
                let listener = &endpoint.listener;
                if endpoint.protocol == SecurityProtocol::SaslSsl
                    && !config
                        .tls_properties(listener)
                        .contains_key("ssl.client.auth")
                {
                    warnings.push(Self::NoClientAuth {
                        listener: listener.clone(),
                    });
                }
            }
        }
        warnings
    }

    /// The warnings about `config`. `variables` has the variable of each key that came from one.
    pub(super) fn of(config: &BrokerConfig, variables: &BTreeMap<String, String>) -> Vec<Self> {
        let given_as = |key: &str| variables.get(key).map_or(key, String::as_str).to_owned();
        let has_authorizer = config
            .text("authorizer.class.name")
            .is_some_and(|class| !class.is_empty());
        let mut warnings = Vec::new();
        for name in config.unknown_keys() {
            let key = given_as(name);
            warnings.push(match name {
                _ if is_removed(name) => Self::RemovedKey { key },
                _ if !AUTHORIZER.contains(&name) => Self::UnknownKey { key },
                _ if has_authorizer => continue,
                _ => Self::NoAuthorizer { key },
            });
        }
        let is_secure = |name: &&String| {
            ["ssl.", "ottla.ssl.", "sasl.", "connections.max.reauth.ms"]
                .iter()
                .any(|it| base_name(name).starts_with(it))
        };
        let has_secure_listener = config.uses_protocol(SecurityProtocol::is_secure);
        // Without one, the keys of TLS and SASL share one warning.
        for name in config
            .layers()
            .fixed
            .keys()
            .filter(|name| has_secure_listener || !is_secure(name))
        {
            let warning = |reason| Self::NoEffect {
                key: given_as(name),
                reason,
            };
            let is_idle = config.is_of_other_authorizer(name);
            let idle = is_idle
                .then_some("authorizer.class.name does not name the authorizer that reads it");
            let idle = idle.or_else(|| config.no_tiering_effect(name));
            warnings.extend(config.no_static_effect(name).or(idle).map(warning));
        }
        if !has_secure_listener {
            let given = config.layers().fixed.keys().filter(is_secure);
            let keys: Vec<String> = given.map(|key| given_as(key)).collect();
            if !keys.is_empty() {
                warnings.push(Self::NoSecureListener { keys });
            }
        }
        warnings.extend(Self::of_security(config));
        let identity = &config.identity;
        if identity.heartbeat_interval_ms.saturating_mul(2) > identity.session_timeout_ms {
            warnings.push(Self::SlowHeartbeat {
                heartbeat_ms: identity.heartbeat_interval_ms,
                session_ms: identity.session_timeout_ms,
            });
        }
        warnings
    }
}

/// Keys that Apache Kafka's authorizer reads.
pub(super) const AUTHORIZER: &[&str] = &["allow.everyone.if.no.acl.found", "super.users"];

impl fmt::Display for Warning {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::NoEffect { key, reason } => write!(f, "{key} has no effect: {reason}"),
            Self::LiteralPath {
                key,
                literal,
                intended,
            } => write!(
                f,
                "{key} means {}, but the data is in {}, from a literal reading of the \
                 configuration. That directory stays in use. To change this, stop the node and move it",
                Quoted(intended),
                Quoted(literal)
            ),
            Self::SuspiciousPath { key, path, cause } => {
                write!(
                    f,
                    "{key} uses the path {} as written: {cause}",
                    Quoted(path)
                )
            }
            Self::NoProvider { key } => write!(
                f,
                "{key} is used as written: it refers to a provider that config.providers does not list"
            ),
            Self::StrayLines { key } => write!(
                f,
                "The lines after {key} are ignored. If they are part of its value, end each but the last with a backslash"
            ),
            Self::JoinedSuperUsers { entry } => write!(
                f,
                "super.users has {} as one principal. Separate principals with semicolons",
                Quoted(entry)
            ),
            Self::NoClientAuth { listener } => write!(
                f,
                "ssl.client.auth does not apply to the SASL_SSL listener {listener}. To ask for client certificates \
                 there, set listener.name.{}.ssl.client.auth",
                listener.to_lowercase()
            ),
            Self::ChangedVariable { name, rule } => write!(
                f,
                "{name} is read as a line of a properties file, as in Apache Kafka's image: {rule}. Earlier releases \
                 of Ottla used the value as written"
            ),
            Self::MultiLineVariable { name } => write!(
                f,
                "{name} is used as written, but Apache Kafka's image would read only its first line. To suit both, \
                 write each line break as \\n"
            ),
            Self::UnlikeJava { key } => write!(
                f,
                "Apache Kafka would read {key} differently: its line has characters beyond ASCII, or blanks after a \
                 backslash. To suit both, remove them or write them as \\uXXXX"
            ),
            Self::Implied { key, meaning } => write!(f, "{key} is taken as {meaning}"),
            Self::UnknownKey { key } => write!(f, "{key} is not a known configuration"),
            Self::RemovedKey { key } => {
                write!(f, "{key} is no longer a configuration and has no effect")
            }
            Self::NoAuthorizer { key } => write!(
                f,
                "{key} has no effect: authorizer.class.name is not set, and everybody may do everything"
            ),
            Self::NoSecureListener { keys } => write!(
                f,
                "No listener uses TLS or SASL; without effect: {}",
                keys.join(", ")
            ),
            Self::OverriddenFile { variables } => write!(
                f,
                "Environment variables that override the configuration file: {}",
                variables.join(", ")
            ),
            Self::JavaVariable { name } => {
                write!(
                    f,
                    "{name} is ignored: it is meant for a Java machine, and there is none. Only JVM options that concern security apply"
                )
            }
            Self::BeforeKRaft { node_id } => write!(
                f,
                "process.roles is not set: the configuration is taken for one from before KRaft, \
                 and the node runs as broker and controller {node_id}, a cluster of its own. Brokers that share \
                 a zookeeper.connect do not find each other. {MULTI_NODE_ADVICE}"
            ),
            Self::SlowHeartbeat {
                heartbeat_ms,
                session_ms,
            } => write!(
                f,
                "broker.heartbeat.interval.ms ({heartbeat_ms} ms) must be less than or equal to half of the \
                 broker.session.timeout.ms ({session_ms} ms). The broker.session.timeout.ms is configured on \
                 controller. The broker.heartbeat.interval.ms is configured on broker. If a broker doesn't send \
                 heartbeat request within broker.session.timeout.ms, it loses broker lease. Please increase \
                 broker.session.timeout.ms or decrease broker.heartbeat.interval.ms."
            ),
        }
    }
}

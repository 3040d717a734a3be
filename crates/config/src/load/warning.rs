//! Warnings about a configuration that is accepted.

use std::{collections::BTreeMap, fmt};

use ottla_types::{BrokerId, text::Quoted};

use crate::{
    error::MULTI_NODE_ADVICE,
    mistakes::is_removed,
    node::{authorization::AUTHORIZER_KEYS, broker::BrokerConfig},
    terms::ConfigMap,
};

/// A warning about a configuration that is accepted. Keys that came as environment variables are
/// shown with the name of the variable.
#[derive(Debug, Clone, PartialEq, Eq)]
#[non_exhaustive]
pub enum Warning {
    /// The key is unknown, and probably belongs to another program.
    UnknownKey {
        /// The key.
        key: String,
    },
    /// A key that Apache Kafka has removed.
    RemovedKey {
        /// The key.
        key: String,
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

    /// The warnings about security settings that do less than they seem to.
    fn of_security(config: &BrokerConfig) -> Vec<Self> {
        let super_users = config.text("super.users").unwrap_or_default();
        let padded = super_users
            .split(';')
            .filter(|it| config.asks_opa() && *it != it.trim() && !it.trim().is_empty());
        let mut warnings = Vec::from_iter(padded.map(|entry| Self::NoEffect {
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
        warnings
    }

    /// The warnings about `config`. `variables` has the variable of each key that came from one.
    pub(super) fn of(config: &BrokerConfig, variables: &BTreeMap<String, String>) -> Vec<Self> {
        let given_as = |key: &str| variables.get(key).map_or(key, String::as_str).to_owned();
        let mistakes = config.mistakes();
        let is_harmless = |name: &&String| mistakes.iter().all(|mistake| mistake.key != **name);
        let mut warnings = Vec::new();
        for name in config.layers().fixed.keys().filter(is_harmless) {
            let key = given_as(name);
            let is_of_authorizer = AUTHORIZER_KEYS.contains(&name.as_str());
            if config.is_unknown_key(name) {
                warnings.push(match is_removed(name) {
                    true => Self::RemovedKey { key },
                    false => Self::UnknownKey { key },
                });
                continue;
            }
            let is_idle =
                config.is_of_other_authorizer(name) || is_of_authorizer && !config.has_authorizer();
            let idle = is_idle
                .then_some("authorizer.class.name does not name the authorizer that reads it");
            let reason = config
                .no_static_effect(name)
                .or(idle)
                .or_else(|| config.no_tiering_effect(name));
            warnings.extend(reason.map(|reason| Self::NoEffect { key, reason }));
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

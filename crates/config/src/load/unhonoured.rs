//! Security variables of container images that Ottla does not honour. Each stops the start, since the node could
//! otherwise admit other clients than the image does.

use super::{bitnami, environment, is_referenced};
use crate::{
    error::ConfigError,
    node::{broker::BrokerConfig, listeners::SecurityProtocol},
    terms::ConfigMap,
};

/// Variables from which an image creates SASL users, also with the suffix `_FILE`.
const USERS: &[&str] = &[
    "KAFKA_BROKER_PASSWORD",
    "KAFKA_BROKER_USER",
    "KAFKA_CLIENT_PASSWORDS",
    "KAFKA_CLIENT_USERS",
    "KAFKA_CONTROLLER_PASSWORD",
    "KAFKA_CONTROLLER_USER",
    "KAFKA_INTER_BROKER_PASSWORD",
    "KAFKA_INTER_BROKER_USER",
    "SERVER_SCRAM_CREDENTIALS",
];

/// Variables that name a source of any settings, in the images of Bitnami, wurstmeister and `kafka-native`.
const OTHER_SOURCES: &[&str] = &[
    "CUSTOM_INIT_SCRIPT",
    "KAFKA_MOUNTED_CONF_DIR",
    "SERVER_PROPERTIES_FILE",
];

/// The environment of a node, and the configuration that has resulted from it.
pub(super) struct Variables<'a> {
    pub(super) all: &'a [(String, String)],
    /// The values that refer to config providers, as written.
    pub(super) references: &'a ConfigMap,
    pub(super) has_file: bool,
    pub(super) config: &'a BrokerConfig,
}

impl Variables<'_> {
    /// An error for each variable that is not honoured.
    pub(super) fn errors(&self) -> Vec<ConfigError> {
        let set = self
            .all
            .iter()
            .filter(|(name, value)| !value.is_empty() && !is_referenced(name, self.references));
        let refused =
            set.filter_map(|(name, value)| Some((name.clone(), self.reason(name, value)?)));
        refused
            .map(|(name, reason)| ConfigError::Variable { name, reason })
            .collect()
    }

    fn reason(&self, name: &str, value: &str) -> Option<String> {
        let listeners = &self.config.listeners;
        let is_off = ["false", "no", "none", "off", "0"].contains(&&*value.trim().to_lowercase());
        let reason = if USERS.contains(&name.trim_end_matches("_FILE")) {
            // Without SASL, the images ignore them too.
            self.config.uses_protocol(SecurityProtocol::uses_sasl).then_some(
                "Ottla does not create users from it. Put PLAIN users and the node's own login in \
                 listener.name.LISTENER.MECHANISM.sasl.jaas.config, and create SCRAM users with `ottla configs`",
            )?
        } else if OTHER_SOURCES.contains(&name) && !self.has_own_file() {
            "Ottla does not read the settings that it leads to. Put them in the configuration file or in KAFKA_ variables"
        } else if name == "ALLOW_PLAINTEXT_LISTENER" && is_off {
            let open = listeners
                .broker_listeners()
                .find(|it| !it.protocol.is_secure())?;
            return Some(format!(
                "it forbids PLAINTEXT, which the listener {} uses",
                open.listener
            ));
        } else if let Some(plain) = name
            .strip_suffix("_FILE")
            .or_else(|| name.strip_suffix("_COMMAND"))
            && is_for_security(plain)
        {
            return Some(format!(
                "Ottla takes no value from a file or command in this way. Set {plain} itself"
            ));
        } else {
            return None;
        };
        Some(reason.to_owned())
    }

    /// Whether the user has named the configuration file. In Ottla's image, the start script chooses it.
    fn has_own_file(&self) -> bool {
        self.has_file && self.all.iter().all(|(name, _)| name != "OTTLA_CONTAINER")
    }
}

/// Whether a variable sets JVM options or a known security setting.
fn is_for_security(name: &str) -> bool {
    let key = name
        .strip_prefix("KAFKA_")
        .map(|it| bitnami::key_of(it.trim_start_matches("CFG_")));
    ["KAFKA_OPTS", "JAVA_TOOL_OPTIONS"].contains(&name)
        || bitnami::tls_keys(name).is_some()
        || key.is_some_and(|it| environment::is_security_key(&it))
}

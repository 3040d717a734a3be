//! Security variables of container images that Ottla does not honour. Each stops the start, since the node could
//! otherwise admit other clients than the image does.

use super::{bitnami, environment, removed::is_removed, warning::AUTHORIZER};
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

/// Words with which an unknown key restricts access.
const RESTRICTIONS: &[&str] = &[
    "acl",
    "acls",
    "auth",
    "authentication",
    "authorization",
    "authorizer",
    "crl",
    "fips",
    "ldap",
    "mtls",
    "rbac",
];

/// Parts of keys that configure something else than the access to Kafka's listeners.
const OTHER_SUBJECTS: &[&str] = &[
    "jmx.",
    "log4j.",
    "metrics.reporter.",
    "rest.",
    "schema.registry.",
    "basic.auth.",
    "bearer.auth.",
];

/// The environment of a node, and the configuration that has resulted from it.
pub(super) struct Variables<'a> {
    pub(super) all: &'a [(String, String)],
    /// The variable of each key that comes from one.
    pub(super) of_keys: &'a ConfigMap,
    /// The values that refer to config providers, as written.
    pub(super) references: &'a ConfigMap,
    pub(super) has_file: bool,
    pub(super) config: &'a BrokerConfig,
}

impl Variables<'_> {
    /// An error for each variable that is not honoured.
    pub(super) fn errors(&self) -> Vec<ConfigError> {
        let is_read = |name: &str| {
            self.references
                .values()
                .any(|it| it.contains(&format!(":{name}}}")))
        };
        let set = self
            .all
            .iter()
            .filter(|(name, value)| !value.is_empty() && !is_read(name));
        let refused =
            set.filter_map(|(name, value)| Some((name.clone(), self.reason(name, value)?)));
        refused
            .chain(self.missing_store())
            .map(|(name, reason)| ConfigError::Variable { name, reason })
            .collect()
    }

    fn reason(&self, name: &str, value: &str) -> Option<String> {
        let listeners = &self.config.listeners;
        let is_off = ["false", "no", "none", "off", "0"].contains(&&*value.trim().to_lowercase());
        let key = self
            .config
            .unknown_keys()
            .find(|it| self.of_keys.get(*it).is_some_and(|it| it == name));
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
        } else if !is_off && key.is_some_and(is_restriction) {
            "its name asks for a restriction of access, but Ottla has no such setting. Correct the name, or remove it \
             to run without that restriction"
        } else {
            return None;
        };
        Some(reason.to_owned())
    }

    /// Whether the user has named the configuration file. In Ottla's image, the start script chooses it.
    fn has_own_file(&self) -> bool {
        self.has_file && self.all.iter().all(|(name, _)| name != "OTTLA_CONTAINER")
    }

    /// The error for a store that Bitnami's image would take from its `certs` directory. Without a trust store, the
    /// system's authorities would decide about clients.
    fn missing_store(&self) -> Option<(String, String)> {
        let listeners = self.config.listeners.listeners.iter();
        let is_bitnami = bitnami::is_origin(self.of_keys, self.has_file);
        listeners.filter(|it| is_bitnami && it.protocol.uses_tls()).find_map(|endpoint| {
            let tls = self.config.tls_properties(&endpoint.listener);
            let lacks = |keys: [&str; 2]| keys.iter().all(|it| !tls.contains_key(*it));
            let verifies = tls.get("ssl.client.auth").is_some_and(|it| !it.trim().eq_ignore_ascii_case("none"));
            let (name, store) = if lacks(["ssl.keystore.location", "ssl.keystore.key"]) {
                ("KAFKA_TLS_TYPE", "KEYSTORE")
            } else if verifies && lacks(["ssl.truststore.location", "ssl.truststore.certificates"]) {
                (bitnami::CLIENT_AUTH, "TRUSTSTORE")
            } else {
                return None;
            };
            let reason = format!(
                "with it or its default, Bitnami's image takes a store for the listener {} from its certs directory, \
                 which Ottla does not search. Set KAFKA_CFG_SSL_{store}_LOCATION",
                endpoint.listener
            );
            Some((name.to_owned(), reason))
        })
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

/// Whether the name of an unknown key restricts access, or turns TLS or SASL on.
fn is_restriction(key: &str) -> bool {
    let words = Vec::from_iter(key.split(['.', '_', '-']));
    let has = |any: &[&str]| words.iter().any(|it| any.contains(it));
    let is_switch = words.len() == 2
        && has(&["kerberos", "sasl", "security", "ssl", "tls"])
        && has(&["enable", "enabled", "require", "required"]);
    let is_other =
        !key.starts_with("listener.") && OTHER_SUBJECTS.iter().any(|it| key.contains(it));
    (has(RESTRICTIONS) || is_switch) && !is_other && !is_removed(key) && !AUTHORIZER.contains(&key)
}

//! The environment variables of Apache Kafka's and Bitnami's container images.

use std::collections::BTreeMap;

use super::{Warning, bitnami, variable};
use crate::{
    error::ConfigError,
    node::authorization::AUTHORIZER_KEYS,
    schema::table::{base_name, find},
    terms::{ConfigMap, Scope},
};

/// The words before the name of a variable, for a key on one of its further lines.
pub(super) const FURTHER_LINE: &str = "a further line of ";

/// The configuration in the environment.
#[derive(Default)]
pub(super) struct Settings {
    pub(super) keys: ConfigMap,
    /// The variable that each key comes from.
    pub(super) variables: BTreeMap<String, String>,
    /// Other readings of the keys that name data directories. A directory that exists under one stays in use.
    pub(super) former_paths: ConfigMap,
    pub(super) cluster_id: Option<String>,
    pub(super) warnings: Vec<Warning>,
}

/// Reads `KAFKA_` and `KAFKA_CFG_` variables as keys, the former with precedence, and `CLUSTER_ID` as the
/// cluster id. `KAFKA_CFG_` variables take precedence over Bitnami's TLS variables.
pub(super) fn read(environment: &[(String, String)]) -> Result<Settings, ConfigError> {
    let (mut settings, mut aliases) = (Settings::default(), Settings::default());
    let mut tls = Settings::default();
    for (name, value) in environment {
        if CLUSTER_IDS.contains(&name.as_str()) {
            if !value.is_empty() {
                settings.cluster_id = Some(value.clone());
            }
        } else if JAVA.contains(&name.as_str()) {
            settings
                .warnings
                .push(Warning::JavaVariable { name: name.clone() });
        } else if OTHERS.contains(&name.as_str()) || is_service_link(name, value) {
            // Not a key.
        } else if let Some(keys) = bitnami::tls_keys(name) {
            for key in keys.iter().filter(|_| !value.is_empty()) {
                tls.add(name, key, value)?;
            }
        } else if let Some(rest) = name.strip_prefix(bitnami::PREFIX) {
            aliases.add(name, &bitnami::key_of(rest), value)?;
        } else if let Some(rest) = name.strip_prefix("KAFKA_") {
            settings.add(name, &key_of(rest), value)?;
        }
    }
    tls.warnings.dedup();
    let aliases = tls.overridden_by(aliases);
    aliases.check_agreement(&settings)?;
    let mut all = aliases.overridden_by(settings);
    locate_stores(&mut all.keys, &mut all.variables);
    Ok(all)
}

/// Whether a key, with or without a listener prefix, is a setting of a node.
pub(super) fn is_known(key: &str) -> bool {
    find(Scope::Broker, base_name(key)).is_some()
}

/// Whether a key is a known setting of authentication or authorization.
pub(super) fn is_security_key(key: &str) -> bool {
    let parts = ["ssl.", "sasl.", "security.", "authorizer.", "principal."];
    AUTHORIZER_KEYS.contains(&key)
        || is_known(key) && parts.iter().any(|it| base_name(key).contains(it))
}

impl Settings {
    fn overridden_by(mut self, mut other: Self) -> Self {
        self.keys.append(&mut other.keys);
        self.variables.append(&mut other.variables);
        self.former_paths.append(&mut other.former_paths);
        self.warnings.append(&mut other.warnings);
        self.cluster_id = other.cluster_id;
        self
    }

    /// Refuses two values of a security setting, since each image would use another one.
    fn check_agreement(&self, other: &Self) -> Result<(), ConfigError> {
        for (key, name) in &other.variables {
            if let Some(own) = self.variables.get(key)
                && is_security_key(key)
                && self.keys.get(key) != other.keys.get(key)
            {
                return Err(ConfigError::Variable {
                    name: name.clone(),
                    reason: format!(
                        "it gives {key} another value than {own} does. Remove one of them"
                    ),
                });
            }
        }
        Ok(())
    }

    /// Adds the keys of the variable `name`.
    fn add(&mut self, name: &str, key: &str, text: &str) -> Result<(), ConfigError> {
        let invalid = |reason| ConfigError::Variable {
            name: name.to_owned(),
            reason,
        };
        let reading = variable::read(name, key, text).map_err(invalid)?;
        for (index, (key, value)) in reading.entries.into_iter().enumerate() {
            // A further line may be part of a secret, so warnings must not show its key.
            let source = match index {
                0 => name.to_owned(),
                _ => format!("{FURTHER_LINE}{name}"),
            };
            if let Some(other) = self.variables.get(&key)
                && *other != source
                && self.keys.get(&key) != Some(&value)
            {
                return Err(invalid(format!(
                    "it gives a setting another value than {other} does. Remove one of them"
                )));
            }
            self.variables.insert(key.clone(), source);
            self.keys.insert(key, value);
        }
        let former = reading.former_path.map(|path| (key.to_owned(), path));
        self.former_paths.extend(former);
        self.warnings.extend(reading.warning);
        Ok(())
    }
}

/// Whether Kubernetes or Docker have set a variable for the address of a service. For a service called
/// `kafka` or `kafka-ui`, such variables look like settings: `KAFKA_PORT=tcp://10.0.35.234:9092`,
/// `KAFKA_SERVICE_HOST`, `KAFKA_SERVICE_PORT_CLIENTS`, `KAFKA_PORT_9092_TCP_ADDR`.
fn is_service_link(name: &str, value: &str) -> bool {
    let words: Vec<&str> = name.split('_').collect();
    let is_port = |words: &[&str]| match words {
        ["PORT", number, transport] => {
            number.parse::<u16>().is_ok() && ["TCP", "UDP", "SCTP"].contains(transport)
        }
        _ => false,
    };
    name.ends_with("_SERVICE_HOST")
        || name.ends_with("_SERVICE_PORT")
        || name.contains("_SERVICE_PORT_")
        || name.ends_with("_PORT") && value.contains("://")
        || words.windows(3).any(is_port)
}

/// The password files that `_CREDENTIALS` variables name, as in Apache Kafka's image: pairs of a variable and
/// a path. The caller adds each variable to [`Sources::environment`], with the content of the file as its
/// value.
///
/// [`Sources::environment`]: crate::Sources::environment
#[must_use]
pub fn credential_files(environment: &[(String, String)]) -> Vec<(String, String)> {
    let file = |(name, value): &(String, String)| {
        let (_, password) = CREDENTIALS
            .iter()
            .find(|(credentials, _)| credentials == name)?;
        Some(((*password).to_owned(), format!("{SECRETS}/{value}")))
    };
    environment.iter().filter_map(file).collect()
}

/// The log directory of a server without a configuration file: `$XDG_DATA_HOME/ottla`, where the variable has its
/// usual default.
#[must_use]
pub fn default_log_dir(environment: &[(String, String)]) -> String {
    let get = |name: &str| {
        let mut variables = environment.iter();
        let found = variables.find(|(key, value)| key == name && !value.is_empty());
        found.map(|(_, value)| value)
    };
    match (get("XDG_DATA_HOME"), get("HOME")) {
        (Some(data), _) => format!("{data}/ottla"),
        (None, Some(home)) => format!("{home}/.local/share/ottla"),
        (None, None) => "/var/lib/ottla".to_owned(),
    }
}

/// Turns the names of key and trust stores into their paths. A name replaces a given path where it does in the images of
/// Apache and Confluent.
fn locate_stores(keys: &mut ConfigMap, variables: &mut BTreeMap<String, String>) {
    let has = |key: &str, part: &str| keys.get(key).is_some_and(|it| it.contains(part));
    let has_tls = has("advertised.listeners", "SSL://");
    let verifies = has("ssl.client.auth", "required") || has("ssl.client.auth", "requested");
    for (store, replaces) in [
        ("ssl.keystore", has_tls),
        ("ssl.truststore", has_tls && verifies),
    ] {
        let (name, location) = (format!("{store}.filename"), format!("{store}.location"));
        let (file, variable) = (keys.remove(&name), variables.remove(&name));
        if let Some(file) =
            file.filter(|it| replaces && !it.is_empty() || !keys.contains_key(&location))
        {
            keys.insert(location.clone(), format!("{SECRETS}/{file}"));
            variables.extend(variable.map(|variable| (location, variable)));
        }
    }
    for (credentials, _) in CREDENTIALS {
        keys.remove(&key_of(credentials.trim_start_matches("KAFKA_")));
    }
}

/// The key that a variable's name without prefix stands for: `_` is a dot, `__` an underscore, `___` a dash.
pub(super) fn key_of(name: &str) -> String {
    let dotted = name.to_lowercase().replace('_', ".");
    dotted.replace("...", "-").replace("..", "_")
}

/// Where images keep key and trust stores and the files with their passwords.
const SECRETS: &str = "/etc/kafka/secrets";

/// Variables that name a password file, and the variables that get its content.
const CREDENTIALS: &[(&str, &str)] = &[
    ("KAFKA_SSL_KEY_CREDENTIALS", "KAFKA_SSL_KEY_PASSWORD"),
    (
        "KAFKA_SSL_KEYSTORE_CREDENTIALS",
        "KAFKA_SSL_KEYSTORE_PASSWORD",
    ),
    (
        "KAFKA_SSL_TRUSTSTORE_CREDENTIALS",
        "KAFKA_SSL_TRUSTSTORE_PASSWORD",
    ),
];

const CLUSTER_IDS: &[&str] = &["KAFKA_KRAFT_CLUSTER_ID", "KAFKA_CLUSTER_ID", "CLUSTER_ID"];

/// Variables for the Java virtual machine.
const JAVA: &[&str] = &[
    "JMX_PORT",
    "KAFKA_GC_LOG_OPTS",
    "KAFKA_HEAP_OPTS",
    "KAFKA_JMX_HOSTNAME",
    "KAFKA_JMX_OPTS",
    "KAFKA_JMX_PORT",
    "KAFKA_JVM_PERFORMANCE_OPTS",
];

/// Variables that are no configuration keys.
const OTHERS: &[&str] = &[
    "KAFKA_BOOTSTRAP_SERVERS",
    "KAFKA_CFG_LOG4J_OPTS",
    "KAFKA_CLASSPATH",
    "KAFKA_DEBUG",
    "KAFKA_HOME",
    "KAFKA_LOG4J_CMD_OPTS",
    "KAFKA_LOG4J_LOGGERS",
    "KAFKA_LOG4J_OPTS",
    "KAFKA_LOG4J_ROOT_LOGLEVEL",
    "KAFKA_MODE",
    "KAFKA_OPTS",
    "KAFKA_TOOLS_LOG4J_LOGLEVEL",
    "KAFKA_VERSION",
];

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn stores_and_their_passwords_are_files_among_the_secrets() {
        let environment = [
            ("KAFKA_SSL_KEYSTORE_FILENAME", "node.jks"),
            ("KAFKA_SSL_KEYSTORE_CREDENTIALS", "node.txt"),
        ];
        let environment = environment.map(|(name, value)| (name.to_owned(), value.to_owned()));
        let keys = read(&environment).unwrap().keys;
        let location = (
            "ssl.keystore.location".to_owned(),
            "/etc/kafka/secrets/node.jks".to_owned(),
        );
        assert_eq!(keys, ConfigMap::from([location]));
        let password = "KAFKA_SSL_KEYSTORE_PASSWORD".to_owned();
        let path = "/etc/kafka/secrets/node.txt".to_owned();
        assert_eq!(credential_files(&environment), [(password, path)]);
    }

    #[test]
    fn underscores_stand_for_dots_underscores_and_dashes() {
        for (name, key) in [
            ("NODE_ID", "node.id"),
            ("MY__KEY_A", "my_key.a"),
            ("MY___KEY", "my-key"),
            ("A____B", "a-.b"),
            ("A._B", "a_b"),
        ] {
            assert_eq!(key_of(name), key);
        }
    }
}

//! From file, environment and command line to the configuration of a node.

use std::{collections::BTreeMap, fmt};

use ottla_security::sasl::Host;
use ottla_types::is_loopback;

use crate::{
    error::{ConfigError, Origin},
    node::broker::{BrokerConfig, Written},
    properties::{
        Properties,
        providers::{Providers, is_secret},
    },
    terms::ConfigMap,
};

mod bitnami;
mod environment;
mod inspection;
mod paths;
mod slips;
mod standalone;
mod unhonoured;
mod variable;
mod warning;

pub use environment::{credential_files, default_log_dir};
use inspection::Errors;
pub use inspection::{Inspection, Refused};
pub use warning::Warning;

/// The sources of a node's configuration, as the caller has read them.
#[derive(Clone, Default)]
pub struct Sources {
    /// The configuration file. Without one the node forms a cluster of its own, which listens on the loopback
    /// interface.
    pub file: Option<Properties>,
    /// Names and values of environment variables. Only `CLUSTER_ID` and those that begin with `KAFKA_` have
    /// an effect, and those that a provider of `config.providers` reads. As in Apache Kafka's image, the value of a
    /// `KAFKA_` variable has the syntax of a properties file.
    pub environment: Vec<(String, String)>,
    /// Keys and values of the command line, which take precedence over all others.
    pub overrides: Vec<(String, String)>,
    /// Log directory when there is no file and nothing else names one.
    pub default_log_dir: String,
}

/// Leaves out the values, which may be passwords.
impl fmt::Debug for Sources {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let names =
            |pairs: &[(String, String)]| Vec::from_iter(pairs.iter().map(|it| it.0.clone()));
        f.debug_struct("Sources")
            .field("file", &self.file)
            .field("environment", &names(&self.environment))
            .field("overrides", &names(&self.overrides))
            .field("default_log_dir", &self.default_log_dir)
            .finish_non_exhaustive()
    }
}

/// A configuration, and the warnings about it.
#[derive(Debug, Clone)]
pub struct Loaded {
    /// The configuration.
    pub config: BrokerConfig,
    /// Warnings for the operator.
    pub warnings: Vec<Warning>,
    /// Cluster id that the environment gives, to format storage with.
    pub cluster_id: Option<String>,
}

impl Sources {
    /// Whether the file, a variable or the command line sets `key`. An invalid variable counts as setting it, so that
    /// the caller goes on to the error of [`Self::load`].
    #[must_use]
    pub fn sets(&self, key: &str) -> bool {
        self.file
            .as_ref()
            .is_some_and(|file| file.get(key).is_some())
            || self.overrides.iter().any(|(name, _)| name == key)
            || self
                .variable_settings()
                .map_or(true, |(keys, _)| keys.contains_key(key))
    }

    /// The keys and values of the environment alone, and the warnings about its variables.
    ///
    /// # Errors
    /// [`ConfigError::Variable`] if a variable is malformed or contradicts another one.
    pub fn variable_settings(&self) -> Result<(ConfigMap, Vec<Warning>), ConfigError> {
        environment::read(&self.environment).map(|it| (it.keys, it.warnings))
    }

    /// Merges the sources. The environment takes precedence over the file, and the command line over both. A result with
    /// [`BrokerConfig::mistakes`] is returned too, but no node starts with it.
    ///
    /// # Errors
    /// The first error, in Apache Kafka's order of checks and with its message.
    pub fn load(self) -> Result<Loaded, ConfigError> {
        self.load_on(None, &mut Errors::first())
    }

    /// Like [`Self::load`], and reads references to Kubernetes objects through `host`.
    ///
    /// # Errors
    /// The errors of [`Self::load`], and [`ConfigError::Provider`] if an object cannot be read.
    pub fn load_with(self, host: &dyn Host) -> Result<Loaded, ConfigError> {
        self.load_on(Some(host), &mut Errors::first())
    }

    fn load_on(self, host: Option<&dyn Host>, errors: &mut Errors) -> Result<Loaded, ConfigError> {
        let environment::Settings {
            keys,
            mut variables,
            mut former_paths,
            cluster_id,
            mut warnings,
        } = errors.read_environment(&self.environment)?;
        let none = Properties::default();
        let file = self.file.as_ref().unwrap_or(&none);
        let mut given = file.to_map();
        warnings.extend(Warning::overridden_file(&given, &keys, &variables));
        for error in bitnami::conflicts(&given, &keys, &variables) {
            errors.add(None, error)?;
        }
        let is_old_container = standalone::is_before_kraft(&keys);
        // Variables that name the roles must be complete, as in Apache Kafka's image.
        let may_lack_keys = self.file.is_none() && !keys.contains_key("process.roles");
        let advertises = self.file.is_none() || keys.contains_key("advertised.listeners");
        for (key, _) in &self.overrides {
            variables.remove(key);
            former_paths.remove(key);
        }
        errors.variables.clone_from(&variables);
        let origins = origins(file, &variables, &self.overrides);
        let mut mistakes = slips::repeated_overrides(&self.overrides);
        let (mut literal, mut references) = (file.to_literal_map(), file.references.clone());
        for (key, value) in keys.into_iter().chain(self.overrides) {
            references.remove(&key);
            literal.insert(key.clone(), value.clone());
            given.insert(key, value);
        }
        literal.append(&mut former_paths);
        let unlike_java = keys_unlike_java(&given, &literal, &references);
        warnings.extend(resolve_references(
            &mut given,
            &mut references,
            &self.environment,
            host,
            errors,
        )?);
        // Such a variable holds a value for another key.
        given.retain(|key, _| {
            environment::is_known(key)
                || !variables
                    .get(key)
                    .is_some_and(|name| is_referenced(name, &references))
        });
        warnings.extend(paths::resolve(&mut given, &literal, file.is_latin_1));
        let names_dirs = given.contains_key("log.dirs") || given.contains_key("log.dir");
        if self.file.is_none() && !names_dirs && !self.default_log_dir.is_empty() {
            given.insert("log.dirs".to_owned(), self.default_log_dir);
        }
        if advertises {
            let in_image = self.environment.iter().any(|it| it.0 == "OTTLA_CONTAINER");
            listen_where_advertised(&mut given, in_image);
        }
        let is_before_kraft = standalone::is_before_kraft(&given);
        if is_before_kraft || may_lack_keys {
            let is_local = self.file.is_none() && !is_old_container;
            standalone::complete(&mut given, if is_local { "127.0.0.1" } else { "" });
        }
        let has_file = self.file.is_some();
        warnings.extend(bitnami::complete(&mut given, &variables, has_file));
        if let Err(error) = same_ids(&mut given) {
            errors.drop_key(&mut given, "broker.id", error)?;
        }
        let config = errors.config_of(&given, &references)?;
        mistakes.extend(slips::find_all(&config, file, &origins, &references));
        let config = config.with_written(Written { origins, mistakes });
        let unhonoured = unhonoured::Variables {
            all: &self.environment,
            references: &references,
            has_file,
            config: &config,
        };
        for error in unhonoured.errors() {
            errors.add(None, error)?;
        }
        if is_before_kraft {
            if let Err(error) = standalone::check_single_node(&config) {
                errors.add(None, error)?;
            }
            let node_id = config.identity.node_id;
            warnings.push(Warning::BeforeKRaft { node_id });
        }
        warnings.extend(Warning::of(&config, &variables));
        let is_known = |key: &String| !config.is_unknown_key(key);
        warnings.extend(
            unlike_java
                .into_iter()
                .filter(is_known)
                .map(|key| Warning::UnlikeJava { key }),
        );
        Ok(Loaded {
            config,
            warnings,
            cluster_id,
        })
    }
}

/// Splits an argument of `--override` into key and value.
///
/// # Errors
/// [`ConfigError::NotAnOverride`] without `=` or key.
pub fn parse_override(text: &str) -> Result<(String, String), ConfigError> {
    match text.split_once('=') {
        Some((key, value)) if !key.trim().is_empty() => {
            Ok((key.trim().to_owned(), value.to_owned()))
        }
        _ => Err(ConfigError::NotAnOverride {
            text: match text.split_once([':', ' ']) {
                Some((key, _)) if is_secret(key) => format!("{key} [hidden]"),
                _ => text.to_owned(),
            },
        }),
    }
}

/// The line or the variable that gives each key its value. The keys of `overrides` have neither.
fn origins(
    file: &Properties,
    variables: &ConfigMap,
    overrides: &[(String, String)],
) -> BTreeMap<String, Origin> {
    let lines = file
        .iter()
        .filter_map(|(key, _)| Some((key.to_owned(), Origin::Line(file.line_of(key)?))));
    let variables = variables
        .iter()
        .map(|(key, name)| (key.clone(), Origin::Variable(name.clone())));
    let mut origins = BTreeMap::from_iter(lines);
    origins.extend(variables);
    for (key, _) in overrides {
        origins.remove(key);
    }
    origins
}

/// Whether a config provider reads the variable `name` for one of `references`.
fn is_referenced(name: &str, references: &ConfigMap) -> bool {
    let ending = format!(":{name}}}");
    references.values().any(|text| text.contains(&ending))
}

/// The keys that have another value in Java's `literal` reading of the file. Data directories have their own warning.
fn keys_unlike_java(given: &ConfigMap, literal: &ConfigMap, references: &ConfigMap) -> Vec<String> {
    let differs = |(key, value): &(&String, &String)| {
        let written = references.get(*key).unwrap_or(value);
        !paths::KEYS.contains(&key.as_str())
            && literal
                .get(*key)
                .is_none_or(|it| it.trim() != written.trim())
    };
    let keys = given.iter().filter(differs);
    keys.map(|(key, _)| key.clone()).collect()
}

/// Copies `node.id` to its former name `broker.id`, or the other way round.
fn same_ids(given: &mut ConfigMap) -> Result<(), ConfigError> {
    match (
        given.get("node.id").cloned(),
        given.get("broker.id").cloned(),
    ) {
        (Some(node), Some(broker)) if node.trim() != broker.trim() => {
            return Err(ConfigError::NodeIdMismatch);
        }
        (Some(node), None) => drop(given.insert("broker.id".to_owned(), node)),
        (None, Some(broker)) => drop(given.insert("node.id".to_owned(), broker)),
        _ => {}
    }
    Ok(())
}

/// Replaces references to providers, except in the keys of `references`, to which it adds the replaced texts.
fn resolve_references(
    given: &mut ConfigMap,
    references: &mut ConfigMap,
    environment: &[(String, String)],
    host: Option<&dyn Host>,
    errors: &mut Errors,
) -> Result<Vec<Warning>, ConfigError> {
    let providers = loop {
        match Providers::new(given, environment, host) {
            Ok(providers) => break providers,
            Err(error) => errors.drop_provider(given, error)?,
        }
    };
    let reason = "Ottla does not load Java plugins, and no value refers to this provider";
    let unused = providers.unavailable_keys();
    let warnings = Vec::from_iter(unused.map(|key| Warning::NoEffect { key, reason }));
    for (key, text) in given.clone() {
        if references.contains_key(&key) {
            continue;
        }
        match providers.resolve(&key, &text) {
            Ok(Some(value)) => {
                given.insert(key.clone(), value);
                references.insert(key, text);
            }
            Ok(None) => {}
            Err(error) => errors.drop_unresolved(given, &key, error)?,
        }
    }
    Ok(warnings)
}

/// Advertised listeners alone make a broker listen on their ports, on every interface, as in Apache Kafka's
/// image. Outside Ottla's image, a loopback address is advertised only to this machine, so the broker listens only there.
fn listen_where_advertised(given: &mut ConfigMap, in_image: bool) {
    let is_controller = given
        .get("process.roles")
        .is_some_and(|roles| roles.trim() == "controller");
    let advertised = given.get("advertised.listeners");
    let Some(advertised) = advertised.filter(|text| !text.is_empty() && !is_controller) else {
        return;
    };
    let listener = |entry: &str| {
        let parts = entry.split_once("://");
        match parts.and_then(|(name, address)| Some((name, address.rsplit_once(':')?))) {
            Some((name, (host, port))) if in_image || !is_loopback(host) => {
                format!("{name}://0.0.0.0:{port}")
            }
            _ => entry.to_owned(),
        }
    };
    let listeners: Vec<String> = advertised.split(',').map(listener).collect();
    given
        .entry("listeners".to_owned())
        .or_insert_with(|| listeners.join(","));
}

#[cfg(test)]
mod image_tests;
#[cfg(test)]
mod tests;

//! Typed access to SASL properties.

use std::{collections::BTreeMap, str::FromStr, time::Duration};

use ottla_types::text::{Escaped, Quoted};

use super::mechanism::Mechanism;
use crate::{
    config_error::ConfigError,
    host::Host,
    jaas::{self, Module},
};

/// Settings as Apache Kafka's properties: keys such as `sasl.mechanism`, and their text.
pub type Properties = BTreeMap<String, String>;

/// The trimmed value of a key, unless it is missing or blank.
pub(crate) fn text<'p>(properties: &'p Properties, key: &str) -> Option<&'p str> {
    let value = properties.get(key)?.trim();
    (!value.is_empty()).then_some(value)
}

/// The Java class that `key` names, or `None` if the key is not set. The `known` classes are given without their common
/// package. Any other class is an error, since it cannot be loaded.
pub(crate) fn class<'k>(
    properties: &Properties,
    key: &str,
    known: &[&'k str],
) -> Result<Option<&'k str>, ConfigError> {
    let Some(name) = text(properties, key) else {
        return Ok(None);
    };
    let short = name.strip_prefix("org.apache.kafka.common.security.");
    let found = known.iter().copied().find(|it| Some(*it) == short);
    let reason = || {
        format!(
            "Ottla cannot load the Java class {}, since it does not load Java plugins",
            Escaped(name)
        )
    };
    found
        .map(Some)
        .ok_or_else(|| ConfigError::new(key, reason()))
}

/// The value of a key as a number of zero or more.
pub(crate) fn number<T: FromStr + PartialOrd + Default>(
    properties: &Properties,
    key: &str,
    default: T,
) -> Result<T, ConfigError> {
    let Some(value) = text(properties, key) else {
        return Ok(default);
    };
    let number = value.parse().ok().filter(|number| *number >= T::default());
    number.ok_or_else(|| {
        ConfigError::new(
            key,
            format!("{} is not a number of 0 or more", Quoted(&value)),
        )
    })
}

/// The value of a key that is given in milliseconds.
pub(crate) fn millis(
    properties: &Properties,
    key: &str,
    default: u64,
) -> Result<Duration, ConfigError> {
    number(properties, key, default).map(Duration::from_millis)
}

/// The value of a boolean key, which is false by default.
pub(crate) fn flag(properties: &Properties, key: &str) -> Result<bool, ConfigError> {
    let value = text(properties, key).unwrap_or("false").to_lowercase();
    let invalid = |_| ConfigError::new(key, "Expected value to be either true or false");
    value.parse().map_err(invalid)
}

/// The items of a comma-separated list.
pub(crate) fn list(value: &str) -> impl Iterator<Item = &str> {
    value.split(',').map(str::trim).filter(|it| !it.is_empty())
}

/// The keys that a broker reads only with the prefix of a mechanism.
pub(crate) const PER_MECHANISM: [&str; 4] = [
    "sasl.jaas.config",
    "sasl.server.callback.handler.class",
    "sasl.login.callback.handler.class",
    "sasl.login.class",
];

/// A broker's properties as one listener, or one of its mechanisms, sees them: prefixed keys replace plain ones.
pub(crate) struct Scope {
    pub(crate) properties: Properties,
    /// The JAAS sections of the listener, in order of precedence.
    sections: [String; 2],
    /// The prefix that is most specific.
    prefix: String,
    /// The full key from which each property was taken.
    origins: BTreeMap<String, String>,
}

impl Scope {
    pub(crate) fn new(broker: &Properties, listener: &str, mechanism: Option<Mechanism>) -> Self {
        let listener = listener.to_lowercase();
        let of_listener = format!("listener.name.{listener}.");
        let mut scope = Self {
            properties: Properties::new(),
            sections: [format!("{listener}.KafkaServer"), "KafkaServer".to_owned()],
            prefix: String::new(),
            origins: BTreeMap::new(),
        };
        scope.overlay(broker, String::new());
        scope.overlay(broker, of_listener.clone());
        if let Some(mechanism) = mechanism {
            for key in PER_MECHANISM {
                scope.properties.remove(key);
                scope.origins.remove(key);
            }
            let name = mechanism.name().to_lowercase();
            scope.overlay(broker, format!("{name}."));
            scope.overlay(broker, format!("{of_listener}{name}."));
        }
        scope
    }

    fn overlay(&mut self, broker: &Properties, prefix: String) {
        for (name, value) in broker {
            if let Some(key) = name.strip_prefix(&prefix) {
                self.properties.insert(key.to_owned(), value.clone());
                self.origins.insert(key.to_owned(), name.clone());
            }
        }
        self.prefix = prefix;
    }

    /// The login modules of the mechanism.
    pub(crate) fn modules(&self, host: &dyn Host) -> Result<Vec<Module>, ConfigError> {
        let sections = self.sections.each_ref().map(String::as_str);
        jaas::find(text(&self.properties, jaas::KEY), &sections, host)
    }

    /// A key as the operator has written it, or would have to.
    pub(crate) fn full_key(&self, key: &str) -> String {
        match self.origins.get(key) {
            Some(origin) => origin.clone(),
            None if key.starts_with("sasl.") => format!("{}{key}", self.prefix),
            None => key.to_owned(),
        }
    }

    /// An error with its [`Self::full_key`].
    pub(crate) fn locate(&self, mut error: ConfigError) -> ConfigError {
        error.key = self.full_key(&error.key);
        error
    }
}

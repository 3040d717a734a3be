//! Typed access to SASL properties.

use std::collections::BTreeMap;

use super::ConfigError;

/// Settings as Apache Kafka's properties: keys such as `sasl.mechanism`, and their text.
pub type Properties = BTreeMap<String, String>;

/// The trimmed value of a key, unless it is missing or blank.
pub(crate) fn text<'p>(properties: &'p Properties, key: &str) -> Option<&'p str> {
    let value = properties.get(key)?.trim();
    (!value.is_empty()).then_some(value)
}

/// The index in `known` of the Java class that `key` names, or `None` if the key is not set. Classes are compared
/// after their common package. Any other class is an error, since it cannot be loaded.
pub(crate) fn class(
    properties: &Properties,
    key: &str,
    known: &[&str],
) -> Result<Option<usize>, ConfigError> {
    let Some(name) = text(properties, key) else {
        return Ok(None);
    };
    let short = name.strip_prefix("org.apache.kafka.common.security.");
    let index = known.iter().position(|it| Some(*it) == short);
    let reason = || format!("Ottla cannot load the Java class {}", name.escape_debug());
    index
        .map(Some)
        .ok_or_else(|| ConfigError::new(key, reason()))
}

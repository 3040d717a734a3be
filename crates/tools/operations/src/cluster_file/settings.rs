//! The values of settings: their units, their canonical text, and the keys that a file never touches.

use ottla_client::internal::throttles::{LOG_DIR_RATE_KEY, RATE_KEYS, REPLICA_KEYS};
use ottla_config::{Key, Scope, Type, Value};
use ottla_types::{
    repartition::Partitioner,
    system_topics::OwnSetting,
    text::Escaped,
    units::{self, Quantity},
};

use super::Subject;

/// The reason why a file cannot have a setting.
#[derive(Debug, thiserror::Error)]
pub(super) enum Refusal {
    #[error("Ottla manages {0} itself. Remove it from the file.")]
    Managed(String),
    #[error("{0} is a secret, which does not belong in this file. Set it with `ottla configs`.")]
    Secret(String),
    #[error("{}{hint}", Escaped(reason))]
    Value { reason: String, hint: &'static str },
}

/// Whether a reassignment, a repartition, a link or a restore sets `key`.
#[must_use]
pub fn is_managed(key: &str) -> bool {
    matches!(
        OwnSetting::of(key),
        Some(OwnSetting::Ownership | OwnSetting::Restore)
    ) || [Partitioner::SETTING, LOG_DIR_RATE_KEY].contains(&key)
        || REPLICA_KEYS.contains(&key)
        || RATE_KEYS.contains(&key)
}

fn definition(subject: &Subject, key: &str) -> Option<&'static Key> {
    let scope = match subject {
        Subject::Topic(_) => Scope::Topic,
        Subject::Group(_) => Scope::Group,
        _ => Scope::Broker,
    };
    ottla_config::find(scope, key)
}

/// The one text for all spellings of a value, such as `compact,delete` for `compact, delete`. The value of an unknown key
/// keeps its text.
#[must_use]
pub fn canonical(subject: &Subject, key: &str, text: &str) -> String {
    let parsed = definition(subject, key).map(|it| Value::parse(key, it.kind, text));
    match parsed {
        Some(Ok(value)) => value.to_text().unwrap_or_default(),
        _ => text.to_owned(),
    }
}

/// The canonical text of a value in a file, which may have a unit. The cluster checks its range.
pub(super) fn checked(subject: &Subject, key: &str, text: &str) -> Result<String, Refusal> {
    if is_managed(key) {
        return Err(Refusal::Managed(key.to_owned()));
    }
    let Some(definition) = definition(subject, key) else {
        return Ok(text.to_owned());
    };
    if definition.is_sensitive() {
        return Err(Refusal::Secret(key.to_owned()));
    }
    let is_number = matches!(definition.kind, Type::Int | Type::Long);
    let number = units::convert(key, text).filter(|_| is_number);
    let text = number.map_or_else(|| text.to_owned(), |it| it.to_string());
    let value = Value::parse(key, definition.kind, &text).map_err(|error| Refusal::Value {
        reason: error.to_string(),
        hint: match Quantity::of(key) {
            Some(Quantity::Duration) => ". The units are ms, s, min, h, d and w.",
            Some(_) => ". The units are B, KiB, MiB, GiB, kB, MB, GB and so on.",
            None => "",
        },
    })?;
    Ok(value.to_text().unwrap_or_default())
}

/// The value of a setting or quota in the largest unit that gives it exactly, such as `30d`.
#[must_use]
pub fn with_unit(subject: &Subject, key: &str, text: &str) -> String {
    let is_known = matches!(subject, Subject::Quota(_)) || definition(subject, key).is_some();
    let names: &[&str] = match Quantity::of(key).filter(|_| is_known) {
        Some(Quantity::Duration) => &["d", "h", "min", "s"],
        Some(Quantity::Size | Quantity::ByteRate) => &["TiB", "GiB", "MiB", "KiB"],
        None => &[],
    };
    let exact = names.iter().find_map(|name| {
        let number = text.parse::<i64>().unwrap_or_default();
        let factor = units::convert(key, &format!("1{name}"))?;
        (number > 0 && number % factor == 0).then(|| format!("{}{name}", number / factor))
    });
    exact.unwrap_or_else(|| text.to_owned())
}

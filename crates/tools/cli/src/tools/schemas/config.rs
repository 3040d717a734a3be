//! `ottla schemas config`: the compatibility level, the mode and the other settings of a subject, a context or the registry.

use ottla_config::near_miss;
use ottla_operations::schemas::{self, RegistryClient, RegistryError, optional};
use ottla_types::text::{Escaped, Quoted};
use serde_json::{Map, Value, json};

use super::{Session, draft, options::Config};
use crate::java::exception::Exception;

/// The settings of Confluent's registry, apart from the compatibility level.
const SETTINGS: [&str; 12] = [
    "alias",
    "aliasForDeks",
    "compatibilityGroup",
    "compatibilityPolicy",
    "defaultMetadata",
    "defaultRuleSet",
    "normalize",
    "overrideMetadata",
    "overrideRuleSet",
    "validateFields",
    "validateNewSchemas",
    "validateRules",
];

pub(super) async fn run(config: &Config, session: &Session<'_>) -> Result<(), Exception> {
    let (client, scope) = (&session.client, config.subject.as_deref());
    check_settings(&config.settings)?;
    // A context and an alias have no schemas of their own.
    let needs_schemas = |subject: &&str| {
        let sets =
            config.compatibility.is_some() || config.mode.is_some() || !config.settings.is_empty();
        let is_alias = config.settings.iter().any(|(key, _)| key == "alias");
        sets && !config.new_subject && !is_alias && !subject.ends_with(':')
    };
    if let Some(subject) = scope.filter(needs_schemas)
        && optional(client.versions(subject, true).await)?.is_none()
    {
        return Err(draft::unknown(client, subject).await);
    }
    match scope.filter(|_| config.reset) {
        Some(subject) => reset(client, subject).await?,
        None => change(client, config).await?,
    }
    let current = client.config(scope).await?;
    let mut settings = Map::new();
    settings.insert("compatibility".to_owned(), json!(current.level));
    settings.insert("mode".to_owned(), client.mode(scope).await?.into());
    settings.extend(current.others);
    let line = |(key, value): (&String, &Value)| match value {
        Value::String(text) => format!("{}\n", Escaped(format_args!("{key}={text}"))),
        other => format!("{}\n", Escaped(format_args!("{key}={other}"))),
    };
    let text = String::from_iter(settings.iter().map(line));
    session.print(&text, &json!(settings));
    // A registry ignores the settings that it does not know.
    match (config.settings.iter()).find(|(key, _)| !settings.contains_key(key)) {
        Some((key, _)) => Err(Exception::kafka(format!(
            "The registry has not stored the setting {key}."
        ))),
        None => Ok(()),
    }
}

/// Refuses a setting that is mistyped or has two values. Other registries may have settings that [`SETTINGS`] lacks.
fn check_settings(settings: &[(String, Value)]) -> Result<(), Exception> {
    for (key, value) in settings {
        let reason = if settings
            .iter()
            .any(|other| other.0 == *key && other.1 != *value)
        {
            "is given twice, with different values. Remove one.".to_owned()
        } else if let Some(meant) = near_miss(key, SETTINGS).filter(|meant| meant != key) {
            format!("is unknown. Did you mean {meant}?")
        } else {
            continue;
        };
        return Err(Exception::illegal_argument(format!(
            "The setting {} {reason}",
            Quoted(key)
        )));
    }
    Ok(())
}

async fn reset(client: &RegistryClient, subject: &str) -> Result<(), RegistryError> {
    // The mode goes first, since it may forbid the other change.
    optional(client.delete_mode(subject).await)?;
    optional(client.delete_config(Some(subject)).await).map(drop)
}

async fn change(client: &RegistryClient, config: &Config) -> Result<(), RegistryError> {
    let scope = config.subject.as_deref();
    let mode = config.mode.as_deref().map(str::to_ascii_uppercase);
    // Settings cannot be changed in a read-only mode, so it is left first, and entered last.
    let (first, last) = match mode.as_deref() {
        Some(mode) if mode.starts_with("READONLY") => (None, Some(mode)),
        mode => (mode, None),
    };
    if let Some(mode) = first {
        client.set_mode(scope, mode, false).await?;
    }
    let mut changes = schemas::Config {
        level: config.compatibility.as_deref().map(str::to_ascii_uppercase),
        ..schemas::Config::default()
    };
    changes.others.extend(config.settings.iter().cloned());
    if changes != schemas::Config::default() {
        client.set_config(scope, &changes).await?;
    }
    match last {
        Some(mode) => client.set_mode(scope, mode, false).await,
        None => Ok(()),
    }
}

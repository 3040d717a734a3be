//! The routes `/config` and `/mode`. A scope is a subject or a context.

use serde::Deserialize;
use serde_json::{Map, Value, json};

use super::{Answer, Call, Result, Right, errors, request::subject_named};
use crate::subjects::{
    config::{Compatibility, Config, LEVEL, Mode},
    name,
    record::Record,
    stored::{Metadata, RuleSet},
};

fn is_context(scope: &str) -> bool {
    name::split(scope).1.is_empty()
}

impl Call<'_> {
    fn require_reading(&self, scope: &str) -> Result<()> {
        if is_context(scope) {
            Ok(())
        } else {
            self.require(Right::Describe, scope)
        }
    }

    fn require_altering(&self, scope: &str) -> Result<()> {
        if is_context(scope) {
            self.require_administrator()
        } else {
            self.require(Right::AlterConfigs, scope)
        }
    }

    fn inherits(&self, scope: &str) -> bool {
        scope.is_empty() || self.request.flag("defaultToGlobal")
    }

    /// A stored entry always shows a level: its own, or the one that it inherits.
    fn shown(&self, scope: &str, config: &Config) -> Value {
        let mut members = config.0.clone();
        members
            .entry(LEVEL)
            .or_insert_with(|| self.subjects.config_in_effect(scope).level().name().into());
        members.into()
    }

    pub(super) fn get_config(&self, scope: &str) -> Result {
        self.require_reading(scope)?;
        match self.subjects.configs.get(scope) {
            _ if self.inherits(scope) => {
                Ok(Value::from(self.subjects.config_in_effect(scope).0).into())
            }
            Some(config) => Ok(self.shown(scope, config).into()),
            None => Err(Answer::error(
                40408,
                &format!("Subject '{scope}' does not have subject-level compatibility configured"),
            )),
        }
    }

    pub(super) fn put_config(&self, scope: &str, members: &Map<String, Value>) -> Result {
        self.require_altering(scope)?;
        let mut config = self
            .subjects
            .configs
            .get(scope)
            .map(|it| Config::clone(it))
            .unwrap_or_default();
        for (key, value) in members {
            match checked(scope, key, value)? {
                Some((key, Value::Null)) => drop(config.0.shift_remove(key)),
                Some((key, value)) => drop(config.0.insert(key.to_owned(), value)),
                None => {}
            }
        }
        self.require_writable(scope)?;
        let records = vec![Record::config(scope, Some(&config))];
        if let Some(level) = config.0.shift_remove(LEVEL) {
            config.0.insert("compatibility".to_owned(), level);
        }
        Ok(Answer::after(records, config.0.into()))
    }

    pub(super) fn delete_config(&self, scope: &str) -> Result {
        self.require_altering(scope)?;
        let Some(config) = self.subjects.configs.get(scope) else {
            return if scope.is_empty() {
                self.get_config(scope)
            } else {
                Err(errors::no_subject(scope))
            };
        };
        self.require_writable(scope)?;
        Ok(Answer::after(
            vec![Record::config(scope, None)],
            self.shown(scope, config),
        ))
    }

    pub(super) fn get_mode(&self, scope: &str) -> Result {
        self.require_reading(scope)?;
        if !self.inherits(scope) && self.subjects.modes.get(scope).is_none() {
            return Err(Answer::error(
                40409,
                &format!("Subject '{scope}' does not have subject-level mode configured"),
            ));
        }
        Ok(json!({"mode": self.subjects.mode_in_effect(scope).name()}).into())
    }

    pub(super) fn put_mode(&self, scope: &str, mode: Option<Mode>) -> Result {
        self.require_altering(scope)?;
        let mut records = Vec::new();
        if mode == Some(Mode::Import) {
            self.require_administrator()?;
            if self.subjects.mode_in_effect(scope) != Mode::Import && !self.request.flag("force") {
                let versions: Vec<_> = self.subjects.versions_within(scope).collect();
                if versions.iter().any(|it| !it.is_deleted) {
                    return Err(errors::not_permitted(
                        "Cannot import since found existing subjects",
                    ));
                }
                if !versions.is_empty() {
                    records = self.purge(&versions)?;
                }
            }
        }
        records.push(Record::mode(scope, mode));
        Ok(Answer::after(
            records,
            mode.map_or_else(|| json!({}), |it| json!({"mode": it.name()})),
        ))
    }

    pub(super) fn delete_mode(&self, scope: &str) -> Result {
        self.require_altering(scope)?;
        let is_recursive = self.request.flag("recursive");
        let scopes = self
            .subjects
            .modes
            .iter()
            .map(|it| &**it.0)
            .filter(|it| *it == scope || is_recursive && name::is_within(it, scope));
        let records: Vec<_> = scopes.map(|it| Record::mode(it, None)).collect();
        if records.is_empty() && !scope.is_empty() {
            return Err(errors::no_subject(scope));
        }
        let mode = self
            .subjects
            .modes
            .get(scope)
            .copied()
            .unwrap_or_else(|| self.subjects.mode_in_effect(scope));
        Ok(Answer::after(records, json!({"mode": mode.name()})))
    }
}

/// The stored key and value for a member of the body. Null removes the setting. Unknown members are skipped, as in Confluent.
fn checked<'a>(scope: &str, key: &'a str, value: &Value) -> Result<Option<(&'a str, Value)>> {
    let malformed = || Answer::error(400, &format!("The value of {key} has the wrong type"));
    let text = || value.as_str().ok_or_else(malformed);
    let flag = value.as_bool().or_else(|| value.as_str()?.parse().ok());
    let checked = |check: &dyn Fn() -> Result<Value>| {
        if value.is_null() {
            Ok(Value::Null)
        } else {
            check()
        }
    };
    let value = match key {
        "compatibility" => return Ok(Some((LEVEL, checked(&|| level(text()?))?))),
        "compatibilityPolicy" => checked(&|| match &*text()?.to_ascii_uppercase() {
            policy @ ("STRICT" | "LENIENT") => Ok(policy.into()),
            _ => Err(Answer::error(
                42203,
                "Invalid compatibility policy. Valid values are strict and lenient",
            )),
        }),
        "validateFields" | "validateRules" if flag == Some(true) => {
            Err(errors::not_permitted(&format!("{key} is not supported")))
        }
        "normalize" | "validateFields" | "validateRules" | "validateNewSchemas" => {
            checked(&|| flag.map(Value::from).ok_or_else(malformed))
        }
        "alias" => checked(&|| match text()? {
            "" => Ok(Value::Null),
            alias => subject_named(name::context_of(scope), alias).map(|_| alias.into()),
        }),
        "compatibilityGroup" => checked(&|| Ok(text()?.into())),
        "defaultMetadata" | "overrideMetadata" => checked(&|| {
            Ok(json!(
                Metadata::deserialize(value).map_err(|_| malformed())?
            ))
        }),
        "defaultRuleSet" | "overrideRuleSet" => checked(&|| {
            let mut rules = RuleSet::deserialize(value).map_err(|_| malformed())?;
            rules
                .check()
                .map_err(|reason| Answer::error(42210, &reason))?;
            Ok(json!(rules))
        }),
        _ => return Ok(None),
    };
    Ok(Some((key, value?)))
}

fn level(name: &str) -> Result<Value> {
    let invalid = "Invalid compatibility level. Valid values are none, backward, forward, full, backward_transitive, \
                   forward_transitive, and full_transitive";
    Compatibility::from_name(name)
        .map(|it| it.name().into())
        .ok_or_else(|| Answer::error(42203, invalid))
}

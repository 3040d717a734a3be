//! [`RetentionPlan`]: gives restored topics their retention back.

use std::{collections::BTreeMap, fmt};

use ottla_client::{Admin, AlterConfig};
use ottla_types::text::{Escaped, joined};
use serde_json::{Value, json};

use super::{
    Options,
    origin::{Map, Origin, SOURCE, UNLIMITED},
    run::alter,
    target::{Target, own_settings},
};
use crate::Error;

/// The restored topics whose retention is still off. `Display` shows the settings that they get.
#[derive(Debug)]
pub struct RetentionPlan {
    target: Target,
    topics: Vec<(String, Retention)>,
}

/// The settings of one topic. `None` stands for the brokers' default.
#[derive(Debug)]
struct Retention {
    deferred: BTreeMap<String, Option<String>>,
    /// The limits that stay: those that were set after the restore, and those that an undelete found unlimited.
    kept: BTreeMap<String, Option<String>>,
}

impl Retention {
    async fn read(admin: &Admin, topic: &str) -> Result<Self, Error> {
        let own = own_settings(admin, topic).await?;
        let mut origin = own
            .get(SOURCE)
            .and_then(|it| Origin::parse(it))
            .unwrap_or_default();
        origin.release_changed(&own);
        let kept = UNLIMITED
            .iter()
            .filter(|it| !origin.deferred.contains_key(it.0));
        Ok(Self {
            kept: kept
                .map(|it| (it.0.to_owned(), own.get(it.0).cloned()))
                .collect(),
            deferred: origin.deferred,
        })
    }
}

impl RetentionPlan {
    /// Finds the restored topics among those of `options`. Changes nothing.
    ///
    /// # Errors
    /// When the cluster cannot be read, a restore has not finished, or a named topic does not wait for its retention.
    pub async fn make(admin: &Admin, options: &Options) -> Result<Self, Error> {
        let target = Target::read(admin).await?;
        if let Some((name, _)) = target.interrupted().find(|it| options.covers(it.0)) {
            return Err(Error::new(format!(
                "The restore of {name} has not finished. Run it again, or leave the topic out with --exclude."
            )));
        }
        let covered = target.topics.iter().filter(|it| options.covers(it.0));
        let mut topics = Vec::new();
        for (name, _) in covered.filter(|it| it.1.origin.is_some()) {
            topics.push((name.clone(), Retention::read(admin, name).await?));
        }
        let mut named = options.topics.iter();
        if let Some(name) = named.find(|name| topics.iter().all(|it| it.0 != **name)) {
            let name = Escaped(name);
            return Err(Error::new(format!(
                "{name} is not a restored topic whose retention is off."
            )));
        }
        Ok(Self { target, topics })
    }

    /// Whether there is no such topic.
    #[must_use]
    pub const fn is_empty(&self) -> bool {
        self.topics.is_empty()
    }

    /// The settings that each topic gets, as JSON. `null` stands for the cluster's default.
    #[must_use]
    pub fn document(&self) -> Value {
        let topics = self.topics.iter();
        Value::from_iter(
            topics.map(|(name, it)| json!({"name": name, "configs": it.deferred, "kept": it.kept})),
        )
    }

    /// Changes the settings.
    ///
    /// # Errors
    /// At the first topic that cannot be changed.
    pub async fn run(&self, admin: &Admin) -> Result<(), Error> {
        for (name, planned) in &self.topics {
            // A setting may have been changed since the plan.
            let mut deferred = Retention::read(admin, name).await?.deferred;
            deferred.retain(|key, value| planned.deferred.get(key) == Some(value));
            let changes = deferred.iter().map(|(key, value)| match value {
                Some(value) => AlterConfig::set(key, value),
                None => AlterConfig::delete(key),
            });
            let changes = Vec::from_iter(changes.chain([AlterConfig::delete(SOURCE)]));
            alter(admin, name, &changes).await?;
        }
        Ok(())
    }
}

fn describe(key: &str, value: Option<&String>, defaults: &Map) -> String {
    match (value, defaults.get(key)) {
        (Some(value), _) => format!("{key}={value}"),
        (None, Some(default)) => format!("{key}={default} (default)"),
        (None, None) => {
            format!("{key} as each broker's default (these differ, or may not be read)")
        }
    }
}

impl fmt::Display for RetentionPlan {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let show = |(key, value): (&String, &Option<String>)| {
            describe(key, value.as_ref(), &self.target.defaults)
        };
        for (name, retention) in &self.topics {
            let kept = retention
                .kept
                .iter()
                .map(|it| format!("{} (kept as it is)", show(it)));
            let settings = retention.deferred.iter().map(show).chain(kept);
            writeln!(f, "{name}: {}", Escaped(joined(settings)))?;
        }
        Ok(())
    }
}

//! [`RetentionPlan`]: gives restored topics their retention back.

use std::fmt;

use ottla_client::{Admin, AlterConfig};
use ottla_types::text::{Escaped, joined};
use serde_json::{Value, json};

use super::{
    Options,
    origin::{Origin, SOURCE},
    run::alter,
    target::Target,
};
use crate::Error;

/// The restored topics whose retention is still off. `Display` shows the settings that they get.
#[derive(Debug)]
pub struct RetentionPlan {
    target: Target,
    topics: Vec<(String, Origin)>,
}

impl RetentionPlan {
    /// Finds the restored topics among those of `options`. Changes nothing.
    ///
    /// # Errors
    /// When the cluster cannot be read, a restore has not finished, or a named topic does not wait for its retention.
    pub async fn make(admin: &Admin, options: &Options) -> Result<Self, Error> {
        let target = Target::read(admin).await?;
        if let Some((name, _)) = target.interrupted().find(|it| options.covers(it.0)) {
            return Err(Error(format!(
                "The restore of {name} has not finished. Run it again, or leave the topic out with --exclude."
            )));
        }
        let covered = target.topics.iter().filter(|it| options.covers(it.0));
        let topics = covered.filter_map(|(name, it)| Some((name.clone(), it.origin.clone()?)));
        let topics = Vec::from_iter(topics);
        let mut named = options.topics.iter();
        if let Some(name) = named.find(|name| topics.iter().all(|it| it.0 != **name)) {
            let name = Escaped(name);
            return Err(Error(format!(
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
        Value::from_iter(topics.map(|(name, it)| json!({"name": name, "configs": it.deferred})))
    }

    /// Changes the settings.
    ///
    /// # Errors
    /// At the first topic that cannot be changed.
    pub async fn run(&self, admin: &Admin) -> Result<(), Error> {
        for (name, origin) in &self.topics {
            let changes = origin.deferred.iter().map(|(key, value)| match value {
                Some(value) => AlterConfig::set(key, value),
                None => AlterConfig::delete(key),
            });
            let changes = Vec::from_iter(changes.chain([AlterConfig::delete(SOURCE)]));
            alter(admin, name, &changes).await?;
        }
        Ok(())
    }
}

impl fmt::Display for RetentionPlan {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        for (name, origin) in &self.topics {
            let settings = origin.deferred.iter().map(|(key, value)| {
                match (value, self.target.defaults.get(key)) {
                    (Some(value), _) => format!("{key}={value}"),
                    (None, default) => format!("{key}={} (default)", default.map_or("", |it| it)),
                }
            });
            writeln!(f, "{name}: {}", Escaped(joined(settings)))?;
        }
        Ok(())
    }
}

//! Settings that probably mean something else than they do, such as a misspelt key.
//!
//! Apache Kafka ignores such settings. An Ottla node refuses them, whether they come from its file, a variable, an
//! override or a dynamic change. Keys of other programs and of older releases of Kafka are no mistakes.
//!
//! M1  loading never fails because of a mistake, so that offline tools can work on a node that does not start
//! M2  a mistake in the metadata never stops a start, and blocks no change of another key

mod foreign;
mod names;
mod protections;
mod values;

pub(crate) use self::{
    foreign::{is_foreign, is_removed},
    names::is_cluster_note,
    protections::Protection,
    values::{is_closed_limit, without_invisible},
};
use crate::{
    error::Mistake,
    node::{authorization::AUTHORIZER_KEYS, broker::BrokerConfig},
    schema::table::{base_name, is_dynamic_only},
    terms::{ConfigMap, Scope},
};

impl BrokerConfig {
    /// The mistakes in the file, the variables and the overrides, in the order of the file. A node does not start with one.
    ///
    /// The listeners of the dynamic configuration count, if this configuration has one.
    #[must_use]
    pub fn mistakes(&self) -> Vec<Mistake> {
        let (fixed, written) = (&self.layers().fixed, &self.layers().written);
        let mut mistakes = written.mistakes.clone();
        for (name, text) in fixed.iter() {
            if mistakes.iter().any(|found| found.key == *name) {
                continue;
            }
            let found = self
                .static_name_mistake(name, text)
                .or_else(|| names::default_on_listener(name))
                .or_else(|| values::static_mistake(name, text))
                .or_else(|| self.unmet_protection(name, text, protections::Source::Static));
            mistakes.extend(found);
        }
        for mistake in &mut mistakes {
            mistake.locate(written.origins.get(&mistake.key).cloned());
        }
        mistakes.sort_by_key(|mistake| mistake.origin.clone());
        mistakes
    }

    fn static_name_mistake(&self, name: &str, text: &str) -> Option<Mistake> {
        if !self.is_unknown_key(name) || AUTHORIZER_KEYS.contains(&base_name(name)) {
            return None;
        }
        if !is_dynamic_only(name) {
            return names::mistake_by_value(name, text, self.has_authorizer())
                .or_else(|| names::mistake(name, text));
        }
        // Apache Kafka's files often have its dynamic throttles, which are harmless there.
        name.starts_with("ottla.").then(|| {
            let problem = format!("{name} exists only in the cluster's metadata");
            Mistake::new(name, problem, "Remove it.")
        })
    }

    /// The security settings of this broker's own dynamic configuration that none of its listeners honours.
    #[must_use]
    pub fn unmet_dynamic_protections(&self) -> Vec<Mistake> {
        let own = self.layers().own.iter();
        own.filter(|(name, text)| dynamic_mistake(Scope::Broker, name, text).is_none())
            .filter_map(|(name, text)| {
                self.unmet_protection(name, text, protections::Source::Dynamic)
            })
            .collect()
    }
}

/// The entries of a dynamic configuration that a change would be refused for, whatever the other settings are. Only an
/// earlier release or Apache Kafka can have stored them.
#[must_use]
pub fn dynamic_mistakes(scope: Scope, stored: &ConfigMap) -> Vec<Mistake> {
    let mistake = |(name, text): (&String, &String)| dynamic_mistake(scope, name, text);
    stored.iter().filter_map(mistake).collect()
}

pub(crate) fn dynamic_mistake(scope: Scope, name: &str, text: &str) -> Option<Mistake> {
    let of_name = (scope == Scope::Broker).then(|| names::dynamic_mistake(name, text));
    of_name
        .flatten()
        .or_else(|| values::dynamic_mistake(scope, name, text))
}

#[cfg(test)]
mod tests;

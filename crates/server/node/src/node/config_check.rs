//! Checks of dynamic configuration that only this node can make: against its static settings, and with I/O, such as
//! reading a key store.

use std::{fmt, sync::Arc};

use ottla_config::{
    BrokerConfig, ConfigMap, Mistake, Scope, SkippedKey, entries_to_validate,
    validate_dynamic_broker,
};
use ottla_metadata::{Refusal, state::ConfigKind};
use ottla_types::ErrorCode;

use super::Node;
use crate::context::stored_config;

/// Decides whether this node could apply a change of its dynamic configuration.
pub trait ConfigCheck: fmt::Debug + Send + Sync {
    /// Checks the `proposed` configuration, in which `keys` are set or deleted. It may wait for a disk.
    ///
    /// # Errors
    /// The message for the client.
    fn check(&self, proposed: &BrokerConfig, keys: &[&str]) -> Result<(), String>;
}

impl Node {
    /// Sets a check for changes of this node's own configuration. Only the first call has an effect.
    pub fn set_config_check(&self, check: Arc<dyn ConfigCheck>) {
        self.config_check.get_or_init(|| check);
    }

    /// Checks a change of the defaults of all brokers, from `current` to `next`, against this node's other settings.
    pub(crate) fn check_default_config(
        &self,
        current: &ConfigMap,
        next: &ConfigMap,
    ) -> Result<(), Refusal> {
        validate(&self.config(), false, current, next)
    }

    /// Checks a change of this node's own dynamic configuration, from `own` to `next`, against its other settings and
    /// with its [`ConfigCheck`]. `named` are the keys of the request.
    pub(crate) fn check_own_config(
        &self,
        own: &ConfigMap,
        next: &ConfigMap,
        named: &[&str],
    ) -> Result<(), Refusal> {
        let (image, config) = (self.image(), self.config());
        validate(&config, true, own, next)?;
        let Some(check) = self.config_check.get() else {
            return Ok(());
        };
        let shared = stored_config(&image, ConfigKind::BROKER, "");
        let deleted = own.keys().filter(|key| !next.contains_key(*key));
        let keys: Vec<&str> = deleted
            .map(String::as_str)
            .chain(named.iter().copied())
            .collect();
        let refuse = |message| Refusal::new(ErrorCode::INVALID_REQUEST, message);
        let fixed = self.static_config();
        let (proposed, skipped) = fixed.with_dynamic_lenient(shared, next);
        // `validate` leaves out the keys of listeners and logins.
        let (_, before) = fixed.with_dynamic_lenient(shared, own);
        let is_new = |it: &&SkippedKey| {
            let was_skipped = before.iter().any(|old| old.key == it.key);
            !was_skipped || own.get(&it.key) != next.get(&it.key)
        };
        if let Some(skipped) = skipped.iter().find(is_new) {
            return Err(refuse(skipped.error.to_string()));
        }
        config
            .check_listener_change(&proposed)
            .map_err(|error| refuse(error.to_string()))?;
        check.check(&proposed, &keys).map_err(refuse)?;
        let is_changed = |mistake: &Mistake| own.get(&mistake.key) != next.get(&mistake.key);
        let unmet = proposed
            .unmet_dynamic_protections()
            .into_iter()
            .find(is_changed);
        unmet.map_or(Ok(()), |mistake| Err(refuse(mistake.to_string())))
    }
}

fn validate(
    config: &BrokerConfig,
    per_broker: bool,
    current: &ConfigMap,
    next: &ConfigMap,
) -> Result<(), Refusal> {
    let entries = entries_to_validate(config, Scope::Broker, current, next);
    validate_dynamic_broker(config, per_broker, &entries)
        .map_err(|error| Refusal::new(error.code(), error.to_string()))
}

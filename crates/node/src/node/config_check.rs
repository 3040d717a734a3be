//! A check of this node's dynamic configuration that needs I/O, such as reading a key store.

use std::{fmt, sync::Arc};

use ottla_config::{
    BrokerConfig, ConfigMap, Scope, SkippedKey, entries_to_validate, validate_dynamic_broker,
};
use ottla_metadata::{ConfigKind, ConfigResource, Refusal};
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

    /// Runs that check if `resource` is this node. `change` returns the new dynamic configuration for the current one.
    /// A change that is invalid in itself passes, since the controller refuses it with Apache Kafka's message.
    pub(crate) fn check_own_config(
        &self,
        resource: &ConfigResource,
        named: &[&str],
        change: impl FnOnce(&ConfigMap) -> Option<ConfigMap>,
    ) -> Result<(), Refusal> {
        let is_own =
            resource.kind == ConfigKind::BROKER && resource.name.parse() == Ok(self.node_id().0);
        let Some(check) = self.config_check.get().filter(|_| is_own) else {
            return Ok(());
        };
        let (image, config) = (self.image(), self.config());
        let [shared, own] =
            ["", &resource.name].map(|name| stored_config(&image, ConfigKind::BROKER, name));
        let is_valid = |next: &ConfigMap| {
            let entries = entries_to_validate(&config, Scope::Broker, own, next);
            validate_dynamic_broker(&config, true, &entries).is_ok()
        };
        let Some(next) = change(own).filter(is_valid) else {
            return Ok(());
        };
        let deleted = own.keys().filter(|key| !next.contains_key(*key));
        let keys: Vec<&str> = deleted
            .map(String::as_str)
            .chain(named.iter().copied())
            .collect();
        let refuse = |message| Refusal::new(ErrorCode::INVALID_REQUEST, message);
        let fixed = self.static_config();
        let (proposed, skipped) = fixed.with_dynamic_lenient(shared, &next);
        // The controller cannot check a key against this node's static listeners.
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
        check.check(&proposed, &keys).map_err(refuse)
    }
}

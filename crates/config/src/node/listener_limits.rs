//! The limits of connections for one listener.

use super::broker::BrokerConfig;
use crate::{
    error::ConfigError,
    schema::table::{base_name, find},
    terms::Scope,
};

const MAX_CONNECTIONS: &str = "max.connections";

impl BrokerConfig {
    /// `listener.name.NAME.max.connection.creation.rate`, or `i32::MAX` if it is not set. The key without a prefix is
    /// not its default, but a separate limit for all listeners together.
    #[must_use]
    pub fn connection_creation_rate_of(&self, listener: &str) -> i32 {
        self.limit_of(listener, "max.connection.creation.rate", true)
    }

    /// `listener.name.NAME.max.connections`, or `i32::MAX` if it is not set. The key without a prefix applies in
    /// addition. A controller listener has only its static limit, since a dynamic one could lock out its own removal.
    #[must_use]
    pub fn max_connections_of(&self, listener: &str) -> i32 {
        self.limit_of(
            listener,
            MAX_CONNECTIONS,
            !self.listeners.is_controller(listener),
        )
    }

    fn limit_of(&self, listener: &str, key: &str, is_dynamic: bool) -> i32 {
        let key = format!("listener.name.{}.{key}", listener.to_lowercase());
        let layers = self.layers();
        let given = [&layers.own, &layers.shared, &layers.fixed].map(|layer| layer.get(&key));
        let mut limits = given
            .into_iter()
            .skip(if is_dynamic { 0 } else { 2 })
            .flatten();
        let limit = limits.find_map(|text| text.trim().parse().ok().filter(|it| *it > 0));
        limit.unwrap_or(i32::MAX)
    }

    /// Checks the static limits of connections for single listeners.
    pub(super) fn check_listener_limits(&self) -> Result<(), ConfigError> {
        for (name, text) in self.layers().fixed.iter() {
            if base_name(name) == MAX_CONNECTIONS
                && !text.trim().is_empty()
                && let Some(key) = find(Scope::Broker, MAX_CONNECTIONS)
            {
                key.parse(text)?;
            }
        }
        Ok(())
    }
}

//! The limit of new connections for one listener.

use super::broker::BrokerConfig;

impl BrokerConfig {
    /// `listener.name.NAME.max.connection.creation.rate`, or `i32::MAX` if it is not set. The key without a prefix is
    /// not its default, but a separate limit for all listeners together.
    #[must_use]
    pub fn connection_creation_rate_of(&self, listener: &str) -> i32 {
        let key = format!(
            "listener.name.{}.max.connection.creation.rate",
            listener.to_lowercase()
        );
        let layers = self.layers();
        let given = [&layers.own, &layers.shared, &layers.fixed].map(|layer| layer.get(&key));
        let rate = given
            .into_iter()
            .flatten()
            .find_map(|text| text.trim().parse().ok());
        rate.unwrap_or(i32::MAX)
    }
}

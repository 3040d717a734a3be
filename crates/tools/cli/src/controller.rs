//! Checks of a cluster's state, for programs that start one.

use std::time::Duration;

use ottla_client::{Admin, ClientConfig, ClientError, Connector};
use ottla_config::Properties;

use crate::shared::runtime;

/// Asks brokers about their state, with the security settings of a client.
#[derive(Clone, Debug)]
pub struct Probe {
    connector: Connector,
}

impl Probe {
    /// A probe of the brokers at `bootstrap` (`host:port,...`), whose questions take `limit` at most.
    ///
    /// # Errors
    /// An address or a security setting in `properties` is invalid.
    pub fn new(
        bootstrap: &str,
        properties: &Properties,
        limit: Duration,
    ) -> Result<Self, ClientError> {
        let mut config = ClientConfig::new(bootstrap)?;
        (config.request_timeout, config.api_timeout) = (limit, limit);
        let connector = Connector::from(config).with_properties(properties.iter())?;
        Ok(Self { connector })
    }

    /// The node id of the active controller, if a broker can tell.
    #[must_use]
    pub fn active_controller(&self) -> Option<i32> {
        let admin = Admin::new(self.connector.clone());
        let asked = runtime::block_on(async move { admin.active_controller().await });
        asked.ok()?.ok()
    }

    /// Whether the broker `id` is registered and not fenced. False if no broker responds.
    ///
    /// # Errors
    /// TLS or SASL has refused the connection.
    pub fn is_serving(&self, id: i32) -> Result<bool, ClientError> {
        let admin = Admin::new(self.connector.clone());
        match runtime::block_on(async move { admin.brokers().await }) {
            Ok(Ok(brokers)) => Ok(brokers.iter().any(|it| it.id == id && !it.is_fenced)),
            Ok(Err(error)) if error.is_authentication_failure() => Err(error),
            _ => Ok(false),
        }
    }
}

/// The node id of the active controller, if one of the brokers at `bootstrap` (`host:port,...`) can tell within
/// `limit`.
#[must_use]
pub fn active_controller(bootstrap: &str, limit: Duration) -> Option<i32> {
    Probe::new(bootstrap, &Properties::default(), limit)
        .ok()?
        .active_controller()
}

/// Whether the broker `id` at `address` responds within `limit`, and is not fenced.
#[must_use]
pub fn is_serving(address: &str, id: i32, limit: Duration) -> bool {
    let probe = Probe::new(address, &Properties::default(), limit);
    probe.is_ok_and(|probe| matches!(probe.is_serving(id), Ok(true)))
}

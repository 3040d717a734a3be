//! The settings with which a client opens its connections.

use crate::{ClientConfig, ClientError, Connection};

/// A [`ClientConfig`] together with the way in which connections are opened.
///
/// Every client accepts either type; a plain `ClientConfig` connects to brokers without TLS or SASL.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct Connector {
    /// The settings that all clients have.
    pub config: ClientConfig,
}

impl Connector {
    /// Connects to `host` and asks for the API versions that it supports.
    ///
    /// # Errors
    /// The errors of [`Connection::open`].
    pub async fn connect(&self, host: &str, port: u16) -> Result<Connection, ClientError> {
        Connection::open(host, port, &self.config).await
    }
}

impl From<ClientConfig> for Connector {
    fn from(config: ClientConfig) -> Self {
        Self { config }
    }
}

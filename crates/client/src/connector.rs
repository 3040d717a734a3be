//! The settings with which a client opens its connections.

mod properties;
mod token;

use std::{io, net::SocketAddr, sync::Arc};

use ottla_security::sasl::{self, Mechanism};

use crate::{
    ClientConfig, ClientError, Connection, ConnectionFailure, ResponseMemory,
    connection::{Security, dial::Resolver},
};

/// A [`ClientConfig`] together with the way in which connections are secured.
///
/// Every client accepts either type; a plain `ClientConfig` connects to brokers without TLS or SASL.
///
/// ```no_run
/// use ottla_client::{Admin, ClientConfig, Connector, sasl::Mechanism, tls};
///
/// # async fn example(password: &str) -> Result<(), ottla_client::ClientError> {
/// let mut settings = tls::Settings::default();
/// settings.trust_store = Some(tls::TrustStore::PemFile("ca.pem".into()));
///
/// let connector = Connector::from(ClientConfig::new("kafka.example.com:9093")?)
///     .with_tls(&settings)?
///     .with_password(Mechanism::Plain, "alice", password)?;
/// let topics = Admin::new(connector).list_topics().await?;
/// # Ok(())
/// # }
/// ```
///
/// [`Self::with_properties`] takes the same settings from the properties of Apache's clients.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct Connector {
    /// The settings that all clients have.
    pub config: ClientConfig,
    security: Security,
}

impl Connector {
    /// The SASL login of the connections, if they have one.
    #[doc(hidden)]
    #[must_use]
    pub const fn sasl(&self) -> Option<&sasl::Client> {
        self.security.sasl.as_ref()
    }

    /// Uses TLS. The stores are read now.
    ///
    /// # Errors
    /// [`ClientError::Config`] if a store cannot be read, or a key does not match its certificate.
    #[cfg(feature = "tls")]
    pub fn with_tls(mut self, settings: &ottla_tls::Settings) -> Result<Self, ClientError> {
        let context = ottla_tls::Context::load(settings).map_err(invalid)?;
        for warning in context.warnings() {
            self.config
                .warn("org.apache.kafka.common.security.ssl.SslFactory", warning);
        }
        self.security.tls = Some(context.into());
        Ok(self)
    }

    /// Logs in with SASL on each connection, and again before a session expires. With TLS, the server's certificate is
    /// verified before any credentials are sent.
    #[must_use]
    pub fn with_sasl(mut self, client: sasl::Client) -> Self {
        self.security.sasl = Some(client);
        self
    }

    /// [`Self::with_sasl`] for PLAIN or SCRAM.
    ///
    /// # Errors
    /// [`ClientError::Config`] if the mechanism does not use passwords.
    pub fn with_password(
        self,
        mechanism: Mechanism,
        user: &str,
        password: &str,
    ) -> Result<Self, ClientError> {
        let module = match mechanism {
            Mechanism::Plain => "org.apache.kafka.common.security.plain.PlainLoginModule",
            Mechanism::Scram(_) => "org.apache.kafka.common.security.scram.ScramLoginModule",
            _ => return Err(invalid(format_args!("{mechanism} does not use passwords"))),
        };
        let [user, password] = [user, password].map(|text| {
            let text = text.replace('\\', "\\\\").replace('"', "\\\"");
            text.replace('\n', "\\n").replace('\r', "\\r")
        });
        let entry = format!("{module} required username=\"{user}\" password=\"{password}\";");
        let properties = [
            ("sasl.mechanism".to_owned(), mechanism.to_string()),
            ("sasl.jaas.config".to_owned(), entry),
        ];
        Ok(self.with_sasl(ottla_login::client(&properties.into()).map_err(invalid)?))
    }

    /// Finds the addresses of a host and port with `resolve`, which may block. TLS and Kerberos still verify the host.
    #[doc(hidden)]
    #[must_use]
    pub fn with_resolver(
        mut self,
        resolve: impl Fn(&str, u16) -> io::Result<Vec<SocketAddr>> + Send + Sync + 'static,
    ) -> Self {
        self.security.resolver = Some(Resolver(Arc::new(resolve)));
        self
    }

    /// Counts the responses of all connections towards `memory`.
    #[must_use]
    pub fn with_response_memory(mut self, memory: ResponseMemory) -> Self {
        self.security.memory = Some(memory);
        self
    }

    /// Sets the name of the library that brokers are told.
    #[doc(hidden)]
    #[must_use]
    pub const fn with_library(mut self, name: &'static str) -> Self {
        self.security.library = Some(name);
        self
    }

    /// Connects to `host`, asks for the API versions that it supports, and authenticates.
    ///
    /// # Errors
    /// The errors of [`Connection::open`], and those for which [`ClientError::is_authentication_failure`] is true.
    pub async fn connect(&self, host: &str, port: u16) -> Result<Connection, ClientError> {
        self.reach(host, port).await.map_err(|it| it.error)
    }

    /// Like [`Self::connect`], with an error that has the address and the reason.
    ///
    /// # Errors
    /// In the same cases as [`Self::connect`].
    pub async fn reach(&self, host: &str, port: u16) -> Result<Connection, ConnectionFailure> {
        Connection::establish(host, port, &self.config, &self.security).await
    }
}

impl From<ClientConfig> for Connector {
    fn from(config: ClientConfig) -> Self {
        Self {
            config,
            security: Security::default(),
        }
    }
}

fn invalid(error: impl ToString) -> ClientError {
    ClientError::Config(error.to_string().into())
}

//! The way from a proxy to its cluster and to its schema registry.

use std::{fmt, pin::Pin, sync::Arc, time::Duration};

use ottla_client::{Connector, Notices, sasl::Mechanism};
use ottla_http::{
    Peer,
    logins::{Credentials, Logins, Session},
};
use ottla_operations::schemas::{self, HttpTransport, RegistryClient};
use ottla_types::{extensions::client_ids, text::Escaped};
use tracing::debug;

/// The time for a call to the cluster, with its retries.
pub(crate) const CALL_TIMEOUT: Duration = Duration::from_secs(15);

/// The result of [`Backend::admit`].
pub type Admission<'a> = Pin<Box<dyn Future<Output = Result<Arc<Logins>, Denial>> + Send + 'a>>;

/// The cluster behind a proxy. [`Remote`] is any cluster, and a node has an implementation of its own.
pub trait Backend: fmt::Debug + Send + Sync + 'static {
    /// The [`logins`] for a request from `peer`. When they are replaced, callers get new connections.
    fn admit<'a>(&'a self, peer: &'a Peer) -> Admission<'a>;

    /// The schema registry for one caller, if there is one.
    fn registry(&self, session: &Session) -> Option<RegistryClient>;

    /// The host names of this machine, with the advertised one first.
    fn host_names(&self) -> Vec<String>;
}

/// The reason why a backend does not take a request.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Denial {
    /// The request may succeed later.
    Unavailable(String),
    /// The peer may not use the cluster.
    Forbidden(String),
}

/// Logins to the listener of `template` with one of `mechanisms`. Without mechanisms, all callers get `template` itself.
#[must_use]
pub fn logins(
    mut template: Connector,
    mechanisms: impl IntoIterator<Item = Mechanism>,
) -> Arc<Logins> {
    let config = &mut template.config;
    client_ids::REST_PROXY.clone_into(&mut config.client_id);
    "REST proxy".clone_into(&mut config.role);
    (config.request_timeout, config.api_timeout) = (CALL_TIMEOUT, CALL_TIMEOUT);
    // A subscription to a pattern finds new topics after this time.
    config.metadata_max_age = Duration::from_secs(30);
    // Callers get the errors of their calls.
    config.notices = Notices::new(|notice| debug!("{}", Escaped(&notice.text)));
    Arc::new(Logins::new(template, mechanisms))
}

/// A cluster that is reached over the network.
#[derive(Debug)]
pub struct Remote {
    logins: Arc<Logins>,
    registry: Option<HttpTransport>,
    forwards_credentials: bool,
    host_name: Option<String>,
}

impl Remote {
    /// The cluster of `template`, without a schema registry. Callers log in with one of `mechanisms`. Without any, they all get the
    /// rights of `template` itself.
    #[must_use]
    pub fn new(template: Connector, mechanisms: impl IntoIterator<Item = Mechanism>) -> Self {
        Self {
            logins: logins(template, mechanisms),
            registry: None,
            forwards_credentials: false,
            host_name: None,
        }
    }

    /// Uses `registry` for all callers, with the credentials that it has.
    #[must_use]
    pub fn shared_registry(mut self, registry: HttpTransport) -> Self {
        (self.registry, self.forwards_credentials) = (Some(registry), false);
        self
    }

    /// Uses `registry`, and sends it the Kafka credentials of each caller.
    #[must_use]
    pub fn registry_per_caller(mut self, registry: HttpTransport) -> Self {
        (self.registry, self.forwards_credentials) = (Some(registry), true);
        self
    }

    /// Sets the name of this machine.
    #[must_use]
    pub fn host_name(mut self, name: impl Into<String>) -> Self {
        self.host_name = Some(name.into());
        self
    }
}

impl Backend for Remote {
    fn admit<'a>(&'a self, _: &'a Peer) -> Admission<'a> {
        Box::pin(std::future::ready(Ok(Arc::clone(&self.logins))))
    }

    fn registry(&self, session: &Session) -> Option<RegistryClient> {
        let registry = self.registry.as_ref()?;
        let credentials = match &session.credentials {
            _ if !self.forwards_credentials => return Some(RegistryClient::new(registry.clone())),
            Credentials::None => schemas::Credentials::None,
            Credentials::Password(user, password) => {
                schemas::Credentials::Basic(format!("{user}:{}", password.expose()).into())
            }
            Credentials::Token(token) => schemas::Credentials::Bearer(token.clone()),
        };
        Some(RegistryClient::new(registry.with_credentials(&credentials)))
    }

    fn host_names(&self) -> Vec<String> {
        Vec::from_iter(self.host_name.clone())
    }
}

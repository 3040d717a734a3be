//! Kerberos: the interface to a GSS-API library, the options of `Krb5LoginModule`, and principal-to-local rules.

mod rules;

use std::fmt;

pub use rules::NameRules;
use thiserror::Error;

/// The identity of a Kerberos client or service, and the source of its keys.
#[derive(Clone, Debug)]
pub struct Login {
    /// The principal. `None` for that of the ticket cache, or for any in a service's keytab.
    pub principal: Option<String>,
    /// The keytab to use, if any.
    pub keytab: Option<Store>,
    /// The ticket cache to use, if any. A client tries it before the keytab.
    pub ticket_cache: Option<Store>,
}

/// The location of a keytab or ticket cache.
#[derive(Clone, Debug)]
pub enum Store {
    /// The library's default.
    Default,
    /// A path.
    Path(String),
}

/// A failure of the Kerberos library.
#[derive(Clone, Debug, Error)]
#[error("{message}")]
pub struct Failure {
    pub(crate) message: String,
    pub(crate) is_retriable: bool,
}

impl Failure {
    /// A failure with the library's message. `is_retriable` marks those that a new ticket or authenticator may avoid.
    #[must_use]
    pub const fn new(message: String, is_retriable: bool) -> Self {
        Self {
            message,
            is_retriable,
        }
    }
}

/// A GSS-API library (RFC 2743) with the Kerberos mechanism. Its calls may wait for files or a KDC.
pub trait Gssapi: fmt::Debug + Send + Sync {
    /// The default realm in the Kerberos configuration, if there is one.
    fn default_realm(&self) -> Option<String>;

    /// Creates the context of a service. Fails if the keytab has no key for the principal.
    fn accept(&self, login: &Login) -> Result<Box<dyn Context>, Failure>;

    /// Creates the context of a client, for the service `service/host`.
    fn initiate(
        &self,
        login: &Login,
        service: &str,
        host: &str,
    ) -> Result<Box<dyn Context>, Failure>;
}

/// A security context between a client and a service.
pub trait Context: Send {
    /// Takes the peer's token, which is empty at a client's first call, and returns the next one for the peer.
    fn step(&mut self, token: &[u8]) -> Result<Vec<u8>, Failure>;

    /// Whether the steps are complete.
    fn is_established(&self) -> bool;

    /// The client's principal, such as `alice@EXAMPLE.COM`. Only a service's established context has it.
    fn client_name(&self) -> Option<&str>;

    /// Signs a message.
    fn wrap(&mut self, message: &[u8]) -> Result<Vec<u8>, Failure>;

    /// Verifies a message of the peer, and returns its content.
    fn unwrap(&mut self, token: &[u8]) -> Result<Vec<u8>, Failure>;
}

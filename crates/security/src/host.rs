//! The interface to everything outside the process.

use std::{collections::BTreeMap, fmt, io, sync::Arc, time::Duration};

use ottla_types::WallMs;

use crate::{Secret, kerberos::Gssapi};

/// The files, clock and services that SASL mechanisms use. `ottla-login` implements it for the real system.
pub trait Host: fmt::Debug + Send + Sync {
    /// The value of a Java system property, such as `-Dname=value` in `KAFKA_OPTS`.
    fn system_property(&self, name: &str) -> Option<String>;

    /// The content of a small text file.
    fn read_file(&self, path: &str) -> io::Result<String>;

    /// The current time.
    fn now(&self) -> WallMs;

    /// Sends a request, and returns the body of a successful response.
    fn http(&self, request: &HttpRequest) -> io::Result<String>;

    /// Fails if [`Self::http`] can never succeed, so that a configuration with an HTTP endpoint is refused at once.
    fn check_http(&self) -> io::Result<()> {
        Ok(())
    }

    /// The Kerberos library.
    fn gssapi(&self) -> io::Result<Arc<dyn Gssapi>>;
}

/// A request to an OAuth provider.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct HttpRequest {
    /// The `http` or `https` URL.
    pub url: String,
    /// The `Authorization` header and the form of a POST request. `None` for a GET request.
    pub post: Option<(Secret, String)>,
    /// The `ssl.*` and `ottla.ssl.*` options of the login module, for `https`.
    pub ssl: BTreeMap<String, Secret>,
    /// The time limit for connecting.
    pub connect_timeout: Duration,
    /// The time limit for the response.
    pub read_timeout: Duration,
    /// The delay before the first retry. It doubles with each further one.
    pub retry_backoff: Duration,
    /// The time after which no further attempt starts.
    pub retry_for: Duration,
}

//! The rights of HTTP clients, who log in with their Kafka credentials.

use std::sync::Arc;

use ottla_client::{Connector, Notices, sasl::Mechanism};
use ottla_http::logins::{LoginError, Logins, Session};
use ottla_types::extensions::client_ids;

use crate::store::Failure;

/// The way in which the HTTP clients of a registry prove who they are.
#[derive(Clone, Debug)]
pub struct Access(Option<Arc<Logins>>);

impl Access {
    /// Every client has all rights.
    #[must_use]
    pub const fn open() -> Self {
        Self(None)
    }

    /// Each client has the rights of a Kafka connection from `template` with its own credentials. HTTP Basic is tried with each
    /// of `mechanisms` that takes a password, and a bearer token with OAUTHBEARER. Without mechanisms there is no login, and
    /// clients have the rights of `template` itself.
    #[must_use]
    pub fn kafka(mut template: Connector, mechanisms: impl IntoIterator<Item = Mechanism>) -> Self {
        template.config.notices = Notices::default();
        client_ids::REGISTRY.clone_into(&mut template.config.client_id);
        Self(Some(Arc::new(Logins::new(template, mechanisms))))
    }

    /// The session for a request's Authorization header. `None` has all rights.
    pub(crate) async fn session(
        &self,
        header: Option<&[u8]>,
    ) -> Result<Option<Arc<Session>>, Failure> {
        match &self.0 {
            Some(logins) => Ok(Some(logins.session(header).await?)),
            None => Ok(None),
        }
    }
}

impl From<LoginError> for Failure {
    fn from(error: LoginError) -> Self {
        match error {
            LoginError::Missing | LoginError::Refused => Self::refusal(401, error),
            LoginError::Timeout => Self::timeout(error),
            LoginError::Unavailable(_) => Self::store(error),
        }
    }
}

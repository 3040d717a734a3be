//! The login of HTTP clients with their Kafka credentials.

use std::{collections::BTreeMap, fmt, sync::Arc, time::Duration};

use base64::{Engine, prelude::BASE64_STANDARD};
use ottla_client::{Admin, ClientError, Connector, Secret, sasl::Mechanism};
use parking_lot::Mutex;
use sha2::{Digest, Sha256};
use tokio::{
    sync::{OnceCell, Semaphore},
    time::{Instant, timeout},
};

use crate::withdrawal::{Withdrawal, is_refusal};

/// The time within which a login succeeds or fails.
const TIMEOUT: Duration = Duration::from_secs(15);
/// The time for which a login is reused. A changed password is noticed after it.
const SESSION_AGE: Duration = Duration::from_secs(30);
/// The number of sessions, each of which has a connection to a broker.
const MAX_SESSIONS: usize = 128;
/// The number of logins that are under way at once.
const MAX_LOGINS: usize = 8;
const MAX_USER_BYTES: usize = 255;

/// Checks Authorization headers by logging in to a Kafka listener, and remembers the results for a while.
pub struct Logins {
    template: Connector,
    mechanisms: Vec<Mechanism>,
    /// By the hash of the Authorization header. Concurrent requests with one header share one login.
    sessions: Mutex<BTreeMap<[u8; 32], Login>>,
    logins: Semaphore,
}

/// The start of a login, and its result.
type Login = (Instant, Arc<OnceCell<Arc<Session>>>);

/// A client that has logged in.
#[derive(Debug)]
pub struct Session {
    /// The connections with the client's credentials.
    pub admin: Admin,
    /// The credentials that the cluster has accepted.
    pub credentials: Credentials,
    /// The deletion of the user. Whatever outlasts a request must end with it.
    pub withdrawal: Withdrawal,
}

/// The content of an Authorization header.
#[derive(Clone, Debug)]
pub enum Credentials {
    /// The listener has no login.
    None,
    /// A user name and its password.
    Password(String, Secret),
    /// A bearer token.
    Token(Secret),
}

/// The reason why a client has no session.
#[derive(Debug, thiserror::Error)]
pub enum LoginError {
    /// The request has no Authorization header.
    #[error("Send your Kafka credentials, with HTTP Basic or as a bearer token")]
    Missing,
    /// The header is malformed, or the cluster has refused it. The message does not say whether the user exists.
    #[error("The cluster did not accept these credentials")]
    Refused,
    /// The cluster has not answered.
    #[error("The cluster has not checked the credentials in time")]
    Timeout,
    /// The cluster cannot be used.
    #[error("The credentials cannot be checked: {0}")]
    Unavailable(ClientError),
}

impl Credentials {
    /// The user name; `None` for a token, and without a login.
    #[must_use]
    pub fn user(&self) -> Option<&str> {
        match self {
            Self::Password(user, _) => Some(user),
            Self::None | Self::Token(_) => None,
        }
    }
}

impl fmt::Debug for Logins {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_tuple("Logins").field(&self.mechanisms).finish()
    }
}

impl Logins {
    /// Each client gets connections from `template` with its own credentials. HTTP Basic is tried with each of `mechanisms` that
    /// takes a password, and a bearer token with OAUTHBEARER. Without mechanisms there is no login, and clients get `template` itself.
    #[must_use]
    pub fn new(template: Connector, mechanisms: impl IntoIterator<Item = Mechanism>) -> Self {
        Self {
            template,
            mechanisms: mechanisms.into_iter().collect(),
            sessions: Mutex::default(),
            logins: Semaphore::new(MAX_LOGINS),
        }
    }

    /// The session for a request's Authorization header.
    pub async fn session(&self, header: Option<&[u8]>) -> Result<Arc<Session>, LoginError> {
        let header = match self.mechanisms.is_empty() {
            true => &[][..],
            false => header.ok_or(LoginError::Missing)?,
        };
        let key = Sha256::digest(header).into();
        let cell = self.cell(key);
        let session = timeout(TIMEOUT, cell.get_or_try_init(|| self.log_in(header))).await;
        let session = session.unwrap_or(Err(LoginError::Timeout));
        if session.is_err() {
            self.sessions.lock().remove(&key);
        }
        session.cloned()
    }

    fn cell(&self, key: [u8; 32]) -> Arc<OnceCell<Arc<Session>>> {
        let (mut sessions, now) = (self.sessions.lock(), Instant::now());
        sessions.retain(|_, (start, cell)| {
            now.duration_since(*start) < SESSION_AGE
                && !cell.get().is_some_and(|it| it.withdrawal.has_happened())
        });
        if sessions.len() >= MAX_SESSIONS && !sessions.contains_key(&key) {
            // Logins that have not succeeded give way first, so that wrong passwords do not end sessions.
            let oldest = sessions
                .iter()
                .min_by_key(|(_, (start, cell))| (cell.initialized(), *start))
                .map(|it| *it.0);
            sessions.retain(|it, _| Some(*it) != oldest);
        }
        Arc::clone(
            &sessions
                .entry(key)
                .or_insert_with(|| (now, Arc::default()))
                .1,
        )
    }

    async fn log_in(&self, header: &[u8]) -> Result<Arc<Session>, LoginError> {
        let (credentials, connectors) = self.connectors(header).ok_or(LoginError::Refused)?;
        // The semaphore is never closed.
        let _permit = self.logins.acquire().await;
        for connector in connectors {
            let admin = Admin::new(connector);
            match admin.cluster().any(Instant::now() + TIMEOUT, "login").await {
                Ok(connection) => {
                    let withdrawal = match credentials {
                        Credentials::None => Withdrawal::default(),
                        _ => Withdrawal::watch(admin.cluster().connector().clone(), connection),
                    };
                    return Ok(Arc::new(Session {
                        admin,
                        credentials,
                        withdrawal,
                    }));
                }
                Err(error) if is_refusal(&error) => {}
                Err(error) => return Err(LoginError::Unavailable(error)),
            }
        }
        Err(LoginError::Refused)
    }

    /// The credentials in `header`, and the logins to try. `None` if the header is malformed.
    fn connectors(&self, header: &[u8]) -> Option<(Credentials, Vec<Connector>)> {
        let template = || self.template.clone();
        if self.mechanisms.is_empty() {
            return Some((Credentials::None, vec![template()]));
        }
        let (scheme, value) = str::from_utf8(header).ok()?.trim().split_once(' ')?;
        if scheme.eq_ignore_ascii_case("Bearer")
            && self.mechanisms.contains(&Mechanism::OAuthBearer)
        {
            let connector = template().with_token(value).ok()?;
            return Some((Credentials::Token(value.trim().into()), vec![connector]));
        }
        let decoded = scheme
            .eq_ignore_ascii_case("Basic")
            .then(|| BASE64_STANDARD.decode(value.trim()).ok())??;
        let (user, password) = str::from_utf8(&decoded).ok()?.split_once(':')?;
        // NUL separates the fields of PLAIN.
        if user.is_empty()
            || user.len() > MAX_USER_BYTES
            || user.contains(char::is_control)
            || password.is_empty()
            || password.contains('\0')
        {
            return None;
        }
        let mechanisms = self
            .mechanisms
            .iter()
            .filter(|it| matches!(it, Mechanism::Plain | Mechanism::Scram(_)));
        let connectors = mechanisms.map(|it| template().with_password(*it, user, password).ok());
        let credentials = Credentials::Password(user.to_owned(), password.into());
        Some((credentials, connectors.collect::<Option<_>>()?))
    }
}

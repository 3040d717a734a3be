//! The login of HTTP clients with their Kafka credentials.

use std::{collections::BTreeMap, fmt, sync::Arc, time::Duration};

use base64::{Engine, prelude::BASE64_STANDARD};
use ottla_client::{Admin, ClientError, Connector, Notices, sasl::Mechanism};
use ottla_types::extensions::client_ids;
use parking_lot::Mutex;
use sha2::{Digest, Sha256};
use tokio::{
    sync::{OnceCell, Semaphore},
    time::{Instant, timeout},
};

use crate::{registry::TIMEOUT, store::Failure};

/// The time for which a login is reused. A changed password or a deleted user is noticed after it.
const SESSION_AGE: Duration = Duration::from_secs(30);
/// The number of sessions, each of which has a connection to a broker.
const MAX_SESSIONS: usize = 128;
/// The number of logins that are under way at once.
const MAX_LOGINS: usize = 8;
const MAX_USER_BYTES: usize = 255;

/// The way in which the HTTP clients of a registry prove who they are.
#[derive(Clone)]
pub struct Access(Option<Arc<Logins>>);

struct Logins {
    template: Connector,
    mechanisms: Vec<Mechanism>,
    /// By the hash of the Authorization header. Concurrent requests with one header share one login.
    sessions: Mutex<BTreeMap<[u8; 32], Login>>,
    logins: Semaphore,
}

/// The start of a login, and its result.
type Login = (Instant, Arc<OnceCell<Session>>);

/// A client that has logged in.
#[derive(Clone)]
pub(crate) struct Session {
    pub(crate) admin: Admin,
    /// `None` for a token, and without a login.
    pub(crate) user: Option<String>,
}

impl fmt::Debug for Access {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_tuple("Access")
            .field(&self.0.as_ref().map(|it| &it.mechanisms))
            .finish()
    }
}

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
        let mechanisms = mechanisms.into_iter().collect();
        Self(Some(Arc::new(Logins {
            template,
            mechanisms,
            sessions: Mutex::default(),
            logins: Semaphore::new(MAX_LOGINS),
        })))
    }

    /// The session for a request's Authorization header. `None` has all rights.
    pub(crate) async fn session(&self, header: Option<&[u8]>) -> Result<Option<Session>, Failure> {
        let Some(logins) = &self.0 else {
            return Ok(None);
        };
        let header = match logins.mechanisms.is_empty() {
            true => &[][..],
            false => header.ok_or_else(|| {
                Failure::refusal(
                    401,
                    "Send your Kafka credentials, with HTTP Basic or as a bearer token",
                )
            })?,
        };
        let key = Sha256::digest(header).into();
        let cell = logins.cell(key);
        let session = timeout(TIMEOUT, cell.get_or_try_init(|| logins.log_in(header))).await;
        let session = session.unwrap_or_else(|_| {
            Err(Failure::timeout(
                "The cluster has not checked the credentials in time",
            ))
        });
        if session.is_err() {
            logins.sessions.lock().remove(&key);
        }
        session.map(|it| Some(it.clone()))
    }
}

impl Logins {
    fn cell(&self, key: [u8; 32]) -> Arc<OnceCell<Session>> {
        let (mut sessions, now) = (self.sessions.lock(), Instant::now());
        sessions.retain(|_, (start, _)| now.duration_since(*start) < SESSION_AGE);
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

    async fn log_in(&self, header: &[u8]) -> Result<Session, Failure> {
        let (user, connectors) = self.connectors(header).ok_or_else(unauthorized)?;
        let _permit = self.logins.acquire().await.map_err(Failure::store)?;
        for connector in connectors {
            let admin = Admin::new(connector);
            match admin.cluster().any(Instant::now() + TIMEOUT, "login").await {
                Ok(_) => return Ok(Session { admin, user }),
                Err(error)
                    if error.is_authentication_failure()
                        && !matches!(error, ClientError::Tls(_)) => {}
                Err(error) => {
                    return Err(Failure::store(format_args!(
                        "The credentials cannot be checked: {error}"
                    )));
                }
            }
        }
        Err(unauthorized())
    }

    /// The user name in `header`, and the logins to try. `None` if the header is malformed.
    fn connectors(&self, header: &[u8]) -> Option<(Option<String>, Vec<Connector>)> {
        let template = || self.template.clone();
        if self.mechanisms.is_empty() {
            return Some((None, vec![template()]));
        }
        let (scheme, value) = str::from_utf8(header).ok()?.trim().split_once(' ')?;
        if scheme.eq_ignore_ascii_case("Bearer")
            && self.mechanisms.contains(&Mechanism::OAuthBearer)
        {
            return Some((None, vec![template().with_token(value).ok()?]));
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
        Some((Some(user.to_owned()), connectors.collect::<Option<_>>()?))
    }
}

/// The message does not say whether the user exists.
pub(crate) fn unauthorized() -> Failure {
    Failure::refusal(401, "The cluster did not accept these credentials")
}

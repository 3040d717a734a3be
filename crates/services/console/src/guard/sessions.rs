//! The sessions of the people who have logged in.

use std::{
    sync::{Arc, Weak},
    time::Duration,
};

use axum::http::StatusCode;
use ottla_http::withdrawal::Withdrawal;
use parking_lot::Mutex;
use subtle::ConstantTimeEq as _;
use tokio::time::{Instant, sleep};

use super::credentials::Credentials;
use crate::{
    error::{Error, Result},
    session::{Session, random_token},
    verdicts::Certificates,
};

const MAX_SESSIONS: usize = 200;
/// The most sessions of one user, however they log in. A further login ends the one that has been idle longest.
const MAX_PER_USER: usize = 10;
const MAX_IDLE: Duration = Duration::from_secs(3600);
const MAX_AGE: Duration = Duration::from_secs(12 * 3600);
/// How often credentials are verified again. A broker keeps connections open after a change of the password.
const VERIFY_INTERVAL: Duration = Duration::from_secs(30);

/// A session, with the means to find it and to end it.
pub(super) struct Login {
    /// The value of the cookie.
    pub(super) token: String,
    pub(super) session: Arc<Session>,
    credentials: Credentials,
    began: Instant,
    used: Mutex<Instant>,
}

impl Login {
    fn is_valid(&self, now: Instant) -> bool {
        !self.session.has_ended()
            && now.duration_since(self.began) < MAX_AGE
            && now.duration_since(*self.used.lock()) < MAX_IDLE
    }

    /// Postpones the idle timeout.
    pub(super) fn touch(&self) {
        *self.used.lock() = Instant::now();
    }

    /// Logs in on a new connection, and ends the session if the credentials are refused.
    pub(super) async fn verify(&self) -> Result<()> {
        let result = self.credentials.verify().await.map(drop);
        if result
            .as_ref()
            .is_err_and(|it| it.status == StatusCode::UNAUTHORIZED)
        {
            self.end_as_invalid();
        }
        result
    }

    fn end_as_invalid(&self) {
        tracing::info!(user = %self.session.logged_user(), "Console: the credentials of a session are no longer valid");
        self.session.end();
    }
}

#[derive(Default)]
pub(super) struct Sessions(Mutex<Vec<Arc<Login>>>);

impl Sessions {
    /// Begins a session for credentials that have been verified.
    pub(super) fn begin(
        self: &Arc<Self>,
        credentials: Credentials,
        withdrawal: Withdrawal,
        certificates: Option<Certificates>,
    ) -> Result<Arc<Login>> {
        let now = Instant::now();
        let session = Session::new(
            credentials.connector.clone(),
            Some(credentials.display_name()),
            certificates,
        )?;
        let login = Arc::new(Login {
            token: random_token()?,
            session: Arc::new(session),
            credentials,
            began: now,
            used: Mutex::new(now),
        });
        let mut logins = self.0.lock();
        logins.retain(|it| !it.session.has_ended());
        let own = || {
            logins
                .iter()
                .filter(|it| it.session.user == login.session.user)
        };
        if own().count() >= MAX_PER_USER {
            let idlest = own().min_by_key(|it| *it.used.lock());
            idlest.inspect(|it| it.session.end());
        } else if logins.len() >= MAX_SESSIONS {
            let message = format!(
                "The console has reached its limit of {MAX_SESSIONS} sessions. Try again later."
            );
            return Err(Error::new(StatusCode::TOO_MANY_REQUESTS, message));
        }
        logins.push(Arc::clone(&login));
        tokio::spawn(supervise(
            Arc::downgrade(self),
            Arc::clone(&login),
            withdrawal,
        ));
        Ok(login)
    }

    pub(super) fn find(&self, token: &str, now: Instant) -> Option<Arc<Login>> {
        let logins = self.0.lock();
        let found = logins
            .iter()
            .find(|it| it.token.as_bytes().ct_eq(token.as_bytes()).into());
        found.filter(|it| it.is_valid(now)).cloned()
    }
}

/// Ends `login` when it expires or its credentials are revoked, and then forgets the credentials.
async fn supervise(sessions: Weak<Sessions>, login: Arc<Login>, withdrawal: Withdrawal) {
    let checks = async {
        loop {
            sleep(VERIFY_INTERVAL).await;
            if sessions.strong_count() == 0 || !login.is_valid(Instant::now()) {
                return;
            }
            if let Err(error) = login.verify().await {
                tracing::debug!("Console: a session could not be verified: {error}");
            }
        }
    };
    tokio::select! {
        () = checks => login.session.end(),
        () = withdrawal.happened() => login.end_as_invalid(),
        () = login.session.ended() => {}
    }
    if let Some(sessions) = sessions.upgrade() {
        sessions.0.lock().retain(|it| !Arc::ptr_eq(it, &login));
    }
}

#[cfg(test)]
mod tests {
    use ottla_client::{ClientConfig, sasl::Mechanism};

    use super::*;
    use crate::form::Fields;

    fn begin(sessions: &Arc<Sessions>, user: &str) -> Result<Arc<Login>> {
        sessions.begin(
            Credentials {
                connector: ClientConfig::new("127.0.0.1:1")?.into(),
                user: Some(user.to_owned()),
            },
            Withdrawal::default(),
            None,
        )
    }

    #[tokio::test]
    async fn a_session_expires_when_idle_and_when_old() -> Result<()> {
        let sessions = Arc::default();
        let login = begin(&sessions, "alice")?;
        let is_found_after = |age| sessions.find(&login.token, login.began + age).is_some();
        assert!(is_found_after(MAX_IDLE / 2) && !is_found_after(MAX_IDLE));
        *login.used.lock() = login.began + MAX_AGE - MAX_IDLE / 2;
        assert!(is_found_after(MAX_AGE - MAX_IDLE / 4) && !is_found_after(MAX_AGE));
        assert!(sessions.find("", login.began).is_none());
        Ok(())
    }

    #[tokio::test]
    async fn a_user_displaces_only_own_sessions() -> Result<()> {
        let sessions = Arc::default();
        let (bob, first) = (begin(&sessions, "bob")?, begin(&sessions, "alice")?);
        for _ in 0..MAX_SESSIONS {
            begin(&sessions, "alice")?;
        }
        assert!(first.session.has_ended() && !bob.session.has_ended());
        let others = (0..MAX_SESSIONS).filter(|it| begin(&sessions, &it.to_string()).is_ok());
        assert_eq!(others.count(), MAX_SESSIONS - MAX_PER_USER - 1);
        assert!(!bob.session.has_ended());
        Ok(())
    }

    #[tokio::test]
    async fn a_token_displaces_only_own_sessions() -> Result<()> {
        let sessions = Arc::default();
        let bob = begin(&sessions, "bob")?;
        let template = ClientConfig::new("127.0.0.1:1")?.into();
        for signature in 0..MAX_SESSIONS {
            // The claims are {"sub":"alice"}.
            let form = format!("mechanism=OAUTHBEARER&token=e30.eyJzdWIiOiJhbGljZSJ9.{signature}");
            let form = Fields::decode(form.as_bytes());
            let mut credentials = Credentials::read(&template, &[Mechanism::OAuthBearer], &form)?;
            credentials.name_token_user(&form, "sub");
            assert_eq!(credentials.display_name(), "alice");
            sessions.begin(credentials, Withdrawal::default(), None)?;
        }
        let others = (0..MAX_SESSIONS).filter(|it| begin(&sessions, &it.to_string()).is_ok());
        assert_eq!(others.count(), MAX_SESSIONS - MAX_PER_USER - 1);
        assert!(!bob.session.has_ended());
        Ok(())
    }
}

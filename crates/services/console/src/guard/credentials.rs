//! The credentials of the login form, and their verification by a broker.

use std::sync::Arc;

use axum::http::StatusCode;
use ottla_client::{Admin, Connection, Connector, sasl::Mechanism};
use ottla_security::sasl::unverified_token_user;
use tokio::time::Instant;

use crate::{
    error::{Error, Result},
    form::Fields,
    session::TOKEN_USER,
};

const MAX_USER_BYTES: usize = 255;

/// A person's claim to an identity.
pub(super) struct Credentials {
    pub(super) connector: Connector,
    /// The user name. A token has one only after [`Credentials::name_token_user`].
    pub(super) user: Option<String>,
}

impl Credentials {
    /// `template` with the credentials in `form`.
    pub(super) fn read(
        template: &Connector,
        mechanisms: &[Mechanism],
        form: &Fields,
    ) -> Result<Self> {
        let mechanism =
            Mechanism::named(form.text("mechanism")).filter(|it| mechanisms.contains(it));
        let mechanism =
            mechanism.ok_or_else(|| Error::invalid("This SASL mechanism is not enabled."))?;
        let template = template.clone();
        if mechanism == Mechanism::OAuthBearer {
            let connector = template.with_token(form.text("token"));
            let connector = connector.map_err(|_| Error::invalid("This is not a bearer token."))?;
            return Ok(Self {
                connector,
                user: None,
            });
        }
        let (user, password) = (form.text("user"), form.text("password"));
        if user.is_empty() || password.is_empty() {
            return Err(Error::invalid("Enter a user name and a password."));
        }
        // NUL separates the fields of PLAIN.
        if user.len() > MAX_USER_BYTES || user.contains(char::is_control) || password.contains('\0')
        {
            return Err(Error::invalid(
                "The user name or the password is not valid.",
            ));
        }
        Ok(Self {
            connector: template.with_password(mechanism, user, password)?,
            user: Some(user.to_owned()),
        })
    }

    /// Takes the user name from the token in `form`. To be called once a broker has accepted the token.
    pub(super) fn name_token_user(&mut self, form: &Fields, claim: &str) {
        if self.user.is_none() {
            self.user = unverified_token_user(form.text("token"), claim);
        }
    }

    pub(super) fn display_name(&self) -> String {
        self.user.as_deref().unwrap_or(TOKEN_USER).to_owned()
    }

    /// Logs in to a broker. The error does not say whether the user exists.
    pub(super) async fn verify(&self) -> Result<Arc<Connection>> {
        let admin = Admin::new(self.connector.clone());
        let deadline = Instant::now() + self.connector.config.api_timeout;
        let result = admin.cluster().any(deadline, "login").await;
        result.map_err(|error| match Error::from(error) {
            error if error.status == StatusCode::UNAUTHORIZED => Error::new(
                error.status,
                "The cluster did not accept these credentials.",
            ),
            error => error,
        })
    }
}

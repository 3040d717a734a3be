//! [`Grant`]: the account that a SASL session depends on.

use std::fmt;

use ottla_metadata::Image;
use ottla_security::{
    Authentication, Identity,
    sasl::{Mechanism, Server},
};
use ottla_types::{Offset, WallMs, text::Quoted};

/// The account with which a session has logged in. The session must end when the account is gone.
///
/// Kerberos tickets and OAuth tokens have none, since only their issuers know their accounts.
#[derive(Clone, Debug)]
pub struct Grant(Account);

#[derive(Clone, Debug)]
enum Account {
    /// A SCRAM user, and the offset of its creation.
    Scram(String, Offset),
    /// A user in the listener's JAAS entry.
    Plain(String),
    /// The id of a delegation token.
    Token(String),
}

impl Grant {
    /// The grant of a login that `server` has verified with `image`.
    pub(super) fn of(
        identity: &Identity,
        token: Option<String>,
        image: &Image,
        server: &Server,
    ) -> Option<Self> {
        let user = identity.principal.name();
        Some(Self(match identity.authentication {
            Authentication::Sasl(Mechanism::Scram(_)) => {
                Account::Scram(user.to_owned(), image.scram().created_at(user)?)
            }
            Authentication::Sasl(Mechanism::Plain) if server.has_plain_user(user) => {
                Account::Plain(user.to_owned())
            }
            _ => Account::Token(token?),
        }))
    }

    /// Whether the account still exists. `server` has the current settings of the session's listener.
    #[must_use]
    pub fn holds(&self, image: &Image, server: &Server, now: WallMs) -> bool {
        match &self.0 {
            Account::Scram(user, created_at) => image.scram().created_at(user) == Some(*created_at),
            Account::Plain(user) => server.has_plain_user(user),
            Account::Token(id) => {
                let token = image.delegation_tokens().by_id(id);
                token.is_some_and(|it| it.expiration_timestamp > now.0)
            }
        }
    }
}

/// Names the account.
impl fmt::Display for Grant {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match &self.0 {
            Account::Scram(user, _) | Account::Plain(user) => write!(f, "user {}", Quoted(user)),
            Account::Token(id) => write!(f, "delegation token {}", Quoted(id)),
        }
    }
}

//! The inputs and results of one step of an exchange.

use std::fmt::{self, Display};

use ottla_types::{WallMs, text::Quoted};
use thiserror::Error;

use super::scram::{Credential, Hash};
use crate::{Identity, Principal};

/// The SCRAM credentials and delegation tokens of a cluster.
pub trait Accounts {
    /// The credential of a user for one SCRAM mechanism.
    fn scram_credential(&self, hash: Hash, user: &str) -> Option<Credential>;

    /// The delegation token with this id.
    fn delegation_token(&self, id: &str) -> Option<DelegationToken>;

    /// The secret from which the made-up salts of unknown SCRAM users are derived. It should be the same on all brokers,
    /// and last. It must not depend on a password, since the salts let anyone test guesses of it.
    ///
    /// With `None`, the default, the salts change when the process restarts.
    fn decoy_key(&self) -> Option<Vec<u8>> {
        None
    }

    /// Calls `visit` with the salt and iteration count of at least one credential of each form that a mechanism has.
    /// Made-up salts imitate them.
    fn for_each_scram_salt(&self, _hash: Hash, _visit: &mut dyn FnMut(&[u8], i32)) {}
}

/// The part of a delegation token that a login needs.
#[derive(Clone, Debug)]
pub struct DelegationToken {
    pub(super) owner: Principal,
    pub(super) expires: WallMs,
}

impl DelegationToken {
    /// A token that logs in as `owner` until `expires`.
    #[must_use]
    pub const fn new(owner: Principal, expires: WallMs) -> Self {
        Self { owner, expires }
    }
}

/// A server's answer to a client's token.
pub struct Step {
    /// The token to send. `None` if the mechanism ends without one.
    pub token: Option<Vec<u8>>,
    /// The client's identity, once the exchange is complete.
    pub identity: Option<Identity>,
    /// The time at which the client's credential expires.
    pub expires: Option<WallMs>,
    /// The id of the delegation token with which the client has logged in.
    pub delegation_token: Option<String>,
}

impl Step {
    pub(super) const fn challenge(token: Vec<u8>) -> Self {
        Self {
            token: Some(token),
            identity: None,
            expires: None,
            delegation_token: None,
        }
    }

    pub(super) const fn success(
        token: Vec<u8>,
        identity: Identity,
        expires: Option<WallMs>,
    ) -> Self {
        Self {
            token: Some(token),
            identity: Some(identity),
            expires,
            delegation_token: None,
        }
    }
}

impl fmt::Debug for Step {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Step")
            .field("identity", &self.identity)
            .finish_non_exhaustive()
    }
}

/// A server's refusal of a login. `Display` gives the cause for the server's log, and contains no secret.
#[derive(Clone, Debug, PartialEq, Eq, Error)]
#[error("{cause}")]
pub struct Rejection {
    cause: String,
    /// The message for the client. `None` if it may only learn that its credentials are invalid.
    pub message: Option<String>,
    /// Whether another attempt may succeed. The connection is then closed without an error, so that the client retries.
    pub is_retriable: bool,
}

impl Rejection {
    /// A refusal whose cause the client may know.
    #[must_use]
    pub fn public(message: impl Display) -> Self {
        Self {
            message: Some(message.to_string()),
            ..Self::private(message)
        }
    }

    /// A refusal whose cause only the log gets.
    pub(super) fn private(cause: impl Display) -> Self {
        Self {
            cause: cause.to_string(),
            message: None,
            is_retriable: false,
        }
    }

    pub(super) fn with_message(mut self, message: impl Into<String>) -> Self {
        self.message = Some(message.into());
        self
    }

    pub(super) fn other_authorization_id() -> Self {
        Self::public(
            "Authentication failed: Client requested an authorization id that is different from username",
        )
    }
}

/// A name that a client has sent, quoted, escaped and shortened for a log line.
pub(super) fn quoted(name: &str) -> String {
    Quoted(name.chars().take(100).collect::<String>()).to_string()
}

/// A failure on the client's side of an exchange.
#[derive(Clone, Debug, PartialEq, Eq, Error)]
pub enum LoginError {
    /// The credentials could not be obtained from a file, a token endpoint or a KDC.
    #[error("{0}")]
    Credentials(String),
    /// The server's token is malformed, or does not prove the server's identity.
    #[error("{0}")]
    Server(String),
}

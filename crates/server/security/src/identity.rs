//! A principal together with the way in which it was authenticated.

use crate::{Principal, sasl::Mechanism};

/// The way in which a client has proved who it is.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Authentication {
    /// No proof: a plaintext connection, or TLS without a client certificate.
    Anonymous,
    /// A TLS client certificate.
    Certificate,
    /// A SASL mechanism.
    Sasl(Mechanism),
    /// A delegation token, presented with this SCRAM mechanism. The principal is the token's owner.
    DelegationToken(Mechanism),
    /// A broker has authenticated the client, and has forwarded its request to the controller.
    Forwarded {
        /// Whether the client has logged in with a delegation token.
        with_token: bool,
    },
}

/// The principal of a connection, and how it was authenticated.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Identity {
    /// The principal.
    pub principal: Principal,
    /// The proof that the client has given.
    pub authentication: Authentication,
}

impl Identity {
    /// An identity from its parts.
    #[must_use]
    pub const fn new(principal: Principal, authentication: Authentication) -> Self {
        Self {
            principal,
            authentication,
        }
    }

    /// The identity of a client that has not authenticated.
    #[must_use]
    pub fn anonymous() -> Self {
        Self::new(Principal::anonymous(), Authentication::Anonymous)
    }

    /// Whether the client has logged in with a delegation token.
    #[must_use]
    pub const fn is_delegation_token(&self) -> bool {
        matches!(
            self.authentication,
            Authentication::DelegationToken(_) | Authentication::Forwarded { with_token: true }
        )
    }
}

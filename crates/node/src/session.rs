//! [`Session`]: the state of one connection.

use ottla_security::{Authentication, Identity, Principal};

use crate::admission::{Caller, ConnectionFacts};

/// One connection of a client: its facts, and who has authenticated on it.
#[derive(Debug)]
pub struct Session {
    facts: ConnectionFacts,
    /// `None` for an anonymous client.
    identity: Option<Identity>,
}

impl Session {
    /// A session of an anonymous client.
    #[must_use]
    pub const fn new(facts: ConnectionFacts) -> Self {
        Self {
            facts,
            identity: None,
        }
    }

    /// Sets the principal of the client's TLS certificate. On a SASL listener, the login replaces it.
    pub fn set_certificate_principal(&mut self, principal: Principal) {
        self.identity = Some(Identity::new(principal, Authentication::Certificate));
    }

    /// The facts of the connection.
    #[must_use]
    pub const fn facts(&self) -> &ConnectionFacts {
        &self.facts
    }

    /// The sender of the connection's requests.
    #[must_use]
    pub fn caller(&self) -> Caller<'_> {
        match &self.identity {
            Some(identity) => Caller::new(&self.facts, identity),
            None => Caller::anonymous(&self.facts),
        }
    }
}

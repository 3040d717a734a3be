//! [`Caller`]: the connection and the identity behind a request.

use std::{ops::Deref, sync::LazyLock};

use ottla_security::Identity;

use super::ConnectionFacts;

static ANONYMOUS: LazyLock<Identity> = LazyLock::new(Identity::anonymous);

/// The sender of a request. Dereferences to the facts of its connection.
#[derive(Clone, Copy, Debug)]
#[non_exhaustive]
pub struct Caller<'a> {
    /// The connection.
    pub facts: &'a ConnectionFacts,
    /// The principal, and how it was authenticated.
    pub identity: &'a Identity,
}

impl<'a> Caller<'a> {
    /// A caller whose identity is established.
    #[must_use]
    pub const fn new(facts: &'a ConnectionFacts, identity: &'a Identity) -> Self {
        Self { facts, identity }
    }

    /// A caller that has not authenticated.
    #[must_use]
    pub fn anonymous(facts: &'a ConnectionFacts) -> Self {
        Self::new(facts, &ANONYMOUS)
    }
}

impl Deref for Caller<'_> {
    type Target = ConnectionFacts;

    fn deref(&self) -> &ConnectionFacts {
        self.facts
    }
}

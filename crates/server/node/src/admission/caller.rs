//! [`Caller`]: the connection and the identity behind a request.

use std::{
    ops::Deref,
    sync::{
        LazyLock,
        atomic::{AtomicBool, Ordering},
    },
    time::Duration,
};

use ottla_security::{Identity, quota::Client};
use ottla_types::Mono;
use parking_lot::Mutex;

use super::{ConnectionFacts, OffsetsCall, Throttle};
use crate::clients;

static ANONYMOUS: LazyLock<Identity> = LazyLock::new(Identity::anonymous);

/// The sender of a request. Dereferences to the facts of its connection.
#[derive(Clone, Copy, Debug)]
pub struct Caller<'a> {
    /// The connection.
    pub facts: &'a ConnectionFacts,
    /// The principal, and how it was authenticated.
    pub identity: &'a Identity,
    /// Set if the connection can be muted: it has a [`Session`](crate::Session), and the request is not forwarded.
    pub(crate) throttle: Option<&'a Throttle>,
    /// The flag behind [`Session::is_internal_request`](crate::Session::is_internal_request).
    pub(crate) is_internal: Option<&'a AtomicBool>,
    /// Set if the client is librdkafka.
    pub(crate) offsets_call: Option<&'a Mutex<Option<OffsetsCall>>>,
    /// Set if the connection is in the list of clients.
    pub(crate) client: Option<&'a clients::Client>,
}

impl<'a> Caller<'a> {
    /// A caller whose identity is established.
    #[must_use]
    pub const fn new(facts: &'a ConnectionFacts, identity: &'a Identity) -> Self {
        Self {
            facts,
            identity,
            throttle: None,
            is_internal: None,
            offsets_call: None,
            client: None,
        }
    }

    /// A caller that has not authenticated.
    #[must_use]
    pub fn anonymous(facts: &'a ConnectionFacts) -> Self {
        Self::new(facts, &ANONYMOUS)
    }

    /// The client whose quotas apply to a request with this client id.
    pub(crate) fn as_client(self, client_id: &'a str) -> Client<'a> {
        Client::new(self.identity.principal.name(), client_id)
    }

    /// Records whether the current request is the variant of its API that only nodes send.
    pub(crate) fn set_internal(self, is_internal: bool) {
        if let Some(flag) = self.is_internal {
            flag.store(is_internal, Ordering::Relaxed);
        }
    }

    pub(crate) fn set_offsets_call(self, call: Option<OffsetsCall>) {
        if let Some(current) = self.offsets_call {
            *current.lock() = call;
        }
    }

    pub(crate) fn mute(self, now: Mono, time: Duration) {
        if let Some(throttle) = self.throttle {
            throttle.mute(now, time);
        }
    }

    pub(crate) fn is_muted(self, now: Mono) -> bool {
        self.throttle
            .is_some_and(|it| it.muted_until(now).is_some())
    }
}

impl Deref for Caller<'_> {
    type Target = ConnectionFacts;

    fn deref(&self) -> &ConnectionFacts {
        self.facts
    }
}

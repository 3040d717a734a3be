//! Replies to parked requests, each kept until its request is resumed.

use std::collections::BTreeMap;

use ottla_types::RequestToken;
use parking_lot::Mutex;

/// The replies that parked requests wait for. Replies to other requests are dropped.
#[derive(Debug)]
pub(crate) struct Replies<T>(Mutex<BTreeMap<RequestToken, Option<T>>>);

impl<T> Default for Replies<T> {
    fn default() -> Self {
        Self(Mutex::default())
    }
}

impl<T> Replies<T> {
    /// Announces that a request waits for a reply.
    pub(crate) fn expect(&self, token: RequestToken) {
        self.0.lock().insert(token, None);
    }

    /// The request no longer waits.
    pub(crate) fn forget(&self, token: RequestToken) {
        self.0.lock().remove(&token);
    }

    /// Keeps a reply for its request, which has to be woken then. `false` if the request does not wait: the client
    /// has disconnected, or the request has timed out.
    pub(crate) fn give(&self, token: RequestToken, reply: T) -> bool {
        let mut replies = self.0.lock();
        let place = replies.get_mut(&token);
        place.is_some_and(|place| {
            *place = Some(reply);
            true
        })
    }

    pub(crate) fn take(&self, token: RequestToken) -> Option<T> {
        let mut replies = self.0.lock();
        let reply = replies.get_mut(&token)?.take()?;
        replies.remove(&token);
        Some(reply)
    }
}

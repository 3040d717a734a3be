//! A test whether a listener answers, which needs no login.

use ottla_protocol::ApiKey;

use crate::OutgoingRequest;

impl OutgoingRequest {
    /// A request that is never sent. On a new connection it completes as
    /// [`Unsupported`](crate::RequestResult::Unsupported) when the other node has answered the opening ApiVersions
    /// request, the only one that a SASL listener accepts before a login.
    #[must_use]
    pub fn greeting_only() -> Self {
        Self {
            // No version of an unknown API is supported, so `encode` is not called.
            api: ApiKey(-1),
            encode: Box::new(|_, _| Ok(Vec::new().into())),
        }
    }
}

//! The life of a request apart from its handler: admission, parking, and the response.
//!
//! A handler gets a [`Call`](call::Call). It answers the request with it, or parks the request with a
//! [`WaitingRequest`](parked::WaitingRequest) that continues it later. No file here names a handler.

pub(crate) mod admit;
pub(crate) mod api_row;
pub(crate) mod call;
pub(crate) mod controller_calls;
pub(crate) mod coordinator_calls;
pub(crate) mod endpoints;
pub(crate) mod envelope;
pub(crate) mod parked;
pub(crate) mod refusal;
pub(crate) mod reply;
pub(crate) mod slow;
pub(crate) mod verification;

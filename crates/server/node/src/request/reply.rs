//! The results of handling a request.

use ottla_protocol::ApiKey;
use ottla_security::Identity;
use ottla_types::{Mono, RequestToken};
use ottla_wire::Frame;

use super::{call::RequestContext, parked::WaitingRequest};
use crate::admission::ConnectionFacts;

/// Why the node hands over outputs before it has replied to the requests that cause them.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Early {
    /// The next append goes to another log directory, whose disk may hang, or it syncs its log because of
    /// `flush.messages`. Process the outputs without waiting.
    BeforeNextDisk,
    /// The requests wait for the syncs among the outputs. If the caller syncs before it returns, they are answered at
    /// once, which saves two thread switches. Otherwise they are parked.
    BeforeReplies,
}

/// The result of handling a request.
#[derive(Debug)]
pub enum Reply {
    /// Send this response.
    Ready(Frame),
    /// The request has no response (a produce request with acks=0).
    NoReply,
    /// Close the connection without an answer, as Kafka does for bytes it cannot understand.
    Close,
    /// The request waits. Keep it until [`Output::Wake`](crate::Output::Wake) has its token or its deadline passes, then call
    /// [`Node::resume`](crate::Node::resume).
    Parked(Parked),
}

/// A request that waits. Its connection keeps it, and passes it back to the node.
#[derive(Debug)]
pub struct Parked {
    pub(crate) token: RequestToken,
    pub(crate) deadline: Option<Mono>,
    pub(crate) context: RequestContext,
    /// The client of a request that came in an Envelope. The connection is that of a broker then.
    pub(crate) forwarded: Option<Box<(ConnectionFacts, Identity)>>,
    /// Kept only if a quota may be charged when the request is resumed.
    pub(crate) client_id: Option<Box<str>>,
    pub(crate) waiting: Box<dyn WaitingRequest>,
    /// A copy of [`WaitingRequest::holds_others`], since a `const fn` cannot call it.
    pub(crate) holds_others: bool,
}

impl Parked {
    /// When to resume the request if it has not been woken.
    #[must_use]
    pub const fn deadline(&self) -> Option<Mono> {
        self.deadline
    }

    /// The API of the request.
    #[must_use]
    pub const fn api_key(&self) -> ApiKey {
        self.context.api.key
    }

    /// Whether later requests of the connection must not be handled before this one is resumed, even if they follow
    /// one another otherwise.
    #[must_use]
    pub const fn holds_others(&self) -> bool {
        self.holds_others
    }
}

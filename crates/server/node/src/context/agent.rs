//! [`PolicyAgent`]: an authorizer outside the process, which decides in place of the ACLs.

use std::{
    fmt,
    net::SocketAddr,
    sync::{Arc, OnceLock, atomic::AtomicU64},
};

use ottla_protocol::ApiKey;
use ottla_security::acl::{Action, Authorizer, Client};

/// The connection to Open Policy Agent, for a node whose `authorizer.class.name` asks for it.
pub trait PolicyAgent: fmt::Debug + Send + Sync {
    /// Decides an action of a client that is not a super user. Several threads call it at once. It may block for a
    /// bounded time, as a handler may wait for a disk.
    fn decide(&self, query: &PolicyQuery<'_>) -> PolicyVerdict;
}

/// An action, with the request and the connection that need it.
#[derive(Clone, Copy, Debug)]
pub struct PolicyQuery<'a> {
    /// The principal and its address.
    pub client: Client<'a>,
    /// The action.
    pub action: Action<'a>,
    /// Whether any resource of the type will do. The name in [`Self::action`] does not count then.
    pub is_for_any: bool,
    /// Whether a grant is in the audit log.
    pub logs_grant: bool,
    /// Whether a denial is in the audit log.
    pub logs_denial: bool,
    /// The name of the listener.
    pub listener: &'a str,
    /// The listeners of the node.
    pub listeners: &'a ottla_config::Listeners,
    /// The local address, the client's address and the number of the connection.
    pub connection: (SocketAddr, SocketAddr, u64),
    /// The API of the request.
    pub api: ApiKey,
    /// The version of the request.
    pub version: i16,
    /// The correlation id of the request.
    pub correlation_id: i32,
    /// The client id of the request.
    pub client_id: &'a str,
    /// Set if other clients wait too, because a group coordinator asks: the microseconds that the request has waited for
    /// the agent. The agent adds to them, and stops waiting when they reach its limit.
    pub waited_micros: Option<&'a AtomicU64>,
}

/// The outcome of a [`PolicyQuery`].
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum PolicyVerdict {
    /// The policy allows the action.
    Allowed,
    /// The policy does not allow the action.
    Denied,
    /// There is no decision, and the settings allow the action in that case.
    AllowedOnError,
    /// There is no decision.
    DeniedOnError,
}

/// The authorization of a node that asks an agent.
#[derive(Debug)]
pub(crate) struct Delegation {
    /// Only its super users count.
    pub(crate) authorizer: Authorizer,
    /// Until it is set, only super users are served.
    pub(crate) agent: OnceLock<Arc<dyn PolicyAgent>>,
}

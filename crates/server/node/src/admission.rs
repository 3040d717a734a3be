//! Authorization and quotas: which requests are accepted, and which resources each of them may use.
//!
//! Every request passes `request::admit` before its body is decoded. [`Access`] then checks each resource that the
//! request names against the rights that its API's row in the table of `api/mod.rs` declares. A right must be
//! granted by the ACLs or by OPA, if the node has an authorizer, and by the [`Admission`], if an embedding program has set
//! one. A node with neither allows everything.
//!
//! A1  partitions, group coordinators and the controller can be used only with an [`Admitted`] value, which
//!     only the checks of [`Access`] create: a handler without a check does not compile. Data of the metadata
//!     image is not protected like this, so handlers filter it themselves; a test checks every API
//! A2  a check of a right that the row does not declare fails, also on a node that allows everything
//! A3  a check of a named resource neither allocates memory nor takes a lock, unless it is logged or OPA decides it
//! A4  until the ACLs are loaded, only super users are served, and only on `early.start.listeners`

mod access;
mod acls;
mod caller;
mod connection;
mod offsets_call;
mod quotas;
mod resource;
mod throttle;

use std::{fmt, time::Duration};

use ottla_protocol::ApiKey;

pub(crate) use access::{Access, Admitted, Header, Rights, TopicKey};
pub use caller::Caller;
pub use connection::ConnectionFacts;
pub(crate) use offsets_call::OffsetsCall;
pub use quotas::QuotaUsage;
pub(crate) use quotas::Quotas;
pub use resource::{Operation, Resource};
pub(crate) use throttle::Throttle;

/// An embedding program's own authorizer with quotas, in addition to the ACLs. Its methods are called by several threads at once.
pub trait Admission: fmt::Debug + Send + Sync {
    /// Whether the connection is sufficiently authenticated for a request of this API. If not, it is closed.
    fn accepts(&self, client: &ConnectionFacts, api_key: ApiKey) -> bool;

    /// Whether the client may carry out `operation` on `resource`.
    fn allows(
        &self,
        client: &ConnectionFacts,
        operation: Operation,
        resource: Resource<'_>,
    ) -> bool;

    /// Counts an answered request for the quotas of the client. Returns the throttle time in milliseconds.
    fn answered(&self, client: &ConnectionFacts, answer: &Answered) -> i32;
}

/// The quota for which a request counts, in addition to that of the request time.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum QuotaClass {
    /// Produced bytes.
    Produce,
    /// Fetched bytes.
    Fetch,
    /// Partitions that are created or deleted.
    ControllerMutation,
    /// No other quota.
    Request,
}

/// A request that has been answered, for the quotas.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Answered {
    /// Its API.
    pub api_key: ApiKey,
    /// Its version.
    pub version: i16,
    /// The quota for which it counts.
    pub quota: QuotaClass,
    /// Bytes of the request, without its length prefix.
    pub request_bytes: usize,
    /// Bytes of the response, 0 for a request that has none.
    pub response_bytes: usize,
    /// Time since the request was received, including the time for which it was parked.
    pub took: Duration,
}

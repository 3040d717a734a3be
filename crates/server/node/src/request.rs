//! The life of a request apart from its handler: admission, parking, and the response.
//!
//! A handler gets a [`Call`]. It answers the request with it, or parks the request with a
//! [`WaitingRequest`] that continues it later. No file here names a handler.

mod admit;
mod api_row;
mod call;
mod changes;
mod controller_calls;
mod coordinator_calls;
mod endpoints;
mod envelope;
mod forwarding;
mod leadership;
mod metering;
mod mutations;
mod parked;
mod refusal;
mod reply;
mod size;
mod slow;
mod swap;
mod usage;
mod verification;

pub(crate) use admit::{Refused, admit};
pub(crate) use api_row::{Api, ServedOn};
pub(crate) use call::{Call, RequestContext};
pub(crate) use changes::{config_changes, created_acl};
pub(crate) use coordinator_calls::answer_when_complete;
pub(crate) use endpoints::node_endpoints;
pub(crate) use envelope::EnvelopeHeader;
pub(crate) use forwarding::{CONTROLLER_TIMEOUT_MS, Outcome, is_forwardable};
pub(crate) use leadership::confirm_coordinators;
pub(crate) use mutations::Mutations;
pub(crate) use parked::WaitingRequest;
pub(crate) use refusal::{CLUSTER_REFUSED, Refusal, code_and_message, lacks_cluster_right};
pub use reply::{Early, Parked, Reply};
pub use slow::SLOW_REQUEST;

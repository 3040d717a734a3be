//! The parts that only Ottla's broker, its tools and its tests need. Other programs can ignore this module, and any release
//! may change it.
//!
//! Most submodules define messages that Ottla adds to Kafka's protocol in tagged fields.

pub mod client_report;
pub mod deleted_topics;
pub mod delivery_status;
pub mod fetch_errors;
pub mod hash;
pub mod health_report;
#[cfg(feature = "quorum-state")]
pub mod quorum_state;
pub(crate) mod recode;
pub mod resignation;
pub mod saved_offsets;
pub mod scrub_report;
pub mod share_waits;
pub mod use_report;

pub use recode::{RecodeError, recode};

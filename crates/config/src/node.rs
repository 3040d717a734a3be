//! The configuration of a node: its typed values, and the rules that span several keys.

pub(crate) mod authorization;
pub(crate) mod broker;
pub(crate) mod directories;
pub(crate) mod failover;
pub(crate) mod first_start;
pub(crate) mod listener_limits;
pub(crate) mod listeners;
pub(crate) mod protection;
pub(crate) mod rules;
pub(crate) mod sasl;
mod scrub;
pub(crate) mod sections;
pub(crate) mod threads;
pub(crate) mod tiering;
pub(crate) mod tls;
pub(crate) mod topic_policy;
pub(crate) mod values;

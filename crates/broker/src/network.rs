//! The parts of a node's connections that need none of its threads: sockets, TLS, SASL, memory bounds, and
//! connections to other nodes.

pub(crate) mod grants;
pub(crate) mod memory;
#[cfg_attr(not(feature = "tls"), path = "network/no_opa.rs")]
pub(crate) mod opa;
pub(crate) mod own_address;
pub(crate) mod peers;
pub(crate) mod providers;
pub(crate) mod sasl;
pub(crate) mod sockets;
#[cfg_attr(not(feature = "tls"), path = "network/no_tls.rs")]
pub(crate) mod tls;

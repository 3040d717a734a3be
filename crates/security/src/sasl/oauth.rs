//! OAUTHBEARER (RFC 7628) with JSON Web Tokens.

pub(super) mod client;
mod endpoint;
mod jwt;
#[cfg_attr(not(feature = "tls"), path = "oauth/no_keys.rs")]
mod keys;
mod message;
pub(super) mod server;
mod signed;
mod unsecured;

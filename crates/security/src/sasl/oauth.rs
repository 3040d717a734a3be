//! OAUTHBEARER (RFC 7628) with JSON Web Tokens.

pub(super) mod client;
mod endpoint;
mod jwt;
mod keys;
mod message;
pub(super) mod server;
mod signed;
mod unsecured;

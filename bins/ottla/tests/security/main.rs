//! TLS, SASL and ACLs on real processes.
#![allow(clippy::unwrap_used, reason = "a test fails by panicking")]

mod quotas;
mod sasl;
#[path = "../server/mod.rs"]
mod server;
mod tls;

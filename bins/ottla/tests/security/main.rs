//! TLS, SASL and ACLs on real processes.
#![allow(clippy::unwrap_used, reason = "a test fails by panicking")]

mod audit;
mod manual;
#[path = "../page/mod.rs"]
mod page;
mod quotas;
mod sasl;
mod secrets;
#[path = "../server/mod.rs"]
mod server;
mod shell;
mod tls;

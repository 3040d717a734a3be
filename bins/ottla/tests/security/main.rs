//! TLS, SASL and ACLs on real processes.
#![allow(clippy::unwrap_used, reason = "a test fails by panicking")]

mod audit;
mod check;
mod kubernetes;
mod logins;
mod manual;
mod mock;
mod opa;
#[path = "../page/mod.rs"]
mod page;
mod quotas;
mod sasl;
mod secrets;
#[path = "../server/mod.rs"]
mod server;
mod shell;
mod side_doors;
mod tls;
mod topic_policy;

//! The codec: recorded messages, JSON and the fuzz corpus.
#![allow(clippy::unwrap_used, reason = "a test fails by panicking")]

mod absent_fields;
mod any;
mod corpus;
mod golden;
mod json;
mod leniency;
mod prefixing;
#[allow(dead_code, reason = "the tests do not call `main`")]
#[path = "../../examples/prefixing_proxy.rs"]
mod prefixing_proxy;
mod topic_names;
#[path = "../../examples/check-messages/vectors.rs"]
mod vectors;

//! Settings, compared with those of Apache Kafka, and the fuzz corpus.
#![allow(clippy::unwrap_used, reason = "a test fails by panicking")]

mod apache;
mod corpus;

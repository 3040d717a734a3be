//! The fuzz corpus, and random steps of the same model.
#![allow(clippy::unwrap_used, reason = "a test fails by panicking")]

mod corpus;

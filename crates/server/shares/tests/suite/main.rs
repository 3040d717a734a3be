//! Share partitions and their coordinator: transcripts, a model and the fuzz corpus.
#![allow(clippy::unwrap_used, reason = "a test fails by panicking")]

mod corpus;
mod dead_letters;
mod model;
mod properties;
mod queue;
mod script;
#[path = "../../../../groups/tests/transcript_files/mod.rs"]
mod transcript_files;
mod transcripts;

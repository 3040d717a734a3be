//! The transaction coordinator: transcripts and the fuzz corpus.
#![allow(clippy::unwrap_used, reason = "a test fails by panicking")]

mod corpus;
mod script;
#[path = "../../../../groups/tests/transcript_files/mod.rs"]
mod transcript_files;
mod transcripts;

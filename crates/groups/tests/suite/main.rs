//! The group coordinator: transcripts, the fuzz corpus, and the properties of each kind of group.
#![allow(clippy::unwrap_used, reason = "a test fails by panicking")]

#[path = "../classic_model/mod.rs"]
mod classic_model;
mod cluster;
mod consumer_properties;
mod consumers;
mod corpus;
mod exchanges;
mod forced_reset;
mod forced_reset_model;
mod properties;
mod saved_offsets;
mod script;
mod share_properties;
mod streams_properties;
#[path = "../transcript_files/mod.rs"]
mod transcript_files;
mod transcripts;

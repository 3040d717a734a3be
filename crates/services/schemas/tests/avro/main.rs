//! Avro through the public API, and the replay of its fuzz corpus.
#![cfg(feature = "avro")]
#![allow(
    clippy::unwrap_used,
    clippy::print_stdout,
    reason = "a test fails by panicking, and names its input"
)]

mod compatibility;
mod data;
mod fuzzed;
mod generated;
mod limits;
#[path = "../../../../../fuzz/replay.rs"]
mod replay;
mod text;

use ottla_schemas::{Format, Schema};

fn parse(text: &str) -> Schema {
    Schema::parse(Format::Avro, text, &[]).unwrap()
}

/// The record `R` with these fields.
fn record(fields: &str) -> String {
    format!(r#"{{"type":"record","name":"R","fields":[{fields}]}}"#)
}

#[test]
fn corpus() {
    replay::replay("avro", fuzzed::avro);
}

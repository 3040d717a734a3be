//! JSON Schema and Protobuf through the public API, and the replay of their fuzz corpora.
#![cfg(all(feature = "json", feature = "protobuf"))]
#![allow(
    clippy::unwrap_used,
    clippy::print_stdout,
    reason = "a test fails by panicking, and names its input"
)]

mod fuzzed;
mod json;
mod protobuf;
#[path = "../../../../../fuzz/replay.rs"]
mod replay;

use ottla_schemas::{Policy, Schema};

/// The `errorType` of each reason why `new` cannot read the data of `old`.
fn error_types(old: &Schema, new: &Schema, policy: Policy) -> String {
    let messages = new.incompatibilities(old, policy).unwrap();
    let types = messages.iter().map(|text| text.split('"').nth(1).unwrap());
    types.collect::<Vec<_>>().join(" ")
}

#[test]
fn corpus_of_protobuf() {
    replay::replay("protobuf", fuzzed::protobuf);
}

#[test]
fn corpus_of_json_schema() {
    replay::replay("json_schema", fuzzed::json_schema);
}

#[test]
fn corpus_of_subjects() {
    replay::replay("subjects", fuzzed::subjects);
}

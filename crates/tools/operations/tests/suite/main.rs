//! Replays the fuzz corpus.
#![allow(
    clippy::unwrap_used,
    clippy::print_stdout,
    reason = "a test fails by panicking, and names its input"
)]

mod fuzzed;
#[path = "../../../../../fuzz/replay.rs"]
mod replay;

#[test]
fn corpus_of_cluster_file() {
    replay::replay("cluster_file", fuzzed::cluster_file);
}

#[test]
fn corpus_of_json_query() {
    replay::replay("json_query", fuzzed::json_query);
}

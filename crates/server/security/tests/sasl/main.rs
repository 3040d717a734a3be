//! SASL clients and servers against each other, and against what Apache Kafka 4.3.1 was recorded to do.
#![allow(
    clippy::unwrap_used,
    clippy::print_stdout,
    reason = "a test fails by panicking, and names its case"
)]

mod exchanges;
mod fuzzed;
mod names;
#[cfg(feature = "tls")]
mod oauth;
#[path = "../../../../../fuzz/replay.rs"]
mod replay;
#[cfg(feature = "tls")]
mod strimzi;
mod world;

use serde_json::Value;

/// The lines of a recording in `tests/data`. `interop/reference.py security` records them.
fn recording(name: &str) -> Vec<Value> {
    let path = std::path::Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/data");
    let text = std::fs::read_to_string(path.join(name)).unwrap();
    text.lines()
        .map(|line| serde_json::from_str(line).unwrap())
        .collect()
}

#[test]
fn the_fuzz_corpora_cause_no_panic() {
    replay::replay("claim_check", fuzzed::claim_check);
    replay::replay("jaas", fuzzed::jaas);
    replay::replay("kerberos_rules", fuzzed::kerberos_rules);
    replay::replay("sasl", fuzzed::sasl);
}

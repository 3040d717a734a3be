//! Replays the corpora of `fuzz/` through the functions that its targets run.

#[path = "../fuzzed/mod.rs"]
mod fuzzed;
#[path = "../../../../../fuzz/replay.rs"]
mod replay;

#[test]
fn key_store() {
    replay::replay("key_store", fuzzed::key_store);
}

#[test]
fn mapping_rules() {
    replay::replay("mapping_rules", fuzzed::mapping_rules);
}

#[test]
fn certificate_chain() {
    replay::replay("certificate_chain", fuzzed::certificate_chain);
}

//! Replays the corpora of `fuzz/` through the functions that its targets run.
#![allow(
    clippy::print_stdout,
    reason = "the last file named is the one that failed"
)]

#[path = "../fuzzed/mod.rs"]
mod fuzzed;
#[path = "../../../../fuzz/replay.rs"]
mod replay;

use replay::replay;

#[test]
fn any_message() {
    replay("any_message", fuzzed::any_message);
    replay("request", fuzzed::any_message);
}

#[test]
fn frame_splitter() {
    replay("frame_splitter", fuzzed::frame_splitter);
}

#[test]
fn request() {
    replay("request", fuzzed::request);
}

#[test]
fn stored_record() {
    replay("stored_record", fuzzed::stored_record);
}

//! Transcripts of the coordinator's outputs, command by command.
#![allow(clippy::unwrap_used, reason = "a test fails by panicking")]

mod script;
mod transcript_files;

use script::Script;

#[test]
fn every_transcript_holds() {
    transcript_files::check(env!("CARGO_MANIFEST_DIR"), || {
        let mut script = Script::new();
        move |command: &str| script.run(command)
    });
}

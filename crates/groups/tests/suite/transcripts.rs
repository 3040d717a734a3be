//! Transcripts of the coordinator's outputs, command by command.

use crate::script::Script;
use crate::transcript_files;

#[test]
fn every_transcript_holds() {
    transcript_files::check(env!("CARGO_MANIFEST_DIR"), || {
        let mut script = Script::new();
        move |command: &str| script.run(command)
    });
}

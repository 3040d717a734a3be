//! The positions that a release's mirror has stored.

use std::{fs, process::Stdio};

use tempfile::NamedTempFile;

use super::{Server, fixtures, run};
use crate::server::{binary, process::Process};

/// The source topic, its copy, and the mirror's internal topics.
pub(super) const TOPICS: [&str; 5] = [
    "events",
    "east.events",
    "east.checkpoints.internal",
    "mm2-offset-syncs.west.internal",
    "mm2-offsets.east.internal",
];

/// Checks that a mirror appends a new record right after the ten that the release has copied.
pub(super) fn check_resumes(server: &Server) {
    check_copies(server, 10);

    let file = NamedTempFile::new().unwrap();
    fs::write(&file, "value-10\n").unwrap();
    let mut producer = binary();
    producer.args([
        "console-producer",
        "--topic",
        "events",
        "--bootstrap-server",
        server.address(),
    ]);
    let output = producer.stdin(file.reopen().unwrap()).output().unwrap();
    assert!(output.status.success(), "{output:?}");

    let settings = fs::read_to_string(fixtures().join("mirror.properties")).unwrap();
    fs::write(&file, settings.replace("ADDRESS", server.address())).unwrap();
    let mut mirror = binary();
    mirror.arg("mirror-maker").arg(file.path());
    mirror
        .stdin(Stdio::null())
        .stdout(Stdio::null())
        .stderr(Stdio::null());
    let _mirror = Process::spawn(&mut mirror);
    check_copies(server, 11);
}

/// Waits for `count` committed records in the copy, which must be the first ones of the source.
fn check_copies(server: &Server, count: usize) {
    let command = format!(
        "console-consumer --bootstrap-server {} --topic east.events --partition 0 --offset earliest \
         --isolation-level read_committed --max-messages {count} --timeout-ms 60000",
        server.address(),
    );
    let expected = String::from_iter((0..count).map(|number| format!("value-{number}\n")));
    assert_eq!(run(&Vec::from_iter(command.split(' '))), expected);
}

//! `ottla restore` from the bucket of a release.

use std::fs;

use serde_json::{Value, json};
use tempfile::TempDir;

use super::{
    EARLIEST, LATEST, bucket_url, check_settings, check_topics, dead_letters, list_offset, schemas,
    start, tool, unpack,
};
use crate::server::binary;

/// Restores the newest point of an archive. `share_lag` is the share group's lag afterwards.
fn check_restore(name: &str, share_lag: i64) {
    let (source, target) = (unpack(name), TempDir::new().unwrap());
    fs::create_dir(target.path().join("bucket")).unwrap();
    let (server, registry) = start(target);

    let bucket = bucket_url(source.path());
    let mut restore = binary();
    restore.args(["restore", "--execute", "--output=json", "--bucket", &bucket]);
    let output = restore
        .args(["--bootstrap-server", server.address()])
        .output()
        .unwrap();
    // The backup lacks the records of the topics that were neither tiered nor compacted.
    assert_eq!(output.status.code(), Some(3), "{output:?}");
    let report: Value = serde_json::from_slice(&output.stdout).unwrap();
    let topics = [
        "_schemas", "dlq.jobs", "encoded", "history", "jobs", "prices", "spread",
    ];
    assert_eq!(report["result"]["topics"], json!(topics), "{report:#}");
    tool(&server, "restore --enable-retention --execute");

    check_topics(&server, 10);
    check_settings(&server);
    // A topic that is neither tiered nor compacted is empty, and continues at its end.
    let bounds = [EARLIEST, LATEST].map(|it| list_offset(&server, "dlq.jobs", 0, it));
    assert_eq!(bounds, [1, 1]);
    assert_eq!(dead_letters::progress(&server), (2, share_lag));
    schemas::check(&server, &registry);
    // The lost cluster may have given out ids after its last backup.
    schemas::check_next_id(&registry, 10_007);
    server.stop();
}

#[test]
fn a_backup_of_5b66f9c_is_restored_into_an_empty_cluster() {
    // The backup has only the start offset, so the accepted record at offset 3 counts again.
    check_restore("5b66f9c-features-killed", 3);
}

#[test]
fn a_backup_of_982f3abd_is_restored_into_an_empty_cluster() {
    check_restore("982f3abd-features-killed", 3);
}

#[test]
fn a_backup_of_5fcdac0f_is_restored_into_an_empty_cluster() {
    // The backup also has the finished records after the start offset.
    check_restore("5fcdac0f-features-killed", 2);
}

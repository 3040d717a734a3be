//! The restore of a waiting topic.

use tempfile::TempDir;

use super::site::Site;
use crate::delivery::Pair;

#[test]
fn a_restored_waiting_topic_is_paused_and_continues_from_its_position() {
    let bucket = TempDir::new().unwrap();
    let source = Site::start(1, bucket.path(), "ottla.backup.all.topics=true\n");
    let original = Pair::create(&source.cluster, 1);
    original.produce("--deliver-in 1d", "tomorrow").ok();
    original.produce("--deliver-in 0s", "first").ok();
    original.await_delivered("first");
    original.pause(true);
    original.produce("--deliver-in 0s", "overdue").ok();
    original.run("topics create active --deliver-to jobs").ok();
    source.await_backup("active");
    source.cluster.kill_all();

    let own = TempDir::new().unwrap();
    let target = Site::start(1, own.path(), "");
    let restored = Pair(&target.cluster);
    restored
        .run(&format!(
            "restore --bucket file://{} --execute",
            bucket.path().display()
        ))
        .ok();
    restored.await_text("topics describe active", "The delivery is paused");
    restored.await_status(r#"{"state": "paused", "waiting": 2}"#);
    restored.pause(false);
    restored.await_delivered("first overdue");
    restored.await_status(r#"{"waiting": 1, "possibleRepeats": 1}"#);
    restored.await_text("health", "may have delivered before the takeover");
}

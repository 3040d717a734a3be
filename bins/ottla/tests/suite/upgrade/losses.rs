//! The `losses` archives: segment lists, recorded losses, a share group, marked restore points and a link.
//!
//! No test reads an offset whose loss is not acknowledged, so none depends on whether readers wait there.

use std::{collections::BTreeSet, fs};

use ottla_test_wait as wait;
use serde_json::{Value, json};
use tempfile::{NamedTempFile, TempDir};

use super::{
    EARLIEST, LATEST, Server, check_records, check_records_from, committed,
    features::{bucket_url, tool},
    list_offset,
    recovery::{mirrors, report, start},
    start_with, unpack,
};
use crate::server;

const STOPPED: &str = "982f3abd-losses-stopped";
const KILLED: &str = "982f3abd-losses-killed";

const COMPACTED: [i64; 6] = [0, 2, 4, 5, 6, 7];

/// Lets a share consumer get its assignment at once.
const SHARE_SETTINGS: [&str; 3] = [
    "share.coordinator.state.topic.num.partitions=1",
    "group.share.min.heartbeat.interval.ms=200",
    "group.share.heartbeat.interval.ms=200",
];

/// The losses that `health` reports, in the order of their topics.
fn losses(server: &Server) -> Vec<Value> {
    let health = report(server, "health");
    let all = health["scrub"][0]["losses"].as_array();
    let mut all = all.unwrap_or_else(|| panic!("{health:#}")).clone();
    all.sort_by_key(|it| it["topic"].to_string());
    all
}

/// Waits until `health` reports exactly `expected`, as `view` shows each loss.
fn await_losses(server: &Server, expected: &Value, view: impl Fn(Value) -> Value) {
    wait::retry(|| {
        let found = Value::from_iter(losses(server).into_iter().map(&view));
        let is_equal = found == *expected;
        is_equal.then_some(()).ok_or_else(|| found.to_string())
    });
}

/// Checks the bounds and all records of partition 0.
fn check_log(server: &Server, topic: &str, offsets: impl IntoIterator<Item = i64>) {
    let offsets = Vec::from_iter(offsets);
    let bounds = [EARLIEST, LATEST].map(|it| list_offset(server, topic, 0, it));
    assert_eq!(bounds, [offsets[0], offsets.last().unwrap() + 1], "{topic}");
    check_records(server, (topic, 0), "read_committed", offsets);
}

/// Checks the topics that both clusters have. `plain` ends at `plain_end`.
fn check_linked_topics(server: &Server, plain_end: i64) {
    check_log(server, "plain", 0..plain_end);
    check_log(server, "trimmed", 3..8);
    check_log(server, "compacted", COMPACTED);
    assert_eq!(committed(server, "readers", "plain"), [(0, 2)].into());
}

/// Checks that the stored losses are reported until they are acknowledged, and that all other records can be read.
fn check_losses(source: &Server) {
    check_log(source, "acknowledged", [0, 1, 2, 4, 5, 6, 7]);
    let open = [("damaged", 0..3), ("missing", 0..2)];
    for (topic, before) in open.clone() {
        check_records(source, (topic, 0), "read_committed", before);
        check_records_from(source, (topic, 0), "4", "read_committed", 4..8);
    }
    // Only the stored records have the times at which the release found the losses.
    let saved = fs::read(source.directory().join("source/losses.json")).unwrap();
    await_losses(source, &serde_json::from_slice(&saved).unwrap(), |it| it);

    tool(source, "health --acknowledge-losses");
    await_losses(source, &json!([]), |it| it);
    for (topic, before) in open {
        // The broker rewrites the segment after the acknowledgement has returned.
        let consume = format!(
            "console-consumer --bootstrap-server {{B}} --topic {topic} --partition 0 --offset 3 \
             --max-messages 1 --timeout-ms 60000"
        );
        wait::until("consumers skip the gap", || {
            server::tool::run(source.address(), &consume).out == "value-4\n"
        });
        check_log(source, topic, before.chain(4..8));
    }
}

/// Checks that the share group gets the records that it has released, and none that it has accepted or rejected.
fn check_share_group(server: &Server) {
    let consume = "console-share-consumer --topic compacted --group workers --max-messages 3 --timeout-ms 60000";
    assert_eq!(tool(server, consume), "value-2\nvalue-6\nvalue-7\n");
}

/// Checks that the link copies the records that were written during its pause, and nothing twice.
fn check_link(source: &Server, target: &Server) {
    check_linked_topics(target, 8);
    let file = NamedTempFile::new().unwrap();
    let address = source.address();
    let settings = format!("bootstrap.servers={address}\ntopics.include=plain,trimmed,compacted");
    fs::write(&file, settings).unwrap();
    let alter = format!("--alter --mirror-config {}", file.path().display());
    mirrors(target, &alter);
    mirrors(target, "--resume");
    wait::until("the link has caught up", || {
        list_offset(target, "plain", 0, LATEST) >= 10
    });
    check_log(target, "plain", 0..10);

    let status = report(target, "cluster-mirrors --describe");
    let topics = status["links"][0]["topics"].as_array().unwrap();
    let states = Value::from_iter(topics.iter().map(|it| json!([it["name"], it["state"]])));
    let expected = json!([
        ["compacted", "MIRRORING"],
        ["plain", "MIRRORING"],
        ["trimmed", "STOPPED"]
    ]);
    assert_eq!(states, expected, "{status:#}");
    assert_eq!(topics[2]["fork"]["ends"], json!([8]), "{status:#}");
    assert_eq!(topics[2]["fork"]["is_promoted"], true, "{status:#}");
    await_losses(target, &json!([]), |it| it);
}

fn check_archive(name: &str) {
    let [source, target] = ["source", "target"].map(|it| start(unpack(name), it, &SHARE_SETTINGS));
    check_linked_topics(&source, 10);
    check_losses(&source);
    check_share_group(&source);
    check_link(&source, &target);
}

#[test]
fn listed_logs_losses_a_share_group_and_a_link_of_982f3abd_continue_after_a_clean_stop() {
    check_archive(STOPPED);
}

#[test]
fn listed_logs_losses_a_share_group_and_a_link_of_982f3abd_continue_after_a_crash() {
    check_archive(KILLED);
}

#[test]
fn listed_logs_losses_a_share_group_and_a_link_of_5fcdac0f_continue_after_a_clean_stop() {
    check_archive("5fcdac0f-losses-stopped");
}

#[test]
fn listed_logs_losses_a_share_group_and_a_link_of_5fcdac0f_continue_after_a_crash() {
    check_archive("5fcdac0f-losses-killed");
}

#[test]
fn the_segment_lists_of_982f3abd_reveal_deleted_segments() {
    for name in [STOPPED, KILLED] {
        let home = unpack(name);
        for (topic, base) in [("compacted", 2), ("plain", 4), ("trimmed", 2)] {
            let segment = home
                .path()
                .join(format!("source/data/{topic}-0/{base:020}"));
            for extension in ["log", "index", "timeindex", "snapshot"] {
                fs::remove_file(segment.with_extension(extension)).unwrap();
            }
        }
        let server = start(home, "source", &[]);
        let expected = json!([
            ["compacted", 2, 3, "missing"],
            ["damaged", 3, 3, "damaged"],
            ["missing", 2, 3, "missing"],
            ["plain", 4, 5, "missing"],
            ["trimmed", 3, 3, "missing"],
        ]);
        await_losses(&server, &expected, |it| {
            let fields = ["topic", "firstOffset", "lastOffset", "cause"];
            Value::from_iter(fields.map(|field| it[field].clone()))
        });
    }
}

#[test]
fn a_restore_point_of_982f3abd_has_its_marks_records_and_share_group() {
    let (home, server) = (
        unpack(KILLED),
        start_with(TempDir::new().unwrap(), &SHARE_SETTINGS),
    );
    let bucket = format!("--bucket {}", bucket_url(home.path()));
    let listed = report(&server, &format!("backup list {bucket}"));
    let points = listed["restorePoints"].as_array().unwrap().iter();
    let newest = points.max_by_key(|it| it["timeMs"].as_i64()).unwrap();
    assert_eq!(newest["version"], 3);
    let marks = newest["marks"].as_array().unwrap().iter();
    let marks = marks.map(|it| ["kind", "topic"].map(|field| it[field].as_str().unwrap()));
    let expected = [["records-lost", "damaged"], ["records-lost", "missing"]];
    assert_eq!(BTreeSet::from_iter(marks), expected.into());

    let name = newest["name"].as_str().unwrap();
    let restore = format!("restore {bucket} --backup {name} --topic compacted --execute");
    tool(&server, &restore);
    check_log(&server, "compacted", COMPACTED);
    check_share_group(&server);
}

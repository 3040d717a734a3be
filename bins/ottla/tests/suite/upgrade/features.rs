//! The `features` archives: two log directories and a bucket, at the feature levels of Kafka 4.4.

mod backup;
mod dead_letters;
mod disks;
mod schemas;

use std::{fs, path::Path};

use serde_json::Value;
use tempfile::TempDir;

use super::{
    EARLIEST, LATEST, Server, check_records, committed, fixtures, list_offset, run, start_with,
    unpack,
};

const LOG_DIRECTORIES: [&str; 2] = ["first", "second"];

/// The ListOffsets timestamp for the first offset on the broker's disk.
const EARLIEST_LOCAL: i64 = -4;

/// The subscription, and the text in it, by which a release has noted that broker 2 must stay empty when it returns.
type Drain = (&'static str, &'static str);
const DRAIN_OF_5B66F9C: Drain = ("ottla-balance-auto", "broker:1:member,broker:2:member");
const DRAIN_OF_982F3ABD: Drain = ("ottla-drained-2", "metrics=version:1");

pub(super) fn bucket_url(home: &Path) -> String {
    format!("file://{}/bucket", home.display())
}

/// Starts a server on the log directories and the bucket in `home`. Also returns the URL of its registry.
fn start(home: TempDir) -> (Server, String) {
    let file = fs::read_to_string(fixtures().join("features.properties")).unwrap();
    let directories = LOG_DIRECTORIES.map(|it| home.path().join(it).display().to_string());
    let log_dirs = format!("log.dirs={}", directories.join(","));
    let bucket = format!("ottla.tiering.url={}", bucket_url(home.path()));
    let settings = file.lines().chain([log_dirs.as_str(), &bucket]);
    let server = start_with(home, &Vec::from_iter(settings));
    let line = server.wait_for("The schema registry is at ");
    let url = line.split(' ').find(|it| it.starts_with("http://"));
    (server, url.unwrap().to_owned())
}

/// Runs a tool against `server`. Spaces separate the arguments in `line`.
pub(super) fn tool(server: &Server, line: &str) -> String {
    let mut arguments = Vec::from_iter(line.split(' '));
    arguments.splice(1..1, ["--bootstrap-server", server.address()]);
    run(&arguments)
}

#[track_caller]
pub(super) fn check_prints(server: &Server, line: &str, expected: &[&str]) {
    let printed = tool(server, line);
    for text in expected {
        assert!(printed.contains(text), "no {text:?} in: {printed}");
    }
}

/// The first `count` records of partition 0, as the console consumer prints them with `properties`.
fn consume(server: &Server, topic: &str, count: usize, properties: &[&str]) -> String {
    let properties = String::from_iter(
        properties
            .iter()
            .map(|it| format!(" --formatter-property {it}")),
    );
    let line = format!(
        "console-consumer --topic {topic} --partition 0 --offset earliest --max-messages {count} \
         --timeout-ms 60000{properties}"
    );
    tool(server, &line)
}

/// Checks the topics that are both in the cluster and in its backup. `history-0` ends at `history_end`.
fn check_topics(server: &Server, history_end: i64) {
    for (topic, offsets) in [
        ("history", 2..history_end),
        ("jobs", 0..5),
        ("prices", 0..3),
    ] {
        let at = |timestamp| list_offset(server, topic, 0, timestamp);
        assert_eq!(at(EARLIEST)..at(LATEST), offsets, "{topic}");
        check_records(server, (topic, 0), "read_uncommitted", offsets);
    }
    let transactional = ("history", 1);
    assert_eq!(list_offset(server, "history", 1, LATEST), 9);
    check_records(
        server,
        transactional,
        "read_uncommitted",
        [0, 1, 3, 4, 6, 7],
    );
    check_records(server, transactional, "read_committed", [0, 1, 6, 7]);
    assert_eq!(
        committed(server, "auditors", "history"),
        [(0, 7), (1, 3)].into()
    );
}

/// The settings of a topic itself, in order.
fn topic_settings(server: &Server, topic: &str) -> String {
    let printed = tool(server, &format!("configs --describe --topic {topic}"));
    let lines = printed.lines().skip(1);
    Vec::from_iter(lines.filter_map(|it| it.split_whitespace().next())).join(" ")
}

/// Checks topic settings, the ACL and the quota.
fn check_settings(server: &Server) {
    assert_eq!(
        topic_settings(server, "history"),
        "max.message.bytes=50000 remote.storage.enable=true retention.ms=-1"
    );
    assert_eq!(
        topic_settings(server, "prices"),
        "cleanup.policy=compact retention.ms=-1"
    );
    let acl = [
        "resourceType=TOPIC, name=hist, patternType=PREFIXED",
        "principal=User:alice, host=*, operation=READ, permissionType=ALLOW",
    ];
    check_prints(server, "acls --list", &acl);
    let quota = ["producer_byte_rate=1000000.0"];
    check_prints(server, "configs --describe --user alice", &quota);
}

/// Checks that the broker takes over the automatic balancer's state, and keeps its history.
fn check_balancer(server: &Server, drain: Drain) {
    let status = || -> Value {
        serde_json::from_str(&tool(server, "balance --auto status --output json")).unwrap()
    };
    let stored = status();
    assert_eq!(stored["mode"], "paused");
    let result = stored["lastRun"]["result"].as_str().unwrap();
    assert!(
        result.ends_with("to give broker 2 a share of the load."),
        "{result}"
    );

    server.wait_for("This broker is now in charge of automatic balancing.");
    server.wait_for("Automatic balancing: Paused.");
    assert_eq!(status()["lastRun"], stored["lastRun"]);
    let describe = format!("client-metrics --describe --name {}", drain.0);
    check_prints(server, &describe, &[drain.1]);
}

/// Checks the data that the tests leave unchanged.
fn check_contents(server: &Server, registry: &str, drain: Drain) {
    let level = ["FinalizedVersionLevel: 4.4-IV2"];
    check_prints(server, "features describe", &level);
    // The records before these offsets are only in the bucket.
    let local_starts = [0, 1].map(|it| list_offset(server, "history", it, EARLIEST_LOCAL));
    assert_eq!(local_starts, [10, 9]);
    check_topics(server, 12);
    check_settings(server);
    schemas::check(server, registry);
    check_balancer(server, drain);
}

/// Checks an archive, and again after the current release has written to it and stopped.
fn check_archive(name: &str, drain: Drain) {
    let (server, registry) = start(unpack(name));
    check_contents(&server, &registry, drain);
    dead_letters::check_resumes(&server);

    let (server, registry) = start(server.stop());
    check_contents(&server, &registry, drain);
    dead_letters::check_finished(&server);
    schemas::check_next_id(&registry, 7);
    server.stop();
}

#[test]
fn schemas_tiers_dead_letters_and_the_balancer_of_5b66f9c_work_after_a_clean_stop() {
    check_archive("5b66f9c-features-stopped", DRAIN_OF_5B66F9C);
}

#[test]
fn schemas_tiers_dead_letters_and_the_balancer_of_5b66f9c_work_after_a_crash() {
    check_archive("5b66f9c-features-killed", DRAIN_OF_5B66F9C);
}

#[test]
fn schemas_tiers_dead_letters_and_the_balancer_of_982f3abd_work_after_a_clean_stop() {
    check_archive("982f3abd-features-stopped", DRAIN_OF_982F3ABD);
}

#[test]
fn schemas_tiers_dead_letters_and_the_balancer_of_982f3abd_work_after_a_crash() {
    check_archive("982f3abd-features-killed", DRAIN_OF_982F3ABD);
}

#[test]
fn schemas_tiers_dead_letters_and_the_balancer_of_5fcdac0f_work_after_a_clean_stop() {
    check_archive("5fcdac0f-features-stopped", DRAIN_OF_982F3ABD);
}

#[test]
fn schemas_tiers_dead_letters_and_the_balancer_of_5fcdac0f_work_after_a_crash() {
    check_archive("5fcdac0f-features-killed", DRAIN_OF_982F3ABD);
}

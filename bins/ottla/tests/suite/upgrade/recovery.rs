//! The `recovery` archives: compacted logs with empty batches, a deleted topic, scan results, restore points and a link.

use std::fs;

use ottla_test_wait as wait;
use serde_json::{Value, json};
use tempfile::TempDir;

use super::{
    EARLIEST, LATEST, Server, check_records, committed,
    features::{bucket_url, check_prints, tool},
    last_stable_offset, list_offset, start_with, unpack,
};
use crate::server::binary;

const ARCHIVES: [&str; 2] = ["f140516-recovery-stopped", "f140516-recovery-killed"];

/// The compacted topics, each with the offsets of its records and its end.
const COMPACTED: [(&str, &[i64], i64); 3] = [
    ("prices", &[0, 3, 6, 7, 8], 9),
    ("ledger", &[0, 4, 8, 10, 12, 14, 16], 18),
    ("idle", &[0, 1, 2], 4),
];

/// Keeps the batches as they were written.
const NO_CLEANER: &str = "log.cleaner.enable=false";

/// Starts the node `source` or `target` of an unpacked archive.
pub(super) fn start(home: TempDir, node: &str, more: &[&str]) -> Server {
    let log_dirs = format!("log.dirs={}/{node}/data", home.path().display());
    let bucket = format!("ottla.tiering.url={}", bucket_url(home.path()));
    let mut settings = vec![&*log_dirs, "ottla.deleted.topic.retention.ms=3153600000000"];
    settings.extend((node == "source").then_some(&*bucket));
    start_with(home, &[&settings[..], more].concat())
}

fn check_compacted(server: &Server) {
    for (topic, offsets, end) in COMPACTED {
        let at = |timestamp| list_offset(server, topic, 0, timestamp);
        assert_eq!(at(EARLIEST)..at(LATEST), 0..end, "{topic}");
        assert_eq!(last_stable_offset(server, topic), end, "{topic}");
        check_records(server, (topic, 0), "read_committed", offsets.to_vec());
    }
}

/// The base offsets of the batches without records in a topic of a new server.
fn empty_batches(server: &Server, topic: &str) -> Vec<i64> {
    let files = fs::read_dir(server.directory().join(format!("{topic}-0"))).unwrap();
    let paths = files.map(|it| it.unwrap().path());
    let segments = paths.filter(|it| it.extension().is_some_and(|it| it == "log"));
    let bytes = Vec::from_iter(segments.map(|it| fs::read(it).unwrap())).concat();
    assert!(!bytes.is_empty(), "{topic}");
    let all = ottla_records::batches(&bytes).map(Result::unwrap);
    let empty = all.filter(|it| it.records_count() == 0);
    empty.map(|it| it.base_offset().0).collect()
}

/// The JSON of a tool whose exit code also reports findings.
pub(super) fn report(server: &Server, line: &str) -> Value {
    let mut command = binary();
    command.args(line.split(' '));
    command.args(["--output=json", "--bootstrap-server", server.address()]);
    let output = command.output().unwrap();
    serde_json::from_slice(&output.stdout).unwrap_or_else(|_| panic!("{output:?}"))
}

/// Runs `--create` or `--alter` for the link `dr`.
fn link(target: &Server, action: &str, source: &Server) {
    let file = tempfile::NamedTempFile::new().unwrap();
    let settings = "follow.log.start=false\ntopics.exclude=__.*,damaged";
    fs::write(
        &file,
        format!("bootstrap.servers={}\n{settings}", source.address()),
    )
    .unwrap();
    mirrors(
        target,
        &format!("{action} --mirror-config {}", file.path().display()),
    );
}

pub(super) fn mirrors(server: &Server, options: &str) -> String {
    tool(server, &format!("cluster-mirrors --mirror dr {options}"))
}

#[test]
fn compacted_logs_a_deleted_topic_and_scan_results_of_f140516_open() {
    for archive in ARCHIVES {
        // Without a periodic scan, only the stored finding leads to the damage.
        let server = start(unpack(archive), "source", &["ottla.scrub.interval.ms=-1"]);
        check_compacted(&server);
        let lost = json!([{"topic": "damaged", "partition": 0, "firstOffset": 1, "lastOffset": 1, "lost": true}]);
        wait::retry(|| {
            let scan = report(&server, "health")["scrub"][0].clone();
            let is_known = scan["damaged"] == lost && scan["scanAgeMs"].is_u64();
            is_known.then_some(()).ok_or_else(|| scan.to_string())
        });
        check_prints(&server, "topics --list-deleted", &["dropped"]);
        tool(&server, "topics --undelete --topic dropped --execute");

        let server = start(server.stop(), "source", &[]);
        check_compacted(&server);
        check_records(&server, ("dropped", 0), "read_committed", 0..3);
        assert_eq!(committed(&server, "readers", "dropped"), [(0, 2)].into());
        server.stop();
    }
}

#[test]
fn a_link_of_f140516_continues_and_is_reversed() {
    for archive in ARCHIVES {
        let [source, target] = ["source", "target"].map(|it| start(unpack(archive), it, &[]));
        check_compacted(&target);
        check_records(&target, ("events", 0), "read_committed", [0, 1, 2, 8, 9]);
        link(&target, "--alter", &source);
        mirrors(&target, "--resume");
        let described = mirrors(&target, "--describe");
        assert!(described.contains("deleted offsets 3 to 7"), "{described}");
        mirrors(&target, "--verify");
        mirrors(&target, "--promote --execute");
        assert_eq!(committed(&target, "readers", "prices"), [(0, 2)].into());
        link(&source, "--create", &target);
        let reversed = mirrors(&source, "--reverse --execute");
        assert!(reversed.contains("5 continued in place"), "{reversed}");
        mirrors(&source, "--promote --execute");
    }
}

#[test]
fn a_new_link_copies_only_the_empty_batch_that_ends_a_log_of_f140516() {
    let source = start(unpack(ARCHIVES[0]), "source", &[NO_CLEANER]);
    let target = start_with(TempDir::new().unwrap(), &[NO_CLEANER]);
    link(&target, "--create", &source);
    wait::until("the link has caught up", || {
        let status = report(&target, "cluster-mirrors --describe");
        let topics = status["links"][0]["topics"].as_array();
        topics.is_some_and(|all| {
            let is_copied = |name: &str| all.iter().any(|it| it["name"] == name && it["lag"] == 0);
            COMPACTED.iter().all(|it| is_copied(it.0))
        })
    });
    mirrors(&target, "--promote --topics prices,ledger,idle --execute");
    check_compacted(&target);
    for (topic, ..) in COMPACTED {
        let expected = Vec::from_iter((topic == "idle").then_some(3));
        assert_eq!(empty_batches(&target, topic), expected, "{topic}");
    }
}

#[test]
fn restore_points_of_f140516_are_restored_without_their_empty_batches() {
    for archive in ARCHIVES {
        let (home, server) = (
            unpack(archive),
            start_with(TempDir::new().unwrap(), &[NO_CLEANER]),
        );
        let bucket = format!("--bucket {}", bucket_url(home.path()));
        let listed = report(&server, &format!("backup list {bucket}"));
        let points = listed["restorePoints"].as_array().unwrap();
        assert!(points.len() >= 2, "{listed}");
        let names = points.iter().map(|it| it["name"].as_str().unwrap());
        let point = format!("{bucket} --backup {}", names.max().unwrap());
        let verify = format!(
            "backup verify {point} --bootstrap-server {}",
            server.address()
        );
        super::run(&Vec::from_iter(verify.split(' ')));
        for (topic, ..) in COMPACTED {
            tool(
                &server,
                &format!("restore {point} --topic {topic} --execute"),
            );
            assert_eq!(empty_batches(&server, topic), [0; 0], "{topic}");
        }
        check_compacted(&start_with(server.kill(), &[]));
    }
}

//! A log directory that Apache Kafka 2.8.2 wrote while ZooKeeper kept its metadata, and the directory of an `EventLog`.
//!
//! `tests/fixtures/kafka-2.8.2.tar.gz` holds, of broker 1:
//!
//! - `orders` (2 partitions): 1 to 10 and 11 to 20, each in a transaction; between them one that was aborted
//! - `old`: 1 to 20 in compressed messages of format 0, 21 to 30 in plain ones
//! - `cut`: 1 to 30, of which the first 20 were deleted with `kafka-delete-records.sh`
//! - the group `readers`, which has read 12 records of `orders`

use std::{
    fmt::Write as _,
    fs,
    ops::RangeInclusive,
    path::{Path, PathBuf},
    process::Command,
};

use ottla_storage::{EventLog, EventLogError, Keep, Record};
use tempfile::TempDir;

use crate::server::{self, Server, binary};

const ARCHIVE: &str = concat!(
    env!("CARGO_MANIFEST_DIR"),
    "/tests/fixtures/kafka-2.8.2.tar.gz"
);
const REFUSED: &str = "6 partitions of 5 topics would be lost";

/// Runs a tool and gives its exit code, and what it printed to either stream.
fn run(arguments: &[&str]) -> (Option<i32>, String) {
    let mut command = binary();
    let output = command.args(arguments).output().unwrap();
    let printed = [output.stdout, output.stderr].concat();
    (output.status.code(), String::from_utf8(printed).unwrap())
}

/// The directory, and the `server.properties` that the old broker had, in a directory of its own.
struct Old {
    data: TempDir,
    home: TempDir,
}

impl Old {
    fn unpack() -> Self {
        let (data, home) = (TempDir::new().unwrap(), TempDir::new().unwrap());
        let mut tar = Command::new("tar");
        tar.arg("-xzf").arg(ARCHIVE).arg("-C").arg(data.path());
        assert!(tar.status().unwrap().success());
        let mut properties = "broker.id=1\nzookeeper.connect=localhost:2181\n".to_owned();
        writeln!(properties, "log.dirs={}", data.path().display()).unwrap();
        fs::write(home.path().join("server.properties"), properties).unwrap();
        Self { data, home }
    }

    fn adopt(&self, options: &[&str]) -> (Option<i32>, String) {
        let file = self.home.path().join("server.properties");
        let mut arguments = vec!["storage", "adopt", "--config", file.to_str().unwrap()];
        arguments.extend(options);
        run(&arguments)
    }

    fn check_adopts(&self, options: &[&str], said: &str) {
        let (code, printed) = self.adopt(options);
        assert_eq!(code, Some(0), "{printed}");
        assert!(printed.contains(said), "{said:?} is not in:\n{printed}");
    }

    fn check_refused_by_server(&self, reason: &str) {
        let output = server::fail_to_start(self.data.path(), "127.0.0.1:0");
        let said = String::from_utf8(output.stderr).unwrap();
        assert!(said.contains(reason), "{said}");
    }

    fn topic_ids(&self) -> Vec<String> {
        let ids = partitions(self.data.path()).into_iter();
        ids.map(|path| fs::read_to_string(path.join("partition.metadata")).unwrap())
            .collect()
    }
}

fn partitions(data: &Path) -> Vec<PathBuf> {
    let entries = fs::read_dir(data).unwrap();
    let paths = entries.map(|entry| entry.unwrap().path());
    let is_partition = |path: &PathBuf| path.is_dir() && !path.ends_with("__cluster_metadata-0");
    let mut partitions: Vec<_> = paths.filter(is_partition).collect();
    partitions.sort();
    partitions
}

fn check_reads(server: &Server, options: &[&str], expected: RangeInclusive<i32>) {
    let count = expected.clone().count().to_string();
    let mut arguments = vec!["console-consumer", "--bootstrap-server", server.address()];
    arguments.extend(["--timeout-ms", "30000", "--max-messages", &count]);
    arguments.extend(options);
    let (_, printed) = run(&arguments);
    let lines: Vec<i32> = printed
        .lines()
        .map_while(|line| line.parse().ok())
        .collect();
    assert_eq!(
        lines,
        expected.collect::<Vec<_>>(),
        "{options:?}: {printed}"
    );
}

#[test]
fn records_and_offsets_from_a_broker_with_zookeeper_are_there_after_adoption() {
    let old = Old::unpack();
    old.check_refused_by_server(REFUSED);
    old.check_adopts(&[], "Nothing was changed.");
    old.check_refused_by_server(REFUSED);
    old.check_adopts(&["--execute"], "Done: the node can be started.");

    // However long ago the offsets were committed.
    let settings = ["offsets.retention.minutes=2147483647"];
    let server = Server::start_with(old.data, &settings);
    let committed = ["--isolation-level", "read_committed"];
    let [from_beginning, topic] = ["--from-beginning", "--topic"];
    let all = [&committed[..], &[from_beginning, topic, "orders"]].concat();
    check_reads(&server, &all, 1..=20);
    check_reads(&server, &[from_beginning, topic, "old"], 1..=30);
    check_reads(&server, &[from_beginning, topic, "cut"], 21..=30);
    let rest = [&committed[..], &["--group", "readers", topic, "orders"]].concat();
    check_reads(&server, &rest, 13..=20);
    server.stop();
}

#[test]
fn an_event_log_is_adopted_without_its_deleted_records() {
    let (data, home) = (TempDir::new().unwrap(), TempDir::new().unwrap());
    let properties = format!(
        "node.id=1\nprocess.roles=broker,controller\ncontroller.listener.names=CONTROLLER\n\
         listeners=PLAINTEXT://127.0.0.1:0,CONTROLLER://127.0.0.1:0\n\
         controller.quorum.bootstrap.servers=localhost:0\nlog.dirs={}\n",
        data.path().display()
    );
    fs::write(home.path().join("server.properties"), properties).unwrap();
    let dir = data.path().join("orders-0");
    let options = EventLog::options().keep(Keep::LatestPerKey);
    let log = options.segment_bytes(1024).open(&dir).unwrap();
    for number in (1..=40).chain(11..=40) {
        let text = format!("{number}");
        log.append(Record::new(&text).key(&text)).unwrap();
    }
    log.maintain().unwrap();
    log.delete_before(2).unwrap();
    log.close().unwrap();

    let old = Old { data, home };
    old.check_adopts(&["--execute"], "Done");
    assert!(matches!(
        EventLog::open(&dir),
        Err(EventLogError::OwnedByBroker(_))
    ));
    let server = Server::start(old.data);
    check_reads(&server, &["--from-beginning", "--topic", "orders"], 3..=40);
    server.stop();
}

#[test]
fn an_adopted_node_whose_metadata_log_is_lost_is_adopted_again() {
    let old = Old::unpack();
    old.check_adopts(&["--execute"], "Done");
    let ids = old.topic_ids();
    let server = Server::start(old.data);
    let read = ["--group", "others", "--from-beginning", "--topic", "old"];
    check_reads(&server, &read, 1..=30);
    let data = server.stop();

    let old = Old {
        data,
        home: old.home,
    };
    old.check_adopts(&["--execute"], "There is nothing to adopt");
    fs::remove_dir_all(old.data.path().join("__cluster_metadata-0")).unwrap();
    // The bootstrap records name all topics, but the group has committed since.
    old.check_refused_by_server("1 partitions of 1 topics would be lost");
    old.check_adopts(&["--execute"], "Done");
    assert_eq!(old.topic_ids(), ids);
    Server::start(old.data).stop();
}

#[test]
fn an_adoption_that_was_interrupted_can_be_run_again() {
    let old = Old::unpack();
    old.check_adopts(&["--execute"], "Done");
    old.check_adopts(&["--execute"], "This was done before");
    let ids = old.topic_ids();
    // The last file that is written, and one of those before.
    fs::remove_file(old.data.path().join("bootstrap.checkpoint")).unwrap();
    fs::remove_file(old.data.path().join("orders-1/partition.metadata")).unwrap();
    old.check_refused_by_server(REFUSED);
    old.check_adopts(&["--execute"], "Done");
    assert_eq!(old.topic_ids(), ids);
    Server::start(old.data).stop();
}

#[test]
fn topics_that_are_not_whole_are_refused_and_nothing_is_changed() {
    let old = Old::unpack();
    fs::remove_dir_all(old.data.path().join("orders-0")).unwrap();
    let described = old.home.path().join("topics");
    let line = "Topic: cut\tPartitionCount: 2\tReplicationFactor: 1\tConfigs: segment.bytes=1000\n";
    fs::write(&described, line).unwrap();

    let (code, printed) = old.adopt(&["--execute"]);
    assert_eq!(code, Some(1), "{printed}");
    assert!(
        printed.contains("orders-1 is here, but not orders-0"),
        "{printed}"
    );

    fs::remove_dir_all(old.data.path().join("orders-1")).unwrap();
    let (code, printed) = old.adopt(&["--execute", "-T", described.to_str().unwrap()]);
    assert_eq!(code, Some(1), "{printed}");
    let expected = [
        "cut had 2 partitions, of which 1 are here",
        "cut: Invalid value 1000 for configuration segment.bytes: Value must be at least 1048576",
    ];
    for problem in expected {
        assert!(
            printed.contains(problem),
            "{problem:?} is not in:\n{printed}"
        );
    }
    let has_id = |path: &PathBuf| path.join("partition.metadata").exists();
    assert!(!partitions(old.data.path()).iter().any(has_id));
}

#[test]
fn the_configuration_must_have_the_id_that_the_broker_had() {
    let old = Old::unpack();
    let path = old.data.path().join("meta.properties");
    let text = fs::read_to_string(&path).unwrap();
    fs::write(&path, text.replace("broker.id=1", "broker.id=1001")).unwrap();
    let (code, printed) = old.adopt(&["--execute"]);
    assert_eq!(code, Some(1), "{printed}");
    let expected = "Set broker.id or node.id in it to 1001.";
    assert!(printed.contains(expected), "{printed}");
}

#[test]
fn zookeepers_authorizer_enforces_acls_unless_the_topics_were_adopted() {
    let class = "authorizer.class.name=kafka.security.authorizer.AclAuthorizer";
    let mut directory = TempDir::new().unwrap();
    for _ in 0..2 {
        let server = Server::start_with(directory, &[class]);
        let (_, printed) = run(&[
            "topics",
            "--bootstrap-server",
            server.address(),
            "--create",
            "--topic",
            "t",
        ]);
        assert!(printed.contains("Authorization failed"), "{printed}");
        directory = server.stop();
    }
    let old = Old::unpack();
    assert_eq!(old.adopt(&["--execute"]).0, Some(0));
    let mut command = server::command(old.data.path(), "127.0.0.1:0");
    let output = server::refused(command.args(["--override", class]));
    assert!(String::from_utf8_lossy(&output.stderr).contains("adopted without their ACLs"));
}

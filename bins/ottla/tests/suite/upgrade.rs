//! Log directories that earlier releases wrote. `tests/fixtures/releases/README.md` describes their contents.

mod features;
mod lenient;
mod losses;
mod mirror;
mod recovery;
mod repartitions;
mod security;

use std::{
    collections::BTreeMap,
    fs,
    path::{Path, PathBuf},
    process::Command,
};

use ottla_protocol::{
    Request,
    messages::{
        DescribeTransactionsRequest, InitProducerIdRequest, ListOffsetsRequest, OffsetFetchRequest,
        list_offsets_request::{ListOffsetsPartition, ListOffsetsTopic},
    },
};
use ottla_test_wait as wait;
use ottla_types::ErrorCode;
use serde_json::{Value, json};
use tempfile::TempDir;

use crate::{
    inputs::client::Connection,
    server::{Server, binary},
};

const JOURNAL: &str = "ottla.journal";

/// The ListOffsets timestamps for the start and the end of a log.
const EARLIEST: i64 = -2;
const LATEST: i64 = -1;

fn fixtures() -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/fixtures/releases")
}

fn unpack(name: &str) -> TempDir {
    let data = TempDir::new().unwrap();
    let mut tar = Command::new("tar");
    tar.arg("-xzf")
        .arg(fixtures().join(format!("{name}.tar.gz")));
    assert!(tar.arg("-C").arg(data.path()).status().unwrap().success());
    data
}

fn start(data: TempDir) -> Server {
    start_with(data, &[])
}

/// Starts a server on which nothing expires, however old the directory is.
fn start_with(data: TempDir, more: &[&str]) -> Server {
    let settings = [
        "offsets.retention.minutes=2147483647",
        "producer.id.expiration.check.interval.ms=2147483647",
        "transaction.abort.timed.out.transaction.cleanup.interval.ms=2147483647",
        "transaction.remove.expired.transaction.cleanup.interval.ms=2147483647",
    ];
    Server::start_with(data, &[&settings, more].concat())
}

/// The `server.properties` for running `ottla storage` on one log directory.
fn offline_properties(directory: &Path) -> String {
    format!(
        "process.roles=broker,controller\nnode.id=1\nlog.dirs={}\n\
         listeners=PLAINTEXT://localhost:0,CONTROLLER://localhost:0\n\
         controller.listener.names=CONTROLLER\ncontroller.quorum.bootstrap.servers=localhost:0\n",
        directory.display()
    )
}

/// Runs a tool that must succeed, and returns its standard output.
fn run(arguments: &[&str]) -> String {
    let mut command = binary();
    let output = command.args(arguments).output().unwrap();
    assert!(output.status.success(), "{arguments:?}: {output:?}");
    String::from_utf8(output.stdout).unwrap()
}

/// Returns the part of the response at `pointer`. Retries while a log or a coordinator is loading.
fn call<R: Request>(server: &Server, version: i16, request: &R, pointer: &str) -> Value {
    let retriable = [
        ErrorCode::NOT_LEADER_OR_FOLLOWER,
        ErrorCode::OFFSET_NOT_AVAILABLE,
        ErrorCode::COORDINATOR_LOAD_IN_PROGRESS,
        ErrorCode::NOT_COORDINATOR,
        ErrorCode::CONCURRENT_TRANSACTIONS,
    ];
    let mut connection = Connection::open(server.address());
    wait::retry(|| {
        let response = connection.call(version, request);
        let part = response.pointer(pointer).unwrap();
        if retriable.iter().any(|code| part["errorCode"] == code.0) {
            return Err(format!("{:?} returns {response}", R::API_KEY));
        }
        assert_eq!(part["errorCode"], 0, "{response}");
        Ok(part.clone())
    })
}

fn list_offset(server: &Server, topic: &str, partition: i32, timestamp: i64) -> i64 {
    offset_of(server, &list_offsets_request(topic, partition, timestamp))
}

fn last_stable_offset(server: &Server, topic: &str) -> i64 {
    let mut request = list_offsets_request(topic, 0, LATEST);
    request.isolation_level = 1;
    offset_of(server, &request)
}

fn list_offsets_request(
    topic: &str,
    partition_index: i32,
    timestamp: i64,
) -> ListOffsetsRequest<'_> {
    ListOffsetsRequest {
        replica_id: -1,
        topics: vec![ListOffsetsTopic {
            name: topic.into(),
            partitions: vec![ListOffsetsPartition {
                partition_index,
                timestamp,
                ..ListOffsetsPartition::default()
            }],
            ..ListOffsetsTopic::default()
        }],
        ..ListOffsetsRequest::default()
    }
}

fn offset_of(server: &Server, request: &ListOffsetsRequest<'_>) -> i64 {
    let partition = call(server, 8, request, "/topics/0/partitions/0");
    partition["offset"].as_i64().unwrap()
}

/// The offsets that a group has committed in a topic, by partition.
fn committed(server: &Server, group: &str, topic: &str) -> BTreeMap<i64, i64> {
    let request = OffsetFetchRequest {
        group_id: group.into(),
        topics: None,
        ..OffsetFetchRequest::default()
    };
    let response = call(server, 7, &request, "");
    let topics = response["topics"].as_array().unwrap().iter();
    let named = topics.filter(|it| it["name"] == topic);
    let number = |partition: &Value, field: &str| partition[field].as_i64().unwrap();
    named
        .flat_map(|topic| topic["partitions"].as_array().unwrap())
        .map(|it| (number(it, "partitionIndex"), number(it, "committedOffset")))
        .collect()
}

/// Checks the offsets, keys and values of the first records that a consumer reads from a partition.
fn check_records(
    server: &Server,
    partition: (&str, i32),
    isolation: &str,
    offsets: impl IntoIterator<Item = i64>,
) {
    check_records_from(server, partition, "earliest", isolation, offsets);
}

/// Like [`check_records`], for a consumer whose `--offset` is `start`.
fn check_records_from(
    server: &Server,
    (topic, partition): (&str, i32),
    start: &str,
    isolation: &str,
    offsets: impl IntoIterator<Item = i64>,
) {
    let line = |offset| format!("Offset:{offset}\tkey-{offset}\tvalue-{offset}");
    let expected: Vec<String> = offsets.into_iter().map(line).collect();
    let command = format!(
        "console-consumer --bootstrap-server {} --topic {topic} --partition {partition} \
         --offset {start} --isolation-level {isolation} --max-messages {} --timeout-ms 60000 \
         --formatter-property print.offset=true --formatter-property print.key=true",
        server.address(),
        expected.len(),
    );
    let printed = run(&command.split(' ').collect::<Vec<_>>());
    assert_eq!(printed.lines().collect::<Vec<_>>(), expected, "{topic}");
}

/// Checks what the directories of all releases contain.
fn check_contents(server: &Server) {
    for (topic, partition, offsets) in [
        ("orders", 0, 0..20),
        ("orders", 1, 0..20),
        ("trimmed", 0, 20..30),
    ] {
        let at = |timestamp| list_offset(server, topic, partition, timestamp);
        assert_eq!(at(EARLIEST)..at(LATEST), offsets, "{topic}-{partition}");
        check_records(server, (topic, partition), "read_uncommitted", offsets);
    }
    assert_eq!(
        committed(server, "readers", "orders"),
        [(0, 12), (1, 3)].into()
    );

    let topics = ["topics", "--bootstrap-server", server.address()];
    let listed = run(&[&topics[..], &["--list", "--exclude-internal"]].concat());
    let listed = listed.lines().filter(|it| !mirror::TOPICS.contains(it));
    assert_eq!(Vec::from_iter(listed), ["orders", "payments", "trimmed"]);
    let described = run(&[&topics[..], &["--describe", "--topic", "orders"]].concat());
    for expected in [
        "PartitionCount: 2",
        "retention.ms=-1",
        "max.message.bytes=50000",
    ] {
        assert!(described.contains(expected), "{described}");
    }
}

/// Checks the finished transactions and the open one, and aborts that by initializing its producer again.
fn check_transactions(server: &Server) {
    let payments = ("payments", 0);
    let all = [0, 1, 2, 4, 5, 7, 8, 10, 11];
    check_records(server, payments, "read_uncommitted", all);
    check_records(server, payments, "read_committed", [0, 1, 2, 7, 8]);
    assert_eq!(committed(server, "payers", "orders"), [(0, 7)].into());

    let describe = DescribeTransactionsRequest {
        transactional_ids: vec!["payer".into()],
        ..DescribeTransactionsRequest::default()
    };
    let open = call(server, 0, &describe, "/transactionStates/0");
    assert_eq!(open["transactionState"], "Ongoing");
    let partitions = json!([{"topic": "payments", "partitions": [0]}]);
    assert_eq!(open["topics"], partitions);
    assert_eq!(list_offset(server, "payments", 0, LATEST), 12);
    assert_eq!(last_stable_offset(server, "payments"), 10);

    let init = InitProducerIdRequest {
        transactional_id: Some("payer".into()),
        transaction_timeout_ms: 60_000,
        ..InitProducerIdRequest::default()
    };
    let producer = call(server, 4, &init, "");
    assert_eq!(producer["producerId"], open["producerId"]);
    assert!(producer["producerEpoch"].as_i64() > open["producerEpoch"].as_i64());
    // The abort marker.
    assert_eq!(list_offset(server, "payments", 0, LATEST), 13);
}

/// Checks the contents once more after the current release has written to the directory and stopped.
fn check_after_restart(server: Server) {
    let server = start(server.stop());
    check_contents(&server);
    server.stop();
}

/// Checks an archive with security and a mirror, and again after the current release has written to it and stopped.
fn check_secured(name: &str) {
    let server = security::start(unpack(name));
    check_contents(&server);
    check_transactions(&server);
    security::check(&server, name);
    mirror::check_resumes(&server);

    let server = security::start(server.stop());
    check_contents(&server);
    security::check(&server, name);
    server.stop();
}

#[test]
fn a_directory_of_06610d8_opens_after_a_clean_stop() {
    let server = start(unpack("06610d8-stopped"));
    check_contents(&server);
    check_after_restart(server);
}

#[test]
fn a_directory_of_06610d8_opens_after_a_crash() {
    let server = start(unpack("06610d8-killed"));
    check_contents(&server);
    check_after_restart(server);
}

#[test]
fn a_directory_of_37bff71_opens_after_a_clean_stop() {
    let server = start(unpack("37bff71-stopped"));
    check_contents(&server);
    check_transactions(&server);
    check_after_restart(server);
}

#[test]
fn logins_acls_quotas_and_a_mirror_of_af7c19b_work_after_a_clean_stop() {
    check_secured("af7c19b-stopped");
}

#[test]
fn logins_acls_quotas_and_a_mirror_of_af7c19b_work_after_a_crash() {
    check_secured("af7c19b-killed");
}

#[test]
fn logins_acls_quotas_and_a_mirror_of_f140516_work_after_a_clean_stop() {
    check_secured("f140516-stopped");
}

#[test]
fn logins_acls_quotas_and_a_mirror_of_f140516_work_after_a_crash() {
    check_secured("f140516-killed");
}

#[test]
fn records_that_are_only_in_a_journal_of_f140516_are_recovered() {
    let server = start(unpack("f140516-power-cut"));
    check_contents(&server);
    check_transactions(&server);
    check_after_restart(server);
}

#[test]
fn logins_acls_quotas_and_a_mirror_of_982f3abd_work_after_a_clean_stop() {
    check_secured("982f3abd-stopped");
}

#[test]
fn logins_acls_quotas_and_a_mirror_of_982f3abd_work_after_a_crash() {
    check_secured("982f3abd-killed");
}

#[test]
fn records_that_are_only_in_a_journal_of_982f3abd_are_recovered() {
    let server = start(unpack("982f3abd-power-cut"));
    check_contents(&server);
    check_transactions(&server);
    check_after_restart(server);
}

#[test]
fn logins_acls_quotas_and_a_mirror_of_5fcdac0f_work_after_a_clean_stop() {
    check_secured("5fcdac0f-stopped");
}

#[test]
fn logins_acls_quotas_and_a_mirror_of_5fcdac0f_work_after_a_crash() {
    check_secured("5fcdac0f-killed");
}

#[test]
fn records_that_are_only_in_a_journal_of_5fcdac0f_are_recovered() {
    let server = start(unpack("5fcdac0f-power-cut"));
    check_contents(&server);
    check_transactions(&server);
    check_after_restart(server);
}

#[test]
fn logins_acls_quotas_and_a_mirror_of_5b66f9c_work_after_a_clean_stop() {
    check_secured("5b66f9c-stopped");
}

#[test]
fn logins_acls_quotas_and_a_mirror_of_5b66f9c_work_after_a_crash() {
    check_secured("5b66f9c-killed");
}

#[test]
fn records_that_are_only_in_a_journal_of_5b66f9c_are_recovered() {
    let server = start(unpack("5b66f9c-power-cut"));
    check_contents(&server);
    check_transactions(&server);
    check_after_restart(server);
}

#[test]
fn records_that_are_only_in_a_journal_of_37bff71_are_recovered() {
    let server = start(unpack("37bff71-power-cut"));
    check_contents(&server);
    check_transactions(&server);
    check_after_restart(server);
}

#[test]
fn storage_recover_writes_back_a_journal_of_37bff71() {
    let (data, home) = (unpack("37bff71-power-cut"), TempDir::new().unwrap());
    let config = home.path().join("server.properties");
    fs::write(&config, offline_properties(data.path())).unwrap();
    run(&["storage", "recover", "--config", config.to_str().unwrap()]);
    assert!(!data.path().join(JOURNAL).exists());

    let server = start(data);
    check_contents(&server);
    check_transactions(&server);
    server.stop();
}

#[test]
fn storage_journal_restores_and_extracts_a_journal_that_was_set_aside() {
    let (data, target) = (unpack("37bff71-power-cut"), TempDir::new().unwrap());
    let kept = data.path().join("ottla.journal.1.outdated");
    fs::rename(data.path().join(JOURNAL), &kept).unwrap();
    let journal = ["storage", "journal", "--file", kept.to_str().unwrap()];

    let compared = binary().args(journal).output().unwrap();
    assert_eq!(compared.status.code(), Some(1));
    assert!(String::from_utf8_lossy(&compared.stdout).contains("missing; --restore appends them"));
    let files = run(&[
        &journal[..],
        &["--extract", target.path().to_str().unwrap()],
    ]
    .concat());
    let orders = files
        .lines()
        .find(|file| file.contains("orders-0"))
        .unwrap();
    assert!(run(&["dump-log", "--files", orders]).contains("baseOffset: 10 "));
    assert!(run(&[&journal[..], &["--restore"]].concat()).contains("restored"));
    assert!(run(&journal).contains("It can be deleted."));

    let server = start(data);
    check_contents(&server);
    server.stop();
}

/// Shows that the tests above depend on the journal.
#[test]
fn the_segments_alone_lack_the_records_of_the_journal() {
    let data = unpack("37bff71-power-cut");
    fs::remove_file(data.path().join(JOURNAL)).unwrap();
    let server = start(data);
    assert_eq!(list_offset(&server, "orders", 0, LATEST), 10);
    assert_eq!(list_offset(&server, "orders", 1, LATEST), 10);
    assert_eq!(list_offset(&server, "payments", 0, LATEST), 0);
    assert_eq!(
        committed(&server, "readers", "orders"),
        [(0, 5), (1, 1)].into()
    );
    server.stop();
}

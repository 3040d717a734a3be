//! Settings that are changed while the server runs.

use std::{
    io::{Read as _, Write as _},
    net::TcpStream,
};

use ottla_protocol::{
    encode_request,
    messages::{
        IncrementalAlterConfigsRequest, IncrementalAlterConfigsResponse, RequestHeader,
        incremental_alter_configs_request::{AlterConfigsResource, AlterableConfig},
    },
};
use ottla_types::ErrorCode;
use ottla_wire::Reader;
use tempfile::TempDir;

use crate::server;

/// Kind and name of the resource of all brokers.
const BROKERS: (i8, &str) = (4, "");
/// Kind and name of the resource of the server's loggers.
const LOGGERS: (i8, &str) = (8, "1");
/// With a header of flexible form: correlation id and no tags.
const VERSION: i16 = 1;

/// A request that sets a key of a resource.
fn request((kind, name): (i8, &str), key: &str, value: &str) -> Vec<u8> {
    let request = IncrementalAlterConfigsRequest {
        resources: vec![AlterConfigsResource {
            resource_type: kind,
            resource_name: name.into(),
            configs: vec![AlterableConfig {
                name: key.into(),
                value: Some(value.into()),
                ..AlterableConfig::default()
            }],
            ..AlterConfigsResource::default()
        }],
        ..IncrementalAlterConfigsRequest::default()
    };
    let frame = encode_request(VERSION, &RequestHeader::default(), &request).unwrap();
    frame.to_vec().unwrap()
}

/// Sets a key of a resource.
fn set(address: &str, resource: (i8, &str), key: &str, value: &str) -> ErrorCode {
    let mut stream = TcpStream::connect(address).unwrap();
    stream.write_all(&request(resource, key, value)).unwrap();
    let mut length = [0; 4];
    stream.read_exact(&mut length).unwrap();
    let mut answer = vec![0; usize::try_from(u32::from_be_bytes(length)).unwrap()];
    stream.read_exact(&mut answer).unwrap();
    let mut reader = Reader::new(answer.get(5..).unwrap());
    let response = IncrementalAlterConfigsResponse::decode(&mut reader, VERSION).unwrap();
    response.responses.first().unwrap().error_code
}

#[test]
fn threads_and_memory_of_the_log_cleaner_change_while_it_runs() {
    let directory = TempDir::new().unwrap();
    let server = server::Server::start_with(directory, &["log.cleaner.backoff.ms=10"]);
    let set = |key, value| set(server.address(), BROKERS, key, value);
    assert_eq!(set("log.cleaner.threads", "2"), ErrorCode::NONE);
    server.wait_for("with 2 threads and 64.0 MB for the keys of each");
    let key = "log.cleaner.dedupe.buffer.size";
    assert_eq!(set(key, "8388608"), ErrorCode::NONE);
    server.wait_for("with 2 threads and 4.0 MB for the keys of each");
    // Not more than twice as many at a time.
    assert_eq!(set("log.cleaner.threads", "5"), ErrorCode::INVALID_REQUEST);
    server.stop();
}

#[test]
fn a_limit_of_connections_holds_as_soon_as_it_is_set() {
    let server = server::Server::start_new();
    let _only = TcpStream::connect(server.address()).unwrap();
    let key = "max.connections.per.ip";
    assert_eq!(set(server.address(), BROKERS, key, "1"), ErrorCode::NONE);
    let mut second = TcpStream::connect(server.address()).unwrap();
    // The server may have closed it before that.
    second
        .write_all(&request(BROKERS, key, "2"))
        .unwrap_or_default();
    let answered = second.read(&mut [0; 4]).unwrap_or_default();
    assert_eq!(answered, 0);
    let reason = "address already has the configured maximum of 1 connections";
    server.wait_for(&format!(
        "INFO Rejected connection from 127.0.0.1, {reason}"
    ));
    server.stop();
}

#[test]
fn levels_of_loggers_are_in_force_at_once() {
    let server = server::Server::start_new();
    let set = |logger, level| set(server.address(), LOGGERS, logger, level);
    assert_eq!(set("root", "WARN"), ErrorCode::NONE);
    assert_eq!(set("ottla_net", "DEBUG"), ErrorCode::NONE);
    server.wait_for("DEBUG The connection from 127.0.0.1:");
    assert_eq!(set("root", "LOUD"), ErrorCode::INVALID_CONFIG);
    server.stop();
}

#[test]
fn a_setting_without_effect_is_logged() {
    let server = server::Server::start_new();
    for (key, value) in [("config.providers", "file"), ("num.io.threads", "9")] {
        assert_eq!(set(server.address(), BROKERS, key, value), ErrorCode::NONE);
    }
    for key in ["config.providers", "num.io.threads"] {
        let line = server.wait_for(" of all brokers has no effect");
        assert!(line.contains(key), "{line}");
    }
}

#[test]
fn a_stored_setting_that_has_become_invalid_is_skipped_and_can_be_repaired() {
    let server = server::Server::start_new();
    assert_eq!(
        set(server.address(), BROKERS, "log.cleaner.threads", "2"),
        ErrorCode::NONE
    );
    // Too little for two threads.
    let server =
        server::Server::start_with(server.stop(), &["log.cleaner.dedupe.buffer.size=2000000"]);
    let set = |key, value| set(server.address(), BROKERS, key, value);
    assert_eq!(set("log.retention.ms", "-1"), ErrorCode::NONE);
    assert_eq!(set("log.cleaner.threads", "1"), ErrorCode::NONE);
    server.wait_for("No invalid settings remain for all brokers");
}

#[test]
fn the_sample_client_files_work_without_warnings() {
    let server = server::Server::start_with(
        TempDir::new().unwrap(),
        &[
            "group.initial.rebalance.delay.ms=0",
            "offsets.topic.num.partitions=1",
        ],
    );
    let samples = concat!(env!("CARGO_MANIFEST_DIR"), "/../../config");
    let run = |arguments: &str| {
        let output = std::process::Command::new(env!("CARGO_BIN_EXE_ottla"))
            .args(arguments.split(' '))
            .args(["--bootstrap-server", server.address(), "--topic", "t"])
            .current_dir(samples)
            .stdin(std::fs::File::open(format!("{samples}/server.properties")).unwrap())
            .output()
            .unwrap();
        assert!(
            output.status.success() && !String::from_utf8_lossy(&output.stderr).contains("WARN"),
            "{output:?}"
        );
        output.stdout
    };
    run("topics --create");
    run("console-producer --command-config producer.properties");
    let read = run(
        "console-consumer --command-config consumer.properties --max-messages 1 --timeout-ms 60000",
    );
    assert!(read.starts_with(b"# A single node"));
}

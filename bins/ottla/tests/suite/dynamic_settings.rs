//! Settings that are changed while the server runs.

use std::{
    io::{Read as _, Write as _},
    net::TcpStream,
};

use ottla_protocol::{
    encode_request,
    messages::{
        AlterConfigsRequest, AlterConfigsResponse, IncrementalAlterConfigsRequest,
        IncrementalAlterConfigsResponse, RequestHeader, alter_configs_request,
        incremental_alter_configs_request::{AlterConfigsResource, AlterableConfig},
    },
};
use ottla_types::ErrorCode;
use ottla_wire::Reader;
use tempfile::TempDir;

use crate::server::{self, binary, separate};

/// Kind and name of the resource of all brokers.
const BROKERS: (i8, &str) = (4, "");
/// Kind and name of the resource of the server alone.
const BROKER: (i8, &str) = (4, "1");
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

/// Sends a request of a flexible version, and returns the body of the response.
fn ask(address: &str, frame: &[u8]) -> Vec<u8> {
    let mut stream = TcpStream::connect(address).unwrap();
    stream.write_all(frame).unwrap();
    let mut length = [0; 4];
    stream.read_exact(&mut length).unwrap();
    let mut answer = vec![0; usize::try_from(u32::from_be_bytes(length)).unwrap()];
    stream.read_exact(&mut answer).unwrap();
    answer.split_off(5)
}

/// Validates one key as the whole configuration of a resource, through AlterConfigs.
fn validate(address: &str, (kind, name): (i8, &str), key: &str, value: &str) -> ErrorCode {
    let request = AlterConfigsRequest {
        resources: vec![alter_configs_request::AlterConfigsResource {
            resource_type: kind,
            resource_name: name.into(),
            configs: vec![alter_configs_request::AlterableConfig {
                name: key.into(),
                value: Some(value.into()),
                ..Default::default()
            }],
            ..Default::default()
        }],
        validate_only: true,
        ..AlterConfigsRequest::default()
    };
    let frame = encode_request(2, &RequestHeader::default(), &request).unwrap();
    let answer = ask(address, &frame.to_vec().unwrap());
    let response = AlterConfigsResponse::decode(&mut Reader::new(&answer), 2).unwrap();
    response.responses.first().unwrap().error_code
}

/// Sets a key of a resource.
fn set(address: &str, resource: (i8, &str), key: &str, value: &str) -> ErrorCode {
    let answer = ask(address, &request(resource, key, value));
    let mut reader = Reader::new(&answer);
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
fn a_setting_that_is_probably_a_mistake_is_not_stored() {
    let server = server::Server::start_new();
    for (name, key, value) in [
        ("", "retention.ms", "-1"),
        ("", "min.insync.replica", "2"),
        ("", "max.connections", "0"),
        ("", "log.retention.ms", "-1\u{a0}"),
        ("1", "listener.name.plaintext.ssl.client.auth", "required"),
    ] {
        let error = set(server.address(), (BROKERS.0, name), key, value);
        assert_eq!(error, ErrorCode::INVALID_REQUEST, "{key}");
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
fn only_a_server_without_a_configuration_starts_new_groups_at_once() {
    const KEY: &str = "group.initial.rebalance.delay.ms";
    let delay = |configure: fn(&mut std::process::Command)| {
        let directory = TempDir::new().unwrap();
        let mut command = server::command(directory.path(), "127.0.0.1:0");
        configure(&mut command);
        let server = server::Server::spawn(command, directory);
        let output = binary()
            .args(["configs", "--describe", "--all", "--broker", "1"])
            .args(["--bootstrap-server", server.address()])
            .output()
            .unwrap();
        let text = String::from_utf8(output.stdout).unwrap();
        let (_, rest) = text.split_once(&format!(" {KEY}=")).unwrap();
        rest.split(' ').next().unwrap().to_owned()
    };
    assert_eq!(delay(|_| {}), "0");
    assert_eq!(delay(|it| _ = it.env("KAFKA_HEAP_OPTS", "-Xmx1G")), "0");
    assert_eq!(delay(|it| _ = it.env("KAFKA_NUM_PARTITIONS", "2")), "3000");
    assert_eq!(delay(|it| _ = it.arg(format!("--override={KEY}=7"))), "7");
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
        let output = binary()
            .args(arguments.split(' '))
            .args(["--bootstrap-server", server.address(), "--topic", "t"])
            .current_dir(samples)
            .stdin(std::fs::File::open(format!("{samples}/server.properties")).unwrap())
            .output()
            .unwrap();
        assert!(
            output.status.success()
                && !String::from_utf8_lossy(&output.stderr).contains("warning: "),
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

#[test]
fn a_change_is_compared_with_the_settings_of_the_broker() {
    let server = server::Server::start_with(TempDir::new().unwrap(), &["num.replica.fetchers=4"]);
    let (address, own) = (server.address(), server.directory().to_str().unwrap());
    let (ok, invalid) = (ErrorCode::NONE, ErrorCode::INVALID_REQUEST);
    for (resource, key, value, expected) in [
        (BROKER, "num.replica.fetchers", "1", invalid),
        (BROKERS, "num.replica.fetchers", "1", invalid),
        (BROKERS, "num.replica.fetchers", "6", ok),
        (BROKER, "num.replica.fetchers", "7", ok),
        (BROKER, "cordoned.log.dirs", "/nowhere", invalid),
        (BROKER, "cordoned.log.dirs", own, ok),
    ] {
        // AlterConfigs cannot remove the cluster's `min.insync.replicas`.
        let is_removal = resource == BROKERS && expected == ok;
        let validated = if is_removal {
            ErrorCode::INVALID_CONFIG
        } else {
            expected
        };
        assert_eq!(
            validate(address, resource, key, value),
            validated,
            "{key}={value}"
        );
        assert_eq!(
            set(address, resource, key, value),
            expected,
            "{key}={value}"
        );
    }
}

/// The controller's settings bound those of groups, and a request to it needs no running broker, as in Apache Kafka.
#[test]
fn a_controller_checks_what_it_can_know() {
    separate::run(|| {
        let (server, controller) = (server::Server::start_new(), separate::controller().unwrap());
        let timeout = |ms| {
            set(
                server.address(),
                (32, "g"),
                "consumer.session.timeout.ms",
                ms,
            )
        };
        assert_eq!(timeout("90000"), ErrorCode::NONE);
        assert_eq!(timeout("90001"), ErrorCode::INVALID_CONFIG);
        let own = server.directory().to_str().unwrap().to_owned();
        server.stop();
        for (resource, key, value, expected) in [
            (BROKER, "num.io.threads", "16", ErrorCode::NONE),
            (BROKERS, "num.network.threads", "16", ErrorCode::NONE),
            (
                (4, "100"),
                "num.io.threads",
                "16",
                ErrorCode::INVALID_REQUEST,
            ),
            (
                BROKERS,
                "num.replica.fetchers",
                "65",
                ErrorCode::INVALID_REQUEST,
            ),
            (BROKERS, "log.retention.bytes", "5", ErrorCode::NONE),
            (
                BROKER,
                "log.local.retention.bytes",
                "6",
                ErrorCode::INVALID_REQUEST,
            ),
            (BROKER, "log.retention.ms", "0", ErrorCode::INVALID_REQUEST),
            (BROKER, "cordoned.log.dirs", &own, ErrorCode::INVALID_CONFIG),
        ] {
            assert_eq!(set(&controller, resource, key, value), expected, "{key}");
        }
    });
}

crate::server::separate::also_with_separate_controller!(
    threads_and_memory_of_the_log_cleaner_change_while_it_runs,
    levels_of_loggers_are_in_force_at_once,
    a_setting_without_effect_is_logged,
    a_stored_setting_that_has_become_invalid_is_skipped_and_can_be_repaired,
    the_sample_client_files_work_without_warnings,
    a_change_is_compared_with_the_settings_of_the_broker,
);

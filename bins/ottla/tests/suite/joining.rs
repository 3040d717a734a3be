//! Brokers that join a cluster, fail to, or leave it: their logs and that of the controller.

use std::{
    fs,
    io::{self, Read as _, Write as _},
    net::{TcpListener, TcpStream},
    process::{Child, Command, Stdio},
    sync::mpsc::channel,
    thread,
};

use ottla_protocol::{
    ApiKey, Request, encode_request,
    messages::{
        BrokerHeartbeatRequest, BrokerRegistrationRequest, BrokerRegistrationResponse,
        MetadataRequest, RequestHeader, broker_registration_request::Feature,
        metadata_request::MetadataRequestTopic,
    },
    parse_response,
};
use ottla_test_wait::{self as wait, Lines};
use ottla_types::{ErrorCode, Uuid};
use tempfile::TempDir;

use crate::server::{self, Server};

/// A node with both roles and id 1.
struct Cluster {
    server: Server,
    controller: String,
    id: String,
}

impl Cluster {
    fn start() -> Self {
        let server = Server::start_with(
            TempDir::new().unwrap(),
            &[
                // Otherwise the metadata log would give brokers the configured port, 0.
                "controller.quorum.voters=1@localhost:0",
                "broker.session.timeout.ms=60000",
                "ottla.broker.disconnect.grace.ms=0",
            ],
        );
        let controller = address_in(&server.wait_for("Listening on CONTROLLER://"));
        let properties = fs::read_to_string(server.directory().join("meta.properties")).unwrap();
        let id = properties
            .lines()
            .find_map(|line| line.strip_prefix("cluster.id="))
            .unwrap()
            .to_owned();
        Self {
            server,
            controller,
            id,
        }
    }

    /// Starts a broker with id 2.
    fn add_broker(&self, settings: &[&str]) -> Broker {
        let directory = TempDir::new().unwrap();
        Broker::spawn(&mut self.broker_command(&directory, settings), directory)
    }

    /// Checks that `ottla check` finds an obstacle with `text` for a new broker with id 2.
    fn assert_obstacle(&self, settings: &[&str], text: &str) {
        let directory = TempDir::new().unwrap();
        let more = [
            "--bootstrap-server",
            self.server.address(),
            "--timeout-ms",
            "5000",
        ];
        let (code, findings) = server::check(&self.broker_command(&directory, settings), &more);
        let is_it =
            |(kind, message): &(String, String)| kind == "obstacle" && message.contains(text);
        assert!(code == 3 && findings.iter().any(is_it), "{findings:#?}");
    }

    fn broker_command(&self, directory: &TempDir, settings: &[&str]) -> Command {
        let mut command = server::command(directory.path(), "127.0.0.1:0");
        let own = [
            "process.roles=broker",
            "node.id=2",
            "controller.listener.names=CONTROLLER",
            "listeners=PLAINTEXT://127.0.0.1:0",
            "advertised.listeners=PLAINTEXT://127.0.0.1:0",
            &format!("controller.quorum.bootstrap.servers={}", self.controller),
        ];
        for setting in own.iter().chain(settings) {
            command.args(["--override", setting]);
        }
        command.env("CLUSTER_ID", &self.id);
        command
    }
}

/// The address in a "Listening on" line.
fn address_in(line: &str) -> String {
    let (_, rest) = line.split_once("://").unwrap();
    rest.split(' ').next().unwrap().to_owned()
}

struct Broker {
    process: Child,
    log: Lines,
    _directory: TempDir,
}

impl Broker {
    fn spawn(command: &mut Command, directory: TempDir) -> Self {
        let mut process = command.stderr(Stdio::piped()).spawn().unwrap();
        let log = Lines::of(process.stderr.take().unwrap());
        Self {
            process,
            log,
            _directory: directory,
        }
    }

    fn wait_for(&mut self, text: &str) -> String {
        self.log.find(text)
    }

    fn terminate(&self) {
        let id = self.process.id().to_string();
        assert!(Command::new("kill").arg(id).status().unwrap().success());
    }
}

impl Drop for Broker {
    fn drop(&mut self) {
        let _ended_already = self.process.kill();
        let _ended_already = self.process.wait();
    }
}

#[test]
fn a_broker_of_another_cluster_exits_with_the_cause() {
    let mut cluster = Cluster::start();
    cluster.id = "4L6g3nShT-eMCtK--X86sw".to_owned();
    cluster.assert_obstacle(&[], "INCONSISTENT_CLUSTER_ID");
    let mut broker = cluster.add_broker(&["initial.broker.registration.timeout.ms=3000"]);
    let line = broker.wait_for("unable to register");
    assert!(line.contains("INCONSISTENT_CLUSTER_ID"), "{line}");
    assert_eq!(wait::for_exit(&mut broker.process).code(), Some(1));
}

#[test]
fn a_refused_broker_is_logged_on_both_sides_and_can_be_stopped() {
    let cluster = Cluster::start();
    let mut first = cluster.add_broker(&[]);
    first.wait_for("Kafka Server started");
    cluster.assert_obstacle(&[], "DUPLICATE_BROKER_REGISTRATION");
    let mut second = cluster.add_broker(&[]);
    second.wait_for("refuses to register broker 2: DUPLICATE_BROKER_REGISTRATION");
    cluster
        .server
        .wait_for("WARN Refused the registration of broker 2");
    second.terminate();
    second.wait_for("stopped before");
}

#[test]
fn a_broker_that_stops_without_a_controlled_shutdown_is_fenced() {
    let cluster = Cluster::start();
    let mut broker = cluster.add_broker(&["controlled.shutdown.enable=false"]);
    broker.wait_for("Kafka Server started");
    let mut create = Command::new(env!("CARGO_BIN_EXE_ottla"));
    create.args(["topics", "--bootstrap-server", cluster.server.address()]);
    create.args(["--create", "--topic", "t", "--replica-assignment", "2"]);
    assert!(create.output().unwrap().status.success());
    cluster.server.wait_for("Created topic t");
    broker.terminate();
    let line = cluster.server.wait_for("broker 2");
    assert!(line.contains("WARN Fencing broker 2"), "{line}");
    cluster
        .server
        .wait_for("WARN 1 partition(s) are offline (t-0 last led by broker 2)");
}

#[test]
fn a_lost_quorum_is_logged() {
    let cluster = Cluster::start();
    let mut broker = cluster.add_broker(&["controller.quorum.election.timeout.ms=100"]);
    broker.wait_for("Kafka Server started");
    cluster.server.kill();
    let line = broker.wait_for("WARN No leader of the metadata quorum");
    assert!(line.contains(&cluster.controller), "{line}");
}

#[test]
fn a_start_ends_at_its_time_limit() {
    let mut cluster = Cluster::start();
    cluster.id = "4L6g3nShT-eMCtK--X86sw".to_owned();
    let mut broker = cluster.add_broker(&["server.max.startup.time.ms=1"]);
    broker.wait_for("longer than server.max.startup.time.ms");
}

fn call(stream: &mut TcpStream, version: i16, request: &impl Request) -> Vec<u8> {
    let frame = encode_request(version, &RequestHeader::default(), request).unwrap();
    stream.write_all(&frame.to_vec().unwrap()).unwrap();
    let mut length = [0; 4];
    stream.read_exact(&mut length).unwrap();
    let mut frame = vec![0; u32::from_be_bytes(length).try_into().unwrap()];
    stream.read_exact(&mut frame).unwrap();
    frame
}

#[test]
fn a_broker_of_apache_kafka_keeps_its_session_without_a_connection() {
    let cluster = Cluster::start();
    let mut stream = TcpStream::connect(&cluster.controller).unwrap();
    let features = [
        "metadata",
        "kraft",
        "transaction",
        "group",
        "share",
        "streams",
        "eligible.leader.replicas",
    ];
    let feature = |name| Feature {
        name: format!("{name}.version").into(),
        max_supported_version: i16::MAX,
        ..Feature::default()
    };
    let registration = BrokerRegistrationRequest {
        broker_id: 3,
        cluster_id: cluster.id.as_str().into(),
        incarnation_id: Uuid([3; 16]),
        features: features.map(feature).into(),
        log_dirs: vec![Uuid([4; 16])],
        ..BrokerRegistrationRequest::default()
    };
    let frame = call(&mut stream, 4, &registration);
    let (_, mut body) = parse_response(ApiKey::BROKER_REGISTRATION, 4, &frame).unwrap();
    let response = BrokerRegistrationResponse::decode(&mut body, 4).unwrap();
    assert_eq!(response.error_code, ErrorCode::NONE);
    let heartbeat = BrokerHeartbeatRequest {
        broker_id: 3,
        broker_epoch: response.broker_epoch,
        current_metadata_offset: i64::MAX,
        ..BrokerHeartbeatRequest::default()
    };
    call(&mut stream, 1, &heartbeat);
    cluster.server.wait_for("Unfenced broker 3");
    drop(stream);

    // Ottla's broker is killed later, and fenced first.
    cluster.add_broker(&[]).wait_for("Kafka Server started");
    let line = cluster.server.wait_for("Fencing broker");
    assert!(line.contains("Fencing broker 2"), "{line}");
}

#[test]
fn a_start_that_cannot_join_keeps_the_clean_shutdown_marker() {
    let cluster = Cluster::start();
    let directory = TempDir::new().unwrap();
    let log_dirs = format!("log.dirs={}", directory.path().display());
    let marker = || fs::read_to_string(directory.path().join(".kafka_cleanshutdown")).unwrap();
    let mut broker = cluster.add_broker(&[&log_dirs]);
    broker.wait_for("Kafka Server started");
    broker.terminate();
    assert!(wait::for_exit(&mut broker.process).success());
    let before = marker();
    assert!(!before.contains("-1"), "{before}");

    let silent = TcpListener::bind("127.0.0.1:0").unwrap();
    let servers = format!(
        "controller.quorum.bootstrap.servers={}",
        silent.local_addr().unwrap()
    );
    let timeout = "initial.broker.registration.timeout.ms=100";
    cluster.assert_obstacle(&[&log_dirs, &servers], "cannot connect or log in");
    let mut broker = cluster.add_broker(&[&log_dirs, &servers, timeout]);
    broker.wait_for("unable to register");
    assert_eq!(wait::for_exit(&mut broker.process).code(), Some(1));
    assert_eq!(marker(), before);
}

#[test]
fn an_unreachable_peer_is_logged_until_it_answers() {
    let cluster = Cluster::start();
    let proxy = TcpListener::bind("127.0.0.1:0").unwrap();
    let address = proxy.local_addr().unwrap();
    let (forward_to, destination) = channel::<String>();
    // Closes all connections until it has a destination.
    thread::spawn(move || {
        let mut to = None;
        for client in proxy.incoming().map(Result::unwrap) {
            to = to.or_else(|| destination.try_recv().ok());
            let Some(Ok(server)) = to.as_ref().map(TcpStream::connect) else {
                continue;
            };
            let back = (server.try_clone().unwrap(), client.try_clone().unwrap());
            for (mut from, mut to) in [(client, server), back] {
                thread::spawn(move || io::copy(&mut from, &mut to));
            }
        }
    });
    let mut broker =
        cluster.add_broker(&[&format!("controller.quorum.bootstrap.servers={address}")]);
    broker.wait_for(&format!("{address} has been unreachable for"));
    forward_to.send(cluster.controller.clone()).unwrap();
    broker.wait_for(&format!("{address} is reachable again"));
}

#[test]
fn an_automatically_created_topic_has_the_defaults_of_the_broker() {
    let cluster = Cluster::start();
    let mut broker = cluster.add_broker(&["num.partitions=3", "default.replication.factor=2"]);
    let address = address_in(&broker.wait_for("Listening on PLAINTEXT://"));
    let request = MetadataRequest {
        topics: Some(vec![MetadataRequestTopic {
            name: Some("t".into()),
            ..MetadataRequestTopic::default()
        }]),
        allow_auto_topic_creation: true,
        ..MetadataRequest::default()
    };
    call(&mut TcpStream::connect(&address).unwrap(), 12, &request);
    cluster.server.wait_for("Created topic t");
    let mut describe = Command::new(env!("CARGO_BIN_EXE_ottla"));
    describe.args([
        "topics",
        "--describe",
        "--bootstrap-server",
        cluster.server.address(),
    ]);
    let text = String::from_utf8(describe.output().unwrap().stdout).unwrap();
    assert!(
        text.contains("PartitionCount: 3\tReplicationFactor: 2"),
        "{text}"
    );
}

#[test]
fn nodes_with_only_compose_variables_form_one_cluster() {
    let start = |variables: &[(&str, &str)]| {
        let directory = TempDir::new().unwrap();
        let mut command = Command::new(env!("CARGO_BIN_EXE_ottla"));
        command
            .arg("server-start")
            .env_clear()
            .env("KAFKA_LOG_DIRS", directory.path())
            .env("KAFKA_CONTROLLER_LISTENER_NAMES", "CONTROLLER")
            .env("KAFKA_OTTLA_ADMIN_LISTENER", "")
            .envs(variables.iter().copied());
        Broker::spawn(&mut command, directory)
    };
    let mut controller = start(&[
        ("KAFKA_NODE_ID", "1"),
        ("KAFKA_PROCESS_ROLES", "controller"),
        ("KAFKA_LISTENERS", "CONTROLLER://127.0.0.1:0"),
        ("KAFKA_CONTROLLER_QUORUM_VOTERS", "1@localhost:0"),
    ]);
    let address = address_in(&controller.wait_for("Listening on CONTROLLER://"));
    let mut broker = start(&[
        ("KAFKA_NODE_ID", "2"),
        ("KAFKA_PROCESS_ROLES", "broker"),
        ("KAFKA_LISTENERS", "PLAINTEXT://127.0.0.1:0"),
        ("KAFKA_CONTROLLER_QUORUM_VOTERS", &format!("1@{address}")),
    ]);
    broker.wait_for("Kafka Server started");
    controller.wait_for("Unfenced broker 2");
}

/// Asks the broker at `address` to create a topic, and returns the error code.
fn create_topic(address: &str, name: &str, timeout_ms: i32) -> ErrorCode {
    use ottla_protocol::messages::{
        CreateTopicsRequest, CreateTopicsResponse, create_topics_request::CreatableTopic,
    };
    let request = CreateTopicsRequest {
        topics: vec![CreatableTopic {
            name: name.into(),
            num_partitions: 1,
            replication_factor: 1,
            ..Default::default()
        }],
        timeout_ms,
        ..Default::default()
    };
    let frame = encode_request(7, &RequestHeader::default(), &request).unwrap();
    let mut stream = TcpStream::connect(address).unwrap();
    stream.write_all(&frame.to_vec().unwrap()).unwrap();
    let mut length = [0; 4];
    stream.read_exact(&mut length).unwrap();
    let mut frame = vec![0; u32::from_be_bytes(length).try_into().unwrap()];
    stream.read_exact(&mut frame).unwrap();
    let (_, mut body) = parse_response(ApiKey::CREATE_TOPICS, 7, &frame).unwrap();
    CreateTopicsResponse::decode(&mut body, 7).unwrap().topics[0].error_code
}

#[test]
fn a_broker_forwards_nothing_to_a_controller_of_another_cluster() {
    let cluster = Cluster::start();
    let mut broker = cluster.add_broker(&[]);
    let address = address_in(&broker.wait_for("Listening on PLAINTEXT://"));
    assert_eq!(create_topic(&address, "before", 60_000), ErrorCode::NONE);

    let listeners = format!(
        "listeners=PLAINTEXT://127.0.0.1:0,CONTROLLER://{}",
        cluster.controller
    );
    let settings = [
        &listeners,
        "controller.quorum.voters=1@localhost:0",
        "controller.listener.names=CONTROLLER",
    ];
    let original = cluster.server.kill();
    // The first request waits in the broker, so it is sent as soon as the address accepts connections.
    assert_eq!(
        create_topic(&address, "early", 100),
        ErrorCode::REQUEST_TIMED_OUT
    );
    let other = Server::start_with(TempDir::new().unwrap(), &settings);
    broker.wait_for("INCONSISTENT_CLUSTER_ID");
    assert_eq!(
        create_topic(&address, "late", 2000),
        ErrorCode::REQUEST_TIMED_OUT
    );
    for name in ["early", "late"] {
        assert_eq!(create_topic(other.address(), name, 60_000), ErrorCode::NONE);
    }

    let mut health = Command::new(env!("CARGO_BIN_EXE_ottla"));
    health.args(["health", "--bootstrap-server", &address]);
    let report = String::from_utf8(health.output().unwrap().stdout).unwrap();
    assert!(report.contains("INCONSISTENT_CLUSTER_ID"), "{report}");

    other.kill();
    let _restarted = Server::start_with(original, &settings);
    assert_eq!(create_topic(&address, "after", 60_000), ErrorCode::NONE);
}

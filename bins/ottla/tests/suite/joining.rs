//! Brokers that join a cluster, fail to, or leave it: their logs and that of the controller.

use std::{
    fs,
    io::{self, Read as _, Write as _},
    net::{TcpListener, TcpStream},
    process::Command,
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
use ottla_types::{ErrorCode, Uuid};
use rustix::process::Signal;
use tempfile::TempDir;

use crate::server::{self, Server, binary};

const OTHER_CLUSTER_ID: &str = "4L6g3nShT-eMCtK--X86sw";

/// Starts a node with both roles and id 1.
fn start_node() -> Server {
    let settings = [
        // Otherwise the metadata log would give brokers the configured port, 0.
        "controller.quorum.voters=1@localhost:0",
        "broker.session.timeout.ms=60000",
        "ottla.broker.disconnect.grace.ms=0",
    ];
    Server::start_with(TempDir::new().unwrap(), &settings)
}

/// Checks that `ottla check` finds an obstacle with `text` for a broker that is to join `node`.
fn assert_obstacle(node: &Server, broker: &Command, text: &str) {
    let more = ["--bootstrap-server", node.address(), "--timeout-ms", "5000"];
    let (code, findings) = server::check(broker, &more);
    let is_it = |(kind, message): &(String, String)| kind == "obstacle" && message.contains(text);
    assert!(code == 3 && findings.iter().any(is_it), "{findings:#?}");
}

#[test]
fn a_broker_of_another_cluster_exits_with_the_cause() {
    let (directory, node) = (TempDir::new().unwrap(), start_node());
    let mut command = node.broker_command(directory.path(), &[]);
    command.env("CLUSTER_ID", OTHER_CLUSTER_ID);
    assert_obstacle(&node, &command, "INCONSISTENT_CLUSTER_ID");
    command.args(["--override", "initial.broker.registration.timeout.ms=3000"]);
    let mut broker = Server::launch(&mut command);
    let line = broker.wait_for("unable to register");
    assert!(line.contains("INCONSISTENT_CLUSTER_ID"), "{line}");
    assert_eq!(broker.wait_for_exit().0, Some(1));
}

#[test]
fn a_refused_broker_is_logged_on_both_sides_and_can_be_stopped() {
    let node = start_node();
    let first = node.add_broker(&[]);
    first.wait_for("Kafka Server started");
    let directory = TempDir::new().unwrap();
    let command = node.broker_command(directory.path(), &[]);
    assert_obstacle(&node, &command, "DUPLICATE_BROKER_REGISTRATION");
    let second = node.add_broker(&[]);
    second.wait_for("refuses to register broker 2: DUPLICATE_BROKER_REGISTRATION");
    node.wait_for("WARN Refused the registration of broker 2");
    second.signal(Signal::TERM);
    second.wait_for("stopped before");
}

#[test]
fn a_broker_that_stops_without_a_controlled_shutdown_is_fenced() {
    let node = start_node();
    let broker = node.add_broker(&["controlled.shutdown.enable=false"]);
    broker.wait_for("Kafka Server started");
    let mut create = binary();
    create.args(["topics", "--bootstrap-server", node.address()]);
    create.args(["--create", "--topic", "t", "--replica-assignment", "2"]);
    assert!(create.output().unwrap().status.success());
    node.wait_for("Created topic t");
    broker.signal(Signal::TERM);
    let line = node.wait_for("broker 2");
    assert!(line.contains("WARN Fencing broker 2"), "{line}");
    node.wait_for("WARN 1 partition(s) are offline (t-0 last led by broker 2)");
}

#[test]
fn a_node_that_has_lost_the_broker_role_leaves_its_partitions_alone() {
    let node = start_node();
    let tool = |node: &Server, line: &str| {
        let mut command = binary();
        command.args(line.split(' '));
        command.args(["--bootstrap-server", node.address(), "--topic", "t"]);
        let output = command.output().unwrap();
        assert!(output.status.success(), "{output:?}");
        String::from_utf8(output.stdout).unwrap()
    };
    tool(&node, "verifiable-producer --max-messages 3 --create-topic");
    let directory = node.kill();
    // Opening the log would rebuild its index.
    let index = directory.path().join("t-0/00000000000000000000.index");
    fs::write(&index, "bad").unwrap();

    let voters = "controller.quorum.voters=1@localhost:0";
    // Without a quorum, the node starts before it knows any topic.
    let with_absent_voter = format!("{voters},2@{}", server::free_address());
    let vote = directory.path().join("__cluster_metadata-0/quorum-state");
    for voters in [voters, &with_absent_voter] {
        let mut command = server::command(directory.path(), "127.0.0.1:0");
        let mut controller = Server::launch(command.args(server::overrides([
            voters,
            "process.roles=controller",
            "listeners=CONTROLLER://127.0.0.1:0",
            "advertised.listeners=CONTROLLER://127.0.0.1:0",
        ])));
        controller.wait_for("Kafka Server started");
        controller.terminate();
        assert_eq!(fs::read(&index).unwrap(), b"bad", "{voters}");
        if vote.exists() {
            fs::remove_file(&vote).unwrap();
        }
    }

    let node = Server::start_with(directory, &[voters]);
    assert_eq!(tool(&node, "get-offsets"), "t:0:3\n");
}

#[test]
fn a_lost_quorum_is_logged() {
    let node = start_node();
    let broker = node.add_broker(&["controller.quorum.election.timeout.ms=100"]);
    broker.wait_for("Kafka Server started");
    let controller = node.controller_address().to_owned();
    node.kill();
    let line = broker.wait_for("WARN No leader of the metadata quorum");
    assert!(line.contains(&controller), "{line}");
}

#[test]
fn a_start_ends_at_its_time_limit() {
    let (directory, node) = (TempDir::new().unwrap(), start_node());
    let mut command = node.broker_command(directory.path(), &["server.max.startup.time.ms=1"]);
    let broker = Server::launch(command.env("CLUSTER_ID", OTHER_CLUSTER_ID));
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
    let node = start_node();
    let mut stream = TcpStream::connect(node.controller_address()).unwrap();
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
        cluster_id: node.cluster_id().into(),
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
    node.wait_for("Unfenced broker 3");
    drop(stream);

    // Ottla's broker is killed later, and fenced first.
    node.add_broker(&[]).wait_for("Kafka Server started");
    let line = node.wait_for("Fencing broker");
    assert!(line.contains("Fencing broker 2"), "{line}");
}

#[test]
fn a_start_that_cannot_join_keeps_the_clean_shutdown_marker() {
    let node = start_node();
    let directory = TempDir::new().unwrap();
    let log_dirs = format!("log.dirs={}", directory.path().display());
    let marker = || fs::read_to_string(directory.path().join(".kafka_cleanshutdown")).unwrap();
    let mut broker = node.add_broker(&[&log_dirs]);
    broker.wait_for("Kafka Server started");
    broker.terminate();
    let before = marker();
    assert!(!before.contains("-1"), "{before}");

    let silent = TcpListener::bind("127.0.0.1:0").unwrap();
    let servers = format!(
        "controller.quorum.bootstrap.servers={}",
        silent.local_addr().unwrap()
    );
    let timeout = "initial.broker.registration.timeout.ms=100";
    let command = node.broker_command(directory.path(), &[&servers]);
    assert_obstacle(&node, &command, "cannot connect or log in");
    let mut broker = node.add_broker(&[&log_dirs, &servers, timeout]);
    broker.wait_for("unable to register");
    assert_eq!(broker.wait_for_exit().0, Some(1));
    assert_eq!(marker(), before);
}

#[test]
fn an_unreachable_peer_is_logged_until_it_answers() {
    let node = start_node();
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
    let broker = node.add_broker(&[&format!("controller.quorum.bootstrap.servers={address}")]);
    broker.wait_for(&format!("{address} has been unreachable for"));
    forward_to
        .send(node.controller_address().to_owned())
        .unwrap();
    broker.wait_for(&format!("{address} is reachable again"));
}

#[test]
fn an_automatically_created_topic_has_the_defaults_of_the_broker() {
    let node = start_node();
    let broker = node.add_broker(&["num.partitions=3", "default.replication.factor=2"]);
    let address = broker.address();
    let request = MetadataRequest {
        topics: Some(vec![MetadataRequestTopic {
            name: Some("t".into()),
            ..MetadataRequestTopic::default()
        }]),
        allow_auto_topic_creation: true,
        ..MetadataRequest::default()
    };
    call(&mut TcpStream::connect(address).unwrap(), 12, &request);
    node.wait_for("Created topic t");
    let mut describe = binary();
    describe.args(["topics", "--describe", "--bootstrap-server", node.address()]);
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
        let mut command = binary();
        command
            .arg("server-start")
            .env_clear()
            .env("KAFKA_LOG_DIRS", directory.path())
            .env("KAFKA_CONTROLLER_LISTENER_NAMES", "CONTROLLER")
            .env("KAFKA_OTTLA_ADMIN_LISTENER", "")
            .envs(variables.iter().copied());
        Server::launch(&mut command).owning(directory)
    };
    let controller = start(&[
        ("KAFKA_NODE_ID", "1"),
        ("KAFKA_PROCESS_ROLES", "controller"),
        ("KAFKA_LISTENERS", "CONTROLLER://127.0.0.1:0"),
        ("KAFKA_CONTROLLER_QUORUM_VOTERS", "1@localhost:0"),
    ]);
    let address = controller.controller_address();
    let broker = start(&[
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
    let node = start_node();
    let broker = node.add_broker(&[]);
    let address = broker.address();
    assert_eq!(create_topic(address, "before", 60_000), ErrorCode::NONE);

    let listeners = format!(
        "listeners=PLAINTEXT://127.0.0.1:0,CONTROLLER://{}",
        node.controller_address()
    );
    let settings = [
        &listeners,
        "controller.quorum.voters=1@localhost:0",
        "controller.listener.names=CONTROLLER",
    ];
    let original = node.kill();
    // The first request waits in the broker, so it is sent as soon as the address accepts connections.
    assert_eq!(
        create_topic(address, "early", 100),
        ErrorCode::REQUEST_TIMED_OUT
    );
    let other = Server::start_with(TempDir::new().unwrap(), &settings);
    broker.wait_for("INCONSISTENT_CLUSTER_ID");
    assert_eq!(
        create_topic(address, "late", 2000),
        ErrorCode::REQUEST_TIMED_OUT
    );
    for name in ["early", "late"] {
        assert_eq!(create_topic(other.address(), name, 60_000), ErrorCode::NONE);
    }

    let mut health = binary();
    health.args(["health", "--verbose", "--bootstrap-server", address]);
    let report = String::from_utf8(health.output().unwrap().stdout).unwrap();
    assert!(report.contains("INCONSISTENT_CLUSTER_ID"), "{report}");

    other.kill();
    let _restarted = Server::start_with(original, &settings);
    assert_eq!(create_topic(address, "after", 60_000), ErrorCode::NONE);
}

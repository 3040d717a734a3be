//! Three nodes with SASL on all listeners, and an authorizer.

use std::{
    fs,
    path::Path,
    process::{Command, Stdio},
    thread,
};

use ottla_protocol::{Writer, encode_request, messages as m};
use ottla_test_wait as wait;
use tempfile::TempDir;

use super::{PACKAGE, peer::Peer};
use crate::{
    audit::assert_no_debug_formatting,
    server::{Server, binary, tool::finish},
};

/// Controllers use PLAIN, and brokers SCRAM with the credentials that `storage format` has seeded.
const JAAS: &str = "
KafkaServer { ~.scram.ScramLoginModule required username=node password=pencil;
    ~.plain.PlainLoginModule required user_admin=crayon user_alice=chalk; };
controller.KafkaServer { ~.plain.PlainLoginModule required username=node password=pencil user_node=pencil
    user_alice=chalk; };
KafkaClient { ~.scram.ScramLoginModule required username=admin password=crayon; };
";

fn ottla(directory: &Path, line: &str) -> Command {
    let mut command = binary();
    command.args(line.split(' ')).current_dir(directory);
    command.env("KAFKA_OPTS", "-Djava.security.auth.login.config=jaas.conf");
    command
        .stdin(Stdio::piped())
        .stdout(Stdio::piped())
        .stderr(Stdio::piped());
    command
}

/// The output of a command that must succeed.
fn run(directory: &Path, line: &str, input: &str) -> String {
    finish(&mut ottla(directory, line), input).ok()
}

fn start(id: usize, controllers: &[String]) -> Server {
    let voters: Vec<_> = controllers
        .iter()
        .enumerate()
        .map(|(id, it)| format!("{id}@{it}"))
        .collect();
    let settings = format!(
        "process.roles=broker,controller
        node.id={id}
        log.dirs=data
        controller.quorum.voters={}
        controller.listener.names=CONTROLLER
        listeners=PLAINTEXT://127.0.0.1:0,CONTROLLER://{}
        listener.security.protocol.map=PLAINTEXT:SASL_PLAINTEXT,CONTROLLER:SASL_PLAINTEXT
        inter.broker.listener.name=PLAINTEXT
        sasl.enabled.mechanisms=SCRAM-SHA-256,PLAIN
        sasl.mechanism.inter.broker.protocol=SCRAM-SHA-256
        listener.name.controller.sasl.enabled.mechanisms=PLAIN
        sasl.mechanism.controller.protocol=PLAIN
        authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer
        super.users=User:node;User:admin
        min.insync.replicas=3
        offsets.topic.num.partitions=1",
        voters.join(","),
        controllers[id]
    );
    let directory = TempDir::new().unwrap();
    let path = directory.path();
    fs::write(path.join("server.properties"), settings).unwrap();
    fs::write(path.join("jaas.conf"), JAAS.replace('~', PACKAGE)).unwrap();
    let client = "security.protocol=SASL_PLAINTEXT\nsasl.mechanism=SCRAM-SHA-256";
    fs::write(path.join("client.properties"), client).unwrap();
    let format = "storage format -t MkU3OEVBNTcwNTJENDM2Qg -c server.properties --add-scram \
        SCRAM-SHA-256=[name=node,password=pencil] --add-scram SCRAM-SHA-256=[name=admin,password=crayon] \
        --add-scram SCRAM-SHA-256=[name=alice,password=chalk]";
    run(path, format, "");
    start_formatted(directory)
}

fn start_formatted(directory: TempDir) -> Server {
    Server::spawn(
        ottla(
            directory.path(),
            "server-start server.properties --override ottla.admin.listener=",
        ),
        directory,
    )
}

/// The nodes, and the addresses of their controller listeners.
fn start_three() -> ([Server; 3], [String; 3]) {
    let controllers = [(); 3].map(|()| crate::server::free_address().to_string());
    let nodes = thread::scope(|scope| {
        let controllers = &controllers;
        let starts = [0, 1, 2].map(|id| scope.spawn(move || start(id, controllers)));
        starts.map(|start| start.join().unwrap())
    });
    (nodes, controllers)
}

#[test]
fn three_nodes_log_in_to_each_other_and_replicate() {
    let (nodes, controllers) = &start_three();
    let tool = |node: &Server, line: &str, input: &str| {
        let line = format!(
            "{line} --topic t --bootstrap-server {} --command-config client.properties",
            node.address()
        );
        run(node.directory(), &line, input)
    };
    tool(&nodes[0], "topics --create --replication-factor 3", "");
    // With `min.insync.replicas=3`, the record is acknowledged only after both followers have fetched it.
    tool(&nodes[1], "console-producer --sync", "hello\n");
    let consumer = "console-consumer --partition 0 --offset earliest --max-messages 1";
    assert_eq!(tool(&nodes[2], consumer, ""), "hello\n");
    for address in controllers {
        let mut peer = Peer::after_handshake(address, "PLAIN", 1);
        assert_eq!(peer.token(b"\0node\0crayon").unwrap().0, 58);
    }
}

/// The output of a tool that `admin` runs against a node.
fn admin(node: &Server, line: &str) -> String {
    let line = format!(
        "{line} --bootstrap-server {} --command-config client.properties",
        node.address()
    );
    run(node.directory(), &line, "")
}

fn creation(name: String) -> m::CreateTopicsRequest<'static> {
    let topic = m::create_topics_request::CreatableTopic {
        name: name.into(),
        num_partitions: 1,
        replication_factor: 1,
        ..Default::default()
    };
    m::CreateTopicsRequest {
        topics: vec![topic],
        timeout_ms: 30_000,
        ..Default::default()
    }
}

/// An Envelope in which `user` creates the topic `forged`.
fn envelope(user: &str) -> m::EnvelopeRequest<'static> {
    let frame =
        encode_request(7, &m::RequestHeader::default(), &creation("forged".into())).unwrap();
    let data = m::DefaultPrincipalData {
        type_: "User".into(),
        name: user.into(),
        ..Default::default()
    };
    let mut principal = Writer::new();
    principal.i16(0);
    data.encode(&mut principal, 0).unwrap();
    m::EnvelopeRequest {
        request_data: frame.to_vec().unwrap().split_off(4).into(),
        request_principal: Some(principal.into_vec().into()),
        client_host_address: vec![127, 0, 0, 1].into(),
        ..Default::default()
    }
}

fn log_in_plain(address: &str, user: &str, password: &str) -> Peer {
    let mut peer = Peer::after_handshake(address, "PLAIN", 1);
    assert_eq!(
        peer.token(format!("\0{user}\0{password}").as_bytes())
            .unwrap()
            .0,
        0
    );
    peer
}

/// Waits until the node has an ACL for `topic`. A node that forwards learns of it a moment after its answer.
fn wait_for_acl(peer: &mut Peer, topic: String) {
    let filter = m::DescribeAclsRequest {
        resource_type_filter: 2,
        resource_name_filter: Some(topic.into()),
        pattern_type_filter: 3,
        principal_filter: None,
        host_filter: None,
        operation: 1,
        permission_type: 1,
        ..Default::default()
    };
    wait::until("the node has the ACL", || {
        !peer.call(3, &filter).unwrap()["resources"][0].is_null()
    });
}

#[test]
fn the_controller_sees_the_client_of_a_forwarded_request_and_refuses_its_envelope() {
    let (nodes, controllers) = start_three();
    for (id, node) in nodes.iter().enumerate() {
        admin(
            node,
            &format!(
                "configs --alter --broker-logger {id} --add-config kafka.authorizer.logger=DEBUG"
            ),
        );
    }
    // Whichever node is the active controller, two of the three forward.
    for (id, node) in nodes.iter().enumerate() {
        let mut peer = log_in_plain(node.address(), "admin", "crayon");
        let acl = m::create_acls_request::AclCreation {
            resource_type: 2,
            resource_name: format!("own-{id}").into(),
            resource_pattern_type: 3,
            principal: "User:alice".into(),
            host: "127.0.0.1".into(),
            operation: 5,
            permission_type: 3,
            ..Default::default()
        };
        let request = m::CreateAclsRequest {
            creations: vec![acl],
            ..Default::default()
        };
        assert_eq!(
            peer.call(3, &request).unwrap()["results"][0]["errorCode"],
            0
        );
        wait_for_acl(&mut peer, format!("own-{id}"));
        let mut peer = log_in_plain(node.address(), "alice", "chalk");
        for (name, code) in [(format!("own-{id}"), 0), ("other".to_owned(), 29)] {
            assert_eq!(
                peer.call(7, &creation(name)).unwrap()["topics"][0]["errorCode"],
                code
            );
        }
    }

    for (node, controller) in nodes.iter().zip(&controllers) {
        // A client listener does not serve the API, even to a super user.
        for (user, password) in [("alice", "chalk"), ("admin", "crayon")] {
            assert_eq!(
                log_in_plain(node.address(), user, password).call(0, &envelope("admin")),
                None
            );
        }
        let refusal = log_in_plain(controller, "alice", "chalk").call(0, &envelope("admin"));
        assert_eq!(refusal.unwrap()["errorCode"], 31);
        // A broker checks the rights before it forwards, so only its own Envelope shows that the controller does too.
        log_in_plain(controller, "node", "pencil")
            .call(0, &envelope("alice"))
            .unwrap();
    }
    assert_eq!(
        admin(&nodes[2], "topics --list --topic forged|other").trim(),
        ""
    );

    let logs = nodes.map(Server::into_log);
    let count = |parts: &[&str]| {
        let has = |log: &&String| {
            log.lines()
                .any(|line| parts.iter().all(|it| line.contains(it)))
        };
        logs.iter().filter(has).count()
    };
    let mut forwarded = 0;
    for id in 0..3 {
        let grant = [
            "User:alice is Allowed operation = CREATE from host = 127.0.0.1",
            &format!(":own-{id} "),
        ];
        let change = [
            "Principal = User:alice from",
            &format!("change = create topic own-{id} "),
        ];
        assert_eq!(count(&grant), count(&change));
        forwarded += usize::from(count(&grant) > 1);
    }
    assert!(forwarded >= 2, "{logs:#?}");
    assert_eq!(
        count(&[
            "User:alice is Denied operation = CLUSTER_ACTION",
            "request = Envelope"
        ]),
        3
    );
    assert_eq!(
        count(&["User:alice is Denied operation = CREATE", ":forged "]),
        3
    );
    assert_eq!(
        count(&["Principal = User:node", "request = CreateTopics", "own-"]),
        0
    );
    assert_eq!(count(&["change = create topic forged"]), 0);
    logs.iter().for_each(|log| assert_no_debug_formatting(log));
}

#[test]
fn an_unknown_name_has_one_salt_on_all_brokers_and_after_a_restart() {
    let (nodes, _) = start_three();
    let salt = |node: &Server, user: &str| {
        let mut peer = Peer::after_handshake(node.address(), "SCRAM-SHA-256", 1);
        let challenge = peer.token(format!("n,,n={user},r=x").as_bytes()).unwrap().1;
        challenge.split_once(",s=").unwrap().1.to_owned()
    };
    // The key is in the registration of broker 0. Each node has that once it lists a later topic.
    for (id, node) in nodes.iter().enumerate() {
        let created =
            log_in_plain(node.address(), "admin", "crayon").call(7, &creation(format!("t{id}")));
        assert_eq!(created.unwrap()["topics"][0]["errorCode"], 0);
        wait::until("the node lists the topic", || {
            admin(node, "topics --list").contains(&format!("t{id}"))
        });
    }
    let [a, b, c] = nodes.each_ref().map(|node| salt(node, "nobody"));
    assert!(a == b && b == c, "{a} {b} {c}");
    let real = salt(&nodes[0], "alice");
    assert!(real != a && real.len() == a.len(), "{real} {a}");
    let [first, _second, _third] = nodes;
    assert_eq!(salt(&start_formatted(first.stop()), "nobody"), a);
}

//! Three nodes with SASL on all listeners, and an authorizer.

use std::{
    fs,
    io::Write as _,
    path::Path,
    process::{Command, Stdio},
    thread,
};

use tempfile::TempDir;

use super::{PACKAGE, peer::Peer};
use crate::server::Server;

/// Controllers use PLAIN, and brokers SCRAM with the credentials that `storage format` has seeded.
const JAAS: &str = "
KafkaServer { ~.scram.ScramLoginModule required username=node password=pencil; };
controller.KafkaServer { ~.plain.PlainLoginModule required username=node password=pencil user_node=pencil; };
KafkaClient { ~.scram.ScramLoginModule required username=admin password=crayon; };
";

fn ottla(directory: &Path, line: &str) -> Command {
    let mut command = Command::new(env!("CARGO_BIN_EXE_ottla"));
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
    let mut process = ottla(directory, line).spawn().unwrap();
    process
        .stdin
        .take()
        .unwrap()
        .write_all(input.as_bytes())
        .unwrap();
    let output = process.wait_with_output().unwrap();
    assert!(output.status.success(), "{line}: {output:?}");
    String::from_utf8(output.stdout).unwrap()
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
        sasl.enabled.mechanisms=SCRAM-SHA-256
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
        SCRAM-SHA-256=[name=node,password=pencil] --add-scram SCRAM-SHA-256=[name=admin,password=crayon]";
    run(path, format, "");
    Server::spawn(
        ottla(
            path,
            "server-start server.properties --override ottla.admin.listener=",
        ),
        directory,
    )
}

#[test]
fn three_nodes_log_in_to_each_other_and_replicate() {
    let controllers = &[(); 3].map(|()| crate::server::free_address().to_string());
    let nodes = thread::scope(|scope| {
        let starts = [0, 1, 2].map(|id| scope.spawn(move || start(id, controllers)));
        starts.map(|start| start.join().unwrap())
    });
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

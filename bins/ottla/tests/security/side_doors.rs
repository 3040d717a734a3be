//! The ways into a secured node other than its Kafka listeners: added listeners, metrics and files.

use std::{fs, os::unix::fs::PermissionsExt as _, path::Path, time::Duration};

use ottla_tls::{Settings, https_agent};
use tempfile::TempDir;

use crate::{
    sasl::peer::Peer,
    server::{Server, free_address},
    shell::{shell, succeed, write},
};

/// A file from before KRaft whose only listener needs a login.
const FILE: &str = "broker.id=1
zookeeper.connect=unused
listeners=SASL_PLAINTEXT://127.0.0.1:0
security.inter.broker.protocol=SASL_PLAINTEXT
sasl.enabled.mechanisms=PLAIN
sasl.mechanism.inter.broker.protocol=PLAIN
listener.name.sasl_plaintext.plain.sasl.jaas.config=org.apache.kafka.common.security.plain.PlainLoginModule required \
  username=admin password=pencil user_admin=pencil;
authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer
super.users=User:admin
ottla.schema.registry.listener=
";
const CLIENT: &str = "security.protocol=SASL_PLAINTEXT
sasl.mechanism=PLAIN
sasl.jaas.config=org.apache.kafka.common.security.plain.PlainLoginModule required username=admin password=pencil;
";

/// Starts a node with [`FILE`] and the admin listener `admin` after the shell commands `before`, and writes to the topics `public` and `payroll`.
fn start(before: &str, admin: &str) -> Server {
    let directory = TempDir::new().unwrap();
    write(
        directory.path(),
        "server.properties",
        &format!(
            "{FILE}log.dirs={}/data\nottla.admin.listener={admin}",
            directory.path().display()
        ),
    );
    write(directory.path(), "client.properties", CLIENT);
    let command = shell(
        directory.path(),
        &format!("umask 022\n{before}\nexec ottla server-start server.properties"),
    );
    let server = Server::spawn_with_listener("SASL_PLAINTEXT", command, directory);
    let options = format!(
        "--bootstrap-server {} --command-config client.properties",
        server.address()
    );
    for topic in ["public", "payroll"] {
        succeed(
            server.directory(),
            &format!(
                "ottla topics create {topic} {options}\necho a | ottla produce {topic} {options}"
            ),
        );
    }
    server
}

#[test]
fn the_added_controller_listener_of_a_secured_file_admits_nobody() {
    let server = start("", "");
    assert!(!Peer::open(server.controller_address()).is_served());
    for login in [&b"\0nobody\0unused"[..], b"\0admin\0pencil"] {
        let mut peer = Peer::after_handshake(server.controller_address(), "PLAIN", 1);
        assert_eq!(peer.token(login).unwrap().0, 58);
    }
}

#[test]
fn metrics_name_only_what_the_exporters_file_selects() {
    let (admin, exporter) = (free_address(), free_address());
    let before = format!(
        "echo \"excludeObjectNames: ['*:topic=payroll,*']\" > jmx.yml\n\
         export KAFKA_OPTS=-javaagent:jmx_prometheus_javaagent.jar={exporter}:jmx.yml"
    );
    let _server = start(&before, &admin.to_string());
    let agent = https_agent(&Settings::default(), Duration::from_secs(120)).unwrap();
    let found = |url: String| {
        let request = agent.get(url).config().http_status_as_error(false).build();
        let text = request.call().unwrap().body_mut().read_to_string().unwrap();
        ["replicamanager_partitioncount", "\"public\"", "payroll"].map(|it| text.contains(it))
    };
    assert_eq!(
        found(format!("http://{exporter}/metrics?style=all")),
        [true, true, false]
    );
    assert_eq!(
        found(format!("http://{admin}/metrics?style=all")),
        [true, false, false]
    );
    assert_eq!(found(format!("http://{admin}/metrics/cluster")), [false; 3]);
}

#[test]
fn new_data_is_closed_to_other_users_and_an_existing_directory_keeps_its_mode() {
    fn mode(path: &Path) -> u32 {
        fs::metadata(path).unwrap().permissions().mode() & 0o777
    }
    for (before, expected) in [("", 0o750), ("mkdir data", 0o755)] {
        let server = start(before, "");
        let data = server.directory().join("data");
        let paths = [
            "",
            "payroll-0",
            "__cluster_metadata-0",
            "payroll-0/00000000000000000000.log",
            "meta.properties",
        ];
        assert_eq!(
            paths.map(|it| mode(&data.join(it))),
            [expected, 0o750, 0o750, 0o640, 0o640]
        );
    }
}

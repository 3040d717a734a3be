//! Runs the configurations and commands of `docs/guide/security.md`, on loopback.

use std::{path::Path, thread};

use tempfile::TempDir;

use crate::{
    page::{examples, matches},
    server::Server,
    shell::{free_ports, run, shell, succeed, write},
};

const PAGE: &str = include_str!("../../../../docs/guide/security.md");
/// The cluster id, and two settings that shorten the first use of a group.
const ENVIRONMENT: [(&str, &str); 3] = [
    ("CLUSTER_ID", "MkU3OEVBNTcwNTJENDM2Qg"),
    ("KAFKA_OFFSETS_TOPIC_NUM_PARTITIONS", "1"),
    ("KAFKA_GROUP_INITIAL_REBALANCE_DELAY_MS", "0"),
];

/// The first block of code in `language` under a heading of the page.
pub(crate) fn block(heading: &str, language: &str) -> &'static str {
    let after = section(heading).split_once(&format!("```{language}\n"));
    after.unwrap().1.split_once("```").unwrap().0
}

fn section(heading: &str) -> &'static str {
    let rest = PAGE.split_once(&format!("\n## {heading}\n")).unwrap().1;
    rest.split("\n## ").next().unwrap()
}

/// A user who follows the page, with loopback addresses in place of its hosts.
struct Reader {
    directory: TempDir,
    /// Three for each node.
    ports: [u16; 9],
}

impl Reader {
    /// Creates the certificates and the administrator's properties.
    fn new() -> Self {
        let directory = TempDir::new().unwrap();
        let script = block("Certificates", "sh").replace("$node.example.com", "localhost");
        succeed(directory.path(), &script);
        let admin = block("Users and their rights", "properties");
        write(directory.path(), "admin.properties", admin);
        Self {
            directory,
            ports: free_ports(),
        }
    }

    fn path(&self) -> &Path {
        self.directory.path()
    }

    fn localize(&self, text: &str) -> String {
        let mut text = text.to_owned();
        for (index, port) in self.ports.iter().enumerate() {
            let address = format!("node{}.example.com:{}", index / 3 + 1, 9092 + index % 3);
            text = text.replace(&address, &format!("localhost:{port}"));
        }
        assert!(!text.contains("example.com"), "{text}");
        text
    }

    /// Formats and starts node `id` with the commands under `heading`.
    fn start(&self, heading: &str, id: usize, settings: &str) -> Server {
        let directory = TempDir::new().unwrap();
        for file in ["ca.pem", &format!("node{id}.pem")] {
            std::fs::copy(self.path().join(file), directory.path().join(file)).unwrap();
        }
        write(
            directory.path(),
            "server.properties",
            &self.localize(settings),
        );
        let script = block(heading, "sh").replace("ottla server-start", "exec ottla server-start");
        let mut command = shell(directory.path(), &script);
        command
            .envs(ENVIRONMENT)
            .env("KAFKA_OTTLA_ADMIN_LISTENER", "");
        if heading == "One node" {
            // That section creates its own id.
            command.env_remove("CLUSTER_ID");
        }
        Server::spawn_with_listener("CLIENT", command, directory)
    }

    /// Runs the commands under `headings`, and compares their output with the page. A command gets
    /// several `attempts`, since a new user or ACL reaches the nodes of a cluster one by one.
    fn follow(&self, headings: &[&str], attempts: u32) {
        let mut exports = String::new();
        for heading in headings {
            let text = self.localize(section(heading));
            let examples = examples(&text);
            assert!(!examples.is_empty(), "{heading}");
            for (line, shown) in examples {
                if line.starts_with("export ") {
                    exports = format!("{exports}{line}\n");
                    continue;
                }
                for attempt in 1.. {
                    let output = run(self.path(), &format!("{exports}{line}")).1;
                    if matches(&shown, &output) {
                        break;
                    }
                    assert!(attempt < attempts, "$ {line}\n{output}");
                }
            }
        }
    }

    /// Checks that the other listeners of node 1 admit no client without a certificate.
    fn assert_only_nodes_use_internal_listeners(&self) {
        let anonymous =
            "security.protocol=SSL\nssl.truststore.type=PEM\nssl.truststore.location=ca.pem";
        write(self.path(), "anonymous.properties", anonymous);
        for port in &self.ports[1..3] {
            let line = format!(
                "ottla topics --bootstrap-server localhost:{port} --command-config anonymous.properties --list"
            );
            let (is_success, output) = run(self.path(), &line);
            assert!(
                !is_success && output.contains("SSL handshake failed"),
                "{output}"
            );
        }
    }
}

#[test]
fn the_node_of_the_manual_serves_only_allowed_clients() {
    if crate::shell::skip_without_openssl_3() {
        return;
    }
    let reader = Reader::new();
    let node = reader.start("One node", 1, block("One node", "properties"));
    let headings = [
        "Users and their rights",
        "Rotating certificates",
        "Delegation tokens",
        "Quotas",
        "Changing a password or deleting a user",
    ];
    reader.follow(&headings, 1);
    reader.assert_only_nodes_use_internal_listeners();
    let log = node.into_log();
    assert!(
        matches(&format!("...{}", block("ACLs", "text")), &log),
        "{log}"
    );
}

#[test]
fn the_three_nodes_of_the_manual_serve_only_allowed_clients() {
    if crate::shell::skip_without_openssl_3() {
        return;
    }
    let reader = &Reader::new();
    let (own, shared) = block("Three nodes", "properties")
        .split_once("\n\n")
        .unwrap();
    let _nodes = thread::scope(|scope| {
        let starts = [1, 2, 3].map(|id| {
            let own = own.replace("node1", &format!("node{id}"));
            let own = own.replace("node.id=1", &format!("node.id={id}"));
            scope.spawn(move || reader.start("Three nodes", id, &format!("{own}\n{shared}")))
        });
        starts.map(|start| start.join().unwrap())
    });
    reader.follow(&["Users and their rights"], 20);
    reader.assert_only_nodes_use_internal_listeners();
}

/// Python verifies with OpenSSL's strict rules.
#[test]
fn the_certificates_of_the_manual_pass_strict_verification() {
    if crate::shell::skip_without_openssl_3() {
        return;
    }
    let verify = "openssl verify -x509_strict -purpose sslserver -CAfile ca.pem node1.pem";
    assert_eq!(succeed(Reader::new().path(), verify), "node1.pem: OK\n");
}

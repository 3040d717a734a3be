//! `ottla cluster up --secure`, which also covers TLS between brokers and controllers.

use std::{fs, os::unix::fs::PermissionsExt, process::Command};

use ottla_client::{Admin, NewTopic, ProduceRecord, Producer, ProducerConfig};
use ottla_config::Properties;
use tempfile::TempDir;

use super::{block_on, plain, refusal};

/// A cluster that is stopped when the test ends, however it does.
struct Cluster(TempDir);

impl Cluster {
    fn run(&self, arguments: &[&str]) -> String {
        let mut command = Command::new(env!("CARGO_BIN_EXE_ottla"));
        output(
            command
                .arg("cluster")
                .args(arguments)
                .arg("--dir")
                .arg(self.0.path()),
        )
    }
}

impl Drop for Cluster {
    fn drop(&mut self) {
        self.run(&["down"]);
    }
}

fn output(command: &mut Command) -> String {
    let output = command.output().unwrap();
    assert!(output.status.success(), "{output:?}");
    String::from_utf8(output.stdout).unwrap()
}

#[test]
fn a_secure_cluster_replicates_and_keeps_its_secrets_private() {
    let cluster = Cluster(TempDir::with_prefix("it's secure").unwrap());
    let directory = cluster.0.path();
    let out = cluster.run(&["up", "--secure", "--port", "0"]);
    let mode = |file: &str| {
        fs::metadata(directory.join(file))
            .unwrap()
            .permissions()
            .mode()
            & 0o777
    };
    let files = [
        ".",
        "client.properties",
        "ca.pem",
        "node-1.pem",
        "node-3.properties",
    ];
    assert_eq!(files.map(mode), [0o700, 0o600, 0o600, 0o600, 0o600]);

    let example = out
        .lines()
        .find_map(|line| line.strip_prefix("  ottla "))
        .unwrap();
    let script = format!("\"$0\" {example}");
    let created = output(Command::new("sh").args(["-c", &script, env!("CARGO_BIN_EXE_ottla")]));
    assert_eq!(created, "Created topic hello.\n");

    let address = out.lines().next().unwrap().rsplit(' ').next().unwrap();
    assert!(refusal(plain(address)).contains("uses TLS"));
    let properties =
        Properties::decode(&fs::read(directory.join("client.properties")).unwrap()).unwrap();
    let connector = plain(address).with_properties(properties.iter()).unwrap();
    block_on(async {
        let topic = NewTopic::new("copied")
            .replication_factor(3)
            .config("min.insync.replicas", "3");
        let created = Admin::new(connector.clone()).create_topics(&[topic]).await;
        created.unwrap().remove(0).result.unwrap();
        let record = ProduceRecord {
            topic: "copied",
            value: Some(&[7; 500_000]),
            ..ProduceRecord::default()
        };
        let producer = Producer::new(connector, ProducerConfig::default());
        producer.send(&record).await.unwrap().wait().await.unwrap();
    });

    assert!(
        cluster
            .run(&["restart", "2"])
            .starts_with("Node 2 runs at localhost:")
    );
    let status = cluster.run(&["status"]);
    assert_eq!(status.matches(" runs").count(), 3, "{status}");

    let password = properties
        .get("sasl.jaas.config")
        .unwrap()
        .rsplit('"')
        .nth(1)
        .unwrap();
    let logs =
        (1..=3).map(|id| fs::read_to_string(directory.join(format!("node-{id}.log"))).unwrap());
    assert!(
        logs.chain([out, status])
            .all(|text| !text.contains(password))
    );
}

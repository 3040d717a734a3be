//! `ottla cluster up --secure`, which also covers TLS between brokers and controllers.

use std::{fs, os::unix::fs::PermissionsExt, process::Command};

use ottla_client::{Admin, NewTopic, ProduceRecord, Producer, ProducerConfig};
use ottla_config::Properties;
use tempfile::TempDir;

use super::{block_on, plain, refusal};
use crate::server::{BINARY, cluster::Cluster, tool::finish};

#[test]
fn a_secure_cluster_replicates_and_keeps_its_secrets_private() {
    let cluster = Cluster::up_in(TempDir::with_prefix("it's secure").unwrap(), "--secure");
    let (directory, out) = (cluster.directory(), cluster.up_output().to_owned());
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
    let created = finish(Command::new("sh").args(["-c", &script, BINARY]), "").ok();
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
            .control("restart 2")
            .starts_with("Node 2 runs at localhost:")
    );
    let status = cluster.control("status");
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

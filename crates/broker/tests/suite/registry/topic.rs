//! The takeover of an existing topic.

use ottla_broker::{Broker, EmbeddedCluster, Topic};
use ottla_client::{ClientConfig, Connection, ProduceRecord, Producer, ProducerConfig};
use ottla_protocol::messages::{
    JoinGroupRequest, JoinGroupResponse, join_group_request::JoinGroupRequestProtocol,
};
use serde_json::json;

use super::{Client, block_on, schema};

fn start(policy: &str) -> EmbeddedCluster {
    // A topic that the registry has claimed would refuse the other writer.
    let topic = Topic::new("_schemas", 1)
        .set("cleanup.policy", policy)
        .set("ottla.topic.owner", "none")
        .set("ottla.schema.registry.highest.id", 0);
    Broker::builder()
        .schema_registry()
        .topic_with(topic)
        .start()
        .unwrap()
}

/// Appends a version as another registry would.
fn write_version(cluster: &EmbeddedCluster, version: i32, id: i32, title: &str) {
    let key = json!({"keytype": "SCHEMA", "subject": "old", "version": version, "magic": 1});
    let value = json!({"subject": "old", "version": version, "id": id, "schemaType": "JSON", "schema": schema(title), "deleted": false});
    block_on(async {
        let config = ClientConfig::new(cluster.bootstrap_servers()).unwrap();
        let producer = Producer::new(config, ProducerConfig::default());
        let (key, value) = (key.to_string(), value.to_string());
        let record = ProduceRecord {
            topic: "_schemas",
            key: Some(key.as_bytes()),
            value: Some(value.as_bytes()),
            ..ProduceRecord::default()
        };
        producer.send(&record).await.unwrap().wait().await.unwrap();
    });
}

#[test]
fn ids_and_versions_continue_behind_those_of_another_writer() {
    let cluster = start("compact");
    let client = Client::of(&cluster, 1);
    write_version(&cluster, 3, 40, "first");
    assert_eq!(client.get("/schemas/ids/40").1["schema"], schema("first"));
    let answer = client.registered("old", "second");
    assert_eq!((&answer["id"], &answer["version"]), (&json!(41), &json!(4)));
    write_version(&cluster, 5, 50, "third");
    assert_eq!(client.registered("new", "fourth")["id"], 51);
    assert_eq!(client.registered("new", "first")["id"], 40);
}

#[test]
fn a_topic_that_deletes_records_is_not_written() {
    let cluster = start("delete");
    let (status, body) = Client::of(&cluster, 1).register("a", "x");
    assert!(
        status == 500 && body["message"].as_str().unwrap().contains("cleanup.policy"),
        "{body}"
    );
}

#[test]
fn nothing_is_written_while_another_registry_is_active() {
    let cluster = start("compact");
    write_version(&cluster, 1, 1, "first");
    block_on(async {
        let (address, config) = (
            cluster.address(1).unwrap(),
            ClientConfig::new(cluster.bootstrap_servers()).unwrap(),
        );
        let connection = Connection::open("127.0.0.1", address.port(), &config)
            .await
            .unwrap();
        let request = JoinGroupRequest {
            group_id: "schema-registry".into(),
            group_instance_id: Some("other".into()),
            session_timeout_ms: 600_000,
            rebalance_timeout_ms: 600_000,
            protocol_type: "sr".into(),
            protocols: vec![JoinGroupRequestProtocol {
                name: "v0".into(),
                ..Default::default()
            }],
            ..Default::default()
        };
        let reply = connection.call(&request).await.unwrap();
        assert!(
            reply
                .decode(JoinGroupResponse::decode)
                .unwrap()
                .generation_id
                > 0
        );
    });
    let client = Client::of(&cluster, 1);
    assert_eq!(client.register("old", "second").1["error_code"], 42205);
    assert_eq!(client.registered("old", "first")["id"], 1);
}

//! Starts, stops, restarts and drops.

use std::{net::TcpStream, path::Path, sync::Arc};

use ottla_broker::{Broker, EmbeddedCluster, Options, SecurityProtocol, Topic};
use ottla_client::{
    Admin,
    protocol::messages::{OffsetFetchRequest, OffsetFetchResponse},
    sasl::Mechanism,
};
use ottla_config::Sources;
use ottla_types::ErrorCode;

use super::client::{TOPIC, block_on, connector, consume, produce, round_trip};

fn start() -> EmbeddedCluster {
    Broker::builder().topic(TOPIC, 1).start().unwrap()
}

fn options(directory: &Path) -> Options {
    let sources = Sources {
        overrides: vec![("listeners".into(), "PLAINTEXT://127.0.0.1:0".into())],
        default_log_dir: directory.display().to_string(),
        ..Sources::default()
    };
    Options {
        config: sources.load().unwrap().config,
        cluster_id: None,
        loggers: Arc::default(),
    }
}

fn is_clean(directory: &Path) -> bool {
    directory.join(".kafka_cleanshutdown").exists()
}

async fn start_use_stop_and_drop() {
    let mut kafka = start();
    let (client, directory) = (
        connector(kafka.bootstrap_servers()),
        kafka.directory().to_owned(),
    );
    round_trip(&client, "first").await;
    kafka.restart_node(1).unwrap();
    round_trip(&client, "second").await;
    drop(kafka);
    assert!(!directory.exists());

    let home = tempfile::tempdir().unwrap();
    drop(Broker::start(options(home.path())).unwrap().stop().unwrap());
    let broker = Broker::start(options(home.path())).unwrap();
    assert!(Broker::start(options(home.path())).is_err(), "it is locked");
    assert!(!is_clean(home.path()));
    drop(broker);
    assert!(is_clean(home.path()));
}

#[tokio::test]
async fn a_runtime_with_one_thread_can_start_stop_and_drop() {
    start_use_stop_and_drop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_worker_of_a_runtime_can_start_stop_and_drop() {
    tokio::spawn(start_use_stop_and_drop()).await.unwrap();
}

#[test]
fn a_task_on_the_brokers_own_runtime_can_drop_it() {
    let home = tempfile::tempdir().unwrap();
    let broker = Broker::start(options(home.path())).unwrap();
    let (runtime, (done, is_done)) = (
        broker.runtime().handle().clone(),
        std::sync::mpsc::channel(),
    );
    runtime.spawn(async move {
        drop(broker);
        done.send(()).unwrap();
    });
    is_done.recv().unwrap();
    assert!(is_clean(home.path()));
}

#[tokio::test]
async fn the_first_request_to_the_group_coordinator_succeeds() {
    let kafka = start();
    let client = connector(kafka.bootstrap_servers());
    let connection = client.connect("127.0.0.1", kafka.address(1).unwrap().port());
    let request = OffsetFetchRequest {
        group_id: "any".into(),
        topics: None,
        ..OffsetFetchRequest::default()
    };
    let connection = connection.await.unwrap();
    let reply = connection.call_at(7, &request).await.unwrap();
    let response = reply.decode(OffsetFetchResponse::decode).unwrap();
    assert_eq!(response.error_code, ErrorCode::NONE);
}

#[test]
fn a_given_directory_is_kept_and_used_again() {
    let home = tempfile::tempdir().unwrap();
    let builder = Broker::builder().directory(home.path()).topic(TOPIC, 1);
    let kafka = builder.clone().start().unwrap();
    let cluster_id = kafka.cluster_id().to_owned();
    block_on(round_trip(&connector(kafka.bootstrap_servers()), "read"));
    block_on(produce(&connector(kafka.bootstrap_servers()), "unread"));
    drop(kafka);
    assert!(is_clean(&home.path().join("node-1")));

    let error = builder.clone().nodes(3).start().unwrap_err();
    assert!(error.to_string().contains("of the nodes [1]"), "{error}");
    let kafka = builder.start().unwrap();
    assert_eq!(kafka.cluster_id(), cluster_id);
    assert_eq!(
        block_on(consume(&connector(kafka.bootstrap_servers()), 1)),
        ["unread"]
    );
}

#[tokio::test]
async fn a_cluster_keeps_records_and_offsets_through_restarts() {
    let builder = Broker::builder().nodes(3).set_on(2, "broker.rack", "b");
    let topic = Topic::new(TOPIC, 1).set("min.insync.replicas", 2);
    let mut kafka = builder.topic_with(topic).start().unwrap();
    let client = connector(kafka.bootstrap_servers());
    let partition = async || {
        let topics = Admin::new(client.clone())
            .describe_topics(&[TOPIC.into()], 10)
            .await;
        topics.unwrap().remove(0).unwrap().partitions.remove(0)
    };
    let mut brokers = Admin::new(client.clone()).brokers().await.unwrap();
    brokers.sort_by_key(|broker| broker.id);
    let racks: Vec<_> = brokers.iter().map(|it| it.rack.as_deref()).collect();
    assert_eq!(racks, [None, Some("b"), None]);
    round_trip(&client, "all nodes").await;

    kafka.kill_node(3).unwrap();
    assert!(!is_clean(&kafka.directory().join("node-3")));
    kafka.start_node(3).unwrap();
    assert_eq!(partition().await.isr.len(), 3);

    let leader = partition().await.leader.unwrap();
    kafka.stop_node(leader).unwrap();
    assert!(TcpStream::connect(kafka.address(leader).unwrap()).is_err());
    assert_ne!(partition().await.leader, Some(leader));
    round_trip(&client, "two nodes").await;
    kafka.start_node(leader).unwrap();
    assert_eq!(partition().await.isr.len(), 3);

    produce(&client, "before the restart").await;
    kafka.restart().unwrap();
    assert_eq!(consume(&client, 1).await, ["before the restart"]);

    (1..=3).for_each(|id| kafka.kill_node(id).unwrap());
    let error = kafka.start_node(1).unwrap_err();
    assert!(error.to_string().contains("a majority"), "{error}");
    kafka.stop().unwrap();
}

#[tokio::test]
async fn clients_can_be_made_to_log_in() {
    let jaas =
        "org.apache.kafka.common.security.plain.PlainLoginModule required user_alice=\"hunter2\";";
    let builder = Broker::builder()
        .security_protocol(SecurityProtocol::SaslPlaintext)
        .set("sasl.enabled.mechanisms", "PLAIN")
        .set("listener.name.sasl_plaintext.plain.sasl.jaas.config", jaas)
        .topic(TOPIC, 1);
    assert!(!format!("{builder:?}").contains("hunter2"));
    let kafka = builder.start().unwrap();
    let client = |password| {
        let anonymous = connector(kafka.bootstrap_servers());
        anonymous
            .with_password(Mechanism::Plain, "alice", password)
            .unwrap()
    };
    round_trip(&client("hunter2"), "private").await;
    let refused = Admin::new(client("wrong")).brokers().await.unwrap_err();
    assert!(refused.is_authentication_failure(), "{refused}");
}

#[test]
fn a_node_that_has_lost_its_meta_properties_is_not_formatted_again() {
    let directory = tempfile::tempdir().unwrap();
    let builder = Broker::builder().directory(directory.path());
    let kafka = builder.clone().start().unwrap();
    let cluster_id = kafka.cluster_id().to_owned();
    kafka.stop().unwrap();
    let path = directory.path().join("node-1/meta.properties");
    let saved = std::fs::read(&path).unwrap();
    std::fs::remove_file(&path).unwrap();

    let error = builder.clone().start().unwrap_err().to_string();
    assert!(error.contains("but no meta.properties"), "{error}");
    assert!(!path.exists());

    std::fs::write(&path, saved).unwrap();
    assert_eq!(builder.start().unwrap().cluster_id(), cluster_id);
}

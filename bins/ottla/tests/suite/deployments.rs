//! The server behind a mapped port, under systemd, and with the settings of Strimzi and Testcontainers.

use std::{fs, net::SocketAddr, os::unix::fs::MetadataExt as _, time::Duration};

use ottla_client::{
    Admin, ClientConfig, Connector, NewTopic, ProduceRecord, Producer, ProducerConfig,
    TransactionConfig,
};
use ottla_test_wait::{self as wait, block_on};
use ottla_tls::{Authority, Settings, TrustStore};
use tempfile::{NamedTempFile, TempDir};

use crate::server::{self, Server, free_address, overrides};

fn get(address: SocketAddr, path: &str) -> Result<String, String> {
    let agent = ottla_tls::https_agent(&Settings::default(), Duration::from_secs(60)).unwrap();
    let response = agent.get(format!("http://{address}{path}")).call();
    response
        .and_then(|it| it.into_body().read_to_string())
        .map_err(|it| format!("{path}: {it}"))
}

#[test]
fn a_node_with_tls_reaches_itself_without_its_advertised_address() {
    let [bound, mapped, controller, admin, registry] = [(); 5].map(|()| free_address());
    let validity = 0..jiff::Timestamp::now().as_second() + 3600;
    let authority = Authority::new("ca", validity.clone()).unwrap();
    let key = NamedTempFile::new().unwrap();
    // The certificate lacks the bound address, so the advertised name must still be the one that is verified.
    fs::write(
        &key,
        authority
            .issue("node", &["localhost"], validity)
            .unwrap()
            .key_store()
            .expose(),
    )
    .unwrap();
    let directory = TempDir::new().unwrap();
    let mut command = server::command(directory.path(), &bound.to_string());
    command.args(overrides([
        format!(
            "advertised.listeners=PLAINTEXT://localhost:{},CONTROLLER://{controller}",
            mapped.port()
        ),
        "listener.security.protocol.map=PLAINTEXT:SSL,CONTROLLER:PLAINTEXT".to_owned(),
        "inter.broker.listener.name=PLAINTEXT".to_owned(),
        "ssl.keystore.type=PEM".to_owned(),
        format!("ssl.keystore.location={}", key.path().display()),
        "ssl.truststore.type=PEM".to_owned(),
        format!("ssl.truststore.certificates={}", authority.certificate()),
        format!("ottla.admin.listener={admin}"),
        format!("ottla.schema.registry.listener={registry}"),
        "ottla.schema.registry.tls=off".to_owned(),
        "transaction.state.log.num.partitions=1".to_owned(),
    ]));
    let _server = Server::spawn(command, directory);

    let tls = Settings {
        trust_store: Some(TrustStore::Pem(authority.certificate())),
        ..Settings::default()
    };
    let client =
        Connector::from(ClientConfig::new(&format!("localhost:{}", mapped.port())).unwrap());
    let client = client
        .with_tls(&tls)
        .unwrap()
        .with_resolver(move |_, _| Ok(vec![bound]));
    block_on(async {
        let created = Admin::new(client.clone())
            .create_topics(&[NewTopic::new("orders")])
            .await;
        created.unwrap().remove(0).result.unwrap();
        let record = ProduceRecord {
            topic: "orders",
            ..ProduceRecord::default()
        };
        let producer = Producer::transactional(
            client,
            ProducerConfig::default(),
            TransactionConfig::new("t"),
        )
        .unwrap();
        producer.init_transactions().await.unwrap();
        // The second transaction begins only after the markers of the first.
        for _ in 0..2 {
            producer.begin_transaction().unwrap();
            producer.send(&record).await.unwrap();
            producer.commit_transaction().await.unwrap();
        }
    });
    for (address, path, expected) in [
        (admin, "/topics", "orders"),
        (admin, "/metrics/cluster", "orders"),
        (registry, "/subjects", "[]"),
    ] {
        wait::retry(|| {
            get(address, path).and_then(|it| it.contains(expected).then_some(()).ok_or(it))
        });
    }
}

#[test]
fn the_port_of_strimzis_reporter_serves_only_the_allowed_metrics() {
    let address = free_address();
    let settings = [
        "metric.reporters=io.strimzi.kafka.metrics.prometheus.ServerKafkaMetricsReporter",
        &format!("prometheus.metrics.reporter.listener=http://{address}"),
        "prometheus.metrics.reporter.allowlist=kafka_server_replicamanager.*",
    ];
    let server = Server::start_with(TempDir::new().unwrap(), &settings);
    let text = get(address, "/metrics").unwrap();
    assert!(
        text.contains("\nkafka_server_replicamanager_") && !text.contains("\nkafka_network"),
        "{text}"
    );
    assert!(get(address, "/topics").unwrap_err().contains("404"));
    assert!(!server.into_log().contains("no effect"));
}

#[test]
fn a_node_with_zookeeper_settings_logs_the_start_line_of_such_a_broker() {
    let server = Server::start_with(TempDir::new().unwrap(), &["zookeeper.connect=unused"]);
    assert!(server.into_log().contains("[KafkaServer id=1] started"));
}

#[test]
fn a_service_logs_priorities_and_is_not_restarted_after_an_invalid_setting() {
    let taken = std::net::TcpListener::bind("127.0.0.1:0").unwrap();
    let taken = format!("ottla.admin.listener={}", taken.local_addr().unwrap());
    for (setting, is_service, code) in [
        ("num.partitions=x", false, 1),
        ("num.partitions=x", true, 78),
        ("ottla.admin.listener=x", true, 78),
        ("ottla.admin.listener=lookup", true, 78),
        (&taken, true, 1),
    ] {
        let (directory, log) = (TempDir::new().unwrap(), NamedTempFile::new().unwrap());
        let mut command = server::command(directory.path(), "127.0.0.1:0");
        command
            .args(["--override", setting])
            .stderr(log.reopen().unwrap());
        command
            .env("JOURNAL_STREAM", "0:0")
            .env_remove("NOTIFY_SOCKET");
        if is_service {
            let stream = fs::metadata(&log).unwrap();
            command.env(
                "JOURNAL_STREAM",
                format!("{}:{}", stream.dev(), stream.ino()),
            );
            command.env("NOTIFY_SOCKET", directory.path().join("socket"));
        }
        assert_eq!(command.status().unwrap().code(), Some(code), "{setting}");
        let text = fs::read_to_string(&log).unwrap();
        let error = text.lines().find(|it| it.contains("] ERROR ")).unwrap();
        assert_eq!(error.starts_with("<3>["), is_service, "{text}");
    }
}

//! TLS listeners, and the client's side of them.

mod cluster;
mod health;
mod jvm;
mod limits;
mod revocation;
mod rotation;
mod secrets;

use std::{fs, ops::ControlFlow, path::PathBuf, time::Duration};

use ottla_client::{
    Admin, AutoOffsetReset, ClientConfig, ClientError, Cluster, Connector, Consumer,
    ConsumerConfig, Decompressor, ErrorCode, NewTopic, ProduceRecord, Producer, ProducerConfig,
    TopicPartition, sasl::Mechanism,
};
use ottla_protocol::messages::{
    FetchRequest, MetadataRequest,
    fetch_request::{FetchPartition, FetchTopic},
};
use ottla_test_wait::block_on;
use ottla_tls::{Authority, KeyStore, Settings, TrustStore};
use tempfile::TempDir;

use crate::{
    logins::{ADMIN_LISTENER, Logins},
    server::{Server, command, overrides},
};

const DAY: i64 = 24 * 3600;
const YEAR: i64 = 365 * DAY;

/// An authority, and a directory with the key stores that it has issued.
struct Pki {
    authority: Authority,
    directory: TempDir,
}

impl Pki {
    fn new() -> Self {
        Self {
            authority: Authority::new("ca", 0..now() + YEAR).unwrap(),
            directory: TempDir::new().unwrap(),
        }
    }

    /// Writes the key store `file`, whose certificate is for 127.0.0.1 and expires in `lifetime` seconds.
    fn issue(&self, file: &str, name: &str, lifetime: i64) -> PathBuf {
        let issued = self
            .authority
            .issue(name, &["127.0.0.1"], 0..now() + lifetime)
            .unwrap();
        let path = self.directory.path().join(file);
        fs::write(&path, issued.key_store().expose()).unwrap();
        path
    }

    /// The settings of a client that trusts the authority.
    fn client(&self, key_store: Option<PathBuf>) -> Settings {
        Settings {
            trust_store: Some(TrustStore::Pem(self.authority.certificate())),
            key_store: key_store.map(|path| KeyStore::PemFile {
                path,
                key_password: None,
            }),
            ..Settings::default()
        }
    }

    /// The settings of a server with the listeners PLAINTEXT and TLS, and the key store `server.pem`.
    fn server_settings(&self, protocol: &str, more: &[&str]) -> Vec<String> {
        let listeners =
            "listeners=PLAINTEXT://127.0.0.1:0,TLS://127.0.0.1:0,CONTROLLER://127.0.0.1:0";
        let settings = [
            listeners,
            &format!("advertised.{listeners}"),
            &format!(
                "listener.security.protocol.map=PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT,TLS:{protocol}"
            ),
            "ssl.keystore.type=PEM",
            &format!(
                "ssl.keystore.location={}/server.pem",
                self.directory.path().display()
            ),
            "ssl.truststore.type=PEM",
            &format!(
                "ssl.truststore.certificates={}",
                self.authority.certificate()
            ),
        ];
        settings
            .iter()
            .chain(more)
            .map(ToString::to_string)
            .collect()
    }

    fn start(&self, protocol: &str, more: &[&str]) -> Server {
        let settings = self.server_settings(protocol, more);
        let settings: Vec<&str> = settings.iter().map(String::as_str).collect();
        Server::start_with(TempDir::new().unwrap(), &settings)
    }

    /// Starts a server with a valid certificate. Returns the address of its TLS listener too.
    fn serve(&self, protocol: &str, more: &[&str]) -> (Server, String) {
        self.issue("server.pem", "server", YEAR);
        let server = self.start(protocol, more);
        let address = tls_address(&server);
        (server, address)
    }
}

fn now() -> i64 {
    jiff::Timestamp::now().as_second()
}

fn tls_address(server: &Server) -> String {
    let line = server.wait_for("Listening on TLS://");
    line.split_once("TLS://")
        .unwrap()
        .1
        .split(' ')
        .next()
        .unwrap()
        .to_owned()
}

fn plain(address: &str) -> Connector {
    ClientConfig::new(address).unwrap().into()
}

fn connector(address: &str, settings: &Settings) -> Connector {
    plain(address).with_tls(settings).unwrap()
}

/// The text of the error that ends a call. It is no timeout, so the call was not retried.
fn refusal(connector: Connector) -> String {
    let error = block_on(Admin::new(connector).list_topics()).unwrap_err();
    assert!(error.is_authentication_failure(), "{error}");
    format!("{}: {error}", error.exception())
}

/// Writes records of many sizes to a new topic, and reads them back.
async fn round_trip(connector: &Connector, topic: &str) -> Result<(), ClientError> {
    let admin = Admin::new(connector.clone());
    admin
        .create_topics(&[NewTopic::new(topic)])
        .await?
        .remove(0)
        .result?;
    let values = [1, 16_384, 900_000, 3, 131_072, 700_001]
        .map(|size| (0..251).cycle().take(size).collect::<Vec<u8>>());
    let producer = Producer::new(connector.clone(), ProducerConfig::default());
    for value in &values {
        let record = ProduceRecord {
            topic,
            value: Some(value),
            ..ProduceRecord::default()
        };
        producer.send(&record).await?.wait().await?;
    }
    let config = ConsumerConfig {
        auto_offset_reset: AutoOffsetReset::Earliest,
        ..ConsumerConfig::default()
    };
    let mut consumer = Consumer::new(connector.clone(), config);
    consumer.assign([TopicPartition::new(topic, 0)]);
    let mut received = Vec::new();
    while received.len() < values.len() {
        for batches in consumer.poll(Duration::from_secs(20)).await? {
            batches.for_each(&mut Decompressor::new(), |consumed| {
                received.push(consumed.record.value.unwrap().to_vec());
                ControlFlow::Continue(())
            })?;
        }
    }
    assert!(received == values);
    Ok(())
}

#[test]
fn only_valid_certificates_of_the_authority_get_their_principals() {
    let pki = Pki::new();
    let (server, address) = pki.serve(
        "SSL",
        &[
            "ssl.client.auth=required",
            "ssl.principal.mapping.rules=RULE:^CN=(Alice|Bob)$/$1/L",
            "authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer",
            "super.users=User:alice;User:ANONYMOUS",
        ],
    );
    let with = |key_store| connector(&address, &pki.client(key_store));
    let named = |name| with(Some(pki.issue(name, name, YEAR)));
    block_on(round_trip(&named("Alice"), "allowed")).unwrap();
    let denied = block_on(round_trip(&named("Bob"), "denied")).unwrap_err();
    assert_eq!(denied.code(), Some(ErrorCode::TOPIC_AUTHORIZATION_FAILED));

    // The foreign authority has the same name as the trusted one.
    let foreign = Pki::new();
    for (key_store, logged) in [
        (None, "has sent no certificate"),
        (
            Some(pki.issue("expired", "Alice", -DAY)),
            "is refused: it expired on",
        ),
        (
            Some(foreign.issue("foreign", "Alice", YEAR)),
            "no chain leads from its issuer",
        ),
    ] {
        let error = refusal(with(key_store));
        assert!(
            error.contains("SslAuthenticationException: SSL handshake failed"),
            "{error}"
        );
        server.wait_for(logged);
    }
    let (host, port) = address.split_once(':').unwrap();
    block_on(named("Eve").connect(host, port.parse().unwrap())).unwrap_err();
    server.wait_for("no rule in ssl.principal.mapping.rules applies to \"CN=Eve\"");
}

#[test]
fn a_connection_counts_as_one_authentication_or_one_failure() {
    let pki = Pki::new();
    pki.issue("server.pem", "server", YEAR);
    let plain_login = "listener.name.tls.plain.sasl.jaas.config=org.apache.kafka.common.security.plain.PlainLoginModule \
                       required user_alice=pencil;";
    let settings = [
        ADMIN_LISTENER,
        "listener.name.tls.ssl.client.auth=required",
        "ssl.principal.mapping.rules=RULE:^CN=(Alice)$/$1/L",
        "sasl.enabled.mechanisms=PLAIN",
        plain_login,
    ];
    // The mapping rules do not apply on a SASL listener.
    for (protocol, counts) in [("SSL", [1, 1, 0, 0, 0]), ("SASL_SSL", [2, 0, 0, 0, 0])] {
        let for_logins = |setting: &&str| protocol == "SASL_SSL" || !setting.contains("sasl.");
        let server = pki.start(
            protocol,
            &Vec::from_iter(settings.into_iter().filter(for_logins)),
        );
        let (logins, address) = (Logins::of(&server), tls_address(&server));
        let (host, port) = address.split_once(':').unwrap();
        let connects = |key_store| {
            let mut client = connector(&address, &pki.client(key_store));
            if protocol == "SASL_SSL" {
                client = client
                    .with_password(Mechanism::Plain, "alice", "pencil")
                    .unwrap();
            }
            block_on(client.connect(host, port.parse().unwrap())).is_ok()
        };
        // A health check only connects.
        drop(std::net::TcpStream::connect(&address).unwrap());
        assert!(connects(Some(pki.issue("alice", "Alice", YEAR))));
        assert_eq!(
            connects(Some(pki.issue("eve", "Eve", YEAR))),
            protocol == "SASL_SSL"
        );
        logins.expect("TLS", counts);
        assert!(!connects(None));
        logins.expect("TLS", [counts[0], counts[1] + 1, 0, 0, 0]);

        block_on(Admin::new(plain(server.address())).list_topics()).unwrap();
        logins.expect("PLAINTEXT", [0; 5]);
    }
}

#[test]
fn a_client_verifies_the_server_before_it_logs_in_and_logs_in_again() {
    let pki = Pki::new();
    let (server, address) = pki.serve(
        "SASL_SSL",
        &[
            "sasl.enabled.mechanisms=PLAIN",
            r#"listener.name.tls.plain.sasl.jaas.config=org.apache.kafka.common.security.plain.PlainLoginModule required user_alice="a\"b";"#,
            "connections.max.reauth.ms=1200",
        ],
    );
    let login = |address: &str, settings: &Settings, password| {
        connector(address, settings)
            .with_password(Mechanism::Plain, "alice", password)
            .unwrap()
    };
    let (mut settings, by_name) = (pki.client(None), address.replace("127.0.0.1", "localhost"));
    let error = refusal(login(&by_name, &settings, "a\"b"));
    assert!(error.contains("not for the host localhost"), "{error}");
    let error = refusal(login(&address, &Pki::new().client(None), "a\"b"));
    assert!(error.contains("no chain leads"), "{error}");
    let wrong = login(&address, &settings, "wrong");
    assert!(refusal(wrong.clone()).ends_with(
        "SaslAuthenticationException: Authentication failed: Invalid username or password"
    ));
    block_on(async {
        let record = ProduceRecord {
            topic: "any",
            ..ProduceRecord::default()
        };
        let producer = Producer::new(wrong.clone(), ProducerConfig::default());
        assert!(
            producer
                .send(&record)
                .await
                .unwrap_err()
                .is_authentication_failure()
        );
        let mut consumer = Consumer::new(wrong, ConsumerConfig::default());
        consumer.assign([TopicPartition::new("any", 0)]);
        assert!(
            consumer
                .poll(Duration::from_secs(20))
                .await
                .unwrap_err()
                .is_authentication_failure()
        );
    });
    assert!(refusal(plain(&address)).contains("listener uses TLS"));
    server.wait_for("the client does not use TLS");

    settings.verify_host_name = false;
    let client = login(&by_name, &settings, "a\"b");
    block_on(async {
        round_trip(&client, "topic").await.unwrap();
        let cluster = Cluster::new(client);
        let connection = cluster.node(-1).await.unwrap();
        // The broker holds this fetch beyond the end of the session, so the next request needs a new login.
        let partition = FetchPartition {
            fetch_offset: 6,
            partition_max_bytes: 1,
            ..FetchPartition::default()
        };
        let fetch = FetchRequest {
            max_wait_ms: 1300,
            min_bytes: 1,
            topics: vec![FetchTopic {
                topic: "topic".into(),
                partitions: vec![partition],
                ..FetchTopic::default()
            }],
            ..FetchRequest::default()
        };
        connection.call_at(12, &fetch).await.unwrap();
        connection.call(&MetadataRequest::default()).await.unwrap();
    });
}

#[test]
fn a_certificate_that_expires_soon_or_has_expired_is_reported() {
    let pki = Pki::new();
    pki.issue("server.pem", "server", 3 * DAY + 3600);
    pki.start("SSL", &[])
        .wait_for("\"CN=server\" of listener TLS expires in 3 days");

    pki.issue("server.pem", "server", -DAY);
    let server = pki.start("SSL", &[]);
    server.wait_for("\"CN=server\" of listener TLS expired on");
    assert!(refusal(connector(&tls_address(&server), &pki.client(None))).contains("it expired on"));
}

#[test]
fn a_setting_that_cannot_be_used_stops_the_start() {
    let pki = Pki::new();
    pki.issue("server.pem", "server", YEAR);
    let foreign = format!(
        "ssl.truststore.certificates={}",
        Pki::new().authority.certificate()
    );
    for (more, cause) in [
        (
            &["listener.name.tls.ssl.keystore.location=/missing"][..],
            "(check ssl.keystore.location)",
        ),
        (
            &["ssl.key.password=hunter2"],
            "not encrypted (check ssl.key.password)",
        ),
        (&["ssl.principal.mapping.rules=RULE:x"], "Invalid rule"),
        (&["ssl.provider=BCJSSE"], "cannot be loaded"),
        (
            &["inter.broker.listener.name=TLS", &foreign],
            "Brokers could not connect to each other",
        ),
    ] {
        let directory = TempDir::new().unwrap();
        let mut command = command(directory.path(), "127.0.0.1:0");
        command.args(overrides(pki.server_settings("SSL", more)));
        let output = crate::server::refused(&mut command);
        let log = String::from_utf8(output.stderr).unwrap();
        assert!(
            !output.status.success() && log.contains("Listener TLS: ") && log.contains(cause),
            "{log}"
        );
        assert!(!log.contains("hunter2"), "{log}");
    }
}

//! SCRAM users, ACLs, quotas and delegation tokens that a release has stored.

use std::fs;

use serde_json::Value;
use tempfile::{NamedTempFile, TempDir};

use super::{Server, fixtures, run, start_with};
use crate::server::binary;

const LISTENERS: &str =
    "SASL_PLAINTEXT://127.0.0.1:0,PLAINTEXT://127.0.0.1:0,CONTROLLER://127.0.0.1:0";

/// Starts a server with the security settings of the archives. Its own address is that of a super user.
pub(super) fn start(data: TempDir) -> Server {
    let file = fs::read_to_string(fixtures().join("security.properties")).unwrap();
    let listeners = ["listeners", "advertised.listeners"].map(|key| format!("{key}={LISTENERS}"));
    let settings = file.lines().chain(listeners.iter().map(String::as_str));
    start_with(data, &Vec::from_iter(settings))
}

/// Checks a server from [`start`] on the directory of the archive `name`.
pub(super) fn check(server: &Server, name: &str) {
    let line = server.wait_for("Listening on SASL_PLAINTEXT://");
    let (_, address) = line.split_once("://").unwrap();
    let address = address.split(' ').next().unwrap();
    check_users(address);
    check_tokens(address, name);
    check_quotas(server);
}

/// The topics that ACLs let a login see, or `None` if its credentials are refused.
fn visible_topics(address: &str, mechanism: &str, login: &str) -> Option<String> {
    let config = NamedTempFile::new().unwrap();
    let properties = format!(
        "security.protocol=SASL_PLAINTEXT\nsasl.mechanism={mechanism}\n\
         sasl.jaas.config=org.apache.kafka.common.security.scram.ScramLoginModule required {login};\n"
    );
    fs::write(&config, properties).unwrap();
    let mut topics = binary();
    topics.args(["topics", "--list", "--topic", "orders|payments|trimmed"]);
    topics.args(["--bootstrap-server", address, "--command-config"]);
    let output = topics.arg(config.path()).output().unwrap();
    let printed = String::from_utf8_lossy(&output.stdout).into_owned();
    if output.status.success() {
        return Some(printed);
    }
    let printed = printed + &String::from_utf8_lossy(&output.stderr);
    assert!(printed.contains("Authentication failed"), "{printed}");
    None
}

fn check_users(address: &str) {
    for (mechanism, user, password, expected) in [
        ("SCRAM-SHA-256", "alice", "alice-secret", Some("orders\n")),
        (
            "SCRAM-SHA-512",
            "bob",
            "bob-secret",
            Some("payments\ntrimmed\n"),
        ),
        ("SCRAM-SHA-512", "bob", "bob-old", None),
        ("SCRAM-SHA-256", "carol", "carol-secret", None),
    ] {
        let login = format!("username=\"{user}\" password=\"{password}\"");
        let topics = visible_topics(address, mechanism, &login);
        assert_eq!(topics.as_deref(), expected, "{login}");
    }
}

/// Logs in with the ids and HMACs that the release gave to alice.
fn check_tokens(address: &str, name: &str) {
    let tokens = fs::read(fixtures().join(format!("{name}.tokens.json"))).unwrap();
    let tokens: Value = serde_json::from_slice(&tokens).unwrap();
    for (token, expected) in [("valid", Some("orders\n")), ("expired", None)] {
        let (id, hmac) = (&tokens[token]["tokenId"], &tokens[token]["hmac"]);
        assert!(id.is_string() && hmac.is_string(), "{tokens}");
        let login = format!("username={id} password={hmac} tokenauth=\"true\"");
        let topics = visible_topics(address, "SCRAM-SHA-256", &login);
        assert_eq!(topics.as_deref(), expected, "{token}");
    }
}

fn check_quotas(server: &Server) {
    for (entities, expected) in [
        (
            "users",
            "user-principal 'alice' are producer_byte_rate=1000000.0\n",
        ),
        (
            "clients",
            "the default client-id are consumer_byte_rate=2000000.0\n",
        ),
        ("ips", "ip '192.0.2.1' are connection_creation_rate=30.0\n"),
    ] {
        let describe = ["configs", "--describe", "--entity-type", entities];
        let printed = run(&[&describe[..], &["--bootstrap-server", server.address()]].concat());
        assert!(printed.contains(expected), "{printed}");
    }
}

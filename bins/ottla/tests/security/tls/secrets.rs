//! A search for the secrets of a server and its clients in everything that they print.

use std::fmt::{Debug, Write as _};

use ottla_client::{
    Admin, AlterConfig, ConfigResource,
    admin::credentials::{ScramChange, ScramMechanism},
    sasl::Mechanism,
};
use tempfile::TempDir;

use super::{Pki, YEAR, block_on, connector};
use crate::server::{Server, command, overrides};

/// A part of every password in this test.
const SECRET: &str = "hunter2";

/// Starts a server that logs at TRACE. Returns it with a line of its private key.
fn start(pki: &Pki) -> (Server, String) {
    let key_store = std::fs::read_to_string(pki.issue("server.pem", "server", YEAR)).unwrap();
    let mut key = key_store
        .lines()
        .skip_while(|it| !it.contains("PRIVATE KEY"));
    let settings = [
        "sasl.enabled.mechanisms=PLAIN,SCRAM-SHA-256",
        "connection.failed.authentication.delay.ms=1",
        "listener.name.tls.plain.sasl.jaas.config=org.apache.kafka.common.security.plain.PlainLoginModule required \
         user_admin=hunter2-admin;",
        "listener.name.tls.scram-sha-256.sasl.jaas.config=org.apache.kafka.common.security.scram.ScramLoginModule \
         required username=node password=hunter2-node;",
        "authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer",
        "super.users=User:admin",
        "delegation.token.secret.key=hunter2-tokens",
        "sasl.oauthbearer.client.credentials.client.secret=hunter2-oauth",
        "plugin.password=hunter2-unknown",
    ];
    let directory = TempDir::new().unwrap();
    let mut command = command(directory.path(), "127.0.0.1:0");
    command.env("KAFKA_LOG4J_ROOT_LOGLEVEL", "TRACE");
    command.args(overrides(pki.server_settings("SASL_SSL", &settings)));
    (
        Server::spawn(command, directory),
        key.nth(2).unwrap().to_owned(),
    )
}

/// Appends the server's log to `printed`, up to a line with `text`. Returns the rest of that line.
fn read_log(server: &Server, printed: &mut String, text: &str) -> String {
    loop {
        let line = server.wait_for("");
        writeln!(printed, "{line}").unwrap();
        if let Some((_, rest)) = line.split_once(text) {
            return rest.to_owned();
        }
    }
}

#[test]
fn no_secret_is_in_the_log_an_error_debug_output_or_a_description() {
    let pki = Pki::new();
    let ((server, private_key), mut printed) = (start(&pki), String::new());
    let listening = read_log(&server, &mut printed, "Listening on TLS://");
    let address = listening.split(' ').next().unwrap();
    let login = |mechanism, user, password| {
        let connector = connector(address, &pki.client(None));
        Admin::new(connector.with_password(mechanism, user, password).unwrap())
    };
    let mut print = |value: &dyn Debug| writeln!(printed, "{value:?}").unwrap();
    let hmac = block_on(async {
        let admin = login(Mechanism::Plain, "admin", "hunter2-admin");
        let broker = [ConfigResource::broker(1)];
        let change = [ScramChange::set(
            ScramMechanism::Sha256,
            4096,
            "hunter2-alice",
        )];
        admin
            .alter_scram_credentials("alice", &change)
            .await
            .unwrap();
        print(&change);
        print(&admin.describe_scram_credentials(&[]).await.unwrap());

        let alice = login(
            Mechanism::Scram(ScramMechanism::Sha256),
            "alice",
            "hunter2-alice",
        );
        let token = alice.create_delegation_token(None, &[], -1).await.unwrap();
        for (client, key, is_accepted) in [
            (&admin, "listener.name.other.ssl.key.password", true),
            (&admin, "plugin.secret", true),
            (&admin, "listener.name.tls.ssl.key.password", false),
            (&admin, "listener.name.tls.ssl.keystore.key", false),
            (&admin, "listener.name.tls.plain.sasl.jaas.config", false),
            (&admin, "delegation.token.secret.key", false),
            (&alice, "plugin.secret", false),
        ] {
            let change = [AlterConfig::set(key, "hunter2-dynamic")];
            let outcome = client.alter_configs(&broker[0], &change).await;
            assert_eq!(outcome.is_ok(), is_accepted, "{key}: {outcome:?}");
            print(&(change, outcome));
        }
        let described = admin.describe_each_config(&broker, true).await;
        assert!(format!("{described:?}").contains("listener.name.other.ssl.key.password"));
        print(&(described, &token, &admin, &alice));

        for (mechanism, user) in [
            (Mechanism::Scram(ScramMechanism::Sha256), "alice"),
            (Mechanism::Plain, "last"),
        ] {
            print(
                &login(mechanism, user, "hunter2-wrong")
                    .list_topics()
                    .await
                    .unwrap_err(),
            );
        }
        token.hmac
    });
    read_log(&server, &mut printed, "unknown user \"last\"");

    let numbers = |bytes: &[u8]| format!("{bytes:?}").replace(['[', ']'], "");
    for secret in [
        SECRET,
        &private_key,
        &numbers(SECRET.as_bytes()),
        &numbers(&hmac),
    ] {
        assert_eq!(printed.lines().find(|line| line.contains(secret)), None);
    }
}

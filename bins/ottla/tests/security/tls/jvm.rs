//! The JVM's security options, in the server and in a tool.

use std::{fs, process::Command};

use tempfile::TempDir;

use super::tls_address;
use crate::server::{Server, binary, command, overrides};

const STORES: &str = concat!(
    env!("CARGO_MANIFEST_DIR"),
    "/../../crates/server/tls/tests/stores"
);
const REVOCATION: &str = "-Dcom.sun.net.ssl.checkRevocation=true";

fn key_store() -> [String; 2] {
    [
        format!("ssl.keystore.location={STORES}/one.jks"),
        "ssl.keystore.password=secret".to_owned(),
    ]
}

/// A server that requires client certificates, and has no `ssl.truststore.*`.
fn server(directory: &TempDir) -> Command {
    let listeners = "listeners=PLAINTEXT://127.0.0.1:0,TLS://127.0.0.1:0,CONTROLLER://127.0.0.1:0";
    let settings = [
        listeners.to_owned(),
        format!("advertised.{listeners}"),
        "listener.security.protocol.map=PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT,TLS:SSL"
            .to_owned(),
        "ssl.client.auth=required".to_owned(),
    ];
    let mut command = command(&directory.path().join("data"), "127.0.0.1:0");
    command.args(overrides(settings.into_iter().chain(key_store())));
    command
}

#[test]
fn the_trust_store_of_the_jvm_is_the_default() {
    let directory = TempDir::new().unwrap();
    let trust = format!(
        "'-Djavax.net.ssl.trustStore={STORES}/trust.p12' -Djavax.net.ssl.trustStorePassword=secret"
    );
    let file = directory.path().join("client.properties");
    fs::write(
        &file,
        format!("security.protocol=SSL\n{}", key_store().join("\n")),
    )
    .unwrap();
    let mut command = server(&directory);
    command.env("JAVA_TOOL_OPTIONS", &trust);
    let server = Server::spawn(command, directory);
    let address = tls_address(&server);
    let list = |variables: &[(&str, &str)]| {
        let mut tool = binary();
        tool.args([
            "topics",
            "--list",
            "--bootstrap-server",
            &address,
            "--command-config",
        ]);
        let output = tool
            .arg(&file)
            .envs(variables.iter().copied())
            .output()
            .unwrap();
        let said = String::from_utf8([output.stdout, output.stderr].concat()).unwrap();
        output.status.success().then_some(()).ok_or(said)
    };
    assert!(list(&[]).is_err());
    // Kafka's scripts pass EXTRA_ARGS to no tool.
    assert_eq!(
        list(&[("_JAVA_OPTIONS", &trust), ("EXTRA_ARGS", REVOCATION)]),
        Ok(())
    );
    let said = list(&[("_JAVA_OPTIONS", &trust), ("KAFKA_OPTS", REVOCATION)]).unwrap_err();
    assert!(said.contains("checkRevocation in KAFKA_OPTS"), "{said}");
}

#[test]
fn client_authentication_needs_a_trust_store() {
    let directory = TempDir::new().unwrap();
    let output = crate::server::refused(&mut server(&directory));
    let said = String::from_utf8_lossy(&output.stderr);
    assert!(
        said.contains("needs a trust store") && said.contains("ssl.truststore.location"),
        "{said}"
    );
}

#[test]
fn a_restriction_that_is_not_honoured_stops_the_start() {
    for (variable, option, expected) in [
        ("EXTRA_ARGS", REVOCATION, "ottla.ssl.crl.location"),
        (
            "KAFKA_JMX_OPTS",
            "-Djavax.net.ssl.trustStore=/no/such/file",
            "/no/such/file",
        ),
        (
            "JDK_JAVA_OPTIONS",
            "-Djava.security.manager=",
            "no security manager",
        ),
    ] {
        let directory = TempDir::new().unwrap();
        let output = crate::server::refused(server(&directory).env(variable, option));
        let said = String::from_utf8_lossy(&output.stderr);
        let named = format!("{} in {variable}", option.split_once('=').unwrap().0);
        assert!(
            !output.status.success() && said.contains(&named) && said.contains(expected),
            "{said}"
        );
    }
}

//! Settings from Kubernetes objects, with a mock of the API server.

use std::{path::Path, process::Command};

use tempfile::TempDir;

use crate::{
    mock,
    server::{self, Server, overrides},
    shell::succeed,
};

/// A server whose `broker.rack` is `reference`. Its environment names only the mock.
fn command(directory: &Path, token: &str, reference: &str) -> Command {
    let url = mock::serve(|request| {
        let is_for = |path| {
            request
                .head
                .starts_with(&format!("get /api/v1/namespaces/kafka/{path} "))
        };
        assert_eq!(request.body, "");
        if !request
            .head
            .contains("authorization: bearer right-token\r\n")
        {
            (401, String::new())
        } else if is_for("secrets/site") {
            (200, r#"{"data":{"zone":"d2VzdA=="}}"#.to_owned())
        } else if is_for("configmaps/site") {
            (200, r#"{"data":{"row":"7"}}"#.to_owned())
        } else {
            (404, String::new())
        }
    });
    let mut command = server::command(directory, "127.0.0.1:0");
    command.env_clear().envs([
        ("KUBERNETES_MASTER", url.as_str()),
        ("KUBERNETES_AUTH_TOKEN", token),
        ("KUBERNETES_NAMESPACE", "kafka"),
    ]);
    command.args(overrides([
        "config.providers=secrets,maps,vault",
        "config.providers.secrets.class=io.strimzi.kafka.KubernetesSecretConfigProvider",
        "config.providers.maps.class=io.strimzi.kafka.KubernetesConfigMapConfigProvider",
        "config.providers.vault.class=com.example.Vault",
        &format!("broker.rack={reference}"),
    ]));
    command
}

#[test]
fn a_node_starts_with_values_from_a_secret_and_a_config_map() {
    let directory = TempDir::new().unwrap();
    let reference = "${secrets:kafka/site:zone}-${maps:site:row}";
    let server = Server::spawn(
        command(directory.path(), "right-token", reference),
        directory,
    );
    server.wait_for("config.providers.vault.class has no effect");
    let script = format!(
        "ottla broker-api-versions --bootstrap-server {}",
        server.address()
    );
    let output = succeed(server.directory(), &script);
    assert!(output.contains("rack: west-7"), "{output}");
}

#[test]
fn an_object_that_cannot_be_read_stops_the_start() {
    for (token, reference, cause) in [
        ("wrong-token", "${secrets:site:zone}", "401"),
        ("right-token", "${secrets:other:zone}", "404"),
        (
            "right-token",
            "${vault:site:zone}",
            "does not load Java plugins",
        ),
    ] {
        let directory = TempDir::new().unwrap();
        let output = server::refused(&mut command(directory.path(), token, reference));
        let log = String::from_utf8(output.stderr).unwrap();
        assert!(!output.status.success(), "{log}");
        assert!(
            log.contains(reference) && log.contains(cause) && !log.contains(token),
            "{log}"
        );
    }
}

//! The findings of `ottla check` about logins, listeners and the variables of images.

use std::{path::Path, process::Command};

use tempfile::TempDir;

use crate::{
    server::{self, Server, overrides},
    shell::{free_ports, succeed},
};

fn command(directory: &Path, settings: &[&str]) -> Command {
    let mut command = server::command(directory, "127.0.0.1:0");
    command.args(overrides(settings));
    command
}

fn findings(command: &Command) -> String {
    format!("{:#?}", server::check(command, &[]).1)
}

#[test]
fn a_listener_without_usable_logins_is_not_said_to_have_kerberos() {
    let directory = TempDir::new().unwrap();
    let mut command = command(
        directory.path(),
        &[
            "listener.security.protocol.map=PLAINTEXT:SASL_PLAINTEXT,CONTROLLER:PLAINTEXT",
            "sasl.enabled.mechanisms=PLAIN",
            "sasl.mechanism.inter.broker.protocol=PLAIN",
            "ottla.schema.registry.listener=127.0.0.1:0",
        ],
    );
    let said = findings(&command);
    assert!(
        said.contains("JAAS") && !said.contains("Kerberos"),
        "{said}"
    );
    let output = server::refused(command.env("KAFKA_CLIENT_USERS", "ann"));
    assert!(String::from_utf8_lossy(&output.stderr).contains("KAFKA_CLIENT_USERS cannot be used"));
}

#[test]
fn a_listener_that_only_the_stored_configuration_has_is_named() {
    let directory = TempDir::new().unwrap();
    let (path, [plain, login]) = (directory.path().to_owned(), free_ports());
    let listeners = format!("PLAINTEXT://127.0.0.1:{plain},CONTROLLER://127.0.0.1:0");
    let command = || {
        command(
            &path,
            &[
                &format!("listeners={listeners}"),
                "listener.security.protocol.map=PLAINTEXT:PLAINTEXT,LOGIN:SASL_PLAINTEXT,CONTROLLER:PLAINTEXT",
                "sasl.enabled.mechanisms=PLAIN",
                "listener.name.login.plain.sasl.jaas.config=org.apache.kafka.common.security.plain.PlainLoginModule required user_a=b;",
            ],
        )
    };
    let server = Server::spawn(command(), directory);

    succeed(
        &path,
        &format!(
            "ottla configs --bootstrap-server {} --alter --broker 1 --add-config 'listeners=[{listeners},LOGIN://127.0.0.1:{login}]'",
            server.address()
        ),
    );
    let directory = server.stop();
    for said in [
        findings(&command()),
        Server::spawn(command(), directory).into_log(),
    ] {
        assert!(
            said.contains("the dynamic setting listeners has it"),
            "{said}"
        );
    }
}

#[test]
fn a_stored_listener_gives_static_security_settings_their_effect() {
    let directory = TempDir::new().unwrap();
    let (path, [plain, login]) = (directory.path().to_owned(), free_ports());
    let listeners = format!("PLAINTEXT://127.0.0.1:{plain},CONTROLLER://127.0.0.1:0");
    let fixed = format!("listeners={listeners}");
    let with_mechanisms = || command(&path, &[&fixed, "sasl.enabled.mechanisms=PLAIN"]);
    let output = server::refused(&mut with_mechanisms());
    assert!(String::from_utf8_lossy(&output.stderr).contains("no listener uses SASL"));

    let server = Server::spawn(command(&path, &[&fixed]), directory);
    let added = format!(
        "listeners={listeners},LOGIN://127.0.0.1:{login}\n\
         listener.security.protocol.map=PLAINTEXT:PLAINTEXT,LOGIN:SASL_PLAINTEXT,CONTROLLER:PLAINTEXT\n\
         listener.name.login.sasl.enabled.mechanisms=PLAIN\n\
         listener.name.login.plain.sasl.jaas.config=org.apache.kafka.common.security.plain.PlainLoginModule required user_a=b;"
    );
    let files = TempDir::new().unwrap();
    std::fs::write(files.path().join("added"), added).unwrap();
    let address = server.address();
    succeed(
        files.path(),
        &format!(
            "ottla configs --bootstrap-server {address} --alter --broker 1 --add-config-file added"
        ),
    );
    let directory = server.stop();
    assert_eq!(server::check(&with_mechanisms(), &[]).0, 0);
    Server::spawn(with_mechanisms(), directory).stop();
}

#[test]
fn an_internal_topic_with_more_replicas_than_brokers_is_named() {
    for directory in [TempDir::new().unwrap(), Server::start_new().stop()] {
        let said = findings(&command(
            directory.path(),
            &["transaction.state.log.replication.factor=2"],
        ));
        assert!(
            said.contains("Transactions would not work") && !said.contains("groups would not"),
            "{said}"
        );
    }
}

//! Listeners and SASL settings that change while the node runs.

use std::net::{TcpListener, TcpStream};

use ottla_protocol::messages::MetadataRequest;
use ottla_test_wait as wait;
use tempfile::TempDir;

use super::{PACKAGE, peer::Peer};
use crate::{
    server::{self, Server, binary},
    shell::{run, write},
};

const LISTENERS: &str = "PLAINTEXT://127.0.0.1:0,CONTROLLER://127.0.0.1:0";
const JAAS: &str = "listener.name.new.plain.sasl.jaas.config";

/// Starts a server that advertises all of its listeners.
fn start(directory: TempDir) -> Server {
    let fixed = server::command(directory.path(), "127.0.0.1:0");
    let mut command = binary();
    command.arg("server-start");
    let arguments = fixed.get_args().filter_map(|it| it.to_str());
    for setting in arguments.filter(|it| it.contains('=') && !it.starts_with("advertised")) {
        command.arg(format!("--override={setting}"));
    }
    command.stderr(std::process::Stdio::piped());
    Server::spawn(command, directory)
}

fn configs(server: &Server, arguments: &str) -> (bool, String) {
    let address = server.address();
    let command = format!("ottla configs --bootstrap-server {address} --broker 1 {arguments}");
    run(server.directory(), &command)
}

fn set(server: &Server, properties: &str) -> (bool, String) {
    write(server.directory(), "change.txt", properties);
    configs(server, "--alter --add-config-file change.txt")
}

fn users(entries: &str) -> String {
    format!("{JAAS}={PACKAGE}.plain.PlainLoginModule required {entries};\n")
}

fn with_listener(address: &str) -> String {
    format!(
        "listeners={LISTENERS},NEW://{address}\n\
         listener.security.protocol.map=PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT,NEW:SASL_PLAINTEXT\n\
         listener.name.new.sasl.enabled.mechanisms=PLAIN\n\
         listener.name.new.plain.connections.max.reauth.ms=3600000\n"
    )
}

fn log_in(address: &str, user: &str) -> Option<Peer> {
    let mut peer = Peer::after_handshake(address, "PLAIN", 1);
    let (error, _) = peer.token(format!("\0{user}\0pencil").as_bytes())?;
    (error == 0).then_some(peer)
}

#[test]
fn a_listener_is_added_reconfigured_kept_and_removed() {
    let (server, address) = (start(TempDir::new().unwrap()), server::free_address());
    let new = &address.to_string();
    let (is_done, said) = set(&server, &(with_listener(new) + &users("user_alice=pencil")));
    assert!(is_done, "{said}");
    server.wait_for(&format!("Listening on NEW://{new}"));
    assert!(!Peer::open(new).is_served() && log_in(new, "bob").is_none());
    let mut alice = log_in(new, "alice").unwrap();
    // The broker registers the listener in the background.
    let request = MetadataRequest::default();
    wait::until("the new port is advertised", || {
        alice.call(12, &request).unwrap()["brokers"][0]["port"] == address.port()
    });

    let mut idle = log_in(new, "alice").unwrap();
    assert!(set(&server, &users("user_alice=crayon user_bob=pencil")).0);
    server.wait_for("Listener NEW has applied its dynamic SASL settings");
    assert!(log_in(new, "alice").is_none() && log_in(new, "bob").is_some());
    assert!(alice.is_served());
    assert_eq!(alice.handshake("PLAIN", 1), Some(0));
    assert_eq!(alice.token(b"\0alice\0pencil").unwrap().0, 58);
    assert!(idle.is_served());
    assert!(set(&server, &users("user_bob=pencil")).0);
    assert!(idle.is_closed());
    let (_, described) = configs(&server, "--describe");
    assert!(
        described.contains(JAAS) && !described.contains("pencil"),
        "{described}"
    );

    let server = start(server.stop());
    server.wait_for(&format!("Listening on NEW://{new}"));
    let mut bob = log_in(new, "bob").unwrap();
    assert!(configs(&server, "--alter --delete-config listeners").0);
    server.wait_for("Closed the listener NEW");
    assert!(bob.is_closed() && TcpStream::connect(address).is_err());
    assert!(!server.into_log().contains("pencil"));
}

#[test]
fn a_change_that_the_node_cannot_apply_is_refused() {
    let server = start(TempDir::new().unwrap());
    let taken = TcpListener::bind("127.0.0.1:0").unwrap();
    let taken = &taken.local_addr().unwrap().to_string();
    let (any, alice) = (with_listener("127.0.0.1:0"), users("user_alice=pencil"));
    for (change, reason) in [
        (with_listener(taken) + &alice, "Address already in use"),
        (any.clone(), "Listener NEW: "),
        (
            any.clone() + &users("user_a=\"${file:/a:b}\""),
            "refers to a config provider",
        ),
        (any.replace("NEW:SASL_PLAINTEXT", "NEW:SSL"), "ssl.keystore"),
        (
            any.replace(",NEW:SASL_PLAINTEXT", ""),
            "No security protocol defined",
        ),
        (
            any.replace("PLAINTEXT:PLAINTEXT", "PLAINTEXT:SSL"),
            "in the static configuration",
        ),
        (
            "listeners=PLAINTEXT://127.0.0.1:0".to_owned(),
            "controller.listener.names",
        ),
    ] {
        let (is_done, said) = set(&server, &change);
        assert!(!is_done && said.contains(reason), "{change}\n{said}");
    }
    // librdkafka's own tests set this one.
    assert!(set(&server, "sasl.kerberos.min.time.before.relogin=58000").0);
    server.wait_for("sasl.kerberos.min.time.before.relogin of broker 1 has no effect");
}

#[test]
fn a_stored_listener_whose_port_is_taken_does_not_stop_the_start() {
    let (server, address) = (start(TempDir::new().unwrap()), server::free_address());
    let new = &address.to_string();
    assert!(set(&server, &(with_listener(new) + &users("user_alice=pencil"))).0);
    let directory = server.stop();
    let taken = TcpListener::bind(address).unwrap();
    let server = start(directory);
    server.wait_for("Listener NEW is not served");
    drop(taken);
    assert!(set(&server, "num.replica.fetchers=2").0);
    server.wait_for(&format!("Listening on NEW://{new}"));
    assert!(log_in(new, "alice").is_some());
}

#[test]
fn stored_listeners_do_not_undo_an_edit_of_the_file() {
    let (server, new) = (start(TempDir::new().unwrap()), server::free_address());
    assert!(
        set(
            &server,
            &(with_listener(&new.to_string()) + &users("user_alice=pencil"))
        )
        .0
    );
    let directory = server.stop();
    let mut command = server::command(directory.path(), "127.0.0.1:0");
    command.args(
        super::settings(&[])
            .iter()
            .map(|it| format!("--override={it}")),
    );
    let (code, findings) = server::check(&command, &[]);
    assert_eq!(code, 3, "{findings:#?}");
    let server = Server::spawn(command, directory);
    server.wait_for("Skipped invalid settings");
    assert!(
        !Peer::open(server.address()).is_served() && log_in(server.address(), "alice").is_some()
    );
}

#[test]
fn a_listener_whose_stored_settings_are_unusable_is_not_served_with_the_static_ones() {
    let (directory, address) = (TempDir::new().unwrap(), server::free_address());
    let fixed = with_listener(&address.to_string()) + &users("user_alice=pencil");
    let command = |directory: &TempDir, more: &str| {
        let mut command = server::command(directory.path(), "127.0.0.1:0");
        command.args(
            fixed
                .lines()
                .chain(more.lines())
                .map(|it| format!("--override={it}")),
        );
        command
    };
    let scram = format!(
        "listener.name.new.scram-sha-256.sasl.jaas.config={PACKAGE}.scram.ScramLoginModule required;"
    );
    let server = Server::spawn(command(&directory, &scram), directory);
    let (is_done, said) = set(
        &server,
        "listener.name.new.sasl.enabled.mechanisms=SCRAM-SHA-256",
    );
    assert!(is_done, "{said}");
    let directory = server.stop();
    let without_scram = command(&directory, "");
    assert_eq!(server::check(&without_scram, &[]).0, 3);
    let server = Server::spawn(without_scram, directory);
    server.wait_for("Listener NEW is not served");
    assert!(TcpStream::connect(address).is_err());
}

#[test]
fn a_broker_keeps_an_inter_broker_login_that_it_accepts() {
    let server = super::start(&[]);
    let login = format!("{PACKAGE}.plain.PlainLoginModule required username=alice");
    let client = format!(
        "security.protocol=SASL_PLAINTEXT\nsasl.mechanism=PLAIN\nsasl.jaas.config={login} password=pencil;"
    );
    write(server.directory(), "client.txt", &client);
    let entry = format!(
        "listener.name.plaintext.plain.sasl.jaas.config={login} password=typo user_alice=pencil;"
    );
    write(server.directory(), "change.txt", &entry);
    let (is_done, said) = configs(
        &server,
        "--command-config client.txt --alter --add-config-file change.txt",
    );
    assert!(
        !is_done && said.contains("own username and password"),
        "{said}"
    );
}

//! The lines that the server logs at a start, and about connections.
#![allow(clippy::unwrap_used, reason = "a test fails by panicking")]

use std::{
    io::{Read as _, Write as _},
    net::TcpStream,
    process::Command,
};

mod server;

#[test]
fn a_start_after_a_kill_says_which_logs_it_recovers() {
    let server = server::Server::start_new();
    let created = Command::new(env!("CARGO_BIN_EXE_ottla"))
        .args(["topics", "--create", "--topic", "t", "--partitions", "3"])
        .args(["--bootstrap-server", server.address()])
        .status();
    assert!(created.unwrap().success());
    server.wait_for("INFO Created topic t with topic id ");

    let server = server::Server::start(server.kill());
    let directory = server.directory().display();
    let line = format!(
        "INFO Recovering 3 logs from {directory} since no clean shutdown file was found (ottla_broker::broker)"
    );
    server.wait_for(&line);
    server.wait_for("INFO Loaded 3 logs in ");

    let server = server::Server::start(server.stop());
    let line = server.wait_for(" logs");
    assert!(line.contains("INFO Loaded 3 logs in "), "{line}");
    server.stop();
}

#[test]
fn a_client_of_another_protocol_is_told_with_its_address() {
    let server = server::Server::start_new();
    let mut client = TcpStream::connect(server.address()).unwrap();
    let address = client.local_addr().unwrap();
    client.write_all(b"GET / HTTP/1.1\r\n\r\n").unwrap();
    // However the system ends the connection.
    client.read_to_end(&mut Vec::new()).unwrap_or_default();
    let line = server.wait_for(&format!("WARN Closing the connection from {address} "));
    assert!(
        line.contains("it announced a request of 1195725856 bytes"),
        "{line}"
    );
    server.stop();
}

#[test]
fn json_lines_have_the_url_of_the_admin_listener() {
    let settings = [
        "ottla.log.format=json",
        "ottla.admin.listener=127.0.0.1:0",
        "no\"such\nkey=1",
    ];
    let log = server::Server::start_with(tempfile::TempDir::new().unwrap(), &settings).into_log();
    let lines = log
        .lines()
        .map(|line| serde_json::from_str::<serde_json::Value>(line).expect(line));
    let messages: Vec<_> = lines
        .map(|line| line["message"].as_str().unwrap().to_owned())
        .collect();
    for part in [
        "The console is at http://127.0.0.1:",
        "such",
        "shut down completed",
    ] {
        assert!(
            messages.iter().any(|it| it.contains(part)),
            "{part} in {log}"
        );
    }
}

//! The lines that the server logs at a start, and about connections, and the form of all lines.

use std::{
    fs,
    io::{Read as _, Write as _},
    net::TcpStream,
    path::Path,
};

use crate::server::{self, binary};

#[test]
fn a_start_after_a_kill_says_which_logs_it_recovers() {
    let server = server::Server::start_new();
    let created = binary()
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

/// The sources whose messages can reach the log of the server, the console or the mirror.
const LOGGING: &str = "bins/ottla crates/broker crates/services/console crates/groups crates/server/http crates/server/interbroker crates/server/login \
    crates/metadata crates/services/mirror-maker crates/server/net crates/server/node crates/server/quorum crates/raft crates/replication crates/server/security \
    crates/server/shares crates/storage crates/server/tls crates/server/transactions";

/// The lines below `path` that format a value for programmers, outside of tests, assertions and `Debug` itself.
fn find_debug_formatting(path: &Path, found: &mut Vec<String>) {
    if path.ends_with("tests") || path.ends_with("tests.rs") {
        return;
    }
    if path.is_dir() {
        let entries = fs::read_dir(path).unwrap();
        return entries.for_each(|it| find_debug_formatting(&it.unwrap().path(), found));
    }
    let text = String::from_utf8_lossy(&fs::read(path).unwrap()).into_owned();
    let is_rust = path.extension().is_some_and(|it| it == "rs");
    let source = text
        .split("#[cfg(test)]\nmod tests {")
        .next()
        .filter(|_| is_rust);
    let mut exempt_below = None;
    for (index, line) in source.unwrap_or_default().lines().enumerate() {
        let code = line.trim_start();
        let indent = line.len() - code.len();
        if code.is_empty() || code.starts_with("//") || exempt_below.is_some_and(|it| indent > it) {
            continue;
        }
        let has = |parts: &[&str]| parts.iter().any(|part| code.contains(part));
        exempt_below =
            has(&["Debug for ", "fn record_debug", "assert", "panic!("]).then_some(indent);
        let is_field = code.starts_with('?') || has(&["!(?", " = ?", ", ?"]);
        if exempt_below.is_none() && (is_field || has(&[":?}", ":#?}", "escape_debug"])) {
            found.push(format!("{}:{}: {code}", path.display(), index + 1));
        }
    }
}

#[test]
fn no_message_uses_debug_formatting() {
    let root = Path::new(env!("CARGO_MANIFEST_DIR")).join("../..");
    let mut found = Vec::new();
    for package in LOGGING.split(' ') {
        find_debug_formatting(&root.join(package).join("src"), &mut found);
    }
    assert!(
        found.is_empty(),
        "use Display, or Escaped, Quoted or joined of ottla_types::text:\n{}",
        found.join("\n")
    );
}

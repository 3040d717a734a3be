//! Peers that stall, or speak another protocol.

use std::{
    io::{ErrorKind, Read, Write},
    net::TcpStream,
    time::Duration,
};

use rustix::process::{Resource, getrlimit, setrlimit};

use super::{Pki, block_on, connector, round_trip};

fn connect(address: &str, first: &[u8]) -> TcpStream {
    let mut stream = TcpStream::connect(address).unwrap();
    stream
        .set_read_timeout(Some(Duration::from_secs(20)))
        .unwrap();
    stream.write_all(first).unwrap();
    stream
}

/// Everything that the server sends until it closes the connection.
fn rest(stream: &mut TcpStream) -> Vec<u8> {
    let mut bytes = Vec::new();
    if let Err(error) = stream.read_to_end(&mut bytes) {
        assert_eq!(error.kind(), ErrorKind::ConnectionReset);
    }
    bytes
}

#[test]
fn five_thousand_stalled_handshakes_take_bounded_memory_and_keep_nobody_out() {
    if ottla_test_wait::skip_without_proc() {
        return;
    }
    let mut files = getrlimit(Resource::Nofile);
    files.current = files.maximum.or(files.current);
    setrlimit(Resource::Nofile, files).unwrap();
    let pki = Pki::new();
    let settings = [
        "ottla.authentication.timeout.ms=600000",
        "socket.listen.backlog.size=4096",
    ];
    let (server, address) = pki.serve("SSL", &settings);
    let before = server.peak_data();

    // Three records with the beginning of a hello of 60,000 bytes. Together these would take 234 MiB.
    let record = |body: &[u8]| [&[22, 3, 1, 0x40, 0], body, &vec![3; 0x4000 - body.len()]].concat();
    let hello = [record(&[1, 0, 0xea, 0x60]), record(&[]), record(&[])].concat();
    let mut stalled: Vec<_> = (0..5000).map(|_| connect(&address, &hello)).collect();

    block_on(round_trip(
        &connector(&address, &pki.client(None)),
        "served",
    ))
    .unwrap();
    server.wait_for("too many TLS handshakes are in progress");
    for stream in &mut stalled[..4000] {
        assert_eq!(rest(stream), b"");
    }
    let growth = server.peak_data().saturating_sub(before);
    assert!(growth < 128 << 20, "{growth} bytes");
}

#[test]
fn a_handshake_has_a_deadline_and_other_protocols_are_explained() {
    let (server, address) = Pki::new().serve("SSL", &["ottla.authentication.timeout.ms=1000"]);
    let mut stalled = [connect(&address, &[]), connect(&address, &[22, 3, 1])];

    let tls_1_1 = [22, 3, 1, 0, 200, 1, 0, 0, 196, 3, 2];
    for (first, alert, logged) in [
        (
            &[0, 0, 0, 10, 0, 18][..],
            80,
            "Set its security.protocol to SSL",
        ),
        (b"GET / HTTP/1.0\r\n\r\n", 80, "such as HTTP"),
        (&tls_1_1, 70, "TLS 1.1 or older"),
    ] {
        assert_eq!(
            rest(&mut connect(&address, first)),
            [21, 3, 3, 0, 2, 2, alert]
        );
        server.wait_for(logged);
    }
    assert_eq!(rest(&mut connect(server.address(), &tls_1_1)), b"");
    server.wait_for("This looks like a TLS handshake");
    for stream in &mut stalled {
        assert_eq!(rest(stream), b"");
    }
}

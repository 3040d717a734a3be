//! Handshakes and data over loopback sockets.

use std::{future::poll_fn, io};

use ottla_tls::{TlsError, TlsStream};
use tokio::{
    io::{AsyncReadExt, AsyncWriteExt},
    net::{TcpListener, TcpStream},
};

use crate::{load, pem};

type Properties<'a> = [(&'a str, &'a str)];

/// The streams of the client and the server.
async fn connect(
    client: &Properties<'_>,
    server: &Properties<'_>,
    host: &str,
) -> (io::Result<TlsStream>, io::Result<TlsStream>) {
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let socket = TcpStream::connect(listener.local_addr().unwrap())
        .await
        .unwrap();
    let accept = async {
        let mut stream = load(server).unwrap().accept(listener.accept().await?.0)?;
        poll_fn(|cx| stream.poll_handshake(cx)).await?;
        Ok(stream)
    };
    let client = load(client).unwrap();
    tokio::join!(client.connect(host, socket), accept)
}

fn reason(result: io::Result<TlsStream>) -> String {
    TlsError::of(&result.unwrap_err()).unwrap().to_string()
}

fn with<'a>(file: &'a str, key: &'a str, value: &'a str) -> Vec<(&'a str, &'a str)> {
    [pem(file), vec![(key, value)]].concat()
}

#[tokio::test]
async fn data_arrives_whole_in_both_directions_whatever_the_sizes() {
    let data: Vec<u8> = (0..251).cycle().take(3 << 20).collect();
    for protocol in ["TLSv1.2", "TLSv1.3"] {
        let client = with("one-all.pem", "protocol", protocol);
        let (client, server) = connect(&client, &pem("one-all.pem"), "127.0.0.1").await;
        let exchange = async |stream: TlsStream, sizes: [usize; 4]| {
            let (mut reader, mut writer) = tokio::io::split(stream);
            let write = async {
                let mut rest = data.as_slice();
                for size in sizes.into_iter().cycle() {
                    match writer.write(&rest[..size.min(rest.len())]).await.unwrap() {
                        0 => break,
                        written => rest = &rest[written..],
                    }
                }
                writer.shutdown().await.unwrap();
            };
            let read = async {
                let mut received = Vec::new();
                for size in sizes.into_iter().cycle() {
                    let mut part = vec![0; size];
                    match reader.read(&mut part).await.unwrap() {
                        0 => break,
                        length => received.extend_from_slice(&part[..length]),
                    }
                }
                assert!(received == data);
            };
            tokio::join!(write, read);
        };
        tokio::join!(
            exchange(client.unwrap(), [1, 16_384, 300_000, 7]),
            exchange(server.unwrap(), [16_385, 3, 1000, 70_000])
        );
    }
}

#[tokio::test]
async fn the_host_name_is_verified_unless_that_is_turned_off() {
    let own = pem("curve-all.pem");
    let (client, server) = connect(&own, &own, "elsewhere").await;
    assert!(
        reason(client).ends_with("its subject alternative names are [DNS:localhost, IP:127.0.0.1]")
    );
    assert!(reason(server).contains("CertificateUnknown"));
    // The common name does not count beside DNS names.
    assert!(reason(connect(&own, &own, "curve").await.0).contains("not for the host curve"));

    let off = ("endpoint.identification.algorithm", "");
    let client = with("curve-all.pem", off.0, off.1);
    connect(&client, &own, "elsewhere").await.0.unwrap();
    assert!(reason(connect(&[off], &own, "localhost").await.0).contains("system's trust store"));
}

#[tokio::test]
async fn certificates_that_only_java_would_accept_are_verified_too() {
    for protocol in ["TLSv1.2", "TLSv1.3"] {
        let old = [
            with("version-1.pem", "client.auth", "required"),
            vec![("enabled.protocols", protocol)],
        ];
        let old = old.concat();
        let (_client, server) = connect(&old, &old, "localhost").await;
        assert_eq!(server.unwrap().peer_subject().unwrap(), "CN=localhost");
        assert!(reason(connect(&old, &old, "127.0.0.1").await.0).contains("not for the host"));
    }
    let forged = pem("forged-version-1.pem");
    assert!(
        reason(connect(&forged, &forged, "localhost").await.0)
            .contains("not a certificate authority")
    );

    // A trusted certificate that is no authority is accepted itself, but cannot sign others.
    let trusting = |file| {
        [
            ("truststore.location", file),
            ("truststore.password", "secret"),
        ]
    };
    connect(&trusting("legacy.p12"), &pem("curve-all.pem"), "localhost")
        .await
        .0
        .unwrap();
    assert!(
        reason(
            connect(&trusting("legacy.p12"), &forged, "localhost")
                .await
                .0
        )
        .contains("not a certificate authority")
    );
    // The issuers in a key entry are not trusted.
    assert!(
        reason(
            connect(&trusting("one.jks"), &pem("curve-all.pem"), "localhost")
                .await
                .0
        )
        .contains("no chain")
    );
}

#[tokio::test]
async fn a_client_certificate_is_required_or_requested() {
    let server = |mode| with("curve-all.pem", "client.auth", mode);
    // Its issuer is not trusted, so it is not offered.
    let stranger = pem("odd-subject.pem");
    let (client, refused) = connect(&stranger, &server("required"), "localhost").await;
    assert!(reason(refused).contains("sent no certificate"));
    let error = client.unwrap().read_u8().await.unwrap_err();
    assert!(
        TlsError::of(&error)
            .unwrap()
            .to_string()
            .contains("CertificateRequired")
    );

    for (client, mode, subject) in [
        (&stranger, "requested", None),
        (
            &pem("one-all.pem"),
            "requested",
            Some("CN=one,OU=Ops,O=Acme"),
        ),
        (&pem("one-all.pem"), "none", None),
    ] {
        let (_client, accepted) = connect(client, &server(mode), "localhost").await;
        assert_eq!(accepted.unwrap().peer_subject().as_deref(), subject);
    }
}

#[tokio::test]
async fn protocols_and_cipher_suites_are_restricted() {
    let only = |key, value| with("curve-all.pem", key, value);
    let suite = |name| only("cipher.suites", name);
    for (client, server) in [
        (
            only("protocol", "TLSv1.2"),
            only("enabled.protocols", "TLSv1.3"),
        ),
        (
            suite("TLS_AES_128_GCM_SHA256"),
            suite("TLS_AES_256_GCM_SHA384"),
        ),
    ] {
        assert!(
            reason(connect(&client, &server, "localhost").await.1).contains("no common protocol")
        );
    }
    let server = suite("TLS_RSA_WITH_AES_128_CBC_SHA, TLS_ECDHE_ECDSA_WITH_AES_128_GCM_SHA256");
    assert_eq!(load(&server).unwrap().warnings().len(), 1);
    let (client, _server) = connect(&pem("curve-all.pem"), &server, "localhost").await;
    assert!(format!("{:?}", client.unwrap()).contains("TLSv1_2"));
}

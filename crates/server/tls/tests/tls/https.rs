//! Requests to identity providers, whose certificates are verified as those of brokers are.

use std::{future::poll_fn, thread, time::Duration};

use ottla_security::Secret;
use ottla_tls::{ClientAuth, Context, KeyStore, Settings, TrustStore, https_agent};
use tokio::io::{AsyncReadExt, AsyncWriteExt};

use crate::pki::{PEER_KEY, Template, chain_of, der::Der, pem};

fn settings(own: &[Der], trusted: &[Der]) -> Settings {
    Settings {
        trust_store: Some(TrustStore::Pem(pem("CERTIFICATE", trusted))),
        key_store: (!own.is_empty()).then(|| KeyStore::Pem {
            key: Secret::new(pem("PRIVATE KEY", std::slice::from_ref(&PEER_KEY))),
            certificate_chain: pem("CERTIFICATE", own),
            key_password: None,
        }),
        ..Settings::default()
    }
}

/// The body of a provider's response, which is the subject of the client, or the client's error.
fn get(client: &Settings, mut provider: Settings) -> String {
    provider.client_auth = ClientAuth::Requested;
    let listener = std::net::TcpListener::bind("127.0.0.1:0").unwrap();
    let url = format!(
        "https://localhost:{}/keys",
        listener.local_addr().unwrap().port()
    );
    let provider = thread::spawn(move || {
        let (socket, _) = listener.accept()?;
        socket.set_nonblocking(true)?;
        tokio::runtime::Builder::new_current_thread()
            .enable_io()
            .build()?
            .block_on(async {
                let mut stream = Context::load(&provider)
                    .unwrap()
                    .accept(socket.try_into()?)?;
                poll_fn(|cx| stream.poll_handshake(cx)).await?;
                let mut request = Vec::new();
                while !request.ends_with(b"\r\n\r\n") {
                    request.push(stream.read_u8().await?);
                }
                let body = stream
                    .peer_subject()
                    .unwrap_or_else(|| "anonymous".to_owned());
                let response = format!(
                    "HTTP/1.1 200 OK\r\nContent-Length: {}\r\n\r\n{body}",
                    body.len()
                );
                stream.write_all(response.as_bytes()).await?;
                stream.shutdown().await
            })
    });
    let response = https_agent(client, Duration::from_secs(60))
        .unwrap()
        .get(url)
        .call();
    let body = response.and_then(|mut it| it.body_mut().read_to_string());
    drop(provider.join().unwrap());
    body.unwrap_or_else(|error| error.to_string())
}

#[test]
fn a_provider_is_verified_like_a_broker() {
    let root = Template::authority("CN=root");
    let issued =
        |subject, extensions| chain_of(&[Template::peer(subject).with(extensions), root.clone()]);
    let self_signed = chain_of(&[Template::peer("CN=provider").with("!ca | names dns:localhost")]);
    for (chain, expected) in [
        (self_signed, "anonymous"),
        (issued("CN=localhost", ""), "anonymous"),
        (
            issued("CN=other", ""),
            "is refused: it is not for the host localhost",
        ),
        (
            issued("CN=localhost", "usage encipher"),
            "without digitalSignature",
        ),
    ] {
        let trusted = &chain[chain.len() - 1..];
        let mut client = settings(&[], trusted);
        client.verify_host_name = false;
        let answer = get(&client, settings(&chain, trusted));
        assert!(answer.contains(expected), "{answer}");
    }
}

#[test]
fn a_provider_gets_the_client_certificate() {
    let chain = chain_of(&[
        Template::peer("CN=localhost"),
        Template::authority("CN=root"),
    ]);
    let both = settings(&chain, &chain[1..]);
    assert_eq!(get(&both, both.clone()), "CN=localhost");
}

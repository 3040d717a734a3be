//! A handshake with a peer that sends a chain as it is given.

use std::{
    future::poll_fn,
    io,
    net::{TcpListener, TcpStream},
    sync::{Arc, LazyLock},
};

use ottla_tls::{Authority, ClientAuth, Context, Issued, KeyStore, Settings, TlsError};
use rustls::{
    ClientConfig, ClientConnection, Connection, RootCertStore, ServerConfig, ServerConnection,
    crypto::aws_lc_rs::{default_provider, sign::any_supported_type},
    pki_types::{CertificateDer, PrivatePkcs8KeyDer, pem::PemObject},
    sign::{CertifiedKey, SingleCertAndKey},
};

use super::{PEER_KEY, der::Der};

/// The authority and the key of the side under test, when it is the server.
static SERVER: LazyLock<(String, Issued)> = LazyLock::new(|| {
    let authority = Authority::new("server's authority", 0..1 << 33).unwrap();
    (
        authority.certificate(),
        authority
            .issue("server", &["localhost"], 0..1 << 33)
            .unwrap(),
    )
});

/// The role of the peer.
#[derive(Clone, Copy, Debug)]
pub(crate) enum Role<'a> {
    Client,
    /// A server that is reached under this host name.
    Server(&'a str),
}

impl Role<'_> {
    /// The context of the side under test.
    pub(crate) fn context(self, mut settings: Settings) -> Result<Context, ottla_tls::ConfigError> {
        if matches!(self, Role::Client) {
            settings.client_auth = ClientAuth::Required;
            settings.key_store = Some(KeyStore::Pem {
                key: SERVER.1.key.clone(),
                certificate_chain: SERVER.1.certificate.clone(),
                key_password: None,
            });
        }
        Context::load(&settings)
    }
}

/// Lets a peer present `chain`. Returns the subject that `context` has accepted, or the reason of its refusal.
pub(crate) fn judge(context: &Context, role: Role<'_>, chain: &[Der]) -> Result<String, String> {
    let listener = TcpListener::bind("127.0.0.1:0").unwrap();
    let own = TcpStream::connect(listener.local_addr().unwrap()).unwrap();
    let (mut socket, _) = listener.accept().unwrap();
    own.set_nonblocking(true).unwrap();
    for socket in [&own, &socket] {
        socket.set_nodelay(true).unwrap();
    }
    let mut peer = peer(role, chain);
    // The socket is returned, so that it stays open until the other side is done.
    let peer = std::thread::spawn(move || (peer.complete_io(&mut socket), socket));
    let runtime = tokio::runtime::Builder::new_current_thread()
        .enable_io()
        .build()
        .unwrap();
    let subject: io::Result<_> = runtime.block_on(async {
        let socket = tokio::net::TcpStream::from_std(own)?;
        let mut stream = match role {
            Role::Server(host) => context.connect(host, socket).await?,
            Role::Client => context.accept(socket)?,
        };
        poll_fn(|cx| stream.poll_handshake(cx)).await?;
        Ok(stream.peer_subject().unwrap())
    });
    drop(peer.join().unwrap());
    subject.map_err(|error| TlsError::of(&error).unwrap().to_string())
}

fn peer(role: Role<'_>, chain: &[Der]) -> Connection {
    let key = any_supported_type(&PrivatePkcs8KeyDer::from(PEER_KEY.as_slice()).into()).unwrap();
    let chain = chain.iter().cloned().map(CertificateDer::from).collect();
    let own = Arc::new(SingleCertAndKey::from(CertifiedKey::new(chain, key)));
    let provider = Arc::new(default_provider());
    if matches!(role, Role::Server(_)) {
        let config = ServerConfig::builder_with_provider(provider)
            .with_safe_default_protocol_versions()
            .unwrap()
            .with_no_client_auth()
            .with_cert_resolver(own);
        return ServerConnection::new(config.into()).unwrap().into();
    }
    let mut roots = RootCertStore::empty();
    roots
        .add(CertificateDer::from_pem_slice(SERVER.0.as_bytes()).unwrap())
        .unwrap();
    let config = ClientConfig::builder_with_provider(provider)
        .with_safe_default_protocol_versions()
        .unwrap()
        .with_root_certificates(roots)
        .with_client_cert_resolver(own);
    ClientConnection::new(config.into(), "localhost".try_into().unwrap())
        .unwrap()
        .into()
}

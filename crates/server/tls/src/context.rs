//! Loaded stores, and the rustls configurations that are built from them.

use std::{fmt, future::poll_fn, io, net::Ipv4Addr, sync::Arc};

use ottla_types::text::Quoted;
use rustls::{
    ClientConfig, ServerConfig,
    client::{Resumption, UnbufferedClientConnection},
    crypto::{CryptoProvider, aws_lc_rs::default_provider},
    pki_types::ServerName,
    server::{NoServerSessionStorage, UnbufferedServerConnection},
};
use tokio::net::TcpStream;

use crate::{
    Certificate, ClientAuth, ConfigError, Settings, TlsError, TlsStream,
    keys::Keys,
    protocols::Protocols,
    revocation::RevocationFile,
    settings::{CIPHER_SUITES, KEYSTORE_LOCATION, TRUSTSTORE_LOCATION},
    store,
    stream::Session,
    trust::Trust,
    verifier::Verifier,
};

/// The keys, trusted certificates and protocols of one side of TLS connections.
///
/// The stores are read once, and the revocation lists whenever their file has changed. Sessions are never resumed, so every connection is verified with the current stores.
pub struct Context {
    pub(crate) client: Arc<ClientConfig>,
    pub(crate) server: Arc<ServerConfig>,
    pub(crate) verifier: Arc<Verifier>,
    pub(crate) keys: Arc<Keys>,
    /// `None` for the system's trust store.
    pub(crate) trust: Option<Arc<Trust>>,
    admits_public_certificates: bool,
    warnings: Vec<String>,
}

impl Context {
    /// Reads the stores of a client.
    ///
    /// # Errors
    /// A store cannot be read, a key does not match its certificate, or no protocol or cipher suite remains.
    pub fn load(settings: &Settings) -> Result<Self, ConfigError> {
        let mut warnings = Vec::new();
        let protocols = Protocols::of(settings, &mut warnings)?;
        let keys = settings.key_store.as_ref().map(store::load_keys);
        let keys = Arc::new(keys.transpose()?.unwrap_or_default());
        let trust = settings.trust_store.as_ref().map(store::load_trusted);
        let trust = trust.transpose()?.map(|it| Arc::new(Trust::new(it)));

        let provider = Arc::new(CryptoProvider {
            cipher_suites: protocols.suites,
            ..default_provider()
        });
        let algorithms = provider.signature_verification_algorithms;
        let open = |path| RevocationFile::open(path, trust.clone(), settings.is_stored);
        let revocation = settings.crl_file.as_deref().map(open).transpose()?;
        let verifier = Arc::new(Verifier::new(
            settings,
            trust.clone(),
            revocation,
            algorithms,
        ));
        let unusable = |error: rustls::Error| ConfigError::new(CIPHER_SUITES, error.to_string());

        let mut client = ClientConfig::builder_with_provider(Arc::clone(&provider))
            .with_protocol_versions(&protocols.client_versions)
            .map_err(unusable)?
            .dangerous()
            .with_custom_certificate_verifier(verifier.clone())
            .with_client_cert_resolver(keys.clone());
        client.resumption = Resumption::disabled();

        let mut server = ServerConfig::builder_with_provider(provider)
            .with_protocol_versions(&protocols.server_versions)
            .map_err(unusable)?
            .with_client_cert_verifier(verifier.clone())
            .with_cert_resolver(keys.clone());
        server.ignore_client_order = true;
        server.session_storage = Arc::new(NoServerSessionStorage {});
        server.send_tls13_tickets = 0;

        Ok(Self {
            client: Arc::new(client),
            server: Arc::new(server),
            verifier,
            keys,
            trust,
            admits_public_certificates: false,
            warnings,
        })
    }

    /// Reads the stores of a listener.
    ///
    /// # Errors
    /// The errors of [`Self::load`], a key store that is missing or has no private key, and client authentication without a
    /// trust store.
    pub fn load_server(settings: &Settings) -> Result<Self, ConfigError> {
        let mut context = Self::load(settings)?;
        match context.keys.keys.as_slice() {
            [] => {
                let cause = match settings.key_store {
                    Some(_) => "the key store contains only trusted certificates",
                    None => "no key store is configured",
                };
                let error = ConfigError::new(KEYSTORE_LOCATION, "A TLS listener needs a private key");
                return Err(error.because(cause));
            }
            [_] => {}
            [first, ..] => context.warnings.push(format!(
                "The key store has several keys. Clients that support its algorithm get the key {}.",
                Quoted(&first.alias)
            )),
        }
        context.admits_public_certificates =
            settings.client_auth != ClientAuth::None && context.trust.is_none();
        if context.admits_public_certificates && !settings.is_stored {
            let error =
                ConfigError::new(TRUSTSTORE_LOCATION, "ssl.client.auth needs a trust store");
            return Err(
                error.because("without one, a certificate of any public authority would log in")
            );
        }
        Ok(context)
    }

    /// Whether a listener accepts client certificates of the system's authorities. See [`Settings::is_stored`].
    #[must_use]
    pub const fn admits_public_certificates(&self) -> bool {
        self.admits_public_certificates
    }

    /// Sentences about settings that were skipped, or are probably mistakes.
    #[must_use]
    pub fn warnings(&self) -> &[String] {
        &self.warnings
    }

    /// Sentences about revocation lists that have expired or will soon, at `now` in seconds since the Unix epoch.
    ///
    /// Reads their file again if it has changed.
    #[must_use]
    pub fn revocation_warnings(&self, now: i64) -> Vec<String> {
        let file = self.verifier.revocation.as_ref();
        file.map_or_else(Vec::new, |it| it.current().expiry_warnings(now))
    }

    /// The issuer of each revocation list that expires, and its period in seconds since 1970.
    ///
    /// Reads their file again if it has changed.
    #[must_use]
    pub fn revocation_periods(&self) -> Vec<(String, std::ops::Range<i64>)> {
        let file = self.verifier.revocation.as_ref();
        file.map_or_else(Vec::new, |it| it.current().periods())
    }

    /// The certificates that this side presents, with their issuers. The preferred key's certificate is first.
    pub fn own_certificates(&self) -> impl Iterator<Item = &Certificate> {
        self.keys.keys.iter().flat_map(|key| &key.chain)
    }

    /// The certificates in the configured trust store that have issued one of [`Self::own_certificates`].
    pub fn own_authorities(&self) -> impl Iterator<Item = &Certificate> {
        let trusted = self.trust.iter().flat_map(|trust| &trust.certificates);
        trusted.filter(|it| self.own_certificates().any(|own| own.is_issued_by(it)))
    }

    /// Performs the handshake of a client that has connected `socket` to `host`, a name or an IP address.
    ///
    /// With TLS 1.3, a server that refuses the client's certificate says so only at the first read.
    ///
    /// # Errors
    /// A [`TlsError`] if the handshake is refused by either side, otherwise the error of the socket.
    pub async fn connect(&self, host: &str, socket: TcpStream) -> io::Result<TlsStream> {
        let name = match ServerName::try_from(host.to_owned()) {
            Ok(name) => name,
            // An address is not sent to the server.
            Err(_) if !self.verifier.verify_host_name => Ipv4Addr::UNSPECIFIED.into(),
            Err(_) => {
                return Err(TlsError::new(format!(
                    "no certificate can be for the host name {}",
                    Quoted(host)
                ))
                .into());
            }
        };
        let session = UnbufferedClientConnection::new(Arc::clone(&self.client), name);
        let session = Session::Client(session.map_err(TlsError::from)?);
        let mut stream = TlsStream::new(socket, session);
        poll_fn(|cx| stream.poll_handshake(cx)).await?;
        Ok(stream)
    }

    /// Begins the handshake of a server. [`TlsStream::poll_handshake`] carries it out.
    ///
    /// # Errors
    /// rustls cannot create a session.
    pub fn accept(&self, socket: TcpStream) -> io::Result<TlsStream> {
        let session = UnbufferedServerConnection::new(Arc::clone(&self.server));
        let session = Session::Server(session.map_err(TlsError::from)?);
        Ok(TlsStream::new(socket, session))
    }
}

impl fmt::Debug for Context {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Context")
            .field("certificate", &self.own_certificates().next())
            .finish_non_exhaustive()
    }
}

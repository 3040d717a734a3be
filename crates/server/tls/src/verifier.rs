//! Connects [`Trust`] with the handshakes of rustls.

use std::sync::Arc;

use rustls::{
    CertificateError, DigitallySignedStruct, DistinguishedName, Error, OtherError, PeerMisbehaved,
    SignatureScheme,
    client::danger::{HandshakeSignatureValid, ServerCertVerified, ServerCertVerifier},
    crypto::{WebPkiSupportedAlgorithms, verify_tls13_signature_with_raw_key},
    pki_types::{CertificateDer, ServerName, UnixTime},
    server::danger::{ClientCertVerified, ClientCertVerifier},
};
use webpki::RawPublicKeyEntity;

use crate::{
    Certificate, ClientAuth, Settings, TlsError,
    revocation::RevocationFile,
    trust::{Claim, Role, SYSTEM, Trust},
};

/// The most bytes of trusted names that a server sends. Java refuses handshake messages above 32 KiB.
const MAX_HINT_BYTES: usize = 30_000;

/// Verifies the certificates of servers and clients.
#[derive(Clone, Debug)]
pub(crate) struct Verifier {
    /// `None` for the system's trust store.
    trust: Option<Arc<Trust>>,
    pub(crate) revocation: Option<Arc<RevocationFile>>,
    /// The names of the trusted certificates, by which a client selects its own.
    hints: Vec<DistinguishedName>,
    algorithms: WebPkiSupportedAlgorithms,
    client_auth: ClientAuth,
    pub(crate) verify_host_name: bool,
}

impl Verifier {
    pub(crate) fn new(
        settings: &Settings,
        trust: Option<Arc<Trust>>,
        revocation: Option<RevocationFile>,
        algorithms: WebPkiSupportedAlgorithms,
    ) -> Self {
        let names = || {
            trust
                .iter()
                .flat_map(|it| &it.certificates)
                .map(|it| &it.subject_der)
        };
        let fits = names().map(|name| name.len() + 2).sum::<usize>() <= MAX_HINT_BYTES;
        Self {
            hints: names()
                .filter(|_| fits)
                .map(|name| name.clone().into())
                .collect(),
            trust,
            revocation: revocation.map(Arc::new),
            algorithms,
            client_auth: settings.client_auth,
            verify_host_name: settings.verify_host_name,
        }
    }

    /// Checks a chain. The peer gets the alert `certificate_unknown` whatever the reason is, as from Java.
    fn verify(
        &self,
        own: &CertificateDer<'_>,
        intermediates: &[CertificateDer<'_>],
        role: Role,
        host: Option<&ServerName<'_>>,
        now: UnixTime,
    ) -> Result<(), Error> {
        let own = &parse(own)?;
        let revoked = self.revocation.as_ref().map(|it| it.current());
        let claim = Claim {
            own,
            intermediates,
            role,
            host,
            revoked: revoked.as_deref(),
            now: seconds(now),
        };
        let trust = self.trust.as_deref().unwrap_or_else(|| &SYSTEM);
        trust.verify(&claim).map_err(|reason| {
            CertificateError::Other(OtherError(Arc::new(refusal(&claim, &reason)))).into()
        })
    }

    /// The refusal of a chain that was accepted before, if it is revoked now.
    pub(crate) fn revocation_of(
        &self,
        chain: &[CertificateDer<'_>],
        role: Role,
    ) -> Option<TlsError> {
        let lists = self.revocation.as_ref()?.current();
        let (own, intermediates) = chain.split_first()?;
        let claim = Claim {
            own: &Certificate::parse(own)?,
            intermediates,
            role,
            host: None,
            revoked: Some(&lists),
            now: seconds(UnixTime::now()),
        };
        let trust = self.trust.as_deref().unwrap_or_else(|| &SYSTEM);
        trust
            .revocation_of(&claim)
            .map(|reason| refusal(&claim, &TlsError::new(reason)))
    }

    // The signatures are verified with the bare public key, since webpki does not parse certificates of version 1.

    fn tls12_signature(
        &self,
        message: &[u8],
        certificate: &CertificateDer<'_>,
        signed: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, Error> {
        let mut mapping = self.algorithms.mapping.iter();
        let (_, algorithms) = mapping
            .find(|(scheme, _)| *scheme == signed.scheme)
            .ok_or(PeerMisbehaved::SignedHandshakeWithUnadvertisedSigScheme)?;
        let key = parse(certificate)?.public_key;
        let key = RawPublicKeyEntity::try_from(&key).map_err(|_| CertificateError::BadEncoding)?;
        let verifies = |it: &&_| {
            key.verify_signature(*it, message, signed.signature())
                .is_ok()
        };
        if algorithms.iter().any(verifies) {
            return Ok(HandshakeSignatureValid::assertion());
        }
        Err(CertificateError::BadSignature.into())
    }

    fn tls13_signature(
        &self,
        message: &[u8],
        certificate: &CertificateDer<'_>,
        signed: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, Error> {
        let key = parse(certificate)?.public_key;
        verify_tls13_signature_with_raw_key(message, &key, signed, &self.algorithms)
    }
}

fn refusal(claim: &Claim<'_>, reason: &TlsError) -> TlsError {
    let whose = match claim.role {
        Role::Server => "server",
        Role::Client => "client",
    };
    TlsError {
        text: format!(
            "the {whose}'s certificate {} is refused: {reason}",
            claim.own
        ),
        is_by_list: reason.is_by_list,
    }
}

fn parse(der: &[u8]) -> Result<Certificate, Error> {
    Certificate::parse(der).ok_or_else(|| CertificateError::BadEncoding.into())
}

/// A time in seconds since the Unix epoch.
pub(crate) fn seconds(time: UnixTime) -> i64 {
    time.as_secs().try_into().unwrap_or(i64::MAX)
}

impl ServerCertVerifier for Verifier {
    fn verify_server_cert(
        &self,
        own: &CertificateDer<'_>,
        intermediates: &[CertificateDer<'_>],
        host: &ServerName<'_>,
        _ocsp: &[u8],
        now: UnixTime,
    ) -> Result<ServerCertVerified, Error> {
        let host = self.verify_host_name.then_some(host);
        self.verify(own, intermediates, Role::Server, host, now)?;
        Ok(ServerCertVerified::assertion())
    }

    fn verify_tls12_signature(
        &self,
        message: &[u8],
        certificate: &CertificateDer<'_>,
        signed: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, Error> {
        self.tls12_signature(message, certificate, signed)
    }

    fn verify_tls13_signature(
        &self,
        message: &[u8],
        certificate: &CertificateDer<'_>,
        signed: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, Error> {
        self.tls13_signature(message, certificate, signed)
    }

    fn supported_verify_schemes(&self) -> Vec<SignatureScheme> {
        self.algorithms.supported_schemes()
    }
}

impl ClientCertVerifier for Verifier {
    fn offer_client_auth(&self) -> bool {
        self.client_auth != ClientAuth::None
    }

    fn client_auth_mandatory(&self) -> bool {
        self.client_auth == ClientAuth::Required
    }

    fn root_hint_subjects(&self) -> &[DistinguishedName] {
        &self.hints
    }

    fn verify_client_cert(
        &self,
        own: &CertificateDer<'_>,
        intermediates: &[CertificateDer<'_>],
        now: UnixTime,
    ) -> Result<ClientCertVerified, Error> {
        self.verify(own, intermediates, Role::Client, None, now)?;
        Ok(ClientCertVerified::assertion())
    }

    fn verify_tls12_signature(
        &self,
        message: &[u8],
        certificate: &CertificateDer<'_>,
        signed: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, Error> {
        self.tls12_signature(message, certificate, signed)
    }

    fn verify_tls13_signature(
        &self,
        message: &[u8],
        certificate: &CertificateDer<'_>,
        signed: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, Error> {
        self.tls13_signature(message, certificate, signed)
    }

    fn supported_verify_schemes(&self) -> Vec<SignatureScheme> {
        self.algorithms.supported_schemes()
    }
}

//! The decision whether a peer's certificate is trusted, and whether it is for a host.
//!
//! webpki validates the path. Kafka clusters commonly have three kinds of certificates that Java accepts and webpki does
//! not. They are accepted if a trust store is configured, but never on the word of the system's authorities:
//!
//! - a certificate that is itself in the trust store
//! - an X.509 version 1 certificate, which `openssl x509 -req` writes if it is given no extensions
//! - a host name in the common name, if the certificate has no DNS name as a subject alternative name

use std::sync::LazyLock;

use rustls::pki_types::{
    CertificateDer, ServerName, SignatureVerificationAlgorithm, TrustAnchor, UnixTime,
};
use webpki::{EndEntityCert, KeyUsage, RawPublicKeyEntity};
use x509_parser::{certificate::X509Certificate, extensions::ParsedExtension, prelude::FromDer};

use crate::{
    Certificate,
    certificate::{AltName, list},
};

/// The most intermediate certificates above one of version 1; webpki has the same limit.
const MAX_INTERMEDIATES: usize = 6;

type Algorithms = &'static [&'static dyn SignatureVerificationAlgorithm];

/// The operating system's certificate authorities, which are read at their first use.
pub(crate) static SYSTEM: LazyLock<Trust> = LazyLock::new(|| {
    let found = rustls_native_certs::load_native_certs();
    let certificates = found.certs.iter().filter_map(|der| Certificate::parse(der));
    let mut origin =
        "the system's trust store, which is used since ssl.truststore.location is not set"
            .to_owned();
    if let Some(error) = found.errors.first() {
        origin.push_str(&format!(" (it could not be read completely: {error})"));
    }
    Trust {
        origin,
        is_configured: false,
        ..Trust::new(certificates.collect())
    }
});

/// A set of trusted certificates.
#[derive(Debug)]
pub(crate) struct Trust {
    pub(crate) certificates: Vec<Certificate>,
    /// The authorities among the certificates. The others are trusted as themselves, but not as issuers.
    anchors: Vec<TrustAnchor<'static>>,
    /// The name of the store in messages.
    origin: String,
    is_configured: bool,
}

impl Trust {
    pub(crate) fn new(certificates: Vec<Certificate>) -> Self {
        let authorities = certificates.iter().filter(|it| it.is_authority);
        let anchors = authorities.filter_map(|it| webpki::anchor_from_trusted_cert(&it.der).ok());
        Self {
            anchors: anchors.map(|anchor| anchor.to_owned()).collect(),
            certificates,
            origin: "the trust store".to_owned(),
            is_configured: true,
        }
    }

    /// Checks the dates of a peer's certificate, and its path to a trusted one. Returns the reason of a refusal.
    pub(crate) fn verify(
        &self,
        own: &Certificate,
        intermediates: &[CertificateDer<'_>],
        usage: KeyUsage,
        algorithms: Algorithms,
        now: UnixTime,
    ) -> Result<(), String> {
        let seconds = now.as_secs().try_into().unwrap_or(i64::MAX);
        own.check_dates(seconds)?;
        if self.is_configured && self.certificates.iter().any(|it| it.der == own.der) {
            return Ok(());
        }
        if self.is_configured && own.is_version_1 {
            return self.verify_version_1(own, intermediates, algorithms, seconds);
        }
        let verified = EndEntityCert::try_from(&own.der).and_then(|own| {
            own.verify_for_usage(
                algorithms,
                &self.anchors,
                intermediates,
                now,
                usage,
                None,
                None,
            )
            .map(drop)
        });
        verified.map_err(|error| self.explain(own, &error))
    }

    fn explain(&self, own: &Certificate, error: &webpki::Error) -> String {
        use webpki::Error;
        match error {
            Error::UnknownIssuer | Error::InvalidSignatureForPublicKey => self.unknown_issuer(own),
            Error::CaUsedAsEndEntity => {
                format!("it is self-signed or belongs to an authority, and is not in {}", self.origin)
            }
            Error::CertExpired { .. } => "the certificate of one of its issuers has expired".to_owned(),
            Error::CertNotValidYet { .. } => {
                "the certificate of one of its issuers is not valid yet".to_owned()
            }
            Error::RequiredEkuNotFoundContext(_) => {
                "its extended key usage does not allow this use (servers need serverAuth, clients clientAuth, and \
                 brokers both)"
                    .to_owned()
            }
            Error::UnsupportedSignatureAlgorithmContext(_)
            | Error::UnsupportedSignatureAlgorithmForPublicKeyContext(_) => {
                "it is signed with an unsupported algorithm, such as SHA-1 or DSA".to_owned()
            }
            other => format!("its chain is invalid ({other})"),
        }
    }

    fn unknown_issuer(&self, own: &Certificate) -> String {
        let issuer = own.issuer.join(",");
        format!(
            "no chain leads from its issuer {issuer:?} to a certificate in {}",
            self.origin
        )
    }

    /// Follows the chain in the order in which it was sent. Issuers with constraints other than a path length are refused.
    fn verify_version_1(
        &self,
        own: &Certificate,
        intermediates: &[CertificateDer<'_>],
        algorithms: Algorithms,
        now: i64,
    ) -> Result<(), String> {
        let mut intermediates = intermediates.iter().take(MAX_INTERMEDIATES).zip(0..);
        let mut last = own.clone();
        loop {
            let signs = |issuer: &Certificate| has_signed(issuer, &last, algorithms);
            if self.certificates.iter().any(signs) {
                return Ok(());
            }
            let next = intermediates.next();
            let next = next.filter(|(der, below)| is_plain_authority(der, *below));
            let next = next
                .and_then(|(der, _)| Certificate::parse(der))
                .filter(signs);
            last = next.ok_or_else(|| self.unknown_issuer(own))?;
            last.check_dates(now)
                .map_err(|reason| format!("its issuer {last} is refused: {reason}"))?;
        }
    }

    /// Checks that a verified certificate is for `host`. Returns the reason of a refusal.
    pub(crate) fn verify_host(
        &self,
        own: &Certificate,
        intermediates: &[CertificateDer<'_>],
        host: &ServerName<'_>,
    ) -> Result<(), String> {
        let by_alt_name = EndEntityCert::try_from(&own.der)
            .and_then(|own| own.verify_is_valid_for_subject_name(host));
        if by_alt_name.is_ok() {
            return Ok(());
        }
        let has_dns_name = own.alt_names.iter().any(|it| matches!(it, AltName::Dns(_)));
        if let (ServerName::DnsName(host), Some(name)) = (host, &own.common_name)
            && !has_dns_name
            && self.allows_common_name(intermediates)
            && matches_host(name, host.as_ref())
        {
            return Ok(());
        }
        Err(format!(
            "it is not for the host {}; its subject alternative names are {}",
            host.to_str(),
            list(&own.alt_names)
        ))
    }

    /// webpki applies name constraints to the alternative names only, so a common name must not evade them.
    fn allows_common_name(&self, intermediates: &[CertificateDer<'_>]) -> bool {
        let is_free = |it: &Certificate| !it.has_name_constraints;
        self.is_configured
            && self.certificates.iter().all(is_free)
            && intermediates
                .iter()
                .all(|der| Certificate::parse(der).as_ref().is_some_and(is_free))
    }
}

fn has_signed(issuer: &Certificate, certificate: &Certificate, algorithms: Algorithms) -> bool {
    if !issuer.is_authority || issuer.has_name_constraints || !certificate.is_issued_by(issuer) {
        return false;
    }
    let (Ok(key), Ok((_, parsed))) = (
        RawPublicKeyEntity::try_from(&issuer.public_key),
        X509Certificate::from_der(&certificate.der),
    ) else {
        return false;
    };
    let (message, signature) = (
        parsed.tbs_certificate.as_ref(),
        &parsed.signature_value.data,
    );
    algorithms
        .iter()
        .any(|algorithm| key.verify_signature(*algorithm, message, signature).is_ok())
}

/// Whether a certificate may sign others for any purpose, with `below` intermediate certificates under it.
fn is_plain_authority(der: &[u8], below: u32) -> bool {
    let Ok((_, parsed)) = X509Certificate::from_der(der) else {
        return false;
    };
    parsed.is_ca()
        && parsed
            .iter_extensions()
            .all(|extension| match extension.parsed_extension() {
                ParsedExtension::BasicConstraints(it) => {
                    it.path_len_constraint.is_none_or(|max| below <= max)
                }
                ParsedExtension::KeyUsage(usage) => usage.key_cert_sign(),
                ParsedExtension::ExtendedKeyUsage(usage) => usage.server_auth && usage.client_auth,
                _ => !extension.critical,
            })
}

/// Compares a common name with a host name. A leading `*` stands for one label.
fn matches_host(name: &str, host: &str) -> bool {
    let host = host.trim_end_matches('.');
    match (name.strip_prefix("*."), host.split_once('.')) {
        (Some(domain), Some((_, rest))) => domain.eq_ignore_ascii_case(rest),
        _ => name.eq_ignore_ascii_case(host),
    }
}

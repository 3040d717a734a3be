//! A certificate authority for new clusters and tests.

use std::{fmt, io, ops::Range};

use ottla_security::Secret;
use rcgen::{
    BasicConstraints, CertificateParams, CertifiedIssuer, DistinguishedName, DnType,
    ExtendedKeyUsagePurpose, IsCa, KeyPair, KeyUsagePurpose,
};
use x509_parser::time::ASN1Time;

/// A self-signed authority with an ECDSA P-256 key, which exists in memory only.
pub struct Authority(CertifiedIssuer<'static, KeyPair>);

/// A new key and its certificate, both as PEM.
#[derive(Clone, Debug)]
pub struct Issued {
    /// The private key, in PKCS #8 and not encrypted.
    pub key: Secret,
    /// The certificate.
    pub certificate: String,
}

impl Authority {
    /// Creates an authority with the common name `name`. `valid` is in seconds since the Unix epoch.
    ///
    /// # Errors
    /// A time is out of range, or no key can be generated.
    pub fn new(name: &str, valid: Range<i64>) -> io::Result<Self> {
        let mut parameters = parameters(name, &[], valid)?;
        parameters.is_ca = IsCa::Ca(BasicConstraints::Constrained(0));
        parameters.key_usages = vec![KeyUsagePurpose::KeyCertSign, KeyUsagePurpose::CrlSign];
        let issuer =
            KeyPair::generate().and_then(|key| CertifiedIssuer::self_signed(parameters, key));
        issuer.map(Self).map_err(io::Error::other)
    }

    /// The authority's certificate as PEM.
    #[must_use]
    pub fn certificate(&self) -> String {
        self.0.pem()
    }

    /// The private key in PEM, with which further certificates can be issued.
    #[must_use]
    pub fn key(&self) -> Secret {
        Secret::new(self.0.key().serialize_pem())
    }

    /// Issues a certificate for servers and clients, with the common name `name`. `hosts` are DNS names or IP addresses.
    ///
    /// # Errors
    /// A host or a time is invalid, or no key can be generated.
    pub fn issue(&self, name: &str, hosts: &[&str], valid: Range<i64>) -> io::Result<Issued> {
        let mut parameters = parameters(name, hosts, valid)?;
        parameters.use_authority_key_identifier_extension = true;
        parameters.key_usages = vec![KeyUsagePurpose::DigitalSignature];
        parameters.extended_key_usages = vec![
            ExtendedKeyUsagePurpose::ServerAuth,
            ExtendedKeyUsagePurpose::ClientAuth,
        ];
        let key = KeyPair::generate().map_err(io::Error::other)?;
        let certificate = parameters
            .signed_by(&key, &self.0)
            .map_err(io::Error::other)?;
        Ok(Issued {
            key: Secret::new(key.serialize_pem()),
            certificate: certificate.pem(),
        })
    }
}

impl Issued {
    /// The content of a PEM key store: the key, followed by the certificate.
    #[must_use]
    pub fn key_store(&self) -> Secret {
        Secret::new([self.key.expose(), &self.certificate].concat())
    }
}

impl fmt::Debug for Authority {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Authority").finish_non_exhaustive()
    }
}

fn parameters(name: &str, hosts: &[&str], valid: Range<i64>) -> io::Result<CertificateParams> {
    let time = |seconds| ASN1Time::from_timestamp(seconds).map_err(io::Error::other);
    let hosts: Vec<String> = hosts.iter().map(|host| (*host).to_owned()).collect();
    let mut parameters = CertificateParams::new(hosts).map_err(io::Error::other)?;
    parameters.distinguished_name = DistinguishedName::new();
    parameters.distinguished_name.push(DnType::CommonName, name);
    parameters.not_before = time(valid.start)?.to_datetime();
    parameters.not_after = time(valid.end)?.to_datetime();
    Ok(parameters)
}

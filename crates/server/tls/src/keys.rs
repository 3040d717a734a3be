//! The keys of a key store, and the choice among them during a handshake.

use std::sync::Arc;

use ottla_types::{java::sort_like_hash_map, text::Quoted};
use rustls::{
    SignatureAlgorithm, SignatureScheme,
    client::ResolvesClientCert,
    crypto::aws_lc_rs::sign::any_supported_type,
    pki_types::PrivateKeyDer,
    server::{ClientHello, ResolvesServerCert},
    sign::CertifiedKey,
};
use zeroize::Zeroizing;

use crate::Certificate;

/// A private key with its certificate chain.
#[derive(Debug)]
pub(crate) struct Key {
    pub(crate) alias: String,
    pub(crate) chain: Vec<Certificate>,
    certified: Arc<CertifiedKey>,
}

impl Key {
    /// Fails if the key cannot be used, or does not match the first certificate.
    pub(crate) fn new(
        alias: String,
        key: PrivateKeyDer<'static>,
        chain: Vec<Certificate>,
    ) -> Result<Self, String> {
        let Some(own) = chain.first() else {
            return Err(format!("the key {} has no certificate", Quoted(alias)));
        };
        let key = any_supported_type(&Zeroizing::new(key)).map_err(|_| {
            format!(
                "the key of {own} is malformed or not supported. It must be RSA with 2048 to 8192 bits, ECDSA with \
                 P-256, P-384 or P-521, or Ed25519"
            )
        })?;
        if key.public_key().as_ref() != Some(&own.public_key) {
            return Err(format!(
                "the private key does not match the certificate {own}"
            ));
        }
        let ders = chain.iter().map(|it| it.der.clone()).collect();
        Ok(Self {
            alias,
            chain,
            certified: Arc::new(CertifiedKey::new(ders, key)),
        })
    }

    fn can_sign(&self, schemes: &[SignatureScheme]) -> bool {
        self.certified.key.choose_scheme(schemes).is_some()
    }
}

/// The content of a key store.
#[derive(Debug, Default)]
pub(crate) struct Keys {
    /// The keys, preferred ones first.
    pub(crate) keys: Vec<Key>,
    /// The alias and certificate of every entry, ordered by alias.
    pub(crate) entries: Vec<(String, Certificate)>,
}

impl Keys {
    pub(crate) fn new(mut keys: Vec<Key>, mut entries: Vec<(String, Certificate)>) -> Self {
        // Java's order, so that a store with several keys presents the same certificate as with Apache Kafka.
        sort_like_hash_map(&mut keys, |key| &key.alias);
        keys.sort_by_key(|key| key.certified.key.algorithm() == SignatureAlgorithm::RSA);
        entries.sort_by(|a, b| a.0.cmp(&b.0));
        Self { keys, entries }
    }
}

impl ResolvesServerCert for Keys {
    fn resolve(&self, hello: ClientHello<'_>) -> Option<Arc<CertifiedKey>> {
        let usable = self
            .keys
            .iter()
            .find(|key| key.can_sign(hello.signature_schemes()));
        // With an unusable key, rustls reports the missing signature scheme to both sides.
        usable
            .or_else(|| self.keys.first())
            .map(|key| Arc::clone(&key.certified))
    }
}

impl ResolvesClientCert for Keys {
    /// Like Java, offers no certificate whose issuers the server does not trust.
    fn resolve(&self, trusted: &[&[u8]], schemes: &[SignatureScheme]) -> Option<Arc<CertifiedKey>> {
        let trusted: Vec<_> = trusted
            .iter()
            .filter_map(|der| crate::name::parse(der))
            .collect();
        let is_trusted = |it: &Certificate| {
            trusted.contains(&it.issuer_name) || trusted.contains(&it.subject_name)
        };
        let fits = |key: &&Key| {
            key.can_sign(schemes) && (trusted.is_empty() || key.chain.iter().any(is_trusted))
        };
        self.keys
            .iter()
            .find(fits)
            .map(|key| Arc::clone(&key.certified))
    }

    fn has_certs(&self) -> bool {
        !self.keys.is_empty()
    }
}

//! Certificates and revocation lists with any content, and handshakes in which a peer presents them.

pub(crate) mod der;
pub(crate) mod extension;
mod handshake;

use std::sync::{Arc, LazyLock};

use aws_lc_rs::{
    rand::SystemRandom,
    rsa::KeySize,
    signature::{self as sign, EcdsaKeyPair, Ed25519KeyPair, KeyPair, RsaKeyPair},
};
use base64::{Engine, engine::general_purpose::STANDARD};

use self::der::{Der, integer, oid, sequence, tagged};
pub(crate) use self::handshake::{Role, judge};

pub(crate) const PAST: (&str, &str) = ("20000101000000Z", "20100101000000Z");
pub(crate) const PRESENT: (&str, &str) = ("20200101000000Z", "21000101000000Z");
pub(crate) const FUTURE: (&str, &str) = ("20990101000000Z", "21000101000000Z");

/// The key of all certificates that peers present as their own, in PKCS #8.
pub(crate) static PEER_KEY: LazyLock<Vec<u8>> = LazyLock::new(|| {
    let key = EcdsaKeyPair::generate(&sign::ECDSA_P256_SHA256_ASN1_SIGNING).unwrap();
    key.to_pkcs8v1().unwrap().as_ref().to_vec()
});

/// A key, and the way in which it signs.
#[derive(Clone)]
pub(crate) struct Key {
    public: Der,
    algorithm: Der,
    sign: Arc<Sign>,
}

type Sign = dyn Fn(&[u8]) -> Vec<u8>;

impl Key {
    pub(crate) fn new() -> Self {
        Self::ecdsa(EcdsaKeyPair::generate(&sign::ECDSA_P256_SHA256_ASN1_SIGNING).unwrap())
    }

    pub(crate) fn of_peer() -> Self {
        Self::ecdsa(
            EcdsaKeyPair::from_pkcs8(&sign::ECDSA_P256_SHA256_ASN1_SIGNING, &PEER_KEY).unwrap(),
        )
    }

    /// Keys of all types, with the encodings of their algorithms that occur in practice.
    pub(crate) fn of_all_kinds() -> Vec<Self> {
        let null = tagged(5, &[]);
        let rsa = Arc::new(RsaKeyPair::generate(KeySize::Rsa2048).unwrap());
        let with_rsa = |algorithm: Der, padding: &'static dyn sign::RsaEncoding| {
            let (kind, key) = (
                sequence(&[oid("1.2.840.113549.1.1.1"), null.clone()]),
                Arc::clone(&rsa),
            );
            Self {
                public: sequence(&[kind, der::bits(rsa.public_key().as_ref())]),
                algorithm,
                sign: Arc::new(move |message| {
                    let mut signature = vec![0; key.public_modulus_len()];
                    key.sign(padding, &SystemRandom::new(), message, &mut signature)
                        .unwrap();
                    signature
                }),
            }
        };
        let pss = |parameters: &[Der]| {
            let hash = sequence(&[&[oid("2.16.840.1.101.3.4.2.1")], parameters].concat());
            let mask = sequence(&[oid("1.2.840.113549.1.1.8"), hash.clone()]);
            let all = sequence(&[
                tagged(0xa0, &hash),
                tagged(0xa1, &mask),
                tagged(0xa2, &integer(32)),
            ]);
            with_rsa(
                sequence(&[oid("1.2.840.113549.1.1.10"), all]),
                &sign::RSA_PSS_SHA256,
            )
        };
        let (edwards, ed25519) = (
            Ed25519KeyPair::generate().unwrap(),
            sequence(&[oid("1.3.101.112")]),
        );
        vec![
            with_rsa(
                sequence(&[oid("1.2.840.113549.1.1.11"), null.clone()]),
                &sign::RSA_PKCS1_SHA256,
            ),
            with_rsa(
                sequence(&[oid("1.2.840.113549.1.1.13")]),
                &sign::RSA_PKCS1_SHA512,
            ),
            pss(&[]),
            pss(std::slice::from_ref(&null)),
            Self {
                algorithm: sequence(&[oid("1.2.840.10045.4.3.2"), null.clone()]),
                ..Self::new()
            },
            Self {
                public: sequence(&[ed25519.clone(), der::bits(edwards.public_key().as_ref())]),
                algorithm: ed25519,
                sign: Arc::new(move |message| edwards.sign(message).as_ref().to_vec()),
            },
        ]
    }

    fn ecdsa(key: EcdsaKeyPair) -> Self {
        let kind = sequence(&[oid("1.2.840.10045.2.1"), oid("1.2.840.10045.3.1.7")]);
        Self {
            public: sequence(&[kind, der::bits(key.public_key().as_ref())]),
            algorithm: sequence(&[oid("1.2.840.10045.4.3.2")]),
            sign: Arc::new(move |message| {
                key.sign(&SystemRandom::new(), message)
                    .unwrap()
                    .as_ref()
                    .to_vec()
            }),
        }
    }

    fn signed(&self, fields: &[Der]) -> Der {
        let content = sequence(fields);
        let signature = der::bits(&(self.sign)(&content));
        sequence(&[content, self.algorithm.clone(), signature])
    }
}

/// The content of a certificate.
#[derive(Clone)]
pub(crate) struct Template {
    pub(crate) version: u8,
    pub(crate) serial: u8,
    pub(crate) subject: Der,
    pub(crate) period: (&'static str, &'static str),
    pub(crate) key: Key,
    pub(crate) extensions: Vec<Der>,
}

impl Template {
    /// A peer's certificate without extensions. See [`der::name`] for the syntax of `subject`.
    pub(crate) fn peer(subject: &str) -> Self {
        Self {
            version: 3,
            serial: 1,
            subject: der::name(subject),
            period: PRESENT,
            key: Key::of_peer(),
            extensions: Vec::new(),
        }
    }

    pub(crate) fn authority(subject: &str) -> Self {
        Self {
            serial: 2,
            key: Key::new(),
            extensions: vec![extension::parse("!ca")],
            ..Self::peer(subject)
        }
    }

    /// Adds extensions in the syntax of [`extension::parse`], separated by `|`.
    pub(crate) fn with(mut self, extensions: &str) -> Self {
        let all = extensions
            .split('|')
            .map(str::trim)
            .filter(|it| !it.is_empty());
        for new in all.map(extension::parse) {
            self.extensions
                .retain(|old| extension::id(old) != extension::id(&new));
            self.extensions.push(new);
        }
        self
    }

    pub(crate) fn signed_by(&self, issuer: &Self) -> Der {
        let mut fields = Vec::new();
        fields.extend((self.version > 1).then(|| tagged(0xa0, &integer(self.version - 1))));
        fields.extend([
            integer(self.serial),
            issuer.key.algorithm.clone(),
            issuer.subject.clone(),
            sequence(&[der::time(self.period.0), der::time(self.period.1)]),
            self.subject.clone(),
            self.key.public.clone(),
        ]);
        if self.version == 3 && !self.extensions.is_empty() {
            fields.push(tagged(0xa3, &sequence(&self.extensions)));
        }
        issuer.key.signed(&fields)
    }

    /// A revocation list of this issuer. Without extensions it has version 1, as from `openssl ca -gencrl`.
    pub(crate) fn revoking(&self, serials: &[u8], period: (&str, &str), extensions: &[Der]) -> Der {
        let mut fields = Vec::from_iter((!extensions.is_empty()).then(|| integer(1)));
        fields.extend([
            self.key.algorithm.clone(),
            self.subject.clone(),
            der::time(period.0),
            der::time(period.1),
        ]);
        let entries = serials
            .iter()
            .map(|it| sequence(&[integer(*it), der::time(PRESENT.0)]));
        fields.extend((!serials.is_empty()).then(|| sequence(&entries.collect::<Vec<_>>())));
        fields.extend((!extensions.is_empty()).then(|| tagged(0xa0, &sequence(extensions))));
        self.key.signed(&fields)
    }
}

/// The certificates of templates, each signed by the next, and the last by itself.
pub(crate) fn chain_of(templates: &[Template]) -> Vec<Der> {
    let issuers = templates.iter().skip(1).chain(templates.last());
    templates
        .iter()
        .zip(issuers)
        .map(|(own, issuer)| own.signed_by(issuer))
        .collect()
}

pub(crate) fn pem(label: &str, all: &[Der]) -> String {
    let block = |der| {
        format!(
            "-----BEGIN {label}-----\n{}\n-----END {label}-----\n",
            STANDARD.encode(der)
        )
    };
    all.iter().map(block).collect()
}

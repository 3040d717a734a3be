//! The signatures of certificates and revocation lists. webpki and aws-lc verify them.

use std::sync::LazyLock;

use rustls::{
    crypto::{WebPkiSupportedAlgorithms, aws_lc_rs::default_provider},
    pki_types::{SignatureVerificationAlgorithm, alg_id},
};
use webpki::RawPublicKeyEntity;
use x509_parser::{
    asn1_rs::Tag, oid_registry as oids, signature_algorithm::RsaSsaPssParams,
    x509::AlgorithmIdentifier,
};

use crate::{Certificate, ber::Value};

pub(crate) static ALGORITHMS: LazyLock<WebPkiSupportedAlgorithms> =
    LazyLock::new(|| default_provider().signature_verification_algorithms);

/// Signed bytes with their signature.
#[derive(Clone)]
pub(crate) struct Signed {
    message: Vec<u8>,
    signature: Vec<u8>,
    /// The object identifier of the algorithm.
    algorithm: String,
    /// The implementations of the signature's algorithm, one for each type of key. Empty if it is not supported.
    algorithms: Vec<&'static dyn SignatureVerificationAlgorithm>,
}

impl Signed {
    pub(crate) fn new(
        message: &[u8],
        algorithm: &AlgorithmIdentifier<'_>,
        signature: &[u8],
    ) -> Self {
        let all = ALGORITHMS.all.iter().copied();
        Self {
            message: message.to_vec(),
            signature: signature.to_vec(),
            algorithm: algorithm.algorithm.to_id_string(),
            algorithms: all.filter(|it| implements(*it, algorithm)).collect(),
        }
    }

    /// A predicate for messages, if the algorithm is not supported.
    pub(crate) fn unsupported(&self) -> Option<String> {
        self.algorithms.is_empty().then(|| {
            format!(
                "is signed with an unsupported algorithm ({}). Supported are Ed25519, and ECDSA or RSA with SHA-256, \
                 SHA-384 or SHA-512; RSA-PSS needs a salt of the hash's length",
                self.algorithm
            )
        })
    }

    pub(crate) fn is_signed_by(&self, issuer: &Certificate) -> bool {
        RawPublicKeyEntity::try_from(&issuer.public_key).is_ok_and(|key| {
            let verify = |it: &&_| key.verify_signature(*it, &self.message, &self.signature);
            self.algorithms.iter().any(|it| verify(it).is_ok())
        })
    }
}

/// Compares algorithms by meaning, since releases of Java differ in whether they write a NULL parameter.
fn implements(
    known: &dyn SignatureVerificationAlgorithm,
    wanted: &AlgorithmIdentifier<'_>,
) -> bool {
    let known = known.signature_alg_id();
    let parameters = wanted.parameters.as_ref();
    if wanted.algorithm == oids::OID_PKCS1_RSASSAPSS {
        let parameters = parameters.and_then(|it| RsaSsaPssParams::try_from(it).ok());
        return parameters.is_some_and(|it| pss(&it) == Some(known));
    }
    parameters.is_none_or(|it| it.tag() == Tag::Null)
        && Value::parse(&known).is_some_and(|oid| oid.any.data == wanted.algorithm.as_bytes())
}

/// The variant of RSA-PSS. Supported are those with one hash function, and a salt of its length.
fn pss(parameters: &RsaSsaPssParams<'_>) -> Option<alg_id::AlgorithmIdentifier> {
    let hash = parameters.hash_algorithm_oid();
    let variants = [
        (oids::OID_NIST_HASH_SHA256, 32, alg_id::RSA_PSS_SHA256),
        (oids::OID_NIST_HASH_SHA384, 48, alg_id::RSA_PSS_SHA384),
        (oids::OID_NIST_HASH_SHA512, 64, alg_id::RSA_PSS_SHA512),
    ];
    let (_, salt, id) = variants.into_iter().find(|it| it.0 == *hash)?;
    let mask = parameters.mask_gen_algorithm().ok()?;
    (parameters.salt_length() == salt && mask.hash == *hash).then_some(id)
}

//! Keys and certificates in PEM text.
//!
//! Text between the blocks is ignored. Any white space may take the place of line ends, since a value in a properties
//! file has none.

use base64::{Engine, engine::general_purpose::STANDARD};
use cbc::cipher::{BlockModeDecrypt, KeyIvInit, block_padding::Pkcs7};
use pkcs8::{EncryptedPrivateKeyInfoRef, ObjectIdentifier, PrivateKeyInfoRef, der::Decode};
use pkcs12::{
    kdf::{Pkcs12KeyType, derive_key_utf8},
    pbe_params::{EncryptedPrivateKeyInfo, Pkcs12PbeParams},
};
use rustls::pki_types::PrivateKeyDer;
use zeroize::Zeroizing;

use super::{Entry, Fault, certificate};
use crate::Certificate;

const BEGIN: &str = "-----BEGIN ";
/// pbeWithSHAAnd3-KeyTripleDES-CBC (RFC 7292), the only encryption that Apache Kafka reads on Java 17.
const SHA1_3DES: ObjectIdentifier = ObjectIdentifier::new_unwrap("1.2.840.113549.1.12.1.3");
const WRONG_PASSWORD: Fault = Fault::KeyPassword("the password of the key is wrong");

pub(super) fn is_pem(bytes: &[u8]) -> bool {
    bytes.windows(BEGIN.len()).any(|it| it == BEGIN.as_bytes())
}

/// All certificates of a text, at least one.
pub(super) fn certificates(text: &[u8]) -> Result<Vec<Certificate>, Fault> {
    let blocks = blocks(text, "CERTIFICATE")?;
    blocks.iter().map(|block| certificate(&block.der)).collect()
}

/// The store that consists of the only key in `text` and its `chain`.
pub(super) fn key_entry(
    chain: Vec<Certificate>,
    text: &[u8],
    password: Option<&str>,
) -> Result<Vec<Entry>, Fault> {
    let blocks = blocks(text, "PRIVATE KEY")?;
    let [Block { label, der }] = blocks.as_slice() else {
        let count = blocks.len();
        return Err(Fault::content(format!(
            "Expected one private key, but found {count}"
        )));
    };
    if !chain.windows(2).all(|pair| pair[0].is_issued_by(&pair[1])) {
        return Err(Fault::content(
            "Certificate chain is not valid. The key's certificate must come first, and each issuer after the \
             certificate that it has signed",
        ));
    }
    let key = match (label.as_str(), password) {
        ("ENCRYPTED PRIVATE KEY", Some(password)) => {
            PrivateKeyDer::Pkcs8(decrypt(der, password)?.into())
        }
        ("ENCRYPTED PRIVATE KEY", None) => {
            return Err(Fault::KeyPassword(
                "the key is encrypted, but no password is set",
            ));
        }
        (_, Some(_)) => {
            return Err(Fault::KeyPassword(
                "a password is set, but the key is not encrypted",
            ));
        }
        ("RSA PRIVATE KEY", None) => PrivateKeyDer::Pkcs1(der.to_vec().into()),
        ("EC PRIVATE KEY", None) => PrivateKeyDer::Sec1(der.to_vec().into()),
        (_, None) => PrivateKeyDer::Pkcs8(der.to_vec().into()),
    };
    Ok(vec![Entry {
        alias: "kafka".to_owned(),
        chain,
        key: Some(key),
    }])
}

struct Block {
    label: String,
    der: Zeroizing<Vec<u8>>,
}

/// The blocks whose label ends with `kind`, at least one.
fn blocks(text: &[u8], kind: &str) -> Result<Vec<Block>, Fault> {
    let text = Zeroizing::new(String::from_utf8_lossy(text).into_owned());
    let mut blocks = Vec::new();
    for block in text.split(BEGIN).skip(1) {
        let Some((label, rest)) = block.split_once("-----") else {
            continue;
        };
        let label = label.split_whitespace().collect::<Vec<_>>().join(" ");
        if !label.ends_with(kind) {
            continue;
        }
        let malformed = |why| Fault::content(format!("a {kind} entry {why}"));
        let (body, _) = rest
            .split_once("-----END")
            .ok_or_else(|| malformed("has no END line"))?;
        if body.contains("Proc-Type:") {
            return Err(malformed(
                "has OpenSSL's traditional encryption; convert it with openssl pkcs8 -topk8",
            ));
        }
        let body = Zeroizing::new(body.split_whitespace().collect::<String>());
        let der = STANDARD
            .decode(&*body)
            .map_err(|_| malformed("is not valid base64"))?;
        blocks.push(Block {
            label,
            der: Zeroizing::new(der),
        });
    }
    if blocks.is_empty() {
        return Err(Fault::content(format!(
            "No matching {kind} entries in PEM file"
        )));
    }
    Ok(blocks)
}

/// Decrypts a PKCS #8 key.
fn decrypt(der: &[u8], password: &str) -> Result<Vec<u8>, Fault> {
    let unsupported = || {
        Fault::content(
            "the key's encryption is not supported; convert it with openssl pkcs8 -topk8 -v2 aes256",
        )
    };
    let info = EncryptedPrivateKeyInfo::from_der(der).map_err(|_| unsupported())?;
    if info.encryption_algorithm.oid != SHA1_3DES {
        let info = EncryptedPrivateKeyInfoRef::from_der(der).map_err(|_| unsupported())?;
        if info.encryption_algorithm.pbes2().is_none() {
            return Err(unsupported());
        }
        let key = info.decrypt(password).map_err(|_| WRONG_PASSWORD)?;
        return Ok(key.as_bytes().to_vec());
    }
    let parameters = info
        .encryption_algorithm
        .parameters
        .ok_or_else(unsupported)?;
    let Pkcs12PbeParams { salt, iterations } = parameters.decode_as().map_err(|_| unsupported())?;
    let derive = |kind, length| {
        derive_key_utf8::<sha1::Sha1>(password, salt.as_bytes(), kind, iterations, length)
            .map(Zeroizing::new)
            .map_err(|_| WRONG_PASSWORD)
    };
    let (key, iv) = (
        derive(Pkcs12KeyType::EncryptionKey, 24)?,
        derive(Pkcs12KeyType::Iv, 8)?,
    );
    let cipher =
        cbc::Decryptor::<des::TdesEde3>::new_from_slices(&key, &iv).map_err(|_| unsupported())?;
    let key = cipher.decrypt_padded_vec::<Pkcs7>(info.encrypted_data.as_bytes());
    let is_key = |key: &Vec<u8>| PrivateKeyInfoRef::from_der(key).is_ok();
    key.ok().filter(is_key).ok_or(WRONG_PASSWORD)
}

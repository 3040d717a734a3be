//! Keys and certificates in PEM text.
//!
//! Text between the blocks is ignored. Any white space may take the place of line ends, since a value in a properties
//! file has none.

use base64::{Engine, engine::general_purpose::STANDARD};
use rustls::pki_types::PrivateKeyDer;
use zeroize::Zeroizing;

use super::{Entry, Fault, certificate, encryption};
use crate::{Certificate, ber::Value};

const BEGIN: &str = "-----BEGIN ";

pub(super) fn is_pem(bytes: &[u8]) -> bool {
    bytes.windows(BEGIN.len()).any(|it| it == BEGIN.as_bytes())
}

/// All certificates of a text, at least one.
pub(super) fn certificates(text: &[u8]) -> Result<Vec<Certificate>, Fault> {
    let blocks = blocks(text, "CERTIFICATE")?;
    // In a TRUSTED CERTIFICATE block, OpenSSL's trust settings follow the certificate. Java ignores them too.
    let first = |block: &Block| certificate(Value::parse(&block.der).map_or(&[], |it| it.encoded));
    blocks.iter().map(first).collect()
}

/// All revocation lists of a text in DER, at least one.
pub(super) fn revocation_lists(text: &[u8]) -> Result<Vec<Vec<u8>>, Fault> {
    let blocks = blocks(text, "CRL")?;
    Ok(blocks.iter().map(|block| block.der.to_vec()).collect())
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
        ("ENCRYPTED PRIVATE KEY", Some(password)) => encryption::decrypt_key(der, password)?,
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
        // Header lines, such as `Comment: …`, come before the data.
        let lines = body.lines().filter(|line| !line.contains(':'));
        let body = Zeroizing::new(lines.flat_map(str::split_whitespace).collect::<String>());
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

//! Reads key stores, trust stores and files of revocation lists.

mod encryption;
mod jks;
mod pem;
mod pkcs12;

use std::{fs, io::Read, path::Path};

use ottla_security::Secret;
use rustls::pki_types::PrivateKeyDer;
use zeroize::Zeroizing;

use crate::{
    Certificate, ConfigError, KeyStore, TrustStore,
    ber::Value,
    keys::{Key, Keys},
    settings::{
        KEY_PASSWORD, KEYSTORE_CHAIN, KEYSTORE_KEY, KEYSTORE_LOCATION, KEYSTORE_PASSWORD,
        KEYSTORE_TYPE, TRUSTSTORE_CERTIFICATES, TRUSTSTORE_LOCATION, TRUSTSTORE_PASSWORD,
        TRUSTSTORE_TYPE,
    },
};

/// The largest store file, in bytes.
const MAX_FILE: u64 = 16 << 20;

/// An entry of a store: a trusted certificate, or a key with its chain.
struct Entry {
    alias: String,
    /// The entry's own certificate, followed by its issuers.
    chain: Vec<Certificate>,
    /// `None` for a trusted certificate, and if the keys were not asked for.
    key: Option<PrivateKeyDer<'static>>,
}

/// Why a store cannot be read, by the setting that is most likely wrong.
#[derive(Debug)]
enum Fault {
    Content(String),
    Format(&'static str),
    Password(&'static str),
    KeyPassword(&'static str),
}

impl Fault {
    fn content(text: impl Into<String>) -> Self {
        Self::Content(text.into())
    }

    /// `settings` are the names of the store's content, type and password.
    fn into_error(self, summary: &str, settings: [&'static str; 3]) -> ConfigError {
        let [content, format, password] = settings;
        let setting = match self {
            Self::Content(_) => content,
            Self::Format(_) => format,
            Self::Password(_) => password,
            Self::KeyPassword(_) => KEY_PASSWORD,
        };
        ConfigError::new(setting, summary).because(self.into_cause())
    }

    fn into_cause(self) -> String {
        match self {
            Self::Content(cause) => cause,
            Self::Format(cause) | Self::Password(cause) | Self::KeyPassword(cause) => {
                cause.to_owned()
            }
        }
    }
}

/// Reads a key store, and checks that each key matches its certificate.
pub(crate) fn load_keys(store: &KeyStore) -> Result<Keys, ConfigError> {
    let settings = |content| [content, KEYSTORE_TYPE, KEYSTORE_PASSWORD];
    let (summary, content, entries) = match store {
        KeyStore::File {
            path,
            format,
            password,
            key_password,
        } => {
            let key_password = key_password.as_ref().unwrap_or(password).expose();
            let parse = |bytes: &[u8]| binary(bytes, Some(password.expose()), Some(key_password));
            let entries = read(path).and_then(|bytes| parse(&bytes));
            (file_summary(path, format), KEYSTORE_LOCATION, entries)
        }
        KeyStore::PemFile { path, key_password } => {
            let entries = read(path).and_then(|text| {
                pem::key_entry(pem::certificates(&text)?, &text, expose(key_password))
            });
            (pem_summary(path), KEYSTORE_LOCATION, entries)
        }
        KeyStore::Pem {
            key,
            certificate_chain,
            key_password,
        } => {
            let summary = "Invalid PEM keystore configs";
            let chain = pem::certificates(certificate_chain.as_bytes())
                .map_err(|fault| fault.into_error(summary, settings(KEYSTORE_CHAIN)))?;
            let entries = pem::key_entry(chain, key.expose().as_bytes(), expose(key_password));
            (summary.to_owned(), KEYSTORE_KEY, entries)
        }
    };
    let keys = entries.and_then(keys_of);
    keys.map_err(|fault| fault.into_error(&summary, settings(content)))
}

fn keys_of(entries: Vec<Entry>) -> Result<Keys, Fault> {
    let (mut keys, mut certificates) = (Vec::new(), Vec::new());
    for Entry { alias, chain, key } in entries {
        certificates.extend(chain.first().map(|own| (alias.clone(), own.clone())));
        if let Some(key) = key {
            keys.push(Key::new(alias, key, chain).map_err(Fault::Content)?);
        }
    }
    Ok(Keys::new(keys, certificates))
}

/// Reads a trust store. As in Java, the certificate of a key entry is trusted too, but not its issuers.
pub(crate) fn load_trusted(store: &TrustStore) -> Result<Vec<Certificate>, ConfigError> {
    let (summary, content, certificates) = match store {
        TrustStore::File {
            path,
            format,
            password,
        } => {
            let certificates = read(path).and_then(|bytes| {
                let entries = binary(&bytes, expose(password), None)?.into_iter();
                let own: Vec<_> = entries
                    .filter_map(|it| it.chain.into_iter().next())
                    .collect();
                if own.is_empty() {
                    return Err(Fault::content("it contains no certificate"));
                }
                Ok(own)
            });
            (
                file_summary(path, format),
                TRUSTSTORE_LOCATION,
                certificates,
            )
        }
        TrustStore::PemFile(path) => {
            let certificates = read(path).and_then(|text| pem::certificates(&text));
            (pem_summary(path), TRUSTSTORE_LOCATION, certificates)
        }
        TrustStore::Pem(text) => (
            "Invalid PEM truststore configs".to_owned(),
            TRUSTSTORE_CERTIFICATES,
            pem::certificates(text.as_bytes()),
        ),
    };
    let settings = [content, TRUSTSTORE_TYPE, TRUSTSTORE_PASSWORD];
    certificates.map_err(|fault| fault.into_error(&summary, settings))
}

/// Reads a regular file of at most 16 MiB. Returns the cause of a failure.
pub(crate) fn read_file(path: &Path) -> Result<Zeroizing<Vec<u8>>, String> {
    read(path).map_err(Fault::into_cause)
}

/// Splits a file of revocation lists, in PEM or in DER one after the other. Returns the lists in DER, or the cause.
pub(crate) fn revocation_lists(mut bytes: &[u8]) -> Result<Vec<Vec<u8>>, String> {
    if !matches!(bytes, [0x30, 0x81..=0x84, ..] | [0x30, _, 0x30, ..]) {
        return pem::revocation_lists(bytes).map_err(Fault::into_cause);
    }
    let mut lists = Vec::new();
    while !bytes.trim_ascii().is_empty() {
        let list = Value::parse(bytes).ok_or("it is truncated or damaged")?;
        lists.push(list.encoded.to_vec());
        bytes = &bytes[list.encoded.len()..];
    }
    Ok(lists)
}

fn expose(password: &Option<Secret>) -> Option<&str> {
    password.as_ref().map(Secret::expose)
}

fn file_summary(path: &Path, format: &str) -> String {
    let path = path.display();
    format!("Failed to load SSL keystore {path} of type {format}")
}

fn pem_summary(path: &Path) -> String {
    format!("Failed to load PEM SSL keystore {}", path.display())
}

/// Reads a regular file. Opening anything else, such as a pipe, could block for ever.
fn read(path: &Path) -> Result<Zeroizing<Vec<u8>>, Fault> {
    let failed = |error: std::io::Error| Fault::content(error.to_string());
    let metadata = fs::metadata(path).map_err(failed)?;
    if !metadata.is_file() {
        return Err(Fault::content("it is not a regular file"));
    }
    if metadata.len() > MAX_FILE {
        return Err(Fault::content("it is larger than 16 MiB"));
    }
    let mut bytes = Zeroizing::new(Vec::with_capacity(metadata.len().try_into().unwrap_or(0)));
    let file = fs::File::open(path).map_err(failed)?;
    file.take(MAX_FILE)
        .read_to_end(&mut bytes)
        .map_err(failed)?;
    Ok(bytes)
}

/// Parses a JKS, JCEKS or PKCS12 store. The keys are returned only if there is a `key_password`.
fn binary(
    bytes: &[u8],
    password: Option<&str>,
    key_password: Option<&str>,
) -> Result<Vec<Entry>, Fault> {
    match bytes {
        [0xfe, 0xed, 0xfe, 0xed, ..] | [0xce, 0xce, 0xce, 0xce, ..] => {
            jks::parse(bytes, password, key_password)
        }
        [0x30, 0x80..=0x84, ..] => pkcs12::parse(bytes, password, key_password),
        _ if pem::is_pem(bytes) => Err(Fault::Format("it is a PEM file, so the type must be PEM")),
        [] => Err(Fault::content("the file is empty")),
        _ => Err(Fault::content("it is neither a JKS nor a PKCS12 file")),
    }
}

fn certificate(der: &[u8]) -> Result<Certificate, Fault> {
    Certificate::parse(der).ok_or_else(|| Fault::content("it contains a malformed certificate"))
}

/// Runs the parsers of this crate on arbitrary bytes, for the fuzz target. Not part of the stable API.
pub fn fuzz(bytes: &[u8]) {
    drop(jks::parse(bytes, None, Some("secret")));
    // Only a fuzzing build limits the key derivations enough for mutated input.
    if cfg!(fuzzing) {
        drop(pkcs12::parse(bytes, None, Some("secret")));
    }
    drop(pem::key_entry(Vec::new(), bytes, None));
    drop(pem::certificates(bytes));
    drop(certificate(bytes));
}

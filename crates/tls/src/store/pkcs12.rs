//! PKCS12 stores: links the decoded keys with their certificate chains.

use p12_keystore::{Pkcs12Archive, error::Error};
use rustls::pki_types::PrivatePkcs8KeyDer;

use super::{Entry, Fault, certificate};
use crate::Certificate;

pub(super) fn parse(
    bytes: &[u8],
    password: Option<&str>,
    key_password: Option<&str>,
) -> Result<Vec<Entry>, Fault> {
    let archive = Pkcs12Archive::from_pkcs12(bytes, password.unwrap_or_default())
        .map_err(|error| fault(&error, password.is_some()))?;
    if key_password.is_some() && key_password != password && !archive.keys.is_empty() {
        return Err(Fault::KeyPassword(
            "the key of a PKCS12 store has the password of the store, so leave the key password out",
        ));
    }
    let certificates = archive
        .certs
        .iter()
        .map(|bag| certificate(bag.cert.as_der()));
    let certificates: Vec<Certificate> = certificates.collect::<Result<_, _>>()?;
    let bags = || archive.certs.iter().zip(&certificates);

    let mut entries = Vec::new();
    for key in &archive.keys {
        let id = key.local_key_id.as_ref().map(AsRef::<[u8]>::as_ref);
        let own = bags().find(|(bag, _)| bag.local_key_id.as_deref() == id);
        let der = || PrivatePkcs8KeyDer::from(key.key.as_der().to_vec()).into();
        entries.push(Entry {
            alias: key.friendly_name.clone().unwrap_or_else(|| "1".to_owned()),
            chain: own.map_or_else(Vec::new, |(_, own)| chain(own, &certificates)),
            key: key_password.map(|_| der()),
        });
    }
    // keytool marks trusted certificates. `openssl pkcs12 -export -nokeys` writes them without a mark.
    let is_unmarked = entries.is_empty() && !bags().any(|(bag, _)| bag.trusted);
    let trusted = bags().filter(|(bag, _)| bag.trusted || is_unmarked);
    entries.extend(trusted.map(|(bag, own)| Entry {
        alias: bag.friendly_name.clone().unwrap_or_else(|| own.subject()),
        chain: vec![own.clone()],
        key: None,
    }));
    Ok(entries)
}

/// A certificate, followed by those of its issuers that are in the store.
fn chain(own: &Certificate, all: &[Certificate]) -> Vec<Certificate> {
    let mut chain = vec![own.clone()];
    let mut last = own;
    while !last.is_issued_by(last)
        && let Some(issuer) = all
            .iter()
            .find(|it| last.is_issued_by(it) && !chain.contains(it))
    {
        chain.push(issuer.clone());
        last = issuer;
    }
    chain
}

fn fault(error: &Error, has_password: bool) -> Fault {
    match error {
        Error::MacError(_) | Error::UnpadError | Error::Pkcs5Error(_) if has_password => {
            Fault::Password("the password is wrong, or the file is damaged")
        }
        Error::MacError(_) | Error::UnpadError | Error::Pkcs5Error(_) => {
            Fault::Password("this PKCS12 file cannot be read without its password")
        }
        Error::DerError(_) => Fault::content("it is not a valid PKCS12 file"),
        other => Fault::content(format!("the PKCS12 file cannot be read ({other})")),
    }
}

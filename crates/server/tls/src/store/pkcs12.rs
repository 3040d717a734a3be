//! PKCS12 stores: links the decoded keys with their certificate chains.

mod archive;

use rustls::pki_types::PrivatePkcs8KeyDer;

use self::archive::{Archive, Attributes};
use super::{Entry, Fault, encryption};
use crate::Certificate;

pub(super) fn parse(
    bytes: &[u8],
    password: Option<&str>,
    key_password: Option<&str>,
) -> Result<Vec<Entry>, Fault> {
    let Archive { keys, certificates } = Archive::parse(bytes, password)?;
    let mut entries = Vec::new();
    for (attributes, key) in &keys {
        let decode = |password| match key.is_encrypted {
            true => encryption::decrypt_key(&key.encoded, password),
            false => Ok(PrivatePkcs8KeyDer::from(key.encoded.to_vec()).into()),
        };
        let own = certificate_of(attributes, &certificates);
        entries.push(Entry {
            alias: attributes.alias.clone().unwrap_or_else(|| "1".to_owned()),
            chain: own.map_or_else(Vec::new, |own| chain(own, &certificates)),
            key: key_password.map(decode).transpose()?,
        });
    }
    // keytool marks trusted certificates. `openssl pkcs12 -export -nokeys` writes them without a mark.
    let is_unmarked = entries.is_empty() && !certificates.iter().any(|(it, _)| it.is_trusted);
    let trusted = certificates
        .iter()
        .filter(|(it, _)| it.is_trusted || is_unmarked);
    entries.extend(trusted.map(|(attributes, own)| Entry {
        alias: attributes.alias.clone().unwrap_or_else(|| own.subject()),
        chain: vec![own.clone()],
        key: None,
    }));
    Ok(entries)
}

/// The certificate that has a key's id, or else its alias. A key without an id has the first certificate without one.
fn certificate_of<'a>(
    key: &Attributes,
    all: &'a [(Attributes, Certificate)],
) -> Option<&'a Certificate> {
    let has_id = |it: &Attributes| it.key_id == key.key_id;
    let has_alias = |it: &Attributes| {
        let aliases = it.alias.as_ref().zip(key.alias.as_ref());
        aliases.is_some_and(|(own, wanted)| own.eq_ignore_ascii_case(wanted))
    };
    let find = |fits: &dyn Fn(&Attributes) -> bool| all.iter().find(|(it, _)| fits(it));
    let found = find(&|it| has_id(it) && has_alias(it))
        .or_else(|| find(&has_id))
        .or_else(|| find(&has_alias));
    found.map(|(_, certificate)| certificate)
}

/// A certificate, followed by those of its issuers that are in the store. Among issuers of one name, that with the
/// right key is preferred.
fn chain(own: &Certificate, all: &[(Attributes, Certificate)]) -> Vec<Certificate> {
    let mut chain = vec![own.clone()];
    let mut last = own;
    while !(last.is_issued_by(last)
        && (last.signed.unsupported().is_some() || last.signed.is_signed_by(last)))
    {
        let all = all.iter().map(|(_, certificate)| certificate);
        let issuers = all.filter(|it| last.is_issued_by(it) && !chain.contains(it));
        let Some(issuer) = issuers.min_by_key(|it| !last.signed.is_signed_by(it)) else {
            break;
        };
        chain.push(issuer.clone());
        last = issuer;
    }
    chain
}

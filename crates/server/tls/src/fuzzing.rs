//! The entry point of the fuzz target for certificate chains.

use rustls::pki_types::{CertificateDer, ServerName};

use crate::{
    Certificate,
    ber::Value,
    revocation::RevocationLists,
    trust::{self, Claim, Role, Trust},
};

/// Verifies certificates and revocation lists in DER, one after the other in `bytes`. The first certificate is the
/// peer's, and the last is trusted. Not part of the stable API.
pub fn fuzz_chain(mut bytes: &[u8]) {
    let (mut chain, mut lists) = (Vec::new(), Vec::new());
    while let Some(value) = Value::parse(bytes) {
        match Certificate::parse(value.encoded) {
            Some(certificate) => chain.push(certificate),
            None => lists.push(value.encoded.to_vec()),
        }
        bytes = &bytes[value.encoded.len()..];
    }
    let lists = RevocationLists::parse(&lists, &[]).ok();
    let [own, intermediates @ .., anchor] = chain.as_slice() else {
        return;
    };
    let ders: Vec<CertificateDer<'_>> = intermediates.iter().map(|it| it.der.clone()).collect();
    let host = ServerName::try_from("a.example.com").ok();
    let trust = Trust::new(vec![anchor.clone()]);
    let claim = Claim {
        own,
        intermediates: &ders,
        role: Role::Server,
        host: host.as_ref(),
        revoked: lists.as_ref(),
        now: own.not_before(),
    };
    drop(trust.verify(&claim));
    // Mutations break the signatures, so the rules behind them are run without.
    trust::check_without_signatures(&chain);
    drop(lists.map(|it| it.expiry_warnings(own.not_after())));
}

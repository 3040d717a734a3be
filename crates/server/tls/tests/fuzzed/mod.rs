//! The functions that the fuzz targets run.

use ottla_security::MappingRules;

/// Certificates and revocation lists in DER, which are verified as a chain.
pub(crate) fn certificate_chain(data: &[u8]) {
    ottla_tls::fuzz_chain(data);
}

/// The bytes as a JKS or PKCS12 store, as PEM text and as a certificate.
pub(crate) fn key_store(data: &[u8]) {
    ottla_tls::fuzz(data);
}

/// Rules on the first line, and a subject after it. Printed rules must give the same name.
pub(crate) fn mapping_rules(data: &[u8]) {
    let text = String::from_utf8_lossy(data);
    let (rules, subject) = text.split_once('\n').unwrap_or((&text, "CN=a"));
    if let Ok(rules) = rules.parse::<MappingRules>() {
        let again = rules.to_string().parse::<MappingRules>();
        assert_eq!(
            again.map(|it| it.name_of(subject)),
            Ok(rules.name_of(subject))
        );
    }
}

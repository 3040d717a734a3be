//! Host names in certificates, matched as Java matches them for HTTPS.

use rustls::pki_types::ServerName;

use crate::{
    Certificate,
    certificate::{AltName, list},
};

/// The part of a certificate that names a host.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum NamedBy {
    AltName,
    CommonName,
}

/// Checks that a certificate is for `host`. Returns the reason of a refusal.
///
/// An address must be an alternative name. A DNS name may be the common name, if there is no alternative DNS name.
pub(crate) fn verify(own: &Certificate, host: &ServerName<'_>) -> Result<NamedBy, String> {
    let names = own.alt_names();
    let text = host.to_str();
    let text = text.strip_suffix('.').unwrap_or(&text);
    let is_dns = matches!(host, ServerName::DnsName(_));
    if is_dns && !is_dns_name(text) {
        return Err(format!(
            "no certificate is valid for the host {text}, since a host name consists of letters, digits, hyphens and dots"
        ));
    }
    let by_alt_name = names.iter().any(|name| match (name, host) {
        (AltName::Dns(pattern), _) => is_dns && matches(pattern, text),
        (AltName::Ip(own), ServerName::IpAddress(wanted)) => {
            *own == std::net::IpAddr::from(*wanted).to_canonical()
        }
        _ => false,
    });
    let has_dns_name = names.iter().any(|it| matches!(it, AltName::Dns(_)));
    let by_common_name = is_dns
        && (by_alt_name || !has_dns_name)
        && own.common_name.as_ref().is_some_and(|it| matches(it, text));
    if by_alt_name && !own.has_malformed_alt_names() {
        return Ok(NamedBy::AltName);
    }
    if by_common_name {
        return Ok(NamedBy::CommonName);
    }
    let flaw = match own.has_malformed_alt_names() {
        true => ", and do not count since one is malformed",
        false => "",
    };
    Err(format!(
        "it is not for the host {text}; its subject alternative names are {}{flaw}",
        list(names)
    ))
}

/// Whether the text is a host name by RFC 1123, without a final dot.
pub(crate) fn is_dns_name(text: &str) -> bool {
    let is_label = |label: &str| {
        (1..=63).contains(&label.len())
            && !label.starts_with('-')
            && !label.ends_with('-')
            && label
                .bytes()
                .all(|it| it.is_ascii_alphanumeric() || it == b'-')
    };
    text.len() <= 253 && text.split('.').all(is_label)
}

/// Whether the text is a host name in which `*` may take the place of letters.
pub(crate) fn is_pattern(text: &str) -> bool {
    is_dns_name(&text.replace('*', "z"))
}

/// Compares a certificate's name with a host name. `*` stands for any part of one label, in any label but the last.
fn matches(pattern: &str, host: &str) -> bool {
    let (patterns, labels) = (pattern.split('.'), host.split('.'));
    is_pattern(pattern)
        && !pattern.rsplit('.').take(1).any(|last| last.contains('*'))
        && patterns.clone().count() == labels.clone().count()
        && patterns
            .zip(labels)
            .all(|(pattern, label)| matches_label(pattern, label))
}

/// Compares one label of a certificate's name with one of a host name.
pub(crate) fn matches_label(pattern: &str, label: &str) -> bool {
    let (pattern, label) = (pattern.to_ascii_lowercase(), label.to_ascii_lowercase());
    let Some((start, rest)) = pattern.split_once('*') else {
        return pattern == label;
    };
    // A part of an encoded international name means nothing (RFC 6125, section 6.4.3).
    if label.starts_with("xn--") {
        return pattern == "*";
    }
    let (middle, end) = rest.rsplit_once('*').unwrap_or(("", rest));
    let after = |label: &'_ str, part: &str| Some(label.find(part)? + part.len());
    label
        .strip_prefix(start)
        .and_then(|label| {
            let mut parts = middle.split('*');
            parts.try_fold(label, |label, part| label.get(after(label, part)?..))
        })
        .is_some_and(|label| label.ends_with(end))
}

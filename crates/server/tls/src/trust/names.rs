//! Name constraints along a path (RFC 5280, section 4.2.1.10).
//!
//! Java also constrains a common name that looks like a host, since it accepts that as the host's name. It ignores the
//! constraints of the trusted certificate itself. Those are applied here, but to the common name only if it names the
//! host of a connection.

use std::{
    collections::BTreeSet,
    net::{IpAddr, Ipv4Addr},
};

use super::path::Path;
use crate::{
    Certificate,
    certificate::{AltName, NameConstraints, is_email},
    host::{self, NamedBy},
};

/// The most comparisons of a name with a constraint in one path.
const MAX_COMPARISONS: usize = 250_000;

/// Returns the reason of a refusal. `host` is the part of the peer's certificate that has matched the host name.
pub(super) fn verify(path: &Path<'_>, host: Option<NamedBy>) -> Result<(), String> {
    let of_anchor = path.anchor.extensions.name_constraints.as_ref();
    let mut issuers: Vec<(&Certificate, &NameConstraints)> = Vec::new();
    let mut permitted = Vec::new();
    let mut comparisons = 0;
    for (index, certificate) in path.certificates.iter().enumerate().rev() {
        let refuse = |reason: &str| path.blame(index, reason);
        let is_constrained = !issuers.is_empty() || of_anchor.is_some();
        if is_constrained && (index == 0 || !certificate.is_self_issued()) {
            if certificate.has_malformed_alt_names() {
                return Err(refuse(
                    "has a malformed alternative name, which name constraints cannot check",
                ));
            }
            let names = names_of(certificate, true);
            let for_anchor = names_of(certificate, index == 0 && host == Some(NamedBy::CommonName));
            let all = issuers
                .iter()
                .map(|(issuer, it)| (issuer.to_string(), *it, &names));
            let of_anchor = of_anchor.map(|it| {
                (
                    format!("the trusted issuer {}", path.anchor),
                    it,
                    &for_anchor,
                )
            });
            for (issuer, constraints, names) in all.chain(of_anchor) {
                comparisons +=
                    names.len() * (constraints.permitted.len() + constraints.excluded.len());
                if comparisons > MAX_COMPARISONS {
                    return Err(refuse(
                        "has too many names for the name constraints of its issuers",
                    ));
                }
                for name in names {
                    check(name, constraints).map_err(|relation| {
                        refuse(&format!(
                            "has the name {name}, which {relation} the name constraints of {issuer}"
                        ))
                    })?;
                }
            }
            if let Some(name) = names
                .iter()
                .find(|it| !is_permitted(it, permitted.iter().copied()))
            {
                return Err(refuse(&format!(
                    "has the name {name}, which is outside the combined name constraints of its issuers"
                )));
            }
        }
        if let Some(own) = &certificate.extensions.name_constraints {
            comparisons += permitted.len() * own.permitted.len();
            issuers.push((certificate, own));
            let subtrees = issuers
                .iter()
                .flat_map(|(_, it)| it.permitted.iter().chain(&it.excluded));
            let incomparable = subtrees.filter(|it| contains(it, it).is_none()).count();
            let is_possible =
                comparisons <= MAX_COMPARISONS && (issuers.len() == 1 || incomparable == 0);
            let combined = is_possible.then(|| narrow(&permitted, &own.permitted));
            permitted = combined.flatten().ok_or_else(|| {
                refuse("has name constraints that cannot be combined with those of its issuers")
            })?;
        }
    }
    Ok(())
}

/// The names of a certificate to which constraints apply.
fn names_of(certificate: &Certificate, with_common_name: bool) -> Vec<AltName> {
    let mut names = certificate.alt_names().to_vec();
    if certificate.extensions.alt_names.is_none() {
        let addresses = certificate.email_addresses.iter().filter(|it| is_email(it));
        names.extend(addresses.cloned().map(AltName::Email));
    }
    let common = certificate
        .common_name
        .as_deref()
        .filter(|_| with_common_name);
    let common = common.and_then(as_host);
    names.extend(common.filter(|common| names.iter().all(|it| it.form() != common.form())));
    if !certificate.subject_name.is_empty() {
        names.push(AltName::Directory(
            certificate.subject_name.clone(),
            certificate.subject(),
        ));
    }
    names
}

/// The address or DNS name that a common name spells. Java reads `10.1` as `10.0.0.1`, and a number as no host.
fn as_host(text: &str) -> Option<AltName> {
    if let Ok(address) = text.parse::<IpAddr>() {
        return Some(AltName::Ip(address.to_canonical()));
    }
    let number = |part: &str| part.parse::<u32>().ok().filter(|_| !part.starts_with('+'));
    let parts: Option<Vec<u32>> = text.split('.').map(number).collect();
    let address = parts.as_deref().and_then(|parts| {
        let (last, leading) = parts
            .split_last()
            .filter(|_| parts.len() <= 4 && text.len() <= 15)?;
        let mut octets = last.to_be_bytes();
        for (octet, part) in octets.iter_mut().zip(leading) {
            *octet = u8::try_from(*part).ok().filter(|_| *octet == 0)?;
        }
        Some(Ipv4Addr::from(octets))
    });
    match address {
        Some(address) => text.contains('.').then(|| AltName::Ip(address.into())),
        None => host::is_pattern(text).then(|| AltName::Dns(text.to_owned())),
    }
}

/// The permitted subtrees below an issuer with the subtrees `inner`; `None` if they cannot be combined.
///
/// Java permits less than the intersection that the RFC defines, in two ways. It narrows an outer subtree only to the
/// first inner one that lies within it. And it fails at an outer subtree that no inner one overlaps, unless it has
/// kept another of that form whole, or a later one overlaps.
fn narrow<'a>(outer: &[&'a AltName], inner: &'a [AltName]) -> Option<Vec<&'a AltName>> {
    let has = |wide: &AltName, narrow: &AltName| contains(wide, narrow) == Some(true);
    let overlaps = |subtree: &AltName| inner.iter().any(|it| has(it, subtree) || has(subtree, it));
    // The forms that need a later subtree with an overlap, and those of which a subtree is kept whole.
    let (mut pending, mut kept) = (BTreeSet::new(), BTreeSet::new());
    let mut result = Vec::new();
    for subtree in outer {
        let form = subtree.form();
        if inner.iter().all(|it| it.form() != form) || inner.iter().any(|it| has(it, subtree)) {
            result.push(*subtree);
            kept.insert(form);
        } else if overlaps(subtree) {
            let within = || inner.iter().filter(|it| has(subtree, it));
            let first = within().next()?;
            result.push(within().fold(
                first,
                |widest, it| if has(it, widest) { it } else { widest },
            ));
            pending.remove(&form);
        } else {
            pending.insert(form);
        }
    }
    let is_new = |it: &&AltName| outer.iter().all(|old| old.form() != it.form());
    result.extend(inner.iter().filter(is_new));
    pending.is_subset(&kept).then_some(result)
}

/// Checks a name against the constraints of one issuer. Returns the relation that refuses it.
fn check(name: &AltName, constraints: &NameConstraints) -> Result<(), &'static str> {
    let has_form = |it: &&AltName| it.form() == name.form();
    let mut all = constraints
        .permitted
        .iter()
        .chain(&constraints.excluded)
        .filter(has_form);
    if all.any(|it| contains(it, name).is_none()) {
        return Err("cannot be compared with");
    }
    for subtree in constraints.excluded.iter().filter(has_form) {
        if contains(subtree, name) == Some(true) {
            return Err("is excluded by");
        }
        if let (AltName::Dns(domain), AltName::Dns(pattern)) = (subtree, name)
            && pattern.contains('*')
            && may_match_within(pattern, domain)
        {
            return Err("can match a host that is excluded by");
        }
    }
    is_permitted(name, constraints.permitted.iter())
        .then_some(())
        .ok_or("is outside")
}

fn is_permitted<'a>(name: &AltName, subtrees: impl Iterator<Item = &'a AltName>) -> bool {
    let mut subtrees = subtrees.filter(|it| it.form() == name.form()).peekable();
    subtrees.peek().is_none() || subtrees.any(|it| contains(it, name) == Some(true))
}

/// Whether a name with wildcards matches any host in a domain.
fn may_match_within(pattern: &str, domain: &str) -> bool {
    let domain = domain
        .strip_prefix('.')
        .map_or_else(|| domain.to_owned(), |it| format!("*.{it}"));
    let (mut patterns, mut labels) = (pattern.rsplit('.'), domain.rsplit('.'));
    labels.all(|label| {
        patterns
            .next()
            .is_some_and(|it| label == "*" || host::matches_label(it, label))
    })
}

/// Whether a name, or another subtree, lies within a subtree of its form; `None` if that cannot be decided.
fn contains(subtree: &AltName, name: &AltName) -> Option<bool> {
    use AltName::{Directory, Dns, Email, Ip, Network, Uri};
    match (subtree, name) {
        (Dns(domain), Dns(name)) if domain.is_empty() || name.is_empty() => None,
        (Dns(domain), Dns(name)) => {
            let below = format!(".{}", domain.strip_prefix('.').unwrap_or(domain));
            Some(name.eq_ignore_ascii_case(domain) || is_host_in(&below, name))
        }
        (Email(mailbox), Email(name)) if mailbox.contains('@') => {
            Some(name.eq_ignore_ascii_case(mailbox))
        }
        (Email(domain), Email(name)) => Some(is_host_in(domain, name.rsplit('@').next()?)),
        (Uri(domain), Uri(name)) => Some(is_host_in(domain, host_of(name)?)),
        (Directory(prefix, _), Directory(name, _)) => Some(name.starts_with(prefix)),
        (Network(network, mask), Ip(address)) => Some(masked(*address, *mask) == Some(*network)),
        (Network(network, mask), Network(other, other_mask)) => Some(
            masked(*other, *mask) == Some(*network) && masked(*other_mask, *mask) == Some(*mask),
        ),
        _ => None,
    }
}

/// Whether `host` is the host `constraint`, or is below it if it begins with a dot.
fn is_host_in(constraint: &str, host: &str) -> bool {
    let (constraint, host) = (constraint.to_ascii_lowercase(), host.to_ascii_lowercase());
    host == constraint || constraint.starts_with('.') && host.ends_with(&constraint)
}

/// The host of a URI, if it is a DNS name. The base of a constraint is returned as it is.
fn host_of(uri: &str) -> Option<&str> {
    let Some((_, rest)) = uri.split_once(':') else {
        return Some(uri);
    };
    let authority = rest.strip_prefix("//")?.split(['/', '?', '#']).next()?;
    let host = authority
        .split_once('@')
        .map_or(authority, |(_, host)| host);
    let (host, port) = host.split_once(':').unwrap_or((host, ""));
    let is_named = host
        .rsplit('.')
        .next()?
        .starts_with(|it: char| it.is_ascii_alphabetic());
    (is_named && host::is_dns_name(host) && port.bytes().all(|it| it.is_ascii_digit()))
        .then_some(host)
}

fn masked(address: IpAddr, mask: IpAddr) -> Option<IpAddr> {
    match (address, mask) {
        (IpAddr::V4(address), IpAddr::V4(mask)) => Some((address & mask).into()),
        (IpAddr::V6(address), IpAddr::V6(mask)) => Some((address & mask).into()),
        _ => None,
    }
}

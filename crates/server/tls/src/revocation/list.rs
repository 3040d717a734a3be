//! One certificate revocation list (RFC 5280, section 5).

use std::{collections::BTreeMap, fmt};

use ottla_types::text::Quoted;
use parking_lot::Mutex;
use x509_parser::{
    extensions::{ParsedExtension, X509Extension},
    oid_registry::OID_X509_EXT_DELTA_CRL_INDICATOR,
    prelude::FromDer,
    revocation_list::CertificateRevocationList,
};

use crate::{
    Certificate,
    certificate::{AltName, Signed, date, full_names, serial_number},
    name::{self, Name},
};

/// The seconds by which the clock of a list's issuer may be ahead, as in Java.
const CLOCK_SKEW: i64 = 15 * 60;
/// The most keys for which the result of the signature check is kept.
const MAX_CHECKED_KEYS: usize = 16;

/// A complete list, which the issuer of its certificates has signed. Times are in seconds since the Unix epoch.
pub(super) struct List {
    issuer: Name,
    pub(super) issuer_text: String,
    pub(super) this_update: i64,
    pub(super) next_update: Option<i64>,
    scope: Scope,
    /// The identifier of the signing key, or else that key if it is trusted. Two issuers can have one name.
    signer: Option<Vec<u8>>,
    /// The time of each revocation, by serial number.
    revoked: BTreeMap<Vec<u8>, i64>,
    signed: Signed,
    /// Whether the signature is valid, by public key. A large list would be slow to verify for each connection.
    checked_keys: Mutex<BTreeMap<Vec<u8>, bool>>,
}

/// The part of an issuer's certificates that a list is for.
#[derive(Debug, Default, PartialEq)]
struct Scope {
    /// Whether the list is only for authorities (true), or only for other certificates (false).
    only_authorities: Option<bool>,
    /// The distribution points, of which a certificate must name one.
    points: Option<Vec<AltName>>,
}

impl List {
    pub(super) fn parse(der: &[u8], trusted: &[Certificate]) -> Result<Self, String> {
        const MALFORMED: &str = "it contains something that is not a valid revocation list";
        let (_, parsed) = CertificateRevocationList::from_der(der).map_err(|_| MALFORMED)?;
        let issuer_text = name::components(parsed.issuer())
            .ok_or(MALFORMED)?
            .join(",");
        let refuse = |reason: &str| format!("the list of {} {reason}", Quoted(&issuer_text));
        let signed = Signed::new(
            parsed.tbs_cert_list.as_ref(),
            &parsed.signature_algorithm,
            &parsed.signature_value.data,
        );
        if let Some(reason) = signed.unsupported() {
            return Err(refuse(&reason));
        }
        let issuer = Name::of(parsed.issuer());
        let key_id = parsed
            .extensions()
            .iter()
            .find_map(|it| match it.parsed_extension() {
                ParsedExtension::AuthorityKeyIdentifier(it) => {
                    Some(it.key_identifier.as_ref()?.0.to_vec())
                }
                _ => None,
            });
        let is_named = |it: &&Certificate| {
            it.subject_name == issuer && (key_id.is_none() || key_id == it.extensions.key_id)
        };
        let mut candidates = trusted.iter().filter(is_named).peekable();
        let has_candidates = candidates.peek().is_some();
        let signer = candidates.find(|it| signed.is_signed_by(it));
        if has_candidates && signer.is_none() {
            return Err(refuse(
                "is damaged, or is not signed by the certificate of that name in the trust store",
            ));
        }
        let mut revoked = BTreeMap::new();
        for entry in parsed.iter_revoked_certificates() {
            if let Some(unknown) = entry.extensions().iter().find(|it| it.critical) {
                return Err(refuse(&unknown_extension(unknown)));
            }
            revoked.insert(
                serial_number(entry.raw_serial()),
                entry.revocation_date.timestamp(),
            );
        }
        Ok(Self {
            scope: Scope::parse(parsed.extensions()).map_err(|reason| refuse(&reason))?,
            signer: key_id.or_else(|| signer.map(|it| it.public_key.to_vec())),
            issuer,
            issuer_text,
            this_update: parsed.last_update().timestamp(),
            next_update: parsed.next_update().map(|it| it.timestamp()),
            revoked,
            signed,
            checked_keys: Mutex::default(),
        })
    }

    /// The number of revoked certificates.
    pub(super) fn len(&self) -> usize {
        self.revoked.len()
    }

    pub(super) fn quoted_issuer(&self) -> Quoted<&str> {
        Quoted(&self.issuer_text)
    }

    pub(super) fn is_issued_by(&self, issuer: &Certificate) -> bool {
        if self.issuer != issuer.subject_name
            || issuer.extensions.key_usage.is_some_and(|it| !it.crl_sign())
        {
            return false;
        }
        let mut checked = self.checked_keys.lock();
        let known = checked.get(issuer.public_key.as_ref()).copied();
        let is_signed = known.unwrap_or_else(|| self.signed.is_signed_by(issuer));
        if known.is_none() && checked.len() < MAX_CHECKED_KEYS {
            checked.insert(issuer.public_key.to_vec(), is_signed);
        }
        is_signed
    }

    /// Whether the list would name this certificate of its issuer, if it were revoked.
    pub(super) fn covers(&self, certificate: &Certificate) -> bool {
        let own = &certificate.extensions;
        let is_named =
            |points: &Vec<AltName>| points.iter().any(|it| own.distribution_points.contains(it));
        self.scope.only_authorities.is_none_or(|it| it == own.is_ca)
            && self.scope.points.as_ref().is_none_or(is_named)
    }

    pub(super) fn revocation_of(&self, certificate: &Certificate) -> Option<i64> {
        self.revoked.get(&certificate.serial).copied()
    }

    /// Whether both are versions of one list.
    pub(super) fn has_source_of(&self, other: &Self) -> bool {
        self.issuer == other.issuer && self.signer == other.signer && self.scope == other.scope
    }

    pub(super) fn supersedes(&self, other: &Self) -> bool {
        self.has_source_of(other) && self.next_update > other.next_update
    }

    /// Checks that the list is current. A refusal is a predicate, such as `expired on DATE`.
    pub(super) fn check_dates(&self, now: i64) -> Result<(), String> {
        if now + CLOCK_SKEW < self.this_update {
            return Err(format!("is not valid before {}", date(self.this_update)));
        }
        match self.next_update.filter(|end| now > *end) {
            Some(end) => Err(format!("expired on {}", date(end))),
            None => Ok(()),
        }
    }
}

impl Scope {
    fn parse(extensions: &[X509Extension<'_>]) -> Result<Self, String> {
        let mut scope = Self::default();
        for extension in extensions {
            if extension.oid == OID_X509_EXT_DELTA_CRL_INDICATOR {
                return Err(
                    "is a delta list, which is not supported; use the complete list".to_owned(),
                );
            }
            match extension.parsed_extension() {
                ParsedExtension::IssuingDistributionPoint(it) => {
                    if it.indirect_crl
                        || it.only_some_reasons.is_some()
                        || it.only_contains_attribute_certs
                    {
                        return Err("is indirect, or only for some reasons or for attribute certificates, which is \
                                    not supported"
                            .to_owned());
                    }
                    let is_limited = it.only_contains_ca_certs || it.only_contains_user_certs;
                    scope.only_authorities = is_limited.then_some(it.only_contains_ca_certs);
                    scope.points = it.distribution_point.as_ref().map(full_names);
                }
                _ if extension.critical => return Err(unknown_extension(extension)),
                _ => {}
            }
        }
        Ok(scope)
    }
}

fn unknown_extension(extension: &X509Extension<'_>) -> String {
    let oid = extension.oid.to_id_string();
    format!("has the unknown or malformed critical extension {oid}")
}

impl fmt::Debug for List {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "List({})", self.quoted_issuer())
    }
}

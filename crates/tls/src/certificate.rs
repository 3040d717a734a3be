//! The fields of X.509 certificates that this crate uses.

use std::{fmt, net::IpAddr};

use rustls::pki_types::{CertificateDer, SubjectPublicKeyInfoDer};
use x509_parser::{
    certificate::X509Certificate, extensions::GeneralName, prelude::FromDer, time::ASN1Time,
    x509::X509Version,
};

use crate::name;

/// A certificate of a key store or trust store.
#[derive(Clone, PartialEq, Eq)]
pub struct Certificate {
    pub(crate) der: CertificateDer<'static>,
    /// The components of the subject, most specific first.
    pub(crate) subject: Vec<String>,
    pub(crate) issuer: Vec<String>,
    pub(crate) subject_der: Vec<u8>,
    pub(crate) issuer_der: Vec<u8>,
    pub(crate) public_key: SubjectPublicKeyInfoDer<'static>,
    pub(crate) common_name: Option<String>,
    pub(crate) alt_names: Vec<AltName>,
    pub(crate) is_version_1: bool,
    /// Whether it may sign other certificates.
    pub(crate) is_authority: bool,
    pub(crate) has_name_constraints: bool,
    not_before: ASN1Time,
    not_after: ASN1Time,
}

/// A subject alternative name.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum AltName {
    Dns(String),
    Ip(IpAddr),
    Other(String),
}

impl Certificate {
    pub(crate) fn parse(der: &[u8]) -> Option<Self> {
        let ([], parsed) = X509Certificate::from_der(der).ok()? else {
            return None;
        };
        let alt_names = parsed.subject_alternative_name().ok()?;
        let alt_names = alt_names.iter().flat_map(|it| &it.value.general_names);
        let common_name = parsed.subject().iter_common_name().last();
        let is_version_1 = parsed.version() == X509Version::V1;
        let is_self_issued = parsed.subject().as_raw() == parsed.issuer().as_raw();
        Some(Self {
            der: der.to_vec().into(),
            subject: name::components(parsed.subject())?,
            issuer: name::components(parsed.issuer())?,
            subject_der: parsed.subject().as_raw().to_vec(),
            issuer_der: parsed.issuer().as_raw().to_vec(),
            public_key: parsed.public_key().raw.to_vec().into(),
            common_name: common_name.and_then(|it| name::text(it.attr_value())),
            alt_names: alt_names.map(AltName::of).collect(),
            is_version_1,
            // Version 1 has no extensions, so its roots cannot say that they are authorities.
            is_authority: parsed.is_ca() || is_version_1 && is_self_issued,
            has_name_constraints: parsed.name_constraints().ok()?.is_some(),
            not_before: parsed.validity().not_before,
            not_after: parsed.validity().not_after,
        })
    }

    /// The subject in the format of RFC 2253, such as `CN=alice,O=Acme`.
    #[must_use]
    pub fn subject(&self) -> String {
        self.subject.join(",")
    }

    /// The last second in which the certificate is valid, in seconds since the Unix epoch.
    #[must_use]
    pub fn not_after(&self) -> i64 {
        self.not_after.timestamp()
    }

    /// [`Self::not_after`] as text, such as `2030-01-31 12:00:00 UTC`.
    #[must_use]
    pub fn expiry(&self) -> String {
        date(self.not_after)
    }

    /// Checks the period of validity against `now`, in seconds since the Unix epoch.
    pub(crate) fn check_dates(&self, now: i64) -> Result<(), String> {
        if now < self.not_before.timestamp() {
            return Err(format!("it is not valid before {}", date(self.not_before)));
        }
        if now > self.not_after() {
            return Err(format!("it expired on {}", self.expiry()));
        }
        Ok(())
    }

    pub(crate) fn is_issued_by(&self, issuer: &Self) -> bool {
        self.issuer_der == issuer.subject_der || self.issuer == issuer.subject
    }
}

fn date(time: ASN1Time) -> String {
    let time = time.to_datetime();
    let (hour, minute, second) = time.to_hms();
    format!("{} {hour:02}:{minute:02}:{second:02} UTC", time.date())
}

/// Prints the subject in quotes, with control characters escaped.
impl fmt::Display for Certificate {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{:?}", self.subject())
    }
}

impl fmt::Debug for Certificate {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "Certificate({self})")
    }
}

impl AltName {
    fn of(name: &GeneralName<'_>) -> Self {
        match *name {
            GeneralName::DNSName(name) => Self::Dns(name.to_owned()),
            GeneralName::IPAddress(bytes) => match (bytes.try_into(), bytes.try_into()) {
                (Ok::<[u8; 4], _>(v4), _) => Self::Ip(v4.into()),
                (_, Ok::<[u8; 16], _>(v6)) => Self::Ip(v6.into()),
                _ => Self::Other(name.to_string()),
            },
            _ => Self::Other(name.to_string()),
        }
    }
}

impl fmt::Display for AltName {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Dns(name) => write!(f, "DNS:{}", name.escape_debug()),
            Self::Ip(address) => write!(f, "IP:{address}"),
            Self::Other(text) => write!(f, "{}", text.escape_debug()),
        }
    }
}

/// The names as a list for messages.
pub(crate) fn list(names: &[AltName]) -> String {
    let names: Vec<String> = names.iter().map(ToString::to_string).collect();
    format!("[{}]", names.join(", "))
}

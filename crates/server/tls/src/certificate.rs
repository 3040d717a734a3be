//! The fields of X.509 certificates that this crate uses.

mod alt_name;
mod extensions;
mod signature;

use std::{
    fmt,
    panic::{RefUnwindSafe, UnwindSafe},
};

use ottla_types::text::Quoted;
use rustls::pki_types::{CertificateDer, SubjectPublicKeyInfoDer};
use x509_parser::{certificate::X509Certificate, prelude::FromDer, time::ASN1Time};

use self::extensions::Extensions;
pub(crate) use self::{
    alt_name::{AltName, is_email, list},
    extensions::{NameConstraints, full_names},
    signature::{ALGORITHMS, Signed},
};
use crate::name::{self, Name};

/// A certificate of a key store or trust store.
#[derive(Clone)]
pub struct Certificate {
    pub(crate) der: CertificateDer<'static>,
    /// The version as it is spoken of: 1, 2 or 3.
    pub(crate) version: u32,
    pub(crate) serial: Vec<u8>,
    /// The components of the subject as text, most specific first.
    pub(crate) subject: Vec<String>,
    pub(crate) issuer: Vec<String>,
    pub(crate) subject_name: Name,
    pub(crate) issuer_name: Name,
    pub(crate) subject_der: Vec<u8>,
    pub(crate) public_key: SubjectPublicKeyInfoDer<'static>,
    /// The most specific common name in the subject.
    pub(crate) common_name: Option<String>,
    /// The e-mail addresses in the subject.
    pub(crate) email_addresses: Vec<String>,
    pub(crate) extensions: Extensions,
    pub(crate) signed: Signed,
    not_before: i64,
    not_after: i64,
}

// The signature algorithms in `signed` are trait objects, which hides that they are immutable.
impl UnwindSafe for Certificate {}
impl RefUnwindSafe for Certificate {}

impl Certificate {
    pub(crate) fn parse(der: &[u8]) -> Option<Self> {
        let ([], parsed) = X509Certificate::from_der(der).ok()? else {
            return None;
        };
        let (subject, algorithm) = (parsed.subject(), &parsed.signature_algorithm);
        let addresses = subject.iter_email();
        let mut extensions = Extensions::parse(parsed.extensions());
        if let Some(flaw) = flaw_of(&parsed, &extensions) {
            extensions.flaw = Some(flaw.to_owned());
        }
        Some(Self {
            der: der.to_vec().into(),
            version: parsed.version().0.saturating_add(1),
            serial: serial_number(parsed.raw_serial()),
            subject: name::components(subject)?,
            issuer: name::components(parsed.issuer())?,
            subject_name: Name::of(subject),
            issuer_name: Name::of(parsed.issuer()),
            subject_der: subject.as_raw().to_vec(),
            public_key: parsed.public_key().raw.to_vec().into(),
            common_name: name::common_name(subject),
            email_addresses: addresses
                .filter_map(|it| name::text(it.attr_value()))
                .collect(),
            extensions,
            signed: Signed::new(
                parsed.tbs_certificate.as_ref(),
                algorithm,
                &parsed.signature_value.data,
            ),
            not_before: parsed.validity().not_before.timestamp(),
            not_after: parsed.validity().not_after.timestamp(),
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
        self.not_after
    }

    /// [`Self::not_after`] as text, such as `2030-01-31 12:00:00 UTC`.
    #[must_use]
    pub fn expiry(&self) -> String {
        date(self.not_after)
    }

    pub(crate) fn not_before(&self) -> i64 {
        self.not_before
    }

    /// Checks the period of validity against `now`, in seconds since the Unix epoch. A refusal is a predicate, such as
    /// `expired on DATE`.
    pub(crate) fn check_dates(&self, now: i64) -> Result<(), String> {
        if now < self.not_before {
            return Err(format!("is not valid before {}", date(self.not_before)));
        }
        if now > self.not_after {
            return Err(format!("expired on {}", self.expiry()));
        }
        Ok(())
    }

    /// Whether the names suggest that `issuer` has issued this certificate. It only orders the chains of key stores.
    pub(crate) fn is_issued_by(&self, issuer: &Self) -> bool {
        self.issuer_name == issuer.subject_name || self.issuer == issuer.subject
    }

    pub(crate) fn is_self_issued(&self) -> bool {
        self.issuer_name == self.subject_name
    }

    pub(crate) fn quoted_issuer(&self) -> String {
        Quoted(&self.issuer.join(",")).to_string()
    }

    /// The subject alternative names that could be read.
    pub(crate) fn alt_names(&self) -> &[AltName] {
        self.extensions
            .alt_names
            .as_ref()
            .map_or(&[], |it| &it.names)
    }

    pub(crate) fn has_malformed_alt_names(&self) -> bool {
        self.extensions
            .alt_names
            .as_ref()
            .is_some_and(|it| it.is_malformed)
    }
}

/// A violation of RFC 5280, section 4.1, for which Java refuses to read a certificate.
fn flaw_of(parsed: &X509Certificate<'_>, extensions: &Extensions) -> Option<&'static str> {
    let has_critical_names = extensions
        .alt_names
        .as_ref()
        .is_some_and(|it| it.is_critical);
    if parsed.version().0 > 2 || parsed.version().0 < 2 && !parsed.extensions().is_empty() {
        Some("has an unknown version, or extensions before version 3")
    } else if parsed.signature_algorithm.algorithm != parsed.tbs_certificate.signature.algorithm {
        Some("names two different signature algorithms")
    } else if parsed.issuer().iter().next().is_none() {
        Some("has no issuer")
    } else if parsed.subject().iter().next().is_none() && !has_critical_names {
        Some("has neither a subject nor critical alternative names")
    } else {
        None
    }
}

/// The bytes of a serial number without leading zeros, so that equal numbers have equal bytes.
pub(crate) fn serial_number(bytes: &[u8]) -> Vec<u8> {
    bytes.iter().copied().skip_while(|it| *it == 0).collect()
}

/// A time in seconds since the Unix epoch as text.
pub(crate) fn date(seconds: i64) -> String {
    let Ok(time) = ASN1Time::from_timestamp(seconds) else {
        return format!("{seconds} seconds after 1970");
    };
    let time = time.to_datetime();
    let (hour, minute, second) = time.to_hms();
    format!("{} {hour:02}:{minute:02}:{second:02} UTC", time.date())
}

impl PartialEq for Certificate {
    fn eq(&self, other: &Self) -> bool {
        self.der == other.der
    }
}

impl Eq for Certificate {}

/// Prints the subject in quotes, with control characters escaped.
impl fmt::Display for Certificate {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        Quoted(&self.subject()).fmt(f)
    }
}

impl fmt::Debug for Certificate {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "Certificate({self})")
    }
}

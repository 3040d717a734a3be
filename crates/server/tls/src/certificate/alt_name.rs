//! Subject alternative names, and the names in constraints and distribution points.

use std::{fmt, net::IpAddr};

use ottla_types::text::{Escaped, Quoted};
use x509_parser::extensions::GeneralName;

use crate::name::{self, Name};

/// A `GeneralName` of RFC 5280.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum AltName {
    Dns(String),
    Email(String),
    Uri(String),
    Ip(IpAddr),
    /// An address and a mask, which only constraints have.
    Network(IpAddr, IpAddr),
    /// A distinguished name, and its text.
    Directory(Name, String),
    /// The tag of a form that is not compared, and a description.
    Other(u32, String),
}

impl AltName {
    /// Returns `None` for a malformed name.
    pub(crate) fn of(name: &GeneralName<'_>) -> Option<Self> {
        let other = |tag| Self::Other(tag, name.to_string());
        Some(match name {
            GeneralName::DNSName(text) => Self::Dns((*text).to_owned()),
            GeneralName::RFC822Name(text) => Self::Email((*text).to_owned()),
            GeneralName::URI(text) => Self::Uri((*text).to_owned()),
            GeneralName::IPAddress(bytes) => match address(bytes) {
                Some(address) => Self::Ip(address.to_canonical()),
                None => {
                    let (network, mask) = bytes.split_at(bytes.len() / 2);
                    Self::Network(address(network)?, address(mask)?)
                }
            },
            GeneralName::DirectoryName(name) => {
                Self::Directory(Name::of(name), name::components(name)?.join(","))
            }
            GeneralName::OtherName(..) => other(0),
            GeneralName::X400Address(_) => other(3),
            GeneralName::EDIPartyName(_) => other(5),
            GeneralName::RegisteredID(_) => other(8),
            GeneralName::Invalid(..) => return None,
        })
    }

    /// The tag of the name's form. A constraint applies only to names of its own form.
    pub(crate) fn form(&self) -> u32 {
        match self {
            Self::Email(_) => 1,
            Self::Dns(_) => 2,
            Self::Directory(..) => 4,
            Self::Uri(_) => 6,
            Self::Ip(_) | Self::Network(..) => 7,
            Self::Other(tag, _) => *tag,
        }
    }

    /// Whether Java reads this as a subject alternative name. One that it cannot read voids the whole extension.
    pub(crate) fn is_well_formed(&self) -> bool {
        match self {
            Self::Email(text) => is_email(text),
            Self::Uri(text) => is_uri(text),
            _ => true,
        }
    }
}

fn address(bytes: &[u8]) -> Option<IpAddr> {
    let v4 = <[u8; 4]>::try_from(bytes).map(IpAddr::from);
    v4.or_else(|_| <[u8; 16]>::try_from(bytes).map(IpAddr::from))
        .ok()
}

/// Whether the text is a mailbox, a host or a domain.
pub(crate) fn is_email(text: &str) -> bool {
    let domain = text.split_once('@').map_or(text, |(_, domain)| domain);
    !matches!(domain, "" | ".")
}

/// Whether the text is an absolute URI (RFC 3986), judging by its scheme and its characters.
fn is_uri(text: &str) -> bool {
    let Some((scheme, rest)) = text.split_once(':') else {
        return false;
    };
    let consists_of = |text: &str, marks: &str| {
        text.chars()
            .all(|it| it.is_ascii_alphanumeric() || marks.contains(it))
    };
    let is_escape = |rest: &str| {
        let digits = rest.as_bytes().first_chunk::<2>();
        digits.is_some_and(|it| it.iter().all(u8::is_ascii_hexdigit))
    };
    scheme.starts_with(|it: char| it.is_ascii_alphabetic())
        && consists_of(scheme, "+-.")
        && !matches!(rest, "" | "//")
        && consists_of(
            &rest.replace(|it: char| !it.is_ascii(), "x"),
            "-._~:/?#[]@!$&'()*+,;=%",
        )
        && rest.matches('#').count() <= 1
        && rest.split('%').skip(1).all(is_escape)
}

impl fmt::Display for AltName {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Dns(name) => write!(f, "DNS:{}", Escaped(name)),
            Self::Email(name) => write!(f, "email:{}", Escaped(name)),
            Self::Uri(name) => write!(f, "URI:{}", Escaped(name)),
            Self::Ip(address) => write!(f, "IP:{address}"),
            Self::Network(address, mask) => write!(f, "IP:{address}/{mask}"),
            Self::Directory(_, text) => write!(f, "{}", Quoted(text)),
            Self::Other(_, text) => write!(f, "{}", Escaped(text)),
        }
    }
}

/// The names as a list for messages.
pub(crate) fn list(names: &[AltName]) -> String {
    let names: Vec<String> = names.iter().map(ToString::to_string).collect();
    format!("[{}]", names.join(", "))
}

//! Distinguished names as Java compares them, and as it writes them (RFC 2253). ACLs and mapping rules depend on the text.

use data_encoding::HEXLOWER;
use unicode_normalization::UnicodeNormalization;
use x509_parser::{
    asn1_rs::{Any, Class, FromDer, Tag, ToDer},
    oid_registry::OID_X509_COMMON_NAME,
    x509::{AttributeTypeAndValue, X509Name},
};

/// The attribute types that RFC 2253 writes by name.
const KEYWORDS: [(&str, &str); 9] = [
    ("2.5.4.3", "CN"),
    ("2.5.4.6", "C"),
    ("2.5.4.7", "L"),
    ("2.5.4.8", "ST"),
    ("2.5.4.9", "STREET"),
    ("2.5.4.10", "O"),
    ("2.5.4.11", "OU"),
    ("0.9.2342.19200300.100.1.1", "UID"),
    ("0.9.2342.19200300.100.1.25", "DC"),
];

/// A name in a form for comparisons (RFC 5280, section 7.1): its components, least specific first.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Name(Vec<Vec<(String, Comparable)>>);

/// The value of an attribute in a [`Name`].
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum Comparable {
    /// A `PrintableString` or `UTF8String` of a well-known attribute, without differences in case, spaces and composition.
    Text(String),
    /// The tag and content of any other value.
    Bytes(u32, Vec<u8>),
}

impl Name {
    pub(crate) fn of(name: &X509Name<'_>) -> Self {
        let component = |component: &x509_parser::x509::RelativeDistinguishedName<'_>| {
            let mut attributes: Vec<_> = component.iter().map(comparable).collect();
            attributes.sort_unstable();
            attributes
        };
        Self(name.iter().map(component).collect())
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    pub(crate) fn starts_with(&self, prefix: &Self) -> bool {
        self.0.starts_with(&prefix.0)
    }
}

fn comparable(attribute: &AttributeTypeAndValue<'_>) -> (String, Comparable) {
    let (oid, value) = (attribute.attr_type().to_id_string(), attribute.attr_value());
    let is_text = matches!(value.tag(), Tag::PrintableString | Tag::Utf8String)
        && KEYWORDS.iter().any(|(known, _)| *known == oid);
    let value = match text(value).filter(|_| is_text) {
        Some(text) => {
            let words = text.trim_matches(|it| it <= ' ').split(' ');
            let words: Vec<_> = words.filter(|it| !it.is_empty()).collect();
            Comparable::Text(
                words
                    .join(" ")
                    .to_uppercase()
                    .to_lowercase()
                    .nfkd()
                    .collect(),
            )
        }
        None => Comparable::Bytes(value.tag().0, value.data.to_vec()),
    };
    (oid, value)
}

/// The first common name in the most specific component that has one.
pub(crate) fn common_name(name: &X509Name<'_>) -> Option<String> {
    let is_common = |it: &&AttributeTypeAndValue<'_>| *it.attr_type() == OID_X509_COMMON_NAME;
    let value = name
        .iter()
        .filter_map(|it| it.iter().find(is_common))
        .last()?
        .attr_value();
    if value.tag() != Tag::UniversalString {
        return text(value);
    }
    let units = value.data.as_chunks().0.iter();
    units
        .map(|it| char::from_u32(u32::from_be_bytes(*it)))
        .collect()
}

/// The components of a name, most specific first. Joined with commas, they are its RFC 2253 form.
pub(crate) fn components(name: &X509Name<'_>) -> Option<Vec<String>> {
    let components = name.iter().map(|component| {
        let attributes: Option<Vec<String>> = component.iter().map(attribute).collect();
        Some(attributes?.join("+"))
    });
    let mut components: Vec<String> = components.collect::<Option<_>>()?;
    components.reverse();
    Some(components)
}

/// A name in DER.
pub(crate) fn parse(der: &[u8]) -> Option<Name> {
    Some(Name::of(&X509Name::from_der(der).ok()?.1))
}

fn attribute(attribute: &AttributeTypeAndValue<'_>) -> Option<String> {
    let oid = attribute.attr_type().to_id_string();
    let keyword = KEYWORDS.iter().find(|(known, _)| *known == oid);
    let keyword = keyword.map(|(_, keyword)| *keyword);
    if let (Some(keyword), Some(text)) = (keyword, text(attribute.attr_value())) {
        return Some(format!("{keyword}={}", escape(&text)));
    }
    let der = attribute.attr_value().to_der_vec().ok()?;
    let hex = HEXLOWER.encode(&der);
    Some(format!("{}=#{hex}", keyword.unwrap_or(&oid)))
}

/// The text of a value; `None` if it is no string, or an invalid one.
pub(crate) fn text(value: &Any<'_>) -> Option<String> {
    if value.class() != Class::Universal {
        return None;
    }
    match value.tag() {
        Tag::Utf8String => String::from_utf8(value.data.to_vec()).ok(),
        Tag::PrintableString | Tag::TeletexString | Tag::Ia5String | Tag::GeneralString => {
            Some(value.data.iter().copied().map(char::from).collect())
        }
        Tag::BmpString => {
            let (units, []) = value.data.as_chunks() else {
                return None;
            };
            let units = units.iter().copied().map(u16::from_be_bytes);
            char::decode_utf16(units).collect::<Result<_, _>>().ok()
        }
        _ => None,
    }
}

fn escape(text: &str) -> String {
    let blank = [' ', '\r'];
    let inner =
        text.len() - text.trim_start_matches(blank).len()..text.trim_end_matches(blank).len();
    let mut escaped = String::with_capacity(text.len());
    for (index, char) in text.char_indices() {
        if char == '\0' {
            escaped.push_str("\\00");
            continue;
        }
        if !inner.contains(&index) || ",=+<>#;\"\\".contains(char) {
            escaped.push('\\');
        }
        escaped.push(char);
    }
    escaped
}

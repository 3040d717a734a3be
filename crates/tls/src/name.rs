//! Distinguished names as text (RFC 2253), in the form that Java gives them. ACLs and mapping rules depend on it.

use x509_parser::{
    asn1_rs::{Any, Class, FromDer, Tag, ToDer},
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

/// The [`components`] of a name in DER.
pub(crate) fn parse(der: &[u8]) -> Option<Vec<String>> {
    components(&X509Name::from_der(der).ok()?.1)
}

fn attribute(attribute: &AttributeTypeAndValue<'_>) -> Option<String> {
    let oid = attribute.attr_type().to_id_string();
    let keyword = KEYWORDS.iter().find(|(known, _)| *known == oid);
    let keyword = keyword.map(|(_, keyword)| *keyword);
    if let (Some(keyword), Some(text)) = (keyword, text(attribute.attr_value())) {
        return Some(format!("{keyword}={}", escape(&text)));
    }
    let der = attribute.attr_value().to_der_vec().ok()?;
    let hex: String = der.iter().map(|byte| format!("{byte:02x}")).collect();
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

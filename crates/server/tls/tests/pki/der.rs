//! A writer of ASN.1 values.

pub(crate) type Der = Vec<u8>;

pub(crate) fn tagged(tag: u8, content: &[u8]) -> Der {
    let length = match u16::try_from(content.len()).unwrap().to_be_bytes() {
        [0, low @ ..0x80] => vec![low],
        [0, low] => vec![0x81, low],
        [high, low] => vec![0x82, high, low],
    };
    [&[tag], &length[..], content].concat()
}

pub(crate) fn sequence(elements: &[Der]) -> Der {
    tagged(0x30, &elements.concat())
}

pub(crate) fn integer(value: u8) -> Der {
    tagged(2, &[0, value][usize::from(value < 0x80)..])
}

pub(crate) fn bits(bytes: &[u8]) -> Der {
    tagged(3, &[&[0], bytes].concat())
}

pub(crate) fn time(text: &str) -> Der {
    match text < "2050" {
        true => tagged(0x17, &text.as_bytes()[2..]),
        false => tagged(0x18, text.as_bytes()),
    }
}

pub(crate) fn oid(text: &str) -> Der {
    let oid: x509_parser::asn1_rs::Oid<'_> = text.parse().unwrap();
    tagged(6, oid.as_bytes())
}

/// A distinguished name such as `O=Acme/CN=alice`, least specific component first. `+` joins attributes.
///
/// A value is a `UTF8String`, unless it begins with `p:` (printable), `t:` (Teletex), `i:` (IA5), `b:` (BMP) or `u:`
/// (universal).
pub(crate) fn name(text: &str) -> Der {
    let attribute = |text: &str| {
        let (kind, value) = text.split_once('=').unwrap();
        let kind = match kind {
            "CN" => "2.5.4.3",
            "O" => "2.5.4.10",
            "OU" => "2.5.4.11",
            "DC" => "0.9.2342.19200300.100.1.25",
            "E" => "1.2.840.113549.1.9.1",
            other => other,
        };
        let latin1 =
            |text: &str| Vec::from_iter(text.chars().map(|it| u8::try_from(it).unwrap_or(b'?')));
        let value = match value.split_once(':') {
            Some(("p", text)) => tagged(0x13, &latin1(text)),
            Some(("t", text)) => tagged(0x14, &latin1(text)),
            Some(("i", text)) => tagged(0x16, &latin1(text)),
            Some(("b", text)) => tagged(
                0x1e,
                &Vec::from_iter(text.encode_utf16().flat_map(u16::to_be_bytes)),
            ),
            Some(("u", text)) => tagged(
                0x1c,
                &Vec::from_iter(text.chars().flat_map(|it| u32::from(it).to_be_bytes())),
            ),
            _ => tagged(0x0c, value.as_bytes()),
        };
        sequence(&[oid(kind), value])
    };
    let component = |text: &str| {
        let mut attributes: Vec<Der> = text.split('+').map(attribute).collect();
        attributes.sort();
        tagged(0x31, &attributes.concat())
    };
    sequence(&Vec::from_iter(
        text.split('/').filter(|it| !it.is_empty()).map(component),
    ))
}

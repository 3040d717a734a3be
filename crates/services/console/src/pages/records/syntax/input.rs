//! The text forms in which any bytes can be typed into the produce form.

use std::sync::LazyLock;

use base64::{Engine, engine::general_purpose::STANDARD};
use data_encoding::{Encoding, HEXLOWER, HEXLOWER_PERMISSIVE};

pub(crate) type Headers = Vec<(Vec<u8>, Option<Vec<u8>>)>;

/// Decodes the text of a key or value. `encoding` is `text`, `hex`, `base64` or `null`.
pub(crate) fn decode(text: &str, encoding: &str) -> Result<Option<Vec<u8>>, String> {
    let compact = || text.split_ascii_whitespace().collect::<String>();
    let bytes = match encoding {
        "null" if text.is_empty() => return Ok(None),
        "null" => return Err("is set to null, but has text. Clear it, or choose Text".into()),
        // Browsers send each line break of a text area as CR LF.
        "text" => text.replace("\r\n", "\n").into_bytes(),
        "hex" => from_hex(compact().as_bytes()).ok_or("must be pairs of hexadecimal digits")?,
        "base64" => (STANDARD.decode(compact())).map_err(|_| "is not valid Base64")?,
        _ => return Err("has an unknown encoding".into()),
    };
    Ok(Some(bytes))
}

/// The text and the encoding that [`decode`] turns into `bytes`, also after a trip through a browser.
pub(crate) fn encode(bytes: Option<&[u8]>) -> (String, &'static str) {
    let Some(bytes) = bytes else {
        return (String::new(), "null");
    };
    let is_plain = |c: char| matches!(c, '\n' | '\t') || !is_invisible(c);
    match str::from_utf8(bytes) {
        Ok(text) if text.chars().all(is_plain) => (text.to_owned(), "text"),
        _ => (hex(bytes), "hex"),
    }
}

/// Whether `c` has no visible form, or changes the order or the lines of the text around it.
pub(crate) const fn is_invisible(c: char) -> bool {
    matches!(
        c,
        '\0'..='\u{1f}'
            | '\u{7f}'..='\u{9f}'
            | '\u{ad}'
            | '\u{61c}'
            | '\u{180e}'
            | '\u{200b}'..='\u{200f}'
            | '\u{2028}'..='\u{202e}'
            | '\u{2060}'..='\u{206f}'
            | '\u{feff}'
            | '\u{fff9}'..='\u{fffb}'
            | '\u{e0000}'..='\u{e007f}'
    )
}

/// Pairs of hexadecimal digits, with spaces between them.
pub(crate) fn hex(bytes: &[u8]) -> String {
    static SPACED: LazyLock<Encoding> = LazyLock::new(|| {
        let mut specification = HEXLOWER.specification();
        specification.wrap.width = 2;
        specification.wrap.separator = " ".to_owned();
        let encoding = specification.encoding();
        encoding.expect("a space is no hexadecimal digit, and a byte has two digits")
    });
    let mut text = SPACED.encode(bytes);
    text.pop();
    text
}

fn from_hex(digits: &[u8]) -> Option<Vec<u8>> {
    HEXLOWER_PERMISSIVE.decode(digits).ok()
}

/// Parses one header per line: `name=value`, or `name` for a null value. `\xNN` is a byte, `\\` a
/// backslash, and `\&` nothing, for an empty name with a null value.
pub(crate) fn parse_headers(text: &str) -> Result<Headers, String> {
    let lines = text.lines().enumerate();
    let headers = lines.filter(|(_, it)| !it.is_empty()).map(|(index, line)| {
        let (name, value) = match line.split_once('=') {
            Some((name, value)) => (name, Some(value)),
            None => (line, None),
        };
        let line = index + 1;
        if is_mistyped(name, value.is_some()) {
            return Err(format!(
                r"Header line {line}: write name=value, without a colon or blanks around the name. If they belong to the name, write \x3a for a colon and \x20 for a space."
            ));
        }
        let header = match value {
            Some(value) => unescape(name).zip(unescape(value).map(Some)),
            None => unescape(name).map(|name| (name, None)),
        };
        header.ok_or_else(|| {
            format!(r"Header line {line}: write \\ for a backslash, or \xNN for a byte.")
        })
    });
    headers.collect()
}

/// Whether the text before a line's `=` is probably not the intended name, as in `source: web` and `source = web`.
fn is_mistyped(name: &str, has_value: bool) -> bool {
    let is_hidden = |c: char| c.is_whitespace() || is_invisible(c);
    name.starts_with(is_hidden)
        || name.ends_with(is_hidden)
        || name.contains(": ")
        || (!has_value && name.contains(is_separator))
}

/// Whether other notations put `c` between the name of a header and its value.
fn is_separator(c: char) -> bool {
    c == ':' || c.is_whitespace()
}

/// The text that [`parse_headers`] turns into `headers`.
pub(crate) fn format_headers(headers: &Headers) -> String {
    let lines = headers.iter().map(|(name, value)| {
        let is_doubtful = is_mistyped(&String::from_utf8_lossy(name), value.is_some());
        let name = escape(name, |c| c == '=' || (is_doubtful && is_separator(c)));
        match value {
            Some(value) => format!("{name}={}", escape(value, |_| false)),
            None if name.is_empty() => r"\&".to_owned(),
            None => name,
        }
    });
    lines.collect::<Vec<_>>().join("\n")
}

fn escape(bytes: &[u8], is_special: impl Fn(char) -> bool) -> String {
    let escaped = |bytes: &[u8]| format!(r"\x{}", hex(bytes).replace(' ', r"\x"));
    let mut text = String::new();
    for chunk in bytes.utf8_chunks() {
        for c in chunk.valid().chars() {
            match c {
                '\\' => text.push_str(r"\\"),
                c if is_invisible(c) || is_special(c) => {
                    text += &escaped(c.encode_utf8(&mut [0; 4]).as_bytes())
                }
                c => text.push(c),
            }
        }
        if !chunk.invalid().is_empty() {
            text += &escaped(chunk.invalid());
        }
    }
    text
}

fn unescape(text: &str) -> Option<Vec<u8>> {
    let (mut bytes, mut rest) = (Vec::new(), text.as_bytes());
    loop {
        rest = match rest {
            [] => return Some(bytes),
            [b'\\', b'&', rest @ ..] => rest,
            [b'\\', b'x', high, low, rest @ ..] => {
                bytes.extend(from_hex(&[*high, *low])?);
                rest
            }
            [b'\\', byte @ b'\\', rest @ ..] => {
                bytes.push(*byte);
                rest
            }
            [b'\\', ..] => return None,
            [byte, rest @ ..] => {
                bytes.push(*byte);
                rest
            }
        };
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const SAMPLES: [&[u8]; 10] = [
        b"a: b",
        "a\u{a0}".as_bytes(),
        b"",
        b"plain text",
        b"\ntwo\nlines\n",
        b"cr\r\nlf",
        b"a=b\\x41\\",
        b"\x00\xff\xc3",
        "caf\u{e9} \u{202e}".as_bytes(),
        b" ",
    ];

    fn through_a_browser(text: &str) -> String {
        text.replace('\n', "\r\n")
    }

    #[test]
    fn keys_and_values_return_unchanged_from_the_form() {
        for bytes in SAMPLES.map(Some).into_iter().chain([None]) {
            let (text, encoding) = encode(bytes);
            let decoded = decode(&through_a_browser(&text), encoding).unwrap();
            assert_eq!(decoded.as_deref(), bytes);
        }
    }

    #[test]
    fn headers_return_unchanged_from_the_form() {
        let mut headers = Headers::new();
        for name in SAMPLES {
            headers.push((name.to_vec(), None));
            headers.extend(SAMPLES.map(|value| (name.to_vec(), Some(value.to_vec()))));
        }
        let text = through_a_browser(&format_headers(&headers));
        assert_eq!(parse_headers(&text), Ok(headers));
    }

    #[test]
    fn a_header_in_another_notation_is_refused() {
        for line in [
            "source: web",
            "source:web",
            "source web",
            "source\tweb",
            "source = web",
            " source=web",
            "link: a=b",
            "a\u{200b}=b",
            " ",
        ] {
            let error = parse_headers(&format!("a=1\n{line}")).unwrap_err();
            assert!(
                error.starts_with("Header line 2: write name=value"),
                "{line}"
            );
        }
        for line in ["flag", "ce:source=web", "full name=a: b", r"source\x3aweb"] {
            assert_eq!(format_headers(&parse_headers(line).unwrap()), line);
        }
    }

    #[test]
    fn malformed_input_is_refused() {
        assert_eq!(decode("AP8=\n", "base64"), Ok(Some(vec![0, 255])));
        for (text, encoding) in [
            ("abc", "hex"),
            ("+1", "hex"),
            ("é", "hex"),
            ("!", "base64"),
            ("x", "null"),
            ("", "rot13"),
        ] {
            assert!(decode(text, encoding).is_err(), "{text} as {encoding}");
        }
        assert!(
            parse_headers("a=1\npath=C:\\temp")
                .unwrap_err()
                .starts_with("Header line 2")
        );
    }
}

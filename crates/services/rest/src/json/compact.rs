//! Removes white space from JSON text, without parsing its numbers.

use std::borrow::Cow;

/// Valid `json` without the white space between its tokens.
pub(crate) fn compact(json: &str) -> Cow<'_, str> {
    let (mut out, mut copied, mut at) = (String::new(), 0, 0);
    while let Some(byte) = json.as_bytes().get(at) {
        if *byte == b'"' {
            at += string_len(&json[at..]);
            continue;
        }
        if byte.is_ascii_whitespace() {
            out.push_str(&json[copied..at]);
            copied = at + 1;
        }
        at += 1;
    }
    match copied {
        0 => Cow::Borrowed(json),
        _ => Cow::Owned(out + &json[copied..]),
    }
}

/// The length of the string at the start of `json`, with its quotes.
fn string_len(json: &str) -> usize {
    let mut from = 1;
    while let Some(quote) = json[from..].find('"').map(|it| from + it) {
        let escapes = json[from..quote]
            .bytes()
            .rev()
            .take_while(|it| *it == b'\\');
        if escapes.count() % 2 == 0 {
            return quote + 1;
        }
        from = quote + 1;
    }
    json.len()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn compacting_keeps_numbers_and_strings() {
        let json = "{ \"a b\\\\\" : [ 1.10 ,\n 123456789012345678901234567890 , 1e400, \"\\\" \\u00e9\" ] }";
        assert_eq!(
            compact(json),
            r#"{"a b\\":[1.10,123456789012345678901234567890,1e400,"\" \u00e9"]}"#
        );
    }
}

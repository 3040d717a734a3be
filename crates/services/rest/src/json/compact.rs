//! Removes white space and needless escapes from JSON text, without parsing its numbers.

use std::borrow::Cow;

use serde_json::Value;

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

/// Like [`compact`], and only with the escapes that JSON requires. Equal keys must have equal bytes, whichever library wrote them.
pub(crate) fn compact_key(json: &str) -> Cow<'_, str> {
    let json = compact(json);
    if !json.contains('\\') {
        return json;
    }
    let (mut out, mut rest) = (String::new(), &*json);
    while let Some(start) = rest.find('"') {
        let end = start + string_len(&rest[start..]);
        out.push_str(&rest[..start]);
        match serde_json::from_str::<String>(&rest[start..end]) {
            Ok(text) => out.push_str(&Value::from(text).to_string()),
            // Half of a surrogate pair has no other spelling.
            Err(_) => out.push_str(&rest[start..end]),
        }
        rest = &rest[end..];
    }
    Cow::Owned(out + rest)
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

    #[test]
    fn equal_keys_get_equal_bytes() {
        assert_eq!(
            compact_key(r#"{"\u00e9": ["a\/b", 1.0, "\u000a", "\ud800"]}"#),
            r#"{"é":["a/b",1.0,"\n","\ud800"]}"#
        );
    }
}

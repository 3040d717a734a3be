//! Indents JSON without building a tree of its values.

use serde::de::IgnoredAny;

/// Deeper nesting is not indented, because the indentation would outgrow the text.
const MAX_DEPTH: usize = 32;

/// `bytes` with one member or element per line; `None` unless it is JSON. Only white space changes:
/// numbers, escapes, the order of members and repeated names stay as they are.
pub(crate) fn indent(bytes: &[u8]) -> Option<String> {
    let text = str::from_utf8(bytes).ok()?;
    serde_json::from_str::<IgnoredAny>(text).ok()?;
    let mut out = String::with_capacity(text.len() * 2);
    let (mut depth, mut is_in_string, mut is_escaped) = (0, false, false);
    // The previous character outside strings.
    let mut previous = ' ';
    for c in text.chars() {
        if is_in_string {
            is_in_string = is_escaped || c != '"';
            is_escaped = !is_escaped && c == '\\';
            out.push(c);
            continue;
        }
        if c.is_ascii_whitespace() {
            continue;
        }
        let (has_opened, closes) = (matches!(previous, '{' | '['), matches!(c, '}' | ']'));
        depth -= usize::from(closes);
        if has_opened != closes || previous == ',' {
            out.push('\n');
            out.extend(std::iter::repeat_n("  ", depth));
        }
        out.push(c);
        match c {
            '{' | '[' if depth == MAX_DEPTH => return None,
            '{' | '[' => depth += 1,
            ':' => out.push(' '),
            '"' => is_in_string = true,
            _ => {}
        }
        previous = c;
    }
    Some(out)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn indenting_changes_only_white_space() {
        let json =
            br#" {"n":12345678901234567890123.10,"n":[1e999,{ },[]],"s":"a\\\",{ \u00e9\\"} "#;
        let expected = r#"{
  "n": 12345678901234567890123.10,
  "n": [
    1e999,
    {},
    []
  ],
  "s": "a\\\",{ \u00e9\\"
}"#;
        assert_eq!(indent(json).as_deref(), Some(expected));
        let deep = "[".repeat(100_000) + &"]".repeat(100_000);
        for text in ["", "{", "]", "{} x", "plain", &deep] {
            assert_eq!(indent(text.as_bytes()), None);
        }
    }
}

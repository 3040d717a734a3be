//! JSON as Jackson writes it. Confluent's registry and REST Proxy use that library, so it decides the bytes of schemas and keys.

use crate::{
    DataError,
    document::{Document, Json, Type},
    fault::Fault,
    number,
};

/// The text that Confluent's REST Proxy stores for the JSON key `json`. Equal keys get equal bytes, whichever library wrote them.
///
/// # Errors
/// If the key is no JSON, repeats a name in an object, or has a number that a double would change.
pub fn json_key(json: &str) -> Result<String, DataError> {
    let mut out = String::with_capacity(json.len());
    write_value(&mut out, Document::parse(json)?.root())?;
    Ok(out)
}

fn write_value(out: &mut String, value: Json<'_>) -> Result<(), Fault> {
    match (value.kind(), value.raw()) {
        (Type::Array, _) => {
            out.push('[');
            for (index, item) in value.items().enumerate() {
                separate(out);
                write_value(out, item).map_err(|it| it.at_index(index))?;
            }
            out.push(']');
        }
        (Type::Object, _) => {
            out.push('{');
            for (name, member) in value.members() {
                separate(out);
                write_as_bytes(out, &name);
                out.push(':');
                write_value(out, member).map_err(|it| it.in_field(&name))?;
            }
            out.push('}');
        }
        (Type::String, _) => write_as_bytes(out, &value.string().unwrap_or_default()),
        (Type::Number, "-0") => out.push('0'),
        (Type::Number, digits) if digits.contains(['.', 'e', 'E']) => {
            let double = number::nearest(digits).filter(|it| number::is_shown_as(*it, digits));
            let expected = "an integer, a string, or a number whose digits a double can hold";
            write_double(out, double.ok_or_else(|| value.mismatch(expected))?);
        }
        (_, text) => out.push_str(text),
    }
    Ok(())
}

/// Writes a string as Jackson's generator for UTF-8 does, which also escapes the characters above U+FFFF.
fn write_as_bytes(out: &mut String, text: &str) {
    out.push('"');
    for character in text.chars() {
        match character.encode_utf16(&mut [0; 2]) {
            [high, low] => out.push_str(&format!("\\u{high:04X}\\u{low:04X}")),
            _ => write_character(out, character),
        }
    }
    out.push('"');
}

/// Writes a string as Jackson's generator for characters does.
pub(crate) fn write_string(out: &mut String, text: &str) {
    out.push('"');
    text.chars().for_each(|it| write_character(out, it));
    out.push('"');
}

fn write_character(out: &mut String, character: char) {
    match character {
        '"' => out.push_str("\\\""),
        '\\' => out.push_str("\\\\"),
        '\u{8}' => out.push_str("\\b"),
        '\t' => out.push_str("\\t"),
        '\n' => out.push_str("\\n"),
        '\u{c}' => out.push_str("\\f"),
        '\r' => out.push_str("\\r"),
        '\0'..' ' => out.push_str(&format!("\\u{:04X}", u32::from(character))),
        _ => out.push(character),
    }
}

/// Appends a comma, unless an array or object has just begun.
pub(crate) fn separate(out: &mut String) {
    if !out.ends_with(['[', '{']) {
        out.push(',');
    }
}

/// Java's `Double.toString`, with the shortest digits as since Java 19.
pub(crate) fn write_double(out: &mut String, number: f64) {
    if number == 0.0 || (1e-3..1e7).contains(&number.abs()) {
        return out.push_str(&format!("{number:?}"));
    }
    let shortest = format!("{number:E}");
    if shortest.contains('.') {
        out.push_str(&shortest);
    } else {
        // Java takes the nearest number of two digits, so the smallest double is 4.9E-324.
        out.push_str(&format!("{number:.1E}"));
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_key_gets_the_bytes_of_jackson_or_is_refused() {
        let key = r#"{"\u00e9" : ["a\/b😀", "\u001f\u000a", 1.10, 1e2, -0, 1e-7, 12345678901234567890123]}"#;
        assert_eq!(
            json_key(key).unwrap(),
            r#"{"é":["a/b\uD83D\uDE00","\u001F\n",1.1,100.0,0,1.0E-7,12345678901234567890123]}"#
        );
        for key in [
            "0.10000000000000000001",
            "1e400",
            "1e-400",
            r#"{"a":1,"a":2}"#,
            "1 2",
        ] {
            assert!(json_key(key).is_err(), "{key}");
        }
    }
}

//! The type of a schema for which the user has named none.

use std::sync::LazyLock;

use ottla_operations::schemas::Format;
use regex::Regex;

/// The strings, comments and other characters of a text. It need not be valid, so that the right parser reports its mistakes.
#[expect(clippy::expect_used, reason = "the pattern is a constant")]
static TOKENS: LazyLock<Regex> = LazyLock::new(|| {
    Regex::new(r#"(?s)"(?:[^"\\]|\\.)*"|//[^\n]*|/\*.*?\*/|[^\s\u{feff}]"#).expect("valid")
});

/// The keywords of JSON Schema that Avro would ignore, apart from annotations.
const JSON_KEYWORDS: &str = "properties required allOf anyOf oneOf not if enum const pattern format minLength maxLength minimum \
    maximum exclusiveMinimum exclusiveMaximum multipleOf minItems maxItems uniqueItems contains prefixItems additionalItems \
    additionalProperties patternProperties propertyNames minProperties maxProperties dependencies dependentRequired \
    dependentSchemas definitions unevaluatedItems unevaluatedProperties contentEncoding contentMediaType";

/// The format of `text` from the file `path`, which may be empty. `None` for a text that fits both Avro and JSON Schema.
pub(crate) fn recognize(path: &str, text: &str) -> Option<Format> {
    let path = path.to_ascii_lowercase();
    match path.rsplit_once('.').map(|it| it.1) {
        Some("avsc" | "avro") => Some(Format::Avro),
        Some("proto") => Some(Format::Protobuf),
        Some("jsonschema") => Some(Format::Json),
        Some("json") => match of_text(text) {
            Some(Format::Protobuf) => Some(Format::Json),
            format => format.or_else(|| path.ends_with(".schema.json").then_some(Format::Json)),
        },
        _ => of_text(text),
    }
}

fn of_text(text: &str) -> Option<Format> {
    let mut tokens = TOKENS
        .find_iter(text)
        .map(|it| it.as_str())
        .filter(|it| !it.starts_with('/'));
    match tokens.next()?.as_bytes() {
        b"{" => {}
        [b'[' | b'"', ..] => return Some(Format::Avro),
        _ if matches!(text.trim(), "true" | "false") => return Some(Format::Json),
        _ => return Some(Format::Protobuf),
    }
    let (mut depth, mut before, mut has_type) = (0_usize, ["", ""], false);
    // The outermost evidence decides. On one level Avro's comes first, since Avro allows any further property.
    let mut best = None;
    for token in tokens {
        if let [name, ":"] = before {
            has_type |= depth == 0 && name == "\"type\"";
            let found = evidence(name.trim_matches('"'), token).map(|format| (depth, format));
            best = best.into_iter().chain(found).min();
        }
        match token {
            "{" => depth += 1,
            "}" => depth = depth.saturating_sub(1),
            _ => {}
        }
        before = [before[1], token];
    }
    best.map(|it| it.1)
        .or_else(|| (!has_type).then_some(Format::Json))
}

/// The format to which a member points. `value` is the first token of its value.
fn evidence(name: &str, value: &str) -> Option<Format> {
    match (name, value.trim_matches('"')) {
        ("type", "object" | "integer" | "number" | "[") => Some(Format::Json),
        (
            "type",
            "record" | "error" | "enum" | "fixed" | "map" | "int" | "long" | "float" | "double"
            | "bytes",
        )
        | ("logicalType" | "avro.java.string", _) => Some(Format::Avro),
        ("items", _) if value.starts_with('"') => Some(Format::Avro),
        _ => (name.starts_with('$') || JSON_KEYWORDS.split(' ').any(|it| it == name))
            .then_some(Format::Json),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn formats_are_told_apart_by_the_name_and_the_text() {
        for (path, text, format) in [
            ("", "// {\nmessage A {}", "PROTOBUF"),
            ("", "// A\n/* B */ \"int\"", "AVRO"),
            ("", r#"{"type": "object",}"#, "JSON"),
            ("", r#"{"$id": "http://a", "type": "string"}"#, "JSON"),
            ("", r#"{"type": ["string", "null"]}"#, "JSON"),
            (
                "",
                r#"{"type": "array", "items": {"type": "string", "maxLength": 1}}"#,
                "JSON",
            ),
            ("", r#"{"properties": {"logicalType": {}}}"#, "JSON"),
            ("", "{}", "JSON"),
            ("", r#"["null", "int"]"#, "AVRO"),
            (
                "a.schema.json",
                r#"{"properties": 1, "type": "record"}"#,
                "AVRO",
            ),
            ("a.schema.json", r#"{"type": "string"}"#, "JSON"),
            ("a.json", r#"{"type": "string"}"#, ""),
            ("A.AVSC", r#"{"type": "string", "maxLength": 1}"#, "AVRO"),
        ] {
            assert_eq!(recognize(path, text), Format::from_name(format), "{text}");
        }
    }
}

//! Parsing, validation and the printed forms.

use ottla_schemas::{Format, Import, Schema};

use crate::{parse, record};

const UNTIDY: &str = r#"{ /* a comment */ "z": {"b": 1e7, "a": -0}, "aliases": ["n.Y", "m.X"], "name": "n.R", "type": "record",
    "fields": [{"aliases": ["y", "x"], "order": "ascending", "default": 1, "type": {"type": "double"}, "name": "d"},
               {"name": "next", "type": ["null", "n.R"]}], "c": "\u001f"}"#;

#[test]
fn the_text_is_compact_and_in_the_order_of_java() {
    let expected = concat!(
        r#"{"type":"record","name":"R","namespace":"n","fields":[{"name":"d","type":"double","default":1,"aliases":["y","x"]},"#,
        r#"{"name":"next","type":["null","R"]}],"z":{"b":1.0E7,"a":0},"c":"\u001F","aliases":["Y","m.X"]}"#
    );
    assert_eq!(parse(UNTIDY).text(), expected);
    assert_eq!(parse(UNTIDY).name(&[]).unwrap(), "n.R");
}

#[test]
fn normalizing_sorts_properties_and_aliases_and_converts_defaults() {
    let expected = concat!(
        r#"{"type":"record","name":"R","namespace":"n","fields":[{"name":"d","type":"double","default":1.0,"aliases":["x","y"]},"#,
        r#"{"name":"next","type":["null","R"]}],"c":"\u001F","z":{"a":0,"b":1.0E7},"aliases":["m.X","Y"]}"#
    );
    assert_eq!(parse(UNTIDY).normalized().unwrap(), expected);
}

#[test]
fn only_the_resolved_form_defines_references() {
    let inner = r#"{"type":"fixed","name":"F","size":2}"#;
    let text = record(r#"{"name":"a","type":"F"},{"name":"b","type":"F"}"#);
    let inlined = text.replacen(r#""F""#, inner, 1);
    for written in [&text, &inlined] {
        let schema = Schema::parse(Format::Avro, written, &[Import::new("F", inner)]).unwrap();
        assert_eq!(schema.text(), text);
        assert_eq!(schema.formatted("resolved").unwrap().unwrap(), inlined);
        assert_eq!(schema.formatted("serialized").unwrap(), None);
    }
}

#[test]
fn malformed_schemas_are_refused_with_a_reason() {
    let twice = record(r#"{"name":"a","type":"int"},{"name":"a","type":"int"}"#);
    let redefined = record(r#"{"name":"a","type":{"type":"fixed","name":"R","size":1}}"#);
    for (text, reason) in [
        ("{", "not JSON"),
        ("7", "A type must be"),
        (r#""Missing""#, "There is no type"),
        (r#"["int","int"]"#, "two branches"),
        (r#"[["int"]]"#, "cannot be a branch"),
        (r#"{"type":"array"}"#, "items"),
        (r#"{"type":"fixed","name":"F","size":-1}"#, "size"),
        (
            r#"{"type":"enum","name":"E","symbols":["A"],"default":"B"}"#,
            "no symbol",
        ),
        (&twice, "two fields"),
        (&redefined, "two different types"),
    ] {
        let error = Schema::parse(Format::Avro, text, &[]).unwrap_err();
        assert!(error.to_string().contains(reason), "{text}: {error}");
    }
}

#[test]
fn names_and_defaults_are_checked_only_in_new_schemas() {
    for (field, is_valid) in [
        (r#"{"name":"a-b","type":"int"}"#, false),
        (r#"{"name":"größe","type":"int"}"#, true),
        (r#"{"name":"a","type":"int","default":"x"}"#, false),
        (r#"{"name":"a","type":"int","default":2147483648}"#, false),
        (r#"{"name":"a","type":["null","int"],"default":1}"#, true),
        (r#"{"name":"a","type":"float","default":"NaN"}"#, true),
    ] {
        assert_eq!(
            parse(&record(field)).validate().is_ok(),
            is_valid,
            "{field}"
        );
    }
}

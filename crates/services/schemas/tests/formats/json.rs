//! JSON schemas and records.

use ottla_schemas::{Format, Import, Policy, Schema, limits};
use proptest::prelude::*;
use serde_json::{Value, json};

use crate::error_types;

fn parse(value: &Value) -> Schema {
    Schema::parse(Format::Json, &value.to_string(), &[]).unwrap()
}

#[test]
fn the_text_keeps_the_order_and_the_digits() {
    let schema =
        Schema::parse(Format::Json, r#"{ "minimum": 2.50, "maximum": 3e4 }"#, &[]).unwrap();
    assert_eq!(schema.text(), r#"{"minimum":2.50,"maximum":3E+4}"#);
    assert_eq!(
        schema.normalized().unwrap(),
        r#"{"maximum":3E+4,"minimum":2.50}"#
    );
}

#[test]
fn a_uri_is_only_the_name_of_a_reference() {
    for uri in [
        "https://schemas.invalid/a.json",
        "file:///absent/a.json",
        "a.json",
    ] {
        let text = json!({"$ref": uri}).to_string();
        let alone = Schema::parse(Format::Json, &text, &[]).unwrap();
        let error = alone.validate().unwrap_err();
        assert!(error.to_string().contains("never read"), "{error}");
        let imports = [Import::new(uri, r#"{"type": "string"}"#)];
        let schema = Schema::parse(Format::Json, &text, &imports).unwrap();
        schema.check(&[], b"\"a\"").unwrap();
        assert!(schema.check(&[], b"1").is_err());
    }
}

#[test]
fn incompatible_changes_are_named() {
    let open = json!({"type": "object"});
    let added = json!({"type": "object", "properties": {"a": {"type": "string"}}});
    let lenient = error_types(&parse(&open), &parse(&added), Policy::Lenient);
    assert_eq!(lenient, "");
    for (old, new, expected) in [
        (&added, &open, ""),
        (
            &open,
            &added,
            "OPTIONAL_PROPERTY_ADDED_TO_OPEN_CONTENT_MODEL",
        ),
        (&open, &json!({"type": "array"}), "TYPE_CHANGED"),
        (&open, &json!({"type": ["object", "null"]}), ""),
        (
            &json!({"type": "number"}),
            &json!({"type": "integer"}),
            "TYPE_NARROWED",
        ),
        (
            &json!({"maxLength": 2}),
            &json!({"maxLength": 1}),
            "MAX_LENGTH_DECREASED",
        ),
    ] {
        assert_eq!(
            error_types(&parse(old), &parse(new), Policy::Strict),
            expected
        );
    }
}

#[test]
fn an_error_names_the_place_in_the_record() {
    let schema = parse(&json!({"properties": {"a": {"items": {"type": "integer"}}}}));
    let error = schema.check(&[], br#"{"a": [1, "x"]}"#).unwrap_err();
    assert_eq!(
        error.to_string(),
        "At #/a/1: expected integer, but found string"
    );
    assert!(schema.encode(&[], "1 2").is_err());
}

#[test]
fn the_work_for_a_record_is_limited() {
    let deep = |depth| "[".repeat(depth) + &"]".repeat(depth);
    let lists = json!({"items": {"$ref": "#"}});
    parse(&lists)
        .check(&[], deep(limits::DATA_DEPTH).as_bytes())
        .unwrap();
    for (schema, record) in [
        (lists, deep(limits::DATA_DEPTH + 1)),
        (
            json!({"anyOf": [{"$ref": "#"}, {"$ref": "#"}]}),
            "1".to_owned(),
        ),
        (
            json!({"pattern": "^(?=a)(a+)+$"}),
            format!("\"{}b\"", "a".repeat(60)),
        ),
    ] {
        let error = parse(&schema).check(&[], record.as_bytes()).unwrap_err();
        assert!(error.to_string().contains("limit"), "{error}");
    }
}

#[test]
fn only_a_new_schema_has_a_limit_for_its_assertions() {
    let schema = |count| parse(&json!({"anyOf": vec![json!({"minimum": 1}); count]}));
    schema(limits::JSON_ASSERTIONS).validate().unwrap();
    let stored = schema(limits::JSON_ASSERTIONS + 1);
    assert!(stored.validate().is_err() && stored.check(&[], b"1").is_ok());
}

#[test]
fn ordinary_patterns_reach_no_limit() {
    let words = "wörd ".repeat(20_000);
    for (pattern, text, is_valid) in [
        (r"^(\p{L}+ ?)*$", format!("{words}."), false),
        (".*password.*", words.clone(), false),
        (".*Total.*", format!("{words}\nTotal"), true),
        ("(?m).*Total$", format!("{words}\r\nTotal\r\n"), true),
        (".*password(?!less)", words.clone(), false),
        ("(?=.*wörd)(?=.*key)", words.clone(), false),
        ("(?=.*wörd)(?=.*key)", format!("{words}\nkey wörd"), true),
        ("^.{1,200000}$", words.clone(), true),
        ("^(?!.*password).*$", words, true),
        ("^(?P<a>.)(?P=a)$", "xx".to_owned(), true),
    ] {
        let schema = json!({"if": {"pattern": pattern}, "then": is_valid, "else": !is_valid});
        assert_eq!(
            parse(&schema).check(&[], json!(text).to_string().as_bytes()),
            Ok(()),
            "{pattern}"
        );
    }
}

#[test]
fn a_short_string_cannot_use_the_budget_of_a_large_record() {
    let schema = parse(&json!({"items": [{"pattern": "^(?=a)(a+)+$"}]}));
    let record = json!(["a".repeat(59) + "b", "x".repeat(1_000_000)]).to_string();
    let error = schema.check(&[], record.as_bytes()).unwrap_err();
    assert!(error.to_string().ends_with("string of 60 bytes"), "{error}");
}

#[test]
fn recursive_alternatives_take_no_exponential_time() {
    for reference in [json!({"$ref": "#"}), json!({"$dynamicRef": "#node"})] {
        let branch =
            |op| json!({"properties": {"args": {"items": reference}, "op": {"const": [op]}}});
        let schema = parse(&json!({
            "$schema": "https://json-schema.org/draft/2020-12/schema",
            "$dynamicAnchor": "node",
            "$defs": {"any": {"oneOf": (["and", "or", "eq"].map(branch))}},
            // The second branch needs the members that the first has evaluated in vain.
            "anyOf": [{"$ref": "#/$defs/any", "not": {}}, {"$ref": "#/$defs/any"}],
            "unevaluatedProperties": false,
        }));
        let check = |op| {
            let tree = (0..40).fold(
                json!({"op": [op]}),
                |tree, _| json!({"args": [tree], "op": ["or"]}),
            );
            schema.check(&[], tree.to_string().as_bytes())
        };
        check("eq").unwrap();
        assert!(check("xor").unwrap_err().to_string().contains("no branch"));
    }
}

#[test]
fn international_names_are_checked() {
    for (format, valid, invalid) in [
        ("idn-hostname", "bücher.example", "bü cher.example"),
        ("idn-email", "jörg@bücher.example", "jö rg@a.example"),
    ] {
        let schema = parse(&json!({"format": format}));
        let passes = |text| {
            schema
                .check(&[], json!(text).to_string().as_bytes())
                .is_ok()
        };
        assert_eq!([valid, invalid].map(passes), [true, false]);
    }
}

fn schemas() -> impl Strategy<Value = Value> {
    let leaf = prop_oneof![
        any::<bool>().prop_map(Value::from),
        "null|integer|string|array|object".prop_map(|name| json!({"type": name})),
        ("minimum|maxLength|minItems|maxProperties|const", 0..3)
            .prop_map(|(keyword, n)| json!({keyword: n})),
        "\\^?(a|b\\+|\\[ab\\]\\{2\\})\\$?".prop_map(|pattern| json!({"pattern": pattern})),
        Just(json!({"required": ["a"], "uniqueItems": true})),
    ];
    leaf.prop_recursive(3, 16, 3, |inner| {
        let pair = [inner.clone(), inner.clone()];
        prop_oneof![
            ("not|items|contains|propertyNames", inner)
                .prop_map(|(keyword, a)| json!({keyword: a})),
            ("allOf|anyOf|oneOf|items", pair.clone())
                .prop_map(|(keyword, both)| json!({keyword: both})),
            pair.clone().prop_map(|[a, b]| json!({"if": a, "else": b})),
            pair.prop_map(|[a, b]| json!({"properties": {"a": a}, "additionalProperties": b})),
        ]
    })
}

fn records() -> impl Strategy<Value = Value> {
    let leaf = prop_oneof![
        Just(Value::Null),
        (0..3).prop_map(Value::from),
        "[ab]{0,3}".prop_map(Value::from),
    ];
    leaf.prop_recursive(2, 8, 3, |inner| {
        prop_oneof![
            prop::collection::vec(inner.clone(), 0..3).prop_map(Value::from),
            prop::collection::vec(("[ab]", inner), 0..3).prop_map(Value::from_iter),
        ]
    })
}

proptest! {
    #[test]
    fn the_check_agrees_with_the_jsonschema_crate(schema in schemas(), records in prop::collection::vec(records(), 8)) {
        let (ours, theirs) = (parse(&schema), jsonschema::draft7::new(&schema).unwrap());
        for record in records {
            let checked = ours.check(&[], record.to_string().as_bytes());
            prop_assert_eq!(checked.is_ok(), theirs.is_valid(&record), "{}", record);
        }
    }

    #[test]
    fn a_schema_is_compatible_with_its_normal_form(schema in schemas()) {
        let schema = parse(&schema);
        let normal = Schema::parse(Format::Json, &schema.normalized().unwrap(), &[]).unwrap();
        prop_assert_eq!(normal.normalized().unwrap(), normal.text());
        prop_assert_eq!(error_types(&schema, &normal, Policy::Strict), "");
    }
}

#[test]
fn a_record_is_shown_with_its_own_digits_and_is_invalid_with_a_repeated_member() {
    let schema = Schema::parse(Format::Json, "{}", &[]).unwrap();
    let data = br#"{"n": 1.000000000000000001, "n": "a b"}"#;
    let text = schema.decode_to_text(&[], data).unwrap();
    assert_eq!(text, r#"{"n":1.000000000000000001,"n":"a b"}"#);
    assert!(schema.check(&[], data).is_err());
    assert!(schema.decode_to_text(&[], b"1 2").is_err());
}

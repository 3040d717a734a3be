//! Properties of generated schemas, each with a value that fits it.

use ottla_schemas::Policy;
use proptest::{collection::vec, prelude::*};
use serde_json::{Map, Value, json};

use crate::{fuzzed, parse};

/// The name of every named type until [`named`] numbers them.
const UNNAMED: &str = "@";

fn leaf() -> impl Strategy<Value = (Value, Value)> {
    prop_oneof![
        Just((json!("null"), Value::Null)),
        any::<bool>().prop_map(|value| (json!("boolean"), json!(value))),
        any::<i32>()
            .prop_map(|value| (json!({"logicalType": "date", "type": "int"}), json!(value))),
        any::<i64>().prop_map(|value| (json!("long"), json!(value))),
        (-999_999..999_999).prop_map(|cents| (json!("float"), json!(f64::from(cents) / 100.0))),
        (-1e300..1e300)
            .prop_map(|value: f64| (json!({"p": value, "type": "double"}), json!(value))),
        any::<String>().prop_map(|value| (json!({"type": "string", "p": value}), json!(value))),
        any::<[u8; 3]>().prop_map(|bytes| {
            let text: String = bytes.into_iter().map(char::from).collect();
            (
                json!({"type": "fixed", "name": UNNAMED, "size": 3}),
                json!(text),
            )
        }),
        Just((
            json!({"type": "enum", "name": UNNAMED, "symbols": ["A", "B"]}),
            json!("B")
        )),
    ]
}

fn record(members: Vec<(Value, Value)>) -> (Value, Value) {
    let (mut fields, mut values) = (Vec::new(), Map::new());
    for (index, (schema, value)) in members.into_iter().enumerate() {
        fields.push(json!({"name": format!("f{index}"), "type": schema}));
        values.insert(format!("f{index}"), value);
    }
    (
        json!({"type": "record", "name": UNNAMED, "fields": fields}),
        values.into(),
    )
}

/// The text of a schema whose types have different names, in two namespaces.
fn named(schema: &Value) -> String {
    let text = schema.to_string();
    let mut parts = text.split(r#""name":"@""#);
    let mut named = parts.next().unwrap().to_owned();
    for (index, part) in parts.enumerate() {
        named += &format!(r#""name":"n{}.T{index}"{part}"#, index % 2);
    }
    named
}

fn case() -> impl Strategy<Value = (String, Value)> {
    let nested = leaf().prop_recursive(4, 24, 4, |inner| {
        prop_oneof![
            vec(inner.clone(), 0..4).prop_map(record),
            (inner.clone(), 0..3usize).prop_map(|((schema, value), count)| {
                (
                    json!({"type": "array", "items": schema}),
                    vec![value; count].into(),
                )
            }),
            inner.prop_map(|(schema, value)| {
                (
                    json!(["null", {"type": "map", "values": schema}]),
                    json!({"map": {"k": value}}),
                )
            }),
        ]
    });
    nested.prop_map(|(schema, value)| (named(&schema), value))
}

proptest! {
    #[test]
    fn every_printed_form_is_stable_and_compatible((text, _) in case()) {
        let schema = parse(&text);
        schema.validate().unwrap();
        fuzzed::check_texts(&schema, &[]);
        let normalized = parse(&schema.normalized().unwrap());
        prop_assert_eq!(schema.incompatibilities(&normalized, Policy::Strict), Ok(Vec::new()));
        prop_assert_eq!(normalized.incompatibilities(&schema, Policy::Strict), Ok(Vec::new()));
    }

    #[test]
    fn a_value_survives_encoding_and_no_prefix_of_it_is_valid((text, value) in case()) {
        let schema = parse(&text);
        let data = schema.encode(&[], &value.to_string()).unwrap();
        prop_assert_eq!(schema.decode(&[], &data), Ok(value));
        prop_assert!((0..data.len()).all(|end| schema.check(&[], &data[..end]).is_err()));
    }

    #[test]
    fn checking_and_decoding_agree_on_damaged_data((text, value) in case(), at: usize, byte: u8) {
        let schema = parse(&text);
        let mut data = schema.encode(&[], &value.to_string()).unwrap();
        data.insert(at % (data.len() + 1), byte);
        prop_assert_eq!(schema.check(&[], &data).is_ok(), schema.decode(&[], &data).is_ok());
        fuzzed::check_data(&schema, &data);
    }
}

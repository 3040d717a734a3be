//! Protobuf schemas and records.

use ottla_schemas::{Format, Import, Notation, Policy, Schema, limits};
use proptest::prelude::*;
use serde_json::json;

use crate::error_types;

fn parse(text: &str) -> Schema {
    Schema::parse(Format::Protobuf, text, &[]).unwrap()
}

fn proto3(declarations: &str) -> Schema {
    parse(&format!("syntax = 'proto3'; {declarations}"))
}

const ORDER: &str = "package shop; // A comment.
    enum State { NEW = 0; SENT = 2; PAID = 1; }
    message Order { message Line {} map<string,Line> line_items=2; State state=1 [json_name='s', deprecated=true]; }";

#[test]
fn the_text_has_one_layout() {
    let expected = r#"syntax = "proto3";
package shop;

message Order {
  map<string, Line> line_items = 2;
  State state = 1 [
    deprecated = true,
    json_name = "s"
  ];

  message Line {}
}
enum State {
  NEW = 0;
  SENT = 2;
  PAID = 1;
}
"#;
    assert_eq!(proto3(ORDER).text(), expected);
}

#[test]
fn the_normal_form_is_sorted_and_has_full_names() {
    let text = proto3(ORDER).normalized().unwrap();
    assert!(text.contains("Order {\n  .shop.State state = 1 ["));
    assert!(text.contains("map<string, .shop.Order.Line> line_items = 2;"));
    assert!(text.contains("PAID = 1;\n  SENT = 2;"));
}

#[test]
fn a_descriptor_keeps_its_map_entries_and_the_paths_of_messages() {
    let schema = parse(&proto3(ORDER).formatted("serialized").unwrap().unwrap());
    assert!(schema.text().contains("repeated LineItemsEntry line_items"));
    assert_eq!(schema.message("shop.Order.Line"), Some(vec![0, 0]));
    assert_eq!(schema.name(&[0, 1]).unwrap(), "shop.Order.LineItemsEntry");
    assert!(schema.check(&[0, 2], b"").is_err());
}

#[test]
fn extensions_can_be_left_out() {
    let schema =
        parse("message M { option (x) = 1; extensions 5; } extend M { optional bool b = 5; }");
    let text = schema.formatted("ignore_extensions").unwrap().unwrap();
    assert_eq!(text, parse("message M {}").text());
}

#[test]
fn absent_extensions_are_not_in_the_json() {
    let schema = parse("message M { extensions 5; } extend M { repeated int32 x = 5; }");
    assert_eq!(schema.decode(&[], b"").unwrap(), json!({}));
    assert_eq!(
        schema.decode(&[], b"\x28\x01").unwrap(),
        json!({"[x]": [1]})
    );
}

#[test]
fn types_come_from_references_and_built_in_files() {
    let text = "syntax = 'proto3'; import 'a.proto'; import 'google/protobuf/timestamp.proto';
        message M { A a = 1; google.protobuf.Timestamp t = 2; }";
    assert!(parse(text).validate().is_err());
    let imports = [Import::new("a.proto", "message A {}")];
    let schema = Schema::parse(Format::Protobuf, text, &imports).unwrap();
    schema.validate().unwrap();
    let value = schema.decode(&[], b"\x0a\x00\x12\x02\x08\x01").unwrap();
    assert_eq!(value, json!({"a": {}, "t": "1970-01-01T00:00:01Z"}));
}

#[test]
fn incompatible_changes_are_named() {
    for (old, new, expected) in [
        ("optional int32 a = 1;", "optional uint64 b = 1;", ""),
        ("optional int32 a = 1;", "optional int32 a = 2;", ""),
        (
            "optional int32 a = 1;",
            "optional sint32 a = 1;",
            "FIELD_SCALAR_KIND_CHANGED",
        ),
        (
            "optional int32 a = 1;",
            "repeated int32 a = 1;",
            "FIELD_NUMERIC_LABEL_CHANGED",
        ),
        (
            "optional bytes a = 1;",
            "optional M a = 1;",
            "FIELD_KIND_CHANGED",
        ),
        (
            "optional M a = 1;",
            "optional N a = 1; message N {}",
            "FIELD_NAMED_TYPE_CHANGED",
        ),
        ("", "required bool a = 1;", "REQUIRED_FIELD_ADDED"),
        ("required bool a = 1;", "", "REQUIRED_FIELD_REMOVED"),
        ("message N {}", "", "MESSAGE_REMOVED"),
        (
            "oneof o { M a = 1; M b = 2; }",
            "oneof o { M a = 1; }",
            "ONEOF_FIELD_REMOVED",
        ),
        (
            "optional M a = 1; optional M b = 2;",
            "oneof o { M a = 1; M b = 2; }",
            "MULTIPLE_FIELDS_MOVED_TO_ONEOF",
        ),
        (
            "oneof o { M a = 1; } optional M b = 2;",
            "oneof o { M a = 1; M b = 2; }",
            "FIELD_MOVED_TO_EXISTING_ONEOF",
        ),
    ] {
        let [old, new] = [old, new].map(|body| parse(&format!("message M {{ {body} }}")));
        assert_eq!(error_types(&old, &new, Policy::Strict), expected);
    }
}

#[test]
fn a_record_that_does_not_fit_is_refused() {
    let schema = parse("message M { required string s = 1; optional E e = 2; } enum E { A = 1; }");
    schema.check(&[], b"\x0a\x00\x10\x01").unwrap();
    for (data, reason) in [
        (&b""[..], "required field s"),
        (b"\x0a\x05a", "ends inside"),
        (b"\x0a\x01\xff", "not UTF-8"),
        (b"\x08\x01", "wire type"),
        (b"\x0a\x00\x10\x02", "no constant 2"),
        (b"\x0a\x00\x18\x01", "number 3"),
    ] {
        let error = schema.check(&[], data).unwrap_err().to_string();
        assert!(error.contains(reason), "{error}");
    }
}

#[test]
fn the_nesting_of_a_schema_is_limited() {
    let nested = |depth| "message M {".repeat(depth) + &"}".repeat(depth);
    let deepest = parse(&nested(limits::SCHEMA_DEPTH));
    deepest.validate().unwrap();
    parse(&deepest.formatted("serialized").unwrap().unwrap());
    deepest.decode(&[], b"").unwrap();
    let options = format!("option (a) = {}", "{a:".repeat(100_000));
    for text in [nested(limits::SCHEMA_DEPTH + 1), options] {
        let error = Schema::parse(Format::Protobuf, &text, &[]).unwrap_err();
        assert!(error.to_string().contains("limit"), "{error}");
    }
}

#[test]
fn the_nesting_of_a_record_is_limited() {
    let schema = proto3("message M { M m = 1; }");
    let nested = |depth: usize| r#"{"m":"#.repeat(depth - 1) + "{}" + &"}".repeat(depth - 1);
    let json = nested(limits::DATA_DEPTH);
    let data = schema.encode(&[], &json).unwrap();
    assert_eq!(schema.decode(&[], &data).unwrap().to_string(), json);
    assert!(schema.encode(&[], &nested(limits::DATA_DEPTH + 1)).is_err());
    let [low, high, ..] = data.len().to_le_bytes();
    let deeper = [&[0x0a, low | 0x80, high << 1 | low >> 7][..], &data].concat();
    let error = schema.check(&[], &deeper).unwrap_err();
    assert!(error.to_string().contains("limit"), "{error}");
}

fn field(number: u8, data: &[u8]) -> Vec<u8> {
    [&[number << 3 | 2, data.len().try_into().unwrap()], data].concat()
}

#[test]
fn a_value_without_a_json_form_hides_nothing() {
    let any = |url: &str, data| [field(1, url.as_bytes()), field(2, data)].concat();
    let text = "t/google.protobuf.StringValue";
    for (kind, data, expected) in [
        (
            "Any",
            any("t/Other", b"\x08\x01"),
            json!({"@type": "t/Other", "@bytes": "CAE="}),
        ),
        (
            "Any",
            any("t/M", b"\xff"),
            json!({"@type": "t/M", "@bytes": "/w=="}),
        ),
        (
            "Any",
            any(text, b"\x0a\x01a"),
            json!({"@type": text, "value": "a"}),
        ),
        ("Any", vec![], json!({})),
        (
            "FieldMask",
            field(1, b"line_1"),
            json!({"paths": ["line_1"]}),
        ),
        (
            "Timestamp",
            b"\x08\x80\x80\x80\x80\x80\x20".into(),
            json!({"seconds": "1099511627776", "nanos": 0}),
        ),
        (
            "Duration",
            b"\x10\x80\x80\x80\x80\x04".into(),
            json!({"seconds": "0", "nanos": 1 << 30}),
        ),
        ("FloatValue", b"\x0d\0\0\x80\x7f".into(), json!("Infinity")),
        (
            "Value",
            b"\x11\0\0\0\0\0\0\xf8\x7f".into(),
            json!({"numberValue": "NaN"}),
        ),
    ] {
        let schema = proto3(&format!(
            "import 'google/protobuf/any.proto'; message M {{ google.protobuf.{kind} a = 1; }}"
        ));
        let (data, value) = (field(1, &data), json!({"a": expected}));
        assert_eq!(schema.decode(&[], &data).as_ref(), Ok(&value));
        // Any object is a valid `Value`, and the contents of an `Any` must be valid if their type is known.
        if kind != "Value" && value["a"]["@type"] != "t/M" {
            assert_eq!(schema.encode(&[], &value.to_string()), Ok(data));
        }
    }
}

#[test]
fn well_known_types_are_decoded_as_encoded() {
    let schema = proto3("message M { google.protobuf.Any a = 1; google.protobuf.Empty e = 2; }");
    for (kind, value) in [
        ("Struct", json!({"a": [null, 1.5, "", false, {}]})),
        ("Duration", json!("-1.500s")),
        ("FieldMask", json!("aB,c.d")),
        ("DoubleValue", json!("NaN")),
        ("FloatValue", json!(19.99)),
        ("UInt64Value", json!("0")),
        ("Empty", json!({})),
        ("Any", json!({"@type": "t/M", "e": {}})),
    ] {
        let value = json!({"a": {"@type": format!("t/google.protobuf.{kind}"), "value": value}});
        let data = schema.encode(&[], &value.to_string()).unwrap();
        assert_eq!(schema.decode(&[], &data), Ok(value));
    }
}

#[test]
fn no_integer_is_rounded_and_no_member_dropped() {
    let schema = proto3("message M { int64 n = 1; double d = 2; }");
    for number in [
        "9007199254740993.5",
        "-9223372036854775809",
        "1.00000000000000000001",
    ] {
        assert!(schema.encode(&[], &format!(r#"{{"n":{number}}}"#)).is_err());
        schema
            .encode(&[], &format!(r#"{{"n":2.0,"d":{number}}}"#))
            .unwrap();
    }
    assert!(schema.encode(&[], r#"{"n":1,"\u006e":2}"#).is_err());
}

#[test]
fn a_map_keeps_its_order_and_each_entry_has_its_key_and_value() {
    let schema = proto3("message M { map<string, int32> m = 2; bool b = 1; }");
    let data = schema
        .encode(&[], r#"{"m":{"z":0,"":1},"b":true}"#)
        .unwrap();
    assert_eq!(
        data,
        b"\x08\x01\x12\x05\x0a\x01z\x10\0\x12\x04\x0a\0\x10\x01"
    );
    assert_eq!(
        schema.decode_to_text(&[], &data).unwrap(),
        r#"{"b":true,"m":{"z":0,"":1}}"#
    );
}

#[test]
fn repeated_occurrences_are_merged_and_the_last_field_of_a_oneof_counts() {
    let schema = proto3(
        "message M { M m = 1; oneof o { int32 a = 2; int32 b = 3; } map<int32, int32> s = 4; }",
    );
    let parts = [
        field(1, b"\x10\x01"),
        field(4, b"\x10\x01"),
        field(1, b"\x18\x02"),
        field(4, b"\x10\x02"),
    ];
    assert_eq!(
        schema.decode_to_text(&[], &parts.concat()).unwrap(),
        r#"{"m":{"b":2,"s":{}},"s":{"0":2}}"#
    );
}

#[test]
fn the_standard_notation_has_the_defaults_of_proto2() {
    let schema = parse(
        "message M { optional int32 n = 1 [default = 7]; optional E e = 2; optional group G = 3 { optional float f = 1; } } enum E { B = 2; A = 1; }",
    );
    assert_eq!(schema.decode_to_text(&[], b"").unwrap(), "{}");
    let data = schema.encode(&[], r#"{"g":{"f":3.4028235e+38}}"#).unwrap();
    assert_eq!(
        schema.decode_as(&[], &data, &Notation::standard()).unwrap(),
        r#"{"n":7,"e":"B","g":{"f":3.4028235e+38}}"#
    );
    assert_eq!(schema.encode(&[], r#"{"n":"1e2"}"#).unwrap(), b"\x08\x64");
}

#[test]
fn strings_may_have_unicode_escapes() {
    let escaped = parse(r"option a = '\u00e9\U0001f600\ud83d\ude00';");
    assert_eq!(escaped.text(), parse("option a = 'é😀😀';").text());
}

/// The declarations of a valid file whose fields are in any order.
fn declarations() -> impl Strategy<Value = String> {
    let field = "(optional |repeated |)(int32|sfixed64|bytes|double|M|E|M\\.N)|map<(bool|string), (float|N|E)>";
    let fields = prop::collection::btree_map(1..19_000, field, 0..8);
    let fields = fields.prop_map(Vec::from_iter).prop_shuffle();
    fields.prop_map(|fields| {
        let fields = fields
            .iter()
            .map(|(n, kind)| format!("{kind} f_{n} = {n};"));
        let fields = fields.collect::<Vec<_>>().concat();
        format!("package p; enum E {{ Z = 0; }} message M {{ message N {{}} {fields} }}")
    })
}

proptest! {
    #[test]
    fn every_form_means_the_same_schema(declarations in declarations()) {
        let schema = proto3(&declarations);
        let normalized = schema.normalized().unwrap();
        let serialized = schema.formatted("serialized").unwrap().unwrap();
        prop_assert_eq!(parse(schema.text()).text().to_owned(), schema.text());
        for form in [schema.text(), &normalized, &serialized].map(parse) {
            prop_assert_eq!(&form.normalized().unwrap(), &normalized);
            prop_assert_eq!(error_types(&schema, &form, Policy::Strict), "");
            prop_assert_eq!(error_types(&form, &schema, Policy::Strict), "");
        }
    }

    #[test]
    fn records_are_decoded_as_encoded(long: i64, list: Vec<i32>, map in prop::collection::btree_map(".{0,4}", any::<bool>(), 0..4)) {
        let schema = proto3("message M { sint64 a_long = 1; repeated int32 list = 2; map<string, bool> map = 3; }");
        let value = json!({"aLong": long.to_string(), "list": list, "map": map});
        let data = schema.encode(&[], &value.to_string()).unwrap();
        schema.check(&[], &data).unwrap();
        prop_assert_eq!(schema.decode(&[], &data).unwrap().to_string(), value.to_string());
    }

    #[test]
    fn a_record_that_passes_the_check_can_be_decoded(data in prop::collection::vec(prop::sample::select(&[0_u8, 1, 2, 8, 18, 26, 0x80]), 0..7)) {
        let schema = proto3("message M { repeated uint32 a = 1; M m = 2; map<int32, string> s = 3; }");
        prop_assert!(schema.check(&[], &data).is_err() || schema.decode(&[], &data).is_ok());
    }
}

#[test]
fn a_field_under_both_names_and_a_quoted_overflow_are_refused() {
    let text = "syntax = 'proto3'; message M { int32 a_b = 1; repeated float f = 2; map<string, M> m = 3; }";
    let schema = Schema::parse(Format::Protobuf, text, &[]).unwrap();
    for (json, is_valid) in [
        (r#"{"m":{"k":{"a_b":1,"aB":2}}}"#, false),
        (r#"{"f":["1e40"]}"#, false),
        (r#"{"f":["Infinity","1e30"],"m":{"a_b":{},"aB":{}}}"#, true),
    ] {
        assert_eq!(schema.encode(&[], json).is_ok(), is_valid, "{json}");
    }
}

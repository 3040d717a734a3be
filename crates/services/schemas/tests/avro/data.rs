//! Checking, decoding and encoding records.

use ottla_schemas::Notation;
use serde_json::json;

use crate::{parse, record};

#[test]
fn values_have_the_bytes_of_the_specification() {
    for (schema, value, bytes) in [
        (r#""int""#, json!(-65), &b"\x81\x01"[..]),
        (
            r#""long""#,
            json!(i64::MIN),
            b"\xff\xff\xff\xff\xff\xff\xff\xff\xff\x01",
        ),
        (r#""float""#, json!("-Infinity"), b"\0\0\x80\xff"),
        (r#""string""#, json!("é"), b"\x04\xc3\xa9"),
        (
            r#"["null","bytes"]"#,
            json!({"bytes": "ÿ"}),
            b"\x02\x02\xff",
        ),
        (
            r#"{"type":"map","values":"boolean"}"#,
            json!({"k": true}),
            b"\x02\x02k\x01\0",
        ),
    ] {
        let schema = parse(schema);
        assert_eq!(schema.decode(&[], bytes).unwrap(), value);
        assert_eq!(schema.encode(&[], &value.to_string()).unwrap(), bytes);
    }
}

#[test]
fn the_schema_bytes_has_no_length() {
    assert_eq!(parse(r#""bytes""#).decode(&[], b"ab").unwrap(), "ab");
    assert_eq!(parse(r#""bytes""#).encode(&[], r#""ab""#).unwrap(), b"ab");
}

#[test]
fn blocks_may_state_their_size() {
    let schema = parse(r#"{"type":"array","items":"int"}"#);
    assert_eq!(
        schema.decode(&[], b"\x03\x04\x02\x04\x02\x06\0").unwrap(),
        json!([1, 2, 3])
    );
    assert!(schema.check(&[], b"\x03\x06\x02\x04\0").is_err());
}

#[test]
fn damaged_data_is_refused_with_its_path() {
    let schema = parse(&record(
        r#"{"name":"a","type":{"type":"array","items":["boolean","string","int"]}}"#,
    ));
    for (bytes, expected) in [
        (&b""[..], "At $.a: the data ends too early"),
        (b"\0\0", "At $: 1 byte follows"),
        (b"\x02\0\x02\0", "At $.a[0]: the byte 2 is not a boolean"),
        (b"\x02\x06", "At $.a[0]: the union has no branch"),
        (b"\x02\x02\x01", "At $.a[0]: -1 is not a length"),
        (b"\x02\x02\x02\xff\0", "At $.a[0]: a string is not UTF-8"),
        (
            b"\x02\x04\xff\xff\xff\xff\x7f\0",
            "At $.a[0]: -17179869184 is too large",
        ),
    ] {
        let error = schema.check(&[], bytes).unwrap_err();
        assert!(error.to_string().starts_with(expected), "{error}");
        assert_eq!(schema.decode(&[], bytes), Err(error));
    }
}

#[test]
fn json_may_leave_out_defaults_and_needless_wrappers() {
    let schema = parse(&record(
        r#"{"name":"a","type":["string","int","long"],"default":1}"#,
    ));
    assert_eq!(schema.encode(&[], "{}").unwrap(), b"\x02\x02");
    assert_eq!(schema.encode(&[], r#"{"a":"x"}"#).unwrap(), b"\0\x02x");
    for (json, reason) in [
        (r#"{"a":1}"#, "must name its branch"),
        (r#"{"a":true}"#, "expected a value of the union"),
        (r#"{"b":1}"#, "no such field"),
    ] {
        let error = schema.encode(&[], json).unwrap_err();
        assert!(error.to_string().contains(reason), "{error}");
    }
}

#[test]
fn a_decimal_is_read_and_written_as_its_digits() {
    let decimal = r#""logicalType":"decimal","precision":38,"scale":2"#;
    let bytes = parse(&format!(r#"["null",{{"type":"bytes",{decimal}}}]"#));
    let fixed = parse(&format!(
        r#"{{"type":"fixed","name":"D","size":16,{decimal}}}"#
    ));
    let powers = (0..126).flat_map(|bits| [-1, 0, 1].map(|it| (1_i128 << bits) + it));
    for cents in powers.flat_map(|it| [it, -it]) {
        let sign = if cents < 0 { "-" } else { "" };
        let text = json!(format!(
            "{sign}{}.{:02}",
            cents.abs() / 100,
            cents.abs() % 100
        ));
        assert_eq!(fixed.decode(&[], &cents.to_be_bytes()).unwrap(), text);
        assert_eq!(
            fixed.encode(&[], &text.to_string()).unwrap(),
            cents.to_be_bytes()
        );
        let data = bytes.encode(&[], &text.to_string()).unwrap();
        assert_eq!(bytes.decode(&[], &data).unwrap(), json!({"bytes": text}));
    }
    for json in ["199.99", r#""199.990""#] {
        assert_eq!(bytes.encode(&[], json).unwrap(), b"\x02\x04\x4e\x1f");
    }
    let standard = |json| bytes.encode_from(&[], json, &Notation::standard());
    assert_eq!(
        standard(r#""09""#).unwrap(),
        bytes.encode(&[], "123.45").unwrap()
    );
    assert!(standard(r#""123.45""#).is_err());
    assert!(bytes.encode(&[], "0.10000000000000000001").is_err());
    for json in [
        "1.001",
        r#""12,50""#,
        r#""""#,
        "12345678901234567.89",
        "1e36",
    ] {
        let error = fixed.encode(&[], json).unwrap_err().to_string();
        assert!(
            error.contains("36 digits before the point and 2 after"),
            "{error}"
        );
    }
}

#[test]
fn an_integer_may_have_a_point_but_is_never_rounded() {
    let long = parse(r#"["null","long"]"#);
    for (json, same) in [("2.0", "2"), ("-0", "0"), ("1.7e18", "1700000000000000000")] {
        assert_eq!(
            long.encode(&[], json).unwrap(),
            long.encode(&[], same).unwrap()
        );
    }
    for json in [
        "2.5",
        "9007199254740993.0",
        "1e-400",
        "1e19",
        r#"{"long":1,"long":2}"#,
    ] {
        assert!(long.encode(&[], json).is_err(), "{json}");
    }
    assert_eq!(
        parse(r#"["int","double"]"#).encode(&[], "2.0").unwrap()[0],
        2
    );
}

#[test]
fn dates_and_times_may_be_text() {
    for (kind, logical, number, text, refused) in [
        ("int", "date", 20833_i64, "2027-01-15", "2027-01-15T10:00"),
        ("int", "time-millis", 1500, "00:00:01.5", "00:00:01.0005"),
        (
            "long",
            "timestamp-micros",
            -1,
            "1969-12-31T23:59:59.999999Z",
            "2027-01-15T10:00",
        ),
        (
            "long",
            "timestamp-millis",
            253_402_300_799_000,
            "9999-12-31T23:59:59Z",
            "20270115",
        ),
        (
            "long",
            "local-timestamp-nanos",
            0,
            "1970-01-01T00:00:00",
            "2027-01-15T10:00+01:00",
        ),
    ] {
        let schema = parse(&json!({"type": kind, "logicalType": logical}).to_string());
        let text = json!(text).to_string();
        let data = schema.encode(&[], &text).unwrap();
        assert_eq!(schema.decode(&[], &data).unwrap(), number);
        assert_eq!(
            schema.decode_as(&[], &data, &Notation::readable()),
            Ok(text)
        );
        assert!(
            schema.encode(&[], &json!(refused).to_string()).is_err(),
            "{refused}"
        );
    }
}

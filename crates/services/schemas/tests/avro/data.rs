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
    assert!(standard(r#""123.45""#).is_err() && standard(r#""19.9""#).is_err());
    assert_eq!(
        bytes.encode(&[], "12345678901234567.89").unwrap(),
        bytes.encode(&[], r#""1.234567890123456789e16""#).unwrap()
    );
    assert!(bytes.encode(&[], "0.10000000000000000001").is_err());
    for json in ["1.001", r#""12,50""#, r#""""#, "1e36"] {
        let error = fixed.encode(&[], json).unwrap_err().to_string();
        assert!(
            error.contains("36 digits before the point and 2 after"),
            "{error}"
        );
    }
}

#[test]
fn every_decimal_survives_every_notation_and_digits_are_never_taken_for_bytes() {
    let schema = parse(r#"{"type":"bytes","logicalType":"decimal","precision":10,"scale":2}"#);
    let notations = [
        Notation::guarded(),
        Notation::standard(),
        Notation::readable(),
        Notation::plain(),
    ];
    let near_digits =
        [*b"1.5", *b"123", *b" 12", *b"1e2"].map(|[a, b, c]| i32::from_be_bytes([0, a, b, c]));
    for cents in (-200..15_000).chain(near_digits) {
        let data = schema.encode(&[], &format!("{cents}e-2")).unwrap();
        for notation in &notations {
            let json = schema.decode_as(&[], &data, notation).unwrap();
            assert_eq!(
                schema.encode_from(&[], &json, notation).as_ref(),
                Ok(&data),
                "{json}"
            );
        }
    }
    for text in [
        "0", "20", "19.9", "-5", "+5", "1e3", "19,9", " 20", "$5", "9.90€", "19.9\n", "NaN",
        "5 kg", "N/A", "free",
    ] {
        assert!(
            schema
                .encode_from(&[], &json!(text).to_string(), &Notation::guarded())
                .is_err(),
            "{text}"
        );
    }
}

#[test]
fn only_the_mark_of_the_printer_turns_digits_into_bytes() {
    let decimal =
        |parameters: &str| parse(&format!(r#"{{"type":"bytes","logicalType":{parameters}}}"#));
    for schema in [
        r#""decimal","precision":18,"scale":2"#,
        r#""decimal","precision":1000,"scale":2"#,
        r#""big-decimal""#,
    ]
    .map(decimal)
    {
        for json in [r#""19.9""#, r#""\u00a319.90""#, r#""\u002B19.90""#] {
            assert!(
                schema.encode_from(&[], json, &Notation::guarded()).is_err(),
                "{json}"
            );
        }
        let printed = schema.decode_as(&[], b"09", &Notation::guarded()).unwrap();
        assert_eq!(
            schema
                .encode_from(&[], &printed, &Notation::readable())
                .unwrap(),
            b"09"
        );
    }
}

#[test]
fn a_default_that_avro_would_read_as_another_number_is_not_filled_in() {
    let with_default = |default: &str| {
        parse(&record(&format!(
            r#"{{"name":"a","type":{{"type":"bytes","logicalType":"decimal","precision":9}},"default":"{default}"}}"#
        )))
    };
    assert!(with_default("0").encode(&[], "{}").is_err());
    assert_eq!(
        with_default("\\u0000").encode(&[], "{}").unwrap(),
        b"\x02\0"
    );
}

#[test]
fn a_float_is_the_nearest_one_but_never_zero_or_infinite_instead() {
    let float = parse(r#""float""#);
    assert_eq!(
        float.encode(&[], "3.4028235e+38").unwrap(),
        f32::MAX.to_le_bytes()
    );
    assert!(float.encode(&[], "3.5e38").is_err() && float.encode(&[], "1e-60").is_err());
}

#[test]
fn a_map_can_have_the_order_of_avro_for_java() {
    let schema = parse(r#"{"type":"map","values":"int"}"#);
    let notation = Notation {
        orders_maps_as_java: true,
        ..Notation::default()
    };
    let data = schema
        .encode_from(
            &[],
            r#"{"host":1,"region":1,"zone":2,"core":1,"é":3}"#,
            &notation,
        )
        .unwrap();
    assert_eq!(
        schema.decode_to_text(&[], &data).unwrap(),
        r#"{"host":1,"é":3,"zone":2,"region":1,"core":1}"#
    );
}

#[test]
fn a_result_stays_within_the_size_that_the_caller_allows() {
    let item = record(&format!(
        r#"{{"name":"a","type":"string","default":"{}"}}"#,
        "x".repeat(99)
    ));
    let schema = parse(&format!(r#"{{"type":"array","items":{item}}}"#));
    let notation = Notation {
        max_bytes: Some(250),
        ..Notation::default()
    };
    assert!(schema.encode_from(&[], "[{},{}]", &notation).is_ok());
    assert!(schema.encode_from(&[], "[{},{},{}]", &notation).is_err());
    assert!(
        schema
            .decode_as(&[], &schema.encode(&[], "[{},{},{}]").unwrap(), &notation)
            .is_err()
    );
}

#[test]
fn an_integer_may_have_a_point_but_is_never_rounded() {
    let long = parse(r#"["null","long"]"#);
    for (json, same) in [
        ("2.0", "2"),
        ("-0", "0"),
        ("1.7e18", "1700000000000000000"),
        ("9007199254740993.0", "9007199254740993"),
    ] {
        assert_eq!(
            long.encode(&[], json).unwrap(),
            long.encode(&[], same).unwrap()
        );
    }
    for json in ["2.5", "1e-400", "1e19", r#"{"long":1,"long":2}"#] {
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

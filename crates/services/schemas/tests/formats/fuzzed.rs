//! The bodies of the fuzz targets. The input for a format is a schema, an older schema and a record, with `~` between them.
#![allow(dead_code, reason = "each fuzz target uses one function")]

use std::hint::black_box;

use base64::{Engine as _, engine::general_purpose::STANDARD};
use ottla_schemas::{
    Format, Policy, Schema, decode_protobuf_fields,
    subjects::{Request, Subjects, Unrestricted},
};

fn parts(data: &[u8]) -> [&[u8]; 3] {
    let mut parts = data.splitn(3, |byte| *byte == b'~');
    [(); 3].map(|()| parts.next().unwrap_or_default())
}

/// The first part is tried both as text and as a descriptor.
pub(crate) fn protobuf(data: &[u8]) {
    let [new, old, record] = parts(data);
    black_box(decode_protobuf_fields(record).is_ok());
    exercise(Format::Protobuf, &String::from_utf8_lossy(new), old, record);
    exercise(Format::Protobuf, &STANDARD.encode(new), old, record);
}

pub(crate) fn json_schema(data: &[u8]) {
    let [new, old, record] = parts(data);
    exercise(Format::Json, &String::from_utf8_lossy(new), old, record);
}

fn exercise(format: Format, text: &str, old: &[u8], record: &[u8]) {
    let parse = |text: &str| Schema::parse(format, text, &[]);
    let Ok(schema) = parse(text) else { return };
    assert!(parse(schema.text()).is_ok(), "a stored text can be read");
    black_box((schema.validate().is_ok(), schema.name(&[])));
    if let Ok(normalized) = schema.normalized() {
        assert!(parse(&normalized).is_ok(), "a normal form can be read");
    }
    for form in ["serialized", "ignore_extensions"] {
        black_box(schema.formatted(form).is_ok());
    }
    if let Ok(old) = parse(&String::from_utf8_lossy(old)) {
        black_box(schema.incompatibilities(&old, Policy::Strict).is_ok());
        black_box(old.incompatibilities(&schema, Policy::Lenient).is_ok());
    }
    black_box(schema.check(&[], record).is_ok());
    if let Ok(value) = schema.decode(&[], record) {
        black_box(schema.encode(&[], &value.to_string()).is_ok());
    }
    black_box(schema.encode(&[], &String::from_utf8_lossy(record)).is_ok());
    black_box(ottla_schemas::json_key(&String::from_utf8_lossy(record)).is_ok());
}

/// Each line is a request (`METHOD PATH BODY`), or a record of `_schemas` (`RECORD KEY VALUE`).
pub(crate) fn subjects(data: &[u8]) {
    let mut subjects = Subjects::default();
    for line in String::from_utf8_lossy(data).lines() {
        let mut words = line.splitn(3, ' ');
        let (first, second) = (words.next().unwrap_or(""), words.next().unwrap_or(""));
        let rest = words.next().map(str::as_bytes);
        if first == "RECORD" {
            let count = subjects.version_count();
            let is_refused = subjects.apply(second.as_bytes(), rest, 0).is_err();
            assert!(!is_refused || subjects.version_count() == count);
        } else if let Ok(request) = Request::parse(first, second, rest.unwrap_or_default()) {
            for record in subjects.answer(&request, &Unrestricted).records {
                let applied = subjects.apply(&record.key, record.value.as_deref(), 0);
                assert!(applied.is_ok(), "the registry reads its own records");
            }
        }
    }
}

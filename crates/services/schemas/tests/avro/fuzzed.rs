//! The function of the fuzz target `avro`.

use ottla_schemas::{Format, Import, Policy, Schema};

/// The lines of the input are a schema, another schema and a record. The second is both an older version and a reference.
pub(crate) fn avro(data: &[u8]) {
    let mut parts = data.splitn(3, |byte| *byte == b'\n');
    let mut next = || parts.next().unwrap_or_default();
    let (text, other) = (
        String::from_utf8_lossy(next()),
        String::from_utf8_lossy(next()),
    );
    let old = Schema::parse(Format::Avro, &other, &[]).ok();
    let record = next();
    for imports in [&[][..], &[Import::new("other", &other)]] {
        let Ok(schema) = Schema::parse(Format::Avro, &text, imports) else {
            continue;
        };
        check_texts(&schema, imports);
        check_data(&schema, record);
        if let Some(old) = &old {
            std::hint::black_box(schema.incompatibilities(old, Policy::Strict)).ok();
        }
    }
}

/// The stored texts of a valid schema must be readable, and printing must not change them again.
pub(crate) fn check_texts(schema: &Schema, imports: &[Import<'_>]) {
    let normalized = schema.normalized();
    std::hint::black_box(schema.formatted("resolved")).ok();
    if schema.validate().is_err() {
        return;
    }
    let read = |text: &str| match Schema::parse(Format::Avro, text, imports) {
        Ok(schema) => schema,
        Err(error) => panic!("{text}: {error}"),
    };
    assert_eq!(read(schema.text()).text(), schema.text());
    if let Ok(normalized) = normalized {
        assert_eq!(read(&normalized).normalized(), Ok(normalized));
    }
}

/// A record that decodes must pass the check, and keep its value in a round trip.
pub(crate) fn check_data(schema: &Schema, record: &[u8]) {
    let checked = schema.check(&[], record);
    if let Ok(value) = schema.decode(&[], record) {
        assert_eq!(checked, Ok(()));
        match schema.encode(&[], &value.to_string()) {
            Ok(encoded) => assert_eq!(schema.decode(&[], &encoded), Ok(value)),
            // The encoder counts a union and its value as two.
            Err(error) => assert!(error.to_string().contains("has more than"), "{error}"),
        }
    }
    if let Ok(encoded) = schema.encode(&[], &String::from_utf8_lossy(record)) {
        assert_eq!(schema.check(&[], &encoded), Ok(()));
    }
}

//! Inputs at and beyond the limits. They run on the 2 MiB stack of a test.

use std::fmt::{Debug, Display};

use ottla_schemas::{Format, Import, Policy, Schema, limits};

use crate::{fuzzed, parse, record};

fn assert_stops(result: Result<impl Debug, impl Display>, limit: usize) {
    let error = result.unwrap_err().to_string();
    assert!(error.contains(&format!("more than {limit} ")), "{error}");
}

/// Records from `T0` to `T{length}`. Each has `width` fields of the one before, and is a reference of the next.
fn chain(length: usize, width: usize) -> Schema {
    let texts: Vec<_> = (0..=length)
        .map(|level| {
            let field = |n| format!(r#"{{"name":"f{n}","type":"T{}"}}"#, level - 1);
            let fields: Vec<_> = (0..if level == 0 { 0 } else { width }).map(field).collect();
            record(&fields.join(",")).replace('R', &format!("T{level}"))
        })
        .collect();
    let imports: Vec<_> = texts[..length]
        .iter()
        .map(|text| Import::new("", text))
        .collect();
    Schema::parse(Format::Avro, &texts[length], &imports).unwrap()
}

#[test]
fn the_nesting_of_a_text_is_limited() {
    let nested =
        |depth| r#"{"type":"array","items":"#.repeat(depth) + r#""int""# + &"}".repeat(depth);
    fuzzed::check_texts(&parse(&nested(limits::SCHEMA_DEPTH)), &[]);
    let deeper = Schema::parse(Format::Avro, &nested(limits::SCHEMA_DEPTH + 1), &[]);
    assert_stops(deeper, limits::SCHEMA_DEPTH);
}

#[test]
fn the_nesting_through_names_is_limited() {
    let deep = chain(limits::AVRO_TYPE_DEPTH, 1);
    assert_eq!(
        deep.incompatibilities(&deep, Policy::Strict),
        Ok(Vec::new())
    );
    deep.formatted("resolved").unwrap();
    let deeper = chain(limits::IMPORTS, 1);
    assert_stops(
        deeper.incompatibilities(&deeper, Policy::Strict),
        limits::AVRO_TYPE_DEPTH,
    );
    assert_stops(deeper.formatted("resolved"), limits::AVRO_TYPE_DEPTH);
}

#[test]
fn a_type_that_doubles_at_each_level_takes_bounded_time() {
    let schema = chain(60, 2);
    assert_eq!(
        schema.incompatibilities(&schema, Policy::Strict),
        Ok(Vec::new())
    );
    schema.check(&[], &[]).unwrap();
    assert_stops(schema.decode(&[], &[]), limits::DATA_VALUES);
}

#[test]
fn the_steps_and_findings_of_a_comparison_are_limited() {
    let union = |prefix: &str, count: usize| {
        let branch = |n| format!(r#"{{"type":"fixed","name":"{prefix}{n}","size":1}}"#);
        parse(&format!(
            "[{}]",
            (0..count).map(branch).collect::<Vec<_>>().join(",")
        ))
    };
    let compare = |count| union("A", count).incompatibilities(&union("B", count), Policy::Strict);
    assert_eq!(compare(200).unwrap().len(), limits::AVRO_FINDINGS);
    assert_stops(compare(1100), limits::COMPARISON_STEPS);
}

#[test]
fn the_nesting_of_a_record_is_limited() {
    let list = parse(&record(r#"{"name":"next","type":["null","R"]}"#));
    let data = |links| [vec![2; links], vec![0]].concat();
    list.check(&[], &data(limits::DATA_DEPTH / 2 - 1)).unwrap();
    fuzzed::check_data(&list, &data(limits::DATA_DEPTH / 2 - 1));
    assert_stops(list.check(&[], &data(100_000)), limits::DATA_DEPTH);
    let endless = parse(&record(r#"{"name":"next","type":"R","default":{}}"#));
    assert_stops(endless.decode(&[], &[]), limits::DATA_DEPTH);
    assert_stops(endless.encode(&[], "{}"), limits::DATA_DEPTH);
}

#[test]
fn an_array_of_values_without_bytes_is_limited() {
    let schema = parse(r#"{"type":"array","items":"null"}"#);
    let data = b"\xfe\xff\xff\xff\xff\xff\xff\xff\x7f\0";
    assert_stops(schema.check(&[], data), limits::DATA_VALUES);
    assert_stops(schema.decode(&[], data), limits::DATA_VALUES);
}

#[test]
fn the_check_of_a_record_of_any_size_is_limited() {
    let wrap = |inner, n| {
        format!(r#"{{"type":"record","name":"R{n}","fields":[{{"name":"a","type":{inner}}}]}}"#)
    };
    let item = (0..30).fold(r#""boolean""#.to_owned(), wrap);
    let schema = parse(&format!(r#"{{"type":"array","items":{item}}}"#));
    let data = [&b"\xfe\xff\xff\x7f"[..], &vec![0; limits::CHECK_STEPS / 30]].concat();
    assert_stops(schema.check(&[], &data), limits::CHECK_STEPS);
}

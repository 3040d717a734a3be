//! Prints the time for validating an uncompressed batch of 16 KiB, without and with the check of its schema ids.
//!
//! `cargo run --release -p ottla-broker --example validation_time`
#![expect(clippy::print_stdout, reason = "an example shows its result")]
#![expect(clippy::disallowed_methods, reason = "a benchmark reads the clock")]

#[path = "../src/validation/check.rs"]
mod check;

use std::{error::Error, hint::black_box, sync::Arc, time::Instant};

use ottla_config::{SchemaValidation, Sources, TopicConfig};
use ottla_node::RecordValidator;
use ottla_records::{
    BatchBuilder, Decompressor, Header, RecordDraft, RecordView,
    validate::{Rules, validate_and_visit, validate_produce_batch},
};
use ottla_schemas::{
    Format, Schema, SchemaError,
    subjects::{Stored, Subjects},
    wire::{SchemaId, VALUE_HEADER, prefix},
};
use ottla_types::WallMs;

use self::check::{BatchCheck, Lookup};

type Outcome<T> = Result<T, Box<dyn Error>>;

const NOW: WallMs = WallMs(1_800_000_000_000);
const SCHEMAS: i32 = 100_000;
const ID: SchemaId = SchemaId::Number(54_321);
const TOPIC: &str = "topic-54321";

impl Lookup for Subjects {
    fn find(&self, subject: &str, id: SchemaId) -> Option<Arc<Stored>> {
        self.find(subject, id)
    }

    fn get(&self, id: SchemaId) -> Option<Arc<Stored>> {
        self.get(id)
    }

    fn schema(&self, stored: &Stored) -> Result<Schema, SchemaError> {
        self.schema(stored)
    }
}

fn main() -> Outcome<()> {
    let (subjects, settings) = (subjects()?, settings()?);
    let guid = SchemaId::Guid(subjects.get(ID).ok_or("no schema")?.guid());
    let (rules, mut decompressor) = (Rules::default(), Decompressor::new());
    println!("value bytes  records      id  µs without  µs with  µs added");
    for (size, id) in [
        (1000, ID),
        (100, ID),
        (20, ID),
        (1000, guid),
        (100, guid),
        (20, guid),
    ] {
        let (batch, records) = batch(size, id)?;
        let without = micros(|| {
            validate_produce_batch(black_box(&batch), &rules, NOW, &mut decompressor).is_ok()
        })?;
        let with = micros(|| {
            let check: Box<dyn RecordValidator> =
                Box::new(BatchCheck::new(&subjects, TOPIC, settings));
            let (mut check, mut has_passed) = (black_box(check), true);
            let visit = |_, record: &RecordView<'_>| has_passed &= check.check(record).is_ok();
            let batch = validate_and_visit(
                black_box(&batch),
                &rules,
                u64::MAX,
                NOW,
                &mut decompressor,
                visit,
            );
            batch.is_ok() && has_passed
        })?;
        let (place, added) = (if id == ID { "prefix" } else { "header" }, with - without);
        println!("{size:>11}{records:>9}{place:>8}{without:>12.2}{with:>9.2}{added:>10.2}");
    }
    Ok(())
}

/// The median time of `run`, which must return true.
fn micros(mut run: impl FnMut() -> bool) -> Outcome<f64> {
    let mut times = Vec::new();
    for _ in 0..1001 {
        let start = Instant::now();
        if !(0..20).all(|_| run()) {
            return Err("the batch was refused".into());
        }
        times.push(start.elapsed());
    }
    times.sort();
    Ok(times[times.len() / 2].as_secs_f64() * 1e6 / 20.0)
}

fn settings() -> Outcome<SchemaValidation> {
    let setting = ("confluent.value.schema.validation".into(), "true".into());
    let node = Sources::default().load()?.config;
    let (topic, _) = TopicConfig::resolve_lenient(&node, &[setting].into_iter().collect());
    Ok(topic.schema_validation)
}

fn subjects() -> Outcome<Subjects> {
    let mut subjects = Subjects::default();
    for id in 1..=SCHEMAS {
        let place = format!(r#""subject":"topic-{id}-value","version":1"#);
        let schema = format!(r#"{{\"type\":\"fixed\",\"name\":\"F\",\"size\":{id}}}"#);
        let key = format!(r#"{{"keytype":"SCHEMA",{place},"magic":1}}"#);
        let value = format!(r#"{{{place},"id":{id},"schema":"{schema}","deleted":false}}"#);
        subjects.apply(key.as_bytes(), Some(value.as_bytes()), 0)?;
    }
    Ok(subjects)
}

/// A batch with values of `size` bytes, and the number of its records. A GUID is in a header.
fn batch(size: usize, id: SchemaId) -> Outcome<(Vec<u8>, usize)> {
    let prefix = prefix(id, Format::Avro, &[]);
    let header = [Header {
        key: VALUE_HEADER.as_bytes(),
        value: Some(&prefix),
    }];
    let (mut value, headers) = match id {
        SchemaId::Guid(_) => (Vec::new(), &header[..]),
        _ => (prefix.clone(), &[][..]),
    };
    value.resize(size, 7);
    let record = RecordDraft {
        headers,
        ..RecordDraft::new(NOW, None, Some(&value))
    };
    let mut records = 0;
    loop {
        records += 1;
        let mut builder = BatchBuilder::new();
        for _ in 0..records {
            builder.append(&record);
        }
        let batch = builder.build()?;
        if batch.len() >= 16_000 {
            return Ok((batch, records));
        }
    }
}

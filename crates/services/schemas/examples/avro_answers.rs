//! Answers questions about Avro schemas, for the interop scenario `avro-compatibility`.
//!
//! Each line of the input is a JSON object with a `schema`. It may also have `imports`, a list of texts; `old`, a schema to
//! compare with; and `data`, a list of values in base64. Each line of the output has the results for one of them.

use std::{
    error::Error,
    io::{self, Write},
};

use base64::{Engine, prelude::BASE64_STANDARD};
use ottla_schemas::{Format, Import, Policy, Schema};
use serde::Deserialize;
use serde_json::{Value, json};

#[derive(Deserialize)]
struct Question {
    schema: String,
    #[serde(default)]
    imports: Vec<String>,
    old: Option<String>,
    #[serde(default)]
    data: Vec<String>,
}

fn main() -> Result<(), Box<dyn Error>> {
    let mut out = io::stdout().lock();
    for line in io::stdin().lines() {
        let question = serde_json::from_str(&line?)?;
        writeln!(out, "{}", or_error(answer(&question)))?;
    }
    Ok(())
}

fn answer(question: &Question) -> Result<Value, Box<dyn Error>> {
    let imports = question.imports.iter();
    let imports: Vec<_> = imports.map(|text| Import::new("", text)).collect();
    let schema = Schema::parse(Format::Avro, &question.schema, &imports)?;
    let findings = match &question.old {
        Some(old) => {
            let old = Schema::parse(Format::Avro, old, &imports)?;
            Some(schema.incompatibilities(&old, Policy::Strict)?)
        }
        None => None,
    };
    let data = question.data.iter();
    let data: Vec<_> = data.map(|data| or_error(convert(&schema, data))).collect();
    Ok(json!({
        "text": schema.text(),
        "normalized": schema.normalized()?,
        "resolved": schema.formatted("resolved")?,
        "invalid": schema.validate().err().map(|error| error.to_string()),
        "findings": findings,
        "data": data,
    }))
}

/// Checks a value, converts it to JSON, and converts that back.
fn convert(schema: &Schema, base64: &str) -> Result<Value, Box<dyn Error>> {
    let data = BASE64_STANDARD.decode(base64)?;
    schema.check(&[], &data)?;
    let value = schema.decode(&[], &data)?;
    let encoded = schema.encode(&[], &value.to_string())?;
    Ok(json!({"json": value, "encoded": BASE64_STANDARD.encode(encoded)}))
}

fn or_error(result: Result<Value, Box<dyn Error>>) -> Value {
    result.unwrap_or_else(|error| json!({"error": error.to_string()}))
}

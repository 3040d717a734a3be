//! JSON Schema, drafts 4 to 2020-12.
//!
//! Parsing only reads and prints the JSON, because a registry may hold schemas that were imported without validation. The
//! [`Graph`] of subschemas is built at the first validation, comparison or check, which all fail if the schema is invalid.

mod budget;
mod build;
mod check;
mod compare;
mod data;
mod finding;
mod formats;
mod graph;
mod matching;
mod memo;
mod number;
mod pattern;
mod resolve;
mod rules;
mod shape;
mod tree;

use std::{
    any::Any,
    sync::{Arc, OnceLock},
};

use serde_json::value::RawValue;

use self::{
    graph::Graph,
    tree::{Json, Order},
};
use crate::{
    DataError, Import, Notation, Policy, SchemaError, limits::JSON_ASSERTIONS, schema::Parsed,
};

pub(crate) fn parse(text: &str, imports: &[Import<'_>]) -> Result<Arc<dyn Parsed>, SchemaError> {
    let root = Json::parse(text)?;
    if !root.is_schema() {
        return Err(SchemaError::new(
            "A JSON schema must be an object, true or false",
        ));
    }
    Ok(Arc::new(JsonSchema {
        text: root.print(Order::Given),
        title: root.get("title").and_then(Json::as_str).map(str::to_owned),
        imports: imports
            .iter()
            .map(|import| (import.name.to_owned(), import.text.to_owned()))
            .collect(),
        graph: OnceLock::new(),
    }))
}

#[derive(Debug)]
struct JsonSchema {
    text: String,
    title: Option<String>,
    /// The name and the text of each import.
    imports: Vec<(String, String)>,
    graph: OnceLock<Result<Graph, SchemaError>>,
}

impl JsonSchema {
    fn graph(&self) -> Result<&Graph, SchemaError> {
        self.graph
            .get_or_init(|| build::graph(&self.text, &self.imports))
            .as_ref()
            .map_err(Clone::clone)
    }
}

impl Parsed for JsonSchema {
    fn validate(&self) -> Result<(), SchemaError> {
        let graph = self.graph()?;
        let asserting = graph.nodes.iter().filter(|it| it.assertions.is_some());
        if asserting.count() > JSON_ASSERTIONS {
            return Err(SchemaError::new(format!(
                "The number of subschemas with a range, a length or a format exceeds the limit of {JSON_ASSERTIONS}"
            )));
        }
        let mut patterns = graph.patterns.iter();
        match patterns.find_map(pattern::Pattern::error) {
            Some(error) => Err(SchemaError::new(error)),
            None => Ok(()),
        }
    }

    fn text(&self) -> &str {
        &self.text
    }

    fn normalized(&self) -> Result<String, SchemaError> {
        Ok(Json::parse(&self.text)?.print(Order::Sorted))
    }

    fn resolve(&self) -> Result<(), SchemaError> {
        self.graph().map(drop)
    }

    fn formatted(&self, _format: &str) -> Result<Option<String>, SchemaError> {
        Ok(None)
    }

    fn name(&self, _message: &[i32]) -> Option<String> {
        self.title.clone()
    }

    fn incompatibilities(
        &self,
        old: &dyn Parsed,
        policy: Policy,
    ) -> Result<Vec<String>, SchemaError> {
        let old = (old as &dyn Any)
            .downcast_ref::<Self>()
            .ok_or_else(|| SchemaError::new("The old schema is not a JSON schema"))?;
        let old = old
            .graph()
            .map_err(|error| SchemaError::new(format!("The old schema is invalid: {error}")))?;
        compare::incompatibilities(old, self.graph()?, policy)
    }

    fn check(&self, _message: &[i32], data: &[u8]) -> Result<(), DataError> {
        let graph = self
            .graph()
            .map_err(|error| DataError::new(format!("The schema is invalid: {error}")))?;
        check::check(graph, &data::parse(data)?, data.len())
    }

    fn decode(&self, _message: &[i32], data: &[u8], _: &Notation) -> Result<String, DataError> {
        let value: &RawValue = serde_json::from_slice(data)
            .map_err(|error| DataError::new(format!("Invalid JSON: {error}")))?;
        Ok(data::compact(value.get()))
    }

    fn encode(&self, message: &[i32], json: &str, _: &Notation) -> Result<Vec<u8>, DataError> {
        // The text is checked before it is compacted, since `1 2` must not become `12`.
        self.check(message, json.as_bytes())?;
        Ok(data::compact(json).into_bytes())
    }
}

/// The start of a user's text for a message, with control characters escaped.
fn excerpt(text: &str) -> String {
    const CHARACTERS: usize = 200;
    let mut shown = String::new();
    let mut characters = text.chars();
    for character in characters.by_ref().take(CHARACTERS) {
        if character.is_control() {
            shown.extend(character.escape_default());
        } else {
            shown.push(character);
        }
    }
    if characters.next().is_some() {
        shown.push_str("...");
    }
    shown
}

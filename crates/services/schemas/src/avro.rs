//! Apache Avro, with the behaviour of Avro 1.12 for Java, on which Confluent's registry is built.
//!
//! `syntax` reads the JSON, and `parse` turns it into the graph of `model`, on which all other modules work. The interop
//! scenario `avro-compatibility` compares the results with Java's.

mod compare;
mod decimal;
mod decode;
mod encode;
mod model;
mod normalize;
mod parse;
mod print;
mod syntax;
mod time;
mod validate;

use std::{any::Any, collections::BTreeSet, sync::Arc};

use self::{
    model::{Graph, Kind},
    print::Form,
};
use crate::{DataError, Import, Notation, Policy, SchemaError, fault::quoted, schema::Parsed};

#[derive(Debug)]
struct Avro {
    graph: Graph,
    /// The full names of the references' outermost types, which the text does not define again.
    imported: BTreeSet<String>,
    text: String,
}

pub(crate) fn parse(text: &str, imports: &[Import<'_>]) -> Result<Arc<dyn Parsed>, SchemaError> {
    let (graph, imported) = parse::parse(text, imports)?;
    let text = print::stored(&graph, &imported, Form::Plain)?;
    Ok(Arc::new(Avro {
        graph,
        imported,
        text,
    }))
}

impl Parsed for Avro {
    fn validate(&self) -> Result<(), SchemaError> {
        validate::validate(&self.graph)
    }

    fn text(&self) -> &str {
        &self.text
    }

    fn normalized(&self) -> Result<String, SchemaError> {
        print::stored(&self.graph, &self.imported, Form::Normalized)
    }

    fn formatted(&self, form: &str) -> Result<Option<String>, SchemaError> {
        form.eq_ignore_ascii_case("resolved")
            .then(|| print::resolved(&self.graph))
            .transpose()
    }

    fn name(&self, _message: &[i32]) -> Option<String> {
        let root = &self.graph[self.graph.root];
        matches!(root.kind, Kind::Record(_)).then(|| root.label().to_owned())
    }

    fn incompatibilities(
        &self,
        old: &dyn Parsed,
        _policy: Policy,
    ) -> Result<Vec<String>, SchemaError> {
        let old = (old as &dyn Any)
            .downcast_ref::<Self>()
            .ok_or_else(|| SchemaError::new("The old schema is not an Avro schema"))?;
        compare::incompatibilities(&self.graph, &old.graph)
    }

    fn check(&self, _message: &[i32], data: &[u8]) -> Result<(), DataError> {
        decode::check(&self.graph, data)
    }

    fn decode(
        &self,
        _message: &[i32],
        data: &[u8],
        notation: &Notation,
    ) -> Result<String, DataError> {
        decode::decode(&self.graph, data, notation)
    }

    fn encode(
        &self,
        _message: &[i32],
        json: &str,
        notation: &Notation,
    ) -> Result<Vec<u8>, DataError> {
        encode::encode(&self.graph, json, notation)
    }
}

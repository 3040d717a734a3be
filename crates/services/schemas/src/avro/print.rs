//! Prints a schema as `Schema.toString` of Avro for Java does.

use std::collections::BTreeSet;

use super::{
    model::{Field, Graph, Id, Kind, Named, Node, Properties},
    normalize,
    syntax::{self, write_key},
};
use crate::jackson::{separate, write_string};
use crate::{SchemaError, limits};

#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Form {
    Plain,
    Normalized,
}

/// The text for a registry to store, in which the types `imported` are only named.
///
/// Printing moves each definition to the first use of its name. The result must still be within the limits of the parser.
pub(super) fn stored(
    graph: &Graph,
    imported: &BTreeSet<String>,
    form: Form,
) -> Result<String, SchemaError> {
    let text = print(graph, imported.iter().map(String::as_str).collect(), form)?;
    if text.len() > limits::SCHEMA_BYTES {
        return Err(SchemaError::new(format!(
            "The printed schema has {} bytes, and the limit is {}",
            text.len(),
            limits::SCHEMA_BYTES
        )));
    }
    syntax::to_plain_json(&text)?;
    Ok(text)
}

/// The text with the definitions of all references.
pub(super) fn resolved(graph: &Graph) -> Result<String, SchemaError> {
    print(graph, BTreeSet::new(), Form::Plain)
}

fn print<'a>(
    graph: &'a Graph,
    known: BTreeSet<&'a str>,
    form: Form,
) -> Result<String, SchemaError> {
    let mut printer = Printer {
        graph,
        known,
        form,
        out: String::new(),
    };
    printer.schema(graph.root, "", 0)?;
    Ok(printer.out)
}

struct Printer<'a> {
    graph: &'a Graph,
    /// The full names that need no definition.
    known: BTreeSet<&'a str>,
    form: Form,
    out: String,
}

impl<'a> Printer<'a> {
    fn schema(&mut self, id: Id, namespace: &str, depth: usize) -> Result<(), SchemaError> {
        if depth > limits::AVRO_TYPE_DEPTH {
            return Err(SchemaError::new(format!(
                "The schema's types are nested more than {} levels deep",
                limits::AVRO_TYPE_DEPTH
            )));
        }
        let node = &self.graph[id];
        match (&node.kind, &node.named) {
            (_, Some(named)) if self.known.insert(named.name.full()) => {
                self.definition(node, named, namespace, depth)?;
            }
            (_, Some(named)) => write_string(&mut self.out, named.name.within(namespace)),
            (Kind::Union(union), _) => {
                self.out.push('[');
                for branch in &union.branches {
                    separate(&mut self.out);
                    self.schema(*branch, namespace, depth + 1)?;
                }
                self.out.push(']');
            }
            (Kind::Array(inner) | Kind::Map(inner), _) => {
                self.begin("type", node.kind.name());
                let is_array = matches!(node.kind, Kind::Array(_));
                write_key(&mut self.out, if is_array { "items" } else { "values" });
                self.schema(*inner, namespace, depth + 1)?;
                self.properties(&node.properties, Some(node));
                self.out.push('}');
            }
            (kind, _) if node.properties.is_empty() => write_string(&mut self.out, kind.name()),
            (kind, _) => {
                self.begin("type", kind.name());
                self.properties(&node.properties, Some(node));
                self.out.push('}');
            }
        }
        Ok(())
    }

    fn definition(
        &mut self,
        node: &'a Node,
        named: &Named,
        outer: &str,
        depth: usize,
    ) -> Result<(), SchemaError> {
        let namespace = named.name.namespace();
        self.heading(node, named, outer);
        match &node.kind {
            Kind::Record(record) => {
                write_key(&mut self.out, "fields");
                self.out.push('[');
                for field in &record.fields {
                    separate(&mut self.out);
                    self.begin("name", &field.name);
                    write_key(&mut self.out, "type");
                    self.schema(field.schema, namespace, depth + 1)?;
                    self.end_field(field);
                }
                self.out.push(']');
            }
            Kind::Enum(symbols) => {
                self.list("symbols", symbols.symbols.iter().map(String::as_str));
                self.member("default", symbols.default.as_deref());
            }
            Kind::Fixed(size) => {
                write_key(&mut self.out, "size");
                self.out.push_str(&size.to_string());
            }
            _ => {}
        }
        self.properties(&node.properties, Some(node));
        let mut aliases: Vec<_> = named.aliases.iter().collect();
        if self.form == Form::Normalized {
            normalize::sort_aliases(&mut aliases, namespace);
        }
        if !aliases.is_empty() {
            self.list("aliases", aliases.iter().map(|name| name.within(namespace)));
        }
        self.out.push('}');
        Ok(())
    }

    fn heading(&mut self, node: &Node, named: &Named, outer: &str) {
        let plain = self.form == Form::Plain;
        match &node.kind {
            Kind::Record(record) if record.is_error && plain => self.begin("type", "error"),
            kind => self.begin("type", kind.name()),
        }
        self.member("name", Some(named.name.short()));
        let namespace = named.name.namespace();
        self.member("namespace", (namespace != outer).then_some(namespace));
        let doc = named.doc.as_deref();
        self.member("doc", doc.filter(|doc| plain || !doc.is_empty()));
    }

    /// The members of a field after its type.
    fn end_field(&mut self, field: &Field) {
        self.member("doc", field.doc.as_deref());
        let mut aliases: Vec<_> = field.aliases.iter().map(String::as_str).collect();
        let mut default = field.default.clone();
        if self.form == Form::Normalized {
            aliases.sort_by(|left, right| normalize::java_order(left, right));
            default =
                default.and_then(|value| normalize::default(self.graph, field.schema, &value));
        }
        if let Some(default) = default {
            write_key(&mut self.out, "default");
            syntax::write(&mut self.out, &default);
        }
        self.member("order", field.order);
        if !aliases.is_empty() {
            self.list("aliases", aliases.into_iter());
        }
        self.properties(&field.properties, None);
        self.out.push('}');
    }

    /// `owner` is `None` for the properties of a field.
    fn properties(&mut self, properties: &Properties, owner: Option<&Node>) {
        let normalized =
            (self.form == Form::Normalized).then(|| normalize::properties(properties, owner));
        for (key, value) in normalized.as_ref().unwrap_or(properties) {
            write_key(&mut self.out, key);
            syntax::write(&mut self.out, value);
        }
    }

    fn begin(&mut self, key: &str, text: &str) {
        self.out.push('{');
        self.member(key, Some(text));
    }

    fn member(&mut self, key: &str, text: Option<&str>) {
        if let Some(text) = text {
            write_key(&mut self.out, key);
            write_string(&mut self.out, text);
        }
    }

    fn list<'t>(&mut self, key: &str, texts: impl Iterator<Item = &'t str>) {
        write_key(&mut self.out, key);
        self.out.push('[');
        for text in texts {
            separate(&mut self.out);
            write_string(&mut self.out, text);
        }
        self.out.push(']');
    }
}

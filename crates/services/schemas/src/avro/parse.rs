//! Builds the graph of types from the texts of a schema and its references.
//!
//! Responsible for the structure and for resolving names. Not responsible for the spelling of names or the types of
//! defaults, which only new schemas must get right.

use std::{
    collections::{BTreeMap, BTreeSet},
    mem,
};

use serde_json::{Map, Value};

use super::{
    model::{Enum, Field, Graph, Id, Kind, Name, Named, Node, Properties, Record, Union},
    quoted, syntax,
};
use crate::{Import, SchemaError, limits};

type Object = Map<String, Value>;

/// The members that are no properties of a type. Java drops those that the type has no use for.
const TYPE_MEMBERS: &[&str] = &[
    "type",
    "name",
    "namespace",
    "doc",
    "aliases",
    "fields",
    "symbols",
    "items",
    "values",
    "size",
];
const FIELD_MEMBERS: &[&str] = &["name", "type", "doc", "default", "order", "aliases"];

/// Java's largest array.
const FIXED_BYTES: usize = 2_147_483_639;

/// Returns the graph, and the full names of the outermost types of `imports`.
pub(super) fn parse(
    text: &str,
    imports: &[Import<'_>],
) -> Result<(Graph, BTreeSet<String>), SchemaError> {
    let mut parser = Parser::default();
    let mut imported = BTreeSet::new();
    for import in imports {
        let root = parser.document(import.text).map_err(|error| {
            SchemaError::new(format!("In the reference {}: {error}", quoted(import.name)))
        })?;
        if let Some(named) = &parser.nodes[root].named {
            imported.insert(named.name.full().to_owned());
        }
    }
    let root = parser.document(text)?;
    Ok((Graph::new(parser.nodes, root), imported))
}

#[derive(Default)]
struct Parser {
    nodes: Vec<Node>,
    /// The first definition of each full name. A record is entered after its fields.
    defined: BTreeMap<String, Id>,
    /// The placeholders for names that the current text uses before their definition, each with the name as written.
    forward: BTreeMap<Id, (Name, String)>,
    /// The types that the current text defines again, each with the first definition.
    repeated: Vec<(Id, Id)>,
    name_bytes: usize,
}

impl Parser {
    fn document(&mut self, text: &str) -> Result<Id, SchemaError> {
        let start = self.nodes.len();
        let root = self.schema(&syntax::read(text)?, "")?;
        self.link(start)?;
        for id in start..self.nodes.len() {
            self.index_union(id)?;
        }
        for (again, first) in mem::take(&mut self.repeated) {
            if !self.same_definition(again, first) {
                return Err(invalid(
                    "There are two different types",
                    self.nodes[first].label(),
                ));
            }
        }
        let named = self.nodes[root].named.as_ref();
        let first = named.and_then(|named| self.defined.get(named.name.full()));
        Ok(first.copied().unwrap_or(root))
    }

    fn schema(&mut self, json: &Value, namespace: &str) -> Result<Id, SchemaError> {
        match json {
            Value::String(name) => self.reference(name, namespace),
            Value::Array(branches) => self.union(branches, namespace),
            Value::Object(object) => self.object(object, namespace),
            _ => Err(SchemaError::new(format!(
                "A type must be a name, an object or an array, not {json}"
            ))),
        }
    }

    fn reference(&mut self, written: &str, namespace: &str) -> Result<Id, SchemaError> {
        if let Some(kind) = Kind::primitive(written) {
            return Ok(self.add(kind, None, Properties::new()));
        }
        let name = self.name(written, namespace)?;
        let known = self.defined.get(name.full());
        if let Some(id) = known.or_else(|| self.defined.get(written)) {
            return Ok(*id);
        }
        let placeholder = self.add(Kind::Null, None, Properties::new());
        self.forward.insert(placeholder, (name, written.to_owned()));
        Ok(placeholder)
    }

    fn union(&mut self, branches: &[Value], namespace: &str) -> Result<Id, SchemaError> {
        if branches.iter().any(Value::is_array) {
            return Err(SchemaError::new("A union cannot be a branch of a union"));
        }
        let mut union = Union {
            branches: Vec::new(),
            positions: BTreeMap::new(),
        };
        for branch in branches {
            union.branches.push(self.schema(branch, namespace)?);
        }
        Ok(self.add(Kind::Union(union), None, Properties::new()))
    }

    fn object(&mut self, object: &Object, namespace: &str) -> Result<Id, SchemaError> {
        let keyword = text(object, "type").ok_or_else(|| lacks("A type", "a string", "type"))?;
        let mut inner = |owner, key| {
            let json = object.get(key).ok_or_else(|| lacks(owner, "a type", key))?;
            self.schema(json, namespace)
        };
        let kind = match keyword {
            "record" | "error" | "enum" | "fixed" => return self.named(object, keyword, namespace),
            "array" => Kind::Array(inner("An array", "items")?),
            "map" => Kind::Map(inner("A map", "values")?),
            _ => match Kind::primitive(keyword) {
                Some(kind) => kind,
                None => return self.reference(keyword, namespace),
            },
        };
        Ok(self.add(kind, None, properties(object, TYPE_MEMBERS)))
    }

    fn named(&mut self, object: &Object, keyword: &str, outer: &str) -> Result<Id, SchemaError> {
        let written = text(object, "name")
            .ok_or_else(|| lacks(&format!("Each {keyword}"), "a string", "name"))?;
        let name = self.name(written, text(object, "namespace").unwrap_or(outer))?;
        if Kind::primitive(name.full()).is_some() {
            return Err(invalid(
                "Only the primitive type can have the name",
                written,
            ));
        }
        let owner = format!("The {keyword} {}", quoted(name.full()));
        let mut properties = properties(object, TYPE_MEMBERS);
        let kind = match keyword {
            "enum" => {
                properties.shift_remove("default");
                enumeration(object, &owner)?
            }
            "fixed" => fixed(object, &owner)?,
            _ => self.record(object, &owner, name.namespace())?,
        };
        let named = Named {
            aliases: self.type_aliases(object, &owner, name.namespace())?,
            doc: text(object, "doc").map(str::to_owned),
            name,
        };
        let full = named.name.full().to_owned();
        let id = self.add(kind, Some(Box::new(named)), properties);
        let first = *self.defined.entry(full).or_insert(id);
        if first != id {
            self.repeated.push((id, first));
        }
        Ok(id)
    }

    fn type_aliases(
        &mut self,
        object: &Object,
        owner: &str,
        namespace: &str,
    ) -> Result<Vec<Name>, SchemaError> {
        let mut names = Vec::new();
        for alias in aliases(object, owner)? {
            names.push(self.name(&alias, namespace)?);
        }
        let mut seen = BTreeSet::new();
        names.retain(|name| seen.insert(name.full().to_owned()));
        Ok(names)
    }

    fn record(
        &mut self,
        object: &Object,
        owner: &str,
        namespace: &str,
    ) -> Result<Kind, SchemaError> {
        let Some(Value::Array(entries)) = object.get("fields") else {
            return Err(lacks(owner, "an array", "fields"));
        };
        let mut fields = Vec::new();
        for entry in entries {
            let (Value::Object(entry), Some(Value::String(name))) = (entry, entry.get("name"))
            else {
                return Err(SchemaError::new(format!(
                    "{owner} has a field without a name"
                )));
            };
            fields.push(self.field(entry, name, namespace)?);
        }
        let positions = positions(fields.iter().map(|field| field.name.as_str()))
            .map_err(|name| invalid(&format!("{owner} has two fields"), name))?;
        Ok(Kind::Record(Box::new(Record {
            is_error: text(object, "type") == Some("error"),
            fields,
            positions,
            occupied: Vec::new(),
        })))
    }

    fn field(&mut self, object: &Object, name: &str, space: &str) -> Result<Field, SchemaError> {
        let owner = format!("The field {}", quoted(name));
        let json = object.get("type");
        let schema = self.schema(json.ok_or_else(|| lacks(&owner, "a type", "type"))?, space)?;
        let default = match (object.get("default"), &self.nodes[schema].kind) {
            (Some(Value::String(text)), Kind::Float | Kind::Double) => {
                let number =
                    java_double(text).ok_or_else(|| lacks(&owner, "a number", "default"))?;
                Some(syntax::from_double(number))
            }
            (default, _) => default.cloned(),
        };
        Ok(Field {
            name: name.to_owned(),
            schema,
            doc: text(object, "doc").map(str::to_owned),
            default,
            order: order(object, &owner)?,
            aliases: aliases(object, &owner)?,
            properties: properties(object, FIELD_MEMBERS),
        })
    }

    fn name(&mut self, written: &str, namespace: &str) -> Result<Name, SchemaError> {
        let name = Name::new(written, namespace);
        self.name_bytes += name.full().len();
        if self.name_bytes > limits::AVRO_NAME_BYTES {
            return Err(SchemaError::new(format!(
                "The full names in the schema have more than {} bytes",
                limits::AVRO_NAME_BYTES
            )));
        }
        Ok(name)
    }

    fn add(&mut self, kind: Kind, named: Option<Box<Named>>, properties: Properties) -> Id {
        self.nodes.push(Node {
            kind,
            named,
            properties,
            empty: false,
        });
        self.nodes.len() - 1
    }

    /// Replaces the placeholders in the types from `start` on.
    fn link(&mut self, start: Id) -> Result<(), SchemaError> {
        let mut targets = BTreeMap::new();
        for (placeholder, (name, written)) in mem::take(&mut self.forward) {
            // The second look-up is that of Java before 1.12. It finds an enclosing record that has no namespace.
            let known = self.defined.get(name.full());
            let target = known.or_else(|| self.defined.get(&written));
            let target = target.ok_or_else(|| invalid("There is no type", name.full()))?;
            targets.insert(placeholder, *target);
        }
        let replace = |id: &mut Id| *id = targets.get(id).copied().unwrap_or(*id);
        for node in &mut self.nodes[start..] {
            match &mut node.kind {
                Kind::Array(inner) | Kind::Map(inner) => replace(inner),
                Kind::Union(union) => union.branches.iter_mut().for_each(replace),
                Kind::Record(record) => {
                    let fields = record.fields.iter_mut();
                    fields.for_each(|field| replace(&mut field.schema));
                }
                _ => {}
            }
        }
        Ok(())
    }

    fn index_union(&mut self, id: Id) -> Result<(), SchemaError> {
        let Kind::Union(union) = &self.nodes[id].kind else {
            return Ok(());
        };
        let labels = union.branches.iter().map(|id| self.nodes[*id].label());
        let found =
            positions(labels).map_err(|label| invalid("A union has two branches", label))?;
        if let Kind::Union(union) = &mut self.nodes[id].kind {
            union.positions = found;
        }
        Ok(())
    }

    /// Java's equality of types, which ignores docs, aliases and an enum's default.
    fn same_definition(&self, left: Id, right: Id) -> bool {
        let (left, right) = (&self.nodes[left], &self.nodes[right]);
        let same_field = |(left, right): (&Field, &Field)| {
            (&left.name, &left.default, left.order) == (&right.name, &right.default, right.order)
                && left.properties == right.properties
                && self.same_type(left.schema, right.schema)
        };
        left.properties == right.properties
            && match (&left.kind, &right.kind) {
                (Kind::Array(a), Kind::Array(b)) | (Kind::Map(a), Kind::Map(b)) => {
                    self.same_type(*a, *b)
                }
                (Kind::Union(a), Kind::Union(b)) => {
                    let mut pairs = a.branches.iter().zip(&b.branches);
                    a.branches.len() == b.branches.len()
                        && pairs.all(|(a, b)| self.same_type(*a, *b))
                }
                (Kind::Record(a), Kind::Record(b)) => {
                    a.fields.len() == b.fields.len()
                        && a.fields.iter().zip(&b.fields).all(same_field)
                }
                (Kind::Enum(a), Kind::Enum(b)) => a.symbols == b.symbols,
                (Kind::Fixed(a), Kind::Fixed(b)) => a == b,
                (a, b) => a.name() == b.name(),
            }
    }

    /// Named types are compared by name, since each repeated definition gets its own comparison.
    fn same_type(&self, left: Id, right: Id) -> bool {
        match (&self.nodes[left].named, &self.nodes[right].named) {
            (Some(left), Some(right)) => left.name.full() == right.name.full(),
            (None, None) => self.same_definition(left, right),
            _ => false,
        }
    }
}

fn enumeration(object: &Object, owner: &str) -> Result<Kind, SchemaError> {
    let symbols = object.get("symbols").and_then(strings);
    let symbols = symbols.ok_or_else(|| lacks(owner, "an array of strings", "symbols"))?;
    let positions = positions(symbols.iter().map(String::as_str))
        .map_err(|symbol| invalid(&format!("{owner} has two symbols"), symbol))?;
    let default = text(object, "default");
    if let Some(default) = default
        && !positions.contains_key(default)
    {
        return Err(invalid(
            &format!("{owner} has no symbol for its default"),
            default,
        ));
    }
    Ok(Kind::Enum(Box::new(Enum {
        symbols,
        positions,
        default: default.map(str::to_owned),
    })))
}

fn fixed(object: &Object, owner: &str) -> Result<Kind, SchemaError> {
    let size = object.get("size").and_then(Value::as_u64);
    size.and_then(|size| usize::try_from(size).ok())
        .filter(|size| *size <= FIXED_BYTES)
        .map(Kind::Fixed)
        .ok_or_else(|| lacks(owner, "a number of bytes", "size"))
}

fn order(field: &Object, owner: &str) -> Result<Option<&'static str>, SchemaError> {
    let Some(order) = field.get("order") else {
        return Ok(None);
    };
    match order.as_str().map(str::to_ascii_lowercase).as_deref() {
        Some("ascending") => Ok(None),
        Some("descending") => Ok(Some("descending")),
        Some("ignore") => Ok(Some("ignore")),
        _ => Err(lacks(owner, "ascending, descending or ignore", "order")),
    }
}

/// The aliases as written, each once.
fn aliases(object: &Object, owner: &str) -> Result<Vec<String>, SchemaError> {
    let Some(json) = object.get("aliases") else {
        return Ok(Vec::new());
    };
    let mut aliases =
        strings(json).ok_or_else(|| lacks(owner, "an array of strings", "aliases"))?;
    let mut seen = BTreeSet::new();
    aliases.retain(|alias| seen.insert(alias.clone()));
    Ok(aliases)
}

/// The decimal forms of Java's `Double.parseDouble`.
fn java_double(text: &str) -> Option<f64> {
    let text = text.trim_matches(|c| c <= ' ');
    let unsigned = text.strip_prefix(['+', '-']).unwrap_or(text);
    if unsigned == "NaN" || unsigned == "Infinity" {
        return text.parse().ok();
    }
    let number = text.strip_suffix(['d', 'D', 'f', 'F']).unwrap_or(text);
    let is_decimal = unsigned.starts_with(|c| matches!(c, '0'..='9' | '.'));
    number.parse().ok().filter(|_| is_decimal)
}

/// The position of each name, or the first name that occurs twice.
fn positions<'a>(names: impl Iterator<Item = &'a str>) -> Result<BTreeMap<String, usize>, &'a str> {
    let mut positions = BTreeMap::new();
    for (position, name) in names.enumerate() {
        if positions.insert(name.to_owned(), position).is_some() {
            return Err(name);
        }
    }
    Ok(positions)
}

fn properties(object: &Object, reserved: &[&str]) -> Properties {
    object
        .iter()
        .filter(|(key, _)| !reserved.contains(&key.as_str()))
        .map(|(key, value)| (key.clone(), value.clone()))
        .collect()
}

fn text<'a>(object: &'a Object, key: &str) -> Option<&'a str> {
    object.get(key)?.as_str()
}

fn strings(json: &Value) -> Option<Vec<String>> {
    let items = json.as_array()?.iter();
    items.map(|item| item.as_str().map(str::to_owned)).collect()
}

fn lacks(owner: &str, what: &str, key: &str) -> SchemaError {
    SchemaError::new(format!("{owner} needs {what} as its \"{key}\""))
}

fn invalid(problem: &str, name: &str) -> SchemaError {
    SchemaError::new(format!("{problem} {}", quoted(name)))
}

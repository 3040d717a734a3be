//! The types of a schema and of its references, as a graph that may have cycles.

use std::{collections::BTreeMap, ops::Index};

use serde_json::{Map, Value};

/// The position of a type in its [`Graph`].
pub(super) type Id = usize;

/// The members of a type or field to which Avro gives no meaning, in the order of the text.
pub(super) type Properties = Map<String, Value>;

#[derive(Debug)]
pub(super) struct Graph {
    pub(super) nodes: Vec<Node>,
    pub(super) root: Id,
}

#[derive(Debug)]
pub(super) struct Node {
    pub(super) kind: Kind,
    /// Present for records, enums and fixed types.
    pub(super) named: Option<Box<Named>>,
    pub(super) properties: Properties,
    /// Whether the type has only one value, which takes no bytes.
    pub(super) empty: bool,
}

#[derive(Debug)]
pub(super) enum Kind {
    Null,
    Boolean,
    Int,
    Long,
    Float,
    Double,
    Bytes,
    String,
    Array(Id),
    Map(Id),
    Union(Union),
    Record(Box<Record>),
    Enum(Box<Enum>),
    Fixed(usize),
}

#[derive(Debug)]
pub(super) struct Named {
    pub(super) name: Name,
    pub(super) doc: Option<String>,
    pub(super) aliases: Vec<Name>,
}

#[derive(Clone, Debug)]
pub(super) struct Name {
    full: String,
    /// The offset of the short name in `full`.
    short: usize,
}

#[derive(Debug)]
pub(super) struct Union {
    pub(super) branches: Vec<Id>,
    /// The position of each branch, by its [label](Node::label).
    pub(super) positions: BTreeMap<String, usize>,
}

#[derive(Debug)]
pub(super) struct Record {
    /// Whether the text says `error` instead of `record`.
    pub(super) is_error: bool,
    pub(super) fields: Vec<Field>,
    pub(super) positions: BTreeMap<String, usize>,
    /// The positions of the fields that are not [empty](Node::empty).
    pub(super) occupied: Vec<usize>,
}

#[derive(Debug)]
pub(super) struct Field {
    pub(super) name: String,
    pub(super) schema: Id,
    pub(super) doc: Option<String>,
    pub(super) default: Option<Value>,
    /// `None` is ascending.
    pub(super) order: Option<&'static str>,
    pub(super) aliases: Vec<String>,
    pub(super) properties: Properties,
}

#[derive(Debug)]
pub(super) struct Enum {
    pub(super) symbols: Vec<String>,
    pub(super) positions: BTreeMap<String, usize>,
    pub(super) default: Option<String>,
}

impl Graph {
    /// Builds the graph, and finds its empty types.
    pub(super) fn new(mut nodes: Vec<Node>, root: Id) -> Self {
        let empty = empty_types(&nodes);
        for (node, is_empty) in nodes.iter_mut().zip(&empty) {
            node.empty = *is_empty;
            if let Kind::Record(record) = &mut node.kind {
                record.occupied = (0..record.fields.len())
                    .filter(|position| !empty[record.fields[*position].schema])
                    .collect();
            }
        }
        Self { nodes, root }
    }
}

/// A record is empty once all its fields are known to be. One that contains itself has no value at all, and is not empty.
fn empty_types(nodes: &[Node]) -> Vec<bool> {
    let mut undecided_fields = vec![0; nodes.len()];
    let mut containers = vec![Vec::new(); nodes.len()];
    let mut found = Vec::new();
    for (id, node) in nodes.iter().enumerate() {
        match &node.kind {
            Kind::Null | Kind::Fixed(0) => found.push(id),
            Kind::Record(record) if record.fields.is_empty() => found.push(id),
            Kind::Record(record) => {
                undecided_fields[id] = record.fields.len();
                for field in &record.fields {
                    containers[field.schema].push(id);
                }
            }
            _ => {}
        }
    }
    let mut empty = vec![false; nodes.len()];
    while let Some(id) = found.pop() {
        empty[id] = true;
        for &container in &containers[id] {
            undecided_fields[container] -= 1;
            if undecided_fields[container] == 0 {
                found.push(container);
            }
        }
    }
    empty
}

impl Index<Id> for Graph {
    type Output = Node;

    fn index(&self, id: Id) -> &Node {
        &self.nodes[id]
    }
}

impl Node {
    /// The name of the type as a branch of a union: its full name, or else the name of its kind.
    pub(super) fn label(&self) -> &str {
        match &self.named {
            Some(named) => named.name.full(),
            None => self.kind.name(),
        }
    }
}

impl Kind {
    pub(super) fn primitive(name: &str) -> Option<Self> {
        Some(match name {
            "null" => Self::Null,
            "boolean" => Self::Boolean,
            "int" => Self::Int,
            "long" => Self::Long,
            "float" => Self::Float,
            "double" => Self::Double,
            "bytes" => Self::Bytes,
            "string" => Self::String,
            _ => return None,
        })
    }

    pub(super) const fn name(&self) -> &'static str {
        match self {
            Self::Null => "null",
            Self::Boolean => "boolean",
            Self::Int => "int",
            Self::Long => "long",
            Self::Float => "float",
            Self::Double => "double",
            Self::Bytes => "bytes",
            Self::String => "string",
            Self::Array(_) => "array",
            Self::Map(_) => "map",
            Self::Union(_) => "union",
            Self::Record(_) => "record",
            Self::Enum(_) => "enum",
            Self::Fixed(_) => "fixed",
        }
    }
}

impl Name {
    /// A name with a dot has its own namespace. Any other is in `namespace`, which may be empty.
    pub(super) fn new(name: &str, namespace: &str) -> Self {
        let (namespace, short) = name.rsplit_once('.').unwrap_or((namespace, name));
        let full = match namespace {
            "" => short.to_owned(),
            _ => format!("{namespace}.{short}"),
        };
        Self {
            short: full.len() - short.len(),
            full,
        }
    }

    pub(super) fn full(&self) -> &str {
        &self.full
    }

    pub(super) fn short(&self) -> &str {
        &self.full[self.short..]
    }

    pub(super) fn namespace(&self) -> &str {
        &self.full[..self.short.saturating_sub(1)]
    }

    /// The name as Java writes it inside `namespace`: short, unless that would be the name of a kind.
    pub(super) fn within(&self, namespace: &str) -> &str {
        let short = self.short();
        let is_kind = Kind::primitive(short).is_some()
            || ["record", "enum", "array", "map", "union", "fixed"].contains(&short);
        if self.namespace() == namespace && !is_kind {
            short
        } else {
            &self.full
        }
    }
}

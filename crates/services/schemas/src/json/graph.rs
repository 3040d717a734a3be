//! The subschemas that a schema can reach, with references resolved.
//!
//! I1  node 0 is the root, and every [`NodeId`] and pattern index is in range
//! I2  `Node::meaning` is a node that is more than a `$ref`

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::OnceLock,
};

use serde_json::Value;

use super::{number::Decimal, pattern::Pattern, resolve::Draft, shape::Part};

/// An index into [`Graph::nodes`].
pub(super) type NodeId = usize;

#[derive(Debug, Default)]
pub(super) struct Graph {
    pub(super) nodes: Vec<Node>,
    pub(super) patterns: Vec<Pattern>,
    /// The dynamic anchors, by resource and by the number of their name.
    pub(super) dynamic_anchors: BTreeMap<(usize, usize), NodeId>,
    /// Whether any node has `unevaluatedProperties` or `unevaluatedItems`.
    pub(super) has_unevaluated: bool,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Type {
    Null,
    Boolean,
    Integer,
    Number,
    String,
    Array,
    Object,
}

impl Type {
    pub(super) const ALL: [Self; 7] = [
        Self::Null,
        Self::Boolean,
        Self::Integer,
        Self::Number,
        Self::String,
        Self::Array,
        Self::Object,
    ];

    pub(super) const fn name(self) -> &'static str {
        match self {
            Self::Null => "null",
            Self::Boolean => "boolean",
            Self::Integer => "integer",
            Self::Number => "number",
            Self::String => "string",
            Self::Array => "array",
            Self::Object => "object",
        }
    }
}

/// One subschema.
#[derive(Debug, Default)]
pub(super) struct Node {
    pub(super) resource: usize,
    pub(super) draft: Draft,
    /// Whether this is the schema `false`.
    pub(super) never: bool,
    pub(super) references: Vec<Reference>,
    /// The end of the chain of plain references that starts here.
    pub(super) meaning: NodeId,
    /// The groups of keywords that a comparison tells apart.
    pub(super) parts: Vec<Part>,
    pub(super) types: Option<Vec<Type>>,
    /// The [identities](super::data::identity) of the values of `enum`.
    pub(super) choices: Option<BTreeSet<String>>,
    /// The identity of the value of `const`.
    pub(super) constant: Option<String>,
    pub(super) assertions: Option<Box<Assertions>>,
    pub(super) pattern: Option<usize>,
    pub(super) logic: Option<Box<Logic>>,
    pub(super) object: Option<Box<Object>>,
    pub(super) array: Option<Box<Array>>,
    pub(super) has_default: bool,
    /// Whether `connect.type` is `bytes`.
    pub(super) connect_bytes: bool,
}

#[derive(Clone, Copy, Debug)]
pub(super) struct Reference {
    pub(super) target: NodeId,
    /// The number of the dynamic anchor that can replace the target.
    pub(super) dynamic: Option<usize>,
}

/// The keywords that look at one value alone: ranges, lengths, counts, `multipleOf` and `format`.
#[derive(Debug, Default)]
pub(super) struct Assertions {
    /// The keywords as the members of a schema of draft 7. A map would take several times the memory.
    pub(super) keywords: Vec<(&'static str, Value)>,
    pub(super) multiple_of: Option<Decimal>,
    /// The validator of `keywords`, compiled for the first record.
    pub(super) validator: OnceLock<Result<Box<jsonschema::Validator>, Box<str>>>,
}

impl Assertions {
    pub(super) fn get(&self, keyword: &str) -> Option<&Value> {
        let found = self.keywords.iter().rfind(|(name, _)| *name == keyword);
        found.map(|(_, value)| value)
    }
}

/// The keywords that apply further schemas to the same value.
#[derive(Debug, Default)]
pub(super) struct Logic {
    pub(super) all_of: Option<Vec<NodeId>>,
    pub(super) any_of: Option<Vec<NodeId>>,
    pub(super) one_of: Option<Vec<NodeId>>,
    pub(super) not: Option<NodeId>,
    pub(super) condition: Option<NodeId>,
    pub(super) then: Option<NodeId>,
    pub(super) otherwise: Option<NodeId>,
}

/// The keywords for objects.
#[derive(Debug, Default)]
pub(super) struct Object {
    pub(super) properties: BTreeMap<String, NodeId>,
    pub(super) patterns: Vec<(usize, NodeId)>,
    pub(super) additional: Rest,
    pub(super) unevaluated: Rest,
    pub(super) required: BTreeSet<String>,
    pub(super) names: Option<NodeId>,
    pub(super) dependent_names: BTreeMap<String, BTreeSet<String>>,
    pub(super) dependent_schemas: BTreeMap<String, NodeId>,
}

/// The keywords for arrays, in the terms of draft 7.
#[derive(Debug, Default)]
pub(super) struct Array {
    /// The schema of all items.
    pub(super) items: Option<NodeId>,
    pub(super) tuple: Option<Vec<NodeId>>,
    /// The rule for the items after the tuple.
    pub(super) additional: Rest,
    pub(super) unevaluated: Rest,
    pub(super) unique: bool,
    pub(super) contains: Option<NodeId>,
    pub(super) min_contains: Option<u64>,
    pub(super) max_contains: Option<u64>,
}

/// The rule for the members or items that other keywords leave over.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(super) enum Rest {
    #[default]
    Absent,
    Allowed,
    Forbidden,
    Schema(NodeId),
}

//! The names of branches, which Avro's JSON puts around the value of a union: `{"string": "a"}`.

use std::collections::BTreeSet;

use serde_json::Value;

const UNNAMED: [&str; 9] = [
    "boolean", "int", "long", "float", "double", "bytes", "string", "array", "map",
];

/// The types that the unions of an Avro schema have, without their namespaces.
#[derive(Debug, Default, PartialEq, Eq)]
pub(crate) struct Branches(BTreeSet<String>);

impl Branches {
    /// The branches in a schema and its references.
    pub(super) fn of<'a>(texts: impl Iterator<Item = &'a str>) -> Self {
        let mut branches = Self::default();
        for schema in texts.filter_map(|text| serde_json::from_str(text).ok()) {
            branches.add(&schema);
        }
        branches
    }

    /// The depth of `schema` is within the limit of `serde_json`.
    fn add(&mut self, schema: &Value) {
        if let Value::Array(union) = schema {
            for branch in union {
                let kind = branch.as_str().or_else(|| branch["type"].as_str());
                let name = kind.filter(|it| UNNAMED.contains(it));
                let name = name.or_else(|| branch["name"].as_str()).or(kind);
                self.0.extend(name.map(|it| short(it).to_owned()));
                self.add(branch);
            }
        } else if let Value::Object(members) = schema {
            let fields = schema["fields"].as_array().into_iter().flatten();
            let inner = ["type", "items", "values"].map(|key| members.get(key));
            (inner.into_iter().flatten().chain(fields)).for_each(|it| self.add(it));
        }
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// Replaces each object whose only member is named like a branch with that member. The depth of `value` is limited.
    pub(crate) fn strip(&self, value: &mut Value) {
        if let Value::Object(members) = value
            && members.len() == 1
            && let Some((name, inner)) = members.iter_mut().next()
            && self.0.contains(short(name))
        {
            *value = inner.take();
        }
        match value {
            Value::Array(elements) => elements.iter_mut().for_each(|it| self.strip(it)),
            Value::Object(members) => members.values_mut().for_each(|it| self.strip(it)),
            _ => {}
        }
    }
}

fn short(name: &str) -> &str {
    name.rsplit('.').next().unwrap_or(name)
}

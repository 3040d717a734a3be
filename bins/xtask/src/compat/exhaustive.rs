//! Finds public types that cannot get another field or variant without breaking their users.
//!
//! A type is exhaustive if it lacks `#[non_exhaustive]`, and is an enum or a struct without private fields. Released
//! types have to stay so, and new ones must not be. A type counts as released if any of its public paths is, so it can
//! move to another module or crate, or be renamed, as long as a re-export or an alias keeps the old path.

use std::collections::{BTreeMap, BTreeSet};

use serde_json::Value;

use super::invalid_json;
use crate::steps::StepError;

#[cfg(test)]
mod tests;

/// The public paths of each exhaustive type of a workspace, by the path of its definition.
#[derive(Default)]
pub(super) struct ExhaustiveTypes(BTreeMap<String, BTreeSet<String>>);

impl ExhaustiveTypes {
    /// Adds the types that a crate exports. Its re-exports must be [inlined](super::inline).
    pub(super) fn add_crate(&mut self, json: &Value) -> Result<(), StepError> {
        let root = item(json, &json["root"]);
        self.visit(json, root, name(root)?, &mut Vec::new())
    }

    /// One public path of each type that has no path in `released`.
    pub(super) fn not_in(&self, released: &Self) -> Vec<&str> {
        let released: BTreeSet<&String> = released.0.values().flatten().collect();
        let is_new = |paths: &&BTreeSet<String>| paths.iter().all(|it| !released.contains(it));
        let new = self.0.values().filter(is_new);
        new.filter_map(BTreeSet::first)
            .map(String::as_str)
            .collect()
    }

    /// Visits an item that is public as `path`. `parents` has the ids of the enclosing modules, since imports can form cycles.
    fn visit<'a>(
        &mut self,
        json: &'a Value,
        it: &'a Value,
        path: &str,
        parents: &mut Vec<&'a Value>,
    ) -> Result<(), StepError> {
        let inner = &it["inner"];
        if let Some(aliased) = inner.pointer("/type_alias/type/resolved_path/id") {
            self.visit(json, item(json, aliased), path, parents)?;
        } else if is_exhaustive(json, it)? {
            let definition = list(&json["paths"][it["id"].to_string()]["path"])?;
            let definition = Vec::from_iter(definition.iter().filter_map(Value::as_str));
            let paths = self.0.entry(definition.join("::")).or_default();
            paths.insert(path.to_owned());
        } else if inner["module"].is_object() && !parents.contains(&&it["id"]) {
            parents.push(&it["id"]);
            let members = list(&inner["module"]["items"])?
                .iter()
                .map(|id| item(json, id));
            for member in members.filter(|member| is_public(member)) {
                let (member, path) = match member["inner"].get("use") {
                    Some(import) if import["is_glob"] == true => {
                        (item(json, &import["id"]), path.to_owned())
                    }
                    Some(import) => (
                        item(json, &import["id"]),
                        format!("{path}::{}", name(import)?),
                    ),
                    None => (member, format!("{path}::{}", name(member)?)),
                };
                self.visit(json, member, &path, parents)?;
            }
            parents.pop();
        }
        Ok(())
    }
}

fn is_exhaustive(json: &Value, it: &Value) -> Result<bool, StepError> {
    let has_public_members = if let Some(definition) = it["inner"].get("struct") {
        let fields = match &definition["kind"] {
            unit if unit == "unit" => &[],
            kind => list(
                kind.get("tuple")
                    .unwrap_or_else(|| &kind["plain"]["fields"]),
            )?,
        };
        fields.iter().all(|id| is_public(item(json, id)))
    } else {
        it["inner"]["enum"].is_object()
    };
    Ok(has_public_members
        && !list(&it["attrs"])?
            .iter()
            .any(|attr| attr == "non_exhaustive"))
}

fn is_public(it: &Value) -> bool {
    it["visibility"] == "public"
}

/// Null for an item of a third-party crate.
fn item<'a>(json: &'a Value, id: &Value) -> &'a Value {
    &json["index"][id.to_string()]
}

fn name(it: &Value) -> Result<&str, StepError> {
    it["name"]
        .as_str()
        .ok_or_else(|| invalid_json(format!("no name in {it}")))
}

fn list(value: &Value) -> Result<&[Value], StepError> {
    let list = value.as_array().map(Vec::as_slice);
    list.ok_or_else(|| invalid_json(format!("{value} is not a list")))
}

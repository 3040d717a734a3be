//! Finds public types that cannot get another field or variant without breaking their users.
//!
//! A type is exhaustive if it lacks `#[non_exhaustive]`, and is an enum or a struct without private fields. Released
//! types have to stay so, and new ones must not be. A type counts as released if any of its public paths is, so it can
//! move to another module or crate, or be renamed, as long as a re-export or an alias keeps the old path.
//!
//! The messages of a later Kafka release are exempt. They are built with `..Default::default()`, which
//! `#[non_exhaustive]` forbids, and they never change: the next release gets types of its own.

use std::collections::{BTreeMap, BTreeSet};

use serde_json::Value;

use super::{
    invalid_json,
    paths::{definition, fields, is_public, item, list, public_paths},
};
use crate::{
    codegen::releases::{LATER, module_of},
    steps::StepError,
};

#[cfg(test)]
mod tests;

/// The public paths of each exhaustive type of a workspace, by the path of its definition.
#[derive(Default)]
pub(super) struct ExhaustiveTypes(BTreeMap<String, BTreeSet<String>>);

impl ExhaustiveTypes {
    /// Adds the types that a crate exports. Its re-exports must be [inlined](super::inline).
    pub(super) fn add_crate(&mut self, json: &Value) -> Result<(), StepError> {
        for public in public_paths(json)? {
            let mut it = item(json, public.id);
            while let Some(aliased) = it.pointer("/inner/type_alias/type/resolved_path/id") {
                it = item(json, aliased);
            }
            if is_exhaustive(json, it)? {
                let unknown = || invalid_json(format!("no definition of {}", public.path));
                let definition = definition(json, &it["id"]).ok_or_else(unknown)?;
                self.0.entry(definition).or_default().insert(public.path);
            }
        }
        Ok(())
    }

    /// One public path of each type that has no path in `released`.
    pub(super) fn not_in(&self, released: &Self) -> Vec<&str> {
        let released: BTreeSet<&String> = released.0.values().flatten().collect();
        let is_new = |paths: &&BTreeSet<String>| paths.iter().all(|it| !released.contains(it));
        let new = self.0.values().filter(is_new);
        new.filter_map(BTreeSet::first)
            .map(String::as_str)
            .filter(|path| !is_message_of_later_release(path))
            .collect()
    }
}

fn is_message_of_later_release(path: &str) -> bool {
    let module = |release| format!("ottla_protocol::messages::{}::", module_of(release));
    LATER.iter().any(|it| path.starts_with(&module(it)))
}

fn is_exhaustive(json: &Value, it: &Value) -> Result<bool, StepError> {
    let has_public_members = match it["inner"].get("struct") {
        Some(definition) => (fields(definition)?.iter()).all(|id| is_public(item(json, id))),
        None => it["inner"]["enum"].is_object(),
    };
    Ok(has_public_members
        && !list(&it["attrs"])?
            .iter()
            .any(|attr| attr == "non_exhaustive"))
}

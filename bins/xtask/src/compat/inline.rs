//! Inlines re-exports of other workspace crates into the rustdoc JSON of a crate.
//!
//! cargo-semver-checks reads one crate at a time. It reports an item as missing if the item has moved to another
//! crate and is re-exported, and it does not notice when a re-export is removed. So each re-exported item is copied
//! into the re-exporting crate, together with everything that it refers to. The tool then applies all its lints to
//! the item under its old path.

use std::collections::BTreeMap;

use serde_json::{Value, json};

use super::{invalid_json, rustdoc::Docs};
use crate::steps::StepError;

#[cfg(test)]
mod tests;

/// The JSON of the crate `name`, with its re-exports of other crates in `docs` inlined.
///
/// A released crate that is re-exported whole becomes an empty module, since it has a check of its own.
pub(super) fn with_reexports(
    docs: &Docs,
    name: &str,
    is_released: &dyn Fn(&str) -> bool,
) -> Result<Value, StepError> {
    let mut inliner = Inliner::new(docs.get(name)?.clone())?;
    // An inlined module can itself re-export from a third crate.
    loop {
        let mut reexports = inliner.unresolved_reexports(docs)?;
        // Globs first: they need the contents of a crate that would otherwise stay empty.
        reexports.sort_by_key(|reexport| !reexport.is_glob);
        if reexports.is_empty() {
            return Ok(inliner.json);
        }
        for reexport in reexports {
            inliner.inline(&reexport, docs, is_released)?;
        }
    }
}

/// A public `use` or type alias whose target is in another crate of the workspace.
struct Reexport {
    /// The id of the target in the re-exporting crate.
    target: u64,
    origin: String,
    is_glob: bool,
}

struct Inliner {
    json: Value,
    next_id: u64,
    /// The ids in `json` of named items, by [`identity`].
    named: BTreeMap<String, u64>,
    /// The ids in `json` of the items of other crates, by crate and by their ids there.
    translated: BTreeMap<(String, u64), u64>,
}

impl Inliner {
    fn new(json: Value) -> Result<Self, StepError> {
        let mut named = BTreeMap::new();
        for (id, summary) in table(&json, "paths")? {
            named.insert(identity(summary), parse_id(id)?);
        }
        Ok(Self {
            json,
            // Ids are 32 bits wide, and rustdoc counts up from zero.
            next_id: 1 << 30,
            named,
            translated: BTreeMap::new(),
        })
    }

    fn unresolved_reexports(&self, docs: &Docs) -> Result<Vec<Reexport>, StepError> {
        let index = table(&self.json, "index")?;
        let public = index.values().filter(|item| item["visibility"] == "public");
        let reexports = public.filter_map(|item| {
            let (import, alias) = (&item["inner"]["use"], &item["inner"]["type_alias"]);
            let aliased = || alias["type"]["resolved_path"]["id"].as_u64();
            let target = import["id"].as_u64().or_else(aliased)?;
            let origin = self.json["paths"][target.to_string()]["path"][0].as_str()?;
            (docs.contains(origin) && !self.has_item(target)).then(|| Reexport {
                target,
                origin: origin.to_owned(),
                is_glob: import["is_glob"] == true,
            })
        });
        Ok(reexports.collect())
    }

    fn has_item(&self, id: u64) -> bool {
        !self.json["index"][id.to_string()].is_null()
    }

    fn inline(
        &mut self,
        reexport: &Reexport,
        docs: &Docs,
        is_released: &dyn Fn(&str) -> bool,
    ) -> Result<(), StepError> {
        let Reexport { target, origin, .. } = reexport;
        if self.has_item(*target) {
            return Ok(());
        }
        let source = docs.get(origin)?;
        let wanted = &self.json["paths"][target.to_string()];
        let not_found = || invalid_json(format!("{} is not in {origin}", identity(wanted)));
        let (id, _) = table(source, "paths")?
            .iter()
            .filter(|(id, _)| !source["index"][id].is_null())
            .find(|(_, it)| it["kind"] == wanted["kind"] && it["path"] == wanted["path"])
            .ok_or_else(not_found)?;
        let source_id = parse_id(id)?;

        if source["root"] == source_id && !reexport.is_glob && is_released(origin) {
            let mut module = source["index"][id].clone();
            module["id"] = json!(target);
            module["inner"]["module"]["items"] = json!([]);
            self.insert(*target, module);
            return Ok(());
        }
        self.translated.insert((origin.clone(), source_id), *target);
        let mut pending = vec![source_id];
        while let Some(source_id) = pending.pop() {
            let id = self.translate(source, origin, source_id);
            let item = &source["index"][source_id.to_string()];
            if item.is_null() || self.has_item(id) {
                continue;
            }
            let mut item = item.clone();
            item["id"] = json!(id);
            map_ids(&mut item["inner"], &mut |referenced| {
                pending.push(referenced);
                self.translate(source, origin, referenced)
            });
            self.insert(id, item);
        }
        Ok(())
    }

    /// The id in `json` for an id of the crate `origin`. An item that both crates know keeps the id it has.
    fn translate(&mut self, source: &Value, origin: &str, source_id: u64) -> u64 {
        let key = (origin.to_owned(), source_id);
        if let Some(id) = self.translated.get(&key) {
            return *id;
        }
        let mut id = self.next_id;
        self.next_id += 1;
        if let Some(summary) = source["paths"].get(source_id.to_string()) {
            id = *self.named.entry(identity(summary)).or_insert(id);
            self.json["paths"][id.to_string()] = summary.clone();
        }
        self.translated.insert(key, id);
        id
    }

    fn insert(&mut self, id: u64, mut item: Value) {
        item["links"] = json!({});
        if let Some(is_crate) = item.pointer_mut("/inner/module/is_crate") {
            *is_crate = json!(false);
        }
        if let Some(summary) = self.json["paths"].get_mut(id.to_string()) {
            summary["crate_id"] = item["crate_id"].clone();
        }
        self.json["index"][id.to_string()] = item;
    }
}

/// The kind and the full path of an entry of `paths`, which are the same in the JSON of every crate.
fn identity(summary: &Value) -> String {
    format!("{} {}", summary["kind"], summary["path"])
}

/// Replaces the ids in the `inner` part of an item. It contains no other numbers: constants are strings.
fn map_ids(value: &mut Value, map: &mut impl FnMut(u64) -> u64) {
    match value {
        Value::Number(number) => {
            if let Some(id) = number.as_u64() {
                *number = map(id).into();
            }
        }
        Value::Array(values) => values.iter_mut().for_each(|value| map_ids(value, map)),
        Value::Object(fields) => fields.values_mut().for_each(|value| map_ids(value, map)),
        Value::Null | Value::Bool(_) | Value::String(_) => {}
    }
}

fn table<'a>(json: &'a Value, name: &str) -> Result<&'a serde_json::Map<String, Value>, StepError> {
    let missing = || invalid_json(format!("no `{name}`"));
    json[name].as_object().ok_or_else(missing)
}

fn parse_id(id: &str) -> Result<u64, StepError> {
    id.parse()
        .map_err(|error| invalid_json(format!("id {id}: {error}")))
}

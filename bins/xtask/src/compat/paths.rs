//! Lists the public paths of a crate, and reads the items of rustdoc JSON.

use serde_json::Value;

use super::{
    features::{self, Features},
    invalid_json,
};
use crate::steps::StepError;

/// One way to name an item from another crate.
#[derive(Clone)]
pub(super) struct PublicPath<'a> {
    /// Such as `ottla_client::Admin`. A glob import from a third-party crate has the module as its last segment: `{std::fmt::*}`.
    pub(super) path: String,
    pub(super) id: &'a Value,
    /// Whether the item, or a module or import on the path, is `#[doc(hidden)]`.
    pub(super) is_hidden: bool,
    /// The Cargo features in the conditions of the item, and of the modules and imports on the path.
    pub(super) features: Features,
}

impl<'a> PublicPath<'a> {
    /// The path of `member`, which has the name `name` inside this item.
    pub(super) fn join(&self, name: &str, member: &'a Value) -> Self {
        let mut joined = self.through(member, &member["id"]);
        joined.path = format!("{}::{name}", self.path);
        joined
    }

    /// The same path for the item `id`, with the attributes of `it` added.
    fn through(&self, it: &Value, id: &'a Value) -> Self {
        Self {
            path: self.path.clone(),
            id,
            is_hidden: self.is_hidden || is_hidden(it),
            features: &self.features | &features::of(it),
        }
    }
}

/// The paths of all items in the public modules of a crate. Its re-exports must be [inlined](super::inline).
pub(super) fn public_paths(json: &Value) -> Result<Vec<PublicPath<'_>>, StepError> {
    let root = PublicPath {
        path: name(item(json, &json["root"]))?.to_owned(),
        id: &json["root"],
        is_hidden: false,
        features: Features::new(),
    };
    let mut found = Vec::new();
    visit_module(json, &root, &mut Vec::new(), &mut found)?;
    Ok(found)
}

/// Adds the members of `module`, if it is one. `parents` has the ids of the enclosing modules, since imports can form cycles.
fn visit_module<'a>(
    json: &'a Value,
    module: &PublicPath<'a>,
    parents: &mut Vec<&'a Value>,
    found: &mut Vec<PublicPath<'a>>,
) -> Result<(), StepError> {
    let Some(definition) = item(json, module.id)["inner"].get("module") else {
        return Ok(());
    };
    if parents.contains(&module.id) {
        return Ok(());
    }
    parents.push(module.id);
    for member in items(json, &definition["items"])?.filter(|member| is_public(member)) {
        let path = match member["inner"].get("use") {
            None => module.join(name(member)?, member),
            Some(import) => {
                let (id, target) = (&import["id"], item(json, &import["id"]));
                if import["is_glob"] == true {
                    let glob = module.through(member, id);
                    visit_glob(json, &glob, parents, found)?;
                    continue;
                }
                module.join(name(import)?, member).through(target, id)
            }
        };
        visit_module(json, &path, parents, found)?;
        found.push(path);
    }
    parents.pop();
    Ok(())
}

/// Adds the names that a glob import brings in. `glob` has the path of the importing module, and the id of the imported item.
fn visit_glob<'a>(
    json: &'a Value,
    glob: &PublicPath<'a>,
    parents: &mut Vec<&'a Value>,
    found: &mut Vec<PublicPath<'a>>,
) -> Result<(), StepError> {
    let target = item(json, glob.id);
    if target.is_null() {
        let source = definition(json, glob.id).unwrap_or_default();
        found.push(glob.join(&format!("{{{source}::*}}"), target));
    } else if let Some(variants) = target.pointer("/inner/enum/variants") {
        for variant in items(json, variants)? {
            found.push(glob.join(name(variant)?, variant));
        }
    }
    visit_module(json, glob, parents, found)
}

/// The path at which an item is defined, which may lead through private modules. Fields and methods have none.
pub(super) fn definition(json: &Value, id: &Value) -> Option<String> {
    let segments = json["paths"][id.to_string()]["path"].as_array()?;
    Some(Vec::from_iter(segments.iter().filter_map(Value::as_str)).join("::"))
}

pub(super) fn is_public(it: &Value) -> bool {
    it["visibility"] == "public"
}

pub(super) fn is_hidden(it: &Value) -> bool {
    attributes(it).any(|text| text.starts_with("#[doc(hidden"))
}

/// The text of the attributes for which rustdoc has no structured form.
pub(super) fn attributes(it: &Value) -> impl Iterator<Item = &str> {
    let all = it["attrs"].as_array().into_iter().flatten();
    all.filter_map(|attribute| attribute["other"].as_str())
}

/// Null for an item of a third-party crate.
pub(super) fn item<'a>(json: &'a Value, id: &Value) -> &'a Value {
    &json["index"][id.to_string()]
}

pub(super) fn items<'a>(
    json: &'a Value,
    ids: &'a Value,
) -> Result<impl Iterator<Item = &'a Value>, StepError> {
    Ok(list(ids)?.iter().map(|id| item(json, id)))
}

/// All items that a crate defines, including the private ones.
pub(super) fn own_items(json: &Value) -> Result<impl Iterator<Item = &Value>, StepError> {
    let index = json["index"].as_object();
    let index = index.ok_or_else(|| invalid_json("no `index`"))?;
    Ok(index.values().filter(|it| it["crate_id"] == 0))
}

pub(super) fn name(it: &Value) -> Result<&str, StepError> {
    it["name"]
        .as_str()
        .ok_or_else(|| invalid_json(format!("no name in {it}")))
}

pub(super) fn list(value: &Value) -> Result<&[Value], StepError> {
    let list = value.as_array().map(Vec::as_slice);
    list.ok_or_else(|| invalid_json(format!("{value} is not a list")))
}

/// The elements of an optional list.
pub(super) fn elements(list: &Value) -> impl Iterator<Item = &Value> {
    list.as_array().into_iter().flatten()
}

/// The name and the content of a serialized enum.
pub(super) fn variant(value: &Value) -> (&str, &Value) {
    let entry = value.as_object().and_then(|it| it.iter().next());
    entry.map_or_else(
        || (text(value), &Value::Null),
        |(name, inner)| (name.as_str(), inner),
    )
}

/// The text of an optional string.
pub(super) fn text(value: &Value) -> &str {
    value.as_str().unwrap_or_default()
}

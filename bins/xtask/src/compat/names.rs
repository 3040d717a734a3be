//! One name for each type and trait, which stays the same when the item moves or is renamed.
//!
//! An item of the workspace is named by one of its public paths: that of the release if it has one, and else the shortest in its own crate.

use std::collections::{BTreeMap, BTreeSet};

use serde_json::Value;

use super::{
    paths::{PublicPath, definition, elements, item, own_items},
    rustdoc::Docs,
};
use crate::steps::StepError;

/// The kinds of item that define a type or a trait.
pub(super) const TYPE_KINDS: [&str; 4] = ["struct", "enum", "union", "trait"];

/// The names of a workspace.
pub(super) struct Names<'a> {
    docs: &'a Docs,
    /// The chosen path of each public type and trait, by the path of its definition.
    chosen: BTreeMap<String, &'a PublicPath<'a>>,
    /// The crate and the definition of each type alias, by its path.
    aliases: BTreeMap<String, (&'a Value, &'a Value)>,
}

impl<'a> Names<'a> {
    /// Chooses among `paths`, each of which comes with the JSON of its crate. `released` has the names of the release.
    pub(super) fn new(
        docs: &'a Docs,
        paths: &'a [(&'a Value, PublicPath<'a>)],
        released: &BTreeSet<&str>,
    ) -> Result<Self, StepError> {
        let mut aliases = BTreeMap::new();
        for name in docs.crates() {
            let json = docs.get(name)?;
            for it in own_items(json)? {
                if let Some(alias) = it["inner"].get("type_alias")
                    && let Some(path) = definition(json, &it["id"])
                {
                    aliases.insert(path, (json, alias));
                }
            }
        }
        let mut chosen = BTreeMap::new();
        for (json, path) in paths {
            let it = resolve(json, path.id);
            let is_type = TYPE_KINDS
                .iter()
                .any(|kind| it["inner"].get(kind).is_some());
            let Some(defined) = definition(json, &it["id"]).filter(|_| is_type) else {
                continue;
            };
            let rank = |path: &PublicPath<'_>| {
                let is_new = !released.contains(path.path.as_str());
                let is_foreign = crate_of(&path.path) != crate_of(&defined);
                (
                    is_new,
                    path.is_hidden,
                    is_foreign,
                    path.path.matches("::").count(),
                    last_of(&path.path) != last_of(&defined),
                    path.path.clone(),
                )
            };
            if chosen
                .get(&defined)
                .is_none_or(|best: &&PublicPath<'_>| rank(path) < rank(best))
            {
                chosen.insert(defined, path);
            }
        }
        Ok(Self {
            docs,
            chosen,
            aliases,
        })
    }

    /// The chosen path of a public type or trait of the workspace.
    pub(super) fn chosen(&self, definition: &str) -> Option<&'a PublicPath<'a>> {
        self.chosen.get(definition).copied()
    }

    pub(super) fn alias(&self, definition: &str) -> Option<(&'a Value, &'a Value)> {
        self.aliases.get(definition).copied()
    }

    /// The name of an item of a third-party crate, without the private modules in its path.
    pub(super) fn third_party(&self, definition: &str) -> Option<String> {
        /// Names that several modules of one library define.
        const AMBIGUOUS: [&str; 10] = [
            "Error",
            "Result",
            "Write",
            "Ordering",
            "Iter",
            "IntoIter",
            "Sender",
            "Receiver",
            "SocketAddr",
            "Builder",
        ];
        let (origin, name) = (crate_of(definition), last_of(definition));
        if definition.is_empty() || self.docs.contains(origin) {
            None
        } else if AMBIGUOUS.contains(&name) && definition != "core::result::Result" {
            Some(definition.to_owned())
        } else if ["core", "alloc", "std"].contains(&origin) {
            Some(name.to_owned())
        } else {
            Some(format!("{origin}::{name}"))
        }
    }
}

/// The item `id`, or the type of the workspace that it renames, as `type Old<T> = New<T>` does.
pub(super) fn resolve<'a>(json: &'a Value, id: &Value) -> &'a Value {
    let it = item(json, id);
    let alias = &it["inner"]["type_alias"];
    let target = &alias["type"]["resolved_path"];
    let parameters = elements(&alias["generics"]["params"]).map(|it| &it["name"]);
    let arguments = elements(&target["args"]["angle_bracketed"]["args"]);
    let arguments =
        arguments.map(|it| it.get("lifetime").unwrap_or_else(|| &it["type"]["generic"]));
    if !item(json, &target["id"]).is_null() && parameters.eq(arguments) {
        resolve(json, &target["id"])
    } else {
        it
    }
}

pub(super) fn crate_of(path: &str) -> &str {
    path.split("::").next().unwrap_or(path)
}

pub(super) fn last_of(path: &str) -> &str {
    path.rsplit("::").next().unwrap_or(path)
}

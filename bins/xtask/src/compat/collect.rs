//! Reads the [`Listing`] of a workspace from its rustdoc JSON.

use serde_json::Value;

use super::{
    features::{Features, ModuleFiles},
    inline::with_reexports,
    listing::{Fact, Listing, OPEN},
    names::{Names, TYPE_KINDS, last_of, resolve},
    paths::{
        PublicPath, definition, elements, is_hidden, is_public, item, own_items, public_paths,
        text, variant,
    },
    rustdoc::Docs,
    signature::Printer,
};
use crate::steps::StepError;

/// Traits that programs cannot rely on.
const UNNAMED_TRAITS: [&str; 5] = [
    "Drop",
    "Freeze",
    "StructuralPartialEq",
    "TrivialClone",
    "UnsafeUnpin",
];

/// The listing of `docs`. With `released`, types keep the names that they have there.
pub(super) fn listing(docs: &Docs, released: Option<&Listing>) -> Result<Listing, StepError> {
    let is_released = |name: &str| released.is_none_or(|it| it.has(name, "crate"));
    let crates = docs
        .crates()
        .map(|name| with_reexports(docs, name, &is_released));
    let crates: Vec<Value> = crates.collect::<Result<_, _>>()?;
    let mut paths = Vec::new();
    for json in &crates {
        paths.extend(public_paths(json)?.into_iter().map(|path| (json, path)));
    }
    let names = Names::new(
        docs,
        &paths,
        &released.map(Listing::type_names).unwrap_or_default(),
    )?;
    let mut collector = Collector {
        names: &names,
        modules: ModuleFiles::default(),
        facts: Vec::new(),
    };
    for name in docs.crates() {
        let json = docs.get(name)?;
        collector.modules.add_crate(json)?;
        collector.add_crate(name, docs.features(name));
        for it in own_items(json)? {
            collector.add_trait_impl(json, it);
        }
    }
    for (json, path) in &paths {
        collector.add_path(json, path);
    }
    Ok(Listing::new(collector.facts))
}

struct Collector<'a> {
    names: &'a Names<'a>,
    modules: ModuleFiles,
    facts: Vec<Fact>,
}

impl<'a> Collector<'a> {
    fn add(&mut self, path: &PublicPath<'_>, kind: &str, signature: &str) {
        self.facts.push(Fact {
            subject: path.path.clone(),
            kind: kind.to_owned(),
            signature: signature.trim().to_owned(),
            features: path.features.clone(),
            is_hidden: path.is_hidden,
        });
    }

    /// Adds a crate, its Cargo features, and the features that each of them enables.
    fn add_crate(&mut self, name: &str, features: &Value) {
        let path = PublicPath {
            path: name.to_owned(),
            id: &Value::Null,
            is_hidden: false,
            features: Features::new(),
        };
        self.add(&path, "crate", "");
        for (feature, enabled) in features.as_object().into_iter().flatten() {
            self.add(&path, &format!("feature {feature}"), "");
            for other in elements(enabled)
                .map(text)
                .filter(|it| features.get(it).is_some())
            {
                self.add(&path, &format!("feature {other} in {feature}"), "");
            }
        }
    }

    fn add_trait_impl(&mut self, json: &'a Value, it: &'a Value) {
        let header = &it["inner"]["impl"];
        let is_unnamed = UNNAMED_TRAITS.contains(&last_of(text(&header["trait"]["path"])));
        if header["trait"].is_null()
            || is_unnamed
            || header["is_negative"] == true
            || !header["blanket_impl"].is_null()
        {
            return;
        }
        let mut printer = Printer::new(self.names, json);
        let generics = printer.generics(&header["generics"]);
        let subject = printer.print(&header["for"]);
        printer.own_type = Some(subject.clone());
        let kind = format!("impl {}", printer.path(&header["trait"]));
        let path = PublicPath {
            path: subject,
            id: &it["id"],
            is_hidden: is_hidden(it) || printer.has_hidden_type,
            features: &printer.features | &self.modules.of_impl(it),
        };
        let mut types = Vec::from_iter(members(json, &header["items"]).filter_map(|member| {
            let target = member.pointer("/inner/assoc_type/type")?;
            Some(format!(
                "{} = {}",
                text(&member["name"]),
                printer.print(target)
            ))
        }));
        types.sort();
        self.add(&path, &kind, &format!("{generics} {}", types.join(", ")));
    }

    fn add_path(&mut self, json: &'a Value, path: &PublicPath<'a>) {
        let it = resolve(json, path.id);
        let mut printer = Printer::new(self.names, json);
        if it.is_null() || TYPE_KINDS.contains(&variant(&it["inner"]).0) {
            let id = it.get("id").unwrap_or(path.id);
            let name = definition(json, id)
                .map(|it| printer.name(&it))
                .unwrap_or_default();
            // The members of a type are listed once, under its chosen name.
            if name != path.path {
                return self.add(path, "type", &format!("= {name}"));
            }
        }
        self.add_item(json, path, it, printer, "");
    }

    /// Adds an item and its members. `block` describes the generic `impl` block around it, if there is one.
    fn add_item(
        &mut self,
        json: &'a Value,
        path: &PublicPath<'a>,
        it: &'a Value,
        mut printer: Printer<'a>,
        block: &str,
    ) {
        let (kind, inner) = variant(&it["inner"]);
        match kind {
            "function" => {
                let signature = printer.function(inner) + block;
                self.add(path, "fn", &signature);
                if inner["header"]["is_const"] == true {
                    self.add(path, "const fn", &signature);
                }
            }
            "constant" | "assoc_const" => self.add(path, "const", &printer.print(&inner["type"])),
            "static" => self.add(path, kind, &printer.print(&inner["type"])),
            "struct_field" => self.add(path, "field", &printer.print(inner)),
            "type_alias" => {
                let generics = printer.generics(&inner["generics"]);
                self.add(
                    path,
                    "type",
                    &format!("{generics} = {}", printer.print(&inner["type"])),
                );
            }
            "assoc_type" => {
                let generics = printer.generics(&inner["generics"]);
                self.add(
                    path,
                    "type",
                    &format!(
                        "{generics} {}",
                        printer.bounds(&inner["bounds"]).join(" + ")
                    ),
                );
            }
            "struct" | "enum" | "union" | "trait" | "variant" => {
                self.add_container(json, path, it, printer)
            }
            _ => self.add(path, kind, ""),
        }
    }

    /// Adds a type, trait or variant. Its signature lists the members that a literal, a `match` or an implementation must name.
    fn add_container(
        &mut self,
        json: &'a Value,
        path: &PublicPath<'a>,
        it: &'a Value,
        mut printer: Printer<'a>,
    ) {
        const LISTS: [&str; 6] = [
            "/variants",
            "/items",
            "/fields",
            "/kind/tuple",
            "/kind/plain/fields",
            "/kind/struct/fields",
        ];
        let (kind, inner) = variant(&it["inner"]);
        let ids = LISTS.iter().find_map(|list| inner.pointer(list));
        let all = Vec::from_iter(members(json, ids.unwrap_or(&Value::Null)));
        let is_visible = |member: &Value| !matches!(kind, "struct" | "union") || is_public(member);
        let is_open = elements(&it["attrs"]).any(|attr| attr == "non_exhaustive")
            || !all.iter().all(|it| is_visible(it));
        let has_default = |member: &Value| {
            member["inner"]["function"]["has_body"] == true
                || member["inner"]["assoc_const"]["value"].is_string()
        };
        let mut required = Vec::from_iter(
            all.iter()
                .filter(|it| !has_default(it))
                .map(|it| text(&it["name"])),
        );
        // The order of variants determines their discriminants.
        if kind != "enum" {
            required.sort_unstable();
        }
        let shape = match (is_open, ids) {
            (true, _) => OPEN.to_owned(),
            (false, Some(_)) => format!("{{{}}}", required.join(", ")),
            (false, None) => text(&inner["discriminant"]["value"]).to_owned(),
        };
        let lifetimes = elements(&inner["generics"]["params"])
            .filter(|it| it["kind"].get("lifetime").is_some());
        let parts = [
            "<'_>".repeat(lifetimes.count()) + &printer.generics(&inner["generics"]),
            printer.bounds(&inner["bounds"]).join(" + "),
            shape,
        ];
        self.add(
            path,
            kind,
            &Vec::from_iter(parts.into_iter().filter(|it| !it.is_empty())).join(" "),
        );
        if inner["is_dyn_compatible"] == true {
            self.add(path, "dyn", "");
        }
        if kind == "enum" && is_open {
            self.add_discriminants(path, &all);
        }
        for member in all.into_iter().filter(|it| is_visible(it)) {
            self.add_item(
                json,
                &path.join(text(&member["name"]), member),
                member,
                printer.clone(),
                "",
            );
        }
        for block in members(json, &inner["impls"]) {
            self.add_inherent_impl(json, path, block);
        }
    }

    /// Adds the results of a cast with `as`, which an enum without fields allows even if it is `#[non_exhaustive]`.
    fn add_discriminants(&mut self, owner: &PublicPath<'a>, variants: &[&'a Value]) {
        if variants
            .iter()
            .any(|it| it["inner"]["variant"]["kind"] != "plain")
        {
            return;
        }
        let mut next = 0_i128;
        for it in variants {
            let explicit = text(&it["inner"]["variant"]["discriminant"]["value"]);
            let value = explicit.parse().unwrap_or(next);
            self.add(
                &owner.join(text(&it["name"]), it),
                "discriminant",
                &value.to_string(),
            );
            next = value.wrapping_add(1);
        }
    }

    fn add_inherent_impl(&mut self, json: &'a Value, owner: &PublicPath<'a>, block: &'a Value) {
        let header = &block["inner"]["impl"];
        if header.is_null() || !header["trait"].is_null() {
            return;
        }
        let mut printer = Printer::new(self.names, json);
        let (generics, own_type) = (
            printer.generics(&header["generics"]),
            printer.print(&header["for"]),
        );
        let description = if own_type == owner.path {
            String::new()
        } else {
            format!(" in impl{generics} {own_type}")
        };
        printer.own_type = Some(own_type);
        for member in members(json, &header["items"]).filter(|it| is_public(it)) {
            let mut path = owner.join(text(&member["name"]), member);
            path.features.extend(self.modules.of_impl(block));
            path.is_hidden |= is_hidden(block);
            self.add_item(json, &path, member, printer.clone(), &description);
        }
    }
}

/// The items of an optional list of ids.
fn members<'a>(json: &'a Value, ids: &'a Value) -> impl Iterator<Item = &'a Value> {
    elements(ids).map(|id| item(json, id))
}

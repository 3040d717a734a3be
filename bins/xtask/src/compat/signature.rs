//! Prints types and signatures in a form that can be compared between two source trees.
//!
//! Types get their [stable names](super::names), aliases are expanded, generic parameters are numbered, and bounds are sorted. Names of
//! function parameters are left out, and so are lifetimes other than `'static`.

use std::collections::{BTreeMap, BTreeSet};

use serde_json::Value;

use super::{
    features::Features,
    names::{Names, last_of},
    paths::{definition, elements, text, variant},
};

/// Prints the types inside one item.
#[derive(Clone)]
pub(super) struct Printer<'a> {
    names: &'a Names<'a>,
    json: &'a Value,
    /// The text of each generic parameter in scope.
    parameters: BTreeMap<&'a str, String>,
    /// The type that is printed as `Self`.
    pub(super) own_type: Option<String>,
    /// The features that the printed types need.
    pub(super) features: Features,
    /// Whether one of the printed types is private or hidden.
    pub(super) has_hidden_type: bool,
}

impl<'a> Printer<'a> {
    pub(super) const fn new(names: &'a Names<'a>, json: &'a Value) -> Self {
        Self {
            names,
            json,
            parameters: BTreeMap::new(),
            own_type: None,
            features: Features::new(),
            has_hidden_type: false,
        }
    }

    /// Brings generic parameters into scope, and returns them with their defaults and bounds.
    pub(super) fn generics(&mut self, generics: &'a Value) -> String {
        let mut declared = Vec::new();
        for parameter in type_parameters(generics) {
            let name = format!("T{}", self.parameters.len());
            self.parameters
                .insert(text(&parameter["name"]), name.clone());
            declared.push((name, variant(&parameter["kind"]).1));
        }
        let (mut parts, mut bounds) = (Vec::new(), BTreeSet::new());
        for (name, kind) in declared {
            bounds.extend(
                self.bounds(&kind["bounds"])
                    .iter()
                    .map(|bound| format!("{name}: {bound}")),
            );
            bounds.extend(
                kind.get("type")
                    .map(|it| format!("const {name}: {}", self.print(it))),
            );
            parts.push(match &kind["default"] {
                Value::Null => name,
                default => format!("{name} = {}", self.print(default)),
            });
        }
        for predicate in
            elements(&generics["where_predicates"]).filter_map(|it| it.get("bound_predicate"))
        {
            let name = self.print(&predicate["type"]);
            bounds.extend(
                self.bounds(&predicate["bounds"])
                    .iter()
                    .map(|bound| format!("{name}: {bound}")),
            );
        }
        parts.extend(bounds);
        angled(&parts)
    }

    /// Prints a function or a function pointer, without `const`.
    pub(super) fn function(&mut self, function: &'a Value) -> String {
        let qualifiers = [("is_async", "async "), ("is_unsafe", "unsafe ")].into_iter();
        let qualifiers: String = qualifiers
            .filter(|(flag, _)| function["header"][flag] == true)
            .map(|(_, word)| word)
            .collect();
        let generics = self.generics(&function["generics"]);
        let inputs = Vec::from_iter(elements(&function["sig"]["inputs"]).map(|input| {
            let receiver = if input[0] == "self" { "self: " } else { "" };
            format!("{receiver}{}", self.print(&input[1]))
        }));
        format!(
            "{qualifiers}{generics}({}){}",
            inputs.join(", "),
            self.output(&function["sig"]["output"])
        )
    }

    /// Prints a type or a generic argument.
    pub(super) fn print(&mut self, value: &'a Value) -> String {
        let (kind, inner) = variant(value);
        let access = if inner["is_mutable"] == true {
            "mut "
        } else {
            ""
        };
        let lifetime = if inner["lifetime"] == "'static" {
            "'static "
        } else {
            ""
        };
        let printed = match kind {
            "type" | "equality" => self.print(inner),
            "resolved_path" => self.path(inner),
            "generic" | "primitive" | "lifetime" => self.word(inner),
            "const" | "constant" => self.word(&inner["expr"]),
            "slice" => format!("[{}]", self.print(inner)),
            "array" => format!(
                "[{}; {}]",
                self.print(&inner["type"]),
                self.word(&inner["len"])
            ),
            "tuple" => format!("({})", self.each(inner).join(", ")),
            "borrowed_ref" => format!("&{lifetime}{access}{}", self.print(&inner["type"])),
            "raw_pointer" => format!("*{access}{}", self.print(&inner["type"])),
            "function_pointer" => format!("fn{}", self.function(inner)),
            "impl_trait" | "constraint" => format!("impl {}", self.bounds(inner).join(" + ")),
            "dyn_trait" => format!(
                "dyn {lifetime}{}",
                self.bounds(&inner["traits"]).join(" + ")
            ),
            "qualified_path" => format!(
                "{}::{}",
                self.print(&inner["self_type"]),
                text(&inner["name"])
            ),
            _ => value.to_string(),
        };
        if self.own_type.as_ref() == Some(&printed) {
            "Self".to_owned()
        } else {
            printed
        }
    }

    /// Prints a reference to a named type or trait.
    pub(super) fn path(&mut self, path: &'a Value) -> String {
        let defined = definition(self.json, &path["id"]).unwrap_or_default();
        if let Some(call) = path["args"].get("parenthesized") {
            return format!(
                "{}({}){}",
                self.name(&defined),
                self.each(&call["inputs"]).join(", "),
                self.output(&call["output"])
            );
        }
        let angle = &path["args"]["angle_bracketed"];
        let mut arguments = self.each(&angle["args"]);
        if let Some((json, alias)) = self.names.alias(&defined) {
            return self.expand(json, alias, arguments);
        }
        arguments.retain(|it| !it.starts_with('\'') || it == "'static");
        for constraint in elements(&angle["constraints"]) {
            arguments.push(format!(
                "{} = {}",
                text(&constraint["name"]),
                self.print(&constraint["binding"])
            ));
        }
        self.name(&defined) + &angled(&arguments)
    }

    /// The name of the item that is defined at a path.
    pub(super) fn name(&mut self, defined: &str) -> String {
        if let Some(chosen) = self.names.chosen(defined) {
            self.has_hidden_type |= chosen.is_hidden;
            self.features.extend(chosen.features.iter().cloned());
            return chosen.path.clone();
        }
        self.names.third_party(defined).unwrap_or_else(|| {
            self.has_hidden_type = true;
            format!("private::{}", last_of(defined))
        })
    }

    /// Prints a list of bounds, in sorted order.
    pub(super) fn bounds(&mut self, bounds: &'a Value) -> Vec<String> {
        let mut printed = BTreeSet::new();
        for bound in elements(bounds) {
            let bound = bound.get("trait_bound").unwrap_or(bound);
            if let Some(path) = bound.get("trait") {
                let sign = if bound["modifier"] == "maybe" {
                    "?"
                } else {
                    ""
                };
                printed.insert(format!("{sign}{}", self.path(path)));
            } else if bound["outlives"] == "'static" {
                printed.insert("'static".to_owned());
            }
        }
        Vec::from_iter(printed)
    }

    /// Prints the target of an alias in the crate `json`.
    fn expand(&mut self, json: &'a Value, alias: &'a Value, arguments: Vec<String>) -> String {
        let mut inner = Self::new(self.names, json);
        inner.own_type.clone_from(&self.own_type);
        let (lifetimes, types): (Vec<_>, Vec<_>) =
            arguments.into_iter().partition(|it| it.starts_with('\''));
        let names = elements(&alias["generics"]["params"]).map(|it| text(&it["name"]));
        inner.parameters.extend(names.zip(lifetimes));
        let mut types = types.into_iter();
        for parameter in type_parameters(&alias["generics"]) {
            let value = types
                .next()
                .unwrap_or_else(|| inner.print(&variant(&parameter["kind"]).1["default"]));
            inner.parameters.insert(text(&parameter["name"]), value);
        }
        let printed = inner.print(&alias["type"]);
        self.features.extend(inner.features);
        self.has_hidden_type |= inner.has_hidden_type;
        printed
    }

    fn each(&mut self, types: &'a Value) -> Vec<String> {
        elements(types).map(|it| self.print(it)).collect()
    }

    fn output(&mut self, output: &'a Value) -> String {
        if output.is_null() {
            String::new()
        } else {
            format!(" -> {}", self.print(output))
        }
    }

    /// A word, or the text of the generic parameter that it names.
    fn word(&self, word: &Value) -> String {
        let word = text(word);
        self.parameters
            .get(word)
            .map_or(word, String::as_str)
            .to_owned()
    }
}

/// The type and const parameters, without those that `impl Trait` adds.
fn type_parameters(generics: &Value) -> impl Iterator<Item = &Value> {
    elements(&generics["params"]).filter(|it| {
        it["kind"].get("lifetime").is_none() && it["kind"]["type"]["is_synthetic"] != true
    })
}

fn angled(parts: &[String]) -> String {
    if parts.is_empty() {
        String::new()
    } else {
        format!("<{}>", parts.join(", "))
    }
}

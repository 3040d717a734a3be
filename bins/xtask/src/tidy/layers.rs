//! Checks that the top-level modules of a crate import each other in one direction only.
//!
//! A line `node/request: context node` in `docs/develop/edges.txt` lists the modules that `request` of the crate `node` may
//! import. It may name only modules whose lines stand above it, so the table cannot allow a cycle.

use std::collections::{BTreeMap, BTreeSet};

use super::{EDGES, Finding};

/// The modules that each top-level module may import, by crate and module.
#[derive(Debug, Default)]
pub(super) struct Layers<'t>(BTreeMap<&'t str, BTreeMap<&'t str, BTreeSet<&'t str>>>);

impl<'t> Layers<'t> {
    /// Reads the lines for modules, and reports those that are out of order.
    pub(super) fn parse(table: &'t str, findings: &mut Vec<Finding>) -> Self {
        let mut layers = Self::default();
        let lines = table.lines().filter(|line| !line.starts_with('#'));
        for (name, allowed) in lines.filter_map(|line| line.split_once(':')) {
            let Some((krate, module)) = name.split_once('/') else {
                continue;
            };
            let mut report = |what| {
                let place = EDGES.to_owned();
                findings.push(Finding { place, what });
            };
            let modules = layers.0.entry(krate).or_default();
            let allowed: BTreeSet<_> = allowed.split_whitespace().collect();
            for later in allowed.iter().filter(|it| !modules.contains_key(*it)) {
                report(format!("{name} names {later}, which has no line above it"));
            }
            if modules.insert(module, allowed).is_some() {
                report(format!("{name} has two lines"));
            }
        }
        layers
    }

    /// Checks the imports of the file `place`, if it belongs to a module of a crate with layers.
    pub(super) fn check(&self, place: &str, text: &str) -> Vec<Finding> {
        let Some((krate, path)) = module_path(place) else {
            return Vec::new();
        };
        let (Some(modules), Some(&module)) = (self.0.get(krate), path.first()) else {
            return Vec::new();
        };
        let finding = |what| Finding {
            place: place.to_owned(),
            what,
        };
        let Some(allowed) = modules.get(module) else {
            return vec![finding(format!("{krate}/{module} has no line in {EDGES}"))];
        };
        let forbidden = |name: &&str| *name != module && !allowed.contains(name);
        let names = root_names(text, path.len()).into_iter().filter(forbidden);
        names
            .map(|name| {
                finding(format!(
                    "{krate}/{module} may not use crate::{name} ({EDGES})"
                ))
            })
            .collect()
    }
}

/// The crate of a source file, and the path of its module. The path of `lib.rs` is empty.
fn module_path(place: &str) -> Option<(&str, Vec<&str>)> {
    let (krate, file) = place.strip_prefix("crates/")?.split_once("/src/")?;
    let mut path: Vec<_> = file.strip_suffix(".rs")?.split('/').collect();
    if path == ["lib"] || path.last() == Some(&"mod") {
        path.pop();
    }
    Some((krate, path))
}

/// The names in the crate root that a file refers to, with `crate::` or with enough `super::`. `depth` is the length
/// of the file's module path.
///
/// Re-exported names such as `crate::Node` are returned too. No line allows them, since they hide the module.
fn root_names(text: &str, depth: usize) -> BTreeSet<&str> {
    // In the tests at the end of a file, `super` is the file itself.
    let (code, tests) = text.split_once("\nmod tests {").unwrap_or((text, ""));
    let mut names = BTreeSet::new();
    for (text, depth) in [(code, depth), (tests, depth + 1)] {
        let mut supers = 0;
        let mut tokens = tokens(text);
        while let Some(token) = tokens.next() {
            supers = if token == "super" { supers + 1 } else { 0 };
            if token == "crate" || supers == depth {
                names.extend(first_segments(&mut tokens));
                supers = 0;
            }
        }
    }
    names
}

/// The words and punctuation of source code, without `::` and line comments.
fn tokens(text: &str) -> impl Iterator<Item = &str> {
    let is_word = |c: char| c.is_alphanumeric() || c == '_';
    let code = text.lines().filter_map(|line| line.split("//").next());
    code.flat_map(move |line| {
        line.split_inclusive(move |c| !is_word(c))
            .flat_map(move |piece| {
                let word = piece.trim_end_matches(|c| !is_word(c));
                match piece.split_at(word.len()) {
                    // These begin no path in `pub(crate)`, or in a string such as "super.users".
                    ("crate" | "super", after) if after != ":" => ["", after],
                    parts => parts.into(),
                }
            })
    })
    .filter(|token| !token.trim().is_empty() && *token != ":")
}

/// Consumes the next segment of a path, or a whole group in braces. Returns the first segment of each path in it.
fn first_segments<'t>(tokens: &mut impl Iterator<Item = &'t str>) -> Vec<&'t str> {
    let mut names = Vec::new();
    let (mut nesting, mut is_first) = (0, true);
    for token in tokens {
        match token {
            "{" => nesting += 1,
            "}" => nesting -= 1,
            "," => is_first = nesting == 1,
            name if is_first => {
                names.push(name);
                is_first = false;
            }
            _ => {}
        }
        if nesting == 0 {
            break;
        }
    }
    names
}

#[cfg(test)]
mod tests {
    use super::*;

    const TABLE: &str =
        "# a/b: c\nnode: types\nnode/low:\nnode/middle: low\nnode/high: low middle\n";

    fn check(file: &str, text: &str) -> Vec<String> {
        let mut findings = Vec::new();
        let layers = Layers::parse(TABLE, &mut findings);
        findings.extend(layers.check(&format!("crates/{file}"), text));
        findings.into_iter().map(|finding| finding.what).collect()
    }

    #[test]
    fn an_import_of_a_higher_module_is_found_in_every_form() {
        for (file, text) in [
            ("middle.rs", "use crate::high::Thing;"),
            (
                "middle.rs",
                "use crate::{\n    low::{A, b::{C, D}},\n    high::{self, E},\n};",
            ),
            ("middle.rs", "fn f() { crate::high::g(1, 2) }"),
            ("middle.rs", "use super::high;"),
            ("middle/mod.rs", "use super::{high, low};"),
            ("middle/inner.rs", "use super::super::high::Thing;"),
            (
                "middle.rs",
                "#[cfg(test)]\nmod tests {\n    use super::super::high;\n}",
            ),
        ] {
            assert_eq!(
                check(&format!("node/src/{file}"), text),
                ["node/middle may not use crate::high (docs/develop/edges.txt)"],
                "{file}: {text}"
            );
        }
    }

    #[test]
    fn allowed_imports_comments_and_other_files_pass() {
        for (file, text) in [
            (
                "node/src/middle.rs",
                "use crate::{low::{high, A}, middle::B};",
            ),
            (
                "node/src/middle.rs",
                "/// See [`crate::high`].\npub(crate) fn high() {}",
            ),
            (
                "node/src/middle.rs",
                "pub(super) fn f() {}\n#[cfg(test)]\nmod tests {\n    use super::*;\n}",
            ),
            ("node/src/middle/inner.rs", "use super::high;"),
            (
                "node/src/middle.rs",
                "warn!(\"super.users lists the super users\");",
            ),
            ("node/src/lib.rs", "pub use crate::high::Thing;"),
            ("node/tests/low.rs", "use crate::high;"),
            ("wire/src/low.rs", "use crate::high;"),
        ] {
            assert_eq!(check(file, text), [""; 0], "{file}: {text}");
        }
    }

    #[test]
    fn a_reexport_and_a_module_without_a_line_are_found() {
        assert_eq!(
            check("node/src/high.rs", "use crate::Node;"),
            ["node/high may not use crate::Node (docs/develop/edges.txt)"]
        );
        assert_eq!(
            check("node/src/other/file.rs", ""),
            ["node/other has no line in docs/develop/edges.txt"]
        );
    }

    #[test]
    fn the_table_cannot_allow_a_cycle() {
        for (table, expected) in [
            (
                "node/a: b\nnode/b: a\n",
                "node/a names b, which has no line above it",
            ),
            ("node/a:\nnode/b: a\nnode/a: b\n", "node/a has two lines"),
        ] {
            let mut findings = Vec::new();
            Layers::parse(table, &mut findings);
            let texts: Vec<_> = findings.iter().map(|finding| &finding.what).collect();
            assert_eq!(texts, [expected]);
        }
    }
}

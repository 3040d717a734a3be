//! Checks that the top-level modules of a crate import each other in one direction only.
//!
//! A line `node/request: context node` in `docs/develop/edges.txt` lists the modules that `request` of the crate `node` may
//! import. It may name only modules whose lines stand above it, so the table cannot allow a cycle.
//! Every module of a crate needs a line once one has it.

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
        let (code, tests) = text.split_once("\nmod tests {").unwrap_or((text, ""));
        let mut names = root_names(code, path.len());
        // A re-exported name such as `crate::Node` hides its module, so only tests may use it, as any user of the crate.
        let is_module = |name: &&str| modules.contains_key(name);
        if path.contains(&"tests") {
            names.retain(is_module);
        }
        // In the tests at the end of a file, `super` is the file itself.
        names.extend(
            root_names(tests, path.len() + 1)
                .into_iter()
                .filter(is_module),
        );
        names
            .into_iter()
            .filter(|name| *name != module && !allowed.contains(name))
            .map(|name| {
                finding(format!(
                    "{krate}/{module} may not use crate::{name} ({EDGES})"
                ))
            })
            .collect()
    }
}

/// The crate of a source file, and the path of its module. The path of the crate root is empty.
fn module_path(place: &str) -> Option<(&str, Vec<&str>)> {
    let package = super::crates::within_group(place).or_else(|| place.strip_prefix("bins/"))?;
    let (krate, file) = package.split_once("/src/")?;
    let mut path: Vec<_> = file.strip_suffix(".rs")?.split('/').collect();
    if path == ["lib"] || path == ["main"] || path.last() == Some(&"mod") {
        path.pop();
    }
    Some((krate, path))
}

/// The names in the crate root that code refers to, with `crate::` or with enough `super::`. `depth` is the length
/// of its module path.
fn root_names(code: &str, depth: usize) -> BTreeSet<&str> {
    let mut names = BTreeSet::new();
    let mut supers = 0;
    let mut tokens = tokens(code);
    while let Some(token) = tokens.next() {
        supers = if token == "super" { supers + 1 } else { 0 };
        if token == "crate" || supers == depth {
            names.extend(first_segments(&mut tokens));
            supers = 0;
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
            ("middle/tests.rs", "use crate::high::Thing;"),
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
            ("node/src/low/tests.rs", "use crate::Node;"),
            (
                "node/src/low.rs",
                "#[cfg(test)]\nmod tests {\n    use crate::Node;\n}",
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
    fn the_table_of_the_repository_forbids_upward_imports() {
        let root = std::path::Path::new(env!("CARGO_MANIFEST_DIR")).join("../..");
        let table = std::fs::read_to_string(root.join(EDGES)).unwrap();
        let mut findings = Vec::new();
        let layers = Layers::parse(&table, &mut findings);
        assert_eq!(findings, []);
        for (krate, low, high) in [
            ("node", "partitions", "api"),
            ("broker", "metrics", "threads"),
            ("broker", "network", "threads"),
            ("storage", "fs", "log"),
            ("storage", "log", "journal"),
            ("config", "schema", "node"),
            ("config", "node", "dynamic"),
        ] {
            let check = |from, to| {
                let place = format!("crates/{krate}/src/{from}/file.rs");
                let found = layers.check(&place, &format!("use crate::{to}::Thing;"));
                found.into_iter().map(|it| it.what).collect::<Vec<_>>()
            };
            let expected = format!("{krate}/{low} may not use crate::{high} ({EDGES})");
            assert_eq!(check(low, high), [expected]);
            assert_eq!(check(high, low), [""; 0]);
        }
    }

    #[test]
    fn a_binary_can_have_layers() {
        let layers = Layers::parse("ottla/log:\nottla/server: log\n", &mut Vec::new());
        let check = |file| layers.check(&format!("bins/ottla/src/{file}"), "use crate::server;");
        assert_eq!(check("log.rs").len(), 1);
        assert_eq!(check("main.rs"), []);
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

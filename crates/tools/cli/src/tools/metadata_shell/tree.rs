//! A tree of directories and files, and paths with wildcards in it.

use std::{collections::BTreeMap, rc::Rc};

use regex::Regex;

/// A file or a directory. Clones of a directory share its entries.
#[derive(Clone, Debug)]
pub(super) enum Node {
    File(String),
    Directory(Rc<BTreeMap<String, Self>>),
}

/// A node, and the names that lead to it from the root.
pub(super) type Found<'a> = (Vec<&'a str>, &'a Node);

impl Node {
    pub(super) fn file(content: impl ToString) -> Self {
        Self::File(content.to_string())
    }

    pub(super) fn directory(entries: impl IntoIterator<Item = (impl ToString, Self)>) -> Self {
        // `collect` would compile a sort for each caller.
        let mut directory = BTreeMap::new();
        for (name, node) in entries {
            directory.insert(name.to_string(), node);
        }
        Self::Directory(Rc::new(directory))
    }

    pub(super) const fn is_directory(&self) -> bool {
        matches!(self, Self::Directory(_))
    }

    /// The entries of a directory, ordered by name. A file has none.
    pub(super) fn entries(&self) -> impl Iterator<Item = (&str, &Self)> {
        let entries = self.map().into_iter().flatten();
        entries.map(|(name, node)| (name.as_str(), node))
    }

    fn map(&self) -> Option<&BTreeMap<String, Self>> {
        match self {
            Self::File(_) => None,
            Self::Directory(entries) => Some(entries),
        }
    }

    /// The nodes below this root that `path` matches. A relative path begins at `working_directory`.
    pub(super) fn resolve(&self, working_directory: &[String], path: &str) -> Vec<Found<'_>> {
        let mut steps: Vec<(&str, Option<Regex>)> = Vec::new();
        if !path.starts_with('/') {
            steps.extend(working_directory.iter().map(|name| (name.as_str(), None)));
        }
        for name in path.split('/') {
            match name {
                "" | "." => {}
                ".." => steps.truncate(steps.len().saturating_sub(1)),
                _ => steps.push((name, pattern(name))),
            }
        }
        let mut found: Vec<Found<'_>> = vec![(Vec::new(), self)];
        for (name, pattern) in steps {
            let mut next = Vec::new();
            for (path, node) in found {
                let matched: Vec<_> = match &pattern {
                    Some(pattern) => node.entries().filter(|it| pattern.is_match(it.0)).collect(),
                    None => {
                        let entry = node.map().and_then(|map| map.get_key_value(name));
                        Vec::from_iter(entry.map(|(name, node)| (name.as_str(), node)))
                    }
                };
                for (name, child) in matched {
                    next.push(([path.as_slice(), &[name]].concat(), child));
                }
            }
            found = next;
        }
        found
    }
}

/// The expression for a name with `*`, `?` or `{a,b}`. A name without them, or with unbalanced or nested
/// braces, has none and stands for itself.
fn pattern(name: &str) -> Option<Regex> {
    let mut expression = String::new();
    let (mut has_wildcard, mut is_in_braces) = (false, false);
    let mut chars = name.chars();
    while let Some(c) = chars.next() {
        let wildcard = match (c, is_in_braces) {
            ('*', _) => ".*",
            ('?', _) => ".",
            ('{', false) => "(?:",
            ('{', true) => return None,
            (',', true) => "|",
            ('}', true) => ")",
            _ => {
                let literal = if c == '\\' {
                    chars.next().unwrap_or(c)
                } else {
                    c
                };
                expression.push_str(&regex::escape(literal.encode_utf8(&mut [0; 4])));
                continue;
            }
        };
        expression.push_str(wildcard);
        has_wildcard = true;
        is_in_braces ^= matches!(c, '{' | '}');
    }
    has_wildcard.then(|| Regex::new(&format!("^{expression}$")).ok())?
}

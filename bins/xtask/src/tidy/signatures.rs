//! Checks that no new function has a tuple of parameters, and that none fails with a bare `String` outside the folders in [`UNTYPED`].
//!
//! [`OLDER`] lists the functions that are older than these rules. A line has the crate, the type or trait, the function's name and the
//! names of its parameters, but no file. Each line excuses one function, and a line that excuses none is a finding.

use std::path::{Path, PathBuf};

use super::{
    Finding, TidyError, crates, entries,
    functions::{self, Function},
    read,
    tokens::{self, Token, split_list},
};

#[cfg(test)]
mod tests;

const OLDER: &str = "bins/xtask/older-signatures.txt";

/// The folders in which functions may fail with a `String`.
const UNTYPED: [&str; 4] = ["bins", "crates/client", "crates/services", "crates/tools"];

struct Rule {
    /// The first word of the rule's lines in [`OLDER`].
    tag: &'static str,
    message: &'static str,
}

const TUPLE: Rule = Rule {
    tag: "tuple",
    message: "has a tuple of parameters; pass the values separately, or in a struct with named fields",
};

const STRING: Rule = Rule {
    tag: "string",
    message: "fails with a bare `String`; return an error type, such as an enum with a variant for each cause",
};

/// A function that breaks a rule, and the line of [`OLDER`] that would excuse it.
struct Violation {
    line: String,
    finding: Finding,
}

/// Checks the sources of the crates and programs below `root`.
pub(super) fn check(root: &Path) -> Result<Vec<Finding>, TidyError> {
    let (mut violations, mut findings) = (Vec::new(), Vec::new());
    for folder in [crates::folders(root)?, entries(&root.join("bins"))?].concat() {
        let name = folder.file_name().unwrap_or_default().to_string_lossy();
        let mut checker = Checker {
            root,
            name: &name,
            needs_typed_errors: !UNTYPED.iter().any(|it| folder.starts_with(root.join(it))),
            violations: Vec::new(),
            test_modules: Vec::new(),
            findings: &mut findings,
        };
        checker.visit(&folder.join("src"))?;
        violations.extend(checker.outside_tests());
    }
    findings.extend(compare(violations, &read(&root.join(OLDER))?));
    Ok(findings)
}

/// The violations that `older` does not excuse, and its lines that are left over.
fn compare(violations: Vec<Violation>, older: &str) -> Vec<Finding> {
    let lines = older.lines();
    let mut unused = Vec::from_iter(lines.filter(|it| !it.is_empty() && !it.starts_with('#')));
    let mut findings = Vec::new();
    for Violation { line, finding } in violations {
        if let Some(at) = unused.iter().position(|it| *it == line) {
            unused.remove(at);
        } else {
            findings.push(finding);
        }
    }
    findings.extend(unused.into_iter().map(|line| Finding {
        place: OLDER.to_owned(),
        what: format!("no function needs the line `{line}`; remove it"),
    }));
    findings
}

/// Reads the source files of one crate.
struct Checker<'a> {
    root: &'a Path,
    name: &'a str,
    needs_typed_errors: bool,
    /// Each violation comes with the path of its module, which is that of its file without `.rs`.
    violations: Vec<(PathBuf, Violation)>,
    test_modules: Vec<PathBuf>,
    findings: &'a mut Vec<Finding>,
}

impl Checker<'_> {
    fn visit(&mut self, path: &Path) -> Result<(), TidyError> {
        if path.is_dir() && !path.ends_with("generated") {
            entries(path)?.iter().try_for_each(|it| self.visit(it))?;
        } else if path.extension().is_some_and(|it| it == "rs") {
            self.add_file(path.strip_prefix(self.root).unwrap_or(path), &read(path)?);
        }
        Ok(())
    }

    fn add_file(&mut self, path: &Path, text: &str) {
        let Some(file) = tokens::parse(text) else {
            return self.findings.push(Finding {
                place: path.display().to_string(),
                what: "has an unclosed bracket, comment or literal".to_owned(),
            });
        };
        let mut module = path.with_extension("");
        if ["lib", "main", "mod"].iter().any(|it| module.ends_with(it)) {
            module.pop();
        }
        let declared = functions::test_modules(&file);
        self.test_modules.extend(declared.map(|it| module.join(it)));
        let aliases = Vec::from_iter(functions::aliases(&file));
        for function in functions::find(&file) {
            let has_tuple = function.patterns.iter().any(|it| is_tuple(it));
            let has_string = self.needs_typed_errors && fails_with_string(&function, &aliases);
            let rules = [has_tuple.then_some(TUPLE), has_string.then_some(STRING)];
            for rule in rules.into_iter().flatten() {
                let number = text[..function.position].matches('\n').count() + 1;
                let finding = Finding {
                    place: format!("{}:{number}", path.display()),
                    what: format!("`{}` {}", function.name, rule.message),
                };
                let line = format!("{} {} {}", rule.tag, self.name, identity(&function));
                let violation = Violation { line, finding };
                self.violations.push((module.clone(), violation));
            }
        }
    }

    fn outside_tests(self) -> impl Iterator<Item = Violation> + use<> {
        let tests = self.test_modules;
        let all = self.violations.into_iter();
        all.filter(move |(module, _)| !tests.iter().any(|it| module.starts_with(it)))
            .map(|(_, violation)| violation)
    }
}

/// Describes a function without anything that a move changes, as in `Log::read(self, (start, end))`.
fn identity(function: &Function<'_>) -> String {
    let owner = function.owner.map(|it| format!("{}::", it.name));
    let parameters = names(&function.patterns);
    format!(
        "{}{}({parameters})",
        owner.unwrap_or_default(),
        function.name
    )
}

/// The names in a list of patterns, without `&`, `mut`, lifetimes and attributes.
fn names(patterns: &[&[Token<'_>]]) -> String {
    let name = |pattern: &&[Token<'_>]| match pattern.last() {
        Some(Token::Group(_, parts)) => format!("({})", names(&split_list(parts))),
        last => last.and_then(Token::word).unwrap_or("..").to_owned(),
    };
    Vec::from_iter(patterns.iter().map(name)).join(", ")
}

fn is_tuple(pattern: &[Token<'_>]) -> bool {
    let [prefix @ .., Token::Group('(', parts)] = pattern else {
        return false;
    };
    // A name before the parentheses is that of a tuple struct.
    let name = prefix.last().and_then(Token::word);
    name.is_none_or(|it| it == "mut") && parts.iter().any(|it| it.is(","))
}

/// The name and the type of a `type` item.
type Alias<'a> = (&'a str, &'a [Token<'a>]);

/// Whether the return type contains `Result<_, String>`. `of_file` has the aliases that the function's file declares.
fn fails_with_string<'a>(function: &Function<'a>, of_file: &[Alias<'a>]) -> bool {
    let body = function.owner.map(|it| it.body).unwrap_or_default();
    let associated = Vec::from_iter(functions::aliases(body));
    // The trait dictates this signature, unless the implementation chooses the error, as with `type Err = String`.
    let is_dictated = function.owner.is_some_and(|it| it.implements_trait)
        && !associated.iter().any(|(_, it)| is_string(it, &[]));
    !is_dictated && has_string_error(function.output, &[&associated, of_file].concat())
}

fn has_string_error(tokens: &[Token<'_>], aliases: &[Alias<'_>]) -> bool {
    tokens.iter().enumerate().any(|(at, token)| {
        if let Token::Group(_, content) = token {
            return has_string_error(content, aliases);
        }
        if let [name, open, rest @ ..] = &tokens[at..]
            && name.is("Result")
            && open.is("<")
            && let [_, error] = split_list(rest)[..]
        {
            return is_string(error, aliases);
        }
        let mut named = aliases.iter().filter(|(name, _)| token.is(name));
        named.any(|(_, it)| has_string_error(it, &[]))
    })
}

/// Whether a type is `String`, with any path before it, or one of the `aliases` that stands for it.
fn is_string(tokens: &[Token<'_>], aliases: &[Alias<'_>]) -> bool {
    let Some(last) = tokens.last() else {
        return false;
    };
    let mut named = aliases.iter().filter(|(name, _)| last.is(name));
    last.is("String") || named.any(|(_, it)| is_string(it, &[]))
}

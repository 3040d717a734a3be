//! Conditions on a JSON value, such as `customer.id=42 and total>499`.
//!
//! A query compares paths with values. A path is either a list of names, which looks into arrays by
//! itself, or JSONPath (RFC 9535), which `serde_json_path` evaluates.

mod document;
mod jsonpath;
mod literal;
mod moment;
mod nodes;
mod numbers;
mod parse;
mod path;
mod patterns;
#[cfg(test)]
mod tests;
mod typed;

use std::{fmt, ops::Range};

use self::{
    document::{Document, Selected},
    literal::Test,
    path::Path,
};
use super::{filter::MAX_MARKS, unexamined::Reason};

/// A path, and the test that one of its values must pass.
#[derive(Clone, Debug)]
struct Comparison {
    /// The path as it was typed.
    name: String,
    path: Path,
    /// `None` if the path only has to select something.
    test: Option<Test>,
}

impl Comparison {
    /// The result, or `None` if the path selects nothing. `passed` gets each value that passes.
    fn evaluate(
        &self,
        document: &Document<'_>,
        passed: &mut dyn FnMut(Selected<'_>),
    ) -> Result<Option<bool>, Reason> {
        let mut result = None;
        let mut failure = None;
        self.path.select(document, &mut |selected| {
            let passes = match &self.test {
                Some(test) => test.apply(selected.value, document.has_times, &mut |value| {
                    passed(Selected { value, ..selected });
                }),
                None => {
                    passed(selected);
                    Ok(true)
                }
            };
            failure = failure.or_else(|| passes.err());
            result = result.max(Some(passes == Ok(true)));
        })?;
        match failure {
            Some(reason) if result != Some(true) => Err(reason),
            _ => Ok(result),
        }
    }
}

#[derive(Clone, Debug)]
enum Expression {
    /// An index into [`Query::comparisons`].
    Comparison(usize),
    Not(Box<Self>),
    All(Vec<Self>),
    Any(Vec<Self>),
}

impl Expression {
    /// `results` has a bit for each comparison.
    fn holds(&self, results: u64) -> bool {
        match self {
            Self::Comparison(index) => results & (1 << index) != 0,
            Self::Not(inner) => !inner.holds(results),
            Self::All(parts) => parts.iter().all(|it| it.holds(results)),
            Self::Any(parts) => parts.iter().any(|it| it.holds(results)),
        }
    }
}

/// The paths of a query that have selected a value in some record.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct Seen {
    has_document: bool,
    paths: u64,
}

impl Seen {
    pub(super) const fn add(&mut self, other: Self) {
        self.has_document |= other.has_document;
        self.paths |= other.paths;
    }
}

#[derive(Clone, Debug)]
pub(super) struct Query {
    expression: Expression,
    comparisons: Vec<Comparison>,
    /// The whole text as one `field=value`. A value such as `a=1&b=2` also reads as two conditions,
    /// and a record matches if it meets either reading.
    verbatim: Option<Comparison>,
}

impl Query {
    /// The error is a sentence that says what to write instead.
    pub(super) fn parse(text: &str) -> Result<Self, String> {
        parse::query(text)
    }

    pub(super) fn matches(&self, bytes: &[u8], seen: &mut Seen) -> Result<bool, Reason> {
        let document = Document::parse(bytes)?;
        match self.holds(seen, &mut |it| it.evaluate(&document, &mut |_| {}))? {
            false if document.has_repeated_name => Err(Reason::RepeatedName),
            holds => Ok(holds),
        }
    }

    fn holds(
        &self,
        seen: &mut Seen,
        evaluate: &mut impl FnMut(&Comparison) -> Result<Option<bool>, Reason>,
    ) -> Result<bool, Reason> {
        let mut results = 0;
        for (index, comparison) in self.comparisons.iter().enumerate() {
            if let Some(result) = evaluate(comparison)? {
                seen.paths |= 1 << index;
                results |= u64::from(result) << index;
            }
        }
        seen.has_document = true;
        if self.expression.holds(results) {
            return Ok(true);
        }
        if let Some(verbatim) = &self.verbatim
            && evaluate(verbatim)? == Some(true)
        {
            seen.paths = u64::MAX;
            return Ok(true);
        }
        Ok(false)
    }

    /// The places in `bytes` of the values that pass a comparison.
    pub(super) fn marks(&self, bytes: &[u8]) -> Vec<Range<usize>> {
        let Ok(document) = Document::parse(bytes) else {
            return Vec::new();
        };
        let mut passed = Vec::new();
        let mut note = |selected: Selected<'_>| {
            passed.extend((passed.len() < MAX_MARKS).then(|| selected.index()));
        };
        let mut comparisons = self.comparisons.iter();
        match comparisons.try_for_each(|it| it.evaluate(&document, &mut note).map(drop)) {
            Ok(()) => document.places(bytes, &Vec::from_iter(passed.into_iter().flatten())),
            Err(_) => Vec::new(),
        }
    }

    /// The paths that no examined record has. A filter that selects nothing is not among them.
    pub(super) fn missing(&self, seen: Seen) -> Vec<&str> {
        let mut names = Vec::new();
        for (index, comparison) in self.comparisons.iter().enumerate() {
            let is_missing = seen.has_document && seen.paths & (1 << index) == 0;
            if is_missing && !comparison.path.has_filter() && !names.contains(&&*comparison.name) {
                names.push(&*comparison.name);
            }
        }
        names
    }

    pub(super) fn has_filter(&self) -> bool {
        self.comparisons.iter().any(|it| it.path.has_filter())
    }

    fn write(&self, f: &mut fmt::Formatter<'_>, part: &Expression, is_top: bool) -> fmt::Result {
        let (parts, word) = match part {
            Expression::Comparison(index) => {
                let Comparison { name, test, .. } = &self.comparisons[*index];
                return match test {
                    Some(test) => write!(f, "{name} {test}"),
                    None => f.write_str(name),
                };
            }
            Expression::Not(inner) => {
                f.write_str("not (")?;
                self.write(f, inner, true)?;
                return f.write_str(")");
            }
            Expression::All(parts) => (parts, " and "),
            Expression::Any(parts) => (parts, " or "),
        };
        f.write_str(if is_top { "" } else { "(" })?;
        for (index, part) in parts.iter().enumerate() {
            f.write_str(if index > 0 { word } else { "" })?;
            self.write(f, part, false)?;
        }
        f.write_str(if is_top { "" } else { ")" })
    }
}

/// The query as it was understood, with text in quotes and each operator spelled out.
impl fmt::Display for Query {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.write(f, &self.expression, true)
    }
}

//! A JSONPath query (RFC 9535), with a bound on its work and with exact numbers.
//!
//! `serde_json_path` parses and evaluates the query, but does not show its syntax tree. So
//! [`Outline`] reads from the text what the limits and [`Ranks`] need.

use std::ops::Range;

use ottla_types::text::Quoted;
use serde_json::{Number, Value};

use super::{
    Reason,
    document::{Document, Selected},
    literal::{BAD_STRING, unquote},
    numbers::{self, Ranks},
    patterns,
};

/// The deepest nesting of brackets and parentheses. The parser's time is exponential in it.
const MAX_NESTING: usize = 8;
/// The most values that the evaluation of one document may visit, by a worst-case estimate.
const MAX_COST: u64 = 16_000_000;

#[derive(Clone, Debug)]
pub(super) struct JsonPath {
    /// The query, for [`Document::wrapped`].
    query: serde_json_path::JsonPath,
    /// A query that begins with a filter, applied to the value itself instead of its members. Jayway's
    /// dialect reads `$[?(@.id==1)]` that way.
    on_itself: Option<serde_json_path::JsonPath>,
    /// The large numbers in the filters, in ascending order.
    literals: Vec<Number>,
    growth: Growth,
    has_negation: bool,
}

/// The parts of a query that make it visit a value more than once.
#[derive(Clone, Copy, Debug, Default)]
struct Growth {
    has_filter: bool,
    /// The number of `..`, each of which visits a value once for each of its ancestors.
    descents: u32,
    /// The product of the numbers of selectors in each pair of brackets.
    fan_out: u64,
    /// The most filters around a `$`. Each runs it again for every candidate.
    roots: u32,
}

impl JsonPath {
    pub(super) fn parse(text: &str) -> Result<Self, String> {
        let outline = Outline::read(text)?;
        serde_json_path::JsonPath::parse(text).map_err(|error| explain(text, &error))?;
        let mut literals = Vec::from_iter(outline.edits.iter().filter_map(|it| it.1.clone()));
        numbers::sort(&mut literals);
        let ranks = Ranks::new(&literals, &Value::Null);
        let mut edited = text.to_owned();
        for (place, number) in outline.edits.into_iter().rev() {
            let replacement = number.map(|it| ranks.replacement(&it).to_string());
            edited.replace_range(place, replacement.as_deref().unwrap_or("$[0]"));
        }
        let parse =
            |text: &str| serde_json_path::JsonPath::parse(text).map_err(|it| explain(text, &it));
        let segments = edited.strip_prefix("$[0]").unwrap_or_default();
        let selectors = segments.trim_start_matches('.').strip_prefix('[');
        let begins_with_filter = selectors.is_some_and(|it| it.trim_start().starts_with('?'));
        let on_itself = begins_with_filter.then(|| parse(&format!("${segments}")));
        Ok(Self {
            query: parse(&edited)?,
            on_itself: on_itself.transpose()?,
            growth: outline.growth,
            has_negation: outline.has_negation,
            literals,
        })
    }

    pub(super) const fn has_filter(&self) -> bool {
        self.growth.has_filter
    }

    /// Calls `each` for the selected values.
    pub(super) fn select(
        &self,
        document: &Document<'_>,
        each: &mut dyn FnMut(Selected<'_>),
    ) -> Result<(), Reason> {
        let growth = self.growth;
        let cost = (document.weight().saturating_pow(1 + growth.roots))
            .saturating_mul(document.depth().saturating_pow(growth.descents))
            .saturating_mul(growth.fan_out);
        if cost > MAX_COST {
            return Err(Reason::TooCostly);
        }
        let ranks = (growth.has_filter).then(|| Ranks::new(&self.literals, document.value()));
        let ranks = ranks.filter(|it| !it.is_empty());
        let replaced = ranks.as_ref().map(|it| it.replace(document.wrapped()));
        let wrapped = replaced.as_ref().unwrap_or_else(|| document.wrapped());
        let on_itself = self
            .on_itself
            .as_ref()
            .filter(|_| !document.value().is_array());
        let selected = on_itself.unwrap_or(&self.query).query(wrapped);
        // The RFC's reading would match. A negation holds for almost any member, so nobody means it that way.
        if on_itself.is_some()
            && selected.is_empty()
            && !self.has_negation
            && !self.query.query(wrapped).is_empty()
        {
            return Err(Reason::OnlyMember);
        }
        for value in selected {
            let restored = ranks.as_ref().map(|it| it.restore(value));
            each(Selected {
                value: restored.as_ref().unwrap_or(value),
                tree: document.value(),
                tree_index: 0,
            });
        }
        Ok(())
    }
}

fn explain(text: &str, error: &serde_json_path::ParseError) -> String {
    let place = match text.get(error.position()..) {
        Some("") | None => "its end".to_owned(),
        Some(rest) => Quoted(rest).to_string(),
    };
    let reason = match error.message() {
        "parser error" => String::new(),
        message => format!(" ({message})"),
    };
    format!(
        "The JSONPath is invalid at {place}{reason}. A filter is written as $.items[?@.sku=='A'], \
         and a name with other characters than letters, digits and _ as $['content-type']."
    )
}

/// An open bracket or parenthesis.
struct Open<'a> {
    /// The name before a parenthesis, which may be empty. `None` for a bracket.
    function: Option<&'a str>,
    commas: u64,
    has_filter: bool,
}

struct Outline {
    has_negation: bool,
    growth: Growth,
    /// The places of the large numbers, and those of `$` with `None`.
    edits: Vec<(Range<usize>, Option<Number>)>,
}

impl Outline {
    fn read(text: &str) -> Result<Self, String> {
        let (mut growth, mut edits) = (Growth::default(), Vec::new());
        growth.fan_out = 1;
        let mut open: Vec<Open<'_>> = Vec::new();
        let (mut rest, mut previous, mut has_negation) = (text, "", false);
        while !rest.is_empty() {
            let token = next_token(rest)?;
            let place = text.len() - rest.len()..text.len() - rest.len() + token.len();
            if open.iter().any(|it| it.has_filter) {
                check_supported(&text[..place.start], token, &text[place.end..])?;
            }
            match (token, open.last_mut()) {
                ("!", _) => has_negation = true,
                ("..", _) => growth.descents += 1,
                ("?", Some(last)) => (last.has_filter, growth.has_filter) = (true, true),
                (",", Some(last)) => last.commas += 1,
                ("[" | "(", _) => open.push(Open {
                    function: (token == "(").then_some(previous),
                    commas: 0,
                    has_filter: false,
                }),
                ("]" | ")", Some(last)) => {
                    match last.function {
                        None => growth.fan_out = growth.fan_out.saturating_mul(last.commas + 1),
                        Some(name @ ("match" | "search")) => check_pattern(name, previous)?,
                        Some(_) => {}
                    }
                    open.pop();
                }
                ("$", _) => {
                    let filters = open.iter().map(|it| u32::from(it.has_filter));
                    growth.roots = growth.roots.max(filters.sum());
                    edits.push((place, None));
                }
                _ => edits.extend(large_number(token)?.map(|it| (place, Some(it)))),
            }
            if open.len() > MAX_NESTING {
                return Err(format!(
                    "A JSONPath has at most {MAX_NESTING} levels of brackets and parentheses."
                ));
            }
            (rest, previous) = (
                rest[token.len()..].trim_start_matches([' ', '\t', '\n', '\r']),
                token,
            );
        }
        Ok(Self {
            has_negation,
            growth,
            edits,
        })
    }
}

/// The string, number, name or sign at the start of `text`, which is not empty.
fn next_token(text: &str) -> Result<&str, String> {
    let is_name = |c: char| c.is_ascii_alphanumeric() || c == '_' || !c.is_ascii();
    let is_number = |c: char| c.is_ascii_digit() || "+-.eE".contains(c);
    let rest = match text.chars().next() {
        Some('"' | '\'') => unquote(text).ok_or(BAD_STRING)?.1,
        Some('-' | '0'..='9') => text.trim_start_matches(is_number),
        Some(c) if is_name(c) => text.trim_start_matches(is_name),
        _ => text.strip_prefix("..").unwrap_or_else(|| &text[1..]),
    };
    Ok(&text[..text.len() - rest.len()])
}

/// Refuses a token in a filter that `serde_json_path` would evaluate differently from the RFC.
fn check_supported(before: &str, token: &str, after: &str) -> Result<(), String> {
    let (before, after) = (before.trim_end(), after.trim_start());
    if token.starts_with('-') && before.ends_with('[') && after.starts_with(']') {
        return Err("A filter cannot have a negative index. Use a slice, as in value(@.items[-1:]) for the last element.".to_owned());
    }
    let is_ordered =
        before.trim_end_matches('=').ends_with(['<', '>']) || after.starts_with(['<', '>']);
    if matches!(token, "true" | "false") && !before.ends_with('.') && is_ordered {
        return Err(format!("{token} has no order. Compare it with == or !=."));
    }
    Ok(())
}

fn large_number(token: &str) -> Result<Option<Number>, String> {
    match numbers::parse(token) {
        Some((_, true)) => Err(format!(
            "A filter cannot compare {token} exactly, since it has more than 64 bits."
        )),
        number => Ok(number.map(|it| it.0).filter(numbers::is_large)),
    }
}

/// Checks the last argument of `match` or `search`.
fn check_pattern(function: &str, argument: &str) -> Result<(), String> {
    let (pattern, _) = unquote(argument).ok_or_else(|| {
        format!(
            "The second argument of {function} must be a string, as in {function}(@.sku, 'A.*')."
        )
    })?;
    patterns::compile(&pattern, function == "match").map(drop)
}

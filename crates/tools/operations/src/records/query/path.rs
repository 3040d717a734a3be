//! The left side of a comparison: the part of a document that it looks at.

use ottla_types::{Saturate, text::Quoted};

use super::{
    Reason,
    document::{Document, Selected},
    jsonpath::JsonPath,
    literal::unquote,
    nodes::Place,
};

const MAX_STEPS: usize = 32;

#[derive(Clone, Debug)]
pub(super) enum Path {
    Steps(Vec<Step>),
    Json(Box<JsonPath>),
}

#[derive(Clone, Debug)]
pub(super) enum Step {
    /// A member of an object, or of each object in an array.
    Name(String),
    /// An element of an array. A negative index counts from the end.
    Index(i64),
    /// All members or elements.
    Each,
}

/// Whether `text` begins with the root of JSONPath, unlike a name such as `$id` or `@timestamp`.
pub(super) fn has_root(text: &str) -> bool {
    let ends_root = |c: char| ".[=!<>".contains(c) || c.is_whitespace();
    let rest = text.strip_prefix(['$', '@']);
    rest.is_some_and(|rest| rest.chars().next().is_none_or(ends_root))
}

impl Path {
    pub(super) fn parse(text: &str) -> Result<Self, String> {
        let json = if has_root(text) {
            format!("${}", &text[1..])
        } else if let Some(steps) = steps(text)? {
            return Ok(Self::Steps(steps));
        } else if text.starts_with(['.', '[']) {
            format!("${text}")
        } else {
            format!("$.{text}")
        };
        Ok(Self::Json(Box::new(JsonPath::parse(&json)?)))
    }

    /// The path in which every character but the period belongs to a name.
    pub(super) fn verbatim(text: &str) -> Option<Self> {
        let steps = Vec::from_iter(text.split('.').map(|it| Step::Name(it.to_owned())));
        (steps.len() <= MAX_STEPS).then_some(Self::Steps(steps))
    }

    pub(super) fn has_filter(&self) -> bool {
        matches!(self, Self::Json(path) if path.has_filter())
    }

    /// Calls `each` for the selected values.
    pub(super) fn select(
        &self,
        document: &Document<'_>,
        each: &mut dyn FnMut(Selected<'_>),
    ) -> Result<(), Reason> {
        match self {
            Self::Steps(steps) => follow(document.root(), steps, each),
            Self::Json(path) => path.select(document, each)?,
        }
        Ok(())
    }
}

/// The steps of a path without a root; `None` if it needs more of JSONPath than they offer.
fn steps(text: &str) -> Result<Option<Vec<Step>>, String> {
    let (mut steps, mut rest) = (Vec::new(), text);
    while !rest.is_empty() {
        if rest.starts_with("..") {
            return Ok(None);
        }
        let dotless = rest.strip_prefix('.');
        let text = dotless.unwrap_or(rest);
        let step;
        (step, rest) = if let Some(inner) = text.strip_prefix('[') {
            let Some(found) = bracket(inner) else {
                return Ok(None);
            };
            found
        } else if dotless.is_some() || steps.is_empty() {
            let (name, rest) = text.split_at(text.find(['.', '[']).unwrap_or(text.len()));
            (name_step(name)?, rest)
        } else {
            return Err(format!("A period is missing before {}.", Quoted(text)));
        };
        steps.push(step);
    }
    if steps.len() > MAX_STEPS {
        return Err(format!("A path has at most {MAX_STEPS} names and indexes."));
    }
    Ok(Some(steps))
}

/// The step in `0]`, `*]`, `]` or `'name']`, and the text after it.
fn bracket(text: &str) -> Option<(Step, &str)> {
    if let Some((name, rest)) = unquote(text) {
        return Some((Step::Name(name), rest.strip_prefix(']')?));
    }
    match text.split_once(']')? {
        ("" | "*", rest) => Some((Step::Each, rest)),
        (index, rest) => Some((Step::Index(index.parse().ok()?), rest)),
    }
}

/// Refuses a name that is more likely a part of another query language.
fn name_step(name: &str) -> Result<Step, String> {
    const WORDS: [&str; 7] = ["and", "or", "not", "in", "like", "contains", "where"];
    let is_keyword = |word: &str| WORDS.iter().any(|it| it.eq_ignore_ascii_case(word));
    let is_foreign = name.contains(['"', '(', '{', ']', '|', '&', ',', '*'])
        || name.starts_with(['/', '\'', '`', ' '])
        || name.ends_with(['~', '^', '$', ':', '?', ' '])
        || (name.contains(' ') && name.split(' ').any(is_keyword));
    match name {
        "*" => Ok(Step::Each),
        "" => Err("A name is missing after a period.".to_owned()),
        _ if is_foreign => Err(format!(
            "{} is not a plain field name. Write a path as customer.id or items[0].sku, and an \
             unusual name in brackets and quotes, as ['size (kB)'].",
            Quoted(name)
        )),
        _ => Ok(Step::Name(name.to_owned())),
    }
}

/// Reaches each value on at most one route, so the work is linear in the size of the document.
fn follow(place: Place<'_>, steps: &[Step], each: &mut dyn FnMut(Selected<'_>)) {
    let Some((step, rest)) = steps.split_first() else {
        let value = &place.to_value();
        return each(Selected {
            value,
            tree: value,
            tree_index: place.index,
        });
    };
    let mut children = place.children();
    match step {
        Step::Each => children.for_each(|it| follow(it, rest, each)),
        Step::Index(index) if place.is_array() => {
            let len = || -> i64 { place.children().count().saturate() };
            let index = usize::try_from(if *index < 0 { len() + index } else { *index });
            if let Some(element) = index.ok().and_then(|it| children.nth(it)) {
                follow(element, rest, each);
            }
        }
        Step::Index(_) => {}
        Step::Name(name) if place.is_array() => {
            // In `items.0.sku`, the number is an index unless an element has it as a name.
            let has_name = |it: Place<'_>| it.children().any(|member| member.name() == name);
            match name
                .parse()
                .ok()
                .filter(|_| !place.children().any(has_name))
            {
                Some(index) => {
                    (children.nth(index).into_iter()).for_each(|it| follow(it, rest, each))
                }
                None => children.for_each(|it| follow(it, steps, each)),
            }
        }
        Step::Name(name) => {
            // Most names differ in their first byte, which is cheaper to compare.
            let may_match =
                |it: &Place<'_>| name.is_empty() || it.name().bytes().next() == name.bytes().next();
            for member in children.filter(may_match) {
                if let Some(rest) = steps_after(member.name(), steps) {
                    follow(member, rest, each);
                }
            }
        }
    }
}

/// The steps after those that spell `name`. A name may contain periods, as in `{"http.status": 200}`.
fn steps_after<'a>(mut name: &str, mut steps: &'a [Step]) -> Option<&'a [Step]> {
    while let [Step::Name(part), rest @ ..] = steps {
        name = match name.strip_prefix(part.as_str())? {
            "" => return Some(rest),
            tail => tail.strip_prefix('.')?,
        };
        steps = rest;
    }
    None
}

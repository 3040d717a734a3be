//! The JsonPath expressions that lead to one value: a sequence of `.name`, `['name']` and `[index]`.

use serde_json::{Map, Value};

#[derive(Debug)]
pub(super) struct Path(Vec<Segment>);

#[derive(Debug)]
enum Segment {
    Name(String),
    Index(usize),
}

impl Path {
    /// The path to a claim at the top level.
    pub(super) fn of_claim(name: &str) -> Self {
        Self(vec![Segment::Name(name.to_owned())])
    }

    /// Removes a path from the start of `rest`. `None` if it has no segment, or one of another kind.
    pub(super) fn take(rest: &mut &str) -> Option<Self> {
        let mut segments = Vec::new();
        loop {
            let dotted = rest.strip_prefix('.');
            if let Some(inside) = dotted.unwrap_or(rest).strip_prefix('[') {
                *rest = inside;
                segments.push(match take_quoted(rest) {
                    Some(name) => Segment::Name(name.to_owned()),
                    None => {
                        Segment::Index(take_while(rest, |it| it.is_ascii_digit()).parse().ok()?)
                    }
                });
                *rest = rest.strip_prefix(']')?;
            } else if let Some(after) = dotted {
                *rest = after;
                let name = take_while(rest, |it| it.is_alphanumeric() || "_-:/".contains(it));
                segments.push(Segment::Name(
                    Some(name).filter(|it| !it.is_empty())?.to_owned(),
                ));
            } else {
                return (!segments.is_empty()).then_some(Self(segments));
            }
        }
    }

    pub(super) fn find<'c>(&self, claims: &'c Map<String, Value>) -> Option<&'c Value> {
        let (Segment::Name(first), rest) = self.0.split_first()? else {
            return None;
        };
        rest.iter()
            .try_fold(claims.get(first)?, |value, segment| match segment {
                Segment::Name(name) => value.get(name),
                Segment::Index(index) => value.get(index),
            })
    }

    /// Whether the path has an index beyond the end of a list, which Jayway does not treat as a missing value.
    pub(super) fn passes_end_of_list(&self, claims: &Map<String, Value>) -> bool {
        let mut value: Option<&Value> = None;
        for (depth, segment) in self.0.iter().enumerate() {
            value = match (segment, value) {
                (Segment::Name(name), _) if depth == 0 => claims.get(name),
                (Segment::Index(index), Some(Value::Array(items))) if *index >= items.len() => {
                    return true;
                }
                (Segment::Index(index), _) => value.and_then(|it| it.get(index)),
                (Segment::Name(name), _) => value.and_then(|it| it.get(name)),
            };
        }
        false
    }

    /// The name of the claim, if the path ends at the top level.
    pub(super) fn claim(&self) -> Option<&str> {
        match &self.0[..] {
            [Segment::Name(name)] => Some(name),
            _ => None,
        }
    }
}

/// Removes a text in single or double quotes from the start of `rest`. A text with a backslash is left there.
pub(super) fn take_quoted<'t>(rest: &mut &'t str) -> Option<&'t str> {
    let quote = rest.chars().next().filter(|it| matches!(it, '\'' | '"'))?;
    let (text, after) = rest[1..]
        .split_once(quote)
        .filter(|it| !it.0.contains('\\'))?;
    *rest = after;
    Some(text)
}

pub(super) fn take_while<'t>(rest: &mut &'t str, belongs: impl Fn(char) -> bool) -> &'t str {
    let (taken, after) = rest.split_at(rest.find(|it| !belongs(it)).unwrap_or(rest.len()));
    *rest = after;
    taken
}

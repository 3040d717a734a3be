//! The JSON text of a record, with an index of its values. Numbers keep their digits, and each value takes 12 bytes.

use std::borrow::Cow;

use jiter::{Jiter, JiterError, Peek};
use ottla_types::Saturate;
use serde_json::Value;

use crate::{
    DataError,
    fault::{Fault, quoted},
    limits::{DATA_DEPTH, DATA_VALUES},
};

/// The names of an object with up to this number of members are compared in pairs, which needs no memory.
const FEW_MEMBERS: usize = 12;

/// A valid JSON text within the [limits](crate::limits) for data.
pub(crate) struct Document<'a> {
    text: &'a str,
    /// The values in the order of the text. The name of a member is a value of its own, before the member's value.
    spans: Vec<Span>,
}

#[derive(Clone, Copy)]
struct Span {
    start: u32,
    end: u32,
    /// The index of the first span after this value and its contents.
    next: u32,
}

/// A value in a [`Document`].
#[derive(Clone, Copy)]
pub(crate) struct Json<'a> {
    document: &'a Document<'a>,
    index: usize,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Type {
    Null,
    Bool(bool),
    Number,
    String,
    Array,
    Object,
}

impl<'a> Document<'a> {
    /// Reads exactly one value. An object that repeats a name is an error, since parsers disagree on which member counts.
    pub(crate) fn parse(text: &'a str) -> Result<Self, DataError> {
        let document = Self::index(text)?;
        let values = (0..document.spans.len()).map(|index| Json {
            document: &document,
            index,
        });
        let mut objects = values.filter(|it| it.kind() == Type::Object);
        if let Some(name) = objects.find_map(Json::repeated_name) {
            let name = quoted(&name);
            return Err(DataError::new(format!(
                "An object has the member {name} twice"
            )));
        }
        Ok(document)
    }

    /// Like [`Self::parse`], but names may be repeated.
    pub(crate) fn index(text: &'a str) -> Result<Self, DataError> {
        if u32::try_from(text.len()).is_err() {
            return Err(DataError::new("The JSON has more than 4 GiB"));
        }
        let mut indexer = Indexer {
            text,
            jiter: Jiter::new(text.as_bytes()),
            spans: Vec::with_capacity((text.len() / 6).min(1024)),
            values: 0,
        };
        match indexer.all() {
            Ok(()) => Ok(Self {
                text,
                spans: indexer.spans,
            }),
            Err(Failure::Syntax(error)) => Err(DataError::new(format!(
                "The value is not JSON: {}",
                error.description(&indexer.jiter)
            ))),
            Err(Failure::Limit(limit, unit)) => Err(DataError::new(format!(
                "The JSON exceeds a limit: it has more than {limit} {unit}"
            ))),
        }
    }

    pub(crate) const fn root(&self) -> Json<'_> {
        Json {
            document: self,
            index: 0,
        }
    }
}

enum Failure {
    Syntax(JiterError),
    Limit(usize, &'static str),
}

impl From<JiterError> for Failure {
    fn from(error: JiterError) -> Self {
        Self::Syntax(error)
    }
}

struct Indexer<'a> {
    text: &'a str,
    jiter: Jiter<'a>,
    spans: Vec<Span>,
    values: usize,
}

impl Indexer<'_> {
    fn all(&mut self) -> Result<(), Failure> {
        let first = self.jiter.peek()?;
        self.value(first, 0)?;
        Ok(self.jiter.finish()?)
    }

    fn value(&mut self, peek: Peek, depth: usize) -> Result<(), Failure> {
        self.values += 1;
        if self.values > DATA_VALUES {
            return Err(Failure::Limit(DATA_VALUES, "values"));
        }
        let index = self.spans.len();
        let start = self.jiter.current_index();
        self.push(start, start);
        match peek {
            Peek::Array | Peek::Object if depth == DATA_DEPTH => {
                return Err(Failure::Limit(DATA_DEPTH, "levels"));
            }
            Peek::Array => {
                let mut next = self.jiter.known_array()?;
                while let Some(item) = next {
                    self.value(item, depth + 1)?;
                    next = self.jiter.array_step()?;
                }
            }
            Peek::Object => self.members(depth + 1)?,
            Peek::String => _ = self.jiter.known_str()?,
            Peek::Null => self.jiter.known_null()?,
            Peek::True | Peek::False => _ = self.jiter.known_bool(peek)?,
            _ => _ = self.jiter.known_number_bytes(peek)?,
        }
        self.spans[index].end = self.jiter.current_index().saturate();
        self.spans[index].next = self.spans.len().saturate();
        Ok(())
    }

    fn members(&mut self, depth: usize) -> Result<(), Failure> {
        let mut from = self.jiter.current_index();
        let mut has_member = self.jiter.known_object()?.is_some();
        while has_member {
            // The parser has passed a brace or a comma, the name, and a colon.
            let passed = &self.text.as_bytes()[from..self.jiter.current_index()];
            let first = passed.iter().position(|it| *it == b'"').unwrap_or(0);
            let last = passed.iter().rposition(|it| *it == b'"').unwrap_or(0);
            self.push(from + first, from + last + 1);
            let peek = self.jiter.peek()?;
            self.value(peek, depth)?;
            from = self.jiter.current_index();
            has_member = self.jiter.next_key()?.is_some();
        }
        Ok(())
    }

    fn push(&mut self, start: usize, end: usize) {
        self.spans.push(Span {
            start: start.saturate(),
            end: end.saturate(),
            next: (self.spans.len() + 1).saturate(),
        });
    }
}

impl<'a> Json<'a> {
    /// The text of the value, as it was written.
    pub(crate) fn raw(self) -> &'a str {
        let span = self.document.spans[self.index];
        &self.document.text[span.start as usize..span.end as usize]
    }

    pub(crate) fn kind(self) -> Type {
        let start = self.document.spans[self.index].start;
        match self.document.text.as_bytes()[start as usize] {
            b'n' => Type::Null,
            b't' => Type::Bool(true),
            b'f' => Type::Bool(false),
            b'"' => Type::String,
            b'[' => Type::Array,
            b'{' => Type::Object,
            _ => Type::Number,
        }
    }

    /// The digits of a number.
    pub(crate) fn number(self) -> Option<&'a str> {
        (self.kind() == Type::Number).then(|| self.raw())
    }

    /// The text of a string.
    pub(crate) fn string(self) -> Option<Cow<'a, str>> {
        let inner = self.raw().strip_prefix('"')?.strip_suffix('"')?;
        match inner.contains('\\') {
            true => serde_json::from_str(self.raw()).ok().map(Cow::Owned),
            false => Some(Cow::Borrowed(inner)),
        }
    }

    /// The items of an array.
    pub(crate) fn items(self) -> impl Iterator<Item = Self> + Clone {
        let spans = &self.document.spans;
        let end = spans[self.index].next as usize;
        let at = move |index| (index < end).then_some(Self { index, ..self });
        std::iter::successors(at(self.index + 1), move |it| {
            at(spans[it.index].next as usize)
        })
    }

    /// The names and values of an object.
    pub(crate) fn members(self) -> impl Iterator<Item = (Cow<'a, str>, Self)> + Clone {
        let mut parts = self.items();
        std::iter::from_fn(move || Some((parts.next()?.string()?, parts.next()?)))
    }

    /// The member `name`, if this is an object that has it.
    pub(crate) fn member(self, name: &str) -> Option<Self> {
        let mut members = (self.kind() == Type::Object).then(|| self.members())?;
        members.find_map(|(own, value)| (own == name).then_some(value))
    }

    fn repeated_name(self) -> Option<Cow<'a, str>> {
        let mut names = self.members().map(|(name, _)| name);
        if self.items().nth(2 * FEW_MEMBERS).is_some() {
            let mut sorted = Vec::from_iter(names);
            sorted.sort_unstable();
            let place = sorted.windows(2).position(|pair| pair[0] == pair[1])?;
            return Some(sorted.swap_remove(place));
        }
        while let Some(name) = names.next() {
            if names.clone().any(|later| later == name) {
                return Some(name);
            }
        }
        None
    }

    /// The value as a tree. A number beyond the range of a double becomes null.
    pub(crate) fn to_value(self) -> Value {
        match self.kind() {
            Type::Array => self.items().map(Self::to_value).collect(),
            Type::Object => self
                .members()
                .map(|(name, it)| (name, it.to_value()))
                .collect(),
            _ => self.raw().parse().unwrap_or_default(),
        }
    }

    /// The error for a value that is not the `expected` one.
    pub(crate) fn mismatch(self, expected: &str) -> Fault {
        let found = match self.kind() {
            Type::String => quoted(&self.string().unwrap_or_default()),
            Type::Array => "an array".to_owned(),
            Type::Object => "an object".to_owned(),
            _ if self.raw().len() > 100 => format!("{}...", &self.raw()[..100]),
            _ => self.raw().to_owned(),
        };
        Fault::new(format!("expected {expected}, but found {found}"))
    }
}

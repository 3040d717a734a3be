//! A JSON value as one list, which borrows its text. Reading it is several times as fast as building a tree.

use std::{borrow::Cow, collections::BTreeSet, fmt};

use serde::de::{DeserializeSeed, Deserializer, Error, MapAccess, SeqAccess, Visitor};
use serde_json::{Number, Value};

use super::Reason;

/// The most members and elements. The text of [`Reason::TooLarge`] repeats it.
pub(super) const MAX_VALUES: usize = 500_000;
/// The deepest nesting. The text of [`Reason::TooDeep`] repeats it.
pub(super) const MAX_DEPTH: u64 = 100;
/// The names of an object with up to this number of members are compared in pairs, which needs no memory.
const FEW_MEMBERS: usize = 24;

/// A value and all that it contains, in the order of the text.
#[derive(Default)]
pub(super) struct Nodes<'a> {
    list: Vec<Node<'a>>,
    pub(super) depth: u64,
    pub(super) has_repeated_name: bool,
    /// The limit at which reading has stopped.
    pub(super) exceeded: Option<Reason>,
}

struct Node<'a> {
    /// The name of a member; empty for other values.
    name: Cow<'a, str>,
    content: Content<'a>,
}

/// An array or object has the number of nodes within it, which follow it in the list.
enum Content<'a> {
    Null,
    Bool(bool),
    Number(Number),
    String(Cow<'a, str>),
    Array(usize),
    Object(usize),
}

/// A JSON value, identified by its position in [`Nodes`].
#[derive(Clone, Copy)]
pub(super) struct Place<'a> {
    list: &'a [Node<'a>],
    /// The number of values that begin before this one in the text.
    pub(super) index: usize,
}

impl<'a> Nodes<'a> {
    /// An empty list, with room for a typical text of `bytes`.
    pub(super) fn for_text(bytes: usize) -> Self {
        Self {
            list: Vec::with_capacity((bytes / 12).min(4096)),
            ..Self::default()
        }
    }

    /// Reads one value into an empty list.
    pub(super) fn read<D: Deserializer<'a>>(&mut self, source: D) -> Result<(), D::Error> {
        let reader = Reader {
            nodes: self,
            name: Cow::default(),
            level: 0,
        };
        reader.deserialize(source)
    }

    pub(super) const fn len(&self) -> usize {
        self.list.len()
    }

    /// The value that has been read.
    pub(super) fn root(&self) -> Place<'_> {
        self.place(0)
    }

    fn place(&self, index: usize) -> Place<'_> {
        let list = &self.list;
        Place { list, index }
    }
}

impl<'a> Place<'a> {
    pub(super) fn name(self) -> &'a str {
        &self.list[self.index].name
    }

    pub(super) fn is_array(self) -> bool {
        matches!(self.list[self.index].content, Content::Array(_))
    }

    /// The elements of an array, or the members of an object.
    pub(super) fn children(self) -> impl Iterator<Item = Self> + Clone {
        let end = self.end();
        let at = move |index| (index < end).then_some(Self { index, ..self });
        std::iter::successors(at(self.index + 1), move |child| at(child.end()))
    }

    /// The value as a tree. Of members with the same name, the last one has the value, and the first one the place.
    pub(super) fn to_value(self) -> Value {
        match &self.list[self.index].content {
            Content::Null => Value::Null,
            Content::Bool(it) => Value::Bool(*it),
            Content::Number(it) => Value::Number(it.clone()),
            Content::String(it) => Value::from(&**it),
            Content::Array(_) => self.children().map(Self::to_value).collect(),
            Content::Object(_) => self
                .children()
                .map(|it| (it.name(), it.to_value()))
                .collect(),
        }
    }

    /// The index of the first node after this value.
    fn end(self) -> usize {
        match self.list[self.index].content {
            Content::Array(within) | Content::Object(within) => self.index + 1 + within,
            _ => self.index + 1,
        }
    }

    fn repeats_name(self) -> bool {
        let mut names = self.children().map(Self::name);
        if self.children().nth(FEW_MEMBERS).is_some() {
            let mut seen = BTreeSet::new();
            return !names.all(|name| seen.insert(name));
        }
        while let Some(name) = names.next() {
            if names.clone().any(|later| later == name) {
                return true;
            }
        }
        false
    }
}

/// Appends one value to the list.
struct Reader<'r, 'a> {
    nodes: &'r mut Nodes<'a>,
    name: Cow<'a, str>,
    /// The number of arrays and objects around the value.
    level: u64,
}

impl<'a> Reader<'_, 'a> {
    #[inline]
    fn push<E: Error>(&mut self, content: Content<'a>) -> Result<(), E> {
        if self.nodes.len() > MAX_VALUES {
            return Err(self.exceed(Reason::TooLarge));
        }
        let name = std::mem::take(&mut self.name);
        self.nodes.list.push(Node { name, content });
        Ok(())
    }

    /// Begins an array or object, and returns its index.
    fn open<E: Error>(&mut self) -> Result<usize, E> {
        if self.level == MAX_DEPTH {
            return Err(self.exceed(Reason::TooDeep));
        }
        self.nodes.depth = self.nodes.depth.max(self.level + 1);
        self.push(Content::Null)?;
        Ok(self.nodes.len() - 1)
    }

    fn close(&mut self, index: usize, content: fn(usize) -> Content<'a>) {
        self.nodes.list[index].content = content(self.nodes.len() - index - 1);
    }

    fn child(&mut self, name: Cow<'a, str>) -> Reader<'_, 'a> {
        Reader {
            nodes: self.nodes,
            name,
            level: self.level + 1,
        }
    }

    fn exceed<E: Error>(&mut self, limit: Reason) -> E {
        self.nodes.exceeded = Some(limit);
        E::custom("a limit is exceeded")
    }
}

impl<'a> DeserializeSeed<'a> for Reader<'_, 'a> {
    type Value = ();

    fn deserialize<D: Deserializer<'a>>(self, source: D) -> Result<(), D::Error> {
        source.deserialize_any(self)
    }
}

impl<'a> Visitor<'a> for Reader<'_, 'a> {
    type Value = ();

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("JSON")
    }

    fn visit_unit<E: Error>(mut self) -> Result<(), E> {
        self.push(Content::Null)
    }

    fn visit_bool<E: Error>(mut self, value: bool) -> Result<(), E> {
        self.push(Content::Bool(value))
    }

    fn visit_i64<E: Error>(mut self, value: i64) -> Result<(), E> {
        self.push(Content::Number(value.into()))
    }

    fn visit_u64<E: Error>(mut self, value: u64) -> Result<(), E> {
        self.push(Content::Number(value.into()))
    }

    fn visit_f64<E: Error>(mut self, value: f64) -> Result<(), E> {
        self.push(Number::from_f64(value).map_or(Content::Null, Content::Number))
    }

    fn visit_borrowed_str<E: Error>(mut self, text: &'a str) -> Result<(), E> {
        self.push(Content::String(text.into()))
    }

    fn visit_str<E: Error>(mut self, text: &str) -> Result<(), E> {
        self.push(Content::String(text.to_owned().into()))
    }

    fn visit_seq<A: SeqAccess<'a>>(mut self, mut elements: A) -> Result<(), A::Error> {
        let index = self.open()?;
        while elements
            .next_element_seed(self.child(Cow::default()))?
            .is_some()
        {}
        self.close(index, Content::Array);
        Ok(())
    }

    fn visit_map<A: MapAccess<'a>>(mut self, mut members: A) -> Result<(), A::Error> {
        let index = self.open()?;
        while let Some(Name(name)) = members.next_key()? {
            members.next_value_seed(self.child(name))?;
        }
        self.close(index, Content::Object);
        self.nodes.has_repeated_name |= self.nodes.place(index).repeats_name();
        Ok(())
    }
}

/// The name of a member, which is copied only if it has escapes.
#[derive(serde::Deserialize)]
#[serde(transparent)]
struct Name<'a>(#[serde(borrow)] Cow<'a, str>);

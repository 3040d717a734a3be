//! The value of a record as JSON, within limits that bound its memory.

use std::{cell::OnceCell, ops::Range};

use ottla_types::Saturate;
use serde::de::IgnoredAny;
use serde_json::{Deserializer, Value};

use super::{
    Reason,
    nodes::{Nodes, Place},
};

pub(super) struct Document<'a> {
    /// Of members with the same name, these have only the last value.
    nodes: Nodes<'a>,
    /// The tree that JSONPath needs.
    wrapped: OnceCell<Value>,
    bytes: usize,
    /// Whether the document lacks a member of the text, because a later one has the same name.
    pub(super) has_repeated_name: bool,
    /// Whether strings that spell a date or time are compared as such.
    pub(super) has_times: bool,
}

/// A value that a path selects.
#[derive(Clone, Copy)]
pub(super) struct Selected<'a> {
    pub(super) value: &'a Value,
    /// A tree that contains the value, and the index of that tree among the document's values.
    pub(super) tree: &'a Value,
    pub(super) tree_index: usize,
}

impl Selected<'_> {
    /// The index of the value among those of the document.
    pub(super) fn index(self) -> Option<usize> {
        let mut index = self.tree_index;
        let mut found = None;
        walk(self.tree, &mut |value| {
            found = found.or_else(|| std::ptr::eq(value, self.value).then_some(index));
            index += 1;
        });
        found
    }
}

impl<'a> Document<'a> {
    pub(super) fn parse(bytes: &'a [u8]) -> Result<Self, Reason> {
        let text = simdutf8::basic::from_utf8(bytes).map_err(|_| Reason::NotJson)?;
        let text = text.strip_prefix('\u{feff}').unwrap_or(text);
        let mut nodes = Nodes::for_text(text.len());
        let mut source = Deserializer::from_str(text);
        if nodes.read(&mut source).and_then(|()| source.end()).is_err() {
            let is_json = |_: &Reason| serde_json::from_str::<IgnoredAny>(text).is_ok();
            return Err(nodes.exceeded.filter(is_json).unwrap_or(Reason::NotJson));
        }
        let document = Self {
            has_repeated_name: nodes.has_repeated_name,
            nodes,
            wrapped: OnceCell::new(),
            bytes: text.len(),
            has_times: false,
        };
        match document.has_repeated_name {
            true => document.with_value(document.root().to_value()),
            false => Ok(document),
        }
    }

    /// A document that differs from this one only in its value.
    pub(super) fn with_value(&self, value: Value) -> Result<Self, Reason> {
        let mut nodes = Nodes::default();
        let read = nodes.read(value);
        read.map_err(|_| nodes.exceeded.unwrap_or(Reason::NotJson))?;
        Ok(Self {
            nodes,
            wrapped: OnceCell::new(),
            ..*self
        })
    }

    pub(super) fn root(&self) -> Place<'_> {
        self.nodes.root()
    }

    /// An array whose only element is the value, so that a filter can test the value itself.
    pub(super) fn wrapped(&self) -> &Value {
        (self.wrapped).get_or_init(|| Value::Array(vec![self.root().to_value()]))
    }

    pub(super) fn value(&self) -> &Value {
        &self.wrapped()[0]
    }

    /// The work of one pass over the tree, in values and 64 bytes of text.
    pub(super) fn weight(&self) -> u64 {
        (self.nodes.len() + self.bytes / 64).saturate()
    }

    pub(super) fn depth(&self) -> u64 {
        self.nodes.depth.max(1)
    }

    /// The places in `bytes`, the text of this document, of the values with the indexes in `wanted`.
    pub(super) fn places(&self, bytes: &[u8], wanted: &[usize]) -> Vec<Range<usize>> {
        if self.has_repeated_name {
            return Vec::new();
        }
        let mut is_wanted = (0..self.nodes.len()).map(|index| wanted.contains(&index));
        let (mut places, mut open) = (Vec::new(), Vec::new());
        let mut tokens = tokens(bytes).peekable();
        while let Some(token) = tokens.next() {
            let is_name = tokens.peek().is_some_and(|next| bytes[next.start] == b':');
            match bytes[token.start] {
                // 0xef begins a byte order mark.
                b',' | b':' | 0xef => {}
                b'[' | b'{' => open.push((is_wanted.next() == Some(true)).then_some(token.start)),
                b']' | b'}' => places.extend(open.pop().flatten().map(|start| start..token.end)),
                _ if is_name => {}
                _ => places.extend((is_wanted.next() == Some(true)).then_some(token)),
            }
        }
        places.sort_by_key(|place| place.start);
        places
    }
}

/// Calls `each` for `value` and all that it contains, in the order of the text.
pub(super) fn walk<'a>(value: &'a Value, each: &mut dyn FnMut(&'a Value)) {
    each(value);
    match value {
        Value::Array(elements) => elements.iter().for_each(|it| walk(it, each)),
        Value::Object(members) => members.values().for_each(|it| walk(it, each)),
        _ => {}
    }
}

/// The places of the strings, punctuation marks and other words in `bytes`, which need not be JSON.
fn tokens(bytes: &[u8]) -> impl Iterator<Item = Range<usize>> {
    let is_punctuation = |byte: u8| matches!(byte, b'[' | b']' | b'{' | b'}' | b',' | b':');
    let mut at = 0;
    std::iter::from_fn(move || {
        while bytes.get(at)?.is_ascii_whitespace() {
            at += 1;
        }
        let start = at;
        at += 1;
        if bytes[start] == b'"' {
            while at < bytes.len() && bytes[at] != b'"' {
                at += 1 + usize::from(bytes[at] == b'\\');
            }
            at = bytes.len().min(at + 1);
        } else if !is_punctuation(bytes[start]) {
            let ends = |byte: u8| is_punctuation(byte) || byte <= b' ' || byte == b'"';
            while at < bytes.len() && !ends(bytes[at]) {
                at += 1;
            }
        }
        Some(start..at)
    })
}

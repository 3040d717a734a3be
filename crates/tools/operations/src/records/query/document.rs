//! The value of a record as a tree, within limits that bound its memory.

use std::ops::Range;

use ottla_types::Saturate;
use serde::de::IgnoredAny;
use serde_json::Value;

use super::Reason;

/// The most members and elements. The text of [`Reason::TooLarge`] repeats it.
pub(super) const MAX_VALUES: u64 = 500_000;
/// The deepest nesting. The text of [`Reason::TooDeep`] repeats it.
pub(super) const MAX_DEPTH: u64 = 100;

pub(super) struct Document {
    /// An array whose only element is the value, so that a filter can test the value itself.
    pub(super) wrapped: Value,
    /// The work of one pass over the tree, in values and 64 bytes of text.
    pub(super) weight: u64,
    pub(super) depth: u64,
    /// Whether strings that spell a date or time are compared as such.
    pub(super) has_times: bool,
    /// The number of names in the text.
    names: usize,
}

impl Document {
    pub(super) fn parse(bytes: &[u8]) -> Result<Self, Reason> {
        let bytes = bytes.strip_prefix("\u{feff}".as_bytes()).unwrap_or(bytes);
        let (mut values, mut names, mut level, mut depth) = (0, 0, 0_u64, 0);
        for token in tokens(bytes) {
            match bytes[token.start] {
                b'[' | b'{' => (values, level) = (values + 1, level + 1),
                b']' | b'}' => level = level.saturating_sub(1),
                b',' => values += 1,
                b':' => names += 1,
                _ => {}
            }
            depth = depth.max(level);
        }
        if values > MAX_VALUES || depth > MAX_DEPTH {
            return Err(match serde_json::from_slice::<IgnoredAny>(bytes) {
                Err(_) => Reason::NotJson,
                Ok(_) if depth > MAX_DEPTH => Reason::TooDeep,
                Ok(_) => Reason::TooLarge,
            });
        }
        let value = serde_json::from_slice(bytes).map_err(|_| Reason::NotJson)?;
        Ok(Self {
            wrapped: Value::Array(vec![value]),
            weight: 1 + values + Saturate::<u64>::saturate(bytes.len() / 64),
            depth: depth.max(1),
            has_times: false,
            names,
        })
    }

    pub(super) fn value(&self) -> &Value {
        &self.wrapped[0]
    }

    /// Whether the tree lacks a member of the text, because a later one has the same name.
    pub(super) fn has_repeated_name(&self) -> bool {
        let mut names = 0;
        walk(self.value(), &mut |value| {
            names += value.as_object().map_or(0, serde_json::Map::len);
        });
        names != self.names
    }

    /// The places in `bytes`, the text of this document, of the values at the addresses in `wanted`.
    pub(super) fn places(&self, bytes: &[u8], mut wanted: Vec<*const Value>) -> Vec<Range<usize>> {
        if self.has_repeated_name() {
            return Vec::new();
        }
        wanted.sort_unstable();
        let mut is_wanted = Vec::new();
        walk(self.value(), &mut |value| {
            is_wanted.push(wanted.binary_search(&std::ptr::from_ref(value)).is_ok());
        });
        let mut is_wanted = is_wanted.into_iter();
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

//! Sections of tagged fields, which follow the fields of every struct in flexible versions.
//!
//! The caller reads the fields that it knows. The others are kept as bytes and can be written
//! again.
//!
//! Spec: KIP-482.

use std::borrow::Cow;

use ottla_types::Saturate;

use crate::{DecodeError, DecodeErrorKind, Reader, TagRules, Writer, varint};

/// Largest number of unknown tags in one section of a message from the network. Kafka adds a tag or
/// two per release, so a section with more is an attack or an error.
pub const MAX_UNKNOWN_TAGS: usize = 64;

/// The tagged fields of a struct that this version of Ottla does not know. Encoding the struct
/// writes them again, unchanged.
///
/// Structs hold such a value in `unknown_tags`. A program that builds a message leaves it empty,
/// the default.
#[derive(Clone, Debug, Default, Eq)]
pub struct UnknownTags<'a> {
    /// The encoded fields, one after the other: tag, size and bytes of each. Always valid.
    entries: Cow<'a, [u8]>,
}

impl PartialEq for UnknownTags<'_> {
    // Encoders compare tagged structs with their defaults, and `memcmp` can be slow for the dangling pointers of empty slices.
    #[inline]
    fn eq(&self, other: &Self) -> bool {
        (self.is_empty() && other.is_empty()) || self.entries == other.entries
    }
}

impl<'a> UnknownTags<'a> {
    /// Whether there are no fields.
    #[inline]
    #[must_use]
    pub fn is_empty(&self) -> bool {
        self.entries.is_empty()
    }

    /// Number of fields.
    #[must_use]
    pub fn count(&self) -> usize {
        self.iter().count()
    }

    /// The tag and the bytes of each field.
    pub fn iter(&self) -> impl Iterator<Item = (u32, &[u8])> {
        let mut rest: &[u8] = &self.entries;
        std::iter::from_fn(move || {
            let tag = varint::read_u32(&mut rest).ok()?;
            let size = usize::try_from(varint::read_u32(&mut rest).ok()?).ok()?;
            let (bytes, after) = rest.split_at_checked(size)?;
            rest = after;
            Some((tag, bytes))
        })
    }

    /// The bytes of the first field with this tag.
    #[must_use]
    pub fn get(&self, tag: u32) -> Option<&[u8]> {
        self.iter().find(|it| it.0 == tag).map(|it| it.1)
    }

    /// Adds a field. Its tag must be higher than those before it: strict readers refuse other
    /// orders.
    pub fn push(&mut self, tag: u32, bytes: &[u8]) {
        let entries = self.entries.to_mut();
        varint::write_u32(entries, tag);
        varint::write_u32(entries, bytes.len().saturate());
        entries.extend_from_slice(bytes);
    }

    /// The same fields, without a borrow from the bytes that they were read from.
    #[must_use]
    #[inline]
    pub fn into_owned(self) -> UnknownTags<'static> {
        UnknownTags {
            entries: Cow::Owned(self.entries.into_owned()),
        }
    }

    /// Reads a whole section of tagged fields, for a struct that has none of its own.
    ///
    /// # Errors
    /// The errors of [`TagSection::begin`], [`TagSection::next`] and [`TagSection::unknown`].
    pub fn decode(r: &mut Reader<'a>) -> Result<Self, DecodeError> {
        let mut section = TagSection::begin(r)?;
        while let Some(tag) = section.next(r)? {
            section.unknown(r, tag)?;
        }
        Ok(section.finish())
    }

    /// Writes a whole section that holds only these fields.
    #[inline]
    pub fn encode(&self, w: &mut Writer) {
        if self.is_empty() {
            w.uvarint(0);
            return;
        }
        w.uvarint(self.count().saturate());
        w.put_slice(&self.entries);
    }

    /// Writes the fields whose tags are at least `from` and below `to`, without the number of
    /// fields. A struct with tagged fields of its own writes its unknown ones between them, in
    /// order.
    pub fn encode_between(&self, w: &mut Writer, from: u32, to: u32) {
        for (tag, bytes) in self.iter().filter(|(tag, _)| (from..to).contains(tag)) {
            w.uvarint(tag);
            w.uvarint(bytes.len().saturate());
            w.put_slice(bytes);
        }
    }
}

/// Reads one section of tagged fields.
///
/// Call [`next`](Self::next) until it returns `None`. After each tag, read the field's value from
/// the reader if you know the tag, or else call [`unknown`](Self::unknown).
///
/// ```
/// use ottla_wire::{Reader, TagSection};
///
/// let mut reader = Reader::new(&[2, 0, 1, 7, 5, 2, 8, 9]);
/// let mut section = TagSection::begin(&mut reader).unwrap();
/// let mut known = None;
/// while let Some(tag) = section.next(&mut reader).unwrap() {
///     match tag {
///         0 => known = Some(reader.i8().unwrap()),
///         tag => section.unknown(&mut reader, tag).unwrap(),
///     }
/// }
/// assert_eq!(known, Some(7));
/// assert_eq!(section.finish().iter().collect::<Vec<_>>(), [(5, &[8, 9][..])]);
/// ```
#[derive(Debug)]
pub struct TagSection<'a> {
    left: usize,
    last_tag: Option<u32>,
    declared: usize,
    /// Position of the current field's value, until [`next`](Self::next) has checked its size.
    open_at: Option<usize>,
    /// All bytes from the current field's tag on.
    entry: &'a [u8],
    unknown: Cow<'a, [u8]>,
    unknown_count: usize,
    /// All bytes from the first unknown field on. While unknown fields are adjacent, they are kept
    /// as a view of these bytes; a known field between them makes a copy necessary.
    run: &'a [u8],
    run_end_at: usize,
}

impl<'a> TagSection<'a> {
    /// Reads the number of fields, with which a section begins.
    ///
    /// # Errors
    /// [`DecodeErrorKind::Truncated`] if the remaining bytes cannot hold that many fields, or the
    /// error of reading a varint.
    pub fn begin(r: &mut Reader<'a>) -> Result<Self, DecodeError> {
        let left = r.tag_number("tag count")?;
        // Each field takes at least two bytes: its tag and its size.
        if left > r.remaining() / 2 {
            let needed = left.saturating_mul(2);
            let kind = DecodeErrorKind::Truncated {
                needed,
                remaining: r.remaining(),
            };
            return Err(r.error("tagged fields", kind));
        }
        Ok(Self {
            left,
            last_tag: None,
            declared: 0,
            open_at: None,
            entry: &[],
            unknown: Cow::Borrowed(&[]),
            unknown_count: 0,
            run: &[],
            run_end_at: 0,
        })
    }

    /// Reads the next tag and the size of its value; the reader is then at the value. `None` at the
    /// end of the section.
    ///
    /// # Errors
    /// - [`DecodeErrorKind::TagSize`] if the value of the previous field was shorter or longer than
    ///   its size.
    /// - [`DecodeErrorKind::TagOrder`] if the tag is not higher than the one before, and the
    ///   reader's tag rules are strict.
    /// - [`DecodeErrorKind::Truncated`] if the field is longer than the remaining bytes.
    #[inline]
    pub fn next(&mut self, r: &mut Reader<'a>) -> Result<Option<u32>, DecodeError> {
        if let Some(open_at) = self.open_at.take() {
            let taken = r.position().saturating_sub(open_at);
            if taken != self.declared {
                let kind = DecodeErrorKind::TagSize {
                    declared: self.declared,
                    taken,
                };
                return Err(r.error("tagged field", kind));
            }
        }
        if self.left == 0 {
            return Ok(None);
        }
        self.open(r).map(Some)
    }

    fn open(&mut self, r: &mut Reader<'a>) -> Result<u32, DecodeError> {
        self.left = self.left.saturating_sub(1);
        self.entry = r.rest();
        let tag = r.uvarint()?;
        if r.tag_rules() == TagRules::Strict && self.last_tag.is_some_and(|last| tag <= last) {
            return Err(r.error("tagged field", DecodeErrorKind::TagOrder(tag)));
        }
        self.last_tag = Some(tag);
        self.declared = r.tag_number("tag size")?;
        if self.declared > r.remaining() {
            let kind = DecodeErrorKind::Truncated {
                needed: self.declared,
                remaining: r.remaining(),
            };
            return Err(r.error("tagged field", kind));
        }
        self.open_at = Some(r.position());
        Ok(tag)
    }

    /// Size of the current field's value in bytes, as read by [`next`](Self::next).
    #[must_use]
    pub fn declared(&self) -> usize {
        self.declared
    }

    /// Skips the current field, whose tag the caller does not know, and keeps it for
    /// [`finish`](Self::finish). `tag` is the result of [`next`](Self::next).
    ///
    /// # Errors
    /// - [`DecodeErrorKind::TooManyTags`] after [`MAX_UNKNOWN_TAGS`], if the reader's tag rules are
    ///   strict.
    /// - [`DecodeErrorKind::BudgetExceeded`] if keeping the field takes too much memory.
    pub fn unknown(&mut self, r: &mut Reader<'a>, tag: u32) -> Result<(), DecodeError> {
        self.unknown_count = self.unknown_count.saturating_add(1);
        if r.tag_rules() == TagRules::Strict && self.unknown_count > MAX_UNKNOWN_TAGS {
            return Err(r.error(
                "tagged fields",
                DecodeErrorKind::TooManyTags(MAX_UNKNOWN_TAGS),
            ));
        }
        let entry_at = r
            .position()
            .saturating_sub(self.entry.len().saturating_sub(r.remaining()));
        let _value = r.take(self.declared)?;
        let entry_len = self.entry.len().saturating_sub(r.remaining());
        self.open_at = None;
        match &mut self.unknown {
            Cow::Borrowed([]) => {
                self.run = self.entry;
                self.unknown = Cow::Borrowed(self.entry.get(..entry_len).unwrap_or_default());
            }
            Cow::Borrowed(view) if self.run_end_at == entry_at => {
                let longer = view.len().saturating_add(entry_len);
                self.unknown = Cow::Borrowed(self.run.get(..longer).unwrap_or_default());
            }
            kept => {
                r.charge(kept.len().saturating_add(entry_len))?;
                let entry = self.entry.get(..entry_len).unwrap_or_default();
                kept.to_mut().extend_from_slice(entry);
            }
        }
        self.run_end_at = r.position();
        let _ = tag;
        Ok(())
    }

    /// The unknown fields that the section held.
    #[must_use]
    pub fn finish(self) -> UnknownTags<'a> {
        UnknownTags {
            entries: self.unknown,
        }
    }
}

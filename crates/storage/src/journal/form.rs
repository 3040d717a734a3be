//! The file format of a journal.
//!
//! ```text
//! header     two copies, a block each; the one with the higher sequence counts
//!   magic i32, crc u32, length i32, version i32, sequence i64, capacity i64, start i64, id uuid,
//!   count i32, count * uuid
//! commit     begins at a block, and is filled up with zeros to the next
//!   magic i32, crc u32, length i32, position i64, id uuid, entries
//! entry
//!   1: name i16 + bytes, topic id uuid, segment i64, position i64, length i32, bytes
//!   2: name i16 + bytes, topic id uuid, first segment i64, end of segments i64
//! ```
//! All numbers are big-endian. A length counts everything from the magic on; a checksum (CRC-32C)
//! covers the bytes after it.

use ottla_records::crc32c;
use ottla_types::{Saturate, Uuid};
use ottla_wire::{DecodeError, Reader};

/// The disk's write unit. Every write begins and ends at a multiple of it.
pub(super) const BLOCK: usize = 4096;

/// Where the commits begin.
pub(super) const COMMITS_AT: u64 = 2 * BLOCK as u64;

const HEADER_MAGIC: i32 = 0x4f54_4a48;
const COMMIT_MAGIC: i32 = 0x4f54_4a43;
const VERSION: i32 = 1;

/// The number of leading bytes that the checksum does not cover.
const UNCHECKED: usize = 8;
/// The position of the length field.
const LENGTH_AT: usize = 8;
/// Bytes of a commit before its entries.
pub(super) const COMMIT_HEADER: usize = 36;

const BYTES: u8 = 1;
const VOID: u8 = 2;

/// The header of the journal file.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Header {
    /// Counts the headers that were written.
    pub(crate) sequence: i64,
    /// Bytes for commits, a multiple of [`BLOCK`].
    pub(crate) capacity: u64,
    /// The position of the first valid commit.
    pub(crate) start: u64,
    /// Identifies the journal. Repeated in each commit.
    pub(crate) id: Uuid,
    /// The registrations of this node under which the journal may be written back.
    pub(crate) incarnations: Vec<Uuid>,
}

/// The most incarnations that a header has room for.
const INCARNATIONS_MAX: usize = (BLOCK - 64) / 16;

/// A part of a commit.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Entry<'a> {
    /// The name of the partition's directory.
    pub name: &'a str,
    /// The topic that the partition belongs to.
    pub topic_id: Uuid,
    /// The content of the entry.
    pub content: Content<'a>,
}

/// The content of an entry.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Content<'a> {
    /// Bytes of a segment.
    Bytes {
        /// The base offset of the segment.
        segment: i64,
        /// Where in the segment's file they begin.
        position: u64,
        /// The bytes.
        bytes: &'a [u8],
    },
    /// Invalidates earlier entries for the segments with base offsets in `first..end`.
    Void {
        /// The first base offset.
        first: i64,
        /// The end of the range of base offsets, exclusive.
        end: i64,
    },
}

impl Header {
    /// A whole block.
    pub(super) fn encode(&self) -> Vec<u8> {
        let mut to = Vec::with_capacity(BLOCK);
        to.extend(HEADER_MAGIC.to_be_bytes());
        to.extend([0; 8]);
        to.extend(VERSION.to_be_bytes());
        to.extend(self.sequence.to_be_bytes());
        to.extend(self.capacity.to_be_bytes());
        to.extend(self.start.to_be_bytes());
        to.extend(self.id.0);
        let kept = self.incarnations.len().min(INCARNATIONS_MAX);
        let newest = self.incarnations.iter().rev().take(kept);
        let count: i32 = kept.saturate();
        to.extend(count.to_be_bytes());
        newest.for_each(|id| to.extend(id.0));
        seal(&mut to, 0);
        to.resize(BLOCK, 0);
        to
    }

    /// `None` if the block holds no whole header.
    pub(super) fn decode(block: &[u8]) -> Option<Self> {
        let body = checked(block, HEADER_MAGIC)?;
        let mut reader = Reader::trusted(body);
        let mut read = || -> Result<Option<Self>, DecodeError> {
            if reader.i32()? != VERSION {
                return Ok(None);
            }
            let (sequence, capacity) = (reader.i64()?, reader.i64()?);
            let (start, id) = (reader.i64()?, reader.uuid()?);
            let count: usize = reader.i32()?.saturate();
            let mut incarnations = reader.reserve(count)?;
            for _ in 0..count {
                incarnations.push(reader.uuid()?);
            }
            incarnations.reverse();
            Ok(Some(Self {
                sequence,
                capacity: capacity.saturate(),
                start: start.saturate(),
                id,
                incarnations,
            }))
        };
        let header = read().ok()??;
        let is_whole = header.capacity > 0 && header.capacity % BLOCK as u64 == 0;
        is_whole.then_some(header)
    }
}

impl Entry<'_> {
    /// Appends the entry to a commit.
    pub(super) fn encode(&self, to: &mut Vec<u8>) {
        begin_entry(to, self.kind(), self.name, self.topic_id);
        match self.content {
            Content::Bytes {
                segment,
                position,
                bytes,
            } => {
                end_bytes_header(to, segment, position, bytes.len());
                to.extend(bytes);
            }
            Content::Void { first, end } => {
                to.extend(first.to_be_bytes());
                to.extend(end.to_be_bytes());
            }
        }
    }

    const fn kind(&self) -> u8 {
        match self.content {
            Content::Bytes { .. } => BYTES,
            Content::Void { .. } => VOID,
        }
    }
}

/// Appends an entry of `length` bytes of a segment, without these bytes: they follow it.
pub(super) fn encode_before_bytes(
    to: &mut Vec<u8>,
    (name, topic_id): (&str, Uuid),
    (segment, position): (i64, u64),
    length: usize,
) {
    begin_entry(to, BYTES, name, topic_id);
    end_bytes_header(to, segment, position, length);
}

fn begin_entry(to: &mut Vec<u8>, kind: u8, name: &str, topic_id: Uuid) {
    let length: i16 = name.len().saturate();
    to.push(kind);
    to.extend(length.to_be_bytes());
    to.extend(name.as_bytes());
    to.extend(topic_id.0);
}

fn end_bytes_header(to: &mut Vec<u8>, segment: i64, position: u64, length: usize) {
    let length: i32 = length.saturate();
    to.extend(segment.to_be_bytes());
    to.extend(position.to_be_bytes());
    to.extend(length.to_be_bytes());
}

/// Appends the beginning of a commit.
pub(super) fn begin_commit(to: &mut Vec<u8>, position: u64, id: Uuid) {
    to.extend(COMMIT_MAGIC.to_be_bytes());
    to.extend([0; 8]);
    to.extend(position.to_be_bytes());
    to.extend(id.0);
}

/// Fills in the length and the checksum of the header or commit that begins at `from`.
pub(super) fn seal(bytes: &mut [u8], from: usize) {
    let Some(whole) = bytes.get_mut(from..) else {
        return;
    };
    let length: i32 = whole.len().saturate();
    if let Some(place) = whole.get_mut(LENGTH_AT..LENGTH_AT + 4) {
        place.copy_from_slice(&length.to_be_bytes());
    }
    let crc = crc32c(whole.get(UNCHECKED..).unwrap_or_default());
    if let Some(place) = whole.get_mut(4..UNCHECKED) {
        place.copy_from_slice(&crc.to_be_bytes());
    }
}

/// The first fields of a possible commit. Its checksum is not verified.
#[derive(Clone, Copy, Debug)]
pub(super) struct CommitStart {
    pub(super) has_magic: bool,
    pub(super) len: usize,
    pub(super) position: u64,
    pub(super) id: Uuid,
    /// Whether the first entry is neither segment bytes nor unwritten.
    pub(super) may_void: bool,
}

impl CommitStart {
    /// `None` if there are too few bytes.
    pub(super) fn parse(block: &[u8]) -> Option<Self> {
        let mut reader = Reader::trusted(block);
        let (magic, _crc) = (reader.i32().ok()?, reader.u32().ok()?);
        Some(Self {
            has_magic: magic == COMMIT_MAGIC,
            len: reader.i32().ok()?.saturate(),
            position: reader.i64().ok()?.saturate(),
            id: reader.uuid().ok()?,
            may_void: reader.u8().ok()? > BYTES,
        })
    }
}

/// The version in the header blocks, if it is not ours. A later version may have another checksum,
/// so two copies that agree are trusted without it.
pub(super) fn unknown_version(headers: &[u8]) -> Option<i32> {
    let version = |block: &[u8]| {
        let version = i32::from_be_bytes(*block.get(LENGTH_AT + 4..)?.first_chunk()?);
        (block.starts_with(&HEADER_MAGIC.to_be_bytes()) && version != VERSION).then_some(version)
    };
    let is_intact = |block: &&[u8]| checked(block, HEADER_MAGIC).is_some();
    let intact = headers.chunks(BLOCK).filter(is_intact).find_map(version);
    let second = headers.get(BLOCK..).and_then(version);
    intact.or_else(|| version(headers).filter(|first| Some(*first) == second))
}

/// The entries of the commit at `position` of the journal `id`; `None` if the bytes are not that commit,
/// or not all of it.
pub(super) fn decode_commit(bytes: &[u8], position: u64, id: Uuid) -> Option<Entries<'_>> {
    let mut reader = Reader::trusted(checked(bytes, COMMIT_MAGIC)?);
    let found: u64 = reader.i64().ok()?.saturate();
    (found == position && reader.uuid().ok()? == id).then_some(Entries(reader))
}

/// The bytes after the length field, if the magic and the checksum are right.
fn checked(bytes: &[u8], magic: i32) -> Option<&[u8]> {
    let mut reader = Reader::trusted(bytes);
    let (found, crc) = (reader.i32().ok()?, reader.u32().ok()?);
    let length = usize::try_from(reader.i32().ok()?).ok()?;
    let covered = bytes.get(UNCHECKED..length)?;
    (found == magic && crc32c(covered) == crc).then(|| covered.get(4..).unwrap_or_default())
}

/// The entries of a commit, in order.
#[derive(Clone, Debug)]
pub struct Entries<'a>(Reader<'a>);

impl<'a> Entries<'a> {
    /// The entries in `bytes`, the part of a commit after its header.
    #[must_use]
    pub fn of(bytes: &'a [u8]) -> Self {
        Self(Reader::trusted(bytes))
    }

    /// Bytes that are not read yet.
    pub(super) fn remaining(&self) -> usize {
        self.0.remaining()
    }

    fn read(&mut self) -> Result<Option<Entry<'a>>, DecodeError> {
        let reader = &mut self.0;
        let kind = reader.u8()?;
        let length = usize::try_from(reader.i16()?).unwrap_or_default();
        let Ok(name) = std::str::from_utf8(reader.take(length)?) else {
            return Ok(None);
        };
        let topic_id = reader.uuid()?;
        let content = match kind {
            BYTES => {
                let (segment, position) = (reader.i64()?, reader.i64()?);
                let length: usize = reader.i32()?.saturate();
                Content::Bytes {
                    segment,
                    position: position.saturate(),
                    bytes: reader.take(length)?,
                }
            }
            VOID => Content::Void {
                first: reader.i64()?,
                end: reader.i64()?,
            },
            _ => return Ok(None),
        };
        Ok(Some(Entry {
            name,
            topic_id,
            content,
        }))
    }
}

impl<'a> Iterator for Entries<'a> {
    type Item = Option<Entry<'a>>;

    /// Yields `Some(None)` for an invalid entry, and then ends.
    fn next(&mut self) -> Option<Self::Item> {
        if self.0.remaining() == 0 {
            return None;
        }
        let entry = self.read().ok().flatten();
        if entry.is_none() {
            self.0 = Reader::trusted(&[]);
        }
        Some(entry)
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    const ID: Uuid = Uuid([7; 16]);

    fn header(incarnations: usize) -> Header {
        Header {
            sequence: 3,
            capacity: 40_960,
            start: 8_192,
            id: ID,
            incarnations: (0..=u8::MAX)
                .cycle()
                .map(|n| Uuid([n; 16]))
                .take(incarnations)
                .collect(),
        }
    }

    #[test]
    fn a_header_is_read_as_it_was_written_and_no_byte_of_it_may_change() {
        let written = header(2).encode();
        assert_eq!(written.len(), BLOCK);
        assert_eq!(Header::decode(&written), Some(header(2)));
        for at in 0..92 {
            let mut damaged = written.clone();
            damaged[at] ^= 1;
            assert_eq!(Header::decode(&damaged), None, "byte {at}");
        }
        assert_eq!(Header::decode(&[]), None);
    }

    #[test]
    fn of_too_many_incarnations_the_newest_are_kept() {
        let many = header(INCARNATIONS_MAX + 1);
        let read = Header::decode(&many.encode()).unwrap();
        assert_eq!(read.incarnations, many.incarnations[1..]);
    }

    proptest! {
        #[test]
        fn entries_are_read_as_they_were_written(
            name in "[a-z.-]{1,40}",
            segment in 0..i64::MAX,
            position in 0..u64::from(u32::MAX),
            bytes in proptest::collection::vec(any::<u8>(), 0..200),
        ) {
            let entry = |content| Entry { name: &name, topic_id: ID, content };
            let entries = [
                entry(Content::Bytes { segment, position, bytes: &bytes }),
                entry(Content::Void { first: i64::MIN, end: segment }),
            ];
            let mut commit = Vec::new();
            begin_commit(&mut commit, 4096, ID);
            prop_assert_eq!(commit.len(), COMMIT_HEADER);
            entries.iter().for_each(|entry| entry.encode(&mut commit));
            seal(&mut commit, 0);
            prop_assert_eq!(CommitStart::parse(&commit).unwrap().len, commit.len());
            let read: Option<Vec<_>> = decode_commit(&commit, 4096, ID).unwrap().collect();
            prop_assert_eq!(read.unwrap(), entries);
            prop_assert!(decode_commit(&commit, 0, ID).is_none());
            prop_assert!(decode_commit(&commit, 4096, Uuid::ZERO).is_none());
            prop_assert!(decode_commit(&commit[..commit.len() - 1], 4096, ID).is_none());
        }

        #[test]
        fn whatever_bytes_are_read_to_an_end(bytes in proptest::collection::vec(any::<u8>(), 0..300)) {
            prop_assert!(Entries::of(&bytes).count() <= bytes.len());
        }
    }
}

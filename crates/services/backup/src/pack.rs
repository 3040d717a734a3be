//! Packs: objects that hold the parts, or the small chunks, of many topics.
//!
//! ```text
//! header | wrapped data key | entries | Directory | length of the directory u32 | CRC-32C of the directory
//! ```
//! Each entry is encrypted separately, and the state has its [`Slot`] and its checksum, so it can be read alone. An erasure
//! replaces entries with zeros, which leaves the slots of all others valid. Only erasures and searches need the directory.

use std::{fmt, ops::Range};

use bytes::Bytes;
use ottla_objects::{Bucket, Cipher};
use ottla_records::crc32c;
use ottla_tiering::StoreError;
use ottla_types::Saturate;

use crate::{
    archive::{corrupt, random_id},
    format::{self, HEADER_BYTES, Kind},
    manifest::Folder,
    state::Version,
};

/// The size at which a pack is closed.
pub(crate) const PACK_BYTES: u64 = 4 << 20;
/// The number of entries at which a pack is closed.
const MAX_ENTRIES: usize = 50_000;
const TRAILER_BYTES: usize = 8;

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct PackId {
    /// Whether its entries are parts, and not chunks.
    pub(crate) has_parts: bool,
    /// The time of the backup that wrote it.
    pub(crate) time: i64,
    pub(crate) number: u32,
}

impl PackId {
    pub(crate) fn parse(folder: &str, name: &str) -> Option<Self> {
        let (time, number) = name.split_once('-')?;
        let id = Self {
            has_parts: folder == "parts",
            time: time.parse().ok()?,
            number: u32::from_str_radix(number, 16).ok()?,
        };
        (id.to_string() == format!("{folder}/{name}")).then_some(id)
    }
}

impl fmt::Display for PackId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let folder = if self.has_parts { "parts" } else { "packs" };
        write!(f, "{folder}/{:013}-{:08x}", self.time, self.number)
    }
}

/// The location of an entry.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Slot {
    pub(crate) pack: PackId,
    /// The length of the pack's wrapped data key; 0 if the pack is not encrypted.
    pub(crate) key_length: u64,
    pub(crate) position: u64,
    pub(crate) length: u64,
}

impl Slot {
    pub(crate) const fn end(&self) -> u64 {
        self.position.saturating_add(self.length)
    }

    /// Its stored bytes, from `bytes` that begin at the position `start` of the pack.
    pub(crate) fn within<'a>(&self, bytes: &'a [u8], start: u64) -> Result<&'a [u8], StoreError> {
        slice(
            bytes,
            self.position.wrapping_sub(start)..self.end().wrapping_sub(start),
        )
    }
}

/// The position of a pack's wrapped data key.
pub(crate) const fn key_range(key_length: u64) -> Range<u64> {
    HEADER_BYTES..HEADER_BYTES.saturating_add(key_length)
}

fn slice(bytes: &[u8], range: Range<u64>) -> Result<&[u8], StoreError> {
    let range: Range<usize> = range.start.saturate()..range.end.saturate();
    bytes
        .get(range)
        .ok_or_else(|| corrupt("an entry lies outside of it"))
}

#[derive(Debug)]
pub(crate) struct Entry {
    pub(crate) folder: Folder,
    pub(crate) length: u64,
    pub(crate) is_erased: bool,
}

/// The entries of a pack, in their order.
#[derive(Debug)]
pub(crate) struct Directory {
    pub(crate) pack: PackId,
    pub(crate) key_length: u64,
    pub(crate) entries: Vec<Entry>,
}

impl Directory {
    /// The number of bytes from the start of the directory to the end of a pack that ends with `tail`.
    pub(crate) fn tail_length(tail: &[u8]) -> u64 {
        let length = tail
            .last_chunk::<TRAILER_BYTES>()
            .and_then(|it| it.first_chunk());
        u64::from(length.copied().map_or(0, u32::from_be_bytes)) + TRAILER_BYTES as u64
    }

    /// The directory of a pack that ends with `tail`.
    pub(crate) fn parse(tail: &[u8]) -> Result<Self, StoreError> {
        let start = tail.len().checked_sub(Self::tail_length(tail).saturate());
        let stored = start.and_then(|it| tail.get(it..tail.len() - TRAILER_BYTES));
        let stored = stored.filter(|it| tail.ends_with(&crc32c(it).to_be_bytes()));
        let stored = stored.ok_or_else(|| corrupt("its directory is damaged"))?;
        format::decode(stored, Version::V3).map_err(corrupt)
    }

    /// The directory of a whole pack, if its entries fill the pack exactly.
    fn of(object: &[u8]) -> Result<Self, StoreError> {
        let directory = Self::parse(format::open(Kind::Pack, object)?.1)?;
        let end = directory.slots().last().map(|it| it.0.end());
        if end != Some(object.len() as u64 - Self::tail_length(object)) {
            return Err(corrupt("its directory does not match its size"));
        }
        Ok(directory)
    }

    pub(crate) fn slots(&self) -> impl Iterator<Item = (Slot, &Entry)> {
        let mut position = key_range(self.key_length).end;
        self.entries.iter().map(move |entry| {
            let slot = Slot {
                pack: self.pack,
                key_length: self.key_length,
                position,
                length: entry.length,
            };
            position = slot.end();
            (slot, entry)
        })
    }

    /// The pack whose key and entries are `body`.
    fn finish(&self, mut body: Vec<u8>) -> Result<Bytes, StoreError> {
        let stored = format::encode(self, Version::V3).map_err(corrupt)?;
        body.extend(&stored);
        body.extend(u32::try_from(stored.len()).map_err(corrupt)?.to_be_bytes());
        body.extend(crc32c(&stored).to_be_bytes());
        Ok(format::wrap(Kind::Pack, Version::V3, &body).into())
    }
}

/// The pack `object` with zeros in place of the chosen entries; `None` if no entry is left.
pub(crate) fn erase(
    object: &[u8],
    is_chosen: impl Fn(Slot, &Entry) -> bool,
) -> Result<Option<Bytes>, StoreError> {
    let directory = Directory::of(object)?;
    let mut body = slice(object, key_range(directory.key_length))?.to_vec();
    let mut entries = Vec::new();
    for (slot, entry) in directory.slots() {
        let stored = slot.within(object, 0)?;
        let is_erased = entry.is_erased || is_chosen(slot, entry);
        if is_erased {
            body.resize(body.len() + stored.len(), 0);
        } else {
            body.extend_from_slice(stored);
        }
        entries.push(Entry {
            is_erased,
            ..*entry
        });
    }
    if entries.iter().all(|it| it.is_erased) {
        return Ok(None);
    }
    Directory {
        entries,
        ..directory
    }
    .finish(body)
    .map(Some)
}

/// The decrypted entries of a pack as one chunk or part. Any other object is returned unchanged.
///
/// # Errors
/// When the pack is damaged, or needs a key pair that is not configured.
pub fn unpack(bucket: &Bucket, object: Bytes) -> Result<Bytes, StoreError> {
    if format::open(Kind::Pack, &object).is_err() {
        return Ok(object);
    }
    let directory = Directory::of(&object)?;
    let cipher = Cipher::open(bucket, slice(&object, key_range(directory.key_length))?)?;
    let mut contents = Vec::new();
    for (slot, entry) in directory.slots() {
        let stored = slot.within(&object, 0)?;
        if !entry.is_erased || stored.iter().any(|it| *it != 0) {
            contents.extend_from_slice(&cipher.decrypt(stored)?);
        }
    }
    let kind = if directory.pack.has_parts {
        Kind::Part
    } else {
        Kind::Chunk
    };
    Ok(format::wrap(kind, Version::V3, &contents).into())
}

/// A pack that is ready to be written.
#[derive(Debug)]
pub(crate) struct NewPack {
    pub(crate) id: PackId,
    pub(crate) cipher: Cipher,
    pub(crate) object: Bytes,
}

#[derive(Debug)]
struct OpenPack {
    directory: Directory,
    cipher: Cipher,
    body: Vec<u8>,
}

/// Fills one pack after another in memory.
#[derive(Debug)]
pub(crate) struct PackBuilder {
    bucket: Bucket,
    next_id: PackId,
    open: Option<OpenPack>,
    pub(crate) closed: Vec<NewPack>,
}

impl PackBuilder {
    pub(crate) fn new(bucket: &Bucket, has_parts: bool, time: i64) -> Result<Self, StoreError> {
        let number = crc32c(&random_id()?.0);
        Ok(Self {
            bucket: bucket.clone(),
            next_id: PackId {
                has_parts,
                time,
                number,
            },
            open: None,
            closed: Vec::new(),
        })
    }

    pub(crate) fn add(&mut self, folder: Folder, contents: &[u8]) -> Result<Slot, StoreError> {
        let open = self.open.take().map_or_else(|| self.begin(), Ok)?;
        let OpenPack {
            directory,
            cipher,
            body,
        } = self.open.insert(open);
        let stored = cipher.encrypt(contents)?;
        let slot = Slot {
            pack: directory.pack,
            key_length: directory.key_length,
            position: HEADER_BYTES + body.len() as u64,
            length: stored.len() as u64,
        };
        body.extend(stored);
        directory.entries.push(Entry {
            folder,
            length: slot.length,
            is_erased: false,
        });
        if slot.end() >= PACK_BYTES || directory.entries.len() >= MAX_ENTRIES {
            self.close()?;
        }
        Ok(slot)
    }

    /// Moves the open pack, if any, to [`Self::closed`]. After a failure it stays open.
    pub(crate) fn close(&mut self) -> Result<(), StoreError> {
        if let Some(open) = &self.open {
            self.closed.push(NewPack {
                id: open.directory.pack,
                cipher: open.cipher.clone(),
                object: open.directory.finish(open.body.clone())?,
            });
        }
        self.open = None;
        Ok(())
    }

    fn begin(&mut self) -> Result<OpenPack, StoreError> {
        let (cipher, body) = Cipher::generate(&self.bucket)?;
        let directory = Directory {
            pack: self.next_id,
            key_length: body.len() as u64,
            entries: Vec::new(),
        };
        self.next_id.number = self.next_id.number.wrapping_add(1);
        Ok(OpenPack {
            directory,
            cipher,
            body,
        })
    }
}

/// Parses `bytes` as the end of a pack, and as the body of a pack with this directory.
pub(crate) fn fuzz(bytes: &[u8], directory: Option<Directory>) {
    drop(Directory::parse(bytes));
    if let Some(Ok(object)) = directory.map(|it| it.finish(bytes.to_vec()))
        && let Ok(Some(erased)) = erase(&object, |_, entry| entry.folder.is_some())
    {
        assert_eq!(erased.len(), object.len(), "an erasure has moved entries");
    }
}

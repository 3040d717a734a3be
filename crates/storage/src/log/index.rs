//! A sparse index of a segment: entries of fixed size in rising order. The older entries are in a file,
//! the newer ones in memory.
//!
//! Appends never wait for the file. The flusher takes the missing entries with
//! [`SparseIndex::missing`], writes them without a lock, and reports that with
//! [`SparseIndex::note_synced`]. Entries can also be written without a sync, for tools that read the
//! files of a log in use: [`SparseIndex::unwritten`] and [`SparseIndex::note_written`]. An index can always be
//! rebuilt from the log.

pub(super) mod builder;
pub(super) mod write;

use std::{fmt::Debug, io, sync::Arc};

use ottla_types::Saturate;

use super::error::unknown_version;
use crate::fs::File;

/// An entry of an index.
pub(crate) trait Entry: Copy + Debug + PartialEq {
    /// The size of an entry in the file.
    const SIZE: usize;
    /// Reads an entry from `SIZE` bytes.
    fn decode(bytes: &[u8]) -> Option<Self>;
    /// Writes an entry as `SIZE` bytes.
    fn encode(&self, to: &mut Vec<u8>);
    /// Fails if the entry in these bytes has a version, and that is unknown.
    fn check_version(_bytes: &[u8]) -> io::Result<()> {
        Ok(())
    }
}

/// An entry of `.index`: the position of a batch.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct OffsetEntry {
    /// Last offset of the batch, relative to the segment.
    pub(crate) relative: u32,
    /// Position of the batch in the file.
    pub(crate) position: u32,
}

/// An entry of `.timeindex`: the largest timestamp of all batches up to one.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct TimeEntry {
    pub(crate) timestamp: i64,
    /// Last offset of the batch with that timestamp, relative to the segment.
    pub(crate) relative: u32,
}

/// An entry of `.txnindex`: an aborted transaction.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct TxnEntry {
    pub(crate) producer_id: i64,
    pub(crate) first_offset: i64,
    /// Offset of the transaction marker.
    pub(crate) last_offset: i64,
    /// The last stable offset after the marker.
    pub(crate) last_stable_offset: i64,
}

impl Entry for OffsetEntry {
    const SIZE: usize = 8;

    fn decode(bytes: &[u8]) -> Option<Self> {
        let (relative, rest) = bytes.split_first_chunk()?;
        Some(Self {
            relative: u32::from_be_bytes(*relative),
            position: u32::from_be_bytes(*rest.first_chunk()?),
        })
    }

    fn encode(&self, to: &mut Vec<u8>) {
        to.extend(self.relative.to_be_bytes());
        to.extend(self.position.to_be_bytes());
    }
}

impl Entry for TimeEntry {
    const SIZE: usize = 12;

    fn decode(bytes: &[u8]) -> Option<Self> {
        let (timestamp, rest) = bytes.split_first_chunk()?;
        Some(Self {
            timestamp: i64::from_be_bytes(*timestamp),
            relative: u32::from_be_bytes(*rest.first_chunk()?),
        })
    }

    fn encode(&self, to: &mut Vec<u8>) {
        to.extend(self.timestamp.to_be_bytes());
        to.extend(self.relative.to_be_bytes());
    }
}

impl Entry for TxnEntry {
    const SIZE: usize = 34;

    fn check_version(bytes: &[u8]) -> io::Result<()> {
        match bytes {
            // A version above 255 is taken for damage.
            [0, version @ 1..=255, ..] => {
                Err(unknown_version("transaction index", (*version).into()))
            }
            _ => Ok(()),
        }
    }

    fn decode(bytes: &[u8]) -> Option<Self> {
        let (fields, _) = bytes.get(2..)?.as_chunks();
        let mut fields = fields.iter().copied().map(i64::from_be_bytes);
        Some(Self {
            producer_id: fields.next()?,
            first_offset: fields.next()?,
            last_offset: fields.next()?,
            last_stable_offset: fields.next()?,
        })
    }

    fn encode(&self, to: &mut Vec<u8>) {
        to.extend([0, 0]);
        for field in [
            self.producer_id,
            self.first_offset,
            self.last_offset,
            self.last_stable_offset,
        ] {
            to.extend(field.to_be_bytes());
        }
    }
}

/// An index of one segment.
#[derive(Debug)]
pub(crate) struct SparseIndex<E> {
    /// How many entries of the file are valid.
    on_disk: usize,
    /// The entries behind them.
    tail: Vec<E>,
    /// How many of `tail` are in the file already, but not synced.
    written: usize,
    /// Whether the file differs from the index, so that it must be written or cut.
    stale: bool,
    /// Whether the file exists.
    has_file: bool,
}

/// The entries in the file, which can be searched without a lock.
#[derive(Clone, Debug)]
pub(crate) struct OnDisk {
    pub(crate) file: Option<Arc<dyn File>>,
    pub(crate) count: usize,
}

/// Entries that the file lacks.
#[derive(Debug)]
pub(crate) struct MissingEntries {
    /// The length to which the file must be cut before they are written.
    pub(crate) keep: u64,
    pub(crate) bytes: Vec<u8>,
    count: usize,
}

impl<E: Entry> SparseIndex<E> {
    /// An index without entries and without a file.
    pub(crate) const fn empty() -> Self {
        Self {
            on_disk: 0,
            tail: Vec::new(),
            written: 0,
            stale: true,
            has_file: false,
        }
    }

    /// The index in a file of `len` bytes whose entries are valid.
    pub(crate) fn of_file(len: u64) -> Self {
        let len: usize = len.saturate();
        Self {
            on_disk: len / E::SIZE,
            tail: Vec::new(),
            written: 0,
            stale: !len.is_multiple_of(E::SIZE),
            has_file: true,
        }
    }

    pub(crate) const fn count(&self) -> usize {
        self.on_disk + self.tail.len()
    }

    /// Whether there is neither an entry nor a file.
    pub(crate) const fn is_blank(&self) -> bool {
        self.count() == 0 && !self.has_file
    }

    /// The entries in memory.
    pub(crate) fn tail(&self) -> &[E] {
        &self.tail
    }

    /// The number of entries before them, in the file.
    pub(crate) const fn on_disk(&self) -> usize {
        self.on_disk
    }

    pub(crate) fn push(&mut self, entry: E) {
        self.tail.push(entry);
        self.stale = true;
    }

    /// Removes all but the first `count` entries.
    pub(crate) fn keep(&mut self, count: usize) {
        self.tail.truncate(count.saturating_sub(self.on_disk));
        self.written = self.written.min(self.tail.len());
        if count < self.on_disk {
            self.on_disk = count;
            self.stale = true;
        }
    }

    /// The entries that the file lacks; `None` if the file equals the index.
    pub(crate) fn missing(&self) -> Option<MissingEntries> {
        self.stale.then(|| {
            let unwritten = self.tail.get(self.written..).unwrap_or_default();
            let mut bytes = Vec::with_capacity(unwritten.len() * E::SIZE);
            for entry in unwritten {
                entry.encode(&mut bytes);
            }
            MissingEntries {
                keep: ((self.on_disk + self.written) * E::SIZE).saturate(),
                bytes,
                count: self.tail.len(),
            }
        })
    }

    /// Notes that `pending` was written and synced. Entries that were added since stay in memory.
    pub(crate) fn note_synced(&mut self, pending: &MissingEntries) {
        self.tail.drain(..pending.count);
        self.tail.shrink_to_fit();
        self.on_disk += pending.count;
        self.written = 0;
        self.stale = !self.tail.is_empty();
        self.has_file = true;
    }

    /// The entries that the file lacks; `None` if there are none, even if the file must be cut.
    pub(crate) fn unwritten(&self) -> Option<MissingEntries> {
        self.missing().filter(|pending| !pending.bytes.is_empty())
    }

    /// Notes that `unwritten` was written, but not synced.
    pub(crate) fn note_written(&mut self, unwritten: &MissingEntries) {
        self.written = unwritten.count;
        self.has_file = true;
    }
}

impl MissingEntries {
    /// The length of the file once the entries are written.
    pub(crate) fn end(&self) -> u64 {
        let added: u64 = self.bytes.len().saturate();
        self.keep + added
    }
}

impl OnDisk {
    /// Reads `count` entries, from number `start` on.
    pub(crate) fn entries<E: Entry>(&self, start: usize, count: usize) -> io::Result<Vec<E>> {
        let Some(file) = &self.file else {
            return Ok(Vec::new());
        };
        let mut bytes = Vec::new();
        file.read_at(&mut bytes, count * E::SIZE, (start * E::SIZE).saturate())?;
        bytes.chunks_exact(E::SIZE).try_for_each(E::check_version)?;
        Ok(bytes.chunks_exact(E::SIZE).map_while(E::decode).collect())
    }

    /// The number of entries before the first that does not satisfy `before`.
    pub(crate) fn partition_point<E: Entry>(
        &self,
        before: impl Fn(&E) -> bool,
    ) -> io::Result<usize> {
        let (mut low, mut high) = (0, self.count);
        while high - low > BLOCK {
            let middle = low + (high - low) / 2;
            match self.entries::<E>(middle, 1)?.first() {
                Some(entry) if before(entry) => low = middle + 1,
                _ => high = middle,
            }
        }
        let block = self.entries::<E>(low, high - low)?;
        Ok(low + block.iter().take_while(|entry| before(entry)).count())
    }
}

/// How many entries the end of a search reads at once: about a page.
const BLOCK: usize = 512;

#[cfg(test)]
mod tests {
    use super::*;

    fn bytes_of<E: Entry>(entry: &E) -> Vec<u8> {
        let mut bytes = Vec::new();
        entry.encode(&mut bytes);
        assert_eq!(bytes.len(), E::SIZE);
        assert_eq!(E::decode(&bytes).as_ref(), Some(entry));
        bytes
    }

    const fn entry(relative: u32) -> OffsetEntry {
        OffsetEntry {
            relative,
            position: relative,
        }
    }

    #[test]
    fn entries_have_kafkas_bytes() {
        let entry = OffsetEntry {
            relative: 258,
            position: 4096,
        };
        assert_eq!(bytes_of(&entry), [0, 0, 1, 2, 0, 0, 16, 0]);
        let entry = TimeEntry {
            timestamp: 1_700_000_000_000,
            relative: 7,
        };
        assert_eq!(
            bytes_of(&entry),
            [0, 0, 1, 0x8b, 0xcf, 0xe5, 0x68, 0, 0, 0, 0, 7]
        );
        let entry = TxnEntry {
            producer_id: 1,
            first_offset: 2,
            last_offset: 3,
            last_stable_offset: 4,
        };
        let bytes = bytes_of(&entry);
        assert_eq!(bytes[..2], [0, 0]);
        assert_eq!([bytes[9], bytes[17], bytes[25], bytes[33]], [1, 2, 3, 4]);
    }

    #[test]
    fn entries_pushed_while_the_file_is_written_stay_in_memory() {
        let mut index = SparseIndex::empty();
        index.push(entry(1));
        index.push(entry(2));
        let pending = index.missing().unwrap();
        index.push(entry(3));
        assert_eq!((pending.keep, pending.bytes.len()), (0, 16));
        index.keep(3);
        assert_eq!(index.tail().len(), 3);
        index.keep(1);
        assert_eq!(index.count(), 1);
    }

    #[test]
    fn unsynced_entries_are_not_written_again() {
        let mut index = SparseIndex::empty();
        index.push(entry(1));
        index.push(entry(2));
        let unwritten = index.unwritten().unwrap();
        assert_eq!((unwritten.keep, unwritten.bytes.len()), (0, 16));
        index.note_written(&unwritten);
        assert!(index.unwritten().is_none());
        assert_eq!((index.on_disk(), index.tail().len()), (0, 2));
        index.push(entry(3));
        let pending = index.missing().unwrap();
        assert_eq!((pending.keep, pending.bytes.len()), (16, 8));
        index.note_synced(&pending);
        assert_eq!(index.on_disk(), 3);
        index.push(entry(4));
        let unwritten = index.unwritten().unwrap();
        index.note_written(&unwritten);
        index.keep(2);
        let pending = index.missing().unwrap();
        assert_eq!((pending.keep, pending.bytes.len()), (16, 0));
    }
}

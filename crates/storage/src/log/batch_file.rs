//! [`BatchFile`]: one file of batches, read without its log.

use std::{io, ops::Range, sync::Arc};

use ottla_records::AnyBatch;
use ottla_types::Offset;

use super::damage::walk::{Absence, Item, Walk};
use crate::fs::File;

/// Reads a file of batches in small steps, and finds the intact ones around damage. [`PartitionReader`](crate::PartitionReader) and
/// `ottla dump-log` read segments with it.
#[derive(Debug)]
pub struct BatchFile(pub(super) Walk);

/// A part of a [`BatchFile`].
#[derive(Debug)]
pub enum FilePart<'a> {
    /// A batch with a valid checksum and possible offsets.
    Batch {
        /// Its position in the file.
        position: u64,
        /// The batch.
        batch: AnyBatch<'a>,
    },
    /// Bytes without such a batch.
    Damage {
        /// Their positions in the file.
        bytes: Range<u64>,
        /// The offsets between the batches around them.
        offsets: Range<Offset>,
    },
}

impl BatchFile {
    /// Reads these `bytes` of `file`. A batch counts as damaged unless it lies within `offsets`.
    #[must_use]
    pub fn new(file: Arc<dyn File>, bytes: Range<u64>, offsets: Range<Offset>) -> Self {
        Self(Walk::of(file, bytes, offsets))
    }

    /// The next batch, or the damage before it; `None` at the end. Unreadable bytes count as damage, and fail [`Self::check`].
    pub fn next_part(&mut self) -> Option<FilePart<'_>> {
        Some(match self.0.next()? {
            Item::Batch(position, batch) => FilePart::Batch { position, batch },
            Item::Hole(hole) => FilePart::Damage {
                bytes: hole.bytes,
                offsets: hole.offsets,
            },
        })
    }

    /// The unchecked bytes at these positions, or fewer at the end. Call [`Self::check`] before you rely on them.
    pub fn bytes(&mut self, positions: Range<u64>) -> &[u8] {
        self.0.read(positions)
    }

    /// Whether there are only zeros from `position` on, as in preallocated space.
    pub fn is_blank_from(&mut self, position: u64) -> bool {
        let hole = super::damage::Hole {
            bytes: position..self.0.bytes.end,
            offsets: self.0.offsets.clone(),
        };
        self.0.absence(&hole) == Some(Absence::Blank)
    }

    /// Checks that all reads so far have succeeded.
    ///
    /// # Errors
    /// If the disk has refused one.
    pub fn check(&self) -> io::Result<()> {
        match self.0.has_failed() {
            true => Err(io::Error::other("the disk has refused a read")),
            false => Ok(()),
        }
    }
}

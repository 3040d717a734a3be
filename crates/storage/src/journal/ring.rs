//! The file of a journal as a ring: where the next commit goes, and what is free.
//!
//! Positions keep growing when the ring wraps, so that each commit has a unique one.

use std::{io, ops::Range, sync::Arc};

use ottla_types::{Saturate, Uuid};

use super::form::{BLOCK, COMMITS_AT, Header};
use crate::fs::File;

/// The open file of a journal.
#[derive(Debug)]
pub(super) struct Ring {
    /// `None` once it is closed.
    file: Option<Arc<dyn File>>,
    header: Header,
    /// The position after the last commit.
    end: u64,
    /// The position before which all commits are overwritten, except in `skipped`.
    wiped: u64,
    /// The unused positions at the end of the last lap. The file still has bytes of earlier laps there.
    skipped: Range<u64>,
    /// Memory for the next commit.
    pub(super) buffer: Vec<u8>,
}

impl Ring {
    pub(super) const fn new(file: Arc<dyn File>, header: Header) -> Self {
        Self {
            end: header.start,
            wiped: header.start,
            skipped: 0..0,
            file: Some(file),
            header,
            buffer: Vec::new(),
        }
    }

    /// Closes the file. All later writes fail.
    pub(super) fn close(&mut self) {
        self.file = None;
    }

    pub(super) const fn end(&self) -> u64 {
        self.end
    }

    pub(super) const fn id(&self) -> Uuid {
        self.header.id
    }

    /// The position that a commit of `len` bytes gets.
    pub(super) fn place(&self, len: usize) -> u64 {
        place(self.end, blocks(len), self.header.capacity)
    }

    /// Whether a commit of `len` bytes leaves `rest` bytes free.
    pub(super) fn has_room(&self, len: usize, rest: u64) -> bool {
        let end = self.place(len) + blocks(len) + rest;
        end - self.header.start <= self.header.capacity
    }

    /// Writes a commit of whole blocks, durably.
    pub(super) fn write(&mut self, position: u64, bytes: &[u8]) -> io::Result<()> {
        let end = position + blocks(bytes.len());
        debug_assert!(
            self.end <= position && end - self.header.start <= self.header.capacity,
            "J3: the commit at {position}..{end} overwrites one in {}..{}",
            self.header.start,
            self.end
        );
        if position > self.end {
            self.skipped = self.end..position;
        }
        self.end = end;
        let at = COMMITS_AT + position % self.header.capacity;
        opened(self.file.as_deref())?.write_durably(bytes, at)
    }

    /// Overwrites a part of the released commits before `position` with zeros. Returns `false` if none was left.
    pub(super) fn wipe_step(&mut self, position: u64) -> io::Result<bool> {
        let capacity = self.header.capacity;
        // The space of earlier positions has been used again.
        let oldest = self.end.saturating_sub(capacity);
        let (next, end) = if self.skipped.start.max(oldest) < self.skipped.end {
            (&mut self.skipped.start, self.skipped.end)
        } else {
            (&mut self.wiped, position.min(self.header.start))
        };
        let from = oldest.max(*next);
        let len = end
            .saturating_sub(from)
            .min(WIPE_BYTES)
            .min(capacity - from % capacity);
        if len > 0 {
            let (start, zeros) = aligned(vec![0; len.saturate()]);
            opened(self.file.as_deref())?.write_durably(
                zeros.get(start..).unwrap_or_default(),
                COMMITS_AT + from % capacity,
            )?;
            *next = from + len;
        }
        Ok(len > 0)
    }

    /// Durably releases everything before `start`.
    pub(super) fn begin_at(&mut self, start: u64) -> io::Result<()> {
        debug_assert!(
            (self.header.start..=self.end).contains(&start),
            "J3: the start {start} is outside {}..={}",
            self.header.start,
            self.end
        );
        if start == self.header.start {
            return Ok(());
        }
        let before = std::mem::replace(&mut self.header.start, start);
        self.write_header()
            .inspect_err(|_| self.header.start = before)
    }

    /// Writes the next header over the older of the two.
    pub(super) fn write_header(&mut self) -> io::Result<()> {
        self.header.sequence += 1;
        let copy = self.header.sequence.unsigned_abs() % 2;
        let block = aligned(self.header.encode());
        let (start, bytes) = &block;
        let bytes = bytes.get(*start..*start + BLOCK).unwrap_or_default();
        opened(self.file.as_deref())?.write_durably(bytes, copy * BLOCK as u64)
    }
}

fn opened(file: Option<&dyn File>) -> io::Result<&dyn File> {
    file.ok_or_else(|| io::Error::other("the journal is closed"))
}

/// The position of a commit of `len` bytes after `end`. A commit never wraps around the end of the
/// file.
pub(super) const fn place(end: u64, len: u64, capacity: u64) -> u64 {
    let left = capacity - end % capacity;
    if len > left { end + left } else { end }
}

/// Bytes of the blocks that `len` bytes take.
pub(super) const fn blocks(len: usize) -> u64 {
    len.next_multiple_of(BLOCK) as u64
}

/// The bytes for commits in a file of about this length.
pub(super) fn capacity(bytes: u64) -> u64 {
    bytes.next_multiple_of(BLOCK as u64).max(CAPACITY_MIN)
}

/// Copies bytes to a block-aligned address, as direct I/O requires. Returns their start index and
/// the new buffer.
fn aligned(bytes: Vec<u8>) -> (usize, Vec<u8>) {
    let mut moved = Vec::with_capacity(bytes.len() + BLOCK);
    let start = align(&mut moved);
    moved.extend(bytes);
    (start, moved)
}

/// Pads an empty vector up to a block-aligned address.
pub(super) fn align(buffer: &mut Vec<u8>) -> usize {
    let start = buffer.as_ptr().align_offset(BLOCK);
    buffer.resize(start, 0);
    start
}

/// The most bytes of one write of zeros, for which a commit may have to wait.
const WIPE_BYTES: u64 = 64 * BLOCK as u64;

/// Room for a few commits.
const CAPACITY_MIN: u64 = 64 * BLOCK as u64;

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    proptest! {
        #[test]
        fn commits_lie_behind_one_another_and_never_across_the_end(
            lens in proptest::collection::vec(1..100_000_usize, 1..200),
        ) {
            let capacity = capacity(0);
            let mut end = 0;
            for len in lens {
                let position = place(end, blocks(len), capacity);
                prop_assert!(position >= end && position - end < blocks(len));
                prop_assert!(position % capacity + blocks(len) <= capacity);
                end = position + blocks(len);
            }
        }
    }
}

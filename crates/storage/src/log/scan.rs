//! Reading the batches of a segment's file one after the other.

use std::io;

use ottla_records::{AnyBatch, AnyHeader, BatchError};
use ottla_types::Saturate;

use crate::fs::File;

/// Reads batch after batch between two positions of a file.
#[derive(Debug)]
pub(crate) struct Scan<'f> {
    file: &'f dyn File,
    position: u64,
    end: u64,
    /// How many bytes are read at once.
    chunk: u64,
    buffer: Vec<u8>,
    buffer_at: u64,
    /// The size of the last batch, if only its header was needed; 0 otherwise.
    skipped_size: u64,
}

/// A batch of which the header was read.
#[derive(Clone, Copy, Debug)]
pub(crate) struct ScannedBatch {
    pub(crate) position: u64,
    pub(crate) header: AnyHeader,
}

impl ScannedBatch {
    /// The size of the whole batch.
    pub(crate) fn size(&self) -> u64 {
        self.header.size_in_bytes().saturate()
    }
}

/// Why a scan ended early.
#[derive(Debug)]
pub(crate) enum ScanError {
    Io(io::Error),
    /// The bytes at this position are no batch.
    Bad {
        position: u64,
        error: BatchError,
    },
}

impl From<io::Error> for ScanError {
    fn from(error: io::Error) -> Self {
        Self::Io(error)
    }
}

impl<'f> Scan<'f> {
    /// Scans from `position`, where a batch begins, to `end`.
    pub(crate) const fn new(file: &'f dyn File, position: u64, end: u64) -> Self {
        Self::in_chunks(file, position, end, CHUNK)
    }

    /// The same, but reads `chunk` bytes at once.
    pub(crate) const fn in_chunks(file: &'f dyn File, position: u64, end: u64, chunk: u64) -> Self {
        Self {
            file,
            position,
            end,
            chunk,
            buffer: Vec::new(),
            buffer_at: 0,
            skipped_size: 0,
        }
    }

    /// Reads the header of the next batch, which must be complete before the end; `None` at the end.
    pub(crate) fn next(&mut self) -> Result<Option<ScannedBatch>, ScanError> {
        if self.position >= self.end {
            return Ok(None);
        }
        let (position, left) = (self.position, self.end - self.position);
        let bad = |error| ScanError::Bad { position, error };
        // Of large batches that are skipped, only the headers are read.
        let chunk = match self.skipped_size < LARGE {
            true => self.chunk,
            false => HEADER_BYTES,
        };
        let front = self.bytes(position, left.min(HEADER_BYTES), chunk)?;
        let header = AnyHeader::parse(front).map_err(bad)?;
        let found = ScannedBatch { position, header };
        if found.size() > left {
            return Err(bad(BatchError::Truncated {
                needed: header.size_in_bytes(),
                available: left.saturate(),
            }));
        }
        self.position = position + found.size();
        self.skipped_size = found.size();
        Ok(Some(found))
    }

    /// Like [`Self::next`], but a damaged batch ends the scan. An I/O error is still returned.
    pub(crate) fn next_intact(&mut self) -> io::Result<Option<ScannedBatch>> {
        match self.next() {
            Ok(found) => Ok(found),
            Err(ScanError::Bad { .. }) => Ok(None),
            Err(ScanError::Io(error)) => Err(error),
        }
    }

    /// Reads the whole batch.
    pub(crate) fn whole(&mut self, found: &ScannedBatch) -> Result<AnyBatch<'_>, ScanError> {
        let position = found.position;
        self.skipped_size = 0;
        let bytes = self.bytes(position, found.size(), self.chunk)?;
        match AnyBatch::parse(bytes) {
            Ok((batch, _)) => Ok(batch),
            Err(error) => Err(ScanError::Bad { position, error }),
        }
    }

    /// Returns `len` bytes at `position`, or fewer if the file is too short. If they are not buffered,
    /// `chunk` bytes are read.
    fn bytes(&mut self, position: u64, len: u64, chunk: u64) -> io::Result<&[u8]> {
        let held: u64 = self.buffer.len().saturate();
        let inside = position >= self.buffer_at && position + len <= self.buffer_at + held;
        if !inside {
            self.buffer.clear();
            self.buffer_at = position;
            let want = len.max(chunk).min(self.end - position);
            self.file
                .read_at(&mut self.buffer, want.saturate(), position)?;
        }
        let start: usize = (position - self.buffer_at).saturate();
        let len: usize = len.saturate();
        let end = (start + len).min(self.buffer.len());
        Ok(self.buffer.get(start..end).unwrap_or_default())
    }
}

/// Enough bytes for the header of a batch of any format.
const HEADER_BYTES: u64 = 61;
/// How many bytes are read at once by callers that need few batches.
const CHUNK: u64 = 16 << 10;
/// How many bytes are read at once by callers that read a whole segment.
pub(crate) const FULL_SCAN_BYTES: u64 = 1 << 20;
/// From this size on, skipping a batch with a new read costs less than copying it.
const LARGE: u64 = 4 << 10;

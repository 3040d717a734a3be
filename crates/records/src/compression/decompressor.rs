//! Decompression of batches, one after the other, with buffers that are kept between them.

use std::{fmt, ops::Range};

use ottla_types::effort;

use super::{
    Compression, CompressionError, OutputLimit, gzip::Gzip, lz4::Lz4, snappy::Snappy,
    zstandard::Zstandard,
};
use crate::{
    RecordFault,
    cursor::{Cursor, Input, widen},
    record::{Skimmed, skim_record},
};

/// The variant of a codec's framing, which depends on the format and the origin of the batch.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) enum Framing {
    /// The framing of stored batches in format versions (magic) 1 and 2.
    #[default]
    Standard,
    /// The part of `Standard` from which Java's decoders get the same bytes. A leader requires it
    /// of new batches.
    Produced,
    /// The framing in format version 0, where the header checksum of LZ4 also covers the magic
    /// number of the frame.
    Magic0,
}

/// Decompresses the records of batches, and keeps its buffers from one batch to the next.
///
/// A thread or connection that reads batches keeps one decompressor. Its memory is bounded by the
/// [`OutputLimit`], for Zstandard in addition by the window that the compressed data ask for (at
/// most 128 MiB).
#[derive(Default)]
pub struct Decompressor {
    limit: OutputLimit,
    codecs: Codecs,
    chunk: Vec<u8>,
    plain: Vec<u8>,
}

#[derive(Default)]
struct Codecs {
    gzip: Option<Box<Gzip>>,
    snappy: Snappy,
    lz4: Lz4,
    zstd: Option<Zstandard>,
}

impl Decompressor {
    /// A decompressor with the default [`OutputLimit`].
    #[must_use]
    pub fn new() -> Self {
        Self::default()
    }

    /// A decompressor that refuses batches which decompress to more than `limit`.
    #[must_use]
    pub fn with_limit(limit: OutputLimit) -> Self {
        Self {
            limit,
            ..Self::default()
        }
    }

    pub(crate) const fn limit(&self) -> OutputLimit {
        self.limit
    }

    /// Changes the limit, from the next batch on.
    pub fn set_limit(&mut self, limit: OutputLimit) {
        self.limit = limit;
    }

    /// The size of the buffers and of Zstandard's window, in bytes.
    #[doc(hidden)]
    #[must_use]
    pub fn memory_bytes(&self) -> usize {
        let zstd = self.codecs.zstd.as_ref().map_or(0, Zstandard::memory_bytes);
        let buffers = self.chunk.capacity().saturating_add(self.plain.capacity());
        buffers.saturating_add(zstd)
    }

    /// Decompresses `bytes`. The result borrows from a buffer, which the next call overwrites.
    ///
    /// # Errors
    /// The errors of [`Compression::decompress`].
    pub fn decompress(
        &mut self,
        codec: Compression,
        bytes: &[u8],
    ) -> Result<&[u8], CompressionError> {
        self.decompress_framed(codec, Framing::Standard, bytes)
    }

    pub(crate) fn decompress_framed(
        &mut self,
        codec: Compression,
        framing: Framing,
        bytes: &[u8],
    ) -> Result<&[u8], CompressionError> {
        let mut plain = std::mem::take(&mut self.plain);
        plain.clear();
        plain.shrink_to(KEPT);
        let outcome = self.stream(codec, framing, bytes).and_then(|mut stream| {
            while stream.refill()? {
                plain.extend_from_slice(stream.ready());
            }
            Ok(())
        });
        self.plain = plain;
        outcome.map(|()| self.plain.as_slice())
    }

    /// The result of the last [`decompress`](Self::decompress).
    pub(crate) fn into_plain(self) -> Vec<u8> {
        self.plain
    }

    /// Starts to decompress `bytes` in pieces.
    pub(crate) fn stream<'d>(
        &'d mut self,
        codec: Compression,
        framing: Framing,
        bytes: &'d [u8],
    ) -> Result<Stream<'d>, CompressionError> {
        if self.chunk.capacity() > KEPT {
            self.chunk = Vec::new();
        }
        let active = match codec {
            Compression::None => Active::Plain,
            Compression::Gzip => {
                Active::Gzip(self.codecs.gzip.get_or_insert_default().start(framing))
            }
            Compression::Snappy => Active::Snappy(self.codecs.snappy.start(framing)),
            Compression::Lz4 => Active::Lz4(self.codecs.lz4.start(framing)),
            Compression::Zstd => Active::Zstd(Zstandard::start(&mut self.codecs.zstd, framing)?),
        };
        Ok(Stream {
            active,
            input: bytes,
            out: &mut self.chunk,
            ready: 0..0,
            produced: 0,
            compressed: bytes.len(),
            limit: self.limit,
        })
    }
}

impl fmt::Debug for Decompressor {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Decompressor")
            .field("limit", &self.limit)
            .finish_non_exhaustive()
    }
}

/// Largest capacity, in bytes, with which an output buffer is kept for the next batch.
const KEPT: usize = 1 << 20;

/// The compression ratio up to which the size of a request explains its work.
const ORDINARY_RATIO: usize = 4;
/// The output below which no work is reported.
const MIN_METERED: usize = 32 << 10;
/// The compression ratio and the output above which a batch counts as large.
const LARGE_RATIO: usize = 16;
const MIN_LARGE: usize = 2 << 20;
/// The output above which a batch is large at any ratio.
const MAX_UNMETERED: usize = 16 << 20;
const NANOS_PER_BYTE: u64 = 1;

enum Active<'d> {
    Plain,
    Gzip(&'d mut Gzip),
    Snappy(&'d mut Snappy),
    Lz4(&'d mut Lz4),
    Zstd(&'d mut Zstandard),
}

/// The decompressed bytes of one batch, of which only a piece is in memory at a time.
pub(crate) struct Stream<'d> {
    active: Active<'d>,
    input: &'d [u8],
    out: &'d mut Vec<u8>,
    ready: Range<usize>,
    /// Number of bytes decompressed so far, with those in `ready`.
    produced: usize,
    /// The size of the whole input.
    compressed: usize,
    limit: OutputLimit,
}

impl Stream<'_> {
    /// The decompressed bytes that have not been read yet.
    fn ready(&self) -> &[u8] {
        self.out.get(self.ready.clone()).unwrap_or_default()
    }

    /// [`skim_record`], which is faster on a slice. Most records lie within one piece.
    #[inline]
    pub(crate) fn skim_record(&mut self) -> Result<Skimmed, RecordFault> {
        let mut piece = Cursor::new(self.ready());
        match skim_record(&mut piece) {
            Ok(record) => {
                self.ready.start = self.ready.end.wrapping_sub(piece.rest().len());
                Ok(record)
            }
            // The record continues in the next piece, or the second attempt finds its fault too.
            Err(_) => self.skim_across_pieces(),
        }
    }

    #[cold]
    #[inline(never)]
    fn skim_across_pieces(&mut self) -> Result<Skimmed, RecordFault> {
        skim_record(self)
    }

    /// Replaces the current piece by the next one. False at the end of the batch.
    fn refill(&mut self) -> Result<bool, CompressionError> {
        let left = self.limit.0.saturating_sub(self.produced);
        self.ready = match &mut self.active {
            Active::Plain => {
                self.out.clear();
                self.out.extend_from_slice(self.input);
                self.input = &[];
                0..self.out.len()
            }
            Active::Gzip(gzip) => gzip.fill(&mut self.input, self.out)?,
            Active::Snappy(snappy) => snappy.fill(&mut self.input, self.out, left, self.limit)?,
            Active::Lz4(lz4) => lz4.fill(&mut self.input, self.out)?,
            Active::Zstd(zstd) => zstd.fill(&mut self.input, self.out)?,
        };
        self.produced = self.produced.saturating_add(self.ready.len());
        if self.produced > self.limit.0 {
            return Err(CompressionError::Limit(self.limit));
        }
        if self.produced
            > self
                .compressed
                .saturating_mul(ORDINARY_RATIO)
                .clamp(MIN_METERED, MAX_UNMETERED)
        {
            self.report_piece()?;
        }
        Ok(!self.ready.is_empty())
    }

    /// Reports the work for the current piece. The output counts as memory even if it is only skimmed, since the window of
    /// Zstandard may hold all of it.
    fn report_piece(&self) -> Result<(), CompressionError> {
        let large = self
            .compressed
            .saturating_mul(LARGE_RATIO)
            .clamp(MIN_LARGE, MAX_UNMETERED);
        let work = effort::estimate(self.ready.len(), NANOS_PER_BYTE);
        effort::report(work, self.produced > large).map_err(|_| CompressionError::Interrupted)
    }
}

impl Input for Stream<'_> {
    #[inline]
    fn byte(&mut self) -> Result<u8, RecordFault> {
        loop {
            if let Some(&byte) = self.ready().first() {
                self.ready.start = self.ready.start.wrapping_add(1);
                return Ok(byte);
            }
            if !self.refill()? {
                return Err(RecordFault::Ended);
            }
        }
    }

    #[inline]
    fn skip(&mut self, count: u64) -> Result<(), RecordFault> {
        let mut left = count;
        loop {
            let here = widen(self.ready.len());
            if left <= here {
                let step = usize::try_from(left).unwrap_or_default();
                self.ready.start = self.ready.start.saturating_add(step);
                return Ok(());
            }
            left = left.saturating_sub(here);
            if !self.refill()? {
                return Err(RecordFault::Ended);
            }
        }
    }

    #[inline]
    fn position(&self) -> u64 {
        widen(self.produced.saturating_sub(self.ready.len()))
    }

    fn at_end(&mut self) -> Result<bool, RecordFault> {
        while self.ready.is_empty() {
            if !self.refill()? {
                return Ok(true);
            }
        }
        Ok(false)
    }
}

//! Snappy. Java clients send a stream of blocks in the framing of the xerial library; librdkafka
//! may send a single block without framing.

use std::ops::Range;

use super::{Compression, CompressionError, Framing, MAX_EMPTY_STREAMS, OutputLimit};
use crate::cursor::Cursor;

/// Decompresses Snappy data, block by block.
#[derive(Default)]
pub(crate) struct Snappy {
    stage: Stage,
    framing: Framing,
}

#[derive(Clone, Copy, Default, PartialEq, Eq)]
enum Stage {
    #[default]
    Start,
    Chunks,
}

impl Snappy {
    pub(crate) fn start(&mut self, framing: Framing) -> &mut Self {
        self.framing = framing;
        self.stage = Stage::Start;
        self
    }

    /// Decompresses the next block. `left` is the number of bytes that the limit still allows.
    pub(crate) fn fill(
        &mut self,
        input: &mut &[u8],
        out: &mut Vec<u8>,
        left: usize,
        limit: OutputLimit,
    ) -> Result<Range<usize>, CompressionError> {
        while let Some(block) = self.next_block(input)? {
            let range = decode_block(block, out, left, limit)?;
            if !range.is_empty() {
                return Ok(range);
            }
        }
        Ok(0..0)
    }

    /// Takes the next block from `input`; `None` at the end.
    fn next_block<'a>(
        &mut self,
        input: &mut &'a [u8],
    ) -> Result<Option<&'a [u8]>, CompressionError> {
        if self.stage == Stage::Start {
            self.stage = Stage::Chunks;
            if !input.starts_with(MAGIC) {
                return Ok(Some(std::mem::take(input)));
            }
            // Java does not look at the versions in the first header.
            *input = input.get(HEADER_LEN..).ok_or(ENDED)?;
        }
        // Several streams may follow each other, each with its own header.
        let mut headers = 0usize;
        while let Some(versions) = input.strip_prefix(MAGIC) {
            *input = input.get(HEADER_LEN..).ok_or(ENDED)?;
            headers = headers.saturating_add(1);
            if self.framing == Framing::Produced {
                if Cursor::new(versions).i32() < Some(1) {
                    return Err(unreadable(
                        "a stream with a version below 1; write version 1",
                    ));
                }
                if headers > MAX_EMPTY_STREAMS {
                    return Err(unreadable("so many empty streams; leave them out"));
                }
            }
        }
        let mut cursor = Cursor::new(std::mem::take(input));
        // One to three bytes at the end are ignored, as in Java.
        let Some(length) = cursor.i32() else {
            return Ok(None);
        };
        let length = usize::try_from(length).map_err(|_| malformed("chunk length"))?;
        let block = cursor.take(length).ok_or(ENDED)?;
        *input = cursor.rest();
        Ok(Some(block))
    }
}

/// Checks the headers of a producer's streams, and the lengths of their blocks.
pub(crate) fn check_headers(mut bytes: &[u8]) -> Result<(), CompressionError> {
    let mut snappy = Snappy::default();
    snappy.start(Framing::Produced);
    while let Some(block) = snappy.next_block(&mut bytes)? {
        declared_length(block)?;
    }
    Ok(())
}

/// The decompressed length with which a block begins, and for which memory is allocated.
///
/// Lengths that no Snappy data of this size can have are refused: three compressed bytes give at
/// most 64.
fn declared_length(block: &[u8]) -> Result<usize, CompressionError> {
    if block.is_empty() {
        return Err(ENDED);
    }
    let declared = snap::raw::decompress_len(block).map_err(|_| malformed("block length"))?;
    if declared > block.len().saturating_mul(STRETCH) {
        return Err(malformed("block length"));
    }
    Ok(declared)
}

/// Decompresses one block.
fn decode_block(
    block: &[u8],
    out: &mut Vec<u8>,
    left: usize,
    limit: OutputLimit,
) -> Result<Range<usize>, CompressionError> {
    let declared = declared_length(block)?;
    if declared > left {
        return Err(CompressionError::Limit(limit));
    }
    if out.len() < declared {
        // A doubled capacity could be too large to keep for the next batch.
        out.reserve_exact(declared.saturating_sub(out.len()));
        out.resize(declared, 0);
    }
    let written = snap::raw::Decoder::new()
        .decompress(block, out.get_mut(..declared).unwrap_or_default())
        .map_err(|_| malformed("block"))?;
    Ok(0..written)
}

pub(crate) fn compress(plain: &[u8], out: &mut Vec<u8>) -> Result<(), CompressionError> {
    let failed = |_| CompressionError::Encode(Compression::Snappy);
    out.extend_from_slice(MAGIC);
    out.extend_from_slice(&[0, 0, 0, 1, 0, 0, 0, 1]);
    let mut encoder = snap::raw::Encoder::new();
    let mut block = vec![0; snap::raw::max_compress_len(BLOCK)];
    for chunk in plain.chunks(BLOCK) {
        let length = encoder.compress(chunk, &mut block).map_err(failed)?;
        let prefix =
            u32::try_from(length).map_err(|_| CompressionError::Encode(Compression::Snappy))?;
        out.extend_from_slice(&prefix.to_be_bytes());
        out.extend_from_slice(block.get(..length).unwrap_or_default());
    }
    Ok(())
}

const MAGIC: &[u8] = &[0x82, b'S', b'N', b'A', b'P', b'P', b'Y', 0];
/// Length of the header: the magic bytes, the version, and the oldest compatible version.
const HEADER_LEN: usize = 16;
/// Bytes that go into one block when compressing.
const BLOCK: usize = 32 << 10;
/// Decompressed bytes per compressed byte, at most: 64 / 3, rounded up.
const STRETCH: usize = 22;
const ENDED: CompressionError = CompressionError::Ended(Compression::Snappy);

const fn unreadable(part: &'static str) -> CompressionError {
    CompressionError::UnreadableInJava {
        codec: Compression::Snappy,
        part,
    }
}

const fn malformed(part: &'static str) -> CompressionError {
    CompressionError::Malformed {
        codec: Compression::Snappy,
        part,
    }
}

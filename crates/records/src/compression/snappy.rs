//! Snappy. Java clients send a stream of blocks in the framing of the xerial library; librdkafka
//! may send a single block without framing.

use std::ops::Range;

use super::{Compression, CompressionError, OutputLimit};
use crate::cursor::Cursor;

/// Decompresses Snappy data, block by block.
#[derive(Default)]
pub(crate) struct Snappy {
    stage: Stage,
}

#[derive(Clone, Copy, Default, PartialEq, Eq)]
enum Stage {
    #[default]
    Start,
    Chunks,
}

impl Snappy {
    pub(crate) fn start(&mut self) -> &mut Self {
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
        if self.stage == Stage::Start {
            self.stage = Stage::Chunks;
            if !input.starts_with(MAGIC) {
                let block = std::mem::take(input);
                return decode_block(block, out, left, limit);
            }
        }
        loop {
            if input.is_empty() {
                return Ok(0..0);
            }
            // Several streams may follow each other, each with its own header.
            if input.starts_with(MAGIC) {
                *input = input.get(HEADER_LEN..).ok_or(ENDED)?;
                continue;
            }
            let mut cursor = Cursor::new(input);
            // One to three bytes at the end are ignored, as in Java.
            let Some(length) = cursor.i32() else {
                *input = &[];
                return Ok(0..0);
            };
            let length = usize::try_from(length).map_err(|_| malformed("chunk length"))?;
            let block = cursor.take(length).ok_or(ENDED)?;
            *input = cursor.rest();
            let range = decode_block(block, out, left, limit)?;
            if !range.is_empty() {
                return Ok(range);
            }
        }
    }
}

/// Decompresses one block.
///
/// A block begins with its decompressed length, for which memory is allocated. Lengths that no
/// Snappy data of this size can have are refused: three compressed bytes give at most 64.
fn decode_block(
    block: &[u8],
    out: &mut Vec<u8>,
    left: usize,
    limit: OutputLimit,
) -> Result<Range<usize>, CompressionError> {
    if block.is_empty() {
        return Err(ENDED);
    }
    let declared = snap::raw::decompress_len(block).map_err(|_| malformed("block length"))?;
    if declared > block.len().saturating_mul(STRETCH) {
        return Err(malformed("block length"));
    }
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

const fn malformed(part: &'static str) -> CompressionError {
    CompressionError::Malformed {
        codec: Compression::Snappy,
        part,
    }
}

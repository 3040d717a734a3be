//! The `.log` object: the segment file in chunks, each optionally compressed and then optionally encrypted.

use std::ops::Range;

use bytes::Bytes;
use ottla_types::Saturate;

use super::{MAX_CHUNK_SIZE, MAX_SEGMENT_BYTES};
use crate::{
    error::{StoreResult, corrupt, unavailable},
    keys::{DataKey, ENCRYPTION_OVERHEAD},
};

/// The most chunks of a compressed segment: 2 GiB in chunks of 512 bytes.
pub(crate) const MAX_COMPRESSED_CHUNKS: u64 = 1 << 22;
/// The default of zstd, which the plugin uses.
const LEVEL: i32 = 3;

/// The positions of the chunks in the segment file and in the object.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct ChunkIndex {
    pub(crate) chunk_size: u64,
    pub(crate) file_size: u64,
    /// The bytes that encryption adds to each chunk.
    pub(crate) overhead: u64,
    /// For a compressed segment: the position of each chunk in the object, and the object's size.
    positions: Option<Vec<u64>>,
}

impl ChunkIndex {
    /// `sizes` has the stored size of each chunk if the segment is compressed.
    pub(crate) fn new(
        chunk_size: u64,
        file_size: u64,
        is_encrypted: bool,
        sizes: Option<&[u32]>,
    ) -> StoreResult<Self> {
        if !(1..=MAX_CHUNK_SIZE).contains(&chunk_size) || file_size > MAX_SEGMENT_BYTES {
            return Err(corrupt(format_args!(
                "a segment of {file_size} bytes in chunks of {chunk_size} bytes exceeds the limits"
            )));
        }
        let mut index = Self {
            chunk_size,
            file_size,
            overhead: if is_encrypted { ENCRYPTION_OVERHEAD } else { 0 },
            positions: None,
        };
        if let Some(sizes) = sizes {
            // More than zstd adds to incompressible data.
            let longest = chunk_size.min(file_size);
            let possible = 1..=longest + longest / 128 + 1024;
            if sizes.len() as u64 != index.count()
                || !sizes.iter().all(|it| possible.contains(&u64::from(*it)))
            {
                return Err(corrupt("the sizes of its chunks do not fit the segment"));
            }
            let mut positions = Vec::with_capacity(sizes.len() + 1);
            let mut position = 0;
            positions.push(position);
            for size in sizes {
                position += u64::from(*size);
                positions.push(position);
            }
            index.positions = Some(positions);
        }
        Ok(index)
    }

    pub(crate) const fn count(&self) -> u64 {
        self.file_size.div_ceil(self.chunk_size)
    }

    pub(crate) const fn is_compressed(&self) -> bool {
        self.positions.is_some()
    }

    /// Whether the object differs from the segment file, so that only whole chunks can be read.
    pub(crate) const fn is_transformed(&self) -> bool {
        self.is_compressed() || self.overhead > 0
    }

    pub(crate) fn stored_size(&self) -> u64 {
        self.stored_position(self.file_size)
    }

    /// The stored size of the last chunk; 0 if there is none.
    pub(crate) fn last_stored_size(&self) -> u64 {
        self.stored_size() - self.stored_position(self.count().saturating_sub(1) * self.chunk_size)
    }

    /// The bytes of the object for `range` of the file. In a transformed segment, it must consist of whole chunks.
    pub(crate) fn stored_range(&self, range: &Range<u64>) -> Range<u64> {
        self.stored_position(range.start)..self.stored_position(range.end)
    }

    fn stored_position(&self, position: u64) -> u64 {
        let chunks = position.div_ceil(self.chunk_size);
        match &self.positions {
            Some(positions) => positions[Saturate::<usize>::saturate(chunks)],
            None => position + chunks * self.overhead,
        }
    }

    pub(crate) fn heap_bytes(&self) -> u64 {
        self.positions
            .as_ref()
            .map_or(0, |positions| positions.len() as u64 * 8)
    }

    /// The stored sizes of a compressed segment's chunks.
    pub(crate) fn sizes(&self) -> Option<Vec<u32>> {
        let pairs = self.positions.as_ref()?.windows(2);
        Some(pairs.map(|pair| (pair[1] - pair[0]).saturate()).collect())
    }

    /// Restores the whole chunks in `range` of the file from their [stored bytes](Self::stored_range).
    pub(crate) fn decode(
        &self,
        range: &Range<u64>,
        stored: Bytes,
        key: Option<&DataKey>,
    ) -> StoreResult<Bytes> {
        let mut stored = Vec::from(stored);
        let mut rest = stored.as_mut_slice();
        let mut out = vec![0; (range.end - range.start).saturate()];
        let mut zstd = self
            .is_compressed()
            .then(zstd::bulk::Decompressor::new)
            .transpose()
            .map_err(unavailable)?;
        let mut start = range.start;
        for plain in out.chunks_mut(self.chunk_size.saturate()) {
            let end = start + plain.len() as u64;
            let damaged = || {
                corrupt(format_args!(
                    "the chunk at position {start} of the segment is damaged"
                ))
            };
            let size: usize = (self.stored_position(end) - self.stored_position(start)).saturate();
            let chunk = rest.split_off_mut(..size).ok_or_else(damaged)?;
            let chunk = match key {
                Some(key) => key.decrypt(chunk).map_err(|_| damaged())?,
                None => chunk,
            };
            let is_whole = match &mut zstd {
                Some(zstd) => zstd
                    .decompress_to_buffer(chunk, plain)
                    .is_ok_and(|it| it == plain.len()),
                None if chunk.len() == plain.len() => {
                    plain.copy_from_slice(chunk);
                    true
                }
                None => false,
            };
            if !is_whole {
                return Err(damaged());
            }
            start = end;
        }
        Ok(out.into())
    }
}

/// Transforms whole chunks. Returns the stored bytes and, with compression, the stored size of each chunk.
pub(crate) fn encode(
    plain: Vec<u8>,
    chunk_size: u64,
    is_compressed: bool,
    key: Option<&DataKey>,
) -> StoreResult<(Bytes, Vec<u32>)> {
    if !is_compressed && key.is_none() {
        return Ok((plain.into(), Vec::new()));
    }
    let mut zstd = is_compressed
        .then(|| zstd::bulk::Compressor::new(LEVEL))
        .transpose()
        .map_err(unavailable)?;
    let (mut out, mut sizes) = (Vec::new(), Vec::new());
    for chunk in plain.chunks(chunk_size.saturate()) {
        let start = out.len();
        // A frame that is compressed in one call states its content size, which the plugin needs.
        let frame = zstd
            .as_mut()
            .map(|zstd| zstd.compress(chunk))
            .transpose()
            .map_err(unavailable)?;
        let chunk = frame.as_deref().unwrap_or(chunk);
        match key {
            Some(key) => key.encrypt(chunk, &mut out)?,
            None => out.extend_from_slice(chunk),
        }
        if is_compressed {
            sizes.push((out.len() - start).saturate());
        }
    }
    out.shrink_to_fit();
    Ok((out.into(), sizes))
}

/// The manifest's form of the sizes: a zstd frame of their count, all but the last as differences from the smallest,
/// and the last.
pub(crate) fn encode_sizes(sizes: &[u32]) -> StoreResult<Vec<u8>> {
    let mut out = Saturate::<u32>::saturate(sizes.len())
        .to_be_bytes()
        .to_vec();
    if let Some((last, others)) = sizes.split_last() {
        if let Some((base, largest)) = others.iter().min().zip(others.iter().max()) {
            let width = (1..4)
                .find(|width| (largest - base) >> (8 * width) == 0)
                .unwrap_or(4u8);
            out.extend_from_slice(&base.to_be_bytes());
            out.push(width);
            for size in others {
                out.extend_from_slice(&(size - base).to_be_bytes()[usize::from(4 - width)..]);
            }
        }
        out.extend_from_slice(&last.to_be_bytes());
    }
    zstd::bulk::compress(&out, LEVEL).map_err(unavailable)
}

/// Reverses [`encode_sizes`].
pub(crate) fn decode_sizes(frame: &[u8]) -> Option<Vec<u32>> {
    let length = zstd::zstd_safe::get_frame_content_size(frame).ok()??;
    if length > MAX_COMPRESSED_CHUNKS * 4 + 9 {
        return None;
    }
    let bytes = zstd::bulk::decompress(frame, length.saturate()).ok()?;
    let mut rest = bytes.as_slice();
    let mut number = |width: usize| {
        Some(
            rest.split_off(..width)?
                .iter()
                .fold(0, |sum, byte| sum << 8 | u32::from(*byte)),
        )
    };
    let count = number(4).filter(|count| u64::from(*count) <= MAX_COMPRESSED_CHUNKS)?;
    let mut sizes = Vec::new();
    if count > 1 {
        let base = number(4)?;
        let width = number(1)
            .filter(|width| (1..=4).contains(width))?
            .saturate();
        for _ in 1..count {
            sizes.push(base.checked_add(number(width)?)?);
        }
    }
    if count > 0 {
        sizes.push(number(4)?);
    }
    rest.is_empty().then_some(sizes)
}

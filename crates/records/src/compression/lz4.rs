//! LZ4, in its frame format.
//!
//! Decompression accepts independent and linked blocks of any size, block and content checksums,
//! several frames, skippable frames, and the header checksum of format version (magic) 0, which
//! also covers the magic number of the frame. Compression writes independent blocks of 64 KiB
//! without checksums, as Apache Kafka does.
//!
//! With [`Framing::Produced`], all data must be in independent blocks of the first frame, before
//! any empty block. Kafka's Java decoder reads nothing else.
//!
//! Spec: the LZ4 frame format 1.6; KAFKA-3160 (header checksum).

mod ending;

use std::ops::Range;

use xxhash_rust::xxh32::{Xxh32, xxh32};

use super::{Compression, CompressionError, Framing};
use crate::cursor::Cursor;

/// Decompresses LZ4 frames, block by block. Linked blocks refer to the output of earlier blocks, so
/// the last 64 KiB of that output are kept at the beginning of the output buffer.
pub(crate) struct Lz4 {
    framing: Framing,
    frame: Option<Frame>,
    /// Whether no frame has been read yet. The first one is mandatory.
    first: bool,
    /// The first part of the input at which Java's decoder stops, once it has been read.
    java_end: Option<&'static str>,
    history: usize,
    content: Xxh32,
}

/// A part of the input that follows a frame's header.
enum Part<'a> {
    Block(Frame, Block<'a>),
    /// The end of a frame, with the checksum of its content if it has one.
    End(Option<u32>),
}

#[derive(Clone, Copy)]
enum Block<'a> {
    Stored(&'a [u8]),
    Compressed(&'a [u8]),
}

/// The properties of the current frame, from its header.
#[derive(Clone, Copy)]
struct Frame {
    block_max: usize,
    linked: bool,
    block_checksum: bool,
    content_checksum: bool,
}

impl Default for Lz4 {
    fn default() -> Self {
        Self {
            framing: Framing::Standard,
            frame: None,
            first: true,
            java_end: None,
            history: 0,
            content: Xxh32::new(0),
        }
    }
}

impl Lz4 {
    pub(crate) fn start(&mut self, framing: Framing) -> &mut Self {
        *self = Self {
            framing,
            ..Self::default()
        };
        self
    }

    pub(crate) fn fill(
        &mut self,
        input: &mut &[u8],
        out: &mut Vec<u8>,
    ) -> Result<Range<usize>, CompressionError> {
        while let Some(part) = self.next_part(input)? {
            match part {
                Part::Block(frame, block) => {
                    let range = self.decode_block(frame, block, out)?;
                    if !range.is_empty() {
                        return Ok(range);
                    }
                }
                Part::End(Some(checksum)) if checksum != self.content.digest() => {
                    return Err(malformed("content checksum"));
                }
                Part::End(_) => {}
            }
        }
        Ok(0..0)
    }

    /// Takes the next block or end mark from `input`, with the frame headers before it. `None` at
    /// the end.
    fn next_part<'a>(
        &mut self,
        input: &mut &'a [u8],
    ) -> Result<Option<Part<'a>>, CompressionError> {
        let frame = loop {
            if let Some(frame) = self.frame {
                break frame;
            }
            // Bytes after the first frame that are not a frame are ignored, as in Apache Kafka.
            if !self.first && !starts_frame(input) {
                *input = &[];
                return Ok(None);
            }
            self.open_frame(input)?;
        };
        let mut cursor = Cursor::new(input);
        let word = read_word(&mut cursor)?;
        if word == 0 {
            let checksum = frame.content_checksum.then(|| read_word(&mut cursor));
            *input = cursor.rest();
            self.frame = None;
            self.java_end
                .get_or_insert("the first frame; write all blocks in one frame");
            return Ok(Some(Part::End(checksum.transpose()?)));
        }
        let length = usize::try_from(word & !UNCOMPRESSED).map_err(|_| malformed("block"))?;
        if length > frame.block_max {
            return Err(malformed("block size"));
        }
        let bytes = cursor.take(length).ok_or(ENDED)?;
        if frame.block_checksum && read_word(&mut cursor)? != xxh32(bytes, 0) {
            return Err(malformed("block checksum"));
        }
        *input = cursor.rest();
        let block = match word & UNCOMPRESSED {
            0 => Block::Compressed(bytes),
            _ => Block::Stored(bytes),
        };
        match (block, self.java_end) {
            // A compressed block of one byte has only a token, so it is empty too.
            (Block::Stored([]) | Block::Compressed([_]), _) => {
                self.java_end.get_or_insert("an empty block; leave it out");
            }
            (_, Some(part)) if self.framing == Framing::Produced => {
                let codec = Compression::Lz4;
                return Err(CompressionError::EndsEarlyInJava { codec, part });
            }
            _ => {}
        }
        Ok(Some(Part::Block(frame, block)))
    }

    fn decode_block(
        &mut self,
        frame: Frame,
        block: Block<'_>,
        out: &mut Vec<u8>,
    ) -> Result<Range<usize>, CompressionError> {
        if !frame.linked {
            self.history = 0;
        }
        let start = self.history;
        let needed = start.saturating_add(frame.block_max);
        if out.len() < needed {
            out.resize(needed, 0);
        }
        let (history, place) = out
            .split_at_mut_checked(start)
            .ok_or(malformed("history"))?;
        let place = place
            .get_mut(..frame.block_max)
            .ok_or(malformed("block size"))?;
        let written = match block {
            Block::Stored(bytes) => {
                place
                    .get_mut(..bytes.len())
                    .ok_or(malformed("block size"))?
                    .copy_from_slice(bytes);
                bytes.len()
            }
            Block::Compressed(bytes) if history.is_empty() => {
                let written = lz4_flex::block::decompress_into(bytes, place)
                    .map_err(|_| malformed("block"))?;
                let plain = place.get(..written).unwrap_or_default();
                if self.framing == Framing::Produced
                    && !ending::is_valid(bytes, plain, frame.block_max)
                {
                    return Err(unreadable(
                        "a block with a match too near its end; follow the end of block conditions",
                    ));
                }
                written
            }
            Block::Compressed(bytes) => {
                lz4_flex::block::decompress_into_with_dict(bytes, place, history)
                    .map_err(|_| malformed("block"))?
            }
        };
        let end = start.saturating_add(written);
        if frame.content_checksum {
            self.content
                .update(place.get(..written).unwrap_or_default());
        }
        Ok(self.keep_history(frame, start..end, out))
    }

    /// For frames with linked blocks, copies the last 64 KiB of output to the beginning of `out`,
    /// where the next block refers to them. Returns the range of `out` that holds the output of the
    /// current block.
    fn keep_history(
        &mut self,
        frame: Frame,
        fresh: Range<usize>,
        out: &mut Vec<u8>,
    ) -> Range<usize> {
        if !frame.linked {
            return fresh;
        }
        // The caller reads the current block from `out` after this call, so it is copied first to a
        // place that the history does not overwrite.
        let kept = fresh.end.min(HISTORY);
        let from = fresh.end.saturating_sub(kept);
        let aside = HISTORY.saturating_add(frame.block_max);
        let length = fresh.len();
        let needed = aside.saturating_add(length);
        if out.len() < needed {
            out.resize(needed, 0);
        }
        out.copy_within(fresh.clone(), aside);
        out.copy_within(from..fresh.end, 0);
        self.history = kept;
        aside..needed
    }

    fn open_frame(&mut self, input: &mut &[u8]) -> Result<(), CompressionError> {
        let mut cursor = Cursor::new(input);
        let magic = read_word(&mut cursor)?;
        let is_strict = self.first && self.framing == Framing::Produced;
        if is_skippable(magic) {
            if is_strict {
                return Err(unreadable(
                    "a skippable frame before the data; leave it out",
                ));
            }
            let length = read_word(&mut cursor)?;
            cursor
                .take(usize::try_from(length).map_err(|_| ENDED)?)
                .ok_or(ENDED)?;
            *input = cursor.rest();
            self.first = false;
            return Ok(());
        }
        if magic != MAGIC {
            return Err(malformed("magic"));
        }
        let descriptor = cursor.rest();
        let flags = cursor.u8().ok_or(ENDED)?;
        let block_byte = cursor.u8().ok_or(ENDED)?;
        if flags >> 6 != 1 || flags & (RESERVED_FLAG | DICTIONARY_ID) != 0 {
            return Err(malformed("flags"));
        }
        let block_max = match block_byte {
            0x40 => 64 << 10,
            0x50 => 256 << 10,
            0x60 => 1 << 20,
            0x70 => 4 << 20,
            _ => return Err(malformed("block size")),
        };
        if flags & CONTENT_SIZE != 0 {
            cursor.take(8).ok_or(ENDED)?;
        }
        let length = descriptor.len().saturating_sub(cursor.rest().len());
        let checksum = cursor.u8().ok_or(ENDED)?;
        let covered = descriptor.get(..length).unwrap_or_default();
        if !self.is_header_checksum(checksum, covered) {
            return Err(malformed("header checksum"));
        }
        if is_strict && flags & INDEPENDENT == 0 {
            return Err(unreadable("linked blocks; write independent blocks"));
        }
        *input = cursor.rest();
        self.first = false;
        self.history = 0;
        self.content = Xxh32::new(0);
        self.frame = Some(Frame {
            block_max,
            linked: flags & INDEPENDENT == 0,
            block_checksum: flags & BLOCK_CHECKSUM != 0,
            content_checksum: flags & CONTENT_CHECKSUM != 0,
        });
        Ok(())
    }

    /// Whether `stored` is the checksum of a frame header. In format version (magic) 0 the checksum
    /// that old Kafka clients computed is valid too.
    fn is_header_checksum(&self, stored: u8, descriptor: &[u8]) -> bool {
        stored == second_byte(xxh32(descriptor, 0))
            || (self.framing == Framing::Magic0 && {
                let mut hash = Xxh32::new(0);
                hash.update(&MAGIC.to_le_bytes());
                hash.update(descriptor);
                stored == second_byte(hash.digest())
            })
    }
}

/// Checks the headers of a producer's frames and blocks.
pub(crate) fn check_headers(mut bytes: &[u8]) -> Result<(), CompressionError> {
    let mut lz4 = Lz4::default();
    lz4.start(Framing::Produced);
    while lz4.next_part(&mut bytes)?.is_some() {}
    Ok(())
}

fn read_word(cursor: &mut Cursor<'_>) -> Result<u32, CompressionError> {
    cursor.array().map(u32::from_le_bytes).ok_or(ENDED)
}

pub(crate) fn compress(plain: &[u8], out: &mut Vec<u8>) -> Result<(), CompressionError> {
    out.extend_from_slice(&MAGIC.to_le_bytes());
    let descriptor = [0x40 | INDEPENDENT, 0x40];
    out.extend_from_slice(&descriptor);
    out.push(second_byte(xxh32(&descriptor, 0)));
    let mut buffer = vec![0; lz4_flex::block::get_maximum_output_size(BLOCK)];
    for chunk in plain.chunks(BLOCK) {
        let length = lz4_flex::block::compress_into(chunk, &mut buffer)
            .map_err(|_| CompressionError::Encode(Compression::Lz4))?;
        let (flag, block) = match buffer.get(..length) {
            Some(block) if length < chunk.len() => (0, block),
            _ => (UNCOMPRESSED, chunk),
        };
        let size =
            u32::try_from(block.len()).map_err(|_| CompressionError::Encode(Compression::Lz4))?;
        out.extend_from_slice(&(size | flag).to_le_bytes());
        out.extend_from_slice(block);
    }
    out.extend_from_slice(&[0; 4]);
    Ok(())
}

const MAGIC: u32 = 0x184d_2204;
const SKIPPABLE: u32 = 0x184d_2a50;
const INDEPENDENT: u8 = 0x20;
const BLOCK_CHECKSUM: u8 = 0x10;
const CONTENT_SIZE: u8 = 0x08;
const CONTENT_CHECKSUM: u8 = 0x04;
const RESERVED_FLAG: u8 = 0x02;
const DICTIONARY_ID: u8 = 0x01;
const UNCOMPRESSED: u32 = 1 << 31;
/// How many bytes back a linked block may refer to.
const HISTORY: usize = 64 << 10;
/// Bytes that go into one block when compressing.
const BLOCK: usize = 64 << 10;
const ENDED: CompressionError = CompressionError::Ended(Compression::Lz4);

const fn unreadable(part: &'static str) -> CompressionError {
    CompressionError::UnreadableInJava {
        codec: Compression::Lz4,
        part,
    }
}

const fn malformed(part: &'static str) -> CompressionError {
    CompressionError::Malformed {
        codec: Compression::Lz4,
        part,
    }
}

fn starts_frame(bytes: &[u8]) -> bool {
    Cursor::new(bytes)
        .array()
        .map(u32::from_le_bytes)
        .is_some_and(|magic| magic == MAGIC || is_skippable(magic))
}

fn is_skippable(magic: u32) -> bool {
    (SKIPPABLE..=SKIPPABLE | 0x0f).contains(&magic)
}

fn second_byte(hash: u32) -> u8 {
    let [_, second, _, _] = hash.to_le_bytes();
    second
}

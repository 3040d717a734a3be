//! gzip. The compressed data consist of one or more members, each with a header and a trailer.
//!
//! Spec: RFC 1952.

use std::{io::Write, ops::Range};

use flate2::{Decompress, FlushDecompress, Status};

use super::{CHUNK, Compression, CompressionError, Framing, MAX_EMPTY_STREAMS};
use crate::cursor::Cursor;

/// Decompresses gzip data, and keeps its state for the next batch.
pub(crate) struct Gzip {
    inflate: Decompress,
    crc: crc32fast::Hasher,
    stage: Stage,
    framing: Framing,
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Stage {
    /// Before the first member, whose header must follow.
    First,
    /// Within the compressed part of a member.
    Body,
    /// After a member. Another one may follow; other bytes are ignored, as in Java.
    Between,
}

impl Default for Gzip {
    fn default() -> Self {
        Self {
            inflate: Decompress::new(false),
            crc: crc32fast::Hasher::new(),
            stage: Stage::First,
            framing: Framing::Standard,
        }
    }
}

impl Gzip {
    pub(crate) fn start(&mut self, framing: Framing) -> &mut Self {
        self.framing = framing;
        self.stage = Stage::First;
        self
    }

    pub(crate) fn fill(
        &mut self,
        input: &mut &[u8],
        out: &mut Vec<u8>,
    ) -> Result<Range<usize>, CompressionError> {
        out.resize(CHUNK, 0);
        let mut members = 0usize;
        loop {
            if self.stage != Stage::Body {
                if !self.open_member(input)? {
                    return Ok(0..0);
                }
                members = members.saturating_add(1);
                if members > MAX_EMPTY_STREAMS && self.framing == Framing::Produced {
                    return Err(unreadable("so many empty members; leave them out"));
                }
            }
            let (read_before, written_before) = (self.inflate.total_in(), self.inflate.total_out());
            let status = self
                .inflate
                .decompress(input, out, FlushDecompress::None)
                .map_err(|_| malformed("block"))?;
            let read = difference(self.inflate.total_in(), read_before);
            let written = difference(self.inflate.total_out(), written_before);
            *input = input.get(read..).unwrap_or_default();
            self.crc.update(out.get(..written).unwrap_or_default());
            match status {
                Status::StreamEnd => self.close_member(input)?,
                Status::Ok | Status::BufError if read == 0 && written == 0 => return Err(ENDED),
                Status::Ok | Status::BufError => {}
            }
            if written > 0 {
                return Ok(0..written);
            }
        }
    }

    /// Reads the header of the next member. False if there is no other member.
    fn open_member(&mut self, input: &mut &[u8]) -> Result<bool, CompressionError> {
        let first = self.stage == Stage::First;
        if input.is_empty() && !first {
            return Ok(false);
        }
        let header = if first {
            first_header(input, self.framing)?
        } else if let Some(header) = read_header(input) {
            if header.is_damaged && self.framing == Framing::Produced {
                return Err(CompressionError::EndsEarlyInJava {
                    codec: Compression::Gzip,
                    part: WRONG_CHECKSUM,
                });
            }
            header
        } else {
            *input = &[];
            return Ok(false);
        };
        *input = header.rest;
        self.inflate.reset(false);
        self.crc.reset();
        self.stage = Stage::Body;
        Ok(true)
    }

    /// Reads the trailer of a member, and compares its checksum and length with the output.
    fn close_member(&mut self, input: &mut &[u8]) -> Result<(), CompressionError> {
        let mut cursor = Cursor::new(input);
        let (Some(crc), Some(size)) = (cursor.array(), cursor.array()) else {
            return Err(ENDED);
        };
        let produced = self.inflate.total_out() & u64::from(u32::MAX);
        if u32::from_le_bytes(crc) != self.crc.clone().finalize()
            || u64::from(u32::from_le_bytes(size)) != produced
        {
            return Err(malformed("trailer"));
        }
        *input = cursor.rest();
        self.stage = Stage::Between;
        Ok(())
    }
}

const ENDED: CompressionError = CompressionError::Ended(Compression::Gzip);
const FIXED_HEADER: usize = 10;
const WRONG_CHECKSUM: &str = "a header with a wrong checksum; correct it, or leave it out";

const fn unreadable(part: &'static str) -> CompressionError {
    CompressionError::UnreadableInJava {
        codec: Compression::Gzip,
        part,
    }
}

const fn malformed(part: &'static str) -> CompressionError {
    CompressionError::Malformed {
        codec: Compression::Gzip,
        part,
    }
}

/// The increase of a byte counter during one call.
fn difference(after: u64, before: u64) -> usize {
    usize::try_from(after.saturating_sub(before)).unwrap_or(usize::MAX)
}

/// The header of a member.
struct MemberHeader<'a> {
    /// The bytes after the header.
    rest: &'a [u8],
    /// Whether the header has a checksum that is wrong.
    is_damaged: bool,
}

/// Checks the header of a producer's first member. Only decompressing it finds the next member.
pub(crate) fn check_header(bytes: &[u8]) -> Result<(), CompressionError> {
    first_header(bytes, Framing::Produced).map(drop)
}

fn first_header(bytes: &[u8], framing: Framing) -> Result<MemberHeader<'_>, CompressionError> {
    match read_header(bytes) {
        Some(header) if header.is_damaged && framing == Framing::Produced => {
            Err(unreadable(WRONG_CHECKSUM))
        }
        Some(header) => Ok(header),
        None if bytes.len() < FIXED_HEADER => Err(ENDED),
        None => Err(malformed("header")),
    }
}

/// The member header at the beginning of `bytes`; `None` if there is no complete one.
fn read_header(bytes: &[u8]) -> Option<MemberHeader<'_>> {
    let mut cursor = Cursor::new(bytes);
    if cursor.array::<3>()? != [0x1f, 0x8b, 8] {
        return None;
    }
    let flags = cursor.u8()?;
    cursor.take(6)?;
    if flags & 0x04 != 0 {
        let length = u16::from_le_bytes(cursor.array()?);
        cursor.take(usize::from(length))?;
    }
    for flag in [0x08, 0x10] {
        if flags & flag != 0 {
            while cursor.u8()? != 0 {}
        }
    }
    let mut is_damaged = false;
    if flags & 0x02 != 0 {
        let covered = bytes.get(..bytes.len().saturating_sub(cursor.rest().len()))?;
        let [low, high, _, _] = crc32fast::hash(covered).to_le_bytes();
        is_damaged = cursor.array()? != [low, high];
    }
    Some(MemberHeader {
        rest: cursor.rest(),
        is_damaged,
    })
}

pub(crate) fn compress(
    level: Option<i32>,
    plain: &[u8],
    out: &mut Vec<u8>,
) -> Result<(), CompressionError> {
    let level = level
        .and_then(|level| u32::try_from(level).ok())
        .map_or_else(flate2::Compression::default, |level| {
            flate2::Compression::new(level.min(9))
        });
    let mut encoder = flate2::write::GzEncoder::new(out, level);
    encoder
        .write_all(plain)
        .and_then(|()| encoder.finish().map(|_| ()))
        .map_err(|_| CompressionError::Encode(Compression::Gzip))
}

//! Zstandard. The compressed data consist of one or more frames.
//!
//! libzstd decodes a frame in one pass if its declared size fits the caller's buffer, and otherwise as a stream. One pass
//! ignores the frame's window, and Java's buffer is smaller than the one here. So with [`Framing::Produced`], a frame must be
//! valid as a stream.
//!
//! Spec: RFC 8878.

use std::ops::Range;

use zstd::zstd_safe::{
    CCtx, CONTENTSIZE_UNKNOWN, CParameter, DCtx, DParameter, FrameHeader, FrameHeaderStatus,
    FrameType, InBuffer, OutBuffer, ResetDirective, get_frame_header,
};

use super::{CHUNK, Compression, CompressionError, Framing};
use crate::cursor::Cursor;

/// Decompresses Zstandard frames in pieces, and keeps its memory for the next batch.
pub(crate) struct Zstandard {
    context: DCtx<'static>,
    frame: Progress,
    framing: Framing,
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Progress {
    /// Within a frame.
    Inside,
    /// Before the first frame, or after the end of one.
    Between,
}

impl Zstandard {
    /// Prepares `kept` for the next batch. It is created if there is none yet, and replaced if its
    /// memory has become larger than [`KEPT_MEMORY`].
    pub(crate) fn start(
        kept: &mut Option<Self>,
        framing: Framing,
    ) -> Result<&mut Self, CompressionError> {
        if kept
            .as_ref()
            .is_some_and(|kept| kept.memory_bytes() > KEPT_MEMORY)
        {
            *kept = None;
        }
        let this = match kept.take() {
            Some(this) => this,
            None => Self {
                context: new_context()?,
                frame: Progress::Between,
                framing,
            },
        };
        let this = kept.insert(this);
        // An empty input is valid and has no frames, as in Apache Kafka.
        this.frame = Progress::Between;
        this.framing = framing;
        this.context
            .reset(ResetDirective::SessionOnly)
            .map_err(|_| malformed("context"))?;
        Ok(this)
    }

    pub(crate) fn memory_bytes(&self) -> usize {
        self.context.sizeof()
    }

    pub(crate) fn fill(
        &mut self,
        input: &mut &[u8],
        out: &mut Vec<u8>,
    ) -> Result<Range<usize>, CompressionError> {
        out.resize(CHUNK, 0);
        loop {
            if input.is_empty() && self.frame == Progress::Between {
                return Ok(0..0);
            }
            let offered = if self.frame == Progress::Between && self.framing == Framing::Produced {
                first_input(input)?
            } else {
                *input
            };
            let mut source = InBuffer::around(offered);
            let mut sink = OutBuffer::around(out.as_mut_slice());
            let hint = self
                .context
                .decompress_stream(&mut sink, &mut source)
                .map_err(|_| malformed("frame"))?;
            let (read, written) = (source.pos(), sink.pos());
            *input = input.get(read..).unwrap_or_default();
            self.frame = if hint == 0 {
                Progress::Between
            } else {
                Progress::Inside
            };
            if written > 0 {
                return Ok(0..written);
            }
            if read == 0 && hint != 0 {
                return Err(ENDED);
            }
        }
    }
}

/// Checks the headers of the producer's frame at the beginning of `input`, and returns the bytes that libzstd gets first.
fn first_input(input: &[u8]) -> Result<&[u8], CompressionError> {
    let (header, _) = split_frame(input)?;
    let exceeds_window = header.frameType == FrameType::ZSTD_frame
        && header.frameContentSize != CONTENTSIZE_UNKNOWN
        && header.frameContentSize > header.windowSize;
    if !exceeds_window {
        return Ok(input);
    }
    // Without the whole frame, libzstd begins a stream.
    input.get(..to_size(header.headerSize)).ok_or(ENDED)
}

/// Checks the headers of a producer's frames and blocks.
pub(crate) fn check_headers(mut bytes: &[u8]) -> Result<(), CompressionError> {
    while !bytes.is_empty() {
        (_, bytes) = split_frame(bytes)?;
    }
    Ok(())
}

/// Checks the headers of a producer's frame and of its blocks. Returns the frame's header, and the bytes after the frame.
fn split_frame(bytes: &[u8]) -> Result<(FrameHeader, &[u8]), CompressionError> {
    let FrameHeaderStatus::Complete(header) =
        get_frame_header(bytes).map_err(|_| malformed("frame"))?
    else {
        return Err(ENDED);
    };
    let mut cursor = Cursor::new(bytes);
    cursor.take(to_size(header.headerSize)).ok_or(ENDED)?;
    if header.frameType != FrameType::ZSTD_frame {
        cursor.take(to_size(header.frameContentSize)).ok_or(ENDED)?;
        return Ok((header, cursor.rest()));
    }
    if header.windowSize > 1 << WINDOW_LOG_MAX {
        return Err(unreadable("a window above 128 MiB; use a smaller one"));
    }
    if header.dictID != 0 {
        return Err(unreadable(
            "a frame that needs a dictionary; compress without one",
        ));
    }
    loop {
        let [low, middle, high] = cursor.array().ok_or(ENDED)?;
        let word = u32::from_le_bytes([low, middle, high, 0]);
        let size = word >> 3;
        let stored = match word >> 1 & 3 {
            _ if size > header.blockSizeMax => return Err(malformed("block size")),
            RAW_BLOCK => size,
            RUN_BLOCK => 1,
            COMPRESSED_BLOCK if size > 0 => size,
            _ => return Err(malformed("block")),
        };
        cursor.take(to_size(stored)).ok_or(ENDED)?;
        if word & LAST_BLOCK != 0 {
            break;
        }
    }
    if header.checksumFlag != 0 {
        cursor.u32().ok_or(ENDED)?;
    }
    Ok((header, cursor.rest()))
}

fn to_size(length: impl TryInto<usize>) -> usize {
    length.try_into().unwrap_or(usize::MAX)
}

fn new_context() -> Result<DCtx<'static>, CompressionError> {
    let mut context = DCtx::try_create().ok_or(malformed("context"))?;
    context
        .set_parameter(DParameter::WindowLogMax(WINDOW_LOG_MAX))
        .map_err(|_| malformed("context"))?;
    Ok(context)
}

pub(crate) fn compress(
    level: Option<i32>,
    plain: &[u8],
    out: &mut Vec<u8>,
) -> Result<(), CompressionError> {
    let failed = CompressionError::Encode(Compression::Zstd);
    let mut context = CCtx::try_create().ok_or(failed)?;
    context
        .set_parameter(CParameter::CompressionLevel(level.unwrap_or(DEFAULT_LEVEL)))
        .map_err(|_| failed)?;
    let start = out.len();
    let bound = zstd::zstd_safe::compress_bound(plain.len());
    out.resize(start.saturating_add(bound), 0);
    let place = out.get_mut(start..).unwrap_or_default();
    let written = context.compress2(place, plain).map_err(|_| failed)?;
    out.truncate(start.saturating_add(written));
    Ok(())
}

/// Largest window, as a power of two: 128 MiB, which level 22 uses and Apache Kafka accepts. The
/// window's memory is touched only as far as there is output, so the output limit bounds what is
/// really used.
const WINDOW_LOG_MAX: u32 = 27;
/// Most memory, in bytes, that is kept for the next batch. A window of 8 MiB fits.
const KEPT_MEMORY: usize = 16 << 20;
const DEFAULT_LEVEL: i32 = 3;
/// The flag in a block's header that ends the frame.
const LAST_BLOCK: u32 = 1;
// The types of blocks.
const RAW_BLOCK: u32 = 0;
const RUN_BLOCK: u32 = 1;
const COMPRESSED_BLOCK: u32 = 2;
const ENDED: CompressionError = CompressionError::Ended(Compression::Zstd);

const fn unreadable(part: &'static str) -> CompressionError {
    CompressionError::UnreadableInJava {
        codec: Compression::Zstd,
        part,
    }
}

const fn malformed(part: &'static str) -> CompressionError {
    CompressionError::Malformed {
        codec: Compression::Zstd,
        part,
    }
}

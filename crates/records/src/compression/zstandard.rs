//! Zstandard. The compressed data consist of one or more frames.

use std::ops::Range;

use zstd::zstd_safe::{CCtx, CParameter, DCtx, DParameter, InBuffer, OutBuffer, ResetDirective};

use super::{CHUNK, Compression, CompressionError};

/// Decompresses Zstandard frames in pieces, and keeps its memory for the next batch.
pub(crate) struct Zstandard {
    context: DCtx<'static>,
    frame: Progress,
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
    pub(crate) fn start(kept: &mut Option<Self>) -> Result<&mut Self, CompressionError> {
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
            },
        };
        let this = kept.insert(this);
        // An empty input is valid and has no frames, as in Apache Kafka.
        this.frame = Progress::Between;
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
            let mut source = InBuffer::around(input);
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
                return Err(CompressionError::Ended(Compression::Zstd));
            }
        }
    }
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

const fn malformed(part: &'static str) -> CompressionError {
    CompressionError::Malformed {
        codec: Compression::Zstd,
        part,
    }
}

//! Compression and decompression with Kafka's codecs, each in the framing that Kafka uses.
//!
//! Decompression works in pieces and stops at an [`OutputLimit`], so that a small input cannot fill
//! the memory. A [`Decompressor`] keeps its buffers: use one for many batches.
//!
//! Stored batches may use all of a codec's specification. A batch from a producer is read with
//! [`Framing::Produced`], which accepts only the part that Java consumers can read.

use thiserror::Error;

use crate::BatchError;

mod decompressor;
mod gzip;
mod lz4;
mod snappy;
mod zstandard;

pub use decompressor::Decompressor;
pub(crate) use decompressor::{Framing, Stream};

/// A codec for the records of a batch.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash)]
pub enum Compression {
    /// No compression.
    #[default]
    None,
    /// gzip.
    Gzip,
    /// Snappy, in the framing of the Java library by xerial.
    Snappy,
    /// LZ4, in its frame format.
    Lz4,
    /// Zstandard.
    Zstd,
}

impl Compression {
    /// All codecs, in the order of their numbers.
    pub const ALL: [Self; 5] = [Self::None, Self::Gzip, Self::Snappy, Self::Lz4, Self::Zstd];

    /// The codec whose number is in the low three bits of a batch's attributes.
    pub(crate) fn from_attributes(attributes: i16) -> Result<Self, BatchError> {
        match attributes & 0x07 {
            0 => Ok(Self::None),
            1 => Ok(Self::Gzip),
            2 => Ok(Self::Snappy),
            3 => Ok(Self::Lz4),
            4 => Ok(Self::Zstd),
            5 => Err(BatchError::Codec(5)),
            6 => Err(BatchError::Codec(6)),
            _ => Err(BatchError::Codec(7)),
        }
    }

    /// The number that stands for the codec in the attributes of a batch.
    #[must_use]
    pub const fn id(self) -> i16 {
        match self {
            Self::None => 0,
            Self::Gzip => 1,
            Self::Snappy => 2,
            Self::Lz4 => 3,
            Self::Zstd => 4,
        }
    }

    /// The name that the codec has in configurations and in the output of tools.
    #[must_use]
    pub const fn name(self) -> &'static str {
        match self {
            Self::None => "none",
            Self::Gzip => "gzip",
            Self::Snappy => "snappy",
            Self::Lz4 => "lz4",
            Self::Zstd => "zstd",
        }
    }

    /// Compresses `plain`.
    ///
    /// `level` is the compression level in the numbers of the codec (1 to 9 for gzip, 1 to 22 for
    /// Zstandard); `None` means Kafka's default. Snappy has no levels, and LZ4 always uses its
    /// fastest one.
    ///
    /// # Errors
    /// [`CompressionError::Encode`] if the codec's library fails, for example for lack of memory.
    pub fn compress(self, level: Option<i32>, plain: &[u8]) -> Result<Vec<u8>, CompressionError> {
        let mut out = Vec::new();
        self.compress_into(level, plain, &mut out)?;
        Ok(out)
    }

    /// Like [`compress`](Self::compress), but appends the result to `out`.
    ///
    /// # Errors
    /// The errors of [`compress`](Self::compress).
    pub fn compress_into(
        self,
        level: Option<i32>,
        plain: &[u8],
        out: &mut Vec<u8>,
    ) -> Result<(), CompressionError> {
        match self {
            Self::None => {
                out.extend_from_slice(plain);
                Ok(())
            }
            Self::Gzip => gzip::compress(level, plain, out),
            Self::Snappy => snappy::compress(plain, out),
            Self::Lz4 => lz4::compress(plain, out),
            Self::Zstd => zstandard::compress(level, plain, out),
        }
    }

    /// Decompresses `bytes`. To decompress many batches, use a [`Decompressor`], which keeps its
    /// buffers.
    ///
    /// # Errors
    /// - [`CompressionError::Malformed`] if `bytes` does not have the format of the codec.
    /// - [`CompressionError::Ended`] if `bytes` is incomplete.
    /// - [`CompressionError::Limit`] if the result would be longer than `limit`.
    pub fn decompress(self, bytes: &[u8], limit: OutputLimit) -> Result<Vec<u8>, CompressionError> {
        let mut decompressor = Decompressor::with_limit(limit);
        decompressor.decompress(self, bytes)?;
        Ok(decompressor.into_plain())
    }

    /// Applies the rules of [`Framing::Produced`] to the headers of the frames and blocks in `bytes`,
    /// without decompressing them.
    pub(crate) fn check_headers(self, bytes: &[u8]) -> Result<(), CompressionError> {
        match self {
            Self::None => Ok(()),
            Self::Gzip => gzip::check_header(bytes),
            Self::Snappy => snappy::check_headers(bytes),
            Self::Lz4 => lz4::check_headers(bytes),
            Self::Zstd => zstandard::check_headers(bytes),
        }
    }
}

/// The number of bytes that a batch may decompress to.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct OutputLimit(pub usize);

impl Default for OutputLimit {
    /// 128 MiB, over a hundred times the size of the largest batch that a broker accepts by
    /// default.
    fn default() -> Self {
        Self(128 << 20)
    }
}

/// Why bytes cannot be compressed or decompressed.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Error)]
#[non_exhaustive]
pub enum CompressionError {
    /// The bytes do not have the format of the codec.
    #[error("{codec}: malformed {part}", codec = .codec.name())]
    Malformed {
        /// The codec.
        codec: Compression,
        /// The part of the format that is malformed.
        part: &'static str,
    },
    /// The compressed bytes are incomplete.
    #[error("{codec}: ends early", codec = .0.name())]
    Ended(Compression),
    /// Java's decoder fails at a part of a producer's batch that other decoders may read.
    #[error("{codec}: Java consumers cannot read {part}", codec = .codec.name())]
    UnreadableInJava {
        /// The codec.
        codec: Compression,
        /// The part, and what the producer can write instead.
        part: &'static str,
    },
    /// Java's decoder takes a part of a producer's batch for its end, although more data follow.
    #[error("{codec}: Java consumers do not read past {part}", codec = .codec.name())]
    EndsEarlyInJava {
        /// The codec.
        codec: Compression,
        /// The part, and what the producer can write instead.
        part: &'static str,
    },
    /// The result would be longer than the limit.
    #[error("decompresses to more than {} bytes", .0.0)]
    Limit(OutputLimit),
    /// The codec's library failed to compress.
    #[error("{codec}: cannot compress", codec = .0.name())]
    Encode(Compression),
    /// The broker has interrupted the request that reads the batch. The bytes may be valid.
    #[error("the request was interrupted")]
    Interrupted,
}

/// Size of the pieces in which gzip and Zstandard are decompressed, in bytes. The other codecs
/// decompress block by block.
pub(crate) const CHUNK: usize = 64 << 10;

/// The most gzip members or Snappy streams without data that may follow each other in a producer's
/// batch. Java's decoders call themselves for each one, and some thousands overflow the stack.
const MAX_EMPTY_STREAMS: usize = 100;

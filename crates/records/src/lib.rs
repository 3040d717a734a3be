//! Reads and builds Apache Kafka's record batches. They are the same bytes in Produce requests, in
//! Fetch responses, and in the segment files of a log.
//!
//! ```
//! use ottla_records::{BatchBuilder, Compression, Decompressor, Offset, RecordDraft, WallMs, batches};
//!
//! let now = WallMs(1_700_000_000_000);
//! let mut builder = BatchBuilder::new().compression(Compression::Lz4);
//! builder.append(&RecordDraft::new(now, Some(b"apples"), Some(b"3")));
//! builder.append(&RecordDraft::new(now, Some(b"pears"), Some(b"7")));
//! let bytes = builder.build()?;
//!
//! let mut decompressor = Decompressor::new();
//! let mut found = Vec::new();
//! for batch in batches(&bytes) {
//!     let batch = batch?;
//!     batch.check_crc()?;
//!     for record in batch.records(&mut decompressor)? {
//!         let record = record?;
//!         found.push((record.offset, record.key.map(<[u8]>::to_vec)));
//!     }
//! }
//! assert_eq!(found, [(Offset(0), Some(b"apples".to_vec())), (Offset(1), Some(b"pears".to_vec()))]);
//! # Ok::<(), Box<dyn std::error::Error>>(())
//! ```
//!
//! # What to use
//!
//! - [`batches`] walks over batches of the current format (magic 2), [`any_batches`] over batches
//!   of every format, such as an old log may hold. [`BatchView::parse`] reads a single batch.
//! - [`BatchBuilder`] builds a batch.
//! - [`stamp()`] gives a finished batch its base offset and leader epoch.
//! - [`control`] reads and builds control batches, such as transaction markers.
//! - [`validate`] checks a batch that a producer sent, as the leader of a partition does.
//! - [`Compression`] names the codecs, and compresses any bytes in Kafka's framing.
//!
//! # Guarantees
//!
//! - R1: no input causes a panic, and none decompresses to more than the [`OutputLimit`].
//! - R2: the records of a batch that was built are read back unchanged.
//! - R3: [`stamp()`] never changes the checksum of a batch.
//!
//! This crate does no I/O, reads no clock, and does not know which partition a batch belongs to.
//!
//! Spec: the record batch chapter of the Kafka protocol; KIP-32, KIP-98, KIP-534, KIP-595.
#![warn(clippy::indexing_slicing, clippy::arithmetic_side_effects)]

mod any;
mod batch;
mod builder;
mod compression;
pub mod control;
mod crc32c;
mod cursor;
mod error;
mod header;
mod legacy;
mod malformed;
mod record;
mod stamp;
pub mod validate;

pub use any::{AnyBatch, AnyBatches, AnyHeader, AnyRecords, any_batches};
pub use batch::{BatchView, Batches, batches};
pub use builder::{BatchBuilder, BuildError, RecordDraft};
pub use compression::{Compression, CompressionError, Decompressor, OutputLimit};
pub use crc32c::crc32c;
pub use error::{BatchError, RecordFault};
pub use header::{BatchHeader, HEADER_LEN, MAGIC_OFFSET, SIZE_FIELD_END, TimestampType};
pub use legacy::{LegacyBatch, LegacyHeader, LegacyRecords, rebuild_legacy};
pub use ottla_types::{ErrorCode, LeaderEpoch, Offset, ProducerEpoch, ProducerId, WallMs};
pub use record::{Header, Headers, RecordView, Records};
pub use stamp::{recompute_crc, set_max_timestamp, stamp};

/// Runs the program in the README as a doctest.
#[cfg(doctest)]
#[doc = include_str!("../README.md")]
struct Readme;

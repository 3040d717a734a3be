//! [`Log`], the engine below [`EventLog`](crate::EventLog), with every setting and operation of a Kafka partition.
//!
//! Use it for a broker, or for your own timestamps, compressed batches, transactions and truncation. It reads no clock: the time is an
//! argument. All items of this module can also be imported from the crate's root.
//!
//! Without a broker, start with [`Log::open_dir`], [`Log::append`], [`Log::flush`] and [`Log::replay`]. The example `event_log`
//! also compacts a log.
//!
//! The directory belongs to the log alone, and is created if it does not exist. Only one process at
//! a time can open it, even to read: others get [`OpenError::InUse`].
//!
//! # Durability
//!
//! - [`Log::append`] writes to the files. The records survive a crash of the process, but may be
//!   lost in a power cut.
//! - [`Log::flush`] syncs everything that was appended before it, and returns the offset before which every
//!   record survives a power cut. Threads that flush at the same time share a sync.
//! - After a crash [`Log::open_dir`] reads the bytes written since the last checkpoint, and ends
//!   the log before the first unfinished write; [`Recovered`] reports both. [`Log::checkpoint`] shortens this
//!   recovery; [`Log::close_clean`] avoids it.
//! - If a disk has damaged older records, reads of them fail, and the later records stay. After the last checkpoint, damage
//!   that looks like an unfinished write ends the log. Intact batches after it are kept in files whose names end in `.quarantined`.
//! - After a failed sync or write, every call returns an error until the log is reopened. Its last
//!   records may or may not be there then: check before you append them again. A full disk is the
//!   exception: an append that failed with [`AppendError::NoSpace`] can be retried.
//! - Bytes lost by a failed sync stay readable from the page cache until the power is cut. The next
//!   start rewrites them before it treats them as durable.
//!
//! An error names the failed operation and the file; its [`source`](std::error::Error::source)
//! gives the cause.
//!
//! Records appended in one call form one batch: all or none of them are written, at little more
//! than the cost of one record. For a compressed batch, use [`BatchBuilder`] and
//! [`Log::append_control`].
//!
//! # Reading
//!
//! [`Log::replay`] passes every record from an offset on to a callback and returns the next offset
//! to read, so a consumer needs to store only that offset. If the records there were deleted
//! meanwhile, it gets [`ReadError::OutOfRange`], which says where the log begins now.
//! [`Log::replay_until`] lets the callback stop early. [`Log::offset_for_timestamp`] finds the
//! first record at or after a timestamp.
//!
//! # Deleting
//!
//! [`Log::apply_retention`], called from time to time, removes old segments: those whose newest
//! record is older than `retention_ms` of [`LogConfig`], by default seven days, and the oldest ones
//! as long as the rest still hold `retention_bytes`. -1 means no limit. Only whole segments are
//! removed. A new one begins after `segment_bytes`, by default 1 GiB, or `segment_ms`, by default
//! seven days, so a log may exceed its retention by that much.
//!
//! [`Log::delete_records_before`] hides records at once. The next `apply_retention` removes the
//! segments that contain only hidden records. Readers may still be using the files of removed
//! segments, so [`Log::delete_pending`] unlinks them only after `file_delete_delay_ms`, by default
//! a minute. Opening the log unlinks them too.
//!
//! ```
//! use std::{ops::ControlFlow, sync::Arc};
//!
//! use ottla_storage::{Log, LogConfig, Now, Offset, OpenState, RecordDraft, fs::MemoryFileSystem};
//!
//! // A program's tests need no disk. Outside of them this is `Log::open_dir(dir, config)`.
//! let fs = Arc::new(MemoryFileSystem::new());
//! let config = LogConfig { segment_bytes: 1000, retention_bytes: 3000, ..LogConfig::default() };
//! let (log, _) = Log::open(fs, "/jobs".into(), config, OpenState::default())?;
//!
//! let now = Now::from(std::time::SystemTime::now());
//! for job in 0..100_u8 {
//!     log.append(now, &[RecordDraft::new(now.wall, None, Some(&[job]))])?;
//! }
//!
//! // Read two jobs, and continue from `next` later.
//! let mut jobs = Vec::new();
//! let next = log.replay_until(Offset(90), |record| {
//!     jobs.extend(record.value.map(<[u8]>::to_vec));
//!     if jobs.len() < 2 { ControlFlow::Continue(()) } else { ControlFlow::Break(()) }
//! })?;
//! assert_eq!((jobs, next), (vec![vec![90], vec![91]], Offset(92)));
//!
//! // All records of the last minute.
//! let mut recent = 0;
//! if let Some(first) = log.offset_for_timestamp(now.wall.0 - 60_000)? {
//!     log.replay(first.offset, |_| recent += 1)?;
//! }
//! assert_eq!(recent, 100);
//!
//! // Retention may delete up to the log end; a broker passes its high watermark instead.
//! log.apply_retention(now, log.log_end_offset())?;
//! assert!(log.size() <= 4000 && log.log_start_offset() > Offset(0));
//! log.delete_pending(now)?;
//!
//! log.delete_records_before(next)?;
//! assert_eq!(log.log_start_offset(), next);
//! # Ok::<(), Box<dyn std::error::Error>>(())
//! ```
//!
//! # In a broker
//!
//! [`LogDirectory`](crate::directory::LogDirectory) locks one of `log.dirs`, and keeps its identity and the checkpoints
//! of its partitions. [`Log::open`] opens the log of one partition in it. Batches are appended as
//! producers sent them:
//!
//! ```
//! use std::sync::Arc;
//!
//! use ottla_storage::{
//!     BatchBuilder, Decompressor, LeaderEpoch, Log, LogConfig, Now, Offset, OpenState, RecordDraft,
//!     fs::MemoryFileSystem,
//!     validate::{Rules, validate_produce_batch},
//! };
//!
//! let fs = Arc::new(MemoryFileSystem::new());
//! let now = Now::from(std::time::SystemTime::now());
//! let (log, _) = Log::open(fs, "/data/orders-0".into(), LogConfig::default(), OpenState::default())?;
//!
//! let mut builder = BatchBuilder::new();
//! builder.append(&RecordDraft::new(now.wall, None, Some(b"an order")));
//! let bytes = builder.build()?;
//! let batch = validate_produce_batch(&bytes, &Rules::default(), now.wall, &mut Decompressor::new())?;
//! let appended = log.append_as_leader(now, &batch, LeaderEpoch(0))?;
//!
//! assert_eq!(appended.first_offset, Offset(0));
//! assert_eq!(log.flush()?, Offset(1));
//! assert_eq!(log.read(Offset(0), 1024, log.log_end_offset(), true)?.data.len(), bytes.len());
//! # Ok::<(), Box<dyn std::error::Error>>(())
//! ```
//!
//! With tiered storage, [`OpenMode::Tiered`] opens a log whose first records are only in a remote
//! store. [`Tiering::seal_segment`] gives the parts of an upload, and [`Tiering::apply_local_retention`]
//! removes uploaded segments without moving the log start offset.
//!
//! This crate does not handle requests, replication or access control.

// Re-exports, so that programs need only this crate.
#[doc(inline)]
pub use ottla_records::{
    AnyBatch, BatchBuilder, BatchError, BuildError, Compression, Decompressor, Header, Headers,
    OutputLimit, RecordDraft, RecordView, TimestampType, any_batches, control, validate,
};
#[doc(inline)]
pub use ottla_types::{
    BrokerEpoch, BrokerId, ErrorCode, LeaderEpoch, Mono, Now, Offset, ProducerEpoch, ProducerId,
    TopicPartition, Uuid, WallMs,
};
#[doc(inline)]
pub use ottla_wire::Chunk;

pub use crate::log::{
    AbortedTransaction, AppendError, Appended, CleanError, CleanTools, Cleaned, Cleaning, Cut,
    Dirtiness, LocalRetention, Log, LogConfig, LogSlice, LogSummary, OffsetMap, OffsetMapFull,
    OpenError, OpenMode, OpenOptions, OpenState, ProducerBatch, ProducerState, ReadError,
    Recovered, Repair, RestartError, SealedSegment, SegmentReader, SegmentSummary, StorageError,
    Throttle, Tiering, TimestampedOffset, UnverifiedBatch, Verification, VerificationGuard,
    close_together, next_to_clean, sync_together,
};

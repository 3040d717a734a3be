//! The parts that only a broker and its tools need: log directories, the journal, and the types of [`Log`](crate::Log)'s calls.
//!
//! [`LogDirectory`](directory::LogDirectory) locks one of `log.dirs`, and keeps its identity and the checkpoints
//! of its partitions. [`Log::open`](crate::Log::open) opens the log of one partition in it. Batches are appended as
//! producers sent them:
//!
//! ```
//! use std::sync::Arc;
//!
//! use ottla_storage::{
//!     Log, LogConfig, Now, Offset, OpenState, RecordDraft,
//!     broker::{BatchBuilder, Decompressor, LeaderEpoch, validate::{Rules, validate_produce_batch}},
//!     fs::MemoryFileSystem,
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

#[doc(no_inline)]
pub use ottla_records::{
    AnyBatch, BatchBuilder, BatchError, BuildError, Compression, Decompressor, Header, Headers,
    RecordView, TimestampType, any_batches, control, validate,
};
#[doc(no_inline)]
pub use ottla_types::{
    BrokerEpoch, BrokerId, ErrorCode, LeaderEpoch, Mono, ProducerEpoch, ProducerId, TopicPartition,
    Uuid, WallMs,
};
#[doc(no_inline)]
pub use ottla_wire::Chunk;

pub use crate::{
    fs::{
        open_files::{Evictions, OpenFiles},
        os::sync_all,
        reason::Reason,
        reserve::ReserveFile,
        space::{Account, Balance, Counting, Footprint, Volume},
    },
    log::{
        AbortedTransaction, AppendError, Appended, BatchFile, ChangedFiles, CleanError, Cleaned,
        Cleaning, Cut, DamagedSegment, DeletedRecords, Dirtiness, Evidence, FetchRead, FilePart,
        LocalRetention, LogSlice, LogSummary, OffsetMapFull, OpenError, OpenMode, OpenOptions,
        Patch, ProducerBatch, ProducerState, ReadError, Recovered, Repair, ReplicaState,
        RestartError, SealedSegment, SegmentCheck, SegmentReader, SegmentRepair, SegmentSummary,
        SetAside, StorageError, Throttle, Tiering, TimestampedOffset, Unread, UnverifiedBatch,
        Verification, VerificationGuard, close_together, is_empty_batch, last_empty_batch,
        next_to_clean, suspicions, sync_together, without_empty_batches,
    },
};

/// One directory of `log.dirs`: its lock, its identity, its checkpoints and its partitions. Start with
/// [`LogDirectory`](directory::LogDirectory).
pub mod directory {
    pub use crate::directory::*;
}

/// A journal beside the logs of a directory, with which one sync makes the appends of all of them durable.
pub mod journal {
    pub use crate::journal::*;
}

/// Snapshots of a metadata log: files that replace all records before an offset.
pub mod snapshot {
    pub use crate::snapshot::*;
}

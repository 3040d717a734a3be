//! The catalogue and the decisions of Kafka's tiered storage, without I/O.
//!
//! A leader copies closed log segments to an object store, and records each step in the topic
//! `__remote_log_metadata`. This crate has the records of that topic, the state that they add up to, and the reads of
//! remote segments. The store itself is the trait [`SegmentStore`], which `ottla-objects` implements.
//!
//! Spec: KIP-405, KIP-950, KIP-956, KIP-1005, KIP-1023, KIP-1075.

mod aborted;
mod call;
mod catalogue;
pub mod cut;
mod fetch;
mod history;
mod indexes;
mod memory;
mod record;
mod remote_log;
mod report;
mod retention;
mod scanner;
mod search;
mod segment;
mod store;

pub use call::{
    AbortedRange, FetchQuery, FetchedRecords, FoundRecord, SearchQuery, StoreCall, StoreOutcome,
    StoreReply, StoreRequest,
};
pub use catalogue::{Catalogue, Change};
pub use history::History;
pub use indexes::{TransactionIndexEntry, read_leader_epochs, read_transaction_index};
pub use memory::MemorySegments;
pub use record::{RecordError, check_record, metadata_partition, started_record, update_record};
pub use remote_log::{RemoteLog, Span};
pub use report::{BackupReport, PartitionReport, ReportError, TieringReport};
pub use retention::retained_start;
pub use segment::{RemoteSegment, SegmentState};
pub use store::StoreCause;
pub use store::{SegmentData, SegmentIndexes, SegmentStore, StoreError, StoreErrorKind};

/// The topic that lists the remote segments of all partitions.
pub const METADATA_TOPIC: &str = ottla_types::system_topics::CATALOGUE_TOPIC;

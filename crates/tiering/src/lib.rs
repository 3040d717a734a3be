//! The catalogue and the decisions of Kafka's tiered storage, without I/O.
//!
//! A leader copies closed log segments to an object store, and records each step in the topic
//! `__remote_log_metadata`. This crate has the records of that topic, the state that they add up to, and the reads of
//! remote segments. The store itself is the trait [`SegmentStore`], which `ottla-objects` implements.
//!
//! Spec: KIP-405, KIP-950, KIP-956, KIP-1005, KIP-1023, KIP-1075.

mod call;
mod segment;
mod store;

pub use call::{
    AbortedRange, FetchQuery, FetchedRecords, FoundRecord, SearchQuery, StoreCall, StoreOutcome,
    StoreReply, StoreRequest,
};
pub use segment::{RemoteSegment, SegmentState};
pub use store::{SegmentData, SegmentIndexes, SegmentStore, StoreError, StoreErrorKind};

/// The topic that lists the remote segments of all partitions.
pub const METADATA_TOPIC: &str = "__remote_log_metadata";

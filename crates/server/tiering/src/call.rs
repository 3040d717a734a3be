//! [`StoreCall`]: a task that a node leaves to the program that runs it, and the reply.

use std::sync::Arc;

use bytes::Bytes;
use ottla_types::{LeaderEpoch, Offset, ProducerId, TopicId, WallMs};

use crate::{
    RemoteSegment, SegmentData, SegmentIndexes, SegmentStore, StoreError, fetch::fetch,
    search::search,
};

/// A read of batches from one remote segment.
#[derive(Clone, Debug)]
pub struct FetchQuery {
    /// The segment that covers `offset`.
    pub segment: Arc<RemoteSegment>,
    /// The read begins with the first batch that ends at or after this offset.
    pub offset: Offset,
    /// No batch that begins at or after this offset is returned.
    pub end: Offset,
    /// The limit of the batches' size; more than 64 MiB has no effect. The first batch is returned even if it is larger.
    pub max_bytes: usize,
    /// The next segments of the partition, for the read-ahead.
    pub following: Vec<Arc<RemoteSegment>>,
    /// For `read_committed`: the segments to search for aborted transactions, from `segment` on. Each has the offset
    /// at which it leaves the log's history; later markers in it do not count.
    pub abort_sources: Vec<(Arc<RemoteSegment>, Offset)>,
}

impl FetchQuery {
    /// Creates a query without read-ahead and without a search for aborted transactions.
    #[must_use]
    pub const fn new(
        segment: Arc<RemoteSegment>,
        offset: Offset,
        end: Offset,
        max_bytes: usize,
    ) -> Self {
        Self {
            segment,
            offset,
            end,
            max_bytes,
            following: Vec::new(),
            abort_sources: Vec::new(),
        }
    }
}

/// An aborted transaction.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct AbortedRange {
    /// Its producer.
    pub producer_id: ProducerId,
    /// The offset of its first record.
    pub first_offset: Offset,
    /// The offset of its marker.
    pub last_offset: Offset,
}

/// The result of a [`FetchQuery`].
#[derive(Clone, Debug)]
pub struct FetchedRecords {
    /// Whole batches with valid checksums. Empty if compaction has left none between the query's offset and end.
    pub records: Bytes,
    /// The offset after the last batch; if there is none, the end of the query or of the segment, whichever is first.
    pub next_offset: Offset,
    /// The aborted transactions that have records among the batches, and perhaps others that overlap them.
    pub aborted: Vec<AbortedRange>,
    /// Whether no segment after the searched ones can add to `aborted`.
    pub is_aborted_complete: bool,
    /// Damage that the read got around, for the log: a wrong index entry, or an invalid batch beside the returned ones.
    pub damage: Option<StoreError>,
}

/// A search for the first record whose timestamp is at least `timestamp`.
#[derive(Clone, Debug)]
pub struct SearchQuery {
    /// The timestamp.
    pub timestamp: WallMs,
    /// The segments in offset order, each with the range of its offsets that count.
    pub segments: Vec<(Arc<RemoteSegment>, std::ops::Range<Offset>)>,
    /// Whether only the records with the largest timestamp count.
    pub finds_largest: bool,
}

impl SearchQuery {
    /// Creates a query without segments.
    #[must_use]
    pub const fn new(timestamp: WallMs) -> Self {
        Self {
            timestamp,
            segments: Vec::new(),
            finds_largest: false,
        }
    }
}

/// The record that a [`SearchQuery`] has found.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct FoundRecord {
    /// Its offset.
    pub offset: Offset,
    /// Its timestamp.
    pub timestamp: WallMs,
    /// The leader epoch of its batch.
    pub leader_epoch: LeaderEpoch,
}

/// The work of a [`StoreCall`].
#[derive(Clone, Debug)]
pub enum StoreRequest {
    /// [`SegmentStore::copy`]. The outcome is [`StoreOutcome::Copied`].
    Copy(Arc<RemoteSegment>, Arc<dyn SegmentData>, SegmentIndexes),
    /// [`SegmentStore::check`]. The outcome is [`StoreOutcome::Done`].
    Check(Arc<RemoteSegment>),
    /// [`SegmentStore::delete`]. The outcome is [`StoreOutcome::Done`].
    Delete(Arc<RemoteSegment>),
    /// [`SegmentStore::indexes`]. The outcome is [`StoreOutcome::Indexes`].
    Indexes(Arc<RemoteSegment>),
    /// A read of batches. The outcome is [`StoreOutcome::Fetched`].
    Fetch(FetchQuery),
    /// A search by timestamp. The outcome is [`StoreOutcome::Found`].
    Search(SearchQuery),
    /// [`SegmentStore::last_change`]. The outcome is [`StoreOutcome::LastChange`].
    LastChange(TopicId, Option<WallMs>),
}

/// The result of a [`StoreRequest`] that has succeeded.
#[derive(Clone, Debug)]
pub enum StoreOutcome {
    /// The custom metadata of the uploaded segment.
    Copied(Option<Bytes>),
    /// The check or the deletion has succeeded.
    Done,
    /// The indexes of the segment.
    Indexes(SegmentIndexes),
    /// The batches.
    Fetched(FetchedRecords),
    /// The record, if a segment has one.
    Found(Option<FoundRecord>),
    /// The time of the latest change of settings that the store knows of.
    LastChange(Option<WallMs>),
}

/// A request to the store. The node must get exactly one [`StoreReply`] for it.
#[derive(Clone, Debug)]
pub struct StoreCall {
    /// The number by which the node recognizes the reply.
    pub id: u64,
    /// The work.
    pub request: StoreRequest,
}

/// The reply to a [`StoreCall`].
#[derive(Clone, Debug)]
pub struct StoreReply {
    /// The id of the call.
    pub id: u64,
    /// The result.
    pub result: Result<StoreOutcome, StoreError>,
}

impl StoreCall {
    /// Creates a call.
    #[must_use]
    pub const fn new(id: u64, request: StoreRequest) -> Self {
        Self { id, request }
    }

    /// The reply for a call that was not run, or whose result was lost.
    #[must_use]
    pub const fn failed(&self, error: StoreError) -> StoreReply {
        StoreReply {
            id: self.id,
            result: Err(error),
        }
    }

    /// The reply for a check or a deletion that the caller has carried out itself.
    #[must_use]
    pub fn done(&self, result: Result<(), StoreError>) -> StoreReply {
        StoreReply {
            id: self.id,
            result: result.map(|()| StoreOutcome::Done),
        }
    }

    /// Runs the call. The future needs no particular runtime, and is ready at once if the store's futures are.
    pub async fn run(&self, store: &impl SegmentStore) -> StoreReply {
        let result = match &self.request {
            StoreRequest::Copy(segment, data, indexes) => {
                let copied = store.copy(segment, Arc::clone(data), indexes).await;
                copied.map(StoreOutcome::Copied)
            }
            StoreRequest::Check(segment) => store.check(segment).await.map(|()| StoreOutcome::Done),
            StoreRequest::Delete(segment) => {
                store.delete(segment).await.map(|()| StoreOutcome::Done)
            }
            StoreRequest::Indexes(segment) => {
                store.indexes(segment).await.map(StoreOutcome::Indexes)
            }
            StoreRequest::Fetch(query) => fetch(store, query).await.map(StoreOutcome::Fetched),
            StoreRequest::Search(query) => search(store, query).await.map(StoreOutcome::Found),
            StoreRequest::LastChange(cluster, time) => {
                (store.last_change(*cluster, *time).await).map(StoreOutcome::LastChange)
            }
        };
        StoreReply {
            id: self.id,
            result,
        }
    }
}

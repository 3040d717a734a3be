//! Reads of records before the local start, for consumers and share groups.

use std::{sync::Arc, task::Poll};

use bytes::Bytes;
use ottla_records::AnyHeader;
use ottla_storage::broker::{
    AbortedTransaction, Patch, is_empty_batch, last_empty_batch, without_empty_batches,
};
use ottla_tiering::{FetchQuery, FetchedRecords, StoreErrorKind, StoreOutcome, StoreRequest};
use ottla_types::{ErrorCode, Mono, Offset, RequestToken};

use super::{
    RemoteLogs, history_of,
    reads::{Key, Purpose, State},
};
use crate::partitions::{Partition, ReadBound, SharedRead};

/// The limits of the bytes that one read asks of the store.
const MIN_READ: usize = 64 << 10;
const MAX_READ: usize = 8 << 20;
/// The number of later segments into which a read-ahead may continue.
const FOLLOWING: usize = 8;
/// The number of segments in the first search for aborted transactions. A second search has all.
const NEAR_SEGMENTS: usize = 64;

/// A client's read of one partition.
#[derive(Clone, Copy, Debug)]
pub(crate) struct RemoteRead {
    pub(crate) offset: Offset,
    pub(crate) bound: ReadBound,
    /// The size of a read that is started for it.
    pub(crate) wanted_bytes: usize,
    /// The limit of the records that are returned now.
    pub(crate) max_bytes: usize,
    /// Whether to return the first batch even if it is larger than `max_bytes`.
    pub(crate) min_one: bool,
    /// The request to wake when the read should be tried again.
    pub(crate) waiter: Option<RequestToken>,
}

#[derive(Debug, Default)]
pub(crate) struct RemoteRecords {
    pub(crate) records: Bytes,
    pub(crate) aborted: Vec<AbortedTransaction>,
    /// Set if compaction has left no records up to this offset, which is local: the caller reads there.
    pub(crate) continues_at: Option<Offset>,
}

/// The error of a remote read.
#[derive(Clone, Copy, Debug)]
pub(crate) enum RemoteError {
    /// The bucket is unavailable, the catalogue does not list the segment yet, or a repair is possible.
    Outage(ErrorCode),
    /// Waiting is not known to help, as for a missing or damaged object.
    Other(ErrorCode),
}

impl RemoteError {
    /// The error for a failure in the local part of the read.
    pub(crate) fn of_local(partition: &Partition, code: ErrorCode) -> Self {
        if partition.may_recover_from(code) {
            Self::Outage(code)
        } else {
            Self::Other(code)
        }
    }

    pub(crate) const fn code(self) -> ErrorCode {
        let (Self::Outage(code) | Self::Other(code)) = self;
        code
    }
}

impl RemoteLogs {
    /// Returns the records at an offset between the log start and the local start, or starts to read them. Uploaded segments
    /// are never healed, so their empty batches are left out, unless one ends the log.
    pub(crate) fn read(
        &self,
        now: Mono,
        partition: &Partition,
        mut read: RemoteRead,
    ) -> Result<Poll<RemoteRecords>, RemoteError> {
        let mut skipped = None;
        loop {
            let end = partition.visible_end(read.bound);
            if read.offset >= end {
                return Ok(Poll::Ready(RemoteRecords {
                    records: skipped.as_ref().map(last_empty_batch).unwrap_or_default(),
                    ..RemoteRecords::default()
                }));
            }
            if read.offset >= partition.log().tiering().local_start_offset() {
                return Ok(Poll::Ready(RemoteRecords {
                    continues_at: Some(read.offset),
                    ..RemoteRecords::default()
                }));
            }
            let key = key_of(partition, &read);
            let mut reads = self.reads.lock();
            let Some((found, entry)) = reads.find(now, key, read.waiter) else {
                drop(reads);
                return self.start_fetch(now, partition, &read, (end, NEAR_SEGMENTS));
            };
            let mut fetched = match &entry.state {
                State::Running(_) => return Ok(Poll::Pending),
                State::Done(StoreOutcome::Fetched(fetched)) => fetched.clone(),
                State::Done(_)
                | State::Failed(StoreErrorKind::NotFound | StoreErrorKind::Corrupt) => {
                    return Err(RemoteError::Other(ErrorCode::KAFKA_STORAGE_ERROR));
                }
                State::Failed(_) => {
                    return Err(RemoteError::Outage(ErrorCode::KAFKA_STORAGE_ERROR));
                }
            };
            fetched.records = from_offset(fetched.records, read.offset);
            while let Ok(header) = AnyHeader::parse(&fetched.records)
                && is_empty_batch(&header)
                && header.last_offset() < end
            {
                fetched.records = fetched.records.slice(header.size_in_bytes()..);
                skipped = Some(header);
            }
            let records = fetched.within(read.max_bytes, end, read.min_one);
            entry.is_used |= records.len() == fetched.records.len();
            let examined_to = entry.examined_to;
            drop(reads);
            if fetched.records.is_empty() {
                read.offset = fetched.next_offset.max(read.offset.next());
                continue;
            }
            let aborted = aborted_in(partition, &read, &fetched, examined_to);
            let Some(aborted) = aborted.map_err(|code| RemoteError::of_local(partition, code))?
            else {
                self.reads.lock().discard(found);
                return self.start_fetch(now, partition, &read, (end, usize::MAX));
            };
            return Ok(Poll::Ready(RemoteRecords {
                records: without_empty_batches(records),
                aborted,
                continues_at: None,
            }));
        }
    }

    /// Returns the uploaded batches at a local offset for a repair, or starts to read them. None if it is not uploaded.
    pub(crate) fn read_uploaded(
        &self,
        now: Mono,
        partition: &Partition,
        offset: Offset,
    ) -> Poll<Result<Patch, ErrorCode>> {
        let history = history_of(&partition.log());
        let catalogue = self.catalogue.read();
        let remote = catalogue.loaded_log(partition.id())?;
        let span = remote.and_then(|it| it.chain(&history, offset).next());
        drop(catalogue);
        let Some(span) = span else {
            return Poll::Ready(Ok(Patch {
                offsets: offset..offset,
                records: Vec::new(),
            }));
        };
        let read = RemoteRead {
            offset,
            bound: ReadBound::LogEnd,
            wanted_bytes: 1 << 20,
            max_bytes: MAX_READ,
            min_one: true,
            waiter: None,
        };
        if let Some((_, entry)) = self.reads.lock().find(now, key_of(partition, &read), None) {
            entry.is_used = !matches!(entry.state, State::Running(_));
            return match &entry.state {
                State::Running(_) => Poll::Pending,
                State::Done(StoreOutcome::Fetched(fetched)) => {
                    let records = from_offset(fetched.records.clone(), offset).into();
                    Poll::Ready(Ok(Patch {
                        offsets: offset..fetched.next_offset,
                        records,
                    }))
                }
                State::Done(_) | State::Failed(_) => {
                    Poll::Ready(Err(ErrorCode::KAFKA_STORAGE_ERROR))
                }
            };
        }
        let _pending = self
            .start_fetch(now, partition, &read, (span.offsets.end, NEAR_SEGMENTS))
            .map_err(RemoteError::code)?;
        Poll::Pending
    }

    /// Like [`Partition::read_shared`], also before the local start.
    pub(crate) fn read_shared(
        &self,
        now: Mono,
        partition: &Partition,
        (offset, max_bytes, bound): (Offset, usize, ReadBound),
        waiter: Option<RequestToken>,
    ) -> Result<Poll<SharedRead>, ErrorCode> {
        match partition.read_shared(now, offset, max_bytes, bound) {
            Err(ErrorCode::OFFSET_OUT_OF_RANGE) if partition.is_remote(offset) => {}
            local => return local.map(Poll::Ready),
        }
        let read = RemoteRead {
            offset,
            bound,
            wanted_bytes: 1 << 20,
            max_bytes,
            min_one: true,
            waiter,
        };
        // A failure is logged, and the next request tries again. An error would end the member's wait at once.
        let Ok(Poll::Ready(found)) = self.read(now, partition, read) else {
            return Ok(Poll::Pending);
        };
        match found.continues_at {
            None => partition
                .index_batches(offset, found.records, found.aborted)
                .map(Poll::Ready),
            Some(local) => match partition.read_shared(now, local, max_bytes, bound) {
                Err(ErrorCode::OFFSET_OUT_OF_RANGE) => Ok(Poll::Pending),
                local => local.map(Poll::Ready),
            },
        }
    }

    /// Starts a read up to `end` that searches `depth` segments for aborted transactions.
    fn start_fetch(
        &self,
        now: Mono,
        partition: &Partition,
        read: &RemoteRead,
        (end, depth): (Offset, usize),
    ) -> Result<Poll<RemoteRecords>, RemoteError> {
        let key = key_of(partition, read);
        let log = partition.log();
        let (history, local_start) = (history_of(&log), log.tiering().local_start_offset());
        let is_committed = key.purpose == Purpose::Committed;
        let count = if is_committed { depth } else { 1 + FOLLOWING };
        let spans: Vec<_> = match self
            .catalogue
            .read()
            .loaded_log(key.partition)
            .map_err(RemoteError::Outage)?
        {
            Some(remote) => remote.chain(&history, read.offset).take(count).collect(),
            None => Vec::new(),
        };
        let (Some(first), Some(last)) = (spans.first(), spans.last()) else {
            return Err(RemoteError::Outage(ErrorCode::REPLICA_NOT_AVAILABLE));
        };
        if depth == usize::MAX && last.offsets.end < local_start {
            // A gap in the catalogue may hide an abort.
            return Err(RemoteError::Outage(ErrorCode::REPLICA_NOT_AVAILABLE));
        }
        let mut query = FetchQuery::new(
            Arc::clone(&first.segment),
            read.offset,
            first.offsets.end.min(end),
            read.wanted_bytes.clamp(MIN_READ, MAX_READ),
        );
        let following = spans.iter().skip(1).take(FOLLOWING);
        let following = following.take_while(|span| span.offsets.start < local_start);
        query.following = following.map(|span| Arc::clone(&span.segment)).collect();
        let examined_to = last.offsets.end;
        if is_committed {
            let sources = spans.into_iter();
            query.abort_sources = sources.map(|it| (it.segment, it.offsets.end)).collect();
        }
        let request = StoreRequest::Fetch(query);
        self.start_read(now, (key, examined_to), request, read.waiter);
        Ok(Poll::Pending)
    }
}

fn key_of(partition: &Partition, read: &RemoteRead) -> Key {
    Key {
        partition: partition.id(),
        leader_epoch: partition.leader_epoch(),
        purpose: match read.bound {
            ReadBound::LastStable => Purpose::Committed,
            ReadBound::HighWatermark | ReadBound::LogEnd => Purpose::Uncommitted,
        },
        position: read.offset.0,
    }
}

/// The batches that end at or after `offset`.
fn from_offset(mut records: Bytes, offset: Offset) -> Bytes {
    while let Ok(header) = AnyHeader::parse(&records)
        && header.last_offset() < offset
    {
        records = records.slice(header.size_in_bytes().min(records.len())..);
    }
    records
}

/// The aborted transactions of a read, including those with local markers. `None` if segments that are neither examined
/// nor local may have more.
fn aborted_in(
    partition: &Partition,
    read: &RemoteRead,
    fetched: &FetchedRecords,
    examined_to: Offset,
) -> Result<Option<Vec<AbortedTransaction>>, ErrorCode> {
    if read.bound != ReadBound::LastStable {
        return Ok(Some(Vec::new()));
    }
    // A client would apply an abort whose marker it does not see to the producer's next transaction.
    let remote = fetched.aborted.iter();
    let mut aborted: Vec<_> = remote
        .filter(|it| it.last_offset >= read.offset)
        .map(|it| AbortedTransaction {
            producer_id: it.producer_id,
            first_offset: it.first_offset,
        })
        .collect();
    if !fetched.is_aborted_complete {
        aborted.extend(partition.local_aborts(read.offset, fetched.next_offset)?);
        if partition.log().tiering().local_start_offset() > examined_to {
            return Ok(None);
        }
        aborted.sort_unstable_by_key(|it| it.first_offset);
        aborted.dedup();
    }
    Ok(Some(aborted))
}

//! The answers to ListOffsets that depend on remote segments.
//!
//! Spec: KIP-405, KIP-1005, KIP-1023, KIP-1075.

use std::task::Poll;

use ottla_tiering::{SearchQuery, Span, StoreOutcome, StoreRequest};
use ottla_types::{ErrorCode, LeaderEpoch, Mono, Offset, RequestToken, WallMs};

use super::{
    RemoteLogs, history_of,
    reads::{Key, Purpose, State},
    uploaded_end,
};
use crate::partitions::{FoundOffset, OffsetQuery, Partition, ReadBound};

impl RemoteLogs {
    /// Like [`Partition::list_offset`], with the remote segments. A search in the store wakes `waiter` when it ends.
    pub(crate) fn list_offset(
        &self,
        now: Mono,
        partition: &Partition,
        (query, bound, leader_epoch): (OffsetQuery, ReadBound, i32),
        waiter: RequestToken,
    ) -> Result<Poll<FoundOffset>, ErrorCode> {
        let local = partition.list_offset(query, bound, leader_epoch)?;
        if !partition.log().tiering().is_tiered() {
            return Ok(Poll::Ready(local));
        }
        let (purpose, timestamp) = match query {
            OffsetQuery::LatestTiered | OffsetQuery::PendingUpload => {
                let found = self.upload_offset(partition, query, bound)?;
                // An operator takes an empty answer to mean that no record depends on the bucket.
                if found == FoundOffset::NONE
                    && query == OffsetQuery::LatestTiered
                    && bound != ReadBound::LogEnd
                {
                    self.remote_part(partition)?;
                }
                return Ok(Poll::Ready(found));
            }
            OffsetQuery::Timestamp(timestamp) => (Purpose::Search, WallMs(timestamp)),
            OffsetQuery::MaxTimestamp => {
                let spans = self.remote_part(partition)?;
                if spans
                    .iter()
                    .all(|it| it.segment.max_timestamp < local.timestamp)
                {
                    return Ok(Poll::Ready(local));
                }
                // The largest timestamp of any other segment may belong to a record outside the log.
                let is_whole =
                    |it: &&Span| it.offsets == (it.segment.start_offset..it.segment.next_offset());
                let reached = spans
                    .iter()
                    .filter(is_whole)
                    .map(|it| it.segment.max_timestamp);
                (
                    Purpose::LargestTimestamp,
                    reached.fold(WallMs(0), WallMs::max),
                )
            }
            _ => return Ok(Poll::Ready(local)),
        };
        let found = self.search(now, partition, (purpose, timestamp), waiter)?;
        let counts =
            |it: &FoundOffset| purpose == Purpose::Search || it.timestamp >= local.timestamp;
        Ok(found.map(|found| match found.filter(counts) {
            Some(found) if found.offset < partition.visible_end(bound) => found,
            Some(_) => FoundOffset::NONE,
            None => local,
        }))
    }

    /// The last uploaded offset, or the first one that waits for its upload.
    fn upload_offset(
        &self,
        partition: &Partition,
        query: OffsetQuery,
        bound: ReadBound,
    ) -> Result<FoundOffset, ErrorCode> {
        let visible_end = partition.visible_end(bound);
        let log = partition.log();
        let (history, local_start) = (history_of(&log), log.tiering().local_start_offset());
        let catalogue = self.catalogue.read();
        let remote = catalogue.loaded_log(partition.id())?;
        let offset = match (query, remote.filter(|it| it.finished_bytes() > 0)) {
            (OffsetQuery::PendingUpload, Some(remote)) => {
                Some(uploaded_end(remote, &history, local_start))
            }
            // A log that starts before its first segment has uploads which the catalogue does not show.
            (OffsetQuery::PendingUpload, None) => {
                (log.log_start_offset() == local_start).then_some(local_start)
            }
            (_, Some(remote)) => Some(uploaded_end(remote, &history, local_start).plus(-1))
                .filter(|last| remote.locate(&history, *last).is_some()),
            (_, None) => None,
        };
        let Some(offset) = offset.filter(|it| *it < visible_end) else {
            return Ok(FoundOffset::NONE);
        };
        Ok(FoundOffset {
            offset,
            leader_epoch: log.epoch_at(offset).unwrap_or(LeaderEpoch::NONE),
            ..FoundOffset::NONE
        })
    }

    /// The spans from the log start to the local start, or a retriable error if they have a gap.
    pub(crate) fn remote_part(&self, partition: &Partition) -> Result<Vec<Span>, ErrorCode> {
        let log = partition.log();
        let (start, local_start) = (log.log_start_offset(), log.tiering().local_start_offset());
        if start >= local_start {
            return Ok(Vec::new());
        }
        let history = history_of(&log);
        let catalogue = self.catalogue.read();
        let remote = catalogue.loaded_log(partition.id())?.into_iter();
        let spans: Vec<_> = remote
            .flat_map(|remote| remote.chain(&history, start))
            .take_while(|span| span.offsets.start < local_start)
            .collect();
        match spans.last() {
            Some(last) if last.offsets.end >= local_start => Ok(spans),
            _ => Err(ErrorCode::REPLICA_NOT_AVAILABLE),
        }
    }

    /// The first remote record whose timestamp is at least `timestamp`, or the largest of them. The caller has searched the local segments
    /// before, so none is missed if they are deleted meanwhile.
    fn search(
        &self,
        now: Mono,
        partition: &Partition,
        (purpose, timestamp): (Purpose, WallMs),
        waiter: RequestToken,
    ) -> Result<Poll<Option<FoundOffset>>, ErrorCode> {
        let key = Key {
            partition: partition.id(),
            leader_epoch: partition.leader_epoch(),
            purpose,
            position: timestamp.0,
        };
        let log = partition.log();
        if let Some((_, entry)) = self.reads.lock().find(now, key, Some(waiter)) {
            entry.is_used = !matches!(entry.state, State::Running(_));
            match &entry.state {
                State::Running(_) => return Ok(Poll::Pending),
                State::Failed(_) => return Err(ErrorCode::KAFKA_STORAGE_ERROR),
                State::Done(StoreOutcome::Found(Some(found)))
                    if found.offset >= log.log_start_offset()
                        && (purpose == Purpose::Search
                            || log.tiering().local_start_offset() <= entry.examined_to) =>
                {
                    return Ok(Poll::Ready(Some(FoundOffset {
                        offset: found.offset,
                        timestamp: found.timestamp,
                        leader_epoch: found.leader_epoch,
                    })));
                }
                State::Done(StoreOutcome::Found(None))
                    if log.tiering().local_start_offset() <= entry.examined_to =>
                {
                    return Ok(Poll::Ready(None));
                }
                // The log start or the local start has moved since.
                State::Done(_) => {}
            }
        }
        let spans = self.remote_part(partition)?;
        let examined_to = spans.last().map_or(Offset(0), |last| last.offsets.end);
        let mut query = SearchQuery::new(timestamp);
        query.finds_largest = purpose == Purpose::LargestTimestamp;
        let spans = spans.into_iter();
        let candidates = spans.filter(|span| span.segment.max_timestamp >= timestamp);
        query.segments = candidates.map(|it| (it.segment, it.offsets)).collect();
        if query.segments.is_empty() {
            return Ok(Poll::Ready(None));
        }
        let request = StoreRequest::Search(query);
        self.start_read(now, (key, examined_to), request, Some(waiter));
        Ok(Poll::Pending)
    }
}

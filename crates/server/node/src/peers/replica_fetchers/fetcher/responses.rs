//! Processes the responses of a leader: appends the records, truncates logs that diverge, and reacts to errors.

use std::{sync::Arc, time::Duration};

use ottla_interbroker::RawResponse;
use ottla_protocol::messages::{FetchResponse, fetch_response::PartitionData};
use ottla_replication::{EpochEnd, Reaction};
use ottla_storage::broker::AppendError;
use ottla_types::{ErrorCode, LeaderEpoch, Mono, Now, Offset, PartitionIndex, Saturate as _};

use super::{Fetcher, SessionPartition};
use crate::{
    node::Node,
    partitions::{CopyError, Fetched, Output, Truncation},
    peers::replica_fetchers::{
        FetchSettings, Id,
        stalls::Cause,
        start_check::{self, BEYOND_ANY_LOG},
    },
    support::with_causes,
};

/// How long a fetcher waits for a partition whose log is being synced.
const SYNC_WAIT: Duration = Duration::from_millis(100);

/// The time that a leader gets to repair falling epochs. They are copied after it, since very old logs can have them.
const REPAIR_PATIENCE: Duration = Duration::from_secs(30);

impl Fetcher {
    /// Processes a response. Returns the partitions whose fetch offsets are out of the leader's range.
    pub(in crate::peers::replica_fetchers) fn on_response(
        &mut self,
        node: &Node,
        now: Now,
        settings: &FetchSettings,
        answer: &RawResponse,
        out: &mut Vec<Output>,
    ) -> Vec<Id> {
        let Some(response) = answer.read(FetchResponse::decode) else {
            self.fail(now.mono, settings.backoff, &Cause::UnusableResponse);
            return Vec::new();
        };
        (self.sent_to, self.is_interrupted) = (None, false);
        if !response.error_code.is_none() {
            // If the leader has dropped the session, a new one starts at once.
            let was_incremental = self.session_epoch != 0;
            let pause = if was_incremental {
                Duration::ZERO
            } else {
                settings.backoff
            };
            if response.error_code == ErrorCode::FETCH_SESSION_ID_NOT_FOUND {
                self.session_id = 0;
            }
            self.fail(now.mono, pause, &Cause::Refused(response.error_code));
            return Vec::new();
        }
        self.session_id = response.session_id;
        self.is_sessionless = response.session_id == 0;
        self.session_epoch = match response.session_id {
            0 => 0,
            _ => self.session_epoch.checked_add(1).unwrap_or(1),
        };
        let mut out_of_range = Vec::new();
        for topic in &response.responses {
            for data in &topic.partitions {
                let id = (topic.topic_id, PartitionIndex(data.partition_index));
                match self.process_partition(node, now, (id, data), out) {
                    None => {}
                    // Damaged records on the leader's disk must not be fetched in a tight loop.
                    Some(Reaction::Retry | Reaction::RetryLater) => {
                        self.try_later(id, now.mono, settings)
                    }
                    Some(Reaction::AskBounds) => out_of_range.push(id),
                    // The group adds it again when the metadata changes.
                    Some(Reaction::AwaitMetadata) => self.remove(id),
                }
            }
        }
        if self.session_id == 0 {
            self.begin_session();
        }
        let mut to_include = self.to_include.iter().filter_map(|id| self.members.get(id));
        let is_syncing = to_include.any(SessionPartition::delays_request);
        self.syncing_until = is_syncing.then(|| now.mono + SYNC_WAIT);
        out_of_range
    }

    /// Processes the response for one partition. Returns how to react if its fetch has failed.
    fn process_partition(
        &mut self,
        node: &Node,
        now: Now,
        (id, data): (Id, &PartitionData<'_>),
        out: &mut Vec<Output>,
    ) -> Option<Reaction> {
        let member = self.members.get_mut(&id)?;
        let leader_epoch = member.requested_epoch?;
        if member
            .gap_check
            .take_answer(leader_epoch, member.requested_offset, data)
        {
            return Some(Reaction::Retry);
        }
        let partition = &member.partition;
        if data.error_code == ErrorCode::OFFSET_MOVED_TO_TIERED_STORAGE
            && node.partitions().follows_remote_start(partition)
        {
            self.moved.push(Arc::clone(partition));
            return None;
        }
        if !data.error_code.is_none() {
            if data.error_code == ErrorCode::OFFSET_OUT_OF_RANGE {
                // A leader that does not know the end of its own epoch would refuse the check forever.
                member.start_checked_in = leader_epoch;
            }
            self.to_include.insert(id);
            self.stalls
                .failed(now.mono, partition, &Cause::Refused(data.error_code));
            return partition.fetch_refused(leader_epoch, data.error_code);
        }
        if node
            .partitions()
            .fetcher_routes()
            .is_held_by_move(partition)
        {
            return Some(Reaction::Retry);
        }
        let (diverging, leader_start) = (&data.diverging_epoch, Offset(data.log_start_offset));
        if member.requested_offset == BEYOND_ANY_LOG {
            return self.check_start(node, now, id, leader_start, out);
        }
        if diverging.epoch >= 0 || partition.lacks_deletions(Offset(data.high_watermark)) {
            // The truncation may empty the log.
            member.start_checked_in = LeaderEpoch::NONE;
            self.to_include.insert(id);
            let theirs = EpochEnd {
                epoch: LeaderEpoch(diverging.epoch),
                end: Offset(diverging.end_offset),
            };
            let cut = match diverging.epoch {
                0.. => partition.diverged(leader_epoch, theirs)?,
                _ => Truncation::FullyAndStartAt(leader_start),
            };
            let Some(cut) = member.gap_check.complete(partition, leader_epoch, cut) else {
                partition.bounds_unknown();
                return None;
            };
            let error = node
                .partitions()
                .truncate_replica(now, partition, cut, out)
                .err()?;
            self.log_refused(now.mono, id, &error);
            return Some(Reaction::RetryLater);
        }
        self.append(node, now, (id, data), out)
    }

    /// Appends the records of a response that continues the local log.
    fn append(
        &mut self,
        node: &Node,
        now: Now,
        (id, data): (Id, &PartitionData<'_>),
        out: &mut Vec<Output>,
    ) -> Option<Reaction> {
        let member = self.members.get_mut(&id)?;
        let (partition, leader_epoch) = (&member.partition, member.requested_epoch?);
        let records = data.records.as_ref().and_then(|records| records.as_slice());
        let records = records.unwrap_or_default();
        let fetched = Fetched {
            leader_epoch,
            offset: member.requested_offset,
            records,
            high_watermark: Offset(data.high_watermark),
            log_start: Offset(data.log_start_offset),
        };
        if partition.has_falling_epoch(&fetched)
            && now
                .mono
                .since(*member.doubted_since.get_or_insert(now.mono))
                < REPAIR_PATIENCE
        {
            self.damaged.push((id, fetched.offset));
            let cause = Cause::Log("the leader epochs of the fetched batches fall".to_owned());
            self.stalls.failed(now.mono, partition, &cause);
            return Some(Reaction::RetryLater);
        }
        if partition.is_throttled_follower() {
            let bytes: u64 = records.len().saturate();
            self.throttled_bytes += bytes;
        }
        let mut appended = partition.append_fetched(now, &fetched, out);
        if let Err(CopyError::EndsInsideBatch(cut)) = appended {
            appended = node.partitions().truncate_replica(now, partition, cut, out);
            // A truncation removes whole batches, so the log may now end before the fetched records.
            if appended.is_ok() && partition.log().log_end_offset() == cut.offset() {
                appended = partition.append_fetched(now, &fetched, out);
            }
        }
        if matches!(
            appended,
            Err(CopyError::Append(
                AppendError::Corrupt(_)
                    | AppendError::OffsetsOutOfOrder { .. }
                    | AppendError::Empty
            ))
        ) {
            self.damaged.push((id, fetched.offset));
        }
        // The leader waits for the report of its new log start, even if local retention has already passed it.
        let has_moved = !records.is_empty() || fetched.log_start > member.reported_start;
        if has_moved || appended.is_err() {
            self.to_include.insert(id);
        }
        match appended {
            Ok(()) => {
                self.members
                    .entry(id)
                    .and_modify(|it| it.pause = Duration::ZERO);
                self.stalls.end(id);
                None
            }
            Err(error) => {
                self.log_refused(now.mono, id, &error);
                Some(Reaction::RetryLater)
            }
        }
    }

    /// Processes the leader's answer to the [check](start_check) of a follower's log start offset.
    fn check_start(
        &mut self,
        node: &Node,
        now: Now,
        id: Id,
        leader_start: Offset,
        out: &mut Vec<Output>,
    ) -> Option<Reaction> {
        let member = self.members.get_mut(&id)?;
        let (partition, epoch) = (&member.partition, member.requested_epoch?);
        self.to_include.insert(id);
        let Some(restarts) = start_check::must_restart(node, partition, epoch, leader_start) else {
            return Some(Reaction::RetryLater);
        };
        let cut = Truncation::FullyAndStartAt(leader_start);
        if restarts && let Err(error) = node.partitions().truncate_replica(now, partition, cut, out)
        {
            self.log_refused(now.mono, id, &error);
            return Some(Reaction::RetryLater);
        }
        member.start_checked_in = epoch;
        None
    }

    /// Notes that the log of a partition could not be appended to or truncated.
    pub(in crate::peers::replica_fetchers) fn log_refused(
        &mut self,
        now: Mono,
        id: Id,
        error: &CopyError,
    ) {
        if let Some(member) = self.members.get(&id) {
            self.stalls
                .failed(now, &member.partition, &Cause::Log(with_causes(error)));
        }
    }
}

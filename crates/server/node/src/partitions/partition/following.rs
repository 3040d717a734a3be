//! The log of a follower: appends fetched records, and truncates the log where it differs from that of the
//! leader.

use std::{ops::Range, sync::Arc};

use ottla_records::batches;
use ottla_replication::{EpochEnd, FetchPosition, OutOfRange, Reaction};
use ottla_storage::{
    Fault,
    broker::{AppendError, RestartError, SetAside, StorageError},
};
use ottla_types::{ErrorCode, LeaderEpoch, Now, Offset, Saturate};

use super::{Claim, Partition, role::last_epoch, tail::Tail};
use crate::partitions::output::Output;

/// One partition of a leader's fetch response.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Fetched<'a> {
    /// Leader epoch of the fetch.
    pub(crate) leader_epoch: LeaderEpoch,
    /// The offset that was requested.
    pub(crate) offset: Offset,
    pub(crate) records: &'a [u8],
    pub(crate) high_watermark: Offset,
    pub(crate) log_start: Offset,
}

/// A truncation of a follower's log.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Truncation {
    /// Removes the records from this offset on.
    To(Offset),
    /// Removes the records from `end` on, because the leader's log, or the last epoch that it shares, ends at `leader_end`.
    ToLeader {
        end: Offset,
        leader_end: Offset,
        /// The base offset of the leader's first batch that ends after `end`, if the leader has sent it.
        leader_batch: Option<Offset>,
    },
    /// Removes all records. The log then starts at this offset.
    FullyAndStartAt(Offset),
}

impl Truncation {
    /// The offset at which the log is to end.
    pub(crate) const fn offset(self) -> Offset {
        let (Self::To(offset) | Self::ToLeader { end: offset, .. } | Self::FullyAndStartAt(offset)) =
            self;
        offset
    }
}

/// The reason why a follower could not append to or truncate its log.
#[derive(Debug, thiserror::Error)]
pub(crate) enum CopyError {
    /// The log ends inside the first fetched batch. The truncation lets it end before that batch.
    #[error("the log ends inside a batch of the leader")]
    EndsInsideBatch(Truncation),
    #[error("the log is out of service, or its disk hangs ({0})")]
    Unavailable(ErrorCode),
    #[error(transparent)]
    Append(#[from] AppendError),
    #[error(transparent)]
    Storage(#[from] StorageError),
    #[error(transparent)]
    Restart(#[from] RestartError),
    #[error("the recovery point cannot be lowered: {0}")]
    Checkpoint(String),
    #[error("the truncation waits until the controller has recorded the loss of committed records")]
    UnrecordedLoss,
}

impl Partition {
    /// The leader and the offset of the next fetch. `None` if this broker is the leader, or if the log has to
    /// be synced or truncated first.
    pub(crate) fn next_fetch(&self) -> Option<FetchPosition> {
        let mut position = self.progress.lock().role.follower()?.next_fetch()?;
        position.log_start = position.log_start.min(self.stored_start());
        Some(position)
    }

    /// Whether the log has to be synced before the next fetch.
    pub(crate) fn waits_for_sync(&self) -> bool {
        let mut progress = self.progress.lock();
        let follower = progress.role.follower();
        follower.is_some_and(|follower| follower.needs_sync())
    }

    /// Whether the records that this follower fetches count for `follower.replication.throttled.rate`: the
    /// replica is in `follower.replication.throttled.replicas`, and lags behind its leader.
    pub(crate) fn is_throttled_follower(&self) -> bool {
        let config = self.config.load();
        let replicas = &config.follower_throttled_replicas;
        replicas.contains(self.identity.index, self.identity.local) && self.is_behind()
    }

    /// Whether this is a follower that may lack committed records.
    pub(crate) fn is_behind(&self) -> bool {
        let mut progress = self.progress.lock();
        let follower = progress.role.follower();
        follower.is_some_and(|follower| follower.is_behind())
    }

    /// Whether this is a follower whose leader has accepted one of its fetches in the current leader epoch.
    pub(crate) fn has_fetched_in_epoch(&self) -> bool {
        let mut progress = self.progress.lock();
        let follower = progress.role.follower();
        follower.is_some_and(|follower| follower.lag().is_some())
    }

    /// Whether older records from the leader's disk have a damaged leader epoch, which no checksum covers.
    pub(crate) fn has_falling_epoch(&self, fetched: &Fetched<'_>) -> bool {
        let epochs = batches(fetched.records)
            .map_while(Result::ok)
            .map(|it| it.partition_leader_epoch());
        fetched.offset < fetched.high_watermark
            && !std::iter::once(last_epoch(&self.log()))
                .chain(epochs)
                .is_sorted()
    }

    /// Appends fetched records, unless the leader epoch has changed since the fetch. Waits for the disk.
    pub(crate) fn append_fetched(
        self: &Arc<Self>,
        now: Now,
        fetched: &Fetched<'_>,
        out: &mut Vec<Output>,
    ) -> Result<(), CopyError> {
        let log = self.log();
        let _request = log.begin_request().map_err(CopyError::Unavailable)?;
        let outcome = self.with_append_lock(now, out, |out| {
            self.append_fetched_locked(now, fetched, out)
        });
        if outcome.is_err() {
            self.report_log_failure(out);
        }
        if self.waits_for_sync() {
            self.ask_sync(out);
        } else {
            self.request_writeback(out);
        }
        self.request_index_write(out);
        outcome
    }

    /// The part of [`Self::append_fetched`] that needs the append lock.
    fn append_fetched_locked(
        &self,
        now: Now,
        fetched: &Fetched<'_>,
        out: &mut Vec<Output>,
    ) -> Result<(), CopyError> {
        self.check_in_service().map_err(CopyError::Unavailable)?;
        let log = self.log();
        let epoch = fetched.leader_epoch;
        if self.is_led() || self.leader_epoch() != epoch {
            return Ok(());
        }
        let bytes = fetched.records.len();
        let written = (bytes > 0).then(|| {
            self.claim_space(now, Claim::Replica, bytes.saturate())?;
            let outcome = log.append_as_follower(now, fetched.records, epoch);
            outcome.map_err(|error| self.copy_error(error, fetched))
        });
        let (appended, refusal) = match written.transpose() {
            // The leader's high watermark and log start still apply, and let retention free space.
            Err(error @ CopyError::Append(AppendError::NoSpace(_))) => (None, Some(error)),
            written => (written?.map(|_| bytes), None),
        };
        if appended.is_some() {
            self.counters()
                .replication_bytes_in
                .add(fetched.records.len().saturate());
        }
        let start = fetched.log_start.min(log.log_end_offset());
        // The state machine must learn of the append even if the deletion fails.
        let deleted = (start > log.log_start_offset()).then(|| log.delete_records_before(start));
        let mut progress = self.progress.lock();
        if let Some(bytes) = appended {
            let bytes = bytes.saturate();
            progress.uncommitted.add(log.log_end_offset(), bytes);
            let first = progress.role.log_end();
            progress
                .arrivals
                .note_copy(now.mono, first, fetched.high_watermark);
            let source = progress
                .role
                .follower()
                .filter(|it| it.leader_epoch() == epoch);
            let tail = source.map_or(Tail::Unknown, |it| Tail::Fetched(epoch, it.leader()));
            progress.tail = tail;
        }
        if let Some(follower) = progress.role.follower() {
            if appended.is_some() {
                follower.appended(log.log_end_offset(), last_epoch(&log));
            }
            follower.synced(log.durable_end_offset());
            follower.leader_reported(fetched.high_watermark, fetched.log_start);
        }
        self.publish(&mut progress, out);
        drop(progress);
        deleted
            .transpose()
            .inspect_err(|error| self.note_storage_error(error))?;
        refusal.map_or(Ok(()), Err)
    }

    fn copy_error(&self, error: AppendError, fetched: &Fetched<'_>) -> CopyError {
        self.note_append_error(&error);
        let log = self.log();
        match error {
            // DeleteRecords can move the leader's log start into a batch, and a new follower starts there.
            AppendError::OffsetsOutOfOrder { first, end }
                if (Offset(0)..end).contains(&first)
                    && end == fetched.offset
                    && end == log.log_end_offset() =>
            {
                CopyError::EndsInsideBatch(if first < log.log_start_offset() {
                    Truncation::FullyAndStartAt(first)
                } else {
                    Truncation::To(first)
                })
            }
            error => error.into(),
        }
    }

    /// Processes an error of the leader for a fetch in leader epoch `epoch`. `None` if the leader epoch has
    /// changed since.
    pub(crate) fn fetch_refused(&self, epoch: LeaderEpoch, code: ErrorCode) -> Option<Reaction> {
        let mut progress = self.progress.lock();
        let follower = progress.role.follower()?;
        (follower.leader_epoch() == epoch).then(|| follower.refused(code))
    }

    /// Where to truncate the log after a fetch response with a diverging epoch (KIP-595). `leader` is the end
    /// of that epoch in the leader's log. `None` if the leader epoch has changed since the fetch.
    pub(crate) fn diverged(&self, epoch: LeaderEpoch, leader: EpochEnd) -> Option<Truncation> {
        let known = self.log().end_offset_for_epoch(leader.epoch);
        let local = known.map(|(epoch, end)| EpochEnd { epoch, end });
        let mut progress = self.progress.lock();
        let follower = progress.role.follower()?;
        let is_current = follower.leader_epoch() == epoch;
        is_current.then(|| Truncation::ToLeader {
            end: follower.diverged(leader, local),
            leader_end: leader.end,
            leader_batch: None,
        })
    }

    /// Where to truncate the log after the leader has refused a fetch with `OFFSET_OUT_OF_RANGE`. `start` and
    /// `end` are those of the leader's log. `None` if the log ends between them, so that the fetch can be
    /// repeated.
    pub(crate) fn out_of_range(&self, start: Offset, end: Offset) -> Option<Truncation> {
        let mut progress = self.progress.lock();
        match progress.role.follower()?.out_of_range(start, end) {
            OutOfRange::TruncateTo(end) => Some(Truncation::ToLeader {
                end,
                leader_end: end,
                leader_batch: None,
            }),
            OutOfRange::RestartAt(start) => Some(Truncation::FullyAndStartAt(start)),
            // An epoch that the leader cannot know comes from a damaged batch header.
            OutOfRange::FetchAgain => {
                let mut epochs = self.log().epochs().into_iter();
                epochs
                    .find(|(epoch, _)| *epoch > self.leader_epoch())
                    .map(|(_, start)| Truncation::To(start))
            }
        }
    }

    /// The offsets of the committed records that a truncation to `end` removes.
    pub(crate) fn committed_from(&self, end: Offset) -> Range<Offset> {
        end.max(self.log().log_start_offset())..self.high_watermark()
    }

    /// Repeats the fetch, because the leader's log start and end are unknown, or the truncation has to wait.
    pub(crate) fn bounds_unknown(&self) {
        if let Some(follower) = self.progress.lock().role.follower() {
            follower.not_truncated();
        }
    }

    /// Truncates the log of a follower, and calls `record_end` with its new end before further appends. Waits
    /// for the disk.
    ///
    /// # Errors
    /// When the disk fails.
    pub(crate) fn truncate(
        self: &Arc<Self>,
        now: Now,
        (truncation, kind): (Truncation, Option<SetAside>),
        record_end: impl FnOnce(Offset) -> Result<(), CopyError>,
        out: &mut Vec<Output>,
    ) -> Result<(), CopyError> {
        let log = self.log();
        let _request = log.begin_request().map_err(CopyError::Unavailable)?;
        let outcome = self.with_append_lock(now, out, |out| {
            if self.is_led() {
                return Ok(());
            }
            let log = self.log();
            let truncated = match truncation {
                Truncation::To(end) | Truncation::ToLeader { end, .. } => match kind {
                    Some(kind) => log.truncate_keeping(now, end, kind),
                    None => log.truncate_discarding(now, end),
                },
                Truncation::FullyAndStartAt(start) => {
                    log.truncate_fully_and_start_at(now, start).map(|()| start)
                }
            };
            let truncated = truncated.inspect_err(|error| {
                // A copy that does not fit holds up only this replica, whose fetcher reports it.
                let is_copy = |it: &Fault| {
                    kind.is_some_and(|kind| it.path().to_string_lossy().ends_with(kind.suffix()))
                };
                if !error
                    .fault()
                    .is_some_and(|it| it.is_no_space() && is_copy(it))
                {
                    self.note_storage_error(error);
                }
            });
            truncated.map_err(CopyError::from).and_then(|end| {
                record_end(end)?;
                let mut progress = self.progress.lock();
                if let Some(follower) = progress.role.follower() {
                    match truncation {
                        Truncation::To(_) | Truncation::ToLeader { .. } => {
                            follower.truncated(end, last_epoch(&log))
                        }
                        Truncation::FullyAndStartAt(_) => follower.restarted(end),
                    }
                }
                self.publish(&mut progress, out);
                Ok(())
            })
        });
        if outcome.is_err() {
            if let Some(follower) = self.progress.lock().role.follower() {
                follower.not_truncated();
            }
            self.report_log_failure(out);
        }
        outcome
    }
}

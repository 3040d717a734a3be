//! A replica's knowledge of whether its log is complete, from its opening until it is in sync again.

use std::sync::Arc;

use ottla_metadata::{LogCondition, LogReport};
use ottla_storage::broker::{StorageError, directory::incomplete::Incomplete};
use ottla_types::{BrokerId, LeaderEpoch, Now, Offset};
use tracing::{info, warn};

use super::{CopyError, Fetched, Partition, role::last_epoch};
use crate::{partitions::Output, support::with_causes};

impl Partition {
    /// Sets the condition of a log that was just opened.
    pub(crate) fn note_opened(&self, has_crashed: bool) {
        self.progress.lock().condition = match self.log().repair().incomplete() {
            Some(incomplete) if incomplete.is_short => LogCondition::Short,
            Some(_) => LogCondition::Unproven,
            None if has_crashed => LogCondition::Recovered,
            None => LogCondition::Intact,
        };
    }

    /// Notes that the replica is in the ISR of a leader, and so has every committed record. Returns whether its log
    /// counted as incomplete.
    pub(crate) fn note_in_sync(&self) -> bool {
        let mut progress = self.progress.lock();
        progress.may_lack_deletions = false;
        std::mem::replace(&mut progress.condition, LogCondition::Intact) > LogCondition::Recovered
    }

    /// Removes the mark of an incomplete log. `elected_at` is its end if it has become the leader. Waits for the disk.
    pub(crate) fn forget_incomplete(&self, elected_at: Option<Offset>) {
        let log = self.log();
        let given_up = elected_at.map_or(Ok(()), |end| log.repair().give_up_quarantined(end));
        match given_up.and_then(|()| log.repair().set_incomplete(None)) {
            Ok(()) | Err(StorageError::Closed | StorageError::Latched(_)) => {}
            Err(error) => warn!(
                "The next start will take {} for incomplete: {}",
                self.name(),
                with_causes(&error)
            ),
        }
    }

    /// Notes that the other replicas have not kept their tombstones for this log.
    pub(crate) fn note_outdated(&self) {
        self.progress.lock().may_lack_deletions =
            self.config.load().cleanup.compact && self.size_bytes() > 0;
    }

    /// Whether the log has to be copied again from a leader with this high watermark, since it may have keys whose
    /// tombstones are gone.
    pub(crate) fn lacks_deletions(&self, high_watermark: Offset) -> bool {
        self.config.load().cleanup.compact && {
            let mut progress = self.progress.lock();
            progress.may_lack_deletions &=
                self.size_bytes() > 0 && progress.role.log_end() < high_watermark;
            progress.may_lack_deletions
        }
    }

    pub(crate) fn describe_log(&self, report: &mut LogReport) {
        let log = self.log();
        report.condition = self.progress.lock().condition;
        report.committed = self.high_watermark();
        (report.start, report.end) = (log.log_start_offset(), log.log_end_offset());
        report.last_epoch = last_epoch(&log);
    }

    /// The high watermark for the checkpoint. A log that ends before it waits for the other replicas after a crash, so
    /// it leaves out unsynced records that no other replica need have. The only replica takes missing records before it for
    /// damage, so it leaves out all unsynced ones.
    pub(crate) fn checkpointed_high_watermark(&self) -> Offset {
        let (committed, durable) = (self.high_watermark(), self.log().durable_end_offset());
        if !self.log().repair().is_replicated() {
            return committed.min(durable);
        }
        let commits_alone = durable < committed
            && self.progress.lock().role.leader().is_some_and(|it| {
                let has_followers = it.followers().next().is_some();
                it.settings().sync_for_ack
                    && has_followers
                    && it.isr().count() == 1
                    && !it.is_under_min_isr()
            });
        if commits_alone { durable } else { committed }
    }

    /// The leader epoch, if the partition has no leader and this log can be completed up to a known end.
    pub(crate) fn salvage_epoch(&self) -> Option<LeaderEpoch> {
        let mut progress = self.progress.lock();
        let is_short = progress.condition == LogCondition::Short;
        let follower = progress
            .role
            .follower()
            .filter(|it| is_short && it.leader() == BrokerId::NONE)?;
        self.log()
            .repair()
            .incomplete()?
            .end
            .map(|_| follower.leader_epoch())
    }

    /// Appends records that continue the log, unless a leader was elected after `leader_epoch`.
    pub(crate) fn append_salvaged(
        self: &Arc<Self>,
        now: Now,
        leader_epoch: LeaderEpoch,
        records: &[u8],
        out: &mut Vec<Output>,
    ) -> Result<(), CopyError> {
        let fetched = Fetched {
            leader_epoch,
            offset: Offset::NONE,
            records,
            high_watermark: self.high_watermark(),
            log_start: self.log().log_start_offset(),
        };
        self.append_fetched(now, &fetched, out)
    }

    /// Appends the quarantined batches that continue the log, and notes if it is whole then. Waits for the disk.
    pub(crate) fn salvage(
        self: &Arc<Self>,
        now: Now,
        out: &mut Vec<Output>,
    ) -> Result<(), CopyError> {
        let (log, Some(epoch)) = (self.log(), self.salvage_epoch()) else {
            return Ok(());
        };
        log.repair()
            .salvage(|records| self.append_salvaged(now, epoch, records, out))?;
        let end = log.flush()?;
        let reached = log
            .repair()
            .incomplete()
            .filter(|it| it.end.is_some_and(|former| former <= end));
        let Some(former) = reached.filter(|_| self.salvage_epoch() == Some(epoch)) else {
            return Ok(());
        };
        let (rest, condition) = if former.had_more {
            (Some(Incomplete::short()), LogCondition::Short)
        } else if former.is_unsynced {
            (Some(Incomplete::default()), LogCondition::Unproven)
        } else {
            (None, LogCondition::Recovered)
        };
        log.repair().set_incomplete(rest)?;
        let mut progress = self.progress.lock();
        progress.condition = progress.condition.min(condition);
        info!(
            "Restored {} up to offset {end}, from other replicas and its quarantined files.",
            self.name()
        );
        Ok(())
    }
}

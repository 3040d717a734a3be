//! The node's reaction when a replica becomes a leader or a follower, and the truncation of followers.

use std::sync::Arc;

use ottla_storage::broker::{SetAside, StorageError};
use ottla_types::Now;
use tracing::{info, warn};

use super::{
    HostedPartitions,
    losses::Losses,
    output::Output,
    partition::{CopyError, Partition, Truncation},
};
use crate::support::with_causes;

impl HostedPartitions {
    /// Implements [`Node::role_changed`](crate::Node::role_changed).
    pub(crate) fn role_changed(&self, now: Now, partition: &Arc<Partition>, out: &mut Vec<Output>) {
        self.observer.role_changed(partition, out);
        // The update from a newer image, on the publisher's thread, must not be overwritten.
        loop {
            let image = self.context.image();
            self.isr_proposals()
                .update_followers(now, &image, partition, out);
            if Arc::ptr_eq(&image, &self.context.image()) {
                break;
            }
        }
        let is_uncommitted = partition.high_watermark() < partition.log().log_end_offset();
        if partition.is_led() && is_uncommitted || partition.waits_for_sync() {
            partition.ask_sync(out);
        }
        self.fetcher_routes().note_followed(partition, out);
        // The gaps that readers pass are reported from the first fetch on.
        if partition
            .log()
            .repair()
            .damaged_segments()
            .iter()
            .any(|it| !it.bridged().is_empty())
        {
            self.scrubber().note_damage(now.mono, partition, out);
        }
    }

    /// Truncates the log of a follower.
    pub(crate) fn truncate_replica(
        &self,
        now: Now,
        partition: &Arc<Partition>,
        cut: Truncation,
        out: &mut Vec<Output>,
    ) -> Result<(), CopyError> {
        let note = |end| {
            let noted = self.directories.note_cut(partition, end);
            noted.map_err(|error| CopyError::Checkpoint(with_causes(&error)))
        };
        let log = partition.log();
        let (start, end) = (log.log_start_offset(), log.log_end_offset());
        let committed = partition.high_watermark();
        let mut kind = match self.losses().has_open_loss(partition) {
            true => SetAside::Doubtful,
            false => SetAside::Diverged,
        };
        if let Some(loss) = self.losses().lost_by(now, partition, cut) {
            self.losses().record_loss(now.mono, partition, &loss, out);
            if self.losses().awaits_record(now.mono, partition.id()) {
                partition.bounds_unknown();
                return Err(CopyError::UnrecordedLoss);
            }
            kind = SetAside::Committed;
        }
        let is_kept = kind == SetAside::Committed || !self.is_handed_over(partition, cut);
        let mut truncated = partition.truncate(now, (cut, is_kept.then_some(kind)), note, out);
        // The only copy of lost records waits for space, until the operator acknowledges their loss.
        if kind == SetAside::Committed
            && matches!(&truncated, Err(CopyError::Storage(StorageError::Io(it))) if it.is_no_space())
            && self.losses().has_only_acknowledged_losses(partition)
        {
            kind = SetAside::Diverged;
            truncated = partition.truncate(now, (cut, Some(kind)), note, out);
        }
        self.process_disk_failures(out);
        truncated?;
        let (name, new_end) = (partition.name(), partition.log().log_end_offset());
        self.scrubber().scrub_soon(partition);
        Losses::expire_set_aside_soon(partition, out);
        // Without a loss, the log gets its committed records back.
        let lost_from = if kind == SetAside::Committed {
            new_end
        } else {
            new_end.max(committed)
        };
        for client_id in partition.take_unacknowledged(lost_from) {
            let cause = "the leader was replaced before a follower had copied them";
            self.dropped_writes
                .note(now.mono, &client_id, (&name.topic, name.partition.0), cause);
        }
        if matches!(cut, Truncation::FullyAndStartAt(_)) && start < end && new_end < end {
            info!(
                "Copying {name} again from offset {new_end}: its leader may have compacted deletions that it lacks."
            );
        } else if kind == SetAside::Committed {
            warn!(
                "Truncated {name} from offset {end} to {new_end}, below the high watermark {committed}. \
                 The leader does not have these committed records, as after an unclean election. They are kept in \
                 {}/*.truncated, which 'ottla dump-log' reads.",
                log.dir().display()
            );
        } else if start < end && new_end > end {
            info!(
                "Restarted the log of {name} at offset {new_end}: it ended at {end}, before the start of its leader's log."
            );
        } else if start < end && new_end < end {
            info!(
                "Truncated {name} to match its leader: the log end offset changes from {end} to {new_end}."
            );
        }
        Ok(())
    }
}

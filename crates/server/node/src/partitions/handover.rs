//! The evidence that the records of a truncation need no copy. Without it, they are set aside.
//!
//! Only the leader that wrote a record knows whether it has acknowledged it before the commit, as with `acks=1`. So that
//! broker decides, also after a clean restart, and its followers leave the copy to it if it was alive at the election.

use std::sync::Arc;

use ottla_metadata::state::LeaderRecoveryState;
use ottla_storage::broker::directory::inventory::handover;
use ottla_types::{BrokerId, LeaderEpoch, Offset};
use tracing::warn;

use super::{
    HostedPartitions,
    directories::Directory,
    partition::{Partition, Truncation},
};
use crate::support::with_causes;

impl HostedPartitions {
    /// Whether the records that `cut` removes were never acknowledged, or their former leader has them too.
    pub(super) fn is_handed_over(&self, partition: &Partition, cut: Truncation) -> bool {
        let Truncation::ToLeader { end, .. } = cut else {
            return false;
        };
        let Some(epoch) = partition.uncommitted_epoch(end) else {
            return false;
        };
        if let Some(leader) = partition.tail_source(epoch) {
            return self.has_resigned(partition, leader);
        }
        let unanswered = partition
            .unanswered_tail()
            .or_else(|| self.stored_tail(partition));
        unanswered.is_some_and(|(written_in, from)| written_in == epoch && from <= end)
    }

    /// Whether `former` has left the leadership to an in-sync replica, and has not failed.
    fn has_resigned(&self, partition: &Partition, former: BrokerId) -> bool {
        let image = self.context.image();
        let Some(record) = image
            .topics()
            .partition(partition.topic_id(), partition.index())
        else {
            return false;
        };
        let is_stopping = image
            .cluster()
            .broker(former)
            .is_some_and(|it| it.in_controlled_shutdown);
        record.leader_epoch == partition.leader_epoch()
            && record.leader_recovery_state != LeaderRecoveryState::Recovering
            && !record.is_led_by(former)
            && record.isr.contains(&self.context.node_id())
            && (is_stopping || record.isr.contains(&former))
    }

    fn stored_tail(&self, partition: &Partition) -> Option<(LeaderEpoch, Offset)> {
        let directory = self.directories.by_id(partition.directory())?;
        let entries =
            handover::read(self.directories.fs(), directory.path()).inspect_err(|error| {
                warn!(
                    "The truncated records of {} may have been acknowledged: {}",
                    partition.name(),
                    with_causes(error)
                );
            });
        let (_, epoch, from) = entries
            .ok()?
            .into_iter()
            .find(|it| it.0 == partition.id())?;
        Some((epoch, from))
    }

    /// Stores the unacknowledged tails of the logs in a directory, which are closed.
    pub(super) fn store_tails(&self, directory: &Directory) {
        let entry = |it: &Arc<Partition>| {
            it.unanswered_tail()
                .map(|(epoch, from)| (it.id(), epoch, from))
        };
        let entries = Vec::from_iter(self.partitions_in(directory.id()).iter().filter_map(entry));
        if let Err(error) = handover::write(self.directories.fs(), directory.path(), &entries) {
            warn!(
                "The next start may set records aside that were never acknowledged: {}",
                with_causes(&error)
            );
        }
    }
}

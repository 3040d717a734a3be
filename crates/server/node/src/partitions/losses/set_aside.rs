//! The review of a partition's set-aside files, of which an open loss keeps all that its topic retains.

use std::sync::Arc;

use ottla_storage::broker::StorageError;
use ottla_types::Now;
use tracing::warn;

use super::Losses;
use crate::{
    partitions::{Component, Output, Partition, output::DiskTask},
    support::with_causes,
};

impl Component<'_, Losses> {
    /// Applies the topic's retention to the files, and lists the spare ones for the budget. Waits for the disk.
    pub(in crate::partitions) fn expire_set_aside(&self, now: Now, partition: &Partition) {
        let (id, log) = (partition.id(), partition.log());
        if !log.repair().has_set_aside() || self.awaits_record(now.mono, id) {
            return;
        }
        let losses = self.own.0.lock().of(id);
        // At the time 0 no file is old, so only the log start removes files.
        let now = if self.hosted.rollbacks().may_delete() {
            now
        } else {
            Now::default()
        };
        let spare = match log
            .repair()
            .expire_set_aside(now, partition.high_watermark(), &losses)
        {
            Ok(spare) => spare,
            Err(StorageError::Closed | StorageError::Latched(_)) => Vec::new(),
            Err(error) => {
                warn!(
                    "Cannot apply the retention of {} to its set-aside records: {}",
                    partition.name(),
                    with_causes(&error)
                );
                Vec::new()
            }
        };
        // A new loss empties the list under this lock.
        let state = self.own.0.lock();
        if state.of(id) == losses {
            partition.list_spare_files(&log, &spare);
        }
    }

    /// Whether the partition has a loss that is not acknowledged, so that none of its set-aside files is spare.
    pub(in crate::partitions) fn has_open_loss(&self, partition: &Partition) -> bool {
        let losses = self.own.0.lock().of(partition.id());
        losses.iter().any(|it| it.is_open())
    }

    /// Whether the partition has recorded losses, and none of them is open.
    pub(in crate::partitions) fn has_only_acknowledged_losses(
        &self,
        partition: &Partition,
    ) -> bool {
        let losses = self.own.0.lock().of(partition.id());
        !losses.is_empty() && losses.iter().all(|it| !it.is_open())
    }
}

impl Losses {
    /// Orders `expire_set_aside` ahead of the next retention check.
    pub(in crate::partitions) fn expire_set_aside_soon(
        partition: &Arc<Partition>,
        out: &mut Vec<Output>,
    ) {
        if partition.log().repair().has_set_aside() {
            out.push(DiskTask::optional(
                partition,
                |hosted, partition, now, _| hosted.losses().expire_set_aside(now, partition),
            ));
        }
    }
}

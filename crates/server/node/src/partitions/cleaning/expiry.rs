//! Periodic removal of idle producers and of the files of deleted segments.

use ottla_storage::broker::StorageError;
use ottla_types::{Now, Uuid};

use super::Cleaning;
use crate::partitions::Component;

impl Component<'_, Cleaning> {
    /// Implements [`Node::expire_producers`](crate::Node::expire_producers).
    pub(crate) fn expire_producers(&self, now: Now, directory: Uuid) {
        for partition in self.hosted.partitions_in(directory) {
            partition.log().expire_producers(now);
        }
    }

    /// Implements [`Node::remove_deleted_segments`](crate::Node::remove_deleted_segments).
    pub(crate) fn remove_deleted_segments(
        &self,
        now: Now,
        directory: Uuid,
    ) -> Result<(), StorageError> {
        let mut outcome = Ok(());
        for partition in self.hosted.used_partitions_in(directory) {
            let log = partition.log();
            if log.fault().is_none() {
                let deleted = log.delete_pending(now).map(drop);
                outcome = outcome.and(deleted);
            }
        }
        outcome
    }
}

//! Periodic removal of idle producers and of the files of deleted segments.

use ottla_storage::StorageError;
use ottla_types::{Now, Uuid};

use crate::Node;

impl Node {
    /// Forgets the producers in one log directory that were idle for `producer.id.expiration.ms`.
    pub fn expire_producers(&self, now: Now, directory: Uuid) {
        for partition in self.partitions_in(directory) {
            partition.log().expire_producers(now);
        }
    }

    /// Removes the files of the segments in one log directory that were deleted `file.delete.delay.ms` ago.
    ///
    /// # Errors
    /// The first error. The other logs are processed nevertheless.
    pub fn remove_deleted_segments(&self, now: Now, directory: Uuid) -> Result<(), StorageError> {
        let mut outcome = Ok(());
        for partition in self.partitions_in(directory) {
            let log = partition.log();
            if log.fault().is_none() {
                let deleted = log.delete_pending(now).map(drop);
                outcome = outcome.and(deleted);
            }
        }
        outcome
    }
}

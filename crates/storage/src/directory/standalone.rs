//! The adoption of a standalone log, which keeps its checkpoints in its own directory.

use std::sync::Arc;

use super::{DirectoryError, LOCK, LogDirectory, OffsetCheckpoint, PartitionDirectory};

impl LogDirectory {
    /// If `partition` was a standalone log, copies its log start offset to this directory's checkpoint, so that its deleted
    /// records stay deleted.
    ///
    /// # Errors
    /// When a program has the log open, or the disk fails.
    #[doc(hidden)]
    pub fn inherit_log_start(&self, partition: &PartitionDirectory) -> Result<(), DirectoryError> {
        let (path, checkpoint) = (&partition.path, OffsetCheckpoint::LogStart);
        let files = self
            .fs
            .read_dir(path)
            .map_err(DirectoryError::io("list", path))?;
        if !files
            .iter()
            .any(|it| it.name == LOCK || it.name == checkpoint.file_name())
        {
            return Ok(());
        }
        let own = Self::open(Arc::clone(&self.fs), path)?;
        let Some(start) = own.checkpoint_or_none(checkpoint)?.into_values().next() else {
            return Ok(());
        };
        let mut offsets = self.checkpoint_or_none(checkpoint)?;
        offsets.insert(partition.partition.clone(), start);
        self.write_checkpoint(checkpoint, &offsets)
    }
}

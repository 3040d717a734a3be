//! The directory of a standalone log, outside any broker.
//!
//! A broker locks its log directories, and keeps checkpoints for all partitions in each. A log that is
//! opened alone does both for itself, with the same files, beside its segments.
//!
//! W1  one log at a time, in all processes, has the directory open
//! W2  no stored offset is past the end of the log, unless records were lost
//! W3  records that were deleted stay deleted once [`Log::delete_records_before`] has returned

use std::{
    io,
    path::{Path, PathBuf},
    sync::Arc,
};

use ottla_types::{BrokerEpoch, Offset, TopicPartition};
use parking_lot::Mutex;

use super::{Log, OpenState, StorageError, synced_end::SyncedEnd};
use crate::{
    directory::{
        DirectoryError, LogDirectory, OffsetCheckpoint, PARTITION_METADATA, PartitionOffsets,
    },
    fault::Fault,
    fs::FileSystem,
};

/// Why a directory could not be opened as a standalone log.
#[derive(Clone, Debug, thiserror::Error)]
#[non_exhaustive]
pub enum OpenError {
    /// Another log has the directory open, in this process or in another.
    #[error("{} is already open, in this process or in another. To read its records, use ottla_storage::PartitionReader", .0.display())]
    InUse(PathBuf),
    /// The directory belongs to a broker: one of its partitions, or one of its log directories.
    #[error("{} belongs to a broker. To read its records, use ottla_storage::DirectoryReader or PartitionReader", .0.display())]
    OfBroker(PathBuf),
    /// The disk failed.
    #[error(transparent)]
    Storage(#[from] StorageError),
    /// All segments of the log are missing or empty, although it had records.
    #[error("the segments of {} are missing. Restore them, or give them up with EventLogOptions::repair", .0.display())]
    Lost(PathBuf),
}

/// A locked directory, and the offsets that its checkpoints hold. Dropping it releases the lock.
#[derive(Debug)]
pub(super) struct OwnDirectory {
    directory: LogDirectory,
    recovery_point: Offset,
    log_start: Offset,
    first_dirty: Offset,
    synced_end: SyncedEnd,
}

impl OwnDirectory {
    /// Creates the directory if it does not exist, and locks it.
    pub(super) fn open(fs: &Arc<dyn FileSystem>, path: &Path) -> Result<Self, OpenError> {
        let refused = |error| OpenError::from_directory(path, error);
        if fs.metadata(&path.join(PARTITION_METADATA)).is_ok() {
            return Err(OpenError::OfBroker(path.to_owned()));
        }
        let directory = LogDirectory::open(Arc::clone(fs), path).map_err(refused)?;
        if directory.meta_properties().is_some() {
            return Err(OpenError::OfBroker(path.to_owned()));
        }
        let kept = |checkpoint| {
            let offsets = directory.checkpoint_or_none(checkpoint).map_err(refused)?;
            let offset = offsets.into_values().next();
            Ok::<_, OpenError>(offset.unwrap_or(Offset(0)))
        };
        Ok(Self {
            recovery_point: kept(OffsetCheckpoint::RecoveryPoint)?,
            log_start: kept(OffsetCheckpoint::LogStart)?,
            first_dirty: kept(OffsetCheckpoint::Cleaner)?,
            synced_end: SyncedEnd::read(&**fs, path).map_err(refused)?,
            directory,
        })
    }

    /// The state in which the log was left. Call it once, before the log is opened.
    pub(super) fn take_state(&self) -> Result<OpenState, OpenError> {
        let clean = self.directory.take_clean_shutdown();
        let clean = clean.map_err(|error| OpenError::from_directory(self.directory.path(), error));
        Ok(OpenState {
            // A clean close leaves no higher synced end, so the files would be from different times.
            clean: clean?.is_some() && self.synced_end.offset() <= self.recovery_point,
            recovery_point: self.recovery_point,
            log_start_offset: self.log_start,
            ..OpenState::default()
        })
    }

    /// The offset up to which the log is known to have been synced.
    pub(super) fn known_end(&self) -> Offset {
        self.recovery_point.max(self.synced_end.offset())
    }

    fn write(&self, checkpoint: OffsetCheckpoint, offset: Offset) -> Result<(), DirectoryError> {
        let offsets = PartitionOffsets::from([(TopicPartition::new(NAME, 0), offset)]);
        self.directory.write_checkpoint(checkpoint, &offsets)
    }

    fn keep_recovery_point(&mut self, offset: Offset) -> Result<(), DirectoryError> {
        if self.recovery_point != offset {
            self.write(OffsetCheckpoint::RecoveryPoint, offset)?;
            self.recovery_point = offset;
        }
        Ok(())
    }

    fn keep_first_dirty(&mut self, offset: Offset) -> Result<(), DirectoryError> {
        if self.first_dirty != offset {
            self.write(OffsetCheckpoint::Cleaner, offset)?;
            self.first_dirty = offset;
        }
        Ok(())
    }

    fn keep_log_start(&mut self, offset: Offset) -> Result<(), DirectoryError> {
        if self.log_start != offset {
            self.write(OffsetCheckpoint::LogStart, offset)?;
            self.log_start = offset;
        }
        Ok(())
    }
}

impl Log {
    /// From now on the log writes its own checkpoints, in `directory`.
    pub(super) fn own(mut self, directory: OwnDirectory) -> Result<Self, StorageError> {
        self.own_directory = Some(Box::new(Mutex::new(Some(directory))));
        self.write_own_checkpoints()?;
        self.with_own_directory(|own| {
            own.keep_first_dirty(own.first_dirty.min(self.log_end_offset()))
        })?;
        Ok(self)
    }

    pub(super) const fn is_standalone(&self) -> bool {
        self.own_directory.is_some()
    }

    /// The offset at which the last compaction of a standalone log ended.
    pub(crate) fn own_cleaner_checkpoint(&self) -> Option<Offset> {
        Some(self.own_directory.as_ref()?.lock().as_ref()?.first_dirty)
    }

    pub(super) fn write_own_cleaner_checkpoint(&self, end: Offset) -> Result<(), StorageError> {
        self.with_own_directory(|own| own.keep_first_dirty(end))
    }

    /// Stores the synced end. Must not overlap with a truncation.
    pub(crate) fn write_own_synced_end(&self) -> Result<(), StorageError> {
        match self
            .with_own_directory(|own| own.synced_end.raise(&*self.fs, self.synced_end_offset()))
        {
            // The older offset is still right.
            Err(StorageError::Io(fault)) if fault.is_shortage() => Ok(()),
            written => written,
        }
    }

    /// Writes the recovery point and the log start offset where they changed. Does nothing for the log of a
    /// broker, which keeps them elsewhere.
    pub(super) fn write_own_checkpoints(&self) -> Result<(), StorageError> {
        self.with_own_directory(|own| {
            own.keep_recovery_point(self.recovery_point())?;
            own.keep_log_start(self.log_start_offset())
        })
    }

    /// Lowers the stored offsets before the log is cut off at `end`, or restarts there (W2). An interrupted restart may leave any
    /// of the segments, so no record is promised until the next flush.
    pub(super) fn lower_own_recovery_point(&self, end: Offset) -> Result<(), StorageError> {
        self.with_own_directory(|own| {
            own.synced_end.remove(&*self.fs)?;
            own.keep_first_dirty(own.first_dirty.min(end))?;
            own.keep_recovery_point(Offset(0))
        })
    }

    /// Marks the directory of a log that is closed as clean, and lets others open it.
    pub(super) fn leave_own_directory(&self) -> Result<(), StorageError> {
        self.write_own_checkpoints()?;
        self.with_own_directory(|own| own.directory.mark_clean_shutdown(BrokerEpoch::NONE))?;
        self.release_own_directory();
        Ok(())
    }

    /// Lets others open the directory.
    pub(super) fn release_own_directory(&self) {
        drop(self.claim.lock().take());
        if let Some(own) = &self.own_directory {
            let released = own.lock().take();
            drop(released);
        }
    }

    fn with_own_directory(
        &self,
        act: impl FnOnce(&mut OwnDirectory) -> Result<(), DirectoryError>,
    ) -> Result<(), StorageError> {
        let Some(own) = &self.own_directory else {
            return Ok(());
        };
        let Some(own) = &mut *own.lock() else {
            return Ok(());
        };
        act(own).map_err(|error| {
            let fault = fault_of(&self.dir, error);
            if !fault.is_shortage() {
                self.status.latch(&fault);
            }
            fault.into()
        })
    }
}

impl OpenError {
    fn from_directory(path: &Path, error: DirectoryError) -> Self {
        match error {
            DirectoryError::Locked(path) => Self::InUse(path),
            DirectoryError::MetaProperties(_) => Self::OfBroker(path.to_owned()),
            error => Self::Storage(fault_of(path, error).into()),
        }
    }
}

fn fault_of(path: &Path, error: DirectoryError) -> Fault {
    let fault = error.fault();
    fault.unwrap_or_else(|| Fault::new("use", path, io::Error::other(error)))
}

/// The checkpoints name a partition for each offset: here always this one.
const NAME: &str = "log";

//! Where a tiered log starts when it is opened.

use std::io::ErrorKind;

use ottla_types::Offset;

use super::{super::epochs, Opening};
use crate::{fault::Fault, file_names::LOST_EPOCHS, fs::Access};

impl Opening {
    /// The log start offset. The stored one may be out of date, so the epochs in the file bound it: they
    /// are cut only where the log start has been (T1).
    pub(super) fn remote_start(&mut self, local_start: Offset) -> Result<Offset, Fault> {
        let stored = self.start.log_start_offset;
        if !self.is_tiered || stored >= local_start {
            return Ok(local_start);
        }
        let first = self.epochs_on_disk.entries().first().map(|entry| entry.1);
        if !self.has_epoch_file {
            self.has_lost_epochs = true;
            self.mark_lost_epochs(local_start)?;
        }
        if self.listing.has_lost_epochs {
            return Ok(stored);
        }
        Ok(first.map_or(local_start, |first| first.clamp(stored, local_start)))
    }

    /// Keeps later starts from taking the rebuilt file for proof that the remote records were deleted.
    fn mark_lost_epochs(&mut self, local_start: Offset) -> Result<(), Fault> {
        tracing::error!(
            "The leader epochs of {} before offset {local_start} are lost, so this replica cannot serve the \
             remote records before it. Restore this replica from another one",
            self.dir.display()
        );
        self.listing.has_lost_epochs = true;
        let path = self.dir.join(LOST_EPOCHS);
        let created = self.fs.open(&path, Access::Create);
        match created.map_err(|error| Fault::new("create", &path, error)) {
            Ok(_) => self.sync_dir(),
            // A log must open on a full disk too.
            Err(fault) if fault.is_no_space() => {
                tracing::error!("Cannot create {}: the disk is full", path.display());
                Ok(())
            }
            Err(fault) => Err(fault),
        }
    }

    /// Removes the epochs of a tiered log without a segment, before its first one is created. They would
    /// pass for the history of the offsets before that segment.
    pub(super) fn drop_remote_epochs(&mut self) -> Result<(), Fault> {
        if !self.is_tiered || self.is_new_dir {
            return Ok(());
        }
        let mut is_changed = false;
        for name in [epochs::FILE_NAME, LOST_EPOCHS] {
            let path = self.dir.join(name);
            match self.fs.remove_file(&path) {
                Ok(()) => is_changed = true,
                Err(error) if error.kind() == ErrorKind::NotFound => {}
                Err(error) => return Err(Fault::new("remove", &path, error)),
            }
        }
        self.epochs = epochs::Epochs::default();
        self.epochs_on_disk = epochs::Epochs::default();
        if is_changed { self.sync_dir() } else { Ok(()) }
    }
}

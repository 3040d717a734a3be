//! [`UnstoredCut`]: a truncation that the checkpoint files do not reflect yet, because the log has just opened, or for lack
//! of space or file descriptors.
//!
//! The log takes no records meanwhile. After a crash, the old offsets would make them count as synced, committed or deleted.

use std::{
    io,
    sync::atomic::{AtomicI64, Ordering},
};

use ottla_storage::{Fault, broker::AppendError};
use ottla_types::Offset;

use super::{Partition, PartitionLog};

/// The end of the truncated log, or [`Offset::NONE`].
#[derive(Debug)]
pub(crate) struct UnstoredCut(AtomicI64);

impl UnstoredCut {
    pub(crate) fn new(end: Option<Offset>) -> Self {
        Self(AtomicI64::new(end.unwrap_or(Offset::NONE).0))
    }

    fn get(&self) -> Option<Offset> {
        Some(Offset(self.0.load(Ordering::SeqCst))).filter(|it| *it != Offset::NONE)
    }
}

impl PartitionLog {
    /// Adds the unstored cut that the log's recovery has left, if any.
    pub(crate) fn with_cut(mut self, end: Option<Offset>) -> Self {
        self.unstored_cut = UnstoredCut::new(end);
        self
    }

    /// Refuses an append while the checkpoint files may have offsets beyond the log's end.
    pub(super) fn check_cut_stored(&self) -> Result<(), AppendError> {
        if self.unstored_cut.get().is_none() {
            return Ok(());
        }
        let cause = io::Error::new(
            io::ErrorKind::StorageFull,
            "the checkpoint files could not be written since the log was truncated",
        );
        Err(AppendError::NoSpace(Fault::new(
            "append to",
            self.log.dir(),
            cause,
        )))
    }
}

impl Partition {
    /// The offset to which the partition's checkpointed offsets must be lowered before the next append.
    pub(crate) fn unstored_cut(&self) -> Option<Offset> {
        self.log.load().unstored_cut.get()
    }

    /// The caller holds the append lock, or the partition is not hosted yet.
    pub(crate) fn set_unstored_cut(&self, end: Option<Offset>) {
        self.log
            .load()
            .unstored_cut
            .0
            .store(end.unwrap_or(Offset::NONE).0, Ordering::SeqCst);
    }

    /// Calls `store` with the end of an unstored cut, and allows appends again if it succeeds. Waits for the disk.
    pub(crate) fn store_cut<E>(
        &self,
        store: impl FnOnce(Offset) -> Result<(), E>,
    ) -> Result<(), E> {
        let log = self.log.load_full();
        // A retired partition must not write: a new topic may have its name.
        if let Some(end) = log.unstored_cut.get().filter(|_| !self.is_retired()) {
            store(end)?;
            // A later truncation may have replaced the offset meanwhile.
            let cleared = |cut| if cut == end.0 { Offset::NONE.0 } else { cut };
            log.unstored_cut
                .0
                .update(Ordering::SeqCst, Ordering::SeqCst, cleared);
        }
        Ok(())
    }
}

//! [`Reason`]: the justification that every removal of record bytes needs.
//!
//! Code that removes, cuts or overwrites a file with record batches does so through a `Reason`. A checkpoint, a segment list or a
//! file name is no reason: batches that only contradict those are set aside. [`MemoryFileSystem`](super::MemoryFileSystem) can
//! check each operation against the reason that is in force.

use std::{cell::Cell, io, path::Path};

use super::{File, FileSystem};

thread_local! {
    static CURRENT: Cell<Option<Reason>> = const { Cell::new(None) };
}

/// Why record bytes may be removed or overwritten.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum Reason {
    /// The topic's limits of age or size, or those of set-aside files, no longer keep the records.
    Retention,
    /// Later records have the same keys.
    Compaction,
    /// The records are before a log start offset that a user or the leader has set.
    DeleteRecords,
    /// The topic or this replica of it was deleted.
    TopicDeleted,
    /// Another file, another replica, the bucket or the sender has the records.
    HeldElsewhere,
    /// The records are a tail that the leader does not have.
    Diverged,
    /// The bytes hold no batch with a valid checksum.
    NoValidBatch,
    /// The program that embeds the log has asked for the removal.
    Caller,
}

impl Reason {
    /// Runs `operation`, whose calls to the file system on this thread then have this reason.
    pub fn apply<T>(self, operation: impl FnOnce() -> T) -> T {
        struct Restore(Option<Reason>);
        impl Drop for Restore {
            fn drop(&mut self) {
                CURRENT.set(self.0);
            }
        }
        let _restore = Restore(CURRENT.replace(Some(self)));
        operation()
    }

    /// Removes a file with records.
    ///
    /// # Errors
    /// Any I/O error.
    pub fn remove(self, fs: &dyn FileSystem, path: &Path) -> io::Result<()> {
        self.apply(|| fs.remove_file(path))
    }

    /// Cuts a file with records to `len` bytes.
    pub(crate) fn cut(self, file: &dyn File, len: u64) -> io::Result<()> {
        self.apply(|| file.set_len(len))
    }

    /// The reason of the operation that this thread runs.
    pub(super) fn current() -> Option<Self> {
        CURRENT.get()
    }
}

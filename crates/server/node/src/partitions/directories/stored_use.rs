//! The file with the [last use of topics](crate::partitions::topic_use). The first usable log directory has it.

use ottla_storage::broker::directory::inventory::topic_use::StoredUse;
use tracing::warn;

use super::{Directories, Directory};
use crate::support::with_causes;

impl Directories {
    /// The newest file that a log directory had at the start.
    pub(crate) fn take_stored_use(&self) -> Option<StoredUse> {
        let files = self.all.iter().filter_map(|it| it.stored_use.lock().take());
        files.max_by_key(|it| it.time)
    }

    pub(crate) fn directory_of_use(&self) -> Option<&Directory> {
        self.online().find(|it| !it.is_unconfirmed() && !it.hangs())
    }

    /// Replaces the file. A failure is logged.
    pub(crate) fn store_use(&self, file: &StoredUse) {
        if let Some(directory) = self.directory_of_use()
            && let Err(error) = file.write(&*self.fs, directory.path())
        {
            warn!(
                "{}. After a restart, the last use of topics may be unknown.",
                with_causes(&error)
            );
        }
    }
}

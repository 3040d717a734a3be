//! Disk space that is reserved for the small files of the metadata log.
//!
//! A node must survive a disk that another process has filled. The metadata log itself has reserved space at its end.
//! `quorum-state` and the epoch checkpoint are small files that are replaced, which needs free blocks: for these
//! a reserve file is kept, which shrinks when the disk is full, and grows again when there is space.
//!
//! R1  no operation fails because the reserve file is missing or cannot be created

use std::{path::Path, sync::Arc, time::Duration};

use ottla_storage::{broker::ReserveFile, fs::FileSystem};
use ottla_types::{Mono, Now};

use super::log::MetadataLogError;

/// Shortest time between a failure to extend the file and the next attempt.
const PAUSE: Duration = Duration::from_secs(1);

/// The reserve file.
#[derive(Debug)]
pub(crate) struct ReservedSpace {
    file: ReserveFile,
    /// The time of the next attempt to extend the file; `None` if it has its full size.
    restore_at: Option<Mono>,
}

impl ReservedSpace {
    /// The reserve file in `directory`, which an earlier process may have left.
    pub(crate) fn find(fs: &Arc<dyn FileSystem>, directory: &Path) -> Self {
        Self {
            file: ReserveFile::new(fs, directory),
            restore_at: Some(Mono(0)),
        }
    }

    /// Extends the file if that is due.
    pub(crate) fn restore(&mut self, now: Mono) {
        if self.restore_at.is_some_and(|at| now >= at) {
            self.restore_at = (!self.file.restore()).then(|| now + PAUSE);
        }
    }
}

/// Runs `work`, which writes to the metadata log's disk. While the disk is full, releases reserved space and runs it again.
pub(crate) fn with_reserve<T>(
    reserve: &mut ReservedSpace,
    now: Now,
    mut work: impl FnMut() -> Result<T, MetadataLogError>,
) -> Result<T, MetadataLogError> {
    let mut is_first = true;
    loop {
        match work() {
            // The rest is taken back in this turn, before other writers get it.
            Err(error) if error.is_no_space() && (reserve.file.release() || is_first) => {
                // A refusal by a quota has removed the file already, so one more attempt is made without a release.
                is_first = false;
                reserve.restore_at = Some(now.mono);
            }
            outcome => return outcome,
        }
    }
}

//! Disk space that is reserved for the small files of the metadata log.
//!
//! A node must survive a disk that producers have filled. The metadata log itself has reserved space at its end.
//! `quorum-state` and the epoch checkpoint are small files that are replaced, which needs free blocks: for these
//! a reserve file is kept, deleted when the disk is full, and created again when there is space.
//!
//! R1  no operation fails because the reserve file is missing or cannot be created

use std::{
    io::ErrorKind,
    path::{Path, PathBuf},
    sync::Arc,
    time::Duration,
};

use ottla_storage::fs::{Access, FileSystem};
use ottla_types::{Mono, Now, extensions::files};
use tracing::{debug, warn};

use super::log::MetadataLogError;

/// The small files fit blocks of 4 KiB each, and replacing one needs a second block: ample for all of them.
const BYTES: u64 = 64 << 10;
/// Shortest time between a failure to create the file and the next attempt.
const PAUSE: Duration = Duration::from_secs(1);

/// The reserve file.
#[derive(Debug)]
pub(crate) struct ReservedSpace {
    fs: Arc<dyn FileSystem>,
    path: PathBuf,
    is_held: bool,
    not_before: Mono,
}

impl ReservedSpace {
    /// Finds the reserve file that an earlier process has left in `directory`.
    pub(crate) fn find(fs: &Arc<dyn FileSystem>, directory: &Path) -> Self {
        let path = directory.join(files::RESERVE);
        Self {
            is_held: fs.metadata(&path).is_ok_and(|found| found.len == BYTES),
            fs: Arc::clone(fs),
            path,
            not_before: Mono(0),
        }
    }

    /// Creates the file if it is missing and [`PAUSE`] has passed.
    pub(crate) fn restore(&mut self, now: Mono) {
        if self.is_held || now < self.not_before {
            return;
        }
        self.not_before = now + PAUSE;
        let made = self.fs.open(&self.path, Access::Create).and_then(|file| {
            file.allocate(0, BYTES)?;
            file.set_len(BYTES)
        });
        self.is_held = made.is_ok();
        if let Err(error) = made {
            debug!("Cannot create {}: {error}", self.path.display());
            // The file may be partly allocated.
            self.remove();
        }
    }

    /// Returns whether the file was removed.
    fn remove(&self) -> bool {
        let removed = self.fs.remove_file(&self.path);
        if let Some(error) = removed
            .as_ref()
            .err()
            .filter(|it| it.kind() != ErrorKind::NotFound)
        {
            warn!("Cannot remove {}: {error}", self.path.display());
        }
        removed.is_ok()
    }

    /// Deletes the file, so that its space is free. Returns whether there was one.
    ///
    /// The next [`Self::restore`] tries at once: replacing a small file frees its old block, which producers must not get.
    pub(crate) fn release(&mut self, now: Mono) -> bool {
        if !self.is_held {
            return false;
        }
        self.is_held = false;
        self.not_before = now;
        self.remove()
    }
}

/// Runs `work`, which writes to the metadata log's disk. If the disk is full, releases the reserved space and
/// runs it again.
pub(crate) fn with_reserve<T>(
    reserve: &mut ReservedSpace,
    now: Now,
    mut work: impl FnMut() -> Result<T, MetadataLogError>,
) -> Result<T, MetadataLogError> {
    match work() {
        Err(error) if error.is_no_space() && reserve.release(now.mono) => work(),
        outcome => outcome,
    }
}

#[cfg(test)]
mod tests {
    use ottla_storage::fs::MemoryFileSystem;

    use super::*;

    #[test]
    fn it_is_given_up_once_and_made_again_when_there_is_space() {
        let disk = MemoryFileSystem::new();
        let fs: Arc<dyn FileSystem> = Arc::new(disk.clone());
        let at = |seconds: u64| Mono::from_ms(seconds * 1000);
        let mut reserve = ReservedSpace::find(&fs, Path::new("/"));
        assert!(!reserve.release(at(0)));
        reserve.restore(at(0));
        assert!(ReservedSpace::find(&fs, Path::new("/")).is_held);

        disk.limit_space(Some(BYTES));
        assert!(reserve.release(at(0)));
        reserve.restore(at(0));
        assert!(
            reserve.is_held,
            "the space is taken back before others use it"
        );
        assert!(reserve.release(at(1)));
        assert!(!reserve.release(at(1)));
        let file = fs
            .open(Path::new("/other"), Access::Create)
            .expect("a file");
        file.write_at(&[std::io::IoSlice::new(b"grown")], 0)
            .expect("the space that was given up");
        reserve.restore(at(2));
        reserve.restore(at(11));
        assert!(!reserve.is_held, "somebody else has it");
        assert!(fs.metadata(&Path::new("/").join(files::RESERVE)).is_err());
        disk.limit_space(None);
        reserve.restore(at(11));
        assert!(!reserve.is_held, "not so soon");
        reserve.restore(at(12));
        assert!(reserve.is_held);
    }
}

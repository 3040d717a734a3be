//! [`ReserveFile`]: space that other processes cannot take.

use std::{
    io,
    path::{Path, PathBuf},
    sync::Arc,
};

use ottla_types::extensions::files;
use tracing::{debug, warn};

use super::{Access, Counting, FileSystem};

/// The size on a volume of unknown size, and the unit in which the file grows on a full one.
const MIN_BYTES: u64 = 64 << 10;
const MAX_BYTES: u64 = 4 << 20;
/// The bytes of one release. XFS creates a file only if about 256 KiB are free.
const RELEASE_BYTES: u64 = 512 << 10;

/// A file without content, which shrinks when an essential write finds the disk full. Its length is its only state, so the
/// metadata log and a log directory can share it.
#[doc(hidden)]
#[derive(Debug)]
pub struct ReserveFile {
    fs: Arc<dyn FileSystem>,
    directory: PathBuf,
}

impl ReserveFile {
    /// The file in `directory`, which need not exist yet.
    #[must_use]
    pub fn new(fs: &Arc<dyn FileSystem>, directory: &Path) -> Self {
        Self {
            fs: Arc::clone(fs),
            directory: directory.to_owned(),
        }
    }

    fn path(&self) -> PathBuf {
        self.directory.join(files::RESERVE)
    }

    fn len(&self) -> io::Result<Option<u64>> {
        match self.fs.metadata(&self.path()) {
            Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(None),
            found => found.map(|it| Some(it.len)),
        }
    }

    /// The full size, and whether the file may grow to it now.
    fn target(&self) -> io::Result<(u64, bool)> {
        let Some(volume) = self.fs.volume(&self.directory)? else {
            return Ok((MIN_BYTES, true));
        };
        let size = (volume.total.bytes / 32).clamp(MIN_BYTES, MAX_BYTES);
        // On Btrfs every write of the metadata log needs new blocks, so released space has to stay free.
        let may_grow = volume.counting != Counting::Late || volume.free.bytes >= 2 * size;
        Ok((size, may_grow))
    }

    /// Grows the file to its full size, or as far as the disk allows. Returns whether it has its full size.
    #[expect(clippy::must_use_candidate, reason = "it is called for its effect")]
    pub fn restore(&self) -> bool {
        self.grow().unwrap_or_else(|error| {
            debug!("Cannot extend {}: {error}", self.path().display());
            false
        })
    }

    fn grow(&self) -> io::Result<bool> {
        let (mut len, (size, may_grow)) = (self.len()?.unwrap_or(0), self.target()?);
        if len >= size || !may_grow {
            return Ok(len >= size);
        }
        let file = self.fs.open(&self.path(), Access::Create)?;
        let mut step = size;
        while len < size {
            step = step.min(size - len);
            match file.allocate(len, step) {
                Ok(()) => len += step,
                Err(_) if step > MIN_BYTES => step = MIN_BYTES,
                // A failed allocation may keep some of its blocks.
                Err(error) => return file.set_len(len).and(Err(error)),
            }
            file.set_len(len)?;
        }
        Ok(true)
    }

    /// Frees a part of the file, and in the end its inode. Returns whether anything was left.
    #[must_use]
    pub fn release(&self) -> bool {
        self.report(self.shrink(0))
    }

    /// Like [`Self::release`], but leaves half of the file to the metadata log.
    #[must_use]
    pub fn release_spare(&self) -> bool {
        self.report(self.target().and_then(|(size, _)| self.shrink(size / 2)))
    }

    fn shrink(&self, floor: u64) -> io::Result<bool> {
        match self.len()? {
            Some(0) if floor == 0 => self.fs.remove_file(&self.path())?,
            Some(len) if len > floor => {
                let file = self.fs.open(&self.path(), Access::Write)?;
                match file.set_len(len.saturating_sub(RELEASE_BYTES).max(floor)) {
                    // At its quota, Btrfs can remove a file, but not shorten it.
                    Err(error) if floor == 0 && error.kind() == io::ErrorKind::QuotaExceeded => {
                        self.fs.remove_file(&self.path())?
                    }
                    shortened => shortened?,
                }
            }
            _ => return Ok(false),
        }
        Ok(true)
    }

    fn report(&self, released: io::Result<bool>) -> bool {
        released.unwrap_or_else(|error| {
            warn!("Cannot shrink {}: {error}", self.path().display());
            false
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::fs::{Footprint, MemoryFileSystem};

    #[test]
    fn space_is_released_in_steps_and_taken_back_as_far_as_it_is_free() {
        let disk = MemoryFileSystem::new();
        disk.report_size(Footprint::new(1 << 30, 0));
        let fs: Arc<dyn FileSystem> = Arc::new(disk.clone());
        let reserve = ReserveFile::new(&fs, Path::new("/"));
        assert!(!reserve.release());
        assert!(reserve.restore());
        while reserve.release_spare() {}
        assert_eq!(disk.space_used(), MAX_BYTES / 2);

        disk.limit_space(Some(MAX_BYTES - 1));
        assert!(!reserve.restore());
        assert_eq!(disk.space_used(), MAX_BYTES - MIN_BYTES);
        while reserve.release() {}
        assert_eq!(reserve.len().unwrap(), None);
    }
}

//! A file system that erases kept replicas instead of refusing a write for lack of space.
//!
//! Writes are positional, so a refused one can be repeated. A failed sync cannot, since it may have dropped its bytes.

use std::{
    io::{self, IoSlice},
    os::fd::BorrowedFd,
    path::Path,
    sync::{Arc, atomic::Ordering},
};

use super::KeptReplicas;
use crate::fs::{
    Access, DirEntry, File, FileSystem, Footprint, Lock, Metadata, OpenFiles, Volume, release,
};

/// The largest write that may use the space of the reserve files at once. Larger ones are mostly those of producers.
const SMALL_WRITE: usize = 64 << 10;

pub(super) fn is_no_space(error: &io::Error) -> bool {
    matches!(
        error.kind(),
        io::ErrorKind::StorageFull | io::ErrorKind::QuotaExceeded
    )
}

impl KeptReplicas {
    /// The file system for all other writes of the node.
    #[must_use]
    pub fn file_system(self: &Arc<Self>) -> Arc<dyn FileSystem> {
        Arc::new(Reclaiming(Arc::clone(self)))
    }

    /// Erases the most dispensable replica on the volume of a directory. Returns whether any space was freed.
    fn reclaim(&self, full: usize) -> bool {
        let holders = (0..self.roots.len()).filter(|it| !self.footprint(*it).is_zero());
        let roots = holders.filter(|it| self.share_volume(*it, full));
        self.release(&Vec::from_iter(roots), Footprint::new(0, 1))
    }

    pub(super) fn share_volume(&self, one: usize, other: usize) -> bool {
        // The size tells project quotas on one device apart.
        let device = |index: usize| {
            let volume = self.fs.volume(&self.roots.get(index)?.path).ok()?;
            Some(volume.map(|it| (it.device, it.total.bytes)))
        };
        one == other || device(one).is_some_and(|it| Some(it) == device(other))
    }

    fn root_of(&self, path: &Path) -> Option<usize> {
        let holders = self
            .roots
            .iter()
            .enumerate()
            .filter(|(_, it)| path.starts_with(&it.path));
        // The directory of the metadata log comes last, and may be a log directory too.
        holders
            .rev()
            .max_by_key(|(_, it)| it.path.as_os_str().len())
            .map(|(index, _)| index)
    }

    /// Runs `write`, which adds `bytes` to a file, with all the space that can be freed for it.
    fn with_space<T>(
        &self,
        root: Option<usize>,
        bytes: usize,
        write: impl Fn() -> io::Result<T>,
    ) -> io::Result<T> {
        match (self.with_reclaimed(root, &write), root) {
            (Err(error), Some(root)) if error.kind() == io::ErrorKind::QuotaExceeded => {
                self.note_quota(root);
                if bytes <= SMALL_WRITE {
                    write()
                } else {
                    Err(error)
                }
            }
            (outcome, _) => outcome,
        }
    }

    /// Repeats `write` for as long as it lacks space, and this thread or another one frees some.
    fn with_reclaimed<T>(
        &self,
        root: Option<usize>,
        write: impl Fn() -> io::Result<T>,
    ) -> io::Result<T> {
        loop {
            let before = self.erased.load(Ordering::Acquire);
            let is_freed = || self.erased.load(Ordering::Acquire) != before;
            match (write(), root) {
                (Err(error), Some(root)) if is_no_space(&error) => {
                    // A quota can be exhausted while the volume has room, and deleted files are still being freed.
                    if self
                        .roots
                        .get(root)
                        .is_some_and(|it| release::finish(&it.path))
                    {
                        continue;
                    }
                    let has_erased = !is_freed() && self.reclaim(root);
                    if !has_erased && !is_freed() {
                        return Err(error);
                    }
                }
                (outcome, _) => return outcome,
            }
        }
    }
}

#[derive(Debug)]
struct Reclaiming(Arc<KeptReplicas>);

impl Reclaiming {
    fn write<T>(
        &self,
        path: &Path,
        write: impl Fn(&dyn FileSystem) -> io::Result<T>,
    ) -> io::Result<T> {
        self.0
            .with_space(self.0.root_of(path), 0, || write(&*self.0.fs))
    }
}

impl FileSystem for Reclaiming {
    fn open(&self, path: &Path, access: Access) -> io::Result<Arc<dyn File>> {
        if access == Access::Read {
            return self.0.fs.open(path, access);
        }
        let (kept, root) = (Arc::clone(&self.0), self.0.root_of(path));
        let file = kept.with_space(root, 0, || kept.fs.open(path, access))?;
        Ok(Arc::new(ReclaimingFile { file, kept, root }))
    }

    fn open_durable(&self, path: &Path) -> io::Result<Arc<dyn File>> {
        let (kept, root) = (Arc::clone(&self.0), self.0.root_of(path));
        let file = kept.fs.open_durable(path)?;
        Ok(Arc::new(ReclaimingFile { file, kept, root }))
    }

    fn create_dir_all(&self, path: &Path) -> io::Result<()> {
        self.write(path, |fs| fs.create_dir_all(path))
    }

    fn rename(&self, from: &Path, to: &Path) -> io::Result<()> {
        self.write(to, |fs| fs.rename(from, to))
    }

    fn replace(&self, path: &Path, bytes: &[u8]) -> io::Result<()> {
        self.write(path, |fs| fs.replace(path, bytes))
    }

    fn open_uncached(&self, path: &Path) -> io::Result<Arc<dyn File>> {
        self.0.fs.open_uncached(path)
    }

    fn read(&self, path: &Path) -> io::Result<Vec<u8>> {
        self.0.fs.read(path)
    }

    fn read_dir(&self, path: &Path) -> io::Result<Vec<DirEntry>> {
        self.0.fs.read_dir(path)
    }

    fn metadata(&self, path: &Path) -> io::Result<Metadata> {
        self.0.fs.metadata(path)
    }

    fn remove_file(&self, path: &Path) -> io::Result<()> {
        self.0.fs.remove_file(path)
    }

    fn remove_dir_all(&self, path: &Path) -> io::Result<()> {
        self.0.fs.remove_dir_all(path)
    }

    fn sync_dir(&self, path: &Path) -> io::Result<()> {
        self.0.fs.sync_dir(path)
    }

    fn lock(&self, path: &Path) -> io::Result<Box<dyn Lock>> {
        self.0.fs.lock(path)
    }

    fn space(&self, path: &Path) -> io::Result<Option<(u64, u64)>> {
        self.0.fs.space(path)
    }

    fn volume(&self, path: &Path) -> io::Result<Option<Volume>> {
        let mut volume = self.0.fs.volume(path)?;
        if let Some(volume) = &mut volume
            && self
                .0
                .root_of(path)
                .is_some_and(|it| self.0.is_at_quota(it))
        {
            volume.free.bytes = 0;
        }
        Ok(volume)
    }

    fn sync_volumes(&self, paths: &[&Path]) -> io::Result<bool> {
        self.0.fs.sync_volumes(paths)
    }

    fn open_files(&self) -> &OpenFiles {
        self.0.fs.open_files()
    }
}

#[derive(Debug)]
struct ReclaimingFile {
    file: Arc<dyn File>,
    kept: Arc<KeptReplicas>,
    root: Option<usize>,
}

impl File for ReclaimingFile {
    fn write_at(&self, parts: &[IoSlice<'_>], offset: u64) -> io::Result<()> {
        let bytes = parts.iter().map(|it| it.len()).sum();
        self.kept
            .with_space(self.root, bytes, || self.file.write_at(parts, offset))
    }

    fn write_durably(&self, bytes: &[u8], offset: u64) -> io::Result<()> {
        self.kept.with_space(self.root, bytes.len(), || {
            self.file.write_durably(bytes, offset)
        })
    }

    fn set_len(&self, len: u64) -> io::Result<()> {
        self.kept
            .with_space(self.root, 0, || self.file.set_len(len))
    }

    fn allocate(&self, offset: u64, len: u64) -> io::Result<()> {
        if self.root.is_some_and(|it| self.kept.is_at_quota(it)) {
            return Err(io::ErrorKind::QuotaExceeded.into());
        }
        self.kept
            .with_reclaimed(self.root, || self.file.allocate(offset, len))
    }

    fn read_at(&self, to: &mut Vec<u8>, max: usize, offset: u64) -> io::Result<usize> {
        self.file.read_at(to, max, offset)
    }

    fn is_cached(&self, offset: u64, len: u64) -> bool {
        self.file.is_cached(offset, len)
    }

    fn len(&self) -> io::Result<u64> {
        self.file.len()
    }

    fn set_modified(&self, ms: i64) -> io::Result<()> {
        self.file.set_modified(ms)
    }

    fn sync_data(&self) -> io::Result<()> {
        self.file.sync_data()
    }

    fn advise_unneeded(&self, offset: u64, len: u64) {
        self.file.advise_unneeded(offset, len);
    }

    fn begin_writing(&self, offset: u64, len: u64) {
        self.file.begin_writing(offset, len);
    }

    fn descriptor(&self) -> Option<BorrowedFd<'_>> {
        self.file.descriptor()
    }
}

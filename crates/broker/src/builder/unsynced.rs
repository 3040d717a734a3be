//! A file system that skips syncs and preallocation, for a temporary directory.
//!
//! Nothing reads such a directory after a power cut. A node that is killed and restarted inside the process finds all of
//! its writes in the page cache.

use std::{
    io::{self, IoSlice},
    os::fd::BorrowedFd,
    path::Path,
    sync::Arc,
};

use ottla_storage::{
    broker::{OpenFiles, Volume},
    fs::{Access, DirEntry, File, FileSystem, Lock, Metadata},
};

/// Wraps a file system, or one of its files.
#[derive(Debug)]
pub(super) struct Unsynced<T: ?Sized>(pub(super) Arc<T>);

impl FileSystem for Unsynced<dyn FileSystem> {
    fn open(&self, path: &Path, access: Access) -> io::Result<Arc<dyn File>> {
        Ok(Arc::new(Unsynced(self.0.open(path, access)?)))
    }

    fn create_dir_all(&self, path: &Path) -> io::Result<()> {
        self.0.create_dir_all(path)
    }

    fn read_dir(&self, path: &Path) -> io::Result<Vec<DirEntry>> {
        self.0.read_dir(path)
    }

    fn metadata(&self, path: &Path) -> io::Result<Metadata> {
        self.0.metadata(path)
    }

    fn rename(&self, from: &Path, to: &Path) -> io::Result<()> {
        self.0.rename(from, to)
    }

    fn remove_file(&self, path: &Path) -> io::Result<()> {
        self.0.remove_file(path)
    }

    fn remove_dir_all(&self, path: &Path) -> io::Result<()> {
        self.0.remove_dir_all(path)
    }

    fn sync_dir(&self, _path: &Path) -> io::Result<()> {
        Ok(())
    }

    fn lock(&self, path: &Path) -> io::Result<Box<dyn Lock>> {
        self.0.lock(path)
    }

    fn space(&self, path: &Path) -> io::Result<Option<(u64, u64)>> {
        self.0.space(path)
    }

    fn volume(&self, path: &Path) -> io::Result<Option<Volume>> {
        self.0.volume(path)
    }

    fn open_files(&self) -> &OpenFiles {
        self.0.open_files()
    }
}

impl File for Unsynced<dyn File> {
    fn write_at(&self, parts: &[IoSlice<'_>], offset: u64) -> io::Result<()> {
        self.0.write_at(parts, offset)
    }

    fn read_at(&self, to: &mut Vec<u8>, max: usize, offset: u64) -> io::Result<usize> {
        self.0.read_at(to, max, offset)
    }

    fn is_cached(&self, offset: u64, len: u64) -> bool {
        self.0.is_cached(offset, len)
    }

    fn len(&self) -> io::Result<u64> {
        self.0.len()
    }

    fn set_len(&self, len: u64) -> io::Result<()> {
        self.0.set_len(len)
    }

    fn allocate(&self, _offset: u64, _len: u64) -> io::Result<()> {
        Ok(())
    }

    fn set_modified(&self, ms: i64) -> io::Result<()> {
        self.0.set_modified(ms)
    }

    fn sync_data(&self) -> io::Result<()> {
        Ok(())
    }

    fn descriptor(&self) -> Option<BorrowedFd<'_>> {
        self.0.descriptor()
    }
}

//! The implementation for any Unix system: buffered writes with an explicit sync, and POSIX locks.
//!
//! It reserves no disk space and gives no hints to the page cache.

use std::{
    fs::{self, OpenOptions},
    io,
    os::unix::fs::MetadataExt as _,
    path::Path,
};

use rustix::io::retry_on_intr;

use super::drive_cache::DriveCache;
pub(crate) use super::process_lock::{Descriptor, FileLock, is_locked};

/// Opens a file.
pub(crate) fn open(path: &Path, options: OpenOptions) -> io::Result<Descriptor> {
    Descriptor::open(path, &options)
}

/// Direct I/O is not portable.
pub(crate) fn open_direct(_path: &Path) -> io::Result<Option<Descriptor>> {
    Ok(None)
}

/// Returns `None`, so that the caller syncs after each write. On macOS, `O_DSYNC` does not flush the drive's cache.
pub(crate) fn open_write_through(_path: &Path) -> io::Result<Option<Descriptor>> {
    Ok(None)
}

/// Runs `write`, and makes its bytes durable.
pub(crate) fn write_through(file: &fs::File, write: impl Fn() -> io::Result<()>) -> io::Result<()> {
    write()?;
    sync_data(file)
}

/// Makes the contents of a file durable.
pub(crate) fn sync_data(file: &fs::File) -> io::Result<()> {
    full_sync(file)
}

/// Makes the entries of a directory durable.
pub(crate) fn sync_directory(directory: &fs::File) -> io::Result<()> {
    full_sync(directory)
}

fn full_sync(file: &fs::File) -> io::Result<()> {
    retry_on_intr(|| rustix::fs::fsync(file))?;
    DriveCache::of(file.metadata()?.dev()).flush(|| flush_drive(file))
}

/// On macOS, `fsync` leaves the data in the drive's cache.
#[cfg(target_vendor = "apple")]
fn flush_drive(file: &fs::File) -> io::Result<()> {
    Ok(retry_on_intr(|| rustix::fs::fcntl_fullfsync(file))?)
}

/// On other systems, `fsync` has flushed the drive's cache.
#[cfg(not(target_vendor = "apple"))]
fn flush_drive(_file: &fs::File) -> io::Result<()> {
    Ok(())
}

/// Returns `false`, so that the caller syncs each file. POSIX `sync` reports no errors.
pub(crate) fn sync_volumes(_paths: &[&Path]) -> io::Result<bool> {
    Ok(false)
}

/// Does nothing: `posix_fallocate` changes the length of the file, and macOS lacks it.
pub(crate) fn allocate(_file: &fs::File, _offset: u64, _len: u64) -> io::Result<()> {
    Ok(())
}

pub(crate) fn counting(_path: &Path) -> io::Result<crate::fs::Counting> {
    Ok(crate::fs::Counting::Exact)
}

pub(crate) fn advise_unneeded(_file: &fs::File, _offset: u64, _len: u64) {}

pub(crate) const fn is_cached(_file: &fs::File, _offset: u64, _len: u64) -> bool {
    false
}

pub(crate) fn begin_writing(_file: &fs::File, _offset: u64, _len: u64) {}

/// A type without values, since there is no early writeback to wait for.
pub(crate) struct WritebackWatch(std::convert::Infallible);

impl WritebackWatch {
    pub(crate) const fn open(_file: std::os::fd::BorrowedFd<'_>) -> Option<Self> {
        None
    }

    pub(crate) const fn wait(&self, _range: std::ops::Range<u64>) -> io::Result<()> {
        match self.0 {}
    }
}

/// Whether a deleted file can be cut without any reader noticing. Other readers cannot be detected here.
pub(crate) const fn may_shrink(_: &fs::File) -> bool {
    false
}

//! The implementation for any Unix system: buffered writes with an explicit sync, and POSIX locks.
//!
//! It reserves no disk space and gives no hints to the page cache.

use std::{
    collections::BTreeMap,
    fs::{self, OpenOptions},
    io,
    ops::Deref,
    os::unix::fs::MetadataExt as _,
    path::Path,
};

use parking_lot::{Mutex, RwLock};
use rustix::{fs::FlockOperation, io::Errno};

use crate::fs::open_files::with_room;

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

/// On macOS, `fsync` leaves the data in the drive's cache. A file system that lacks `F_FULLFSYNC` gets an error, not a
/// weaker sync.
#[cfg(target_vendor = "apple")]
fn full_sync(file: &fs::File) -> io::Result<()> {
    Ok(rustix::io::retry_on_intr(|| {
        rustix::fs::fcntl_fullfsync(file)
    })?)
}

#[cfg(not(target_vendor = "apple"))]
fn full_sync(file: &fs::File) -> io::Result<()> {
    file.sync_all()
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

/// The device and inode of a file.
type FileId = (u64, u64);

fn file_id(metadata: &fs::Metadata) -> FileId {
    (metadata.dev(), metadata.ino())
}

/// The files that this process has locked, each with the descriptors that must stay open until it is unlocked.
///
/// A POSIX lock belongs to the process. It does not exclude a second opener in the same process, and it ends when the
/// process closes any descriptor of the file. This table makes up for both.
static LOCKED: RwLock<BTreeMap<FileId, Mutex<Vec<fs::File>>>> = RwLock::new(BTreeMap::new());

/// An open file. Dropping it does not release a [`FileLock`] on the same file.
#[derive(Debug)]
pub(crate) struct Descriptor {
    /// `None` only during the drop.
    file: Option<fs::File>,
    id: FileId,
}

impl Descriptor {
    fn open(path: &Path, options: &OpenOptions) -> io::Result<Self> {
        let file = with_room(|| options.open(path))?;
        Ok(Self {
            id: file_id(&file.metadata()?),
            file: Some(file),
        })
    }
}

impl Deref for Descriptor {
    type Target = fs::File;

    fn deref(&self) -> &fs::File {
        self.file.as_ref().expect("only the drop takes the file")
    }
}

impl Drop for Descriptor {
    fn drop(&mut self) {
        // Held during the close, so that no other thread locks the file in between.
        let locked = LOCKED.read();
        match locked.get(&self.id) {
            Some(kept_open) => kept_open.lock().extend(self.file.take()),
            None => self.file = None,
        }
    }
}

/// Whether this process or another one has locked a file.
pub(crate) fn is_locked(path: &Path) -> io::Result<bool> {
    use rustix::process::{Flock, FlockType, fcntl_getlk};
    if LOCKED.read().contains_key(&file_id(&fs::metadata(path)?)) {
        return Ok(true);
    }
    let file = Descriptor::open(path, OpenOptions::new().read(true))?;
    Ok(fcntl_getlk(&*file, &Flock::from(FlockType::WriteLock))?.is_some())
}

/// An exclusive lock on a whole file, of the same kind as Java's `FileLock`.
#[derive(Debug)]
pub(crate) struct FileLock(Descriptor);

impl FileLock {
    /// Opens and locks a file. Fails with `WouldBlock` if it is locked.
    pub(crate) fn acquire(path: &Path, options: &OpenOptions) -> io::Result<Self> {
        // Checked before the open too, since each refused attempt would otherwise keep a descriptor.
        if fs::metadata(path).is_ok_and(|found| LOCKED.read().contains_key(&file_id(&found))) {
            return Err(io::ErrorKind::WouldBlock.into());
        }
        let file = Descriptor::open(path, options)?;
        Self::register(&file)?;
        Ok(Self(file))
    }

    fn register(file: &Descriptor) -> io::Result<()> {
        let mut locked = LOCKED.write();
        if locked.contains_key(&file.id) {
            return Err(io::ErrorKind::WouldBlock.into());
        }
        match rustix::fs::fcntl_lock(&**file, FlockOperation::NonBlockingLockExclusive) {
            Err(Errno::ACCESS) => return Err(io::ErrorKind::WouldBlock.into()),
            result => result?,
        }
        locked.insert(file.id, Mutex::default());
        Ok(())
    }

    pub(crate) fn file(&self) -> &fs::File {
        &self.0
    }
}

impl Drop for FileLock {
    fn drop(&mut self) {
        // All descriptors are closed before another thread can lock the file again.
        let mut locked = LOCKED.write();
        locked.remove(&self.0.id);
        self.0.file = None;
    }
}

/// Whether a deleted file can be cut without any reader noticing. Other readers cannot be detected here.
pub(crate) const fn may_shrink(_: &fs::File) -> bool {
    false
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::fs::{FileSystem as _, OsFileSystem};

    #[test]
    fn descriptors_of_a_locked_file_stay_open_until_it_is_unlocked() {
        let directory = tempfile::tempdir().unwrap();
        let path = directory.path().join(".lock");
        let lock = OsFileSystem.lock(&path).unwrap();
        let id = file_id(&fs::metadata(&path).unwrap());
        let kept_open = || LOCKED.read().get(&id).map(|files| files.lock().len());
        OsFileSystem.lock(&path).unwrap_err();
        assert_eq!(kept_open(), Some(0));
        OsFileSystem.read(&path).unwrap();
        assert_eq!(kept_open(), Some(1));
        drop(lock);
        assert_eq!(kept_open(), None);
    }
}

//! The file system that logs use: the machine's, or one in memory for tests.
//!
//! It has only the operations whose order decides what survives a power cut. All of storage goes
//! through them, so that a test can interrupt, refuse or hold up each one.
//!
//! F1  `File::write_at` writes all bytes or fails; after a failure the file may hold any prefix
//! F2  written bytes survive a power cut only after `File::sync_data`; names only after `sync_dir`
//! F3  `OsFileSystem` changes nothing in a directory that another process has locked

pub(crate) mod held;
mod memory;
pub(crate) mod open_files;
pub(crate) mod os;
mod platform;
mod precedence;
pub(crate) mod reason;
pub(crate) mod release;
pub(crate) mod reserve;
pub(crate) mod space;
mod stalling;

use std::{
    ffi::OsString,
    fmt::Debug,
    io::{self, IoSlice},
    ops::Range,
    os::fd::BorrowedFd,
    path::Path,
    sync::Arc,
};

pub(crate) use self::platform::WritebackWatch;
pub use memory::{Crash, CrashPoint, MemoryFileSystem, enumerate_crashes};
pub(crate) use open_files::{OpenFiles, Slots, is_no_descriptor};
pub use os::OsFileSystem;
pub(crate) use precedence::{Background, SHARED_STEP};
pub(crate) use reason::Reason;
pub(crate) use space::{Counting, Footprint, Volume};
pub use stalling::{Call, Stall, StallingFileSystem};

/// How a file is opened.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Access {
    /// For reading; it must exist.
    Read,
    /// For reading and writing; it must exist.
    Write,
    /// For reading and writing; created empty if it does not exist.
    Create,
    /// For reading and writing; it must not exist.
    CreateNew,
}

/// Properties of a directory or file.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Metadata {
    /// Length in bytes, 0 for directories.
    pub len: u64,
    /// Whether it is a directory.
    pub is_dir: bool,
    /// Last modification, milliseconds since 1970.
    pub modified_ms: i64,
}

/// An entry of a directory.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct DirEntry {
    /// Its name, without the directory.
    pub name: OsString,
    /// Its properties.
    pub metadata: Metadata,
}

/// An open file. All calls are positional and may run at the same time.
pub trait File: Debug + Send + Sync {
    /// Writes the parts one after the other, beginning at `offset`.
    ///
    /// # Errors
    /// Any I/O error. The file may then hold any prefix of the bytes.
    fn write_at(&self, parts: &[IoSlice<'_>], offset: u64) -> io::Result<()>;

    /// Appends up to `max` bytes from `offset` to `to`; fewer only at the end of the file.
    ///
    /// # Errors
    /// Any I/O error.
    fn read_at(&self, to: &mut Vec<u8>, max: usize, offset: u64) -> io::Result<usize>;

    /// The length in bytes.
    ///
    /// # Errors
    /// Any I/O error.
    fn len(&self) -> io::Result<u64>;

    /// Whether the file has no byte.
    ///
    /// # Errors
    /// Any I/O error.
    fn is_empty(&self) -> io::Result<bool> {
        Ok(self.len()? == 0)
    }

    /// Cuts the file, or extends it with zeros, to `len`.
    ///
    /// # Errors
    /// Any I/O error.
    fn set_len(&self, len: u64) -> io::Result<()>;

    /// Reserves space for `[offset, offset + len)` without changing the length. File systems that
    /// cannot do this ignore it.
    ///
    /// # Errors
    /// When there is no space.
    fn allocate(&self, offset: u64, len: u64) -> io::Result<()>;

    /// Sets the time of the last change, milliseconds since 1970. File systems that cannot do this
    /// ignore it.
    ///
    /// # Errors
    /// Any I/O error.
    fn set_modified(&self, ms: i64) -> io::Result<()> {
        let _ = ms;
        Ok(())
    }

    /// Makes all written bytes survive a power cut.
    ///
    /// # Errors
    /// Any I/O error. All unsynced bytes must then be treated as lost.
    fn sync_data(&self) -> io::Result<()>;

    /// Writes bytes that survive a power cut when this returns. The length and the memory address
    /// of `bytes`, and `offset`, must be multiples of 4096.
    ///
    /// # Errors
    /// Any I/O error. The content of that range on disk is then undefined.
    fn write_durably(&self, bytes: &[u8], offset: u64) -> io::Result<()> {
        self.write_at(&[IoSlice::new(bytes)], offset)?;
        self.sync_data()
    }

    /// Tells the system that these bytes are not needed in memory soon, so that it begins to write them
    /// to disk. This does not make them durable.
    fn advise_unneeded(&self, offset: u64, len: u64) {
        let _ = (offset, len);
    }

    /// Starts writeback of these bytes, without waiting for it. They stay in memory for readers.
    /// This does not make them durable.
    fn begin_writing(&self, offset: u64, len: u64) {
        let _ = (offset, len);
    }

    /// Whether these bytes can be read without going to a disk that may have damaged them; `false` if that is unknown.
    /// A fetch checks its batches unless they are cached.
    fn is_cached(&self, offset: u64, len: u64) -> bool {
        let _ = (offset, len);
        false
    }

    /// The file within a segment's file, whose reads do not ask whether their bytes are cached.
    #[doc(hidden)]
    fn unwatched(&self) -> Option<&dyn File> {
        None
    }

    /// The descriptor of the file, for a system call that sends its bytes; `None` if it has none.
    fn descriptor(&self) -> Option<BorrowedFd<'_>> {
        None
    }
}

/// A lock on a file; released when dropped.
pub trait Lock: Debug + Send + Sync {}

/// A file system.
pub trait FileSystem: Debug + Send + Sync {
    /// Opens a file.
    ///
    /// # Errors
    /// Any I/O error.
    fn open(&self, path: &Path, access: Access) -> io::Result<Arc<dyn File>>;

    /// Opens an existing file for [`File::write_durably`], and nothing else.
    ///
    /// # Errors
    /// Any I/O error.
    fn open_durable(&self, path: &Path) -> io::Result<Arc<dyn File>> {
        self.open(path, Access::Write)
    }

    /// Opens a file for reads that come from the disk and leave the page cache as it is, where the system can do that.
    ///
    /// # Errors
    /// Any I/O error.
    fn open_uncached(&self, path: &Path) -> io::Result<Arc<dyn File>> {
        self.open(path, Access::Read)
    }

    /// Creates a directory and all missing ones above it.
    ///
    /// # Errors
    /// Any I/O error.
    fn create_dir_all(&self, path: &Path) -> io::Result<()>;

    /// Lists a directory in name order.
    ///
    /// # Errors
    /// Any I/O error.
    fn read_dir(&self, path: &Path) -> io::Result<Vec<DirEntry>>;

    /// The properties of the file or directory at a path.
    ///
    /// # Errors
    /// Any I/O error; `NotFound` if the path does not exist.
    fn metadata(&self, path: &Path) -> io::Result<Metadata>;

    /// Renames a file or directory. A file at the new path is replaced.
    ///
    /// # Errors
    /// Any I/O error.
    fn rename(&self, from: &Path, to: &Path) -> io::Result<()>;

    /// Removes a file.
    ///
    /// # Errors
    /// Any I/O error.
    fn remove_file(&self, path: &Path) -> io::Result<()>;

    /// Removes a directory and everything in it.
    ///
    /// # Errors
    /// Any I/O error.
    fn remove_dir_all(&self, path: &Path) -> io::Result<()>;

    /// Makes the names in a directory survive a power cut.
    ///
    /// # Errors
    /// Any I/O error.
    fn sync_dir(&self, path: &Path) -> io::Result<()>;

    /// Locks the file at `path`, which is created if it does not exist. The lock excludes other
    /// processes, Apache Kafka included, and other parts of this process.
    ///
    /// On systems other than Linux, [`OsFileSystem`] takes a POSIX lock, as Java does. The process loses such
    /// a lock if it opens and closes the locked file by other means than this file system.
    ///
    /// # Errors
    /// `WouldBlock` if the file is locked.
    fn lock(&self, path: &Path) -> io::Result<Box<dyn Lock>>;

    /// Keeps other processes from locking `directory`, or a broker's log directory above it, until the result is dropped.
    /// Returns `None` if that needs no further lock. A wrapper should forward this call.
    ///
    /// # Errors
    /// `ResourceBusy` if another process has such a lock.
    fn claim(&self, directory: &Path) -> io::Result<Option<Box<dyn Lock>>> {
        let _ = directory;
        Ok(None)
    }

    /// The size and the free space, in bytes, of the volume that holds `path`; `None` if they are
    /// unknown.
    ///
    /// # Errors
    /// Any I/O error.
    fn space(&self, path: &Path) -> io::Result<Option<(u64, u64)>> {
        let _ = path;
        Ok(None)
    }

    /// Like [`Self::space`], with the inodes and the device if they are known.
    ///
    /// # Errors
    /// Any I/O error.
    #[doc(hidden)]
    fn volume(&self, path: &Path) -> io::Result<Option<Volume>> {
        let bytes = |count| Footprint::new(count, 0);
        let space = self.space(path)?;
        Ok(space.map(|(total, free)| Volume::new(bytes(total), bytes(free))))
    }

    /// Makes everything on the volumes of these paths survive a power cut, like a sync of each file and
    /// directory. Returns `false`, without a sync, if the system cannot do this or would not report a
    /// failure.
    ///
    /// # Errors
    /// Any I/O error. Everything unsynced must then be treated as lost.
    fn sync_volumes(&self, paths: &[&Path]) -> io::Result<bool> {
        let _ = paths;
        Ok(false)
    }

    /// The files that logs keep open. All file systems of a process share them by default, since the
    /// system limits the descriptors of a process.
    fn open_files(&self) -> &OpenFiles {
        OpenFiles::of_process()
    }

    /// Reads a whole file.
    ///
    /// # Errors
    /// Any I/O error.
    fn read(&self, path: &Path) -> io::Result<Vec<u8>> {
        let file = self.open(path, Access::Read)?;
        let len = usize::try_from(file.len()?).map_err(io::Error::other)?;
        let mut bytes = Vec::with_capacity(len);
        file.read_at(&mut bytes, len, 0)?;
        Ok(bytes)
    }

    /// Replaces a file. After a power cut it holds either the old bytes or the new ones. Writes and
    /// syncs a temporary file, renames it, and syncs the directory.
    ///
    /// # Errors
    /// Any I/O error; the file is unchanged.
    fn replace(&self, path: &Path, bytes: &[u8]) -> io::Result<()> {
        let mut temporary = path.as_os_str().to_owned();
        temporary.push(".tmp");
        let temporary = Path::new(&temporary);
        let file = self.open(temporary, Access::Create)?;
        write_whole(&*file, bytes)?;
        file.sync_data()?;
        self.rename(temporary, path)?;
        match path.parent() {
            Some(directory) => self.sync_dir(directory),
            None => Ok(()),
        }
    }
}

/// Replaces the content of a file with `bytes`, without the file being empty in between.
pub(crate) fn write_whole(file: &dyn File, bytes: &[u8]) -> io::Result<()> {
    let len = u64::try_from(bytes.len()).map_err(io::Error::other)?;
    let is_longer = file.len()? > len;
    file.write_at(&[IoSlice::new(bytes)], 0)?;
    if is_longer {
        file.set_len(len)?;
    }
    Ok(())
}

/// Starts writeback of the next part of a new file, once its earlier parts and the commits in progress are on the disk.
/// The final sync of the file then has little left to write.
pub(crate) fn write_back_step(file: &dyn File, part: Range<u64>) -> io::Result<()> {
    if let Some(watch) = file.descriptor().and_then(WritebackWatch::open) {
        watch.wait(0..part.end)?;
    }
    Background::on(file.descriptor()).give_way();
    file.begin_writing(part.start, part.end - part.start);
    Ok(())
}

/// Removes a file of an abandoned operation, and logs a failure. Returns whether the file is gone.
pub(crate) fn remove_leftover(fs: &dyn FileSystem, path: &Path) -> bool {
    match fs.remove_file(path) {
        Err(error) if error.kind() != io::ErrorKind::NotFound => {
            tracing::warn!(
                "Cannot remove the unfinished file {}: {error}",
                path.display()
            );
            false
        }
        _ => true,
    }
}

/// A copy of an error, with its OS error code if it has one.
pub(crate) fn copy_error(error: &io::Error) -> io::Error {
    match error.raw_os_error() {
        Some(code) => io::Error::from_raw_os_error(code),
        None => io::Error::new(error.kind(), error.to_string()),
    }
}

/// Rewrites a file with its cached content, so that the next sync writes it.
pub(crate) fn rewrite(fs: &dyn FileSystem, path: &Path) -> io::Result<Arc<dyn File>> {
    const CHUNK: usize = 1 << 20;
    let file = fs.open(path, Access::Write)?;
    let mut at = 0;
    loop {
        let mut bytes = Vec::new();
        let read = file.read_at(&mut bytes, CHUNK, at)?;
        if read == 0 {
            // A truncation of the file may have been lost as well.
            file.set_len(at)?;
            return Ok(file);
        }
        file.write_at(&[IoSlice::new(&bytes)], at)?;
        at += u64::try_from(read).map_err(io::Error::other)?;
    }
}

#[cfg(test)]
mod tests;

//! The file system of the machine.
//!
//! All calls take a position, so that one open file serves a writer and any number of readers. Calls that
//! differ between systems are in [`platform`].

use std::{
    fs::{self, DirBuilder, OpenOptions},
    io::{self, IoSlice},
    os::{
        fd::{AsFd as _, BorrowedFd},
        unix::fs::{DirBuilderExt as _, MetadataExt as _, OpenOptionsExt as _},
    },
    path::Path,
    sync::Arc,
    time::{Duration, UNIX_EPOCH},
};

use ottla_types::Saturate;
use rustix::{buffer::spare_capacity, io::Errno};

use super::{
    Access, DirEntry, File, FileSystem, Footprint, Lock, Metadata, Volume,
    held::{self, HeldLock},
    open_files::with_room,
    platform::{self, Descriptor},
    precedence::Commits,
    release,
};

/// The modes of new files and directories, which hold records and credentials. The umask decides about the group.
const FILE_MODE: u32 = 0o660;
const DIRECTORY_MODE: u32 = 0o770;

/// The file system of the machine.
///
/// A call that would change a directory which another process has locked, such as that of a running broker, fails with `ResourceBusy`.
#[derive(Clone, Copy, Debug, Default)]
pub struct OsFileSystem;

impl OsFileSystem {
    /// Whether [`FileSystem::lock`] would find the file locked. It neither creates the file nor takes the lock.
    ///
    /// # Errors
    /// Any I/O error; `NotFound` if the file does not exist.
    pub fn is_locked(&self, path: &Path) -> io::Result<bool> {
        platform::is_locked(path)
    }
}

impl FileSystem for OsFileSystem {
    fn space(&self, path: &Path) -> io::Result<Option<(u64, u64)>> {
        let volume = self.volume(path)?;
        Ok(volume.map(|it| (it.total.bytes, it.free.bytes)))
    }

    fn volume(&self, path: &Path) -> io::Result<Option<Volume>> {
        let volume = rustix::fs::statvfs(path)?;
        let bytes = |blocks: u64| blocks.saturating_mul(volume.f_frsize);
        Ok(Some(Volume {
            device: Some(std::os::unix::fs::MetadataExt::dev(&path.metadata()?)),
            counting: platform::counting(path)?,
            total: Footprint::new(bytes(volume.f_blocks), volume.f_files),
            free: Footprint::new(bytes(volume.f_bavail), volume.f_favail),
        }))
    }

    fn open(&self, path: &Path, access: Access) -> io::Result<Arc<dyn File>> {
        if access != Access::Read {
            held::check(held::parent(path))?;
        }
        let mut options = OpenOptions::new();
        options.read(true).mode(FILE_MODE);
        match access {
            Access::Read => {}
            Access::Write => {
                options.write(true);
            }
            Access::Create => {
                options.write(true).create(true).truncate(false);
            }
            Access::CreateNew => {
                options.write(true).create_new(true);
            }
        }
        Ok(Arc::new(OsFile {
            file: platform::open(path, options)?,
            commits: None,
            is_direct: false,
        }))
    }

    fn open_durable(&self, path: &Path) -> io::Result<Arc<dyn File>> {
        held::check(held::parent(path))?;
        match platform::open_write_through(path)? {
            Some(file) => Ok(Arc::new(OsFile {
                commits: Some(Commits::register(file.as_fd())),
                file,
                is_direct: false,
            })),
            None => self.open(path, Access::Write),
        }
    }

    fn open_uncached(&self, path: &Path) -> io::Result<Arc<dyn File>> {
        // The alignment that direct reads need shows only in a read, and may exceed a block.
        let is_aligned = |file: &Descriptor| {
            !read_direct(file, &mut Vec::new(), 1, 0)
                .is_err_and(|it| it.kind() == io::ErrorKind::InvalidInput)
        };
        match platform::open_direct(path)?.filter(is_aligned) {
            Some(file) => Ok(Arc::new(OsFile {
                file,
                commits: None,
                is_direct: true,
            })),
            None => self.open(path, Access::Read),
        }
    }

    fn create_dir_all(&self, path: &Path) -> io::Result<()> {
        held::check(path)?;
        DirBuilder::new()
            .recursive(true)
            .mode(DIRECTORY_MODE)
            .create(path)
    }

    fn read_dir(&self, path: &Path) -> io::Result<Vec<DirEntry>> {
        let mut entries = Vec::new();
        for entry in with_room(|| fs::read_dir(path))? {
            let entry = entry?;
            // The entry's own call does not look up the directory again, and does not follow a link.
            let metadata = entry.metadata().and_then(|it| match it.is_symlink() {
                true => fs::metadata(entry.path()),
                false => Ok(it),
            });
            match metadata {
                Ok(metadata) => entries.push(DirEntry {
                    name: entry.file_name(),
                    metadata: describe(&metadata),
                }),
                // The entry was removed since the listing began, or is a link to nothing.
                Err(error) if error.kind() == io::ErrorKind::NotFound => {}
                Err(error) => return Err(error),
            }
        }
        entries.sort_by(|a, b| a.name.cmp(&b.name));
        Ok(entries)
    }

    fn metadata(&self, path: &Path) -> io::Result<Metadata> {
        fs::metadata(path).map(|metadata| describe(&metadata))
    }

    fn rename(&self, from: &Path, to: &Path) -> io::Result<()> {
        held::check_tree(from)?;
        held::check(held::parent(to))?;
        fs::rename(from, to)
    }

    fn remove_file(&self, path: &Path) -> io::Result<()> {
        held::check(held::parent(path))?;
        release::remove_file(path)
    }

    fn remove_dir_all(&self, path: &Path) -> io::Result<()> {
        held::check_tree(path)?;
        with_room(|| release::remove_large_files(path))?;
        with_room(|| fs::remove_dir_all(path))
    }

    fn sync_dir(&self, path: &Path) -> io::Result<()> {
        // The parent of a path without a directory is the working directory.
        let here = path.as_os_str().is_empty();
        let path = if here { Path::new(".") } else { path };
        platform::sync_directory(&with_room(|| fs::File::open(path))?)
    }

    fn sync_volumes(&self, paths: &[&Path]) -> io::Result<bool> {
        platform::sync_volumes(paths)
    }

    fn lock(&self, path: &Path) -> io::Result<Box<dyn Lock>> {
        held::check_above(held::parent(path))?;
        Ok(Box::new(HeldLock::acquire(path, held::Purpose::Own)?))
    }

    fn claim(&self, directory: &Path) -> io::Result<Option<Box<dyn Lock>>> {
        let locks = held::claim(directory)?;
        Ok(if locks.is_empty() {
            None
        } else {
            Some(Box::new(locks))
        })
    }
}

/// Like [`std::fs::File::sync_all`], but also works on the volumes of macOS that lack `F_FULLFSYNC`.
///
/// # Errors
/// The operating system's error.
pub fn sync_all(file: &fs::File) -> io::Result<()> {
    platform::sync_directory(file)
}

#[derive(Debug)]
struct OsFile {
    file: Descriptor,
    /// Set if each write survives a power cut when it returns.
    commits: Option<Arc<Commits>>,
    /// Whether reads bypass the page cache, and so have to be aligned.
    is_direct: bool,
}

impl File for OsFile {
    fn write_at(&self, parts: &[IoSlice<'_>], offset: u64) -> io::Result<()> {
        let total: usize = parts.iter().map(|part| part.len()).sum();
        let first = &parts[..parts.len().min(MAX_PARTS)];
        let written = write_some(&self.file, first, offset)?;
        if written == total {
            return Ok(());
        }
        let mut rest = parts.to_vec();
        let mut rest = rest.as_mut_slice();
        let mut offset = offset;
        let mut written = written;
        loop {
            IoSlice::advance_slices(&mut rest, written);
            offset += widen(written);
            if rest.is_empty() {
                return Ok(());
            }
            written = write_some(&self.file, &rest[..rest.len().min(MAX_PARTS)], offset)?;
            if written == 0 {
                return Err(io::ErrorKind::WriteZero.into());
            }
        }
    }

    fn read_at(&self, to: &mut Vec<u8>, max: usize, offset: u64) -> io::Result<usize> {
        if self.is_direct {
            return read_direct(&self.file, to, max, offset);
        }
        let start = to.len();
        to.reserve_exact(max);
        let spare = to.capacity() - start;
        let result = if spare <= max.saturating_add(OVERREAD) {
            read_into_spare(&self.file, to, max, offset)
        } else {
            to.resize(start + max, 0);
            read_into_slice(&self.file, &mut to[start..], offset)
        };
        to.truncate(start + result.as_ref().map_or(0, |read| max.min(*read)));
        result.map(|read| max.min(read))
    }

    fn is_cached(&self, offset: u64, len: u64) -> bool {
        platform::is_cached(&self.file, offset, len)
    }

    fn len(&self) -> io::Result<u64> {
        self.file.metadata().map(|metadata| metadata.len())
    }

    fn set_len(&self, len: u64) -> io::Result<()> {
        self.file.set_len(len)
    }

    fn allocate(&self, offset: u64, len: u64) -> io::Result<()> {
        if len == 0 {
            return Ok(());
        }
        platform::allocate(&self.file, offset, len)
    }

    fn set_modified(&self, ms: i64) -> io::Result<()> {
        let since = Duration::from_millis(ms.saturate());
        self.file.set_modified(UNIX_EPOCH + since)
    }

    fn sync_data(&self) -> io::Result<()> {
        platform::sync_data(&self.file)
    }

    fn write_durably(&self, bytes: &[u8], offset: u64) -> io::Result<()> {
        let write = || self.write_at(&[IoSlice::new(bytes)], offset);
        if let Some(commits) = &self.commits {
            return commits.run(|| platform::write_through(&self.file, write));
        }
        write()?;
        self.sync_data()
    }

    fn advise_unneeded(&self, offset: u64, len: u64) {
        platform::advise_unneeded(&self.file, offset, len);
    }

    fn begin_writing(&self, offset: u64, len: u64) {
        platform::begin_writing(&self.file, offset, len);
    }

    fn descriptor(&self) -> Option<BorrowedFd<'_>> {
        Some(self.file.as_fd())
    }
}

fn describe(metadata: &fs::Metadata) -> Metadata {
    let is_dir = metadata.is_dir();
    Metadata {
        len: if is_dir { 0 } else { metadata.len() },
        is_dir,
        modified_ms: metadata.mtime() * 1000 + metadata.mtime_nsec() / 1_000_000,
    }
}

fn write_some(file: &fs::File, parts: &[IoSlice<'_>], offset: u64) -> io::Result<usize> {
    loop {
        match rustix::io::pwritev(file, parts, offset) {
            Err(Errno::INTR) => {}
            result => return Ok(result?),
        }
    }
}

/// Reads until `max` bytes or more have been appended to `to`, without zeroing its spare capacity.
fn read_into_spare(
    file: &fs::File,
    to: &mut Vec<u8>,
    max: usize,
    offset: u64,
) -> io::Result<usize> {
    let mut read = 0;
    while read < max {
        match rustix::io::pread(file, spare_capacity(to), offset + widen(read)) {
            Ok(0) => break,
            Ok(more) => read += more,
            Err(Errno::INTR) => {}
            Err(error) => return Err(error.into()),
        }
    }
    Ok(read)
}

fn read_into_slice(file: &fs::File, to: &mut [u8], offset: u64) -> io::Result<usize> {
    let mut read = 0;
    while read < to.len() {
        match rustix::io::pread(file, &mut to[read..], offset + widen(read)) {
            Ok(0) => break,
            Ok(more) => read += more,
            Err(Errno::INTR) => {}
            Err(error) => return Err(error.into()),
        }
    }
    Ok(read)
}

/// Reads the whole blocks around a range into aligned memory, and appends the range to `to`.
fn read_direct(file: &fs::File, to: &mut Vec<u8>, max: usize, offset: u64) -> io::Result<usize> {
    const BLOCK: usize = 4096;
    let skipped: usize = (offset % widen(BLOCK)).saturate();
    let len = (skipped + max).next_multiple_of(BLOCK);
    let mut memory = vec![0; len + BLOCK];
    let start = memory.as_ptr().addr().wrapping_neg() % BLOCK;
    let (blocks, mut read) = (&mut memory[start..start + len], 0);
    // A part of a block is the end of the file.
    while read < len && read.is_multiple_of(BLOCK) {
        match rustix::io::pread(
            file,
            &mut blocks[read..],
            offset - widen(skipped) + widen(read),
        ) {
            Ok(0) => break,
            Ok(more) => read += more,
            Err(Errno::INTR) => {}
            Err(error) => return Err(error.into()),
        }
    }
    let range = blocks
        .get(skipped..read.min(skipped + max))
        .unwrap_or_default();
    to.extend_from_slice(range);
    Ok(range.len())
}

const fn widen(len: usize) -> u64 {
    len as u64
}

/// Linux and macOS take at most this many parts in one call (`IOV_MAX`).
const MAX_PARTS: usize = 1024;

/// A read may fill this many bytes of spare capacity beyond the requested ones. If there is more to
/// spare, zeroing the requested bytes costs less than reading those that were not requested.
const OVERREAD: usize = 4096;

#[cfg(test)]
mod tests {
    use super::*;

    fn file(directory: &tempfile::TempDir) -> Arc<dyn File> {
        let path = directory.path().join("file");
        OsFileSystem.open(&path, Access::Create).unwrap()
    }

    #[test]
    fn writes_more_parts_than_one_call_takes() {
        let directory = tempfile::tempdir().unwrap();
        let file = file(&directory);
        let bytes: Vec<[u8; 3]> = (0..=255).cycle().take(3000).map(|byte| [byte; 3]).collect();
        let parts: Vec<IoSlice<'_>> = bytes.iter().map(|part| IoSlice::new(part)).collect();
        file.write_at(&parts, 5).unwrap();
        file.sync_data().unwrap();
        assert_eq!(file.len().unwrap(), 9005);

        let mut read = Vec::new();
        assert_eq!(file.read_at(&mut read, 9000, 5).unwrap(), 9000);
        assert_eq!(read, bytes.concat());
    }

    #[test]
    fn writes_nothing_without_an_error() {
        let directory = tempfile::tempdir().unwrap();
        let file = file(&directory);
        file.write_at(&[], 0).unwrap();
        file.write_at(&[IoSlice::new(b""), IoSlice::new(b"")], 7)
            .unwrap();
        assert!(file.is_empty().unwrap());
    }

    #[test]
    fn reads_append_and_stop_at_the_end_whatever_capacity_is_spare() {
        let directory = tempfile::tempdir().unwrap();
        let file = file(&directory);
        file.write_at(&[IoSlice::new(b"0123456789")], 0).unwrap();
        for capacity in [0, 3, 5, 100, OVERREAD + 200] {
            let mut to = Vec::with_capacity(capacity);
            to.extend_from_slice(b"ab");
            assert_eq!(file.read_at(&mut to, 4, 2).unwrap(), 4, "{capacity}");
            assert_eq!(to, b"ab2345", "{capacity}");
            assert_eq!(file.read_at(&mut to, 40, 8).unwrap(), 2, "{capacity}");
            assert_eq!(to, b"ab234589", "{capacity}");
            assert_eq!(file.read_at(&mut to, 40, 800).unwrap(), 0, "{capacity}");
            assert_eq!(to, b"ab234589", "{capacity}");
        }
    }

    #[test]
    fn a_failed_read_leaves_what_was_there() {
        let directory = tempfile::tempdir().unwrap();
        let file = OsFileSystem.open(directory.path(), Access::Read).unwrap();
        let mut to = b"ab".to_vec();
        assert!(file.read_at(&mut to, 10, 0).is_err());
        assert_eq!(to, b"ab");
    }

    #[test]
    fn allocation_keeps_the_length() {
        let directory = tempfile::tempdir().unwrap();
        let file = file(&directory);
        file.write_at(&[IoSlice::new(b"abc")], 0).unwrap();
        file.allocate(0, 1 << 20).unwrap();
        file.allocate(3, 0).unwrap();
        assert_eq!(file.len().unwrap(), 3);
        file.set_len(2).unwrap();
        assert_eq!(file.len().unwrap(), 2);
    }

    #[test]
    fn a_durable_write_reaches_the_file() {
        let directory = tempfile::tempdir().unwrap();
        let path = directory.path().join("file");
        fs::write(&path, b"0123").unwrap();
        let file = OsFileSystem.open_durable(&path).unwrap();
        file.write_durably(b"ab", 1).unwrap();
        assert_eq!(fs::read(&path).unwrap(), b"0ab3");
    }

    #[test]
    fn the_directory_of_a_bare_name_is_the_working_one() {
        OsFileSystem.sync_dir(Path::new("")).unwrap();
    }

    #[test]
    fn a_lock_file_that_was_removed_is_made_again() {
        let directory = tempfile::tempdir().unwrap();
        let path = directory.path().join(".lock");
        let first = OsFileSystem.lock(&path).unwrap();
        fs::remove_file(&path).unwrap();
        let second = OsFileSystem.lock(&path).unwrap();
        drop(first);
        assert!(OsFileSystem.lock(&path).is_err());
        drop(second);
    }

    #[test]
    fn a_second_lock_is_refused_until_the_first_is_dropped() {
        let directory = tempfile::tempdir().unwrap();
        let path = directory.path().join(".lock");
        let first = OsFileSystem.lock(&path).unwrap();
        let refused = OsFileSystem.lock(&path).unwrap_err();
        assert_eq!(refused.kind(), io::ErrorKind::WouldBlock);
        // Looking at the file does not give the lock away, as it would with a process-owned one.
        OsFileSystem.read(&path).unwrap();
        assert!(OsFileSystem.lock(&path).is_err());
        drop(first);
        OsFileSystem.lock(&path).unwrap();
    }
}

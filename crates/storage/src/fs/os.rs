//! The file system of the machine.
//!
//! All calls take a position, so that one open file serves a writer and any number of readers. On Linux
//! these are `pwritev`, `pread`, `fdatasync`, `sync_file_range`, `fallocate` and locks of open file descriptions.

use std::{
    collections::BTreeMap,
    fs::{self, OpenOptions},
    io::{self, IoSlice},
    num::NonZeroU64,
    os::{
        fd::{AsFd as _, AsRawFd as _, BorrowedFd},
        unix::fs::{MetadataExt as _, OpenOptionsExt as _},
    },
    path::Path,
    sync::Arc,
    time::{Duration, UNIX_EPOCH},
};

use nix::fcntl::{FcntlArg, fcntl};
use ottla_types::Saturate;
use rustix::{
    buffer::spare_capacity,
    fs::{Advice, FallocateFlags, OFlags},
    io::Errno,
};

use super::{Access, DirEntry, File, FileSystem, Lock, Metadata, OpenFiles};

/// The file system of the machine.
#[derive(Clone, Copy, Debug, Default)]
pub struct OsFileSystem;

impl FileSystem for OsFileSystem {
    fn space(&self, path: &Path) -> io::Result<Option<(u64, u64)>> {
        let volume = rustix::fs::statvfs(path)?;
        let bytes = |blocks: u64| blocks.saturating_mul(volume.f_frsize);
        Ok(Some((bytes(volume.f_blocks), bytes(volume.f_bavail))))
    }

    fn open(&self, path: &Path, access: Access) -> io::Result<Arc<dyn File>> {
        let mut options = OpenOptions::new();
        options.read(true);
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
        // Otherwise the first read after each write would change the file's access time, and so its inode.
        options.custom_flags(OFlags::NOATIME.bits().cast_signed());
        let opened = with_room(|| options.open(path));
        let file = match opened {
            // Only the owner of a file may ask for that.
            Err(error) if error.kind() == io::ErrorKind::PermissionDenied => {
                options.custom_flags(0);
                with_room(|| options.open(path))?
            }
            opened => opened?,
        };
        Ok(Arc::new(OsFile {
            file,
            is_durable: false,
        }))
    }

    fn open_durable(&self, path: &Path) -> io::Result<Arc<dyn File>> {
        let flags = OFlags::DIRECT | OFlags::DSYNC;
        let mut options = OpenOptions::new();
        let options = options.write(true).custom_flags(flags.bits().cast_signed());
        match with_room(|| options.open(path)) {
            Ok(file) => Ok(Arc::new(OsFile {
                file,
                is_durable: true,
            })),
            // The file system does not support direct I/O.
            Err(error) if error.kind() == io::ErrorKind::InvalidInput => {
                self.open(path, Access::Write)
            }
            Err(error) => Err(error),
        }
    }

    fn create_dir_all(&self, path: &Path) -> io::Result<()> {
        fs::create_dir_all(path)
    }

    fn read_dir(&self, path: &Path) -> io::Result<Vec<DirEntry>> {
        let mut entries = Vec::new();
        for entry in with_room(|| fs::read_dir(path))? {
            let entry = entry?;
            match fs::metadata(entry.path()) {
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
        fs::rename(from, to)
    }

    fn remove_file(&self, path: &Path) -> io::Result<()> {
        fs::remove_file(path)
    }

    fn remove_dir_all(&self, path: &Path) -> io::Result<()> {
        with_room(|| fs::remove_dir_all(path))
    }

    fn sync_dir(&self, path: &Path) -> io::Result<()> {
        // The parent of a path without a directory is the working directory.
        let here = path.as_os_str().is_empty();
        let path = if here { Path::new(".") } else { path };
        with_room(|| fs::File::open(path))?.sync_all()
    }

    fn sync_volumes(&self, paths: &[&Path]) -> io::Result<bool> {
        let system = rustix::system::uname();
        if !syncfs_reports_errors(&system.release().to_string_lossy()) {
            return Ok(false);
        }
        let mut volumes = BTreeMap::new();
        for path in paths {
            volumes.insert(fs::metadata(path)?.dev(), *path);
        }
        for path in volumes.values() {
            if !has_reliable_syncfs(path)? {
                return Ok(false);
            }
        }
        for path in volumes.into_values() {
            rustix::fs::syncfs(with_room(|| fs::File::open(path))?)?;
        }
        Ok(true)
    }

    fn lock(&self, path: &Path) -> io::Result<Box<dyn Lock>> {
        loop {
            let mut options = OpenOptions::new();
            options.read(true).write(true).create(true).truncate(false);
            let file = with_room(|| options.open(path))?;
            try_lock(&file)?;
            // Apache Kafka removes its lock file when it stops. Then the locked file may be
            // unlinked, and another process may lock a new file at the path.
            let locked = file.metadata()?;
            match fs::metadata(path) {
                Ok(named) if (named.dev(), named.ino()) == (locked.dev(), locked.ino()) => {
                    return Ok(Box::new(OsLock(file)));
                }
                Ok(_) => {}
                Err(error) if error.kind() == io::ErrorKind::NotFound => {}
                Err(error) => return Err(error),
            }
        }
    }
}

fn with_room<T>(open: impl Fn() -> io::Result<T>) -> io::Result<T> {
    OpenFiles::of_process().with_room(open)
}

/// Whether the file system is known to make everything durable in `syncfs`. FUSE does not pass the call to its
/// server, and OpenZFS has reported success on a suspended pool.
fn has_reliable_syncfs(path: &Path) -> io::Result<bool> {
    const EXT4: i128 = 0xef53;
    const XFS: i128 = 0x5846_5342;
    const BTRFS: i128 = 0x9123_683e;
    // The width and sign of the field depend on the platform.
    let magic = i128::from(rustix::fs::statfs(path)?.f_type) & 0xffff_ffff;
    Ok(matches!(magic, EXT4 | XFS | BTRFS))
}

/// Whether `syncfs` reports all errors in this release of Linux. Before 5.17 it dropped those of the file
/// system's own sync.
fn syncfs_reports_errors(release: &str) -> bool {
    let mut numbers = release.split(|c: char| !c.is_ascii_digit());
    let mut number = || numbers.next().and_then(|digits| digits.parse().ok());
    let version: Option<(u32, u32)> = number().zip(number());
    version.is_some_and(|version| version >= (5, 17))
}

fn try_lock(file: &fs::File) -> io::Result<()> {
    // Apache Kafka locks the whole file for its process. A lock of an open file description conflicts
    // with that, and also with a second opener in this process.
    let whole_file = nix::libc::flock {
        l_type: i16::try_from(nix::libc::F_WRLCK).map_err(io::Error::other)?,
        l_whence: i16::try_from(nix::libc::SEEK_SET).map_err(io::Error::other)?,
        l_start: 0,
        l_len: 0,
        l_pid: 0,
    };
    match fcntl(file, FcntlArg::F_OFD_SETLK(&whole_file)) {
        Ok(_) => Ok(()),
        Err(nix::errno::Errno::EACCES) => Err(io::ErrorKind::WouldBlock.into()),
        Err(error) => Err(error.into()),
    }
}

/// The lock ends when the file is closed.
#[derive(Debug)]
struct OsLock(#[expect(dead_code, reason = "held open for the lock it carries")] fs::File);

impl Lock for OsLock {}

#[derive(Debug)]
struct OsFile {
    file: fs::File,
    /// Whether each write survives a power cut when it returns.
    is_durable: bool,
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
        loop {
            match rustix::fs::fallocate(&self.file, FallocateFlags::KEEP_SIZE, offset, len) {
                Err(Errno::INTR) => {}
                Err(Errno::OPNOTSUPP | Errno::NOSYS) => return Ok(()),
                result => return Ok(result?),
            }
        }
    }

    fn set_modified(&self, ms: i64) -> io::Result<()> {
        let since = Duration::from_millis(ms.saturate());
        self.file.set_modified(UNIX_EPOCH + since)
    }

    fn sync_data(&self) -> io::Result<()> {
        self.file.sync_data()
    }

    fn write_durably(&self, bytes: &[u8], offset: u64) -> io::Result<()> {
        let write = || self.write_at(&[IoSlice::new(bytes)], offset);
        match write() {
            // The alignment for O_DIRECT is checked at the write, and may exceed a block. O_DSYNC stays set.
            Err(error) if self.is_durable && error.kind() == io::ErrorKind::InvalidInput => {
                let flags = rustix::fs::fcntl_getfl(&self.file)?;
                rustix::fs::fcntl_setfl(&self.file, flags - OFlags::DIRECT)?;
                write()?;
            }
            written => written?,
        }
        if self.is_durable {
            return Ok(());
        }
        self.sync_data()
    }

    fn let_go(&self, offset: u64, len: u64) {
        self.advise_unneeded(offset, len);
    }

    fn advise_unneeded(&self, offset: u64, len: u64) {
        if let Some(len) = NonZeroU64::new(len) {
            // Linux begins to write the unsynced part of the range before it drops the rest. The next
            // sync reports an error of that.
            rustix::fs::fadvise(&self.file, offset, Some(len), Advice::DontNeed).ok();
        }
    }

    fn begin_writing(&self, offset: u64, len: u64) {
        #[cfg(target_os = "linux")]
        #[expect(
            unsafe_code,
            reason = "neither rustix nor nix has sync_file_range, and posix_fadvise drops what it has written from memory"
        )]
        // SAFETY: the call takes numbers only, and the descriptor is open as long as `self`.
        unsafe {
            // If the write fails, the next sync of the file reports it.
            nix::libc::sync_file_range(
                self.file.as_raw_fd(),
                offset.saturate(),
                len.saturate(),
                nix::libc::SYNC_FILE_RANGE_WRITE,
            );
        }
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

const fn widen(len: usize) -> u64 {
    len as u64
}

/// Linux takes at most this many parts in one call (`IOV_MAX`).
const MAX_PARTS: usize = 1024;

/// A read may fill this many bytes of spare capacity beyond the requested ones. If there is more to
/// spare, zeroing the requested bytes costs less than reading those that were not requested.
const OVERREAD: usize = 4096;

#[cfg(test)]
mod tests {
    use rustix::io::ReadWriteFlags;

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
    fn bytes_that_are_written_ahead_of_a_sync_stay_in_memory() {
        let directory = tempfile::tempdir().unwrap();
        let path = directory.path().join("file");
        let file = OsFileSystem.open(&path, Access::Create).unwrap();
        file.write_at(&[IoSlice::new(&[1; 1 << 20])], 0).unwrap();
        file.sync_data().unwrap();
        file.begin_writing(0, 1 << 20);
        let reader = fs::File::open(&path).unwrap();
        let mut bytes = vec![0; 1 << 20];
        let mut parts = [io::IoSliceMut::new(&mut bytes)];
        // With NOWAIT, Linux reads only from the page cache.
        match rustix::io::preadv2(&reader, &mut parts, 0, ReadWriteFlags::NOWAIT) {
            Ok(count) => assert_eq!(count, 1 << 20),
            Err(error) => assert_eq!(error, Errno::OPNOTSUPP, "this file system may refuse it"),
        }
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
    fn syncfs_is_not_trusted_on_other_file_systems_or_old_kernels() {
        let directory = tempfile::tempdir().unwrap();
        file(&directory).set_len(1).unwrap();
        let paths = [directory.path(), Path::new("/proc")];
        let synced = OsFileSystem.sync_volumes(&paths).unwrap();
        assert!(!synced);
        let releases = ["", "5.8.0", "5.16.20-generic", "5.17.0", "6.1.0-13-amd64"];
        assert_eq!(
            releases.map(syncfs_reports_errors),
            [false, false, false, true, true]
        );
    }

    #[test]
    fn a_write_that_is_not_aligned_for_direct_io_is_still_durable() {
        let directory = tempfile::tempdir().unwrap();
        let path = directory.path().join("file");
        fs::write(&path, b"0123").unwrap();
        let file = OsFileSystem.open_durable(&path).unwrap();
        let flags = || rustix::fs::fcntl_getfl(file.descriptor().unwrap()).unwrap();
        let before = flags();
        file.write_durably(b"ab", 1).unwrap();
        assert_eq!(fs::read(&path).unwrap(), b"0ab3");
        assert_eq!(flags() - OFlags::DIRECT, before - OFlags::DIRECT);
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

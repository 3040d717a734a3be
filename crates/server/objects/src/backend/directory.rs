//! [`Directory`]: a store whose objects are the files below a local directory.
//!
//! I1  the root is never created; while it is missing, every request fails as `Unavailable`
//! I2  a file gets its name only after its contents are synced, and a write returns after all its directories are synced
//! I3  a writer locks its temporary file before it writes to it, so a file with contents and without a lock is abandoned

use std::{
    fs::{self, DirBuilder, File, TryLockError},
    io::{self, ErrorKind, Write},
    ops::Range,
    os::unix::fs::{DirBuilderExt, FileExt, OpenOptionsExt},
    path::{Path, PathBuf},
    sync::Arc,
    time::{Duration, UNIX_EPOCH},
};

use bytes::Bytes;
use futures_util::TryStreamExt;
use ottla_tiering::{StoreCause, StoreError, StoreErrorKind};
use ottla_types::{Saturate, Uuid, WallMs, extensions::objects, text::Escaped};
use rustix::io::Errno;

use super::{Backend, ListQuery, Page, Pieces, Reply, parent, timed_out, too_large, too_short};
use crate::{
    Listing, ObjectInfo,
    error::{StoreResult, unavailable},
    keys::random,
    threads::{DIRECTORY_THREADS, ThreadLimit},
};

/// The modes of new files and directories, which hold records. The umask decides about the group.
const FILE_MODE: u32 = 0o660;
const DIRECTORY_MODE: u32 = 0o770;

/// The end of the name of a file that is being written. Listings omit such files.
pub(super) const TEMPORARY_SUFFIX: &str = objects::PARTIAL;
const TIMEOUT: Duration = Duration::from_secs(60);
const LIST_TIMEOUT: Duration = Duration::from_secs(600);
/// The bytes after which an upload is synced and dropped from the page cache.
const SYNC_INTERVAL: usize = 16 << 20;

#[derive(Debug)]
pub(super) struct Directory {
    root: Arc<Root>,
    threads: ThreadLimit,
}

impl Directory {
    pub(super) fn new(root: &Path) -> Self {
        Self {
            root: Arc::new(Root(root.to_owned())),
            threads: ThreadLimit::new(DIRECTORY_THREADS),
        }
    }

    /// Runs `work` with the root and `key` on a thread that may block.
    async fn run<T: Send + 'static>(
        &self,
        key: &str,
        limit: Duration,
        work: impl FnOnce(&Root, &str) -> StoreResult<T> + Send + 'static,
    ) -> StoreResult<T> {
        let (root, key) = (Arc::clone(&self.root), key.to_owned());
        let task = self.threads.clone().run(move || work(&root, &key));
        tokio::time::timeout(limit, task)
            .await
            .map_err(|_| timed_out(limit))?
    }
}

impl Backend for Directory {
    fn put<'a>(&'a self, key: &'a str, mut pieces: Pieces<'a>) -> Reply<'a, ()> {
        Box::pin(async move {
            let mut file = self.run(key, TIMEOUT, Root::create).await?;
            let end = loop {
                let piece = match pieces.try_next().await {
                    Ok(Some(piece)) => piece,
                    other => break other.map(drop),
                };
                let append = move |_: &Root, _: &str| {
                    file.append(&piece).map(|()| file).map_err(unavailable)
                };
                file = self.run(key, TIMEOUT, append).await?;
            };
            // After an error, the file is dropped on that thread too.
            self.run(key, TIMEOUT, move |root, key| {
                end.and_then(|()| root.publish(file, key))
            })
            .await
        })
    }

    fn get<'a>(&'a self, key: &'a str, limit: u64) -> Reply<'a, Bytes> {
        Box::pin(self.run(key, TIMEOUT, move |root, key| {
            let (file, size) = root.open(key)?;
            if size > limit {
                return Err(too_large(size, limit));
            }
            read(&file, &(0..size))
        }))
    }

    fn get_range<'a>(&'a self, key: &'a str, range: Range<u64>) -> Reply<'a, Bytes> {
        Box::pin(self.run(key, TIMEOUT, move |root, key| {
            let (file, size) = root.open(key)?;
            if size < range.end {
                return Err(too_short(size, &range));
            }
            read(&file, &range)
        }))
    }

    fn size<'a>(&'a self, key: &'a str) -> Reply<'a, u64> {
        Box::pin(self.run(key, TIMEOUT, |root, key| Ok(root.open(key)?.1)))
    }

    fn list<'a>(&'a self, query: &'a ListQuery, _: Option<String>) -> Reply<'a, Page> {
        let query = query.clone();
        Box::pin(self.run("", LIST_TIMEOUT, move |root, _| {
            Ok(Page {
                entries: root.list(&query)?,
                next: None,
                is_ordered: true,
            })
        }))
    }

    fn delete<'a>(&'a self, key: &'a str) -> Reply<'a, ()> {
        Box::pin(self.run(key, TIMEOUT, Root::delete))
    }

    fn delete_abandoned<'a>(&'a self, folder: &'a str) -> Reply<'a, ()> {
        Box::pin(self.run(folder, LIST_TIMEOUT, Root::delete_abandoned))
    }
}

/// The blocking operations.
#[derive(Debug)]
struct Root(PathBuf);

impl Root {
    fn check(&self) -> StoreResult<()> {
        let problem = match fs::metadata(&self.0) {
            Ok(metadata) if metadata.is_dir() => return Ok(()),
            Ok(_) => ErrorKind::NotADirectory.into(),
            Err(error) => error,
        };
        Err(unavailable(format_args!(
            "the directory {} is not available: {problem}. Mount or create it",
            Escaped(self.0.display())
        )))
    }

    /// `None` if the file is missing although the root exists.
    fn found<T>(&self, result: io::Result<T>) -> StoreResult<Option<T>> {
        match result {
            Ok(value) => Ok(Some(value)),
            Err(error)
                if matches!(error.kind(), ErrorKind::NotFound | ErrorKind::NotADirectory) =>
            {
                self.check().map(|()| None)
            }
            Err(error) => {
                let cause = match error.kind() {
                    ErrorKind::PermissionDenied => StoreCause::Refused,
                    ErrorKind::TimedOut | ErrorKind::StaleNetworkFileHandle => StoreCause::NoAnswer,
                    _ => StoreCause::Unusable,
                };
                Err(StoreError::because(cause, error))
            }
        }
    }

    /// The file and its size.
    fn open(&self, key: &str) -> StoreResult<(File, u64)> {
        let missing = || StoreError::new(StoreErrorKind::NotFound, "it does not exist");
        let file = self
            .found(File::open(self.0.join(key)))?
            .ok_or_else(missing)?;
        let metadata = file.metadata().map_err(unavailable)?;
        if metadata.is_file() {
            Ok((file, metadata.len()))
        } else {
            Err(missing())
        }
    }

    /// The directories between the root and the file of `key`, from the top.
    fn directories(&self, key: &str) -> impl DoubleEndedIterator<Item = PathBuf> {
        key.match_indices('/')
            .map(move |(end, _)| self.0.join(&key[..end]))
    }

    fn create(&self, key: &str) -> StoreResult<PartFile> {
        // A deletion finds the first name after a crash. Other writers of the same key use random names.
        let mut path = self.0.join(format!("{key}{TEMPORARY_SUFFIX}"));
        for _ in 0..16 {
            match self.create_directories(key).and_then(|()| {
                File::options()
                    .read(true)
                    .write(true)
                    .create_new(true)
                    .mode(FILE_MODE)
                    .open(&path)
            }) {
                Ok(file) => {
                    // Without the lock, an erasure may delete the file. The write then fails, and is repeated.
                    if let Err(error) = file.try_lock() {
                        tracing::debug!("A new file of the store was not locked: {error}");
                    }
                    let path = Some(path);
                    return Ok(PartFile {
                        file,
                        path,
                        unsynced: 0,
                    });
                }
                Err(error) if error.kind() == ErrorKind::AlreadyExists => {
                    path = self
                        .0
                        .join(format!("{key}.{}{TEMPORARY_SUFFIX}", Uuid(random()?)));
                }
                // A deletion may have removed an empty directory in between.
                Err(error) if error.kind() == ErrorKind::NotFound => self.check()?,
                Err(error) => return self.check().and_then(|()| Err(unavailable(error))),
            }
        }
        Err(unavailable("its directory keeps disappearing"))
    }

    fn create_directories(&self, key: &str) -> io::Result<()> {
        self.directories(key).try_for_each(|directory| {
            match DirBuilder::new().mode(DIRECTORY_MODE).create(directory) {
                Err(error) if error.kind() == ErrorKind::AlreadyExists => Ok(()),
                other => other,
            }
        })
    }

    fn publish(&self, mut part: PartFile, key: &str) -> StoreResult<()> {
        part.sync().map_err(unavailable)?;
        if let Some(path) = &part.path {
            fs::rename(path, self.0.join(key)).map_err(unavailable)?;
        }
        part.path = None;
        self.sync_directories(key)
    }

    /// Syncs all levels, since another writer may have created one and not synced it yet.
    fn sync_directories(&self, key: &str) -> StoreResult<()> {
        for path in self.directories(key).rev().chain([self.0.clone()]) {
            if let Some(directory) = self.found(File::open(path))? {
                sync_all(&directory).map_err(unavailable)?;
            }
        }
        Ok(())
    }

    fn delete(&self, key: &str) -> StoreResult<()> {
        self.found(fs::remove_file(
            self.0.join(format!("{key}{TEMPORARY_SUFFIX}")),
        ))?;
        self.found(fs::remove_file(self.0.join(key)))?;
        for directory in self.directories(key).rev() {
            match fs::remove_dir(&directory) {
                Ok(()) => continue,
                Err(error) if error.kind() == ErrorKind::DirectoryNotEmpty => {}
                Err(error) => tracing::debug!("A directory of the store was not removed: {error}"),
            }
            break;
        }
        self.sync_directories(key)
    }

    fn delete_abandoned(&self, folder: &str) -> StoreResult<()> {
        let entries = self.found(fs::read_dir(self.0.join(folder)))?;
        for entry in entries.into_iter().flatten() {
            let entry = entry.map_err(unavailable)?;
            let key = format!("{folder}{}", entry.file_name().to_string_lossy());
            if self.found(entry.file_type())?.is_some_and(|it| it.is_dir()) {
                self.delete_abandoned(&format!("{key}/"))?;
            } else if key.ends_with(TEMPORARY_SUFFIX)
                && let Some(file) = self.found(File::open(entry.path()))?
                && file.metadata().map_err(unavailable)?.len() > 0
                && !matches!(file.try_lock_shared(), Err(TryLockError::WouldBlock))
            {
                self.found(fs::remove_file(entry.path()))?;
                self.sync_directories(&key)?;
            }
        }
        Ok(())
    }

    fn list(&self, query: &ListQuery) -> StoreResult<Listing> {
        let mut listing = Listing::default();
        let mut pending = self.children(parent(&query.prefix), query)?;
        while listing.count() < query.limit
            && let Some(key) = pending.pop()
        {
            if !key.ends_with('/') {
                if let Some(metadata) = self.found(fs::metadata(self.0.join(&key)))? {
                    listing.objects.push(describe(key, &metadata)?);
                }
            } else if query.is_one_level {
                listing.folders.push(key);
            } else {
                pending.extend(self.children(&key, query)?);
            }
        }
        Ok(listing)
    }

    /// The keys in `folder` that can match `query`, in descending order. The key of a directory ends with a slash.
    fn children(&self, folder: &str, query: &ListQuery) -> StoreResult<Vec<String>> {
        let mut keys = Vec::new();
        let entries = self.found(fs::read_dir(self.0.join(folder)))?;
        for entry in entries.into_iter().flatten() {
            let entry = entry.map_err(unavailable)?;
            let mut key = format!("{folder}{}", entry.file_name().to_string_lossy());
            // A file system keeps `lost+found` at its top, and only root may read it.
            if !key.starts_with(&query.prefix)
                || key.ends_with(TEMPORARY_SUFFIX)
                || key == "lost+found"
            {
                continue;
            }
            let is_folder = self
                .found(entry.file_type())?
                .is_some_and(|it| it.is_dir() || (it.is_symlink() && entry.path().is_dir()));
            if is_folder {
                key.push('/');
            }
            let has_start =
                is_folder && query.after.as_ref().is_some_and(|it| it.starts_with(&key));
            if has_start || query.matches(&key) {
                keys.push(key);
            }
        }
        keys.sort_unstable_by(|left, right| right.cmp(left));
        Ok(keys)
    }
}

fn describe(key: String, metadata: &fs::Metadata) -> StoreResult<ObjectInfo> {
    let modified = metadata.modified().map_err(unavailable)?;
    let age = modified.duration_since(UNIX_EPOCH).unwrap_or_default();
    Ok(ObjectInfo {
        key,
        size: metadata.len(),
        modified: WallMs(age.as_millis().saturate()),
    })
}

/// A file that is being written. It is removed unless it is published.
struct PartFile {
    file: File,
    path: Option<PathBuf>,
    unsynced: usize,
}

impl PartFile {
    fn append(&mut self, piece: &[u8]) -> io::Result<()> {
        self.file.write_all(piece)?;
        self.unsynced += piece.len();
        if self.unsynced >= SYNC_INTERVAL {
            self.sync()?;
        }
        Ok(())
    }

    fn sync(&mut self) -> io::Result<()> {
        sync_all(&self.file)?;
        self.unsynced = 0;
        page_cache::release(&self.file, &(0..0));
        Ok(())
    }
}

/// On macOS, [`File::sync_all`] uses `F_FULLFSYNC`, which SMB volumes lack. Their strongest sync is `fsync`.
fn sync_all(file: &File) -> io::Result<()> {
    let unsupported = [Errno::NOTSUP, Errno::OPNOTSUPP, Errno::NOTTY];
    file.sync_all()
        .or_else(|error| match Errno::from_io_error(&error) {
            Some(it) if unsupported.contains(&it) => Ok(rustix::fs::fsync(file)?),
            _ => Err(error),
        })
}

impl Drop for PartFile {
    fn drop(&mut self) {
        if let Some(path) = &self.path
            && let Err(error) = fs::remove_file(path)
            && error.kind() != ErrorKind::NotFound
        {
            tracing::warn!("The file of a failed upload was not removed: {error}");
        }
    }
}

fn read(file: &File, range: &Range<u64>) -> StoreResult<Bytes> {
    page_cache::disable_read_ahead(file);
    let mut buffer = vec![0; (range.end - range.start).saturate()];
    file.read_exact_at(&mut buffer, range.start)
        .map_err(unavailable)?;
    page_cache::release(file, range);
    Ok(buffer.into())
}

/// Advice that keeps cold data from displacing the ends of the local logs.
#[cfg(target_os = "linux")]
mod page_cache {
    use std::{fs::File, num::NonZeroU64, ops::Range};

    use rustix::fs::{Advice, fadvise};

    /// A multiple of all page sizes. The kernel keeps a page that a range covers only in part.
    const ALIGNMENT: u64 = 64 << 10;

    pub(super) fn disable_read_ahead(file: &File) {
        advise(file, &(0..0), Advice::Random);
    }

    /// Drops the clean pages of `range`; of the whole file for `0..0`.
    pub(super) fn release(file: &File, range: &Range<u64>) {
        let pages = range.start / ALIGNMENT * ALIGNMENT..range.end.next_multiple_of(ALIGNMENT);
        advise(file, &pages, Advice::DontNeed);
    }

    fn advise(file: &File, range: &Range<u64>, advice: Advice) {
        if let Err(error) = fadvise(
            file,
            range.start,
            NonZeroU64::new(range.end - range.start),
            advice,
        ) {
            tracing::debug!("fadvise failed: {error}");
        }
    }
}

#[cfg(not(target_os = "linux"))]
mod page_cache {
    use std::{fs::File, ops::Range};

    pub(super) const fn disable_read_ahead(_: &File) {}

    pub(super) const fn release(_: &File, _: &Range<u64>) {}
}

//! The files that logs keep open: how many there may be, and which one is closed first.
//!
//! Responsible for closing unused files when there are too many, or when the system has no descriptor
//! left. Not responsible for opening them: their owners do that when they need a file.
//!
//! O1  a file in use is never closed
//! O2  using an open file touches only the [`Slots`] of its owner; the lock that all owners share
//!     is taken only after a file was opened
//! O3  a file with unsynced bytes is synced before it is closed, and its owner learns of a failure. Linux
//!     keeps a write-back error with the cached inode, which it may evict while the file is closed
//!
//! The order is that of a clock algorithm. All open files are in a queue. The first one is closed,
//! unless it was used since it was last at the front, or holds unsynced bytes: then it moves to the
//! end. The search is bounded, so it may close a file that was worth keeping. Files with unsynced
//! bytes are the last choice, since the thread that closes one waits for its disk.

use std::{
    collections::VecDeque,
    fmt, io,
    sync::{
        Arc, LazyLock, Weak,
        atomic::{AtomicBool, AtomicU8, AtomicUsize, Ordering},
    },
};

use ottla_types::Saturate;
use parking_lot::Mutex;
use rustix::{
    io::Errno,
    process::{Resource, getrlimit},
};

use super::File;
use crate::log::copy_error;

/// The open files of a file system, which may be closed and opened again.
pub struct OpenFiles {
    limit: AtomicUsize,
    queue: Mutex<VecDeque<QueueEntry>>,
}

/// An open file in the queue, by its place with its owner.
struct QueueEntry {
    slots: Weak<Slots>,
    slot: usize,
}

/// The open files of one owner; `None` for closed ones.
#[derive(Debug, Default)]
pub(crate) struct Slots {
    files: Mutex<[Option<Arc<dyn File>>; SLOTS]>,
    /// One bit for each slot, set when the file is used.
    used: AtomicU8,
    /// Whether the first file holds unsynced bytes.
    unsynced: AtomicBool,
    /// Whether all files must stay open, because they could not be opened again by their names.
    pinned: AtomicBool,
    /// The error of a sync before a close. Locked during that sync, which may consume an error that a
    /// concurrent sync of the owner then does not get.
    sync_error: Mutex<Option<io::Error>>,
}

/// A file that was taken out of its slot. Dropping it syncs it if necessary (O3), so hold no lock then.
struct Closing {
    file: Arc<dyn File>,
    /// The owner, if the file has unsynced bytes.
    unsynced: Option<Arc<Slots>>,
}

impl Drop for Closing {
    fn drop(&mut self) {
        if let Some(owner) = &self.unsynced {
            let mut sync_error = owner.sync_error.lock();
            if let Err(error) = self.file.sync_data() {
                *sync_error = Some(error);
            }
        }
    }
}

/// The number of files of one owner.
pub(crate) const SLOTS: usize = 4;

impl Default for OpenFiles {
    /// No limit.
    fn default() -> Self {
        Self::new(usize::MAX)
    }
}

impl fmt::Debug for OpenFiles {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("OpenFiles")
            .field("limit", &self.limit)
            .field("count", &self.count())
            .finish()
    }
}

impl OpenFiles {
    /// Keeps at most `limit` files open, not counting those in use.
    #[must_use]
    pub fn new(limit: usize) -> Self {
        Self {
            limit: AtomicUsize::new(limit),
            queue: Mutex::default(),
        }
    }

    /// The files of this process in the machine's file system. The limit is half of the process's
    /// descriptors at first.
    #[must_use]
    pub fn of_process() -> &'static Self {
        static OF_PROCESS: LazyLock<OpenFiles> = LazyLock::new(|| {
            let descriptors = getrlimit(Resource::Nofile).current;
            OpenFiles::new(descriptors.map_or(usize::MAX, |limit| (limit / 2).saturate()))
        });
        &OF_PROCESS
    }

    /// Changes the limit. It holds from the next opened file on.
    pub fn limit_to(&self, limit: usize) {
        self.limit.store(limit, Ordering::Relaxed);
    }

    /// The number of open files. It may include some that their owners closed.
    #[must_use]
    pub fn count(&self) -> usize {
        self.queue.lock().len()
    }

    /// Whether another file can be opened without closing one.
    #[must_use]
    pub fn has_room(&self) -> bool {
        self.count() < self.limit.load(Ordering::Relaxed)
    }

    /// Runs `open`. If the system has no descriptor left, closes unused files and runs it again.
    ///
    /// # Errors
    /// The errors of `open`.
    pub fn with_room<T>(&self, open: impl Fn() -> io::Result<T>) -> io::Result<T> {
        loop {
            match open() {
                Err(error) if is_no_descriptor(&error) && self.close_idle(CLOSED_AT_ONCE) > 0 => {}
                result => return result,
            }
        }
    }

    /// Closes up to `most` unused files. Returns how many.
    pub fn close_idle(&self, most: usize) -> usize {
        let mut closed = Vec::new();
        let mut queue = self.queue.lock();
        for protected in [Protected::Unsynced, Protected::InUse] {
            for _ in 0..queue.len() {
                if closed.len() >= most {
                    break;
                }
                closed.extend(close_first(&mut queue, protected));
            }
        }
        drop(queue);
        closed.len()
    }

    /// Adds a file that was opened, and closes others if there are too many.
    fn opened(&self, slots: &Arc<Slots>, slot: usize) {
        let entry = QueueEntry {
            slots: Arc::downgrade(slots),
            slot,
        };
        let limit = self.limit.load(Ordering::Relaxed);
        let mut closed = Vec::new();
        let mut queue = self.queue.lock();
        queue.push_back(entry);
        for step in 0..3 * SEARCH_LENGTH {
            if queue.len() <= limit {
                break;
            }
            let protected = match step / SEARCH_LENGTH {
                0 => Protected::Useful,
                1 => Protected::Unsynced,
                _ => Protected::InUse,
            };
            closed.extend(close_first(&mut queue, protected));
        }
        // The files are closed without the lock, since that is a system call.
        drop(queue);
        drop(closed);
    }
}

/// [`OpenFiles::with_room`] for the files of this process.
pub(super) fn with_room<T>(open: impl Fn() -> io::Result<T>) -> io::Result<T> {
    OpenFiles::of_process().with_room(open)
}

/// The files that must not be closed.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Protected {
    /// Files in use.
    InUse,
    /// Also those that hold unsynced bytes.
    Unsynced,
    /// Also those that were used lately.
    Useful,
}

/// Closes the first file of the queue, or moves it to the end.
fn close_first(queue: &mut VecDeque<QueueEntry>, protected: Protected) -> Option<Closing> {
    let entry = queue.pop_front()?;
    let slots = entry.slots.upgrade()?;
    match slots.take_unprotected(entry.slot, protected) {
        Some(closed) => closed,
        None => {
            queue.push_back(entry);
            None
        }
    }
}

impl Slots {
    /// The open file.
    pub(crate) fn get(&self, slot: usize) -> Option<Arc<dyn File>> {
        let file = self.files.lock().get(slot)?.clone()?;
        let bit = bit(slot);
        if self.used.load(Ordering::Relaxed) & bit == 0 {
            self.used.fetch_or(bit, Ordering::Relaxed);
        }
        Some(file)
    }

    /// Keeps a file that was opened. If another thread has opened it too, returns that one.
    pub(crate) fn keep(
        self: &Arc<Self>,
        slot: usize,
        file: Arc<dyn File>,
        all: &OpenFiles,
    ) -> Arc<dyn File> {
        {
            let mut files = self.files.lock();
            let Some(place) = files.get_mut(slot) else {
                return file;
            };
            if let Some(kept) = place {
                return Arc::clone(kept);
            }
            *place = Some(Arc::clone(&file));
        }
        all.opened(self, slot);
        file
    }

    /// Closes all files, unless they are pinned. A file in use is closed afterwards. Unsynced bytes are
    /// synced first if `may_sync`.
    pub(crate) fn clear(self: &Arc<Self>, may_sync: bool) {
        let mut files = self.files.lock();
        if !self.pinned.load(Ordering::Acquire) {
            let [first, _others @ ..] = std::mem::take(&mut *files);
            let must_sync = may_sync && self.unsynced.load(Ordering::Relaxed);
            drop(files);
            let unsynced = must_sync.then(|| Arc::clone(self));
            drop(first.map(|file| Closing { file, unsynced }));
        }
    }

    /// While files are pinned, none is closed.
    pub(crate) fn set_pinned(&self, pinned: bool) {
        self.pinned.store(pinned, Ordering::Release);
    }

    /// Notes whether the first file holds unsynced bytes. `is_unsynced` runs under a lock, so that a flush
    /// cannot overwrite the result of a later append.
    pub(crate) fn set_unsynced(&self, is_unsynced: impl FnOnce() -> bool) {
        let _files = self.files.lock();
        self.unsynced.store(is_unsynced(), Ordering::Relaxed);
    }

    /// The error of a sync before the first file was closed. Waits for such a sync.
    pub(crate) fn sync_error(&self) -> Option<io::Error> {
        self.sync_error.lock().as_ref().map(copy_error)
    }

    /// Takes a file out of its slot, to be closed. `None` if it must stay; `Some(None)` if it was
    /// closed before.
    #[expect(clippy::option_option, reason = "whether it is closed, and by whom")]
    fn take_unprotected(
        self: &Arc<Self>,
        slot: usize,
        protected: Protected,
    ) -> Option<Option<Closing>> {
        let mut files = self.files.lock();
        let Some(place) = files.get_mut(slot) else {
            return Some(None);
        };
        let Some(file) = place else {
            return Some(None);
        };
        if Arc::strong_count(file) > 1 || self.pinned.load(Ordering::Acquire) {
            return None;
        }
        if protected == Protected::Useful {
            let bit = bit(slot);
            let was_used = self.used.fetch_and(!bit, Ordering::Relaxed) & bit != 0;
            if was_used {
                return None;
            }
        }
        let is_unsynced = slot == 0 && self.unsynced.load(Ordering::Relaxed);
        if is_unsynced && protected != Protected::InUse {
            return None;
        }
        let unsynced = is_unsynced.then(|| Arc::clone(self));
        Some(place.take().map(|file| Closing { file, unsynced }))
    }
}

const fn bit(slot: usize) -> u8 {
    1 << (slot % SLOTS)
}

/// Whether a file could not be opened because the system has no descriptor left.
pub(crate) fn is_no_descriptor(error: &io::Error) -> bool {
    let is = |errno: Errno| error.raw_os_error() == Some(errno.raw_os_error());
    is(Errno::MFILE) || is(Errno::NFILE)
}

/// How many files a search looks at for each level of [`Protected`].
const SEARCH_LENGTH: usize = 32;
/// How many files are closed when the system has no descriptor left.
const CLOSED_AT_ONCE: usize = 64;

#[cfg(test)]
mod tests {
    use std::path::{Path, PathBuf};

    use super::*;
    use crate::fs::{Access, FileSystem as _, MemoryFileSystem};

    fn path(number: usize) -> PathBuf {
        Path::new("/").join(format!("file-{number}"))
    }

    /// Owners of one file each, opened in order.
    fn owners(fs: &MemoryFileSystem, all: &OpenFiles, count: usize) -> Vec<Arc<Slots>> {
        let open = |number| {
            let slots = Arc::new(Slots::default());
            let file = fs.open(&path(number), Access::Create).unwrap();
            slots.keep(0, file, all);
            slots
        };
        (0..count).map(open).collect()
    }

    fn open_ones(owners: &[Arc<Slots>]) -> Vec<usize> {
        let is_open = |owner: &Arc<Slots>| owner.files.lock()[0].is_some();
        let numbered = owners.iter().enumerate();
        numbered
            .filter_map(|(number, owner)| is_open(owner).then_some(number))
            .collect()
    }

    #[test]
    fn the_first_unused_file_is_closed() {
        let (fs, all) = (MemoryFileSystem::new(), OpenFiles::new(3));
        let mut owners = owners(&fs, &all, 3);
        assert!(owners[0].get(0).is_some());
        owners.extend(self::owners(&fs, &all, 1));
        assert_eq!(open_ones(&owners), [0, 2, 3]);
        assert_eq!((all.count(), fs.open_files_count()), (3, 3));
    }

    #[test]
    fn files_in_use_stay_open_and_unsynced_ones_nearly_always() {
        let (fs, all) = (MemoryFileSystem::new(), OpenFiles::new(2));
        let mut owners = owners(&fs, &all, 2);
        owners[0].set_unsynced(|| true);
        let held = owners[1].get(0);
        owners.extend(self::owners(&fs, &all, 1));
        // All three are worth keeping: the one that is merely unsynced is closed.
        assert_eq!(open_ones(&owners), [1, 2]);
        let both = (held, owners[2].get(0));
        owners.extend(self::owners(&fs, &all, 1));
        assert_eq!(open_ones(&owners), [1, 2, 3]);
        drop(both);
        owners.extend(self::owners(&fs, &all, 1));
        assert_eq!(open_ones(&owners).len(), 2);
    }

    #[test]
    fn files_of_owners_that_are_gone_are_forgotten() {
        let (fs, all) = (MemoryFileSystem::new(), OpenFiles::new(2));
        drop(owners(&fs, &all, 2));
        assert_eq!(fs.open_files_count(), 0);
        let kept = owners(&fs, &all, 2);
        assert_eq!(open_ones(&kept), [0, 1]);
        assert_eq!(all.count(), 2);
    }

    #[test]
    fn a_lack_of_descriptors_closes_what_is_idle() {
        let fs = MemoryFileSystem::new();
        let owners = owners(&fs, fs.open_files(), 3);
        fs.limit_open_files(Some(3));
        let fourth = fs.open(&path(4), Access::Create).unwrap();
        assert!(open_ones(&owners).is_empty());
        let more: Vec<_> = (5..7).map(|n| fs.open(&path(n), Access::Create)).collect();
        assert!(more.iter().all(Result::is_ok));
        let error = fs.open(&path(8), Access::Create).unwrap_err();
        assert!(is_no_descriptor(&error));
        drop(fourth);
        fs.open(&path(8), Access::Create).unwrap();
    }
}

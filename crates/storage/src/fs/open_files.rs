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
//! O4  opening a file syncs at most [`SYNCS_PER_OPEN`] others. After the limit was lowered, the rest is left to
//!     [`OpenFiles::close_synced_excess`] and [`OpenFiles::close_excess_in`]
//!
//! The order is that of a clock algorithm. All open files are in a queue. The first one is closed,
//! unless it was used since it was last at the front, or holds unsynced bytes: then it moves to the
//! end. The search is bounded, so it may close a file that was worth keeping. Files with unsynced
//! bytes are the last choice, since the thread that closes one waits for its disk.

use std::{
    collections::VecDeque,
    fmt, io,
    path::Path,
    sync::{
        Arc, LazyLock, Weak,
        atomic::{AtomicBool, AtomicU8, AtomicU64, AtomicUsize, Ordering},
    },
};

use ottla_types::Saturate;
use parking_lot::Mutex;
use rustix::{
    io::Errno,
    process::{Resource, getrlimit},
};

use super::{File, copy_error};

/// The open files of a file system, which may be closed and opened again.
pub struct OpenFiles {
    limit: AtomicUsize,
    descriptors: AtomicUsize,
    queue: Mutex<VecDeque<QueueEntry>>,
    synced_evictions: AtomicU64,
    unsynced_evictions: AtomicU64,
}

/// The numbers of files that were closed to free their descriptors.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
#[non_exhaustive]
pub struct Evictions {
    /// Files without unsynced bytes.
    pub synced: u64,
    /// Files that had to be synced first.
    pub unsynced: u64,
}

/// An open file in the queue, by its place with its owner.
struct QueueEntry {
    slots: Weak<Slots>,
    slot: usize,
}

/// The open files of one owner; `None` for closed ones.
#[derive(Debug)]
pub(crate) struct Slots {
    /// The directory of the files.
    dir: Arc<Path>,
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
            .field("limit", &self.limit())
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
            descriptors: AtomicUsize::new(usize::MAX),
            queue: Mutex::default(),
            synced_evictions: AtomicU64::new(0),
            unsynced_evictions: AtomicU64::new(0),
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

    /// Sets the number of descriptors that other users, such as connections, leave to these files. It is a second
    /// limit, which applies if it is the lower one. Closes no file.
    pub fn set_descriptors(&self, descriptors: usize) {
        self.descriptors.store(descriptors, Ordering::Relaxed);
    }

    /// The number of files that may be open: the lower of [`Self::limit_to`] and [`Self::set_descriptors`].
    #[must_use]
    pub fn limit(&self) -> usize {
        let descriptors = self.descriptors.load(Ordering::Relaxed);
        self.limit.load(Ordering::Relaxed).min(descriptors)
    }

    /// The numbers of files that were closed so far to free their descriptors.
    #[must_use]
    pub fn evictions(&self) -> Evictions {
        Evictions {
            synced: self.synced_evictions.load(Ordering::Relaxed),
            unsynced: self.unsynced_evictions.load(Ordering::Relaxed),
        }
    }

    /// The number of open files. It may include some that their owners closed.
    #[must_use]
    pub fn count(&self) -> usize {
        self.queue.lock().len()
    }

    /// Whether another file can be opened without closing one.
    #[must_use]
    pub fn has_room(&self) -> bool {
        self.count() < self.limit()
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
        let count = closed.len();
        closed.into_iter().for_each(|file| self.evict(file));
        count
    }

    /// Closes files while more than the limit are open, but only those that need no sync.
    pub fn close_synced_excess(&self) {
        self.close_excess(Protected::Useful);
        self.close_excess(Protected::Unsynced);
    }

    /// Closes files below `directory` while more than the limit are open. Syncs them first if necessary, and so waits
    /// for the disk of this directory, but for no other.
    pub fn close_excess_in(&self, directory: &Path) {
        self.close_excess(Protected::Outside(directory));
    }

    /// Looks at each file once at most. The lock is released after each, so that others can open files.
    fn close_excess(&self, protected: Protected<'_>) {
        for _ in 0..self.count() {
            let mut queue = self.queue.lock();
            if queue.len() <= self.limit() {
                return;
            }
            let closed = close_first(&mut queue, protected);
            drop(queue);
            if let Some(file) = closed {
                self.evict(file);
            }
        }
    }

    /// Counts a file and closes it. Call it without the lock.
    fn evict(&self, file: Closing) {
        if file.unsynced.is_none() {
            self.synced_evictions.fetch_add(1, Ordering::Relaxed);
        } else if self.unsynced_evictions.fetch_add(1, Ordering::Relaxed) == 0 {
            tracing::warn!(
                "Logs are synced early to close their files, because they may keep only {} open. If that slows \
                 appends down, raise the limit of open files (ulimit -n).",
                self.limit()
            );
        }
        drop(file);
    }

    /// Adds a file that was opened, and closes others if there are too many.
    fn opened(&self, slots: &Arc<Slots>, slot: usize) {
        let entry = QueueEntry {
            slots: Arc::downgrade(slots),
            slot,
        };
        let limit = self.limit();
        let mut closed = Vec::new();
        let mut syncs = 0;
        let mut queue = self.queue.lock();
        queue.push_back(entry);
        for step in 0..3 * SEARCH_LENGTH {
            if queue.len() <= limit || syncs == SYNCS_PER_OPEN {
                break;
            }
            let protected = match step / SEARCH_LENGTH {
                0 => Protected::Useful,
                1 => Protected::Unsynced,
                _ => Protected::InUse,
            };
            if let Some(file) = close_first(&mut queue, protected) {
                syncs += usize::from(file.unsynced.is_some());
                closed.push(file);
            }
        }
        // The files are closed without the lock, since that is a system call.
        drop(queue);
        closed.into_iter().for_each(|file| self.evict(file));
    }
}

/// [`OpenFiles::with_room`] for the files of this process.
pub(super) fn with_room<T>(open: impl Fn() -> io::Result<T>) -> io::Result<T> {
    OpenFiles::of_process().with_room(open)
}

/// The files that must not be closed.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Protected<'a> {
    /// Files in use.
    InUse,
    /// Files in use, and those that are not below this directory.
    Outside(&'a Path),
    /// Files in use, and those that hold unsynced bytes.
    Unsynced,
    /// Files in use, and those that hold unsynced bytes or were used lately.
    Useful,
}

/// Closes the first file of the queue, or moves it to the end.
fn close_first(queue: &mut VecDeque<QueueEntry>, protected: Protected<'_>) -> Option<Closing> {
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
    /// Slots for files in `dir`, all closed.
    pub(crate) fn new(dir: Arc<Path>) -> Self {
        Self {
            dir,
            files: Mutex::default(),
            used: AtomicU8::new(0),
            unsynced: AtomicBool::new(false),
            pinned: AtomicBool::new(false),
            sync_error: Mutex::default(),
        }
    }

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
        protected: Protected<'_>,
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
        if let Protected::Outside(directory) = protected
            && !self.dir.starts_with(directory)
        {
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
        if is_unsynced && matches!(protected, Protected::Unsynced | Protected::Useful) {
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
/// How many unsynced files are closed when one is opened. More than one, so that an excess shrinks.
const SYNCS_PER_OPEN: usize = 2;
/// How many files are closed when the system has no descriptor left.
const CLOSED_AT_ONCE: usize = 64;

#[cfg(test)]
mod tests;

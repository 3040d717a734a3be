//! A file system in memory that simulates power cuts and failing disks.
//!
//! It knows which bytes of a file and which names of a directory were synced. From that it derives the
//! states in which a machine may come back after a power cut. It counts the calls that change something
//! as steps, and can fail or cut the power at any step.
//!
//! It is stricter than any real file system: only `sync_dir` makes names durable, only `sync_data`
//! makes bytes durable, neither implies the other, and a rename is atomic. Code that passes here is
//! safe wherever these rules hold.

mod crash;
mod reasons;
mod state;

use std::{
    io::{self, IoSlice},
    ops::Range,
    path::Path,
    sync::{
        Arc, Mutex, MutexGuard, PoisonError,
        atomic::{AtomicU64, Ordering},
    },
};

use self::state::{Change, Id, State};
use super::{Access, DirEntry, File, FileSystem, Lock, Metadata, OpenFiles};

/// A file system in memory. Clones share it; [`fork`](Self::fork) copies it.
#[derive(Clone, Debug, Default)]
pub struct MemoryFileSystem {
    state: Arc<Mutex<State>>,
    open_files: Arc<OpenFiles>,
    needs_reasons: bool,
}

/// Selects the unsynced changes that survive a power cut.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Crash {
    /// No unsynced change survives.
    LoseUnsynced,
    /// All unsynced changes survive.
    KeepAll,
    /// Any choice of name changes, independently of each other. Of each file any part of the unsynced
    /// writes: torn, with lost sectors or with zeros at the end. The number seeds the choice.
    Mixed(u64),
    /// Bytes as in `Mixed`. Name changes survive in their order up to some point, as on a file system
    /// with a journal.
    Ordered(u64),
    /// A bit mask of the surviving changes to names and bytes, in the order they happened. The last
    /// bit covers all changes from the 64th on.
    Subset(u64),
    /// All changes survive, but the last write is cut off after `kept` units of its file.
    Torn {
        /// The size of a unit in bytes: they reach the disk together.
        unit: usize,
        /// The number of units that survive.
        kept: usize,
    },
    /// As `Torn`, but the file has its full length, with zeros in the lost part.
    Zeroed {
        /// The size of a unit in bytes: they reach the disk together.
        unit: usize,
        /// The number of units that survive.
        kept: usize,
    },
}

/// Where [`enumerate_crashes`] cut the power.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct CrashPoint {
    /// The number of steps completed before the cut.
    pub step: u64,
    /// The changes that survived.
    pub crash: Crash,
    /// Whether the operation had run to its end.
    pub completed: bool,
}

/// Runs `run` on copies of `start`, and cuts the power before each of its steps and after the last one.
/// Calls `check` with every state that may be found afterwards: without unsynced changes, with all of
/// them, and with `seeds` random choices of either kind. Returns the number of steps of `run`.
pub fn enumerate_crashes(
    start: &MemoryFileSystem,
    seeds: u64,
    run: impl Fn(&MemoryFileSystem),
    check: impl Fn(&MemoryFileSystem, CrashPoint),
) -> u64 {
    for step in 0.. {
        let running = start.fork();
        running.cut_power_at(step);
        run(&running);
        let completed = !running.is_cut();
        let mixtures = (0..seeds).flat_map(|seed| {
            let seed = seed.wrapping_add(step << 32);
            [Crash::Mixed(seed), Crash::Ordered(seed)]
        });
        for crash in [Crash::LoseUnsynced, Crash::KeepAll]
            .into_iter()
            .chain(mixtures)
        {
            let point = CrashPoint {
                step,
                crash,
                completed,
            };
            check(&running.crash(crash), point);
        }
        if completed {
            return step;
        }
    }
    unreachable!("invariant: the loop above has no end but its return")
}

impl MemoryFileSystem {
    /// An empty file system with a root directory.
    #[must_use]
    pub fn new() -> Self {
        Self::default()
    }

    /// The state after a power cut, as a new file system without open files, locks or faults. This one
    /// is unchanged.
    #[must_use]
    pub fn crash(&self, choice: Crash) -> Self {
        self.state().crash(choice).into()
    }

    /// The power cuts to test on the present state. These are all choices of unsynced changes if there
    /// are at most `limit`, and otherwise about as many random ones, drawn from `seed`. In addition the
    /// last write is torn or zeroed at each sector and page.
    #[must_use]
    pub fn crashes(&self, limit: usize, seed: u64) -> Vec<Crash> {
        self.state().crashes(limit, seed)
    }

    /// An independent copy, with the same unsynced changes. Its steps count from 0, and it has no open
    /// files, locks or faults.
    #[must_use]
    pub fn fork(&self) -> Self {
        self.state().fork().into()
    }

    /// Syncs everything. This is no step.
    pub fn sync_all(&self) {
        self.state().sync_all();
    }

    /// The number of steps so far: calls, or parts of calls, that change something.
    #[must_use]
    pub fn steps(&self) -> u64 {
        self.state().steps
    }

    /// Cuts the power before step `step`. That step and all later calls fail and change nothing.
    pub fn cut_power_at(&self, step: u64) {
        self.state().faults.cut_at = Some(step);
    }

    /// Whether the power was cut.
    #[must_use]
    pub fn is_cut(&self) -> bool {
        self.state().cut
    }

    /// Fails step `step` once with `kind`. A failed write leaves half of its bytes.
    pub fn fail_at(&self, step: u64, kind: io::ErrorKind) {
        self.state().faults.fail_at = Some((step, kind));
    }

    /// Fails the next sync of a file or directory. As on Linux, the unsynced bytes of the file stay
    /// readable but never reach the disk, and the next sync succeeds without them.
    pub fn fail_sync(&self) {
        self.state().faults.fail_sync = true;
    }

    /// Fails every read of a file's bytes, until this is called with `false`.
    pub fn fail_reads(&self, fail: bool) {
        self.state().faults.fail_reads = fail;
    }

    /// Fails each read that includes these bytes of a file with EIO, as a bad sector does. The fault stays with the
    /// file through renames and power cuts, until the bytes are overwritten or cut off.
    ///
    /// # Errors
    /// When there is no such file.
    pub fn make_unreadable(&self, path: &Path, bytes: Range<usize>) -> io::Result<()> {
        self.state().make_unreadable(path, bytes)
    }

    /// Fails each sync of this directory for lack of file descriptors; `None` ends the fault.
    pub fn fail_directory_syncs(&self, path: Option<&Path>) {
        self.state().faults.unsyncable = path.map(Path::to_owned);
    }

    /// Limits the bytes of all files together; `None` lifts the limit. A write beyond it writes what
    /// fits and fails with `StorageFull`.
    pub fn limit_space(&self, bytes: Option<u64>) {
        self.state().faults.space = bytes;
    }

    /// Lets the volume report this size, which it does not enforce. Without this call, it cannot be measured.
    #[doc(hidden)]
    pub fn report_size(&self, total: super::Footprint) {
        self.state().faults.size = Some(total);
    }

    /// Limits the number of open files; `None` lifts the limit. Opening another one fails with the
    /// system's error.
    pub fn limit_open_files(&self, count: Option<usize>) {
        self.state().faults.open_files = count;
    }

    /// The number of open files, locks included.
    #[must_use]
    pub fn open_files_count(&self) -> usize {
        self.state().open_count()
    }

    /// The bytes that count for [`limit_space`](Self::limit_space): those of all files, and those
    /// allocated for them.
    #[must_use]
    pub fn space_used(&self) -> u64 {
        self.state().space_used()
    }

    /// A clone whose operations panic if they destroy a valid batch in a segment or a set-aside file without a
    /// [`Reason`](super::Reason). A test gives it to the code under test, and damages files through the original.
    #[doc(hidden)]
    #[must_use]
    pub fn requiring_reasons(&self) -> Self {
        Self {
            needs_reasons: true,
            ..self.clone()
        }
    }

    /// Sets the time that changed files and directories get, milliseconds since 1970. It is 0 at first.
    pub fn set_now_ms(&self, now_ms: i64) {
        self.state().now_ms = now_ms;
    }

    fn state(&self) -> MutexGuard<'_, State> {
        let mut state = self.state.lock().unwrap_or_else(PoisonError::into_inner);
        state.needs_reasons = self.needs_reasons;
        state
    }
}

impl From<State> for MemoryFileSystem {
    fn from(state: State) -> Self {
        Self {
            state: Arc::new(Mutex::new(state)),
            open_files: Arc::default(),
            needs_reasons: false,
        }
    }
}

impl FileSystem for MemoryFileSystem {
    fn volume(&self, _: &Path) -> io::Result<Option<super::Volume>> {
        let state = self.state();
        let volume = |total| super::Volume::new(total, total - state.footprint());
        Ok(state.faults.size.map(volume))
    }

    fn open(&self, path: &Path, access: Access) -> io::Result<Arc<dyn File>> {
        let open = || self.state().open(path, access);
        let id = self.open_files.with_room(open)?;
        Ok(Arc::new(MemoryFile {
            fs: self.clone(),
            id,
            writable: access != Access::Read,
            read_after: AtomicU64::new(0),
        }))
    }

    fn create_dir_all(&self, path: &Path) -> io::Result<()> {
        self.state().create_dir_all(path)
    }

    fn read_dir(&self, path: &Path) -> io::Result<Vec<DirEntry>> {
        self.state().read_dir(path)
    }

    fn metadata(&self, path: &Path) -> io::Result<Metadata> {
        self.state().metadata(path)
    }

    fn rename(&self, from: &Path, to: &Path) -> io::Result<()> {
        self.state().rename(from, to)
    }

    fn remove_file(&self, path: &Path) -> io::Result<()> {
        self.state().remove_file(path)
    }

    fn remove_dir_all(&self, path: &Path) -> io::Result<()> {
        self.state().remove_dir_all(path)
    }

    fn sync_dir(&self, path: &Path) -> io::Result<()> {
        self.state().sync_dir(path)
    }

    fn sync_volumes(&self, _paths: &[&Path]) -> io::Result<bool> {
        self.state().sync_volume().map(|()| true)
    }

    fn open_files(&self) -> &OpenFiles {
        &self.open_files
    }

    fn lock(&self, path: &Path) -> io::Result<Box<dyn Lock>> {
        let mut state = self.state();
        let id = state.open(path, Access::Create)?;
        let taken = state.locked.insert(id);
        if !taken {
            state.close(id);
            return Err(io::ErrorKind::WouldBlock.into());
        }
        Ok(Box::new(MemoryLock {
            fs: self.clone(),
            id,
        }))
    }
}

#[derive(Debug)]
struct MemoryFile {
    fs: MemoryFileSystem,
    id: Id,
    writable: bool,
    /// The number of the file's evictions before the last read. A read caches the whole file, but only for this handle.
    read_after: AtomicU64,
}

impl MemoryFile {
    fn check_writable(&self) -> io::Result<()> {
        if self.writable {
            Ok(())
        } else {
            Err(io::ErrorKind::PermissionDenied.into())
        }
    }
}

impl File for MemoryFile {
    fn write_at(&self, parts: &[IoSlice<'_>], offset: u64) -> io::Result<()> {
        self.check_writable()?;
        // Not byte by byte: tests write much.
        let mut bytes = Vec::with_capacity(parts.iter().map(|part| part.len()).sum());
        parts.iter().for_each(|part| bytes.extend_from_slice(part));
        self.fs.state().write(self.id, bytes, offset)
    }

    fn read_at(&self, to: &mut Vec<u8>, max: usize, offset: u64) -> io::Result<usize> {
        let state = self.fs.state();
        self.read_after
            .store(state.evictions(self.id), Ordering::Relaxed);
        state.read(self.id, to, max, offset)
    }

    /// Drops the whole file from the cache.
    fn advise_unneeded(&self, _offset: u64, _len: u64) {
        self.fs.state().evict(self.id);
    }

    fn is_cached(&self, _offset: u64, _len: u64) -> bool {
        self.fs.state().evictions(self.id) == self.read_after.load(Ordering::Relaxed)
    }

    fn len(&self) -> io::Result<u64> {
        self.fs.state().len(self.id)
    }

    fn set_len(&self, len: u64) -> io::Result<()> {
        self.check_writable()?;
        let len = usize::try_from(len).map_err(io::Error::other)?;
        let mut state = self.fs.state();
        state.step()?;
        state.change(self.id, Change::SetLen(len));
        Ok(())
    }

    fn allocate(&self, offset: u64, len: u64) -> io::Result<()> {
        self.check_writable()?;
        self.fs
            .state()
            .allocate(self.id, offset.saturating_add(len))
    }

    fn set_modified(&self, ms: i64) -> io::Result<()> {
        self.fs.state().set_modified(self.id, ms);
        Ok(())
    }

    fn sync_data(&self) -> io::Result<()> {
        self.fs.state().sync_data(self.id)
    }
}

impl Drop for MemoryFile {
    fn drop(&mut self) {
        self.fs.state().close(self.id);
    }
}

#[derive(Debug)]
struct MemoryLock {
    fs: MemoryFileSystem,
    id: Id,
}

impl Lock for MemoryLock {}

impl Drop for MemoryLock {
    fn drop(&mut self) {
        let mut state = self.fs.state();
        state.locked.remove(&self.id);
        state.close(self.id);
    }
}

#[cfg(test)]
mod tests;

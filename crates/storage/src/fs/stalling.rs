//! A file system whose calls a test can hold up, as a slow or hanging disk would.
//!
//! Responsible for stopping chosen calls until the test lets them go on; the calls themselves are done by
//! the file system behind it.
//!
//! Tests use it to show that a method does not wait for a disk:
//!
//! ```
//! use std::{path::Path, sync::Arc, thread};
//!
//! use ottla_storage::fs::{Access, Call, FileSystem as _, MemoryFileSystem, StallingFileSystem};
//!
//! let fs = StallingFileSystem::new(Arc::new(MemoryFileSystem::new()));
//! let stall = fs.stall(Call::Open, "/slow");
//! thread::scope(|scope| {
//!     scope.spawn(|| fs.open(Path::new("/slow"), Access::Create));
//!     stall.wait_for_a_call();
//!     // The thread above is inside `open` now, and stays there. Other paths are not concerned.
//!     fs.open(Path::new("/quick"), Access::Create)?;
//!     stall.end();
//!     Ok::<(), std::io::Error>(())
//! })?;
//! # Ok::<(), std::io::Error>(())
//! ```

use std::{
    io::{self, IoSlice},
    os::fd::BorrowedFd,
    path::{Path, PathBuf},
    sync::Arc,
    thread,
    time::Duration,
};

use parking_lot::{Condvar, Mutex};

use super::{Access, DirEntry, File, FileSystem, Lock, Metadata, OpenFiles, Volume};

/// A file system whose calls can be held up. Clones share the file system and its stalls.
#[derive(Clone, Debug)]
pub struct StallingFileSystem {
    fs: Arc<dyn FileSystem>,
    stalls: Arc<Stalls>,
}

/// The kinds of calls that can be held up.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Call {
    /// Opens, creates or locks a file, or creates a directory.
    Open,
    /// Reads bytes, a length, the entries of a directory or the metadata of a path.
    Read,
    /// Writes bytes, changes the length or the time of a file, or allocates space for it.
    Write,
    /// Syncs a file, a directory or whole volumes.
    Sync,
    /// Renames a file or a directory.
    Rename,
    /// Removes a file or a directory.
    Remove,
}

impl Call {
    /// All kinds.
    pub const ALL: [Self; 6] = [
        Self::Open,
        Self::Read,
        Self::Write,
        Self::Sync,
        Self::Rename,
        Self::Remove,
    ];
}

/// Holds up calls of one kind at and below one path, until it is dropped.
#[derive(Debug)]
#[must_use = "calls are held up only while this exists"]
pub struct Stall {
    stalls: Arc<Stalls>,
    rule: Arc<Rule>,
}

#[derive(Debug, Default)]
struct Stalls(Mutex<Vec<Arc<Rule>>>);

/// The calls that one [`Stall`] holds up, and how many it does at the moment.
#[derive(Debug)]
struct Rule {
    call: Call,
    path: PathBuf,
    progress: Mutex<Progress>,
    changed: Condvar,
}

#[derive(Debug, Default)]
struct Progress {
    waiting: usize,
    is_over: bool,
    has_timed_out: bool,
}

impl StallingFileSystem {
    /// Wraps `fs`. No call is held up at first.
    #[must_use]
    pub fn new(fs: Arc<dyn FileSystem>) -> Self {
        Self {
            fs,
            stalls: Arc::default(),
        }
    }

    /// From now on holds up every such call at or below `path`. An open file counts under the path it was
    /// opened by.
    pub fn stall(&self, call: Call, path: impl Into<PathBuf>) -> Stall {
        let rule = Arc::new(Rule {
            call,
            path: path.into(),
            progress: Mutex::default(),
            changed: Condvar::new(),
        });
        self.stalls.0.lock().push(Arc::clone(&rule));
        Stall {
            stalls: Arc::clone(&self.stalls),
            rule,
        }
    }
}

impl Stall {
    /// Returns as soon as a call is held up.
    ///
    /// # Panics
    /// When there is none for half a minute.
    pub fn wait_for_a_call(&self) {
        let mut progress = self.rule.progress.lock();
        let is_idle = |progress: &mut Progress| progress.waiting == 0;
        let waited = self
            .rule
            .changed
            .wait_while_for(&mut progress, is_idle, PATIENCE);
        assert!(!waited.timed_out(), "no call reached {:?}", self.rule);
    }

    /// How many calls are held up at the moment.
    #[must_use]
    pub fn waiting_count(&self) -> usize {
        self.rule.progress.lock().waiting
    }

    /// Lets all calls go on. Dropping does the same.
    ///
    /// # Panics
    /// When a call was held up for half a minute and went on by itself. Then the test most likely did
    /// something that waited for the call, and would hang for ever otherwise.
    pub fn end(self) {
        drop(self);
    }
}

impl Drop for Stall {
    fn drop(&mut self) {
        let mut rules = self.stalls.0.lock();
        rules.retain(|rule| !Arc::ptr_eq(rule, &self.rule));
        drop(rules);
        let mut progress = self.rule.progress.lock();
        progress.is_over = true;
        self.rule.changed.notify_all();
        assert!(
            !progress.has_timed_out || thread::panicking(),
            "something waited for a call that was held up: {:?} of {}",
            self.rule.call,
            self.rule.path.display()
        );
    }
}

impl Stalls {
    fn pass(&self, call: Call, path: &Path) {
        let applies = |rule: &&Arc<Rule>| rule.call == call && path.starts_with(&rule.path);
        let rules: Vec<_> = self.0.lock().iter().filter(applies).cloned().collect();
        for rule in rules {
            rule.wait_until_over();
        }
    }
}

impl Rule {
    fn wait_until_over(&self) {
        let mut progress = self.progress.lock();
        progress.waiting += 1;
        self.changed.notify_all();
        let is_on = |progress: &mut Progress| !progress.is_over;
        let waited = self.changed.wait_while_for(&mut progress, is_on, PATIENCE);
        progress.has_timed_out |= waited.timed_out();
        progress.waiting -= 1;
    }
}

/// Ends a test that would hang. Much longer than a thread is kept waiting on a busy machine.
const PATIENCE: Duration = Duration::from_secs(30);

impl FileSystem for StallingFileSystem {
    fn open(&self, path: &Path, access: Access) -> io::Result<Arc<dyn File>> {
        self.stalls.pass(Call::Open, path);
        Ok(Arc::new(StallingFile {
            file: self.fs.open(path, access)?,
            path: path.to_owned(),
            stalls: Arc::clone(&self.stalls),
        }))
    }

    fn open_durable(&self, path: &Path) -> io::Result<Arc<dyn File>> {
        self.stalls.pass(Call::Open, path);
        Ok(Arc::new(StallingFile {
            file: self.fs.open_durable(path)?,
            path: path.to_owned(),
            stalls: Arc::clone(&self.stalls),
        }))
    }

    fn create_dir_all(&self, path: &Path) -> io::Result<()> {
        self.stalls.pass(Call::Open, path);
        self.fs.create_dir_all(path)
    }

    fn read_dir(&self, path: &Path) -> io::Result<Vec<DirEntry>> {
        self.stalls.pass(Call::Read, path);
        self.fs.read_dir(path)
    }

    fn metadata(&self, path: &Path) -> io::Result<Metadata> {
        self.stalls.pass(Call::Read, path);
        self.fs.metadata(path)
    }

    fn rename(&self, from: &Path, to: &Path) -> io::Result<()> {
        self.stalls.pass(Call::Rename, from);
        self.fs.rename(from, to)
    }

    fn remove_file(&self, path: &Path) -> io::Result<()> {
        self.stalls.pass(Call::Remove, path);
        self.fs.remove_file(path)
    }

    fn remove_dir_all(&self, path: &Path) -> io::Result<()> {
        self.stalls.pass(Call::Remove, path);
        self.fs.remove_dir_all(path)
    }

    fn sync_dir(&self, path: &Path) -> io::Result<()> {
        self.stalls.pass(Call::Sync, path);
        self.fs.sync_dir(path)
    }

    fn lock(&self, path: &Path) -> io::Result<Box<dyn Lock>> {
        self.stalls.pass(Call::Open, path);
        self.fs.lock(path)
    }

    fn claim(&self, directory: &Path) -> io::Result<Option<Box<dyn Lock>>> {
        self.fs.claim(directory)
    }

    fn space(&self, path: &Path) -> io::Result<Option<(u64, u64)>> {
        self.stalls.pass(Call::Read, path);
        self.fs.space(path)
    }

    fn volume(&self, path: &Path) -> io::Result<Option<Volume>> {
        self.stalls.pass(Call::Read, path);
        self.fs.volume(path)
    }

    fn sync_volumes(&self, paths: &[&Path]) -> io::Result<bool> {
        for path in paths {
            self.stalls.pass(Call::Sync, path);
        }
        self.fs.sync_volumes(paths)
    }

    fn open_files(&self) -> &OpenFiles {
        self.fs.open_files()
    }
}

#[derive(Debug)]
struct StallingFile {
    file: Arc<dyn File>,
    path: PathBuf,
    stalls: Arc<Stalls>,
}

impl File for StallingFile {
    fn write_at(&self, parts: &[IoSlice<'_>], offset: u64) -> io::Result<()> {
        self.stalls.pass(Call::Write, &self.path);
        self.file.write_at(parts, offset)
    }

    fn read_at(&self, to: &mut Vec<u8>, max: usize, offset: u64) -> io::Result<usize> {
        self.stalls.pass(Call::Read, &self.path);
        self.file.read_at(to, max, offset)
    }

    fn is_cached(&self, offset: u64, len: u64) -> bool {
        self.file.is_cached(offset, len)
    }

    fn len(&self) -> io::Result<u64> {
        self.stalls.pass(Call::Read, &self.path);
        self.file.len()
    }

    fn set_len(&self, len: u64) -> io::Result<()> {
        self.stalls.pass(Call::Write, &self.path);
        self.file.set_len(len)
    }

    fn allocate(&self, offset: u64, len: u64) -> io::Result<()> {
        self.stalls.pass(Call::Write, &self.path);
        self.file.allocate(offset, len)
    }

    fn set_modified(&self, ms: i64) -> io::Result<()> {
        self.stalls.pass(Call::Write, &self.path);
        self.file.set_modified(ms)
    }

    fn sync_data(&self) -> io::Result<()> {
        self.stalls.pass(Call::Sync, &self.path);
        self.file.sync_data()
    }

    fn advise_unneeded(&self, offset: u64, len: u64) {
        self.file.advise_unneeded(offset, len);
    }

    fn begin_writing(&self, offset: u64, len: u64) {
        self.file.begin_writing(offset, len);
    }

    fn descriptor(&self) -> Option<BorrowedFd<'_>> {
        self.file.descriptor()
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::fs::MemoryFileSystem;

    #[test]
    fn only_calls_of_the_kind_and_path_are_held_up() {
        let fs = StallingFileSystem::new(Arc::new(MemoryFileSystem::new()));
        let file = fs.open(Path::new("/a"), Access::Create).unwrap();
        let other = fs.open(Path::new("/b"), Access::Create).unwrap();
        let stall = fs.stall(Call::Write, "/a");
        thread::scope(|scope| {
            let write = scope.spawn(|| file.write_at(&[IoSlice::new(b"abc")], 0));
            stall.wait_for_a_call();
            assert_eq!(stall.waiting_count(), 1);
            other.write_at(&[IoSlice::new(b"abc")], 0).unwrap();
            file.sync_data().unwrap();
            assert!(file.is_empty().unwrap());
            stall.end();
            write.join().unwrap().unwrap();
        });
        file.write_at(&[IoSlice::new(b"d")], 3).unwrap();
        assert_eq!(fs.read(Path::new("/a")).unwrap(), b"abcd");
    }
}

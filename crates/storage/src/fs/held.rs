//! Keeps [`OsFileSystem`](super::OsFileSystem) from changing a directory that another process has locked.
//!
//! A lock covers the files of its own directory. That of a formatted log directory also covers everything below it. Other
//! programs have files named `.lock` too, so no other lock above a directory counts.

use std::{
    fs, io,
    os::unix::fs::MetadataExt as _,
    path::{self, Path, PathBuf},
    sync::{Arc, Weak},
};

use parking_lot::{Mutex, RwLock};

use super::{
    Lock,
    platform::{self, FileLock},
};

/// The name of the lock file.
pub const LOCK: &str = ".lock";

/// The file that makes a directory a broker's log directory.
pub const META_PROPERTIES: &str = "meta.properties";

/// The device and inode of a lock file.
type FileId = (u64, u64);

/// The reason for which this process has taken a lock.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Purpose {
    /// The holder has the whole directory.
    Own,
    /// Like `Own`, once the directory is known to be a log directory, whose lock covers everything below it.
    OwnFormatted,
    /// Logs in the directory keep other processes out.
    Claim,
}

/// A lock file that this process holds.
#[derive(Debug)]
struct Held {
    id: FileId,
    /// The absolute path of the directory that has the file.
    directory: PathBuf,
    purpose: Purpose,
}

/// All lock files that this process holds. No thread keeps this list locked during a system call.
static HELD: RwLock<Vec<Held>> = RwLock::new(Vec::new());

/// The locks that the logs of this process share.
static CLAIMED: Mutex<Vec<Weak<HeldLock>>> = Mutex::new(Vec::new());

/// The cause of a refused change.
#[derive(Debug, thiserror::Error)]
#[error("another process is using {}. To read its records, use ottla_storage::PartitionReader", .0.display())]
struct InUse(PathBuf);

fn in_use(directory: &Path) -> io::Error {
    io::Error::new(io::ErrorKind::ResourceBusy, InUse(directory.to_owned()))
}

/// The text of a refused change, for the end of an error's own text; otherwise nothing.
pub(crate) fn refusal(error: &io::Error) -> String {
    let cause = error.get_ref().filter(|it| it.is::<InUse>());
    cause.map(|it| format!(": {it}")).unwrap_or_default()
}

fn id_of(metadata: &fs::Metadata) -> FileId {
    (metadata.dev(), metadata.ino())
}

/// A lock of this process.
#[derive(Debug)]
pub(super) struct HeldLock {
    id: FileId,
    /// `None` only during the drop.
    lock: Option<FileLock>,
}

impl Lock for HeldLock {}

impl Lock for Vec<Arc<HeldLock>> {}

impl HeldLock {
    /// Locks a file, which is created if necessary. Fails with `WouldBlock` if it is locked.
    pub(super) fn acquire(path: &Path, purpose: Purpose) -> io::Result<Self> {
        let mut options = fs::OpenOptions::new();
        options.read(true).write(true).create(true).truncate(false);
        let directory = path::absolute(parent(path))?;
        loop {
            let lock = FileLock::acquire(path, &options)?;
            // Apache Kafka removes its lock file when it stops. Then the locked file may be
            // unlinked, and another process may lock a new file at the path.
            let id = id_of(&lock.file().metadata()?);
            match fs::metadata(path) {
                Ok(named) if id_of(&named) == id => {
                    HELD.write().push(Held {
                        id,
                        directory,
                        purpose,
                    });
                    let lock = Some(lock);
                    return Ok(Self { id, lock });
                }
                Ok(_) => {}
                Err(error) if error.kind() == io::ErrorKind::NotFound => {}
                Err(error) => return Err(error),
            }
        }
    }
}

impl Drop for HeldLock {
    fn drop(&mut self) {
        self.lock = None;
        // Another thread may have taken and listed the lock again by now.
        let mut held = HELD.write();
        if let Some(index) = held.iter().position(|it| it.id == self.id) {
            held.remove(index);
        }
    }
}

fn is_own(id: FileId) -> bool {
    HELD.read().iter().any(|it| it.id == id)
}

fn goes_up(path: &Path) -> bool {
    path.iter().any(|it| it == "..")
}

/// The directory that has the entry `path`.
pub(super) fn parent(path: &Path) -> &Path {
    let parent = path.parent().filter(|it| !it.as_os_str().is_empty());
    parent.unwrap_or_else(|| Path::new("."))
}

/// Fails with `ResourceBusy` if another process holds a lock that covers `directory`.
pub(super) fn check(directory: &Path) -> io::Result<()> {
    match is_in_own_directory(directory)? {
        true => Ok(()),
        false => check_each(&covering(directory)?),
    }
}

/// Whether a lock that this process has taken for itself covers `directory`. Once a log directory is known to be formatted, this reads no file.
fn is_in_own_directory(directory: &Path) -> io::Result<bool> {
    let directory = path::absolute(directory)?;
    let mut above = Vec::new();
    for own in HELD.read().iter().filter(|it| it.purpose != Purpose::Claim) {
        match directory
            .strip_prefix(&own.directory)
            .ok()
            .filter(|it| !goes_up(it))
        {
            Some(rest) if own.purpose == Purpose::OwnFormatted || rest.as_os_str().is_empty() => {
                return Ok(true);
            }
            Some(_) => above.push(own.directory.clone()),
            None => {}
        }
    }
    let Some(formatted) = above.iter().find(|it| it.join(META_PROPERTIES).exists()) else {
        return Ok(false);
    };
    for held in HELD.write().iter_mut() {
        if held.directory == *formatted && held.purpose == Purpose::Own {
            held.purpose = Purpose::OwnFormatted;
        }
    }
    Ok(true)
}

/// Like [`check`] for an entry that is moved or removed. If it is a directory, the locks of those below it count too.
pub(super) fn check_tree(path: &Path) -> io::Result<()> {
    if is_in_own_directory(parent(path))? && is_in_own_directory(path)? {
        return Ok(());
    }
    if !fs::symlink_metadata(path).is_ok_and(|it| it.is_dir()) {
        return check(parent(path));
    }
    check_above(path)?;
    let mut unvisited = vec![path.to_owned()];
    while let Some(directory) = unvisited.pop() {
        for entry in fs::read_dir(&directory)? {
            let entry = entry?;
            unvisited.extend(entry.file_type()?.is_dir().then(|| entry.path()));
        }
        check_each(&[directory])?;
    }
    Ok(())
}

/// Like [`check`], but ignores the lock of the directory itself.
pub(super) fn check_above(directory: &Path) -> io::Result<()> {
    check_each(&formatted_above(directory)?)
}

fn check_each(directories: &[PathBuf]) -> io::Result<()> {
    for directory in directories {
        let path = directory.join(LOCK);
        let is_foreign = fs::metadata(&path)
            .and_then(|it| Ok(!is_own(id_of(&it)) && platform::is_locked(&path)?));
        match is_foreign {
            Ok(true) => return Err(in_use(directory)),
            Ok(false) => {}
            Err(error) if error.kind() == io::ErrorKind::NotFound => {}
            Err(error) => return Err(error),
        }
    }
    Ok(())
}

/// Takes the locks that cover `directory`, except those that this process has taken for itself.
pub(super) fn claim(directory: &Path) -> io::Result<Vec<Arc<HeldLock>>> {
    if is_in_own_directory(directory)? {
        return Ok(Vec::new());
    }
    let mut claimed = CLAIMED.lock();
    claimed.retain(|it| it.strong_count() > 0);
    let mut locks = Vec::new();
    for directory in covering(directory)? {
        let path = directory.join(LOCK);
        let id = fs::metadata(&path).ok().map(|it| id_of(&it));
        let mut shared = claimed.iter().filter_map(Weak::upgrade);
        if let Some(lock) = shared.find(|it| Some(it.id) == id) {
            locks.push(lock);
        } else if !id.is_some_and(is_own) {
            let lock =
                HeldLock::acquire(&path, Purpose::Claim).map_err(|error| match error.kind() {
                    io::ErrorKind::WouldBlock => in_use(&directory),
                    _ => error,
                });
            let lock = Arc::new(lock?);
            claimed.push(Arc::downgrade(&lock));
            locks.push(lock);
        }
    }
    Ok(locks)
}

/// The directories whose locks cover `directory`, which need not exist.
fn covering(directory: &Path) -> io::Result<Vec<PathBuf>> {
    let mut found = formatted_above(directory)?;
    let has = |name| directory.join(name).exists();
    if has(LOCK) || has(META_PROPERTIES) {
        found.push(directory.to_owned());
    }
    Ok(found)
}

/// The log directories above `directory`. A symbolic link may lead into one or out of one, so both paths count.
fn formatted_above(directory: &Path) -> io::Result<Vec<PathBuf>> {
    let named = path::absolute(directory)?;
    let real = named.ancestors().find_map(|existing| {
        let rest = named.strip_prefix(existing).ok()?;
        Some(fs::canonicalize(existing).ok()?.join(rest))
    });
    // The ancestors of a path with `..` need not be above it.
    let named = Some(&named).filter(|it| !goes_up(it));
    let paths = real
        .iter()
        .chain(named.filter(|it| real.as_ref() != Some(it)));
    let above = paths.flat_map(|it| it.ancestors().skip(1));
    let formatted = above.filter(|it| it.join(META_PROPERTIES).exists());
    Ok(formatted.map(Path::to_owned).collect())
}

//! The private temporary directory of a test broker, and the removal of those whose broker was killed.
//!
//! A broker holds a lock on the file `owner` for its whole life, and writes its [`mark`] to it only under that lock. So a
//! directory with a marked, unlocked file belongs to a test broker that has ended.

use std::{
    fs::{self, File, Permissions},
    io::{self, Read as _, Write as _},
    os::unix::fs::{MetadataExt as _, PermissionsExt as _},
    path::{Path, PathBuf},
    thread,
};

use tracing::{info, warn};

const PREFIX: &str = "ottla-test-";
const OWNER: &str = "owner";

/// The content of [`OWNER`]. It names the directory, so that a copy under another name is kept.
fn mark(directory: &Path) -> String {
    let name = directory.file_name().unwrap_or_default().display();
    format!("{name} is a temporary directory of `ottla test-broker`.\n")
}

/// Refuses a `--dir` that another broker would remove along with a temporary directory.
pub(super) fn check_lasting(directory: &Path) -> Result<(), String> {
    let absolute = std::path::absolute(directory).unwrap_or_default();
    let existing = absolute
        .ancestors()
        .find_map(|it| it.canonicalize().ok())
        .unwrap_or_default();
    match existing.ancestors().find(|it| open_mark(it).is_some()) {
        Some(scratch) => Err(format!(
            "--dir is inside {}, which is removed once its test broker has ended; move the data elsewhere first",
            scratch.display()
        )),
        None => Ok(()),
    }
}

pub(super) struct Scratch {
    path: PathBuf,
    _lock: File,
}

impl Scratch {
    pub(super) fn create() -> Result<Self, String> {
        let parent = std::env::temp_dir();
        let create = || {
            let directory = tempfile::Builder::new()
                .prefix(PREFIX)
                .permissions(Permissions::from_mode(0o700))
                .tempdir_in(std::path::absolute(&parent)?)?;
            let mut lock = File::create_new(directory.path().join(OWNER))?;
            lock.lock()?;
            lock.write_all(mark(directory.path()).as_bytes())?;
            let path = directory.keep();
            Ok(Self { path, _lock: lock })
        };
        create().map_err(|error: io::Error| {
            let (parent, error) = (parent.display(), error.kind());
            format!("cannot create a directory in {parent}: {error}; TMPDIR selects another place")
        })
    }

    pub(super) fn path(&self) -> &Path {
        &self.path
    }

    pub(super) fn log(&self) -> PathBuf {
        self.path.join("broker.log")
    }

    pub(super) fn socket(&self) -> PathBuf {
        self.path.join("control")
    }

    pub(super) fn create_log(&self) -> Result<File, String> {
        let file = File::options().append(true).create(true).open(self.log());
        file.map_err(|error| format!("cannot create {}: {error}", self.log().display()))
    }

    /// Runs `work`. Meanwhile, removes the directories of this user's test brokers that were killed.
    pub(super) fn while_removing_leftovers<T>(&self, work: impl FnOnce() -> T) -> T {
        thread::scope(|scope| {
            let search = || {
                if let Some(Err(error)) = self.path.parent().map(remove_leftovers) {
                    warn!("Cannot look for the directories of killed test brokers: {error}");
                }
            };
            if let Err(error) = thread::Builder::new().spawn_scoped(scope, search) {
                warn!("Cannot look for the directories of killed test brokers: {error}");
            }
            work()
        })
    }

    pub(super) fn remove(self) -> Result<(), String> {
        let path = self.path.display();
        remove(&self.path).map_err(|error| format!("cannot remove {path}: {error}"))
    }
}

fn remove_leftovers(parent: &Path) -> io::Result<()> {
    for entry in fs::read_dir(parent)? {
        let entry = entry?;
        if !(entry.file_name().as_encoded_bytes()).starts_with(PREFIX.as_bytes()) {
            continue;
        }
        let path = entry.path();
        if let Some(_lock) = open_mark(&path).filter(|it| it.try_lock().is_ok()) {
            match remove(&path) {
                Ok(()) => info!("Removed {}, whose test broker was killed", path.display()),
                Err(error) => warn!("Cannot remove {}: {error}", path.display()),
            }
        }
    }
    Ok(())
}

/// The file [`OWNER`], if a test broker of this user has created the directory. `None` in case of any doubt.
fn open_mark(path: &Path) -> Option<File> {
    let (directory, file) = (path.symlink_metadata().ok()?, path.join(OWNER));
    let is_own = directory.is_dir() && directory.uid() == rustix::process::geteuid().as_raw();
    if !is_own || !file.symlink_metadata().ok()?.is_file() {
        return None;
    }
    let (file, mut content) = (File::open(file).ok()?, String::new());
    (&file).take(1024).read_to_string(&mut content).ok()?;
    (content == mark(path)).then_some(file)
}

/// Removes a directory with `owner` last, so that an interrupted removal is continued by a later broker.
fn remove(path: &Path) -> io::Result<()> {
    let removed = fs::read_dir(path).and_then(|entries| {
        for entry in entries {
            let entry = entry?;
            if entry.file_type()?.is_dir() {
                fs::remove_dir_all(entry.path())?;
            } else if entry.file_name() != OWNER {
                fs::remove_file(entry.path())?;
            }
        }
        fs::remove_dir_all(path)
    });
    match removed {
        Err(_) if !path.try_exists()? => Ok(()),
        removed => removed,
    }
}

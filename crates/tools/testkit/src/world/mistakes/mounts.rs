//! A mount table: directories of one file system in memory, shown at the paths of log directories.

use std::{
    io,
    path::{Path, PathBuf},
    sync::Arc,
};

use ottla_storage::{
    broker::OpenFiles,
    fs::{Access, DirEntry, File, FileSystem, Lock, MemoryFileSystem, Metadata},
};

/// The calls that a mounted disk accepts.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Accepts {
    Everything,
    Reads,
    Nothing,
}

/// The mounts of one machine. Other paths lead to the file system itself.
#[derive(Clone, Debug, Default)]
pub(in crate::world) struct Mounts(Vec<(PathBuf, PathBuf, Accepts)>);

impl Mounts {
    /// Shows the directory `source` at `path`.
    pub(super) fn add(&mut self, path: &str, source: &str, accepts: Accepts) {
        self.0.push((path.into(), source.into(), accepts));
    }

    /// The view of a process on `disk`.
    pub(in crate::world) fn over(&self, disk: &MemoryFileSystem) -> Arc<dyn FileSystem> {
        Arc::new(Mounted {
            disk: disk.requiring_reasons(),
            mounts: self.clone(),
        })
    }
}

#[derive(Debug)]
struct Mounted {
    disk: MemoryFileSystem,
    mounts: Mounts,
}

impl Mounted {
    fn resolve(&self, path: &Path, writes: bool) -> io::Result<PathBuf> {
        for (at, source, accepts) in &self.mounts.0 {
            let Ok(rest) = path.strip_prefix(at) else {
                continue;
            };
            return match accepts {
                Accepts::Nothing => Err(io::Error::other("the disk is missing")),
                Accepts::Reads if writes => Err(io::ErrorKind::ReadOnlyFilesystem.into()),
                Accepts::Reads | Accepts::Everything => Ok(source.iter().chain(rest).collect()),
            };
        }
        Ok(path.to_owned())
    }
}

impl FileSystem for Mounted {
    fn volume(&self, path: &Path) -> io::Result<Option<ottla_storage::broker::Volume>> {
        self.disk.volume(path)
    }

    fn open(&self, path: &Path, access: Access) -> io::Result<Arc<dyn File>> {
        self.disk
            .open(&self.resolve(path, access != Access::Read)?, access)
    }

    fn create_dir_all(&self, path: &Path) -> io::Result<()> {
        self.disk.create_dir_all(&self.resolve(path, true)?)
    }

    fn read_dir(&self, path: &Path) -> io::Result<Vec<DirEntry>> {
        self.disk.read_dir(&self.resolve(path, false)?)
    }

    fn metadata(&self, path: &Path) -> io::Result<Metadata> {
        self.disk.metadata(&self.resolve(path, false)?)
    }

    fn rename(&self, from: &Path, to: &Path) -> io::Result<()> {
        self.disk
            .rename(&self.resolve(from, true)?, &self.resolve(to, true)?)
    }

    fn remove_file(&self, path: &Path) -> io::Result<()> {
        self.disk.remove_file(&self.resolve(path, true)?)
    }

    fn remove_dir_all(&self, path: &Path) -> io::Result<()> {
        self.disk.remove_dir_all(&self.resolve(path, true)?)
    }

    fn sync_dir(&self, path: &Path) -> io::Result<()> {
        self.disk.sync_dir(&self.resolve(path, false)?)
    }

    fn lock(&self, path: &Path) -> io::Result<Box<dyn Lock>> {
        self.disk.lock(&self.resolve(path, true)?)
    }

    fn open_files(&self) -> &OpenFiles {
        self.disk.open_files()
    }
}

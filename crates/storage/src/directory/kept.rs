//! [`KeptReplicas`]: the replicas of deleted topics that a node keeps, as `-stray` directories with a [`KeptFile`].
//!
//! Responsible for finding, renaming and erasing them. Not responsible for the decision to keep one, nor for its expiry.
//!
//! K1  a directory has its file before it gets its `-stray` name, and the file counts only under that name
//! K2  a stray without a valid file of a known version is never erased
//! K3  a replica leaves the list under the lock of its root, so it is either erased or brought back

mod file;
mod reclaiming;

use std::{
    collections::{BTreeMap, BTreeSet},
    io,
    path::{Path, PathBuf},
    sync::{
        Arc,
        atomic::{AtomicU64, Ordering},
    },
};

use ottla_types::{Mono, PartitionIndex, TopicId, TopicPartition, Uuid};
use parking_lot::Mutex;
use tracing::warn;

pub use self::file::{KEPT, KeptFile};
use super::{
    DirectoryError, LogDirectory, PartitionDirectory, Role, current_name, read, suffixed_name,
};
use crate::fs::{FileSystem, remove_leftover};

/// A kept replica.
#[derive(Clone, Debug)]
pub struct KeptReplica {
    /// The replica's `-stray` directory.
    pub directory: PartitionDirectory,
    /// The contents of the replica's `ottla.kept`.
    pub file: KeptFile,
}

/// The kept replicas in all directories of a node.
#[derive(Debug)]
pub struct KeptReplicas {
    /// A file system that does not reclaim space.
    fs: Arc<dyn FileSystem>,
    roots: Vec<Root>,
    /// The topics that an undelete is about to use, with the end of each pin.
    pins: Mutex<BTreeMap<TopicId, Mono>>,
    /// The number of replicas that were erased.
    erased: AtomicU64,
}

/// A log directory, or the directory of the metadata log.
#[derive(Debug, Default)]
struct Root {
    path: PathBuf,
    /// The kept replicas, possibly several of one partition. The lock is never held during I/O.
    replicas: Mutex<BTreeMap<Key, Arc<KeptReplica>>>,
    /// The lock that is held while a replica is erased or brought back (K3).
    leaving: Mutex<()>,
    /// The number of replicas that were erased to free space.
    reclaimed: AtomicU64,
}

type Key = (TopicId, PartitionIndex, PathBuf);

impl KeptReplica {
    fn key(&self) -> Key {
        (
            self.file.topic,
            self.directory.partition.partition,
            self.directory.path.clone(),
        )
    }
}

impl KeptReplicas {
    /// An empty list for these directories. Other methods name a directory by its index in `roots`.
    pub fn new(fs: Arc<dyn FileSystem>, roots: impl IntoIterator<Item = PathBuf>) -> Arc<Self> {
        let roots = roots.into_iter().map(|path| Root {
            path,
            ..Root::default()
        });
        Arc::new(Self {
            fs,
            roots: roots.collect(),
            pins: Mutex::default(),
            erased: AtomicU64::new(0),
        })
    }

    /// Moves the kept replicas among `found` into the list.
    pub fn load(&self, root: usize, found: &mut Vec<PartitionDirectory>) {
        found.retain(|directory| {
            let file = (directory.role == Role::Stray)
                .then(|| self.read_file(directory))
                .flatten();
            let Some(file) = file else {
                return true;
            };
            self.insert(
                root,
                Arc::new(KeptReplica {
                    directory: directory.clone(),
                    file,
                }),
            );
            false
        });
    }

    fn read_file(&self, directory: &PartitionDirectory) -> Option<KeptFile> {
        let path = directory.path.join(KEPT);
        let parsed = read(&*self.fs, &path)
            .transpose()?
            .ok()
            .and_then(|it| KeptFile::parse(&it));
        if parsed.is_none() {
            warn!(
                "{} is unreadable, damaged, or from a later release. Its directory stays until you remove it, and \
                 an undelete does not use it.",
                path.display()
            );
        }
        // The file must be the one that was written for this directory (K1). Shortening a long topic name again changes nothing.
        parsed.filter(|it| {
            directory
                .path
                .ends_with(suffixed_name(&directory.partition, it.unique, Role::Stray))
        })
    }

    fn insert(&self, root: usize, replica: Arc<KeptReplica>) {
        if let Some(root) = self.roots.get(root) {
            root.replicas.lock().insert(replica.key(), replica);
        }
    }

    /// Keeps the directory of a closed log, durably (K1). The size in `file` is set here.
    ///
    /// # Errors
    /// When the disk fails or is full.
    pub fn keep(
        &self,
        (root, handle): (usize, &LogDirectory),
        directory: &PartitionDirectory,
        mut file: KeptFile,
    ) -> Result<(), DirectoryError> {
        file.bytes = self.measure(directory)?;
        let path = directory.path.join(KEPT);
        handle
            .fs
            .replace(&path, file.encode().as_bytes())
            .map_err(DirectoryError::io("write", &path))?;
        let directory = handle.mark_stray(directory, file.unique)?;
        self.insert(root, Arc::new(KeptReplica { directory, file }));
        Ok(())
    }

    /// Makes a kept replica the current one of `name`, durably. `None` if it was erased meanwhile.
    ///
    /// # Errors
    /// When the disk fails, or the name is taken.
    pub fn bring_back(
        &self,
        (root, handle): (usize, &LogDirectory),
        replica: &KeptReplica,
        name: &TopicPartition,
    ) -> Result<Option<PartitionDirectory>, DirectoryError> {
        let taken = self.roots.get(root).and_then(|root| {
            let _leaving = root.leaving.lock();
            root.replicas.lock().remove(&replica.key())
        });
        let Some(taken) = taken else {
            return Ok(None);
        };
        // An operator may have removed the directory, which is no failure of the disk.
        if self
            .fs
            .metadata(&replica.directory.path)
            .is_err_and(|it| it.kind() == io::ErrorKind::NotFound)
        {
            return Ok(None);
        }
        let stray = PartitionDirectory {
            partition: name.clone(),
            ..replica.directory.clone()
        };
        let renamed = handle.rename(&stray, Role::Current, current_name(name));
        let current = renamed.inspect_err(|_| self.insert(root, taken))?;
        remove_leftover(&*self.fs, &current.path.join(KEPT));
        Ok(Some(current))
    }

    /// The size of the segments in a directory; 0 if it is gone.
    ///
    /// # Errors
    /// When the disk fails.
    pub fn measure(&self, directory: &PartitionDirectory) -> Result<u64, DirectoryError> {
        let entries = match self.fs.read_dir(&directory.path) {
            Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(0),
            entries => entries.map_err(DirectoryError::io("list", &directory.path))?,
        };
        let segments = entries.iter().filter(|it| {
            Path::new(&it.name)
                .extension()
                .is_some_and(|it| it == "log")
        });
        Ok(segments.map(|it| it.metadata.len).sum())
    }

    /// Whether no replica is kept.
    #[must_use]
    pub fn is_empty(&self) -> bool {
        self.roots.iter().all(|it| it.replicas.lock().is_empty())
    }

    /// The replicas in one directory, by topic id.
    #[must_use]
    pub fn all(&self, root: usize) -> Vec<Arc<KeptReplica>> {
        let root = self.roots.get(root);
        root.map(|it| it.replicas.lock().values().cloned().collect())
            .unwrap_or_default()
    }

    /// The replicas of a topic in one directory: those of one partition, or of all.
    #[must_use]
    pub fn of(
        &self,
        root: usize,
        topic: TopicId,
        index: Option<PartitionIndex>,
    ) -> Vec<Arc<KeptReplica>> {
        let Some(root) = self.roots.get(root) else {
            return Vec::new();
        };
        let first = (topic, index.unwrap_or(PartitionIndex(0)), PathBuf::new());
        let is_wanted = |key: &Key| key.0 == topic && index.is_none_or(|it| it == key.1);
        let replicas = root.replicas.lock();
        replicas
            .range(first..)
            .take_while(|(key, _)| is_wanted(key))
            .map(|(_, it)| Arc::clone(it))
            .collect()
    }

    /// The number of replicas in one directory that were erased to free space.
    #[must_use]
    pub fn reclaimed(&self, root: usize) -> u64 {
        self.roots
            .get(root)
            .map_or(0, |it| it.reclaimed.load(Ordering::Relaxed))
    }

    /// Makes the replicas of a topic the last to be erased for space.
    pub fn pin(&self, topic: TopicId, until: Mono) {
        self.pins.lock().insert(topic, until);
    }

    /// Drops the pins that have ended, and returns the topics of the others.
    pub fn review_pins(&self, now: Mono) -> BTreeSet<TopicId> {
        let mut pins = self.pins.lock();
        pins.retain(|_, until| now < *until);
        pins.keys().copied().collect()
    }

    /// Erases a replica. Returns whether it was still kept.
    ///
    /// # Errors
    /// When the disk fails.
    pub fn erase(&self, root: usize, replica: &KeptReplica) -> Result<bool, DirectoryError> {
        let Some(root) = self.roots.get(root) else {
            return Ok(false);
        };
        let (_leaving, key) = (root.leaving.lock(), replica.key());
        if !root.replicas.lock().contains_key(&key) {
            return Ok(false);
        }
        self.remove_files(&root.path, &replica.directory, replica.file.unique)
            .map_err(DirectoryError::io("remove", &replica.directory.path))?;
        self.erased.fetch_add(1, Ordering::AcqRel);
        root.replicas.lock().remove(&key);
        Ok(true)
    }

    fn remove_files(
        &self,
        root: &Path,
        directory: &PartitionDirectory,
        unique: Uuid,
    ) -> io::Result<()> {
        let marked = root.join(suffixed_name(&directory.partition, unique, Role::Deleted));
        let path = match self.fs.rename(&directory.path, &marked) {
            // A full disk may refuse the new name. If the removal is then interrupted, the smaller size marks the copy as damaged.
            Err(error) if reclaiming::is_no_space(&error) => &directory.path,
            Err(error) if error.kind() != io::ErrorKind::NotFound => return Err(error),
            _ => self.fs.sync_dir(root).map(|()| &marked)?,
        };
        match self.fs.remove_dir_all(path) {
            Err(error) if error.kind() != io::ErrorKind::NotFound => Err(error),
            // Some file systems release the blocks only with their next commit.
            _ => self.fs.sync_dir(root),
        }
    }
}

impl LogDirectory {
    /// Replaces the file system with one that wraps it.
    #[doc(hidden)]
    pub fn use_file_system(&mut self, fs: Arc<dyn FileSystem>) {
        self.fs = fs;
    }
}

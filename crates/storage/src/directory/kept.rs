//! [`KeptReplicas`]: the replicas of deleted topics that a node keeps, as `-stray` directories with a [`KeptFile`].
//!
//! Responsible for finding, renaming and erasing them. Not responsible for the decision to keep one, nor for its expiry.
//!
//! K1  a directory has its file before it gets its `-stray` name, and the file counts only under that name
//! K2  a stray without a valid file of a known version is never erased
//! K3  a replica leaves the list under the lock of its root, so it is either erased or brought back
//! K4  a replica with set-aside records is held, and so never erased for space, until it is known to have no open loss
//! K5  the copy of a repartition is never erased for space, since its original is deleted before the copy is served
//! K6  nor is a replica with records from after its deletion, since nobody has deleted those

mod erasing;
mod file;
mod list;
mod quota;
mod reclaiming;
#[cfg(test)]
mod tests;

use std::{
    collections::{BTreeMap, BTreeSet},
    io,
    path::PathBuf,
    sync::{
        Arc,
        atomic::{AtomicBool, AtomicU64, Ordering},
    },
};

use ottla_types::{Mono, PartitionIndex, TopicId, TopicPartition, WallMs, extensions::files};
use parking_lot::Mutex;
use tracing::warn;

pub use self::file::{KEPT, KeptFile};
use self::list::{Key, List};
use super::{
    DirectoryError, LogDirectory, PartitionDirectory, Role,
    batches::{KEPT_WITH_VOLUME, in_parallel, keeping_threads},
    current_name, read, suffixed_name,
};
use crate::fs::{Access, FileSystem, Footprint, remove_leftover, write_whole};

/// The unit in which files and directories are assumed to take space.
const BLOCK: u64 = 4096;

/// A kept replica.
#[derive(Clone, Debug)]
pub struct KeptReplica {
    /// The replica's `-stray` directory.
    pub directory: PartitionDirectory,
    /// The contents of the replica's `ottla.kept`.
    pub file: KeptFile,
    contents: Contents,
}

/// A summary of the files in a replica's directory.
#[derive(Clone, Copy, Debug)]
struct Contents {
    /// The space of the directory and its files, including `ottla.kept`.
    footprint: Footprint,
    segment_bytes: u64,
    /// Whether it may have set-aside records that were committed.
    has_set_aside: bool,
}

impl Contents {
    /// The contents of a directory that has only its `ottla.kept`.
    const EMPTY: Self = Self {
        footprint: Footprint::new(2 * BLOCK, 2),
        segment_bytes: 0,
        has_set_aside: false,
    };
}

/// The kept replicas in all directories of a node.
#[derive(Debug)]
pub struct KeptReplicas {
    /// A file system that does not reclaim space.
    fs: Arc<dyn FileSystem>,
    roots: Vec<Root>,
    /// The topics that an undelete is about to use, with the end of each pin.
    pins: Mutex<BTreeMap<TopicId, Mono>>,
    /// The number of times that replicas were erased.
    erased: AtomicU64,
    /// Held while the room in a quota is probed, or its reserve is released.
    quota_lock: Mutex<()>,
}

/// A log directory, or the directory of the metadata log.
#[derive(Debug, Default)]
struct Root {
    path: PathBuf,
    /// The kept replicas. The lock is never held during I/O.
    replicas: Mutex<List>,
    /// The directories whose removal must be repeated, since an open file has kept them in place.
    busy: Mutex<BTreeSet<PathBuf>>,
    /// The lock that is held while a replica is erased or brought back (K3).
    leaving: Mutex<()>,
    /// The number of replicas that were erased to free space.
    reclaimed: AtomicU64,
    /// Whether the node checks when the directory's quota has room again.
    is_watched: AtomicBool,
    is_at_quota: AtomicBool,
}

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
            quota_lock: Mutex::default(),
        })
    }

    /// Moves the kept replicas among `found` into the list. It takes the deleted directories too, for [`Self::remove_busy`].
    pub fn load(&self, root: usize, found: &mut Vec<PartitionDirectory>) {
        found.retain(|directory| {
            if let (Role::Deleted, Some(root)) = (directory.role, self.roots.get(root)) {
                root.busy.lock().insert(directory.path.clone());
                return false;
            }
            let file = (directory.role == Role::Stray)
                .then(|| self.read_file(directory))
                .flatten();
            let Some(file) = file else {
                return true;
            };
            let contents = self.contents(directory).unwrap_or_else(|error| {
                warn!("The size of a kept replica is unknown: {error}");
                Contents {
                    has_set_aside: true,
                    ..Contents::EMPTY
                }
            });
            self.insert(
                root,
                Arc::new(KeptReplica {
                    directory: directory.clone(),
                    file,
                    contents,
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
            root.replicas.lock().insert(replica);
        }
    }

    /// Keeps the directories of closed logs, durably (K1) and with shared syncs. The size in each file is set here. Returns the
    /// outcome for each.
    ///
    /// # Errors
    /// When a shared sync fails.
    pub fn keep(
        &self,
        (root, handle): (usize, &LogDirectory),
        all: &[(PartitionDirectory, KeptFile)],
    ) -> Result<Vec<Result<(), DirectoryError>>, DirectoryError> {
        let mut written = Vec::from_iter(
            all.iter()
                .map(|(directory, file)| self.write_file(handle, directory, *file)),
        );
        let is_synced = all.len() >= KEPT_WITH_VOLUME
            && self
                .fs
                .sync_volumes(&[handle.path()])
                .map_err(DirectoryError::io("sync the volume of", handle.path()))?;
        if !is_synced {
            let synced = in_parallel(&written, keeping_threads(all.len()), |it| {
                it.as_ref().map_or(Ok(()), |it| self.sync_file(it))
            });
            written = synced
                .into_iter()
                .zip(written)
                .map(|(synced, it)| synced.and(it))
                .collect();
        }
        let ready = Vec::from_iter(
            written
                .iter()
                .flatten()
                .map(|it| (&it.directory, it.file.unique)),
        );
        let mut marked = handle.mark_together(Role::Stray, &ready)?.into_iter();
        let outcomes = written.into_iter().map(|replica| {
            let replica = replica?;
            if let Some(directory) = marked.next().transpose()? {
                self.insert(
                    root,
                    Arc::new(KeptReplica {
                        directory,
                        ..replica
                    }),
                );
            }
            Ok(())
        });
        Ok(outcomes.collect())
    }

    fn write_file(
        &self,
        handle: &LogDirectory,
        directory: &PartitionDirectory,
        mut file: KeptFile,
    ) -> Result<KeptReplica, DirectoryError> {
        let (contents, path) = (self.contents(directory)?, directory.path.join(KEPT));
        file.bytes = contents.segment_bytes;
        let opened = handle.fs.open(&path, Access::Create);
        opened
            .and_then(|it| write_whole(&*it, file.encode().as_bytes()))
            .map_err(DirectoryError::io("write", &path))?;
        Ok(KeptReplica {
            directory: directory.clone(),
            file,
            contents,
        })
    }

    fn sync_file(&self, replica: &KeptReplica) -> Result<(), DirectoryError> {
        let path = replica.directory.path.join(KEPT);
        let synced = self
            .fs
            .open(&path, Access::Read)
            .and_then(|it| it.sync_data());
        synced
            .and_then(|()| self.fs.sync_dir(&replica.directory.path))
            .map_err(DirectoryError::io("sync", &path))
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
        Ok(self.contents(directory)?.segment_bytes)
    }

    fn contents(&self, directory: &PartitionDirectory) -> Result<Contents, DirectoryError> {
        let entries = match self.fs.read_dir(&directory.path) {
            Err(error) if error.kind() == io::ErrorKind::NotFound => Vec::new(),
            entries => entries.map_err(DirectoryError::io("list", &directory.path))?,
        };
        let mut contents = Contents::EMPTY;
        for entry in entries.iter().filter(|it| it.name != KEPT) {
            let (name, len) = (entry.name.to_string_lossy(), entry.metadata.len);
            let has_suffix = |suffix: &str| name.ends_with(suffix);
            contents.footprint =
                contents.footprint + Footprint::new(len.next_multiple_of(BLOCK), 1);
            contents.segment_bytes += if has_suffix(".log") { len } else { 0 };
            contents.has_set_aside |= has_suffix(".truncated") || has_suffix(files::QUARANTINED);
        }
        Ok(contents)
    }

    fn with_list<T: Default>(&self, root: usize, work: impl FnOnce(&mut List) -> T) -> T {
        self.roots
            .get(root)
            .map_or_else(T::default, |it| work(&mut it.replicas.lock()))
    }

    /// Whether no replica is kept.
    #[must_use]
    pub fn is_empty(&self) -> bool {
        self.roots
            .iter()
            .all(|it| it.replicas.lock().all.is_empty())
    }

    /// The space that [`Self::release`] can free in one directory.
    #[must_use]
    pub fn footprint(&self, root: usize) -> Footprint {
        self.with_list(root, |it| it.reclaimable)
    }

    /// The number of replicas in one directory, and the size of their segments.
    #[must_use]
    pub fn totals(&self, root: usize) -> (usize, u64) {
        self.with_list(root, |it| (it.all.len(), it.segment_bytes))
    }

    /// The topics with a replica in one directory that was deleted at `time` or earlier.
    #[must_use]
    pub fn deleted_until(&self, root: usize, time: WallMs) -> BTreeSet<TopicId> {
        self.with_list(root, |list| {
            let old = list.by_age.iter().take_while(|it| it.0 <= time);
            old.map(|(_, key)| key.0).collect()
        })
    }

    /// The names of the topics with held replicas in one directory (K4).
    #[must_use]
    pub fn held_topics(&self, root: usize) -> BTreeSet<String> {
        self.roots.get(root).map_or_else(BTreeSet::new, |root| {
            let list = root.replicas.lock();
            let held = list
                .holds
                .iter()
                .filter(|it| *it.1)
                .filter_map(|it| list.all.get(it.0));
            held.map(|it| String::from(&*it.directory.partition.topic))
                .collect()
        })
    }

    /// Holds the replicas with set-aside records whose partition has an open loss, and ends the other holds (K4).
    pub fn review_holds(&self, has_open_loss: impl Fn((TopicId, PartitionIndex)) -> bool) {
        for root in &self.roots {
            let keys = Vec::from_iter(root.replicas.lock().holds.keys().cloned());
            for key in keys {
                let is_held = has_open_loss((key.0, key.1));
                root.replicas.lock().set_hold(&key, is_held);
            }
        }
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
            .all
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
}

impl LogDirectory {
    /// Replaces the file system with one that wraps it.
    #[doc(hidden)]
    pub fn use_file_system(&mut self, fs: Arc<dyn FileSystem>) {
        self.fs = fs;
    }
}

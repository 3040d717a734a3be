//! One directory of `log.dirs`: its lock, its identity, its checkpoints and its partitions.
//!
//! Not responsible for the files inside a partition directory, nor for `bootstrap.checkpoint` and
//! `quorum-state`. Unknown files are left alone.
//!
//! D1  while a `LogDirectory` exists, no other process that locks `.lock` uses the directory
//! D2  the clean shutdown marker is removed from the disk before `take_clean_shutdown` returns
//! D3  a partition directory is removed only under a name that ends in `-delete`, so that an
//!     interrupted removal is finished at the next start, and its remains are never mistaken for a
//!     partition
//! D4  a partition directory survives a power cut under its old name or its new one
//!
//! ```
//! use std::{path::Path, sync::Arc};
//!
//! use ottla_storage::{
//!     broker::{BrokerEpoch, BrokerId, TopicPartition, Uuid},
//!     broker::directory::{Expected, Identity, LogDirectory, meta_properties},
//!     fs::MemoryFileSystem,
//! };
//!
//! # fn main() -> Result<(), ottla_storage::broker::directory::DirectoryError> {
//! let fs = Arc::new(MemoryFileSystem::new());
//! let identity = Identity {
//!     cluster_id: "0Fk0ga06Tb2VoeKiDpcKAg".to_owned(),
//!     node_id: BrokerId(1),
//! };
//!
//! // First start: format it, use it, leave it clean.
//! let mut directory = LogDirectory::open(fs.clone(), Path::new("/data"))?;
//! directory.complete(&identity, Uuid([7; 16]))?;
//! directory.create_partition(&TopicPartition::new("orders", 0), Uuid([9; 16]))?;
//! directory.mark_clean_shutdown(BrokerEpoch(42))?;
//! drop(directory);
//!
//! // At the next start, it knows its node and whether the shutdown was clean.
//! let directory = LogDirectory::open(fs, Path::new("/data"))?;
//! let properties = directory.meta_properties().into_iter();
//! let found = properties.map(|properties| (directory.path(), properties));
//! assert_eq!(meta_properties::agree(found, Expected::default())?, identity);
//! assert_eq!(directory.take_clean_shutdown()?, Some(BrokerEpoch(42)));
//! assert_eq!(directory.scan()?.partitions.len(), 1);
//! # Ok(())
//! # }
//! ```

pub(crate) mod batches;
pub mod checkpoint;
mod clean_shutdown;
mod error;
pub mod incomplete;
pub mod inventory;
pub mod kept;
pub(crate) mod layout;
pub mod meta_properties;
pub mod partition_metadata;
mod partition_name;
pub mod scrub_state;
mod standalone;
pub(crate) mod start_copy;

use std::{
    ffi::OsString,
    io,
    path::{Path, PathBuf},
    sync::Arc,
};

use checkpoint::share_topics;
use ottla_types::{BrokerEpoch, TopicId, TopicPartition, Uuid, text::Escaped};

pub use self::{
    checkpoint::{OffsetCheckpoint, PartitionOffsets},
    clean_shutdown::CLEAN_SHUTDOWN,
    error::{DirectoryError, MetaPropertiesError, TextFileError},
    layout::{Layout, directory_id},
    meta_properties::{Expected, Identity, META_PROPERTIES, MetaProperties},
    partition_metadata::PARTITION_METADATA,
    partition_name::{Role, current_name, parse_name, suffixed_name},
};
pub use crate::fs::held::LOCK;
use crate::{
    file_names::{UNSYNCED, segment_paths},
    fs::{Access, DirEntry, FileSystem, Lock, Reason, rewrite},
    snapshot::SnapshotId,
};

/// The directory of the metadata log, which is not one of the broker's partitions.
pub const METADATA_LOG: &str = "__cluster_metadata-0";

/// A locked directory of `log.dirs`. Dropping it releases the lock.
#[derive(Debug)]
pub struct LogDirectory {
    fs: Arc<dyn FileSystem>,
    path: PathBuf,
    properties: Option<MetaProperties>,
    locks: Vec<Box<dyn Lock>>,
}

/// A partition's directory.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct PartitionDirectory {
    /// The partition. The topic of a deleted or stray one may be shortened.
    pub partition: TopicPartition,
    /// Its role.
    pub role: Role,
    /// Its path.
    pub path: PathBuf,
}

/// The contents of a log directory.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Scan {
    /// The broker's partitions, in name order.
    pub partitions: Vec<PartitionDirectory>,
    /// The directory of the metadata log, if it is here.
    pub metadata_log: Option<PathBuf>,
    /// Directories that do not belong to Kafka. Apache Kafka refuses to start if there are any.
    pub unknown: Vec<OsString>,
}

impl LogDirectory {
    /// Opens a directory of `log.dirs`: creates it if it does not exist, locks it, and reads its
    /// `meta.properties`.
    ///
    /// # Errors
    /// When another process uses it, its `meta.properties` is invalid, or the disk fails.
    pub fn open(fs: Arc<dyn FileSystem>, path: &Path) -> Result<Self, DirectoryError> {
        make(&*fs, path)?;
        let lock = fs.lock(&path.join(LOCK)).map_err(|error| {
            if error.kind() == io::ErrorKind::WouldBlock {
                DirectoryError::Locked(path.to_owned())
            } else {
                DirectoryError::io("lock", path)(error)
            }
        })?;
        let file = path.join(META_PROPERTIES);
        let properties = match read(&*fs, &file)? {
            Some(bytes) => Some(MetaProperties::parse(&bytes)?),
            None => None,
        };
        Ok(Self {
            fs,
            path: path.to_owned(),
            properties,
            locks: vec![lock],
        })
    }

    /// The path of the directory.
    #[must_use]
    pub fn path(&self) -> &Path {
        &self.path
    }

    /// The cluster and node it belongs to; `None` if it is not formatted.
    #[must_use]
    pub const fn meta_properties(&self) -> Option<&MetaProperties> {
        self.properties.as_ref()
    }

    /// Writes `meta.properties`, durably.
    ///
    /// # Errors
    /// When the disk fails; the old properties still hold.
    pub fn write_meta_properties(
        &mut self,
        properties: MetaProperties,
    ) -> Result<(), DirectoryError> {
        let file = self.path.join(META_PROPERTIES);
        self.fs
            .replace(&file, properties.encode().as_bytes())
            .map_err(DirectoryError::io("write", &file))?;
        self.properties = Some(properties);
        Ok(())
    }

    /// Completes `meta.properties` if the directory is not formatted, has no directory id, or is of
    /// version 0. `new_id` becomes the directory's id if it has none. Returns the id.
    ///
    /// Call it once [`meta_properties::agree`] has accepted all directories of the node.
    ///
    /// # Errors
    /// When the disk fails.
    pub fn complete(&mut self, identity: &Identity, new_id: Uuid) -> Result<Uuid, DirectoryError> {
        let present = self.properties.as_ref();
        let id = present.and_then(|properties| properties.directory_id);
        let completed = MetaProperties::new(identity, id.unwrap_or(new_id));
        if present != Some(&completed) {
            self.write_meta_properties(completed)?;
        }
        Ok(id.unwrap_or(new_id))
    }

    /// Keeps `other` locked for as long as this directory is open.
    pub fn hold_lock_of(&mut self, other: Self) {
        self.locks.extend(other.locks);
    }

    /// Returns the broker epoch if the last shutdown was clean (`NONE` if the marker has no epoch),
    /// and durably removes the clean shutdown marker.
    ///
    /// Call it before anything in the directory is opened.
    ///
    /// # Errors
    /// When the disk fails, or the marker has an unknown version. The directory must then not be
    /// used.
    pub fn take_clean_shutdown(&self) -> Result<Option<BrokerEpoch>, DirectoryError> {
        let file = self.path.join(CLEAN_SHUTDOWN);
        let Some(bytes) = read(&*self.fs, &file)? else {
            return Ok(None);
        };
        if let Some(version) = clean_shutdown::unknown_version(&bytes) {
            let found = format!("version {version}");
            return Err(DirectoryError::UnknownFormat { path: file, found });
        }
        self.fs
            .remove_file(&file)
            .map_err(DirectoryError::io("remove", &file))?;
        self.sync()?;
        Ok(Some(clean_shutdown::parse(&bytes)))
    }

    /// Durably writes the clean shutdown marker.
    ///
    /// Call it last in a shutdown, and only if every log of the directory was closed and every
    /// checkpoint written without an error.
    ///
    /// # Errors
    /// When the disk fails; the next start then recovers the logs.
    pub fn mark_clean_shutdown(&self, broker_epoch: BrokerEpoch) -> Result<(), DirectoryError> {
        let file = self.path.join(CLEAN_SHUTDOWN);
        self.fs
            .replace(&file, clean_shutdown::encode(broker_epoch).as_bytes())
            .map_err(DirectoryError::io("write", &file))
    }

    /// Reads a checkpoint; it is empty if it was never written.
    ///
    /// # Errors
    /// When the file is malformed or cannot be read. Apache Kafka ignores the checkpoint then.
    pub fn read_checkpoint(
        &self,
        checkpoint: OffsetCheckpoint,
    ) -> Result<PartitionOffsets, DirectoryError> {
        let file = self.path.join(checkpoint.file_name());
        match read(&*self.fs, &file)? {
            Some(bytes) => Ok(checkpoint::parse_offsets(&file, &bytes)?),
            None => Ok(PartitionOffsets::new()),
        }
    }

    /// Reads a checkpoint, and logs and ignores a malformed one as Apache Kafka does. An I/O error
    /// is not ignored: without the log start offsets, deleted records would come back.
    ///
    /// # Errors
    /// When the disk fails, or the version is unknown.
    pub fn checkpoint_or_none(
        &self,
        checkpoint: OffsetCheckpoint,
    ) -> Result<PartitionOffsets, DirectoryError> {
        match self.read_checkpoint(checkpoint) {
            Err(error @ DirectoryError::Text(_)) if !error.is_unknown_format() => {
                let effect = match checkpoint {
                    OffsetCheckpoint::RecoveryPoint => "logs are recovered from their start",
                    OffsetCheckpoint::LogStart => "deleted records may be readable again",
                    OffsetCheckpoint::HighWatermark => "high watermarks begin at the log start",
                    OffsetCheckpoint::Cleaner => "logs are compacted from their start",
                };
                // The error quotes a line of any length and content.
                let cause = Escaped(&error).to_string();
                tracing::warn!("Ignoring a damaged checkpoint, so {effect}: {cause:.500}");
                Ok(PartitionOffsets::new())
            }
            read => read,
        }
    }

    /// Replaces a checkpoint, durably.
    ///
    /// # Errors
    /// When the disk fails. The old offsets still hold, or after a failed sync of the directory perhaps
    /// the new ones.
    pub fn write_checkpoint(
        &self,
        checkpoint: OffsetCheckpoint,
        offsets: &PartitionOffsets,
    ) -> Result<(), DirectoryError> {
        let file = self.path.join(checkpoint.file_name());
        self.fs
            .replace(&file, checkpoint::encode_offsets(offsets).as_bytes())
            .map_err(DirectoryError::io("write", &file))
    }

    /// Checks that the directory still exists. For idle directories, where no write would reveal
    /// its loss.
    ///
    /// # Errors
    /// When the directory, or the `meta.properties` of a formatted one, is gone.
    pub fn check_present(&self) -> Result<(), DirectoryError> {
        let path = match self.properties {
            Some(_) => self.path.join(META_PROPERTIES),
            None => self.path.clone(),
        };
        match self.fs.metadata(&path) {
            Ok(_) => Ok(()),
            Err(error) => Err(DirectoryError::io("find", &path)(error)),
        }
    }

    /// Lists the directory, without opening a file.
    ///
    /// # Errors
    /// When the disk fails.
    pub fn scan(&self) -> Result<Scan, DirectoryError> {
        let entries = self
            .fs
            .read_dir(&self.path)
            .map_err(DirectoryError::io("list", &self.path))?;
        let mut scan = Scan::default();
        for entry in entries.into_iter().filter(|entry| entry.metadata.is_dir) {
            let path = self.path.join(&entry.name);
            if entry.name == METADATA_LOG {
                scan.metadata_log = Some(path);
            } else if let Some((partition, role)) = entry.name.to_str().and_then(parse_name) {
                scan.partitions.push(PartitionDirectory {
                    partition,
                    role,
                    path,
                });
            } else if entry.name != REMOTE_INDEX_CACHE {
                scan.unknown.push(entry.name);
            }
        }
        share_topics(scan.partitions.iter_mut().map(|found| &mut found.partition));
        Ok(scan)
    }

    /// Whether a node has been started with the metadata log in this directory: it holds a record, or a
    /// snapshot other than that of the first voters, which is written when the directory is formatted.
    ///
    /// # Errors
    /// When the disk fails.
    pub fn has_metadata_records(&self) -> Result<bool, DirectoryError> {
        has_metadata_records(&*self.fs, &self.path)
    }

    /// Removes every partition directory that is marked as deleted, perhaps by an earlier process.
    /// Returns the removed ones. One that an open file keeps in place stays.
    ///
    /// # Errors
    /// When the disk fails; the next call removes the rest.
    pub fn finish_deletions(&self) -> Result<Vec<PartitionDirectory>, DirectoryError> {
        let mut marked = self.scan()?.partitions;
        marked.retain(|directory| directory.role == Role::Deleted);
        let mut left = marked.clone();
        self.remove_together(&mut left)?;
        marked.retain(|it| !left.contains(it));
        Ok(marked)
    }

    /// The path of a partition's current replica, whether it exists or not.
    #[must_use]
    pub fn partition_path(&self, partition: &TopicPartition) -> PathBuf {
        self.path.join(current_name(partition))
    }

    /// Creates the directory of a partition, with its topic id. It survives a power cut once the
    /// log in it was flushed, or [`Self::sync_partition`] was called. Until then a power cut may
    /// remove it, or leave it [unfinished](Self::is_unfinished). If an earlier call failed
    /// half-way, this one completes it.
    ///
    /// # Errors
    /// When the disk fails, or `Exists`.
    pub fn create_partition(
        &self,
        partition: &TopicPartition,
        topic_id: TopicId,
    ) -> Result<PartitionDirectory, DirectoryError> {
        self.create(partition, Role::Current, current_name(partition), topic_id)
    }

    /// Creates the directory of a replica that will be copied from another log directory, like
    /// [`Self::create_partition`].
    ///
    /// # Errors
    /// When the disk fails, or `Exists`.
    pub fn create_future_partition(
        &self,
        partition: &TopicPartition,
        topic_id: TopicId,
        unique: Uuid,
    ) -> Result<PartitionDirectory, DirectoryError> {
        let name = suffixed_name(partition, unique, Role::Future);
        self.create(partition, Role::Future, name, topic_id)
    }

    fn create(
        &self,
        partition: &TopicPartition,
        role: Role,
        name: String,
        topic_id: TopicId,
    ) -> Result<PartitionDirectory, DirectoryError> {
        let made = PartitionDirectory {
            partition: partition.clone(),
            role,
            path: self.path.join(name),
        };
        let path = &made.path;
        match self.check_free(path) {
            Ok(()) => {}
            Err(DirectoryError::Exists(_)) if self.is_unfinished(&made)? => {}
            Err(error) => return Err(error),
        }
        self.fs
            .create_dir_all(path)
            .map_err(DirectoryError::io("create", path))?;
        let written = partition_metadata::write(&*self.fs, path, topic_id);
        // The next attempt may choose another log directory.
        if written.is_err()
            && let Err(error) = self.remove_unfinished(&made)
        {
            let cause = std::error::Error::source(&error).map(|it| format!(": {it}"));
            let cause = cause.unwrap_or_default();
            tracing::warn!("An unfinished partition directory stays: {error}{cause}");
        }
        written.map(|()| made)
    }

    /// Makes a partition's directory survive a power cut, with its topic id.
    ///
    /// # Errors
    /// When the disk fails.
    pub fn sync_partition(&self, directory: &PartitionDirectory) -> Result<(), DirectoryError> {
        let file = directory.path.join(PARTITION_METADATA);
        let opened = self.fs.open(&file, Access::Read);
        let synced = opened.and_then(|file| file.sync_data());
        if synced.is_err() {
            // A later sync, by the log that is opened here, would succeed without writing these
            // bytes.
            rewrite(&*self.fs, &file).map_err(DirectoryError::io("rewrite", &file))?;
        }
        synced.map_err(DirectoryError::io("sync", &file))?;
        self.fs
            .sync_dir(&directory.path)
            .map_err(DirectoryError::io("sync", &directory.path))?;
        self.sync()
    }

    /// Whether a power cut left the directory half created: without a topic id and without a
    /// record.
    ///
    /// # Errors
    /// When the disk fails.
    pub fn is_unfinished(&self, directory: &PartitionDirectory) -> Result<bool, DirectoryError> {
        let path = &directory.path;
        let entries = self.fs.read_dir(path);
        let entries = entries.map_err(DirectoryError::io("list", path))?;
        let may_be_there = |entry: &DirEntry| {
            entry.name == PARTITION_METADATA
                || entry.name == UNSYNCED
                || (entry.name == FIRST_SEGMENT && entry.metadata.len == 0)
        };
        Ok(
            entries.iter().all(may_be_there)
                && partition_metadata::read(&*self.fs, path)?.is_none(),
        )
    }

    /// Removes a partition directory if it is [unfinished](Self::is_unfinished), and returns whether it was. A
    /// power cut may bring it back.
    ///
    /// # Errors
    /// When the disk fails.
    pub fn remove_unfinished(
        &self,
        directory: &PartitionDirectory,
    ) -> Result<bool, DirectoryError> {
        Ok(self.is_unfinished(directory)? && remove_unless_busy(&*self.fs, &directory.path)?)
    }

    /// Whether a partition directory has a segment file.
    ///
    /// # Errors
    /// When the disk fails.
    pub fn has_segments(&self, directory: &PartitionDirectory) -> Result<bool, DirectoryError> {
        let segments = segment_paths(&*self.fs, &directory.path);
        Ok(!segments
            .map_err(DirectoryError::io("list", &directory.path))?
            .is_empty())
    }

    /// Gives an [unfinished](Self::is_unfinished) directory its topic id.
    ///
    /// # Errors
    /// When the disk fails.
    pub fn finish_partition(
        &self,
        directory: &PartitionDirectory,
        topic_id: TopicId,
    ) -> Result<(), DirectoryError> {
        partition_metadata::write(&*self.fs, &directory.path, topic_id)
    }

    /// Renames a partition directory to mark it as deleted, durably.
    ///
    /// # Errors
    /// When the disk fails.
    pub fn mark_deleted(
        &self,
        directory: &PartitionDirectory,
        unique: Uuid,
    ) -> Result<PartitionDirectory, DirectoryError> {
        let name = suffixed_name(&directory.partition, unique, Role::Deleted);
        self.rename(directory, Role::Deleted, name)
    }

    /// Renames a partition directory to mark it as stray, durably.
    ///
    /// # Errors
    /// When the disk fails.
    pub fn mark_stray(
        &self,
        directory: &PartitionDirectory,
        unique: Uuid,
    ) -> Result<PartitionDirectory, DirectoryError> {
        let name = suffixed_name(&directory.partition, unique, Role::Stray);
        self.rename(directory, Role::Stray, name)
    }

    /// Makes a future replica the current one, durably. The former current replica is in another log
    /// directory, and must be marked as deleted afterwards.
    ///
    /// # Errors
    /// When the disk fails, or `Exists`.
    pub fn promote_future(
        &self,
        directory: &PartitionDirectory,
    ) -> Result<PartitionDirectory, DirectoryError> {
        self.rename(directory, Role::Current, current_name(&directory.partition))
    }

    /// Renames partition directories to mark them as deleted or stray, with one sync. Returns the outcome for each.
    ///
    /// # Errors
    /// When the sync fails.
    #[doc(hidden)]
    pub fn mark_together(
        &self,
        role: Role,
        all: &[(&PartitionDirectory, Uuid)],
    ) -> Result<Vec<Result<PartitionDirectory, DirectoryError>>, DirectoryError> {
        let marked = Vec::from_iter(all.iter().map(|(it, unique)| {
            self.rename_unsynced(it, role, suffixed_name(&it.partition, *unique, role))
        }));
        if marked.iter().any(Result::is_ok) {
            self.sync()?;
        }
        Ok(marked)
    }

    fn rename(
        &self,
        directory: &PartitionDirectory,
        role: Role,
        name: String,
    ) -> Result<PartitionDirectory, DirectoryError> {
        let renamed = self.rename_unsynced(directory, role, name)?;
        self.sync().map(|()| renamed)
    }

    fn rename_unsynced(
        &self,
        directory: &PartitionDirectory,
        role: Role,
        name: String,
    ) -> Result<PartitionDirectory, DirectoryError> {
        let path = self.path.join(name);
        self.check_free(&path)?;
        self.fs
            .rename(&directory.path, &path)
            .map_err(DirectoryError::io("rename", &directory.path))?;
        Ok(PartitionDirectory {
            partition: directory.partition.clone(),
            role,
            path,
        })
    }

    /// Removes a partition directory that is marked as deleted, durably.
    ///
    /// # Errors
    /// When the disk fails: [`finish_deletions`](Self::finish_deletions) removes the rest. `NotDeleted`
    /// if it is not marked.
    pub fn remove(&self, directory: &PartitionDirectory) -> Result<(), DirectoryError> {
        if directory.role != Role::Deleted {
            return Err(DirectoryError::NotDeleted(directory.path.clone()));
        }
        self.remove_all(&directory.path)?;
        self.sync()
    }

    /// Like [`Self::remove`], with one sync. It leaves the directories in `marked` that need another attempt.
    ///
    /// # Errors
    /// Those of [`Self::remove`], except that an open file keeps a directory in place.
    #[doc(hidden)]
    pub fn remove_together(
        &self,
        marked: &mut Vec<PartitionDirectory>,
    ) -> Result<(), DirectoryError> {
        let mut busy = Vec::new();
        for directory in &*marked {
            if directory.role != Role::Deleted {
                return Err(DirectoryError::NotDeleted(directory.path.clone()));
            }
            if !remove_unless_busy(&*self.fs, &directory.path)? {
                busy.push(directory.clone());
            }
        }
        if busy.len() < marked.len() {
            self.sync()?;
        }
        *marked = busy;
        Ok(())
    }

    /// Creates the directory of an open partition and its `partition.metadata` again, if somebody has deleted them. The log syncs them.
    ///
    /// # Errors
    /// When the disk fails, or this log directory is gone.
    #[doc(hidden)]
    pub fn restore_partition(&self, path: &Path, topic: TopicId) -> Result<(), DirectoryError> {
        self.check_present()?;
        if partition_metadata::read(&*self.fs, path)?.is_none() {
            let created = self.fs.create_dir_all(path);
            created.map_err(DirectoryError::io("create", path))?;
            partition_metadata::write(&*self.fs, path, topic)?;
        }
        Ok(())
    }

    fn remove_all(&self, path: &Path) -> Result<(), DirectoryError> {
        match Reason::TopicDeleted.apply(|| self.fs.remove_dir_all(path)) {
            Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(()),
            result => result.map_err(DirectoryError::io("remove", path)),
        }
    }

    fn check_free(&self, path: &Path) -> Result<(), DirectoryError> {
        match self.fs.metadata(path) {
            Ok(_) => Err(DirectoryError::Exists(path.to_owned())),
            Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(()),
            Err(error) => Err(DirectoryError::io("look at", path)(error)),
        }
    }

    fn sync(&self) -> Result<(), DirectoryError> {
        self.fs
            .sync_dir(&self.path)
            .map_err(DirectoryError::io("sync", &self.path))
    }
}

/// Like [`LogDirectory::has_metadata_records`], for a directory that is not open and may not exist.
///
/// # Errors
/// When the disk fails.
pub fn has_metadata_records(fs: &dyn FileSystem, directory: &Path) -> Result<bool, DirectoryError> {
    let path = directory.join(METADATA_LOG);
    let entries = match fs.read_dir(&path) {
        Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(false),
        entries => entries.map_err(DirectoryError::io("list", &path))?,
    };
    Ok(entries.iter().any(|entry| {
        let name = entry.name.to_string_lossy();
        let snapshot = SnapshotId::parse(&name);
        (name.ends_with(".log") && entry.metadata.len > 0)
            || snapshot.is_some_and(|id| id != SnapshotId::BOOTSTRAP)
    }))
}

/// Creates a directory and all missing ones above it, each durably.
fn make(fs: &dyn FileSystem, path: &Path) -> Result<(), DirectoryError> {
    match fs.metadata(path) {
        Ok(metadata) if metadata.is_dir => Ok(()),
        Ok(_) => Err(DirectoryError::NotADirectory(path.to_owned())),
        Err(error) if error.kind() == io::ErrorKind::NotFound => {
            if let Some(parent) = path.parent().filter(|parent| *parent != Path::new("")) {
                make(fs, parent)?;
            }
            fs.create_dir_all(path)
                .map_err(DirectoryError::io("create", path))?;
            match path.parent() {
                Some(parent) => fs
                    .sync_dir(parent)
                    .map_err(DirectoryError::io("sync", parent)),
                None => Ok(()),
            }
        }
        Err(error) => Err(DirectoryError::io("look at", path)(error)),
    }
}

/// Removes a directory, and returns whether it is gone. NFS and FUSE keep a removed file under a hidden name while it is
/// open, and refuse to remove its directory until then.
fn remove_unless_busy(fs: &dyn FileSystem, path: &Path) -> Result<bool, DirectoryError> {
    use io::ErrorKind::{DirectoryNotEmpty, NotFound, ResourceBusy};
    match Reason::TopicDeleted.apply(|| fs.remove_dir_all(path)) {
        Err(error) if matches!(error.kind(), DirectoryNotEmpty | ResourceBusy) => {
            tracing::debug!("{} is still in use: {error}", path.display());
            Ok(false)
        }
        Err(error) if error.kind() != NotFound => Err(DirectoryError::io("remove", path)(error)),
        _ => Ok(true),
    }
}

/// Reads a file; `None` if there is none.
pub(crate) fn read(fs: &dyn FileSystem, file: &Path) -> Result<Option<Vec<u8>>, DirectoryError> {
    match fs.read(file) {
        Ok(bytes) => Ok(Some(bytes)),
        Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(None),
        Err(error) => Err(DirectoryError::io("read", file)(error)),
    }
}

/// The first file of a new log.
const FIRST_SEGMENT: &str = "00000000000000000000.log";

/// Where Apache Kafka keeps the indexes of segments in remote storage.
const REMOTE_INDEX_CACHE: &str = "remote-log-index-cache";

#[cfg(test)]
mod tests;

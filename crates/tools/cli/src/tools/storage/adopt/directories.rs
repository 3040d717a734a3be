//! The log directories that are adopted: the cluster and node that they belong to, and the partitions in
//! them.

use std::{
    path::{Path, PathBuf},
    sync::Arc,
};

use ottla_config::BrokerConfig;
use ottla_storage::{
    broker::{
        LogSummary,
        directory::{
            DirectoryError, Expected, Identity, Layout, LogDirectory, META_PROPERTIES,
            MetaPropertiesError, PartitionDirectory, Role, inventory::DIRECTORIES, meta_properties,
            parse_name, partition_metadata,
        },
    },
    fs::{FileSystem, OsFileSystem},
};
use ottla_types::{ProducerId, TopicId, Uuid};

use super::{configs::TRANSACTIONS_TOPIC, producers, terse, topics::FoundPartition};
use crate::{
    shared::{random::random_uuid, tool_error::ToolError},
    tools::storage::failed,
};

/// A log directory that this process has locked.
struct Directory {
    handle: LogDirectory,
    /// The id that it has, or will get.
    id: Uuid,
    /// Whether it is one of `log.dirs`, and not of the metadata log alone.
    is_data: bool,
}

/// All log directories of a node.
pub(super) struct Directories {
    pub(super) fs: Arc<dyn FileSystem>,
    all: Vec<Directory>,
    /// Where the metadata log will be.
    pub(super) metadata_path: PathBuf,
}

/// The content of the log directories.
#[derive(Debug, Default)]
pub(super) struct Found {
    pub(super) partitions: Vec<FoundPartition>,
    /// The highest producer id that their records, or their transactional ids, have.
    pub(super) last_producer: Option<ProducerId>,
}

impl Directories {
    /// Locks the directories.
    ///
    /// # Errors
    /// When a server uses one, or a disk may not be mounted.
    pub(super) fn open(config: &BrokerConfig) -> Result<Self, ToolError> {
        let fs: Arc<dyn FileSystem> = Arc::new(OsFileSystem);
        let metadata_path = PathBuf::from(&config.metadata_log.dir);
        let mut paths: Vec<PathBuf> = config.logs.dirs.iter().map(PathBuf::from).collect();
        let data_count = paths.len();
        if let Some(path) = paths.iter().find(|path| !path.is_dir()) {
            let path = path.display();
            return Err(terse(format_args!("Log directory {path} does not exist.")));
        }
        check_all_present(&*fs, &Layout::of(config))?;
        if !paths.contains(&metadata_path) {
            paths.push(metadata_path.clone());
        }
        let mut all = Vec::new();
        for (place, path) in paths.iter().enumerate() {
            let handle = LogDirectory::open(Arc::clone(&fs), path).map_err(failed)?;
            let properties = handle.meta_properties();
            let id = match properties.and_then(|properties| properties.directory_id) {
                Some(id) => id,
                None => random_uuid()?,
            };
            let is_data = place < data_count;
            all.push(Directory {
                handle,
                id,
                is_data,
            });
        }
        Ok(Self {
            fs,
            all,
            metadata_path,
        })
    }

    /// Whether a node has been started with these directories, so that its metadata log names its topics.
    pub(super) fn have_metadata_log(&self) -> Result<bool, ToolError> {
        let mut metadata = self.all.iter().filter(|dir| self.holds_metadata(dir));
        let directory = metadata.next().map(|directory| &directory.handle);
        let has_records = directory.map_or(Ok(false), LogDirectory::has_metadata_records);
        has_records.map_err(failed)
    }

    fn holds_metadata(&self, directory: &Directory) -> bool {
        directory.handle.path() == self.metadata_path
    }

    /// The id of the directory of the metadata log.
    pub(super) fn metadata_id(&self) -> Uuid {
        let mut metadata = self.all.iter().filter(|dir| self.holds_metadata(dir));
        metadata.next().map_or(Uuid::ZERO, |directory| directory.id)
    }

    /// The cluster and the node to which the directories belong. A cluster from before Apache Kafka 0.10.1
    /// has no id, and gets one.
    pub(super) fn identity(&self, expected: Expected) -> Result<Identity, ToolError> {
        let (cluster_id, node_id) = (expected.cluster_id.clone(), expected.node_id);
        let found = self.all.iter().filter_map(|directory| {
            let properties = directory.handle.meta_properties()?;
            Some((directory.handle.path(), properties))
        });
        match meta_properties::agree(found, expected) {
            Err(MetaPropertiesError::NoneReadable | MetaPropertiesError::NoClusterId) => {
                Ok(Identity {
                    cluster_id: cluster_id
                        .map_or_else(|| random_uuid().map(|id| id.to_string()), Ok)?,
                    node_id: node_id.ok_or_else(|| terse("node.id is not set."))?,
                })
            }
            Err(MetaPropertiesError::ForeignNode {
                file,
                expected,
                found,
            }) => Err(terse(format_args!(
                "{} is of node {found}, but the configuration is of node {expected}. \
                 Set broker.id or node.id in it to {found}.",
                file.display()
            ))),
            agreed => agreed.map_err(failed),
        }
    }

    /// Finds the partitions in all directories. Skips those that were deleted, are stray, or are being moved.
    pub(super) fn find_partitions(&self) -> Result<Found, ToolError> {
        let mut found = Found::default();
        for directory in self.all.iter().filter(|directory| directory.is_data) {
            for partition in directory.handle.scan().map_err(failed)?.partitions {
                if partition.role == Role::Current {
                    self.add(&mut found, directory.id, partition)?;
                }
            }
        }
        Ok(found)
    }

    fn add(
        &self,
        found: &mut Found,
        log_dir: Uuid,
        directory: PartitionDirectory,
    ) -> Result<(), ToolError> {
        let path: &Path = &directory.path;
        let summary = LogSummary::read(&*self.fs, path).map_err(failed)?;
        found.last_producer = found.last_producer.max(summary.producer_id);
        if &*directory.partition.topic == TRANSACTIONS_TOPIC {
            let highest = producers::highest(&*self.fs, path).map_err(failed)?;
            found.last_producer = found.last_producer.max(highest);
        }
        found.partitions.push(FoundPartition {
            log_dir,
            topic_id: partition_metadata::read(&*self.fs, path).map_err(failed)?,
            leader_epoch: summary.leader_epoch,
            directory,
        });
        Ok(())
    }

    /// Writes and syncs the topic id of a partition directory that has none. It may be a standalone log, with its own log start offset.
    pub(super) fn give_topic_id(
        &self,
        found: &FoundPartition,
        id: TopicId,
    ) -> Result<(), ToolError> {
        let holder = self.all.iter().find(|dir| dir.id == found.log_dir);
        match holder.filter(|_| found.topic_id.is_none()) {
            Some(Directory { handle, .. }) => handle
                .inherit_log_start(&found.directory)
                .and_then(|()| handle.finish_partition(&found.directory, id))
                .and_then(|()| handle.sync_partition(&found.directory))
                .map_err(failed),
            None => Ok(()),
        }
    }

    /// Writes `meta.properties` to each directory, in the version that KRaft needs.
    pub(super) fn give_identity(&mut self, identity: &Identity) -> Result<(), ToolError> {
        for Directory { handle, id, .. } in &mut self.all {
            handle.complete(identity, *id).map_err(failed)?;
        }
        Ok(())
    }
}

/// Fails if a disk may be missing or in the wrong place. The topics would lack its partitions, or be created beside
/// a metadata log that still exists.
fn check_all_present(fs: &dyn FileSystem, layout: &Layout) -> Result<(), ToolError> {
    let has = |directory: &Path, file: &str| directory.join(file).exists();
    for path in layout.all().filter(|path| !has(path, META_PROPERTIES)) {
        let is_missed = if layout.is_data(path) {
            let entries = fs.read_dir(path).map_err(failed)?;
            let mut names = entries.iter().filter_map(|entry| entry.name.to_str());
            let has_partitions = names.any(|name| parse_name(name).is_some());
            !has_partitions && layout.all().any(|other| has(other, META_PROPERTIES))
        } else {
            // A broker that used ZooKeeper had no directory for the metadata log.
            layout.all().any(|other| has(other, DIRECTORIES))
        };
        if is_missed {
            let error = DirectoryError::NotFormatted(path.to_owned());
            return Err(terse(format_args!(
                "{error} If the disk is new, format it, or leave it out of log.dirs."
            )));
        }
    }
    layout.check_metadata_log(fs).map_err(failed)?;
    layout.check_confirmed(fs).map_err(failed)
}

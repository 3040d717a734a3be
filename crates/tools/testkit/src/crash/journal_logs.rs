//! Opens a log directory with a journal, as a node does.

use std::{collections::BTreeMap, error::Error, io::ErrorKind, path::Path, sync::Arc};

use ottla_storage::{
    Log, LogConfig, OpenState,
    broker::{
        directory::{LogDirectory, OffsetCheckpoint, PartitionDirectory, Role, partition_metadata},
        journal::Leftover,
    },
    fs::FileSystem,
};
use ottla_types::{Offset, TopicId, TopicPartition, Uuid};

use super::{
    contents::at, directory_scenario::identity, journal_scenario::JournalPromise,
    log_scenario::config,
};

pub(super) const DIRECTORY: &str = "/data";
/// The id that all journals of these scenarios have in their header.
pub(super) const NODE: Uuid = Uuid([8; 16]);

/// The log directory after a start.
pub(super) struct Started {
    pub(super) directory: LogDirectory,
    pub(super) logs: BTreeMap<&'static str, Log>,
    /// Topic ids of partitions that are not in the metadata.
    pub(super) strays: Vec<TopicId>,
}

pub(super) type StartError = Box<dyn Error + Send + Sync>;

/// The settings of the logs. All records have different keys, so compaction changes files, but no records.
pub(super) fn log_config() -> LogConfig {
    LogConfig {
        compact: true,
        ..config()
    }
}

pub(super) fn partition(topic: &str) -> TopicPartition {
    TopicPartition::new(topic, 0)
}

/// Writes the journal back, and opens the logs. `promise` replaces the metadata of the node.
pub(super) fn start(
    fs: &Arc<dyn FileSystem>,
    promise: &JournalPromise,
) -> Result<Started, StartError> {
    let mut directory = LogDirectory::open(Arc::clone(fs), Path::new(DIRECTORY))?;
    directory.complete(&identity(), Uuid([7; 16]))?;
    if let Some(left) = Leftover::find(fs, directory.path())? {
        assert!(
            left.is_empty() || left.is_of(NODE),
            "the journal of another node"
        );
        left.write_back()?;
    }
    let is_clean = directory.take_clean_shutdown()?.is_some();
    directory.finish_deletions()?;
    let strays = remove_strays(fs, &directory, promise)?;
    let recovery_points = directory.checkpoint_or_none(OffsetCheckpoint::RecoveryPoint)?;
    let log_starts = directory.checkpoint_or_none(OffsetCheckpoint::LogStart)?;
    let mut logs = BTreeMap::new();
    for topic in promise.topics.keys() {
        let partition = partition(topic);
        let path = directory.partition_path(&partition);
        match fs.metadata(&path) {
            Err(error) if error.kind() == ErrorKind::NotFound => continue,
            found => drop(found?),
        }
        let state = OpenState {
            clean: is_clean,
            recovery_point: recovery_points
                .get(&partition)
                .copied()
                .unwrap_or(Offset(0)),
            log_start_offset: log_starts.get(&partition).copied().unwrap_or(Offset(0)),
            now: at(0),
        };
        let (log, _) = Log::open(Arc::clone(fs), path, log_config(), state)?;
        logs.insert(*topic, log);
    }
    Ok(Started {
        directory,
        logs,
        strays,
    })
}

/// Removes or renames partitions that the metadata does not have in this log directory.
fn remove_strays(
    fs: &Arc<dyn FileSystem>,
    directory: &LogDirectory,
    promise: &JournalPromise,
) -> Result<Vec<TopicId>, StartError> {
    let all = directory.scan()?.partitions;
    let (copies, others): (Vec<_>, Vec<_>) = all
        .into_iter()
        .partition(|found| found.role == Role::Future);
    let is_stray = |found: &&PartitionDirectory| found.role == Role::Stray;
    let mut set_aside = others.iter().filter(is_stray).count();
    let mut strays = Vec::new();
    for found in others.iter().filter(|found| found.role == Role::Current) {
        let id = partition_metadata::read(&**fs, &found.path)?;
        let has_copy = copies.iter().any(|copy| copy.partition == found.partition);
        match promise.topics.get(&*found.partition.topic) {
            Some(topic) if topic.has_complete_copy && has_copy => remove(directory, found)?,
            Some(topic) if id == Some(topic.id) => {}
            Some(topic) if directory.is_unfinished(found)? => {
                directory.finish_partition(found, topic.id)?;
            }
            _ => {
                strays.extend(id);
                set_aside += 1;
                directory.mark_stray(found, Uuid([u8::try_from(set_aside)?; 16]))?;
            }
        }
    }
    for copy in &copies {
        match promise.topics.get(&*copy.partition.topic) {
            Some(topic) if topic.has_complete_copy => drop(directory.promote_future(copy)?),
            _ => remove(directory, copy)?,
        }
    }
    Ok(strays)
}

fn remove(directory: &LogDirectory, found: &PartitionDirectory) -> Result<(), StartError> {
    let marked = directory.mark_deleted(found, Uuid([250; 16]))?;
    Ok(directory.remove(&marked)?)
}

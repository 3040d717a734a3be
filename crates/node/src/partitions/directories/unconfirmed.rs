//! Log directories that a start has formatted by itself, beside formatted ones.
//!
//! Such a directory may be a new disk, or the mount point of a disk that is not mounted. Replicas that have a leader
//! elsewhere are copied in both cases. A partition without other replicas would start empty and reuse its offsets, so
//! it stays offline until the operator mounts the disk or deletes the directory's marker file.

use std::{
    collections::BTreeSet,
    io,
    path::{Path, PathBuf},
};

use ottla_metadata::{Image, Partition as PartitionRecord};
use ottla_storage::{
    directory::{DirectoryError as StorageDirectoryError, LogDirectory},
    fs::FileSystem,
};
use ottla_types::{TopicPartition, Uuid};
use tracing::{error, warn};

use super::{Directories, paths};
use crate::support::Summary;

const MARKER: &str = "ottla.unconfirmed";

/// Creates the marker file. Must precede the formatting, so that a crash cannot confirm the directory.
pub(crate) fn mark_unconfirmed(
    fs: &dyn FileSystem,
    directory: &Path,
) -> Result<(), StorageDirectoryError> {
    let path = directory.join(MARKER);
    fs.replace(&path, b"")
        .map_err(|source| StorageDirectoryError::Io {
            operation: "write",
            path,
            source,
        })
}

#[derive(Debug, Default)]
pub(super) struct Unconfirmed {
    markers: Vec<PathBuf>,
    /// The partitions that were not recreated.
    withheld: BTreeSet<TopicPartition>,
}

impl Unconfirmed {
    pub(super) fn find(fs: &dyn FileSystem, directories: &[LogDirectory]) -> Self {
        let paths = directories.iter().map(|it| it.path().join(MARKER));
        let is_absent = |path: &Path| {
            fs.metadata(path)
                .is_err_and(|it| it.kind() == io::ErrorKind::NotFound)
        };
        Self {
            markers: paths.filter(|path| !is_absent(path)).collect(),
            withheld: BTreeSet::new(),
        }
    }
}

impl Directories {
    /// Whether a partition must stay offline because its only replica, in the directory `assigned`, may be on a disk
    /// that is not mounted.
    pub(crate) fn withhold(
        &self,
        name: &TopicPartition,
        record: &PartitionRecord,
        assigned: Uuid,
    ) -> bool {
        let is_lost = record.replicas.len() == 1
            && self.is_gone(assigned)
            && self.unclaimed.index_of(name).is_none();
        let mut unconfirmed = self.unconfirmed.lock();
        let is_withheld = is_lost && !unconfirmed.markers.is_empty();
        if is_withheld {
            unconfirmed.withheld.insert(name.clone());
        }
        is_withheld
    }

    /// Reports the withheld partitions. If there are none, the directories were only added, and lose their markers.
    pub(super) fn confirm_directories(&self, image: &Image) {
        let mut unconfirmed = self.unconfirmed.lock();
        let withheld = unconfirmed.withheld.iter();
        let names: Summary = withheld
            .filter(|it| image.topics().by_name(&it.topic).is_some())
            .collect();
        if let Some(count) = names.count() {
            error!(
                "{count} partition(s) stay offline, because their only replica is in a log directory that is gone \
                 ({names}). If a disk is not mounted, stop this node and mount it. If it is lost, delete {} and \
                 restart the node: the partitions then start empty.",
                paths(&unconfirmed.markers)
            );
            return;
        }
        // No log is recreated while a directory is offline, so it is still unknown whether a replica is lost.
        if !self.unopened.is_empty() || self.failed().next().is_some() {
            return;
        }
        let markers = std::mem::take(&mut unconfirmed.markers);
        drop(unconfirmed);
        for marker in markers {
            if let Err(error) = self.fs.remove_file(&marker) {
                warn!("Cannot remove {}: {error}", marker.display());
            }
        }
    }
}

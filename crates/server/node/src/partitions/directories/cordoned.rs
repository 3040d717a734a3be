//! Cordoned log directories, in which no new replicas are placed.
//!
//! Spec: KIP-1066; `cordoned.log.dirs`.

use std::sync::atomic::Ordering;

use ottla_config::BrokerConfig;
use ottla_metadata::MetadataVersion;
use ottla_types::Uuid;

use super::{Directories, Directory};

/// The value of `cordoned.log.dirs` that means all directories.
const ALL: &str = "*";

impl Directory {
    /// Whether it is cordoned: no new replicas are placed in it. That includes a directory that may be the mount point
    /// of a disk that is not mounted.
    #[must_use]
    pub fn is_cordoned(&self) -> bool {
        self.is_cordoned.load(Ordering::Relaxed) || self.is_unconfirmed()
    }
}

impl Directories {
    /// Applies `cordoned.log.dirs`. At a metadata version at which the controller would not honour it, no directory counts
    /// as cordoned, but new replicas still go to the others if there are any.
    pub(crate) fn cordon(&self, config: &BrokerConfig, version: MetadataVersion) {
        let paths = &config.logs.cordoned_dirs;
        let dir_indexes: Vec<usize> = paths
            .iter()
            .filter_map(|path| self.index_of(path))
            .collect();
        let is_all = paths.iter().any(|path| path == ALL);
        for (dir_index, directory) in self.all.iter().enumerate() {
            let is_named = is_all || dir_indexes.contains(&dir_index);
            let is_cordoned = is_named && version.has_cordoned_directories();
            directory.is_avoided.store(is_named, Ordering::Relaxed);
            directory.is_cordoned.store(is_cordoned, Ordering::Relaxed);
        }
    }

    /// Ids of the cordoned directories.
    #[must_use]
    pub fn cordoned(&self) -> Vec<Uuid> {
        let cordoned = self.all.iter().filter(|directory| directory.is_cordoned());
        cordoned.map(Directory::id).collect()
    }
}

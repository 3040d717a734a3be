//! [`SetAsideFiles`]: the set-aside files of one log directory that may be removed to free space.
//!
//! A file is listed only after a review has found it spare, so one that could not be checked stays.

use std::{collections::BTreeMap, io, path::PathBuf};

use ottla_storage::{
    broker::{Footprint, Reason, directory::inventory::ReplicaId},
    fs::{DirEntry, FileSystem},
};
use parking_lot::Mutex;
use tracing::{info, warn};

use super::{CurrentLog, Partition};

/// The spare files of a log directory. Its lock is never held during a call to the disk.
#[derive(Debug, Default)]
pub(crate) struct SetAsideFiles(Mutex<Files>);

#[derive(Debug, Default)]
struct Files {
    /// The files of each replica that has any, the oldest last.
    by_replica: BTreeMap<ReplicaId, Vec<SpareFile>>,
    total: Footprint,
}

#[derive(Debug)]
struct SpareFile {
    path: PathBuf,
    modified_ms: i64,
    size: Footprint,
}

impl Files {
    fn take(&mut self, id: ReplicaId) -> Vec<SpareFile> {
        let files = self.by_replica.remove(&id).unwrap_or_default();
        self.total = self.total - files.iter().map(|it| it.size).sum();
        files
    }

    fn set(&mut self, id: ReplicaId, mut files: Vec<SpareFile>) {
        self.take(id);
        if !files.is_empty() {
            files.sort_by_key(|it| std::cmp::Reverse(it.modified_ms));
            self.total = self.total + files.iter().map(|it| it.size).sum();
            self.by_replica.insert(id, files);
        }
    }

    fn pop_oldest(&mut self) -> Option<SpareFile> {
        let (&id, _) = self
            .by_replica
            .iter()
            .min_by_key(|(_, files)| files.last().map(|it| it.modified_ms))?;
        let mut files = self.take(id);
        let oldest = files.pop();
        self.set(id, files);
        oldest
    }
}

impl SetAsideFiles {
    /// The space that [`Self::release`] can free.
    pub(crate) fn footprint(&self) -> Footprint {
        self.0.lock().total
    }

    /// Removes the oldest files until they add up to `amount`. Returns whether any was removed.
    pub(crate) fn release(&self, fs: &dyn FileSystem, mut amount: Footprint) -> bool {
        let mut has_removed = false;
        while !amount.is_zero() {
            let Some(file) = self.0.lock().pop_oldest() else {
                break;
            };
            let path = file.path.display();
            match Reason::HeldElsewhere.remove(fs, &file.path) {
                Ok(()) => {
                    info!("Removed the set-aside records in {path} to free space.");
                    (amount, has_removed) = (amount - file.size, true);
                }
                Err(error) if error.kind() == io::ErrorKind::NotFound => {}
                Err(error) => warn!("Cannot remove {path} to free space: {error}"),
            }
        }
        has_removed
    }

    /// Takes the files of a replica off the list.
    pub(super) fn forget(&self, id: ReplicaId) {
        self.0.lock().take(id);
    }
}

impl Partition {
    /// Replaces the list of the spare files of `log`, unless the partition was deleted or moved meanwhile.
    pub(crate) fn list_spare_files(&self, log: &CurrentLog, entries: &[DirEntry]) {
        let spare = entries.iter().map(|it| SpareFile {
            path: log.dir().join(&it.name),
            modified_ms: it.metadata.modified_ms,
            size: Footprint::new(it.metadata.len, 1),
        });
        let mut files = log.0.space.set_aside().0.lock();
        if !self.is_retired() && log.is(&self.log()) {
            files.set(self.id(), spare.collect());
        }
    }

    /// Keeps the budget from removing any file of this partition until its next review.
    pub(crate) fn unlist_spare_files(&self) {
        self.log.load().space.set_aside().forget(self.id());
    }
}

#[cfg(test)]
mod tests {
    use ottla_storage::fs::MemoryFileSystem;
    use ottla_types::{PartitionIndex, Uuid};

    use super::*;

    #[test]
    fn the_oldest_listed_files_go_first() {
        let (fs, files) = (MemoryFileSystem::new(), SetAsideFiles::default());
        fs.create_dir_all("/data".as_ref()).unwrap();
        let file = |modified_ms| {
            let path = PathBuf::from(format!("/data/{modified_ms}"));
            fs.replace(&path, &[0; 10]).unwrap();
            SpareFile {
                path,
                modified_ms,
                size: Footprint::new(10, 1),
            }
        };
        let id = |index| (Uuid([1; 16]), PartitionIndex(index));
        for (index, times) in [(0, [3, 6]), (1, [5, 4]), (2, [1, 2])] {
            files.0.lock().set(id(index), times.map(file).into());
        }
        files.forget(id(2));
        assert!(files.release(&fs, Footprint::new(11, 0)));
        assert_eq!(files.footprint(), Footprint::new(20, 2));
        let left = fs.read_dir("/data".as_ref()).unwrap();
        assert_eq!(
            Vec::from_iter(left.into_iter().map(|it| it.name)),
            ["1", "2", "5", "6"]
        );
    }
}

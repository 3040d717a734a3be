//! Ottla's files that record what a node has had, so that a later start notices what is missing.
//!
//! Apache Kafka ignores them. They never cause a deletion, and without them only the protection is lost. Each is a
//! line `version 1`, followed by one entry per line. Malformed and incomplete lines are skipped, since entries are
//! also appended without a sync.

#[doc(hidden)]
pub mod handover;
#[doc(hidden)]
pub mod last_change;
#[doc(hidden)]
pub mod topic_use;

use std::{
    collections::{BTreeMap, BTreeSet},
    io::{self, IoSlice},
    path::{Path, PathBuf},
};

use ottla_records::crc32c;
use ottla_types::{LeaderEpoch, PartitionIndex, TopicId, Uuid, extensions::files};

use super::{DirectoryError, read};
use crate::fs::{Access, FileSystem};

/// The file name of a [`ReplicaList`].
pub const REPLICAS: &str = files::REPLICAS;

/// The file name of a [`DirectoryHistory`].
pub const DIRECTORIES: &str = files::DIRECTORIES;

/// The marker file that the operator deletes to confirm that missing data is lost for good.
pub const UNCONFIRMED: &str = files::UNCONFIRMED;

pub(super) const HEADER: &str = "version 1\n";

/// A replica, by the id of its topic and its partition.
pub type ReplicaId = (TopicId, PartitionIndex);

/// The replicas that have had records in one log directory.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
#[non_exhaustive]
pub struct ReplicaList {
    /// The replicas. A power cut cannot remove their directories.
    pub replicas: BTreeSet<ReplicaId>,
    /// The compacted replicas that a reassignment is adding, each with a leader epoch in which its copy was valid.
    #[doc(hidden)]
    pub adding: BTreeMap<ReplicaId, LeaderEpoch>,
}

/// The log directories with which a node has run. Each of them has a copy.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
#[non_exhaustive]
pub struct DirectoryHistory {
    /// Ids of the directories in `log.dirs` that the node has not given up.
    pub data: BTreeSet<Uuid>,
    /// Ids of the directories whose replicas it has created again elsewhere, so that they may be outdated.
    pub former_data: BTreeSet<Uuid>,
    /// Ids of the directories that it has formatted but not used, since they had the [`UNCONFIRMED`] marker.
    pub unused: BTreeSet<Uuid>,
    /// Id of the directory of the metadata log.
    pub metadata: Option<Uuid>,
    /// Ids of the directories that had the metadata log before.
    pub former_metadata: BTreeSet<Uuid>,
    /// The lost replicas that were reported to the operator, each with the id of a directory that had the
    /// [`UNCONFIRMED`] marker then.
    pub withheld: BTreeSet<(ReplicaId, Uuid)>,
    /// The CRC-32C of each path at which the node has used a directory.
    pub paths: BTreeSet<u32>,
}

impl ReplicaList {
    /// Reads the file of a log directory; `None` if there is none.
    ///
    /// # Errors
    /// When the disk fails, or the version is unknown.
    pub fn read(fs: &dyn FileSystem, directory: &Path) -> Result<Option<Self>, DirectoryError> {
        let path = directory.join(REPLICAS);
        read(fs, &path)?
            .map(|it| Self::parse(&path, &it))
            .transpose()
    }

    /// Parses the content of the file at `path`.
    ///
    /// # Errors
    /// When the version is unknown.
    pub fn parse(path: &Path, bytes: &[u8]) -> Result<Self, DirectoryError> {
        let mut list = Self::default();
        for_each_entry(path, bytes, |words| match words {
            ["replica", topic, index] => list.replicas.extend(replica(topic, index)),
            ["adding", topic, index, epoch] => {
                let epoch = epoch.parse().ok().map(LeaderEpoch);
                list.adding.extend(replica(topic, index).zip(epoch));
            }
            _ => {}
        })?;
        Ok(list)
    }

    /// The text of the file.
    #[must_use]
    pub fn encode(&self) -> String {
        let lines = self.replicas.iter().map(|id| replica_line(*id));
        let adding = self
            .adding
            .iter()
            .map(|((topic, index), epoch)| format!("adding {topic} {} {}\n", index.0, epoch.0));
        std::iter::once(HEADER.to_owned())
            .chain(lines)
            .chain(adding)
            .collect()
    }

    /// Replaces the file of a log directory, durably.
    ///
    /// # Errors
    /// When the disk fails.
    pub fn write(&self, fs: &dyn FileSystem, directory: &Path) -> Result<(), DirectoryError> {
        replace(fs, &directory.join(REPLICAS), &self.encode())
    }

    /// Appends one replica to the file of a log directory, without a sync. Calls must not overlap.
    ///
    /// # Errors
    /// When the disk fails.
    pub fn append(
        fs: &dyn FileSystem,
        directory: &Path,
        id: ReplicaId,
    ) -> Result<(), DirectoryError> {
        let path = directory.join(REPLICAS);
        let append = || {
            let file = fs.open(&path, Access::Create)?;
            let end = file.len()?;
            let header = if end == 0 { HEADER } else { "" };
            let text = format!("{header}{}", replica_line(id));
            file.write_at(&[IoSlice::new(text.as_bytes())], end)
        };
        append().map_err(DirectoryError::io("append to", &path))
    }
}

impl DirectoryHistory {
    /// The entry of [`Self::paths`] for a path.
    #[must_use]
    pub fn path_entry(path: &Path) -> u32 {
        let plain: PathBuf = path.components().collect();
        crc32c(plain.as_os_str().as_encoded_bytes())
    }

    /// Reads the file of a log directory; `None` if there is none.
    ///
    /// # Errors
    /// When the disk fails, or the version is unknown.
    pub fn read(fs: &dyn FileSystem, directory: &Path) -> Result<Option<Self>, DirectoryError> {
        let path = directory.join(DIRECTORIES);
        read(fs, &path)?
            .map(|it| Self::parse(&path, &it))
            .transpose()
    }

    /// Parses the content of the file at `path`.
    ///
    /// # Errors
    /// When the version is unknown.
    pub fn parse(path: &Path, bytes: &[u8]) -> Result<Self, DirectoryError> {
        let mut history = Self::default();
        let id = |text: &str| text.parse::<Uuid>().ok();
        for_each_entry(path, bytes, |words| match words {
            ["data", text] => history.data.extend(id(text)),
            ["former-data", text] => history.former_data.extend(id(text)),
            ["path", text] => history.paths.extend(text.parse::<u32>().ok()),
            ["unused", text] => history.unused.extend(id(text)),
            ["metadata", text] => history.metadata = id(text),
            ["former-metadata", text] => history.former_metadata.extend(id(text)),
            ["withheld", topic, index, marked] => {
                history
                    .withheld
                    .extend(replica(topic, index).zip(id(marked)));
            }
            _ => {}
        })?;
        Ok(history)
    }

    /// The text of the file.
    #[must_use]
    pub fn encode(&self) -> String {
        let mut text = HEADER.to_owned();
        let ids = (self.data.iter().map(|id| ("data", id)))
            .chain(self.former_data.iter().map(|id| ("former-data", id)))
            .chain(self.unused.iter().map(|id| ("unused", id)))
            .chain(self.metadata.iter().map(|id| ("metadata", id)))
            .chain(
                self.former_metadata
                    .iter()
                    .map(|id| ("former-metadata", id)),
            );
        text.extend(ids.map(|(kind, id)| format!("{kind} {id}\n")));
        text.extend(self.paths.iter().map(|entry| format!("path {entry}\n")));
        let withheld = self.withheld.iter();
        text.extend(
            withheld
                .map(|((topic, index), marked)| format!("withheld {topic} {} {marked}\n", index.0)),
        );
        text
    }

    /// Replaces the file of a log directory, durably.
    ///
    /// # Errors
    /// When the disk fails.
    pub fn write(&self, fs: &dyn FileSystem, directory: &Path) -> Result<(), DirectoryError> {
        replace(fs, &directory.join(DIRECTORIES), &self.encode())
    }
}

/// Whether a log directory has the [`UNCONFIRMED`] marker.
///
/// # Errors
/// When the disk fails.
pub fn is_unconfirmed(fs: &dyn FileSystem, directory: &Path) -> Result<bool, DirectoryError> {
    let path = directory.join(UNCONFIRMED);
    match fs.metadata(&path) {
        Ok(_) => Ok(true),
        Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(false),
        Err(error) => Err(DirectoryError::io("look at", &path)(error)),
    }
}

/// Creates the [`UNCONFIRMED`] marker in a log directory, durably.
///
/// # Errors
/// When the disk fails.
pub fn mark_unconfirmed(fs: &dyn FileSystem, directory: &Path) -> Result<(), DirectoryError> {
    replace(fs, &directory.join(UNCONFIRMED), "")
}

pub(super) fn replace(fs: &dyn FileSystem, path: &Path, text: &str) -> Result<(), DirectoryError> {
    let replaced = fs.replace(path, text.as_bytes());
    replaced.map_err(DirectoryError::io("write", path))
}

pub(super) fn replica(topic: &str, index: &str) -> Option<ReplicaId> {
    Some((topic.parse().ok()?, PartitionIndex(index.parse().ok()?)))
}

fn replica_line((topic, index): ReplicaId) -> String {
    format!("replica {topic} {}\n", index.0)
}

/// Calls `take` with the words of each complete line.
pub(super) fn for_each_entry(
    path: &Path,
    bytes: &[u8],
    mut take: impl FnMut(&[&str]),
) -> Result<(), DirectoryError> {
    let text = String::from_utf8_lossy(bytes);
    let lines = text.trim_start_matches('\u{feff}').split_inclusive('\n');
    for line in lines.filter(|line| line.ends_with('\n')) {
        let words: Vec<&str> = line.split_whitespace().collect();
        if let ["version", version] = words[..]
            && let Ok(version @ (0 | 2..)) = version.parse::<u32>()
        {
            let (path, found) = (path.to_owned(), format!("version {version}"));
            return Err(DirectoryError::UnknownFormat { path, found });
        }
        take(&words);
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::fs::MemoryFileSystem;

    fn id(topic: u8, index: i32) -> ReplicaId {
        (Uuid([topic; 16]), PartitionIndex(index))
    }

    #[test]
    fn a_torn_append_yields_no_other_replica() {
        let (fs, directory) = (MemoryFileSystem::new(), Path::new("/data"));
        fs.create_dir_all(directory).unwrap();
        let all = [id(1, 12), id(2, 345)];
        for id in all {
            ReplicaList::append(&fs, directory, id).unwrap();
        }
        let list = ReplicaList::read(&fs, directory).unwrap().unwrap();
        assert_eq!(list.replicas, all.into());
        let text = list.encode();
        for end in 0..text.len() {
            let torn = format!("{}{}", &text[..end], replica_line(all[0]));
            for text in [&text[..end], &torn] {
                let parsed = ReplicaList::parse(directory, text.as_bytes()).unwrap();
                assert!(parsed.replicas.is_subset(&list.replicas), "{text:?}");
            }
        }
    }

    #[test]
    fn a_history_is_read_back() {
        let history = DirectoryHistory {
            data: [Uuid([1; 16]), Uuid([2; 16])].into(),
            former_data: [Uuid([3; 16])].into(),
            unused: [Uuid([6; 16])].into(),
            paths: [DirectoryHistory::path_entry(Path::new("/data"))].into(),
            metadata: Some(Uuid([1; 16])),
            former_metadata: [Uuid([4; 16])].into(),
            withheld: [(id(5, 0), Uuid([2; 16]))].into(),
        };
        let parsed = DirectoryHistory::parse(Path::new("f"), history.encode().as_bytes());
        assert_eq!(parsed.unwrap(), history);
    }

    #[test]
    fn an_unknown_version_is_refused() {
        let (path, text) = (Path::new("f"), b"version 2\n");
        assert!(
            ReplicaList::parse(path, text)
                .unwrap_err()
                .is_unknown_format()
        );
        assert!(
            DirectoryHistory::parse(path, text)
                .unwrap_err()
                .is_unknown_format()
        );
    }
}

//! The log directories of earlier starts (`ottla.directories`), compared with those of this one.

use std::{
    collections::BTreeSet,
    path::{Path, PathBuf},
};

use ottla_storage::{
    broker::directory::{
        DirectoryError as StorageDirectoryError, directory_id,
        inventory::{DirectoryHistory, ReplicaId},
    },
    fs::FileSystem,
};
use ottla_types::Uuid;
use tracing::warn;

use super::{Directories, Directory};
use crate::support::with_causes;

/// The history at the start.
#[derive(Debug)]
pub(super) struct History {
    pub(super) stored: DirectoryHistory,
    pub(super) metadata_path: PathBuf,
    pub(super) metadata_id: Option<Uuid>,
    /// Whether a directory that may have replicas is offline or absent.
    lacks_directory: bool,
}

impl History {
    /// Reads the copy beside the metadata log. If that directory is new, the other copies stand in for it.
    pub(super) fn read(
        fs: &dyn FileSystem,
        metadata_path: &Path,
        all: &[Directory],
        has_unopened: bool,
    ) -> Result<Self, StorageDirectoryError> {
        let own = DirectoryHistory::read(fs, metadata_path)?;
        let stored = own.unwrap_or_else(|| {
            let mut merged = DirectoryHistory::default();
            for copy in all.iter().filter_map(|it| it.history.as_ref()) {
                merged.data.extend(&copy.data);
                merged.former_data.extend(&copy.former_data);
                merged.unused.extend(&copy.unused);
                merged.paths.extend(&copy.paths);
                merged.former_metadata.extend(&copy.former_metadata);
                merged.former_metadata.extend(copy.metadata);
            }
            merged
        });
        let is_absent = |id: &Uuid| all.iter().all(|it| it.id != *id);
        let lacks_directory = has_unopened
            || !all.iter().all(Directory::is_online)
            || stored.data.iter().any(is_absent)
            || stored.data.is_empty() && all.iter().any(Directory::is_unconfirmed);
        Ok(Self {
            stored,
            metadata_path: metadata_path.to_owned(),
            metadata_id: directory_id(fs, metadata_path)?,
            lacks_directory,
        })
    }

    pub(super) const fn lacks_directory(&self) -> bool {
        self.lacks_directory
    }

    /// Whether the directory with this id was unconfirmed at its last start, so that it has no logs.
    pub(super) fn was_never_used(&self, id: Uuid) -> bool {
        self.stored.unused.contains(&id)
    }
}

impl Directories {
    /// Whether the node has had directories besides that of the metadata log, and all that are configured are empty or
    /// unreadable. Only they could show that the node has run with another metadata log since.
    #[must_use]
    pub fn may_have_outdated_metadata(&self) -> bool {
        let is_other = |id: Uuid| Some(id) != self.history.metadata_id;
        let mut others = self.all.iter().filter(|it| is_other(it.id)).peekable();
        (others.peek().is_some() || !self.unopened.is_empty())
            && others.all(|it| !it.is_online() || it.is_mount_point())
            && self.history.stored.data.iter().any(|id| is_other(*id))
    }

    /// Whether the node has run without this directory, and has created its replicas again elsewhere.
    pub(crate) fn is_outdated(&self, id: Uuid) -> bool {
        self.history.stored.former_data.contains(&id)
    }

    /// Whether a directory may stand in the place of an earlier one: the node has used its path before, or a
    /// directory of the last start is in none of `log.dirs`.
    pub(super) fn may_replace_another(&self, directory: &Directory) -> bool {
        let stored = &self.history.stored;
        stored
            .paths
            .contains(&DirectoryHistory::path_entry(directory.path()))
            || stored.data.iter().any(|id| self.by_id(*id).is_none())
    }

    /// Writes the history with this start into all directories that hold data. A failure is logged.
    pub(super) fn write_history(&self, withheld: BTreeSet<(ReplicaId, Uuid)>) {
        let History {
            stored,
            metadata_path,
            metadata_id,
            ..
        } = &self.history;
        let mut history = stored.clone();
        history.withheld = withheld;
        history.former_metadata.extend(history.metadata);
        history
            .former_metadata
            .retain(|id| Some(*id) != *metadata_id);
        history.metadata = *metadata_id;
        if !self.has_offline() && !self.all.iter().any(Directory::is_unconfirmed) {
            let is_absent = |id: &Uuid| self.by_id(*id).is_none();
            history
                .former_data
                .extend(history.data.iter().copied().filter(is_absent));
            // An absent directory may have the only copy of a withheld partition.
            if history.withheld.is_empty() {
                history.data.retain(|id| !is_absent(id));
            }
        }
        for directory in self.online() {
            if directory.is_mount_point() {
                history.unused.insert(directory.id);
            } else {
                history.unused.remove(&directory.id);
                history.data.insert(directory.id);
                history
                    .paths
                    .insert(DirectoryHistory::path_entry(directory.path()));
            }
        }
        let holders = self.online().filter(|it| !it.is_unconfirmed());
        let outdated = holders.filter(|it| it.history.as_ref() != Some(&history));
        let mut paths: BTreeSet<&Path> = outdated.map(Directory::path).collect();
        paths.extend((history != *stored).then_some(&**metadata_path));
        for path in paths {
            if let Err(error) = history.write(&*self.fs, path) {
                warn!(
                    "{}. Until a later start writes it, a missing disk may go unnoticed.",
                    with_causes(&error)
                );
            }
        }
    }
}

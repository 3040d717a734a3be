//! The log directories of one node together: checks that they are the ones that its configuration means.

use std::{
    collections::BTreeSet,
    path::{Path, PathBuf},
    sync::Arc,
};

#[cfg(feature = "config")]
use ottla_config::BrokerConfig;
use ottla_types::Uuid;

use super::{
    DirectoryError, Expected, Identity, LogDirectory, META_PROPERTIES, MetaProperties,
    has_metadata_records,
    inventory::{DirectoryHistory, is_unconfirmed},
    meta_properties::agree,
    read,
};
use crate::fs::FileSystem;

/// The paths of a node's log directories.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Layout {
    data: Vec<PathBuf>,
    metadata: PathBuf,
}

impl Layout {
    /// The directories of `log.dirs` and `metadata.log.dir`. Needs the feature `config`.
    #[cfg(feature = "config")]
    #[must_use]
    pub fn of(config: &BrokerConfig) -> Self {
        Self {
            data: config.logs.dirs.iter().map(PathBuf::from).collect(),
            metadata: PathBuf::from(&config.metadata_log.dir),
        }
    }

    /// The directory of the metadata log.
    #[must_use]
    pub fn metadata(&self) -> &Path {
        &self.metadata
    }

    /// Whether `path` is one of `log.dirs`.
    #[must_use]
    pub fn is_data(&self, path: &Path) -> bool {
        self.data.iter().any(|data| data == path)
    }

    /// The directories of `log.dirs`, followed by that of the metadata log if it is another one.
    pub fn all(&self) -> impl Iterator<Item = &Path> {
        let separate = Some(&self.metadata).filter(|path| !self.is_data(path));
        self.data.iter().chain(separate).map(PathBuf::as_path)
    }

    /// Checks that the directory of the metadata log has the node's current metadata log, if any directory has it.
    /// Only reads, and skips other directories that are unreadable.
    ///
    /// # Errors
    /// When the metadata log is in another directory, the node has run with another one since, or the disk fails.
    pub fn check_metadata_log(&self, fs: &dyn FileSystem) -> Result<(), DirectoryError> {
        let mut others = self.all().filter(|path| *path != self.metadata);
        if !has_metadata_records(fs, &self.metadata)? {
            let has_log = |path: &&Path| has_metadata_records(fs, path).unwrap_or(false);
            return others.find(has_log).map_or(Ok(()), |found| {
                Err(DirectoryError::MisplacedMetadataLog {
                    found: found.to_owned(),
                    expected: self.metadata.clone(),
                })
            });
        }
        let Some(id) = directory_id(fs, &self.metadata)? else {
            return Ok(());
        };
        // The log was moved back if the directory that has replaced this one is here, and no longer has it.
        let is_vacated = |newer: Option<Uuid>| {
            self.all().any(|path| {
                directory_id(fs, path).is_ok_and(|id| id == newer)
                    && has_metadata_records(fs, path).is_ok_and(|has_log| !has_log)
            })
        };
        let has_replaced = |path: &&Path| match DirectoryHistory::read(fs, path) {
            Ok(Some(it)) => it.former_metadata.contains(&id) && !is_vacated(it.metadata),
            // The caller reports an unreadable directory when it opens it.
            Ok(None) | Err(_) => false,
        };
        others.find(has_replaced).map_or(Ok(()), |witness| {
            Err(DirectoryError::OutdatedMetadataLog {
                path: self.metadata.clone(),
                witness: witness.to_owned(),
            })
        })
    }

    /// Checks and locks all directories for a tool that changes them. Creates no directory.
    pub(crate) fn open_formatted(
        &self,
        fs: &Arc<dyn FileSystem>,
        expected: Expected,
    ) -> Result<(Identity, Vec<LogDirectory>), DirectoryError> {
        let mut found = Vec::new();
        for path in self.all() {
            let properties = meta_properties(&**fs, path)?;
            let not_formatted = || DirectoryError::NotFormatted(path.to_owned());
            found.push((path, properties.ok_or_else(not_formatted)?));
        }
        let identity = agree(found.iter().map(|(path, it)| (*path, it)), expected)?;
        self.check_metadata_log(&**fs)?;
        self.check_confirmed(&**fs)?;
        let open = |path| LogDirectory::open(Arc::clone(fs), path);
        Ok((identity, self.all().map(open).collect::<Result<_, _>>()?))
    }

    /// Checks that no directory is one that a start has formatted in the place of a missing disk. Only reads.
    ///
    /// # Errors
    /// When there is one, or the disk fails.
    pub fn check_confirmed(&self, fs: &dyn FileSystem) -> Result<(), DirectoryError> {
        for path in self.all().filter(|path| *path != self.metadata) {
            if is_unconfirmed(fs, path)? {
                return Err(DirectoryError::Unconfirmed(path.to_owned()));
            }
        }
        Ok(())
    }

    /// Ids of the directories that the node had in `log.dirs` at its last start, and that are not among these.
    ///
    /// # Errors
    /// When the disk fails, or a file has an unknown version.
    pub fn absent(&self, fs: &dyn FileSystem) -> Result<Vec<Uuid>, DirectoryError> {
        let mut absent = BTreeSet::new();
        match DirectoryHistory::read(fs, &self.metadata)? {
            Some(history) => absent = history.data,
            None => {
                for path in &self.data {
                    absent.extend(DirectoryHistory::read(fs, path)?.unwrap_or_default().data);
                }
            }
        }
        for path in &self.data {
            if let Some(id) = directory_id(fs, path)? {
                absent.remove(&id);
            }
        }
        Ok(absent.into_iter().collect())
    }
}

/// The `meta.properties` of a directory; `None` if there is no such file or directory.
pub(crate) fn meta_properties(
    fs: &dyn FileSystem,
    directory: &Path,
) -> Result<Option<MetaProperties>, DirectoryError> {
    let bytes = read(fs, &directory.join(META_PROPERTIES))?;
    Ok(bytes.map(|it| MetaProperties::parse(&it)).transpose()?)
}

/// The id in the `meta.properties` of a directory, if it has one.
///
/// # Errors
/// When the file is invalid, or the disk fails.
pub fn directory_id(fs: &dyn FileSystem, directory: &Path) -> Result<Option<Uuid>, DirectoryError> {
    Ok(meta_properties(fs, directory)?.and_then(|it| it.directory_id))
}

//! The log directories of a node and their `meta.properties`.

use std::{fs, io, path::Path};

use ottla_config::BrokerConfig;
use ottla_storage::{
    broker::directory::{
        DirectoryError, Layout,
        meta_properties::{META_PROPERTIES, MetaProperties},
    },
    fs::OsFileSystem,
};

use crate::java::exception::Exception;

/// The log directories of a configuration, the metadata log's among them, sorted.
pub(super) fn of(config: &BrokerConfig) -> Vec<String> {
    let mut directories = config.logs.dirs.clone();
    if !config.metadata_log.dir.is_empty() {
        directories.push(config.metadata_log.dir.clone());
    }
    directories.sort();
    directories.dedup();
    directories
}

/// Reads the `meta.properties` of a directory; `None` if there is none.
pub(super) fn read(directory: &str) -> Result<Option<MetaProperties>, Exception> {
    let path = Path::new(directory).join(META_PROPERTIES);
    match fs::read(&path) {
        Ok(bytes) => match MetaProperties::parse(&bytes) {
            Ok(properties) => Ok(Some(properties)),
            Err(error) => Err(Exception::new(
                "java.lang.RuntimeException",
                error.to_string(),
            )),
        },
        Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(None),
        Err(error) => {
            let reason = match error.kind() {
                io::ErrorKind::NotADirectory => "Not a directory".to_owned(),
                io::ErrorKind::PermissionDenied => {
                    return Err(Exception::of_file(&path.display().to_string(), &error));
                }
                _ => error.to_string(),
            };
            Err(Exception::new(
                "java.nio.file.FileSystemException",
                format!("{}: {reason}", path.display()),
            ))
        }
    }
}

/// A sentence about the directories that the node had at its last start and that `layout` lacks, if there are any.
pub(super) fn absence(layout: &Layout) -> Result<Option<String>, DirectoryError> {
    let absent = layout.absent(&OsFileSystem)?;
    let ids: Vec<_> = absent.iter().map(ToString::to_string).collect();
    Ok((!ids.is_empty()).then(|| {
        format!(
            "The node has had a log directory that is not in log.dirs, or whose disk is not mounted (directory.id {}).",
            ids.join(", ")
        )
    }))
}

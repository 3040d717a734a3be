//! The directory that holds the log directories of an embedded cluster.

use std::{
    io,
    path::{Path, PathBuf},
};

use ottla_storage::{broker::directory::meta_properties::MetaProperties, fs::FileSystem};
use ottla_types::text::{Quoted, counted, joined};
use tempfile::TempDir;

use super::MAX_NODES;
use crate::{entropy, error::StartError};

/// The parent of `node-1`, `node-2` and so on.
#[derive(Debug)]
pub(super) struct Data {
    path: String,
    temporary: Option<TempDir>,
}

impl Data {
    /// Uses `given`, or else creates a temporary directory, by default in the system's.
    pub(super) fn new(given: Option<PathBuf>, parent: Option<PathBuf>) -> Result<Self, StartError> {
        let (path, temporary) = match given {
            Some(path) => (path, None),
            None => {
                let parent = parent.unwrap_or_else(tempfile::env::temp_dir);
                let created = tempfile::Builder::new().prefix("ottla-").tempdir_in(parent);
                let created =
                    created.map_err(StartError::system("create a temporary directory"))?;
                (created.path().to_owned(), Some(created))
            }
        };
        let path = std::path::absolute(path).map_err(StartError::system("find the directory"))?;
        // `log.dirs` is a list, in which `${` starts a reference.
        match path.to_str() {
            Some(text) if !text.contains(',') && !text.contains("${") => Ok(Self {
                path: text.to_owned(),
                temporary,
            }),
            _ => Err(StartError::InvalidArgument(format!(
                "the directory {} must be UTF-8, without \",\" or \"${{\"",
                Quoted(path.display())
            ))),
        }
    }

    pub(super) fn path(&self) -> &Path {
        Path::new(&self.path)
    }

    pub(super) const fn is_temporary(&self) -> bool {
        self.temporary.is_some()
    }

    pub(super) fn of_node(&self, id: i32) -> String {
        format!("{}/node-{id}", self.path.trim_end_matches('/'))
    }

    /// The id of the cluster that is stored here, or a new one. Refuses a cluster with another number of nodes, since
    /// different voters could elect a leader that lacks committed metadata.
    pub(super) fn cluster_id(&self, fs: &dyn FileSystem, nodes: i32) -> Result<String, StartError> {
        let mut stored = Vec::new();
        for id in 1..=MAX_NODES {
            let path = Path::new(&self.of_node(id)).join("meta.properties");
            let bytes = match fs.read(&path) {
                Err(error) if error.kind() == io::ErrorKind::NotFound => continue,
                Err(error) if error.kind() == io::ErrorKind::NotADirectory => {
                    let file = path.ancestors().find(|it| it.is_file());
                    let file = Quoted(file.unwrap_or_else(|| self.path()).display());
                    return Err(StartError::InvalidArgument(format!(
                        "{file} is not a directory"
                    )));
                }
                read => read.map_err(StartError::system("read meta.properties"))?,
            };
            let properties = MetaProperties::parse(&bytes).map_err(|error| {
                StartError::InvalidArgument(format!("{}: {error}", Quoted(path.display())))
            })?;
            stored.push((id, properties.cluster_id));
        }
        let ids: Vec<i32> = stored.iter().map(|(id, _)| *id).collect();
        if !ids.is_empty() && !ids.iter().copied().eq(1..=nodes) {
            return Err(StartError::InvalidArgument(format!(
                "{} has the data of the nodes [{}], and cannot be used for {}",
                Quoted(&self.path),
                joined(&ids),
                counted(nodes, "node")
            )));
        }
        match stored.into_iter().find_map(|(_, cluster_id)| cluster_id) {
            Some(cluster_id) => Ok(cluster_id),
            None => Ok(entropy::uuid()?.to_string()),
        }
    }

    /// Removes the data of a node, if it has any.
    pub(super) fn remove_node(&self, id: i32) -> Result<(), StartError> {
        match std::fs::remove_dir_all(self.of_node(id)) {
            Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(()),
            removed => removed.map_err(StartError::system("remove a node's data")),
        }
    }

    /// Removes the directory if it is temporary.
    pub(super) fn remove(&mut self) -> Result<(), StartError> {
        let removed = self.temporary.take().map_or(Ok(()), TempDir::close);
        removed.map_err(StartError::system("remove the temporary directory"))
    }
}

//! The check of the partition directories. Their records are not read.

use std::{io, path::Path};

use ottla_metadata::Image;
use ottla_node::Node;
use ottla_storage::fs::{FileSystem as _, OsFileSystem};
use ottla_types::text::counted;
use rustix::fs::{Access, access};
use tracing::{error, warn};

use crate::error::{StartError, with_causes};

/// Logs the partitions that the node could not use, or would set aside. `node` must be on the overlay.
pub(super) fn check(node: &Node, image: &Image) -> Result<(), StartError> {
    let directories = node.directories();
    let online = Vec::from_iter(directories.online().map(|it| it.path().to_owned()));
    for directory in &online {
        let mut errors = inaccessible(directory).into_iter();
        if let Some(first) = errors.next() {
            let (directory, count) = (directory.display(), errors.len() + 1);
            error!(
                "This user cannot write to {} in {directory}, such as {first}",
                counted(count, "partition")
            );
            return Ok(());
        }
    }
    // An empty metadata log is fetched first, and only a broker touches partitions.
    if image.features().iter().next().is_none() || !node.config().identity.roles.broker {
        return Ok(());
    }
    directories.use_notes(image, node.config());
    let strays = directories.mark_strays(image, node.node_id())?;
    let (only, copied): (Vec<_>, Vec<_>) = directories
        .find_lost(image)
        .into_iter()
        .partition(|it| it.1);
    if let Some((first, _)) = only.first() {
        error!(
            "{} would stay offline or lack all records, such as {first}, since the files of the only replica are missing. Mount \
             the disk or put the directories back; operate/disks.md covers a real loss",
            counted(only.len(), "partition")
        );
    }
    if let Some((first, _)) = copied.first() {
        warn!(
            "The files of {} are missing, such as {first}. If a disk is not mounted, mount it",
            counted(copied.len(), "replica")
        );
    }
    if let Some(first) = strays.first() {
        warn!(
            "{} directories belong to no partition of this node in its metadata log, and are set aside, such as {}",
            strays.len(),
            first.display()
        );
    }
    for (directory, cause) in directories
        .failed()
        .filter(|(it, _)| online.iter().any(|path| path == it.path()))
    {
        error!(
            "Error while loading log dir {}: {}",
            directory.path().display(),
            with_causes(cause)
        );
    }
    Ok(())
}

/// The first error of each partition directory that this user cannot write to, with all of its files.
fn inaccessible(directory: &Path) -> Vec<String> {
    let check =
        |path: &Path, more: Access| match access(path, Access::READ_OK | Access::WRITE_OK | more) {
            // A running server may have deleted it.
            Err(error) if error.kind() != io::ErrorKind::NotFound => {
                Err(format!("{}: {error}", path.display()))
            }
            _ => Ok(()),
        };
    // The log directory was listed when it was opened, and a partition is listed only after its own check.
    let list = |path: &Path| OsFileSystem.read_dir(path).unwrap_or_default();
    let entries = list(directory).into_iter().filter(|it| it.metadata.is_dir);
    // The name of a partition ends with its number, unlike `lost+found`.
    let partitions = entries.filter(|it| {
        it.name
            .to_string_lossy()
            .rsplit_once('-')
            .is_some_and(|(_, index)| index.parse::<u32>().is_ok())
    });
    let errors = partitions.filter_map(|partition| {
        let path = directory.join(partition.name);
        let files = || {
            list(&path)
                .into_iter()
                .try_for_each(|it| check(&path.join(it.name), Access::empty()))
        };
        check(&path, Access::EXEC_OK).and_then(|()| files()).err()
    });
    errors.collect()
}

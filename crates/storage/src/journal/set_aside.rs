//! Journals that an earlier recovery has set aside.
//!
//! A journal with the records of a partition whose directory was gone is read again at each recovery, since the
//! operator may have put that directory back, in any log directory.

use std::{
    path::{Path, PathBuf},
    sync::Arc,
};

use ottla_types::Offset;

use super::{JOURNAL, Leftover, LogState};
use crate::{
    directory::{DirectoryError, LogDirectory, OffsetCheckpoint, parse_name},
    fs::FileSystem,
};

/// The end of the name of a journal that another process has made outdated.
pub(super) const OUTDATED: &str = "outdated";

/// The end of the name of a journal with records of a partition whose directory was gone.
pub(super) const UNPLACED: &str = "unplaced";

/// Reviews the journals that were set aside in `directories`, which are all usable ones of a node. Call it after
/// [`recover`](super::recover()) and before any log is opened.
///
/// Writes their records back to the partitions whose directories have returned. Returns the paths of the journals
/// that still have records which [`Leftover::restore`] could append to a log.
///
/// # Errors
/// When a disk fails, or a journal has an unknown format.
pub fn review_set_aside(
    fs: &Arc<dyn FileSystem>,
    directories: &[LogDirectory],
) -> Result<Vec<PathBuf>, DirectoryError> {
    let mut pending = Vec::new();
    for directory in directories {
        for path in list(&**fs, directory.path())? {
            if path.extension().is_some_and(|it| it == UNPLACED) {
                for target in directories {
                    restore_returned(fs, &path, target)?;
                }
            }
            let logs = Leftover::read(fs, &path)?
                .map(|it| it.compare())
                .transpose()?;
            if logs
                .iter()
                .flatten()
                .any(|it| it.state == LogState::Restorable)
            {
                pending.push(path);
            }
        }
    }
    Ok(pending)
}

fn list(fs: &dyn FileSystem, directory: &Path) -> Result<Vec<PathBuf>, DirectoryError> {
    let entries = fs.read_dir(directory);
    let entries = entries.map_err(DirectoryError::io("list", directory))?;
    let is_set_aside = |name: &&str| {
        name.starts_with(JOURNAL) && (name.ends_with(OUTDATED) || name.ends_with(UNPLACED))
    };
    let names = entries.iter().filter_map(|it| it.name.to_str());
    Ok(names
        .filter(is_set_aside)
        .map(|name| directory.join(name))
        .collect())
}

/// Restores the logs in `target` that the node has not served with records there. It may have truncated the others
/// on purpose.
fn restore_returned(
    fs: &Arc<dyn FileSystem>,
    path: &Path,
    target: &LogDirectory,
) -> Result<(), DirectoryError> {
    let Some(journal) = Leftover::read(fs, path)? else {
        return Ok(());
    };
    let served = target.checkpoint_or_none(OffsetCheckpoint::HighWatermark)?;
    let has_returned = |name: &str| {
        let watermark = parse_name(name).and_then(|(partition, _)| served.get(&partition).copied());
        watermark.is_none_or(|it| it == Offset(0)) && fs.metadata(&target.path().join(name)).is_ok()
    };
    for log in journal.for_logs_in(target.path(), has_returned).restore()? {
        if log.state == LogState::Restorable {
            tracing::info!(
                "Wrote the records of {} back from {}",
                target.path().join(&log.name).display(),
                path.display()
            );
        }
    }
    Ok(())
}

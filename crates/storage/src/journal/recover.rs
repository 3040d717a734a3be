//! Recovery of a journal left by an earlier process.

use std::{
    path::{Path, PathBuf},
    sync::Arc,
};

use ottla_types::BrokerId;

use super::{
    Damage, Leftover, WrittenBack, damage::Cause, registrations::Registrations, review_set_aside,
};
use crate::{
    directory::{DirectoryError, Expected, Layout, METADATA_LOG, directory_id},
    fs::FileSystem,
};

/// The outcome of recovering a journal.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Recovered {
    /// The amount of data in the journal.
    pub content: WrittenBack,
    /// Whether it was set aside instead of being written back, since another process may have used the directory.
    pub is_outdated: bool,
}

/// The outcome of [`recover_with_report`].
#[derive(Clone, Debug, Default, PartialEq, Eq)]
#[non_exhaustive]
pub struct Report {
    /// The readable contents of the journal; `None` if there was nothing to write back.
    pub recovered: Option<Recovered>,
    /// The reason for keeping the journal under another name, if it was kept.
    pub damage: Option<Damage>,
}

/// Writes the journal in the log directory `directory` back to its logs, and removes it. Call it
/// before any log there is opened. The metadata log is in `metadata_directory`, and holds the
/// registrations of this `node`. Returns `None` if there was nothing to write back.
///
/// A damaged journal is recovered as far as it is readable, logged, and kept under another name. A journal
/// is also kept, and not written back, if Apache Kafka has registered with this directory since.
///
/// # Errors
/// When the disk fails, or the format is [unknown](DirectoryError::is_unknown_format). The journal
/// is still there then.
pub fn recover(
    fs: &Arc<dyn FileSystem>,
    directory: &Path,
    metadata_directory: &Path,
    node: BrokerId,
) -> Result<Option<Recovered>, DirectoryError> {
    Ok(recover_with_report(fs, directory, metadata_directory, node)?.recovered)
}

/// Like [`recover`], but also returns the damage that was found.
///
/// # Errors
/// The errors of [`recover`].
pub fn recover_with_report(
    fs: &Arc<dyn FileSystem>,
    directory: &Path,
    metadata_directory: &Path,
    node: BrokerId,
) -> Result<Report, DirectoryError> {
    let Some(mut left) = Leftover::find(fs, directory)? else {
        return Ok(Report::default());
    };
    let mut recovered = None;
    if !left.is_empty() {
        let metadata_log = metadata_directory.join(METADATA_LOG);
        let registrations = Registrations::read(&**fs, &metadata_log, node)?;
        let is_outdated = registrations.outdate(&left, directory_id(&**fs, directory)?);
        if is_outdated {
            left.damage = Some(if registrations.is_intact {
                Cause::Outdated
            } else {
                Cause::MetadataLog
            });
        } else {
            left.write_logs()?;
        }
        recovered = Some(Recovered {
            content: left.content(),
            is_outdated,
        });
    }
    let damage = left.remove_or_keep()?;
    Ok(Report { recovered, damage })
}

/// Recovers the journals of a node that is stopped, and passes the outcome for each of its `log.dirs` to `report`.
/// The node id is that in `meta.properties`. Returns the result of [`review_set_aside`].
///
/// # Errors
/// When a directory is not formatted, may be the mount point of a missing disk, belongs to another node or cluster
/// than `expected`, or is in use, and the errors of [`Layout::check_metadata_log`]. Nothing is changed then. Also the
/// errors of [`recover`].
pub fn recover_node(
    fs: &Arc<dyn FileSystem>,
    layout: &Layout,
    expected: Expected,
    mut report: impl FnMut(&Path, Report),
) -> Result<Vec<PathBuf>, DirectoryError> {
    let (identity, locked) = layout.open_formatted(fs, expected)?;
    for path in layout.all().filter(|path| layout.is_data(path)) {
        report(
            path,
            recover_with_report(fs, path, layout.metadata(), identity.node_id)?,
        );
    }
    review_set_aside(fs, &locked)
}

//! Recovery of a journal left by an earlier process.
//!
//! Another process, such as Apache Kafka, may have used the directory since. That process ignores
//! the journal and has recovered the logs without it, so its writes must not be overwritten. The
//! metadata log reveals this case: every process that uses the directory first registers the node
//! again.

use std::{io, path::Path, sync::Arc};

use ottla_protocol::metadata::MetadataRecord;
use ottla_records::{Decompressor, batches};
use ottla_types::{BrokerId, Offset, Uuid};

use super::{Damage, Leftover, WrittenBack, damage::Cause};
use crate::{
    directory::{DirectoryError, METADATA_LOG},
    fs::FileSystem,
    log::segment_paths,
    snapshot::{self, SnapshotId},
};

/// The outcome of recovering a journal.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Recovered {
    /// The amount of data in the journal.
    pub content: WrittenBack,
    /// Whether it was removed instead of being written back, since another process has used the directory.
    pub is_outdated: bool,
}

/// The outcome of [`recover_with_report`].
#[derive(Clone, Debug, Default, PartialEq, Eq)]
#[non_exhaustive]
pub struct Report {
    /// The readable contents of the journal; `None` if there was nothing to write back.
    pub recovered: Option<Recovered>,
    /// The damage, if the journal was kept.
    pub damage: Option<Damage>,
}

/// Writes the journal in the log directory `directory` back to its logs, and removes it. Call it
/// before any log there is opened. The metadata log is in `metadata_directory`, and holds the
/// registrations of this `node`. Returns `None` if there was nothing to write back.
///
/// A damaged journal is recovered as far as it is readable, logged, and kept under another name.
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
        let (newest, is_intact) = newest_registration(&**fs, &metadata_log, node)?;
        let is_outdated = newest.is_some_and(|newest| !left.is_of(newest));
        if !is_outdated {
            left.write_logs()?;
        } else if !is_intact {
            left.damage = Some(Cause::MetadataLog);
        }
        recovered = Some(Recovered {
            content: left.content(),
            is_outdated,
        });
    }
    let damage = left.remove_or_keep()?;
    Ok(Report { recovered, damage })
}

/// The newest registration of a node in the metadata log in `directory`, and whether that log is intact.
fn newest_registration(
    fs: &dyn FileSystem,
    directory: &Path,
    node: BrokerId,
) -> Result<(Option<Uuid>, bool), DirectoryError> {
    let failed = || DirectoryError::io("read", directory);
    match fs.metadata(directory) {
        Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok((None, true)),
        found => found.map_err(failed())?,
    };
    let mut is_intact = true;
    let mut newest = None;
    let mut take = |record: &[u8]| {
        if let Ok((MetadataRecord::RegisterBrokerRecord(record), _)) =
            MetadataRecord::decode(record)
            && record.broker_id == node.0
        {
            newest = Some(record.incarnation_id);
        }
    };
    let mut from = Offset(0);
    let snapshots = snapshot::list(fs, directory).map_err(failed())?;
    if let Some(id) = snapshots.last().filter(|id| **id != SnapshotId::BOOTSTRAP) {
        let bytes = fs.read(&directory.join(id.file_name())).map_err(failed())?;
        // The node reports a damaged snapshot when it starts.
        if let Ok(content) = snapshot::decode(&bytes) {
            content.records.iter().for_each(|record| take(record));
            from = id.end_offset;
        } else {
            is_intact = false;
        }
    }
    let mut decompressor = Decompressor::new();
    for path in segment_paths(fs, directory).map_err(failed())? {
        let bytes = fs.read(&path).map_err(failed())?;
        let mut unread = bytes.len();
        for batch in batches(&bytes).map_while(Result::ok) {
            let header = batch.header();
            unread -= header.size_in_bytes();
            is_intact &= batch.check_crc().is_ok();
            if header.last_offset() < from || header.is_control() {
                continue;
            }
            let Ok(records) = batch.records(&mut decompressor) else {
                is_intact = false;
                break;
            };
            for record in records.map_while(Result::ok) {
                take(record.value.unwrap_or_default());
            }
        }
        is_intact &= unread == 0;
    }
    Ok((newest, is_intact))
}

//! Decides from the node's registrations whether another process has used a directory since its journal was written.
//!
//! Apache Kafka ignores the journal and recovers the logs without it, so its writes must not be overwritten. Every
//! process registers the node with the ids of its log directories before it uses them.

use std::{io, path::Path};

use ottla_protocol::metadata::MetadataRecord;
use ottla_records::{Decompressor, batches};
use ottla_types::{BrokerId, Offset, Uuid};

use super::Leftover;
use crate::{
    directory::DirectoryError,
    file_names::segment_paths,
    fs::{Access, FileSystem},
    snapshot::{self, SnapshotId},
};

/// The end of the incarnation ids of Ottla's brokers.
const OTTLA_MARK: &[u8] = b"ottl";

#[derive(Debug)]
struct Registration {
    incarnation: Uuid,
    /// Empty before `metadata.version` 3.7.
    directories: Vec<Uuid>,
}

/// The registrations of one node in a metadata log, oldest first. A snapshot has only the last one before it.
#[derive(Debug)]
pub(super) struct Registrations {
    all: Vec<Registration>,
    /// Whether all of the metadata log was readable.
    pub(super) is_intact: bool,
}

impl Registrations {
    /// Reads the metadata log in `directory`, which may not exist.
    pub(super) fn read(
        fs: &dyn FileSystem,
        directory: &Path,
        node: BrokerId,
    ) -> Result<Self, DirectoryError> {
        let failed = || DirectoryError::io("read", directory);
        let mut found = Self {
            all: Vec::new(),
            is_intact: true,
        };
        match fs.metadata(directory) {
            Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(found),
            exists => exists.map_err(failed())?,
        };
        let mut from = Offset(0);
        let snapshots = snapshot::list(fs, directory).map_err(failed())?;
        if let Some(id) = snapshots.last().filter(|id| **id != SnapshotId::BOOTSTRAP) {
            let bytes = found.read_file(fs, &directory.join(id.file_name()))?;
            // The node reports a damaged snapshot when it starts.
            if let Ok(content) = snapshot::decode(&bytes) {
                content.records.iter().for_each(|it| found.add(it, node));
                from = id.end_offset;
            } else {
                found.is_intact = false;
            }
        }
        for path in segment_paths(fs, directory).map_err(failed())? {
            let bytes = found.read_file(fs, &path)?;
            found.add_segment(&bytes, from, node);
        }
        Ok(found)
    }

    /// The content of a file. One that opens but cannot be read counts as damaged, since the quorum can fetch it again.
    fn read_file(&mut self, fs: &dyn FileSystem, path: &Path) -> Result<Vec<u8>, DirectoryError> {
        fs.open(path, Access::Read)
            .map_err(DirectoryError::io("read", path))?;
        Ok(fs.read(path).unwrap_or_else(|error| {
            tracing::error!("Cannot read {}: {error}", path.display());
            self.is_intact = false;
            Vec::new()
        }))
    }

    fn add_segment(&mut self, bytes: &[u8], from: Offset, node: BrokerId) {
        let mut decompressor = Decompressor::new();
        let mut unread = bytes.len();
        for batch in batches(bytes).map_while(Result::ok) {
            let header = batch.header();
            unread -= header.size_in_bytes();
            self.is_intact &= batch.check_crc().is_ok();
            if header.last_offset() < from || header.is_control() {
                continue;
            }
            let Ok(records) = batch.records(&mut decompressor) else {
                self.is_intact = false;
                break;
            };
            for record in records.map_while(Result::ok) {
                self.add(record.value.unwrap_or_default(), node);
            }
        }
        self.is_intact &= unread == 0;
    }

    fn add(&mut self, record: &[u8], node: BrokerId) {
        if let Ok((MetadataRecord::RegisterBrokerRecord(record), _)) =
            MetadataRecord::decode(record)
            && record.broker_id == node.0
        {
            self.all.push(Registration {
                incarnation: record.incarnation_id,
                directories: record.log_dirs,
            });
        }
    }

    /// Whether Apache Kafka has used the directory of `journal` since it was written. `directory` is its id, if that is known. A later
    /// process of Ottla does not count: it has recovered the journal, so only a copy can have brought that back.
    pub(super) fn outdate(&self, journal: &Leftover, directory: Option<Uuid>) -> bool {
        let later = self.all.iter().rev();
        later
            .take_while(|it| !journal.is_of(it.incarnation))
            .filter(|it| !it.incarnation.0.ends_with(OTTLA_MARK))
            .any(|it| {
                directory.is_none_or(|id| it.directories.is_empty() || it.directories.contains(&id))
            })
    }
}

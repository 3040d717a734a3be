//! Reads facts from a log's files without opening the log, which would repair and write them.

use std::{io, path::Path};

use ottla_records::AnyHeader;
use ottla_types::{LeaderEpoch, ProducerId};

use super::{
    epochs::{self, Epochs},
    producers::snapshot,
    scan::Scan,
};
use crate::{
    directory::DirectoryError,
    file_names::{self, Kind, SegmentFileName},
    fs::{Access, FileSystem},
};

/// The highest leader epoch and producer id in a log.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct LogSummary {
    /// Leader epoch of its last records; `None` if they are from before leader epochs.
    pub leader_epoch: Option<LeaderEpoch>,
    /// Highest id of the idempotent producers whose state a start would load.
    pub producer_id: Option<ProducerId>,
}

impl LogSummary {
    /// Reads the summary of the log in `directory`: its small files and the batch headers of its last
    /// segment. A damaged end is left out, as it is by a start.
    ///
    /// # Errors
    /// When the disk fails.
    pub fn read(fs: &dyn FileSystem, directory: &Path) -> Result<Self, DirectoryError> {
        Self::of_files(fs, directory).map_err(DirectoryError::io("read", directory))
    }

    fn of_files(fs: &dyn FileSystem, directory: &Path) -> io::Result<Self> {
        let mut summary = Self::default();
        let mut segments = Vec::new();
        for entry in fs.read_dir(directory)? {
            let path = directory.join(&entry.name);
            let Some(name) = entry.name.to_str().and_then(SegmentFileName::parse) else {
                if entry.name == epochs::FILE_NAME {
                    let bytes = fs.read(&path)?;
                    Epochs::check_version(&bytes)?;
                    let known = Epochs::parse(&bytes);
                    summary.leader_epoch = known.and_then(|epochs| epochs.latest());
                }
                continue;
            };
            match name {
                SegmentFileName {
                    suffix: Some(_), ..
                } => {}
                SegmentFileName {
                    kind: Kind::Log, ..
                } => segments.push((name.offset, entry.metadata.len)),
                SegmentFileName {
                    kind: Kind::Snapshot,
                    ..
                } => {
                    let bytes = fs.read(&path)?;
                    snapshot::check_version(&bytes)?;
                    let known = snapshot::decode(&bytes, 0, i64::MAX);
                    let ids = known.iter().flat_map(|producers| producers.iter());
                    ids.for_each(|(id, _)| summary.add_producer(id));
                }
                SegmentFileName {
                    kind: Kind::OffsetIndex | Kind::TimeIndex | Kind::TxnIndex,
                    ..
                } => {}
            }
        }
        // Each segment but the last has a snapshot of the producers behind it.
        segments.sort_unstable();
        let last = segments.into_iter().rfind(|(_, len)| *len > 0);
        if let Some((offset, len)) = last {
            let file = fs.open(
                &file_names::path(directory, offset, Kind::Log),
                Access::Read,
            )?;
            let mut scan = Scan::new(&*file, 0, len);
            while let Some(found) = scan.next_intact()? {
                summary.add_batch(&found.header);
            }
        }
        Ok(summary)
    }

    fn add_batch(&mut self, header: &AnyHeader) {
        let AnyHeader::V2(header) = header else {
            return;
        };
        let epoch = header.partition_leader_epoch();
        if epoch.0 >= 0 {
            self.leader_epoch = self.leader_epoch.max(Some(epoch));
        }
        if header.has_producer_id() {
            self.add_producer(header.producer_id());
        }
    }

    fn add_producer(&mut self, id: ProducerId) {
        self.producer_id = self.producer_id.max(Some(id));
    }
}

#[cfg(test)]
mod tests {
    use ottla_records::{BatchBuilder, RecordDraft};
    use ottla_types::{Offset, ProducerEpoch};

    use super::*;
    use crate::fs::MemoryFileSystem;

    fn batch(offset: i64, epoch: i32, producer: i64) -> Vec<u8> {
        let mut builder = BatchBuilder::new()
            .base_offset(Offset(offset))
            .leader_epoch(LeaderEpoch(epoch))
            .producer(ProducerId(producer), ProducerEpoch(0), 0);
        builder.append(&RecordDraft::default());
        builder.build().unwrap()
    }

    #[test]
    fn batches_behind_the_small_files_count_too() {
        let (fs, directory) = (MemoryFileSystem::new(), Path::new("/orders-0"));
        fs.create_dir_all(directory).unwrap();
        let write = |name: &str, bytes: &[u8]| fs.replace(&directory.join(name), bytes).unwrap();
        let read = || LogSummary::read(&fs, directory).unwrap();
        assert_eq!(read(), LogSummary::default());

        write("leader-epoch-checkpoint", b"0\n1\n4 0\n");
        write("00000000000000000000.log", &batch(0, 4, 17));
        write("00000000000000000001.log", b"");
        let known = |epoch, producer| LogSummary {
            leader_epoch: Some(LeaderEpoch(epoch)),
            producer_id: Some(ProducerId(producer)),
        };
        assert_eq!(read(), known(4, 17));

        let mut damaged = [batch(1, 6, 12), batch(2, 7, 23)].concat();
        damaged.extend(b"rest of a batch");
        write("00000000000000000001.log", &damaged);
        assert_eq!(read(), known(7, 23));
    }
}

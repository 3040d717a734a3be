//! [`SharedCatalogue`]: the contents of `__remote_log_metadata`, and how far they can be trusted.

use std::collections::{BTreeMap, BTreeSet};

use ottla_storage::Log;
use ottla_tiering::{Catalogue, History, RemoteLog, metadata_partition};
use ottla_types::{ErrorCode, Mono, Offset, PartitionIndex, Saturate};

use super::PartitionId;

#[derive(Debug, Default)]
pub(crate) struct SharedCatalogue {
    pub(crate) segments: Catalogue,
    /// The number of partitions of the metadata topic; 0 while it cannot be used.
    pub(crate) partition_count: i32,
    /// For each loaded metadata partition, a time before which all committed records were applied.
    pub(crate) current_as_of: BTreeMap<PartitionIndex, Mono>,
    /// The metadata partitions with a record that could not be applied, and its description.
    pub(crate) unreadable: BTreeMap<PartitionIndex, String>,
    /// The metadata partitions whose first records were removed before this broker read them.
    pub(crate) truncated: BTreeSet<PartitionIndex>,
    /// The reason why the metadata topic cannot be read or written.
    pub(crate) problem: Option<String>,
}

impl SharedCatalogue {
    /// The metadata partition that lists the segments of a partition.
    pub(crate) fn place_of(&self, (topic, index): PartitionId) -> Option<PartitionIndex> {
        (self.partition_count > 0).then(|| metadata_partition(topic, index, self.partition_count))
    }

    /// Whether all records about a partition that were committed before `time` are applied.
    pub(crate) fn is_current(&self, id: PartitionId, time: Mono) -> bool {
        let as_of = self.place_of(id).and_then(|it| self.current_as_of.get(&it));
        as_of.is_some_and(|as_of| *as_of >= time)
    }

    pub(crate) fn is_loaded(&self, id: PartitionId) -> bool {
        self.is_current(id, Mono(0))
    }

    /// Whether all partitions of the metadata topic are loaded.
    pub(crate) fn is_all_loaded(&self) -> bool {
        let loaded: i32 = self.current_as_of.len().saturate();
        loaded > 0 && loaded == self.partition_count
    }

    /// Whether no skipped record can concern a partition, so that its segments may be deleted.
    pub(crate) fn is_complete(&self, id: PartitionId) -> bool {
        let place = self.place_of(id).filter(|_| self.is_loaded(id));
        place.is_some_and(|it| !self.unreadable.contains_key(&it))
    }

    /// Whether records about a partition may have been removed from the metadata topic.
    pub(crate) fn is_truncated(&self, id: PartitionId) -> bool {
        self.place_of(id)
            .is_some_and(|it| self.truncated.contains(&it))
    }

    /// The segments of a partition; `None` if it has none.
    pub(crate) fn log(&self, (topic, index): PartitionId) -> Option<&RemoteLog> {
        self.segments.partition(topic, index)
    }

    /// Like [`Self::log`], with a retriable error while the catalogue is being loaded.
    pub(super) fn loaded_log(&self, id: PartitionId) -> Result<Option<&RemoteLog>, ErrorCode> {
        if self.is_loaded(id) {
            Ok(self.log(id))
        } else {
            Err(ErrorCode::REPLICA_NOT_AVAILABLE)
        }
    }
}

/// The leader epochs of a replica, which decide which remote segments belong to it.
pub(crate) fn history_of(log: &Log) -> History {
    let end = log.log_end_offset();
    History::new(log.epochs(), end)
}

/// The first offset from the local start on that is not uploaded. A segment that leaves the history does not count,
/// since a follower cannot start after it.
pub(crate) fn uploaded_end(remote: &RemoteLog, history: &History, local_start: Offset) -> Offset {
    let last = remote.whole_chain(history, local_start).last();
    last.map_or(local_start, |span| span.offsets.end)
}

//! The offset checkpoint files of a log directory: recovery points, log start offsets and high watermarks.

use std::{collections::BTreeSet, io::ErrorKind, sync::Arc};

use ottla_storage::broker::directory::{
    DirectoryError as StorageDirectoryError, LogDirectory, OffsetCheckpoint, PartitionDirectory,
    PartitionOffsets, Role,
};
use ottla_types::{Offset, TopicPartition};
use tracing::warn;

use super::Directory;
use crate::{partitions::partition::Partition, support::with_causes};

/// The offsets in the checkpoint files of one log directory.
#[derive(Clone, Debug, Default, PartialEq)]
pub(super) struct Checkpoints {
    pub(super) recovery_points: PartitionOffsets,
    pub(super) log_starts: PartitionOffsets,
    pub(super) high_watermarks: PartitionOffsets,
    /// Whether the files may differ from these offsets, since a write has failed or is still due.
    pub(super) is_stale: bool,
}

/// Reads a checkpoint that the logs can rebuild. One that the disk cannot read is replaced with an empty one, so that
/// its offsets cannot return when they are out of date.
pub(super) fn read_or_reset(
    handle: &LogDirectory,
    which: OffsetCheckpoint,
) -> Result<PartitionOffsets, StorageDirectoryError> {
    handle.checkpoint_or_none(which).or_else(|error| {
        let fault = error.fault();
        if fault.is_none_or(|it| it.is_shortage() || it.kind() == ErrorKind::PermissionDenied) {
            return Err(error);
        }
        warn!(
            "Rebuilding an unreadable checkpoint. Check the disk: {}",
            with_causes(&error)
        );
        let none = PartitionOffsets::new();
        handle.write_checkpoint(which, &none).map(|()| none)
    })
}

/// Lowers the offset of a partition to `end`. Returns whether it was higher.
fn lower(offsets: &mut PartitionOffsets, name: &TopicPartition, end: Offset) -> bool {
    let is_above = offsets.get(name).is_some_and(|it| *it > end);
    if is_above {
        offsets.insert(name.clone(), end);
    }
    is_above
}

impl Checkpoints {
    pub(super) fn read(handle: &LogDirectory) -> Result<Self, StorageDirectoryError> {
        let read = |which| read_or_reset(handle, which);
        let mut log_starts = handle.checkpoint_or_none(OffsetCheckpoint::LogStart)?;
        let is_stale = handle.check_log_starts(&mut log_starts)?;
        Ok(Self {
            recovery_points: read(OffsetCheckpoint::RecoveryPoint)?,
            log_starts,
            high_watermarks: read(OffsetCheckpoint::HighWatermark)?,
            is_stale,
        })
    }

    /// Writes the files whose contents differ from `old`.
    fn write_changes(
        &self,
        old: &Self,
        handle: &LogDirectory,
    ) -> Result<(), StorageDirectoryError> {
        let files = [
            (
                OffsetCheckpoint::RecoveryPoint,
                &self.recovery_points,
                &old.recovery_points,
            ),
            (
                OffsetCheckpoint::LogStart,
                &self.log_starts,
                &old.log_starts,
            ),
            (
                OffsetCheckpoint::HighWatermark,
                &self.high_watermarks,
                &old.high_watermarks,
            ),
        ];
        // A new directory gets all three files, even if one is empty.
        let writes_all = old.is_stale || old.recovery_points.is_empty();
        for (file, offsets, old_offsets) in files {
            if writes_all || offsets != old_offsets {
                handle.write_checkpoint(file, offsets)?;
                if file == OffsetCheckpoint::LogStart {
                    handle.protect_log_starts(offsets);
                }
            }
        }
        Ok(())
    }

    /// Whether any of the files has an offset of the partition.
    pub(super) fn name(&self, partition: &TopicPartition) -> bool {
        self.recovery_points.contains_key(partition)
            || self.log_starts.contains_key(partition)
            || self.high_watermarks.contains_key(partition)
    }

    /// Whether any offset of the partition is above `end`.
    fn exceed(&self, partition: &TopicPartition, end: Offset) -> bool {
        [
            &self.recovery_points,
            &self.log_starts,
            &self.high_watermarks,
        ]
        .iter()
        .any(|offsets| offsets.get(partition).is_some_and(|it| *it > end))
    }

    /// A copy in which no offset of these partitions is above the partition's end.
    fn lowered(&self, ends: &[(TopicPartition, Offset)]) -> Self {
        let mut copy = self.clone();
        for (partition, end) in ends {
            lower(&mut copy.recovery_points, partition, *end);
            lower(&mut copy.log_starts, partition, *end);
            lower(&mut copy.high_watermarks, partition, *end);
        }
        copy
    }

    /// Removes the offsets of partitions without a directory. Returns those that had committed records. After
    /// a crash, they may belong to topics that had just been deleted.
    pub(super) fn keep_found(&mut self, found: &[PartitionDirectory]) -> Vec<TopicPartition> {
        let is_current = |directory: &&PartitionDirectory| directory.role == Role::Current;
        let found = found.iter().filter(is_current);
        let found: BTreeSet<&TopicPartition> = found.map(|found| &found.partition).collect();
        let committed = self
            .high_watermarks
            .iter()
            .filter(|(_, offset)| offset.0 > 0);
        let missing = committed
            .map(|(name, _)| name)
            .filter(|name| !found.contains(name))
            .cloned()
            .collect();
        let before =
            self.recovery_points.len() + self.log_starts.len() + self.high_watermarks.len();
        self.recovery_points.retain(|name, _| found.contains(name));
        self.log_starts.retain(|name, _| found.contains(name));
        self.high_watermarks.retain(|name, _| found.contains(name));
        let after = self.recovery_points.len() + self.log_starts.len() + self.high_watermarks.len();
        self.is_stale |= after < before;
        missing
    }

    pub(super) fn remove(&mut self, partition: &TopicPartition) {
        self.recovery_points.remove(partition);
        self.log_starts.remove(partition);
        self.high_watermarks.remove(partition);
    }
}

/// The differences from the offsets in one file.
struct Changes<'a> {
    stored: &'a PartitionOffsets,
    /// The partitions whose offsets are not removed.
    retired: &'a BTreeSet<TopicPartition>,
    updated: Vec<(TopicPartition, Offset)>,
    removed: Vec<TopicPartition>,
}

impl<'a> Changes<'a> {
    const fn of(stored: &'a PartitionOffsets, retired: &'a BTreeSet<TopicPartition>) -> Self {
        Self {
            stored,
            retired,
            updated: Vec::new(),
            removed: Vec::new(),
        }
    }

    fn set(&mut self, name: &TopicPartition, offset: Option<Offset>) {
        match offset {
            _ if self.stored.get(name) == offset.as_ref() => {}
            Some(offset) => self.updated.push((name.clone(), offset)),
            None if self.retired.contains(name) => {}
            None => self.removed.push(name.clone()),
        }
    }

    const fn is_empty(&self) -> bool {
        self.updated.is_empty() && self.removed.is_empty()
    }

    fn applied(self) -> PartitionOffsets {
        let kept = self
            .stored
            .iter()
            .map(|(name, offset)| (name.clone(), *offset));
        // Collecting all entries at once fills the nodes of the map; inserting one by one leaves half of them empty.
        let mut offsets = PartitionOffsets::from_iter(kept.chain(self.updated));
        for name in &self.removed {
            offsets.remove(name);
        }
        offsets
    }
}

impl Directory {
    /// Removes the offsets of a partition that is about to be created from the files (D2). They may be those of a
    /// deleted topic with the same name, and would be taken for the new log's after a power cut.
    pub(super) fn clear_offsets(
        &self,
        partition: &TopicPartition,
    ) -> Result<(), StorageDirectoryError> {
        let mut checkpoints = self.checkpoints.lock();
        if checkpoints.name(partition) || checkpoints.is_stale {
            let mut without = checkpoints.clone();
            without.remove(partition);
            self.replace_checkpoints(&mut checkpoints, without)?;
        }
        drop(checkpoints);
        self.change_first_dirty(|offsets| offsets.remove(partition).is_some())
    }

    /// Replaces the offsets of a partition with the `start` of its kept log, so that no crash brings deleted records back.
    pub(super) fn reset_offsets(
        &self,
        partition: &TopicPartition,
        start: Offset,
    ) -> Result<(), StorageDirectoryError> {
        self.clear_offsets(partition)?;
        if start == Offset(0) {
            return Ok(());
        }
        let mut checkpoints = self.checkpoints.lock();
        let mut with_start = checkpoints.clone();
        with_start.log_starts.insert(partition.clone(), start);
        self.replace_checkpoints(&mut checkpoints, with_start)
    }

    /// Drops the offsets of a partition whose directory has left this log directory. The next checkpoint writes
    /// the files.
    pub(super) fn drop_offsets(&self, partition: &TopicPartition) {
        let mut checkpoints = self.checkpoints.lock();
        if checkpoints.name(partition) {
            checkpoints.remove(partition);
            checkpoints.is_stale = true;
        }
    }

    /// Writes the checkpoint files with the current offsets of `partitions`, or without them if they are in another log directory.
    ///
    /// All others keep the offsets that the files have, such as those whose logs are not opened yet (D2). So do retired ones, since
    /// the start after a crash may keep their directories for an undelete.
    pub(super) fn write_checkpoints(
        &self,
        partitions: &[&Arc<Partition>],
    ) -> Result<(), StorageDirectoryError> {
        let retired = BTreeSet::from_iter(self.retired.lock().iter().map(|it| it.name()));
        let mut checkpoints = self.checkpoints.lock();
        let mut recovery_points = Changes::of(&checkpoints.recovery_points, &retired);
        let mut log_starts = Changes::of(&checkpoints.log_starts, &retired);
        let mut high_watermarks = Changes::of(&checkpoints.high_watermarks, &retired);
        let mut starts = Vec::new();
        for partition in partitions.iter().filter(|it| !it.is_retired()) {
            let name = partition.name();
            if partition.directory() != self.id {
                for changes in [&mut recovery_points, &mut log_starts, &mut high_watermarks] {
                    changes.set(&name, None);
                }
                continue;
            }
            let log = partition.log();
            let start = log.log_start_offset();
            let is_tiered = log.tiering().is_tiered();
            if start != partition.stored_start() || partition.lacks_tiered_entry() {
                starts.push((partition, start, is_tiered));
                if let Err(error) = log.confirm_start() {
                    // Retention removes the segments all the same, unless the node crashes first.
                    tracing::debug!(
                        "Cannot confirm the log start of {name}: {}",
                        with_causes(&error)
                    );
                }
            }
            // The start of a tiered log cannot be derived from its segments.
            let is_needed =
                is_tiered || log.segments().first().is_none_or(|(base, _)| start > *base);
            log_starts.set(&name, is_needed.then_some(start));
            recovery_points.set(&name, Some(log.recovery_point()));
            high_watermarks.set(&name, Some(partition.checkpointed_high_watermark()));
        }
        let is_current = [&recovery_points, &log_starts, &high_watermarks]
            .iter()
            .all(|it| it.is_empty());
        if is_current && !checkpoints.is_stale {
            // An idle node would not notice for days that the directory is gone.
            self.handle.check_present()?;
        } else {
            let now = Checkpoints {
                recovery_points: recovery_points.applied(),
                log_starts: log_starts.applied(),
                high_watermarks: high_watermarks.applied(),
                is_stale: false,
            };
            self.replace_checkpoints(&mut checkpoints, now)?;
        }
        for (partition, start, is_tiered) in starts {
            partition.note_tiered_entry(is_tiered);
            partition.note_stored_start(start);
        }
        Ok(())
    }

    /// Lowers all stored offsets of a truncated log to its end.
    pub(super) fn lower_offsets(
        &self,
        partition: &Partition,
        end: Offset,
    ) -> Result<(), StorageDirectoryError> {
        let name = partition.name();
        let mut checkpoints = self.checkpoints.lock();
        if checkpoints.is_stale || checkpoints.exceed(&name, end) {
            let lowered = checkpoints.lowered(&[(name.clone(), end)]);
            self.replace_checkpoints(&mut checkpoints, lowered)?;
        }
        partition.note_stored_start(partition.stored_start().min(end));
        drop(checkpoints);
        self.change_first_dirty(|offsets| lower(offsets, &name, end))
    }

    /// Writes the files. If that fails, they may have old and new entries.
    pub(super) fn replace_checkpoints(
        &self,
        checkpoints: &mut Checkpoints,
        new: Checkpoints,
    ) -> Result<(), StorageDirectoryError> {
        let written = new.write_changes(checkpoints, &self.handle);
        if written.is_ok() {
            *checkpoints = new;
            checkpoints.is_stale = false;
        } else {
            checkpoints.recovery_points.extend(new.recovery_points);
            checkpoints.is_stale = true;
        }
        written
    }

    /// Whether a checkpointed offset of a partition is above `end`.
    pub(super) fn has_offset_above(&self, name: &TopicPartition, end: Offset) -> bool {
        self.checkpoints.lock().exceed(name, end)
    }

    /// Lowers the checkpointed offsets of partitions to the ends of their logs, with one write of each file.
    pub(super) fn lower_all(
        &self,
        ends: &[(TopicPartition, Offset)],
    ) -> Result<(), StorageDirectoryError> {
        let mut checkpoints = self.checkpoints.lock();
        let lowered = checkpoints.lowered(ends);
        self.replace_checkpoints(&mut checkpoints, lowered)
    }

    /// Writes the cleaner's checkpoint if `change` returns true.
    pub(super) fn change_first_dirty(
        &self,
        change: impl FnOnce(&mut PartitionOffsets) -> bool,
    ) -> Result<(), StorageDirectoryError> {
        let mut first_dirty = self.first_dirty.lock();
        let mut changed = first_dirty.clone();
        if change(&mut changed) {
            self.handle
                .write_checkpoint(OffsetCheckpoint::Cleaner, &changed)?;
            *first_dirty = changed;
        }
        Ok(())
    }
}

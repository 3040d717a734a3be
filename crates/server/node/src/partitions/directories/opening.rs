//! Opens the log of a partition, or creates it.

use std::{
    io,
    path::PathBuf,
    sync::{Arc, atomic::Ordering},
};

use ottla_metadata::{deleted::Source, state::Topic};
use ottla_storage::{
    Fault, Log, LogConfig, OpenState,
    broker::{
        ChangedFiles, Evidence, OpenMode, ReplicaState, StorageError,
        directory::{
            OffsetCheckpoint, PartitionDirectory, incomplete::Incomplete, inventory::ReplicaId,
            kept::KeptFile, partition_metadata::PARTITION_METADATA,
        },
    },
    fs::File,
};
use ottla_types::{Now, Offset, PartitionIndex, TopicId, TopicPartition, Uuid};
use tracing::warn;

use super::{Directories, Directory, DirectoryError, Plan};
use crate::{
    partitions::{Partition, partition::PartitionLog},
    support::with_causes,
};

/// An opened log with its high watermark.
pub(crate) struct OpenedLog {
    pub(crate) log: PartitionLog,
    pub(crate) high_watermark: Offset,
    pub(crate) has_crashed: bool,
}

/// The origin of a partition directory.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Origin {
    New,
    /// A directory found at the start, with the id of the log directory that the metadata assigns to its replica.
    Found(Uuid),
    /// It was kept since the deletion of its topic. The controller may rely on it as a source.
    Kept(KeptFile, Source),
}

impl Directories {
    /// Whether the checkpoint files have the log start of an existing partition, as they do for every tiered one.
    pub(crate) fn has_log_start(&self, plan: Plan, name: &TopicPartition) -> bool {
        let mut planned = self.all.iter().filter(|it| it.id() == plan.directory);
        !plan.is_new() && planned.any(|it| it.checkpoints.lock().log_starts.contains_key(name))
    }

    /// Opens the log of a partition: the existing one with its topic id, or else a new one in the log directory
    /// that `plan` names.
    ///
    /// If an existing log fails to open, its directory entry is kept, so that no second, empty log is created for
    /// the partition. The next change of the partition's metadata, or the next start, tries again.
    pub(crate) fn open_log(
        &self,
        now: Now,
        topic: &Topic,
        index: PartitionIndex,
        (config, replica): (Arc<LogConfig>, ReplicaState),
        plan: Plan,
    ) -> Result<OpenedLog, DirectoryError> {
        if *self.is_abandoned.get_or_init(|| false) {
            return Err(DirectoryError::NoneOnline);
        }
        let name = TopicPartition {
            topic: Arc::clone(&topic.name),
            partition: index,
        };
        let is_replicated = topic
            .partition(index)
            .is_some_and(|it| it.replicas.len() > 1);
        let kind = (&config, replica, is_replicated);
        if let Some(existing) = self.claim(&name, topic, plan.assigned)?
            && let Some(opened) =
                self.open_in(now, topic.id, existing, kind, Origin::Found(plan.assigned))?
        {
            return Ok(opened);
        }
        let kept = self
            .bring_back(&name, topic, plan)
            .inspect_err(|_| self.release_plan(plan))?;
        if let Some((dir_index, directory, file)) = kept {
            self.release_plan(plan);
            let origin = Origin::Kept(file, self.promised_source((topic.id, index), plan));
            let opened = self.open_in(now, topic.id, (dir_index, directory), kind, origin)?;
            return opened.ok_or(DirectoryError::Lost);
        }
        let may_create = |record| self.may_create(&name, topic.id, record);
        if !plan.is_new() && !topic.partition(index).is_some_and(may_create) {
            return Err(DirectoryError::Lost);
        }
        let created = self.make(&name, topic, plan)?;
        let opened = self.open_in(now, topic.id, created, kind, Origin::New)?;
        let opened = opened.ok_or(DirectoryError::Lost)?;
        if is_replicated
            && (plan.assigned == Uuid::LOST_DIR || self.was_in_lost_directory(plan.assigned))
        {
            // The metadata may still name the replica as eligible.
            opened
                .log
                .log
                .repair()
                .set_incomplete(Some(Incomplete::short()))?;
        }
        Ok(opened)
    }

    /// Opens the log in a partition directory. Returns `None`, and sets the directory aside, if the segments were
    /// removed from it.
    fn open_in(
        &self,
        now: Now,
        topic: TopicId,
        (dir_index, found): (usize, PartitionDirectory),
        (config, replica, is_replicated): (&Arc<LogConfig>, ReplicaState, bool),
        origin: Origin,
    ) -> Result<Option<OpenedLog>, DirectoryError> {
        let (directory, name) = (self.at(dir_index)?, &found.partition);
        let is_new = origin == Origin::New;
        let (start, high_watermark) = match origin {
            Origin::New | Origin::Found(_) => self.stored_state(directory, &found, is_new, now),
            Origin::Kept(file, _) => (kept_state(&file, now), file.high_watermark),
        };
        let open = || {
            let id = (topic, name.partition);
            let needs_segments = || match origin {
                Origin::New => false,
                Origin::Found(assigned) if self.needs_segments(id, assigned) => true,
                Origin::Found(_) | Origin::Kept(..) => directory.listed.contains(id),
            };
            let is_only_copy = !is_replicated && !replica.is_tiered;
            let evidence = self.evidence(directory, name, origin, is_only_copy);
            // A small log has no recovery point after a crash, and no log has one on a new disk.
            if start.recovery_point == Offset(0)
                && !evidence.outlasts_segments
                && needs_segments()
                && !directory.handle.has_segments(&found)?
            {
                return self.set_aside_emptied(directory, &found, id).map(|()| None);
            }
            let replica = ReplicaState {
                committed: high_watermark,
                ..replica
            };
            let mode = OpenMode::hosted(is_replicated && !is_new, replica, evidence);
            let open_log = |start: OpenState| {
                let fs = self.file_system();
                let path = found.path.clone();
                Log::open(fs, path, Arc::clone(config), start.in_mode(mode))
            };
            let (mut log, mut recovered) = open_log(start)?;
            let end = log.log_end_offset();
            if recovered.cut.is_none()
                && end <= start.log_start_offset
                && end < start.recovery_point
            {
                drop(log);
                return self.set_aside_emptied(directory, &found, id).map(|()| None);
            }
            // The clean shutdown did not close this log: its directory was put here since, perhaps after a crash.
            if start.clean && recovered.cut.is_none() && end > start.recovery_point {
                drop(log);
                (log, recovered) = open_log(OpenState {
                    clean: false,
                    ..start
                })?;
            }
            let mut unstored_cut = None;
            if !is_new {
                let stop = start.recovery_point.min(log.log_end_offset());
                if let Some(base) = directory.first_restored(id, &log)? {
                    // The producers and the transaction indexes may have been rebuilt without the batches that are back.
                    drop(log);
                    let mut start = start;
                    (start.clean, start.recovery_point) = (false, base.min(stop));
                    (log, recovered) = open_log(start)?;
                }
                unstored_cut =
                    Some(log.log_end_offset()).filter(|end| directory.has_offset_above(name, *end));
                directory.suspect_former_findings(id, &log);
                if !is_replicated {
                    bridge_holes(&log);
                }
            }
            Ok::<_, DirectoryError>(Some((log, recovered, unstored_cut)))
        };
        let opened = if is_new {
            self.report_error(directory, open())
        } else {
            self.report_open_error(directory, &found.path, open())
        };
        match opened {
            Ok(None) => Ok(None),
            Ok(Some((log, recovered, unstored_cut))) => {
                if let Origin::Kept(file, Source::Complete) = origin
                    && log.log_end_offset() < file.end
                {
                    self.keep_damaged(dir_index, &found, &log, file)?;
                    return Err(DirectoryError::KeptCopyLost);
                }
                self.cuts.add(found.path, recovered.cut);
                if !is_new {
                    directory.partitions.fetch_add(1, Ordering::Relaxed);
                }
                Ok(Some(OpenedLog {
                    has_crashed: !start.clean,
                    high_watermark: high_watermark
                        .clamp(log.log_start_offset(), log.log_end_offset()),
                    log: directory.partition_log(log).with_cut(unstored_cut),
                }))
            }
            Err(error) => {
                if is_new {
                    directory.decrement_partitions();
                }
                self.unclaimed.add(dir_index, found);
                Err(error)
            }
        }
    }

    /// Like [`Directory::open_state`], without a high watermark that is that of a deleted topic with the same name. Apache Kafka removes a
    /// deleted topic's recovery points at once, but its high watermarks only with the next checkpoint.
    fn stored_state(
        &self,
        directory: &Directory,
        found: &PartitionDirectory,
        is_new: bool,
        now: Now,
    ) -> (OpenState, Offset) {
        let (start, committed) = directory.open_state(&found.partition, is_new, now);
        // Without the times, the high watermark counts.
        let time = |path: PathBuf| self.fs.metadata(&path).ok().map(|it| it.modified_ms);
        let is_foreign = committed > Offset(0)
            && !directory
                .checkpoints
                .lock()
                .recovery_points
                .contains_key(&found.partition)
            && time(
                directory
                    .path()
                    .join(OffsetCheckpoint::HighWatermark.file_name()),
            )
            .is_some_and(|stored| Some(stored) < time(found.path.join(PARTITION_METADATA)));
        (start, if is_foreign { Offset(0) } else { committed })
    }

    /// What the checkpoints say about a log. One that `is_only_copy` keeps a known end without any segment, unless a disk is absent.
    fn evidence(
        &self,
        directory: &Directory,
        name: &TopicPartition,
        origin: Origin,
        is_only_copy: bool,
    ) -> Evidence {
        let mut evidence = Evidence::default();
        evidence.is_by_name = true;
        evidence.has_end = origin != Origin::New && directory.checkpoints.lock().name(name);
        if let (Origin::Found(assigned), true) = (origin, is_only_copy) {
            let (start, committed) = directory.open_state(name, false, Now::default());
            evidence.outlasts_segments = start.log_start_offset
                < start.recovery_point.max(committed)
                && !self.was_in_lost_directory(assigned)
                && !self.history.lacks_directory()
                && !self.has_offline()
                && !self.all.iter().any(Directory::is_unconfirmed);
        }
        evidence
    }

    /// Creates the directory of an open log again if it is gone, and calls
    /// [`Repair::leave_changed_files`](ottla_storage::broker::Repair::leave_changed_files).
    pub(crate) fn leave_changed_files(
        &self,
        now: Now,
        partition: &Partition,
        log: &Log,
        changed: &ChangedFiles,
        deleted: &mut Vec<Arc<dyn File>>,
    ) -> Result<(), DirectoryError> {
        let directory = self
            .log_dir_of(partition)
            .ok_or(DirectoryError::NoneOnline)?;
        let restored = directory
            .handle
            .restore_partition(log.dir(), partition.topic_id());
        self.report_error(directory, restored)?;
        match log.repair().leave_changed_files(now, changed, deleted) {
            Err(StorageError::Closed) => Ok(()),
            left => self.report_open_error(directory, log.dir(), left),
        }
    }

    /// Closes the log of a partition, and opens it again with the same end. It can be repeated after an error.
    pub(crate) fn reopen(
        &self,
        now: Now,
        partition: &Partition,
        old: &Log,
    ) -> Result<PartitionLog, DirectoryError> {
        let directory = self
            .log_dir_of(partition)
            .ok_or(DirectoryError::NoneOnline)?;
        let (end, config, is_replicated) = (
            old.log_end_offset(),
            partition.config(),
            old.repair().is_replicated(),
        );
        let start = OpenState {
            clean: true,
            recovery_point: end,
            log_start_offset: old.log_start_offset(),
            now,
        };
        let replica = ReplicaState {
            is_tiered: old.tiering().is_tiered(),
            committed: if is_replicated {
                partition.high_watermark()
            } else {
                end
            },
            leader_epoch: partition.leader_epoch(),
            syncs: config.acks_all_sync,
            has_gaps: true,
        };
        let mut evidence = Evidence::default();
        (evidence.has_end, evidence.outlasts_segments) = (true, true);
        let open = || {
            match old.withdraw_from_journal().and_then(|()| old.close_clean()) {
                Ok(_) | Err(StorageError::Closed) => {}
                Err(error) => return Err(error),
            }
            let (log, _) = Log::open(
                Arc::clone(&self.fs),
                old.dir().into(),
                old.config(),
                start.in_mode(OpenMode::hosted(is_replicated, replica, evidence)),
            )?;
            if log.log_end_offset() != end {
                let cause = format!(
                    "its files end at offset {}, not at {end}. Restart the broker",
                    log.log_end_offset()
                );
                return Err(Fault::new(
                    "open",
                    old.dir(),
                    io::Error::new(io::ErrorKind::NotFound, cause),
                )
                .into());
            }
            log.checkpoint()?;
            Ok(log)
        };
        let log = self.report_open_error(directory, old.dir(), open())?;
        if !is_replicated {
            bridge_holes(&log);
        }
        Ok(directory
            .partition_log(log)
            .with_cut(partition.unstored_cut()))
    }

    /// Renames the directory of a log whose segments were removed, so that the replica counts as lost.
    fn set_aside_emptied(
        &self,
        directory: &Directory,
        found: &PartitionDirectory,
        id: ReplicaId,
    ) -> Result<(), DirectoryError> {
        directory.listed.insert(id);
        let stray = self.mark_stray(directory, found)?;
        warn!(
            "{} has had records, but its segments are gone. The rest of its directory was renamed to {}.",
            found.partition,
            stray.path.display()
        );
        Ok(())
    }
}

impl Directory {
    /// Orders a check of the segments in which the last process had found damage.
    fn suspect_former_findings(&self, id: ReplicaId, log: &Log) {
        let findings = &self.scrub_state.findings;
        let own = findings.range((id, Offset::NONE)..=(id, Offset(i64::MAX)));
        own.for_each(|(_, base)| log.repair().suspect(*base));
    }
    /// The first segment of a sole replica that had a hole before this start, and has none now. Warns about the others.
    fn first_restored(&self, id: ReplicaId, log: &Log) -> Result<Option<Offset>, DirectoryError> {
        let mut first = None;
        for &(_, base) in self
            .scrub_state
            .findings
            .range((id, Offset(0))..=(id, Offset(i64::MAX)))
        {
            if log.segment_base_at(base) != base {
                continue;
            }
            if log.repair().is_replicated() || log.repair().has_holes(base)? {
                warn!(
                    "Segment {base} in {} had damaged or missing records at its last check. Do not switch back to Apache Kafka until \
                     'ottla health' reports no damage.",
                    log.dir().display()
                );
            } else {
                first = first.or(Some(base));
            }
        }
        Ok(first)
    }
}

/// Lets readers pass the missing records of an only replica at once, unless the bucket may have them.
fn bridge_holes(log: &Log) {
    if !log.tiering().is_tiered()
        && let Err(error) = log.repair().bridge_all()
    {
        // The repair of the holes tries again.
        warn!(
            "Readers cannot pass the missing records in {} yet: {}",
            log.dir().display(),
            with_causes(&error)
        );
    }
}

/// The state for opening a kept log. It never counts as clean, since Apache Kafka opens strays without closing them.
const fn kept_state(file: &KeptFile, now: Now) -> OpenState {
    OpenState {
        clean: false,
        recovery_point: file.recovery_point,
        log_start_offset: file.start,
        now,
    }
}

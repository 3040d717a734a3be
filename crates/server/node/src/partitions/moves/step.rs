//! One step of a move on a mover thread: it copies records, reports the new directory, or replaces the log (M1, M2).

use std::sync::{
    Arc,
    atomic::{AtomicBool, Ordering},
};

use crate::partitions::{Component, partition::Claim};
use ottla_storage::{
    Fault, Log,
    broker::{AppendError, StorageError},
};
use ottla_types::{Now, Saturate, Uuid};
use tracing::warn;

use super::{
    Id, LOGGER, Move, MoveFault, MoveStep, Moves,
    copy::{catch_up, has_diverged, lacks_history},
};
use crate::{
    partitions::{
        directories::{CaughtUpCopy, DirectoryError},
        output::Output,
        partition::Partition,
    },
    support::with_causes,
};

/// A copy is written back whenever it passes a multiple of this size, so that its final sync delays no commits.
const WRITEBACK_BYTES: u64 = 8 << 20;

impl Component<'_, Moves> {
    /// Implements [`Node::take_move`](crate::Node::take_move).
    pub(crate) fn take_move(&self) -> Option<Arc<Move>> {
        let mut state = self.own.state.lock();
        let is_free = |id: &&Id| !state.taken.contains(*id);
        let after = state.all.keys().filter(|id| Some(**id) > state.last);
        let next = after.chain(state.all.keys()).find(is_free).copied()?;
        state.taken.insert(next);
        state.last = Some(next);
        state.all.get(&next).cloned()
    }

    /// Implements [`Node::put_back_move`](crate::Node::put_back_move).
    pub(crate) fn put_back_move(&self, moving: &Move) {
        self.own.state.lock().taken.remove(&moving.id());
    }

    /// Implements [`Node::step_move`](crate::Node::step_move).
    pub(crate) fn step_move(
        &self,
        now: Now,
        moving: &Move,
        out: &mut Vec<Output>,
    ) -> Result<MoveStep, MoveFault> {
        let stepped = {
            let _step = moving.step_lock.lock();
            self.try_step(now, moving, out)
        };
        self.delete_copy_if_cancelled(moving);
        match stepped {
            Ok(MoveStep::Done) => {
                self.own.end(moving);
                Ok(MoveStep::Done)
            }
            // A log whose sync has failed stays out of service when there is space again.
            Err(fault) if fault.is_no_space() && !moving.has_broken_log() => {
                let destination = self.hosted.directories.at(moving.dir_index)?;
                let is_full =
                    |it: Fault| it.is_no_space() && it.path().starts_with(destination.path());
                if matches!(fault, MoveFault::Append(_)) || is_full(fault.cause()) {
                    destination.space().note_exhausted();
                }
                Ok(MoveStep::Waiting)
            }
            // The error comes from the cancellation of the move.
            Err(_) if moving.is_over.load(Ordering::Acquire) => Ok(MoveStep::Done),
            Err(fault) => {
                moving.is_over.store(true, Ordering::Release);
                self.own.end(moving);
                let copy = moving.copy.lock().clone();
                if let Some(broken) = copy.as_ref().and_then(|log| log.fault())
                    && let Ok(log_dir) = self.hosted.directories.at(moving.dir_index)
                {
                    self.hosted.directories.report(log_dir.id(), broken);
                }
                self.hosted.review_failed_log(&moving.partition, out);
                Err(fault)
            }
            stepped => stepped,
        }
    }

    fn try_step(
        &self,
        now: Now,
        moving: &Move,
        out: &mut Vec<Output>,
    ) -> Result<MoveStep, MoveFault> {
        let partition = &moving.partition;
        if moving.is_over.load(Ordering::Acquire) || partition.is_retired() {
            return Ok(MoveStep::Done);
        }
        let current = partition.log();
        if let Some(fault) = current.fault() {
            return Err(StorageError::Latched(fault.clone()).into());
        }
        let space = self.hosted.directories.at(moving.dir_index)?.space();
        if space
            .admit(super::copy::CHUNK.saturate(), || (Claim::Producer, true))
            .is_err()
        {
            return Ok(MoveStep::Waiting);
        }
        let copy = self.copy_of(now, moving)?;
        let copied = catch_up(now, &current, &copy, partition.leader_epoch());
        if matches!(copied, Err(MoveFault::Append(AppendError::Corrupt(_)))) {
            current.repair().suspect(copy.log_end_offset());
        }
        let awaits_repair = || {
            current.repair().suspect_segment().is_some()
                || !current.repair().damaged_segments().is_empty()
        };
        if copied.is_err() && copy.fault().is_none() && awaits_repair() {
            return Ok(MoveStep::Waiting);
        }
        let copied = copied?;
        copy.release_transactions(partition.high_watermark());
        if copied > 0 {
            if copy.size() % WRITEBACK_BYTES < copied {
                copy.write_behind_in_steps()?;
            }
            return Ok(MoveStep::Copied(copied));
        }
        if copy.log_end_offset() < current.log_end_offset() {
            return Ok(MoveStep::Waiting);
        }
        drop(current);
        copy.flush()?;
        let destination = self.hosted.directories.at(moving.dir_index)?.id();
        moving.is_reported.store(true, Ordering::Release);
        let has_directories = self
            .hosted
            .context
            .image()
            .features()
            .metadata_version()
            .has_directories();
        if has_directories && self.assigned(partition) != Some(destination) {
            self.hosted.assignments.review([moving.id()]);
            self.hosted.assignments().send_assignments(now.mono, out);
            return Ok(MoveStep::Waiting);
        }
        let is_moved = self.replace_log(now, moving, &copy, out)?;
        if is_moved {
            moving.is_over.store(true, Ordering::Release);
            return Ok(MoveStep::Done);
        }
        Ok(MoveStep::Copied(0))
    }

    fn copy_of(&self, now: Now, moving: &Move) -> Result<Arc<Log>, DirectoryError> {
        if let Some(log) = &*moving.copy.lock() {
            return Ok(Arc::clone(log));
        }
        let config = self
            .hosted
            .directories
            .log_config(&moving.partition.config());
        let directories = &self.hosted.directories;
        let kind = (config, moving.partition.log().tiering().is_tiered());
        let log = directories.open_future(now, moving.dir_index, &moving.directory, kind)?;
        Ok(Arc::clone(moving.copy.lock().insert(Arc::new(log))))
    }

    /// The log directory that the metadata assigns to this node's replica.
    fn assigned(&self, partition: &Partition) -> Option<Uuid> {
        let image = self.hosted.context.image();
        let topic = image.topics().by_id(partition.topic_id())?;
        topic
            .partition(partition.index())?
            .directory_of(self.hosted.context.node_id())
    }

    /// Replaces the partition's log by the copy. Returns false if records were appended since the copy caught up.
    fn replace_log(
        &self,
        now: Now,
        moving: &Move,
        copy: &Log,
        out: &mut Vec<Output>,
    ) -> Result<bool, MoveFault> {
        let partition = &moving.partition;
        let old = partition.directory();
        let first_dirty = self.hosted.directories.first_dirty(partition);
        let path = partition.log().dir().to_owned();
        let config = self.hosted.directories.log_config(&partition.config());
        let is_renamed = AtomicBool::new(false);
        let outcome: Result<bool, MoveFault> =
            partition.replace_log(now, out, |current, install| {
                let is_equal = copy.log_end_offset() == current.log_end_offset()
                    && !has_diverged(current, copy);
                if partition.is_retired() || !is_equal || lacks_history(current, copy) {
                    return Ok(false);
                }
                if let Some(epoch) = current.latest_epoch() {
                    copy.assign_epoch(epoch)?;
                }
                // The partition may be moved back to this directory later. Then the journal must not write old
                // records into it.
                current.withdraw_from_journal()?;
                // The copy is closed here, and opened again under its new name.
                *moving.copy.lock() = None;
                let caught_up = CaughtUpCopy {
                    directory: &moving.directory,
                    log_start: current.log_start_offset().max(copy.log_start_offset()),
                    is_tiered: current.tiering().is_tiered(),
                    end: copy.close_clean()?,
                    high_watermark: partition.high_watermark(),
                    is_renamed: &is_renamed,
                };
                self.hosted.directories.promote(
                    now,
                    moving.dir_index,
                    &caught_up,
                    config,
                    install,
                )?;
                Ok(true)
            });
        match outcome {
            Ok(false) => Ok(false),
            Ok(true) => {
                self.hosted
                    .synced(now, partition, partition.log().durable_end_offset(), out);
                // Each log directory has its own fetchers.
                self.hosted.fetcher_routes().note_followed(partition, out);
                let removed =
                    self.hosted
                        .directories
                        .remove_old_replica(partition, old, &path, first_dirty);
                if let Err(error) = removed {
                    // The next start finds two replicas, and marks the old one as a stray.
                    warn!(
                        target: LOGGER,
                        "The moved replica {} cannot be deleted: {}",
                        path.display(),
                        with_causes(&error)
                    );
                }
                self.hosted.process_disk_failures(out);
                Ok(true)
            }
            Err(fault) => {
                // If the copy was renamed, the next start may use it. The old replica must take no more
                // appends.
                if is_renamed.load(Ordering::Acquire) {
                    partition.log().take_out_of_service(&fault.cause());
                }
                Err(fault)
            }
        }
    }
}

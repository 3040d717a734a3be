//! Moves partitions from one log directory to another while they are served.
//!
//! ```text
//!          the copy has caught up           the metadata names the new directory,
//!                                           and no append since
//!  Copying ------------------------> Reported --------------------------------> moved
//!     ^                                 |
//!     +------------ appends ------------+
//! ```
//!
//! A thread copies the log into a `-future` directory. When the copy has caught up, the node reports the new
//! directory to the controller. When the metadata names that directory, the thread blocks appends, checks that
//! the copy is still complete, closes it, renames its directory and opens it as the partition's log. Then it
//! deletes the old directory.
//!
//! M1  the copy becomes the current replica only if it is complete and synced, and only in the directory that the
//!     metadata names
//! M2  until then the old replica has all records; if the process ends, the next start continues the move
//!
//! Responsible for the steps of each move. Not responsible for threads, nor for the limit of their rate.
//!
//! Spec: KIP-113 (AlterReplicaLogDirs), KIP-858 (the controller's part).

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::{
        Arc,
        atomic::{AtomicBool, Ordering},
    },
};

use ottla_metadata::Topic;
use ottla_storage::{
    AppendError, Fault, Log, ReadError, StorageError, directory::PartitionDirectory,
};
use ottla_types::{
    ErrorCode, LeaderEpoch, Now, Offset, PartitionIndex, TopicId, TopicPartition, Uuid,
    text::Quoted,
};
use parking_lot::Mutex;
use tracing::warn;

use super::{
    HostedPartitions,
    directories::{CaughtUpCopy, Directory, DirectoryError},
    output::Output,
    partition::Partition,
};
use crate::{
    admission::{Admitted, TopicKey},
    support::with_causes,
};

/// Most bytes copied in one step.
const CHUNK: usize = 1 << 20;

type Id = (TopicId, PartitionIndex);

/// All moves of this node, shared by the mover threads.
#[derive(Debug, Default)]
pub(crate) struct Moves {
    state: Mutex<State>,
    /// Moves of deleted topics whose copies are not deleted yet.
    cancelled: Mutex<Vec<Arc<Move>>>,
}

#[derive(Debug, Default)]
struct State {
    all: BTreeMap<Id, Arc<Move>>,
    /// Moves that a thread has taken.
    taken: BTreeSet<Id>,
    /// The move that was taken last. Threads take the moves in turn.
    last: Option<Id>,
}

/// A move of a partition to another log directory.
#[derive(Debug)]
pub struct Move {
    partition: Arc<Partition>,
    /// Index of the destination log directory.
    dir_index: usize,
    directory: PartitionDirectory,
    /// The log of the copy, opened by the first step.
    copy: Mutex<Option<Arc<Log>>>,
    /// Held during a step, which may take long.
    step_lock: Mutex<()>,
    /// Whether the new directory was reported to the controller.
    is_reported: AtomicBool,
    /// Whether the move is complete, failed or cancelled.
    is_over: AtomicBool,
    /// Whether the move was cancelled and its copy must be deleted.
    must_delete_copy: AtomicBool,
}

/// The result of one step of a move.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum MoveStep {
    /// The step has copied this many bytes.
    Copied(u64),
    /// The move waits for the controller, or for free disk space.
    Waiting,
    /// The move is complete or cancelled.
    Done,
}

/// The error that ended a move. The next start continues it.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
#[allow(missing_docs, reason = "each variant is the error it holds")]
pub enum MoveFault {
    #[error(transparent)]
    Directory(#[from] DirectoryError),
    #[error(transparent)]
    Storage(#[from] StorageError),
    #[error(transparent)]
    Read(#[from] ReadError),
    #[error(transparent)]
    Append(#[from] AppendError),
}

impl MoveFault {
    /// The error to report for a log that is taken out of service because of it.
    fn cause(&self) -> Fault {
        let known = match self {
            Self::Append(AppendError::Storage(error)) | Self::Storage(error) => {
                error.fault().cloned()
            }
            Self::Directory(error) => error.fault(),
            Self::Append(_) | Self::Read(_) => None,
        };
        known.unwrap_or_else(|| {
            let cause = std::io::Error::other(self.to_string());
            Fault::new("move", std::path::Path::new("a partition"), cause)
        })
    }

    /// Whether the disk is full, so that the step may succeed later.
    fn is_no_space(&self) -> bool {
        match self {
            Self::Append(AppendError::NoSpace(_)) => true,
            Self::Append(AppendError::Storage(error)) | Self::Storage(error) => {
                error.fault().is_some_and(Fault::is_no_space)
            }
            Self::Directory(error) => error.is_shortage(),
            Self::Append(_) | Self::Read(_) => false,
        }
    }
}

impl Move {
    /// Whether the partition's log or its copy is out of service.
    fn has_broken_log(&self) -> bool {
        let copy = self.copy.lock().clone();
        self.partition.log().fault().is_some() || copy.is_some_and(|log| log.fault().is_some())
    }

    fn id(&self) -> Id {
        (self.partition.topic_id(), self.partition.index())
    }

    /// The partition.
    #[must_use]
    pub fn name(&self) -> TopicPartition {
        self.partition.name()
    }

    /// The size of the copy in bytes, and its lag in records.
    pub(crate) fn progress(&self) -> (u64, i64) {
        let end = self.partition.log().log_end_offset();
        let copy = self.copy.lock().clone();
        let (size, copied) = copy.map_or((0, Offset(0)), |log| (log.size(), log.log_end_offset()));
        (size, end.0.saturating_sub(copied.0))
    }

    /// The partition.
    pub(crate) const fn partition(&self) -> &Arc<Partition> {
        &self.partition
    }
}

impl Moves {
    fn all(&self) -> Vec<Arc<Move>> {
        self.state.lock().all.values().cloned().collect()
    }

    pub(crate) fn of(&self, partition: &Partition) -> Option<Arc<Move>> {
        let id = (partition.topic_id(), partition.index());
        self.state.lock().all.get(&id).cloned()
    }

    fn add(&self, moving: Move) {
        let id = moving.id();
        self.state.lock().all.insert(id, Arc::new(moving));
    }

    fn remove(&self, id: Id) {
        self.state.lock().all.remove(&id);
    }

    /// Removes a finished move, unless the partition has another one by now.
    fn end(&self, moving: &Move) {
        let mut state = self.state.lock();
        let id = moving.id();
        if state
            .all
            .get(&id)
            .is_some_and(|known| std::ptr::eq(&raw const **known, moving))
        {
            state.all.remove(&id);
        }
    }
}

impl HostedPartitions {
    /// Starts a move of a partition into the log directory at `path`, or stores the choice if the partition does
    /// not exist here yet. Returns the error code of AlterReplicaLogDirs.
    pub(crate) fn alter_log_dir(
        &self,
        name: &Admitted<TopicPartition>,
        path: &str,
        out: &mut Vec<Output>,
    ) -> ErrorCode {
        let directories = &self.directories;
        // The name of the `-future` directory would be too long.
        if name.to_string().len() > MAX_NAME_LEN {
            return ErrorCode::INVALID_TOPIC_EXCEPTION;
        }
        let Some(dir_index) = directories.index_of(path) else {
            return if directories.is_unopened(path) {
                ErrorCode::KAFKA_STORAGE_ERROR
            } else {
                ErrorCode::LOG_DIR_NOT_FOUND
            };
        };
        if directories
            .at(dir_index)
            .is_ok_and(|log_dir| !log_dir.is_online())
        {
            return ErrorCode::KAFKA_STORAGE_ERROR;
        }
        if directories.at(dir_index).is_ok_and(Directory::is_cordoned) {
            return ErrorCode::INVALID_REPLICA_ASSIGNMENT;
        }
        let topic = name.with(TopicKey::Name(&name.topic));
        let partition = match self.replica(topic, name.partition.0) {
            Ok(partition) => partition,
            Err(missing) if missing.error_code == ErrorCode::KAFKA_STORAGE_ERROR => {
                return missing.error_code;
            }
            Err(missing) => {
                directories.prefer(TopicPartition::clone(name), dir_index);
                return match missing.error_code {
                    ErrorCode::NOT_LEADER_OR_FOLLOWER => ErrorCode::REPLICA_NOT_AVAILABLE,
                    unknown => unknown,
                };
            }
        };
        if partition.log().fault().is_some() {
            return ErrorCode::KAFKA_STORAGE_ERROR;
        }
        match self.begin_move(&partition, dir_index, out) {
            Ok(()) => ErrorCode::NONE,
            Err(error) => {
                warn!(
                    "Partition {} cannot be moved to {}: {}",
                    partition.name(),
                    Quoted(&path),
                    with_causes(&error)
                );
                ErrorCode::KAFKA_STORAGE_ERROR
            }
        }
    }

    /// The current moves, with the ids of their destination directories.
    pub(crate) fn moves_to_show(&self) -> Vec<(Uuid, Arc<Move>)> {
        let with_directory = |moving: Arc<Move>| {
            let log_dir = self.directories.at(moving.dir_index).ok()?;
            Some((log_dir.id(), moving))
        };
        self.moves
            .all()
            .into_iter()
            .filter_map(with_directory)
            .collect()
    }

    fn begin_move(
        &self,
        partition: &Arc<Partition>,
        dir_index: usize,
        out: &mut Vec<Output>,
    ) -> Result<(), DirectoryError> {
        if let Some(moving) = self.moves.of(partition) {
            if moving.dir_index == dir_index {
                return Ok(());
            }
            self.cancel_move(&moving, out);
            self.delete_copy_unless_stepping(&moving);
        }
        let directories = &self.directories;
        if directories.at(dir_index)?.id() == partition.directory() {
            return Ok(());
        }
        // If a directory is offline, it may have the copy of an unfinished move of this partition.
        if let Some((gone, _)) = directories.failed().next() {
            return Err(DirectoryError::Offline(gone.path().to_owned()));
        }
        if let Some(gone) = directories.unopened().first() {
            return Err(DirectoryError::Offline(gone.clone()));
        }
        let directory =
            directories.make_future(dir_index, &partition.name(), partition.topic_id())?;
        self.start_move(partition, dir_index, directory, out);
        Ok(())
    }

    pub(super) fn start_move(
        &self,
        partition: &Arc<Partition>,
        dir_index: usize,
        directory: PartitionDirectory,
        out: &mut Vec<Output>,
    ) {
        self.moves.add(Move {
            partition: Arc::clone(partition),
            dir_index,
            directory,
            copy: Mutex::new(None),
            step_lock: Mutex::new(()),
            is_reported: AtomicBool::new(false),
            is_over: AtomicBool::new(false),
            must_delete_copy: AtomicBool::new(false),
        });
        out.push(Output::Move);
    }

    /// The destination of a move that an earlier process has not finished, if there is one. Blocks on the disks.
    pub(super) fn find_move(
        &self,
        topic: &Topic,
        partition: &Partition,
    ) -> Result<Option<(usize, PartitionDirectory)>, DirectoryError> {
        let found = self.directories.resume_future(&partition.name(), topic)?;
        let Some((dir_index, directory)) = found else {
            return Ok(None);
        };
        if self.directories.at(dir_index)?.id() == partition.directory() {
            self.directories.abandon_future(dir_index, &directory)?;
            return Ok(None);
        }
        Ok(Some((dir_index, directory)))
    }

    /// The id of the directory to which a partition is being moved, once its copy has caught up.
    pub(super) fn reported_destination(&self, partition: &Partition) -> Option<Uuid> {
        let moving = self.moves.of(partition)?;
        let destination = self.directories.all().get(moving.dir_index)?;
        moving
            .is_reported
            .load(Ordering::Acquire)
            .then(|| destination.id())
    }

    /// Cancels the move of a removed partition, without disk access. The thread of the log directory deletes the
    /// copy.
    pub(super) fn cancel_move_of(&self, partition: &Partition, out: &mut Vec<Output>) {
        if let Some(moving) = self.moves.of(partition) {
            self.cancel_move(&moving, out);
            let log_dir = self.directories.at(moving.dir_index).map(Directory::id);
            self.moves.cancelled.lock().push(moving);
            out.extend(log_dir.map(Output::RemovePartitions));
        }
    }

    /// Deletes the copies in one log directory that were left by moves of deleted topics.
    pub(super) fn delete_cancelled_copies(&self, directory: Uuid) {
        let log_dir = |moving: &Move| self.directories.at(moving.dir_index).map(Directory::id);
        let is_here = |moving: &mut Arc<Move>| log_dir(moving).is_ok_and(|id| id == directory);
        let cancelled: Vec<_> = self
            .moves
            .cancelled
            .lock()
            .extract_if(.., is_here)
            .collect();
        for moving in cancelled {
            self.delete_copy_unless_stepping(&moving);
        }
    }

    fn cancel_move(&self, moving: &Move, out: &mut Vec<Output>) {
        self.moves.remove(moving.id());
        if moving.is_over.swap(true, Ordering::AcqRel) {
            return;
        }
        if moving.is_reported.load(Ordering::Acquire) && !moving.partition.is_retired() {
            // The destination was reported to the controller: report the current directory again.
            self.review_directory(&moving.partition, out);
        }
        moving.must_delete_copy.store(true, Ordering::Release);
    }

    /// Deletes the copy of a cancelled move. If a thread is in a step of the move, that thread does it
    /// afterwards.
    fn delete_copy_unless_stepping(&self, moving: &Move) {
        if let Some(_step) = moving.step_lock.try_lock() {
            self.delete_copy_if_cancelled(moving);
        }
    }

    /// Deletes the copy if the move was cancelled. If that fails, the next start marks it as a stray.
    fn delete_copy_if_cancelled(&self, moving: &Move) {
        if moving.must_delete_copy.swap(false, Ordering::AcqRel) {
            let closed = moving
                .copy
                .lock()
                .take()
                .map_or(Ok(()), |log| log.abandon());
            let deleted = self
                .directories
                .abandon_future(moving.dir_index, &moving.directory);
            if let Err(error) = closed.map_err(DirectoryError::from).and(deleted) {
                let path = moving.directory.path.display();
                warn!(
                    "The copy {path} of a cancelled move cannot be deleted: {}",
                    with_causes(&error)
                );
            }
        }
    }

    /// Implements [`Node::take_move`](crate::Node::take_move).
    pub(crate) fn take_move(&self) -> Option<Arc<Move>> {
        let mut state = self.moves.state.lock();
        let is_free = |id: &&Id| !state.taken.contains(*id);
        let after = state.all.keys().filter(|id| Some(**id) > state.last);
        let next = after.chain(state.all.keys()).find(is_free).copied()?;
        state.taken.insert(next);
        state.last = Some(next);
        state.all.get(&next).cloned()
    }

    /// Implements [`Node::put_back_move`](crate::Node::put_back_move).
    pub(crate) fn put_back_move(&self, moving: &Move) {
        self.moves.state.lock().taken.remove(&moving.id());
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
                self.moves.end(moving);
                Ok(MoveStep::Done)
            }
            // A log whose sync has failed stays out of service when there is space again.
            Err(fault) if fault.is_no_space() && !moving.has_broken_log() => {
                let destination = self.directories.at(moving.dir_index)?;
                let is_full =
                    |it: Fault| it.is_no_space() && it.path().starts_with(destination.path());
                if matches!(fault, MoveFault::Append(_)) || is_full(fault.cause()) {
                    destination.space().set_full(true);
                }
                Ok(MoveStep::Waiting)
            }
            // The error comes from the cancellation of the move.
            Err(_) if moving.is_over.load(Ordering::Acquire) => Ok(MoveStep::Done),
            Err(fault) => {
                moving.is_over.store(true, Ordering::Release);
                self.moves.end(moving);
                let copy = moving.copy.lock().clone();
                if let Some(broken) = copy.as_ref().and_then(|log| log.fault())
                    && let Ok(log_dir) = self.directories.at(moving.dir_index)
                {
                    self.directories.report(log_dir.id(), broken);
                }
                self.log_failed(&moving.partition, out);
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
        let copy = self.copy_of(now, moving)?;
        let copied = catch_up(now, &current, &copy, partition.leader_epoch());
        if matches!(copied, Err(MoveFault::Append(AppendError::Corrupt(_)))) {
            current.suspect(copy.log_end_offset());
        }
        let awaits_repair =
            || current.suspect_segment().is_some() || !current.damaged_segments().is_empty();
        if copied.is_err() && copy.fault().is_none() && awaits_repair() {
            return Ok(MoveStep::Waiting);
        }
        let copied = copied?;
        copy.release_transactions(partition.high_watermark());
        if copied > 0 {
            return Ok(MoveStep::Copied(copied));
        }
        if copy.log_end_offset() < current.log_end_offset() {
            return Ok(MoveStep::Waiting);
        }
        drop(current);
        copy.flush()?;
        let destination = self.directories.at(moving.dir_index)?.id();
        moving.is_reported.store(true, Ordering::Release);
        let has_directories = self
            .context
            .image()
            .features()
            .metadata_version()
            .has_directories();
        if has_directories && self.assigned(partition) != Some(destination) {
            self.assignments.review([moving.id()]);
            self.send_assignments(now.mono, out);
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
        let config = self.directories.log_config(&moving.partition.config());
        let directories = &self.directories;
        let kind = (config, moving.partition.log().is_tiered());
        let log = directories.open_future(now, moving.dir_index, &moving.directory, kind)?;
        Ok(Arc::clone(moving.copy.lock().insert(Arc::new(log))))
    }

    /// The log directory that the metadata assigns to this node's replica.
    fn assigned(&self, partition: &Partition) -> Option<Uuid> {
        let image = self.context.image();
        let topic = image.topics().by_id(partition.topic_id())?;
        topic
            .partition(partition.index())?
            .directory_of(self.context.node_id())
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
        let first_dirty = self.directories.first_dirty(partition);
        let path = partition.log().dir().to_owned();
        let config = self.directories.log_config(&partition.config());
        let is_renamed = AtomicBool::new(false);
        let outcome: Result<bool, MoveFault> = partition.replace_log(out, |current, install| {
            let is_equal =
                copy.log_end_offset() == current.log_end_offset() && !has_diverged(current, copy);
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
                is_tiered: current.is_tiered(),
                end: copy.close_clean()?,
                high_watermark: partition.high_watermark(),
                is_renamed: &is_renamed,
            };
            self.directories
                .promote(now, moving.dir_index, &caught_up, config, install)?;
            Ok(true)
        });
        partition.finish_role_change(now, out);
        match outcome {
            Ok(false) => Ok(false),
            Ok(true) => {
                self.synced(now, partition, partition.log().durable_end_offset(), out);
                // A follower may have left a full directory.
                self.note_followed(partition, out);
                let removed =
                    self.directories
                        .remove_old_replica(partition, old, &path, first_dirty);
                if let Err(error) = removed {
                    // The next start finds two replicas, and marks the old one as a stray.
                    warn!(
                        "The moved replica {} cannot be deleted: {}",
                        path.display(),
                        with_causes(&error)
                    );
                }
                self.process_disk_failures(out);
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

/// Copies the next records, up to [`CHUNK`] bytes. Returns how many bytes were copied.
fn catch_up(now: Now, from: &Log, to: &Log, epoch: LeaderEpoch) -> Result<u64, MoveFault> {
    let (start, end) = (from.log_start_offset(), from.log_end_offset());
    to.set_tiered(from.is_tiered());
    if to.log_end_offset() > end {
        to.truncate_to(now, end)?;
    }
    let is_behind = to.log_end_offset() < from.local_start_offset();
    if is_behind || has_diverged(from, to) || lacks_history(from, to) {
        if from.local_start_offset() > start {
            to.restart_like(now, from)?;
        } else {
            to.truncate_fully_and_start_at(now, start)?;
        }
    }
    if to.log_start_offset() < start {
        to.delete_records_before(start)?;
    }
    if to.log_end_offset() >= end {
        return Ok(0);
    }
    let slice = match from.read(to.log_end_offset(), CHUNK, end, true) {
        // Retention has removed the segment meanwhile. The next step starts after it.
        Err(ReadError::OutOfRange { .. }) => return Ok(0),
        read => read?,
    };
    if slice.data.is_empty() || has_diverged(from, to) {
        return Ok(0);
    }
    let before = to.size();
    let appended = match to.append_as_follower(now, &slice.data, epoch) {
        // DeleteRecords has moved the log start into the middle of the first batch: start at the batch.
        Err(AppendError::OffsetsOutOfOrder { first, end })
            if first < end && to.log_start_offset() == end =>
        {
            to.truncate_fully_and_start_at(now, first)?;
            to.append_as_follower(now, &slice.data, epoch)
        }
        appended => appended,
    };
    match appended {
        Ok(_) => Ok(to.size().saturating_sub(before).max(1)),
        // The records have a later leader epoch than this node's image.
        Err(AppendError::Empty) => Ok(0),
        Err(error) => Err(error.into()),
    }
}

/// Whether the last record of `copy` was truncated from `log` and replaced, as happens to followers.
fn has_diverged(log: &Log, copy: &Log) -> bool {
    let last = copy.log_end_offset().plus(-1);
    let epochs = log.epoch_at(last).zip(copy.epoch_at(last));
    last >= log.log_start_offset().max(copy.log_start_offset())
        && epochs.is_some_and(|(of_log, of_copy)| of_log != of_copy)
}

/// Whether `copy` starts after a tiered `log`, so that it would hide remote records.
fn lacks_history(log: &Log, copy: &Log) -> bool {
    // The start of the log may rise meanwhile, so it is read last.
    log.is_tiered() && copy.log_start_offset() > log.log_start_offset()
}

/// Longest partition name that can be moved: a file name has 255 bytes, and the `-future` directory adds `.`, 32
/// digits and `-future`.
const MAX_NAME_LEN: usize = 255 - 1 - 32 - 7;

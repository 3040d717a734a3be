//! Log compaction: chooses the log that is cleaned next, and keeps the cleaner's checkpoint.
//!
//! Also ensures that no log is cleaned by two threads at a time. Not responsible for threads, nor for the limit
//! of their rate.
//!
//! K1  a log that fails to be cleaned is skipped until its repair or the next start; the other logs are still cleaned
//! K2  a checkpoint names records as clean only after their segments were replaced

mod expiry;
mod healing;
mod other_replicas;

use std::{collections::BTreeSet, sync::Arc};

use ottla_records::OutputLimit;
use ottla_storage::{
    CleanTools, OffsetMap,
    broker::{CleanError, Cleaned, Dirtiness, StorageError, next_to_clean},
};
use ottla_types::{Now, Offset, PartitionIndex, TopicId, Uuid};
use parking_lot::Mutex;

use super::{
    Component,
    directories::DirectoryError,
    partition::{Claim, Partition},
};
use crate::support::with_causes;

/// The state that the cleaner threads share.
#[derive(Debug, Default)]
pub(crate) struct Cleaning {
    state: Mutex<State>,
    /// This field has its own lock, since that of `state` is held while logs are read. A change takes both locks.
    uncleanable: Mutex<BTreeSet<(TopicId, PartitionIndex)>>,
    others: Mutex<other_replicas::CleanedOffsets>,
}

#[derive(Debug, Default)]
struct State {
    in_progress: BTreeSet<(TopicId, PartitionIndex)>,
}

/// A log that no cleaner takes until this is dropped. Then it is tried again, even if it has failed before (K1).
pub(super) struct LogClaim<'a> {
    cleaning: &'a Cleaning,
    id: (TopicId, PartitionIndex),
}

impl Drop for LogClaim<'_> {
    fn drop(&mut self) {
        let mut state = self.cleaning.state.lock();
        state.in_progress.remove(&self.id);
        self.cleaning.uncleanable.lock().remove(&self.id);
    }
}

/// A log that was chosen for one cleaner thread.
#[derive(Debug)]
pub struct CleaningJob {
    /// The partition.
    pub partition: Arc<Partition>,
    /// Its dirty range.
    pub dirty: Dirtiness,
}

/// Why cleaning a log has failed.
#[derive(Debug, thiserror::Error)]
pub enum CleaningFault {
    /// The log could not be cleaned.
    #[error(transparent)]
    Log(#[from] CleanError),
    /// The log was cleaned, but the checkpoint could not be written.
    #[error(transparent)]
    Checkpoint(#[from] DirectoryError),
}

impl CleaningFault {
    /// Whether the error is temporary, so that a later attempt may succeed.
    #[must_use]
    pub fn is_passing(&self) -> bool {
        match self {
            Self::Log(error) => error.is_passing(),
            Self::Checkpoint(_) => true,
        }
    }
}

impl<'a> Component<'a, Cleaning> {
    /// Implements [`Node::take_filthiest`](crate::Node::take_filthiest).
    pub(crate) fn take_filthiest(
        &self,
        now: Now,
        faults: &mut Vec<(Arc<Partition>, StorageError)>,
    ) -> Option<CleaningJob> {
        if !self.hosted.rollbacks().may_delete() {
            return None;
        }
        let mut state = self.own.state.lock();
        let mut found = Vec::new();
        for partition in self.hosted.map.load().iter().filter(|it| !it.is_unused()) {
            let config = partition.config();
            let id = id_of(partition);
            if !self.may_clean(&state, partition) {
                continue;
            }
            match self.dirtiness(now, partition) {
                Ok(dirty) => found.push((
                    Arc::clone(partition),
                    dirty,
                    config.min_cleanable_dirty_ratio,
                )),
                Err(StorageError::Closed) => {}
                Err(_) if partition.is_retired() => {}
                Err(StorageError::Io(fault)) if fault.is_shortage() => {
                    tracing::warn!(
                        "{} was not cleaned: {}",
                        partition.name(),
                        with_causes(&fault)
                    );
                }
                Err(fault) => {
                    self.own.uncleanable.lock().insert(id);
                    faults.push((Arc::clone(partition), fault));
                }
            }
        }
        let logs = found
            .iter()
            .map(|(partition, dirty, min_ratio)| ((partition, *dirty), dirty, *min_ratio));
        let (partition, dirty) = next_to_clean(logs)?;
        state.in_progress.insert(id_of(partition));
        Some(CleaningJob {
            partition: Arc::clone(partition),
            dirty,
        })
    }

    /// Implements [`Node::take_for_cleaning`](crate::Node::take_for_cleaning).
    pub(crate) fn take_for_cleaning(
        &self,
        now: Now,
        partition: &Arc<Partition>,
    ) -> Result<Option<CleaningJob>, StorageError> {
        let mut state = self.own.state.lock();
        if !self.hosted.rollbacks().may_delete() || !self.may_clean(&state, partition) {
            return Ok(None);
        }
        let dirty = self.dirtiness(now, partition)?;
        state.in_progress.insert(id_of(partition));
        let partition = Arc::clone(partition);
        Ok(Some(CleaningJob { partition, dirty }))
    }

    /// Implements [`Node::uncleanable_logs`](crate::Node::uncleanable_logs).
    pub(crate) fn uncleanable_logs(&self, directory: Uuid) -> usize {
        let failed = self.own.uncleanable.lock().clone();
        let hosted = self.hosted.map.load();
        let compacted = hosted
            .iter()
            .filter(|it| it.directory() == directory && it.config().cleanup.compact);
        let is_skipped = |it: &&Arc<Partition>| {
            failed.contains(&id_of(it)) || !it.log().repair().damaged_segments().is_empty()
        };
        compacted.filter(is_skipped).count()
    }

    fn may_clean(&self, state: &State, partition: &Arc<Partition>) -> bool {
        partition.config().cleanup.compact && self.may_rewrite(state, partition)
    }

    fn may_rewrite(&self, state: &State, partition: &Arc<Partition>) -> bool {
        let id = id_of(partition);
        !partition.is_retired()
            && partition.log().fault().is_none()
            && self.hosted.moves.of(partition).is_none()
            && !state.in_progress.contains(&id)
            && !self.own.uncleanable.lock().contains(&id)
            && partition.log().repair().damaged_segments().is_empty()
    }

    /// Implements [`Node::clean`](crate::Node::clean).
    pub(crate) fn clean(
        &self,
        now: Now,
        job: &CleaningJob,
        map: &mut OffsetMap,
        pace: &mut dyn FnMut(u64) -> bool,
    ) -> Result<Cleaned, CleaningFault> {
        let (space, mut has_room) = (job.partition.directory_space(), true);
        let mut tools = CleanTools {
            map,
            // The log may have records that were accepted under a higher limit.
            limit: self
                .hosted
                .context
                .output_limit()
                .max(OutputLimit::default()),
            throttle: &mut |bytes| {
                has_room = space
                    .volume()
                    .admit(bytes, || (Claim::Cleaner, false))
                    .is_ok();
                has_room && pace(bytes) && !self.hosted.rollbacks().is_metadata_outdated()
            },
        };
        let keep_from = self.first_needed_deletion(job.partition.id());
        let outcome = job
            .partition
            .log()
            .cleaning()
            .clean_keeping_deletions(now, &job.dirty, keep_from, &mut tools);
        let outcome = outcome.map_err(|error| match has_room {
            // The directory of a removed replica is renamed, and the replica may come back.
            _ if job.partition.is_retired() => CleanError::Interrupted,
            true => error,
            false => StorageError::from(space.refusal()).into(),
        });
        let outcome = outcome.map_err(CleaningFault::from).and_then(|cleaned| {
            self.hosted
                .directories
                .store_first_dirty(&job.partition, cleaned.end)?;
            Ok(cleaned)
        });
        self.release(&job.partition, &outcome);
        outcome
    }

    /// Ends a cleaner thread's work on a log (K1).
    fn release<T>(&self, partition: &Partition, outcome: &Result<T, CleaningFault>) {
        partition.note_activity();
        let id = id_of(partition);
        let mut state = self.own.state.lock();
        state.in_progress.remove(&id);
        if outcome.as_ref().is_err_and(|fault| !fault.is_passing()) && !partition.is_retired() {
            self.own.uncleanable.lock().insert(id);
        }
    }

    /// Runs the `rewrite` of a damaged segment while no cleaner has the log.
    pub(super) fn rewrite_segment<T>(
        &self,
        partition: &Partition,
        base: Offset,
        rewrite: impl FnOnce() -> Result<T, CleanError>,
    ) -> Result<T, CleaningFault> {
        let _claim = self.claim_log(partition).ok_or(CleanError::Interrupted)?;
        // The other replica may have compacted less.
        let lowered = match self.hosted.directories.first_dirty(partition) {
            Some(first_dirty) if first_dirty > base => {
                self.hosted.directories.store_first_dirty(partition, base)
            }
            _ => Ok(()),
        };
        lowered?;
        Ok(rewrite()?)
    }

    /// Keeps the cleaners away from a log while its segments are replaced. `None` if one has it.
    pub(super) fn claim_log(&self, partition: &Partition) -> Option<LogClaim<'a>> {
        let cleaning = self.own;
        let id = partition.id();
        let is_free = cleaning.state.lock().in_progress.insert(id);
        is_free.then(|| LogClaim { cleaning, id })
    }

    fn dirtiness(&self, now: Now, partition: &Partition) -> Result<Dirtiness, StorageError> {
        let kept = self.hosted.directories.first_dirty(partition);
        let log = partition.log();
        let dirty = log.dirtiness(now.wall, partition.high_watermark(), kept)?;
        if dirty.was_reset {
            // The checkpointed offset was invalid, but would look valid once the log has grown past it. If this
            // write fails, the next check repeats it.
            let stored = self
                .hosted
                .directories
                .store_first_dirty(partition, dirty.first_dirty);
            if let Err(error) = stored {
                tracing::warn!(
                    "Cannot reset the cleaner checkpoint of {}: {}",
                    partition.name(),
                    with_causes(&error)
                );
            }
        }
        Ok(dirty)
    }
}

fn id_of(partition: &Partition) -> (TopicId, PartitionIndex) {
    (partition.topic_id(), partition.index())
}

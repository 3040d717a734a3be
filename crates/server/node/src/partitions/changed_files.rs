//! Segment files that somebody deletes, cuts or puts back while the node runs. Their log is opened again, as at a start.
//!
//! F1  appends to a changed file end as soon as it is noticed, even if the log cannot be opened again yet
//! F2  the log keeps its end, so its role need not change. What is missing becomes a hole, for which `scrub` does the rest
//! F3  a deleted file stays open until another replica has taken over its records, or their loss is recorded

use std::{collections::BTreeMap, sync::Arc, time::Duration};

use ottla_storage::{
    Log,
    broker::{ChangedFiles, StorageError, directory::inventory::ReplicaId},
    fs::File,
};
use ottla_types::{
    Mono, Now, Uuid,
    text::{Escaped, counted},
};
use parking_lot::Mutex;
use tracing::{info, warn};

use super::{Component, DirectoryError, Output, Partition};
use crate::{
    health::{Problem, Severity},
    support::{Summary, with_causes},
};

/// The number of segments of a log directory that a checkpoint compares with their files, unless it would take more than
/// [`MOST_ROUNDS`] checkpoints to compare all.
const SEGMENTS_PER_ROUND: usize = 4096;
const MOST_ROUNDS: usize = 12;

/// The time for which a file that is being put back must keep its length.
const SETTLING: Duration = Duration::from_secs(1);

#[derive(Debug, Default)]
pub(crate) struct ChangedLogs(Mutex<State>);

#[derive(Debug, Default)]
struct State {
    cycles: BTreeMap<Uuid, Cycle>,
    /// The logs that wait to be opened again.
    waiting: BTreeMap<ReplicaId, Waiting>,
    deleted: BTreeMap<ReplicaId, Vec<Arc<dyn File>>>,
}

/// The checkpoints of a log directory that together compare all its logs.
#[derive(Clone, Copy, Debug, Default)]
struct Cycle {
    rounds: usize,
    done: usize,
}

#[derive(Clone, Debug)]
struct Waiting {
    changed: ChangedFiles,
    since: Mono,
    /// Why the last attempt has failed.
    failure: Option<String>,
}

impl Component<'_, ChangedLogs> {
    /// Compares the logs of a directory with their files. Those that were written to are compared each time. Waits for the disk.
    pub(crate) fn review_files(&self, now: Now, directory: Uuid, out: &mut Vec<Output>) {
        let hosted = self.hosted.map.load_full();
        let is_inside = |it: &&Arc<Partition>| it.directory() == directory;
        let unfinished = self.own.0.lock().cycles.remove(&directory);
        let Cycle { rounds, done } = unfinished.unwrap_or_else(|| {
            let counts = hosted
                .iter()
                .filter(is_inside)
                .map(|it| it.log().segment_count());
            let rounds = counts
                .sum::<usize>()
                .div_ceil(SEGMENTS_PER_ROUND)
                .clamp(1, MOST_ROUNDS);
            Cycle { rounds, done: 0 }
        });
        let mut state = self.own.0.lock();
        state
            .waiting
            .retain(|id, _| self.hosted.in_service(*id).is_some());
        let rest = (done + 1 < rounds).then_some(Cycle {
            rounds,
            done: done + 1,
        });
        state.cycles.extend(rest.map(|it| (directory, it)));
        let waiting = state.waiting.clone();
        drop(state);
        for (index, partition) in hosted.iter().enumerate() {
            let is_due = index % rounds == done || waiting.contains_key(&partition.id());
            if !(is_due || partition.is_active()) || !is_inside(&partition) {
                continue;
            }
            let was_written = partition.take_written();
            if was_written || is_due {
                self.follow_files(now, partition, !is_due, out);
            }
            if was_written {
                self.hosted
                    .scrubber()
                    .check_suspects(now.mono, partition, out);
            }
        }
        self.close_deleted_files(now.mono, directory);
    }

    /// Opens a log again if its files have changed. Returns whether it agrees with them now.
    pub(super) fn follow_files(
        &self,
        now: Now,
        partition: &Arc<Partition>,
        is_brief: bool,
        out: &mut Vec<Output>,
    ) -> bool {
        let id = partition.id();
        let before = || self.own.0.lock().waiting.get(&id).cloned();
        let changed = match partition.log().repair().changed_files(is_brief) {
            Ok(Some(changed)) => changed,
            Ok(None) if is_brief => return true,
            // The last attempt may have closed the log, and failed to open it.
            Ok(None) | Err(StorageError::Closed) => {
                match before().filter(|it| it.failure.is_some()) {
                    Some(waiting) => waiting.changed,
                    None => {
                        self.own.0.lock().waiting.remove(&id);
                        return true;
                    }
                }
            }
            Err(StorageError::Latched(_)) => return true,
            Err(error) => {
                warn!(
                    "Cannot compare {} with its files: {}",
                    partition.name(),
                    with_causes(&error)
                );
                return true;
            }
        };
        let before = before();
        if before.is_none() {
            warn!(
                "The files of the segments {} in {} were deleted or replaced while the broker was running. Opening the log again.",
                Summary::from_iter(changed.bases()),
                partition.log().dir().display()
            );
        }
        let same = before.as_ref().filter(|it| it.changed == changed);
        let since = same.map_or(now.mono, |it| it.since);
        let is_settled = changed.are_deleted() || now.mono.since(since) >= SETTLING;
        let outcome = self.reopen(now, partition, &changed, is_settled, out);
        let failure = outcome.as_ref().err().map(|it| with_causes(it).to_string());
        if let Some(cause) = &failure
            && before.is_none_or(|it| it.failure != failure)
        {
            warn!("Cannot open {} again yet: {cause}", partition.name());
        }
        let mut state = self.own.0.lock();
        let is_reopened = matches!(outcome, Ok(true));
        if is_reopened {
            state.waiting.remove(&id);
        } else {
            state.waiting.insert(
                id,
                Waiting {
                    changed,
                    since,
                    failure,
                },
            );
        }
        drop(state);
        if is_reopened {
            self.hosted.synced_in_background(
                now,
                partition,
                partition.log().durable_end_offset(),
                out,
            );
            self.hosted.scrubber().note_damage(now.mono, partition, out);
            self.hosted
                .scrubber()
                .check_suspects(now.mono, partition, out);
            self.hosted.scrubber().retry_repairs(out);
        }
        self.hosted.review_failed_log(partition, out);
        is_reopened
    }

    /// Ends the appends to the changed files (F1), and opens the log again if `is_settled` and no cleaner has it.
    fn reopen(
        &self,
        now: Now,
        partition: &Arc<Partition>,
        changed: &ChangedFiles,
        is_settled: bool,
        out: &mut Vec<Output>,
    ) -> Result<bool, DirectoryError> {
        let leave = |log: &Log| {
            let mut deleted = Vec::new();
            let left = self.hosted.directories.leave_changed_files(
                now,
                partition,
                log,
                changed,
                &mut deleted,
            );
            let mut state = self.own.0.lock();
            state
                .deleted
                .entry(partition.id())
                .or_default()
                .append(&mut deleted);
            left
        };
        let claim = is_settled
            .then(|| self.hosted.cleaning().claim_log(partition))
            .flatten();
        partition.replace_log(now, out, |log, install| {
            if partition.is_retired() {
                return Ok(false);
            }
            leave(log)?;
            if claim.is_some() {
                install(self.hosted.directories.reopen(now, partition, log)?);
            }
            Ok(claim.is_some())
        })
    }

    /// Closes the deleted files of a log directory that are no longer needed (F3), which frees their space.
    pub(super) fn close_deleted_files(&self, now: Mono, directory: Uuid) {
        let ids = Vec::from_iter(self.own.0.lock().deleted.keys().copied());
        for id in ids {
            let partition = self.hosted.in_service(id);
            let is_needed = partition.as_ref().is_some_and(|it| {
                it.directory() != directory || !self.hosted.scrubber().is_accounted_for(now, it)
            });
            let mut state = self.own.0.lock();
            if is_needed || partition.is_some() && state.waiting.contains_key(&id) {
                continue;
            }
            let files = state.deleted.remove(&id).unwrap_or_default();
            drop(state);
            if let Some(partition) = partition.filter(|_| !files.is_empty()) {
                info!(
                    "Closing {} of {}.",
                    counted(files.len(), "deleted file"),
                    partition.name()
                );
            }
        }
    }

    /// Adds a problem for each log that could not be opened again.
    pub(super) fn report_changed_logs(&self, problems: &mut Vec<Problem>) {
        for (id, waiting) in &self.own.0.lock().waiting {
            if let Some((partition, cause)) =
                self.hosted.in_service(*id).zip(waiting.failure.as_ref())
            {
                let text = format!(
                    "Files of {} were deleted or replaced, and its log cannot be opened again: {}. The broker keeps trying.",
                    partition.name(),
                    Escaped(cause)
                );
                let problem = Problem::new(Severity::Degraded, "a replica cannot be opened", text);
                problems.push(problem.of_topic(partition.topic()));
            }
        }
    }
}

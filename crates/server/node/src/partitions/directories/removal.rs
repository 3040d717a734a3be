//! Deletion of the partitions of deleted topics.
//!
//! The thread that applies the metadata must not wait for a disk: it only retires the partitions. The threads of
//! their log directory rename and delete the files.

use std::{collections::BTreeSet, sync::Arc};

use ottla_storage::{
    Log,
    broker::directory::{PartitionDirectory, Role, kept::KeptFile},
};
use ottla_types::{Now, Uuid};
use parking_lot::MutexGuard;
use tracing::debug;

use super::{Directories, Directory, DirectoryError};
use crate::{partitions::partition::Partition, support::with_causes};

/// The most partitions that share their syncs.
const BATCH: usize = 512;

/// A retired partition whose log is closed, with its `ottla.kept` if it is to be kept.
struct Closed<'a> {
    partition: &'a Arc<Partition>,
    directory: PartitionDirectory,
    file: Option<KeptFile>,
}

/// The partitions of a batch whose directories are renamed, and the first error of the others.
#[derive(Default)]
struct Progress<'a> {
    done: Vec<&'a Arc<Partition>>,
    error: Option<DirectoryError>,
}

impl Progress<'_> {
    /// Returns the value, or notes the error.
    fn check<T>(&mut self, outcome: Result<T, impl Into<DirectoryError>>) -> Option<T> {
        outcome
            .map_err(|it| _ = self.error.get_or_insert_with(|| it.into()))
            .ok()
    }
}

impl Directories {
    /// Hands a partition of a deleted topic over to [`Self::remove_retired`], without disk access. Returns the id
    /// of its log directory.
    pub(crate) fn retire(&self, partition: Arc<Partition>) -> Option<Uuid> {
        let directory = self.log_dir_of(&partition)?;
        self.unlist((partition.topic_id(), partition.index()));
        directory.decrement_partitions();
        directory.retired.lock().push(partition);
        Some(directory.id)
    }

    /// Whether the directory has partitions that [`Self::remove_retired`] must remove.
    pub(crate) fn has_retired(directory: &Directory) -> bool {
        Self::retired_count(directory) > 0
    }

    pub(crate) fn retired_count(directory: &Directory) -> usize {
        directory.retired.lock().len()
    }

    /// Keeps the directories of retired partitions for an undelete, or renames them to `-delete` ones, which
    /// [`Self::remove_deleted`] deletes. Those on a failed disk are handled by the start after its return.
    pub(crate) fn remove_retired(&self, directory: &Directory) -> Result<(), DirectoryError> {
        self.remove_retired_if(directory, |_| true)
    }

    /// Removes the retired partitions of topics that are about to be created again, so that they share their syncs.
    pub(crate) fn free_names(&self, directory: Uuid, topics: &BTreeSet<&str>) {
        if let Some(directory) = self.by_id(directory)
            && let Err(error) = self.remove_retired_if(directory, |it| topics.contains(it.topic()))
        {
            // The creation of each log tries again, and reports its own error.
            debug!("A deleted topic is still in place: {}", with_causes(&error));
        }
    }

    /// Like [`Self::remove_retired`], for some partitions. Each batch waits for at most one of another thread.
    pub(super) fn remove_retired_if(
        &self,
        directory: &Directory,
        is_wanted: impl Fn(&Partition) -> bool,
    ) -> Result<(), DirectoryError> {
        let wanted = Vec::from_iter(
            directory
                .retired
                .lock()
                .iter()
                .filter(|it| is_wanted(it))
                .cloned(),
        );
        let mut outcome = Ok(());
        for batch in wanted.chunks(BATCH) {
            let removing = directory.removing.lock();
            // Only the holder of `removing` takes entries out.
            let left = BTreeSet::from_iter(directory.retired.lock().iter().map(Arc::as_ptr));
            let batch = Vec::from_iter(batch.iter().filter(|it| left.contains(&Arc::as_ptr(it))));
            let mut progress = Progress::default();
            let closed = self.close_retired(directory, &batch, &mut progress);
            // A move that has just ended has changed a partition's log directory.
            for (dir_index, log_dir) in self.all.iter().enumerate() {
                let own = closed
                    .iter()
                    .filter(|it| it.partition.directory() == log_dir.id);
                let renamed = self.rename_closed(dir_index, own, &mut progress);
                progress.check(renamed);
            }
            if directory.is_online() {
                let forgotten = self.forget_first_dirty(directory, &progress.done);
                let of_batch = progress.error.map_or(forgotten, Err);
                outcome = outcome.and(of_batch);
            } else {
                progress.done = batch;
            }
            let done = BTreeSet::from_iter(progress.done.into_iter().map(Arc::as_ptr));
            directory
                .retired
                .lock()
                .retain(|it| !done.contains(&Arc::as_ptr(it)));
            MutexGuard::unlock_fair(removing);
        }
        outcome
    }

    /// Closes logs for good, and syncs those that are to be kept. It can be repeated after an error.
    fn close_retired<'a>(
        &self,
        log_dir: &Directory,
        batch: &[&'a Arc<Partition>],
        progress: &mut Progress<'a>,
    ) -> Vec<Closed<'a>> {
        let mut all = Vec::from_iter(batch.iter().map(|it| {
            let note = self.reason_to_keep(it.id()).filter(|_| log_dir.is_online());
            let log = it.retired_log();
            // A log whose files were deleted is kept with its holes.
            if log_dir.is_online()
                && let Ok(Some(changed)) = log.repair().changed_files(false)
            {
                progress.check(self.leave_changed_files(
                    Now::default(),
                    it,
                    &log,
                    &changed,
                    &mut Vec::new(),
                ));
            }
            (*it, log, note)
        }));
        let kept = all.iter().filter(|(.., note)| note.is_some());
        let kept: Vec<&Log> = kept.map(|(_, log, _)| &**log).collect();
        let mut synced = Log::close_to_keep(&*self.fs, &kept).into_iter();
        all.retain(|(.., note)| {
            note.is_none() || progress.check(synced.next().transpose()).is_some()
        });
        let logs: Vec<&Log> = all.iter().map(|(_, log, _)| &**log).collect();
        progress.check(log_dir.journal().void_together(&logs));
        all.retain(|(_, log, _)| progress.check(log.abandon()).is_some());
        for partition in batch {
            if let Some(fault) = partition.log().fault() {
                self.report(log_dir.id, fault);
            }
        }
        let closed = all.into_iter().map(|(partition, log, note)| Closed {
            partition,
            directory: PartitionDirectory {
                partition: partition.name(),
                role: Role::Current,
                path: log.dir().to_owned(),
            },
            file: note
                .map(|it| self.kept_file(&it, partition.index(), &log, partition.high_watermark())),
        });
        closed.collect()
    }

    /// Keeps the directories of closed logs in one log directory, or marks them as deleted.
    fn rename_closed<'a: 'c, 'c>(
        &self,
        dir_index: usize,
        closed: impl Iterator<Item = &'c Closed<'a>>,
        progress: &mut Progress<'a>,
    ) -> Result<(), DirectoryError> {
        let log_dir = self.at(dir_index)?;
        if !log_dir.is_online() {
            progress.done.extend(closed.map(|it| it.partition));
            return Ok(());
        }
        let (kept, deleted): (Vec<_>, Vec<_>) = closed.partition(|it| it.file.is_some());
        let files = Vec::from_iter(
            kept.iter()
                .filter_map(|it| Some((it.directory.clone(), it.file?))),
        );
        for (it, outcome) in kept.iter().zip(self.keep_together(dir_index, &files)?) {
            if progress.check(outcome).is_some() {
                progress.done.push(it.partition);
            }
        }
        let names = Vec::from_iter(deleted.iter().map(|it| (&it.directory, self.unique.uuid())));
        let marked =
            self.report_error(log_dir, log_dir.handle.mark_together(Role::Deleted, &names))?;
        for (it, marked) in deleted.iter().zip(marked) {
            log_dir.drop_offsets(&it.directory.partition);
            if let Some(marked) = progress.check(self.report_error(log_dir, marked)) {
                self.deleted.lock().push((dir_index, marked));
                progress.done.push(it.partition);
            }
        }
        Ok(())
    }

    fn forget_first_dirty(
        &self,
        log_dir: &Directory,
        partitions: &[&Arc<Partition>],
    ) -> Result<(), DirectoryError> {
        let forgotten = log_dir.change_first_dirty(|offsets| {
            partitions
                .iter()
                .filter_map(|it| offsets.remove(&it.name()))
                .count()
                > 0
        });
        self.report_error(log_dir, forgotten)
    }

    /// Deletes the `-delete` directories in one log directory. Apache Kafka waits for `file.delete.delay.ms`
    /// first. Here that is not needed: readers keep their open files. Where an open file keeps its directory in
    /// place, the next call tries again.
    pub(crate) fn remove_deleted(&self, directory: &Directory) -> Result<(), DirectoryError> {
        let Some((root, _)) = self.online_roots().find(|(_, it)| it.id == directory.id) else {
            return Ok(());
        };
        let mut marked = Vec::from_iter(
            self.deleted
                .lock()
                .extract_if(.., |it| it.0 == root)
                .map(|it| it.1),
        );
        let removed = directory.handle.remove_together(&mut marked);
        self.deleted
            .lock()
            .extend(marked.into_iter().map(|it| (root, it)));
        self.report_error(
            directory,
            removed.and_then(|()| self.kept.remove_busy(root)),
        )
    }
}

//! Closing logs cleanly: one alone, or many with a few syncs of their whole volume.

use std::{path::Path, sync::Arc};

use ottla_types::Offset;

use crate::{
    directory::batches::{KEPT_WITH_VOLUME, in_parallel, keeping_threads},
    fault::Fault,
    fs::FileSystem,
    log::{Log, Member, StorageError, sync_together},
};

impl Log {
    /// Flushes everything, writes indexes and producers, and refuses every append afterwards. If
    /// the next [`OpenState`](crate::log::OpenState) has `clean` set, opening it reads no record. A log
    /// that did not change since it was opened is closed without a sync.
    ///
    /// A log that was opened with [`Log::open_dir`] writes a clean shutdown marker to its
    /// directory, and unlocks it.
    ///
    /// # Errors
    /// [`StorageError`]; the log must not be opened as clean then.
    pub fn close_clean(&self) -> Result<Offset, StorageError> {
        let mut flushing = self.flushing.lock();
        self.end_appends()?;
        self.checkpoint_locked(&mut flushing)?;
        self.release_files();
        self.leave_own_directory()?;
        Ok(self.durable_end_offset())
    }

    /// Syncs and closes the logs of deleted topics, with shared syncs. Returns the outcome for each. It can be repeated.
    /// Without space for the indexes, the next opening rebuilds them.
    #[doc(hidden)]
    #[must_use]
    pub fn close_to_keep(fs: &dyn FileSystem, logs: &[&Self]) -> Vec<Result<(), StorageError>> {
        let threads = keeping_threads(logs.len());
        let is_many = logs.iter().filter(|it| it.is_dirty()).count() >= KEPT_WITH_VOLUME;
        let synced = is_many.then(|| sync_together(fs, logs)).flatten();
        let synced = synced.unwrap_or_else(|| in_parallel(logs, threads, |log| log.flush()));
        let ready = logs.iter().zip(&synced).filter(|it| it.1.is_ok());
        let ready = Vec::from_iter(ready.map(|it| *it.0));
        let closed = if is_many {
            close_together(fs, &ready, threads)
        } else {
            in_parallel(&ready, threads, |log| log.close_clean())
        };
        let mut closed = closed.into_iter();
        let outcomes = logs.iter().zip(synced).map(|(log, synced)| {
            match synced.and_then(|_| closed.next().transpose()) {
                Ok(_) | Err(StorageError::Closed) => Ok(()),
                Err(StorageError::Io(fault)) if fault.is_no_space() && log.fault().is_none() => {
                    Ok(())
                }
                Err(error) => Err(error),
            }
        });
        outcomes.collect()
    }

    /// Refuses all further changes, ahead of [`Self::abandon`]. Returns the log's part of the journal, unless the log has failed.
    pub(crate) fn begin_abandoning(&self) -> Option<Arc<Member>> {
        let _flushing = self.flushing.lock();
        let _writer = self.writer.lock();
        self.status.close();
        let membership = self.journal.get().filter(|_| self.fault().is_none())?;
        Some(Arc::clone(membership.member()))
    }

    fn end_appends(&self) -> Result<(), StorageError> {
        let writer = self.lock_writer()?;
        self.status.close();
        drop(writer);
        let trimmed = self.view().active().trim();
        Ok(trimmed.map_err(|error| self.failed("cut", &self.dir, error))?)
    }

    /// First step of closing several logs together: writes, without a sync, the files that other
    /// files rely on. After the volume is synced, [`Self::end_closing`] writes the dependent files.
    /// Returns `false` if the log had to be closed on its own, which is then done.
    fn begin_closing(&self) -> Result<bool, StorageError> {
        let mut flushing = self.flushing.lock();
        self.end_appends()?;
        let view = self.view();
        let active = view.active();
        let mut closed = view.segments.iter().rev().skip(1);
        let is_sealed =
            closed.all(|segment| segment.is_sealed()) && self.pending.snapshots.lock().is_empty();
        if !is_sealed || self.is_index_longer(active)? {
            self.checkpoint_locked(&mut flushing)?;
            self.release_files();
            return Ok(false);
        }
        self.syncs.leave_to_volume();
        self.end_time_index(active)?;
        self.write_epochs(&mut flushing)?;
        self.flush_batches()?;
        self.write_indexes_but_offsets(active)?;
        Ok(true)
    }

    /// Writes, without a sync, the files that rely on those of [`Self::begin_closing`].
    fn end_closing(&self) -> Result<(), StorageError> {
        let mut flushing = self.flushing.lock();
        self.rename_epochs(&mut flushing)?;
        self.write_offset_index(self.view().active())?;
        self.write_last_snapshot(&mut flushing)?;
        self.release_files();
        Ok(())
    }

    /// Whether closing the log needs a sync.
    fn is_dirty(&self) -> bool {
        self.syncs.has_unsynced_name() || self.recovery_point() < self.log_end_offset()
    }
}

/// Closes logs as [`Log::close_clean`] does, on `threads` threads. Returns the outcome for each
/// log, in order.
///
/// Many logs are written first and synced together, where the file system can sync a whole volume.
/// That takes one sync for the files that other files rely on, and one for the dependent files.
#[must_use = "a log that was not closed must not be called clean"]
pub fn close_together(
    fs: &dyn FileSystem,
    logs: &[&Log],
    threads: usize,
) -> Vec<Result<Offset, StorageError>> {
    let (dirty, clean): (Vec<usize>, Vec<usize>) =
        (0..logs.len()).partition(|place| logs.get(*place).is_some_and(|log| log.is_dirty()));
    let alone = || in_parallel(logs, threads, |log| log.close_clean());
    if dirty.len() < WORTH_A_VOLUME {
        return alone();
    }
    let chosen = |places: &[usize]| -> Vec<&Log> {
        let chosen = places.iter().filter_map(|place| logs.get(*place));
        chosen.copied().collect()
    };
    let (dirty_logs, clean_logs) = (chosen(&dirty), chosen(&clean));
    let Some(closed) = close_with_volume(fs, &dirty_logs, threads) else {
        return alone();
    };
    let untouched = in_parallel(&clean_logs, threads, |log| log.close_clean());
    let mut all: Vec<_> = dirty.into_iter().zip(closed).collect();
    all.extend(clean.into_iter().zip(untouched));
    all.sort_unstable_by_key(|(place, _)| *place);
    all.into_iter().map(|(_, closed)| closed).collect()
}

/// `None` if the file system cannot sync a volume.
fn close_with_volume(
    fs: &dyn FileSystem,
    logs: &[&Log],
    threads: usize,
) -> Option<Vec<Result<Offset, StorageError>>> {
    let paths: Vec<&Path> = logs.iter().map(|log| log.dir()).collect();
    // Bytes that are on their way to the disk already would delay the two syncs that count.
    match fs.sync_volumes(&paths) {
        Ok(true) => {}
        Ok(false) => return None,
        Err(error) => return Some(refuse(logs, error)),
    }
    let begun = in_parallel(logs, threads, |log| log.begin_closing());
    if let Err(error) = fs.sync_volumes(&paths) {
        return Some(refuse(logs, error));
    }
    let begun: Vec<_> = logs.iter().zip(begun).collect();
    let ended = in_parallel(&begun, threads, |(log, begun)| match begun {
        Ok(true) => log.end_closing(),
        Ok(false) => Ok(()),
        Err(error) => Err(error.clone()),
    });
    if let Err(error) = fs.sync_volumes(&paths) {
        return Some(refuse(logs, error));
    }
    let ended = ended.into_iter().zip(logs);
    let closed = ended.map(|(ended, log)| {
        ended.and_then(|()| log.leave_own_directory())?;
        Ok(log.durable_end_offset())
    });
    Some(closed.collect())
}

/// After a failed sync it is unknown which bytes were lost, so no log counts as closed.
fn refuse(logs: &[&Log], error: std::io::Error) -> Vec<Result<Offset, StorageError>> {
    let Some(first) = logs.first() else {
        return Vec::new();
    };
    let fault = Fault::new("sync the volume of", first.dir(), error);
    let refuse = |log: &&Log| {
        log.latch_unsynced(&fault);
        Err(fault.clone().into())
    };
    logs.iter().map(refuse).collect()
}

/// From this many changed logs on, syncing the volume is faster: closing a log alone takes some five
/// syncs.
const WORTH_A_VOLUME: usize = 8;

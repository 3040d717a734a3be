//! Closing logs cleanly: one alone, or many with a few syncs of their whole volume.

use std::{
    path::Path,
    sync::atomic::{AtomicUsize, Ordering},
    thread,
};

use ottla_types::Offset;

use crate::{
    fault::Fault,
    fs::FileSystem,
    log::{Log, StorageError},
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

fn in_parallel<T: Sync, R: Send>(
    items: &[T],
    threads: usize,
    work: impl Fn(&T) -> R + Sync,
) -> Vec<R> {
    let next = AtomicUsize::new(0);
    let run = || {
        let mut done = Vec::new();
        loop {
            let place = next.fetch_add(1, Ordering::Relaxed);
            match items.get(place) {
                Some(item) => done.push((place, work(item))),
                None => return done,
            }
        }
    };
    let threads = threads.min(items.len());
    if threads <= 1 {
        return items.iter().map(work).collect();
    }
    let mut done: Vec<(usize, R)> = thread::scope(|scope| {
        // This thread takes part, so the work is also done if the system refuses the others.
        let spawn = |_| thread::Builder::new().spawn_scoped(scope, run).ok();
        let running: Vec<_> = (1..threads).map_while(spawn).collect();
        let own = run();
        let finished = running.into_iter().map(thread::ScopedJoinHandle::join);
        finished
            .flat_map(|done| done.unwrap_or_else(|panic| std::panic::resume_unwind(panic)))
            .chain(own)
            .collect()
    });
    done.sort_unstable_by_key(|(place, _)| *place);
    done.into_iter().map(|(_, result)| result).collect()
}

/// From this many changed logs on, syncing the volume is faster: closing a log alone takes some five
/// syncs.
const WORTH_A_VOLUME: usize = 8;

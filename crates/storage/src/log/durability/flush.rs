//! Flushes make records survive a power cut; checkpoints limit how much is read after one.

use std::sync::{Arc, atomic::Ordering};

use ottla_types::{Mono, Now, Offset, Saturate};

use crate::{
    fault::Fault,
    file_names::{self, Kind},
    fs::{Access, write_whole},
    log::{EVERYTHING, Flushing, Log, StorageError, View, producers::snapshot, segment::Segment},
};

impl Log {
    /// Syncs everything that was appended before the call, while others go on appending. Returns the
    /// end of the durable part. Threads that call this while another one syncs share the next sync.
    ///
    /// Afterwards the indexes and producer snapshots of closed segments are written. If there is no
    /// space or descriptor for them, a later flush writes them.
    ///
    /// # Errors
    /// [`StorageError`]; a failed sync takes the log out of service.
    pub fn flush(&self) -> Result<Offset, StorageError> {
        let wanted = self.log_end_offset();
        let is_done = || self.synced_end_offset() >= wanted;
        let Some(_turn) = self.flush_turns.take_unless(is_done) else {
            return Ok(self.durable_end_offset());
        };
        let mut flushing = self.flushing.lock();
        self.status.check_open()?;
        let end = self.flush_batches()?;
        self.seal_closed_segments(&mut flushing)?;
        match self.write_own_checkpoints() {
            // The older checkpoints are still right.
            Err(StorageError::Io(fault)) if fault.is_shortage() => {}
            written => written?,
        }
        Ok(end)
    }

    /// Flushes if records are unsynced and this method did not flush for `flush.ms`. Returns whether it
    /// flushed.
    ///
    /// # Errors
    /// [`StorageError`]; a failed sync takes the log out of service.
    pub fn flush_if_old(&self, now: Now) -> Result<bool, StorageError> {
        let wait_ms = self.config().flush_ms;
        let last = Mono(self.flushed_at.load(Ordering::Acquire));
        let waited_ms: i64 = now.mono.since(last).as_millis().saturate();
        if waited_ms < wait_ms || self.synced_end_offset() >= self.log_end_offset() {
            return Ok(false);
        }
        self.flush()?;
        self.flushed_at.store(now.mono.0, Ordering::Release);
        Ok(true)
    }

    /// Flushes if `flush_messages` records or more are unsynced. Must be called without the writer's
    /// lock.
    pub(in crate::log) fn flush_if_many(&self, flush_messages: i64) -> Result<(), StorageError> {
        let unsynced = self.log_end_offset().0 - self.durable_end_offset().0;
        if unsynced >= flush_messages {
            self.flush()?;
        }
        Ok(())
    }

    /// Reserves space for `bytes` of further appends to the last segment, without making its file
    /// longer.
    ///
    /// # Errors
    /// When there is no space. The log stays in service.
    pub fn allocate_ahead(&self, bytes: u64) -> Result<(), StorageError> {
        let _writer = self.lock_writer()?;
        let segment = self.view().active().clone();
        let failed = |error| Fault::new("allocate space for", &segment.path(Kind::Log), error);
        let file = segment.log().map_err(failed)?;
        Ok(file.allocate(segment.size(), bytes).map_err(failed)?)
    }

    /// Flushes, and writes indexes and producers, so that after a crash only later records are read.
    /// Returns the recovery point, for the next [`OpenState`](crate::log::OpenState).
    ///
    /// # Errors
    /// [`StorageError`].
    pub fn checkpoint(&self) -> Result<Offset, StorageError> {
        self.prepare_background_sync()?;
        let mut flushing = self.flushing.lock();
        self.status.check_open()?;
        self.checkpoint_locked(&mut flushing)?;
        self.write_own_checkpoints()?;
        Ok(self.recovery_point())
    }

    /// The offset at which recovery would begin if the process crashed now. It rises with every
    /// checkpoint, and with flushes after a segment was closed.
    #[must_use]
    pub fn recovery_point(&self) -> Offset {
        let checkpointed = Offset(self.published.checkpointed.load(Ordering::Acquire));
        let view = self.view();
        let is_open = |segment: &&Arc<Segment>| !segment.is_sealed();
        let first_open = view
            .segments
            .iter()
            .find(is_open)
            .unwrap_or_else(|| view.active());
        checkpointed
            .max(Offset(first_open.base()))
            .min(self.synced_end_offset())
    }

    /// Bytes that would be read if the process crashed now.
    #[must_use]
    pub fn bytes_to_recover(&self) -> u64 {
        let view = self.view();
        let segments = view.segments.iter().enumerate();
        let open = segments.filter(|(_, segment)| !segment.is_sealed());
        open.map(|(index, segment)| view.size_of(index).saturating_sub(segment.checkpointed()))
            .sum()
    }

    /// Ends all changes to the files for good, because the directory is about to be removed and another
    /// log may be created at its path. Readers with open files may go on.
    ///
    /// # Errors
    /// When the journal of the log directory cannot forget the log: the directory must stay then.
    pub fn abandon(&self) -> Result<(), StorageError> {
        let _flushing = self.flushing.lock();
        let _writer = self.writer.lock();
        self.status.close();
        self.release_own_directory();
        self.status.check_readable()?;
        if let Err(fault) = self.void(EVERYTHING) {
            // This log is never flushed again, and the journal cannot be removed until all its
            // bytes are synced in their logs.
            self.flush_batches()?;
            return Err(fault.into());
        }
        Ok(())
    }

    pub(in crate::log) fn checkpoint_locked(
        &self,
        flushing: &mut Flushing,
    ) -> Result<(), StorageError> {
        self.status.check_readable()?;
        let (active, size, at, producers) = {
            let _writer = self.writer.lock();
            let active = self.view().active().clone();
            self.end_time_index(&active)?;
            let (size, at) = (active.size(), self.log_end_offset());
            (active, size, at, snapshot::encode(&self.producers.lock()))
        };
        self.write_epochs(flushing)?;
        self.flush_batches()?;
        self.seal_closed_segments(flushing)?;
        self.write_indexes(&active, None)?;
        self.sync_names()?;
        self.write_checkpoint(flushing, at, &producers)?;
        active.set_checkpointed(size);
        Ok(())
    }

    /// Adds the entry for the largest timestamp to the time index.
    pub(super) fn end_time_index(&self, active: &Segment) -> Result<(), Fault> {
        active
            .largest_timestamp()
            .map_err(|error| Fault::new("read", &active.path(Kind::TimeIndex), error))?;
        active.push_largest_timestamp();
        Ok(())
    }

    /// Writes the producer snapshot at the end of a log that takes no more appends.
    pub(super) fn write_last_snapshot(&self, flushing: &mut Flushing) -> Result<(), StorageError> {
        let producers = snapshot::encode(&self.producers.lock());
        self.write_checkpoint(flushing, self.log_end_offset(), &producers)
    }

    fn write_checkpoint(
        &self,
        flushing: &mut Flushing,
        at: Offset,
        producers: &[u8],
    ) -> Result<(), StorageError> {
        // No producer can have written before offset 0.
        if at > Offset(0) && !flushing.snapshots.contains(at.0) {
            self.write_snapshot(flushing, at.0, producers)?;
            self.drop_stray_snapshots(flushing, at.0)?;
        }
        self.sync_names()?;
        self.published
            .checkpointed
            .fetch_max(at.0, Ordering::AcqRel);
        Ok(())
    }

    /// Syncs all segments but the last, and writes their indexes.
    pub(in crate::log) fn flush_closed_segments(&self) -> Result<(), StorageError> {
        self.prepare_background_sync()?;
        let mut flushing = self.flushing.lock();
        self.status.check_open()?;
        self.sync_closed_segments(&self.view())?;
        // Compaction writes segments with complete indexes, so their epochs must be in the file (E2).
        self.write_epochs(&mut flushing)?;
        self.seal_closed_segments(&mut flushing)
    }

    /// Syncs all segments of `view` but the last.
    pub(in crate::log) fn sync_closed_segments(&self, view: &View) -> Result<(), StorageError> {
        self.sync_segments(view, view.segments.len() - 1)?;
        // A follower's new segment may begin after the log end, until its first batch is written.
        let end = Offset(view.active().base()).min(view.end);
        self.published.raise_synced_end(end);
        Ok(())
    }

    pub(super) fn flush_batches(&self) -> Result<Offset, StorageError> {
        let journal = self.journal.get();
        let journal = journal.map(|journal| (journal, journal.position()));
        let view = self.view();
        self.sync_segments(&view, view.segments.len())?;
        self.published.raise_synced_end(view.end);
        if let Some((journal, position)) = journal {
            journal.note_synced(position, view.end);
        }
        Ok(self.durable_end_offset())
    }

    /// Syncs the unsynced ones of the first `count` segments, and their names.
    pub(in crate::log) fn sync_segments(
        &self,
        view: &View,
        count: usize,
    ) -> Result<(), StorageError> {
        // The segment before the synced end may have been trimmed since its last sync.
        let first = view.floor(self.synced_end_offset().plus(-1));
        for index in first..count {
            let Some(segment) = view.segments.get(index) else {
                break;
            };
            let size = view.size_of(index);
            if segment.synced() < size {
                let path = segment.path(Kind::Log);
                let file = segment
                    .log()
                    .map_err(|error| self.failed("open", &path, error))?;
                self.sync(&*file, &path)?;
                self.check_earlier_syncs(segment)?;
                segment.set_synced(size);
            }
        }
        // Journal commits skip promised bytes, so the names must be durable first (J2).
        self.sync_names()?;
        for (index, segment) in view.segments.iter().enumerate().take(count).skip(first) {
            segment.raise_promised(view.size_of(index));
        }
        Ok(())
    }

    /// Writes the epochs, indexes and producer snapshots of the closed segments, as far as there is space.
    pub(in crate::log) fn seal_closed_segments(
        &self,
        flushing: &mut Flushing,
    ) -> Result<(), StorageError> {
        match self.try_to_seal(flushing) {
            Err(fault) if fault.is_shortage() => self.status.check_readable(),
            sealed => Ok(sealed?),
        }
    }

    pub(in crate::log) fn try_to_seal(&self, flushing: &mut Flushing) -> Result<(), Fault> {
        let View { segments, .. } = self.view();
        let last_base = segments.last().map_or(0, |segment| segment.base());
        let closed = segments.iter().zip(segments.iter().skip(1));
        let unsealed: Vec<_> = closed.filter(|(segment, _)| !segment.is_sealed()).collect();
        if !unsealed.is_empty() {
            self.write_epochs(flushing)?;
        }
        for (segment, next) in &unsealed {
            // The time index of a recovered segment may lack its last entry.
            segment.push_largest_timestamp();
            self.write_indexes(segment, Some(next.base()))?;
        }
        self.sync_names()?;
        // When a snapshot is on disk, the aborted transactions before it must be in the indexes.
        loop {
            let pending = self.pending.snapshots.lock();
            let next = pending.iter().find(|(at, _)| *at <= last_base).cloned();
            drop(pending);
            let Some((offset, bytes)) = next else {
                break;
            };
            self.write_snapshot(flushing, offset, &bytes)?;
            self.pending
                .snapshots
                .lock()
                .retain(|(at, _)| *at != offset);
        }
        self.sync_names()?;
        for (segment, _) in unsealed {
            segment.set_sealed(true);
        }
        self.list_durable(flushing, &segments)
    }

    pub(in crate::log) fn write_snapshot(
        &self,
        flushing: &mut Flushing,
        offset: i64,
        bytes: &[u8],
    ) -> Result<(), Fault> {
        let path = file_names::path(&self.dir, offset, Kind::Snapshot);
        let failed = |error| self.failed("write to", &path, error);
        let file = self.fs.open(&path, Access::Create).map_err(failed)?;
        write_whole(&*file, bytes).map_err(failed)?;
        self.sync(&*file, &path)?;
        self.syncs.note_new_name();
        flushing.snapshots.insert(offset);
        Ok(())
    }

    /// Removes the snapshots that are neither at the start of a segment nor the last one.
    pub(in crate::log) fn drop_stray_snapshots(
        &self,
        flushing: &mut Flushing,
        last: i64,
    ) -> Result<(), Fault> {
        let view = self.view();
        let is_base = |offset: i64| view.segments.iter().any(|s| s.base() == offset);
        let stray: Vec<i64> = flushing
            .snapshots
            .iter()
            .filter(|offset| *offset != last && !is_base(*offset))
            .collect();
        for offset in stray {
            let path = file_names::path(&self.dir, offset, Kind::Snapshot);
            self.remove_if_there(&path)?;
            flushing.snapshots.remove(offset);
            self.syncs.note_new_name();
        }
        Ok(())
    }
}

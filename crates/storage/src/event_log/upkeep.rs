//! Retention, compaction and checkpoints of an event log.

use std::hash::{BuildHasher, RandomState};

use ottla_records::OutputLimit;
use ottla_types::{Now, Offset};
use parking_lot::RwLockWriteGuard;

use super::{EventLog, EventLogError, Keep, signed};
use crate::log::{Appended, CleanError, CleanTools, OffsetMap, StorageError};

/// Whether a log with these clean and dirty bytes is to be compacted.
type IsDue<'a> = dyn Fn(u64, u64) -> bool + 'a;

impl EventLog {
    /// Does all upkeep: syncs, deletes what [`Keep`] allows, frees its space, and shortens the recovery after a crash.
    ///
    /// Call it from any thread, for example once a minute. Appends and reads continue meanwhile. With [`Keep::LatestPerKey`], it
    /// compacts once the log has doubled since the last compaction, or has grown by more than the disk has left. That takes up to
    /// 64 MiB of memory for the keys, and on a full disk appends wait for it. Records that were appended after the end of an
    /// unfinished [iterator](super::Events) or replay are left for a later call.
    pub fn maintain(&self) -> Result<(), EventLogError> {
        self.run_upkeep(&|clean_bytes, dirty_bytes| {
            let outgrows_disk = || self.free_bytes().is_some_and(|it| dirty_bytes >= it);
            dirty_bytes > 0 && (dirty_bytes >= clean_bytes || outgrows_disk())
        })
    }

    /// Like [`maintain`](Self::maintain), but compacts a log with [`Keep::LatestPerKey`] even if it has not grown. That removes
    /// expired tombstones too.
    pub fn compact(&self) -> Result<(), EventLogError> {
        self.run_upkeep(&|_, _| true)
    }

    /// Durably deletes the records before `offset`. [`maintain`](Self::maintain) frees their space, in whole segments.
    ///
    /// # Errors
    /// [`EventLogError::OutOfRange`] if `offset` is after the end of the log. After [`EventLogError::Io`], the records may
    /// or may not be deleted.
    pub fn delete_before(&self, offset: u64) -> Result<(), EventLogError> {
        let (start, end) = (self.start_offset(), self.end_offset());
        if offset > end {
            return Err(EventLogError::OutOfRange { start, end });
        }
        // The later records may replace the deleted ones, so they must be durable first.
        self.sync()?;
        let delete = || self.log.delete_records_before(signed(offset)).map(drop);
        let deleted = match delete() {
            // The start offset has risen in memory, so the segments before it can make room for its checkpoint.
            Err(StorageError::Io(fault)) if fault.is_no_space() => {
                let _upkeep = self.upkeep.lock();
                self.free_space(self.options.now()).and_then(|()| delete())
            }
            deleted => deleted,
        };
        deleted.map_err(|it| self.error(it))
    }

    /// Appends to a compacted log. If the disk is full, compacts the log in its reserve, and tries again.
    pub(super) fn append_compacting(
        &self,
        bytes: u64,
        only_deletes: bool,
        mut append: impl FnMut() -> Result<Appended, EventLogError>,
    ) -> Result<Appended, EventLogError> {
        let mut reserve = self.reserve.read();
        if !reserve.covers(self.log.size(), bytes) {
            drop(reserve);
            let mut exclusive = self.reserve.write();
            self.fit_reserve(&mut exclusive, bytes);
            reserve = RwLockWriteGuard::downgrade(exclusive);
        }
        match append() {
            Err(error) if error.is_no_space() => drop(reserve),
            appended => return appended,
        }
        let _upkeep = self.upkeep.lock();
        let mut reserve = self.reserve.write();
        // Another thread may have made room meanwhile.
        match append() {
            Err(error) if error.is_no_space() => reserve.release(),
            appended => return appended,
        }
        let compacted = self.upkeep_steps(&|_, dirty_bytes| dirty_bytes > 0);
        self.fit_reserve(&mut reserve, bytes);
        let mut appended = match compacted {
            Err(error) if !error.is_no_space() => Err(error),
            // A part of the log may be compacted. If that is not enough, the append reports the full disk.
            _ => append(),
        };
        // Nothing but tombstones can shrink a log whose records are all live.
        if only_deletes && appended.as_ref().is_err_and(EventLogError::is_no_space) {
            reserve.lend(self);
            appended = append();
        }
        if appended.is_err() {
            // Smaller appends may need the space that was reserved for this one.
            reserve.release();
        }
        self.fit_reserve(&mut reserve, 0);
        appended
    }

    fn run_upkeep(&self, is_due: &IsDue<'_>) -> Result<(), EventLogError> {
        let _upkeep = self.upkeep.lock();
        if self.options.keep != Keep::LatestPerKey {
            return self.upkeep_steps(is_due);
        }
        self.fit_reserve(&mut self.reserve.write(), 0);
        let mut result = self.upkeep_steps(is_due);
        let mut reserve = self.reserve.write();
        if result.as_ref().is_err_and(EventLogError::is_no_space) {
            reserve.release();
            result = self.upkeep_steps(&|_, _| true);
        }
        self.fit_reserve(&mut reserve, 0);
        result
    }

    /// The free space of the volume, if it is known.
    fn free_bytes(&self) -> Option<u64> {
        let dir = self.log.dir();
        let volume = self.options.fs.volume(dir).unwrap_or_else(|error| {
            tracing::warn!("Cannot read the free space of {}: {error}", dir.display());
            None
        });
        volume.map(|it| it.free.bytes)
    }

    /// The caller holds the lock `upkeep`.
    fn upkeep_steps(&self, is_due: &IsDue<'_>) -> Result<(), EventLogError> {
        let now = self.options.now();
        self.sync()?;
        // Retention comes first, since the other steps need space.
        self.free_space(now).map_err(|it| self.error(it))?;
        self.check_damage(now)?;
        if self.options.keep == Keep::LatestPerKey {
            let compacted = self.compact_if(now, is_due);
            // This names the offsets of any damage that the compaction has found.
            self.check_damage(now)?;
            compacted.map_err(|it| self.error(it))?;
        }
        self.free_space(now)
            .and_then(|()| self.log.checkpoint())
            .map(drop)
            .map_err(|it| self.error(it))
    }

    fn free_space(&self, now: Now) -> Result<(), StorageError> {
        self.log
            .apply_retention(now, self.log.synced_end_offset())?;
        self.log.delete_pending(now).map(drop)
    }

    /// Fails if records are known to be damaged, and rebuilds damaged indexes.
    fn check_damage(&self, now: Now) -> Result<(), EventLogError> {
        match self.log.first_hole().map_err(|it| self.error(it))? {
            Some(offsets) => Err(EventLogError::hole(self.log.dir(), &offsets)),
            None => self
                .log
                .rewrite_harmless_damage(now)
                .map_err(|it| self.error(it)),
        }
    }

    /// Compacts all records that the log has now, if `is_due` for its clean and dirty bytes.
    fn compact_if(&self, now: Now, is_due: &IsDue<'_>) -> Result<(), CleanError> {
        let log = &self.log;
        let mut checkpoint = log.own_cleaner_checkpoint();
        let dirtiness = |end: Offset, checkpoint| log.dirtiness(now.wall, end, checkpoint);
        let clean_bytes = dirtiness(log.log_end_offset(), checkpoint)?.clean_bytes;
        let dirty_bytes = log.size().saturating_sub(clean_bytes);
        let is_blocked = Some(log.reader_limits().end)
            <= log
                .own_cleaner_checkpoint()
                .max(Some(log.log_start_offset()));
        if log.size() == 0 || is_blocked || !is_due(clean_bytes, dirty_bytes) {
            return Ok(());
        }
        if dirty_bytes == 0 {
            // Only a compaction with a dirty part removes expired tombstones.
            checkpoint = None;
        } else {
            // The active segment is never compacted.
            log.roll(now)?;
        }
        let end = log.log_end_offset();
        let mut tools = CleanTools {
            map: &mut OffsetMap::new(self.options.map_bytes, 0.9, RandomState::new().hash_one(0)),
            limit: OutputLimit::default(),
            throttle: &mut |_| true,
        };
        while log
            .clean(now, &dirtiness(end, checkpoint)?, &mut tools)?
            .map_full
        {
            checkpoint = log.own_cleaner_checkpoint();
        }
        Ok(())
    }
}

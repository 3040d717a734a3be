//! Removing the local copies of segments that are in the remote store.

use std::{io, sync::Arc};

use ottla_types::{Now, Offset};

use crate::{
    fault::Fault,
    file_names::Kind,
    log::{Flushing, Log, StorageError, Tiering, retention::Removal, segment::Segment},
};

/// The limits of the local part of a tiered log.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct LocalRetention {
    /// `local.retention.ms`; negative for no limit.
    pub retention_ms: i64,
    /// `local.retention.bytes`; negative for no limit.
    pub retention_bytes: i64,
    /// The remote store has all records of the log before this offset.
    pub uploaded_end: Offset,
}

impl LocalRetention {
    /// The limits for a log that is uploaded up to `uploaded_end`, exclusive.
    #[must_use]
    pub const fn new(retention_ms: i64, retention_bytes: i64, uploaded_end: Offset) -> Self {
        Self {
            retention_ms,
            retention_bytes,
            uploaded_end,
        }
    }
}

impl Tiering<'_> {
    /// Removes the oldest segments that are uploaded, end at or before `high_watermark`, and breach the
    /// limits. The log start offset stays. Returns their base offsets. Does nothing unless the log is tiered.
    ///
    /// If the active segment is the oldest one left and breaches the limits, it is closed, so that it can be
    /// uploaded. A segment with a timestamp in the future is as old as its file.
    ///
    /// # Errors
    /// [`StorageError`]. On a full disk, only segments go whose epochs and producer state are on disk
    /// already. If there are none, the error is a lack of space, and the log stays in service.
    pub fn apply_local_retention(
        &self,
        now: Now,
        high_watermark: Offset,
        limits: LocalRetention,
    ) -> Result<Vec<Offset>, StorageError> {
        let mut flushing = self.log.flushing.lock();
        self.log.status.check_open()?;
        let mut removed = Vec::new();
        if !self.is_tiered() {
            return Ok(removed);
        }
        let start = self.local_start_offset();
        let limit = u64::try_from(limits.retention_bytes).unwrap_or(u64::MAX);
        let mut excess = self.log.size().saturating_sub(limit);
        let due = self.log.count(high_watermark, |segment, next| {
            let is_surplus = excess >= segment.size() && excess > 0;
            excess = excess.saturating_sub(segment.size());
            // The active segment is only closed here, so it need not be uploaded. Appends may have
            // closed it since, but never make a closed one active.
            let is_active = segment.base() == self.log.view().active().base();
            Ok(next <= start
                || (is_active || next <= limits.uploaded_end)
                    && (is_surplus
                        || self.log.is_locally_old(segment, now, limits.retention_ms)?))
        })?;
        let closed = due.count - usize::from(due.has_last);
        let count = self.log.save_state_of_first(&mut flushing, closed)?;
        self.log
            .remove_closed(&mut flushing, now, count, Removal::Local, &mut removed)?;
        if due.has_last && count == closed {
            match self.log.roll_if_not_empty(now) {
                // The next call rolls, and has the space of the removed segments.
                Err(StorageError::Io(fault)) if fault.is_shortage() && !removed.is_empty() => {
                    tracing::warn!("Cannot begin a new segment yet: {fault}");
                }
                rolled => drop(rolled?),
            }
        }
        Ok(removed)
    }
}

impl Log {
    fn is_locally_old(
        &self,
        segment: &Segment,
        now: Now,
        limit_ms: i64,
    ) -> Result<bool, StorageError> {
        if limit_ms < 0 {
            return Ok(false);
        }
        let mut newest = self.newest_timestamp(segment)?;
        if newest > now.wall.0 {
            let path = segment.path(Kind::Log);
            let metadata = self.fs.metadata(&path);
            newest = metadata
                .map_err(|error| Fault::new("read", &path, error))?
                .modified_ms;
        }
        Ok(now.wall.0.saturating_sub(newest) > limit_ms)
    }

    /// Writes the epochs of the first `count` segments (T1). Returns how many of them may go.
    pub(in crate::log) fn save_epochs_of_first(
        &self,
        flushing: &mut Flushing,
        count: usize,
    ) -> Result<usize, StorageError> {
        if count == 0 {
            return Ok(0);
        }
        let fault = match self.write_epochs(flushing) {
            Ok(()) => return Ok(count),
            Err(fault) if fault.is_no_space() => fault,
            Err(fault) => return Err(fault.into()),
        };
        let view = self.view();
        let is_saved = |(segment, next): &(&Arc<Segment>, &Arc<Segment>)| {
            segment.is_sealed() || self.epochs.is_saved_before(next.base())
        };
        let pairs = view.segments.iter().zip(view.segments.iter().skip(1));
        match pairs.take(count).take_while(is_saved).count() {
            0 => Err(fault.into()),
            saved => Ok(saved),
        }
    }

    /// Writes the epochs of the first `count` segments, and the producer snapshot after each of them, since a
    /// power cut may leave any as the first (T2). Returns how many of them may go.
    fn save_state_of_first(
        &self,
        flushing: &mut Flushing,
        count: usize,
    ) -> Result<usize, StorageError> {
        if count == 0 {
            return Ok(0);
        }
        let view = self.view();
        self.sync_closed_segments(&view)?;
        let shortage = match self.try_to_seal(flushing) {
            Err(fault) if fault.is_shortage() => Some(fault),
            sealed => sealed.map(|()| None)?,
        };
        self.status.check_readable()?;
        let count = self.save_epochs_of_first(flushing, count)?;
        self.sync_names()?;
        for (index, next) in view.segments.iter().skip(1).take(count).enumerate() {
            let before = view.segments.get(..=index).unwrap_or_default();
            if self
                .snapshot_after(flushing, before, next.base())?
                .is_written
            {
                continue;
            }
            if index > 0 {
                return Ok(index);
            }
            let full = io::ErrorKind::StorageFull.into();
            let unwritten = || Fault::new("write to", &next.path(Kind::Snapshot), full);
            return Err(shortage.unwrap_or_else(unwritten).into());
        }
        Ok(count)
    }
}

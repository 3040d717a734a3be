//! [`EventLog`]: the interface for programs that are not brokers.
//!
//! Responsible for the clock, the validation of records, waiting readers and the order of upkeep. Not responsible for any file:
//! those belong to [`Log`].
//!
//! V1  a record is deleted only by [`Keep`], by [`EventLog::delete_before`] or by a repair
//! V2  a read fails at a damaged or missing record, and never skips it
//! V3  an offset that a reader is told to store is never used for another record

mod error;
mod events;
mod interrupt;
mod options;
mod record;
mod reserve;
#[cfg(test)]
mod tests;
mod upkeep;

use std::{
    ops::{ControlFlow, Range},
    sync::Arc,
    time::SystemTime,
};

pub use error::EventLogError;
pub use events::Events;
pub use interrupt::Interrupt;
pub use options::{EventLogOptions, Keep};
use ottla_records::BatchBuilder;
use ottla_types::{LeaderEpoch, Now, Offset, Saturate};
use parking_lot::{Mutex, RwLock};
pub use record::{Event, Record};

use self::{interrupt::Signal, reserve::Reserve};
use crate::log::{Log, ReadError};

/// The most bytes of one append. A reader holds a whole batch in memory.
const APPEND_BYTES_MAX: usize = 64 << 20;
/// The most bytes that are reserved for an append on the basis of its first record.
const RESERVED_BYTES_MAX: usize = 1 << 20;

/// A durable, ordered log of records in one directory. The [crate's page](crate) has an example.
///
/// Threads share it by reference or in an `Arc`. All calls block, and nothing happens in the background: call
/// [`maintain`](Self::maintain) from time to time.
///
/// # Durability
///
/// An appended record is visible to readers at once, and survives a crash of the process. After [`sync`](Self::sync) it survives a
/// power cut too. A power cut may take the last unsynced records, and new ones then get their offsets. Dropping the log syncs it.
/// [`Events::wait`] and [`Events::next_offset`] sync first, so a reader that stores its position skips nothing.
///
/// # Errors
///
/// Every call that uses the disk can fail with [`EventLogError::Io`], and every read with [`EventLogError::Damaged`].
#[derive(Debug)]
pub struct EventLog {
    log: Log,
    options: EventLogOptions,
    epoch: LeaderEpoch,
    /// Held during upkeep, since compactions must not overlap.
    upkeep: Mutex<()>,
    /// Appends to a compacted log hold it for reading. It is locked after `upkeep`.
    reserve: RwLock<Reserve>,
    appended: Arc<Signal>,
    is_closed: bool,
}

impl EventLog {
    /// Appends a value or a [`Record`] with the current time, and returns its offset.
    ///
    /// # Errors
    /// [`EventLogError::MissingKey`], [`EventLogError::TooLarge`].
    pub fn append<'a>(&self, record: impl Into<Record<'a>>) -> Result<u64, EventLogError> {
        Ok(self.append_all([record])?.start)
    }

    /// Appends records with one write, and returns their offsets. After an error or a crash, the log has all of them or none.
    ///
    /// ```
    /// # let dir = tempfile::tempdir()?;
    /// # let log = ottla_storage::EventLog::open(&dir)?;
    /// assert_eq!(log.append_all(["debit 5", "credit 5"])?, 0..2);
    /// # Ok::<(), Box<dyn std::error::Error>>(())
    /// ```
    ///
    /// # Errors
    /// [`EventLogError::MissingKey`], [`EventLogError::TooLarge`].
    pub fn append_all<'a>(
        &self,
        records: impl IntoIterator<Item = impl Into<Record<'a>>>,
    ) -> Result<Range<u64>, EventLogError> {
        let mut records = records.into_iter().map(Into::<Record<'a>>::into).peekable();
        let Some(first_bytes) = records.peek().map(Record::size_bound) else {
            let end = self.end_offset();
            return Ok(end..end);
        };
        let expected_bytes = first_bytes.saturating_mul(records.size_hint().0);
        let mut builder = BatchBuilder::with_capacity(expected_bytes.min(RESERVED_BYTES_MAX));
        let (now, mut only_deletes) = (self.options.now(), true);
        for record in records {
            only_deletes &= record.value.is_none();
            if record.key.is_none() && self.options.keep == Keep::LatestPerKey {
                return Err(EventLogError::MissingKey);
            }
            if builder.size_in_bytes() + record.size_bound() > APPEND_BYTES_MAX {
                return Err(EventLogError::TooLarge);
            }
            builder.append(&record.draft(now.wall));
        }
        // Only its size can make an uncompressed batch invalid.
        let mut batch = builder.build().map_err(|_| EventLogError::TooLarge)?;
        let bytes = batch.len().saturate();
        let mut append = || {
            let appended = self.log.append_plain(now, &mut batch, self.epoch);
            appended.map_err(|it| self.error(it))
        };
        let appended = match self.options.keep {
            Keep::LatestPerKey => self.append_compacting(bytes, only_deletes, append)?,
            _ => append()?,
        };
        self.appended.notify();
        Ok(unsigned(appended.first_offset)..unsigned(appended.last_offset.next()))
    }

    /// Makes all earlier appends survive a power cut. Threads that call it at the same time share one sync of the disk.
    pub fn sync(&self) -> Result<(), EventLogError> {
        let flushed = self.log.flush();
        flushed
            .and_then(|_| self.log.write_own_synced_end())
            .map_err(|it| self.error(it))
    }

    /// The record at `offset`; `None` if it was deleted or compacted away, or is not written yet.
    ///
    /// It reads and checks the whole append that has the record, so large appends make it slow.
    pub fn get(&self, offset: u64) -> Result<Option<Event>, EventLogError> {
        let (mut offsets, mut found) = (signed(offset)..signed(offset.saturating_add(1)), None);
        let read = self.log.read_records(&mut offsets, &mut 0, &mut |record| {
            found = Some(Event::of(&record));
            ControlFlow::Break(())
        });
        match read {
            Ok(_) | Err(ReadError::OutOfRange { .. }) => Ok(found),
            Err(error) => Err(self.error(error)),
        }
    }

    /// Iterates over the records that the log has now, oldest first.
    pub fn iter(&self) -> Events<'_> {
        self.iter_from(self.start_offset())
    }

    /// Like [`iter`](Self::iter), from `offset` on. An offset outside the log gives [`EventLogError::OutOfRange`], so a
    /// reader notices that retention has overtaken it.
    pub fn iter_from(&self, offset: u64) -> Events<'_> {
        Events::new(self, signed(offset))
    }

    /// Calls `each` for the records of [`iter_from`](Self::iter_from), and returns the offset after them. It is faster than the
    /// iterator, because it reuses one `Event`. Call [`sync`](Self::sync) before you store the returned offset.
    pub fn replay(&self, offset: u64, mut each: impl FnMut(&Event)) -> Result<u64, EventLogError> {
        let mut event = Event::EMPTY;
        let end = self.log.replay(signed(offset), |record| {
            event.assign(&record);
            each(&event);
        });
        end.map(unsigned).map_err(|it| self.error(it))
    }

    /// The offset of the first record that was appended in the millisecond of `time` or later; the end offset if there is none.
    pub fn offset_at(&self, time: SystemTime) -> Result<u64, EventLogError> {
        let end = self.end_offset();
        let found = self.log.offset_for_timestamp(Now::from(time).wall.0);
        Ok(found
            .map_err(|it| self.error(it))?
            .map_or(end, |it| unsigned(it.offset)))
    }

    /// The lowest offset that a reader can start at. Retention and [`delete_before`](Self::delete_before) raise it.
    #[must_use]
    pub fn start_offset(&self) -> u64 {
        unsigned(self.log.log_start_offset())
    }

    /// The offset that the next record gets.
    #[must_use]
    pub fn end_offset(&self) -> u64 {
        unsigned(self.log.log_end_offset())
    }

    /// The offset before which all records survive a power cut.
    #[must_use]
    pub fn synced_offset(&self) -> u64 {
        unsigned(self.log.synced_end_offset())
    }

    /// The size of all segments, without their indexes.
    #[must_use]
    pub fn size_in_bytes(&self) -> u64 {
        self.log.size()
    }

    /// Syncs the log and unlocks its directory. A drop does the same, but can only log an error, through `tracing`.
    pub fn close(mut self) -> Result<(), EventLogError> {
        self.is_closed = true;
        self.log
            .close_clean()
            .map(drop)
            .map_err(|it| self.error(it))
    }

    fn sync_before(&self, offset: u64) -> Result<(), EventLogError> {
        match offset.min(self.end_offset()) > self.synced_offset() {
            true => self.sync(),
            false => Ok(()),
        }
    }

    fn error(&self, cause: impl error::Cause) -> EventLogError {
        cause.in_dir(self.log.dir())
    }
}

impl Drop for EventLog {
    fn drop(&mut self) {
        if !self.is_closed
            && let Err(error) = self.log.close_clean()
        {
            tracing::error!(
                "Cannot close {}: {error}. Its unsynced records may be lost",
                self.log.dir().display()
            );
        }
    }
}

impl<'a> IntoIterator for &'a EventLog {
    type Item = Result<Event, EventLogError>;
    type IntoIter = Events<'a>;

    fn into_iter(self) -> Events<'a> {
        self.iter()
    }
}

pub(crate) fn signed(offset: u64) -> Offset {
    Offset(offset.saturate())
}

#[inline]
pub(crate) fn unsigned(offset: Offset) -> u64 {
    offset.0.saturate()
}

//! The segment list: a file that names the segments which a log should have, so that a start notices a missing one.
//!
//! Responsible for keeping the file true while the log is open. `reconcile` compares it with the directory.
//!
//! M1  each line is true on its own, so a torn or lost write only reduces the protection
//! M2  a segment is listed only once it is durable, so adding it needs no sync
//! M3  a segment leaves the list durably before it is removed, truncated or replaced
//! M4  Apache Kafka and earlier releases delete the file when they open the log, so it never describes segments that they
//!     have changed (see [`SEGMENT_LIST`])
//!
//! A log with one segment has no list.

pub(super) mod file;
mod marks;

use std::sync::Arc;

use file::ListEntry;
pub(super) use marks::{Mark, Marks};
use ottla_records::crc32c;

use super::{Flushing, Log, Segment, StorageError};
use crate::{fault::Fault, file_names::SEGMENT_LIST};

/// The state of a log's list file.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum ListState {
    /// The log keeps no list.
    Disabled,
    Absent,
    /// The content of the file has this checksum.
    Written(u32),
    /// The last write has failed.
    Unknown,
}

impl ListState {
    pub(super) fn of(text: &str) -> Self {
        match text {
            "" => Self::Absent,
            text => Self::Written(crc32c(text.as_bytes())),
        }
    }
}

impl Log {
    /// Brings the list of a log that was just opened up to date.
    pub(super) fn rebuild_list(&self) -> Result<(), Fault> {
        let flushing = self.flushing.lock();
        self.list_durable(&flushing, &self.view().segments)?;
        self.update_list(&flushing)
    }

    /// Syncs and lists the closed segments that no flush has reached, and repeats a write of the list that has failed.
    ///
    /// # Errors
    /// [`StorageError`].
    #[doc(hidden)]
    pub fn complete_list(&self) -> Result<(), StorageError> {
        let view = self.view();
        let Some(last_closed) = view.segments.iter().rev().nth(1) else {
            return Ok(());
        };
        if !last_closed.marks.has(Mark::Listed) {
            self.flush_closed_segments()?;
        }
        let state = *self.list.lock();
        match state {
            ListState::Absent | ListState::Unknown => self.store_marks(),
            ListState::Disabled | ListState::Written(_) => Ok(()),
        }
    }

    /// Like [`Self::update_list`], for a caller that holds no lock.
    pub(super) fn store_marks(&self) -> Result<(), StorageError> {
        let flushing = self.flushing.lock();
        self.status.check_open()?;
        Ok(self.update_list(&flushing)?)
    }

    /// Creates the list when the log gets its second segment. The name of the first one must be durable.
    pub(super) fn begin_list(&self) -> Result<(), Fault> {
        // An append must not wait for another thread that is syncing the list.
        let Some(mut state) = self.list.try_lock().filter(|it| **it == ListState::Absent) else {
            return Ok(());
        };
        let first = ListEntry::start(self.first_segment_base());
        self.write_list_unsynced(&mut state, &[first])
    }

    /// Adds the closed ones of `segments` that have become durable (M2).
    pub(super) fn list_durable(
        &self,
        flushing: &Flushing,
        segments: &[Arc<Segment>],
    ) -> Result<(), Fault> {
        let synced = self.synced_end_offset().0;
        let closed = segments.iter().zip(segments.iter().skip(1));
        let mut new = closed
            .filter(|(it, next)| !it.marks.has(Mark::Listed) && next.base() <= synced)
            .peekable();
        if new.peek().is_none() || *self.list.lock() == ListState::Disabled {
            return Ok(());
        }
        // A line also promises the name of the next segment.
        self.sync_names()?;
        new.for_each(|(it, _)| it.marks.set(Mark::Listed));
        self.update_list(flushing)
    }

    /// Writes the list if the segments or their marks have changed, without a sync.
    pub(super) fn update_list(&self, _flushing: &Flushing) -> Result<(), Fault> {
        let mut state = self.list.lock();
        self.write_list_unsynced(&mut state, &self.entries_of(&self.view().segments))
    }

    /// Durably reduces the list to the segments that are `kept`, of which the last one may be truncated (M3).
    pub(super) fn shrink_list(
        &self,
        _flushing: &Flushing,
        kept: &[Arc<Segment>],
    ) -> Result<(), Fault> {
        let mut state = self.list.lock();
        if *state == ListState::Disabled {
            return Ok(());
        }
        // Neither the name of the first kept segment nor an earlier removal of the list need be durable yet.
        self.sync_names()?;
        if *state != ListState::Absent {
            *state = ListState::Unknown;
            let text = file::encode(&self.entries_of(kept));
            *state = file::write_or_remove(&*self.fs, &self.dir, &text)
                .map_err(|error| self.list_failed(error))?;
            if *state == ListState::Absent {
                self.syncs.note_new_name();
                self.sync_names()?;
            }
        }
        Ok(())
    }

    /// Durably lists the segments from `old` up to `next` as one, before `new` replaces them (M3). The next start then
    /// knows which files an unfinished replacement has to remove. The caller syncs the directory.
    pub(super) fn list_replacement(
        &self,
        _flushing: &Flushing,
        (old, new): (&Segment, &Segment),
        next: i64,
    ) -> Result<(), Fault> {
        let mut state = self.list.lock();
        if *state == ListState::Disabled {
            return Ok(());
        }
        let mut entries = self.entries_of(&self.view().segments);
        entries.retain(|it| !(old.base()..next).contains(&it.base));
        entries.push(ListEntry {
            is_short: [old, new].iter().any(|it| it.marks.has(Mark::Short)),
            is_replacing: true,
            ..new.list_entry(next)
        });
        entries.sort_by_key(|it| it.base);
        *state = ListState::Unknown;
        let text = file::encode(&entries);
        file::write_synced(&*self.fs, &self.dir, &text).map_err(|error| self.list_failed(error))?;
        *state = ListState::of(&text);
        Ok(())
    }

    fn entries_of(&self, segments: &[Arc<Segment>]) -> Vec<ListEntry> {
        let first = self.first_segment_base();
        let closed = segments.iter().zip(segments.iter().skip(1));
        closed
            .filter(|(it, _)| it.base() >= first)
            .filter_map(|(it, next)| match it.marks.has(Mark::Listed) {
                true => Some(it.list_entry(next.base())),
                false => (it.base() == first).then(|| ListEntry::start(first)),
            })
            .collect()
    }

    /// A lack of space or descriptors is only logged, since the old lines are still true.
    fn write_list_unsynced(
        &self,
        state: &mut ListState,
        entries: &[ListEntry],
    ) -> Result<(), Fault> {
        let text = file::encode(entries);
        let new = ListState::of(&text);
        if [ListState::Disabled, new].contains(state) {
            return Ok(());
        }
        let has_failed_before = std::mem::replace(state, ListState::Unknown) == ListState::Unknown;
        let written = match new {
            ListState::Absent => self.remove_if_there(&self.dir.join(SEGMENT_LIST)),
            _ => file::write(&*self.fs, &self.dir, &text).map_err(|error| self.list_failed(error)),
        };
        match written {
            Ok(()) => *state = new,
            Err(fault) if fault.is_shortage() && has_failed_before => {}
            Err(fault) if fault.is_shortage() => tracing::warn!(
                "Cannot update the segment list of {}: {}. The loss of a new segment may go unnoticed",
                self.dir.display(),
                fault.kind()
            ),
            Err(fault) => return Err(fault),
        }
        Ok(())
    }

    fn list_failed(&self, error: std::io::Error) -> Fault {
        self.failed("write to", &self.dir.join(SEGMENT_LIST), error)
    }
}

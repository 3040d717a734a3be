//! The part of a log that is durable in the journal of its directory, but not yet synced in its own
//! files.
//!
//! Responsible for giving the journal the bytes that wait for a sync, and for voiding them before
//! files change.

use std::{
    io,
    sync::{Arc, atomic::Ordering},
};

use ottla_types::Offset;

use crate::{
    fault::Fault,
    log::{EVERYTHING, Log, Membership, StorageError, View, segment::Segment},
};

/// Bytes that were appended, and are neither in a journal nor in a synced file.
#[derive(Debug)]
pub(crate) struct Unpromised {
    /// The log at the time.
    view: View,
    /// How often it had been truncated.
    truncations: u64,
    pieces: Vec<Piece>,
}

/// Such bytes of one segment.
#[derive(Debug)]
pub(crate) struct Piece {
    segment: Arc<Segment>,
    from: u64,
    to: u64,
}

impl Unpromised {
    pub(crate) fn pieces(&self) -> &[Piece] {
        &self.pieces
    }

    /// The offset after the last record.
    pub(crate) const fn end(&self) -> Offset {
        self.view.end
    }

    pub(crate) fn bytes(&self) -> u64 {
        self.pieces.iter().map(|piece| piece.to - piece.from).sum()
    }
}

impl Piece {
    /// The base offset of the segment.
    pub(crate) fn segment(&self) -> i64 {
        self.segment.base()
    }

    /// Where in its file they begin.
    pub(crate) const fn position(&self) -> u64 {
        self.from
    }

    /// Where in its file they end.
    pub(crate) const fn end(&self) -> u64 {
        self.to
    }

    pub(crate) const fn source(&self) -> &Arc<Segment> {
        &self.segment
    }

    pub(crate) fn len(&self) -> usize {
        usize::try_from(self.to - self.from).unwrap_or(usize::MAX)
    }

    /// Appends the bytes to `to`.
    pub(crate) fn read(&self, to: &mut Vec<u8>) -> io::Result<()> {
        // A commit follows an append at once, but also covers earlier appends that asked for none.
        let file = self.segment.log()?;
        let read = file
            .unwatched()
            .filter(|_| self.segment.trust().is_fresh(self.from))
            .unwrap_or(&*file)
            .read_at(to, self.len(), self.from)?;
        if read == self.len() {
            Ok(())
        } else {
            Err(io::ErrorKind::UnexpectedEof.into())
        }
    }
}

impl Log {
    /// The log's membership in the journal, created by `make` at the first call. `None` if the log cannot join now.
    pub(crate) fn join(&self, make: impl FnOnce() -> Membership) -> Option<&Membership> {
        if let Some(membership) = self.journal.get() {
            return Some(membership);
        }
        // A running truncation or deletion has found no membership, and would not void the new entries (J4).
        let _flushing = self.flushing.try_lock()?;
        Some(self.journal.get_or_init(|| Box::new(make())))
    }

    /// The bytes that a power cut would lose.
    pub(crate) fn unpromised(&self) -> Result<Unpromised, StorageError> {
        // A truncation lowers the promised size under this lock. With the view from before it, the
        // removed bytes would look unpromised, and enter the journal after their voiding entry (J4).
        let view = self.published.lock();
        let truncations = self.published.truncation_count();
        self.status.check_open()?;
        let first = view.floor(self.synced_end_offset().plus(-1));
        let mut pieces = Vec::new();
        for (index, segment) in view.segments.iter().enumerate().skip(first) {
            let (from, to) = (segment.promised(), view.size_of(index));
            if from < to {
                pieces.push(Piece {
                    segment: Arc::clone(segment),
                    from,
                    to,
                });
            }
        }
        Ok(Unpromised {
            view: view.clone(),
            truncations,
            pieces,
        })
    }

    /// Records that these bytes survive a power cut now. `None` if the log was truncated meanwhile.
    pub(crate) fn promise(&self, found: &Unpromised) -> Option<Offset> {
        let view = self.published.lock();
        if self.published.truncation_count() != found.truncations {
            return None;
        }
        for piece in &found.pieces {
            debug_assert!(
                piece.from <= piece.segment.promised(),
                "J2: a commit leaves a gap before {piece:?}"
            );
            piece.segment.raise_promised(piece.to);
        }
        debug_assert!(
            self.is_promised(&found.view),
            "J1: a commit of {} lacks bytes before offset {}",
            self.dir.display(),
            found.view.end
        );
        let end = found.view.end;
        self.published
            .durable_end
            .fetch_max(end.0, Ordering::AcqRel);
        self.published.assert_order();
        drop(view);
        Some(end)
    }

    /// Whether each byte of `view` after the synced end is in a synced commit or a synced file.
    fn is_promised(&self, view: &View) -> bool {
        let first = view.floor(self.synced_end_offset());
        let mut segments = view.segments.iter().enumerate().skip(first);
        segments.all(|(index, segment)| segment.promised() >= view.size_of(index))
    }

    /// Whether some of the log's journal entries before `position` may not be synced in its own
    /// files.
    #[must_use]
    pub fn is_behind_journal(&self, position: u64) -> bool {
        let journal = self.journal.get();
        journal.is_some_and(|journal| journal.is_behind(position))
    }

    /// Syncs the log, and voids its entries in the journal of the log directory. Appends wait
    /// meanwhile. Unless another append follows, recovery will not write this log's bytes over a
    /// log that replaces it.
    ///
    /// # Errors
    /// [`StorageError`]. If the journal has no room for the voiding entry, the error is a lack of
    /// space, and the call can be retried.
    pub fn withdraw_from_journal(&self) -> Result<(), StorageError> {
        let _flushing = self.flushing.lock();
        let _writer = self.lock_writer()?;
        self.leave_journal()
    }

    /// Syncs the log, and voids all its journal entries. Call it before the log's files are
    /// changed, and hold the writer's lock until then, so that no new entry is added.
    pub(in crate::log) fn leave_journal(&self) -> Result<(), StorageError> {
        if self.is_tied_to_journal() {
            self.flush_batches()?;
        }
        Ok(self.void(EVERYTHING)?)
    }

    /// Voids the journal's entries for the segments with base offsets in `first..end`. These must
    /// be closed and synced.
    pub(in crate::log) fn void(&self, (first, end): (i64, i64)) -> Result<(), Fault> {
        match self.journal.get() {
            Some(journal) => journal.void(first, end),
            None => Ok(()),
        }
    }

    /// Whether the journal may hold something of this log. The answer stays valid while the caller holds `flushing`.
    pub(in crate::log) fn is_tied_to_journal(&self) -> bool {
        self.journal.get().is_some()
    }
}

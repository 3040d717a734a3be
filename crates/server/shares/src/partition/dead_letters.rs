//! The records of a share partition that wait for their dead letter.
//!
//! D1  a letter is offered only after the share coordinator has stored `ARCHIVING`, so the record of a letter is not
//!     delivered again
//! D2  a waiting record stays in flight until its letter is written, also below the start of the log. It holds the
//!     start offset, so `share.partition.max.record.locks` limits the waiting records
//! D3  no record waits in a group without a dead-letter topic
//!
//! Spec: KIP-1191.

use std::ops::Range;

use ottla_types::Offset;

use super::{
    SharePartition,
    in_flight::{Outcome, RecordState, len},
};
use crate::batch::{DeliveryState, StateBatch};

/// The reason why a share group has given up a record.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum DeadLetterCause {
    /// A member has rejected the record.
    Rejected,
    /// The record was delivered as often as `share.delivery.count.limit` allows.
    DeliveryLimit,
}

impl DeadLetterCause {
    /// The value of the header `__dlq.errors.message`.
    #[must_use]
    pub const fn message(self) -> &'static str {
        match self {
            Self::Rejected => "Offset rejected by client.",
            Self::DeliveryLimit => "Offset delivery count exceeded the threshold.",
        }
    }
}

/// A record whose dead letter has to be written.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct DeadLetter {
    /// The offset of the record.
    pub offset: Offset,
    /// How often the record was delivered.
    pub delivery_count: i16,
    /// The reason why the record was given up.
    pub cause: DeadLetterCause,
}

impl SharePartition {
    /// Sets whether the group has a dead-letter topic. Without one, the waiting records are archived without a letter;
    /// returns their number.
    pub fn set_dead_letters(&mut self, is_enabled: bool) -> i64 {
        let was_enabled = std::mem::replace(&mut self.has_dead_letters, is_enabled);
        if is_enabled || !was_enabled {
            return 0;
        }
        let waiting = self.archiving_count();
        self.archive_all(std::iter::once(self.records.start()..self.records.end()));
        waiting
    }

    /// The letters that can be written, in the order of their offsets (D1). Each is returned until it is passed to
    /// [`dead_letters_written`](Self::dead_letters_written).
    pub fn dead_letters(&self) -> impl Iterator<Item = DeadLetter> {
        let stored = self.records.all().filter_map(|(range, record)| {
            let RecordState::Archiving {
                cause,
                is_stored: true,
            } = record.state
            else {
                return None;
            };
            Some((range.start.0..range.end.0).map(move |offset| DeadLetter {
                offset: Offset(offset),
                delivery_count: record.delivery_count,
                cause,
            }))
        });
        stored.flatten()
    }

    /// The number of records that wait for their dead letter.
    #[must_use]
    pub fn archiving_count(&self) -> i64 {
        let waiting = self
            .records
            .all()
            .filter(|(_, record)| record.is_archiving());
        waiting.fold(0, |sum, (range, _)| sum.saturating_add(len(&range)))
    }

    /// Reports that the dead-letter topic has these letters. Their records are archived.
    pub fn dead_letters_written(&mut self, letters: &[DeadLetter]) {
        let runs = letters.chunk_by(|a, b| a.offset.next() == b.offset);
        self.archive_all(
            runs.filter_map(|run| Some(run.first()?.offset..run.last()?.offset.next())),
        );
    }

    /// Requests a write, which has the changes of the writes that have [`failed`](Self::failed). The letter of a
    /// record whose lock has lapsed waits for such a write (D1).
    pub fn write_again(&mut self) {
        self.write_due = !self.is_closed;
        self.write_state();
    }

    /// The outcome for a record that is not delivered again, although no member has accepted it.
    pub(super) const fn given_up(&self, cause: DeadLetterCause) -> Outcome {
        if self.has_dead_letters {
            Outcome::DeadLetter(cause)
        } else {
            Outcome::Archived
        }
    }

    /// Notes that the share coordinator has stored `changes`.
    pub(super) fn archiving_stored(&mut self, changes: &[StateBatch]) {
        for batch in changes
            .iter()
            .filter(|it| it.state == DeliveryState::ARCHIVING)
        {
            self.records
                .update(batch.first_offset..batch.last_offset.next(), |record| {
                    if let RecordState::Archiving { is_stored, .. } = &mut record.state {
                        *is_stored = true;
                    }
                });
        }
    }

    /// Archives the waiting records within `ranges`, and stores that.
    fn archive_all(&mut self, ranges: impl Iterator<Item = Range<Offset>>) {
        let was_full = self.is_full();
        ranges.for_each(|range| self.archive(range));
        self.advance();
        self.announce(was_full, false);
        self.write_state();
    }

    /// Archives the waiting records within a range, and adds that to the next write.
    pub(super) fn archive(&mut self, within: Range<Offset>) {
        let waiting: Vec<_> = self
            .records
            .iter(within)
            .filter(|(_, record)| record.is_archiving())
            .map(|(range, record)| (range, record.delivery_count))
            .collect();
        for (range, delivery_count) in waiting {
            self.change(range, delivery_count, Outcome::Archived);
            self.write_due = true;
        }
    }
}

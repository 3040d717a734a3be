//! The records between the start offset and the end offset of a share partition, as ranges.
//!
//! F1  every offset from `start` to `end` (exclusive) is in exactly one range
//! F2  neighbouring ranges differ, so there are as few as possible, and at most two for each unfinished record

use std::{collections::BTreeMap, ops::Range, sync::Arc};

use ottla_types::{Mono, Offset, Saturate};

use super::DeadLetterCause;
use crate::batch::DeliveryState;

/// A member's right to process records.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Lock {
    pub(crate) member: Arc<str>,
    /// When the records are released if the member has not acknowledged them.
    pub(crate) until: Mono,
}

/// ```text
///              acquire              acknowledge            stored
///   Available ---------> Acquired -------------> Storing ---------> Finished, or Available if released
///       ^                 |    ^                    |
///       +-----------------+    +--------------------+
///        lapsed, released              not stored
/// ```
/// Records without a consumer's decision also finish: at the delivery limit, and those that hold nothing for
/// a consumer. In a group with a dead-letter topic, a record that is rejected or at the limit is `Archiving` before it
/// is finished. In a group with a retry backoff, a released record is `Waiting` before it is available.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum RecordState {
    Available,
    /// A member has released the record at this time, and the backoff is not over.
    Waiting(Mono),
    Acquired(Lock),
    /// The member's decision is being stored. The lock comes back if that fails.
    Storing(Lock, Outcome),
    /// The record waits for its dead letter.
    Archiving {
        cause: DeadLetterCause,
        /// Whether the share coordinator has this state.
        is_stored: bool,
    },
    Finished,
}

/// The result of a delivery.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Outcome {
    Available,
    /// A release at this time, in a group with a backoff.
    Retry(Mono),
    Acknowledged,
    Archived,
    DeadLetter(DeadLetterCause),
}

impl Outcome {
    /// The state that the share coordinator stores.
    pub(crate) const fn state(self) -> DeliveryState {
        match self {
            Self::Available | Self::Retry(_) => DeliveryState::AVAILABLE,
            Self::Acknowledged => DeliveryState::ACKNOWLEDGED,
            Self::Archived => DeliveryState::ARCHIVED,
            Self::DeadLetter(_) => DeliveryState::ARCHIVING,
        }
    }
}

/// The state of each record of a range.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Record {
    pub(crate) state: RecordState,
    pub(crate) delivery_count: i16,
    /// The offsets with which the record was first acquired, or stored. They can span several log batches.
    pub(crate) batch: Range<Offset>,
    /// Whether the record must wait for an earlier one with the same key.
    pub(crate) is_blocked: bool,
}

const NO_BATCH: Range<Offset> = Offset(0)..Offset(0);

impl Record {
    pub(crate) const FINISHED: Self = Self {
        state: RecordState::Finished,
        delivery_count: 0,
        batch: NO_BATCH,
        is_blocked: false,
    };
    /// A record that was just read from the log.
    pub(crate) const NEW: Self = Self::available(0, NO_BATCH);

    pub(crate) const fn available(delivery_count: i16, batch: Range<Offset>) -> Self {
        Self {
            state: RecordState::Available,
            delivery_count,
            batch,
            is_blocked: false,
        }
    }

    /// Applies the outcome of a delivery. `is_stored` says whether the share coordinator has it.
    pub(crate) fn set(&mut self, outcome: Outcome, is_stored: bool) {
        match outcome {
            Outcome::Available => self.state = RecordState::Available,
            Outcome::Retry(since) => self.state = RecordState::Waiting(since),
            Outcome::Acknowledged | Outcome::Archived => *self = Self::FINISHED,
            Outcome::DeadLetter(cause) => self.state = RecordState::Archiving { cause, is_stored },
        }
    }

    /// The lock of an acquired record.
    pub(crate) const fn lock(&self) -> Option<&Lock> {
        if let RecordState::Acquired(lock) = &self.state {
            Some(lock)
        } else {
            None
        }
    }

    /// Whether a member may acquire the record.
    pub(crate) const fn is_ready(&self) -> bool {
        matches!(self.state, RecordState::Available) && !self.is_blocked
    }

    /// Whether a member has the record, or would have it again if its decision were not stored.
    pub(crate) const fn is_held(&self) -> bool {
        matches!(
            self.state,
            RecordState::Acquired(_) | RecordState::Storing(..)
        )
    }

    /// Whether the record is to be delivered, now or after a wait.
    pub(crate) const fn needs_delivery(&self) -> bool {
        matches!(self.state, RecordState::Available | RecordState::Waiting(_))
    }

    pub(crate) const fn is_finished(&self) -> bool {
        matches!(self.state, RecordState::Finished)
    }

    pub(crate) const fn is_archiving(&self) -> bool {
        matches!(self.state, RecordState::Archiving { .. })
    }

    /// Whether the record waits for its dead letter, or will once its member's decision is stored.
    pub(crate) const fn needs_letter(&self) -> bool {
        self.is_archiving() || matches!(self.state, RecordState::Storing(_, Outcome::DeadLetter(_)))
    }
}

/// Number of offsets in a range.
pub(crate) const fn len(range: &Range<Offset>) -> i64 {
    range.end.0.saturating_sub(range.start.0)
}

/// See the module.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct InFlight {
    start: Offset,
    end: Offset,
    /// Each range, by its first offset. It ends where the next one begins.
    ranges: BTreeMap<Offset, Record>,
    /// The number of records that are not `Finished`.
    unfinished: i64,
}

impl InFlight {
    pub(crate) const fn new(start: Offset) -> Self {
        Self {
            start,
            end: start,
            ranges: BTreeMap::new(),
            unfinished: 0,
        }
    }

    pub(crate) const fn start(&self) -> Offset {
        self.start
    }

    pub(crate) const fn end(&self) -> Offset {
        self.end
    }

    pub(crate) const fn span(&self) -> Range<Offset> {
        self.start..self.end
    }

    pub(crate) const fn unfinished(&self) -> i64 {
        self.unfinished
    }

    /// The record at `offset`, if it is in flight and not finished.
    pub(crate) fn unfinished_at(&self, offset: Offset) -> Option<&Record> {
        let (_, record) = self.iter(offset..offset.next()).next()?;
        (!record.is_finished()).then_some(record)
    }

    /// The number of records within `within` that match.
    pub(crate) fn count(&self, within: Range<Offset>, matches: impl Fn(&Record) -> bool) -> i64 {
        let ranges = self.iter(within).filter(|(_, record)| matches(record));
        ranges.map(|(range, _)| len(&range)).sum()
    }

    fn count_unfinished(&self, within: Range<Offset>) -> i64 {
        self.count(within, |record| !record.is_finished())
    }

    /// The ranges within `within`, cut to it.
    pub(crate) fn iter(
        &self,
        within: Range<Offset>,
    ) -> impl Iterator<Item = (Range<Offset>, &Record)> {
        let within = within.start.max(self.start)..within.end.min(self.end);
        let before = self.ranges.range(..=within.start).next_back();
        let first = before.map_or(within.start, |(first, _)| *first);
        let last = if within.is_empty() { first } else { within.end };
        let mut ranges = self.ranges.range(first..last).peekable();
        std::iter::from_fn(move || {
            let (first, record) = ranges.next()?;
            let end = ranges.peek().map_or(within.end, |(next, _)| **next);
            Some(((*first).max(within.start)..end, record))
        })
    }

    pub(crate) fn all(&self) -> impl Iterator<Item = (Range<Offset>, &Record)> {
        self.iter(self.start..self.end)
    }

    /// How many records are finished, or will be once the decisions about them are stored.
    pub(crate) fn finished(&self) -> i32 {
        let finished = self.all().filter(|(_, record)| match &record.state {
            RecordState::Finished => true,
            RecordState::Storing(_, outcome) => outcome.state().is_finished(),
            RecordState::Available
            | RecordState::Waiting(_)
            | RecordState::Acquired(_)
            | RecordState::Archiving { .. } => false,
        });
        let count = finished.fold(0i64, |sum, (range, _)| sum.saturating_add(len(&range)));
        count.saturate()
    }

    /// Adds the records from the end to `end`.
    pub(crate) fn extend(&mut self, end: Offset, record: Record) {
        if end > self.end {
            let first = std::mem::replace(&mut self.end, end);
            if !record.is_finished() {
                self.unfinished += len(&(first..end));
            }
            self.ranges.insert(first, record);
            self.join(first..first.next());
        }
    }

    /// Changes the records within `within`.
    pub(crate) fn update(&mut self, within: Range<Offset>, change: impl FnMut(&mut Record)) {
        let within = within.start.max(self.start)..within.end.min(self.end);
        if within.is_empty() {
            return;
        }
        self.unfinished -= self.count_unfinished(within.clone());
        self.split(within.start);
        self.split(within.end);
        let changed = self.ranges.range_mut(within.clone());
        changed.map(|(_, record)| record).for_each(change);
        self.join(within.start..within.end.next());
        self.unfinished += self.count_unfinished(within);
    }

    /// Lets a range begin at `at`.
    fn split(&mut self, at: Offset) {
        if at < self.end
            && let Some((first, record)) = self.ranges.range(..=at).next_back()
            && *first < at
        {
            let record = record.clone();
            self.ranges.insert(at, record);
        }
    }

    /// Joins the ranges that begin within `within` with equal ones before them (F2).
    fn join(&mut self, within: Range<Offset>) {
        let mut previous = self.ranges.range(..within.start).next_back();
        let mut equal = Vec::new();
        for range in self.ranges.range(within) {
            if previous.is_some_and(|previous| previous.1 == range.1) {
                equal.push(*range.0);
            }
            previous = Some(range);
        }
        for first in equal {
            self.ranges.remove(&first);
        }
    }

    /// Forgets the records below `start`.
    pub(crate) fn drop_before(&mut self, start: Offset) {
        if start > self.start {
            self.unfinished -= self.count_unfinished(self.start..start);
            self.split(start);
            self.ranges = self.ranges.split_off(&start);
            self.start = start;
            self.end = self.end.max(start);
        }
    }

    /// Moves the start past finished records.
    pub(crate) fn drop_finished(&mut self) {
        while let Some(first) = self.ranges.first_entry()
            && first.get().state == RecordState::Finished
        {
            first.remove();
            let next = self.ranges.first_key_value();
            self.start = next.map_or(self.end, |(first, _)| *first);
        }
    }

    pub(crate) fn check_invariants(&self) {
        let first = self.ranges.first_key_value();
        assert_eq!(*first.map_or(&self.end, |(first, _)| first), self.start);
        assert!(self.ranges.keys().all(|first| *first < self.end));
        let records: Vec<_> = self.ranges.values().collect();
        assert!(records.windows(2).all(|pair| pair[0] != pair[1]), "F2");
        assert_eq!(self.unfinished, self.count_unfinished(self.span()));
    }
}

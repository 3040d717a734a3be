//! The records that wait in one partition, and the choice of those that are delivered next.
//!
//! Nothing here writes records or reads a clock. The methods that take a replica may block.

use ottla_client::Isolation;
use ottla_protocol::broker::delivery_status::{Repeats, Waiting};
use ottla_types::Saturate;

use crate::{
    Extent, Position, Replica, Result, Terms, log,
    position::{Key, Landmark, Step, Takeover},
    window::{Entry, Window},
};

/// The most that one transaction delivers. It has at least one record.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Limits {
    pub(crate) records: usize,
    pub(crate) bytes: usize,
}

/// The content of one transaction.
#[derive(Debug)]
pub(crate) struct Round {
    /// The records, in the order of their delivery.
    pub(crate) records: Vec<(Key, Entry)>,
    /// The position after them.
    pub(crate) position: Position,
}

/// The topic that has written a position.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Origin {
    Own,
    /// The original of a link's copy or of a restored topic, which has the same offsets.
    Copied,
    /// The original of a mirror's copy, which has other offsets.
    Translated,
}

/// The findings about the records that are not stable yet.
#[derive(Clone, Copy, Debug, Default)]
struct Unstable {
    /// The offset up to which they were read.
    next: i64,
    /// The first waiting record that one of them may replace (V2).
    doubted: Option<Key>,
    /// The earliest due time among them.
    due: Option<i64>,
}

/// The result of the earlier passes over the log: no record before the offset `end` with a key below `key` waits.
///
/// Each pass begins above it. Otherwise, records that are cancelled later in the log would fill the window in every pass.
#[derive(Clone, Copy, Debug)]
struct Floor {
    end: i64,
    key: Key,
}

#[derive(Debug)]
pub(crate) struct Schedule {
    position: Position,
    /// The offset of the record with `position`.
    stored_at: Option<i64>,
    /// The relation of the stored position to this topic.
    origin: Origin,
    /// The topic's setting, and the delay that applies to records without a time.
    delays: (Option<i64>, i64),
    window: Window,
    floor: Option<Floor>,
    /// No record before this offset waits.
    first: i64,
    /// The offset up to which the committed records are in `window`.
    scanned: i64,
    last: Option<Landmark>,
    unstable: Unstable,
    has_newer_position: bool,
}

impl Schedule {
    /// Reads the position of the partition. [`scan`](Self::scan) then finds the waiting records.
    pub(crate) fn open(replica: &dyn Replica, terms: &Terms) -> Result<Self> {
        let extent = replica.extent()?;
        let stored = log::last_stored(replica, extent.start..extent.end)?;
        let read = stored.as_ref().map(|it| it.position(replica, extent.start));
        let (mut position, is_translated) = read.transpose()?.unwrap_or_default();
        let own = replica.identity().topic_id.to_string();
        let origin = match (is_translated, stored.is_none() || position.topic == own) {
            (true, _) => Origin::Translated,
            (false, true) => Origin::Own,
            (false, false) => Origin::Copied,
        };
        position.topic = own;
        // Apache Kafka erases the setting, but the records were written for it.
        let earlier = position.steps.last().map_or(0, |it| it.delay);
        let first = position.first.max(extent.start);
        Ok(Self {
            stored_at: stored.map(|it| it.offset),
            origin,
            delays: (
                terms.delays.fixed_ms,
                terms.delays.fixed_ms.unwrap_or(earlier),
            ),
            window: Window::default(),
            floor: None,
            first,
            scanned: first,
            last: position.last,
            unstable: Unstable::default(),
            has_newer_position: false,
            position,
        })
    }

    /// Whether the schedule must be opened again: another broker has delivered records, waiting records were deleted, or
    /// the fixed delay has changed.
    pub(crate) fn is_outdated(&self, extent: Extent, terms: &Terms) -> bool {
        self.has_newer_position
            || extent.start > self.first
            || terms.delays.fixed_ms != self.delays.0
    }

    /// Whether [`scan`](Self::scan) has work before the records below `stable` are known.
    pub(crate) fn needs_scan(&self, stable: i64) -> bool {
        self.scanned < stable || self.window.exhausted_at().is_some()
    }

    /// Reads the next committed records. If the window is used up, it begins again at the first waiting one.
    pub(crate) fn scan(&mut self, replica: &dyn Replica, capacity: usize) -> Result<()> {
        if let Some(key) = self.window.exhausted_at()
            && self.floor.is_none_or(|it| it.end <= self.scanned)
        {
            let end = self.scanned;
            self.floor = Some(Floor { end, key });
            self.scanned = self.update_first();
            self.window = Window::default();
        }
        self.window.shrink(capacity);
        self.unstable = Unstable::default();
        self.scanned = log::read(
            replica,
            self.scanned,
            log::READ_BYTES,
            Isolation::ReadCommitted,
            |found| {
                if found.is_marker() {
                    return Ok(());
                }
                let (label, offset, record) = (found.label(), found.offset(), &found.record);
                if found.is_position(&label) {
                    self.has_newer_position |= Some(offset) > self.stored_at;
                    return Ok(());
                }
                if found.ends_batch() {
                    self.last = Some(found.landmark());
                }
                let id = found.id(&label);
                id.iter().for_each(|it| self.window.remove(it));
                let is_cancellation = id.is_some() && record.value.is_none();
                let key = Key::of(label.time, record.timestamp, offset, self.delays.1);
                let is_finished = self.floor.is_some_and(|it| offset < it.end && key < it.key)
                    || self.position.covers(label.time, record.timestamp, offset);
                if !is_cancellation && !is_finished {
                    let bytes = record.size_in_bytes.saturate();
                    self.window.add(key, Entry { bytes, id }, capacity);
                }
                Ok(())
            },
        )?;
        Ok(())
    }

    /// Whether [`look_ahead`](Self::look_ahead) has records below `end` to read.
    pub(crate) fn needs_look(&self, end: i64) -> bool {
        self.scanned.max(self.unstable.next) < end
    }

    /// Reads the records between the scanned ones and `end`, which may be part of an open transaction, or behind one.
    pub(crate) fn look_ahead(&mut self, replica: &dyn Replica, end: i64) -> Result<()> {
        let (unstable, from) = (&mut self.unstable, self.scanned);
        unstable.next = log::read_all(
            replica,
            from.max(unstable.next)..end,
            Isolation::ReadUncommitted,
            |found| {
                let (label, record) = (found.label(), &found.record);
                if found.is_marker() || found.is_position(&label) {
                    return Ok(());
                }
                let replaced = found.id(&label).and_then(|it| self.window.key_of(&it));
                unstable.doubted = unstable.doubted.into_iter().chain(replaced).min();
                if label.id.is_none() || record.value.is_some() {
                    let key = Key::of(label.time, record.timestamp, found.offset(), self.delays.1);
                    unstable.due = Some(unstable.due.map_or(key.due, |it| it.min(key.due)));
                }
                Ok(())
            },
        )?;
        Ok(())
    }

    /// Looks for a position that another broker has committed. The caller must have fenced all other brokers.
    pub(crate) fn confirm(&mut self, replica: &dyn Replica) -> Result<bool> {
        let newest = log::last_stored(replica, self.scanned..replica.extent()?.end)?;
        self.has_newer_position |= newest.map(|it| it.offset) > self.stored_at;
        Ok(!self.has_newer_position)
    }

    /// Notes a takeover if the original of this copy may have delivered more than the position says. A promoted copy has
    /// the final position of its original.
    pub(crate) fn activate(&mut self, terms: &Terms, now_ms: i64, end: i64) {
        let is_uncertain = match self.origin {
            Origin::Own => false,
            Origin::Copied => terms.is_failover,
            Origin::Translated => true,
        };
        let time = is_uncertain.then_some(now_ms).or(terms.failover_ms);
        if let Some(time) = time.filter(|it| Some(*it) > self.position.takeover.map(|it| it.time)) {
            self.position.takeover = Some(Takeover {
                time,
                end,
                count: 0,
            });
        }
    }

    /// Whether a position must be stored even if no record is due (V5).
    pub(crate) fn needs_position(&self) -> bool {
        let Some(offset) = self.stored_at else {
            return self.last.is_some();
        };
        let has_delay = self
            .position
            .steps
            .last()
            .is_some_and(|it| it.delay == self.delays.1);
        // The record after the position is the marker of its transaction.
        self.origin != Origin::Own || !has_delay || self.first > offset + 2
    }

    /// The next records that are due at `now_ms`. The log must have been read up to the end that it had at that time.
    pub(crate) fn next_round(&self, now_ms: i64, limits: Limits) -> Option<Round> {
        let not_due = Key {
            due: now_ms.saturating_add(1),
            offset: 0,
        };
        let bound = self.unstable.doubted.map_or(not_due, |it| it.min(not_due));
        let mut bytes = 0;
        let due = self
            .window
            .iter()
            .take(limits.records)
            .take_while(|(key, entry)| {
                let has_room = bytes < limits.bytes;
                bytes += entry.bytes as usize;
                *key < bound && has_room
            });
        let records = Vec::from_iter(due);
        if records.is_empty() && !self.needs_position() || self.has_newer_position {
            return None;
        }
        let Key { due, offset } =
            (self.window.next_key(records.len())).map_or(bound, |it| it.min(bound));
        let mut position = self.position.clone();
        position.first = self.first;
        position.last = self.last;
        position.add(Step {
            end: self.scanned,
            due,
            offset,
            delay: self.delays.1,
        });
        if let Some(takeover) = &mut position.takeover {
            let repeats: i64 = records
                .iter()
                .filter(|it| takeover.doubts(it.0))
                .count()
                .saturate();
            takeover.count += repeats;
        }
        Some(Round { records, position })
    }

    /// Applies a round whose transaction has committed, with its position at `offset`.
    pub(crate) fn finish(&mut self, round: Round, offset: i64) {
        self.window.finish(round.records.len());
        self.position = round.position;
        self.stored_at = Some(offset);
        self.origin = Origin::Own;
    }

    /// The offset before which the log has neither a waiting record nor the last position (V5).
    pub(crate) fn needed_from(&mut self) -> i64 {
        self.update_first().min(self.stored_at.unwrap_or(0))
    }

    fn update_first(&mut self) -> i64 {
        self.first = self.window.first_offset().unwrap_or(self.scanned);
        self.first
    }

    pub(crate) fn waiting(&self) -> Waiting {
        let (count, is_upper_bound) = self.window.count();
        Waiting {
            count,
            is_upper_bound,
            next_due_ms: self.window.next_key(0).map(|it| it.due),
        }
    }

    /// The offset of the first record that is not stable, and the earliest due time of the records that wait for it.
    pub(crate) fn held_back(&self) -> Option<(i64, i64)> {
        let doubted = self.unstable.doubted.map(|it| it.due);
        Some((
            self.scanned,
            doubted.into_iter().chain(self.unstable.due).min()?,
        ))
    }

    pub(crate) fn repeats(&self) -> Option<Repeats> {
        let takeover = self.position.takeover.filter(|it| it.count > 0)?;
        Some(Repeats {
            count: takeover.count,
            until_ms: takeover.time,
        })
    }
}

#[cfg(test)]
mod tests;

//! Key order: the records of each key are delivered one after the other.
//!
//! Nothing about keys is stored. A new leader reads the keys of the unfinished records from the log again.
//!
//! K1  a record is acquired only when all earlier records with its key are finished, and that is stored
//! K2  a record is acquired only when its key and those of all earlier unfinished records are known
//! K3  a member acquires at most its share of the records that can be worked on, so that it leaves keys to the others

use std::{
    cmp::Reverse,
    collections::{BTreeMap, BTreeSet, VecDeque},
    ops::Range,
    time::Duration,
};

use ottla_types::{Mono, Offset, Saturate};

use super::{AcquireLimits, AcquireMode, Blocker, SharePartition, in_flight::Record};

/// The shortest time between two repetitions of a failed write.
const REPEAT_PAUSE: Duration = Duration::from_secs(1);

/// The hashed keys of the records in flight.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct KeyOrder {
    /// The records with a key, until it is stored that they are finished.
    by_offset: BTreeMap<Offset, u64>,
    /// The same records. All but the first of each key are blocked.
    by_key: BTreeSet<(u64, Offset)>,
    /// The offset up to which the two maps are complete (K2).
    known_end: Offset,
    /// The records from there to `read_end`, for which the window has no room yet.
    ahead: VecDeque<(Offset, Option<u64>)>,
    read_end: Offset,
    members: usize,
    /// Whether a write has failed for which a key may wait.
    must_repeat: bool,
    next_repeat: Mono,
}

impl KeyOrder {
    /// The records of a key, in order.
    fn of_key(&self, key: u64) -> impl Iterator<Item = Offset> {
        let records = self
            .by_key
            .range((key, Offset(i64::MIN))..=(key, Offset(i64::MAX)));
        records.map(|(_, offset)| *offset)
    }
}

impl SharePartition {
    /// The offset from which [`add_keys`](Self::add_keys) needs keys; `None` if it needs none now. It is never below the
    /// [`fetch_offset`](Self::fetch_offset).
    #[must_use]
    pub fn keys_offset(&self) -> Option<Offset> {
        let order = self.order.as_ref().filter(|it| it.ahead.is_empty())?;
        self.first_needed(order.known_end)
    }

    /// Takes the keys of a part of the log, before [`acquire`](Self::acquire). A part that does not contain the
    /// [`keys_offset`](Self::keys_offset) is ignored.
    ///
    /// `records` has the offset of each record in `part` that a consumer would see, in order, with a hash of its key.
    /// All other offsets, such as those of transaction markers, are finished without a delivery. Records without a key
    /// have no order. Two keys with the same hash share one order.
    pub fn add_keys(&mut self, part: Range<Offset>, records: Vec<(Offset, Option<u64>)>) {
        let from = self.keys_offset().filter(|it| part.contains(it));
        let (Some(from), Some(order)) = (from, &mut self.order) else {
            return;
        };
        (order.ahead, order.read_end) = (records.into(), part.end);
        order
            .ahead
            .retain(|(offset, _)| (from..part.end).contains(offset));
        self.admit_keys();
    }

    /// Whether the group has key order, and a member holds a record. Dropping the share partition now would let another
    /// member overtake it.
    #[must_use]
    pub fn has_ordered_locks(&self) -> bool {
        self.order.is_some() && self.records.count(self.records.span(), Record::is_held) > 0
    }

    /// Sets the number of members that fetch from the partition. With key order, they get equal shares of the keys.
    pub fn set_members(&mut self, members: usize) {
        if let Some(order) = &mut self.order {
            order.members = members.max(1);
        }
    }

    pub(super) fn set_key_order(&mut self, is_on: bool) {
        if !is_on {
            self.order = None;
            self.records
                .update(self.records.span(), |it| it.is_blocked = false);
        } else if self.order.is_none() {
            self.order = Some(KeyOrder {
                by_offset: BTreeMap::new(),
                by_key: BTreeSet::new(),
                known_end: self.records.start(),
                ahead: VecDeque::new(),
                read_end: self.records.start(),
                members: 1,
                must_repeat: false,
                next_repeat: Mono(0),
            });
        }
    }

    /// The end of the records in flight that may be acquired (K2).
    pub(super) fn known_end(&self) -> Offset {
        self.order
            .as_ref()
            .map_or_else(|| self.records.end(), |it| it.known_end)
    }

    /// Moves the records whose keys were read into the window, as far as there is room.
    pub(super) fn admit_keys(&mut self) {
        let Some(mut order) = self.order.take() else {
            return;
        };
        loop {
            let next = order.ahead.front().map_or(order.read_end, |it| it.0);
            self.records.extend(next, Record::NEW);
            self.skip(order.known_end..next);
            self.advance();
            order.known_end = next;
            if next >= self.records.end() && self.is_full() {
                break;
            }
            let Some((_, key)) = order.ahead.pop_front() else {
                break;
            };
            order.known_end = next.next();
            self.records.extend(order.known_end, Record::NEW);
            if let Some(key) = key.filter(|_| self.records.unfinished_at(next).is_some()) {
                if order.of_key(key).next().is_some() {
                    self.records
                        .update(next..order.known_end, |it| it.is_blocked = true);
                }
                order.by_offset.insert(next, key);
                order.by_key.insert((key, next));
            }
        }
        self.order = Some(order);
        self.write_state();
    }

    /// Lets keys continue after their finished records within a range, whose state is stored (K1). Returns whether a
    /// record may have become ready.
    pub(super) fn free_keys(&mut self, within: Range<Offset>) -> bool {
        let Some(order) = self.order.as_mut().filter(|_| !within.is_empty()) else {
            return false;
        };
        let keys = order
            .by_offset
            .range(within)
            .map(|(offset, key)| (*key, *offset));
        let mut is_unblocked = false;
        for (key, offset) in
            Vec::from_iter(keys.filter(|it| self.records.unfinished_at(it.1).is_none()))
        {
            order.by_offset.remove(&offset);
            order.by_key.remove(&(key, offset));
            if let Some(next) = order.of_key(key).next() {
                self.records
                    .update(next..next.next(), |it| it.is_blocked = false);
                is_unblocked = true;
            }
        }
        is_unblocked
    }

    /// Lowers the limits of a fetch to the member's share (K3). A whole batch of the log may hold all keys.
    pub(super) fn fair_limits(&self, limits: AcquireLimits) -> AcquireLimits {
        let Some(order) = &self.order else {
            return limits;
        };
        let known = self.records.start()..order.known_end;
        let workable: usize = self
            .records
            .count(known, |it| it.is_ready() || it.is_held())
            .saturate();
        let share: i32 = workable.div_ceil(order.members).max(1).saturate();
        AcquireLimits {
            mode: AcquireMode::RecordLimit,
            max_records: limits.max_records.min(share),
            ..limits
        }
    }

    /// Schedules another write. If all keys wait for the failed one, nothing else would cause it.
    pub(super) fn note_failed_write(&mut self) {
        if let Some(order) = &mut self.order {
            order.must_repeat = true;
            let due = order.next_repeat;
            self.check_locks_at(due);
        }
    }

    pub(super) fn repeat_failed_write(&mut self, now: Mono) {
        let Some(order) = self.order.as_mut().filter(|it| it.must_repeat) else {
            return;
        };
        if now < order.next_repeat {
            return self.note_failed_write();
        }
        (order.must_repeat, order.next_repeat) = (false, now + REPEAT_PAUSE);
        self.write_again();
    }

    pub(super) fn blocker(&self) -> Option<Blocker> {
        let keys = Vec::from_iter(&self.order.as_ref()?.by_key);
        let blockers = keys.chunk_by(|a, b| a.0 == b.0).filter_map(|of_key| {
            let ((_, offset), blocked) = of_key.split_first().filter(|it| !it.1.is_empty())?;
            let record = self.records.unfinished_at(*offset)?;
            Some(Blocker {
                offset: *offset,
                blocked: blocked.len().saturate(),
                delivery_count: record.delivery_count,
                member: record.lock().map(|it| std::sync::Arc::clone(&it.member)),
            })
        });
        blockers.max_by_key(|it| (it.blocked, it.delivery_count, Reverse(it.offset)))
    }

    pub(super) fn check_key_order(&self) {
        let mut blocked = 0;
        if let Some(order) = &self.order {
            assert_eq!(order.by_offset.len(), order.by_key.len());
            for (&offset, &key) in &order.by_offset {
                if let Some(record) = self.records.unfinished_at(offset) {
                    assert_eq!(
                        record.is_blocked,
                        order.of_key(key).next() != Some(offset),
                        "K1"
                    );
                    blocked += i64::from(record.is_blocked);
                }
            }
        }
        assert_eq!(
            self.records.count(self.records.span(), |it| it.is_blocked),
            blocked
        );
    }
}
